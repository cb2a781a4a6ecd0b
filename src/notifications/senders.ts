import type { FluentServer } from './fluent.ts';
import type { HttpMessage } from './http.ts';
import type { Mail } from './mail.ts';
import type { sendToS3 } from './s3-requests.ts';
import type { MailAccount, SlackTeam } from './settings.ts';

export interface SlackMessage {
  /** `#name` or `@name`. Empty for the webhook's default channel. */
  readonly channel: string;
  readonly text: string;
}

/**
 * Functions that send messages. Each resolves when the receiver has accepted the message. The code for a type of
 * message is only loaded when the first one is sent.
 */
export interface Senders {
  readonly http: (message: HttpMessage) => Promise<void>;
  readonly mail: (account: MailAccount, mail: Mail) => Promise<void>;
  readonly fluent: (server: FluentServer, record: Readonly<Record<string, string>>) => Promise<void>;
  readonly slack: (team: SlackTeam, message: SlackMessage) => Promise<void>;
}

const http = async (message: HttpMessage): Promise<void> => {
  const { sendHttp } = await import('./http.ts');
  await sendHttp(message);
};

export const slackRequest = ({ webhookUrl, botName }: SlackTeam, { channel, text }: SlackMessage): HttpMessage => ({
  method: 'POST',
  url: webhookUrl,
  isChat: true,
  headers: new Map([['Content-Type', 'application/json']]),
  body: JSON.stringify({
    text,
    ...(channel === '' ? {} : { channel }),
    ...(botName === '' ? {} : { username: botName }),
  }),
});

export const senders: Senders = {
  http,
  mail: async (account, mail) => (await import('./mail.ts')).sendMail(account, mail),
  fluent: async (server, record) => (await import('./fluent.ts')).sendFluent(server, record),
  slack: (team, message) => http(slackRequest(team, message)),
};

/** Sends a request to S3-compatible storage. Its code is only loaded when it is needed. */
export const callS3: typeof sendToS3 = async (...given) => (await import('./s3-requests.ts')).sendToS3(...given);

/** Returns scheme, host and port of a URL for the log. The path is left out, because it is often a secret. */
export function originOf(url: string): string {
  return URL.canParse(url) ? `${new URL(url).protocol}//${new URL(url).host}` : 'an invalid URL';
}
