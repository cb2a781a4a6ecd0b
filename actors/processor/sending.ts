import type { StringMap } from '../../src/common/string-map.ts';
import { isGoTrue } from '../../src/encoding/go-text.ts';
import type { FluentServer } from '../../src/notifications/fluent.ts';
import { formatGoTime, GoTime } from '../../src/notifications/go-time.ts';
import { type JobLabel, mailTexts } from '../../src/notifications/message-texts.ts';
import type { Notification, NotifiedAttempt } from '../../src/notifications/notification.ts';
import { failureNotification, runNotification } from '../../src/notifications/notifications.ts';
import type { Message, Outbox } from '../../src/notifications/outbox.ts';
import { createMails, findSlackTeam, unknownTeam } from '../../src/notifications/outgoing-messages.ts';
import { originOf, type Senders } from '../../src/notifications/senders.ts';
import type { ElasticCluster, MailAccount, SlackTeam } from '../../src/notifications/settings.ts';
import type { Logger } from '../../src/runtime/types.ts';
import type { Recipient } from '../../src/state/notifications/recipients.ts';
import { encodeText } from '../../src/state/outputs/outputs.ts';
import type { MailSettings, ProcessedAttempt } from './protocol.ts';
import { isForwarded, type Processor } from './types.ts';

/** The servers and accounts that processors use to send messages. */
export interface SendingAccounts {
  readonly mail: Readonly<Record<string, MailAccount>>;
  /** The server given with `--mail-host`, for jobs that don't name a provider. Null if there is none. */
  readonly defaultMail: MailAccount | null;
  readonly slack: Readonly<Record<string, SlackTeam>>;
  readonly elastic: Readonly<Record<string, ElasticCluster>>;
  readonly fluent: FluentServer;
}

export interface SendingOptions {
  readonly log: Logger;
  readonly outbox: Pick<Outbox, 'post'>;
  readonly senders: Senders;
  readonly accounts: SendingAccounts;
  /** The URL of the web interface for links, ending in a slash. Empty if it isn't configured. */
  readonly publicUrl: string;
  readonly notifyChat: NotifyChat;
}

/** Sends a message about a run to a chat. The notifier combines it with other messages about the same problem. */
export type NotifyChat = (chat: Recipient & { readonly type: 'slackTeam' }, run: NotifiedAttempt) => void;

/** The messages that a processor will send, or the reason why it can't send any. */
type SendPlan =
  | {
      readonly messages: readonly Message[];
      /**
       * The text that is stored instead of the output if all messages are delivered. Null if the output itself is
       * always stored.
       */
      readonly note: string | null;
    }
  | { readonly problem: string }
  /** There is nothing to send for this attempt. */
  | null;

/**
 * Maximum delay that a receiver can request before the next attempt. If it requests more, the output is stored instead,
 * because the result of the job must not wait longer.
 */
const POSTPONED_MS = 5_000;

/**
 * Creates a processor that sends the output to another system. If the plan has no `note`, the output is stored without
 * waiting for the receiver. Otherwise, there are at most two attempts to send the output. If the receiver confirms it,
 * the text in `note` is stored in place of the output.
 */
export function createSendingProcessor(
  name: string,
  { log, outbox }: SendingOptions,
  plan: (attempt: ProcessedAttempt, config: StringMap) => SendPlan,
): Processor {
  return {
    process: (attempt, config, done) => {
      const { output, job } = attempt;
      const planned = plan(attempt, config);
      if (planned === null || 'problem' in planned) {
        if (planned !== null) log.error("a processor can't be used", { processor: name, job, reason: planned.problem });
        setImmediate(() => done(output));
        return;
      }
      const { messages, note } = planned;
      const about = { job, bytes: 1_000 + output.length };
      if (note === null) {
        for (const message of messages) outbox.post({ ...message, ...about });
        setImmediate(() => done(output));
        return;
      }
      let left = messages.length;
      let isDelivered = true;
      const settled = (failure: string | null): void => {
        left -= 1;
        if (failure !== null) isDelivered = false;
        if (left === 0) done(isDelivered ? encodeText(note) : output);
      };
      for (const message of messages) {
        outbox.post({ ...message, ...about, tries: 2, postponedMs: POSTPONED_MS, settled });
      }
    },
  };
}

const own = <Value>(table: Readonly<Record<string, Value>>, name: string): Value | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined;

const textOf = (output: Uint8Array): string => Buffer.from(output).toString();

/** Successful attempts are only reported if `onSuccess` is set. */
export const isWanted = ({ success }: ProcessedAttempt, config: StringMap): boolean =>
  !success || isGoTrue(config.onSuccess);

export const runOf = (attempt: ProcessedAttempt): NotifiedAttempt => ({
  id: attempt.id,
  job: attempt.job,
  node: attempt.node,
  runStamp: attempt.runStamp,
  attempt: attempt.attempt,
  startedAtNs: attempt.startedAtNs,
  finishedAtNs: attempt.finishedAtNs,
  outcome: attempt.success ? 'success' : 'failed',
  output: textOf(attempt.output),
  ...(attempt.ending && { ending: attempt.ending }),
  attempts: [],
});

const notificationOf = (attempt: ProcessedAttempt): Notification =>
  attempt.success ? runNotification('success', runOf(attempt)) : failureNotification(runOf(attempt));

/** Processors don't know the job's settings, such as its time zone. */
const labelOf = ({ job: title }: ProcessedAttempt): JobLabel => ({ title, times: null });

export function createEmailProcessor(options: SendingOptions): Processor {
  const { accounts, senders } = options;
  let settings: MailSettings = { publicUrl: options.publicUrl, defaultMail: accounts.defaultMail };
  const processor = createSendingProcessor('email', options, (attempt, config) => {
    const { publicUrl, defaultMail } = settings;
    if (!isWanted(attempt, config)) return null;
    const { provider = '', emails = '' } = config;
    const account = provider === '' ? defaultMail : own(accounts.mail, provider);
    if (account === undefined) {
      return { problem: `carillon-processor-email.yml has no provider ${JSON.stringify(provider)}` };
    }
    if (account === null) return { problem: 'no email provider is set, and the node has no --mail-host' };
    if (emails.trim() === '') return { problem: 'no recipients are set: add emails' };
    // As in Dkron, the email contains the whole output.
    const notification = { ...notificationOf(attempt), event: 'output' } as const;
    const texts = mailTexts(notification, labelOf(attempt), { prefix: account.subjectPrefix, publicUrl });
    return { messages: createMails(emails, texts, account, senders), note: null };
  });
  return {
    ...processor,
    useMailSettings(reloaded) {
      settings = reloaded;
    },
  };
}

export function createSlackProcessor(options: SendingOptions): Processor {
  const { accounts, notifyChat } = options;
  return createSendingProcessor('slack', options, (attempt, config) => {
    if (!isWanted(attempt, config)) return null;
    const { team = '', channel = '' } = config;
    if (findSlackTeam(accounts.slack, team) === undefined) return { problem: unknownTeam(team) };
    notifyChat({ type: 'slackTeam', team, channel }, runOf(attempt));
    return null;
  });
}

export function createFluentProcessor(options: SendingOptions): Processor {
  const { accounts, senders, log } = options;
  return createSendingProcessor('fluent', options, (attempt, config) => {
    const { fluent } = accounts;
    const record = { host: attempt.node, job_name: attempt.job, message: textOf(attempt.output) };
    const note = isForwarded(config, attempt, 'fluent', log) ? null : 'Output sent to Fluent';
    const address = `fluent ${fluent.host}:${fluent.port}`;
    return { messages: [{ address, send: () => senders.fluent(fluent, record) }], note };
  });
}

const defaultElastic: ElasticCluster = {
  urls: ['http://localhost:9200'],
  index: 'dkron_logs',
  indexDateFormat: '',
  username: '',
  password: '',
};

export function createElasticsearchProcessor(options: SendingOptions): Processor {
  const { accounts, senders, log } = options;
  return createSendingProcessor('elasticsearch', options, (attempt, config) => {
    const { config: name = '', url = '', index = '' } = config;
    const named = name === '' ? defaultElastic : own(accounts.elastic, name);
    if (named === undefined) {
      return { problem: `carillon-processor-elasticsearch.yml has no entry ${JSON.stringify(name)}` };
    }
    const urls = url === '' ? named.urls : url.split(',').map((each) => each.trim());
    const cluster = { ...named, urls, index: index === '' ? named.index : index };
    const document = elasticDocument(attempt, config);
    let tries = 0;
    const send = (): Promise<void> => {
      // Each attempt uses a different node of the Elasticsearch cluster.
      const base = urls[tries % urls.length] ?? '';
      tries += 1;
      return senders.http(elasticMessage(base, cluster, document));
    };
    const note = isForwarded(config, attempt, 'elasticsearch', log) ? null : 'Output sent to Elasticsearch';
    return { messages: [{ address: `elasticsearch ${originOf(urls[0] ?? '')}`, send }], note };
  });
}

function elasticDocument({ id, job, node, success, output }: ProcessedAttempt, config: StringMap): string {
  return JSON.stringify({
    '@timestamp': new Date().toISOString(),
    job_name: job,
    execution: id,
    node_name: node,
    reporting_node: config.reporting_node,
    success,
    output: textOf(output),
  });
}

function elasticMessage(
  base: string,
  { index, indexDateFormat, username, password }: ElasticCluster,
  body: string,
): Parameters<Senders['http']>[0] {
  const date = formatGoTime(new GoTime(BigInt(Date.now()) * 1_000_000n), indexDateFormat);
  const name = indexDateFormat === '' ? index : `${index}-${date}`;
  const headers = new Map([['Content-Type', 'application/json']]);
  if (username !== '') {
    headers.set('Authorization', `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`);
  }
  return { method: 'POST', url: `${base.replace(/\/+$/, '')}/${encodeURIComponent(name)}/_doc`, headers, body };
}
