import type { MonoMs, Term } from '../../../src/common/units.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import type { AttachRefusal } from '../../../src/state/runs/attempts/node-messages.ts';

/** A new leader asks this node to follow it. */
export interface LeaderClaim {
  readonly term: Term;
  /** The cluster of the leader. Absent while its log knows none. */
  readonly clusterId?: string;
  /**
   * The cluster from whose backup the leader's cluster was restored. The leader may take over the agents of that
   * cluster.
   */
  readonly takesOver?: string;
}

/** `ask`: first check whether the leader that the node has followed so far is still alive. */
type Verdict = 'follow' | 'ask' | AttachRefusal;

/**
 * Decides which leaders a node follows. Normally, a node only follows leaders of its own cluster, and never returns to
 * an earlier term. So a deposed leader can't start any jobs.
 *
 * After a disaster, the servers may be restored from an old copy of their data. The term of their new leader is then
 * lower than the last term that the node has followed. So the node refuses to follow this leader, and its refusal
 * contains the term that the leader must reach. Servers restored from a backup form a new cluster, which may take over
 * the nodes of the old one.
 *
 * Somebody might also start such a copy while the original servers are still running. So the node first checks whether
 * its previous leader still responds. If it does, the node refuses to follow the leader of the copy.
 */
export class LeaderFence {
  #term: Term;
  #clusterId: string | null;
  /**
   * When the node began to check whether the leader that it has followed so far is still alive. Null if no such check
   * is in progress.
   */
  #askedAtMs: MonoMs | null = null;
  #hasAnswered = false;

  constructor(term: Term, clusterId: string | null) {
    this.#term = term;
    this.#clusterId = clusterId;
  }

  get term(): Term {
    return this.#term;
  }

  get clusterId(): string | null {
    return this.#clusterId;
  }

  judge({ term, clusterId, takesOver }: LeaderClaim, nowMs: MonoMs): Verdict {
    const isOurs = clusterId === undefined || this.#clusterId === null || clusterId === this.#clusterId;
    if (isOurs && term >= this.#term) return 'follow';
    if (!isOurs && takesOver !== this.#clusterId) return 'other_cluster';
    if (this.#askedAtMs === null) {
      this.#askedAtMs = nowMs;
      return 'ask';
    }
    if (this.#hasAnswered) {
      this.#forgetQuestion();
      return 'has_leader';
    }
    if (nowMs - this.#askedAtMs < nodeLimits.leaderSilenceMs) return 'undecided';
    if (!isOurs) this.#clusterId = clusterId;
    return term >= this.#term ? 'follow' : 'old_term';
  }

  /**
   * Called when the leader that the node has followed so far has responded to a message that was sent at `sentAtMs`.
   */
  leaderAnswered(sentAtMs: MonoMs): void {
    this.#hasAnswered ||= this.#askedAtMs !== null && sentAtMs >= this.#askedAtMs;
  }

  /** Makes the node follow a leader. Returns true if the leader's term or cluster is new and must be recorded. */
  follow(term: Term, clusterId: string | null): boolean {
    this.#forgetQuestion();
    const isNew = term > this.#term || (clusterId !== null && clusterId !== this.#clusterId);
    if (term > this.#term) this.#term = term;
    this.#clusterId = clusterId ?? this.#clusterId;
    return isNew;
  }

  #forgetQuestion(): void {
    this.#askedAtMs = null;
    this.#hasAnswered = false;
  }
}
