import { assertNever } from '../../../src/common/assert.ts';
import { oncePerKey } from '../../../src/common/caches.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import {
  type AttemptId,
  type JobName,
  nodeOf,
  type Stamp,
  stampOf,
  type WallMs,
  wallNs,
} from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import type { JobLabel } from '../../../src/notifications/message-texts.ts';
import { isForPeople, showsEvent } from '../../../src/notifications/named-webhooks.ts';
import type { Notification, NotifiedAttempt } from '../../../src/notifications/notification.ts';
import { ownOutputOf } from '../../../src/notifications/notification.ts';
import {
  cpuNotification,
  failureNotification,
  fastNotification,
  memoryNotification,
  missedNotification,
  runNotification,
  stoppedNotification,
  wasStopped,
} from '../../../src/notifications/notifications.ts';
import type { NotificationSettings } from '../../../src/notifications/settings.ts';
import { parseMemoryLimit } from '../../../src/state/jobs/definition/shell-config.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import { instanceName, isInstanceName, jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { type Change, type DroppedEnd, isFailedStatus } from '../../../src/state/machine/changes.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import type { Addressee } from '../../../src/state/notifications/job-recipients.ts';
import { hasNotificationFor, type NotifyPolicy } from '../../../src/state/notifications/notify-policy.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import type { NamedWebhook } from '../../../src/state/notifications/records.ts';
import type { JobEvent, Recovery } from '../../../src/state/problems/job-events.ts';
import type { ToldJob } from '../../../src/state/problems/records.ts';
import { noEvidence } from '../../../src/state/problems/run-troubles.ts';
import { readFailure } from '../../../src/state/problems/stored-failure.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import { rowsOf } from '../../../src/state/runs/node-rows/row-reads.ts';
import { notDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { findMissedKey } from '../../../src/state/runs/planned/missed-key.ts';
import { countSleepers } from '../../../src/state/runs/planned/plan-counts.ts';
import { hasDuePlans, hasOpenPlansOf } from '../../../src/state/runs/planned/plan-lists.ts';
import type { AttemptRecord, Run, RunNote, RunResult } from '../../../src/state/runs/records.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import {
  hasSucceeded,
  isFailedResult,
  isStoppedResult,
  lastAttempts,
} from '../../../src/state/runs/results/run-results.ts';
import { isTrialRun } from '../../../src/state/runs/runs.ts';
import { findAttempt } from '../../../src/state/runs/storage/attempt-reads.ts';
import { formatDuration } from '../../../src/state/schedules/local-time.ts';
import { concernsJob, idOf, notificationOf, outputText, soleAttempt, withOutput } from './attempts.ts';
import { ChannelHealth } from './channel-health.ts';
import { channelUses } from './channel-uses.ts';
import { CombinedMessages } from './combined-messages.ts';
import type { DueProblems } from './due-problems.ts';
import { millisecondsOf } from './durations.ts';
import type { AddressedLetter, Effect, Letter } from './effects.ts';
import { EventMessages } from './event-messages.ts';
import { type GeneralChannel, generalChannels } from './handed-messages.ts';
import { IncidentMessages } from './incident-messages.ts';
import { GATHER_MS } from './job-lists.ts';
import { eachAddressOf, hasSeenStart, type Listener, Listeners } from './listeners.ts';
import { isNews, knownNameOf } from './news.ts';
import { NoticeMessages } from './notice-messages.ts';
import { ProblemMessages } from './problem-messages.ts';
import type { Audience } from './told-jobs.ts';
import { ToldJobs } from './told-jobs.ts';
import { ToldRecipients } from './told-recipients.ts';
import type { NewsSources } from './untold-events.ts';
import { WeeklySummary } from './weekly-summary.ts';
import { WithheldRecoveries } from './withheld-recoveries.ts';

/** The part of the state that the notifier reads. */
interface NotifierReads {
  readonly tables: TableReader;
  job(name: JobName): JobRecord | undefined;
  /** Returns the last definition of a deleted job, and its permanent ID. */
  deletedJob(name: JobName): (Addressee & { readonly id: string }) | undefined;
  /** All stored attempts of a run. */
  attemptsOfRun(job: JobName, runStamp: Stamp): readonly AttemptRecord[];
  openAttempts(job: JobName): readonly AttemptRecord[];
  /** The parameters of a run, with dates in place of their placeholders. */
  paramsOf(run: Run): StringMap;
  output(attempt: AttemptRecord): Uint8Array;
  webhook(name: string): NamedWebhook | undefined;
  /** Whether another server has the settings for this channel. */
  hasChannelElsewhere(channel: GeneralChannel): boolean;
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
  readonly out: Effect[];
}

function collect(nowMs: WallMs, decide: (step: Step) => void): readonly Effect[] {
  const out: Effect[] = [];
  decide({ nowMs, out });
  return out;
}

type Ended = Extract<Change, { type: 'attemptEnded' }>;
type Opened = Extract<Change, { type: 'attemptOpened' }>;
type RunEnded = Extract<Change, { type: 'launchEnded' }>;

/**
 * Decides which messages the changes of the state cause. There are messages about all jobs, as in Dkron, and those that a job
 * requests with its `notify` setting. This class reports single runs: their starts, outputs and successes. Whether
 * trouble and its end are reported is decided by `isNews`.
 */
export class NotifierCore {
  readonly told: ToldJobs;
  readonly recipients: ToldRecipients;
  readonly health: ChannelHealth;
  readonly #problems: ProblemMessages;
  readonly #notices: NoticeMessages;
  readonly #incidents: IncidentMessages;
  readonly #events: EventMessages;
  readonly #withheld: WithheldRecoveries;
  /** Only set while the messages about many problems are written. */
  #sharedRowsOf: NewsSources['rowsOf'] | null = null;
  readonly #listeners: Listeners;
  readonly #options: NotifierOptions;
  /** The latest runs whose start was reported. It is only reported once, even if the job runs on many nodes. */
  readonly #startedRuns = new Set<string>();
  /** The latest attempts that failed or were lost, and whether each was going to be retried. */
  readonly #failedAttempts = new Map<string, boolean>();
  /** What each listener knew before the last recovery, by its hash. The end of the run follows immediately. */
  #recovered: { readonly event: Recovery; readonly told: ReadonlyMap<string, ToldJob> } | null = null;
  /**
   * The last finished attempt that is no longer stored, because its job was deleted. Its run is reported immediately
   * afterwards.
   */
  #gone: NotifiedAttempt | null = null;
  /** The latest ephemeral jobs. They are deleted after a success, and their definitions are not stored. */
  readonly #ephemeral = new Map<JobName, Addressee>();
  /** Their permanent IDs, under which it is stored what recipients know of their failures. */
  readonly #ephemeralIds = new Map<JobName, string>();
  readonly #weekly: WeeklySummary;
  readonly #combined: CombinedMessages;
  #settings: NotificationSettings;
  /** The index of the last log entry that has added a default recipient, as far as this core has noticed. */
  #defaultsAddedIndex = 0;

  constructor(options: NotifierOptions, settings: NotificationSettings) {
    this.#options = options;
    this.#settings = settings;
    const { reads, labelOf, compareTitles } = options;
    this.#combined = new CombinedMessages({ labelOf, compareTitles });
    this.told = new ToldJobs(reads.tables);
    this.recipients = new ToldRecipients(reads.tables);
    this.#withheld = new WithheldRecoveries(reads.tables);
    this.#listeners = new Listeners({
      isChat: (one) => this.#isChat(one),
      showsEvent: (one) => this.#showsEvent(one),
      // Without any mail server, the email fails, which the default recipients then learn.
      combinesOwnerMails: () =>
        this.#settings.mail === null ? !reads.hasChannelElsewhere('mail-host') : this.#combinesOwnerMails,
      defaultRecipients: () => reads.tables.single('defaultRecipientsAdded') ?? {},
    });
    const sources: NewsSources = {
      state: reads.tables,
      told: this.told,
      recipients: this.recipients,
      withheld: this.#withheld,
      labelOf,
      compareTitles,
      job: (name) => reads.job(name),
      audiencesOf: (name) => this.#audiencesOf(name),
      run: (job, runStamp, id) => (id === undefined ? this.#successOf(job, runStamp) : this.run(job, runStamp, id)),
      runningAttempt: (job, id) => reads.openAttempts(job).find((one) => idOf(one) === id),
      countPlanRetries: (job) => countSleepers(reads.tables, job),
      hasPlansUnderWay: (job, atMs) => hasOpenPlansOf(reads.tables, job) || hasDuePlans(reads.tables, job, atMs),
      rowsOf: (job) => this.#sharedRowsOf?.(job) ?? rowsOf(reads.tables, job),
      undoneOf: (job) => notDoneRuns(reads.tables, job),
      missedKeyOf: (note) => findMissedKey(reads.tables, note),
      inputOf: (job, runStamp) => describeInput(reads.tables.get('runs', keyOfRun(job, runStamp)), reads),
    };
    this.#problems = new ProblemMessages(sources);
    this.#events = new EventMessages(sources);
    const uses = channelUses({
      state: reads.tables,
      job: (name) => reads.job(name),
      isConfigured: (setting) => hasChannel(this.#settings, setting) || reads.hasChannelElsewhere(setting),
      hasSlackTeam: (name) => Object.hasOwn(this.#settings.slackTeams, name),
    });
    this.health = new ChannelHealth(reads.tables, uses);
    const defaultListeners = (): readonly Listener[] => this.#listeners.of({ ownerEmail: '', notify: null });
    this.#weekly = new WeeklySummary({ ...sources, defaultListeners });
    this.#incidents = new IncidentMessages({ ...sources, defaultListeners });
    this.#notices = new NoticeMessages({
      ...sources,
      defaultListeners,
      losesOnlyCopies: (key) => this.health.losesOnlyCopies(key),
      isBroken: (key) => this.health.last(key)?.failure != null,
    });
  }

  get #dueProblems(): readonly DueProblems[] {
    return [this.#problems.due, this.#events.due, this.#notices.due, this.#incidents.due];
  }

  /** A configured template describes a single run, so these emails can't be combined. */
  get #combinesOwnerMails(): boolean {
    return this.#settings.mail?.payload === '';
  }

  /** Must be called when this node becomes the leader, and when it may have missed changes. */
  begin(nowMs: WallMs): void {
    for (const due of this.#dueProblems) due.begin(nowMs);
    this.#weekly.begin(nowMs);
  }

  /** Must be called when the clock was changed, because the ends of all pauses have lost their meaning. */
  clockChanged(nowMs: WallMs): void {
    for (const due of this.#dueProblems) due.clockChanged(nowMs);
    this.#weekly.begin(nowMs);
    this.#endPauses();
  }

  #endPauses(): void {
    this.#problems.pending.endPauses();
    this.#notices.pending.endPauses();
    this.#incidents.pending.endPauses();
  }

  /** Returns the messages that are due. Must be called every second. */
  check(
    nowMs: WallMs,
    { isLeader, isClockSettled }: { readonly isLeader: boolean; readonly isClockSettled: boolean },
  ): readonly Effect[] {
    this.#listeners.forget();
    this.health.advance(nowMs, isLeader);
    const retries = isLeader ? this.#reviewRecipients(nowMs) : [];
    if (!isLeader) {
      this.#problems.end();
      this.#events.end();
      this.#notices.due.takeAll();
      this.#incidents.end();
    }
    this.#combineProblems(() => this.#problems.takeDue(nowMs, isClockSettled));
    return [
      ...retries,
      ...this.#notifyPeople(this.#combined.check(nowMs)),
      ...this.#events.takeDue(nowMs, isClockSettled),
      ...[...this.#notices.takeDue(nowMs, isClockSettled), ...this.#incidents.takeDue(nowMs, isClockSettled)].map(
        (letter): Effect => ({ ...letter, type: 'notify' }),
      ),
      ...(isLeader && isClockSettled ? this.#weekly.takeDue(nowMs) : []).map(
        (letter): Effect => ({ ...letter, type: 'notify' }),
      ),
    ];
  }

  /** Each host that is down has its own problem, and all their messages need the rows of the same jobs. */
  #combineProblems(write: () => ReturnType<ProblemMessages['flush']>): void {
    this.#sharedRowsOf = oncePerKey((job: JobName) => rowsOf(this.#options.reads.tables, job));
    for (const letter of write()) this.#combined.addProblem(letter);
    this.#sharedRowsOf = null;
  }

  /** A new default recipient, and a channel that works again, get the missing messages now. */
  #reviewRecipients(nowMs: WallMs): readonly Effect[] {
    const worksAgain = this.health.review(nowMs);
    if (worksAgain) this.#endPauses();
    if (this.#hasNewDefaultRecipient() || worksAgain) for (const due of this.#dueProblems) due.examineAll(nowMs);
    return worksAgain ? [{ type: 'retryNow' }] : [];
  }

  #hasNewDefaultRecipient(): boolean {
    const before = this.#defaultsAddedIndex;
    const added = this.#options.reads.tables.single('defaultRecipientsAdded') ?? {};
    this.#defaultsAddedIndex = Math.max(before, ...Object.values(added));
    return this.#defaultsAddedIndex > before;
  }

  /** Returns all waiting messages now, because this node stops leading, or shuts down. */
  flush(nowMs: WallMs): readonly Effect[] {
    this.#combineProblems(() => this.#problems.flush(nowMs));
    return this.#notifyPeople(this.#combined.flush(nowMs));
  }

  useSettings(settings: NotificationSettings): void {
    this.#settings = settings;
    this.#listeners.forget();
  }

  changed(change: Change, nowMs: WallMs): readonly Effect[] {
    return collect(nowMs, (step) => this.#changed(step, change));
  }

  #changed(step: Step, change: Change): void {
    switch (change.type) {
      case 'attemptOpened':
        this.#opened(step, change);
        return;
      case 'attemptEnded':
        this.#ended(step, change);
        return;
      case 'launchEnded':
        this.#runEnded(step, change);
        return;
      case 'attemptDropped':
        if (change.end !== undefined) this.#endedAfterDeletion(step, change.end);
        return;
      case 'launchNoted':
        this.#noted(step, change.note);
        return;
      case 'jobEvent':
        this.#occurred(step, change.event);
        return;
      case 'problemChanged':
        for (const { due } of [this.#problems, this.#notices, this.#incidents])
          due.examineAt(change.id, step.nowMs + GATHER_MS);
        return;
      case 'jobDeleted':
      case 'jobRenamed':
      case 'jobSet':
      case 'workOpened':
      case 'workSetAside':
      case 'attemptStopping':
      case 'attemptWaiting':
      case 'launchBegan':
      case 'duePassed':
      case 'attemptDetached':
      case 'parentEnded':
      case 'poolFreed':
      case 'untaggedSet':
      case 'timezoneSet':
      case 'rolledBack':
      case 'cordonSet':
      case 'allowListSet':
      case 'agentChanged':
      case 'pauseChanged':
      case 'bulkChangeBegan':
      case 'audited':
        return;
      default:
        assertNever(change);
    }
  }

  /** Reads an attempt with its output. Returns null if it is no longer stored. */
  run(job: JobName, runStamp: Stamp, id: string): NotifiedAttempt | null {
    const attempts = this.#options.reads.attemptsOfRun(this.#storedName(job, id as AttemptId), runStamp);
    const record = attempts.find((each) => idOf(each) === id);
    return record === undefined ? null : this.#runOf(record, attempts);
  }

  /** Like `run`, without the other attempts of the run, of which there may be thousands. */
  attempt(job: JobName, id: AttemptId): NotifiedAttempt | null {
    const record = this.#record(job, id);
    return record === undefined ? null : this.#runOf(record, [record]);
  }

  #record(job: JobName, id: AttemptId): AttemptRecord | undefined {
    return findAttempt(this.#options.reads.tables, this.#storedName(job, id), stampOf(id), nodeOf(id));
  }

  /** The attempts of a job with `per_node` belong to its instances. */
  #storedName(job: JobName, id: AttemptId): JobName {
    const isPerNode = !isInstanceName(job) && this.#options.reads.tables.get('perNodeJobs', job) !== undefined;
    return isPerNode ? instanceName(job, nodeOf(id)) : job;
  }

  /** Whether the end of each attempt of a job may be sent to somebody. Templates can list all attempts of its run. */
  #reportsAttempts(name: JobName): boolean {
    const { notify = null, ownerEmail = '' } = this.#job(jobOfInstance(name)) ?? {};
    const { memoryOver, cpuOver, fasterThan } = notify ?? noPolicy;
    const isGeneral = (['webhook-endpoint', 'cronitor-endpoint'] as const).some(
      (channel) => hasChannel(this.#settings, channel) || this.#options.reads.hasChannelElsewhere(channel),
    );
    const hasLimits = (memoryOver ?? cpuOver ?? fasterThan ?? null) !== null;
    return isGeneral || hasLimits || (notify === null ? ownerEmail !== '' : hasNotificationFor(notify, 'output'));
  }

  #runOf(record: AttemptRecord, attempts: readonly AttemptRecord[]): NotifiedAttempt {
    const output = this.#options.reads.output(record);
    const ending = readFailure(record);
    const run = withOutput(record, output, attempts);
    return ending ? withFields(run, { ending }) : run;
  }

  /** Returns the attempt that has made a run succeed. Null if it is no longer stored. */
  #successOf(job: JobName, runStamp: Stamp): NotifiedAttempt | null {
    const attempts = this.#options.reads.attemptsOfRun(job, runStamp);
    const record = attempts.findLast(isLateSuccess) ?? decisiveAttempt(attempts, 'succeeded');
    if (record !== undefined) return this.#runOf(record, attempts);
    return this.#gone?.runStamp === runStamp ? this.#gone : null;
  }

  /** People hear of the events of a problem when it is examined. */
  #occurred(step: Step, event: JobEvent): void {
    const { nowMs, out } = step;
    const audiences = this.#audiencesOf(event.job);
    if (event.type === 'recovery') {
      this.#recovered = { event, told: new Map(audiences.map((one) => [one.listener.hash, this.told.expected(one)])) };
      this.#releaseWithheld(event.job, nowMs);
    }
    for (const audience of audiences) {
      const { isPerson, recipient } = audience.listener;
      if (!isPerson) out.push(...this.#events.occurred(audience, event, nowMs));
      else if (event.problem === undefined) {
        const letter = this.#events.letterOf({ audience, event, seenMs: nowMs }, nowMs);
        if (letter !== null) this.#post(step, recipient, letter);
      }
    }
  }

  #releaseWithheld(job: JobName, nowMs: WallMs): void {
    const problem = this.#withheld.release(job);
    if (problem === undefined) return;
    for (const { due } of [this.#problems, this.#events]) due.examineAt(problem, nowMs + GATHER_MS);
  }

  /** Reports something that happens to a single run, and is no trouble of its job. */
  #notify(step: Step, notification: Notification): void {
    for (const { listener } of this.#audiencesOf(notification.job))
      if (listener.topics.has(notification.event)) this.#post(step, listener.recipient, { notification });
  }

  #opened(step: Step, change: Opened): void {
    const { job, id, runStamp, node, scheduledAtMs, assignedAtNs, attempt, cause } = change.start;
    if (change.isMoved !== true) {
      const stored = cause === 'manual' ? this.#firstAttempt(change.start) : undefined;
      const isTrial = stored !== undefined && isTrialRun(stored);
      const startedBy = stored?.startedBy;
      const start = { cause, scheduledAtMs, isTrial, ...(startedBy === undefined ? {} : { startedBy }) };
      const begun = { startedAtNs: assignedAtNs, finishedAtNs: wallNs(0n), outcome: 'running', node } as const;
      const run = soleAttempt({ id, job, runStamp, attempt, output: '', ...start, ...begun });
      step.out.push({ type: 'attemptBegan', run });
      this.#handOver(step, run, '', isTrial ? ['pre-webhook-endpoint'] : ['pre-webhook-endpoint', 'cronitor-endpoint']);
      const isReported = change.isReported === true && attempt === 1 && this.#isFirstStart(runStamp);
      if (isReported && !isTrial) this.#notify(step, runNotification('start', run));
    }
  }

  #firstAttempt({ job, id, runStamp, attempt }: Opened['start']): AttemptRecord | undefined {
    return (attempt === 1 ? this.#record(job, id) : undefined) ?? this.#options.reads.attemptsOfRun(job, runStamp)[0];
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
    const { job, runStamp, id } = change;
    const stored = this.#reportsAttempts(job) ? this.run(job, runStamp, id) : this.attempt(job, id);
    const run = stored ?? goneRun(change);
    if (stored === null) this.#gone = run;
    this.#checkUsage(step, run);
    if (!change.isRetried) this.#reportEnd(step, run, change.problem !== undefined);
  }

  #endedAfterDeletion(step: Step, { attempt, output, result }: DroppedEnd): void {
    const run = withOutput(attempt, output);
    if (run.outcome !== 'success' || this.#gone?.runStamp !== run.runStamp) this.#gone = run;
    this.#checkUsage(step, run);
    this.#reportEnd(step, run);
    if (result === null || run.isTrial === true) return;
    if (!isStoppedResult(result)) this.#lastRunEnded(step, isFailedResult(result) ? this.#gone : run, result);
    this.#reportResult(step, run, result);
  }

  /** A deleted job has no problems, so the state has no event for the end of the run that was still in progress. */
  #lastRunEnded(step: Step, run: NotifiedAttempt, result: RunResult): void {
    const { job, runStamp, id: attemptId } = run;
    const [atMs, about] = [step.nowMs, { job, problem: undefined, order: Number.MAX_SAFE_INTEGER }];
    const failed = { state: 'failed', runStamp, dueMs: atMs, atMs, count: 1, attemptId } as const;
    const event: JobEvent = isFailedResult(result)
      ? { ...about, type: 'failure', evidence: { ...noEvidence, run: failed, startedMs: atMs } }
      : {
          ...about,
          type: 'recovery',
          runStamp,
          atMs,
          sinceMs: atMs,
          // The loss was reported regardless of `after_failures`, and without a record.
          failures: { count: run.isCorrected === true ? Number.MAX_SAFE_INTEGER : 0, hasPaused: false },
          ended: [],
        };
    const notification = event.type === 'failure' ? failureNotification(run) : runNotification('recovery', run);
    for (const audience of this.#audiencesOf(job))
      if (isNews(event, audience.listener, this.told.expected(audience)))
        this.#post(step, audience.listener.recipient, { notification });
  }

  /** Reports the result of a last attempt. `isRecovery`: the owner gets an all-clear instead. */
  #reportEnd(step: Step, run: NotifiedAttempt, isRecovery = false): void {
    const job = this.#job(run.job);
    const notify = job?.notify ?? null;
    const ownerEmail = notify === null ? (job?.ownerEmail ?? '') : '';
    const isCombined = this.#combinesOwnerMails;
    step.out.push({ type: 'attemptEnded', run, ownerEmail: isCombined ? '' : ownerEmail });
    if (isCombined && ownerEmail !== '' && run.outcome === 'success' && concernsJob(run) && !isRecovery)
      for (const owner of eachAddressOf({ type: 'mail', to: ownerEmail }))
        this.#post(step, owner, { notification: notificationOf(run) });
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
  #handOver(step: Step, run: NotifiedAttempt, ownerEmail: string, channels: readonly GeneralChannel[]): void {
    for (const channel of channels) {
      if (!hasChannel(this.#settings, channel) && this.#options.reads.hasChannelElsewhere(channel))
        step.out.push({ type: 'handOver', channel, run, ownerEmail });
    }
  }

  /**
   * Reports if the attempt has used more memory or processor time than the job allows, or has succeeded unusually
   * early.
   */
  #checkUsage(step: Step, run: NotifiedAttempt): void {
    if (run.isTrial === true) return;
    const { memoryOver = null, cpuOver = null, fasterThan = null } = this.#job(run.job)?.notify ?? noPolicy;
    const tookMs = Number((run.finishedAtNs - run.startedAtNs) / 1_000_000n);
    // Without a ping at its start, the duration of a heartbeat's run isn't known.
    const hasDuration = run.finishedAtNs > run.startedAtNs;
    if (
      fasterThan !== null &&
      hasDuration &&
      run.outcome === 'success' &&
      run.hadNothingToDo !== true &&
      tookMs < (millisecondsOf(fasterThan) ?? 0)
    )
      this.#notify(step, fastNotification(run, formatDuration(tookMs), fasterThan));
    const { memoryBytes = 0, cpuMs = 0 } = run.measured ?? {};
    const memory = parseMemoryLimit(memoryOver ?? '');
    const mostBytes = memory.ok && memory.bytes !== null ? memory.bytes : null;
    if (memoryOver !== null && mostBytes !== null && BigInt(memoryBytes) > mostBytes)
      this.#notify(step, memoryNotification(run, memoryBytes, memoryOver));
    if (cpuOver !== null && cpuMs > (millisecondsOf(cpuOver) ?? Number.POSITIVE_INFINITY))
      this.#notify(step, cpuNotification(run, cpuMs, cpuOver));
  }

  #runEnded(step: Step, { job: name, runStamp, status, result, ...change }: RunEnded): void {
    const isCorrection = change.isCorrection === true;
    if (result === null || (isCorrection && result !== 'succeeded')) return;
    const attempts =
      change.dropped === undefined ? this.#options.reads.attemptsOfRun(name, runStamp) : [change.dropped];
    if (isFailedStatus(status)) this.#reportDroppedRetries(step, name, attempts);
    // The failure of a job that still exists is reported as an event of its problem.
    if (isFailedResult(result) && change.dropped === undefined) return;
    // A correction is about the attempt whose success was reported late, even if others have succeeded before.
    const corrected = isCorrection ? attempts.findLast(isLateSuccess) : undefined;
    const record = corrected ?? decisiveAttempt(attempts, result);
    const run = record === undefined ? this.#gone : this.#runOf(record, attempts);
    if (run === null || run.runStamp !== runStamp) return;
    if (isCorrection) this.#reportEnd(step, run, this.#recovered?.event.runStamp === runStamp);
    if (change.dropped !== undefined && run.isTrial !== true) this.#lastRunEnded(step, run, result);
    if (change.hadNothingToDo !== true || change.isReported === true)
      this.#reportResult(step, run, result, change.hadNothingToDo);
  }

  /** Reports that a run has succeeded, or was stopped. `run`: the attempt that determined the result. */
  #reportResult(step: Step, run: NotifiedAttempt, result: RunResult, hadNothingToDo = false): void {
    if (run.isTrial === true || isFailedResult(result)) return;
    if (isStoppedResult(result)) {
      this.#notify(step, stoppedNotification(run));
      return;
    }
    if (run.startedBy?.how === 'done') return;
    const recovered = this.#recovered?.event.runStamp === run.runStamp ? this.#recovered : null;
    const listeners = this.#audiencesOf(run.job).map(({ listener }) => listener);
    for (const listener of listeners) {
      if (hadNothingToDo && !hasSeenStart(listener, listeners)) continue;
      const told = recovered?.told.get(listener.hash);
      const getsAllClear = recovered !== null && told !== undefined && isNews(recovered.event, listener, told);
      if (!listener.topics.has('success') || (listener.isPerson && getsAllClear)) continue;
      // A success resolves an incident, too.
      const knownAs = recovered !== null && told !== undefined ? knownNameOf(recovered.event, listener, told) : run.job;
      const notification = { ...runNotification('success', run), ...(knownAs !== run.job && { knownAs }) };
      this.#post(step, listener.recipient, { notification });
    }
  }

  /**
   * Reports the failed attempts of a run that were going to be retried, but whose retries were dropped: their node is
   * gone, or the next run has replaced them. The other failures were reported when they happened.
   */
  #reportDroppedRetries(step: Step, name: JobName, attempts: readonly AttemptRecord[]): void {
    const job = this.#options.reads.job(name);
    // If the attempt ended while another server was the leader, the job's settings show whether a retry was planned.
    const wasRetried = (record: AttemptRecord): boolean =>
      this.#failedAttempts.get(idOf(record)) ?? (job !== undefined && allowsRetry(job, record));
    const retried = attempts.filter((record) => record.attempt > 1 || wasRetried(record));
    for (const record of lastAttempts(retried))
      if (wasRetried(record)) this.#reportEnd(step, this.#runOf(record, attempts));
  }

  #noted(step: Step, note: RunNote): void {
    if (note.reason.code === 'run_stopped')
      this.#notify(step, { ...missedNotification({ ...note, job: jobOfInstance(note.job) }), event: 'stopped' });
  }

  /** Returns the message about a run to a recipient that is not in the job's `notify` setting. */
  reportRun(recipient: Recipient, run: NotifiedAttempt, nowMs: WallMs): readonly Effect[] {
    return collect(nowMs, (step) => this.#post(step, recipient, { notification: notificationOf(run) }));
  }

  #job(name: JobName): Addressee | undefined {
    const { reads } = this.#options;
    return reads.job(name) ?? this.#ephemeral.get(name) ?? reads.deletedJob(name);
  }

  #audiencesOf(name: JobName): readonly Audience[] {
    const { reads } = this.#options;
    const job = currentName(reads.tables, jobOfInstance(name));
    const stored = reads.job(job);
    const deleted = stored === undefined ? reads.deletedJob(job) : undefined;
    const addressee = stored ?? this.#ephemeral.get(job) ?? deleted;
    const listeners = addressee === undefined ? [] : this.#listeners.of(withoutCountedFailures(addressee, stored));
    if (listeners.length === 0) return [];
    const jobId = (deleted?.id ?? reads.tables.get('jobIds', job) ?? this.#ephemeralIds.get(job)) || job;
    if (stored?.ephemeral === true) forgetOldest(this.#ephemeralIds.set(job, jobId));
    return listeners.map((listener) => ({ job, jobId, owner: stored?.owner ?? '', listener }));
  }

  #isFirstStart(runStamp: Stamp): boolean {
    const key = String(runStamp);
    // Removes the key and adds it again, so that it is the last one to be forgotten.
    const isFirst = !this.#startedRuns.delete(key);
    this.#startedRuns.add(key);
    forgetOldest(this.#startedRuns);
    return isFirst;
  }

  /** Sends a message that belongs to no problem. Those to people are combined. */
  #post({ nowMs, out }: Step, recipient: Recipient, letter: Letter): void {
    if (recipient.type === 'mail' || this.#isChat(recipient))
      out.push(...this.#notifyPeople(this.#combined.add(recipient, letter, nowMs)));
    else out.push({ type: 'notify', recipient, ...letter });
  }

  #notifyPeople(letters: readonly AddressedLetter[]): readonly Effect[] {
    return letters.map((letter) => {
      const { recipient, notification: first, current = () => first } = letter;
      const notification = this.#problems.withThread(recipient, first);
      const threaded = (nowMs: WallMs): Notification | null => {
        const latest = current(nowMs);
        return latest === first ? notification : latest && this.#problems.withThread(recipient, latest);
      };
      return { ...letter, type: 'notify', notification, current: threaded };
    });
  }

  #showsEvent(recipient: Recipient): boolean {
    const webhook = recipient.type === 'namedWebhook' ? this.#options.reads.webhook(recipient.name) : undefined;
    return webhook === undefined || showsEvent(webhook);
  }

  #isChat(recipient: Recipient): boolean {
    if (recipient.type !== 'namedWebhook') return recipient.type === 'slackTeam' || recipient.type === 'slackWebhook';
    const webhook = this.#options.reads.webhook(recipient.name);
    return webhook !== undefined && isForPeople(webhook);
  }
}

/** With `per_node`, the row of each node has already counted its failures. */
const withoutCountedFailures = (addressee: Addressee, job: JobRecord | undefined): Addressee =>
  job?.perNode === true && job.notify !== null
    ? { ...addressee, notify: { ...job.notify, afterFailures: null } }
    : addressee;

const hasChannel = (settings: NotificationSettings, channel: GeneralChannel): boolean =>
  (settings[generalChannels[channel]] || null) !== null;

const RECENT_ENTRIES = 8_192;
const FORGOTTEN_AT_ONCE = 256;

/** Deletes the oldest entries if there are too many. */
function forgetOldest(recent: Set<string> | Map<string, unknown>): void {
  if (recent.size <= RECENT_ENTRIES) return;
  // V8 has to skip all deleted entries to find the first one, so several are deleted at once.
  for (const oldest of recent.keys()) {
    if (recent.size <= RECENT_ENTRIES - FORGOTTEN_AT_ONCE) return;
    recent.delete(oldest);
  }
}

/** Returns the attempt that explains the result of a run. Undefined if it is no longer stored. */
function decisiveAttempt(attempts: readonly AttemptRecord[], result: RunResult): AttemptRecord | undefined {
  // A rollout can be stopped between two nodes.
  if (isStoppedResult(result)) return attempts.findLast(wasStopped) ?? attempts.at(-1);
  if (isFailedResult(result)) return lastAttempts(attempts).find((record) => !hasSucceeded(record)) ?? attempts.at(-1);
  return attempts.findLast(hasSucceeded);
}

const isLateSuccess = ({ state }: AttemptRecord): boolean => state.type === 'corrected' && state.result === 'success';

/** Whether the attempt was unsuccessful, and the job's settings allow another one. */
const allowsRetry = ({ retries, onLost }: JobRecord, { state, attempt }: AttemptRecord): boolean =>
  state.result === 'lost' ? onLost === 'rerun' : state.result === 'failed' && attempt <= retries;

const noPolicy: NotifyPolicy = { on: [], to: [] };

/** Parameters with their default values are the same for each run, so only those of requested runs say which one it was. */
function describeInput(run: Run | undefined, reads: NotifierReads): readonly string[] {
  if (run?.purpose === undefined || run.purpose.id === '') return [];
  const params = Object.entries(reads.paramsOf(run)).flatMap(([name, value]) =>
    value === '' ? [] : `${name}=${value}`,
  );
  const keys = run.purpose.key === undefined ? [] : [`key ${run.purpose.key}`];
  // Messages shorten this list, and only the key identifies a planned run.
  return planKeyOf(run) === undefined ? [...params, ...keys] : [...keys, ...params];
}

/**
 * Returns an attempt that is no longer stored, because its job was deleted. For ephemeral jobs, the change contains its
 * output.
 */
function goneRun(change: Ended): NotifiedAttempt {
  const { output, measured, ending } = change.ephemeral ?? {};
  const text = output === undefined ? '' : outputText(output);
  return soleAttempt({ ...change, output: text, ...(measured && { measured }), ...(ending && { ending }) });
}
