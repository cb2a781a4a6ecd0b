import { assertNever } from '../../src/common/assert.ts';
import { type JobName, monoMs, type NodeName, type WallMs, wallMs, wallMsOf } from '../../src/common/units.ts';
import { failureReasonOf } from '../../src/notifications/failure-reason.ts';
import { notificationLimits } from '../../src/notifications/limits.ts';
import { type JobLabel, titleOf } from '../../src/notifications/message-texts.ts';
import type { NotifiedExecution } from '../../src/notifications/notification.ts';
import { type WebhookSource, wasStopped } from '../../src/notifications/notifications.ts';
import { Outbox, SendRefused } from '../../src/notifications/outbox.ts';
import type { Senders } from '../../src/notifications/senders.ts';
import { type NotificationSettings, reportsEveryRun } from '../../src/notifications/settings.ts';
import type { Timers } from '../../src/platform/timers.ts';
import { runtimeLimits } from '../../src/runtime/limits.ts';
import { type Actor, type ActorDefinition, type Context, localRef, type ReplyToken } from '../../src/runtime/types.ts';
import type { CalendarSource } from '../../src/schedule/calendars.ts';
import { openStoredSecret, type SecretKeys } from '../../src/security/secret-keys.ts';
import type { JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import { readVersion } from '../../src/state/jobs/job-changes.ts';
import type { JobRecord, SubmittedJob } from '../../src/state/jobs/records.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { matchesTags, neededTags, parseTags, tagsWithName } from '../../src/state/nodes/targets.ts';
import { StoredOutcomes } from '../../src/state/runs/history/outcomes.ts';
import { runLimits } from '../../src/state/runs/limits.ts';
import { describeNoteReason } from '../../src/state/runs/note-reasons.ts';
import type { ExecutionRecord, RunNote } from '../../src/state/runs/records.ts';
import { hasSucceeded, resultOfNote } from '../../src/state/runs/run-results.ts';
import { isTrialRun } from '../../src/state/runs/runs.ts';
import { LocalTimes, zoneOfJob } from '../../src/state/schedules/local-time.ts';
import { StoredCalendars } from '../../src/state/schedules/schedule-sources.ts';
import type { UntaggedRule } from '../../src/state/settings/records.ts';
import type { StorePort } from '../../src/store/port.ts';
import { Proposer } from '../log/client.ts';
import type { LogCommand } from '../log/protocol.ts';
import type { Member, MembershipCommand } from '../membership/protocol.ts';
import type { StateCommand } from '../state/protocol.ts';
import { findAcknowledgements } from './core/acknowledgements.ts';
import { Alarms } from './core/alarms.ts';
import { type GeneralChannel, generalChannels } from './core/handed-messages.ts';
import { Handover } from './core/handover.ts';
import { channelsIn, Notifier } from './core/notifier.ts';
import { SettledClock } from './core/settled-clock.ts';
import { OtherServers } from './other-servers.ts';
import type { NotifierCommand, TestReport } from './protocol.ts';

export const limits = {
  /**
   * Maximum number of log lines per second about failed, missed and skipped runs. The others are summarised in one
   * line.
   */
  failureLinesPerSecond: 100,
} as const;

type EndedAttempt = Pick<
  Extract<Change, { type: 'executionEnded' }>,
  'job' | 'id' | 'node' | 'attempt' | 'outcome' | 'isRetried'
>;

/**
 * Logs each run that failed, was lost, was missed or was skipped. If there are more than `limits.failureLinesPerSecond`
 * per second, the remaining ones are only counted.
 */
class FailureLog {
  readonly #context: Pick<Context<never>, 'log' | 'count'>;
  #linesLeft: number = limits.failureLinesPerSecond;
  #suppressed = 0;

  constructor(context: Pick<Context<never>, 'log' | 'count'>) {
    this.#context = context;
  }

  /** Logs how many runs were left out of the log in the last second. Must be called every second. */
  nextSecond(): void {
    if (this.#suppressed > 0) {
      this.#context.log.warn('too many runs failed, were missed or were skipped, so some were not logged', {
        suppressed: this.#suppressed,
      });
    }
    this.#suppressed = 0;
    this.#linesLeft = limits.failureLinesPerSecond;
  }

  /** `readRun` is only called if a line is logged, because reading the run takes time. */
  ended(change: EndedAttempt, readRun: () => Pick<NotifiedExecution, 'output' | 'droppedBytes' | 'stop'> | null): void {
    const { job, id, node, attempt, outcome, isRetried } = change;
    if (outcome === 'success') return;
    this.#context.count(`executions_failed_total{outcome="${outcome}"}`);
    if (!this.#mayLog()) return;
    const run = readRun();
    const { exitCode, error, lastLine } = failureReasonOf(run ?? { output: '' });
    const fields = { job, attempt, ...(exitCode === null ? {} : { exitCode }), error, lastLine, isRetried, node, id };
    if (run !== null && wasStopped(run)) this.#context.log.info('a run was stopped', { ...fields, reason: run.stop });
    else if (outcome === 'lost') this.#context.log.error('a run was lost', fields);
    else this.#context.log.error('a run failed', fields);
  }

  noted({ job, kind, count, reason, fromMs, toMs }: RunNote): void {
    const result = resultOfNote({ kind, reason });
    this.#context.count(`launches_not_run_total{kind="${result}"}`, count);
    if (!this.#mayLog()) return;
    const due = new Date(fromMs).toISOString();
    const fields = {
      job,
      reason: describeNoteReason(reason),
      due,
      ...(count === 1 ? {} : { until: new Date(toMs).toISOString(), runs: count }),
    };
    if (result === 'missed') this.#context.log.warn('a run was missed', fields);
    else this.#context.log.info('a run was skipped', fields);
  }

  #mayLog(): boolean {
    if (this.#linesLeft === 0) this.#suppressed += 1;
    else this.#linesLeft -= 1;
    return this.#suppressed === 0;
  }
}

export interface NotifierConfig {
  readonly nodeName: NodeName;
  /** The URL of the web interface for links, ending in a slash. Empty if it isn't configured. */
  readonly publicUrl: string;
  readonly settings: NotificationSettings;
  /** Whether connections to other servers are encrypted. */
  readonly isEncrypted?: boolean;
}

export interface NotifierPorts {
  readonly store: StorePort;
  readonly senders: Senders;
  readonly secretKeys: SecretKeys;
  readonly timers: Timers;
  readonly rules: (calendars: CalendarSource, readDefaultZone: () => string | null) => JobRules;
}

/** How long a node that shuts down waits for messages that are still being sent. */
const DRAIN_MS = 3_000;
const DRAIN_TIMER = 'drain';
const SECOND_TIMER = 'second';
const LAST_CHANGES_TIMER = 'last changes';
const SEND_MS = 4 * notificationLimits.sendMs;

/**
 * The `state` actor sends most changes with `sendSoon`. So the last changes that were committed under this leader
 * arrive within this time after it has stopped leading, or after the node has begun to stop.
 */
const LAST_CHANGES_MS = 2 * runtimeLimits.sendSoonMs;

/** Changes that are older than this have reached this actor, unless the node is overloaded. */
const COMMITTED_MS = 500;

/** Maximum number of missed runs that wait until the clock can be trusted. They need about 15 MB. */
const MAX_UNCONFIRMED = 65_536;

/**
 * Reports failures and other events of jobs, in the log and by email, webhook or Slack. Only the notifier of the leader
 * is active, so that each event is reported once.
 *
 * The notifier only observes the state, and no other actor waits for it. So a slow mail server can't delay any job.
 */
class NotifierActor implements Actor<NotifierCommand> {
  readonly #context: Context<NotifierCommand>;
  readonly #reader: StateReader;
  readonly #notifier: Notifier;
  readonly #alarms: Alarms;
  readonly #outbox: Outbox;
  readonly #failureLog: FailureLog;
  readonly #clock: SettledClock;
  readonly #others: OtherServers;
  readonly #proposer: Proposer;
  readonly #handover: Handover;
  /** Missed runs that are only reported if they are still in the past when the clock can be trusted. */
  readonly #unconfirmed: RunNote[] = [];
  #settings: NotificationSettings;
  #isLeader = false;
  #offline: readonly Member[] = [];
  /** The changes that `state` sends to this actor. */
  #watched: 'runs' | 'troubles' | null = null;
  /** When this node stopped leading. */
  #ledUntilMs = Number.NEGATIVE_INFINITY;
  #defaultUntagged: UntaggedRule = 'all';
  #whenStopped: (() => void) | null = null;

  constructor(context: Context<NotifierCommand>, config: NotifierConfig, ports: NotifierPorts) {
    const { nodeName, publicUrl, settings } = config;
    this.#context = context;
    this.#settings = settings;
    this.#clock = new SettledClock(context);
    this.#proposer = new Proposer(context, nodeName, { mayForward: true });
    this.#reader = new StateReader(ports.store.open('state', 'read'));
    this.#failureLog = new FailureLog(context);
    this.#outbox = new Outbox({
      log: context.log,
      count: (name) => context.count(name),
      timers: ports.timers,
      nowMs: () => context.monoNow(),
      // If this server can't reach the receiver, others try it within the same attempt.
      timeoutMs: SEND_MS,
    });
    const rules = ports.rules(new StoredCalendars(this.#reader), () => this.#reader.timezone()?.name ?? null);
    const reads = {
      job: (name: Parameters<StateReader['job']>[0]) => this.#reader.job(name),
      deletedJob: (name: JobName) => this.#deletedJob(name),
      latestExecutions: (name: JobName) => this.#reader.latestExecutions(name, runLimits.executionsPerJob),
      executions: (job: ExecutionRecord['job'], runStamp: ExecutionRecord['runStamp']) =>
        this.#executions(job, runStamp),
      output: (record: ExecutionRecord) => this.#reader.output(record),
      untagged: () => this.#reader.untagged() ?? this.#defaultUntagged,
      waitOf: (name: JobName, dueMs: WallMs) => new StoredOutcomes(this.#reader, name, rules).waitOf(dueMs),
      offlineNode: (job: JobRecord) => {
        const needed = parseTags(neededTags(job));
        return this.#offline.find(({ name, tags }) => matchesTags(needed, tagsWithName(name, tags)))?.name ?? null;
      },
      awaitsPool: (name: JobName) => this.#reader.waitingWork(name).some(({ waits }) => waits?.for === 'pool'),
      acknowledgements: (nowMs: WallMs) =>
        findAcknowledgements(this.#reader.single('acknowledged') ?? [], nowMs, (name, sinceMs) =>
          this.#reader
            .latestExecutions(name, runLimits.executionsPerJob)
            .some((one) => hasSucceeded(one) && !isTrialRun(one) && wallMsOf(one.finishedAtNs) > sinceMs),
        ),
    };
    const post = (delivery: Parameters<Outbox['post']>[0]): void => this.#outbox.post(delivery);
    const nowMs = (): WallMs => wallMsOf(context.wallNowNs());
    const webhooks: WebhookSource = {
      find: (name) => this.#reader.get('webhooks', name),
      secretOf: (name) => this.#secretOf(name, nodeName, ports.secretKeys),
      publicUrl,
    };
    const labelOf = (name: JobName): JobLabel => {
      const job = this.#reader.job(name) ?? this.#deletedJob(name);
      const times = new LocalTimes(zoneOfJob(rules, job), nowMs(), 'minute');
      return { title: job === undefined ? name : titleOf(job), times };
    };
    const others = new OtherServers(context, { nodeName, isEncrypted: config.isEncrypted === true });
    this.#others = others;
    const sending = { senders: others.assist(ports.senders), ownSenders: ports.senders, others };
    this.#notifier = new Notifier({ nodeName, reads, webhooks, labelOf, ...sending, post, nowMs }, settings);
    this.#handover = new Handover({
      jobsAfter: (name, limit) => this.#reader.jobsAfter(name, limit),
      notes: (name) => this.#reader.notes(name),
      latestExecutions: reads.latestExecutions,
      mark: () => this.#reader.single('notified'),
    });
    this.#alarms = new Alarms({
      rules,
      job: reads.job,
      jobsAfter: (name, limit) => this.#reader.jobsAfter(name, limit),
      jobCount: () => this.#reader.jobCount(),
      mark: () => this.#reader.single('notified'),
      pauses: () => this.#reader.list('schedulePauses'),
      notes: (name) => this.#reader.notes(name),
      waitingWork: (name) => this.#reader.waitingWork(name),
      executions: (name) => this.#reader.executions(name),
      openExecutions: (name) => this.#reader.openExecutions(name),
      latestExecutions: (name) => this.#reader.latestExecutions(name, runLimits.executionsPerJob),
      run: (record) => ({ ...record, id: `${record.stamp}-${record.node}`, output: '', executions: [record] }),
    });
    this.#eachSecond();
    context.ready();
  }

  #deletedJob(name: JobName): SubmittedJob | undefined {
    const deleted = this.#reader.deletedJob(name);
    return deleted === undefined ? undefined : readVersion(deleted.former);
  }

  #secretOf(name: string, nodeName: NodeName, keys: SecretKeys): string {
    keys.look();
    const opened = openStoredSecret(keys, name, this.#reader.get('secrets', name), nodeName);
    if (!opened.ok) throw new SendRefused(opened.problem);
    return opened.value;
  }

  peerStarted(actor: string): void {
    this.#proposer.peerStarted(actor);
    if (actor === 'membership') {
      const watcher = this.#context.self;
      this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher });
    }
    if (actor === 'state') this.#watchState();
    if (actor === 'log') {
      const watcher = this.#context.self;
      this.#context.send(localRef<LogCommand>('log'), { type: 'watchLeadership', watcher });
    }
  }

  receive(message: NotifierCommand, token: ReplyToken | null): void {
    switch (message.type) {
      case 'leadership':
        this.#proposer.leadershipChanged(message);
        if (message.isLeader && !this.#isLeader) {
          this.#alarms.begin();
          this.#handover.begin(this.#context.monoNow());
        }
        if (this.#isLeader && !message.isLeader) {
          this.#ledUntilMs = this.#context.monoNow();
          this.#notifier.flush();
        }
        this.#isLeader = message.isLeader;
        this.#defaultUntagged = message.untagged ?? 'all';
        return;
      case 'following':
        return;
      case 'changed':
        // The next leader ignores changes that it applied before it was elected. A few changes may be reported by both
        // leaders, which is better than by none.
        if (this.#isLeader || this.#context.monoNow() - this.#ledUntilMs <= LAST_CHANGES_MS) {
          for (const change of message.changes) this.#changed(change);
        }
        return;
      case 'proposalApplied':
      case 'proposalRefused':
        this.#proposer.receive(message);
        return;
      case 'useSettings':
        this.#settings = message.settings;
        this.#notifier.useSettings(message.settings);
        this.#watchState();
        return;
      case 'members':
        this.#others.update(message.members);
        this.#offline = message.members.filter(({ status }) => status !== 'alive');
        if (this.#wantedChanges !== this.#watched) this.#watchState();
        return;
      case 'reportRun':
        this.#notifier.reportRun(message.recipient, message.run);
        return;
      case 'sendSummary': {
        const { sent } = message;
        this.#notifier.sendSummary(message, sent === null, (failure) =>
          this.#context.enter(() => {
            const report: TestReport = { failure };
            if (sent !== null) this.#proposer.propose({ type: 'recordSentSummary', sent }, () => undefined);
            if (token !== null) this.#context.reply(token, report);
          }),
        );
        return;
      }
      case 'sendForServer':
        this.#notifier.sendForServer(message.message, (failure) => {
          const report: TestReport = { failure };
          this.#context.enter(() => token !== null && this.#context.reply(token, report));
        });
        return;
      case 'listChannels':
        if (token !== null) this.#context.reply(token, channelsIn(this.#settings));
        return;
      case 'sendTest':
        this.#notifier.test(message.to, (failure) => {
          const report: TestReport = { failure };
          this.#context.enter(() => token !== null && this.#context.reply(token, report));
        });
        return;
      default:
        assertNever(message);
    }
  }

  timer(key: string): void {
    if (key === DRAIN_TIMER) this.#stopped();
    else if (key === LAST_CHANGES_TIMER) this.#drain();
    else if (!this.#proposer.timer(key)) this.#eachSecond();
  }

  stop(done: () => void): void {
    this.#whenStopped = done;
    this.#context.arm(DRAIN_TIMER, monoMs(this.#context.monoNow() + DRAIN_MS));
    this.#context.arm(LAST_CHANGES_TIMER, monoMs(this.#context.monoNow() + LAST_CHANGES_MS));
  }

  #drain(): void {
    this.#reportMissed();
    this.#notifier.flush();
    this.#outbox.whenIdle(() => this.#context.enter(() => this.#recordMark(() => this.#stopped())));
  }

  #stopped(): void {
    if (this.#whenStopped === null) return;
    const unsent = this.#outbox.held;
    if (unsent > 0)
      this.#context.log.warn('the node is stopping, and some notifications were not delivered', { unsent });
    this.#context.disarm(DRAIN_TIMER);
    this.#whenStopped();
    this.#whenStopped = null;
  }

  #eachSecond(): void {
    this.#failureLog.nextSecond();
    if (this.#clock.isSettled()) {
      this.#reportMissed();
      const alarms = this.#isLeader ? this.#alarms.check(this.#context.wallNow()) : [];
      for (const notification of alarms) this.#notifier.notify(notification);
    }
    if (this.#isLeader && this.#clock.isSettled())
      this.#notifier.catchUp(this.#handover.check(this.#context.monoNow(), this.#context.wallNow()));
    this.#notifier.check();
    this.#recordMark(() => undefined);
    if (this.#watched !== null && this.#wantedChanges !== this.#watched) this.#watchState();
    this.#context.gauge('notifications_waiting', this.#outbox.held);
    this.#context.arm(SECOND_TIMER, monoMs(this.#context.monoNow() + 1_000));
  }

  /** Stores which news people have received, if this has changed. Then calls `done`. */
  #recordMark(done: () => void): void {
    // A former leader doesn't know what has happened since then.
    const pastMs = this.#isLeader ? COMMITTED_MS : this.#context.monoNow() - this.#ledUntilMs;
    const mark = this.#handover.isDone
      ? this.#notifier.takeMark(wallMs(Math.max(0, this.#context.wallNow() - pastMs)), this.#handover.isMarkMissing)
      : null;
    if (mark === null) {
      done();
      return;
    }
    this.#handover.isMarkMissing = false;
    this.#proposer.propose({ type: 'recordNotified', mark }, done);
  }

  /**
   * Reports the missed runs that had to wait. Those in the future were recorded while the clock was ahead, and will
   * still take place.
   */
  #reportMissed(): void {
    const nowMs = this.#context.wallNow();
    for (const note of this.#unconfirmed.splice(0)) {
      if (note.toMs <= nowMs) this.#notifier.changed({ type: 'launchNoted', note });
    }
  }

  /**
   * Subscribes to changes of the state. Changes about successful runs are only requested if the settings require
   * notifications about every run.
   */
  #watchState(): void {
    const of = this.#wantedChanges;
    this.#watched = of;
    this.#context.send(localRef<StateCommand>('state'), { type: 'watchState', watcher: this.#context.self, of });
  }

  get #wantedChanges(): 'runs' | 'troubles' {
    const channels = Object.keys(generalChannels) as GeneralChannel[];
    const reportsRuns = reportsEveryRun(this.#settings) || channels.some((channel) => this.#others.has(channel));
    return reportsRuns || this.#notifier.awaitsSuccess ? 'runs' : 'troubles';
  }

  #changed(change: Change): void {
    this.#handover.changed(change);
    if (change.type === 'executionEnded') {
      const { job, runStamp, id } = change;
      this.#failureLog.ended(change, () => this.#notifier.run(job, runStamp, id));
    } else if (change.type === 'executionDropped' && change.end !== undefined) {
      const { execution, output } = change.end;
      const run = { ...execution, output: Buffer.from(output).toString() };
      if (run.outcome !== 'running')
        this.#failureLog.ended({ ...run, id: change.id, outcome: run.outcome, isRetried: false }, () => run);
    } else if (change.type === 'launchNoted') this.#failureLog.noted(change.note);
    else if (change.type === 'jobSet' && change.schedule.hasAlarm === true) this.#alarms.add(change.schedule.name);
    if (change.type === 'launchNoted' && this.#isUncertain(change.note)) this.#unconfirmed.push(change.note);
    else this.#notifier.changed(change);
  }

  #isUncertain({ kind }: RunNote): boolean {
    return kind === 'missed' && !this.#clock.isSettled() && this.#unconfirmed.length < MAX_UNCONFIRMED;
  }

  #executions(job: ExecutionRecord['job'], runStamp: ExecutionRecord['runStamp']): readonly ExecutionRecord[] {
    const records: ExecutionRecord[] = [];
    // Executions are sorted by their stamp, a number that increases with each run. No execution of a run has a
    // lower stamp than the run itself, so the scan can begin there.
    const visit = (_: string, record: ExecutionRecord): boolean => {
      if (record.runStamp === runStamp) records.push(record);
      return true;
    };
    this.#reader.scan('executions', `${job}\0`, visit, `${job}\0${runStamp}`);
    return records;
  }
}

export const definition: ActorDefinition<NotifierCommand, NotifierConfig, NotifierPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new NotifierActor(context, config, ports),
};
