import type { MonoMs, WallMs } from '../../../src/common/units.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';

/** Smaller differences between the wall clock and the monotonic clock are drift or rounding errors. */
const CLOCK_JUMP_MS = 500;

/**
 * Knows whether the wall clock can be trusted. A computer that has just booted may show a time that is hours ahead,
 * until its clock is synchronised. Jobs then seem to be overdue, and the scheduler records runs as missed that it later
 * starts at the right time.
 */
export class SettledClock {
  #offsetMs: number;
  #changedAtMs: number;
  #hasJumped = false;

  constructor(nowMs: WallMs, atMs: MonoMs) {
    this.#changedAtMs = atMs;
    this.#offsetMs = nowMs - atMs;
  }

  /**
   * Whether the clock has not been changed for `scheduleLimits.clockSettlesMs`. A start counts as a change. Must be called
   * every second, because it compares the clocks.
   */
  isSettled(nowMs: WallMs, atMs: MonoMs): boolean {
    const offsetMs = nowMs - atMs;
    if (Math.abs(offsetMs - this.#offsetMs) >= CLOCK_JUMP_MS) {
      this.#changedAtMs = atMs;
      this.#hasJumped = true;
    }
    this.#offsetMs = offsetMs;
    return atMs - this.#changedAtMs >= scheduleLimits.clockSettlesMs;
  }

  /** Returns whether `isSettled` has noticed a change of the clock since the last call. */
  takeJump(): boolean {
    const hasJumped = this.#hasJumped;
    this.#hasJumped = false;
    return hasJumped;
  }
}
