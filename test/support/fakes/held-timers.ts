import { systemTimers, type Timers } from '../../../src/platform/timers.ts';

/** Timers with one of the given delays only fire when the test calls `fire`. All others are real timers. */
export class HeldTimers implements Timers {
  readonly #delays: ReadonlySet<number>;
  readonly #held = new Map<() => void, number>();

  constructor(delaysMs: readonly number[]) {
    this.#delays = new Set(delaysMs);
  }

  after(delayMs: number, fire: () => void): () => void {
    if (!this.#delays.has(delayMs)) return systemTimers.after(delayMs, fire);
    const held = (): void => fire();
    this.#held.set(held, delayMs);
    return () => this.#held.delete(held);
  }

  /** Returns the number of pending timers with this delay. */
  count(delayMs: number): number {
    return [...this.#held.values()].filter((delay) => delay === delayMs).length;
  }

  /** Fires all timers with this delay. */
  fire(delayMs: number): void {
    for (const [fire, delay] of [...this.#held]) {
      if (delay === delayMs && this.#held.delete(fire)) fire();
    }
  }
}
