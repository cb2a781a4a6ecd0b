import type { JobName } from '../../../src/common/units.ts';
import type { Notification, NotifiedExecution } from '../../../src/notifications/notification.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import type { GeneralChannel } from './handed-messages.ts';

/** What the shell has to send. */
export type Effect =
  /** When the message was delivered or dropped, the shell must call `ProblemMessages.settled`. */
  | { readonly type: 'notifyPeople'; readonly recipient: Recipient; readonly notification: Notification }
  | { readonly type: 'notifyProgram'; readonly recipient: Recipient; readonly notification: Notification }
  /** An email can't be sent, because its address is invalid. */
  | { readonly type: 'rejectAddress'; readonly to: string; readonly job: JobName }
  /** Notifies the channels for all jobs that an execution has begun or ended. */
  | { readonly type: 'executionBegan'; readonly run: NotifiedExecution }
  | { readonly type: 'executionEnded'; readonly run: NotifiedExecution; readonly ownerEmail: string }
  /** Only another server has the settings for this channel. */
  | {
      readonly type: 'handOver';
      readonly channel: GeneralChannel;
      readonly run: NotifiedExecution;
      readonly ownerEmail: string;
    };
