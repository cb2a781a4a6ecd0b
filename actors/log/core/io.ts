import type { Server, VoterId } from '../../../src/common/servers.ts';
import type { LogIndex, MonoMs, Term } from '../../../src/common/units.ts';
import type { ChangeRefusal, MembershipChange } from './configuration.ts';
import type { Entry, HardState, RaftMessage } from './types.ts';

/** Events that the core handles, in the order in which they happened. */
export type RaftInput =
  /** The time of `nextDeadline()` has been reached. */
  | { readonly type: 'tick'; readonly now: MonoMs }
  | { readonly type: 'message'; readonly now: MonoMs; readonly message: RaftMessage }
  /**
   * New entries, each of at most `bytesPerMessage`. The same step returns `accepted`, `refused` or both. With `canWait`,
   * followers only learn of their commit with the next append or heartbeat.
   */
  | {
      readonly type: 'propose';
      readonly now: MonoMs;
      readonly payloads: readonly Uint8Array[];
      readonly canWait?: boolean;
    }
  /** The append `id` and all earlier ones are durable, and the messages in its `thenSend` were sent. */
  | { readonly type: 'persisted'; readonly now: MonoMs; readonly id: number }
  /** There was no disk space for the append `id`. Neither this append nor any later one is on the disk. */
  | { readonly type: 'appendFailed'; readonly now: MonoMs; readonly id: number }
  /** The state machine has applied all entries up to `index`. */
  | { readonly type: 'applied'; readonly now: MonoMs; readonly index: LogIndex }
  /** Entries up to `index` were deleted from the disk. The state machine must have applied all of them. */
  | { readonly type: 'compact'; readonly now: MonoMs; readonly index: LogIndex }
  /**
   * Requests a read index. A server that has applied all entries up to this index shows everything that was committed
   * before the request (thesis section 6.4).
   */
  | { readonly type: 'readIndex'; readonly now: MonoMs; readonly id: number }
  /** The result of the `readEntries` effect: consecutive entries, starting at the requested index. */
  | { readonly type: 'entriesRead'; readonly now: MonoMs; readonly peer: VoterId; readonly entries: readonly Entry[] }
  /** Hands leadership to `to`. If that takes longer than an election time-out, the leader continues to lead. */
  | { readonly type: 'transferLeadership'; readonly now: MonoMs; readonly to: VoterId }
  /**
   * Other nodes have already seen `term`, which is later than this leader's term. So the leader calls an election in an
   * even later term.
   */
  | { readonly type: 'raiseTerm'; readonly now: MonoMs; readonly term: Term }
  /** Changes the members, one change at a time. The same step returns `changeAccepted` or `changeRefused`. */
  | { readonly type: 'changeMembers'; readonly now: MonoMs; readonly change: MembershipChange }
  /**
   * A snapshot of the state is on this node's disk, and the log should continue after it. The core returns
   * `snapshotAdopted` when the log has changed durably, and only then may the snapshot replace the state. Otherwise,
   * the core returns `snapshotRefused`. In both cases, the `state` actor receives no entries until it requests them
   * again with `follow`.
   */
  | { readonly type: 'adoptSnapshot'; readonly now: MonoMs; readonly snapshot: SnapshotPosition }
  /** While a server abstains, it calls no elections. It still votes, and stores the entries of the leader. */
  | { readonly type: 'abstain'; readonly now: MonoMs; readonly abstains: boolean }
  /** The link to a peer was reset. If that peer leads, an election starts soon. */
  | { readonly type: 'peerLost'; readonly now: MonoMs; readonly peer: VoterId };

/** The actions that the caller must perform, in the order in which they are returned. */
export type RaftEffect =
  | AppendEffect
  | { readonly type: 'send'; readonly message: RaftMessage }
  /** All entries up to `index` are committed, and durable on this node. */
  | { readonly type: 'commit'; readonly index: LogIndex }
  | ({ readonly type: 'leadership' } & Leadership)
  /**
   * The first `count` payloads of the proposal were added to the log, the first of them at `firstIndex`. They are not
   * durable yet.
   */
  | { readonly type: 'accepted'; readonly firstIndex: LogIndex; readonly count: number }
  /** The payload at position `from` of the proposal and all later ones were not accepted. */
  | { readonly type: 'refused'; readonly from: number; readonly reason: 'not_leader' | 'overloaded' }
  /**
   * Entries from the index `from` on were removed from this node's log. `storage_full`: no other server has received
   * them, so they will never be committed. `superseded`: another leader may still commit them.
   */
  | { readonly type: 'dropped'; readonly from: LogIndex; readonly reason: 'storage_full' | 'superseded' }
  /**
   * The change of the members is in the log at `index`. It is complete when a `membership` effect with this index or a
   * later one is committed.
   */
  | { readonly type: 'changeAccepted'; readonly index: LogIndex }
  | { readonly type: 'changeRefused'; readonly reason: ChangeRefusal }
  /** The list of members changed, was committed, or was rolled back. */
  | ({ readonly type: 'membership' } & Membership)
  /**
   * The leader has compacted the entries that this node needs, so the node needs a snapshot. This effect is repeated
   * until the node has a snapshot.
   */
  | { readonly type: 'snapshotNeeded'; readonly leader: VoterId }
  /**
   * The log of `server`, which is this node or a follower, lacks entries that it had acknowledged, because its disk was
   * restored from an old copy. The leader sends them again.
   */
  | { readonly type: 'entriesForgotten'; readonly server: VoterId; readonly acknowledged: LogIndex }
  | { readonly type: 'snapshotAdopted'; readonly index: LogIndex }
  /**
   * `outdated`: this node's log no longer contains the entries that follow the snapshot, so a newer snapshot is needed.
   * `later`: try again later, because the disk was full, or because the snapshot's last entry is in the log but not yet
   * committed and durable.
   */
  | { readonly type: 'snapshotRefused'; readonly index: LogIndex; readonly reason: 'outdated' | 'later' }
  | { readonly type: 'readReady'; readonly id: number; readonly index: LogIndex }
  | { readonly type: 'readRefused'; readonly id: number; readonly reason: 'not_leader' | 'overloaded' }
  /**
   * Reads entries from the disk for a follower that needs older ones than those in memory. The caller returns at least
   * one entry, within the limits of one message.
   */
  | { readonly type: 'readEntries'; readonly peer: VoterId; readonly from: LogIndex; readonly to: LogIndex };

/**
 * One atomic, durable write. Writes are performed in the order of their ids. `thenSend` contains messages that may only
 * be sent when this write is durable. An append without data only makes its messages wait for the previous writes.
 */
export interface AppendEffect {
  readonly type: 'append';
  readonly id: number;
  /** Consecutive entries. They replace all entries on the disk at and after the index of the first one. */
  readonly entries: readonly Entry[];
  /**
   * Index of the last entry that is replaced. If the new entries end before it, the remaining old ones up to this index
   * have to be deleted. Null if nothing is replaced.
   */
  readonly replacedTo: LogIndex | null;
  readonly hardState: HardState | null;
  /** If not null, the snapshot replaces all entries, and the log continues after it. */
  readonly snapshot: ReplacingSnapshot | null;
  readonly thenSend: readonly RaftMessage[];
}

export interface Leadership {
  readonly term: Term;
  readonly leader: VoterId | null;
  /** True if this node leads and has committed the barrier, which is the first entry of its term. */
  readonly isLeader: boolean;
  /** Index of the barrier, the first entry of this leader's term. 0 if this node doesn't lead. */
  readonly barrier: LogIndex;
}

/** The newest configuration in this node's log. It is in effect on this node, even if it is not committed yet. */
export interface Membership {
  /** Index of the log entry with this configuration. 0 for the founders of the cluster. */
  readonly index: LogIndex;
  /** Whether the entry is known to be committed, and is durable on this node. */
  readonly isCommitted: boolean;
  readonly servers: readonly Server[];
}

/** The replication status of a server, as known by the leader. */
export interface FollowerStatus {
  readonly id: VoterId;
  /** The last entry that the server is known to have on disk. 0 if none is known yet. */
  readonly match: LogIndex;
  /** When the last message from the server arrived, or when this leader started replicating to it. */
  readonly heardAt: MonoMs;
  /** Whether the server is close enough to the end of the log to become a voter. */
  readonly isCaughtUp: boolean;
}

/** The last entry that is included in a snapshot of the state. */
export interface SnapshotPosition {
  readonly index: LogIndex;
  readonly term: Term;
  /** The members of the cluster at this entry. */
  readonly servers: readonly Server[];
}

interface ReplacingSnapshot extends SnapshotPosition {
  /** Entries after `after`, up to and including `to`, have to be deleted. */
  readonly after: LogIndex;
  readonly to: LogIndex;
}
