import type { Books } from './books.ts';
import { awaitsAll } from './cycles.ts';
import {
  checkDeadlineIsReported,
  checkDeadlineIsTrue,
  checkOverdueIsReported,
  checkOverdueIsTrue,
  checkRepeatedOverdue,
} from './deadline-rules.ts';
import { isFailing, mayFailUnseen } from './health-rules.ts';
import type { Contradiction } from './history.ts';
import { type Message, messagesOf } from './messages.ts';
import { errorOf } from './outputs.ts';
import { checkOwedMessages } from './owed-messages.ts';
import { peopleChecks } from './people-rules.ts';
import { FIRST_ALARM_MS, type Finding, GATHER_MS, Reader } from './reader.ts';
import { mayBeSkippedByUser } from './reasons.ts';
import { channelsOf, hasObserver, newcomers } from './recipients.ts';
import { hasFailed, hasLimit, may, must, type Run, watchedProcessesOf } from './runs.ts';
import { agentFaults, agents, msOf, serverFaults } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/** Whether a message about a failure names the error of this run, and the nodes on which it has failed. */
function describes({ text, execution }: Message, run: Run, error: string): boolean {
  const { processes, job, mayBeLate } = run;
  if (job.heartbeat !== undefined && processes.length === 0)
    return text === '' || /no ping|no server could receive/i.test(text);
  if (
    execution !== undefined &&
    job.heartbeat === undefined &&
    !mayBeLate &&
    processes.length > 0 &&
    !processes.some(({ id }) => id === execution)
  )
    return false;
  if (mayBeLate || processes.length === 0 || processes.some(({ end }) => end === 'stopped') || text === '') return true;
  if (text.includes('not succeed on all nodes')) return !must(run, 'failure');
  const named = agents.filter((node) => new RegExp(`\\b${node}\\b`).test(text));
  const last = job.tags.kind === 'agent' ? agents.map((node) => processes.findLast((one) => one.node === node)) : [];
  const failed = [...last, processes.at(-1)].flatMap((one) =>
    one?.end === 'failure' || one?.end === 'timeout' ? one.node : [],
  );
  const hasNodes = named.length === 0 || agents.every((node) => named.includes(node) === failed.includes(node));
  return hasNodes && (text.includes(error) || /similar errors/.test(text));
}

function* checkFailuresAreReported(reader: Reader): Generator<Finding> {
  const { job, repeatMs } = reader;
  for (const { fromMs, untilMs } of reader.reportableFailures) {
    const [dueMs, isUndisturbed] = [reader.dueMs(untilMs), reader.isUndisturbed(fromMs, untilMs)];
    // A ping can't say that the job has succeeded since, so a late one is dropped.
    // Neither are the failures of a deleted job tried again.
    if (reader.isSilenced(dueMs) || ((reader.channel === 'ping' || job.ephemeral) && !isUndisturbed)) continue;
    if (reader.mayBeLeftToSuccessor(dueMs)) continue;
    const sinceMs = Math.max(isUndisturbed ? fromMs - repeatMs : 0, reader.workedUntil(fromMs));
    if (reader.about('failure', sinceMs, dueMs).length === 0) yield ['a failure is not reported in time', untilMs];
  }
}

const isDeletedDuring = ({ timeline }: Books, { job, processes }: Run): boolean =>
  processes.some(({ startMs, endMs }) => timeline.has(job, ['delete'], startMs, endMs));

function* checkFailuresAreTrue(reader: Reader): Generator<Finding> {
  const { books, job, possibleFailures } = reader;
  const messages = reader.about('failure');
  if (mayFailUnseen(books, job, books.history.endMs)) return;
  const error = errorOf(books.history.scenario, job.name);
  for (const message of messages) {
    const earlier = possibleFailures.filter(({ fromMs }) => fromMs <= message.atMs);
    // If a job is deleted during a run, only the end of one attempt is reported, and regardless of earlier failures.
    if (earlier.some((run) => isDeletedDuring(books, run))) continue;
    if (earlier.length < (job.pause_after_failures === undefined ? reader.afterFailures : 1))
      yield ['a failure is reported too early', message.atMs];
    else if (!earlier.some((run) => describes(message, run, error))) yield ['a failure is misreported', message.atMs];
  }
}

function* checkRepeatedFailures(reader: Reader): Generator<Finding> {
  const { books, job, possibleFailures, repeatMs } = reader;
  const messages = reader.about('failure');
  if (mayFailUnseen(books, job, books.history.endMs)) return;
  const isFirst = ({ fromMs }: Run): boolean => isFailing(books, job, fromMs - 1) !== true;
  const rows = possibleFailures.filter((run) => isFirst(run) || reader.maySucceed(run.fromMs, run.untilMs));
  const times = possibleFailures.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]);
  const spanMs = times.length === 0 ? 0 : Math.max(...times) - Math.min(...times);
  const reminders = repeatMs === 0 ? times.length : Math.floor(spanMs / repeatMs);
  // The error of an attempt that has counted as lost is told too.
  const lateErrors = possibleFailures.flatMap(({ mayBeLate, processes }) =>
    mayBeLate ? processes.filter(hasFailed) : [],
  );
  const endsAfterDeletion = possibleFailures.filter((run) => isDeletedDuring(books, run)).length;
  const pauses =
    job.pause_after_failures === undefined ? 0 : 1 + rows.length + books.timeline.deeds(job, ['resume']).length;
  const allowed = Math.min(
    possibleFailures.length + lateErrors.length,
    rows.length + reminders + pauses + endsAfterDeletion + books.timeline.deeds(job, ['delete', 'restore']).length,
  );
  if (messages.length > allowed + reader.doubles('failure'))
    yield ['a failure is repeated', messages.at(-1)?.atMs ?? 0];
}

/** The last message about failures and recoveries becomes true in time, and stays so. */
function* checkRecoveries(reader: Reader): Generator<Finding> {
  const { books, job, messages } = reader;
  const { views, endMs } = books.history;
  const lastAt = (atMs: number): Message | undefined =>
    messages.findLast((one) => one.atMs <= atMs && (one.event === 'failure' || one.event === 'recovery'));
  const keepsFailing = (fromMs: number, untilMs: number): boolean =>
    isFailing(books, job, fromMs) === true && !reader.maySucceed(fromMs, untilMs);
  for (const { atMs } of reader.about('recovery')) {
    if (keepsFailing(atMs - GATHER_MS, atMs)) yield ['an all-clear is false', atMs];
    if (!reader.wants('recovery')) yield ['an all-clear is not wanted', atMs];
  }
  for (const { untilMs } of reader.reportableFailures) {
    const dueMs = reader.afterFaults(untilMs);
    if (
      dueMs < endMs &&
      keepsFailing(untilMs, dueMs) &&
      lastAt(dueMs)?.event === 'recovery' &&
      !reader.isSilenced(dueMs)
    )
      yield ['the last message says that a failing job works', dueMs];
  }
  if (!reader.wants('recovery') || books.timeline.has(job, ['delete'])) return;
  for (const { atMs } of views) {
    const troubles = reader.runs.filter((run) => run.fromMs <= atMs + SLACK_MS && !must(run, 'success', 'idle'));
    const sinceMs = Math.max(...troubles.map(({ untilMs }) => untilMs), 0);
    const success = reader.runs.find(
      ({ fromMs, untilMs }) => fromMs > sinceMs && isFailing(books, job, untilMs) === false,
    );
    if (success === undefined || success.untilMs > atMs || isFailing(books, job, atMs) !== false) continue;
    const dueMs = atMs === views.at(-1)?.atMs ? Number.POSITIVE_INFINITY : atMs;
    const lateMs = reader.runs.filter((run) => run.mayBeLate && run.fromMs <= atMs).map(({ untilMs }) => untilMs);
    const last = reader.afterFaults(Math.max(success.untilMs, ...lateMs)) <= dueMs ? lastAt(dueMs) : undefined;
    // A call that starts after the last view can still time out.
    const isAboutLaterRun = reader.runs.some(
      (run) => run.fromMs > atMs && run.fromMs < (last?.atMs ?? 0) && !must(run, 'success', 'idle'),
    );
    if (last?.event === 'failure' && last.atMs < endMs + GATHER_MS && !last.isOver && !isAboutLaterRun)
      yield ['a reported failure gets no all-clear', atMs];
  }
}

function slowProcessesOf({ books, job }: Reader) {
  const limitMs = msOf(job.notify?.slow_after ?? '1h');
  const slow = watchedProcessesOf(books.history, job).filter((one) => one.endMs - one.startMs > limitMs - 500);
  return { limitMs, slow };
}

function* checkSlowRunsAreReported(reader: Reader): Generator<Finding> {
  const { books } = reader;
  const { limitMs, slow } = slowProcessesOf(reader);
  for (const { startMs, endMs, isTrial } of slow) {
    const dueMs = reader.dueMs(Math.max(FIRST_ALARM_MS, startMs + limitMs) + SLACK_MS);
    const isCertain = dueMs < endMs && !isTrial && !books.timeline.isDisturbed(startMs, endMs);
    const overlapping = slow.filter((one) => one.startMs < dueMs && one.endMs > startMs);
    if (isCertain && overlapping.length < 4 && !reader.isSilenced(dueMs) && reader.about('slow', 0, dueMs).length === 0)
      yield ['a run that hangs is not reported in time', dueMs];
  }
}

function* checkSlowRunsAreTrue(reader: Reader): Generator<Finding> {
  const { books, job } = reader;
  const { limitMs, slow } = slowProcessesOf(reader);
  if (books.timeline.isDisturbed(0, books.history.endMs)) return;
  const messages = reader.about('slow');
  for (const { atMs, group } of messages)
    if (group === '0' || !slow.some(({ startMs, endMs }) => atMs > startMs + limitMs - 500 && atMs < endMs + GATHER_MS))
      yield ['a message about a slow run is false', atMs];
  // Deleting a job ends its alarms. If the deletion is undone, they are raised again.
  const returns = slow.flatMap(({ startMs, endMs }) => books.timeline.deeds(job, ['delete'], startMs + limitMs, endMs));
  if (messages.length > slow.length + returns.length)
    yield ['a slow run is reported twice', messages.at(-1)?.atMs ?? 0];
}

const wantsMisses = (reader: Reader): boolean => reader.wants('missed') || reader.wants('not_run');

function* checkMissesAreReported(reader: Reader): Generator<Finding> {
  const { books, job } = reader;
  const messages = reader.about('missed');
  if (!wantsMisses(reader)) return;
  const dueTimes = books
    .entriesOf(job)
    .filter(
      ({ request, reasons }) => request.origin === 'due' && reasons.every(({ name }) => name !== 'paused by failures'),
    );
  for (const { forMs, untilMs } of dueTimes
    .map(({ run }) => run)
    .filter((run) => may(run, 'absent') && must(run, 'absent', 'failure'))) {
    const dueMs = reader.dueMs(untilMs);
    const news = reader.messages.filter(({ atMs }) => atMs >= forMs && atMs <= dueMs);
    const mayBeKnown = reader.wants('not_run') && messages.some(({ atMs }) => atMs < forMs);
    // A start ping may have been stored although the leader was killed before its answer. That run then fails.
    const mayHaveBegun =
      job.heartbeat !== undefined &&
      books.timeline.deeds(job, serverFaults, forMs, forMs + 1_000).some(({ atMs }) => atMs > forMs);
    // A missing ping is a failure, which `after_failures` may leave untold.
    const mayBeTooFew = job.heartbeat !== undefined && reader.afterFailures > 1;
    const mayHaveFailed = mayHaveBegun || mayBeTooFew || books.timeline.isDisturbed(forMs, untilMs, agentFaults);
    if (
      news.length === 0 &&
      !mayBeKnown &&
      !mayHaveFailed &&
      untilMs < books.history.endMs &&
      !reader.isSilenced(dueMs)
    )
      yield ["a run that didn't start is not reported", forMs];
  }
}

function* checkMissesAreTrue(reader: Reader): Generator<Finding> {
  const { books, job, runs } = reader;
  const messages = reader.about('missed');
  if (!wantsMisses(reader)) {
    if (messages.length > 0) yield ['a message about a missed run is not wanted', messages[0]?.atMs ?? 0];
    return;
  }
  // `missed` also reports skipped runs.
  const notStarted = runs.filter(
    (run) => may(run, 'absent') || (may(run, 'none') && (reader.wants('missed') || job.concurrency === 'replace')),
  );
  // The host of a heartbeat doesn't know that a user has skipped a due time, and runs anyway.
  const skipsMs =
    job.heartbeat !== undefined && reader.wants('missed')
      ? books.timeline.dueTimes(job).filter((dueMs) => mayBeSkippedByUser(books.timeline, job, dueMs))
      : [];
  const firstMissMs = Math.min(...notStarted.map(({ fromMs }) => fromMs), ...skipsMs);
  const mayMissUnseen =
    books.timeline.lineOf(job).some((one) => awaitsAll(one) || one.schedule?.endsWith('after the last run')) ||
    hasLimit(job) ||
    books.history.notes.some((note) => note.job === job.name && note.isManual) ||
    books.history.deeds.some(({ steps = [] }) =>
      steps.some((step) => step.job === job.name && step.state === 'cancelled'),
    ) ||
    !reader.isUndisturbed(0, books.history.endMs);
  for (const { atMs } of messages) if (!mayMissUnseen && atMs < firstMissMs) yield ['a missed run is invented', atMs];
}

function* checkRepeatedMisses(reader: Reader): Generator<Finding> {
  const { books, job } = reader;
  const messages = reader.about('missed');
  for (const [at, { atMs }] of messages.entries()) {
    const beforeMs = messages[at - 1]?.atMs ?? Number.NEGATIVE_INFINITY;
    const hasRun = books
      .of(job)
      .some(
        (run) =>
          !must(run, 'absent') && run.untilMs > beforeMs - 60_000 && (run.processes[0]?.startMs ?? run.fromMs) < atMs,
      );
    if (
      at > 0 &&
      reader.wants('not_run') &&
      !hasRun &&
      !books.timeline.has(job, ['breakReceivers'], 0, atMs) &&
      reader.doubles('missed') === 0 &&
      !mayFailUnseen(books, job, atMs)
    )
      yield ['not_run is repeated', atMs];
  }
}

/** A chat that becomes a default recipient is told of the jobs that are failing. A program only gets later events. */
function* checkNewcomer(reader: Reader): Generator<Finding> {
  const { books, job, channel } = reader;
  const [added] = books.timeline.deeds(job, ['addDefaults']);
  if (added === undefined || job.recipients !== 'default' || (channel !== 'chat' && channel !== 'webhook')) return;
  const dueMs = reader.afterFaults(added.untilMs + 2_000);
  if (!reader.isUndisturbed(0, dueMs) || reader.isSilenced(dueMs)) return;
  const messages = messagesOf(books.history.sent, job, channel, newcomers[channel].address);
  const first = messages.filter(({ atMs }) => atMs <= dueMs);
  if (channel === 'webhook') {
    const hasFailedSince = reader.possibleFailures.some(
      ({ fromMs, untilMs }) => untilMs > added.atMs - SLACK_MS && fromMs < dueMs,
    );
    if (!hasFailedSince && first.some(({ event }) => event === 'failure'))
      yield ['a new default recipient gets earlier events', dueMs];
    return;
  }
  const isOpen = ({ fromMs, untilMs }: Run): boolean =>
    untilMs < added.atMs &&
    isFailing(books, job, added.atMs) === true &&
    !reader.maySucceed(fromMs, dueMs) &&
    !books.timeline.has(job, ['disable'], fromMs, dueMs);
  if (first.length === 0 && reader.reportableFailures.some(isOpen))
    yield ['a new default recipient is not told of a failing job', dueMs];
}

/** What a message says must be true, whoever gets it. */
const commonChecks = [
  checkFailuresAreTrue,
  checkSlowRunsAreTrue,
  checkMissesAreTrue,
  checkOverdueIsTrue,
  checkDeadlineIsTrue,
  checkNewcomer,
];

/** A program gets each event immediately, so the model knows which messages it must get. */
const programChecks = [
  checkFailuresAreReported,
  checkRepeatedFailures,
  checkRecoveries,
  checkSlowRunsAreReported,
  checkOverdueIsReported,
  checkRepeatedOverdue,
  checkDeadlineIsReported,
  checkMissesAreReported,
  checkRepeatedMisses,
  checkOwedMessages,
];

export function* checkAlarms(books: Books): Generator<Contradiction> {
  for (const job of books.history.scenario.jobs) {
    const observer = new Reader(books, job, 'observer');
    for (const [rule, atMs] of hasObserver(job) ? checkOwedMessages(observer) : [])
      yield { rule, details: `${job.name}, observer, at ${Math.round(atMs)}` };
    for (const channel of channelsOf(job)) {
      const reader = new Reader(books, job, channel);
      for (const check of [...commonChecks, ...(reader.isPerson ? peopleChecks : programChecks)])
        for (const [rule, atMs] of check(reader))
          yield { rule, details: `${job.name}, ${channel}, at ${Math.round(atMs)}` };
    }
  }
}
