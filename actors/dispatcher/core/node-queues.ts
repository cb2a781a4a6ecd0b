import type { JobName, NodeName } from '../../../src/common/units.ts';
import type { Target } from '../../../src/state/runs/records.ts';
import { type NodeCapacity, probeQueues, type Queues } from './node-capacity.ts';
import { startKindOf } from './node-load.ts';
import type { Nodes } from './nodes.ts';
import type { NodeLimit, NodeLine, QueuedWork } from './queued-work.ts';
import type { WaitingWorkInput } from './types.ts';
import { byDueTime } from './waiting-work.ts';

export const limits = {
  /**
   * Maximum number of runs that wait behind an earlier run of their job, for one host or for one node to start them.
   * The first waiting run of each job doesn't count, so a single burst never reaches this limit.
   */
  repeatedRunsPerQueue: 50_000,
  /** Maximum number of waiting runs of one node that one command tries. If the node has failed, all of them are due. */
  triedRunsPerNode: 256,
} as const;

/** Decides in which queue of its node work waits, and when it is its turn. `host` must be without placeholders. */
export class NodeQueues {
  readonly #nodes: Nodes;
  readonly #capacity: NodeCapacity;
  readonly #queued: QueuedWork;

  constructor(nodes: Nodes, capacity: NodeCapacity, queued: QueuedWork) {
    this.#nodes = nodes;
    this.#capacity = capacity;
    this.#queued = queued;
  }

  add(node: NodeName, input: WaitingWorkInput): void {
    const { host, work } = input;
    // Until all servers are upgraded, the state records each of these waits as one for the node.
    const isForHost = host !== undefined && (work.waits?.for === 'connection' || this.#isBusy(node, host));
    this.#queued.enqueueOn(node, this.#limitOf(node, host, isForHost), input);
  }

  /** Whether a new run of the job would have to wait in a queue that has grown for too long. */
  isOverloaded(job: JobName, host: string | undefined, targets: readonly Target[]): boolean {
    return targets.some((target) => {
      if (target.waits !== true) return false;
      const limit = this.#limitOf(target.node, host, target.host !== undefined);
      const line = limit.type === 'slot' ? undefined : this.#queued.lineOf(target.node, limit);
      return line !== undefined && line.repeats >= limits.repeatedRunsPerQueue && line.has(job);
    });
  }

  /**
   * Takes the work for which its node has room. `assign` must reserve the place before the next one is taken. It gets
   * the queues in which the work would still have to wait behind others.
   */
  serve(assign: (input: WaitingWorkInput, queues: Queues) => void): void {
    for (const node of this.#queued.nodes()) {
      const refilled = this.#queued.linesOf(node).filter((ofLimit) => this.#needsRefill(node, ofLimit));
      for (let tried = 0; tried < limits.triedRunsPerNode; tried += 1) {
        const ofLimit = this.#nextLine(node, refilled);
        const input = ofLimit && this.#queued.takeOfNode(node, ofLimit);
        if (ofLimit === undefined || input === undefined) break;
        assign(input, this.#queuesAfter(node, ofLimit.limit));
      }
    }
  }

  /** Takes the calls to a held host for which their nodes have room, except those of `heldJobs`. See `serve`. */
  servePastHold(
    host: string,
    heldJobs: ReadonlySet<JobName>,
    assign: (input: WaitingWorkInput, queues: Queues) => void,
  ): void {
    for (const node of this.#queued.nodes()) {
      for (let tried = 0; tried < limits.triedRunsPerNode && !this.#capacity.isFull(node, host, true); tried += 1) {
        const input = this.#queued.lineOf(node, { type: 'connection', host })?.firstExcept(heldJobs);
        if (input === undefined) break;
        this.#queued.removeOfHost(host, input);
        assign(input, probeQueues);
      }
    }
  }

  #isBusy(node: NodeName, host: string): boolean {
    return this.#capacity.freeCalls(node, host) <= 0 || this.#queued.hasHostQueue(node, host);
  }

  #limitOf(node: NodeName, host: string | undefined, isForHost: boolean): NodeLimit {
    if (isForHost && host !== undefined) return { type: 'connection', host };
    const hasSlots = this.#nodes.of(node).worker?.maxExecutions !== undefined;
    return hasSlots ? { type: 'slot' } : { type: 'start', kind: startKindOf(host) };
  }

  #needsRefill(node: NodeName, { limit, line }: NodeLine): boolean {
    const host = limit.type === 'connection' ? limit.host : undefined;
    const free = host === undefined ? this.#room(node, { limit, line }) : this.#capacity.freeCalls(node, host);
    return free >= Math.min(line.size, this.#capacity.refillSize(node, host));
  }

  #room(node: NodeName, { limit, line }: NodeLine): number {
    const slots = this.#capacity.freeSlots(node, line.next?.host);
    return limit.type === 'connection' ? Math.min(slots, this.#capacity.freeCalls(node, limit.host)) : slots;
  }

  /** Several queues can compete for the slots of a node. The work that was due first gets the next one. */
  #nextLine(node: NodeName, lines: readonly NodeLine[]): NodeLine | undefined {
    let first: { readonly ofLimit: NodeLine; readonly input: WaitingWorkInput } | undefined;
    for (const ofLimit of lines) {
      const input = ofLimit.line.next;
      if (input === undefined || this.#room(node, ofLimit) <= 0) continue;
      if (first === undefined || byDueTime(input, first.input) < 0) first = { ofLimit, input };
    }
    return first?.ofLimit;
  }

  /** Work that has had its turn on a node doesn't queue there again, unless it then needs a busy host. */
  #queuesAfter(served: NodeName, limit: NodeLimit): Queues {
    return {
      hasNodeQueue: (node, host) => node !== served && this.#queued.hasNodeQueue(node, host),
      hasHostQueue: (node, host) =>
        (node !== served || limit.type !== 'connection') && this.#queued.hasHostQueue(node, host),
    };
  }
}
