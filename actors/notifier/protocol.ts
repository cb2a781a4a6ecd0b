import type { NotifiedAttempt } from '../../src/notifications/notification.ts';
import type { RunSummaryMessage } from '../../src/notifications/run-summary.ts';
import type { NotificationSettings } from '../../src/notifications/settings.ts';
import type { Replies } from '../../src/runtime/types.ts';
import type { Recipient } from '../../src/state/notifications/recipients.ts';
import type { RunSummary } from '../../src/state/notifications/records.ts';
import type { LeadershipEvent, LogRefusal } from '../log/protocol.ts';
import type { MembersEvent } from '../membership/protocol.ts';
import type { ProposalApplied, StateEvent } from '../state/protocol.ts';
import type { HandedMessage } from './core/handed-messages.ts';

/** Messages that `notifier` accepts. The notifier sends messages to external recipients, and to the notifiers of other servers. */
export type NotifierCommand =
  | LeadershipEvent
  | StateEvent
  /** The configuration was reloaded. */
  | { readonly type: 'useSettings'; readonly settings: NotificationSettings; readonly publicUrl: string }
  /** Lists the channels of this node, without secrets. */
  | ({ readonly type: 'listChannels' } & Replies<readonly NotificationChannel[]>)
  /** Sends a test message. `to` is a recipient as in `notify.to`, or the name of a channel. */
  | ({ readonly type: 'sendTest'; readonly to: string } & Replies<TestReport>)
  /** Sends a message about a run to people who aren't in the job's `notify` setting. */
  | { readonly type: 'reportRun'; readonly recipient: Recipient; readonly run: NotifiedAttempt }
  /** Sends a summary of the period until now, because a user has requested it. There is only one attempt. */
  | ({ readonly type: 'sendSummary'; readonly summary: RunSummary } & Replies<SummaryReport>)
  /** Tries once to send a message for another server, which couldn't send it itself. */
  | ({ readonly type: 'sendForServer'; readonly message: HandedMessage } & Replies<TestReport>)
  | MembersEvent
  | ProposalApplied
  | LogRefusal;

export interface NotificationChannel {
  /** The recipient of a test message. Empty if the user must enter an address. */
  readonly to: string;
  readonly kind: 'mail' | 'webhook' | 'pre_webhook' | 'cronitor' | 'slack';
  /** The destination of the messages as shown to users, for example a host name. */
  readonly place: string;
}

/** `failure` is null if the message was delivered. */
export interface TestReport {
  readonly failure: string | null;
}

export interface SummaryReport extends TestReport {
  readonly message: RunSummaryMessage;
}
