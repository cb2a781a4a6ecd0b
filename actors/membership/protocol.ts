import type { VoterId } from '../../src/common/servers.ts';
import type { StringMap } from '../../src/common/string-map.ts';
import type { Epoch, NodeName } from '../../src/common/units.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import type { endDateTags } from '../../src/state/nodes/targets.ts';
import type { KeyQuestion } from './packets.ts';

export type MemberStatus = 'none' | 'alive' | 'leaving' | 'left' | 'failed';

/** A node as its cluster knows it. The first fields are those of a member in Serf. */
export interface Member {
  readonly name: NodeName;
  readonly address: string;
  readonly port: number;
  readonly tags: StringMap;
  readonly status: MemberStatus;
  /**
   * True if somebody has drained or removed the node, so that it isn't expected to return. Agents that were only stopped
   * have the status `left` too.
   */
  readonly hasLeft?: true;
  /** True if the node only counts as left because it has been away for `--serf-reconnect-timeout`. */
  readonly isLongAway?: true;
  /** Set if such a node wasn't shut down. It is down until it returns or is removed. */
  readonly hasDied?: true;
  /** The epoch of the node's process. 0 until the node's executor has announced it. */
  readonly epoch: Epoch;
  /** The Raft ID of a server's store. Null for agents, and for servers whose log has not announced it yet. */
  readonly storeId: VoterId | null;
  /** The cluster that the node's log belongs to, or null if there is none yet. */
  readonly clusterId: string | null;
  /**
   * The newest log commands that this server understands, as a number. It increases with each release that adds
   * commands. For an agent, it shows which start messages it understands.
   */
  readonly commandLevel: number;
}

/** Messages that `membership` accepts. */
export type MembershipCommand =
  | ({ readonly type: 'listMembers' } & Replies<readonly Member[]>)
  /** Sends the member list to `watcher` now and after each change. Outbound agents are only listed on request. */
  | { readonly type: 'watchMembers'; readonly watcher: Ref<MembersEvent>; readonly withOutbound?: true }
  | OutboundChanged
  /** Sent by this node's executor when it starts. */
  | { readonly type: 'announceEpoch'; readonly epoch: Epoch }
  /**
   * Sent by this node's executor when the node shuts down. Other nodes list it as `leaving` while it waits for its
   * attempts to end.
   */
  | { readonly type: 'announceStop' }
  /** Sent by this node's log: the ID of its store, and the cluster that the store belongs to. */
  | {
      readonly type: 'announceStore';
      readonly storeId: VoterId;
      readonly clusterId: string | null;
      readonly commandLevel: number;
    }
  /** Sent by this node's transport at startup and when the node has a new certificate: the day on which it expires. */
  | { readonly type: 'announceCertificate'; readonly until: string }
  /** Sent while a certificate is near its end. `date` is empty after its renewal. */
  | { readonly type: 'announceEndDate'; readonly of: keyof typeof endDateTags; readonly date: string }
  /** Sent by the API of a server at startup and after changes: the IDs of its keys for secrets. */
  | { readonly type: 'announceSecretKeys'; readonly ids: readonly string[] }
  /** Sent by this node's executor: why it can't store outputs in S3. Empty if it can. */
  | { readonly type: 'announceUploadError'; readonly reason: string }
  /** Sent by the API of a server: since when its log has no disk space, as a Unix time in ms. Null if it has. */
  | { readonly type: 'announceFullDisk'; readonly sinceMs: number | null }
  /** The keepers of this node that don't respond. */
  | { readonly type: 'announceSilentKeepers'; readonly pids: readonly string[] }
  /**
   * Sent after SIGHUP: replaces the tags set by the user, and the description of the settings that must be the same on
   * all servers, and the inbound URL. The other tags that the node sets itself remain.
   */
  | {
      readonly type: 'replaceUserTags';
      readonly tags: StringMap;
      readonly sharedSettings?: string;
      readonly inboundUrl?: string;
    }
  /** Changes the encryption keys of all nodes, or lists them. */
  | ({ readonly type: 'changeKeys'; readonly change: KeyChange } & Replies<KeyReport>)
  /** Removes the server from the Raft cluster, replies, and stops the node when its attempts have ended. */
  | ({ readonly type: 'leave' } & Replies<LeaveReply>)
  /** Removes a node that is offline from the member lists of all nodes. It is listed again when it returns. */
  | ({ readonly type: 'removeMember'; readonly node: NodeName } & Replies<MemberRemoval>)
  /** Cancels `leave` on an agent that is still waiting for its attempts to end. */
  | ({ readonly type: 'stay' } & Replies<StayReply>);

/** From `relay`. */
export interface OutboundChanged extends OutboundUpdate {
  readonly type: 'outboundChanged';
}

/** The outbound agents that have changed. With `isComplete`, there are no others. */
export interface OutboundUpdate {
  readonly members: readonly Member[];
  readonly removed: readonly NodeName[];
  readonly isComplete: boolean;
}

/** `stays`: whether leaving was cancelled. False if the node was not leaving, or has already begun to stop. */
export interface StayReply {
  readonly stays: boolean;
}

/** `isRemoved`: false if the node is unknown or live. */
export interface MemberRemoval {
  readonly isRemoved: boolean;
}

export type LeaveReply =
  | { readonly type: 'leaves'; readonly members: readonly Omit<Member, 'hasLeft' | 'isLongAway' | 'hasDied'>[] }
  /** `no_majority`: the remaining servers would have no majority. `not_leader`: no leader responded. */
  | { readonly type: 'refused'; readonly reason: 'no_majority' | 'not_leader' };

/** `force`: remove a key even if some nodes don't respond and may need the key. */
export type KeyChange = KeyQuestion & { readonly force?: boolean };

export type KeyReport =
  | { readonly ok: false; readonly code: 'not_encrypted' | 'key_not_found' | 'key_in_use'; readonly message: string }
  | {
      readonly ok: true;
      /** Number of nodes to which the request was sent. */
      readonly nodes: number;
      /** For each key: how many nodes have it, and how many encrypt with it. */
      readonly keys: readonly { readonly id: string; readonly nodes: number; readonly using: number }[];
      readonly problems: readonly { readonly node: NodeName; readonly reason: string }[];
    };

export interface MembersEvent {
  readonly type: 'members';
  /** The nodes that gossip. */
  readonly members: readonly Member[];
  /** Only with `withOutbound`. Thousands of agents are too many to copy for each change, so `MemberList` collects them. */
  readonly outbound?: OutboundUpdate;
  /** True if all addresses given with `--join` belong to this node itself. */
  readonly joinsItself?: true;
}
