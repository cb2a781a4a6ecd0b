import type { Sent } from '../support/receivers.ts';
import type { Books } from './books.ts';
import { isFailing, mayBeUntold, mayHaveFailed } from './health-rules.ts';
import { type Event, type Message, messagesOf } from './messages.ts';
import { addressOf, type Channel, eventsOf } from './recipients.ts';
import { followsUser, isUnidentified, may, must, originsOf, type Run } from './runs.ts';
import { deadlineOf, type Job, msOf, parentsOf, serverFaults } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/** A message that nothing delays arrives within this time. */
const SENDING_MS = 1_000;
/** A new leader waits this long for the messages of the former one. */
const HANDOVER_MS = 15_000;
/** The longest pause between two attempts to deliver a message, and the shorter ones before it. */
const RETRIES_MS = 170_000;
/** The other recipient may still be waiting this long for its next attempt. */
const RETRY_PAUSE_MS = 35_000;
/** Messages to people wait for more jobs with the same news. */
export const GATHER_MS = 4_000;
/** A server raises no alarms until its clock has been steady for 30 s. */
export const FIRST_ALARM_MS = 32_000;

/** One recipient of one job. */
export class Reader {
  readonly books: Books;
  readonly job: Job;
  readonly channel: Channel;
  readonly messages: readonly Message[];
  readonly runs: readonly Run[];
  readonly isPerson: boolean;
  readonly afterFailures: number;
  /** The minimum time between two messages about failures in a row. */
  readonly repeatMs: number;
  readonly #refusals: readonly Sent[];

  constructor(books: Books, job: Job, channel: Channel) {
    [this.books, this.job, this.channel] = [books, job, channel];
    this.messages = messagesOf(books.history.received, job, channel);
    this.runs = books.of(job);
    const address = addressOf(job, channel);
    this.#refusals = books.history.sent.filter(({ isAccepted, to }) => !isAccepted && to.startsWith(address));
    this.isPerson = channel === 'email' || channel === 'chat';
    const { after_failures = 1, repeat = 'each' } = job.notify ?? {};
    this.afterFailures = after_failures;
    this.repeatMs = repeat === 'each' ? 0 : repeat === 'once' ? Number.POSITIVE_INFINITY : msOf(repeat);
  }

  wants(event: string): boolean {
    const on = eventsOf(this.job);
    // People who get failures are also told if the job doesn't run.
    return (
      on.includes(event) ||
      (event === 'not_run' &&
        (this.isPerson || this.channel === 'observer') &&
        on.includes('failure') &&
        !on.includes('missed'))
    );
  }

  /** The model doesn't know the runs after the end of the scenario. */
  about(event: Event, fromMs = 0, untilMs = this.books.history.endMs): readonly Message[] {
    return this.messages.filter((one) => one.event === event && one.atMs >= fromMs - SLACK_MS && one.atMs <= untilMs);
  }

  /** Returns when a message that nothing else delays has to arrive, in spite of the faults around this time. */
  afterFaults(atMs: number): number {
    let dueMs = atMs + SENDING_MS + (this.isPerson ? GATHER_MS : 0);
    for (const { type, atMs: fromMs, untilMs } of this.books.history.deeds) {
      const overMs = type === 'breakReceivers' && this.#hasRefused(fromMs, untilMs) ? untilMs + RETRIES_MS : 0;
      const ledMs = serverFaults.some((fault) => fault === type)
        ? this.books.timeline.disturbedUntil(fromMs, untilMs, serverFaults)
        : 0;
      if (fromMs <= dueMs) dueMs = Math.max(dueMs, overMs, ledMs + HANDOVER_MS);
    }
    return dueMs;
  }

  /** An outage of the receivers only delays the messages of a program that has refused one. */
  #hasRefused(fromMs: number, untilMs: number): boolean {
    return this.isPerson || this.#refusals.some(({ atMs }) => fromMs - SLACK_MS <= atMs && atMs <= untilMs + SLACK_MS);
  }

  /** Like `afterFaults`, but infinite if the message may wait for the shutdown. */
  dueMs(atMs: number): number {
    const dueMs = this.afterFaults(atMs);
    return dueMs < this.books.history.endMs ? dueMs : Number.POSITIVE_INFINITY;
  }

  /** A leader that shuts down while it retries a message leaves later news to its successor. */
  mayBeLeftToSuccessor(dueMs: number): boolean {
    const { timeline, history } = this.books;
    return !Number.isFinite(dueMs) && timeline.has(this.job, ['breakReceivers']) && history.scenario.waits !== true;
  }

  /** Whether the servers and the receivers have worked. Faults of agents delay no messages. */
  isReachable(fromMs: number, untilMs: number): boolean {
    const faultlessMs = untilMs + SENDING_MS + (this.isPerson ? GATHER_MS : 0);
    return this.afterFaults(untilMs) === faultlessMs && !this.books.timeline.isDisturbed(fromMs, untilMs, serverFaults);
  }

  isUndisturbed(fromMs: number, untilMs: number): boolean {
    return this.isReachable(fromMs, untilMs) && !this.books.timeline.isDisturbed(fromMs, untilMs);
  }

  /**
   * Whether all programs get the same messages at this time. A leader that is killed may only have reached one
   * of them. After a receiver was down, late pings are dropped, and each recipient has its own retries.
   */
  isInStep(atMs: number): boolean {
    const { timeline, history } = this.books;
    const kills = timeline.deeds(this.job, serverFaults, 0, atMs);
    const isInterrupted = kills.some((kill) => history.sent.some((one) => Math.abs(one.atMs - kill.atMs) < 100));
    const outages = timeline.deeds(this.job, ['breakReceivers'], 0, atMs);
    const refusals = this.#refusals.filter((one) => one.atMs < atMs);
    return !isInterrupted && (outages.length === 0 || refusals.length === 0 || this.#hasCaughtUp(refusals, atMs));
  }

  /** Messages to a program keep their order, so one that arrives after a refusal ends the retries. */
  #hasCaughtUp(refusals: readonly Sent[], atMs: number): boolean {
    const refusedMs = refusals.at(-1)?.atMs ?? 0;
    return (
      this.channel === 'webhook' &&
      this.messages.some((one) => one.atMs > refusedMs && one.atMs < atMs - RETRY_PAUSE_MS)
    );
  }

  /** Whether it may lack news on purpose, because a user has acknowledged a problem, or has deleted the job. */
  isSilenced(untilMs: number): boolean {
    const { timeline } = this.books;
    const isRecent = !this.isPerson && this.isUndisturbed(0, untilMs) && Number.isFinite(untilMs);
    const isAcknowledged = this.isPerson && timeline.has(this.job, ['acknowledge'], 0, untilMs);
    return isAcknowledged || timeline.has(this.job, ['delete'], isRecent ? untilMs - 10_000 : 0, untilMs);
  }

  /** Whether a message may arrive again, because its leader was killed before it had stored the delivery. */
  mayArriveAgain({ atMs }: Message): boolean {
    return this.books.timeline.deeds(this.job, serverFaults).some((kill) => Math.abs(kill.atMs - atMs) < 2_500);
  }

  /** How many messages may arrive twice. */
  doubles(event: Event): number {
    return this.about(event).filter((message) => this.mayArriveAgain(message)).length;
  }

  maySucceed(fromMs: number, untilMs: number): boolean {
    return this.runs.some((run) => may(run, 'success', 'idle') && run.untilMs >= fromMs && run.fromMs <= untilMs);
  }

  /** Whether a run has certainly succeeded, and no other one for a later time had a result before. */
  isCurrentSuccess(run: Run): boolean {
    return (
      must(run, 'success', 'idle') &&
      !run.isPart &&
      !isUnidentified(run) &&
      !this.isBeforeLastCycle(run) &&
      !this.#isBeforeNotedMiss(run) &&
      this.runs.every((other) => other.forMs <= run.forMs || other.fromMs > run.untilMs) &&
      isFailing(this.books, this.job, run.untilMs) === false
    );
  }

  /** The model doesn't know all cycles of a job with several parents, but Carillon notes those that it has missed. */
  #isBeforeNotedMiss({ processes: [first], forMs, untilMs }: Run): boolean {
    const { timeline, history } = this.books;
    if (first === undefined || timeline.lineOf(this.job).every((job) => parentsOf(job).length < 2)) return false;
    const missed = history.notes.filter(({ job, state }) => job === this.job.name && state === 'missed');
    return missed.some(({ fromMs }) => forMs < fromMs && fromMs <= untilMs);
  }

  /** Whether a run ends after the job's deadline, and is for an earlier time than the one that the deadline is about. */
  isBeforeLastCycle(run: Run): boolean {
    const { timeline } = this.books;
    const deadlineMs = deadlineOf(this.job);
    const isNewer = (root: Job): boolean =>
      timeline
        .dueTimes(root)
        .some((dueMs) => dueMs < deadlineMs && originsOf(run).every((one) => one.job !== root || one.forMs < dueMs));
    return run.untilMs > deadlineMs && timeline.rootsOf(this.job).some(isNewer);
  }

  get possibleFailures(): readonly Run[] {
    return this.runs.filter(mayHaveFailed);
  }

  /** The runs that have certainly failed, and after enough others that the recipient has to know. */
  get reportableFailures(): readonly Run[] {
    const failures = this.runs.filter(
      (run) => must(run, 'failure') && !run.mayBeLate && Number.isFinite(run.untilMs) && !mayBeUntold(this.books, run),
    );
    // A backfill of earlier times doesn't extend the row.
    const isOwn = (run: Run): boolean => !followsUser(run) || run.isRequested;
    const mayBeReset = (fromMs: number, untilMs: number): boolean =>
      this.maySucceed(fromMs, untilMs) ||
      this.books.timeline.has(this.job, ['delete', 'disable', 'resume'], fromMs, untilMs);
    const inRow = (last: Run): readonly Run[] =>
      failures.filter((run) => isOwn(run) && run.untilMs <= last.untilMs && !mayBeReset(run.fromMs, last.untilMs));
    return failures.filter((run) => this.afterFailures === 1 || inRow(run).length >= this.afterFailures);
  }

  /** Returns the latest time before this one at which the job has certainly worked. */
  workedUntil(atMs: number): number {
    const times = this.runs.map(({ untilMs }) => untilMs + 1).filter((ms) => ms < atMs);
    return Math.max(0, ...times.filter((ms) => isFailing(this.books, this.job, ms) === false)) - 2_000;
  }
}

/** The rule that is broken, and the time. */
export type Finding = readonly [rule: string, atMs: number];
