import type { VoterId } from '../../../src/common/servers.ts';
import type { LogIndex, Term } from '../../../src/common/units.ts';

/** One entry of the replicated log. */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  /**
   * A `barrier` is the first entry of a new leader (thesis section 6.4). A `configuration` lists the members of the
   * cluster from this entry on. The state machine ignores both.
   */
  readonly kind: 'command' | 'barrier' | 'configuration';
  /** Raft itself reads the payload only if the entry is a `configuration`. */
  readonly payload: Uint8Array;
}

/** The data that must survive a crash in addition to the log (thesis figure 3.1, "persistent state"). */
export interface HardState {
  readonly term: Term;
  /** The candidate that this node voted for in `term`. Null if it hasn't voted. */
  readonly vote: VoterId | null;
  /**
   * The commit index when this record was written. After a restart, entries up to this index can be applied
   * immediately.
   */
  readonly commit: LogIndex;
  /** The last entry of the log when this record was written. If the log ends at a different entry, it is damaged. */
  readonly last: LogIndex;
}

/** The source of random numbers. Simulations use a seed. */
export interface RaftRandom {
  /** Uniform integer in [0, boundExclusive). */
  below(boundExclusive: number): number;
}

/** Settings of the core. The times are chosen for a local network, and `--raft-multiplier` multiplies them. */
export interface RaftConfig {
  /**
   * The election time-out. A follower calls an election if it hasn't heard from its leader for a random time between
   * one and two time-outs. A leader steps down if it hasn't heard from a quorum for one time-out. A voter refuses votes
   * for one time-out after it has heard from its leader (thesis section 4.2.3).
   */
  readonly electionTimeoutMs: number;
  /** The most that `Patience` adds to the election time-out. */
  readonly maxPatienceMs: number;
  readonly heartbeatMs: number;
  /**
   * Maximum number of entries in one message, and maximum total size of their payloads. A larger entry is sent alone.
   */
  readonly entriesPerMessage: number;
  readonly bytesPerMessage: number;
  /** Maximum number of unacknowledged messages per follower, and maximum total size of their payloads. */
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  /**
   * Maximum number of uncommitted entries, and maximum total size of their payloads. Proposals beyond either limit are
   * refused.
   */
  readonly uncommittedEntries: number;
  readonly uncommittedBytes: number;
  /**
   * Maximum number of entries in memory, and maximum total size of their payloads. Older entries are read from the
   * disk.
   */
  readonly cachedEntries: number;
  readonly cachedBytes: number;
  /** Maximum number of members, including learners. */
  readonly servers: number;
  /** Maximum number of reads that wait for a round of heartbeats. */
  readonly pendingReads: number;
}

interface Envelope {
  readonly from: VoterId;
  readonly to: VoterId;
  /** The sender's term. Pre-vote requests and granted pre-votes contain the term of the planned election instead. */
  readonly term: Term;
}

interface Urgency {
  /**
   * The last entry for which somebody may wait on the receiver. Without it, all entries are urgent.
   */
  readonly urgent?: LogIndex;
}

/** Asks whether the receiver would vote for the sender. The reply is not binding (thesis section 9.6). */
export interface PreVoteRequest extends Envelope {
  readonly type: 'preVoteRequest';
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

interface PreVoteReply extends Envelope {
  readonly type: 'preVoteReply';
  readonly granted: boolean;
}

/** Requests a vote (thesis section 3.4). */
export interface VoteRequest extends Envelope {
  readonly type: 'voteRequest';
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /**
   * True if the leader is handing over to this server. Voters usually ignore candidates while they still receive
   * messages from a leader, but not in this case (thesis section 4.2.3).
   */
  readonly transfer: boolean;
}

interface VoteReply extends Envelope {
  readonly type: 'voteReply';
  readonly granted: boolean;
}

/** Sends entries (thesis section 3.5). Without entries, the message is a probe or announces a new commit index. */
export interface AppendRequest extends Envelope, Urgency {
  readonly type: 'appendRequest';
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: LogIndex;
}

/** Reports that the sender's log is durable up to `match`. */
export interface AppendAccepted extends Envelope {
  readonly type: 'appendAccepted';
  readonly match: LogIndex;
}

export interface AppendRejected extends Envelope {
  readonly type: 'appendRejected';
  /** The `prevIndex` of the rejected request, or the `commit` of the heartbeat that revealed the missing entries. */
  readonly rejected: LogIndex;
  /** The last index at which the two logs may agree, and its term. The term is null if that entry is compacted. */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term | null;
  /** True if the follower lacks entries that it had acknowledged, because its disk was restored from an old copy. */
  readonly hasForgotten: boolean;
}

/** Sent without waiting for a flush, so that a slow disk causes no election. */
export interface HeartbeatRequest extends Envelope, Urgency {
  readonly type: 'heartbeatRequest';
  /** The last entry that is committed and that the receiver has acknowledged. */
  readonly commit: LogIndex;
  /** Term of the entry at `commit`. Null if the leader has compacted it. */
  readonly commitTerm: Term | null;
  /** Number of the latest round of heartbeats for reads. The reply contains the same number (thesis section 6.4). */
  readonly round: number;
}

interface HeartbeatReply extends Envelope {
  readonly type: 'heartbeatReply';
  readonly round: number;
}

/**
 * Sent if the receiver seems to need entries that the leader has compacted. `index` is the last compacted entry. The
 * receiver fetches a snapshot, unless it already has that entry.
 */
export interface SnapshotOffer extends Envelope {
  readonly type: 'snapshotOffer';
  readonly index: LogIndex;
  readonly indexTerm: Term;
}

/** Makes the receiver call an election immediately, because leadership is handed over to it (thesis section 3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeoutNow';
}

export type RaftMessage =
  | PreVoteRequest
  | PreVoteReply
  | VoteRequest
  | VoteReply
  | AppendRequest
  | AppendAccepted
  | AppendRejected
  | HeartbeatRequest
  | HeartbeatReply
  | SnapshotOffer
  | TimeoutNow;

/** Whether a message can only come from the leader of its term. */
export const isFromLeader = ({ type }: RaftMessage): boolean =>
  type === 'appendRequest' || type === 'heartbeatRequest' || type === 'snapshotOffer';
