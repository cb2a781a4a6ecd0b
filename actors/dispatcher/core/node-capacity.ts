import { assert } from '../../../src/common/assert.ts';
import type { NodeName } from '../../../src/common/units.ts';
import { httpLimits } from '../../../src/http/limits.ts';
import type { Worker } from '../../../src/state/nodes/targets.ts';
import type { Target } from '../../../src/state/runs/records.ts';
import { startKindOf } from './node-load.ts';
import type { Nodes } from './nodes.ts';

export const limits = {
  /** Maximum number of HTTP calls that a node was handed and hasn't started yet. The same applies to all other attempts. */
  startsPerNode: 128,
  /**
   * Besides those in progress, a node gets as many calls for a host as it completes in this time. It covers the round
   * trip through the log, so that no connection is idle.
   */
  callReserveMs: 150,
  /** Smallest and largest number of such calls. If the node has more connections than the largest, it is that number. */
  minCallReserve: 4,
  maxCallReserve: 160,
} as const;

/** Whether other work already waits for the node, or for a connection to the host, and must be served first. */
export interface Queues {
  hasNodeQueue(node: NodeName, host: string | undefined): boolean;
  hasHostQueue(node: NodeName, host: string): boolean;
}

/** A probe passes the hold of its host, and all that waits. */
export const probeQueues: Queues = { hasNodeQueue: () => false, hasHostQueue: () => false };

/** A node, and the host that an attempt calls from there. */
interface Reservation {
  readonly node: NodeName;
  readonly host: string | undefined;
}

/**
 * The one rule for bursts: a node only gets what it can start now, plus a small reserve. The rest waits in the state,
 * where it survives failures. Three things limit a node: its `--max-executions`, how fast it starts attempts, and its
 * connections to each host. Attempts count from the moment they are chosen, before their proposal is committed.
 */
export class NodeCapacity {
  readonly #nodes: Nodes;
  readonly #isHeld: (host: string) => boolean;
  readonly #byProposal = new Map<number, readonly Reservation[]>();
  /** The reservations of each list that `take` has returned, until it is proposed. */
  readonly #taken = new Map<readonly Target[], readonly Reservation[]>();

  constructor(nodes: Nodes, isHeld: (host: string) => boolean) {
    this.#isHeld = isHeld;
    this.#nodes = nodes;
  }

  /** How many more attempts of this kind the node can take. A failed node has no limit, so that its work moves on. */
  freeSlots(name: NodeName, host: string | undefined): number {
    const worker = this.#nodes.available(name);
    if (worker === undefined) return Number.POSITIVE_INFINITY;
    const { openCount, reservedCount, load } = this.#nodes.of(name);
    const { maxExecutions = Number.POSITIVE_INFINITY } = worker;
    return Math.min(maxExecutions - openCount - reservedCount, limits.startsPerNode - load.starting(startKindOf(host)));
  }

  /** How many more calls to this host the node can take. */
  freeCalls(name: NodeName, host: string, isProbe = false): number {
    const worker = this.#nodes.available(name);
    if (worker === undefined) return Number.POSITIVE_INFINITY;
    if (!isProbe && this.#isHeld(host)) return 0;
    return connectionsOf(worker) + this.callReserve(worker, host) - this.#nodes.of(name).load.callsTo(host);
  }

  /**
   * How many places must be free before waiting work is handed over. Each command costs several writes to disk, so a
   * reserve is only refilled when half of it is used. `host`: the one whose connections the work waits for, if any.
   */
  refillSize(name: NodeName, host: string | undefined): number {
    const worker = this.#nodes.available(name);
    if (worker === undefined || worker.maxExecutions !== undefined) return 1;
    const reserve = host === undefined ? limits.startsPerNode : this.callReserve(worker, host);
    return Math.ceil(Math.min(reserve, limits.startsPerNode) / 2);
  }

  /** How many calls to this host the node gets besides those in progress. */
  callReserve(worker: Worker, host: string): number {
    // The reserve would occupy slots that other jobs need.
    if (worker.maxExecutions !== undefined) return 0;
    const durationMs = this.#nodes.of(worker.node).load.callDurationMs(host, this.#nodes.nowMs);
    if (durationMs === null) return limits.minCallReserve;
    const connections = connectionsOf(worker);
    const completed = Math.ceil((connections * limits.callReserveMs) / Math.max(1, durationMs));
    return Math.max(limits.minCallReserve, Math.min(completed, Math.max(limits.maxCallReserve, connections)));
  }

  isFull(node: NodeName, host: string | undefined, passesHold = false): boolean {
    return this.freeSlots(node, host) <= 0 || (host !== undefined && this.freeCalls(node, host, passesHold) <= 0);
  }

  /** Reserves a place on each target, or marks the target as waiting. The result must be passed to `proposed`. */
  take(targets: readonly Target[], host: string | undefined, queues: Queues): readonly Target[] {
    const reservations: Reservation[] = [];
    const taken = targets.map((target): Target => {
      const { node } = target;
      if (
        host !== undefined &&
        (this.freeCalls(node, host, queues === probeQueues) <= 0 || queues.hasHostQueue(node, host))
      )
        return { node, epoch: target.epoch, waits: true, host };
      if (this.freeSlots(node, host) <= 0 || queues.hasNodeQueue(node, host))
        return { node, epoch: target.epoch, waits: true };
      const reservation = { node, host };
      this.#count(reservation, 1);
      reservations.push(reservation);
      return target;
    });
    if (reservations.length > 0) this.#taken.set(taken, reservations);
    return taken;
  }

  /** Keeps the reserved places until the outcome of the proposal is known. */
  proposed(proposal: number, items: readonly { readonly targets: readonly Target[] }[]): void {
    const reservations: Reservation[] = [];
    for (const { targets } of items) {
      for (const reservation of this.#taken.get(targets) ?? []) reservations.push(reservation);
      this.#taken.delete(targets);
    }
    if (reservations.length > 0) this.#byProposal.set(proposal, reservations);
  }

  answered(proposal: number): void {
    for (const reservation of this.#byProposal.get(proposal) ?? []) this.#count(reservation, -1);
    this.#byProposal.delete(proposal);
  }

  clear(): void {
    for (const proposal of [...this.#byProposal.keys()]) this.answered(proposal);
  }

  check(): void {
    assert(this.#taken.size === 0, 'each reservation must belong to a proposal');
  }

  #count({ node, host }: Reservation, by: 1 | -1): void {
    const record = this.#nodes.of(node);
    record.reservedCount += by;
    record.load.count(host, 'starting', by);
  }
}

const connectionsOf = ({ httpConnections = httpLimits.httpConnectionsPerHost }: Worker): number => httpConnections;
