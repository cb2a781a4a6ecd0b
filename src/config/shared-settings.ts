import { createHash } from 'node:crypto';
import { originOf } from '../notifications/senders.ts';
import type { MailAccount, SlackTeam, Webhook } from '../notifications/settings.ts';
import type { AgentConfig } from './agent-config.ts';

type Compared = Pick<
  AgentConfig,
  'notifications' | 'accounts' | 'login' | 'processors' | 'outputLimitBytes' | 'stopGraceMs' | 'raftMultiplier'
> &
  Pick<AgentConfig, 'tracing'>;

/**
 * Describes the settings that must be the same on all servers, because the leader uses them, and each server can become
 * the leader. A server announces the result in a tag, so that the servers can be compared. Settings that are stored in
 * the cluster, such as the time zone of schedules, aren't included.
 *
 * The result never depends on passwords, tokens, or the path of a URL, which is often a secret.
 */
export function describeSharedSettings(config: Compared): string {
  const { notifications, accounts, login, processors, tracing } = config;
  const { mail, webhook, preWebhook, cronitorEndpoint, slackTeams } = notifications;
  const { oidc, trustedProxies, proxyHeaders } = login;
  const values: Readonly<Record<string, unknown>> = {
    'mail-host': mail === null ? null : [accountOf(mail.account), mail.payload],
    'webhook-endpoint': webhook === null ? null : webhookOf(webhook),
    'pre-webhook-endpoint': preWebhook === null ? null : webhookOf(preWebhook),
    'cronitor-endpoint': cronitorEndpoint === '' ? null : originOf(cronitorEndpoint),
    slack: listOf(slackTeams, teamOf),
    email: listOf(accounts.mail, accountOf),
    elasticsearch: listOf(accounts.elastic, ({ urls, index, indexDateFormat, username, password }) => [
      ...urls.map(originOf),
      index,
      indexDateFormat,
      username,
      password !== '',
    ]),
    s3: listOf(accounts.s3, ({ endpoint, region, bucket, prefix }) => [originOf(endpoint), region, bucket, prefix]),
    processors: listOf(processors, ({ type }) => type),
    'oidc-issuer':
      oidc === null ? null : [oidc.issuer, oidc.clientId, oidc.clientSecret !== '', oidc.scopes, oidc.groupsClaim],
    'oidc-required-claim': oidc === null || oidc.requiredClaims.size === 0 ? null : [...oidc.requiredClaims].toSorted(),
    'trusted-proxy': trustedProxies.length === 0 ? null : trustedProxies.toSorted(),
    'trusted-proxy-headers': trustedProxies.length === 0 ? null : [proxyHeaders.user, proxyHeaders.groups],
    'otel-endpoint': tracing === null ? null : 'set',
    'output-limit': config.outputLimitBytes,
    'stop-grace': config.stopGraceMs,
    'raft-multiplier': config.raftMultiplier,
  };
  return Object.entries(values)
    .flatMap(([name, value]) =>
      value === null ? [] : [`${name}:${typeof value === 'number' ? value : hashOf(value)}`],
    )
    .join(',');
}

const hashOf = (value: unknown): string => createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 6);

const accountOf = ({ host, port, username, password, from, subjectPrefix }: MailAccount): readonly unknown[] => [
  host,
  port,
  username,
  password !== '',
  from,
  subjectPrefix,
];

/** The template of the body isn't compared, because it may contain a token. */
const webhookOf = ({ endpoint, headers }: Webhook): readonly unknown[] => [
  originOf(endpoint),
  Object.keys(headers).toSorted(),
];

const teamOf = ({ webhookUrl, botName }: SlackTeam): readonly unknown[] => [originOf(webhookUrl), botName];

/** Returns the description of each named item, sorted by name. Null if there are none. */
function listOf<Item>(
  items: Readonly<Record<string, Item>>,
  describe: (item: Item) => unknown,
): readonly unknown[] | null {
  const names = Object.keys(items).toSorted();
  return names.length === 0 ? null : names.map((name) => [name, describe(items[name] as Item)]);
}
