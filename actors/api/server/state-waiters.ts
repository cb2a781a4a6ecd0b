import type { Clock } from './clock.ts';

const limits = {
  /** Maximum number of waiting requests. Each reads a record after each batch of changes. Further ones don't wait. */
  waiters: 200,
} as const;

interface Waiter {
  readonly isReached: () => boolean;
  readonly end: () => void;
}

/** Requests that wait for something that no change reports, such as the end of a rerun. */
export class StateWaiters {
  readonly #after: Clock['after'];
  readonly #waiters = new Set<Waiter>();

  constructor(after: Clock['after']) {
    this.#after = after;
  }

  /** Calls `done` when `isReached` returns true, or after `limitMs`. Returns a function that cancels this. */
  begin(isReached: () => boolean, limitMs: number, done: () => void): () => void {
    if (isReached() || this.#waiters.size >= limits.waiters) {
      done();
      return () => undefined;
    }
    const cancel = (): void => {
      cancelTimer();
      this.#waiters.delete(waiter);
    };
    const end = (): void => {
      cancel();
      done();
    };
    const waiter = { isReached, end };
    const cancelTimer = this.#after(limitMs, end);
    this.#waiters.add(waiter);
    return cancel;
  }

  /** Must be called when the state has changed. */
  recheck(): void {
    for (const { isReached, end } of this.#waiters) if (isReached()) end();
  }
}
