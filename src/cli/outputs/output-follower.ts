import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer, AnyAttempt } from '../client/answer-types.ts';
import { type ApiClient, ConnectionFailedError, objectIn, objectsOf, refusalOf } from '../client/api-client.ts';
import { pausesOfPolling } from '../client/polling.ts';
import { CliError, type CliHost, exitCodes, untilInterrupted } from '../program/types.ts';
import {
  attemptPath,
  attemptsOfRun,
  idOf,
  isGone,
  isRunning,
  jobPath,
  reportHttpStatus,
  reportWarnings,
} from '../runs/attempt-requests.ts';
import { describeRest } from './missing-output.ts';
import { withMessagesOnNewLines } from './new-lines.ts';
import { OutputPrinter } from './output-printer.ts';
import { Retries, retryPauseMs } from './retries.ts';

const pollMs = 1_000;
const newline = 10;
/** The server writes this text in place of output that a slow client has missed (docs/api/routes.md). */
const skippedNote = /^\[carillon: (\d+) bytes were skipped\]$/gm;

/**
 * Prints the output of an attempt until it ends. `execution`: null for the newest running attempt or, if there is
 * none, the next one that starts. Throws an error if the attempt fails.
 */
export async function followOutput(
  client: ApiClient,
  job: string,
  attempt: string | null,
  host: CliHost,
): Promise<void> {
  const request = { method: 'GET', path: jobPath(job), about: `job ${visible(job)}` } as const;
  const { ephemeral } = objectIn(await client.ask(request));
  const lineHost = withMessagesOnNewLines(host);
  await untilInterrupted(host, async (signal) => {
    try {
      const id = attempt ?? (await runningAttempt(client, job, host, signal));
      const ended = id === null ? null : await new Follower(client, job, id, lineHost, signal).untilEnd('skip');
      if (id === null || ended === null) throw new CliError([], exitCodes.interrupted);
      if (ended.success === true) return;
      lineHost.endLine();
      throw new CliError(`attempt ${visible(id)} failed`, exitCodes.jobFailed);
    } catch (error) {
      // An ephemeral job is deleted after its success, together with its attempts.
      const isNotFound = error instanceof CliError && error.exitCode === exitCodes.notFound;
      if (ephemeral !== true || !isNotFound || !(await isGone(client, job))) throw error;
    }
  });
}

/**
 * Prints the output of a run until it ends, including its retries. If it has several attempts, their outputs are
 * printed one after the other. Returns the finished run. Null if interrupted, or if the run is no longer stored.
 */
export const followRun = (
  client: ApiClient,
  run: string,
  host: CliHost,
): Promise<Answer<'GET /v1/runs/{run}'> | null> =>
  untilInterrupted(host, (signal) => printRun(client, run, host, { signal, namesNodes: false }));

/** Like `followRun`, until the signal is aborted. `namesNodes`: whether even a single attempt gets a heading. */
export async function printRun(
  client: ApiClient,
  run: string,
  givenHost: CliHost,
  { signal, namesNodes }: { readonly signal: AbortSignal; readonly namesNodes: boolean },
): Promise<Answer<'GET /v1/runs/{run}'> | null> {
  const host = withMessagesOnNewLines(givenHost);
  const path = `v1/runs/${encodeURIComponent(run)}` as const;
  const followed = new Set<string>();
  let told = '';
  const atGap = host.terminal.isOutputTty ? 'skip' : 'fill';
  const retries = new Retries(host);
  const pause = pausesOfPolling(client, { run }, host.clock, signal);
  while (!signal.aborted) {
    try {
      const answer = await client.send({ method: 'GET', path, about: `run ${visible(run)}` });
      if (answer.status === 404) return null;
      if (answer.status !== 200) throw refusalOf(answer, `run ${visible(run)}`);
      retries.renew();
      const found = objectIn(answer);
      const attempts = objectsOf(found, 'attempts');
      const next = attempts.find((attempt) => idOf(attempt) !== '' && !followed.has(idOf(attempt)));
      if (next !== undefined) {
        followed.add(idOf(next));
        if (namesNodes || attempts.length > 1 || followed.size > 1) host.output.error(`${describeAttempt(next)}\n`);
        await new Follower(client, textOf(found, 'job'), idOf(next), host, signal).untilEnd(atGap);
        continue;
      }
      if (hasEnded(found)) {
        reportWarnings(found, host);
        if (isMessageNext(found, namesNodes)) host.endLine();
        return found;
      }
      const answerText = textOf(found, 'answer');
      if (answerText !== told) host.output.error(`${visible(answerText)}\n`);
      told = answerText;
      await pause();
    } catch (error) {
      // An ephemeral job is deleted after its success, together with its attempts. The next request shows whether the
      // run still exists.
      if (error instanceof CliError && error.exitCode === exitCodes.notFound) continue;
      retries.excuse(error);
      retries.count();
      await host.clock.pause(retryPauseMs, signal);
    }
  }
  return null;
}

const hasEnded = (run: Answer<'GET /v1/runs/{run}'>): boolean =>
  !['running', 'waiting'].includes(textOf(run, 'state')) &&
  !objectsOf(run, 'attempts').some((attempt) => textOf(attempt, 'state') === 'waiting');

/** Whether the caller goes on with the heading of another node, the failure, or the absent nodes. */
const isMessageNext = ({ state, absence }: Answer<'GET /v1/runs/{run}'>, namesNodes: boolean): boolean =>
  namesNodes || state !== 'succeeded' || absence !== undefined;

const describeAttempt = (attempt: AnyAttempt): string =>
  `Attempt ${numberOf(attempt, 'attempt')} on ${visible(textOf(attempt, 'node_name'))}:`;

/**
 * Returns the ID of the newest running attempt, or waits for the next one. The next one is found even if it starts
 * and ends between two requests. Null if interrupted.
 */
async function runningAttempt(
  client: ApiClient,
  job: string,
  host: CliHost,
  signal: AbortSignal,
): Promise<string | null> {
  const atFirst = await attemptsOfRun(client, job);
  const running = atFirst.find(isRunning);
  if (running !== undefined) return idOf(running);
  host.output.error(`${visible(job)} is not running; waiting for the next run (Ctrl-C to exit)\n`);
  const known = new Set(atFirst.map(idOf));
  const retries = new Retries(host);
  while (!signal.aborted) {
    await host.clock.pause(pollMs, signal);
    try {
      const begun = (await attemptsOfRun(client, job)).findLast((attempt) => !known.has(idOf(attempt)));
      if (begun !== undefined) return idOf(begun);
      retries.renew();
    } catch (error) {
      retries.excuse(error);
      retries.count();
    }
  }
  return null;
}

/**
 * What happens if the server lacks a part of the output. `skip`: it goes on with what the server has. `fill`: it waits for the
 * end, and gets the rest from the node, so that a file has all of it.
 */
type AtGap = 'skip' | 'fill';

/**
 * Reads the output of one attempt while it is written. If the connection is lost, this class reconnects, and
 * continues at the same byte.
 */
class Follower {
  readonly #client: ApiClient;
  readonly #job: string;
  readonly #path: ReturnType<typeof attemptPath>;
  readonly #about: string;
  readonly #host: CliHost;
  readonly #signal: AbortSignal;
  readonly #query: (from: number) => string;
  readonly #retries: Retries;
  readonly #printer: OutputPrinter;
  /** The position in the whole output. */
  #read = 0;
  #skippedBytes = 0;
  #isLineOpen = false;
  /** Whether the output after `#read` has to come from the node. */
  #hasGap = false;

  constructor(client: ApiClient, job: string, id: string, host: CliHost, signal: AbortSignal) {
    this.#client = client;
    this.#job = job;
    this.#path = attemptPath(job, id);
    this.#about = `attempt ${visible(id)} of job ${visible(job)}`;
    this.#query = (from) => attemptPath(job, id, `/output?follow&from=${from}`);
    this.#host = host;
    this.#signal = signal;
    this.#retries = new Retries(host);
    this.#printer = new OutputPrinter(host);
  }

  /** Returns the finished attempt. Null if interrupted. */
  async untilEnd(atGap: AtGap): Promise<Answer<'GET /v1/jobs/{job}/executions/{execution}'> | null> {
    // If the first request fails, it isn't repeated, because the usual cause is a wrong address or attempt ID.
    await this.#attempt();
    while (!this.#signal.aborted) {
      try {
        await this.#readOn(atGap);
        if (this.#signal.aborted) break;
        const attempt = await this.#attempt();
        if (!isRunning(attempt)) {
          if (this.#hasGap) await this.#fillGap(attempt);
          reportHttpStatus(attempt, this.#host);
          await this.#reportMissing(attempt);
          return attempt;
        }
      } catch (error) {
        this.#retries.excuse(error);
      }
      this.#retries.count();
      await this.#host.clock.pause(retryPauseMs, this.#signal);
    }
    return null;
  }

  async #readOn(atGap: AtGap): Promise<void> {
    let isFirst = true;
    const request = { method: 'GET', path: this.#query(this.#read), about: this.#about } as const;
    for await (const piece of this.#client.follow(request, this.#signal)) {
      this.#retries.renew();
      const { skippedBytes, noteBytes } = skippedIn(piece);
      // If the attempt had ended before the request, the server sends the stored end without a note.
      if (atGap === 'fill') this.#hasGap ||= skippedBytes > 0 || (isFirst && isCut(await this.#attempt()));
      isFirst = false;
      if (this.#hasGap) continue;
      this.#read += piece.length - noteBytes + skippedBytes;
      this.#skippedBytes += skippedBytes;
      this.#isLineOpen = piece.at(-1) !== newline;
      await this.#printer.print(piece);
    }
    this.#printer.end();
    // In a terminal, a line break is added, so that the next message starts on a new line. In a pipe, the output must
    // not be changed.
    if (!this.#isLineOpen || !this.#host.terminal.isOutputTty) return;
    this.#host.output.out('\n');
    this.#isLineOpen = false;
  }

  async #fillGap(attempt: AnyAttempt): Promise<void> {
    const path = attemptPath(this.#job, idOf(attempt), `/output?full&from=${this.#read}`);
    try {
      for await (const piece of this.#client.follow({ method: 'GET', path, about: this.#about }, this.#signal)) {
        this.#retries.renew();
        this.#read += piece.length;
        await this.#printer.print(piece);
      }
    } catch (error) {
      // If the node doesn't have the output, `#reportMissing` says why.
      if (error instanceof ConnectionFailedError || !(error instanceof CliError)) throw error;
    }
    this.#hasGap = false;
    // The servers have the end, even if the node only has the beginning.
    await this.#readOn('skip');
  }

  /** Whoever redirects the output to a file must learn that it is incomplete. */
  async #reportMissing(attempt: Answer<'GET /v1/jobs/{job}/executions/{execution}'>): Promise<void> {
    // If the attempt had ended before the first request, the server has only sent the stored end, without a note.
    const missing =
      this.#skippedBytes + (isCut(attempt) ? Math.max(0, (await this.#writtenBytes(attempt)) - this.#read) : 0);
    if (missing === 0) return;
    const advice = isCut(attempt)
      ? await describeRest(this.#client, this.#job, attempt)
      : `To get all of it: carillon logs ${visible(this.#job)} ${visible(idOf(attempt))}`;
    this.#host.output.error(`${missing.toLocaleString('en')} bytes of the output are missing. ${advice}\n`);
  }

  async #writtenBytes(attempt: AnyAttempt): Promise<number> {
    const path = attemptPath(this.#job, idOf(attempt), '/lines?limit=1');
    const answer = await this.#client.send({ method: 'GET', path, about: this.#about });
    return answer.status === 200 ? numberOf(objectIn(answer), 'written_bytes') : 0;
  }

  async #attempt(): Promise<Answer<'GET /v1/jobs/{job}/executions/{execution}'>> {
    return objectIn(await this.#client.ask({ method: 'GET', path: this.#path, about: this.#about }));
  }
}

/** Whether the servers only store the end of the output. */
const isCut = (attempt: Answer<'GET /v1/jobs/{job}/executions/{execution}'>): boolean =>
  typeof attempt.dropped_bytes === 'number';

/**
 * If a client reads too slowly, the server skips output and sends a short note in its place. Returns how many bytes
 * were skipped, and the length of the notes.
 */
function skippedIn(piece: Uint8Array): { readonly skippedBytes: number; readonly noteBytes: number } {
  // Latin-1 has one character per byte, so the lengths of texts are numbers of bytes.
  const notes = [...Buffer.from(piece).toString('latin1').matchAll(skippedNote)];
  return {
    skippedBytes: notes.reduce((sum, [, count]) => sum + Number(count), 0),
    noteBytes: notes.reduce((sum, [note]) => sum + note.length + 1, 0),
  };
}
