import { assertNever } from '../../src/common/assert.ts';
import { runToCompletion } from '../../src/common/time-slices.ts';
import {
  type Instant,
  type JobName,
  type LogIndex,
  logIndex,
  type MonoMs,
  monoMs,
  type NodeName,
  type Term,
  type WallMs,
  wallMs,
  wallMsOf,
  wallNs,
} from '../../src/common/units.ts';
import { type Actor, type ActorDefinition, type Context, localRef, type ReplyToken } from '../../src/runtime/types.ts';
import { ClusterZones } from '../../src/schedule/cluster-zones.ts';
import type { DayExtensions } from '../../src/schedule/parse.ts';
import { getNextRun, ScheduleInterner } from '../../src/schedule/schedule.ts';
import type { HostRules } from '../../src/schedule/zone-offer.ts';
import type { ZoneSource } from '../../src/schedule/zone-table.ts';
import { ScheduleRules } from '../../src/state/jobs/definition/schedule-rules.ts';
import { jobSchedule } from '../../src/state/jobs/job-schedule.ts';
import type { JobRecord } from '../../src/state/jobs/records.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import { commandLevel, isUpgradingFrom013 } from '../../src/state/machine/command-levels.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import { levelOf } from '../../src/state/machine/proposed-entries.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { PauseEnds } from '../../src/state/pauses/pause-ends.ts';
import type { PruneItem } from '../../src/state/runs/command-fields.ts';
import { DuePlanSearch } from '../../src/state/runs/planned/due-plans.ts';
import { SweepSteps } from '../../src/state/runs/planned/sweep-steps.ts';
import { isLongRewind, isSeenAhead, mayBeDueAgain } from '../../src/state/schedules/clock-ahead.ts';
import type { RewindItem } from '../../src/state/schedules/command-fields.ts';
import { type PlannerEffect, type PlannerInput, plannerInput } from '../../src/state/schedules/schedule-changes.ts';
import { StoredCalendars, storedZones } from '../../src/state/schedules/schedule-sources.ts';
import type { StorePort } from '../../src/store/port.ts';
import type { ShutdownWait } from '../../src/store/shutdown-wait.ts';
import type { DispatcherCommand } from '../dispatcher/protocol.ts';
import { Proposer } from '../log/client.ts';
import type { LeadershipEvent, LogCommand } from '../log/protocol.ts';
import type { StateCommand, StateEvent } from '../state/protocol.ts';
import { AwaitedDeadlines } from './awaited-deadlines.ts';
import { BulkChanges, type TimedJob } from './bulk-changes.ts';
import { ClockTrust } from './core/clock-trust.ts';
import { schedulerLimits } from './core/limits.ts';
import { ClockRewinds, Planner } from './core/planner.ts';
import { RetentionSchedule } from './core/retention.ts';
import { DefaultZone, type InitialRules } from './default-zone.ts';
import type { SchedulerCommand } from './protocol.ts';
import { RuleAdoption } from './rule-adoption.ts';
import { ZoneRuleKeeper } from './zone-rules.ts';

/** Smaller differences between the wall clock and the monotonic clock are drift or rounding errors. */
const CLOCK_JUMP_MS = 500;

/** Detects changes of the wall clock by comparing it with the monotonic clock. */
class ClockWatch {
  readonly #context: Pick<Context<never>, 'wallNow' | 'monoNow' | 'log' | 'count'>;
  #wallMs: WallMs;
  #monoMs: MonoMs;

  constructor(context: Pick<Context<never>, 'wallNow' | 'monoNow' | 'log' | 'count'>) {
    this.#context = context;
    this.#wallMs = context.wallNow();
    this.#monoMs = context.monoNow();
  }

  /** Returns by how many ms the wall clock was changed since the last call. Returns 0 if it wasn't changed. */
  detectJump(): number {
    const wallMs = this.#context.wallNow();
    const monoMs = this.#context.monoNow();
    const jumpMs = wallMs - this.#wallMs - (monoMs - this.#monoMs);
    this.#wallMs = wallMs;
    this.#monoMs = monoMs;
    if (Math.abs(jumpMs) < CLOCK_JUMP_MS) return 0;
    this.#context.count('scheduler_clock_jumps_total');
    this.#context.log.warn('the system clock was changed', { jumpMs: Math.round(jumpMs) });
    return jumpMs;
  }
}

export interface SchedulerConfig extends InitialRules {
  readonly nodeName: NodeName;
  readonly isInEtcd?: boolean;
}

export interface SchedulerPorts {
  readonly store: StorePort;
  readonly zones: ZoneSource;
  /** The time zone of this server, which `zones` uses by default. */
  readonly localZone: string;
  /** Without them, this server neither offers nor proposes time zone rules. */
  readonly hostRules?: HostRules | undefined;
  readonly extensions: DayExtensions;
  readonly shutdownWait?: ShutdownWait | null;
}

/** Minimum interval between batches of due times. Each batch wakes about six threads and causes three disk flushes. */
const DUE_INTERVAL_MS = 4;

/**
 * Maximum interval between two comparisons of the clocks. They are polled, because a change of the wall clock triggers
 * no timer.
 */
const LONGEST_SLEEP_MS = 1_000;
const TIMER = 'tick';
const SCAN_TIMER = 'scan';

/**
 * The actor around `Planner`. It passes state changes, leadership and time to the planner, sends due launches to the
 * dispatcher, proposes maintenance commands to the log, and keeps a timer for the next deadline.
 */
class SchedulerActor implements Actor<SchedulerCommand> {
  readonly #context: Context<SchedulerCommand>;
  readonly #reader: StateReader;
  readonly #proposer: Proposer;
  readonly #planner: Planner;
  readonly #retention = new RetentionSchedule();
  readonly #schedules: ScheduleInterner;
  readonly #zone: DefaultZone;
  readonly #zoneRules: ZoneRuleKeeper | undefined;
  readonly #rules: RuleAdoption;
  readonly #zones: ClusterZones;
  readonly #pauseEnds: PauseEnds;
  readonly #bulkChanges: BulkChanges;
  readonly #duePlans: DuePlanSearch;
  readonly #sweepSteps: SweepSteps;
  readonly #awaited: AwaitedDeadlines;
  readonly #clocks: ClockWatch;
  readonly #rewinds: ClockRewinds;
  readonly #clockTrust: ClockTrust;
  #leadership: LeadershipEvent | null = null;
  /** The term in which the planner may send launches. Null if it may not. */
  #ledTerm: Term | null = null;
  /** This actor knows all state changes up to this log index, either from events or from its last scan. */
  #knownIndex: LogIndex = logIndex(0);
  /** True once the first scan has begun. From then on, changes of the state arrive as events. */
  #scanned = false;
  /** The term in which the dispatcher accepts launches. Launches sent in another term would get lost. */
  #demandTerm: Term | null = null;
  /** The scan has read all jobs up to this name. Null if it is complete. */
  #scannedUpTo: string | null = null;
  /** Number of jobs that the current scan has read. */
  #readJobs = 0;
  /** Launches must not be sent before this time of the monotonic clock. */
  #notBeforeMs = 0;
  /** While this number increases, `monitor` knows that the scheduler isn't blocked. */
  #passes = 0;

  constructor(context: Context<SchedulerCommand>, config: SchedulerConfig, ports: SchedulerPorts) {
    this.#context = context;
    this.#reader = new StateReader(ports.store.open('state', 'read'));
    this.#proposer = new Proposer(context, config.nodeName, { mayForward: false });
    this.#rules = new RuleAdoption(context, this.#reader, config.nodeName);
    this.#zone = new DefaultZone(context, this.#reader, ports.localZone, config);
    this.#pauseEnds = new PauseEnds(this.#reader);
    this.#duePlans = new DuePlanSearch(this.#reader);
    this.#sweepSteps = new SweepSteps(this.#reader);
    this.#awaited = new AwaitedDeadlines(this.#reader);
    const reader = this.#reader;
    const zones = new ClusterZones(ports.zones, () => this.#zone.current, storedZones(reader));
    this.#zones = zones;
    const { nodeName: node, isInEtcd = false } = config;
    const host = ports.hostRules;
    this.#zoneRules = host && new ZoneRuleKeeper({ context, reader, node, host, zones, isInEtcd });
    const calendars = new StoredCalendars(this.#reader);
    this.#schedules = new ScheduleInterner(zones, ports.extensions, calendars);
    this.#bulkChanges = new BulkChanges(this.#reader, new ScheduleRules(zones, ports.extensions, calendars));
    const isSkipped = (name: JobName, atMs: WallMs): boolean => this.#pauseEnds.skips(this.#reader.job(name), atMs);
    this.#planner = new Planner(this.#schedules, context.wallNow(), isSkipped);
    this.#planner.shutdownWait = ports.shutdownWait ?? undefined;
    this.#planner.onBusyWith = (checksum) => context.gauge('scheduler_busy_job', checksum);
    this.#clocks = new ClockWatch(context);
    this.#rewinds = new ClockRewinds(context.monoNow());
    this.#clockTrust = new ClockTrust(context.monoNow());
    context.ready();
  }

  /** An actor that has restarted no longer knows its subscribers, so this actor subscribes again. */
  peerStarted(actor: string): void {
    const watcher = this.#context.self;
    if (actor === 'state') {
      this.#context.send(localRef<StateCommand>('state'), { type: 'watchState', watcher, of: 'schedules' });
    }
    if (actor === 'log') this.#context.send(localRef<LogCommand>('log'), { type: 'watchLeadership', watcher });
    if (actor === 'dispatcher') this.#demandTerm = null;
    this.#proposer.peerStarted(actor);
    this.#followLeadership();
  }

  receive(message: SchedulerCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'leadership':
        this.#leadership = message;
        this.#awaited.leadershipChanged(message, this.#context.wallNow(), this.#context.monoNow());
        break;
      case 'following':
      case 'changed':
        this.#followState(message);
        break;
      case 'offerZones':
        if (reply !== null && this.#zoneRules !== undefined) this.#context.reply(reply, this.#zoneRules.offer(message));
        break;
      case 'dueWanted':
        this.#demandTerm = message.term;
        break;
      case 'proposalApplied':
      case 'proposalRefused':
        this.#proposer.receive(message);
        break;
      default:
        assertNever(message);
    }
    this.#followLeadership();
  }

  /**
   * Launches are sent only after all received messages were handled, because one of them may have disabled or changed a
   * job.
   */
  endOfBatch(): void {
    const nowMs = this.#context.wallNow();
    const atMs = this.#context.monoNow();
    const jumpMs = this.#clocks.detectJump();
    if (jumpMs !== 0) {
      this.#rewinds.clockSet(atMs);
      this.#clockTrust.clockSet(wallMs(nowMs - jumpMs), atMs);
    }
    if (this.#scanned && this.#rewinds.isScanNeeded(nowMs, atMs)) this.#scan();
    const waitMs = this.#notBeforeMs - atMs;
    if (waitMs <= 0) this.#step({ type: 'time', nowMs });
    // The dispatcher may wait for this, so it doesn't depend on `#ledTerm`.
    if (this.#isUpToDateLeader) this.#maintain(this.#rules.takeDue(this.#leadership, this.#zones, nowMs, atMs));
    if (this.#ledTerm !== null) {
      // Attempts are only deleted while the clock is stable. If it is ahead for a moment, all of them seem to be old.
      if (this.#clockTrust.isSettled(atMs)) this.#pruneHistories(nowMs);
      this.#rewindJobs(nowMs, atMs);
      this.#maintain(this.#zone.takeDue(this.#schedules, nowMs, atMs));
      const reachedMs = this.#clockTrust.reachedMs(nowMs, atMs);
      const isRecorded = (beforeMs: WallMs): boolean =>
        waitMs <= 0 && beforeMs <= reachedMs && this.#planner.isRecorded(beforeMs);
      const changes = this.#bulkChanges.takeDue(nowMs, atMs, (job) => this.#nextRun(job, nowMs));
      for (const command of [...this.#pauseEnds.takeDue(nowMs, atMs, isRecorded), ...changes]) this.#maintain(command);
      this.#offerPlans(nowMs, atMs, reachedMs);
      this.#keepZoneRules(nowMs, atMs, isRecorded);
      this.#maintain(this.#sweepSteps.takeDue(nowMs, atMs, reachedMs));
      this.#maintain(this.#awaited.takeDue(nowMs, atMs, reachedMs));
    }
    this.#context.gauge('scheduler_busy_job', 0);
    this.#passes += 1;
    this.#context.gauge('scheduler_passes', this.#passes);
    this.#context.gauge('scheduler_due_held', Number(this.#planner.isBusy));
    this.#context.gauge('scheduler_jobs_read', this.#scannedUpTo === null ? 0 : this.#readJobs);
    if (this.#scanned && this.#scannedUpTo === null) this.#context.gauge('scheduler_jobs', this.#planner.jobCount);
    const dueInMs = (this.#planner.nextDeadline() ?? Number.POSITIVE_INFINITY) - nowMs;
    const leaderDeadlines = [this.#rewinds.nextDeadline(), this.#zone.nextDeadline(), this.#bulkChanges.nextDeadline()];
    const leaderInMs = Math.min(
      ...leaderDeadlines.map((deadline) => (deadline ?? Number.POSITIVE_INFINITY) - atMs),
      this.#pauseEnds.nextInMs(nowMs, atMs),
      this.#duePlans.nextInMs(atMs),
      this.#sweepSteps.nextInMs(atMs),
      this.#awaited.nextInMs(atMs),
      this.#rules.nextInMs(),
    );
    // A follower launches nothing, so it doesn't wake up for due times.
    const sleepMs = this.#ledTerm === null ? LONGEST_SLEEP_MS : Math.min(LONGEST_SLEEP_MS, dueInMs, leaderInMs);
    this.#context.arm(TIMER, monoMs(atMs + Math.max(1, sleepMs, waitMs)));
  }

  /**
   * Continues reading the jobs. Everything else that is due is done by `endOfBatch`, which is called after each timer.
   */
  timer(key: string): void {
    if (key === SCAN_TIMER) this.#continueScan();
    else this.#proposer.timer(key);
  }

  check(): void {
    this.#planner.check();
    this.#retention.check();
  }

  #followState(event: StateEvent): void {
    if (this.#scanned && event.appliedIndex <= this.#knownIndex) return;
    const hasGap = event.type === 'following' || !this.#scanned || event.after > this.#knownIndex;
    this.#knownIndex = event.appliedIndex;
    this.#reader.refresh();
    // A scan may read a later state than that of this event, so none of the event's changes may be applied after it.
    if (hasGap || event.changes.some(({ type }) => type === 'timezoneSet')) this.#scan();
    else for (const change of event.changes) this.#followChange(change);
  }

  /**
   * Starts reading all jobs. Jobs that are due come first, so that they are launched without delay. The others follow
   * in batches. Changes made during the scan also arrive as events.
   */
  #scan(): void {
    const lastStamp = this.#reader.lastStamp();
    if (!this.#scanned && lastStamp !== null) this.#clockTrust.lastRunAt(wallMsOf(wallNs(lastStamp)));
    this.#scanned = true;
    this.#knownIndex = logIndex(Math.max(this.#knownIndex, this.#reader.appliedIndex()));
    const zone = this.#zone.readChange();
    if (zone !== null) {
      this.#step({ type: 'defaultZoneSet', zone });
      this.#zoneRules?.use(zone.name);
    }
    this.#step({ type: 'scanStarted' });
    this.#step({ type: 'rolledBack', untilMs: this.#reader.rollback()?.untilMs ?? wallMs(0) });
    this.#retention.scanStarted();
    this.#step({ type: 'pausesChanged', limits: this.#pauseEnds.read() });
    this.#bulkChanges.read();
    const due = runToCompletion(
      this.#reader.namesDueBefore(this.#context.wallNow(), schedulerLimits.jobsPerSchedulerTurn),
    );
    this.#addJobs(due.flatMap((name) => this.#reader.job(name) ?? []));
    this.#scannedUpTo = '';
    this.#readJobs = 0;
    this.#continueScan();
  }

  #continueScan(): void {
    if (this.#scannedUpTo === null) return;
    const jobs = this.#reader.allJobsAfter(this.#scannedUpTo, schedulerLimits.jobsPerSchedulerTurn);
    this.#addJobs(jobs);
    const last = jobs.at(-1);
    this.#readJobs += jobs.length;
    this.#scannedUpTo = jobs.length < schedulerLimits.jobsPerSchedulerTurn || last === undefined ? null : last.name;
    if (this.#scannedUpTo !== null) {
      this.#context.arm(SCAN_TIMER, this.#context.monoNow());
      return;
    }
    this.#step({ type: 'scanEnded' });
  }

  #addJobs(jobs: readonly JobRecord[]): void {
    const nowMs = this.#context.wallNow();
    for (const record of jobs) {
      const job = jobSchedule(record);
      this.#step({ type: 'jobSet', job });
      this.#retention.jobSet(job, nowMs);
      this.#zone.jobRead(record, this.#schedules, nowMs);
    }
  }

  #followChange(change: Change): void {
    if (change.type === 'bulkChangeBegan') this.#bulkChanges.read();
    if (change.type === 'pauseChanged') this.#step({ type: 'pausesChanged', limits: this.#pauseEnds.read() });
    this.#retention.changed(change, this.#context.wallNow());
    const input = plannerInput(change);
    if (input === null) return;
    if (input.type !== 'readAgain') {
      this.#step(input);
      return;
    }
    const job = this.#reader.job(input.name);
    if (job !== undefined) this.#step({ type: 'jobSet', job: jobSchedule(job) });
  }

  get #isUpToDateLeader(): boolean {
    return this.#leadership?.isLeader === true && this.#scanned && this.#knownIndex >= this.#leadership.barrier;
  }

  /**
   * A new leader begins to launch jobs once its copy of the state contains everything that earlier leaders committed.
   */
  #followLeadership(): void {
    const leadership = this.#leadership;
    const term = this.#isUpToDateLeader && leadership?.term === this.#demandTerm ? leadership.term : null;
    if (term === this.#ledTerm) return;
    // Launches sent in an earlier term may be lost, so the planner sends them again.
    if (this.#ledTerm !== null) this.#step({ type: 'follow' });
    this.#ledTerm = term;
    this.#zoneRules?.leadershipChanged();
    this.#notBeforeMs = 0;
    if (term !== null) this.#step({ type: 'lead' });
  }

  /**
   * Proposes a maintenance command, unless a server is too old for it. The outcome is ignored, because the state shows
   * what is still to be done, and the command is then repeated.
   *
   * The command may reach the log before due times that were sent to the dispatcher earlier. So a pause is only ended
   * when the state contains all due times before its end, and a rewind gives its jobs a new revision, so that the state
   * ignores due times that are still on their way.
   */
  #maintain(command: MaintenanceCommand | null): void {
    if (command !== null && levelOf(command) <= (this.#leadership?.commandLevel ?? commandLevel))
      this.#proposer.propose(command, () => undefined, { canWait: command.type === 'prune' });
  }

  #keepZoneRules(nowMs: WallMs, atMs: MonoMs, isRecorded: (beforeMs: WallMs) => boolean): void {
    // During a scan, neither the zones in use nor the overdue jobs are known.
    if (this.#scannedUpTo === null) this.#maintain(this.#zoneRules?.takeDue(nowMs, atMs, isRecorded) ?? null);
  }

  #offerPlans(nowMs: WallMs, atMs: MonoMs, reachedMs: WallMs): void {
    const due = this.#duePlans.takeDue(nowMs, atMs, reachedMs);
    if (due !== null) this.#context.send(localRef<DispatcherCommand>('dispatcher'), { type: 'plansDue', ...due });
  }

  #pruneHistories(nowMs: WallMs): void {
    const items: PruneItem[] = [];
    for (const name of this.#retention.takeDue(nowMs, this.#context.monoNow())) {
      const job = this.#reader.job(name);
      if (job === undefined) continue;
      const item = this.#retention.checked(this.#reader, job, nowMs);
      if (item !== null) items.push(item);
    }
    if (items.length > 0) this.#maintain({ type: 'prune', items });
  }

  /**
   * Repairs jobs that would not run for a long time, because their last due times were recorded while the clock was
   * ahead.
   */
  #rewindJobs(nowMs: WallMs, atMs: MonoMs): void {
    const items: RewindItem[] = [];
    for (const name of this.#rewinds.takeDue(atMs)) {
      const job = this.#reader.job(name);
      if (job === undefined || !isSeenAhead(job, nowMs)) continue;
      const doubtsRuns = isLongRewind(job, nowMs) && !isUpgradingFrom013(this.#reader);
      if (doubtsRuns || mayBeDueAgain(job, this.#reader.notes(name), nowMs))
        items.push({ job: name, next: this.#nextRun(job, nowMs), ...(doubtsRuns && { doubtsRuns }) });
    }
    if (items.length === 0) return;
    if (this.#rewinds.requested()) {
      this.#context.log.warn(
        'the system clock was ahead and has been corrected: runs that were skipped because of this are scheduled again',
      );
    }
    this.#context.count('scheduler_jobs_rewound_total', items.length);
    this.#maintain({ type: 'rewindClock', nowMs, items });
  }

  #nextRun(job: TimedJob, nowMs: WallMs): Instant | null {
    const compiled = this.#schedules.compile(job, job.name);
    return compiled.ok ? getNextRun(job, compiled.schedule, nowMs, job.anchorMs) : null;
  }

  #step(input: PlannerInput): void {
    if (input.type === 'jobSet') {
      this.#rewinds.jobSet(input.job, this.#context.wallNow());
      this.#zoneRules?.jobSet(input.job);
    }
    const out: PlannerEffect[] = [];
    this.#planner.step(input, out);
    for (const effect of out) this.#perform(effect);
  }

  #perform(effect: PlannerEffect): void {
    switch (effect.type) {
      case 'due': {
        const { launches, missed } = effect;
        this.#notBeforeMs = this.#context.monoNow() + DUE_INTERVAL_MS;
        this.#context.send(localRef<DispatcherCommand>('dispatcher'), { type: 'due', launches, missed });
        this.#context.count('scheduler_due_total', launches.length);
        if (missed.length > 0) this.#context.count('scheduler_missed_ranges_total', missed.length);
        return;
      }
      case 'unschedulable':
        this.#context.log.error("a stored schedule can't be read: the job will not run", {
          job: effect.name,
          error: effect.error,
        });
        return;
      default:
        assertNever(effect);
    }
  }
}

export const definition: ActorDefinition<SchedulerCommand, SchedulerConfig, SchedulerPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new SchedulerActor(context, config, ports),
};
