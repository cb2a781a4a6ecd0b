import {
  type JobName,
  type MonoMs,
  monoMs,
  type Now,
  type Stamp,
  wallMsOf,
  wallNs,
} from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import type { Priority } from '../../../src/state/jobs/records.ts';
import { advantageMsOf } from '../../../src/state/runs/launch-rules.ts';
import { longestRetryPauseMs } from '../../../src/state/runs/retry-pauses.ts';
import { RETRY_REFUSED_MS } from './batching.ts';
import type { WaitingWorkInput } from './types.ts';

export interface WaitingWorkItem extends WaitingWorkInput {
  /**
   * When to look for a node again, on the monotonic clock. Infinite while an `assign` command for this work is pending.
   */
  dueMs: number;
  /**
   * The number of the latest `assign` command for this work, so that a late result of an earlier one can be ignored.
   * Null if none is pending.
   */
  proposal: number | null;
  /** Until when the work waits for an absent node. Null if a suitable node has always been available so far. */
  nodeUntilMs: MonoMs | null;
  /** Whether the work had to wait for capacity, and gave it up because its node was absent. */
  readonly hasGivenUpCapacity: boolean;
}

/**
 * Work that has no node yet, such as retries, child jobs and reruns. It stays here until the state has assigned it to
 * nodes. Pauses are measured on the monotonic clock, so that retries are not delayed if the wall clock is set back.
 */
export class WaitingWork {
  readonly #waiting = new Map<Stamp, WaitingWorkItem>();
  #nextMs = Number.POSITIVE_INFINITY;

  add(now: Now, input: WaitingWorkInput): void {
    const { stamp } = input.work;
    if (this.#waiting.has(stamp)) return;
    const dueMs = now.monoMs + pauseMs(now, input);
    this.#waiting.set(stamp, { ...input, dueMs, proposal: null, nodeUntilMs: null, hasGivenUpCapacity: false });
    this.#nextMs = Math.min(this.#nextMs, dueMs);
  }

  /**
   * Makes the work due now, whatever its original time was. `before`: the same work before it gave up its capacity.
   */
  wake(now: Now, input: WaitingWorkInput, before?: WaitingWorkItem): void {
    const absence = { nodeUntilMs: before?.nodeUntilMs ?? null, hasGivenUpCapacity: before !== undefined };
    this.#waiting.set(input.work.stamp, withFields(input, { dueMs: now.monoMs, proposal: null, ...absence }));
    this.#nextMs = Math.min(this.#nextMs, now.monoMs);
  }

  /** Like `wake` and `takeDue` together, for work whose nodes are chosen immediately. */
  takeNow(input: WaitingWorkInput): WaitingWorkItem {
    const dueMs = Number.POSITIVE_INFINITY;
    const waiting = withFields(input, { dueMs, proposal: null, nodeUntilMs: null, hasGivenUpCapacity: false });
    this.#waiting.set(input.work.stamp, waiting);
    return waiting;
  }

  /** Returns how many pieces of work have left the queue of this pool, and haven't got their place yet. */
  countWokenOf(pool: string): number {
    let count = 0;
    for (const waiting of this.#waiting.values())
      count += Number(waiting.pool === pool && waiting.work.waits?.for === 'pool');
    return count;
  }

  /** Returns the work that is due. It is not returned again until `refused` or `awaitNode` sets a new time. */
  takeDue(nowMs: MonoMs): WaitingWorkItem[] {
    if (this.#nextMs > nowMs) return [];
    const due: WaitingWorkItem[] = [];
    this.#nextMs = Number.POSITIVE_INFINITY;
    for (const waiting of this.#waiting.values()) {
      if (waiting.dueMs <= nowMs) {
        waiting.dueMs = Number.POSITIVE_INFINITY;
        due.push(waiting);
      }
      this.#nextMs = Math.min(this.#nextMs, waiting.dueMs);
    }
    return due;
  }

  /**
   * Lets the work wait for an absent node until `untilMs`. It is tried again at `againMs`, or earlier if the available
   * nodes change.
   */
  awaitNode({ work }: WaitingWorkInput, untilMs: MonoMs, againMs: number): void {
    const waiting = this.#waiting.get(work.stamp);
    if (waiting === undefined) return;
    waiting.nodeUntilMs = untilMs;
    waiting.dueMs = againMs;
    this.#nextMs = Math.min(this.#nextMs, againMs);
  }

  /**
   * Tries work again that waits for a node. If `only` is given, only the work of this job. Returns whether there was
   * any.
   */
  nodesChanged(nowMs: MonoMs, only: JobName | null = null): boolean {
    let hasAny = false;
    for (const waiting of this.#waiting.values()) {
      if (waiting.nodeUntilMs === null || (only !== null && waiting.work.job !== only)) continue;
      hasAny = true;
      if (waiting.dueMs === Number.POSITIVE_INFINITY) continue;
      waiting.dueMs = Math.min(waiting.dueMs, nowMs);
      this.#nextMs = Math.min(this.#nextMs, waiting.dueMs);
    }
    return hasAny;
  }

  ofJob(job: JobName): readonly WaitingWorkItem[] {
    return [...this.#waiting.values()].filter(({ work }) => work.job === job);
  }

  /**
   * If the log has refused to assign a run to a node, the next attempt follows after a pause. If this applies to runs that
   * have waited longer than `next`, ends the pause of the first one. Returns false if there are no such runs.
   */
  hurryEarlier(nowMs: MonoMs, next: WaitingWorkInput): boolean {
    const { job, waits } = next.work;
    let first: WaitingWorkItem | undefined;
    for (const other of this.#waiting.values()) {
      const isPaused = other.dueMs > nowMs && other.dueMs !== Number.POSITIVE_INFINITY;
      if (!isPaused || other.work.job !== job || other.work.waits?.for !== waits?.for) continue;
      if (byDueTime(other, first ?? next) < 0) first = other;
    }
    if (first === undefined) return false;
    first.dueMs = nowMs;
    this.#nextMs = Math.min(this.#nextMs, nowMs);
    return true;
  }

  /** Called when the state has assigned the work to nodes. Removes and returns it if it was waiting here. */
  placed(stamp: Stamp): WaitingWorkItem | undefined {
    const waiting = this.#waiting.get(stamp);
    this.#waiting.delete(stamp);
    return waiting;
  }

  proposed(stamp: Stamp, proposal: number): void {
    const waiting = this.#waiting.get(stamp);
    if (waiting === undefined) return;
    waiting.proposal = proposal;
    waiting.dueMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Called when an `assign` command was applied. Assigned work has already been removed by `placed`. Work that is still
   * here no longer exists in the state, so this removes and returns it.
   */
  applied(stamp: Stamp, proposal: number): WaitingWorkInput | undefined {
    const waiting = this.#waiting.get(stamp);
    if (waiting?.proposal !== proposal) return undefined;
    this.#waiting.delete(stamp);
    return waiting;
  }

  refused(nowMs: MonoMs, stamp: Stamp, proposal: number): void {
    const waiting = this.#waiting.get(stamp);
    if (waiting?.proposal !== proposal) return;
    waiting.proposal = null;
    waiting.dueMs = nowMs + RETRY_REFUSED_MS;
    this.#nextMs = Math.min(this.#nextMs, waiting.dueMs);
  }

  dropJob(job: JobName): void {
    for (const [stamp, { work }] of this.#waiting) if (work.job === job) this.#waiting.delete(stamp);
  }

  jobRenamed(from: JobName, to: JobName): void {
    for (const [stamp, item] of this.#waiting)
      if (item.work.job === from) this.#waiting.set(stamp, { ...item, work: { ...item.work, job: to } });
  }

  clear(): void {
    this.#waiting.clear();
    this.#nextMs = Number.POSITIVE_INFINITY;
  }

  nextDeadline(): MonoMs | null {
    return this.#nextMs === Number.POSITIVE_INFINITY ? null : monoMs(this.#nextMs);
  }
}

/**
 * Returns the remaining delay before a retry. It would be too long if the clock was ahead when the due time was stored.
 * So it is limited to the original delay, or to the longest delay that the current settings of the job allow.
 */
function pauseMs(now: Now, { work, retry }: WaitingWorkInput): number {
  const setForMs = work.dueAtMs - wallMsOf(wallNs(work.stamp));
  const restMs = Math.max(0, work.dueAtMs - wallMsOf(now.wallNs));
  return Math.min(restMs, Math.max(setForMs, longestRetryPauseMs(retry, work.attempt)));
}

export function byDueTime(one: WaitingWorkInput, other: WaitingWorkInput): number {
  const [a, b] = [one.work, other.work];
  const difference = rankOf(a.scheduledAtMs, one.priority) - rankOf(b.scheduledAtMs, other.priority);
  return difference || (a.stamp < b.stamp ? -1 : a.stamp > b.stamp ? 1 : 0);
}

/** Returns the time by which runs are ordered. */
export const rankOf = (scheduledAtMs: number, priority: Priority | undefined): number =>
  scheduledAtMs - advantageMsOf(priority);
