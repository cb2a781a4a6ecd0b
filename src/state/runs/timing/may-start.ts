import { type WallMs, wallMs } from '../../../common/units.ts';
import { dateOfDay } from '../../../schedule/calendars.ts';
import { type Opening, type Openings, openingAt } from '../../../schedule/hours/opening.ts';
import { readHours } from '../../../schedule/hours/read-hours.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { LocalTimes, type Zone, zoneOfJob } from '../../schedules/local-time.ts';
import type { OriginType } from '../entrance/requests.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import type { Run, UnplacedWork } from '../records.ts';
import { hasAnyAttempt, ignoresHours, isQueued, releasedMsOf, requestedMsOf } from './held-work.ts';
import { originOfRun, timeRules } from './origins.ts';
import { findPeriodReason } from './period.ts';

/*
 * When may work start? The entrance, the assignment of each attempt and all predictions ask this folder. Servers may have
 * different rules for time zones, so only the leader looks at `hours`, and its commands contain the answer.
 */

export type ZoneRules = Parameters<typeof zoneOfJob>[0];
export const inUtc: ZoneRules = { defaultTimezone: () => 'UTC', offsetSeconds: () => 0 };
type TimedJob = Pick<JobRecord, 'schedule' | 'timezone' | 'hours'>;

/** Null if the job may start at any time. */
export function openingsOf(rules: ZoneRules, job: TimedJob): Openings | null {
  const read = job.hours === null ? null : readHours(job.hours);
  if (read === null || 'error' in read) return null;
  const zone = zoneOfJob(rules, job);
  return (atMs) => openingAt(read.hours, zone, atMs);
}

/** Leaves out the openings that begin on these days, such as `2026-12-24`. A calendar ends, so another opening always follows. */
export const withoutHolidays =
  (openings: Openings, zone: Zone, isHoliday: (date: string) => boolean): Openings =>
  (atMs) => {
    const beginsOnHoliday = ({ fromMs, untilMs }: Opening): boolean =>
      Number.isFinite(fromMs + untilMs) && isHoliday(dateOfDay(Math.floor((fromMs + zone.offsetMs(fromMs)) / DAY_MS)));
    let opening = openings(atMs);
    while (beginsOnHoliday(opening)) opening = openings(opening.untilMs);
    return opening;
  };

const DAY_MS = 86_400_000;

/** Returns the time itself if the hours allow it, and otherwise the beginning of the next opening. */
export const firstAllowedMs = (openings: Openings | null, atMs: number): WallMs =>
  wallMs(Math.max(atMs, openings?.(atMs).fromMs ?? atMs));

/** Says when the hours of a job open, in its time zone. Null if they are open. */
export function describeNextOpening(rules: ZoneRules, job: TimedJob, nowMs: WallMs): string | null {
  const opensMs = firstAllowedMs(openingsOf(rules, job), nowMs);
  return opensMs === nowMs ? null : new LocalTimes(zoneOfJob(rules, job), nowMs, 'minute').at(opensMs);
}

/** What keeps the runs of a job from starting, as far as it is known in advance. */
export interface Outlook {
  readonly job: JobRecord;
  readonly openings: Openings | null;
  /** Until when pauses select the job, and until when those with `hold_planned` do. 0 if none does. */
  readonly pausedUntilMs: number;
  readonly heldUntilMs: number;
}

export type Prediction =
  | { readonly type: 'starts'; readonly atMs: WallMs }
  /** The pause decides at its end whether the job runs once for all that it has held back. */
  | { readonly type: 'paused' }
  | { readonly type: 'never' };

/** Predicts the start of work that arrives at a time. `ignoresPauses`: a person has begun its chain. */
export function predictStart(outlook: Outlook, origin: OriginType, atMs: WallMs, ignoresPauses = false): Prediction {
  const { job, openings } = outlook;
  const rules = timeRules[origin];
  // A delivery that has waited was accepted within the period.
  const isDated = rules.period !== 'ignored' && origin !== 'held_delivery';
  if (job.disabled || (isDated && findPeriodReason(job, atMs) !== null)) return { type: 'never' };
  if (rules.pause === 'applies' && !ignoresPauses && atMs < outlook.pausedUntilMs) return { type: 'paused' };
  const freeMs = rules.pause === 'if_held' ? Math.max(atMs, outlook.heldUntilMs) : atMs;
  return { type: 'starts', atMs: firstAllowedMs(rules.hours === 'ignored' ? null : openings, freeMs) };
}

export type Permission =
  /** `closesMs`: the end of the opening. Infinite if nothing limits the attempt and its retries. */
  | { readonly type: 'now'; readonly closesMs: number }
  | { readonly type: 'waits'; readonly untilMs: WallMs }
  /** The opening of the work is over, so it is not done. */
  | { readonly type: 'ended' };

export const unrestricted: Permission = { type: 'now', closesMs: Number.POSITIVE_INFINITY };

export const permissionAt = (opening: Opening, nowMs: WallMs): Permission =>
  opening.fromMs <= nowMs
    ? { type: 'now', closesMs: opening.untilMs }
    : { type: 'waits', untilMs: wallMs(opening.fromMs) };

interface Attempt {
  readonly run: Run;
  readonly work: UnplacedWork;
  /** The catch-up window of the run. */
  readonly windowMs: number;
}

/** Decides whether the hours of its job let a waiting attempt get a node now. */
export function mayAssign(openings: Openings | null, { run, work, windowMs }: Attempt, nowMs: WallMs): Permission {
  if (openings === null || ignoresHours(run)) return unrestricted;
  const opening = openings(nowMs);
  const permission = permissionAt(opening, nowMs);
  const origin = work.isCatchUp === true ? 'absent_parts' : originOfRun(run);
  if (!isFirstAttempt(work.reason) && origin === 'plan') return permission;
  if (!isFirstAttempt(work.reason) || hasAnyAttempt(run)) {
    const isSameOpening = permission.type === 'now' && opening.fromMs < (run.closing?.atMs ?? Number.POSITIVE_INFINITY);
    return isSameOpening ? permission : { type: 'ended' };
  }
  if (isQueued(run) || timeRules[origin].hours !== 'first_opening') return permission;
  // If the hours were edited before the promised opening, the work still waits for its first one.
  const releasedMs = Math.max(releasedMsOf(work), origin === 'manual' ? requestedMsOf(run) : 0);
  const dueMs = firstAllowedMs(openings, releasedMs);
  const isLaterOpening = nowMs >= releasedMs && opening.fromMs > dueMs;
  return isLaterOpening && opening.fromMs > dueMs + windowMs ? { type: 'ended' } : permission;
}
