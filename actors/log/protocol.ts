import type { VoterId } from '../../src/common/servers.ts';
import type { Epoch, LogIndex, NodeName, Term } from '../../src/common/units.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import type { Purpose } from '../../src/state/machine/command-row.ts';
import type { MembersEvent } from '../membership/protocol.ts';
import type { DirectLinksEvent, LinkEvent } from '../transport/protocol.ts';
import type { BootstrapOffer } from './core/bootstrap.ts';
import type { ChangeRefusal } from './core/configuration.ts';
import type { SnapshotPosition } from './core/io.ts';
import type { Entry, PreVoteRequest, RaftMessage, TimeoutNow } from './core/types.ts';

export type { BootstrapOffer, Entry, PreVoteRequest, RaftMessage, TimeoutNow };

/**
 * Messages that the `log` actor accepts. It doesn't interpret the entries of the log. Each contains commands and their
 * origins, encoded by `src/state/machine/log-entries.ts`.
 */
export type LogCommand =
  /**
   * Proposes one entry. If the log refuses it, the proposer receives `proposalRefused`. Otherwise, the `state` actor
   * reports when the entry is applied.
   */
  | {
      readonly type: 'propose';
      readonly sequence: number;
      readonly entry: Uint8Array;
      readonly purpose: Purpose;
      readonly refusals: Ref<LogRefusal>;
      /** If true, a server that doesn't lead forwards the proposal to the leader. */
      readonly mayForward?: boolean;
      /**
       * The command level (version of the commands in the log) that servers need to read the entry. A server with a
       * lower level couldn't apply the entry, and would stop.
       */
      readonly level?: number;
      /** True if nobody waits for the entry on a follower, so that followers may apply it later. */
      readonly canWait?: boolean;
    }
  /**
   * Sent by the `state` actor when its store is open. Requests all committed entries after `after`, in order. At most
   * `stateMachineLimits.unappliedEntries` of them are sent before they are applied.
   */
  | {
      readonly type: 'follow';
      readonly after: LogIndex;
      /** Identifies the entry `after` in the history of the log. Only a log in etcd has marks. */
      readonly mark?: string;
      readonly follower: Ref<LogEvent>;
    }
  /**
   * Sent by the `state` actor while it converts the state. Until it sends `follow`, another server should lead, because
   * this one could launch nothing.
   */
  | { readonly type: 'abstain' }
  /**
   * Sent by the `state` actor: the entries up to `index` are applied and visible, so it can receive more. Entries up to
   * `durable` may be deleted from the log.
   */
  | {
      readonly type: 'applied';
      readonly index: LogIndex;
      readonly durable: LogIndex;
      /** Free bytes within the files of the state's store. */
      readonly reusableBytes: number;
    }
  /** Subscribes to `leadership`, which is sent immediately and after each change. */
  | { readonly type: 'watchLeadership'; readonly watcher: Ref<LeadershipEvent> }
  /**
   * Requests the read index. If a server has applied all entries up to this index, its state includes everything that
   * was committed before the request. The request can be sent to any server, not only to the leader.
   */
  | ({ readonly type: 'readIndex' } & Replies<ReadIndexReply>)
  /**
   * Sent by the `state` actor when it has opened a snapshot at `index` for another server, which will then need the
   * later entries. So these are retained.
   */
  | ({ readonly type: 'placeSnapshot'; readonly index: LogIndex } & Replies<SnapshotPosition | null>)
  /** Sent by the `state` actor when another server has read a further part of the snapshot at `index`. */
  | {
      readonly type: 'snapshotProgress';
      readonly id: string;
      readonly server: string;
      readonly index: LogIndex;
      readonly percent: number;
    }
  /**
   * Sent by the `state` actor when a snapshot from another server is on this server's disk. It receives no entries
   * until it requests them again with `follow`.
   */
  | ({ readonly type: 'adoptSnapshot'; readonly snapshot: SnapshotPosition } & Replies<AdoptionReply>)
  | ({ readonly type: 'listServers' } & Replies<ServersReply>)
  /**
   * Removes a server from the cluster. If the server is still alive, the leader soon adds it again. To prevent this, a
   * server that is leaving includes its `epoch` in the request. It is then only added again after a restart.
   */
  | ({ readonly type: 'removeServer'; readonly id: VoterId; readonly epoch?: Epoch } & Replies<RemovalReply>)
  /** Sent by the leader, which compares the clocks of the servers. */
  | ({ readonly type: 'readClock' } & Replies<ClockReply>)
  /** This node is about to stop, so another server should lead. */
  | { readonly type: 'handOver' }
  /**
   * Sent by the dispatcher of a leader whose term is too old: some nodes have followed a leader in `term` and reject
   * leaders of earlier terms. So this leader must first win an election in a later term.
   */
  | { readonly type: 'raiseTerm'; readonly term: Term }
  /** Requests for snapshots. Only a log in etcd receives them, because other logs store no snapshots. */
  | SnapshotQuestion
  | MembersEvent
  | LinkEvent
  | DirectLinksEvent
  | LogMessage;

/**
 * Whether the log can continue after a snapshot that the `state` actor has received. `outdated`: the log no longer
 * contains the entries that follow the snapshot, so a newer snapshot is needed. `later`: try again later.
 */
export type AdoptionReply = 'adopted' | 'outdated' | 'later';

/** Messages from the log of another server. */
export type LogMessage =
  | { readonly type: 'raft'; readonly clusterId: string; readonly message: RaftMessage }
  | BootstrapMessage
  /** Sent by the leader of a cluster to a server that has no cluster. That server then joins the leader's cluster. */
  | { readonly type: 'invitation'; readonly clusterId: string };

/** Messages with which servers agree on creating a cluster (`core/bootstrap.ts`). */
export interface BootstrapMessage {
  readonly type: 'founding';
  readonly step: 'ask' | 'accept' | 'refuse' | 'withdraw';
  readonly from: VoterId;
  readonly offer: BootstrapOffer;
}

export type ReadIndexReply =
  | { readonly type: 'index'; readonly index: LogIndex }
  | { readonly type: 'refused'; readonly reason: 'not_leader' | 'overloaded' };

export interface ServersReply {
  readonly clusterId: string | null;
  readonly term: Term;
  readonly leader: VoterId | null;
  readonly commit: LogIndex;
  readonly servers: readonly ServerState[];
}

interface ServerState {
  readonly id: VoterId;
  /** The name of the server's node. Empty if it isn't known yet. */
  readonly name: string;
  readonly votes: boolean;
  /**
   * The last entry that the server has, and the time since its last message. Null if they aren't known, because only
   * the leader knows them.
   */
  readonly match: LogIndex | null;
  readonly silentMs: number | null;
  /** Set while the server copies the leader's state. */
  readonly copiedPercent?: number;
}

export interface ClockReply {
  readonly wallMs: number;
}

export type RemovalReply = { readonly type: 'accepted' } | { readonly type: 'refused'; readonly reason: ChangeRefusal };

export interface LogRefusal {
  readonly type: 'proposalRefused';
  readonly sequence: number;
  /**
   * `superseded`: an entry of another leader has replaced the proposal in this server's log. A later leader may still
   * commit the proposal from the log of another server.
   */
  readonly reason: RefusalReason | 'superseded';
}

/** Why a proposal was refused. A refused proposal has no effect, not even later. */
export type RefusalReason = 'not_leader' | 'overloaded' | 'storage_full' | 'too_large' | 'servers_too_old';

export interface CommittedEntry {
  readonly index: LogIndex;
  readonly term: Term;
  /** The encoded command. Empty if there is nothing to apply. */
  readonly entry: Uint8Array;
  /** Identifies the entry in the history of the log. Only a log in etcd has marks. */
  readonly mark?: string;
}

export type LogEvent = { readonly type: 'committed'; readonly entries: readonly CommittedEntry[] };

export interface LeadershipEvent {
  readonly type: 'leadership';
  readonly term: Term;
  readonly leader: NodeName | null;
  readonly isLeader: boolean;
  /**
   * A new leader waits until its `state` actor has applied this entry. Then its state contains everything that earlier
   * leaders committed.
   */
  readonly barrier: LogIndex;
  /**
   * When a server has applied this entry, it shows everything that readers have already seen on any server. Null if the
   * entry isn't known yet.
   */
  readonly readableFrom: LogIndex | null;
  /**
   * True if the log was restored from an old copy. Jobs that were due after its last entry may already have run. The
   * dispatcher first records this in the log, and then sends `raiseTerm`.
   */
  readonly isOldCopy?: boolean;
  /** True if this server leads, and Raft lists no other one, not even without a vote. Never set with etcd. */
  readonly isOnlyServer?: boolean;
  /**
   * The newest command level (version of the commands in the log) that all servers support. Absent if no server runs an
   * older release than this one.
   */
  readonly commandLevel?: number;
  /** Where jobs without `tags` run by default. They run on all nodes if this is absent. */
  readonly untagged?: 'one';
  /** The ID of this server's cluster. Absent if it has no cluster yet. */
  readonly clusterId?: string;
}

/**
 * Requests for a copy of the state. They are sent to the `state` actor of a server, or to a log in etcd, which stores
 * snapshots itself.
 */
export type SnapshotQuestion =
  | ({
      readonly type: 'openSnapshot';
      /** A format of the state that the receiver reads. */
      readonly format?: number;
      /** If it is set, the receiver reads all formats up to this one. */
      readonly newestFormat?: number;
      /** Set by a server that replaces its converted state. Only one of them may do so at a time. */
      readonly needsTurn?: boolean;
      /** Set if the snapshot is stored for all servers, so that none of them may run the previous release. */
      readonly isForAll?: boolean;
    } & Replies<SnapshotOpening>)
  /** Requests the records whose keys follow `after`. */
  | ({ readonly type: 'readSnapshot'; readonly id: string; readonly after: Uint8Array } & Replies<SnapshotPart>);

export type SnapshotOpening =
  | ({ readonly type: 'opened'; readonly id: string } & SnapshotPosition)
  | { readonly type: 'unavailable' };

/**
 * `part`: the next records, or empty `records` if there are no more (for the format see `snapshots.ts`). `gone`: the
 * snapshot was closed.
 */
export type SnapshotPart = { readonly type: 'part'; readonly records: Uint8Array } | { readonly type: 'gone' };
