import { FairQueue, type Ticket } from '../../../src/common/fair-queue.ts';
import type { JobName } from '../../../src/common/units.ts';
import { advantageMsOf, isFirstAttempt } from '../../../src/state/runs/launch/launch-rules.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { WaitingWorkInput } from './types.ts';
import { byDueTime } from './waiting-work.ts';

/**
 * `due_time`: for the limits that users set to protect something, such as pools. `turns`: for a burst. Jobs take turns,
 * and one that has just become due doesn't wait for the others.
 */
export type LineOrder = 'due_time' | 'turns';

/** The work that waits for one limit. The runs of each job stay in the order of their due times. */
export class WorkLine {
  readonly #order: LineOrder;
  readonly #jobs = new FairQueue<JobName>();
  readonly #ofJob = new Map<JobName, WaitingWorkInput[]>();
  #size = 0;
  /** When the latest work began to wait. A job that has had its turn gets its next one after this work. */
  #latestSinceMs = 0;

  constructor(order: LineOrder) {
    this.#order = order;
  }

  get size(): number {
    return this.#size;
  }

  /** Number of pieces that wait behind another one of their job. */
  get repeats(): number {
    return this.#size - this.#ofJob.size;
  }

  countOf(job: JobName): number {
    return this.#ofJob.get(job)?.length ?? 0;
  }

  has(job: JobName): boolean {
    return this.#ofJob.has(job);
  }

  get next(): WaitingWorkInput | undefined {
    const job = this.#jobs.next;
    return job === undefined ? undefined : this.#ofJob.get(job)?.[0];
  }

  /** Returns the next work of the job that has been in this line for the longest time, apart from these jobs. */
  firstExcept(jobs: ReadonlySet<JobName>): WaitingWorkInput | undefined {
    for (const [job, [first]] of this.#ofJob) if (!jobs.has(job)) return first;
    return undefined;
  }

  add(input: WaitingWorkInput): void {
    const { job, waits } = input.work;
    this.#size += 1;
    this.#latestSinceMs = Math.max(this.#latestSinceMs, waits?.sinceMs ?? 0);
    const own = this.#ofJob.get(job);
    if (own === undefined) this.#ofJob.set(job, [input]);
    else insertByDueTime(own, input);
    if (own === undefined || own[0] === input) this.#jobs.add(job, this.#ticketOf(input, false));
  }

  take(): WaitingWorkInput | undefined {
    const job = this.#jobs.take();
    const own = job === undefined ? undefined : this.#ofJob.get(job);
    if (job === undefined || own === undefined) return undefined;
    const first = own.shift();
    this.#size -= 1;
    const [following] = own;
    if (following === undefined) this.#ofJob.delete(job);
    else this.#jobs.add(job, this.#ticketOf(following, true));
    return first;
  }

  /** The work of each job. */
  get byJob(): Iterable<readonly WaitingWorkInput[]> {
    return this.#ofJob.values();
  }

  /** Takes work out of its turn. */
  remove(input: WaitingWorkInput): void {
    const own = this.#ofJob.get(input.work.job) ?? [];
    const at = own.indexOf(input);
    if (at < 0) return;
    own.splice(at, 1);
    this.#size -= 1;
    if (own.length === 0) this.takeAllOf(input.work.job);
  }

  takeAllOf(job: JobName): readonly WaitingWorkInput[] {
    const own = this.#ofJob.get(job) ?? [];
    this.#size -= own.length;
    this.#ofJob.delete(job);
    this.#jobs.delete(job);
    return own;
  }

  #ticketOf({ work, priority }: WaitingWorkInput, hasHadTurn: boolean): Ticket {
    const { scheduledAtMs, stamp, reason, waits } = work;
    const advantageMs = advantageMsOf(priority);
    if (this.#order === 'due_time') return { sinceMs: scheduledAtMs, advantageMs, freshAtMs: null, tieBreaker: stamp };
    if (hasHadTurn) return { sinceMs: this.#latestSinceMs, advantageMs, freshAtMs: null, tieBreaker: Infinity };
    const sinceMs = waits?.sinceMs ?? scheduledAtMs;
    const isFresh = isFirstAttempt(reason) && sinceMs - scheduledAtMs <= scheduleLimits.punctualMs;
    // Schedules are due at full seconds. The children of a burst are due at any time, and would always be fresher.
    const secondMs = scheduledAtMs - (scheduledAtMs % 1_000);
    return { sinceMs, advantageMs, freshAtMs: isFresh ? secondMs : null, tieBreaker: stamp };
  }
}

export function insertByDueTime(queue: WaitingWorkInput[], input: WaitingWorkInput): void {
  queue.splice(placeAfter(queue, input), 0, input);
}

/** Returns the number of items in a sorted queue that don't come after `input`. */
export function placeAfter(queue: readonly WaitingWorkInput[], input: WaitingWorkInput): number {
  let [low, high] = [0, queue.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (byDueTime(queue[middle] ?? input, input) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
