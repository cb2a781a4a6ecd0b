import type { NodeName } from '../../../src/common/units.ts';
import type { RelayedMessage } from '../../../src/outbound/relayed.ts';
import type { Carry } from '../../../src/runtime/envelope.ts';
import type { Ref, Replies } from '../../../src/runtime/types.ts';
import type { MembersEvent } from '../../membership/protocol.ts';
import type { StateEvent } from '../../state/protocol.ts';
import type { LinkEvent } from '../protocol.ts';

/** Messages that `relay` accepts. */
export type RelayCommand =
  | Carry
  /** From the `hub` actor of a server. */
  | { readonly type: 'fromAgents'; readonly items: readonly RelayedMessage[] }
  /** Responds when the messages that this agent has sent to its server have been delivered, if that is within the time. */
  | ({ readonly type: 'readAgent'; readonly agent: NodeName; readonly withinMs: number } & Replies<null>)
  /** Like `watchLinks` of `transport`, for the connections of outbound agents. */
  | { readonly type: 'watchLinks'; readonly watcher: Ref<LinkEvent> }
  | LinkEvent
  | MembersEvent
  | StateEvent;
