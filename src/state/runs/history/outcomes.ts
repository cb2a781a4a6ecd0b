import { type JobName, type WallMs, wallMs } from '../../../common/units.ts';
import type { Static } from '../../../encoding/shapes.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Overlay, OverlayTable } from '../../machine/overlay.ts';
import type { StateReads } from '../../machine/reads.ts';
import { exactRanges } from '../../schedules/exact-ranges.ts';
import type { TimeRange } from '../../schedules/time-range.ts';
import { runLimits } from '../limits.ts';
import type { ExecutionRecord, RunNote } from '../records.ts';
import { isStoppedResult, type RunResult, resultOfNote } from '../run-results.ts';
import {
  addOutcome,
  addOutcomes,
  type DueOutcome,
  type DueTimes,
  findRange,
  isDueOutcome,
  type LateStartCause,
  minutesOfRange,
  type OutcomeKind,
  type OutcomeRange,
  withoutMissed,
  withoutResult,
} from './outcome-ranges.ts';
import type { OutcomeRecord, outcomeCleanup } from './outcome-records.ts';

const limits = {
  /**
   * Maximum number of ranges of due times with equal outcomes in a job's latest outcome record. Each run rewrites the
   * record.
   */
  latestOutcomeRanges: 32,
  /** Maximum length of the reason for a skipped or missed run in an outcome record. Longer reasons are truncated. */
  outcomeReasonCharacters: 300,
  /**
   * Number of outcome records that are checked for expired outcomes every two minutes, which takes a few milliseconds.
   */
  outcomeRecordsPerCleanup: 500,
} as const;

/** A run that has ended. */
interface EndedRun {
  readonly job: JobName;
  /** When the run was due, or when a user or another job started it. */
  readonly dueMs: WallMs;
  /** Whether a user, or the end of a pause, has started the job again for a due time in the past. */
  readonly isRepetition: boolean;
  /** Whether the run had a different command or environment than the job. */
  readonly isTrial: boolean;
}

/** The stored reason of the outcome of a run with a different command or environment. */
const TRIAL = 'trial';

/** Whether these runs had a different command or environment than the job. They don't affect its problems. */
export const isTrial = ({ reason }: Pick<OutcomeRange, 'reason'>): boolean => reason === TRIAL;

/** Several due times with the same result. */
export type DueRange = OutcomeRange & { readonly kind: DueOutcome };
type OutcomeCleanup = Static<typeof outcomeCleanup>;

/** The executions that the ledger caches. */
export const isRunning = ({ outcome }: ExecutionRecord): boolean => outcome === 'running';

const DAY_MS = 86_400_000;
const retentionMs = runLimits.outcomeDays * DAY_MS;
/** Minimum interval between two steps of the cleanup. */
const CLEANUP_MINUTES = 2;
/** Key of the only record of the table `outcomeCleanup`. */
const CLEANUP = 'all';

const NOTHING: OutcomeRecord = { ordinal: 0, ranges: [] };
const latestKey = (job: JobName): string => `${job}\0latest`;
/**
 * Returns the key of an earlier record. The latest outcomes of a job are in the record `latest`. Earlier records form a
 * ring buffer: when there are too many, the oldest one is overwritten.
 */
const earlierKey = (job: JobName, ordinal: number): string => `${job}\0${ordinal % runLimits.outcomeRecordsPerJob}`;

/**
 * Stores the results of runs. They are deleted together with the job's executions, but not before a week has passed.
 * Successful repetitions are stored as long as the job exists, because most backfills are for older due times. Uses only times from the
 * commands, so that all servers store the same outcomes.
 */
export class OutcomeLedger {
  readonly #outcomes: OverlayTable<OutcomeRecord>;
  readonly #cleanup: OverlayTable<OutcomeCleanup>;
  readonly #jobs: OverlayTable<JobRecord>;
  readonly #executions: OverlayTable<ExecutionRecord>;

  constructor(overlay: Overlay) {
    this.#outcomes = overlay.table('outcomes');
    this.#cleanup = overlay.table('outcomeCleanup');
    this.#jobs = overlay.table('jobs');
    this.#executions = overlay.table('executions', isRunning);
  }

  /**
   * Records how a run ended. If the run repeats an earlier one for the same due time, its success is stored in addition to
   * the first result. A failure replaces the first result, for example if the job was skipped because of a pause, and
   * then failed after it.
   */
  ended({ job, dueMs, isRepetition, isTrial }: EndedRun, result: RunResult, nowMs: WallMs): void {
    if (!isRepetition) this.#add(job, dueMs, result, isTrial ? TRIAL : '', nowMs);
    else if (!isTrial && !isStoppedResult(result)) {
      if (result !== 'succeeded') this.#removeEarlier(job, dueMs);
      this.#add(job, dueMs, result === 'succeeded' ? 'repeated' : result, '', nowMs);
    }
  }

  /** Records what the run of a due time had to wait for. */
  waited(job: JobName, dueMs: WallMs, waitedFor: LateStartCause, nowMs: WallMs): void {
    this.#add(job, dueMs, 'waited', waitedFor, nowMs);
  }

  #add(job: JobName, dueMs: WallMs, kind: OutcomeKind, reason: string, nowMs: WallMs): void {
    this.#change(job, (ranges) => addOutcome(ranges, { kind, reason }, dueMs));
    this.#removeExpired(nowMs);
  }

  /** Records due times that were skipped or missed. */
  noted({ job, kind, reason, ...times }: RunNote & DueTimes): void {
    const result = resultOfNote({ kind, reason });
    const outcome = { kind: result, reason: reason.slice(0, limits.outcomeReasonCharacters) };
    this.#change(job, (ranges) => addOutcomes(ranges, outcome, times));
  }

  /** Returns a function that tells whether the outcome of a due time is stored. */
  knownTimes(job: JobName): (dueMs: WallMs) => boolean {
    const ranges: OutcomeRange[] = [];
    this.#outcomes.visit(`${job}\0`, (_, record) => ranges.push(...record.ranges) > 0 || true);
    return (dueMs) => findRange(ranges, dueMs, isDueOutcome) !== null;
  }

  /**
   * Removes the due times in this period that were recorded as missed. They are due again, because a clock was set
   * back.
   */
  dueAgain(job: JobName, period: TimeRange): void {
    const latest = this.#outcomes.get(latestKey(job));
    if (latest === undefined) return;
    this.#outcomes.put(latestKey(job), { ...latest, ranges: withoutMissed(latest.ranges, period) });
  }

  /**
   * Called when a new job is created. Deletes the outcomes of an earlier job with the same name, because its successes
   * would otherwise count for the new job. They aren't deleted together with the earlier job, because they explain what
   * happened to it.
   */
  forget(job: JobName): void {
    this.#outcomes.visit(`${job}\0`, (key) => {
      this.#outcomes.delete(key);
      return true;
    });
  }

  /** Removes the result of a due time from the earlier records. The latest record can't contain two results for it. */
  #removeEarlier(job: JobName, dueMs: WallMs): void {
    this.#outcomes.visit(`${job}\0`, (key, { ordinal, ranges }) => {
      const isStored = key !== latestKey(job) && findRange(ranges, dueMs, isDueOutcome)?.isEven === true;
      if (isStored) this.#outcomes.put(key, { ordinal, ranges: withoutResult(ranges, dueMs) });
      return true;
    });
  }

  #change(job: JobName, change: (ranges: readonly OutcomeRange[]) => readonly OutcomeRange[]): void {
    const key = latestKey(job);
    const { ordinal, ranges } = this.#outcomes.get(key) ?? NOTHING;
    const changed = change(ranges);
    if (changed.length <= limits.latestOutcomeRanges) this.#outcomes.put(key, { ordinal, ranges: changed });
    else this.#outcomes.put(key, this.#moveOldest(job, ordinal, changed));
  }

  /** Moves the oldest ranges to a separate record, because they rarely change. Returns the job's new latest record. */
  #moveOldest(job: JobName, ordinal: number, ranges: readonly OutcomeRange[]): OutcomeRecord {
    const left = [...ranges].sort((a, b) => a.lastMs - b.lastMs);
    const moved = left.splice(0, left.length - limits.latestOutcomeRanges / 4);
    this.#outcomes.put(earlierKey(job, ordinal), { ordinal, ranges: moved });
    return { ordinal: ordinal + 1, ranges: left };
  }

  /**
   * Every two minutes, checks a limited number of records and removes expired outcomes. This includes outcomes of
   * deleted jobs, and of jobs that no longer run. If the leader's clock is ahead for a moment, all outcomes seem to be
   * expired. So an outcome is only removed if it had already expired at the time of the previous step.
   */
  #removeExpired(nowMs: WallMs): void {
    const minute = Math.floor(nowMs / 60_000);
    const { minute: previous, nextKey: firstKey } = this.#cleanup.get(CLEANUP) ?? { minute: 0, nextKey: '' };
    if (Math.abs(minute - previous) < CLEANUP_MINUTES) return;
    const atMs = wallMs(Math.min(minute, previous) * 60_000);
    const expired: string[] = [];
    let checked = 0;
    let nextKey = '';
    this.#outcomes.visitFrom(firstKey, (key, { ranges }) => {
      if (checked === limits.outcomeRecordsPerCleanup) {
        nextKey = key;
        return false;
      }
      checked += 1;
      if (this.#isExpired(key, ranges, atMs)) expired.push(key);
      return true;
    });
    for (const key of expired) this.#outcomes.delete(key);
    this.#cleanup.put(CLEANUP, { minute, nextKey });
  }

  #oldestExecutionMs(job: string): number {
    let oldestMs = Number.POSITIVE_INFINITY;
    this.#executions.visit(`${job}\0`, (_, { scheduledAtMs }) => {
      oldestMs = scheduledAtMs;
      return false;
    });
    return oldestMs;
  }

  #isExpired(key: string, ranges: readonly OutcomeRange[], nowMs: WallMs): boolean {
    const latestMs = Math.max(...ranges.map(({ lastMs }) => lastMs));
    if (latestMs >= nowMs - retentionMs) return false;
    const job = key.slice(0, key.indexOf('\0'));
    if (this.#jobs.get(job) === undefined) return true;
    return !ranges.some(({ kind }) => kind === 'repeated') && latestMs < this.#oldestExecutionMs(job);
  }
}

/** The results of a job's runs, by due time. */
export class StoredOutcomes {
  /** Latest first. */
  readonly #ranges: readonly OutcomeRange[];
  readonly #job: JobName;
  readonly #rules: Pick<JobRules, 'dueTimes'>;

  constructor(state: Pick<StateReads, 'list'>, job: JobName, rules: Pick<JobRules, 'dueTimes'>) {
    [this.#job, this.#rules] = [job, rules];
    const records = [...state.list('outcomes', `${job}\0`)].sort((a, b) => b.ordinal - a.ordinal);
    this.#ranges = records.flatMap(({ ranges }) => ranges.toReversed());
  }

  /**
   * Returns the result of the run for a due time, or null if it isn't stored. If the run was repeated successfully, this
   * is still the first result.
   */
  of(dueMs: WallMs): DueRange | null {
    const found = findRange(this.#ranges, dueMs, isDueOutcome) as DueRange | null;
    if (found?.schedule === undefined) return found;
    const exact = exactRanges(this.#rules, this.#job, [found], { fromMs: dueMs, toMs: wallMs(dueMs + 1) });
    return exact.length === 0 ? null : found;
  }

  /** Whether a backfill or rerun has repeated the run of a due time successfully. */
  isRepeated(dueMs: WallMs): boolean {
    return findRange(this.#ranges, dueMs, (kind) => kind === 'repeated') !== null;
  }

  /** Returns what the run of a due time had to wait for, or null if it didn't have to wait. */
  waitOf(dueMs: WallMs): LateStartCause | null {
    const waited = findRange(this.#ranges, dueMs, (kind) => kind === 'waited');
    return (waited?.reason ?? null) as LateStartCause | null;
  }

  /** Returns the first due time after `afterMs` that was missed. Null if none is stored. */
  firstMissedAfter(afterMs: WallMs): WallMs | null {
    const missed = this.#ranges.filter(({ kind, lastMs }) => kind === 'missed' && lastMs > afterMs);
    const times = missed.map((range) => {
      const [firstMs = range.lastMs] = minutesOfRange(range, wallMs(afterMs + 1), wallMs(range.lastMs + 1));
      return firstMs;
    });
    return times.length === 0 ? null : wallMs(Math.min(...times));
  }

  /** Returns the last due time whose result is stored. Null if there is none. */
  latestMs(): WallMs | null {
    const latest = Math.max(...this.#ranges.map(({ lastMs }) => lastMs));
    return Number.isFinite(latest) ? wallMs(latest) : null;
  }

  /** Returns the results of all due times from `fromMs` (inclusive) to `toMs` (exclusive), latest first. */
  between(fromMs: WallMs, toMs: WallMs): readonly DueRange[] {
    return exactRanges(this.#rules, this.#job, this.#ranges, { fromMs, toMs }).filter(
      (range): range is DueRange => isDueOutcome(range.kind) && range.lastMs >= fromMs && range.firstMs < toMs,
    );
  }
}
