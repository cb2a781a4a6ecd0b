import { amount, listOf, record, type Shape, type Static } from '../../../encoding/shapes.ts';

/** Upper bounds of the histogram buckets in ms. They must never change, because stored histograms depend on them. */
export const spreadBoundsMs = [
  5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000, 60_000, 300_000, 900_000, 3_600_000,
] as const;

export const emptyHistogram: readonly number[] = [...spreadBoundsMs.map(() => 0), 0];

const counts = listOf(amount());

/** Zeros at the end aren't stored. */
const histogram: Shape<readonly number[]> = {
  write: (all) => all.slice(0, all.findLastIndex((times) => times > 0) + 1),
  read: (plain, here) => Object.assign([...emptyHistogram], counts.read(plain, here)),
};

/** A histogram of durations. */
const spread = record({
  count: amount(),
  sumMs: amount(),
  maxMs: amount(),
  /** Number of durations per bucket. The upper bounds are in `spreadBoundsMs`; the last bucket has no upper bound. */
  histogram,
});
export type Spread = Static<typeof spread>;

/** Statistics of all jobs, or of a single job, in one minute. */
export const minuteStats = record({
  /** The minute as Unix time, divided by 60. */
  minute: amount(),
  /** Number of runs that finished in this minute. */
  launches: amount(),
  /** Number of executions whose end was recorded in this minute. Each attempt counts. */
  succeeded: amount(),
  failed: amount(),
  lost: amount(),
  /**
   * Number of due times that were skipped or missed. Due times that were recorded together all count in the minute of
   * the last one.
   */
  skipped: amount(),
  missed: amount(),
  /** Delay between due time and start, for the first attempts of scheduled runs. */
  lateness: spread,
  /** Duration of executions, except for those whose end is unknown. */
  duration: spread,
});
export type MinuteStats = Static<typeof minuteStats>;
