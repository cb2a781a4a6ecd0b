import type { WallMs } from '../../../src/common/units.ts';

/** The time of this server. */
export interface Clock {
  readonly nowMs: () => WallMs;
  /** Calls `turn` once after a delay. Returns a function that cancels the call. */
  readonly after: (delayMs: number, turn: () => void) => () => void;
}
