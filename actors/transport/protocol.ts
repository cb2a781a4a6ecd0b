import type { NodeName } from '../../src/common/units.ts';
import type { Carry } from '../../src/runtime/envelope.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import type { ClusterKey } from '../../src/security/keyring.ts';
import type { MembersEvent } from '../membership/protocol.ts';

/**
 * Messages that `transport` accepts. If an actor sends a message to another node, the runtime sends it to `transport`
 * as `carry`.
 */
export type TransportCommand =
  | Carry
  | MembersEvent
  /** From `membership`: encrypt new connections with the first key, and accept all of these keys. */
  | { readonly type: 'useKeys'; readonly keys: readonly ClusterKey[] }
  /** From `relay`: the outbound agents. Messages for them are passed on to `relay`. */
  | { readonly type: 'useRelay'; readonly agents: readonly NodeName[] }
  /** From `relay`: further outbound agents. */
  | { readonly type: 'addRelayed'; readonly agents: readonly NodeName[] }
  /** Subscribes to links: `watcher` receives `linkUp` for each node that is connected now, and then all changes. */
  | { readonly type: 'watchLinks'; readonly watcher: Ref<LinkEvent> }
  /** Responds when the messages that are waiting in the sockets have been delivered. */
  | ({ readonly type: 'readSockets' } & Replies<null>)
  /** From the `transport` actor of the server `node`: connections that begin with this ticket reach its `log` actor. */
  | { readonly type: 'directTicket'; readonly node: NodeName; readonly ticket: Uint8Array };

/** Messages that an outbound agent's `transport` accepts. */
export type UplinkCommand =
  | Carry
  | MembersEvent
  /** From `executor`: whether it has attempts that run, or whose results aren't committed yet. */
  | { readonly type: 'workChanged'; readonly hasWork: boolean };

export type LinkEvent =
  | { readonly type: 'linkUp'; readonly node: NodeName }
  /** The connection was lost, and possibly also messages. The node itself may still be alive. */
  | { readonly type: 'linkLost'; readonly node: NodeName };

/** Messages from `transport` to `log`, for its `DirectLinks`. */
export type DirectLinksEvent =
  | {
      readonly type: 'directPeers';
      readonly self: { readonly node: string; readonly epoch: number; readonly clusterId: string | null };
      readonly keys: readonly ClusterKey[];
      readonly peers: readonly DirectPeer[];
    }
  | { readonly type: 'socketDiverted'; readonly socket: DivertedSocket };

export interface DirectPeer {
  readonly node: NodeName;
  /** Where to call the server. Null if it has sent no ticket, for example because it calls this one. */
  readonly address: { readonly host: string; readonly port: number; readonly ticket: Uint8Array } | null;
}

/** An incoming connection that began with the ticket. Its descriptor is valid for `transportLimits.handshakeMs`. */
export interface DivertedSocket {
  readonly descriptor: number;
  readonly remote: string;
  /** What was received after the ticket. */
  readonly bytes: Uint8Array;
}
