import { type MonoMs, monoMs, type NodeName } from '../../src/common/units.ts';
import { nodeLimits } from '../../src/state/nodes/limits.ts';
import type { AttachRefusal, RefusedAttach } from '../../src/state/runs/attempts/node-messages.ts';

/** The result of a take-over: which nodes of another cluster now belong to this one. */
export interface TakeOverReport {
  readonly taken: readonly NodeName[];
  readonly refused: readonly { readonly node: NodeName; readonly reason: TakeOverRefusal }[];
  /** Nodes that worked for this cluster even before the take-over. */
  readonly working?: readonly NodeName[];
}

/** `no_answer`: the node hasn't responded, for example because it is busy. */
export type TakeOverRefusal = 'has_leader' | 'other_cluster' | 'no_answer';

/** The nodes at the beginning of a take-over: `asked` are the agents that don't follow this leader yet. */
export interface TakeOverNodes {
  readonly asked: readonly NodeName[];
  /** Nodes that already belong to this cluster. */
  readonly working: readonly NodeName[];
}

/**
 * A node needs `nodeLimits.leaderSilenceMs` to detect that its old leader has stopped. Until then, the leader of this
 * cluster repeats its request every 250 ms.
 */
const WAIT_MS = nodeLimits.leaderSilenceMs + 2_000;

/**
 * Moves the agents of another cluster to this one, which was restored from a backup of it. Agents can only be taken
 * over during this one request. If this were always possible, this cluster would also take agents whenever the other
 * cluster is briefly down.
 */
export class TakeOver {
  readonly clusterId: string;
  readonly deadlineMs: MonoMs;
  readonly #answers = new Map<NodeName, 'taken' | AttachRefusal | null>();
  readonly #working: readonly NodeName[];
  readonly #done: (report: TakeOverReport) => void;

  constructor(
    clusterId: string,
    { asked, working }: TakeOverNodes,
    nowMs: MonoMs,
    done: (report: TakeOverReport) => void,
  ) {
    this.clusterId = clusterId;
    this.deadlineMs = monoMs(nowMs + WAIT_MS);
    this.#working = working;
    this.#done = done;
    for (const node of asked) this.#answers.set(node, null);
  }

  reported(node: NodeName): void {
    if (this.#answers.has(node)) this.#answers.set(node, 'taken');
  }

  /**
   * `isOurs`: whether the node already belongs to this cluster. If such a node only refuses because the leader's term
   * is too old, it counts as taken over. The leader will soon have a later term.
   */
  refused({ node, reason }: RefusedAttach, isOurs: boolean): void {
    if (this.#answers.has(node)) this.#answers.set(node, isOurs && reason === 'old_term' ? 'taken' : reason);
  }

  /** Ends the take-over if all nodes have responded or the time is over. Returns true if it has ended. */
  tryFinish(nowMs: MonoMs): boolean {
    const isOpen = [...this.#answers.values()].some((answer) => answer === null || answer === 'undecided');
    if (isOpen && nowMs < this.deadlineMs) return false;
    const taken: NodeName[] = [];
    const refused: TakeOverReport['refused'][number][] = [];
    for (const [node, answer] of this.#answers) {
      if (answer === 'taken') taken.push(node);
      else refused.push({ node, reason: answer === 'has_leader' || answer === 'other_cluster' ? answer : 'no_answer' });
    }
    this.#done({ taken, refused, working: this.#working });
    return true;
  }
}
