import { assert } from '../../../src/common/assert.ts';
import { FairQueue, type Ticket } from '../../../src/common/fair-queue.ts';
import { type AttemptId, earliestOf, type MonoMs, monoMs, msUntil, type Now } from '../../../src/common/units.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import { advantageMsOf } from '../../../src/state/runs/launch/launch-rules.ts';

export const limits = {
  /**
   * Maximum number of attempts that a node is starting at the same time. A start lasts from the journal record until
   * the process runs. The limit is low enough to spawn all the processes before the watchdog considers the thread hung.
   */
  maxConcurrentStarts: 32,
  /** While a node starts at least this many attempts, it collects ended ones and reports them together. */
  nodeEndBatchingThreshold: 8,
} as const;

/**
 * If the clock of this node is up to this much behind the leader's, an attempt waits until it is also due by the clock
 * of the node. Otherwise, a job that is due at midnight would see the date of the previous day.
 */
const slightlyBehindMs = 500;

/**
 * Attempts that the worker has accepted, but not started yet. If a start request arrived early, the attempt waits
 * until it is due. The number of attempts that are being started at the same time is limited, because a node that
 * spawns thousands of processes at once would hang. Attempts beyond this limit are not acknowledged while they wait,
 * so the leader hands over no more than a small reserve.
 */
export class StartQueue {
  readonly #processExecutors: ReadonlySet<string>;
  /** Attempts that are not due yet, and when they begin. */
  readonly #early = new Map<AttemptId, { readonly beginAtMs: MonoMs; readonly ticket: Ticket }>();
  readonly #waiting = new FairQueue<AttemptId>();
  readonly #underWay = new Set<AttemptId>();

  /**
   * `processExecutors`: executors that create a process for each attempt. Such an attempt counts towards the limit
   * until its process exists. All other attempts only count until their executor is called.
   */
  constructor(processExecutors: ReadonlySet<string>) {
    this.#processExecutors = processExecutors;
  }

  add(start: AttemptStart, now: Now): void {
    const { id, scheduledAtMs, cause, attempt } = start;
    assert(!this.#underWay.has(id), 'an attempt must only be started once');
    const untilDueMs = cause === 'schedule' && attempt === 1 ? msUntil(scheduledAtMs, now.wallNs) : 0;
    const delayMs = untilDueMs <= slightlyBehindMs ? Math.ceil(untilDueMs) : 0;
    const ticket = {
      sinceMs: now.monoMs,
      advantageMs: advantageMsOf(start.priority),
      freshAtMs: scheduledAtMs,
      tieBreaker: 0,
    };
    if (delayMs > 0) this.#early.set(id, { beginAtMs: monoMs(now.monoMs + delayMs), ticket });
    else this.#waiting.add(id, ticket);
  }

  isWaiting(id: AttemptId): boolean {
    return this.#waiting.has(id) || this.#early.has(id);
  }

  /**
   * Called when an attempt was stopped before its start. It is then handled as if it were due now, so that its end is
   * soon recorded.
   */
  expedite(id: AttemptId): void {
    const early = this.#early.get(id);
    if (early === undefined) return;
    this.#early.delete(id);
    this.#waiting.add(id, early.ticket);
  }

  /** When the next attempt becomes due, among those whose start request arrived early. */
  nextDeadline(): MonoMs | null {
    return earliestOf([...this.#early.values()].map(({ beginAtMs }) => beginAtMs));
  }

  /** True if another attempt can be started now. */
  get hasNext(): boolean {
    return this.#waiting.size > 0 && this.#hasCapacity;
  }

  /** True if less urgent work should wait, because many attempts are starting. */
  get isBusy(): boolean {
    return this.#underWay.size >= limits.nodeEndBatchingThreshold;
  }

  /** True if a whole batch of attempts can be started. Smaller batches would need more writes to the journal. */
  get #hasCapacity(): boolean {
    return this.#underWay.size <= limits.maxConcurrentStarts - nodeLimits.startBatchSize;
  }

  /** Removes and returns the attempts to start now. Their records must be written to the journal next. */
  takeNext(now: Now): readonly AttemptId[] {
    for (const [id, { beginAtMs }] of this.#early) if (beginAtMs <= now.monoMs) this.expedite(id);
    const taken: AttemptId[] = [];
    if (!this.#hasCapacity) return taken;
    while (this.#underWay.size < limits.maxConcurrentStarts) {
      const id = this.#waiting.take();
      if (id === undefined) break;
      this.#underWay.add(id);
      taken.push(id);
    }
    return taken;
  }

  /** Removes and returns all attempts that are still waiting. */
  takeWaiting(): readonly AttemptId[] {
    const taken = [...this.#early.keys()];
    this.#early.clear();
    for (let id = this.#waiting.take(); id !== undefined; id = this.#waiting.take()) taken.push(id);
    return taken;
  }

  begun({ id, executor }: Pick<AttemptStart, 'id' | 'executor'>): void {
    if (!this.#processExecutors.has(executor)) this.#underWay.delete(id);
  }

  /**
   * Called when the start of an attempt is complete, because its process exists or the attempt has already ended.
   */
  over(id: AttemptId): void {
    this.#underWay.delete(id);
  }
}
