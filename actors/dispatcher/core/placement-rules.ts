import type { JobName, NodeName } from '../../../src/common/units.ts';
import { compareBytewise } from '../../../src/encoding/bytes.ts';
import type { PlacementRule } from '../../../src/state/jobs/records.ts';
import { isCommandForAnyNode, selectsAnyNode } from '../../../src/state/nodes/any-node.ts';
import type { Worker } from '../../../src/state/nodes/targets.ts';
import type { Nodes } from './nodes.ts';
import type { NodeRequest, StoredRuns } from './types.ts';

/**
 * Sorts the nodes that qualify for a job by its placement rule, best first. Many jobs can be due at the same time, so
 * the rules also consider the nodes that were just chosen for other jobs.
 */
export class PlacementRules {
  readonly #nodes: Nodes;
  readonly #stored: Pick<StoredRuns, 'get' | 'job' | 'attemptsByRun'>;
  /** The node that each `round_robin` job used last. */
  readonly #last = new Map<JobName, NodeName>();
  /** The node that was last chosen for any `round_robin` job. A new job begins after it. */
  #latest: NodeName | undefined;

  constructor(nodes: Nodes, stored: Pick<StoredRuns, 'get' | 'job' | 'attemptsByRun'>) {
    this.#nodes = nodes;
    this.#stored = stored;
  }

  order(workers: readonly Worker[], rule: PlacementRule, job: JobName): readonly Worker[] {
    switch (rule) {
      case 'least_loaded':
        return workers.toSorted((a, b) => this.#load(a.node) - this.#load(b.node));
      case 'round_robin':
        return this.#roundRobin(workers, job);
      case 'sticky': {
        // A rename must not take the job away from its files.
        const firstName = this.#stored.get('firstNames', job) ?? job;
        return workers.toSorted((a, b) => affinity(firstName, b.node) - affinity(firstName, a.node));
      }
      // The parent's run has decided this, so there is nothing to prefer.
      case 'parent':
        return workers;
      default:
        return rule satisfies never;
    }
  }

  /** Returns the node on which a command for any node has last run, as long as it can start the next run. */
  findUsualNode({ name, tags, placement, host }: NodeRequest): NodeName | undefined {
    const { untagged } = this.#nodes;
    if (placement !== undefined || host !== undefined || !selectsAnyNode(tags, untagged)) return undefined;
    const job = this.#stored.job(name);
    if (job === undefined || !isCommandForAnyNode(job, untagged)) return undefined;
    const runStamp = job.latestRun === 0n ? job.oldestOpenRun : job.latestRun;
    const node = this.#stored.attemptsByRun({ job: name, runStamp }).at(-1)?.node;
    return node !== undefined && this.#nodes.isReadyFor(node, tags) ? node : undefined;
  }

  /** Called when nodes were chosen for a job. */
  chosen(
    nodes: readonly Pick<Worker, 'node'>[],
    { name, placement }: { name: JobName; placement?: PlacementRule },
  ): void {
    const last = nodes.at(-1)?.node;
    if (placement !== 'round_robin' || last === undefined) return;
    for (const { node } of nodes) this.#nodes.of(node).turnCount += 1;
    this.#last.set(name, last);
    this.#latest = last;
  }

  /**
   * Called when the outcome of a proposal is known. The turns of other pending proposals are forgotten too, so the
   * distribution may be slightly less even.
   */
  settled(): void {
    for (const node of this.#nodes.all()) node.turnCount = 0;
  }

  jobDeleted(job: JobName): void {
    this.#last.delete(job);
  }

  clear(): void {
    this.#last.clear();
    this.#latest = undefined;
    this.settled();
  }

  #load(node: NodeName): number {
    const { openCount, endingCount, reservedCount } = this.#nodes.of(node);
    return openCount - endingCount + reservedCount;
  }

  /** Jobs that are due together are distributed evenly, even if all of them have last used the same node. */
  #roundRobin(workers: readonly Worker[], job: JobName): readonly Worker[] {
    const sorted = workers.toSorted((a, b) => compareBytewise(a.node, b.node));
    const last = this.#last.get(job) ?? this.#latest;
    const from = last === undefined ? 0 : sorted.findIndex(({ node }) => compareBytewise(node, last) > 0);
    const inTurn = from <= 0 ? sorted : [...sorted.slice(from), ...sorted.slice(0, from)];
    const turns = ({ node }: Worker): number => this.#nodes.of(node).turnCount;
    return inTurn.toSorted((a, b) => turns(a) - turns(b));
  }
}

/**
 * How strongly a job prefers a node (rendezvous hashing). All servers compute the same value, and if a node is removed,
 * only the jobs of this node move to other nodes. The hash is FNV-1a with an extra mixing step, because job names often
 * differ only in their last characters.
 */
function affinity(job: JobName, node: NodeName): number {
  let hash = 0x811c9dc5;
  for (const character of `${job}\n${node}`) hash = Math.imul(hash ^ (character.codePointAt(0) ?? 0), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) >>> 0;
}
