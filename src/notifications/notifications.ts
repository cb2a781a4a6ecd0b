import { type JobName, jobName, type NodeName, stamp, type WallMs, wallNs } from '../common/units.ts';
import { toPlainText } from '../encoding/plain-text.ts';
import { isLoopback } from '../platform/loopback.ts';
import type { ReportedEvent } from '../state/notifications/notify-policy.ts';
import { isMailbox, type Recipient, readAddresses } from '../state/notifications/recipients.ts';
import type { NamedWebhook } from '../state/notifications/records.ts';
import { explainSkip } from '../state/runs/explanations/skip-reasons.ts';
import { describeNoteReason } from '../state/runs/note-reasons.ts';
import type { RunNote } from '../state/runs/records.ts';
import { resultOfNote } from '../state/runs/run-results.ts';
import { describeTrigger } from '../state/runs/runs.ts';
import { formatDuration, type LocalTimes } from '../state/schedules/local-time.ts';
import { failureReasonOf } from './failure-reason.ts';
import { GoTime } from './go-time.ts';
import type { HttpMessage } from './http.ts';
import { notificationLimits } from './limits.ts';
import type { Mail } from './mail.ts';
import {
  type ChatText,
  chatText,
  escapeSlack,
  headlineOf,
  type JobLabel,
  linkOf,
  mailTexts,
  shownJobs,
  shownOutput,
} from './message-texts.ts';
import { fillWebhook, messageText, outputEnd } from './named-webhooks.ts';
import type { Notification, NotifiedExecution } from './notification.ts';
import { type Message, refuse, SendRefused } from './outbox.ts';
import { type CauseIdentity, causeOfFailure, causeOfMissedRun } from './problem-causes.ts';
import { originOf, type Senders } from './senders.ts';
import type { MailAccount, NotificationSettings, SlackTeam } from './settings.ts';
import { type TemplateData, TemplateError } from './template.ts';

/** Converts a time for templates. As in Dkron, an unfinished execution has Go's zero time, which is in year 1. */
const timeOf = (ns: bigint): GoTime => new GoTime(ns === 0n ? -62_135_596_800_000_000_000n : ns);

/**
 * Returns the variables for notification templates, such as `.Report` and `.JobName`. They are formatted like in Dkron.
 */
export function templateData(run: NotifiedExecution, reportingNode: NodeName): TemplateData {
  const [startTime, finishedAt] = [timeOf(run.startedAtNs), timeOf(run.finishedAtNs)];
  const success = run.outcome === 'success';
  const members = run.executions.map(
    (each) =>
      `\t[Node]: ${each.node} [Start]: ${timeOf(each.startedAtNs)} [End]: ${timeOf(each.finishedAtNs)} ` +
      `[Success]: ${each.outcome === 'success'}\n`,
  );
  const report =
    `Executed: ${run.job}\nReporting node: ${reportingNode}\nStart time: ${startTime}\nEnd time: ${finishedAt}\n` +
    `Success: ${success}\nNode: ${run.node}\nOutput: ${run.output}\nExecution group: ${run.runStamp}\n${members.join('')}`;
  return {
    Report: report,
    JobName: run.job,
    ReportingNode: reportingNode,
    StartTime: startTime,
    FinishedAt: finishedAt,
    Success: String(success),
    NodeName: run.node,
    Output: run.output,
  };
}

const withReason = (what: string, reason: string): string => (reason === '' ? what : `${what}: ${reason}`);

/** Says what started a run, such as `(by ann) `. Empty if it was the schedule. */
function triggerOf({ cause, startedBy, scheduledAtMs }: NotifiedExecution, times: LocalTimes): string {
  if (cause === undefined || scheduledAtMs === undefined) return '';
  const trigger = describeTrigger({ cause, startedBy, dueMs: scheduledAtMs }, (atMs) => times.at(atMs));
  return trigger === '' ? '' : `(${trigger}) `;
}

/** Says what started a run, and when it ended or, if it hasn't ended, when it started. */
const atTimeOf =
  (run: NotifiedExecution) =>
  (times: LocalTimes): string => {
    const { startedAtNs, finishedAtNs } = run;
    const atMs = Number((finishedAtNs === 0n ? startedAtNs : finishedAtNs) / 1_000_000n);
    return `${triggerOf(run, times)}at ${times.at(atMs)}`;
  };

export function failureNotification(run: NotifiedExecution): Notification {
  // If the run has only failed because it didn't start on all nodes, it has no failed execution.
  const isIncomplete = run.outcome === 'success';
  const { error, lastLine } = isIncomplete ? { error: '', lastLine: '' } : failureReasonOf(run);
  const isLost = run.outcome === 'lost';
  const reason = isLost
    ? error.replace(/^execution lost: /, '')
    : error === '' || lastLine === ''
      ? error + lastLine
      : `${error} (${lastLine})`;
  const what = isIncomplete ? 'did not succeed on all nodes' : `${isLost ? 'was lost' : 'failed'} on ${run.node}`;
  const { job, node } = run;
  return {
    event: 'failure',
    job,
    ...(reason === '' ? {} : { cause: causeOfFailure({ job, isLost, node, error, lastLine, values: undefined }) }),
    summary: withReason(what, reason),
    headline: (tell) => withReason(`${what}${tell(atTimeOf(run))}`, reason),
    output: run.output,
    run,
  };
}

/** Adds to the notification of a failed run that it has paused the schedule of the job, and how to resume it. */
export function withPause(notification: Notification, failures: number): Notification {
  const text = `; its schedule is paused after ${failures} failures in a row, to resume it: carillon resume ${notification.job}`;
  return {
    ...notification,
    summary: notification.summary + text,
    headline: (tell) => notification.headline(tell) + text,
  };
}

/** Reports a run that a user has stopped, or that a newer run has replaced. */
export function stoppedNotification(run: NotifiedExecution): Notification {
  const what = `was stopped${run.stoppedBy === undefined ? '' : ` by ${run.stoppedBy}`} on ${run.node}`;
  const reason = run.stop === 'replaced' ? 'a newer run has replaced it' : '';
  return {
    event: 'stopped',
    job: run.job,
    summary: withReason(what, reason),
    headline: (tell) => withReason(`${what}${tell(atTimeOf(run))}`, reason),
    output: run.output,
    run,
  };
}

/** Whether a user has stopped the execution, or a newer run has replaced it. It then neither succeeded nor failed. */
export const wasStopped = ({ stop = null }: Pick<NotifiedExecution, 'stop'>): boolean => stop !== null;

const summaries = {
  start: 'started',
  success: 'succeeded',
  recovery: 'succeeded again',
  output: 'wrote output',
} as const;

export function runNotification(event: keyof typeof summaries, run: NotifiedExecution): Notification {
  const { job, node, output, outcome } = run;
  if (run.isCorrected === true) {
    const summary = `was reported as lost, but has succeeded on ${node}`;
    return { event, job, summary, headline: () => summary, output, run };
  }
  // People who read the output also want to know whether the run has succeeded.
  const result = event === 'output' ? summaries.success : summaries[event];
  return {
    event,
    job,
    summary: `${summaries[event]} on ${node}`,
    headline:
      event === 'output' && (outcome !== 'success' || wasStopped(run))
        ? (wasStopped(run) ? stoppedNotification : failureNotification)(run).headline
        : (tell) => `${result} on ${node}${tell(atTimeOf(run))}`,
    output,
    run,
  };
}

/** A notification that contains no output. */
const notice = (
  event: ReportedEvent,
  about: NotifiedExecution | JobName,
  summary: string,
  headline: Notification['headline'] = () => summary,
): Notification => {
  const run = typeof about === 'string' ? null : about;
  return { event, job: typeof about === 'string' ? about : about.job, summary, headline, output: '', run };
};

/** Returns a headline such as `has not succeeded since 02:00, for 26h`. Without the time, there is no comma. */
const sinceHeadline =
  (what: string, sinceMs: number, duration: string, run: NotifiedExecution | null = null): Notification['headline'] =>
  (tell) => {
    const since = tell((times) => `${run === null ? '' : triggerOf(run, times)}since ${times.at(sinceMs)}`);
    return `${what}${since}${since === '' ? '' : ','} ${duration}`;
  };

export function slowNotification(run: NotifiedExecution, after: string): Notification {
  const [what, duration] = [`has been running on ${run.node}`, `for more than ${after}`];
  const startMs = Number(run.startedAtNs / 1_000_000n);
  return notice('slow', run, `${what} ${duration}`, sinceHeadline(what, startMs, duration, run));
}

/** Reports a run that has used more than `limit`. `used` describes the amount, such as `2,480 MB of memory`. */
export const usageNotification = (
  event: 'memory' | 'cpu',
  run: NotifiedExecution,
  used: string,
  limit: string,
): Notification => notice(event, run, `used ${used} on ${run.node}, more than ${limit}`);

/** Reports a successful run that took less time than `least`. */
export const fastNotification = (run: NotifiedExecution, took: string, least: string): Notification =>
  notice('fast', run, `succeeded on ${run.node} after only ${took}, less than ${least}`);

/** `reason` says why the job has not succeeded. Empty if that isn't known. */
export function overdueNotification(job: JobName, sinceMs: number, after: string, reason: string): Notification {
  const [what, duration] = ['has not succeeded', withReason(`for ${after}`, reason)];
  return notice('overdue', job, `${what} ${duration}`, sinceHeadline(what, sinceMs, duration));
}

export const deadlineNotification = (job: JobName, doneBy: string, reason: string): Notification =>
  notice('deadline', job, withReason(`was not done by ${doneBy}`, reason));

export function missedNotification(
  { job, kind, count, reason, fromMs, toMs }: RunNote,
  cause: CauseIdentity = causeOfMissedRun(reason),
): Notification {
  const isOne = count === 1;
  const result = resultOfNote({ kind, reason });
  const what = isOne ? 'did not run' : `${result} ${count} runs`;
  const dueAt = (times: LocalTimes): string =>
    fromMs === toMs ? `at ${times.at(fromMs)}` : `from ${times.at(fromMs)} to ${times.at(toMs)}`;
  const summary = `${result} ${isOne ? 'a run' : `${count} runs`}: ${describeNoteReason(reason)}`;
  const headline: Notification['headline'] = (tell) => withReason(`${what}${tell(dueAt)}`, explainSkip(reason).text);
  return { ...notice('missed', job, summary, headline), cause };
}

export const lateNotification = (
  job: JobName,
  node: NodeName,
  { dueAtMs, startedAtMs }: { readonly dueAtMs: WallMs; readonly startedAtMs: WallMs },
  cause: CauseIdentity,
): Notification => {
  const summary = `started ${formatDuration(startedAtMs - dueAtMs)} late on ${node}`;
  const reason = cause.title === '' ? '' : `: ${cause.title}`;
  const headline: Notification['headline'] = (tell) =>
    `${summary}${tell((times) => `at ${times.at(startedAtMs)}`)}${reason}`;
  return { ...notice('late', job, `${summary}${reason}`, headline), cause };
};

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

/** Returns the request body for webhooks without a template. */
export function notificationJson(
  notification: Pick<Notification, 'job' | 'summary' | 'run'> & { readonly event: string },
  reportingNode: NodeName,
): string {
  const { event, job, summary, run } = notification;
  const about =
    run === null
      ? {}
      : {
          execution: run.id,
          group: String(run.runStamp),
          node: run.node,
          attempt: run.attempt,
          success: run.outcome === 'success',
          outcome: run.outcome,
          started_at: isoTime(run.startedAtNs),
          finished_at: run.finishedAtNs === 0n ? null : isoTime(run.finishedAtNs),
          output: run.output,
        };
  return JSON.stringify({ event, job, text: `${job} ${summary}`, reporting_node: reportingNode, ...about });
}

const isoTime = (ns: bigint): string => new Date(Number(ns / 1_000_000n)).toISOString();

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
  const linkText = areLinksRejected ? `\n\n${link}` : '';
  const hasLinks = publicUrl !== '' && !areLinksRejected;
  return {
    ...ofRun,
    JobName: job,
    ReportingNode: nodeName,
    Event: event,
    IsProblem: isProblem,
    Title: isRunSummary ? text : `${words[event]}: ${about}`,
    Text: text,
    Message: `${messageText(text, list === undefined ? output : shownJobs(list, CHATTED_JOBS))}${linkText}`,
    Headline: headlineOf(notification, labelOf(job)).replaceAll('```', "'''"),
    OutputEnd: `${outputEnd(shownOutput(notification, CHATTED_JOBS))}${linkText}`.trim(),
    Link: hasLinks ? link : '',
    AcknowledgeLink:
      hasLinks && isProblem && !isRunSummary ? `${publicUrl}ui/problems?acknowledge=${encodeURIComponent(job)}` : '',
  };
}

/** Maximum number of characters of a list of jobs. All chat services accept messages of this size. */
const CHATTED_JOBS = 1_400;

type WebhookContext = Pick<DeliveryContext, 'nodeName' | 'labelOf' | 'webhooks'>;

function createWebhookRequest(
  webhook: Omit<NamedWebhook, 'name'>,
  notification: Notification,
  context: WebhookContext,
  areLinksRejected = false,
): HttpMessage {
  const data = alertData(notification, context, areLinksRejected);
  const request = fillWebhook(webhook, data, context.webhooks.secretOf);
  return webhook.body === '' ? { ...request, body: notificationJson(notification, context.nodeName) } : request;
}

/** Fills in the templates for a sample failure and a sample recovery. Returns an error message if that fails. */
export function findWebhookProblem(webhook: Omit<NamedWebhook, 'name'>, nodeName: NodeName): string | null {
  const times = { startedAtNs: wallNs(0n), finishedAtNs: wallNs(0n) };
  const run: NotifiedExecution = {
    id: '1-n',
    job: jobName('a'),
    runStamp: stamp(1n),
    node: nodeName,
    attempt: 1,
    output: '"',
    ...times,
    outcome: 'success',
    executions: [],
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
        if (error instanceof SyntaxError) return `the body is not valid JSON: ${error.message}`;
        throw error;
      }
    }
  }
  return null;
}

const inOrder: readonly ReportedEvent[] = ['start', 'success', 'failure', 'recovery', 'stopped'];

/**
 * Returns the `sequence` for a notification. If a failure has to be retried, the recovery must wait for it. Otherwise, an
 * on-call service would get the failure last, and show a problem that no longer exists. The order of other events
 * doesn't matter.
 */
const orderOf = ({ event, job, orderedWith }: Notification, address: string): Pick<Message, 'sequence'> =>
  orderedWith !== undefined || inOrder.includes(event)
    ? { sequence: JSON.stringify([address, orderedWith ?? job]) }
    : {};

/**
 * Returns the name of the queue for a webhook. Each URL has its own, because one server often handles the webhooks of
 * many systems, and only some of them may work.
 */
export const queueOfWebhook = (url: string): string => JSON.stringify(['webhook', url]);

/** Creates the messages for one recipient in a job's `notify.to`. */
export function createMessages(
  recipient: Recipient,
  notification: Notification,
  settings: NotificationSettings,
  context: DeliveryContext,
): readonly Message[] {
  const { nodeName, senders, webhooks, labelOf } = context;
  switch (recipient.type) {
    case 'namedWebhook': {
      const { name } = recipient;
      const send = async (): Promise<void> => {
        const webhook = webhooks.find(name);
        if (webhook === undefined)
          throw new SendRefused(
            `the webhook ${name} does not exist: add it in Settings, or with PUT /v1/webhooks/${name}`,
          );
        const trySend = (areLinksRejected: boolean): Promise<void> =>
          senders.http(refusingMistakes(() => createWebhookRequest(webhook, notification, context, areLinksRejected)));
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
      const body = notificationJson(notification, nodeName);
      const send = (): Promise<void> => senders.http({ method: 'POST', url, headers: jsonHeaders, body });
      return [{ address, queue: queueOfWebhook(url), ...orderOf(notification, address), send }];
    }
    case 'ping': {
      const { url } = recipient;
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
  return createMails(to, texts, account, sender).map((message) => ({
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
  { line, output, link }: ChatText,
  senders: Senders,
): Message {
  const shown = escapeSlack(toPlainText(output).trim().replaceAll('```', "'''"));
  const text = shown === '' ? line : `${line}\n\`\`\`${shown}\`\`\``;
  const linked = link === '' ? text : `${text}\n<${link}|Open in Carillon>`;
  return {
    address,
    queue: JSON.stringify(['slack', team.webhookUrl, team.botName, channel]),
    maxConcurrent: 1,
    send: () => senders.slack(team, { channel, text: linked }),
  };
}

/** Returns the Slack team with this name, or the first one if the name is empty. */
export function findSlackTeam(teams: Readonly<Record<string, SlackTeam>>, name: string): SlackTeam | undefined {
  if (name === '') return Object.values(teams)[0];
  return Object.hasOwn(teams, name) ? teams[name] : undefined;
}

export const unknownTeam = (team: string): string =>
  `the Slack team ${JSON.stringify(team)} is not configured: add its webhook to carillon-processor-slack.yml`;
