import { type MonoMs, type NodeName, type Term, type WallMs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import type { RefusedAttach, SeenState } from '../../../src/state/runs/attempts/node-messages.ts';
import type { Nodes } from './nodes.ts';

export const limits = {
  /**
   * How long a single node can pause all launches by saying that it has another leader. A node needs less than half of
   * this time to find out whether that leader is alive.
   */
  singleRefusalMs: 10_000,
  /** How far the clocks of earlier leaders may have been ahead of this server's, which may have the wrong day. */
  clockDifferenceMs: 48 * 3_600_000,
  /** Maximum number of elections that an old copy can lack. The log accepts this increase of its term. */
  lostTerms: 100_000,
} as const;

/** What a node has first told this server. */
interface Testimony {
  readonly seen: SeenState | undefined;
  /** The term that it had followed. Null while it checks whether its leader is alive. */
  term: Term | null;
  /** Since when it says that it has another leader. Null if it hasn't said so in this term. */
  refusingSinceMs: MonoMs | null;
  mayPause: boolean;
}

/**
 * Decides which nodes are believed if they say that the servers lack a part of their history. A defective node must not
 * stop the jobs of the others. The claims of outbound agents only get here as far as `Receipts` has verified them.
 *
 * Servers only lose history while they are down. So a single node can only know of launches from before this server
 * started, and it knows them when it first answers. It isn't believed if it claims more later. Anything else needs a
 * majority of the agents, and at least two nodes.
 */
export class Witnesses {
  readonly #nodes: Nodes;
  readonly #testimonies = new Map<NodeName, Testimony>();
  /** The servers may lack history from before this time. Null if this server has run since before the first job. */
  #gapUntilMs: WallMs | null = null;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** Called when a term begins in which this server leads. */
  begin(gapUntilMs: WallMs | null): void {
    if (gapUntilMs !== null) this.#gapUntilMs = wallMs(Math.max(gapUntilMs, this.#gapUntilMs ?? 0));
    for (const testimony of this.#testimonies.values()) testimony.refusingSinceMs = null;
  }

  /** Called when an admin takes over the nodes of another cluster, whose history this one lacks until now. */
  beginTakeOver(nowMs: WallMs): void {
    this.#testimonies.clear();
    this.#gapUntilMs = nowMs;
  }

  /** Called when a node has accepted the leader of this term. */
  followed(node: NodeName, term: Term, seen: SeenState | undefined): void {
    const testimony = this.#testimonyOf(node, seen);
    testimony.term ??= term;
    testimony.mayPause = false;
  }

  refused(nowMs: MonoMs, { node, reason, term, seen }: RefusedAttach): void {
    const testimony = this.#testimonyOf(node, seen);
    if (reason === 'old_term') testimony.term ??= term;
    else testimony.refusingSinceMs ??= nowMs;
  }

  /** Returns the refusals that pause launches. Each of the others only keeps work away from its own node. */
  believedRefusals(nowMs: MonoMs, ownTerm: Term): readonly RefusedAttach[] {
    const refusals = this.#nodes
      .refusals()
      .filter(({ term, isUnproven }) => isUnproven !== true && term <= ownTerm + limits.lostTerms);
    if (this.isMajority(refusals.length)) return refusals;
    return refusals.filter((refusal) => this.#believesRefusal(nowMs, refusal));
  }

  /** Whether this node alone is believed that it has seen this launch and this end. */
  believesSeen(node: NodeName, { lastStamp, lastEnded }: SeenState): boolean {
    const first = this.#testimonies.get(node)?.seen;
    if (first === undefined || this.#gapUntilMs === null) return false;
    const isInGap = lastStamp <= wallNsOf(wallMs(this.#gapUntilMs + limits.clockDifferenceMs));
    return isInGap && lastStamp <= first.lastStamp && lastEnded === first.lastEnded;
  }

  /** Servers aren't counted in the total, because those of a copy always follow its leader. */
  isMajority(count: number): boolean {
    if (count < 2) return false;
    const agents = this.#nodes.online().filter(({ worker }) => worker.tags.server !== 'true');
    return count > agents.length / 2;
  }

  #believesRefusal(nowMs: MonoMs, { node, reason, term }: RefusedAttach): boolean {
    const testimony = this.#testimonies.get(node);
    if (testimony === undefined || this.#gapUntilMs === null) return false;
    if (testimony.term !== null && term > testimony.term) return false;
    if (reason === 'old_term') return true;
    if (nowMs - (testimony.refusingSinceMs ?? nowMs) >= limits.singleRefusalMs) testimony.mayPause = false;
    return testimony.mayPause;
  }

  #testimonyOf(node: NodeName, seen: SeenState | undefined): Testimony {
    const testimony = this.#testimonies.get(node) ?? { seen, term: null, refusingSinceMs: null, mayPause: true };
    this.#testimonies.set(node, testimony);
    return testimony;
  }
}
