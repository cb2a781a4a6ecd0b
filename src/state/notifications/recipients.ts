import { alarmEvents, notifiedEvents, type ReportedEvent } from './notify-policy.ts';

/** A parsed entry of a job's `notify.to`. */
export type Recipient =
  /** `to` is an address or a local mailbox. For a job's `owner_email` it can also be a list of addresses. */
  | { readonly type: 'mail'; readonly to: string }
  /** `webhook` sends a POST request with JSON, `ping` a GET request. */
  | { readonly type: 'webhook' | 'ping'; readonly url: string }
  /** A webhook that is stored in the cluster. */
  | { readonly type: 'namedWebhook'; readonly name: string }
  /** An incoming webhook of Slack, or of a chat service with the same API. */
  | { readonly type: 'slackWebhook'; readonly url: string }
  /** An empty `team` means the first configured one. An empty `channel` means the webhook's default channel. */
  | { readonly type: 'slackTeam'; readonly team: string; readonly channel: string };

export type ReadRecipient =
  /**
   * `event`: the only event of which this recipient is notified. Null if the recipient is notified of all events in
   * `notify.on`, and of all alarms, such as that of `notify.slow_after`.
   */
  | { readonly ok: true; readonly recipient: Recipient; readonly event: ReportedEvent | null }
  | { readonly ok: false; readonly problem: string };

export const isWebhookName = (text: string): boolean => /^[a-z0-9][a-z0-9_-]{0,63}$/.test(text);

const isWebUrl = (text: string): boolean => /^https?:\/\/[^/]/.test(text) && URL.canParse(text);

const events: readonly string[] = [...notifiedEvents, ...alarmEvents];

const isEvent = (text: string): text is ReportedEvent => events.includes(text);

/**
 * Parses entries such as `mail:ops@example.com`, `slack:team#channel` or, for a single event, `start:ping:https://…`.
 */
export function readRecipient(text: string): ReadRecipient {
  const [, event = '', entry = text] = /^([a-z_]+):((?:mail|webhook|ping|slack):.*)$/s.exec(text) ?? [];
  const read = recipientOf(entry);
  if (typeof read === 'string') return { ok: false, problem: read };
  if (event === '') return { ok: true, recipient: read, event: null };
  return isEvent(event)
    ? { ok: true, recipient: read, event }
    : { ok: false, problem: `${event} is not a known event; expected one of ${events.join(', ')}` };
}

/** Parses an entry without its event. If the entry is invalid, returns the reason as a string. */
function recipientOf(text: string): Recipient | string {
  const [, kind = '', rest = ''] = /^(mail|webhook|ping|slack):(.+)$/s.exec(text) ?? [];
  switch (kind) {
    case 'mail':
      return isAddress(rest) || isMailbox(rest)
        ? { type: 'mail', to: rest }
        : `${JSON.stringify(rest)} is not a valid email address`;
    case 'webhook':
      if (isWebhookName(rest)) return { type: 'namedWebhook', name: rest };
      return isWebUrl(rest)
        ? { type: kind, url: rest }
        : 'a webhook requires its name or a URL: webhook:NAME or webhook:https://…';
    case 'ping':
      return isWebUrl(rest) ? { type: kind, url: rest } : 'a ping requires a URL: ping:https://…';
    case 'slack': {
      if (isWebUrl(rest)) return { type: 'slackWebhook', url: rest };
      const [, team, channel = ''] = /^([\w-]*)([#@][^\s#@]+)?$/.exec(rest) ?? [];
      if (team !== undefined) return { type: 'slackTeam', team, channel };
      return 'slack requires the URL of a webhook, or a team and a channel: slack:team#channel';
    }
    default:
      return `${JSON.stringify(text)} is not a valid recipient; expected mail:ADDRESS, webhook:NAME, webhook:URL, ping:URL or slack:URL`;
  }
}

/** Whether this is a local user on the mail server's machine, such as `root`. */
export const isMailbox = (text: string): boolean => /^[a-z_][a-z0-9_.-]{0,63}$/i.test(text);

const isAddress = (text: string): boolean => /^[^\s@,;<>"]+@[^\s@,;<>"]+$/.test(text);

/** Adds `mail:` to an email address, because the other kinds of recipients always begin with their kind. */
export const withRecipientKind = (text: string): string =>
  !text.includes(':') && isAddress(text) ? `mail:${text}` : text;

const LIST_CHARACTERS = 4_096;

/**
 * Parses a list such as `ann@example.com, "Bell, Bob" <bob@example.com>`. `invalid` contains the entries that aren't
 * email addresses.
 */
export function readAddresses(list: string): {
  readonly addresses: readonly string[];
  readonly invalid: readonly string[];
} {
  if (list === '') return { addresses: [], invalid: [] };
  if (list.length > LIST_CHARACTERS) return { addresses: [], invalid: [`${list.slice(0, 60)}…`] };
  const entries = list.match(/(?:"(?:[^"\\]|\\.)*"|<[^<>]*>|[^",;<])+/gs) ?? [];
  const found = entries
    .map((entry) => (/<([^<>]*)>\s*$/.exec(entry)?.[1] ?? entry).trim())
    .filter((text) => text !== '');
  return {
    addresses: [...new Set(found.filter(isAddress))],
    invalid: found.filter((text) => !isAddress(text)),
  };
}

/** Returns the names of the webhooks in a list of recipients. */
export const webhookNamesIn = (recipients: readonly string[]): readonly string[] =>
  recipients.flatMap((text) => {
    const read = readRecipient(text);
    return read.ok && read.recipient.type === 'namedWebhook' ? [read.recipient.name] : [];
  });

/** Returns the email addresses and local users in a list of recipients, whatever their events. */
export function mailAddressesIn(recipients: readonly string[]): readonly string[] {
  const all = recipients.map(readRecipient);
  return [...new Set(all.flatMap((read) => (read.ok && read.recipient.type === 'mail' ? read.recipient.to : [])))];
}
