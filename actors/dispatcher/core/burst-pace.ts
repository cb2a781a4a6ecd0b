import { msUntil, type Now } from '../../../src/common/units.ts';
import { calledHost } from '../../../src/state/runs/calls/called-hosts.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { DueLaunch } from '../../../src/state/schedules/schedule-changes.ts';
import { limits as capacityLimits, type NodeCapacity } from './node-capacity.ts';
import type { Nodes } from './nodes.ts';
import type { QueuedWork } from './queued-work.ts';
import type { StoredRuns } from './types.ts';

export const limits = {
  /**
   * For this time after its due time, a burst is recorded at the pace of its calls. Then the rest is recorded at once,
   * because a new leader would apply the catch-up window to each due time that has no record yet.
   */
  pacedBurstMs: scheduleLimits.catchupWindowMs / 4,
  /**
   * A burst is paced if the reserves of the nodes hold this share of a batch. On a busy host, calls seem slower. Recording the
   * burst at once would then make the host even busier, and cost a fifth more CPU time.
   */
  pacedShare: 0.25,
} as const;

/**
 * A run that is recorded as waiting, and assigned a moment later, costs half as much again as one that starts at once. So
 * if an application responds quickly, the next launches of a burst wait until the nodes have room for them.
 */
export class BurstPace {
  readonly #nodes: Nodes;
  readonly #capacity: NodeCapacity;
  readonly #queued: QueuedWork;
  readonly #stored: StoredRuns;

  constructor(nodes: Nodes, capacity: NodeCapacity, queued: QueuedWork, stored: StoredRuns) {
    this.#nodes = nodes;
    this.#capacity = capacity;
    this.#queued = queued;
    this.#stored = stored;
  }

  /** Whether the nodes have no room for these launches yet, but complete many of their calls within a moment. */
  isAhead(now: Now, launches: readonly DueLaunch[]): boolean {
    const first = launches.find(({ isBehindOthers, host }) => isBehindOthers === true && host !== undefined);
    if (first === undefined || msUntil(first.scheduledAtMs, now.wallNs) < -limits.pacedBurstMs) return false;
    const host = calledHost(this.#stored, first.host, { job: first.name });
    if (host === undefined) return false;
    let room = 0;
    let reserve = 0;
    for (const { name, load } of this.#nodes.all()) {
      const worker = load.callsTo(host) > 0 ? this.#nodes.available(name) : undefined;
      if (worker === undefined) continue;
      const own = this.#capacity.callReserve(worker, host);
      // Even the slowest calls get the smallest reserve.
      if (own > capacityLimits.minCallReserve) reserve += own;
      const hasQueue = this.#queued.hasHostQueue(name, host) || this.#queued.hasNodeQueue(name, host);
      if (!hasQueue) room += Math.min(this.#capacity.freeCalls(name, host), this.#capacity.freeSlots(name, host));
    }
    return room < launches.length && reserve >= limits.pacedShare * launches.length;
  }
}
