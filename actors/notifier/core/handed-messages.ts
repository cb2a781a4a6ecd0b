import type { StringMap } from '../../../src/common/string-map.ts';
import type { MailThread, NotifiedAttempt } from '../../../src/notifications/notification.ts';

/** The notifications about all jobs, by the setting that enables them. */
export const generalChannels = {
  'mail-host': 'mail',
  'webhook-endpoint': 'webhook',
  'pre-webhook-endpoint': 'preWebhook',
  'cronitor-endpoint': 'cronitorEndpoint',
} as const;
export type GeneralChannel = keyof typeof generalChannels;

/** A message that another server sends with its own settings and accounts. */
export type HandedMessage =
  | {
      readonly type: 'mail';
      readonly to: string;
      readonly subject: string;
      readonly text: string;
      readonly thread?: MailThread;
    }
  | {
      readonly type: 'http';
      readonly method: 'GET' | 'POST';
      readonly url: string;
      readonly headers: StringMap;
      readonly body: string;
      readonly accepted: string;
    }
  /** The notification of one general channel about a run. Its content depends on the settings of the receiver. */
  | {
      readonly type: 'run';
      readonly channel: GeneralChannel;
      readonly ownerEmail: string;
      readonly run: NotifiedAttempt;
    };
