import { Heap } from '../../../src/common/heap.ts';
import {
  type JobName,
  type MonoMs,
  monoMs,
  type NodeName,
  type Now,
  type Stamp,
  wallMsOf,
  wallNs,
} from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import { isInstanceName, nodeOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { Priority } from '../../../src/state/jobs/records.ts';
import { advantageMsOf } from '../../../src/state/runs/launch/launch-rules.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';
import { longestRetryPauseMs } from '../../../src/state/runs/retries/retry-pauses.ts';
import { RETRY_REFUSED_MS } from './batching.ts';
import type { WaitingWorkInput } from './types.ts';

/**
 * When hundreds of nodes return one after another, all waiting work isn't tried for each of them. Two such rounds are this
 * far apart for each full hundred of waiting items.
 */
const RETRY_MS_PER_HUNDRED = 20;
/** Outdated times remain in the heap until they reach the top, or until they outnumber the others by this much. */
const OUTDATED_SLACK = 64;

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

interface DueTime {
  readonly dueMs: number;
  readonly item: WaitingWorkItem;
}

/**
 * Work that has no node yet, such as retries, child jobs and reruns. It stays here until the state has assigned it to
 * nodes. Pauses are measured on the monotonic clock, so that retries are not delayed if the wall clock is set back.
 */
export class WaitingWork {
  readonly #waiting = new Map<Stamp, WaitingWorkItem>();
  readonly #byJob = new Map<JobName, Set<WaitingWorkItem>>();
  /** For each pool, how many items have left its queue. */
  readonly #wokenCounts = new Map<string, number>();
  readonly #times = new Heap<DueTime>((a, b) => a.dueMs - b.dueMs);
  /** When all work that waits for a node is tried again. */
  #retryAtMs = Number.POSITIVE_INFINITY;
  /** The nodes that have changed since waiting work was last retried. Null if any node may have changed. */
  #changedNodes: Set<NodeName> | null = new Set();
  #retriedAtMs = Number.NEGATIVE_INFINITY;

  add(now: Now, input: WaitingWorkInput): void {
    const { stamp } = input.work;
    if (this.#waiting.has(stamp)) return;
    const dueMs = now.monoMs + (input.work.awaits === undefined ? pauseMs(now, input) : heldPauseMs(now, input.work));
    this.#put({ ...input, dueMs, proposal: null, nodeUntilMs: null, hasGivenUpCapacity: false });
  }

  /**
   * Makes the work due now, whatever its original time was. `before`: the same work before it gave up its capacity.
   */
  wake(now: Now, input: WaitingWorkInput, before?: WaitingWorkItem): void {
    const absence = { nodeUntilMs: before?.nodeUntilMs ?? null, hasGivenUpCapacity: before !== undefined };
    this.#put(withFields(input, { dueMs: now.monoMs, proposal: null, ...absence }));
  }

  /** Like `wake` and `takeDue` together, for work whose nodes are chosen immediately. */
  takeNow(input: WaitingWorkInput): WaitingWorkItem {
    const dueMs = Number.POSITIVE_INFINITY;
    const waiting = withFields(input, { dueMs, proposal: null, nodeUntilMs: null, hasGivenUpCapacity: false });
    this.#put(waiting);
    return waiting;
  }

  /** Returns how many pieces of work have left the queue of this pool, and haven't got their place yet. */
  countWokenOf(pool: string): number {
    return this.#wokenCounts.get(pool) ?? 0;
  }

  /** Returns the work that is due. It is not returned again until `refused` or `awaitNode` sets a new time. */
  takeDue(nowMs: MonoMs): WaitingWorkItem[] {
    if (this.#retryAtMs <= nowMs) {
      this.#retryAtMs = Number.POSITIVE_INFINITY;
      this.#retriedAtMs = nowMs;
      const concerned = [...this.#waiting.values()].filter((item) => this.#isConcerned(item));
      this.#changedNodes = new Set();
      this.#retry(nowMs, concerned);
    }
    const due: WaitingWorkItem[] = [];
    for (let first = this.#first(); first !== undefined && first.dueMs <= nowMs; first = this.#first()) {
      first.dueMs = Number.POSITIVE_INFINITY;
      due.push(first);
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
    this.#setDue(waiting, againMs);
  }

  /** Schedules the next check of work that may not start yet. */
  sleep(now: Now, waiting: WaitingWorkItem): void {
    this.#setDue(waiting, now.monoMs + heldPauseMs(now, waiting.work));
  }

  has(item: WaitingWorkItem): boolean {
    return this.#waiting.get(item.work.stamp) === item;
  }

  all(): Iterable<WaitingWorkItem> {
    return this.#waiting.values();
  }

  /**
   * Retries the work that waits for a node. With `nodes`, work that needs a different node is skipped,
   * because thousands of hosts may return one after another, each with its own work.
   */
  nodesChanged(nowMs: MonoMs, nodes?: readonly NodeName[]): void {
    if (this.#waiting.size === 0) return;
    if (nodes === undefined) this.#changedNodes = null;
    for (const node of nodes ?? []) this.#changedNodes?.add(node);
    const pauseMs = Math.floor(this.#waiting.size / 100) * RETRY_MS_PER_HUNDRED;
    this.#retryAtMs = Math.min(this.#retryAtMs, Math.max(nowMs, this.#retriedAtMs + pauseMs));
  }

  /** Tries the held work of a job again. */
  retryHeld(nowMs: MonoMs, job: JobName): void {
    for (const item of this.#byJob.get(job) ?? [])
      if (item.work.awaits !== undefined && isPaused(item, nowMs)) this.#setDue(item, nowMs);
  }

  /** Tries the work of a job again that waits for a node. */
  retryJob(nowMs: MonoMs, job: JobName): void {
    this.#retry(nowMs, this.#byJob.get(job) ?? []);
  }

  ofJob(job: JobName): readonly WaitingWorkItem[] {
    return [...(this.#byJob.get(job) ?? [])];
  }

  /**
   * If the log has refused to assign a run to a node, the next attempt follows after a pause. If this applies to runs that
   * have waited longer than `next`, ends the pause of the first one. Returns false if there are no such runs.
   */
  hurryEarlier(nowMs: MonoMs, next: WaitingWorkInput): boolean {
    const { job, waits } = next.work;
    let first: WaitingWorkItem | undefined;
    for (const other of this.#byJob.get(job) ?? []) {
      if (!isPaused(other, nowMs) || other.work.waits?.for !== waits?.for) continue;
      if (byDueTime(other, first ?? next) < 0) first = other;
    }
    if (first === undefined) return false;
    this.#setDue(first, nowMs);
    return true;
  }

  /** Called when the state has assigned the work to nodes. Removes and returns it if it was waiting here. */
  placed(stamp: Stamp): WaitingWorkItem | undefined {
    const waiting = this.#waiting.get(stamp);
    if (waiting !== undefined) this.#remove(waiting);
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
    this.#remove(waiting);
    return waiting;
  }

  refused(nowMs: MonoMs, stamp: Stamp, proposal: number): void {
    const waiting = this.#waiting.get(stamp);
    if (waiting?.proposal !== proposal) return;
    waiting.proposal = null;
    this.#setDue(waiting, nowMs + RETRY_REFUSED_MS);
  }

  dropJob(job: JobName): void {
    for (const item of this.ofJob(job)) this.#remove(item);
  }

  jobRenamed(from: JobName, to: JobName): void {
    for (const item of this.ofJob(from)) this.#put({ ...item, work: { ...item.work, job: to } });
  }

  clear(): void {
    this.#waiting.clear();
    this.#byJob.clear();
    this.#wokenCounts.clear();
    this.#times.retain(() => false);
    this.#retryAtMs = Number.POSITIVE_INFINITY;
  }

  nextDeadline(): MonoMs | null {
    const nextMs = Math.min(this.#retryAtMs, this.#first()?.dueMs ?? Number.POSITIVE_INFINITY);
    return nextMs === Number.POSITIVE_INFINITY ? null : monoMs(nextMs);
  }

  #isConcerned(item: WaitingWorkItem): boolean {
    const node = onlyNodeOf(item);
    return node === null || this.#changedNodes === null || this.#changedNodes.has(node);
  }

  #retry(nowMs: MonoMs, items: Iterable<WaitingWorkItem>): void {
    for (const item of items) if (item.nodeUntilMs !== null && isPaused(item, nowMs)) this.#setDue(item, nowMs);
  }

  /** Replaces the item with the same stamp. */
  #put(item: WaitingWorkItem): void {
    const { stamp, job } = item.work;
    this.placed(stamp);
    this.#waiting.set(stamp, item);
    this.#byJob.set(job, (this.#byJob.get(job) ?? new Set()).add(item));
    this.#countWoken(item, 1);
    this.#setDue(item, item.dueMs);
  }

  #remove(item: WaitingWorkItem): void {
    const { stamp, job } = item.work;
    this.#waiting.delete(stamp);
    const others = this.#byJob.get(job);
    if (others?.delete(item) === true && others.size === 0) this.#byJob.delete(job);
    this.#countWoken(item, -1);
  }

  #countWoken({ pool, work }: WaitingWorkItem, by: 1 | -1): void {
    if (pool === undefined || work.waits?.for !== 'pool') return;
    const count = this.countWokenOf(pool) + by;
    if (count === 0) this.#wokenCounts.delete(pool);
    else this.#wokenCounts.set(pool, count);
  }

  #setDue(item: WaitingWorkItem, dueMs: number): void {
    item.dueMs = dueMs;
    if (dueMs === Number.POSITIVE_INFINITY) return;
    // An item that is tried again and again gets the same time again and again, so only one entry of each is kept.
    if (this.#times.size > 2 * this.#waiting.size + OUTDATED_SLACK) {
      const kept = new Set<WaitingWorkItem>();
      this.#times.retain((time) => this.#isCurrent(time) && kept.size < kept.add(time.item).size);
    }
    this.#times.add({ dueMs, item });
  }

  #isCurrent({ dueMs, item }: DueTime): boolean {
    return item.dueMs === dueMs && this.has(item);
  }

  /** The item that is due next. */
  #first(): WaitingWorkItem | undefined {
    while (this.#times.first !== undefined && !this.#isCurrent(this.#times.first)) this.#times.removeFirst();
    return this.#times.first?.item;
  }
}

/** Returns null if several nodes could do the work. */
function onlyNodeOf({ work, needsItsNode }: WaitingWorkInput): NodeName | null {
  if (needsItsNode === true) return work.node;
  return work.node === null && isInstanceName(work.job) ? nodeOfInstance(work.job) : null;
}

const isPaused = ({ dueMs }: WaitingWorkItem, nowMs: MonoMs): boolean =>
  dueMs > nowMs && dueMs !== Number.POSITIVE_INFINITY;

/**
 * Returns the remaining delay before a retry. It would be too long if the clock was ahead when the due time was stored.
 * So it is limited to the original delay, or to the longest delay that the current settings of the job allow.
 */
function pauseMs(now: Now, { work, retry }: WaitingWorkInput): number {
  const setForMs = work.dueAtMs - wallMsOf(wallNs(work.stamp));
  const restMs = Math.max(0, work.dueAtMs - wallMsOf(now.wallNs));
  return Math.min(restMs, Math.max(setForMs, longestRetryPauseMs(retry, work.attempt)));
}

/** Hours follow the wall clock and the time zone, which can both change. So held work is looked at again after this time. */
const HELD_CHECK_MS = 60_000;

const heldPauseMs = (now: Now, { dueAtMs }: UnplacedWork): number =>
  Math.min(HELD_CHECK_MS, Math.max(0, dueAtMs - wallMsOf(now.wallNs)));

export function byDueTime(one: WaitingWorkInput, other: WaitingWorkInput): number {
  const [a, b] = [one.work, other.work];
  const difference = rankOf(a.scheduledAtMs, one.priority) - rankOf(b.scheduledAtMs, other.priority);
  return difference || (a.stamp < b.stamp ? -1 : a.stamp > b.stamp ? 1 : 0);
}

/** Returns the time by which runs are ordered. */
export const rankOf = (scheduledAtMs: number, priority: Priority | undefined): number =>
  scheduledAtMs - advantageMsOf(priority);
