import type { JobName, Stamp, WallMs } from '../../../common/units.ts';
import type { Overlay, OverlayTable } from '../../machine/overlay.ts';
import type { TimeRange } from '../../schedules/time-range.ts';
import type { DayLedger } from '../days/day-ledger.ts';
import { runLimits } from '../limits.ts';
import type { Reason } from '../reasons/reasons.ts';
import type { Run } from '../records.ts';
import { isRepetition } from '../runs.ts';
import type { HistoryRecord, OutcomeRange } from './history-records.ts';
import { addOutcome, addRun, removeResult, replacesResult, withoutMissed } from './outcome-ranges.ts';

const limits = {
  /** Maximum number of ranges in the latest record of a job, which is rewritten whenever retention deletes runs. */
  latestRanges: 32,
  /** Number of records that are checked for expired ranges every two minutes, which takes a few milliseconds. */
  recordsPerCleanup: 500,
  /** Number of further records that are checked for each ephemeral job that is deleted. */
  recordsPerDeletedJob: 3,
} as const;

const retentionMs = runLimits.outcomeDays * 86_400_000;

/** Minimum interval between two steps of the cleanup. */
const CLEANUP_MINUTES = 2;

/** Key of the only record of the table `historyCleanup`. */
const CLEANUP = 'all';

const NOTHING: HistoryRecord = { ordinal: 0, ranges: [] };

type RecordPeriod = Readonly<{ key: string; fromMs: number; toMs: number }>;

const latestKey = (job: JobName): string => `${job}\0latest`;

/** The earlier records of a job form a ring buffer: when there are too many, the oldest one is overwritten. */
const earlierKey = (job: JobName, ordinal: number): string => `${job}\0${ordinal % runLimits.outcomeRecordsPerJob}`;

/**
 * Counts the runs that retention has deleted, as ranges of due times with the same result. They are stored for a week.
 * Successful repetitions are stored as long as the job exists, because most backfills are for older due times. No
 * decision may depend on the history.
 */
export class HistoryLedger {
  readonly #overlay: Overlay;
  readonly #history: OverlayTable<HistoryRecord>;
  readonly #days: DayLedger;
  /** The minute of the last step of the cleanup. Null until it is read. */
  #cleanedMinute: number | null = null;
  /** The times that the earlier records of one job may contain, because a command can delete a thousand of its repetitions. */
  #earlier: { readonly job: JobName; readonly periods: readonly RecordPeriod[] } | null = null;

  constructor(overlay: Overlay, days: DayLedger) {
    this.#days = days;
    this.#overlay = overlay;
    this.#history = overlay.table('history');
  }

  /** Called when the record of a run is deleted. */
  add(run: Run): void {
    if (replacesResult(run)) this.#removeEarlier(run, run.startedBy?.repeats);
    this.change(run.job, (ranges) => addRun(ranges, run, false));
    this.#days.addRun(run);
  }

  /** Records that the work of a time was done by a run whose own record doesn't show this. */
  markRepeated(job: JobName, atMs: WallMs): void {
    this.change(job, (ranges) => addOutcome(ranges, { kind: 'repeated' }, atMs));
    this.#days.addRanges(job, [{ kind: 'repeated', firstMs: atMs, lastMs: atMs, count: 1, isEven: true }]);
  }

  /** Records why the work that was listed for these times is no longer needed. */
  markSettled(job: JobName, times: Pick<OutcomeRange, 'firstMs' | 'lastMs' | 'count'>, reason: Reason): void {
    const outcome = { kind: 'settled', reason } as const;
    this.change(job, (ranges) => {
      if (times.count === 1) addOutcome(ranges, outcome, times.firstMs);
      else ranges.push({ ...outcome, ...times, isEven: false });
    });
  }

  /** Replaces the result of a run that was added before. */
  correct(run: Run): void {
    if (!isRepetition(run) && !this.#removeEarlier(run))
      this.change(
        run.job,
        (ranges) => removeResult(ranges, run.scheduledAtMs, run.runStamp) || removeResult(ranges, run.scheduledAtMs),
      );
    this.add(run);
  }

  /** Removes the due times in this period that were recorded as missed. They are due again, because a clock was set back. */
  dueAgain(job: JobName, period: TimeRange): void {
    const latest = this.#history.get(latestKey(job));
    if (latest !== undefined)
      this.#history.put(latestKey(job), { ...latest, ranges: withoutMissed(latest.ranges, period) });
  }

  /**
   * Called when a new job is created. Deletes the history of an earlier job with the same name, because its successes
   * would otherwise count for the new job. It isn't deleted together with that job, because it explains what happened.
   */
  forget(job: JobName): void {
    this.#days.forget(job);
    this.#earlier = null;
    this.#history.visit(`${job}\0`, (key) => {
      this.#history.delete(key);
      return true;
    });
  }

  #removeEarlier({ job, scheduledAtMs }: Run, runStamp?: Stamp): boolean {
    for (const { key, fromMs, toMs } of this.#earlierPeriodsOf(job)) {
      const record = fromMs <= scheduledAtMs && scheduledAtMs <= toMs ? this.#history.get(key) : undefined;
      if (record === undefined) continue;
      const ranges = [...record.ranges];
      if (!removeResult(ranges, scheduledAtMs, runStamp)) continue;
      this.#history.put(key, { ...record, ranges });
      return true;
    }
    return false;
  }

  #earlierPeriodsOf(job: JobName): readonly RecordPeriod[] {
    if (this.#earlier?.job === job) return this.#earlier.periods;
    const periods: RecordPeriod[] = [];
    this.#history.visit(`${job}\0`, (key, { ranges }) => {
      const fromMs = ranges.reduce((first, { firstMs }) => Math.min(first, firstMs), Number.POSITIVE_INFINITY);
      const toMs = ranges.reduce((last, { lastMs }) => Math.max(last, lastMs), 0);
      if (key !== latestKey(job)) periods.push({ key, fromMs, toMs });
      return true;
    });
    this.#earlier = { job, periods };
    return periods;
  }

  /** Changes the latest ranges of a job. If there are too many, the oldest ones move to a separate record. */
  change(job: JobName, change: (ranges: OutcomeRange[]) => unknown): void {
    const latest = this.#history.get(latestKey(job)) ?? NOTHING;
    const ranges = [...latest.ranges];
    change(ranges);
    let { ordinal } = latest;
    if (ranges.length > limits.latestRanges) {
      const moved = ranges.sort((a, b) => a.lastMs - b.lastMs).splice(0, ranges.length - limits.latestRanges / 4);
      this.#history.put(earlierKey(job, ordinal), { ordinal, ranges: moved });
      this.#earlier = null;
      ordinal += 1;
    }
    if (ranges.length > 0 || latest !== NOTHING) this.#history.put(latestKey(job), { ordinal, ranges });
  }

  /**
   * Every two minutes, checks a limited number of records and removes expired ones, also those of deleted jobs. If the
   * leader's clock is ahead for a moment, all records seem to be expired. So a record is only removed if it had already
   * expired at the time of the previous step.
   */
  removeExpired(nowMs: WallMs): void {
    const minute = Math.floor(nowMs / 60_000);
    const cleanup = this.#overlay.table('historyCleanup');
    this.#cleanedMinute ??= cleanup.get(CLEANUP)?.minute ?? 0;
    const previous = this.#cleanedMinute;
    if (Math.abs(minute - previous) < CLEANUP_MINUTES) return;
    this.#cleanUp(minute, previous, limits.recordsPerCleanup);
  }

  /** An application can delete thousands of ephemeral jobs a minute, and each of them leaves a record. */
  keepUpWithDeletions(nowMs: WallMs, deletedJobs: number): void {
    const previous = this.#cleanedMinute ?? 0;
    this.#cleanUp(previous, Math.floor(nowMs / 60_000), deletedJobs * limits.recordsPerDeletedJob);
  }

  /** Stores `minute` as the time of this step. Only what has expired both then and at `other` is deleted. */
  #cleanUp(minute: number, other: number, records: number): void {
    const cleanup = this.#overlay.table('historyCleanup');
    const sinceMs = Math.min(minute, other) * 60_000 - retentionMs;
    const expired: string[] = [];
    let checked = 0;
    let nextKey = '';
    this.#history.visitFrom(cleanup.get(CLEANUP)?.nextKey ?? '', (key, { ranges }) => {
      if (checked === records) {
        nextKey = key;
        return false;
      }
      checked += 1;
      if (ranges.every(({ lastMs }) => lastMs < sinceMs) && !this.#hasRepetitions(key, ranges)) expired.push(key);
      return true;
    });
    for (const key of expired) this.#history.delete(key);
    this.#days.removeDeleted(sinceMs, (job) => this.#overlay.table('progress').get(job) !== undefined);
    cleanup.put(CLEANUP, { minute, nextKey });
    this.#cleanedMinute = minute;
  }

  #hasRepetitions(key: string, ranges: readonly OutcomeRange[]): boolean {
    const job = key.slice(0, key.indexOf('\0'));
    return ranges.some(({ kind }) => kind === 'repeated') && this.#overlay.table('progress').get(job) !== undefined;
  }
}
