import { type JobName, type WallMs, wallMsOf } from '../../../common/units.ts';
import type { Overlay, OverlayTable } from '../../machine/overlay.ts';
import { latenessNs } from '../../machine/reads.ts';
import { firstResultOf } from '../attempts/attempt-state.ts';
import { runLimits } from '../limits.ts';
import type { ExecutionRecord, Run } from '../records.ts';
import { emptyHistogram, type MinuteStats, type Spread, spreadBoundsMs } from './stats-records.ts';

export const limits = {
  /**
   * Number of minutes for which a job's statistics are stored. Only minutes with runs count, so they cover two months
   * for a daily job.
   */
  statMinutesPerJob: 60,
} as const;

const noSpread: Spread = { count: 0, sumMs: 0, maxMs: 0, histogram: emptyHistogram };

export const emptyMinute = (minute: number): MinuteStats => ({
  minute,
  launches: 0,
  succeeded: 0,
  failed: 0,
  lost: 0,
  skipped: 0,
  missed: 0,
  lateness: noSpread,
  duration: noSpread,
});

export const minuteOf = (atMs: WallMs): number => Math.floor(atMs / 60_000);

/**
 * Key of the statistics of all jobs in one minute. These records form a ring buffer: each is overwritten after a week.
 */
export const minuteKey = (minute: number): string => String(minute % runLimits.statMinutes).padStart(5, '0');

export const minutesPerDay = 1_440;

/** Returns the first minute of the day in UTC. */
export const startOfDay = (minute: number): number => minute - (minute % minutesPerDay);

/** The days form a ring buffer as well. */
const dayKey = (minute: number): string => String(Math.floor(minute / minutesPerDay) % runLimits.statDays);

export const statsOfRun = ({ endedAtMs, absence }: Run): MinuteStats =>
  absence === undefined
    ? { ...emptyMinute(minuteOf(endedAtMs)), launches: 1 }
    : { ...emptyMinute(minuteOf(absence.toMs)), [absence.kind]: absence.count };

/** `atMs`: when the execution ended. */
export function statsOfExecution(record: ExecutionRecord, atMs: WallMs = wallMsOf(record.finishedAtNs)): MinuteStats {
  const { cause, attempt } = record;
  // The statistics of the cluster count an attempt when it ends, and are never corrected.
  const outcome = firstResultOf(record);
  return {
    minute: minuteOf(atMs),
    launches: 0,
    succeeded: Number(outcome === 'success'),
    failed: Number(outcome === 'failed'),
    lost: Number(outcome === 'lost'),
    skipped: 0,
    missed: 0,
    lateness: cause === 'schedule' && attempt === 1 ? spreadOf(latenessNs(record)) : noSpread,
    duration: outcome === 'lost' ? noSpread : spreadOf(record.finishedAtNs - record.startedAtNs),
  };
}

/** Adds statistics to the latest active minutes of a job, which are in chronological order. */
export function withMinute(minutes: readonly MinuteStats[], added: MinuteStats): readonly MinuteStats[] {
  const at = minutes.findLastIndex(({ minute }) => minute <= added.minute);
  const known = minutes[at];
  if (known?.minute === added.minute) return minutes.with(at, addStats(known, added));
  return minutes.toSpliced(at + 1, 0, added).slice(-limits.statMinutesPerJob);
}

/**
 * Updates the statistics while commands are applied. All servers must compute the same values, so all times are taken
 * from the commands, and all values are integers.
 */
export class StatsLedger {
  readonly #minutes: OverlayTable<MinuteStats>;
  readonly #days: OverlayTable<MinuteStats>;
  readonly #jobs: OverlayTable<readonly MinuteStats[]>;

  constructor(overlay: Overlay) {
    this.#minutes = overlay.table('minutes');
    this.#days = overlay.table('days');
    this.#jobs = overlay.table('jobStats');
  }

  /** Adds to the statistics of all jobs together. */
  add(added: MinuteStats): void {
    const key = minuteKey(added.minute);
    const all = this.#minutes.get(key);
    if (all !== undefined && all.minute !== added.minute) this.#addToDay(all);
    this.#minutes.put(key, all?.minute === added.minute ? addStats(all, added) : added);
  }

  /** Called when retention deletes a record. Until then, the statistics of its job are computed from the record itself. */
  keep(job: JobName, deleted: MinuteStats): void {
    this.#jobs.put(job, withMinute(this.#jobs.get(job) ?? [], deleted));
  }

  /** Deletes the statistics of a single job. The statistics of all jobs together still include its runs. */
  forget(job: JobName): void {
    if (this.#jobs.get(job) !== undefined) this.#jobs.delete(job);
  }

  /** Keeps the counts of a minute that is overwritten. This costs one write a minute, instead of one for each run. */
  #addToDay(stats: MinuteStats): void {
    const minute = startOfDay(stats.minute);
    const known = this.#days.get(dayKey(minute)) ?? emptyMinute(minute);
    if (known.minute <= minute)
      this.#days.put(dayKey(minute), addStats(known.minute === minute ? known : emptyMinute(minute), stats));
  }
}

/** Describes a single duration. If it is negative, because its start and end come from different clocks, it counts as 0. */
function spreadOf(ns: bigint): Spread {
  const ms = ns > 0n ? Number(ns / 1_000_000n) : 0;
  const found = spreadBoundsMs.findIndex((bound) => ms <= bound);
  const histogram = noSpread.histogram.with(found < 0 ? spreadBoundsMs.length : found, 1);
  return { count: 1, sumMs: ms, maxMs: ms, histogram };
}

export function addStats(a: MinuteStats, b: MinuteStats): MinuteStats {
  return {
    minute: a.minute,
    launches: a.launches + b.launches,
    succeeded: a.succeeded + b.succeeded,
    failed: a.failed + b.failed,
    lost: a.lost + b.lost,
    skipped: a.skipped + b.skipped,
    missed: a.missed + b.missed,
    lateness: addSpread(a.lateness, b.lateness),
    duration: addSpread(a.duration, b.duration),
  };
}

const addSpread = (a: Spread, b: Spread): Spread =>
  b.count === 0
    ? a
    : {
        count: a.count + b.count,
        sumMs: a.sumMs + b.sumMs,
        maxMs: Math.max(a.maxMs, b.maxMs),
        histogram: a.histogram.map((times, at) => times + (b.histogram[at] ?? 0)),
      };

/** Returns how many durations in a histogram are longer than the given bound. */
export function countAbove({ count, histogram }: Spread, boundMs: (typeof spreadBoundsMs)[number]): number {
  const within = histogram.slice(0, spreadBoundsMs.indexOf(boundMs) + 1);
  return count - within.reduce((sum, times) => sum + times, 0);
}

/**
 * Returns a percentile of the durations in ms. `permille` is 990 for the 99th percentile. The result is the upper bound
 * of a histogram bucket, or the longest duration if that is lower.
 */
export function permilleMs({ count, maxMs, histogram }: Spread, permille: number): number {
  let left = Math.ceil((count * permille) / 1000);
  for (const [at, bound] of spreadBoundsMs.entries()) {
    left -= histogram[at] ?? 0;
    if (left <= 0) return Math.min(bound, maxMs);
  }
  return maxMs;
}
