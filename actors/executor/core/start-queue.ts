import { assert } from '../../../src/common/assert.ts';
import {
  type ExecutionId,
  earliestOf,
  type MonoMs,
  monoMs,
  msUntil,
  type Now,
  type WallMs,
} from '../../../src/common/units.ts';
import type { ExecutionStart } from '../../../src/state/machine/changes.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';

export const limits = {
  /**
   * Maximum number of executions that a node is starting at the same time. A start lasts from the journal record until
   * the process runs. The limit is low enough to spawn all the processes before the watchdog considers the thread hung.
   */
  maxConcurrentStarts: 32,
  /** While a node starts at least this many executions, it collects ended ones and reports them together. */
  nodeEndBatchingThreshold: 8,
} as const;

type Queue = Set<ExecutionId>;

/**
 * Executions that are due and wait for their start, in one queue per due time. Every second execution is taken from the
 * queue with the earliest due time. The executions in between are taken from each queue in turn. So if a thousand jobs
 * are due at the same time, jobs that are due a moment later don't have to wait for all of them.
 */
export class FairStartQueue {
  /** The queues by their due time, oldest first. Empty queues are removed. */
  readonly #queues = new Map<WallMs, Queue>();
  /**
   * The same queues, sorted by when an execution was last taken from them in turn. The queue that was used last comes
   * last.
   */
  readonly #roundRobin = new Map<WallMs, Queue>();
  #isTurnOfOldest = true;

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  has(id: ExecutionId): boolean {
    return [...this.#queues.values()].some((queue) => queue.has(id));
  }

  add(id: ExecutionId, scheduledAtMs: WallMs): void {
    const queue = this.#queues.get(scheduledAtMs);
    if (queue !== undefined) {
      queue.add(id);
      return;
    }
    const begun = new Set([id]);
    this.#queues.set(scheduledAtMs, begun);
    this.#roundRobin.set(scheduledAtMs, begun);
  }

  /** Removes and returns the next execution to start. Returns undefined if none is waiting. */
  take(): ExecutionId | undefined {
    const [next] = this.#isTurnOfOldest ? this.#queues : this.#roundRobin;
    if (next === undefined) return undefined;
    const [scheduledAtMs, queue] = next;
    const [id] = queue;
    if (id !== undefined) queue.delete(id);
    if (queue.size === 0) this.#queues.delete(scheduledAtMs);
    if (queue.size === 0 || !this.#isTurnOfOldest) this.#roundRobin.delete(scheduledAtMs);
    if (queue.size > 0 && !this.#isTurnOfOldest) this.#roundRobin.set(scheduledAtMs, queue);
    this.#isTurnOfOldest = !this.#isTurnOfOldest;
    return id;
  }
}

/**
 * If the clock of this node is up to this much behind the leader's, an execution waits until it is also due by the clock
 * of the node. Otherwise, a job that is due at midnight would see the date of the previous day.
 */
const slightlyBehindMs = 500;

/**
 * Executions that the worker has accepted, but not started yet. If a start request arrived early, the execution waits
 * until it is due. The number of executions that are being started at the same time is limited, because a node that
 * spawns thousands of processes at once would hang. Executions beyond this limit are not acknowledged while they wait,
 * so the leader notices that the node is behind.
 */
export class StartQueue {
  readonly #processExecutors: ReadonlySet<string>;
  /** Executions that are not due yet, and when they begin. */
  readonly #early = new Map<ExecutionId, { readonly beginAtMs: MonoMs; readonly scheduledAtMs: WallMs }>();
  readonly #waiting = new FairStartQueue();
  readonly #underWay = new Set<ExecutionId>();

  /**
   * `processExecutors`: executors that create a process for each execution. Such an execution counts towards the limit
   * until its process exists. All other executions only count until their executor is called.
   */
  constructor(processExecutors: ReadonlySet<string>) {
    this.#processExecutors = processExecutors;
  }

  add({ id, scheduledAtMs, cause, attempt }: ExecutionStart, now: Now): void {
    assert(!this.#underWay.has(id), 'an execution must only be started once');
    const untilDueMs = cause === 'schedule' && attempt === 1 ? msUntil(scheduledAtMs, now.wallNs) : 0;
    const delayMs = untilDueMs <= slightlyBehindMs ? Math.ceil(untilDueMs) : 0;
    if (delayMs > 0) this.#early.set(id, { beginAtMs: monoMs(now.monoMs + delayMs), scheduledAtMs });
    else this.#waiting.add(id, scheduledAtMs);
  }

  isWaiting(id: ExecutionId): boolean {
    return this.#waiting.has(id) || this.#early.has(id);
  }

  /**
   * Called when an execution was stopped before its start. It is then handled as if it were due now, so that its end is
   * soon recorded.
   */
  expedite(id: ExecutionId): void {
    const early = this.#early.get(id);
    if (early === undefined) return;
    this.#early.delete(id);
    this.#waiting.add(id, early.scheduledAtMs);
  }

  /** When the next execution becomes due, among those whose start request arrived early. */
  nextDeadline(): MonoMs | null {
    return earliestOf([...this.#early.values()].map(({ beginAtMs }) => beginAtMs));
  }

  /** True if another execution can be started now. */
  get hasNext(): boolean {
    return !this.#waiting.isEmpty && this.#hasCapacity;
  }

  /** True if less urgent work should wait, because many executions are starting. */
  get isBusy(): boolean {
    return this.#underWay.size >= limits.nodeEndBatchingThreshold;
  }

  /** True if a whole batch of executions can be started. Smaller batches would need more writes to the journal. */
  get #hasCapacity(): boolean {
    return this.#underWay.size <= limits.maxConcurrentStarts - nodeLimits.startBatchSize;
  }

  /** Removes and returns the executions to start now. Their records must be written to the journal next. */
  takeNext(now: Now): readonly ExecutionId[] {
    for (const [id, { beginAtMs }] of this.#early) if (beginAtMs <= now.monoMs) this.expedite(id);
    const taken: ExecutionId[] = [];
    if (!this.#hasCapacity) return taken;
    while (this.#underWay.size < limits.maxConcurrentStarts) {
      const id = this.#waiting.take();
      if (id === undefined) break;
      this.#underWay.add(id);
      taken.push(id);
    }
    return taken;
  }

  /** Removes and returns all executions that are still waiting. */
  takeWaiting(): readonly ExecutionId[] {
    const taken = [...this.#early.keys()];
    this.#early.clear();
    for (let id = this.#waiting.take(); id !== undefined; id = this.#waiting.take()) taken.push(id);
    return taken;
  }

  begun({ id, executor }: Pick<ExecutionStart, 'id' | 'executor'>): void {
    if (!this.#processExecutors.has(executor)) this.#underWay.delete(id);
  }

  /**
   * Called when the start of an execution is complete, because its process exists or the execution has already ended.
   */
  over(id: ExecutionId): void {
    this.#underWay.delete(id);
  }
}
