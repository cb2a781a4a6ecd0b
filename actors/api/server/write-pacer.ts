import { assert } from '../../../src/common/assert.ts';
import type { MonoMs } from '../../../src/common/units.ts';

export const limits = {
  /**
   * Lowest limit for concurrent client writes. They are limited because launches have to be written to the same log.
   */
  minConcurrentWrites: 64,
  /**
   * Highest limit for concurrent client writes. The limit only rises while each write takes less than
   * `slowWriteThresholdMs`.
   */
  maxConcurrentWrites: 256,
  slowWriteThresholdMs: 20,
  /**
   * Maximum number of client writes that wait until earlier client writes are complete, and how long each of them may
   * wait.
   */
  maxPendingWrites: 1_024,
  pendingWriteTimeoutMs: 10_000,
} as const;

interface WaitingWrite {
  readonly begin: (ended: () => void) => void;
  readonly refuse: () => void;
  readonly sinceMs: MonoMs;
}

/**
 * Limits how many changes by clients are written to the log at the same time, because launches of jobs wait behind
 * them. The limit adapts itself, so that a change takes about `limits.slowWriteThresholdMs`. Further changes wait here
 * in the order of their arrival. They are refused if too many are waiting, or if they have waited too long.
 */
export class WritePacer {
  readonly #now: () => MonoMs;
  readonly #waiting: WaitingWrite[] = [];
  #window: number = limits.minConcurrentWrites;
  #inFlight = 0;

  constructor(now: () => MonoMs) {
    this.#now = now;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  /**
   * Calls either `begin` or `refuse`, immediately or later. `begin` receives a function that must be called when the
   * write has ended.
   */
  submit(begin: WaitingWrite['begin'], refuse: WaitingWrite['refuse']): void {
    if (this.#waiting.length >= limits.maxPendingWrites) {
      refuse();
      return;
    }
    this.#waiting.push({ begin, refuse, sinceMs: this.#now() });
    this.#beginSome();
  }

  /** Refuses changes that have waited too long. Must be called about once per second. */
  sweep(): void {
    const first = this.#waiting.findIndex(({ sinceMs }) => this.#now() - sinceMs <= limits.pendingWriteTimeoutMs);
    const overdue = this.#waiting.splice(0, first === -1 ? this.#waiting.length : first);
    for (const { refuse } of overdue) refuse();
  }

  check(): void {
    assert(this.#inFlight >= 0, 'a write ends once');
    assert(
      this.#waiting.length === 0 || this.#inFlight >= Math.floor(this.#window),
      'no write waits while there is capacity',
    );
  }

  #beginSome(): void {
    while (this.#inFlight < Math.floor(this.#window)) {
      const write = this.#waiting.shift();
      if (write === undefined) return;
      this.#inFlight += 1;
      const begunMs = this.#now();
      write.begin(() => this.#ended(begunMs));
    }
  }

  /**
   * Called when a write has ended. If it was slow, lowers the limit of concurrent writes by 0.5. If it was fast and the
   * limit had been reached, raises the limit by 0.25.
   */
  #ended(begunMs: MonoMs): void {
    const isSlow = this.#now() - begunMs > limits.slowWriteThresholdMs;
    const wasFull = this.#inFlight >= Math.floor(this.#window);
    this.#inFlight -= 1;
    if (isSlow) this.#window = Math.max(limits.minConcurrentWrites, this.#window - 0.5);
    else if (wasFull) this.#window = Math.min(limits.maxConcurrentWrites, this.#window + 0.25);
    this.#beginSome();
  }
}
