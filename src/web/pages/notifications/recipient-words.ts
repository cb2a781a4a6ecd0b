import { DEFAULT, NOBODY } from '../../../state/notifications/job-recipients.ts';
import { isWebhookName } from '../../../state/notifications/recipients.ts';

const kinds: Readonly<Record<string, string>> = {
  mail: 'Email to',
  webhook: 'Webhook',
  ping: 'Ping to',
  slack: 'Slack',
};

/** Describes an entry such as `failure:mail:ann@example.com`. */
export function recipientWords(recipient: string): string {
  if (recipient === NOBODY) return 'Nobody';
  if (recipient === DEFAULT) return 'Default recipients';
  const [, event, kind = '', address] = /^(?:(\w+):)??(mail|webhook|ping|slack):(.*)$/.exec(recipient) ?? [];
  if (address === undefined) return recipient;
  const noun = kind === 'webhook' && isWebhookName(address) ? 'Channel' : kinds[kind];
  return `${noun} ${address}${event === undefined ? '' : ` (only ${event.replaceAll('_', ' ')})`}`;
}
