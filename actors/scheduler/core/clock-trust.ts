import { type MonoMs, monoMs, type WallMs, wallMs } from '../../../src/common/units.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';

/**
 * While the clock is unstable, a time is only trusted if it is at most this far ahead of the latest known time. This
 * covers restarts and idle periods.
 */
const PLAUSIBLE_GAP_MS = 600_000;

/**
 * Decides whether the clock can be trusted with actions that can't be undone. A computer that has just booted may show
 * a time that is hours ahead, until its clock is synchronised. So after a start or a change of the clock, times that
 * are far ahead of the latest known one don't count as reached until the clock has been stable for a while.
 */
export class ClockTrust {
  #settledAtMs: MonoMs;
  #plausibleUntilMs: number = Number.POSITIVE_INFINITY;

  constructor(atMs: MonoMs) {
    this.#settledAtMs = monoMs(atMs + scheduleLimits.clockSettlesMs);
  }

  /** Called after the start with the time of the latest run in the state. */
  lastRunAt(lastMs: WallMs): void {
    this.#plausibleUntilMs = lastMs + PLAUSIBLE_GAP_MS;
  }

  /** Called when the clock was changed. `expectedMs`: the time that it would show without this change. */
  clockSet(expectedMs: WallMs, atMs: MonoMs): void {
    if (this.isSettled(atMs)) this.#plausibleUntilMs = expectedMs + PLAUSIBLE_GAP_MS;
    this.#settledAtMs = monoMs(atMs + scheduleLimits.clockSettlesMs);
  }

  /** Returns the current time, or an earlier one while the clock can't be trusted. */
  reachedMs(nowMs: WallMs, atMs: MonoMs): WallMs {
    return this.isSettled(atMs) ? nowMs : wallMs(Math.min(nowMs, this.#plausibleUntilMs));
  }

  /** Whether the clock has not been changed for `scheduleLimits.clockSettlesMs`. A start counts as a change. */
  isSettled(atMs: MonoMs): boolean {
    return atMs >= this.#settledAtMs;
  }
}
