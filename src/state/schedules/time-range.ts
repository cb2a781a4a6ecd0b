import type { WallMs } from '../../common/units.ts';
import { amount, constant, later, record, type Static } from '../../encoding/shapes.ts';

/** A range of due times, including both ends. */
export interface TimeRange {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
}

/** Due times that were launched or skipped before the clock was set back. With `isOwed`, that was so early that it doesn't count. */
export const recordedRange = record({
  fromMs: amount<WallMs>(),
  toMs: amount<WallMs>(),
  isOwed: later(constant(true)),
});
export type RecordedRange = Static<typeof recordedRange>;

export const findRange = <Range extends TimeRange>(ranges: readonly Range[], atMs: number): Range | undefined =>
  ranges.find(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
