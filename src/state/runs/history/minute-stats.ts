import { type JobName, type WallMs, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Overlay, OverlayTable } from '../../machine/overlay.ts';
import { latenessNs } from '../../machine/reads.ts';
import { runLimits } from '../limits.ts';
import type { ExecutionRecord, RunNote } from '../records.ts';
import { type JobMinute, type MinuteStats, type Spread, spreadBoundsMs } from './stats-records.ts';

export const limits = {
  /**
   * Number of minutes for which a job's statistics are stored. Only minutes with runs count, so they cover two months
   * for a daily job.
   */
  statMinutesPerJob: 60,
} as const;

const noSpread: Spread = { count: 0, sumMs: 0, maxMs: 0, histogram: Array.from({ length: 17 }, () => 0) };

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

/** Key of the job's latest active minute. */
const latestKey = (job: JobName): string => `${job}\0latest`;
/** Key of an earlier active minute of the job. These records form a ring buffer as well. */
const earlierKey = (job: JobName, ordinal: number): string => `${job}\0${ordinal % (limits.statMinutesPerJob - 1)}`;

/**
 * Updates the statistics while commands are applied. All servers must compute the same values, so all times are taken
 * from the commands, and all values are integers.
 */
export class StatsLedger {
  readonly #minutes: OverlayTable<MinuteStats>;
  readonly #days: OverlayTable<MinuteStats>;
  readonly #jobMinutes: OverlayTable<JobMinute>;

  constructor(overlay: Overlay) {
    this.#minutes = overlay.table('minutes');
    this.#days = overlay.table('days');
    this.#jobMinutes = overlay.table('jobMinutes');
  }

  runEnded(job: JobName, nowNs: WallNs): void {
    this.#add(job, { ...emptyMinute(minuteOf(wallMsOf(nowNs))), launches: 1 });
  }

  noted({ job, kind, toMs, count }: RunNote): void {
    this.#add(job, { ...emptyMinute(minuteOf(toMs)), [kind]: count });
  }

  /** `nowNs`: when the end of the execution was recorded. */
  ended(record: ExecutionRecord, nowNs: WallNs): void {
    const { outcome } = record;
    if (outcome === 'running') return;
    const key = outcome === 'success' ? 'succeeded' : outcome;
    const isTimed = record.cause === 'schedule' && record.attempt === 1;
    this.#add(record.job, {
      ...emptyMinute(minuteOf(wallMsOf(nowNs))),
      [key]: 1,
      lateness: isTimed ? spreadOf(latenessNs(record)) : noSpread,
      duration: outcome === 'lost' ? noSpread : spreadOf(record.finishedAtNs - record.startedAtNs),
    });
  }

  /** Deletes the statistics of a single job. The statistics of all jobs together still include its runs. */
  forget(job: JobName): void {
    const keys: string[] = [];
    this.#jobMinutes.visit(`${job}\0`, (key) => keys.push(key) > 0);
    for (const key of keys) this.#jobMinutes.delete(key);
  }

  /** Keeps the counts of a minute that is overwritten. This costs one write a minute, instead of one for each run. */
  #addToDay(stats: MinuteStats): void {
    const minute = startOfDay(stats.minute);
    const known = this.#days.get(dayKey(minute)) ?? emptyMinute(minute);
    if (known.minute <= minute)
      this.#days.put(dayKey(minute), addStats(known.minute === minute ? known : emptyMinute(minute), stats));
  }

  #add(job: JobName, added: MinuteStats): void {
    const { minute } = added;
    const all = this.#minutes.get(minuteKey(minute));
    if (all !== undefined && all.minute !== minute) this.#addToDay(all);
    this.#minutes.put(minuteKey(minute), all?.minute === minute ? addStats(all, added) : added);
    const latest = this.#jobMinutes.get(latestKey(job));
    if (latest?.stats.minute === minute) {
      this.#jobMinutes.put(latestKey(job), { ordinal: latest.ordinal, stats: addStats(latest.stats, added) });
      return;
    }
    if (latest !== undefined) this.#jobMinutes.put(earlierKey(job, latest.ordinal), latest);
    const ordinal = latest === undefined ? 0 : latest.ordinal + 1;
    this.#jobMinutes.put(latestKey(job), { ordinal, stats: added });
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
