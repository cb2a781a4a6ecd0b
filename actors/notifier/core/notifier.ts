import { assertNever } from '../../../src/common/assert.ts';
import {
  type JobName,
  type Stamp,
  stamp,
  type WallMs,
  wallMsOf,
  wallMsOfInstant,
  wallNs,
} from '../../../src/common/units.ts';
import { ownOutputOf } from '../../../src/notifications/failure-reason.ts';
import type { JobLabel } from '../../../src/notifications/message-texts.ts';
import { isForPeople } from '../../../src/notifications/named-webhooks.ts';
import type { Notification, NotifiedExecution } from '../../../src/notifications/notification.ts';
import {
  cpuNotification,
  failureNotification,
  fastNotification,
  lateNotification,
  memoryNotification,
  missedNotification,
  runNotification,
  stoppedNotification,
  wasStopped,
  withPause,
} from '../../../src/notifications/notifications.ts';
import { describeDelay } from '../../../src/notifications/problem-titles.ts';
import type { NotificationSettings } from '../../../src/notifications/settings.ts';
import { parseMemoryLimit } from '../../../src/state/jobs/definition/shell-config.ts';
import { isPausedByFailures, type JobRecord } from '../../../src/state/jobs/records.ts';
import { type Change, type DroppedEnd, isFailedStatus, isLateStart } from '../../../src/state/machine/changes.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import {
  hasNotificationFor,
  type NotifiedEvent,
  type NotifyPolicy,
} from '../../../src/state/notifications/notify-policy.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import type { NamedWebhook } from '../../../src/state/notifications/records.ts';
import { isPause } from '../../../src/state/runs/reasons.ts';
import type { ExecutionRecord, LateStartCause, Run, RunNote, RunResult } from '../../../src/state/runs/records.ts';
import { hasSucceeded, isFailedResult, isStoppedResult, lastAttempts } from '../../../src/state/runs/run-results.ts';
import { isTrialRun, type StoredRun } from '../../../src/state/runs/runs.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { formatDuration } from '../../../src/state/schedules/local-time.ts';
import { type Addressee, ownerOf, recipientsFor, splitAddresses } from './addressees.ts';
import { CombinedMessages, type DueMessage } from './combined-messages.ts';
import { millisecondsOf, repeatMsOf } from './durations.ts';
import type { Effect } from './effects.ts';
import { concernsJob, idOf, notificationOf, outputText, soleExecution, withOutput } from './executions.ts';
import { type GeneralChannel, generalChannels } from './handed-messages.ts';
import { ProblemMessages } from './problem-messages.ts';

/** The part of the state that the notifier reads. */
interface NotifierReads {
  readonly tables: TableReader;
  job(name: JobName): JobRecord | undefined;
  /** Returns the last definition of a deleted job. */
  deletedJob(name: JobName): Addressee | undefined;
  /** The latest runs of a job, oldest first. */
  latestRuns(name: JobName): readonly StoredRun[];
  /** All stored executions of a run. */
  executions(job: JobName, runStamp: Stamp): readonly ExecutionRecord[];
  output(execution: ExecutionRecord): Uint8Array;
  webhook(name: string): NamedWebhook | undefined;
  /** Whether another server has the settings for this channel. */
  hasChannelElsewhere(channel: GeneralChannel): boolean;
  /** Returns what the run of a due time had to wait for. Null if that is unknown. */
  waitOf(job: JobName, dueMs: WallMs): LateStartCause | null;
}

interface NotifierOptions {
  /** Returns how emails and chat messages refer to a job. */
  readonly labelOf: (job: JobName) => JobLabel;
  readonly reads: NotifierReads;
  /** The order in which messages list the titles of jobs. */
  readonly compareTitles: (a: string, b: string) => number;
}

/** One call of the core: its time, and the effects that it has produced so far. */
interface Step {
  readonly nowMs: WallMs;
  /**
   * The ID of the problem to which the event belongs, if any. In that case, people get a message about the problem
   * instead, and only programs are notified of the event itself.
   */
  readonly problem: string | undefined;
  readonly out: Effect[];
}

function collect(nowMs: WallMs, decide: (step: Step) => void, problem?: string): readonly Effect[] {
  const out: Effect[] = [];
  decide({ nowMs, problem, out });
  return out;
}

type Ended = Extract<Change, { type: 'executionEnded' }>;
type Opened = Extract<Change, { type: 'executionOpened' }>;
type RunEnded = Extract<Change, { type: 'launchEnded' }>;

/**
 * Decides which messages the changes of the state cause. There are messages about all jobs, as in Dkron, and those that a job
 * requests with its `notify` setting.
 */
export class NotifierCore {
  readonly problems: ProblemMessages;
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
  #settings: NotificationSettings;

  constructor(options: NotifierOptions, settings: NotificationSettings) {
    this.#options = options;
    this.#settings = settings;
    const { reads, labelOf, compareTitles } = options;
    this.#combined = new CombinedMessages({ labelOf, compareTitles });
    this.problems = new ProblemMessages({
      state: reads.tables,
      labelOf,
      compareTitles,
      job: (name) => reads.job(name),
      addressee: (name) => this.#job(name),
      run: (job, runStamp, id) => (id === undefined ? this.#successOf(job, runStamp) : this.run(job, runStamp, id)),
      people: (recipients) =>
        recipients.flatMap((one) =>
          one.type === 'mail' ? splitAddresses(one.to).valid : this.#isChat(one) ? [one] : [],
        ),
      combinesOwnerMails: () => this.#combinesOwnerMails,
    });
  }

  /** A configured template describes a single run, so these emails can't be combined. */
  get #combinesOwnerMails(): boolean {
    return this.#settings.mail?.payload === '';
  }

  /** Returns the messages to people that are due. Must be called every second. */
  check(
    nowMs: WallMs,
    { isLeader, isClockSettled }: { readonly isLeader: boolean; readonly isClockSettled: boolean },
  ): readonly Effect[] {
    if (!isLeader) this.problems.end();
    for (const message of isLeader ? this.problems.takeDue(nowMs, isClockSettled) : [])
      this.#combined.addProblem(message);
    return this.#notifyPeople(this.#combined.check(nowMs));
  }

  /** Returns all waiting messages now, because this node stops leading, or shuts down. */
  flush(nowMs: WallMs): readonly Effect[] {
    for (const message of this.problems.flush(nowMs)) this.#combined.addProblem(message);
    return this.#notifyPeople(this.#combined.flush(nowMs));
  }

  useSettings(settings: NotificationSettings): void {
    this.#settings = settings;
  }

  changed(change: Change, nowMs: WallMs): readonly Effect[] {
    return collect(nowMs, (step) => this.#changed(step, change), 'problem' in change ? change.problem : undefined);
  }

  #changed(step: Step, change: Change): void {
    switch (change.type) {
      case 'executionOpened':
        this.#opened(step, change);
        return;
      case 'executionEnded':
        this.#ended(step, change);
        return;
      case 'launchEnded':
        this.#runEnded(step, change);
        return;
      case 'executionDropped':
        if (change.end !== undefined) this.#endedAfterDeletion(step, change.end);
        return;
      case 'launchNoted':
        this.#noted(step, change.note);
        return;
      case 'jobDeleted':
        this.#reportedFailures.delete(change.name);
        this.#reportedNotRun.delete(change.name);
        return;
      case 'jobRenamed':
        rename(this.#reportedFailures, change);
        rename(this.#reportedNotRun, change);
        return;
      case 'problemChanged':
        this.problems.changed(change.id, step.nowMs);
        return;
      case 'jobSet':
      case 'workOpened':
      case 'executionStopping':
      case 'executionWaiting':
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
    return withOutput(record, outputText(this.#options.reads.output(record)), executions);
  }

  /** Returns the execution that has made a run succeed. Null if it is no longer stored. */
  #successOf(job: JobName, runStamp: Stamp): NotifiedExecution | null {
    const executions = this.#options.reads.executions(job, runStamp);
    const record = executions.findLast(({ late }) => late === 'success') ?? decisiveExecution(executions, 'succeeded');
    const run = record && this.#runOf(record, executions);
    return run?.outcome === 'lost' ? correctedRun(run) : (run ?? null);
  }

  /**
   * Reports an alarm. If it belongs to a problem, people hear of it from that. An alarm has no problem if it could not be
   * stored, for example during an upgrade.
   */
  alarmRaised(notification: Notification, nowMs: WallMs, problem: string | undefined): readonly Effect[] {
    return collect(nowMs, (step) => this.#notify(step, notification), problem);
  }

  #notify(step: Step, notification: Notification): void {
    const { event } = notification;
    const job = this.#job(notification.job);
    if (job === undefined) return;
    for (const recipient of recipientsFor(job, event)) {
      const isTold = step.problem !== undefined && hearsFromProblem(job, recipient, event);
      this.#postTo(step, recipient, notification, isTold);
    }
  }

  #opened(step: Step, change: Opened): void {
    const { job, id, runStamp, node, scheduledAtMs, assignedAtNs, attempt, cause } = change.start;
    if (change.isMoved !== true) {
      const [stored] = cause === 'manual' ? this.#options.reads.executions(job, runStamp) : [];
      const isTrial = stored !== undefined && isTrialRun(stored);
      const startedBy = stored?.startedBy;
      const start = { cause, scheduledAtMs, isTrial, ...(startedBy === undefined ? {} : { startedBy }) };
      const begun = { startedAtNs: assignedAtNs, finishedAtNs: wallNs(0n), outcome: 'running', node } as const;
      const run = soleExecution({ id, job, runStamp, attempt, output: '', ...start, ...begun });
      step.out.push({ type: 'executionBegan', run });
      this.#handOver(step, run, '', isTrial ? ['pre-webhook-endpoint'] : ['pre-webhook-endpoint', 'cronitor-endpoint']);
      const isReported = change.isReported === true && attempt === 1 && this.#isFirst('start', runStamp);
      if (isReported && !isTrial) this.#notify(step, runNotification('start', run));
    }
    if (isLateStart(change) && this.#isFirstStart(change) && this.#isFirst('late', runStamp)) {
      const { reads } = this.#options;
      const why = describeDelay(reads.waitOf(job, scheduledAtMs), reads.job(job)?.pool ?? '', node);
      const times = { dueAtMs: scheduledAtMs, startedAtMs: wallMsOf(assignedAtNs) };
      this.#notify(step, lateNotification(job, node, times, why));
    }
  }

  /** Whether the job has not started on another node before. During a rollout, the other nodes always start later. */
  #isFirstStart({ start }: Opened): boolean {
    const [first = start] = this.#options.reads.executions(start.job, start.runStamp);
    return first.stamp === start.stamp;
  }

  #ended(step: Step, change: Ended): void {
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
    this.#checkUsage(step, run);
    if (!change.isRetried) this.#reportEnd(step, run);
  }

  #endedAfterDeletion(step: Step, { execution, output, result }: DroppedEnd): void {
    const run = withOutput(execution, outputText(output));
    if (run.outcome !== 'success' || this.#gone?.runStamp !== run.runStamp) this.#gone = run;
    this.#checkUsage(step, run);
    this.#reportEnd(step, run);
    if (result !== null) this.#reportResult(step, isFailedResult(result) ? this.#gone : run, result);
  }

  /** Reports the result of a last attempt. */
  #reportEnd(step: Step, run: NotifiedExecution): void {
    const job = this.#job(run.job);
    const notify = job?.notify ?? null;
    const ownerEmail = notify === null ? (job?.ownerEmail ?? '') : '';
    const isCombined = this.#combinesOwnerMails;
    step.out.push({ type: 'executionEnded', run, ownerEmail: isCombined ? '' : ownerEmail });
    if (isCombined && ownerEmail !== '' && run.outcome === 'success' && concernsJob(run))
      this.#postTo(step, { type: 'mail', to: ownerEmail }, notificationOf(run));
    const owner = ownerEmail === '' ? [] : (['mail-host'] as const);
    this.#handOver(step, run, ownerEmail, [
      'webhook-endpoint',
      ...(concernsJob(run) ? (['cronitor-endpoint', ...owner] as const) : []),
    ]);
    if (hasNotificationFor(notify, 'output') && run.isTrial !== true && ownOutputOf(run).trim() !== '') {
      this.#notify(step, runNotification('output', run));
    }
  }

  /** Lets other servers send notifications about all jobs if only they have the settings for them. */
  #handOver(step: Step, run: NotifiedExecution, ownerEmail: string, channels: readonly GeneralChannel[]): void {
    for (const channel of channels) {
      if (!hasChannel(this.#settings, channel) && this.#options.reads.hasChannelElsewhere(channel))
        step.out.push({ type: 'handOver', channel, run, ownerEmail });
    }
  }

  /**
   * Reports if the execution has used more memory or processor time than the job allows, or has succeeded unusually
   * early.
   */
  #checkUsage(step: Step, run: NotifiedExecution): void {
    if (run.isTrial === true) return;
    const { memoryOver = null, cpuOver = null, fasterThan = null } = this.#job(run.job)?.notify ?? noPolicy;
    const tookMs = Number((run.finishedAtNs - run.startedAtNs) / 1_000_000n);
    if (fasterThan !== null && run.outcome === 'success' && tookMs < (millisecondsOf(fasterThan) ?? 0))
      this.#notify(step, fastNotification(run, formatDuration(tookMs), fasterThan));
    const { memoryBytes = 0, cpuMs = 0 } = run.measured ?? {};
    const memory = parseMemoryLimit(memoryOver ?? '');
    const mostBytes = memory.ok && memory.bytes !== null ? memory.bytes : null;
    if (memoryOver !== null && mostBytes !== null && BigInt(memoryBytes) > mostBytes)
      this.#notify(step, memoryNotification(run, memoryBytes, memoryOver));
    if (cpuOver !== null && cpuMs > (millisecondsOf(cpuOver) ?? Number.POSITIVE_INFINITY))
      this.#notify(step, cpuNotification(run, cpuMs, cpuOver));
  }

  #runEnded(step: Step, { job: name, runStamp, status, before, result, ...change }: RunEnded): void {
    const isCorrection = change.isCorrection === true;
    if (result === null || (isCorrection && result !== 'succeeded')) return;
    const executions = change.dropped === undefined ? this.#options.reads.executions(name, runStamp) : [change.dropped];
    if (isFailedStatus(status)) this.#reportDroppedRetries(step, name, executions);
    // A correction is about the execution whose success was reported late, even if others have succeeded before.
    const corrected = isCorrection ? executions.findLast(({ late }) => late === 'success') : undefined;
    const record = corrected ?? decisiveExecution(executions, result);
    const stored = record === undefined ? this.#gone : this.#runOf(record, executions);
    if (stored === null || stored.runStamp !== runStamp) return;
    const run = result === 'succeeded' && stored.outcome === 'lost' ? correctedRun(stored) : stored;
    if (isCorrection) this.#reportEnd(step, run);
    this.#reportResult(step, run, result, { before, isCorrection });
  }

  /**
   * Notifies the recipients in the job's `notify` of the end of a run. `run`: the execution that determined the result.
   * `before`: the status of the job before this run.
   */
  #reportResult(
    step: Step,
    run: NotifiedExecution,
    result: RunResult,
    { before = '', isCorrection = false } = {},
  ): void {
    if (run.isTrial === true) return;
    if (isStoppedResult(result)) this.#notify(step, stoppedNotification(run));
    else if (isFailedResult(result)) this.#reportFailure(step, run, isFailedStatus(before));
    else {
      this.#reportedFailures.delete(run.job);
      const isWorthTelling =
        this.#job(run.job)?.notify?.afterFailures == null || this.#failuresBefore(run.job, run.runStamp).isReported;
      if (isFailedStatus(before) && isWorthTelling && (isCorrection || this.#followsFailure(run)))
        this.#notify(step, runNotification('recovery', run));
      this.#notify(step, runNotification('success', run));
    }
  }

  /**
   * Whether `notify.after_failures` allows messages about the latest failure before the run with this stamp, and how many
   * runs have failed in a row. Runs that were stopped or replaced don't count.
   */
  #failuresBefore(job: JobName, runStamp: Stamp): { readonly isReported: boolean; readonly isFirst: boolean } {
    const least = this.#job(job)?.notify?.afterFailures ?? 1;
    const results = this.#options.reads
      .latestRuns(job)
      .filter((run) => run.runStamp < runStamp && hasOwnResult(run))
      .map(({ result }) => result);
    const count = results.length - 1 - results.findLastIndex((result) => !isFailedResult(result));
    return { isReported: count >= least, isFirst: count === least };
  }

  /**
   * Whether the previous run of the job has failed. The job's status doesn't show this, because it is also `failed` after
   * a run was stopped or replaced.
   */
  #followsFailure({ job, runStamp }: NotifiedExecution): boolean {
    const earlier = this.#options.reads.latestRuns(job).filter((run) => run.runStamp < runStamp);
    const last = earlier.findLast(hasOwnResult);
    // If no earlier run is stored, only the status is known.
    return last === undefined ? earlier.length === 0 : isFailedResult(last.result);
  }

  /**
   * Reports the failed attempts of a run that were going to be retried, but whose retries were dropped: their node is
   * gone, or the next run has replaced them. The other failures were reported when they happened.
   */
  #reportDroppedRetries(step: Step, name: JobName, executions: readonly ExecutionRecord[]): void {
    const job = this.#options.reads.job(name);
    // If the attempt ended while another server was the leader, the job's settings show whether a retry was planned.
    const wasRetried = (record: ExecutionRecord): boolean =>
      this.#failedAttempts.get(idOf(record)) ?? (job !== undefined && allowsRetry(job, record));
    const retried = executions.filter((record) => record.attempt > 1 || wasRetried(record));
    for (const record of lastAttempts(retried))
      if (wasRetried(record)) this.#reportEnd(step, this.#runOf(record, executions));
  }

  /** Reports a failed run, unless the job keeps failing and its `notify.repeat` limits the number of reports. */
  #reportFailure(step: Step, run: NotifiedExecution, wasBroken: boolean): void {
    const addressee = this.#job(run.job);
    if (addressee?.notify === null && this.#combinesOwnerMails)
      for (const owner of ownerOf(addressee)) this.#postTo(step, owner, failureNotification(run));
    const job = this.#options.reads.job(run.job);
    if (job !== undefined && isPausedByFailures(job) && job.failuresInRow === job.pauseAfterFailures) {
      this.#reportedFailures.set(run.job, step.nowMs);
      this.#notify(step, withPause(failureNotification(run), job.failuresInRow));
      return;
    }
    const { repeat = null, afterFailures = null } = this.#job(run.job)?.notify ?? noPolicy;
    const row = afterFailures === null ? null : this.#failuresBefore(run.job, stamp(run.runStamp + 1n));
    if (row?.isReported === false) return;
    if ((repeat ?? 'each') !== 'each') {
      const { nowMs } = step;
      const lastMs = this.#reportedFailures.get(run.job) ?? Number.NEGATIVE_INFINITY;
      const isRepeated = row === null ? wasBroken : !row.isFirst;
      if (isRepeated && !(nowMs - lastMs >= repeatMsOf(repeat))) return;
      this.#reportedFailures.set(run.job, nowMs);
    }
    this.#notify(step, failureNotification(run));
  }

  /** Without a `notify` setting, the owner is notified about missed runs, but not about skipped ones. */
  #noted(step: Step, note: RunNote): void {
    const { reads } = this.#options;
    const job = reads.job(note.job);
    if (job === undefined || isPause(note.reason)) return;
    if (job.notify === null && (note.kind !== 'missed' || job.ownerEmail === '')) return;
    const notification = missedNotification(note);
    if (note.reason.code === 'run_stopped') this.#notify(step, { ...notification, event: 'stopped' });
    else if (job.notify !== null) {
      this.#notify(step, notification);
      const endedMs = lastEndOf(job);
      if (note.result === 'missed' && endedMs > (this.#reportedNotRun.get(note.job) ?? Number.NEGATIVE_INFINITY)) {
        // A skipped retry follows a failed attempt, which ended after the due time. That attempt isn't a later run.
        this.#reportedNotRun.set(note.job, note.kind === 'skipped' ? Math.max(note.toMs, endedMs) : note.toMs);
        const hint = 'Further ones are not reported until the job has run again.';
        this.#notify(step, { ...notification, event: 'not_run', hint });
      }
    } else this.#postTo(step, { type: 'mail', to: job.ownerEmail }, notification);
  }

  /** Returns the message about a run to a recipient that is not in the job's `notify` setting. */
  reportRun(recipient: Recipient, run: NotifiedExecution, nowMs: WallMs): readonly Effect[] {
    return collect(nowMs, (step) => this.#postTo(step, recipient, notificationOf(run)));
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

  /** Sends a notification to a recipient. Messages to people are combined, unless a problem tells them (`isTold`). */
  #postTo(step: Step, recipient: Recipient, notification: Notification, isTold = step.problem !== undefined): void {
    const combine = (to: Recipient): void => {
      if (!isTold) step.out.push(...this.#notifyPeople(this.#combined.add(to, notification, step.nowMs)));
    };
    if (recipient.type === 'mail') {
      const { valid, invalid } = splitAddresses(recipient.to);
      for (const to of valid) combine(to);
      for (const to of invalid) step.out.push({ type: 'rejectAddress', to, job: notification.job });
    } else if (this.#isChat(recipient)) combine(recipient);
    else {
      const { problem } = step;
      const isLinked = problem !== undefined && problemEvents.has(notification.event);
      const linked = isLinked ? { ...notification, problems: [problem] } : notification;
      step.out.push({ type: 'notifyProgram', recipient, notification: linked });
    }
  }

  #notifyPeople(messages: readonly DueMessage[]): readonly Effect[] {
    return messages.map((one) => ({
      type: 'notifyPeople',
      recipient: one.recipient,
      notification: this.problems.withThread(one),
    }));
  }

  #isChat(recipient: Recipient): boolean {
    if (recipient.type !== 'namedWebhook') return recipient.type === 'slackTeam' || recipient.type === 'slackWebhook';
    const webhook = this.#options.reads.webhook(recipient.name);
    return webhook !== undefined && isForPeople(webhook);
  }
}

const hasChannel = (settings: NotificationSettings, channel: GeneralChannel): boolean =>
  (settings[generalChannels[channel]] || null) !== null;

/** Deletes the oldest entry if there are too many. */
function forgetOldest(recent: Set<string> | Map<string, unknown>): void {
  const [oldest] = recent.keys();
  if (recent.size > scheduleLimits.maxPendingLaunches && oldest !== undefined) recent.delete(oldest);
}

/** Returns the execution that explains the result of a run. Undefined if it is no longer stored. */
function decisiveExecution(executions: readonly ExecutionRecord[], result: RunResult): ExecutionRecord | undefined {
  // A rollout can be stopped between two nodes.
  if (isStoppedResult(result)) return executions.findLast(wasStopped) ?? executions.at(-1);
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

const hasOwnResult = (run: Run): boolean => run.result !== null && !isStoppedResult(run.result) && !isTrialRun(run);
const noPolicy: NotifyPolicy = { on: [], to: [] };

/** The events that people hear of from the records of problems. */
const problemEvents: ReadonlySet<string> = new Set([
  'failure',
  'recovery',
  'missed',
  'not_run',
  'late',
  'slow',
  'overdue',
  'deadline',
]);

/** Those who get an all-clear don't need a second message about the same success. */
const hearsFromProblem = (job: Addressee, recipient: Recipient, event: Notification['event']): boolean =>
  event === 'success'
    ? recipientsFor(job, 'recovery').some((one) => JSON.stringify(one) === JSON.stringify(recipient))
    : problemEvents.has(event);

/**
 * Returns an execution that is no longer stored, because its job was deleted. For ephemeral jobs, the change contains its
 * output.
 */
function goneRun(change: Ended): NotifiedExecution {
  const { output, measured } = change.ephemeral ?? {};
  const text = output === undefined ? '' : outputText(output);
  return soleExecution({ ...change, output: text, ...(measured === undefined ? {} : { measured }) });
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
