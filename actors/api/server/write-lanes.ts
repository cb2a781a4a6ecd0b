import type { MonoMs } from '../../../src/common/units.ts';
import type { Priority } from './priorities.ts';
import { WritePacer } from './write-pacer.ts';

export const limits = {
  /**
   * The cluster is busy with due work if this many attempts have started within `busySeconds`. Fewer attempts, such as
   * those of a backlog behind a small pool, need so little time that holding new work back wouldn't help them.
   */
  busyAttempts: 50,
  busySeconds: 5,
} as const;

/** Gives the writes of each priority their own queue, so that a cancellation never waits behind a flood of new runs. */
export class WriteLanes {
  readonly #pacers: Readonly<Record<Priority, WritePacer>>;
  readonly #attemptsOfPastSeconds: number[] = [];
  #attemptsOfThisSecond = 0;

  constructor(now: () => MonoMs) {
    this.#pacers = {
      low: new WritePacer(now, () => this.#isBusy()),
      normal: new WritePacer(now),
      high: new WritePacer(now),
    };
  }

  of(priority: Priority): WritePacer {
    return this.#pacers[priority];
  }

  get waiting(): number {
    return Object.values(this.#pacers).reduce((sum, { waiting }) => sum + waiting, 0);
  }

  /** Must be told of the attempts on all nodes. */
  attemptsStarted(count: number): void {
    this.#attemptsOfThisSecond += count;
  }

  /** Must be called every second. */
  sweep(): void {
    this.#attemptsOfPastSeconds.push(this.#attemptsOfThisSecond);
    this.#attemptsOfThisSecond = 0;
    if (this.#attemptsOfPastSeconds.length > limits.busySeconds) this.#attemptsOfPastSeconds.shift();
    for (const pacer of Object.values(this.#pacers)) pacer.sweep();
  }

  check(): void {
    for (const pacer of Object.values(this.#pacers)) pacer.check();
  }

  #isBusy(): boolean {
    const attempts = this.#attemptsOfPastSeconds.reduce((sum, count) => sum + count, this.#attemptsOfThisSecond);
    return attempts >= limits.busyAttempts;
  }
}
