import { type JobName, type WallMs, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import type { Openings } from '../../../src/schedule/hours/opening.ts';
import { isInstanceName, jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { AssignItem } from '../../../src/state/runs/command-fields.ts';
import { isFirstAttempt } from '../../../src/state/runs/launch/launch-rules.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { type Closing, keyOfRun, type Run, type UnplacedWork } from '../../../src/state/runs/records.ts';
import { hasAnyAttempt, isQueued, requestedMsOf } from '../../../src/state/runs/timing/held-work.ts';
import {
  describeNextOpening,
  firstAllowedMs,
  mayAssign,
  openingsOf,
  withoutHolidays,
  type ZoneRules,
} from '../../../src/state/runs/timing/may-start.ts';
import { hasHashedTimes, type Spread, spreadStartMs } from '../../../src/state/runs/timing/spread.ts';
import { lateLaunches } from '../../../src/state/schedules/catchup.ts';
import { LocalTimes, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { StoredRuns, WaitingWorkInput } from './types.ts';

/** The instances of a job are released within this time, even if the end of a pause takes several commands. */
const RELEASE_MS = 60_000;

/** What a command says about the time: the work starts, with the end of its opening if it has one, or it doesn't. */
export type Timing = Pick<AssignItem, 'hold' | 'isOver' | 'closing'>;

/** `opensAt`: set outside the hours. */
export interface HoursNow {
  readonly closing?: Closing;
  readonly opensAt?: string;
}

/** Asks the rules of `src/state/runs/timing` for the leader, with its clock and its time zones. */
export class StartTimes {
  readonly #stored: StoredRuns;
  readonly #rules: ZoneRules;
  readonly #allWork: () => Iterable<WaitingWorkInput>;
  readonly #spreads = new Map<JobName, Spread>();

  constructor(stored: StoredRuns, rules: ZoneRules, allWork: () => Iterable<WaitingWorkInput>) {
    this.#stored = stored;
    this.#rules = rules;
    this.#allWork = allWork;
  }

  /** For a run that begins now. */
  ofJob(job: JobRecord | undefined, nowMs: WallMs): HoursNow {
    const opening = job && openingsOf(this.#rules, job)?.(nowMs);
    if (job === undefined || opening === undefined) return {};
    const opensAt = describeNextOpening(this.#rules, job, nowMs);
    return opensAt === null ? this.#closing(job, opening.untilMs) : { opensAt };
  }

  hasWaitedForHours({ name, scheduledAtMs }: { readonly name: JobName; readonly scheduledAtMs: WallMs }): boolean {
    return this.ofJob(this.#stored.job(name), scheduledAtMs).opensAt !== undefined;
  }

  /** `isEdited`: the job may have got hours since the work began to wait. */
  ofWork({ work, late, hasHours }: WaitingWorkInput, isEdited: boolean, nowMs: WallMs): Timing {
    const mayBeQueued = work.cause === 'manual' && nowMs - requestedMsOf(work) >= runLimits.queuedRunMs;
    const mayBeSpread = work.cause === 'manual' && isInstanceName(work.job);
    if (!hasHours && !isEdited && !mayBeQueued && !mayBeSpread && work.awaits === undefined) return {};
    const job = this.#stored.job(work.job);
    const run = this.#stored.get('runs', keyOfRun(work.job, work.runStamp));
    if (job === undefined || run === undefined) return {};
    if (mayBeQueued && isQueued(run) && (!hasAnyAttempt(run) || work.isPart === true)) return { isOver: 'queue' };
    const openings = this.#openingsFor(job, run, work, nowMs);
    const permission = mayAssign(openings, { run, work, windowMs: (late ?? lateLaunches(null)).windowMs }, nowMs);
    if (permission.type === 'ended') return { isOver: 'hours' };
    if (permission.type === 'waits') return { hold: { awaits: 'hours', untilMs: permission.untilMs } };
    // A run that is only launched after its opening has begun must know that it wasn't late until then.
    const openedMs =
      work.awaits === 'hours' && work.heldUntilMs === undefined ? firstAllowedMs(openings, work.scheduledAtMs) : 0;
    if (openedMs > work.scheduledAtMs) return { hold: { awaits: 'hours', untilMs: wallMs(openedMs) } };
    const startMs = this.#turnInSpread({ job, run, work, openings }, nowMs);
    if (startMs > nowMs) return { hold: { awaits: 'spread', untilMs: wallMs(startMs) } };
    return this.#closing(job, permission.closesMs);
  }

  /** Work that has to wait for an opening doesn't start in one that begins on a holiday of its job. */
  #openingsFor(job: JobRecord, run: Run, work: UnplacedWork, nowMs: WallMs): Openings | null {
    const openings = openingsOf(this.#rules, job);
    const names = job.calendars?.except ?? [];
    if (openings === null || names.length === 0 || hasAnyAttempt(run) || planKeyOf(run) !== undefined) return openings;
    const waits = work.awaits === 'hours' || work.heldUntilMs !== undefined || openings(nowMs).fromMs > nowMs;
    if (!waits) return openings;
    const holidays = names.map((name) => this.#stored.get('calendars', name)?.days ?? {});
    const isHoliday = (date: string): boolean => holidays.some((days) => Object.hasOwn(days, date));
    return withoutHolidays(openings, zoneOfJob(this.#rules, job), isHoliday);
  }

  #turnInSpread(
    { job, run, work, openings }: { job: JobRecord; run: Run; work: UnplacedWork; openings: Openings | null },
    nowMs: WallMs,
  ): number {
    if (work.awaits === 'spread') return work.dueAtMs;
    const isReleased = work.awaits === 'hours' || (work.heldUntilMs === undefined && work.waits === null);
    const wasHeldBack = run.startedBy?.how === 'pause' || (run.cause === 'schedule' && work.awaits === 'hours');
    if (!isReleased || !wasHeldBack || !isInstanceName(job.name) || !hasHashedTimes(job)) return nowMs;
    if (!isFirstAttempt(work.reason)) return nowMs;
    return spreadStartMs(this.#spreadOf(work, openings, nowMs), work.scheduledAtMs);
  }

  #spreadOf(work: UnplacedWork, openings: Openings | null, nowMs: WallMs): Spread {
    for (const [job, { releasedMs }] of this.#spreads)
      if (Math.abs(nowMs - releasedMs) > RELEASE_MS) this.#spreads.delete(job);
    const family = jobOfInstance(work.job);
    const known = this.#spreads.get(family);
    if (known !== undefined) return known;
    let first = work;
    let last = work;
    for (const { work: other } of this.#allWork()) {
      if (other.cause !== work.cause || other.awaits !== work.awaits || jobOfInstance(other.job) !== family) continue;
      if (!isFirstAttempt(other.reason)) continue;
      if (other.scheduledAtMs < first.scheduledAtMs) first = other;
      if (other.scheduledAtMs > last.scheduledAtMs) last = other;
    }
    const next = this.#stored.job(last.job)?.next;
    const spread = {
      firstMs: first.scheduledAtMs,
      lastMs: last.scheduledAtMs,
      releasedMs: nowMs,
      nextMs: next && wallMsOfInstant(next),
      openings,
    };
    this.#spreads.set(family, spread);
    return spread;
  }

  #closing(job: JobRecord, atMs: number): Pick<Timing, 'closing'> {
    if (!Number.isFinite(atMs)) return {};
    const times = new LocalTimes(zoneOfJob(this.#rules, job), atMs, 'minute');
    return { closing: { atMs: wallMs(atMs), localTime: times.time(atMs) } };
  }
}
