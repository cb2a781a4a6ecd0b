import { assertNever } from '../../src/common/assert.ts';
import { runInSlices } from '../../src/common/time-slices.ts';
import { type JobName, monoMs, type NodeName, type Stamp, type WallMs, wallMsOf } from '../../src/common/units.ts';
import { notificationLimits } from '../../src/notifications/limits.ts';
import { compareTitles, type JobLabel, titleOf } from '../../src/notifications/message-texts.ts';
import { type Delivery, Outbox, SendRefused } from '../../src/notifications/outbox.ts';
import type { WebhookSource } from '../../src/notifications/outgoing-messages.ts';
import type { Senders } from '../../src/notifications/senders.ts';
import { type NotificationSettings, reportsEveryRun } from '../../src/notifications/settings.ts';
import type { Timers } from '../../src/platform/timers.ts';
import { Timers as CallbackTimers } from '../../src/runtime/callback-timers.ts';
import { runtimeLimits } from '../../src/runtime/limits.ts';
import { type Actor, type ActorDefinition, type Context, localRef, type ReplyToken } from '../../src/runtime/types.ts';
import type { CalendarSource } from '../../src/schedule/calendars.ts';
import type { ReadStoredZone, ReadZoneDefaults } from '../../src/schedule/cluster-zones.ts';
import { openStoredSecret, type SecretKeys } from '../../src/security/secret-keys.ts';
import type { JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import { currentName } from '../../src/state/jobs/former-names.ts';
import { readVersion } from '../../src/state/jobs/job-changes.ts';
import type { SubmittedJob } from '../../src/state/jobs/records.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import type { RunSummary } from '../../src/state/notifications/records.ts';
import type { JobEvent, RunEvent } from '../../src/state/problems/job-events.ts';
import { raisedAlarms } from '../../src/state/problems/problem-reads.ts';
import { dateOfRun, fillRunDates } from '../../src/state/runs/placeholders/fill-run-dates.ts';
import type { AttemptRecord, Run } from '../../src/state/runs/records.ts';
import { LocalTimes, zoneOfJob } from '../../src/state/schedules/local-time.ts';
import { StoredCalendars, storedZones } from '../../src/state/schedules/schedule-sources.ts';
import type { UntaggedRule } from '../../src/state/settings/records.ts';
import type { StorePort } from '../../src/store/port.ts';
import { Proposer } from '../log/client.ts';
import type { LogCommand } from '../log/protocol.ts';
import { MemberList } from '../membership/client.ts';
import type { MembershipCommand } from '../membership/protocol.ts';
import type { StateCommand } from '../state/protocol.ts';
import { Alarms, type RaisedAlarm } from './core/alarms.ts';
import type { Attempt } from './core/channel-health.ts';
import { type GeneralChannel, generalChannels } from './core/handed-messages.ts';
import { KnownCluster } from './core/known-cluster.ts';
import { NotifierCore } from './core/notifier.ts';
import { SettledClock } from './core/settled-clock.ts';
import { SummarySchedule } from './core/summary-schedule.ts';
import { channelsIn, Deliveries } from './deliveries.ts';
import { FailureLog } from './failure-log.ts';
import { OtherServers } from './other-servers.ts';
import type { NotifierCommand, SummaryReport, TestReport } from './protocol.ts';
import { RunReads } from './run-reads.ts';
import { readSummary } from './summaries.ts';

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
  readonly rules: (calendars: CalendarSource, readDefaultZone: ReadZoneDefaults, readZone: ReadStoredZone) => JobRules;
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

/** Maximum number of delivered messages that one log entry records. Launches have to wait while it is applied. */
const TOLD_PER_ENTRY = 200;

/** Maximum number of missed runs that wait until the clock can be trusted. They need about 15 MB. */
const MAX_UNCONFIRMED = 65_536;

/**
 * Reports failures and other events of jobs, in the log and by email, webhook or Slack, and sends summaries. Only the notifier of the leader
 * is active, so that each event is reported once.
 *
 * The notifier only observes the state, and no other actor waits for it. So a slow mail server can't delay any job.
 */
class NotifierActor implements Actor<NotifierCommand> {
  readonly #context: Context<NotifierCommand>;
  readonly #reader: StateReader;
  readonly #runReads: RunReads;
  readonly #core: NotifierCore;
  readonly #deliveries: Deliveries;
  readonly #alarms: Alarms;
  readonly #outbox: Outbox;
  readonly #failureLog: FailureLog;
  readonly #clock: SettledClock;
  readonly #others: OtherServers;
  readonly #proposer: Proposer;
  readonly #timers: CallbackTimers;
  readonly #rules: JobRules;
  readonly #cluster: KnownCluster;
  readonly #memberList = new MemberList();
  readonly #summaries: SummarySchedule;
  /** Missed runs that are only reported if they are still in the past when the clock can be trusted. */
  readonly #unconfirmed: RunEvent[] = [];
  #settings: NotificationSettings;
  #publicUrl: string;
  #isLeader = false;
  /** Whether a proposal is on its way that records delivered messages. */
  #isRecording = false;
  /** Whether a proposal is on its way that records the last deliveries of channels. */
  #isRecordingDeliveries = false;
  /** Alarms are only raised again when the state shows whether the last ones were stored. */
  #isRaising = false;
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
    this.#publicUrl = publicUrl;
    this.#clock = new SettledClock(context.wallNow(), context.monoNow());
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
    const rules = ports.rules(
      new StoredCalendars(this.#reader),
      () => this.#reader.timezone(),
      storedZones(this.#reader),
    );
    this.#rules = rules;
    this.#timers = new CallbackTimers(context);
    this.#cluster = new KnownCluster(nodeName, this.#reader, context.wallNow());
    this.#summaries = new SummarySchedule(rules);
    this.#runReads = new RunReads(this.#reader);
    const reads = {
      tables: this.#reader,
      job: (name: JobName) => this.#runReads.job(name),
      deletedJob: (name: JobName) => this.#deletedJob(name),
      paramsOf: (run: Run) =>
        fillRunDates(run.input?.params ?? {}, rules, dateOfRun(this.#reader, run, this.#reader.job(run.job))),
      attemptsOfRun: (job: JobName, runStamp: Stamp) => this.#runReads.attemptsOfRun(job, runStamp),
      openAttempts: (job: JobName) => this.#reader.openAttempts(job),
      output: (record: AttemptRecord) => this.#reader.output(record),
      untagged: () => this.#reader.untagged() ?? this.#defaultUntagged,
      webhook: (name: string) => this.#reader.get('webhooks', name),
      hasChannelElsewhere: (channel: GeneralChannel) => this.#others.has(channel),
    };
    const post = (delivery: Delivery): void => this.#outbox.post(delivery);
    const readPublicUrl = (): string => this.#publicUrl;
    const webhooks: WebhookSource = {
      find: reads.webhook,
      secretOf: (name) => this.#secretOf(name, nodeName, ports.secretKeys),
      get publicUrl() {
        return readPublicUrl();
      },
    };
    const labelOf = (name: JobName): JobLabel => {
      // A job that has recovered stays in its problem under the name that it had then.
      const job = this.#reader.job(currentName(this.#reader, name)) ?? this.#deletedJob(name);
      const times = new LocalTimes(zoneOfJob(rules, job), this.#nowMs, 'minute');
      return { title: job === undefined ? name : titleOf(job), times };
    };
    const others = new OtherServers(context, { nodeName, isEncrypted: config.isEncrypted === true });
    this.#others = others;
    const sending = { senders: others.assist(ports.senders), ownSenders: ports.senders, others };
    this.#core = new NotifierCore({ reads, labelOf, compareTitles }, settings);
    const attempted = (attempt: Attempt): void => this.#core.health.attempted(attempt, this.#nowMs);
    const shell = {
      post,
      retryNow: () => this.#outbox.retryNow(),
      attempted,
      nowMs: () => this.#nowMs,
      after: (delayMs: number, work: () => void) => void this.#timers.after(delayMs, work),
      enter: (work: () => void) => context.enter(work),
    };
    this.#deliveries = new Deliveries({ nodeName, reads, webhooks, labelOf, ...sending, ...shell }, settings);
    this.#alarms = new Alarms({
      rules,
      state: this.#reader,
      job: reads.job,
      jobsAfter: (name, limit) => this.#reader.allJobsAfter(name, limit),
      raisedAlarms: (name) => raisedAlarms(this.#reader, name),
      pauses: () => this.#reader.list('schedulePauses'),
      notes: (name) => this.#reader.notes(name),
      waitingWork: (name) => this.#reader.waitingWork(name),
      runs: (name) => this.#reader.runs(name),
      openAttempts: reads.openAttempts,
    });
    this.#eachSecond();
    context.ready();
  }

  get #nowMs(): WallMs {
    return wallMsOf(this.#context.wallNowNs());
  }

  #isClockSettled(): boolean {
    return this.#clock.isSettled(this.#context.wallNow(), this.#context.monoNow());
  }

  #deletedJob(name: JobName): (SubmittedJob & { readonly id: string }) | undefined {
    const deleted = this.#reader.deletedJob(name);
    return deleted && { ...readVersion(deleted.former), id: deleted.id };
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
      this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher, withOutbound: true });
    }
    if (actor === 'state') this.#watchState();
    if (actor === 'log') {
      const watcher = this.#context.self;
      this.#context.send(localRef<LogCommand>('log'), { type: 'watchLeadership', watcher });
    }
  }

  receive(message: NotifierCommand, token: ReplyToken | null): void {
    const reportDelivery = (failure: string | null): void => {
      const report: TestReport = { failure };
      this.#context.enter(() => token !== null && this.#context.reply(token, report));
    };
    switch (message.type) {
      case 'leadership':
        this.#proposer.leadershipChanged(message);
        this.#cluster.setLeader(message.leader, this.#context.wallNow());
        if (message.isLeader && !this.#isLeader) {
          this.#alarms.begin();
          this.#summaries.begin();
          this.#core.begin(this.#nowMs);
        }
        if (this.#isLeader && !message.isLeader) {
          this.#ledUntilMs = this.#context.monoNow();
          this.#deliveries.perform(this.#core.flush(this.#nowMs));
        }
        this.#isLeader = message.isLeader;
        this.#defaultUntagged = message.untagged ?? 'all';
        return;
      case 'following':
        if (this.#isLeader) this.#core.begin(this.#nowMs);
        return;
      case 'changed':
        // The next leader ignores changes that it applied before it was elected. A few changes may be reported by both
        // leaders, which is better than by none.
        if (this.#isLeader || this.#context.monoNow() - this.#ledUntilMs <= LAST_CHANGES_MS) {
          this.#reader.refresh();
          this.#runReads.whileUnchanged(() => {
            for (const change of message.changes) this.#changed(change);
          });
        }
        return;
      case 'proposalApplied':
      case 'proposalRefused':
        this.#proposer.receive(message);
        return;
      case 'useSettings':
        this.#settings = message.settings;
        this.#publicUrl = message.publicUrl;
        this.#core.useSettings(message.settings);
        this.#deliveries.useSettings(message.settings);
        this.#watchState();
        return;
      case 'members':
        this.#others.update(message.members);
        this.#cluster.setMembers(this.#memberList.update(message) ?? message.members);
        if (this.#wantedChanges !== this.#watched) this.#watchState();
        return;
      case 'reportRun':
        this.#deliveries.perform(this.#core.reportRun(message.recipient, message.run, this.#nowMs));
        return;
      case 'sendSummary':
        this.#sendSummary(message.summary, this.#context.wallNow(), true, (report) => {
          if (token !== null) this.#context.reply(token, report);
        });
        return;
      case 'sendForServer':
        this.#deliveries.sendForServer(message.message, reportDelivery);
        return;
      case 'listChannels':
        if (token !== null) this.#context.reply(token, channelsIn(this.#settings));
        return;
      case 'sendTest':
        this.#reader.refresh();
        this.#deliveries.test(message.to, this.#nowMs, (failure) => {
          reportDelivery(failure);
          this.#context.enter(() => this.#recordDeliveries());
        });
        return;
      default:
        assertNever(message);
    }
  }

  timer(key: string): void {
    if (key === DRAIN_TIMER) this.#stopped();
    else if (key === LAST_CHANGES_TIMER) this.#drain();
    else if (key === SECOND_TIMER) this.#eachSecond();
    else if (!this.#proposer.timer(key)) this.#timers.timer(key);
  }

  stop(done: () => void): void {
    this.#whenStopped = done;
    this.#context.arm(DRAIN_TIMER, monoMs(this.#context.monoNow() + DRAIN_MS));
    this.#context.arm(LAST_CHANGES_TIMER, monoMs(this.#context.monoNow() + LAST_CHANGES_MS));
  }

  #drain(): void {
    this.#reportMissed();
    this.#deliveries.perform(this.#core.flush(this.#nowMs));
    this.#outbox.whenIdle(() => this.#context.enter(() => this.#recordTold(() => this.#stopped())));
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
    const isClockSettled = this.#isClockSettled();
    if (this.#clock.takeJump()) this.#core.clockChanged(this.#nowMs);
    if (isClockSettled) {
      this.#reportMissed();
      if (this.#isLeader && !this.#isRaising) this.#raise(this.#alarms.check(this.#context.wallNow()));
    }
    this.#deliveries.perform(this.#core.check(this.#nowMs, { isLeader: this.#isLeader, isClockSettled }));
    if (this.#isLeader && isClockSettled && this.#whenStopped === null) this.#sendDueSummaries();
    if (!this.#isRecording) this.#recordTold(() => undefined);
    this.#recordDeliveries();
    this.#context.gauge('notifications_waiting', this.#outbox.held);
    this.#context.arm(SECOND_TIMER, monoMs(this.#context.monoNow() + 1_000));
  }

  /** The alarms are reported when they are stored. If they aren't, the next round raises them again. */
  #raise(alarms: readonly RaisedAlarm[]): void {
    if (alarms.length === 0) return;
    this.#isRaising = true;
    this.#proposer.propose({ type: 'raiseAlarms', alarms }, () => {
      this.#reader.refresh();
      this.#isRaising = false;
    });
  }

  #sendDueSummaries(): void {
    for (const { summary, dueMs } of this.#summaries.takeDue(
      this.#reader.list('runSummaries'),
      this.#context.wallNow(),
    )) {
      const sent = { name: summary.name, dueMs };
      this.#sendSummary(summary, dueMs, false, () =>
        this.#proposer.propose({ type: 'recordSentSummary', sent }, () => undefined),
      );
    }
  }

  /** Calls `done` when all recipients have received the summary or can't be reached. */
  #sendSummary(summary: RunSummary, toMs: WallMs, isOnce: boolean, done: (report: SummaryReport) => void): void {
    this.#reader.refresh();
    const sources = {
      state: this.#reader,
      rules: this.#rules,
      cluster: this.#cluster,
      nowMs: () => this.#context.wallNow(),
    };
    runInSlices(
      readSummary(sources, summary, toMs),
      (delayMs, turn) => this.#timers.after(delayMs, turn),
      (message) =>
        this.#deliveries.sendSummary({ to: summary.to, message }, isOnce, (failure) =>
          this.#context.enter(() => done({ failure, message })),
        ),
    );
  }

  /** Stores what recipients have been told, if this has changed. Then calls `done`. */
  #recordTold(done: () => void): void {
    const recipients = this.#core.recipients.unsaved(TOLD_PER_ENTRY);
    const jobs = this.#core.told.unsaved(TOLD_PER_ENTRY);
    if (recipients.length + jobs.length === 0) {
      done();
      return;
    }
    this.#isRecording = true;
    // If the command is refused, for example during an upgrade, the records stay in memory and are proposed again.
    this.#proposer.propose({ type: 'recordTold', recipients, jobs }, ({ type }) => {
      this.#isRecording = false;
      if (type === 'applied') {
        this.#reader.refresh();
        this.#core.recipients.saved(recipients);
        this.#core.told.saved(jobs);
      }
      if (type === 'applied' && Math.max(recipients.length, jobs.length) === TOLD_PER_ENTRY) this.#recordTold(done);
      else done();
    });
  }

  /** If the command is refused, for example during an upgrade, the records stay in memory and are proposed again. */
  #recordDeliveries(): void {
    const unsaved = this.#core.health.unsaved();
    if (this.#isRecordingDeliveries || unsaved.size === 0) return;
    this.#isRecordingDeliveries = true;
    const channels = [...unsaved.values()].filter((state) => state !== null);
    const forgotten = [...unsaved].flatMap(([key, state]) => (state === null ? key : []));
    this.#proposer.propose({ type: 'recordDeliveries', nowMs: this.#nowMs, channels, forgotten }, ({ type }) => {
      this.#isRecordingDeliveries = false;
      if (type !== 'applied') return;
      this.#reader.refresh();
      this.#core.health.saved(unsaved);
    });
  }

  /**
   * Reports the missed runs that had to wait. Those in the future were recorded while the clock was ahead, and will
   * still take place.
   */
  #reportMissed(): void {
    const nowMs = this.#context.wallNow();
    for (const event of this.#unconfirmed.splice(0)) {
      if (event.evidence.run.atMs <= nowMs)
        this.#deliveries.perform(this.#core.changed({ type: 'jobEvent', event }, this.#nowMs));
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
    return reportsRuns ? 'runs' : 'troubles';
  }

  #changed(change: Change): void {
    if (change.type === 'attemptEnded') {
      this.#failureLog.ended(change, () => this.#core.attempt(change.job, change.id));
    } else if (change.type === 'attemptDropped' && change.end !== undefined) {
      const { attempt, output } = change.end;
      const run = { ...attempt, output: Buffer.from(output).toString() };
      if (run.state.result !== 'running')
        this.#failureLog.ended({ ...run, id: change.id, outcome: run.state.result, isRetried: false }, () => run);
    } else if (change.type === 'launchNoted') this.#failureLog.noted(change.note);
    else if (change.type === 'jobSet' && change.schedule.hasAlarm === true) this.#alarms.add(change.schedule.name);
    if (change.type === 'jobEvent' && this.#isUncertain(change.event)) this.#unconfirmed.push(change.event);
    else this.#deliveries.perform(this.#core.changed(change, this.#nowMs));
  }

  #isUncertain(event: JobEvent): event is RunEvent {
    const isUnlaunched =
      event.type === 'missed' && ['not_in_time', 'rolled_back'].includes(event.evidence.reason?.code ?? '');
    return isUnlaunched && !this.#isClockSettled() && this.#unconfirmed.length < MAX_UNCONFIRMED;
  }
}

export const definition: ActorDefinition<NotifierCommand, NotifierConfig, NotifierPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new NotifierActor(context, config, ports),
};
