import type { Received } from '../support/receivers.ts';
import type { Books } from './books.ts';
import { pingedProcessIn } from './elsewhere.ts';
import type { Contradiction, History, Process } from './history.ts';
import { CALL_TIMEOUT, errorOf, outputOf } from './outputs.ts';
import { givenUpAt, hasWorked, presumedResultOf } from './runs.ts';
import { isOnAllNodes, serverFaults } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/* Does each webhook say what the command did? */

/** The body of a webhook about an attempt. */
export interface ResultJson {
  readonly event: string;
  readonly job: string;
  readonly text: string;
  readonly execution: string;
  readonly success: boolean;
  readonly outcome: string;
  readonly output?: string;
}

/** Undefined for messages without a result. */
export function resultIn({ text }: Received): ResultJson | undefined {
  const body = text.startsWith('{') ? JSON.parse(text) : {};
  return body.success === undefined ? undefined : body;
}

/** A recipient gets one message after the other. Returns since when they have followed each other without a break. */
function queuedSince(history: History, atMs: number): number {
  const before = history.received.find((one) => atMs - SLACK_MS < one.atMs && one.atMs < atMs);
  return before === undefined ? atMs : queuedSince(history, before.atMs);
}

/** Retention can delete an attempt as soon as its job has a later run, which may still be waiting for its start. */
function mayBeDeleted({ timeline, history }: Books, { job, run, startMs, endMs }: Process, atMs: number): boolean {
  const isLater = (one: Process): boolean =>
    one.job === job && one.run !== run && startMs < one.startMs && one.startMs < atMs;
  const { retention, ephemeral } = timeline.job(job);
  const losesAttempts =
    (retention ?? ephemeral) !== undefined || timeline.has(timeline.job(job), ['delete'], startMs, atMs);
  return losesAttempts && (atMs > endMs + SLACK_MS || history.processes.some(isLater));
}

function* compare(books: Books, result: ResultJson, process: Process, atMs: number): Generator<string> {
  const { timeline, history } = books;
  const { success, outcome, output = '' } = result;
  const job = timeline.job(process.job);
  if (outcome === 'lost') {
    const mayBeLost = timeline.isDisturbed(process.startMs, atMs) || givenUpAt(job, process) < process.endMs;
    if (!mayBeLost) yield 'a webhook invents a loss';
    return;
  }
  const presumed = presumedResultOf(history.scenario, process);
  const isAboutCall = success ? presumed === 'success' : presumed === 'failure' && output.includes(CALL_TIMEOUT);
  const mayBeEarlier =
    queuedSince(history, atMs) < process.endMs + SLACK_MS ||
    timeline.has(job, ['breakReceivers', ...serverFaults], process.startMs, atMs);
  if (isAboutCall && (mayBeEarlier || success === hasWorked(process))) return;
  if (success !== hasWorked(process)) yield 'a webhook has another result than its command';
  // If retention has deleted the attempt while its message was waiting, only the error is left.
  if (mayBeDeleted(books, process, atMs) && (success || output.includes(errorOf(history.scenario, job.name)))) return;
  const written = process.end === 'stopped' ? [true, false] : [!hasWorked(process)];
  if (!written.some((fails) => output.includes(outputOf(history.scenario, process, fails))))
    yield 'a webhook lacks the output of its command';
}

function* checkResult(books: Books, result: ResultJson, atMs: number): Generator<string> {
  const { event, text, execution, success, outcome, output = '' } = result;
  // A rename only appends letters.
  const isForAll = books.timeline.jobs.some((job) => job.name === result.job.charAt(0) && isOnAllNodes(job));
  // A run that has only failed by leaving out nodes has no failed attempt to show.
  const hasSucceeded = success || (isForAll && text.includes('did not succeed on all nodes'));
  if (success !== (event === 'recovery') || hasSucceeded !== (outcome === 'success'))
    yield 'a webhook contradicts itself';
  if (event !== 'failure' && event !== 'recovery') return;
  if (!success && output === '') yield 'a webhook about a failure has no output';
  const id = pingedProcessIn(output) ?? execution;
  const process = books.history.processes.find((one) => one.id === id);
  if (process !== undefined) yield* compare(books, { ...result, success: hasSucceeded }, process, atMs);
  else if (success) yield 'a webhook reports a success without a command';
}

export function* checkResults(books: Books): Generator<Contradiction> {
  const { received, endMs } = books.history;
  for (const message of received.filter(({ atMs }) => atMs < endMs)) {
    const result = resultIn(message);
    for (const rule of result === undefined ? [] : checkResult(books, result, message.atMs))
      yield { rule, details: `at ${Math.round(message.atMs)}: ${message.text}` };
  }
}
