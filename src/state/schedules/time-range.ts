import type { WallMs } from '../../common/units.ts';

/** A range of due times, including both ends. */
export interface TimeRange {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
}
