import type { Timers } from '../platform/timers.ts';
import { attemptLimits } from './limits.ts';

const limits = {
  /** Longest time that output is read after the end of its program, because a daemon may write forever. */
  maxOutputDrainMs: 10_000,
} as const;

/**
 * Decides when to stop waiting for the end of a stream whose program has ended. It may never end, for example if a
 * daemon keeps it open. Only silence counts, because the rest of the output can take any time if this thread is busy.
 */
export class OutputDrain {
  readonly #timers: Timers;
  #hasOutput = false;
  #isCancelled = false;
  #cancelTimer: () => void = () => undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Must be called for each part of the output. */
  wrote(): void {
    this.#hasOutput = true;
  }

  /** Called when the program has ended. Calls `giveUp` when nothing has arrived for `outputDrainMs`. */
  begin(giveUp: () => void, leftMs: number = limits.maxOutputDrainMs): void {
    if (this.#isCancelled) return;
    const pauseMs = attemptLimits.outputDrainMs;
    const check = (): void => {
      if (this.#hasOutput && leftMs > pauseMs) this.begin(giveUp, leftMs - pauseMs);
      else if (!this.#isCancelled) giveUp();
    };
    this.#hasOutput = false;
    // If this thread was busy, the timer fires before the event loop has read the output that has already arrived.
    this.#cancelTimer = this.#timers.after(pauseMs, () => setImmediate(check));
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#cancelTimer();
  }
}
