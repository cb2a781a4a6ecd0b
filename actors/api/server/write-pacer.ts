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
  /**
   * While writes that yield to due work take longer than `overloadedWriteMs`, their limit falls as far as this. Servers then
   * deliver planned runs about as fast as they accept them. With fewer, each write would cost more.
   */
  minYieldingWrites: 16,
  overloadedWriteMs: 50,
  /**
   * A write only yields for this long, unless more than `floodWrites` are waiting. So a client with an ordinary number of
   * connections is slowed down, but not refused.
   */
  maxYieldMs: 4_000,
  floodWrites: 256,
  /** A request counts as a further write for each of these bytes, because it can contain many runs. */
  bytesPerWrite: 2_048,
} as const;

interface WaitingWrite {
  readonly begin: (ended: () => void) => void;
  readonly refuse: () => void;
  readonly sinceMs: MonoMs;
  readonly weight: number;
}

/**
 * Limits how many changes by clients are written to the log at the same time, because launches of jobs wait behind
 * them. The limit adapts itself, so that a change takes about `limits.slowWriteThresholdMs`. Further changes wait here
 * in the order of their arrival. They are refused if too many are waiting, or if they have waited too long.
 */
export class WritePacer {
  readonly #now: () => MonoMs;
  readonly #yields: () => boolean;
  readonly #waiting: WaitingWrite[] = [];
  #window: number = limits.minConcurrentWrites;
  #inFlight = 0;

  /** `yields`: whether these writes may only use the capacity that due work leaves, at the moment. */
  constructor(now: () => MonoMs, yields: () => boolean = () => false) {
    this.#now = now;
    this.#yields = yields;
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
  submit(begin: WaitingWrite['begin'], refuse: WaitingWrite['refuse'], requestBytes = 0): void {
    if (this.#waiting.length >= limits.maxPendingWrites) {
      refuse();
      return;
    }
    const weight = 1 + Math.floor(requestBytes / limits.bytesPerWrite);
    this.#waiting.push({ begin, refuse, sinceMs: this.#now(), weight });
    this.#beginSome();
  }

  /** Refuses changes that have waited too long. Must be called about once per second. */
  sweep(): void {
    this.#beginSome();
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
    for (let write = this.#waiting[0]; write !== undefined && this.#hasCapacityFor(write); write = this.#waiting[0]) {
      this.#waiting.shift();
      const { weight } = write;
      this.#inFlight += weight;
      const begunMs = this.#now();
      write.begin(() => this.#ended(begunMs, weight));
    }
  }

  #hasCapacityFor({ sinceMs }: WaitingWrite): boolean {
    if (this.#inFlight < Math.floor(this.#window)) return true;
    const hasYieldedEnough = this.#waiting.length <= limits.floodWrites && this.#now() - sinceMs >= limits.maxYieldMs;
    return hasYieldedEnough && this.#inFlight < limits.minConcurrentWrites;
  }

  #ended(begunMs: MonoMs, weight: number): void {
    this.#adaptWindow(this.#now() - begunMs);
    this.#inFlight -= weight;
    this.#beginSome();
  }

  /** A slow write lowers the limit of concurrent writes. A fast one raises it, if the limit had been reached. */
  #adaptWindow(tookMs: number): void {
    const { minConcurrentWrites, maxConcurrentWrites } = limits;
    const window = this.#window;
    const yields = this.#yields();
    if (yields && tookMs > limits.overloadedWriteMs) this.#window = Math.max(limits.minYieldingWrites, window - 1);
    else if (window < minConcurrentWrites) this.#window = yields ? window + 0.25 : minConcurrentWrites;
    else if (tookMs > limits.slowWriteThresholdMs) this.#window = Math.max(minConcurrentWrites, window - 0.5);
    else if (this.#inFlight >= Math.floor(window)) this.#window = Math.min(maxConcurrentWrites, window + 0.25);
  }
}
