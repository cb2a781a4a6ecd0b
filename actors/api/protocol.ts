import type { JobName, NodeName } from '../../src/common/units.ts';
import type { Replies } from '../../src/runtime/types.ts';
import type { InboundRequest } from '../../src/state/inbound/requests.ts';
import type { KeptOutput } from '../../src/state/outputs/whole-outputs.ts';
import type { OutputEvent } from '../dispatcher/protocol.ts';
import type { HostEvent } from '../fleet/protocol.ts';
import type { SocketCommand } from '../hub/protocol.ts';
import type { LeadershipEvent, LogRefusal } from '../log/protocol.ts';
import type { MembersEvent } from '../membership/protocol.ts';
import type { ProposalApplied, StateTextEvent } from '../state/protocol.ts';
import type { LinkEvent } from '../transport/protocol.ts';

/**
 * Asks another server for the keys with which secrets are encrypted. If the leader receives this with `make` and has no
 * key, it creates one.
 */
export interface ShareSecretKeys extends Replies<SharedSecretKeys> {
  readonly type: 'shareSecretKeys';
  readonly make: boolean;
}

export interface SharedSecretKeys {
  readonly keys: readonly string[];
}

/**
 * The leader sends this to the other servers when its dispatcher has restarted and has lost their subscriptions to
 * output.
 */
export interface DispatcherRestarted {
  readonly type: 'dispatcherRestarted';
  readonly node: NodeName;
}

/** Asks another server for the latest requests that it has received at the URL of a job. */
export interface ListInboundRequests extends Replies<readonly InboundRequest[]> {
  readonly type: 'listInboundRequests';
  readonly job: JobName;
}

/** A node has files with these outputs. It gets `dropOutputs` for those that nobody can request any more. */
export interface OutputsKept {
  readonly type: 'outputsKept';
  readonly node: NodeName;
  readonly outputs: readonly KeptOutput[];
}

/** Messages that the `api` actor accepts. HTTP requests don't arrive as messages, but through the HTTP server. */
export type ApiCommand =
  | LeadershipEvent
  | MembersEvent
  | OutputsKept
  | StateTextEvent
  | ProposalApplied
  | LogRefusal
  | OutputEvent
  | LinkEvent
  | HostEvent
  | SocketCommand
  | ShareSecretKeys
  | ListInboundRequests
  | DispatcherRestarted
  /** The configuration was reloaded. */
  | {
      readonly type: 'useUrls';
      readonly publicUrl: string;
      readonly inboundUrl: string;
      readonly isInboundUrlGuessed: boolean;
    };
