import { type WallMs, wallMs } from '../../common/units.ts';
import { civilDay, SECONDS_PER_DAY } from '../../encoding/calendar.ts';
import { amount, record, type Static } from '../../encoding/shapes.ts';
import { SHORTEST_DAY_MS } from '../jobs/definition/counted-days.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import { lastDueMs } from '../jobs/instances/instance-reads.ts';
import { isActive } from '../jobs/job-schedule.ts';
import type { JobDefinition, JobRecord } from '../jobs/records.ts';
import { isUpgradingFrom013, type RuleSource } from '../machine/command-levels.ts';
import { findPeriodReason } from '../runs/timing/period.ts';
import { localDay, zoneOfJob } from './local-time.ts';

/*
 * If each run of a job counts, an edit of its schedule or its calendars must leave it with one run for the current day, week
 * or month. The server that proposes the edit computes what it takes, because only it knows the time zones.
 */

const DAY_MS = SECONDS_PER_DAY * 1_000;
/** Number of due times that show how often a job runs. Those of `MON-FRI` are up to three days apart. */
const SAMPLED_TIMES = 4;

/** `repeatedMs`: the new due time whose period has had its run. `droppedMs`: the one that has passed without it. 0 if there is none. */
export const editEffects = record({ repeatedMs: amount<WallMs>(), droppedMs: amount<WallMs>() });
export type EditEffects = Static<typeof editEffects>;

/** A job before or after the edit. */
export interface Timed {
  readonly job: JobDefinition;
  readonly anchorMs: WallMs;
  readonly rules: Pick<JobRules, 'dueTimes' | 'defaultTimezone' | 'offsetSeconds'>;
}

type Stored = Pick<JobRecord, 'highWaterMs' | 'effectiveFromMs' | 'movedUntilMs' | 'returnedMs'>;

/** Null if the edit neither repeats nor drops a run. `rules` are those before the edit. */
export function effectsOfEdit(
  state: Parameters<typeof lastDueMs>[0] & RuleSource,
  rules: Timed['rules'],
  stored: JobRecord,
  after: Timed,
  nowMs: WallMs,
): EditEffects | null {
  if (after.job.latestOnly !== false || !isActive(stored) || !isActive(after.job) || isUpgradingFrom013(state))
    return null;
  const progress = { ...stored, highWaterMs: lastDueMs(state, stored) };
  return compareTimes(progress, { job: stored, anchorMs: stored.anchorMs, rules }, after, nowMs);
}

function compareTimes(stored: Stored, before: Timed, after: Timed, nowMs: WallMs): EditEffects | null {
  const oldTimes = firstTimes(before, wallMs(Math.max(nowMs, stored.movedUntilMs)));
  const newTimes = firstTimes(after, nowMs);
  const gapMs = Math.min(...gapsOf(oldTimes), ...gapsOf(newTimes));
  if (gapMs < SHORTEST_DAY_MS || !Number.isFinite(gapMs)) return null;
  const [oldPeriod, newPeriod] = [periodsOf(before, gapMs), periodsOf(after, gapMs)];
  const donePeriod = stored.highWaterMs === 0 ? Number.NEGATIVE_INFINITY : oldPeriod(stored.highWaterMs);
  const [[oldMs], [newMs]] = [oldTimes, newTimes];
  if (newMs !== undefined && newPeriod(newMs) <= donePeriod) return { repeatedMs: newMs, droppedMs: wallMs(0) };
  if (oldMs === undefined || oldPeriod(oldMs) <= donePeriod) return null;
  const owed = oldPeriod(oldMs);
  if (newMs !== undefined && newPeriod(newMs) <= owed) return null;
  // A new job owes nothing for the time before its creation. One that a restore or an undo has brought back isn't new.
  const createdMs = stored.effectiveFromMs === stored.returnedMs ? 0 : stored.effectiveFromMs;
  const sinceMs = stored.highWaterMs || createdMs;
  const passed = firstTimes(after, wallMs(Math.max(sinceMs, nowMs - 2 * gapMs)));
  const droppedMs = passed.find((atMs) => atMs <= nowMs && newPeriod(atMs) === owed);
  return droppedMs === undefined ? null : { repeatedMs: wallMs(0), droppedMs };
}

function firstTimes({ job, anchorMs, rules }: Timed, afterMs: WallMs): readonly WallMs[] {
  const times: WallMs[] = [];
  for (const atMs of rules.dueTimes(job, anchorMs, afterMs)) {
    if (findPeriodReason(job, atMs) !== null || times.push(atMs) === SAMPLED_TIMES) break;
  }
  return times;
}

const gapsOf = (times: readonly WallMs[]): readonly number[] =>
  times.slice(1).map((atMs, at) => atMs - (times[at] ?? 0));

/** Returns a function that numbers the local days, weeks or months, whichever fits runs that are `gapMs` apart. */
function periodsOf({ job, rules }: Timed, gapMs: number): (atMs: WallMs) => number {
  const zone = zoneOfJob(rules, job);
  return (atMs) => {
    const day = localDay(zone, atMs);
    if (gapMs < 6 * DAY_MS) return day;
    // Day 0 was a Thursday, and weeks begin on Monday.
    if (gapMs < 21 * DAY_MS) return Math.floor((day + 3) / 7);
    const { year, month } = civilDay(day, { year: 0, month: 0, day: 0 });
    return 12 * year + month;
  };
}
