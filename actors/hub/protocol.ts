import type { NodeName } from '../../src/common/units.ts';
import type { RelayedMessage } from '../../src/outbound/relayed.ts';
import type { Replies } from '../../src/runtime/types.ts';
import type { LeadershipEvent, LogRefusal } from '../log/protocol.ts';
import type { MembersEvent } from '../membership/protocol.ts';
import type { ProposalApplied, StateEvent } from '../state/protocol.ts';

/** Messages that `hub` accepts. */
export type HubCommand =
  /** From `api`: a client has opened a WebSocket. `cluster` is the fingerprint of the identity that it expects. */
  | { readonly type: 'socketOpened'; readonly socket: number; readonly address: string; readonly cluster: string }
  | { readonly type: 'socketData'; readonly socket: number; readonly bytes: Uint8Array }
  | { readonly type: 'socketClosed'; readonly socket: number }
  /** From the `relay` actor of `server`. */
  | { readonly type: 'toAgents'; readonly server: NodeName; readonly items: readonly RelayedMessage[] }
  | ({ readonly type: 'probeAgent' } & Probe & Replies<ProbeReply>)
  | LeadershipEvent
  | MembersEvent
  | StateEvent
  | ProposalApplied
  | LogRefusal;

/**
 * Does the process that has this session still respond? A `hub` asks that if another process of the agent has connected, and
 * a `relay` before the agent's attempts are recorded as lost.
 */
export interface Probe {
  readonly agent: NodeName;
  readonly session: string;
  /** The response must not overtake the agent's messages. */
  readonly isOrdered?: boolean;
}

export interface ProbeReply {
  readonly isAlive: boolean;
  /** Copied from the request. */
  readonly isOrdered?: boolean;
}

/** Messages to `api`, which owns the WebSockets. */
export type SocketCommand =
  | { readonly type: 'writeSocket'; readonly socket: number; readonly bytes: Uint8Array }
  | { readonly type: 'closeSocket'; readonly socket: number }
  /** `hub` has started, and knows none of the open WebSockets. */
  | { readonly type: 'resetSockets' };
