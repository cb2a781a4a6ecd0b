import { shortHash } from '../problems/causes.ts';
import { HIDDEN } from '../secrets/masked-command.ts';
import { type Recipient, readRecipient } from './recipients.ts';
import type { ChannelState } from './records.ts';

/** A way to a recipient, which can fail as a whole. */
export type Channel = Pick<ChannelState, 'key' | 'label' | 'isShared'>;

export const sharedChannel = (key: string, label = key): Channel => ({ key, label, isShared: true });

export const mailServerChannel = sharedChannel('mail', 'the mail server');

/** The channels that get the runs of all jobs, by their keys in `GET /v1/notifications`. */
export const channelsOfAllJobs = {
  webhook: sharedChannel('webhook', 'webhook-endpoint'),
  pre_webhook: sharedChannel('pre_webhook', 'pre-webhook-endpoint'),
  cronitor: sharedChannel('cronitor', 'cronitor-endpoint'),
} as const;

/** Identifies a recipient in the state, where its URL must not be stored. */
export function hashOf(recipient: Recipient): string {
  const text = JSON.stringify(recipient);
  return shortHash(text) + shortHash([...text].reverse().join(''));
}

/** Returns the recipient as in `notify.to`, but only with the server of its URL. */
export function labelOf(recipient: Recipient): string {
  switch (recipient.type) {
    case 'mail':
      return `mail:${recipient.to}`;
    case 'namedWebhook':
      return `webhook:${recipient.name}`;
    case 'slackTeam':
      return `slack:${recipient.team}${recipient.channel}`;
    default: {
      const kind = recipient.type === 'slackWebhook' ? 'slack' : recipient.type;
      return `${kind}:${serverOf(recipient.url)}`;
    }
  }
}

const serverOf = (url: string): string => `${URL.canParse(url) ? `${new URL(url).origin}/` : ''}${HIDDEN}`;

/** Returns an entry of a list of recipients with only the server of its URL, because any other part can be the secret. */
export const withoutUrlPath = (entry: string): string => entry.replace(/(?<=:)https?:\/\/.*/s, serverOf);

/** Returns the channel that leads to this recipient only. */
export function ownChannelOf(recipient: Recipient): Channel {
  const label = labelOf(recipient);
  const isNamed = recipient.type === 'namedWebhook' || recipient.type === 'slackTeam';
  return isNamed ? sharedChannel(label) : { key: hashOf(recipient), label, isShared: false };
}

/** Returns the channels that a message passes. An email can fail at the mail server, or because of its address. */
export const channelsOf = (recipient: Recipient): readonly Channel[] =>
  recipient.type === 'mail' ? [mailServerChannel, ownChannelOf(recipient)] : [ownChannelOf(recipient)];

/** Returns the channels of a list of recipients such as `notify.to`. */
export const channelsOfList = (recipients: readonly string[]): readonly Channel[] =>
  recipients.flatMap((text) => {
    const read = readRecipient(text);
    return read.ok ? channelsOf(read.recipient) : [];
  });

/** The messages about a dead node itself are recorded apart from those about its jobs, so that neither delays the other. */
export const hashForNodeNotices = (hash: string): string => `${hash}-node`;
