import { assertNever } from '../../../src/common/assert.ts';
import {
  executionId,
  type JobName,
  jobName,
  type NodeName,
  type Stamp,
  stamp,
  type WallMs,
  wallMsOf,
  wallMsOfInstant,
  wallNs,
} from '../../../src/common/units.ts';
import { parseGoDuration } from '../../../src/encoding/go-text.ts';
import { ownOutputOf } from '../../../src/notifications/failure-reason.ts';
import { notificationLimits } from '../../../src/notifications/limits.ts';
import { type JobLabel, mailTexts } from '../../../src/notifications/message-texts.ts';
import { isForPeople } from '../../../src/notifications/named-webhooks.ts';
import type { Notification, NotifiedExecution } from '../../../src/notifications/notification.ts';
import {
  createMails,
  createMessages,
  failureNotification,
  fastNotification,
  lateNotification,
  missedNotification,
  notificationJson,
  queueOfWebhook,
  runNotification,
  stoppedNotification,
  templateData,
  usageNotification,
  type WebhookSource,
  wasStopped,
  withPause,
} from '../../../src/notifications/notifications.ts';
import { type Delivery, type Message, refuse } from '../../../src/notifications/outbox.ts';
import { causeOfDelay, causeOfMissedRun, noServer } from '../../../src/notifications/problem-causes.ts';
import { type RunSummaryMessage, summaryNotification } from '../../../src/notifications/run-summary.ts';
import { originOf, type Senders } from '../../../src/notifications/senders.ts';
import type { NotificationSettings, Webhook } from '../../../src/notifications/settings.ts';
import { compileTemplate, TemplateError } from '../../../src/notifications/template.ts';
import { parseMemoryLimit } from '../../../src/state/jobs/definition/shell-config.ts';
import { isPausedByFailures, type JobRecord } from '../../../src/state/jobs/records.ts';
import { type Change, type DroppedEnd, isFailedStatus, isLateStart } from '../../../src/state/machine/changes.ts';
import { startNs } from '../../../src/state/machine/reads.ts';
import { maxNodesOf, neededTags } from '../../../src/state/nodes/targets.ts';
import {
  alarmEvents,
  hasNotificationFor,
  type NotifiedEvent,
  type NotifyPolicy,
  type ReportedEvent,
} from '../../../src/state/notifications/notify-policy.ts';
import {
  isMailbox,
  type Recipient,
  readAddresses,
  readRecipient,
} from '../../../src/state/notifications/recipients.ts';
import type { NotifiedMark } from '../../../src/state/notifications/records.ts';
import type { LateStartCause } from '../../../src/state/runs/history/outcome-ranges.ts';
import { isPausedReason, isRunStoppedReason } from '../../../src/state/runs/note-reasons.ts';
import type { ExecutionRecord, RunNote } from '../../../src/state/runs/records.ts';
import {
  hasSucceeded,
  isFailedResult,
  isStoppedResult,
  lastAttempts,
  type RunResult,
  resultOfNote,
} from '../../../src/state/runs/run-results.ts';
import { groupRuns, isTrialRun } from '../../../src/state/runs/runs.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { formatDuration } from '../../../src/state/schedules/local-time.ts';
import type { UntaggedRule } from '../../../src/state/settings/records.ts';
import type { OtherServers } from '../other-servers.ts';
import type { NotificationChannel } from '../protocol.ts';
import type { FindAcknowledgement } from './acknowledgements.ts';
import { CombinedMessages } from './combined-messages.ts';
import { type GeneralChannel, generalChannels, type HandedMessage } from './handed-messages.ts';
import type { UnreportedNews } from './handover.ts';

interface DeliveryContext {
  readonly nodeName: NodeName;
  readonly senders: Senders;
  readonly reads: Pick<NotifierReads, 'job' | 'untagged'>;
  readonly webhooks: Pick<WebhookSource, 'publicUrl'>;
  readonly labelOf: (job: JobName) => JobLabel;
}

/** Notifications about all jobs, as in Dkron. They are sent when an execution starts, and after its last attempt. */
const dkronDeliveries = {
  begun(
    run: NotifiedExecution,
    { cronitorEndpoint, preWebhook }: NotificationSettings,
    context: DeliveryContext,
  ): readonly Delivery[] {
    const toCronitor = run.isTrial === true ? [] : cronitorDelivery(run, cronitorEndpoint, 'run', context);
    return [...toCronitor, ...webhookDelivery(run, preWebhook, context)];
  },

  ended(
    run: NotifiedExecution,
    ownerEmail: string,
    settings: NotificationSettings,
    context: DeliveryContext,
  ): readonly Delivery[] {
    const state = run.outcome === 'success' ? 'complete' : 'fail';
    const isNews = concernsJob(run);
    return [
      isNews ? cronitorDelivery(run, settings.cronitorEndpoint, state, context) : [],
      isNews && ownerEmail !== '' ? mailDeliveries(run, ownerEmail, settings.mail, context) : [],
      webhookDelivery(run, settings.webhook, context),
    ].flat();
  },
};

/**
 * Whether the end of an execution shows if the job works. Otherwise, it was stopped or replaced, or it had a different
 * command. Only `webhook-endpoint` is then notified, because its receiver may need the end of each execution.
 */
const concernsJob = (run: NotifiedExecution): boolean => !wasStopped(run) && run.isTrial !== true;

/** Fills in a template. If the template has an error, returns an error message as the text, like Dkron. */
function fill(template: string, run: NotifiedExecution, nodeName: NodeName): string {
  try {
    return compileTemplate(template)(templateData(run, nodeName));
  } catch (error) {
    if (error instanceof TemplateError) return `Failed to execute template:${error.message}`;
    throw error;
  }
}

const sizeOf = (text: string): number => 1_000 + text.length;

/**
 * Returns the `sequence` for messages about a job. They are delivered in order, so the end of an execution is never
 * reported before its start, and a failure never after a later success.
 *
 * If the job runs on several nodes, each node has a separate sequence. Otherwise, the messages of hundreds of nodes
 * would wait for each other. The same applies to ephemeral jobs, because their tags are no longer stored when their
 * success is reported.
 */
function sequenceOf(to: string, { job: name, node }: NotifiedExecution, { reads }: DeliveryContext): string {
  const job = reads.job(name);
  const hasOneNode = job?.ephemeral === false && maxNodesOf(neededTags(job), reads.untagged()) === 1;
  return JSON.stringify(hasOneNode ? [to, name] : [to, name, node]);
}

/** Returns the subject that Dkron uses. People who have configured a template may have filters for it. */
const dkronTexts = (
  run: NotifiedExecution,
  prefix: string,
  text: string,
): { readonly subject: string; readonly text: string } => ({
  subject: `${prefix}${run.outcome === 'success' ? 'Success' : 'Failed'} ${run.job} execution report`,
  text,
});

function mailDeliveries(
  run: NotifiedExecution,
  ownerEmail: string,
  mail: NotificationSettings['mail'],
  context: DeliveryContext,
): readonly Delivery[] {
  if (mail === null) return [];
  const { nodeName, senders, labelOf, webhooks } = context;
  const { account, payload } = mail;
  const options = { prefix: account.subjectPrefix, publicUrl: webhooks.publicUrl };
  const texts =
    payload === ''
      ? mailTexts(notificationOf(run), labelOf(run.job), options)
      : dkronTexts(run, account.subjectPrefix, fill(payload, run, nodeName));
  const about = { bytes: sizeOf(texts.text), job: run.job };
  return createMails(ownerEmail, texts, account, senders).map((message) => ({
    ...message,
    ...about,
    sequence: sequenceOf(message.address, run, context),
  }));
}

function notificationOf(run: NotifiedExecution): Notification {
  if (run.outcome === 'running') return runNotification('start', run);
  if (wasStopped(run)) return stoppedNotification(run);
  return run.outcome === 'success' ? runNotification('success', run) : failureNotification(run);
}

function webhookDelivery(
  run: NotifiedExecution,
  webhook: Webhook | null,
  context: DeliveryContext,
): readonly Delivery[] {
  if (webhook === null) return [];
  const { nodeName, senders } = context;
  const { endpoint: url, payload, headers: given } = webhook;
  const own: [string, string][] = payload === '' ? [['Content-Type', 'application/json']] : [];
  const headers = new Map([...own, ...Object.entries(given)]);
  const body = payload === '' ? notificationJson(notificationOf(run), nodeName) : fill(payload, run, nodeName);
  const send = (): Promise<void> => senders.http({ method: 'POST', url, headers, body });
  const [queue, sequence] = [queueOfWebhook(url), sequenceOf(url, run, context)];
  return [{ address: `webhook ${originOf(url)}`, queue, bytes: sizeOf(body), job: run.job, sequence, send }];
}

function cronitorDelivery(
  run: NotifiedExecution,
  endpoint: string,
  state: 'run' | 'complete' | 'fail',
  context: DeliveryContext,
): readonly Delivery[] {
  if (endpoint === '') return [];
  const message = `Job ${state === 'run' ? 'run' : 'complete'} by Dkron`;
  const query = new URLSearchParams({ host: run.node, message, series: run.id, state });
  const url = `${endpoint}/${encodeURIComponent(run.job)}?${query}`;
  const send = (): Promise<void> => context.senders.http({ method: 'GET', url, headers: new Map(), body: '' });
  const sequence = sequenceOf(endpoint, run, context);
  return [{ address: `cronitor ${originOf(endpoint)}`, bytes: sizeOf(url), job: run.job, sequence, send }];
}

/** The part of a job that determines who is notified about it. */
type Addressee = Pick<JobRecord, 'ownerEmail' | 'notify'>;

/** The part of the state that the notifier reads. */
interface NotifierReads {
  job(name: JobName): JobRecord | undefined;
  /** Returns the last definition of a deleted job. */
  deletedJob(name: JobName): Addressee | undefined;
  /** The latest executions of a job. */
  latestExecutions(name: JobName): readonly ExecutionRecord[];
  /** All stored executions of a run. */
  executions(job: JobName, runStamp: Stamp): readonly ExecutionRecord[];
  output(execution: ExecutionRecord): Uint8Array;
  /** Returns the rule that determines on which nodes jobs without tags run. */
  untagged(): UntaggedRule;
  /** Returns what the run of a due time had to wait for. Null if that is unknown. */
  waitOf(job: JobName, dueMs: WallMs): LateStartCause | null;
  /** Returns a node that is offline and has the tags that the job needs. Null if there is none. */
  offlineNode(job: JobRecord): NodeName | null;
  /** Whether a run of the job is waiting because its pool is full. */
  awaitsPool(job: JobName): boolean;
  acknowledgements(nowMs: WallMs): FindAcknowledgement;
}

interface NotifierOptions {
  /** The other servers of the cluster. Absent if there are none. */
  readonly others?: Pick<OtherServers, 'has' | 'send' | 'mailElsewhere'>;
  /** Like `senders`, but without the help of other servers. */
  readonly ownSenders?: Senders;
  readonly nodeName: NodeName;
  readonly webhooks: WebhookSource;
  /** Returns how emails and chat messages refer to a job. */
  readonly labelOf: (job: JobName) => JobLabel;
  readonly reads: NotifierReads;
  readonly senders: Senders;
  readonly post: (delivery: Delivery) => void;
  readonly nowMs: () => WallMs;
}

interface LateStart {
  readonly job: JobName;
  readonly node: NodeName;
  readonly dueAtMs: WallMs;
  readonly startedAtMs: WallMs;
}

/** Maximum number of jobs in a `NotifiedMark`. If there are more, the next leader reports all recent news again. */
const MAX_WAITING = 2_000;

type Ended = Extract<Change, { type: 'executionEnded' }>;
type Opened = Extract<Change, { type: 'executionOpened' }>;
type RunEnded = Extract<Change, { type: 'launchEnded' }>;

/**
 * Turns changes of the state into messages. There are messages about all jobs, as in Dkron, and those that a job
 * requests with its `notify` setting.
 */
export class Notifier {
  readonly #options: NotifierOptions;
  /**
   * The latest events that were reported, each with its run. So each event is reported only once per run, even if
   * the job runs on many nodes.
   */
  readonly #reportedRuns = new Set<string>();
  /** The latest attempts that failed or were lost, and whether each was going to be retried. */
  readonly #failedAttempts = new Map<string, boolean>();
  /** For each job that keeps failing, the time at which its failure was last reported. */
  readonly #reportedFailures = new Map<JobName, WallMs>();
  /**
   * Jobs for which `not_run` was reported. It is only reported again if a run has ended after this time. While a machine
   * is off, its jobs would otherwise cause a message for each due time.
   */
  readonly #reportedNotRun = new Map<JobName, number>();
  /**
   * The last finished execution that is no longer stored, because its job was deleted. Its run is reported immediately
   * afterwards.
   */
  #gone: NotifiedExecution | null = null;
  /** The latest ephemeral jobs. They are deleted after a success, and their definitions are not stored. */
  readonly #ephemeral = new Map<JobName, Addressee>();
  readonly #combined: CombinedMessages;
  #isRepeating = false;
  /** Messages to people that have not been delivered or dropped yet. */
  readonly #undelivered = new Set<Notification>();
  /** Whether people have received a message since the last call of `takeMark`. */
  #hasDelivered = false;
  #settings: NotificationSettings;

  constructor(options: NotifierOptions, settings: NotificationSettings) {
    this.#options = options;
    this.#settings = settings;
    this.#combined = new CombinedMessages({
      labelOf: options.labelOf,
      acknowledgements: options.reads.acknowledgements,
      send: (recipient, notification) => {
        this.#undelivered.add(notification);
        this.#post(recipient, notification, () => {
          this.#undelivered.delete(notification);
          this.#hasDelivered = true;
        });
      },
    });
  }

  /**
   * Reports news that the former leader has not reported, because it was killed. Only people are notified, because
   * programs were notified of each event immediately.
   */
  catchUp(news: readonly UnreportedNews[]): void {
    this.#isRepeating = true;
    for (const { run, before, notes, late } of news) {
      for (const note of notes) this.#noted(note);
      if (late !== null)
        this.#reportLate({ ...late, dueAtMs: late.scheduledAtMs, startedAtMs: wallMsOf(late.startedAtNs) });
      const record = run === null ? undefined : decisiveExecution(run.executions, run.result);
      if (run === null || record === undefined) continue;
      const ended = this.#runOf(record, run.executions);
      this.#reportEnd(ended);
      this.#reportResult(ended, run.result, { before });
    }
    this.#isRepeating = false;
  }

  /**
   * Returns which of the news until `atMs` people have received, for the next leader. Null if no message has been delivered
   * since the last call, unless `isMissing` is set.
   */
  takeMark(atMs: WallMs, isMissing: boolean): NotifiedMark | null {
    if (!this.#hasDelivered && !isMissing) return null;
    const undelivered = [...this.#undelivered].flatMap(({ job, list }) => list?.jobs ?? [job]);
    const waiting = [...new Set([...undelivered, ...this.#combined.waitingJobs()])];
    if (waiting.length > MAX_WAITING) return null;
    this.#hasDelivered = false;
    return { untilMs: atMs, waiting };
  }

  /** Sends the combined messages that are due. Must be called every second. */
  check(): void {
    this.#combined.check(this.#options.nowMs());
  }

  /** Whether the end of an outage will be reported, so that this needs to know when runs succeed. */
  get awaitsSuccess(): boolean {
    return this.#combined.hasOutage;
  }

  /** Sends all combined messages now, because this node stops leading, or shuts down. */
  flush(): void {
    this.#combined.flush(this.#options.nowMs());
  }

  useSettings(settings: NotificationSettings): void {
    this.#settings = settings;
  }

  changed(change: Change): void {
    switch (change.type) {
      case 'executionOpened':
        this.#opened(change);
        return;
      case 'executionEnded':
        this.#ended(change);
        return;
      case 'launchEnded':
        this.#runEnded(change);
        return;
      case 'executionDropped':
        if (change.end !== undefined) this.#endedAfterDeletion(change.end);
        return;
      case 'launchNoted':
        this.#noted(change.note);
        return;
      case 'jobDeleted':
        this.#reportedFailures.delete(change.name);
        this.#reportedNotRun.delete(change.name);
        this.#combined.forget(change.name);
        return;
      case 'jobRenamed':
        rename(this.#reportedFailures, change);
        rename(this.#reportedNotRun, change);
        this.#combined.forget(change.name);
        return;
      case 'jobSet':
      case 'workOpened':
      case 'executionStopping':
      case 'launchBegan':
      case 'parentEnded':
      case 'poolFreed':
      case 'untaggedSet':
      case 'timezoneSet':
      case 'rolledBack':
      case 'cordonSet':
      case 'pauseChanged':
      case 'bulkChangeBegan':
      case 'audited':
        return;
      default:
        assertNever(change);
    }
  }

  /** Reads an execution with its output. Returns null if it is no longer stored. */
  run(job: JobName, runStamp: Stamp, id: string): NotifiedExecution | null {
    const executions = this.#options.reads.executions(job, runStamp);
    const record = executions.find((each) => idOf(each) === id);
    return record === undefined ? null : this.#runOf(record, executions);
  }

  #runOf(record: ExecutionRecord, executions: readonly ExecutionRecord[]): NotifiedExecution {
    const output = Buffer.from(this.#options.reads.output(record)).toString();
    return { ...record, id: idOf(record), executions, output, isTrial: isTrialRun(record) };
  }

  /** Sends a notification to the recipients that the job's `notify` selects for this event. */
  notify(notification: Notification): void {
    const { event, job: name } = notification;
    const job = this.#job(name);
    const { on, to } = job?.notify ?? noPolicy;
    // `missed` includes `not_run`. If a job's `notify` contains both, only one message is sent.
    const isIncluded = event === 'not_run' && on.includes('missed');
    const isWanted = isAlarm(event) || (on.includes(event) && !isIncluded);
    const ownerEmail = job?.ownerEmail ?? '';
    const owners: readonly Recipient[] = isWanted && ownerEmail !== '' ? [{ type: 'mail', to: ownerEmail }] : [];
    const named = to.flatMap((text) => {
      const read = readRecipient(text);
      return read.ok && (read.event === null ? isWanted : read.event === event) ? [read.recipient] : [];
    });
    const isAwaited = on.includes('recovery');
    for (const recipient of to.length === 0 ? owners : named) this.#postTo(recipient, notification, isAwaited);
  }

  /** Sends a test message. Calls `done` once, with null if it was delivered and otherwise with the reason. */
  test(to: string, done: (failure: string | null) => void): void {
    const nowNs = wallNs(BigInt(this.#options.nowMs()) * 1_000_000n);
    const node = this.#options.nodeName;
    const ended = { startedAtNs: nowNs, finishedAtNs: nowNs, outcome: 'success', node } as const;
    const [job, runStamp] = [jobName('test'), stamp(nowNs)];
    const summary = 'is a test of notifications. No action is required';
    const output = `This ${summary}\n`;
    const run: NotifiedExecution = {
      ...ended,
      id: `${nowNs}-${node}`,
      job,
      runStamp,
      attempt: 1,
      output,
      executions: [ended],
    };
    const { webhook, preWebhook, cronitorEndpoint } = this.#settings;
    const read = readRecipient(to);
    const messages: readonly Message[] =
      to === 'webhook'
        ? webhookDelivery(run, webhook, this.#options)
        : to === 'pre_webhook'
          ? webhookDelivery(run, preWebhook, this.#options)
          : to === 'cronitor'
            ? cronitorDelivery(run, cronitorEndpoint, 'complete', this.#options)
            : read.ok
              ? createMessages(
                  read.recipient,
                  // On-call services only show problems, so the test message is sent as a failure.
                  {
                    ...runNotification('success', run),
                    summary,
                    headline: () => summary,
                    event: isNamed(read.recipient) ? 'failure' : 'success',
                  },
                  this.#settings,
                  { ...this.#options, labelOf: () => ({ title: 'This', times: null }) },
                )
              : [];
    const [message] = messages;
    if (message === undefined) done(read.ok ? 'it contains no recipient' : read.problem);
    else {
      // The user is waiting for the result. With a separate queue, the test message doesn't have to wait for other
      // messages.
      const queue = `test ${to}`;
      this.#options.post({ ...message, queue, bytes: sizeOf(''), job, tries: 1, postponedMs: 0, settled: done });
    }
  }

  #opened(change: Opened): void {
    const { job, id, runStamp, node, scheduledAtMs, assignedAtNs, attempt } = change.start;
    const [stored] = change.start.cause === 'manual' ? this.#options.reads.executions(job, runStamp) : [];
    if (change.isMoved !== true) {
      const startedAtNs = startNs({ startedAtNs: assignedAtNs, scheduledAtMs, outcome: 'running' });
      const begun = { startedAtNs, finishedAtNs: wallNs(0n), outcome: 'running', node } as const;
      const { cause } = change.start;
      const isTrial = stored !== undefined && isTrialRun(stored);
      const startedBy = stored?.startedBy;
      const start = { cause, scheduledAtMs, isTrial, ...(startedBy === undefined ? {} : { startedBy }) };
      const run: NotifiedExecution = {
        id,
        job,
        runStamp,
        attempt,
        output: '',
        ...start,
        ...begun,
        executions: [begun],
      };
      if (!this.#isRepeating) this.#postAll(dkronDeliveries.begun(run, this.#settings, this.#options));
      this.#handOver(run, '', isTrial ? ['pre-webhook-endpoint'] : ['pre-webhook-endpoint', 'cronitor-endpoint']);
      const isReported = change.isReported === true && attempt === 1 && this.#isFirst('start', runStamp);
      if (isReported && !isTrial) this.notify(runNotification('start', run));
    }
    if (isLateStart(change) && this.#isFirstStart(change) && this.#isFirst('late', runStamp))
      this.#reportLate({ job, node, dueAtMs: scheduledAtMs, startedAtMs: wallMsOf(assignedAtNs) });
  }

  #reportLate({ job, node, ...times }: LateStart): void {
    const { reads } = this.#options;
    const pool = reads.job(job)?.pool ?? '';
    const cause = causeOfDelay(reads.waitOf(job, times.dueAtMs), pool, node);
    this.notify(lateNotification(job, node, times, cause));
  }

  /** Whether the job has not started on another node before. During a rollout, the other nodes always start later. */
  #isFirstStart({ start }: Opened): boolean {
    const [first = start] = this.#options.reads.executions(start.job, start.runStamp);
    return first.stamp === start.stamp;
  }

  #ended(change: Ended): void {
    if (change.outcome !== 'success') {
      this.#failedAttempts.set(change.id, change.isRetried);
      forgetOldest(this.#failedAttempts);
    }
    if (change.ephemeral !== null) {
      this.#ephemeral.set(change.job, change.ephemeral);
      forgetOldest(this.#ephemeral);
    }
    const stored = this.run(change.job, change.runStamp, change.id);
    const run = stored ?? goneRun(change);
    if (stored === null) this.#gone = run;
    this.#checkUsage(run);
    if (!change.isRetried) this.#reportEnd(run);
  }

  #endedAfterDeletion({ execution, output, result }: DroppedEnd): void {
    const run: NotifiedExecution = {
      ...execution,
      id: idOf(execution),
      executions: [execution],
      output: Buffer.from(output).toString(),
      isTrial: isTrialRun(execution),
    };
    if (run.outcome !== 'success' || this.#gone?.runStamp !== run.runStamp) this.#gone = run;
    this.#checkUsage(run);
    this.#reportEnd(run);
    if (result !== null) this.#reportResult(isFailedResult(result) ? this.#gone : run, result);
  }

  /** Reports the result of a last attempt. */
  #reportEnd(run: NotifiedExecution): void {
    const job = this.#job(run.job);
    const notify = job?.notify ?? null;
    const ownerEmail = notify === null ? (job?.ownerEmail ?? '') : '';
    // A configured template describes a single run, so these emails can't be combined.
    const isCombined = this.#settings.mail?.payload === '';
    if (!this.#isRepeating)
      this.#postAll(dkronDeliveries.ended(run, isCombined ? '' : ownerEmail, this.#settings, this.#options));
    if (isCombined && ownerEmail !== '' && concernsJob(run)) {
      this.#postTo({ type: 'mail', to: ownerEmail }, notificationOf(run), true);
    }
    if (run.outcome === 'success' && concernsJob(run)) {
      this.#combined.endOutage(runNotification('recovery', run), this.#options.nowMs());
    }
    const owner = ownerEmail === '' ? [] : (['mail-host'] as const);
    this.#handOver(run, ownerEmail, [
      'webhook-endpoint',
      ...(concernsJob(run) ? (['cronitor-endpoint', ...owner] as const) : []),
    ]);
    if (
      !this.#isRepeating &&
      hasNotificationFor(notify, 'output') &&
      run.isTrial !== true &&
      ownOutputOf(run).trim() !== ''
    ) {
      this.notify(runNotification('output', run));
    }
  }

  /** Lets other servers send notifications about all jobs if only they have the settings for them. */
  #handOver(run: NotifiedExecution, ownerEmail: string, channels: readonly GeneralChannel[]): void {
    const { others } = this.#options;
    for (const channel of channels) {
      if (this.#isRepeating || others === undefined || hasChannel(this.#settings, channel) || !others.has(channel))
        continue;
      const address = `${channel} of another server`;
      const send = (): Promise<void> => others.send({ type: 'run', channel, ownerEmail, run });
      const about = { bytes: sizeOf(run.output), job: run.job, timeoutMs: notificationLimits.mailMs };
      this.#options.post({ address, ...about, sequence: sequenceOf(address, run, this.#options), send });
    }
  }

  /** Makes one attempt to send a message for another server. Calls `done` with null if it was delivered. */
  sendForServer(message: HandedMessage, done: (failure: string | null) => void): void {
    const deliveries = this.#deliveriesFor(message);
    if (deliveries.length === 0) done('this server has no settings for the message');
    else
      this.#postTogether(
        deliveries.map((delivery) => ({ ...delivery, tries: 1, postponedMs: 0 })),
        done,
      );
  }

  /**
   * Sends a summary of runs. Calls `done` when all recipients have received it or can't be reached, with the first error
   * or null. `isOnce`: whether there is only one attempt for each recipient, because a user is waiting.
   */
  sendSummary(
    { to, message }: { readonly to: readonly string[]; readonly message: RunSummaryMessage },
    isOnce: boolean,
    done: (failure: string | null) => void,
  ): void {
    const notification = summaryNotification(message);
    const context = { ...this.#options, labelOf: () => ({ title: '', times: null }) };
    const messages = to.flatMap((text) => {
      const read = readRecipient(text);
      return read.ok ? createMessages(read.recipient, notification, this.#settings, context) : [];
    });
    this.#postTogether(
      messages.map((one) => ({
        ...one,
        bytes: sizeOf(message.lines.map(({ text }) => text).join()),
        job: notification.job,
        ...(isOnce ? { queue: `summary ${one.address}`, tries: 1, postponedMs: 0 } : {}),
      })),
      done,
    );
  }

  /** Sends the messages. Calls `done` when all of them were delivered or dropped, with the first error or null. */
  #postTogether(deliveries: readonly Delivery[], done: (failure: string | null) => void): void {
    let left = deliveries.length;
    let failure: string | null = null;
    if (left === 0) done(null);
    const settled = (problem: string | null): void => {
      failure ??= problem;
      left -= 1;
      if (left === 0) done(failure);
    };
    for (const delivery of deliveries) this.#options.post({ ...delivery, settled });
  }

  #deliveriesFor(message: HandedMessage): readonly Delivery[] {
    const { senders, ownSenders = senders } = this.#options;
    const context = { ...this.#options, senders: ownSenders };
    const { mail } = this.#settings;
    switch (message.type) {
      case 'mail': {
        const about = { bytes: sizeOf(message.text), job: 'of another server' };
        const mails = mail === null ? [] : createMails(message.to, message, mail.account, context.senders);
        return mails.map((one) => ({ ...one, ...about }));
      }
      case 'http': {
        const { url, body } = message;
        const request = { ...message, headers: new Map(Object.entries(message.headers)) };
        const about = { bytes: sizeOf(body), job: 'of another server' };
        return [{ ...about, address: `webhook ${originOf(url)}`, send: () => context.senders.http(request) }];
      }
      case 'run': {
        const { channel, ownerEmail, run } = message;
        const settings = { ...noChannels, [generalChannels[channel]]: this.#settings[generalChannels[channel]] };
        return run.outcome === 'running'
          ? dkronDeliveries.begun(run, settings, context)
          : dkronDeliveries.ended(run, ownerEmail, settings, context);
      }
      default:
        return assertNever(message);
    }
  }

  /**
   * Reports if the execution has used more memory or processor time than the job allows, or has succeeded unusually
   * early.
   */
  #checkUsage(run: NotifiedExecution): void {
    if (run.isTrial === true) return;
    const { memoryOver = null, cpuOver = null, fasterThan = null } = this.#job(run.job)?.notify ?? noPolicy;
    const tookMs = Number((run.finishedAtNs - run.startedAtNs) / 1_000_000n);
    if (fasterThan !== null && run.outcome === 'success' && tookMs < (millisecondsOf(fasterThan) ?? 0))
      this.notify(fastNotification(run, formatDuration(tookMs), fasterThan));
    const { memoryBytes = 0, cpuMs = 0 } = run.measured ?? {};
    const memory = parseMemoryLimit(memoryOver ?? '');
    const mostBytes = memory.ok && memory.bytes !== null ? memory.bytes : null;
    if (memoryOver !== null && mostBytes !== null && BigInt(memoryBytes) > mostBytes) {
      const megabytes = Math.round(memoryBytes / 2 ** 20).toLocaleString('en');
      this.notify(usageNotification('memory', run, `${megabytes} MB of memory`, memoryOver));
    }
    if (cpuOver !== null && cpuMs > (millisecondsOf(cpuOver) ?? Number.POSITIVE_INFINITY)) {
      const seconds = Math.round(cpuMs / 1_000).toLocaleString('en');
      this.notify(usageNotification('cpu', run, `${seconds} s of processor time`, cpuOver));
    }
  }

  #runEnded({ job: name, runStamp, status, before, result, ...change }: RunEnded): void {
    const isCorrection = change.isCorrection === true;
    if (result === null || (isCorrection && result !== 'succeeded')) return;
    const executions = change.dropped === undefined ? this.#options.reads.executions(name, runStamp) : [change.dropped];
    if (isFailedStatus(status)) this.#reportDroppedRetries(name, executions);
    // A correction is about the execution whose success was reported late, even if others have succeeded before.
    const corrected = isCorrection ? executions.findLast(({ late }) => late === 'success') : undefined;
    const record = corrected ?? decisiveExecution(executions, result);
    const stored = record === undefined ? this.#gone : this.#runOf(record, executions);
    if (stored === null || stored.runStamp !== runStamp) return;
    const run = result === 'succeeded' && stored.outcome === 'lost' ? correctedRun(stored) : stored;
    if (isCorrection) this.#reportEnd(run);
    this.#reportResult(run, result, { before, isCorrection });
  }

  /**
   * Notifies the recipients in the job's `notify` of the end of a run. `run`: the execution that determined the result.
   * `before`: the status of the job before this run.
   */
  #reportResult(run: NotifiedExecution, result: RunResult, { before = '', isCorrection = false } = {}): void {
    if (run.isTrial === true) return;
    if (isStoppedResult(result)) this.notify(stoppedNotification(run));
    else if (isFailedResult(result)) this.#reportFailure(run, isFailedStatus(before));
    else {
      this.#reportedFailures.delete(run.job);
      const isWorthTelling =
        this.#job(run.job)?.notify?.afterFailures == null || this.#failuresBefore(run.job, run.runStamp).isReported;
      if (isFailedStatus(before) && isWorthTelling && (isCorrection || this.#followsFailure(run)))
        this.notify(runNotification('recovery', run));
      this.notify(runNotification('success', run));
    }
  }

  /**
   * Whether `notify.after_failures` allows messages about the latest failure before the run with this stamp, and how many
   * runs have failed in a row. Runs that were stopped or replaced don't count.
   */
  #failuresBefore(job: JobName, runStamp: Stamp): { readonly isReported: boolean; readonly isFirst: boolean } {
    const least = this.#job(job)?.notify?.afterFailures ?? 1;
    const results = groupRuns(this.#options.reads.latestExecutions(job))
      .filter((run) => run.runStamp < runStamp && !isStoppedResult(run.result) && !run.executions.some(isTrialRun))
      .map(({ result }) => result);
    const count = results.length - 1 - results.findLastIndex((result) => !isFailedResult(result));
    return { isReported: count >= least, isFirst: count === least };
  }

  /**
   * Whether the previous run of the job has failed. The job's status doesn't show this, because it is also `failed` after
   * a run was stopped or replaced.
   */
  #followsFailure({ job, runStamp }: NotifiedExecution): boolean {
    const earlier = groupRuns(this.#options.reads.latestExecutions(job)).filter((run) => run.runStamp < runStamp);
    const last = earlier.findLast(
      ({ result, executions }) => result !== null && !isStoppedResult(result) && !executions.some(isTrialRun),
    );
    // If no earlier run is stored, only the status is known.
    return last === undefined ? earlier.length === 0 : isFailedResult(last.result);
  }

  /**
   * Reports the failed attempts of a run that were going to be retried, but whose retries were dropped: their node is
   * gone, or the next run has replaced them. The other failures were reported when they happened.
   */
  #reportDroppedRetries(name: JobName, executions: readonly ExecutionRecord[]): void {
    const job = this.#options.reads.job(name);
    // If the attempt ended while another server was the leader, the job's settings show whether a retry was planned.
    const wasRetried = (record: ExecutionRecord): boolean =>
      this.#failedAttempts.get(idOf(record)) ?? (job !== undefined && allowsRetry(job, record));
    const retried = executions.filter((record) => record.attempt > 1 || wasRetried(record));
    for (const record of lastAttempts(retried))
      if (wasRetried(record)) this.#reportEnd(this.#runOf(record, executions));
  }

  /** Reports a failed run, unless the job keeps failing and its `notify.repeat` limits the number of reports. */
  #reportFailure(run: NotifiedExecution, wasBroken: boolean): void {
    const job = this.#options.reads.job(run.job);
    if (job !== undefined && isPausedByFailures(job) && job.failuresInRow === job.pauseAfterFailures) {
      this.#reportedFailures.set(run.job, this.#options.nowMs());
      this.notify(withPause(failureNotification(run), job.failuresInRow));
      return;
    }
    const { repeat = null, afterFailures = null } = this.#job(run.job)?.notify ?? noPolicy;
    const row = afterFailures === null ? null : this.#failuresBefore(run.job, stamp(run.runStamp + 1n));
    if (row?.isReported === false) return;
    if ((repeat ?? 'each') !== 'each') {
      const nowMs = this.#options.nowMs();
      const lastMs = this.#reportedFailures.get(run.job) ?? Number.NEGATIVE_INFINITY;
      const isRepeated = row === null ? wasBroken : !row.isFirst;
      if (isRepeated && !(nowMs - lastMs >= repeatMsOf(repeat ?? ''))) return;
      this.#reportedFailures.set(run.job, nowMs);
    }
    this.notify(failureNotification(run));
  }

  /** Without a `notify` setting, the owner is notified about missed runs, but not about skipped ones. */
  #noted(note: RunNote): void {
    const { reads } = this.#options;
    const job = reads.job(note.job);
    if (job === undefined || isPausedReason(note.reason)) return;
    if (job.notify === null && (note.kind !== 'missed' || job.ownerEmail === '')) return;
    const awaitedPool = reads.awaitsPool(job.name) ? job.pool : null;
    const situation = { offlineNode: reads.offlineNode(job), awaitedPool };
    const notification = missedNotification(note, causeOfMissedRun(note.reason, situation));
    if (isRunStoppedReason(note.reason)) this.notify({ ...notification, event: 'stopped' });
    else if (job.notify !== null) {
      this.notify(notification);
      const endedMs = lastEndOf(job);
      if (
        resultOfNote(note) === 'missed' &&
        endedMs > (this.#reportedNotRun.get(note.job) ?? Number.NEGATIVE_INFINITY)
      ) {
        // A skipped retry follows a failed attempt, which ended after the due time. That attempt isn't a later run.
        this.#reportedNotRun.set(note.job, note.kind === 'skipped' ? Math.max(note.toMs, endedMs) : note.toMs);
        const hint = 'Further ones are not reported until the job has run again.';
        this.notify({ ...notification, event: 'not_run', hint });
      }
    } else this.#postTo({ type: 'mail', to: job.ownerEmail }, notification, true);
  }

  /** Sends a message about a run to a recipient that is not in the job's `notify` setting. */
  reportRun(recipient: Recipient, run: NotifiedExecution): void {
    this.#postTo(recipient, notificationOf(run), false);
  }

  #job(name: JobName): Addressee | undefined {
    const { reads } = this.#options;
    return reads.job(name) ?? this.#ephemeral.get(name) ?? reads.deletedJob(name);
  }

  #isFirst(event: NotifiedEvent, runStamp: Stamp): boolean {
    const key = eventKey(event, runStamp);
    // Removes the key and adds it again, so that it is the last one to be forgotten.
    const isFirst = !this.#reportedRuns.delete(key);
    this.#reportedRuns.add(key);
    forgetOldest(this.#reportedRuns);
    return isFirst;
  }

  /**
   * Sends a notification to a recipient. Messages to people are combined. `isAwaited`: whether the recipient is notified
   * when the job succeeds again.
   */
  #postTo(recipient: Recipient, given: Notification, isAwaited: boolean): void {
    const nowMs = this.#options.nowMs();
    const { run } = given;
    // If this server was down, its own runs were lost for the same reason for which other runs were missed.
    const wasOwn = run?.outcome === 'lost' && run.node === this.#options.nodeName;
    const notification = wasOwn ? { ...given, cause: noServer } : given;
    if (recipient.type === 'mail') {
      const { addresses, invalid } = readAddresses(recipient.to);
      const isLocal = isMailbox(recipient.to);
      for (const to of isLocal ? [recipient.to] : addresses)
        this.#combined.add({ type: 'mail', to }, notification, isAwaited, nowMs);
      const { job } = notification;
      for (const to of isLocal ? [] : invalid)
        this.#options.post({
          address: `mail to ${to}`,
          bytes: 0,
          job,
          send: () => refuse('not a valid email address'),
        });
    } else if (this.#isChat(recipient)) this.#combined.add(recipient, notification, isAwaited, nowMs);
    else if (!this.#isRepeating) this.#post(recipient, notification);
  }

  #isChat(recipient: Recipient): boolean {
    if (recipient.type !== 'namedWebhook') return recipient.type === 'slackTeam' || recipient.type === 'slackWebhook';
    const webhook = this.#options.webhooks.find(recipient.name);
    return webhook !== undefined && isForPeople(webhook);
  }

  /** `settled` is called when the message was delivered or dropped. */
  #post(recipient: Recipient, notification: Notification, settled: () => void = () => undefined): void {
    const about = { bytes: sizeOf(notification.output), job: notification.job, settled };
    const messages = createMessages(recipient, notification, this.#settings, this.#options);
    this.#postAll(messages.map((message) => ({ ...message, ...about })));
  }

  #postAll(deliveries: readonly Delivery[]): void {
    for (const delivery of deliveries) this.#options.post(delivery);
  }
}

/** Returns the notification channels that are set up on this node. */
export function channelsIn(settings: NotificationSettings): readonly NotificationChannel[] {
  const { mail, webhook, preWebhook, cronitorEndpoint, slackTeams } = settings;
  const at = (kind: NotificationChannel['kind'], url: string | undefined): readonly NotificationChannel[] =>
    url === undefined || url === '' ? [] : [{ kind, to: kind, place: originOf(url) }];
  const host =
    mail === null ? [] : [{ kind: 'mail', to: '', place: `${mail.account.host}:${mail.account.port}` } as const];
  const teams = Object.entries(slackTeams).map(
    ([team, { webhookUrl }]) =>
      ({ kind: 'slack', to: `slack:${team}`, place: `${team}, ${originOf(webhookUrl)}` }) as const,
  );
  const others = [...at('webhook', webhook?.endpoint), ...at('pre_webhook', preWebhook?.endpoint)];
  return [...host, ...others, ...at('cronitor', cronitorEndpoint), ...teams];
}

const noChannels: NotificationSettings = {
  mail: null,
  preWebhook: null,
  webhook: null,
  cronitorEndpoint: '',
  slackTeams: {},
};

const hasChannel = (settings: NotificationSettings, channel: GeneralChannel): boolean =>
  (settings[generalChannels[channel]] || null) !== null;

const idOf = ({ stamp, node }: ExecutionRecord): string => executionId(stamp, node);

/** Deletes the oldest entry if there are too many. */
function forgetOldest(recent: Set<string> | Map<string, unknown>): void {
  const [oldest] = recent.keys();
  if (recent.size > scheduleLimits.maxPendingLaunches && oldest !== undefined) recent.delete(oldest);
}

/** Returns the execution that explains the result of a run. Undefined if it is no longer stored. */
function decisiveExecution(executions: readonly ExecutionRecord[], result: RunResult): ExecutionRecord | undefined {
  if (isStoppedResult(result)) return executions.findLast(wasStopped);
  if (isFailedResult(result))
    return lastAttempts(executions).find((record) => !hasSucceeded(record)) ?? executions.at(-1);
  return executions.findLast(({ outcome }) => outcome === 'success') ?? executions.findLast(hasSucceeded);
}

/** Returns a run that succeeded after it was recorded as lost. Its stored output only says that it was lost. */
const correctedRun = (run: NotifiedExecution): NotifiedExecution => ({
  ...run,
  outcome: 'success',
  isCorrected: true,
  output: '',
});

/** Whether the attempt was unsuccessful, and the job's settings allow another one. */
const allowsRetry = ({ retries, onLost }: JobRecord, { outcome, attempt }: ExecutionRecord): boolean =>
  outcome === 'lost' ? onLost === 'rerun' : outcome === 'failed' && attempt <= retries;

const eventKey = (event: NotifiedEvent, runStamp: Stamp): string => `${event} ${runStamp}`;

/**
 * Returns when a run of the job last ended, or 0 if none has. The job's record contains this even if the notifier didn't
 * receive the change, because the run succeeded or another server was the leader.
 */
const lastEndOf = ({ lastSuccess, lastError }: JobRecord): number =>
  Math.max(...[lastSuccess, lastError].map((at) => (at === null ? 0 : wallMsOfInstant(at))));

const isNamed = ({ type }: Recipient): boolean => type === 'namedWebhook';

const noPolicy: NotifyPolicy = { on: [], to: [] };

const isAlarm = (event: ReportedEvent): event is Exclude<ReportedEvent, NotifiedEvent> =>
  alarmEvents.some((alarm) => alarm === event);

/**
 * Returns an execution that is no longer stored, because its job was deleted. For ephemeral jobs, the change contains its
 * output.
 */
function goneRun(change: Ended): NotifiedExecution {
  const { output, measured } = change.ephemeral ?? {};
  return {
    ...change,
    output: output === undefined ? '' : Buffer.from(output).toString(),
    executions: [change],
    ...(measured === undefined ? {} : { measured }),
  };
}

/**
 * Returns the minimum time between two messages about the same problem. Infinite if `notify.repeat` contains no
 * duration.
 */
export const repeatMsOf = (repeat: string | null | undefined): number =>
  millisecondsOf(repeat) ?? Number.POSITIVE_INFINITY;

export function millisecondsOf(text: string | null | undefined): number | null {
  const parsed = parseGoDuration(text ?? '');
  return parsed.ok ? Number(parsed.nanoseconds / 1_000_000n) : null;
}

/** Moves the entry of a renamed job. */
function rename<Value>(
  entries: Map<JobName, Value>,
  { name, to }: Extract<Change, { readonly type: 'jobRenamed' }>,
): void {
  const value = entries.get(name);
  entries.delete(name);
  if (value !== undefined) entries.set(to, value);
}
