import type { NodeName } from '../../../src/common/units.ts';
import type { Worker } from '../../../src/state/nodes/targets.ts';
import type { Target } from '../../../src/state/runs/records.ts';
import type { Nodes } from './nodes.ts';

/**
 * Reserves executions on their nodes until the outcome of their proposal is known, and counts the free slots of nodes
 * that run with `--max-executions`. Nodes enforce this limit themselves too. But if work already waits here, users can
 * see that it is waiting.
 */
export class NodeCapacity {
  readonly #nodes: Nodes;
  readonly #byProposal = new Map<number, readonly NodeName[]>();

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  freeSlots(name: NodeName): number {
    const most = this.#nodes.available(name)?.maxExecutions;
    if (most === undefined) return Number.POSITIVE_INFINITY;
    const { openCount, reservedCount } = this.#nodes.of(name);
    return most - openCount - reservedCount;
  }

  readonly isFull = ({ node }: Worker): boolean => this.freeSlots(node) <= 0;

  /**
   * Reserves a slot on each target, or marks the target as waiting if the node has none. `isBehind`: other work already
   * waits for that node and must run first.
   */
  take(targets: readonly Target[], isBehind: (node: NodeName) => boolean): readonly Target[] {
    return targets.map((target): Target => {
      const free = this.freeSlots(target.node);
      if (free <= 0 || (free !== Number.POSITIVE_INFINITY && isBehind(target.node))) return { ...target, waits: true };
      this.#nodes.of(target.node).reservedCount += 1;
      return target;
    });
  }

  /** Keeps the reserved slots until the outcome of the proposal is known. */
  proposed(proposal: number, items: readonly { readonly targets: readonly Target[] }[]): void {
    const targets = items.flatMap((item) => item.targets);
    const nodes = targets.filter(({ waits }) => waits !== true).map(({ node }) => node);
    if (nodes.length > 0) this.#byProposal.set(proposal, nodes);
  }

  answered(proposal: number): void {
    for (const node of this.#byProposal.get(proposal) ?? []) this.#nodes.of(node).reservedCount -= 1;
    this.#byProposal.delete(proposal);
  }

  clear(): void {
    for (const node of this.#nodes.all()) node.reservedCount = 0;
    this.#byProposal.clear();
  }
}
