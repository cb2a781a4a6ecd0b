import type { WallMs } from '../../../src/common/units.ts';
import type { Notification, NotifiedAttempt } from '../../../src/notifications/notification.ts';
import type { DeliveryEnd } from '../../../src/notifications/outbox.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import type { GeneralChannel } from './handed-messages.ts';

/** A message that may have to wait before it is sent. */
export interface Letter {
  readonly notification: Notification;
  /** Returns the message as it is true at this time, or null if it is outdated. Called before each attempt. */
  readonly current?: (nowMs: WallMs) => Notification | null;
  /** Called when the message was delivered or dropped. Returns what has to be sent next. */
  readonly settled?: (end: DeliveryEnd, nowMs: WallMs) => readonly Effect[];
}

export interface AddressedLetter extends Letter {
  readonly recipient: Recipient;
  readonly isAboutChannel?: boolean;
}

/** A message that is sent within this time still says what is true, so it isn't checked again. */
export const FRESH_MS = 1_000;

/** What the shell has to send. */
export type Effect =
  | ({ readonly type: 'notify' } & AddressedLetter)
  /** Makes an additional attempt for the messages in the outbox. */
  | { readonly type: 'retryNow' }
  /** Notifies the channels for all jobs that an attempt has begun or ended. */
  | { readonly type: 'attemptBegan'; readonly run: NotifiedAttempt }
  | { readonly type: 'attemptEnded'; readonly run: NotifiedAttempt; readonly ownerEmail: string }
  /** Only another server has the settings for this channel. */
  | {
      readonly type: 'handOver';
      readonly channel: GeneralChannel;
      readonly run: NotifiedAttempt;
      readonly ownerEmail: string;
    };
