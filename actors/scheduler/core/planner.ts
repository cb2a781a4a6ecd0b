import { assert, assertNever } from '../../../src/common/assert.ts';
import { FairQueue } from '../../../src/common/fair-queue.ts';
import { instantOfMs, type JobName, type MonoMs, monoMs, type WallMs, wallMs } from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import type { Schedule } from '../../../src/schedule/compiled-schedule.ts';
import { isDueAfterEnd } from '../../../src/schedule/kinds.ts';
import { nextDueMs, nextInstant, type ScheduleInterner } from '../../../src/schedule/schedule.ts';
import type { JobSchedule } from '../../../src/state/machine/changes.ts';
import type { MissedItem } from '../../../src/state/runs/command-fields.ts';
import { rolledBackMark } from '../../../src/state/runs/command-fields.ts';
import { advantageMsOf } from '../../../src/state/runs/launch/launch-rules.ts';
import { catchupWindowOf } from '../../../src/state/schedules/catchup.ts';
import { isSeenAhead } from '../../../src/state/schedules/clock-ahead.ts';
import { checksumOfJob } from '../../../src/state/schedules/job-checksum.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { DueLaunch, PlannerEffect, PlannerInput } from '../../../src/state/schedules/schedule-changes.ts';
import type { RecordedRange } from '../../../src/state/schedules/time-range.ts';
import type { CatchupWindow } from '../../../src/state/settings/records.ts';
import { type DefaultTimezone, zoneSinceMs } from '../../../src/state/settings/records.ts';
import {
  type AnchoredSchedule,
  type DueBounds,
  firstDueMs,
  isReleasedLate,
  planDue,
  planDueAfterEnd,
  unevenPrevious,
} from './due-times.ts';
import { schedulerLimits } from './limits.ts';
import { TimingWheel } from './timing-wheel.ts';

export const limits = {
  /**
   * Maximum number of runs that the scheduler has sent to the dispatcher and that aren't committed yet. Further ones
   * wait. A job that becomes due during a burst only has to wait for these.
   */
  maxPendingLaunches: 128,
} as const;

/**
 * Returns the period in which to search for the job's next due time. Some future due times may already be recorded, for
 * example because the clock was ahead. The result is the first period before or between these recorded ranges that
 * contains a due time. If there is none, it is the period after the last range. A range whose work is still owed is
 * a period of its own, because the state must learn when its due times are reached.
 */
function boundsBeside(of: AnchoredSchedule, bounds: DueBounds, recorded: readonly RecordedRange[]): DueBounds {
  let { floorMs } = bounds;
  for (const { fromMs, toMs, isOwed } of recorded) {
    if (toMs <= floorMs) continue;
    const before: DueBounds = { ...bounds, floorMs, beforeMs: fromMs };
    if (firstDueMs(of, before) !== null) return before;
    const within: DueBounds = { ...bounds, floorMs, beforeMs: wallMs(toMs + 1) };
    if (isOwed && firstDueMs(of, within) !== null) return within;
    floorMs = toMs;
  }
  return floorMs === bounds.floorMs ? bounds : { ...bounds, floorMs };
}

/**
 * The planner's data about a job. The job is either in the timing wheel, overdue, waiting for its launches to be
 * recorded, or has no due time.
 */
interface Entry {
  readonly id: number;
  readonly checksum: number;
  job: JobSchedule;
  /** The compiled schedule. Null if the job is disabled or its schedule is invalid. */
  schedule: Schedule | null;
  /** All due times up to this one are recorded in the state. */
  recordedMs: number;
  /** All due times up to this one were sent to the dispatcher. 0 if none of them is still waiting to be recorded. */
  plannedMs: number;
  /** Number of launches that wait to be recorded, or that follow the missed due times. It is at least 1 then. */
  launches: number;
  /** The first due time that isn't recorded. It is only valid while the job is in the wheel or overdue. */
  dueMs: WallMs;
  /** When the planner noticed that the job was due. Its `catchup` is judged by this time, however long it then waits. */
  noticedAtMs: WallMs;
  /** Whether its missed due times were sent, so that its launches follow without waiting for another turn. */
  keepsTurn: boolean;
  /** Whether it waits for a further turn, with due times that were noticed earlier. */
  isBacklog: boolean;
  /** Whether the launches of this backlog take turns. */
  isReleasedLate: boolean;
  /** When the due times were sent, or when some of them were last recorded. */
  plannedAtMs: number;
  scan: number;
  /** `Planner.#zoneVersion` when the schedule was compiled. */
  zoneVersion: number;
  /** Due times up to this time are ignored, because they belong to another time zone, or to other rules. */
  zoneSinceMs: number;
}

/**
 * Decides when each job is due, and sends due times to the dispatcher while this server leads.
 *
 * The planner follows the schedules in the state. For each job it computes the next due time and puts it into a timing
 * wheel. When the time comes, the job's launches are sent to the dispatcher, which proposes them to the log. Once the
 * state has recorded them, the next due time goes into the wheel.
 *
 * Each due time must be recorded exactly once: as launched, skipped or missed. These failures threaten that:
 * - A command gets lost. Launches that are not recorded in time are sent again. The state ignores the ones that it
 *   already has.
 * - A later launch is recorded, but an earlier one of the same job gets lost. The state only stores the latest recorded
 *   due time, so the earlier one would never run. That is why only one batch per job is sent at a time.
 * - No server leads for a while. The next leader finds overdue jobs, and their `catchup` setting decides what still
 *   runs.
 * - More jobs are due than the log can record at a time. They take turns in a `FairQueue`, and this wait doesn't use up
 *   their `catchup`. After an outage, each job gets one launch before any gets a second.
 * - The clock jumps forward. This looks the same as an outage.
 * - The clock jumps back. Due times before the latest recorded one are skipped, so nothing runs twice.
 */
export class Planner {
  readonly #schedules: ScheduleInterner;
  readonly #isSkipped: (name: JobName, atMs: WallMs) => boolean;
  readonly #wheel: TimingWheel;
  readonly #entries = new Map<JobName, Entry>();
  readonly #byId: (Entry | null)[] = [];
  readonly #freeIds: number[] = [];
  /** Jobs that are due but not sent yet, because this server doesn't lead or too many launches are pending. */
  readonly #overdue = new FairQueue<Entry>();
  /** Jobs that have had a launch of their backlog while others, which may be due too, haven't been read yet. */
  readonly #awaitingScan = new Set<Entry>();
  /** Jobs whose launches wait to be recorded, ordered by how long they have waited. */
  readonly #unrecorded = new Set<Entry>();
  /** Number of launches that were sent but are not recorded yet. */
  #launchesUnderWay = 0;
  /** Number of unrecorded jobs that keep their turn. */
  #keptTurns = 0;
  /** When a launch was last recorded, or none was pending. */
  #progressAtMs = Number.NEGATIVE_INFINITY;
  /** Since when this leader has launched jobs without a break. The time before counts against `catchup`. */
  #activeSinceMs = wallMs(0);
  #isScanning = false;
  #unknownUntilMs = wallMs(0);
  shutdownWait: DueBounds['shutdownWait'];
  #leads = false;
  #scan = 1;
  /** Increases when the default time zone or the rules change, so that schedules are compiled again. */
  #zoneVersion = 0;
  #zone: DefaultTimezone | null = null;
  /** The times at which pauses of schedules begin or end. */
  #pauseLimitsMs: readonly WallMs[] = [];
  /** Called before due times of a job are computed, with the checksum of its name. */
  onBusyWith: (checksum: number) => void = () => undefined;

  /** `isSkipped`: whether a pause prevents the run of this due time, and the job doesn't run after the pause either. */
  constructor(
    schedules: ScheduleInterner,
    nowMs: WallMs,
    isSkipped: (name: JobName, atMs: WallMs) => boolean = () => false,
  ) {
    this.#isSkipped = isSkipped;
    this.#schedules = schedules;
    this.#wheel = new TimingWheel(Math.floor(nowMs));
  }

  step(input: PlannerInput, out: PlannerEffect[]): void {
    switch (input.type) {
      case 'scanStarted':
        this.#scan += 1;
        this.#isScanning = true;
        return;
      case 'scanEnded':
        for (const entry of this.#entries.values()) if (entry.scan !== this.#scan) this.#remove(entry);
        this.#isScanning = false;
        for (const entry of [...this.#awaitingScan]) this.#arm(entry);
        return;
      case 'jobSet':
        this.#set(input.job, out);
        return;
      case 'jobDeleted': {
        const entry = this.#entries.get(input.name);
        if (entry !== undefined) this.#remove(entry);
        return;
      }
      case 'recorded':
        this.#recorded(input.name, input.upToMs);
        return;
      case 'rolledBack':
        this.#unknownUntilMs = input.untilMs;
        return;
      case 'defaultZoneSet':
        this.#zoneVersion += 1;
        this.#zone = input.zone;
        return;
      case 'pausesChanged':
        this.#pauseLimitsMs = input.limits.map(({ fromMs }) => fromMs);
        return;
      case 'lead':
        this.#leads = true;
        this.#progressAtMs = Number.NEGATIVE_INFINITY;
        return;
      case 'follow':
        this.#follow();
        return;
      case 'time':
        this.#tick(wallMs(Math.floor(input.nowMs)), out);
        return;
      default:
        assertNever(input);
    }
  }

  /** When the planner needs its next `time` input. Null if only another input can make a job due. */
  nextDeadline(): WallMs | null {
    if (this.#mayHandOver && this.#overdue.size > 0) return wallMs(this.#wheel.nowMs);
    const dueMs = this.#wheel.nextDeadline() ?? Number.POSITIVE_INFINITY;
    const [oldest] = this.#unrecorded;
    const retryMs = oldest === undefined ? Number.POSITIVE_INFINITY : oldest.plannedAtMs + scheduleLimits.dueRetryMs;
    const earliestMs = Math.min(dueMs, retryMs);
    return earliestMs === Number.POSITIVE_INFINITY ? null : wallMs(earliestMs);
  }

  /** True if launches may be sent now. More of them would only delay the jobs that become due next. */
  get #mayHandOver(): boolean {
    if (!this.#leads || this.#launchesUnderWay >= limits.maxPendingLaunches) return false;
    // A job whose missed due times are being recorded hasn't had its first launch yet.
    return this.#overdue.next?.isBacklog !== true || this.#keptTurns === 0;
  }

  /** True while due jobs wait for their turn, and the launches before them are being recorded. */
  get isBusy(): boolean {
    return this.#leads && this.#overdue.size > 0 && !this.#isStalled(this.#wheel.nowMs);
  }

  #isStalled(nowMs: number): boolean {
    return Math.abs(nowMs - this.#progressAtMs) >= scheduleLimits.dueRetryMs;
  }

  /** Whether all due times before `beforeMs` are recorded in the state. */
  isRecorded(beforeMs: WallMs): boolean {
    const isLate = (entry: Entry): boolean => {
      const { schedule, job, recordedMs, zoneSinceMs } = entry;
      if (schedule === null) return false;
      const { startsAt, expiresAt, anchorMs, effectiveFromMs } = job;
      const floorMs = wallMs(Math.max(effectiveFromMs, recordedMs, zoneSinceMs));
      return firstDueMs({ schedule, anchorMs }, { floorMs, startsAt, expiresAt, beforeMs }) !== null;
    };
    for (const entries of [this.#unrecorded, this.#overdue.items(), this.#awaitingScan])
      for (const entry of entries) if (isLate(entry)) return false;
    return true;
  }

  get jobCount(): number {
    return this.#entries.size;
  }

  check(): void {
    this.#wheel.check();
    for (const [name, entry] of this.#entries) {
      assert(
        entry.job.name === name && this.#byId[entry.id] === entry,
        'a job must have the same entry under its name and its ID',
      );
      const dueMs = this.#wheel.deadlineOf(entry.id);
      assert(dueMs === null || entry.schedule !== null, 'only a job with a schedule may have a due time');
      assert(dueMs === null || dueMs > floorOf(entry), 'the next due time must be later than the last recorded one');
      const isOverdue = this.#overdue.has(entry) || this.#awaitingScan.has(entry);
      const places = [dueMs !== null, isOverdue, entry.plannedMs > 0].filter((is) => is).length;
      assert(places <= 1, 'a job must be in at most one of these: wheel, overdue jobs, unrecorded jobs');
      assert(
        this.#unrecorded.has(entry) === entry.plannedMs > 0,
        'a job with a pending launch must be listed as unrecorded',
      );
      assert(entry.plannedMs === 0 || entry.plannedMs > entry.recordedMs, 'a recorded launch must not be pending');
    }
    assert(this.#leads || this.#unrecorded.size === 0, 'only a leader may have pending launches');
    let launches = 0;
    for (const entry of this.#unrecorded) launches += entry.launches;
    assert(launches === this.#launchesUnderWay, 'the number of pending launches is wrong');
    assert(this.#byId.length === this.#entries.size + this.#freeIds.length, 'each ID must be either used or free');
  }

  #set(job: JobSchedule, out: PlannerEffect[]): void {
    const entry = this.#entries.get(job.name) ?? this.#create(job);
    const isSameRevision = entry.job.scheduleRevision === job.scheduleRevision && entry.job.active === job.active;
    const isFirst = entry.scan === 0;
    entry.scan = this.#scan;
    const hasProgress = job.highWaterMs > entry.recordedMs;
    entry.job = job;
    entry.recordedMs = job.highWaterMs;
    if (hasProgress && entry.plannedMs > 0) this.#progressAtMs = this.#wheel.nowMs;
    if (!isSameRevision) entry.noticedAtMs = wallMs(0);
    // A changed schedule makes pending launches of the old schedule invalid.
    if (!isSameRevision || entry.plannedMs <= entry.recordedMs) this.#settle(entry);
    else if (hasProgress) this.#await(entry, this.#wheel.nowMs);
    if (!isSameRevision || isFirst || entry.zoneVersion !== this.#zoneVersion) this.#compile(entry, out);
    this.#arm(entry);
  }

  #create(job: JobSchedule): Entry {
    const id = this.#freeIds.pop() ?? this.#byId.length;
    const onItsWay = { plannedMs: 0, launches: 0, plannedAtMs: 0 };
    const turn = {
      dueMs: wallMs(0),
      noticedAtMs: wallMs(0),
      keepsTurn: false,
      isBacklog: false,
      isReleasedLate: false,
    };
    const zone = { zoneVersion: this.#zoneVersion, zoneSinceMs: 0 };
    const checksum = checksumOfJob(job.name);
    const entry: Entry = { id, checksum, job, schedule: null, recordedMs: 0, ...onItsWay, ...turn, scan: 0, ...zone };
    this.#byId[id] = entry;
    this.#entries.set(job.name, entry);
    return entry;
  }

  #remove(entry: Entry): void {
    this.#settle(entry);
    this.#overdue.delete(entry);
    this.#awaitingScan.delete(entry);
    this.#wheel.cancel(entry.id);
    this.#entries.delete(entry.job.name);
    this.#byId[entry.id] = null;
    this.#freeIds.push(entry.id);
  }

  #compile(entry: Entry, out: PlannerEffect[]): void {
    const { name, active } = entry.job;
    entry.schedule = null;
    entry.zoneVersion = this.#zoneVersion;
    entry.zoneSinceMs = 0;
    if (!active) return;
    const compiled = this.#schedules.compile(entry.job, name);
    if (!compiled.ok) {
      out.push({ type: 'unschedulable', name, error: compiled.error });
      return;
    }
    entry.schedule = compiled.schedule;
    entry.zoneSinceMs = zoneSinceMs(this.#zone, compiled.usesDefaultZone === true);
  }

  #recorded(name: JobName, upToMs: WallMs): void {
    const entry = this.#entries.get(name);
    if (entry === undefined || upToMs <= entry.recordedMs) return;
    entry.recordedMs = upToMs;
    if (entry.plannedMs > 0) this.#progressAtMs = this.#wheel.nowMs;
    if (upToMs < entry.plannedMs) {
      this.#await(entry, this.#wheel.nowMs);
      return;
    }
    this.#settle(entry);
    this.#arm(entry);
  }

  #follow(): void {
    this.#leads = false;
    const pending = [...this.#unrecorded];
    for (const entry of pending) {
      this.#settle(entry);
      this.#arm(entry);
    }
  }

  /**
   * Adds the job to those whose launches wait to be recorded. It is added at the end, so that the set stays ordered by
   * waiting time.
   */
  #await(entry: Entry, nowMs: number): void {
    entry.plannedAtMs = nowMs;
    this.#unrecorded.delete(entry);
    this.#unrecorded.add(entry);
  }

  #settle(entry: Entry): void {
    if (entry.plannedMs > 0 && entry.keepsTurn) this.#keptTurns -= 1;
    entry.plannedMs = 0;
    this.#launchesUnderWay -= entry.launches;
    entry.launches = 0;
    this.#unrecorded.delete(entry);
  }

  /** Puts the job's next unrecorded due time into the wheel, unless launches are still waiting to be recorded. */
  #arm(entry: Entry): void {
    this.onBusyWith(entry.checksum);
    this.#overdue.delete(entry);
    this.#awaitingScan.delete(entry);
    const { schedule, job } = entry;
    const dueMs =
      schedule === null || entry.plannedMs > 0
        ? null
        : firstDueMs({ schedule, anchorMs: job.anchorMs }, boundsOf(entry, schedule));
    if (dueMs === null) this.#wheel.cancel(entry.id);
    else this.#wheel.add(entry.id, dueMs);
    entry.dueMs = dueMs ?? entry.dueMs;
  }

  #tick(nowMs: WallMs, out: PlannerEffect[]): void {
    if (nowMs < this.#wheel.nowMs) this.#rewind(nowMs);
    const withTurns: Entry[] = [];
    for (const id of this.#wheel.advance(nowMs)) {
      const entry = this.#byId[id] ?? null;
      assert(entry !== null, 'a due time must belong to a job');
      if (entry.keepsTurn && this.#leads) withTurns.push(entry);
      else this.#enqueue(entry, nowMs);
    }
    if (!this.#leads) return;
    // A leader that was suspended, or whose log has stalled, is like no leader.
    if (this.#isStalled(nowMs)) this.#activeSinceMs = nowMs;
    if (this.#unrecorded.size === 0) this.#progressAtMs = nowMs;
    this.#retryUnrecorded(nowMs);
    const jobs = withTurns.length + this.#overdue.size + this.#unrecorded.size;
    const share = Math.max(1, Math.floor(limits.maxPendingLaunches / jobs));
    const batch: Batch = { launches: [], missed: [] };
    for (const entry of withTurns) this.#handOver(entry, nowMs, share, batch);
    while (this.#mayHandOver) {
      const entry = this.#overdue.take();
      if (entry === undefined) break;
      this.#handOver(entry, nowMs, share, batch);
    }
    if (batch.launches.length + batch.missed.length === 0) return;
    batch.launches.sort((a, b) => a.scheduledAtMs - b.scheduledAtMs);
    out.push({ type: 'due', ...batch });
  }

  /** Lets a due job wait for its turn. Among jobs that are due together, those that are soon due again come first. */
  #enqueue(entry: Entry, nowMs: WallMs): void {
    const { schedule, job, dueMs } = entry;
    assert(schedule !== null, 'a due job must have a schedule');
    const isBacklog = entry.noticedAtMs >= dueMs && entry.noticedAtMs <= nowMs;
    if (!isBacklog) entry.noticedAtMs = nowMs;
    entry.isBacklog = isBacklog;
    entry.keepsTurn = false;
    if (isBacklog && this.#isScanning) {
      this.#awaitingScan.add(entry);
      return;
    }
    const isFresh = !isBacklog && nowMs - dueMs <= scheduleLimits.punctualMs;
    const gapMs = (nextDueMs(schedule, dueMs, job.anchorMs) ?? Number.POSITIVE_INFINITY) - dueMs;
    const advantageMs = advantageMsOf(job.priority);
    this.#overdue.add(entry, { sinceMs: nowMs, advantageMs, freshAtMs: isFresh ? dueMs : null, tieBreaker: gapMs });
  }

  /** The clock was set back, so some overdue jobs are no longer due. */
  #rewind(nowMs: WallMs): void {
    this.#wheel.rewind(nowMs);
    const overdue = [...this.#overdue.items()];
    for (const entry of overdue) this.#arm(entry);
    for (const entry of this.#unrecorded) entry.plannedAtMs = Math.min(entry.plannedAtMs, nowMs);
  }

  /** Sends launches again that were not recorded in time. */
  #retryUnrecorded(nowMs: WallMs): void {
    for (const entry of this.#unrecorded) {
      if (nowMs - entry.plannedAtMs < scheduleLimits.dueRetryMs) return;
      this.#settle(entry);
      this.#enqueue(entry, nowMs);
    }
  }

  #catchupWindowOf({ isFromCrontab }: JobSchedule): CatchupWindow {
    // Upgrading from 0.13: an imported line isn't caught up yet.
    return isFromCrontab && this.#zone?.hasEarlierRules ? 'minute' : catchupWindowOf(this.#zone);
  }

  /** `share`: the number of launches that the job may have in this turn. */
  #handOver(entry: Entry, nowMs: WallMs, share: number, batch: Batch): void {
    const { schedule, job } = entry;
    assert(schedule !== null && entry.plannedMs === 0, 'a due job must have a schedule and no pending launch');
    this.onBusyWith(entry.checksum);
    const { name, scheduleRevision, anchorMs, catchup } = job;
    const bounds = withFields(boundsOf(entry, schedule), {
      unknownUntilMs: this.#unknownUntilMs,
      pauseLimitsMs: this.#pauseLimitsMs,
      shutdownWait: this.shutdownWait,
      isFromCrontab: job.isFromCrontab,
      startsOnlyNewest: job.startsOnlyNewest,
      catchupWindow: this.#catchupWindowOf(job),
      isSkipped: (atMs: WallMs) => this.#isSkipped(name, atMs),
    });
    const plan = isDueAfterEnd(job.schedule) ? planDueAfterEnd : planDue;
    const decidedAtMs = wallMs(Math.min(nowMs, Math.max(entry.noticedAtMs, entry.dueMs, this.#activeSinceMs)));
    const { missed, launches: all } = plan({ schedule, anchorMs }, bounds, catchup, decidedAtMs);
    const launches = all.slice(0, share);
    entry.noticedAtMs = decidedAtMs;
    entry.isReleasedLate =
      isReleasedLate({ schedule, anchorMs }, all, decidedAtMs) || (entry.isBacklog && entry.isReleasedLate);
    entry.keepsTurn = missed !== null && launches.length > 0;
    const upToMs = missed?.toMs ?? launches.at(-1);
    // Later, the state knows the previous due time.
    const isFirst = entry.recordedMs <= job.effectiveFromMs;
    const previousOf = (dueMs: WallMs) => (isFirst ? unevenPrevious({ schedule, anchorMs }, dueMs) : {});
    if (missed !== null) {
      const reason = missed.fromMs <= this.#unknownUntilMs ? rolledBackMark : '';
      // The launches are sent once the missed due times are recorded.
      const next = nextInstant(schedule, missed.toMs, anchorMs);
      batch.missed.push({ name, scheduleRevision, ...missed, reason, next, ...previousOf(missed.fromMs) });
    } else {
      for (const [index, scheduledAtMs] of launches.entries()) {
        const following = all[index + 1];
        const next = following === undefined ? nextInstant(schedule, scheduledAtMs, anchorMs) : instantOfMs(following);
        const wasPunctual = decidedAtMs - scheduledAtMs <= scheduleLimits.punctualMs;
        const launch = launchOf(job, scheduledAtMs, next, wasPunctual && nowMs > decidedAtMs);
        if (entry.isReleasedLate) Object.assign(launch, { isReleasedLate: true });
        batch.launches.push(isFirst && index === 0 ? Object.assign(launch, previousOf(scheduledAtMs)) : launch);
      }
    }
    if (upToMs !== undefined) {
      entry.plannedMs = upToMs;
      this.#keptTurns += Number(entry.keepsTurn);
      entry.launches = Math.max(1, launches.length);
      this.#launchesUnderWay += entry.launches;
      this.#await(entry, nowMs);
    }
    this.#arm(entry);
  }
}

interface Batch {
  readonly launches: DueLaunch[];
  readonly missed: MissedItem[];
}

function launchOf(
  job: JobSchedule,
  scheduledAtMs: WallMs,
  next: DueLaunch['next'],
  isBehindOthers: boolean,
): DueLaunch {
  const { name, scheduleRevision, tags, placement, priority, host, hasHours, expectsPing } = job;
  const launch: { -readonly [Key in keyof DueLaunch]: DueLaunch[Key] } = {
    name,
    scheduleRevision,
    scheduledAtMs,
    next,
    tags,
  };
  if (placement !== undefined) launch.placement = placement;
  if (priority !== undefined) launch.priority = priority;
  if (host !== undefined) launch.host = host;
  if (hasHours !== undefined) launch.hasHours = hasHours;
  if (expectsPing !== undefined) launch.expectsPing = expectsPing;
  if (isBehindOthers) launch.isBehindOthers = true;
  return launch;
}

const floorOf = ({ job, recordedMs, plannedMs, zoneSinceMs }: Entry): WallMs =>
  wallMs(Math.max(job.effectiveFromMs, recordedMs, plannedMs, zoneSinceMs));

function boundsOf(entry: Entry, schedule: Schedule): DueBounds {
  const { startsAt, expiresAt, anchorMs, recordedAhead } = entry.job;
  const bounds = { floorMs: floorOf(entry), startsAt, expiresAt };
  return recordedAhead.length === 0 ? bounds : boundsBeside({ schedule, anchorMs }, bounds, recordedAhead);
}

/** Pause between two batches of corrections, so that launches are not delayed. */
const BATCH_INTERVAL_MS = 100;

/**
 * Repairs jobs after the clock was ahead and has been set back. Their latest recorded due time lies in the future, so
 * they would not run until then. The repair resets it to the present. A computer that has just booted may show an old
 * time until its clock is synchronised, and every job would seem to be ahead. So nothing is repaired until the clock
 * has been stable for a while.
 */
export class ClockRewinds {
  readonly #ahead = new Set<JobName>();
  #notBeforeMs: MonoMs;
  /** The latest time that the clock has shown. */
  #latestMs = 0;
  /** True if repairs were proposed since the last scan of all jobs. The next scan shows whether they were applied. */
  #wasRequested = false;

  constructor(atMs: MonoMs) {
    this.#notBeforeMs = monoMs(atMs + scheduleLimits.clockSettlesMs);
  }

  clockSet(atMs: MonoMs): void {
    this.#notBeforeMs = monoMs(atMs + scheduleLimits.clockSettlesMs);
  }

  jobSet(job: JobSchedule, nowMs: WallMs): void {
    if (isSeenAhead(job, nowMs)) this.#ahead.add(job.name);
  }

  /** Returns true if all jobs must be read again, because the clock went back or because repairs must be verified. */
  isScanNeeded(nowMs: WallMs, atMs: MonoMs): boolean {
    const isFarBack = nowMs < this.#latestMs - scheduleLimits.clockAheadMs;
    const isToBeSeen = this.#wasRequested && this.#ahead.size === 0 && atMs >= this.#notBeforeMs;
    // A small step back doesn't lower the latest time. So jobs that are ahead are still found if the clock goes back in
    // many small steps.
    this.#latestMs = isFarBack ? nowMs + scheduleLimits.clockAheadMs : Math.max(this.#latestMs, nowMs);
    if (isToBeSeen) this.#wasRequested = false;
    return isFarBack || isToBeSeen;
  }

  takeDue(atMs: MonoMs): JobName[] {
    if (this.#ahead.size === 0 || atMs < this.#notBeforeMs) return [];
    const due: JobName[] = [];
    for (const name of this.#ahead) {
      due.push(name);
      this.#ahead.delete(name);
      if (due.length === schedulerLimits.historiesPerPruneTurn) break;
    }
    this.#notBeforeMs = monoMs(atMs + (this.#ahead.size === 0 ? scheduleLimits.dueRetryMs : BATCH_INTERVAL_MS));
    return due;
  }

  /** Called when repairs were proposed. Returns true if they are the first ones since the last scan of all jobs. */
  requested(): boolean {
    const isFirst = !this.#wasRequested;
    this.#wasRequested = true;
    return isFirst;
  }

  nextDeadline(): MonoMs | null {
    return this.#ahead.size === 0 ? null : this.#notBeforeMs;
  }
}
