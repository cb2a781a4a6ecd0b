import { randomUUID } from 'node:crypto';
import { describeInvalidKey } from '../common/signing-keys.ts';
import type { Stamp } from '../common/units.ts';
import { type JobName, jobName, type NodeName, stamp, wallNs } from '../common/units.ts';
import { toPlainText } from '../encoding/plain-text.ts';
import { isLoopback } from '../platform/loopback.ts';
import { readSigningKeys, signatureHeaders } from '../security/standard-webhooks.ts';
import type { ReportedEvent } from '../state/notifications/notify-policy.ts';
import { isMailbox, type Recipient, readAddresses } from '../state/notifications/recipients.ts';
import type { NamedWebhook } from '../state/notifications/records.ts';
import { runId } from '../state/runs/runs.ts';
import type { HttpMessage } from './http.ts';
import { notificationLimits } from './limits.ts';
import type { Mail } from './mail.ts';
import {
  type ChatText,
  chatText,
  describeUndone,
  headlineOf,
  type JobLabel,
  linkOf,
  mailTexts,
  shownJobs,
  shownOutput,
  slackText,
} from './message-texts.ts';
import { fillWebhook, messageText, outputEnd, summaryLine } from './named-webhooks.ts';
import type { Notification, NotifiedAttempt } from './notification.ts';
import { failureNotification, notificationJson, runNotification, templateData, timeOf } from './notifications.ts';
import { type Message, refuse, SendRefused } from './outbox.ts';
import { originOf, type Senders } from './senders.ts';
import type { MailAccount, NotificationSettings, SlackTeam } from './settings.ts';
import { type TemplateData, TemplateError } from './template.ts';

const words: Readonly<Record<ReportedEvent, string>> = {
  failure: 'Failed',
  recovery: 'Recovered',
  missed: 'Missed',
  not_run: 'Missed',
  late: 'Late',
  stopped: 'Stopped',
  start: 'Started',
  success: 'Succeeded',
  output: 'Output of',
  slow: 'Slow',
  overdue: 'Overdue',
  deadline: 'Deadline missed',
  memory: 'High memory usage:',
  cpu: 'High processor usage:',
  fast: 'Unusually short:',
};

/** Access to the webhooks that are stored in the cluster. */
export interface WebhookSource {
  readonly find: (name: string) => NamedWebhook | undefined;
  /** Returns the value of a secret. Throws an error if it can't be decrypted. */
  readonly secretOf: (name: string) => string;
  /** The URL of the web interface for links, ending in a slash. Empty if it isn't configured. */
  readonly publicUrl: string;
}

interface DeliveryContext {
  readonly nodeName: NodeName;
  /** Returns how emails and chat messages refer to a job. */
  readonly labelOf: (job: JobName) => JobLabel;
  readonly senders: Senders;
  readonly webhooks: WebhookSource;
  /** The other servers. `mailElsewhere` returns a function that sends emails through them, or null if none can. */
  readonly others?: { mailElsewhere(): ((mail: Mail) => Promise<void>) | null };
}

const untilSuccess: readonly ReportedEvent[] = ['failure', 'overdue', 'deadline', 'recovery', 'success'];

/** Whether the event is trouble that the next success of the job ends, or is such a success. */
function endsWithSuccess({ event, problems = [], subject, isIncident }: Notification): boolean {
  if (isIncident === true) return true;
  if (event !== 'missed' && event !== 'not_run') return untilSuccess.includes(event);
  // A skipped run has no problem, and no success ends that of a refused webhook.
  return problems.length > 0 && subject === undefined;
}

const withoutProblem: readonly ReportedEvent[] = ['recovery', 'start', 'success', 'output', 'stopped'];

/**
 * Returns the variables for the templates of a named webhook. Some of them are empty if the event is not about a run.
 * `areLinksRejected`: the link is part of the text, and the variables for links are empty.
 */
function alertData(
  notification: Notification,
  { nodeName, labelOf, webhooks: { publicUrl } }: WebhookContext,
  areLinksRejected: boolean,
): TemplateData {
  const { event, job, summary, output, run, list } = notification;
  const about = list?.title ?? job;
  const text = `${about} ${summary}`;
  const isProblem = !withoutProblem.includes(event);
  const isRunSummary = list?.page !== undefined;
  const ofRun =
    run === null
      ? { Report: '', StartTime: timeOf(0n), FinishedAt: timeOf(0n), Success: 'false', NodeName: '', Output: '' }
      : templateData(run, nodeName);
  const link = linkOf(notification, publicUrl);
  const remarks = [...describeUndone(notification), ...(areLinksRejected ? [link] : [])];
  const footer = remarks.map((remark) => `\n\n${remark}`).join('');
  const hasLinks = publicUrl !== '' && !areLinksRejected;
  return {
    ...ofRun,
    JobName: notification.knownAs ?? job,
    ReportingNode: nodeName,
    Event: event,
    IsProblem: isProblem,
    EndsWithSuccess: endsWithSuccess(notification),
    Title: isRunSummary ? text : `${words[event]}: ${about}`,
    Text: text,
    Timezone: labelOf(job).times?.zone.name ?? '',
    Message: `${messageText(text, list === undefined ? output : shownJobs(list, CHATTED_JOBS))}${footer}`,
    Headline: summaryLine(headlineOf(notification, labelOf(job))),
    OutputEnd: `${outputEnd(shownOutput(notification, CHATTED_JOBS))}${footer}`.trim(),
    SlackText: slackText(chatText(notification, labelOf(job), publicUrl)),
    Link: hasLinks ? link : '',
    AcknowledgeLink:
      hasLinks && isProblem && !isRunSummary ? `${publicUrl}ui/problems?acknowledge=${encodeURIComponent(job)}` : '',
  };
}

/** Maximum number of characters of a list of jobs. All chat services accept messages of this size. */
const CHATTED_JOBS = 1_400;

type WebhookContext = Pick<DeliveryContext, 'nodeName' | 'labelOf' | 'webhooks'>;

const defaultBody = (notification: Notification, { nodeName, labelOf, webhooks }: WebhookContext): string =>
  notificationJson(notification, nodeName, webhooks.publicUrl, labelOf(notification.job).times?.zone.name);

function createWebhookRequest(
  webhook: Omit<NamedWebhook, 'name'>,
  notification: Notification,
  context: WebhookContext,
  areLinksRejected = false,
): HttpMessage {
  const data = alertData(notification, context, areLinksRejected);
  const request = fillWebhook(webhook, data, context.webhooks.secretOf);
  return webhook.body === '' ? { ...request, body: defaultBody(notification, context) } : request;
}

function withSignature(message: HttpMessage, secret: string, id: string, { secretOf }: WebhookSource): HttpMessage {
  const keys = readSigningKeys(secretOf(secret));
  if (keys === null) throw new SendRefused(describeInvalidKey(secret));
  return {
    ...message,
    headers: new Map([...message.headers, ...signatureHeaders(keys, id, message.body, Date.now())]),
  };
}

/** Fills in the templates for a sample failure and a sample recovery. Returns an error message if that fails. */
export function findWebhookProblem(webhook: Omit<NamedWebhook, 'name'>, nodeName: NodeName): string | null {
  const times = { startedAtNs: wallNs(0n), finishedAtNs: wallNs(0n) };
  const run: NotifiedAttempt = {
    id: '1-n',
    job: jobName('a'),
    runStamp: stamp(1n),
    node: nodeName,
    attempt: 1,
    output: '"',
    ...times,
    outcome: 'success',
    attempts: [],
  };
  // A webhook's URL may consist only of a secret, so the sample value for secrets must be a valid URL.
  const secretOf = (): string => 'https://example.com/';
  for (const publicUrl of ['', 'https://example.com/']) {
    const webhooks = { find: () => undefined, secretOf, publicUrl };
    const context = { nodeName, webhooks, labelOf: (title: JobName) => ({ title, times: null }) };
    for (const notification of [failureNotification(run), runNotification('recovery', run)]) {
      try {
        const { headers, body } = createWebhookRequest(webhook, notification, context);
        if (headers.get('Content-Type') === 'application/json') JSON.parse(body);
      } catch (error) {
        if (error instanceof TemplateError) return error.message;
        if (error instanceof SyntaxError)
          return `the template in "body" gives text that is not valid JSON for a sample alert (${error.message}). Insert values as in {{json .Message}}, or set the header Content-Type to text/plain`;
        throw error;
      }
    }
  }
  return null;
}

/**
 * Returns the `sequence` for a notification. If a failure has to be retried, the recovery must wait for it. Otherwise, an
 * on-call service would get the failure last, and show a problem that no longer exists. The order of other events
 * doesn't matter.
 */
function orderOf(notification: Notification, address: string): Pick<Message, 'sequence'> {
  const { event, job, knownAs = job } = notification;
  const isOrdered = event === 'start' || event === 'stopped' || endsWithSuccess(notification);
  return isOrdered ? { sequence: JSON.stringify([address, knownAs]) } : {};
}

/**
 * Returns the name of the queue for a webhook. Each URL has its own, because one server often handles the webhooks of
 * many systems, and only some of them may work.
 */
export const queueOfWebhook = (url: string): string => JSON.stringify(['webhook', url]);

/** Replaces `${run.id}`. Healthchecks only accepts a UUID as the value of `rid`. */
function withRunId(url: string, runStamp: Stamp): string {
  const hex = runStamp.toString(16).padStart(16, '0');
  const uuid = `00000000-0000-4000-8${hex.slice(1, 4)}-${hex.slice(4)}`.replace('0', hex.slice(0, 1));
  return url.replace(/([?&]rid=)?\$\{run\.id\}/g, (_, rid?: string) =>
    rid === undefined ? runId(runStamp) : rid + uuid,
  );
}

/** Creates the messages for one recipient in a job's `notify.to`. */
export function createMessages(
  recipient: Recipient,
  notification: Notification,
  settings: NotificationSettings,
  context: DeliveryContext,
): readonly Message[] {
  const { senders, webhooks, labelOf } = context;
  switch (recipient.type) {
    case 'namedWebhook': {
      const { name } = recipient;
      /** Stays the same if the message is sent again. */
      let id: string | undefined;
      const send = async (): Promise<void> => {
        const webhook = webhooks.find(name);
        if (webhook === undefined)
          throw new SendRefused(
            `the webhook ${name} does not exist: add it in Settings, or with PUT /v1/webhooks/${name}`,
          );
        const trySend = (areLinksRejected: boolean): Promise<void> => {
          const request = refusingMistakes(() =>
            createWebhookRequest(webhook, notification, context, areLinksRejected),
          );
          if (webhook.sign === undefined) return senders.http(request);
          id ??= randomUUID();
          return senders.http(withSignature(request, webhook.sign, id, webhooks));
        };
        try {
          await trySend(false);
        } catch (error) {
          // Telegram and Discord reject a message if it contains a link to a host without a dot, such as
          // http://carillon:8080/. The message is more important than its link.
          if (!(error instanceof SendRefused && error.status === 400) || webhooks.publicUrl === '') throw error;
          await trySend(true);
        }
      };
      const address = `webhook ${name}`;
      return [{ address, ...orderOf(notification, address), send }];
    }
    case 'mail':
      return createNotificationMails(recipient.to, notification, settings, context);
    case 'webhook': {
      const { url } = recipient;
      const address = `webhook ${originOf(url)}`;
      const body = defaultBody(notification, context);
      const send = (): Promise<void> => senders.http({ method: 'POST', url, headers: jsonHeaders, body });
      return [{ address, queue: queueOfWebhook(url), ...orderOf(notification, address), send }];
    }
    case 'ping': {
      const url = withRunId(recipient.url, notification.run?.runStamp ?? stamp(0n));
      // Monitoring services have a different URL for each event, so pings to the same server share a queue.
      const address = `ping ${originOf(url)}`;
      const send = (): Promise<void> => senders.http({ method: 'GET', url, headers: new Map(), body: '' });
      return [{ address, ...orderOf(notification, address), send }];
    }
    case 'slackWebhook':
    case 'slackTeam': {
      const [name, channel] = recipient.type === 'slackTeam' ? [recipient.team, recipient.channel] : ['', ''];
      const address = `slack ${recipient.type === 'slackTeam' ? `${name}${channel}` : originOf(recipient.url)}`;
      const team =
        recipient.type === 'slackTeam'
          ? findSlackTeam(settings.slackTeams, name)
          : { webhookUrl: recipient.url, botName: '' };
      if (team === undefined) return [failed(address, unknownTeam(name))];
      const text = chatText(notification, labelOf(notification.job), webhooks.publicUrl);
      return [{ ...createChatMessage(address, team, channel, text, senders), ...orderOf(notification, address) }];
    }
  }
}

function createNotificationMails(
  recipient: string,
  notification: Notification,
  { mail }: NotificationSettings,
  { senders, others, labelOf, webhooks: { publicUrl } }: DeliveryContext,
): readonly Message[] {
  const address = `mail to ${recipient}`;
  const isLocal = isMailbox(recipient);
  // A local user may only exist on this machine.
  const sendElsewhere = mail !== null || isLocal ? null : (others?.mailElsewhere() ?? null);
  if (mail === null && sendElsewhere === null) return [failed(address, 'there is no mail server: set --mail-host')];
  const account = mail?.account ?? noAccount;
  if (isLocal && !isLoopback(account.host))
    return [failed(address, 'the address has no domain, and the mail server is on another machine')];
  const to = isLocal ? `${recipient}@localhost` : recipient;
  const texts = mailTexts(notification, labelOf(notification.job), { prefix: account.subjectPrefix, publicUrl });
  const sender = sendElsewhere === null ? senders : { mail: (_: MailAccount, one: Mail) => sendElsewhere(one) };
  return createMails(to, { ...texts, thread: notification.thread }, account, sender).map((message) => ({
    ...message,
    ...orderOf(notification, message.address),
  }));
}

/** Stands for the account of another server. */
const noAccount: MailAccount = { host: '', port: 0, username: '', password: '', from: '', subjectPrefix: '' };

/** Runs `work`. If a template has an error, throws `SendRefused`, so that the message isn't sent again. */
function refusingMistakes<Value>(work: () => Value): Value {
  try {
    return work();
  } catch (error) {
    throw error instanceof TemplateError ? new SendRefused(error.message) : error;
  }
}

const jsonHeaders: ReadonlyMap<string, string> = new Map([['Content-Type', 'application/json']]);

const failed = (address: string, reason: string): Message => ({ address, send: () => refuse(reason) });

/**
 * Number of emails that are sent concurrently with one account, regardless of the recipients. Microsoft 365 allows
 * three connections per mailbox.
 */
const MAX_CONCURRENT_MAILS = 2;

/** Creates a separate email for each address in a list, so that a rejected address doesn't affect the others. */
export function createMails(
  list: string,
  mail: Omit<Mail, 'to'>,
  account: MailAccount,
  senders: Pick<Senders, 'mail'>,
): readonly Message[] {
  const { addresses, invalid } = readAddresses(list);
  const text = toPlainText(mail.text);
  const queue = JSON.stringify(['mail', account.host, account.port, account.username]);
  return [
    ...addresses.map((to) => ({
      address: `mail to ${to}`,
      queue,
      maxConcurrent: MAX_CONCURRENT_MAILS,
      maxPerAddress: notificationLimits.deliveriesPerAddress,
      timeoutMs: notificationLimits.mailMs,
      send: () => senders.mail(account, { ...mail, text, to }),
    })),
    ...invalid.map((text) => ({ address: `mail to ${text}`, send: () => refuse('not a valid email address') })),
  ];
}

/** Creates a chat message. Only one message is sent to a chat at a time, so that they arrive in order. */
export function createChatMessage(
  address: string,
  team: SlackTeam,
  channel: string,
  text: ChatText,
  senders: Senders,
): Message {
  return {
    address,
    queue: JSON.stringify(['slack', team.webhookUrl, team.botName, channel]),
    maxConcurrent: 1,
    send: () => senders.slack(team, { channel, text: slackText(text) }),
  };
}

/** Returns the Slack team with this name, or the first one if the name is empty. */
export function findSlackTeam(teams: Readonly<Record<string, SlackTeam>>, name: string): SlackTeam | undefined {
  if (name === '') return Object.values(teams)[0];
  return Object.hasOwn(teams, name) ? teams[name] : undefined;
}

export const unknownTeam = (team: string): string =>
  `the Slack team ${JSON.stringify(team)} is not configured: add its webhook to carillon-processor-slack.yml`;
