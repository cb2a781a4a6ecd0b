import type { MonoMs, NodeName, WallMs } from '../../../src/common/units.ts';
import type { Hello, RefusalReason } from '../../../src/outbound/messages.ts';
import type { RelayedMessage } from '../../../src/outbound/relayed.ts';
import type { Tunnel } from '../../../src/outbound/tunnel.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { SessionChange } from '../../../src/state/nodes/apply-outbound.ts';
import type { AgentReport } from '../../../src/state/nodes/records.ts';

export interface Times {
  readonly monoMs: MonoMs;
  readonly wallMs: WallMs;
}

export interface HubOptions {
  readonly server: NodeName;
  /** Whether the connections between the servers are encrypted. */
  readonly isEncrypted: boolean;
  readonly state: Pick<StateReader, 'get' | 'list' | 'single'>;
  /** Returns an ID that no other session has. */
  newSessionId(): string;
  hashOf(secret: string): string;
}

/** An action that the actor must perform for the core. */
export type HubEffect =
  | { readonly type: 'write'; readonly socket: number; readonly bytes: Uint8Array }
  /** Tells a client that its handshake still waits for its turn. */
  | { readonly type: 'queueNotice'; readonly socket: number }
  /** Closes the connection after sending what was written. */
  | { readonly type: 'close'; readonly socket: number }
  /** `isUrgent`: earlier messages must be sent now too, even if there are no `items`. */
  | {
      readonly type: 'forward';
      readonly server: NodeName;
      readonly items: readonly RelayedMessage[];
      readonly isUrgent: boolean;
    }
  /** `proposalEnded` must be called afterwards, whatever the outcome. */
  | { readonly type: 'propose'; readonly changes: readonly SessionChange[] }
  /** `caughtUp` must be called when the state contains all changes that were committed before. */
  | { readonly type: 'catchUp' }
  /** `probed` must be called with the response of the server that holds this session. */
  | {
      readonly type: 'probe';
      readonly socket: number;
      readonly server: NodeName;
      readonly agent: NodeName;
      readonly session: string;
    }
  | { readonly type: 'refused'; readonly agent: string; readonly address: string; readonly reason: RefusalReason };

/** A connection that has sent its hello. */
export interface Caller {
  readonly socket: number;
  readonly address: string;
  readonly tunnel: Tunnel;
  /** The fingerprint of its certificate. */
  readonly key: string;
  readonly hello: Hello;
  readonly tokenHash: string | null;
  /** The ID of its session, if it is accepted. */
  readonly session: string;
  readonly greetedAtMs: number;
  /** Whether the state was up to date at some time since the hello. Until then, the agent may only seem unknown. */
  isStateCurrent: boolean;
  /** What is known about an earlier session of the agent. `isAlive` is null while its server is being asked. */
  rival: { readonly session: string; readonly isAlive: boolean | null } | null;
  /** The leader learns of a new session before other servers do, so its first messages may have to wait for the welcome. */
  readonly early: { readonly server: NodeName; readonly message: Uint8Array }[];
}

/** The connection of an agent that was welcomed. */
export interface Held extends Pick<Caller, 'socket' | 'address' | 'tunnel' | 'session'> {
  readonly name: NodeName;
  report: AgentReport;
  /** The server to which the agent has sent its latest message. */
  lastServer: NodeName | null;
  /** The servers that wait until the agent has responded to the request with this number. */
  probes: { readonly number: number; readonly done: (isAlive: boolean) => void }[];
  /** The long messages that the agent has when it responds to the request with this number. */
  underWay: { readonly number: number; readonly checksum: string }[];
}
