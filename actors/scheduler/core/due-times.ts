import { type Instant, type WallMs, wallMs } from '../../../src/common/units.ts';
import { civilDay, daysInMonth, SECONDS_PER_DAY } from '../../../src/encoding/calendar.ts';
import type { Schedule } from '../../../src/schedule/compiled-schedule.ts';
import {
  bitCount,
  bitsFrom,
  type CronTable,
  countBitsBelow,
  dueDayBits,
  firstSecondAt,
  hasBit,
  MARGIN_SECONDS,
  nextCronSecond,
} from '../../../src/schedule/next-due.ts';
import { nextDueMs } from '../../../src/schedule/schedule.ts';
import type { ZoneTable } from '../../../src/schedule/zone-table.ts';
import type { CatchupPolicy } from '../../../src/state/jobs/records.ts';
import type { MissedItem } from '../../../src/state/runs/command-fields.ts';
import { periodOf } from '../../../src/state/runs/timing/period.ts';
import {
  defaultWindowMs,
  hasDefaultWindow,
  type LateLaunches,
  lastWindowMs,
  lateLaunches,
} from '../../../src/state/schedules/catchup.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { CatchupWindow } from '../../../src/state/settings/records.ts';

export const limits = {
  /**
   * Maximum number of missed due times per job that are recorded individually. After a longer outage, only the first,
   * the last, their number and the schedule are stored.
   */
  walkedDueTimes: 64,
  /**
   * Maximum number of missed due times near changes of the UTC offset that are counted one by one. Further ones are
   * calculated.
   */
  countedDueTimes: 64,
  /**
   * Maximum number of checks for counting the missed due times of a job with combined schedules. Each due time takes
   * one check per schedule. With two schedules, the count is therefore exact up to the number of runs that a rerun can
   * repeat. Larger counts are estimated.
   */
  combinedDueTimeChecks: 2_048,
} as const;

/** A schedule with the time from which `@every` intervals are counted. */
export interface AnchoredSchedule {
  readonly schedule: Schedule;
  readonly anchorMs: WallMs;
}

/** The first due times in the range (afterMs, untilMs], at most `most` of them. */
export function firstDueTimes(of: AnchoredSchedule, afterMs: WallMs, untilMs: WallMs, most: number): WallMs[] {
  const found: WallMs[] = [];
  for (let atMs = afterMs; found.length < most; ) {
    const nextMs = nextDueMs(of.schedule, atMs, of.anchorMs);
    if (nextMs === null || nextMs > untilMs) break;
    found.push(nextMs);
    atMs = nextMs;
  }
  return found;
}

/**
 * The last due times in the range (afterMs, untilMs], at most `most` of them, in ascending order. The search goes
 * backwards and uses smaller steps where due times are dense, so its cost hardly depends on the length of the range.
 */
export function lastDueTimes(of: AnchoredSchedule, afterMs: WallMs, untilMs: WallMs, most: number): WallMs[] {
  let found: WallMs[] = [];
  let endMs = untilMs;
  for (let stepMs = endMs - afterMs; found.length < most && endMs > afterMs; ) {
    const fromMs = wallMs(Math.max(afterMs, endMs - stepMs));
    const inStep = firstDueTimes(of, fromMs, endMs, most + 1);
    const [firstMs] = inStep;
    const lastMs = inStep[most];
    if (firstMs !== undefined && lastMs !== undefined) {
      // This step contains too many due times. A shorter one contains `most` of them if they are evenly spaced.
      stepMs = Math.min(Math.ceil((endMs - fromMs) / 2), lastMs - firstMs);
      continue;
    }
    found = [...inStep, ...found];
    endMs = fromMs;
    stepMs *= 2;
  }
  return found.slice(-most);
}

/** The last due time in the range (afterMs, untilMs], or null if there is none. Uses a binary search. */
export function lastDueMs(of: AnchoredSchedule, afterMs: WallMs, untilMs: WallMs): WallMs | null {
  let foundMs: WallMs | null = null;
  let low: number = afterMs;
  let high: number = untilMs;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const nextMs = nextDueMs(of.schedule, wallMs(middle), of.anchorMs);
    if (nextMs === null || nextMs > untilMs) high = middle;
    else {
      foundMs = nextMs;
      low = nextMs;
    }
  }
  return foundMs;
}

/**
 * Counts the due times in the range (afterMs, untilMs]. For days without a daylight saving change, the number is
 * computed, so the cost doesn't depend on the number of due times. Around daylight saving changes the due times are
 * visited one by one, up to `limits.countedDueTimes`. After that limit, the result may be off by the due times that
 * such changes skip or repeat.
 */
export function countDueTimes(of: AnchoredSchedule, afterMs: WallMs, untilMs: WallMs): number {
  const { schedule, anchorMs } = of;
  if (untilMs <= afterMs) return 0;
  if (schedule.type === 'cron') {
    return countCron(schedule.table, schedule.zone, Math.floor(afterMs / 1000), Math.floor(untilMs / 1000));
  }
  if (schedule.type === 'onDays') return countOnDays(schedule, anchorMs, afterMs, untilMs);
  if (schedule.type === 'inHours') return countInHours(schedule, anchorMs, afterMs, untilMs);
  if (schedule.type === 'union') return countUnion(schedule, anchorMs, afterMs, untilMs);
  const firstMs = nextDueMs(schedule, afterMs, anchorMs);
  if (firstMs === null || firstMs > untilMs) return 0;
  return 'periodSeconds' in schedule ? Math.floor((untilMs - firstMs) / (schedule.periodSeconds * 1000)) + 1 : 1;
}

/**
 * Counts the due times of combined schedules. A time that several of them share counts once. The first due times are
 * visited one by one. The rest is calculated, and assumes that the schedules share times as often as in the visited part.
 */
function countUnion(
  schedule: Extract<Schedule, { type: 'union' }>,
  anchorMs: WallMs,
  afterMs: WallMs,
  untilMs: WallMs,
): number {
  const { schedules } = schedule;
  const most = Math.ceil(limits.combinedDueTimeChecks / schedules.length);
  const first = firstDueTimes({ schedule, anchorMs }, afterMs, untilMs, most);
  const lastMs = first.at(-1);
  if (lastMs === undefined || first.length < most) return first.length;
  const sum = (fromMs: WallMs, toMs: WallMs): number =>
    schedules.reduce((total, each) => total + countDueTimes({ schedule: each, anchorMs }, fromMs, toMs), 0);
  return first.length + Math.round((sum(lastMs, untilMs) * first.length) / sum(afterMs, lastMs));
}

/** Counts the due times in the range (afterMs, untilMs], opening by opening. */
function countInHours(
  schedule: Extract<Schedule, { type: 'inHours' }>,
  anchorMs: WallMs,
  afterMs: WallMs,
  untilMs: WallMs,
): number {
  const plain = { schedule: schedule.schedule, anchorMs };
  if (schedule.keepsAll) return countDueTimes(plain, afterMs, untilMs);
  let count = 0;
  for (let dueMs = nextDueMs(schedule, afterMs, anchorMs); dueMs !== null && dueMs <= untilMs; ) {
    const opening = schedule.openingAt(dueMs);
    const lastMs = opening.fromMs > dueMs ? dueMs : wallMs(Math.min(untilMs, opening.untilMs - 1));
    count += countDueTimes(plain, wallMs(dueMs - 1), lastMs);
    dueMs = nextDueMs(schedule, lastMs, anchorMs);
  }
  return count;
}

/** Counts the due times in the range (afterMs, untilMs], day by day. */
function countOnDays(
  schedule: Extract<Schedule, { type: 'onDays' }>,
  anchorMs: WallMs,
  afterMs: WallMs,
  untilMs: WallMs,
): number {
  let count = 0;
  let dueMs = nextDueMs(schedule, afterMs, anchorMs);
  while (dueMs !== null && dueMs <= untilMs) {
    const second = Math.floor(dueMs / 1000);
    const day = Math.floor((second + schedule.zone.offsetAt(second)) / SECONDS_PER_DAY);
    const endMs = wallMs(Math.min(untilMs, firstSecondAt(schedule.zone, (day + 1) * SECONDS_PER_DAY) * 1000 - 1));
    count += countDueTimes({ schedule: schedule.schedule, anchorMs }, wallMs(dueMs - 1), endMs);
    dueMs = nextDueMs(schedule, endMs, anchorMs);
  }
  return count;
}

function countCron(table: CronTable, zone: ZoneTable, after: number, until: number): number {
  if (table.empty) return 0;
  let count = 0;
  let walked = 0;
  for (let at = after; at < until; ) {
    zone.seek(at + 1);
    const { start, end, offset } = zone;
    const exhausted = walked >= limits.countedDueTimes;
    const plainFrom = exhausted ? start : start + MARGIN_SECONDS;
    const plainTo = exhausted ? end : end - MARGIN_SECONDS;
    if (at + 1 >= plainFrom && at + 1 < plainTo) {
      const last = Math.min(until, plainTo - 1);
      count += countLocal(table, at + offset, last + offset);
      at = last;
      continue;
    }
    const next = nextCronSecond(table, zone, at);
    if (next === -1 || next > until) break;
    // Near a daylight saving change, the due times are visited one by one.
    at = next;
    count += 1;
    walked += 1;
  }
  return count;
}

/**
 * Counts the due times in (after, until]. Both are seconds of local time, on a clock without daylight saving changes.
 */
function countLocal(table: CronTable, after: number, until: number): number {
  const firstDay = Math.floor(after / SECONDS_PER_DAY);
  const lastDay = Math.floor(until / SECONDS_PER_DAY);
  return (
    admittedDays(table, firstDay, lastDay) * table.perDay -
    matchesOfDay(table, firstDay, after - firstDay * SECONDS_PER_DAY) +
    matchesOfDay(table, lastDay, until - lastDay * SECONDS_PER_DAY)
  );
}

/** Counts the days in [first, beyond) on which the schedule matches. */
function admittedDays(table: CronTable, first: number, beyond: number): number {
  let count = 0;
  for (let day = first; day < beyond; ) {
    const date = civilDay(day, { year: 0, month: 0, day: 0 });
    const length = daysInMonth(date.year, date.month);
    const firstOfMonth = day - date.day + 1;
    const stop = Math.min(beyond, firstOfMonth + length);
    if ((table.months & (1 << (date.month - 1))) !== 0) {
      const mask = dueDayBits(table, firstOfMonth, length);
      count += bitCount(mask & bitsFrom(date.day - 1) & ~bitsFrom(stop - firstOfMonth));
    }
    day = stop;
  }
  return count;
}

/** Counts the due times on a day, up to and including the given second. */
function matchesOfDay(table: CronTable, day: number, secondOfDay: number): number {
  if (admittedDays(table, day, day + 1) === 0) return 0;
  const hour = Math.trunc(secondOfDay / 3600);
  const minute = Math.trunc(secondOfDay / 60) % 60;
  const seconds = countBitsBelow(table.seconds, 60);
  const minutes = countBitsBelow(table.minutes, 60);
  let count = bitCount(table.hours & ~bitsFrom(hour)) * minutes * seconds;
  if ((table.hours & (1 << hour)) === 0) return count;
  count += countBitsBelow(table.minutes, minute) * seconds;
  if (!hasBit(table.minutes, minute)) return count;
  return count + countBitsBelow(table.seconds, (secondOfDay % 60) + 1);
}

export interface DueBounds {
  /** Due times up to this time are already recorded or must never run. */
  readonly floorMs: WallMs;
  readonly startsAt: Instant | null;
  readonly expiresAt: Instant | null;
  /**
   * Due times up to this time count as missed. The servers were restored from old data, so jobs may already have run
   * then.
   */
  readonly unknownUntilMs?: WallMs;
  /** This server has waited for its jobs before it last stopped. That time doesn't count against the default window. */
  readonly shutdownWait?: { readonly fromMs: WallMs; readonly untilMs: WallMs } | undefined;
  /** Cron never starts several copies of a line together, so only the latest due time of that wait is launched. */
  readonly isFromCrontab?: true | undefined;
  /** See `JobSchedule`. */
  readonly startsOnlyNewest?: true | undefined;
  /** Applies if the job names no window. */
  readonly catchupWindow?: CatchupWindow;
  /** Due times from this time on are ignored. */
  readonly beforeMs?: WallMs;
  /**
   * Times at which pauses of schedules begin or end. Missed due times are recorded in ranges, which are split at these
   * times, because those during a pause count as skipped and the others as missed.
   */
  readonly pauseLimitsMs?: readonly WallMs[];
  /** Whether a pause prevents the run of this due time, and the job doesn't run when the pause ends either. */
  readonly isSkipped?: (atMs: WallMs) => boolean;
}

type MissedRange = Pick<MissedItem, 'fromMs' | 'toMs' | 'count' | 'gapsMs'>;

/** The decision about the due times of a job: the range that was missed, followed by the due times to launch. */
interface DuePlan {
  readonly missed: MissedRange | null;
  readonly launches: readonly WallMs[];
}

export function firstDueMs(of: AnchoredSchedule, bounds: DueBounds): WallMs | null {
  const dueMs = nextDueMs(of.schedule, afterOf(bounds), of.anchorMs);
  return dueMs === null || dueMs > untilOf(bounds) ? null : dueMs;
}

/**
 * Decides which due times up to now are launched and which are recorded as missed. With the catch-up policy `all`, the
 * last `cap` due times within the job's catch-up window are launched, with `once` only the last one, and with `skip`
 * only those that are on time.
 */
export function planDue(
  of: AnchoredSchedule,
  bounds: DueBounds,
  catchup: CatchupPolicy | null,
  nowMs: WallMs,
): DuePlan {
  const afterMs = afterOf(bounds);
  const untilMs = wallMs(Math.min(nowMs, untilOf(bounds)));
  const first = firstDueTimes(of, afterMs, untilMs, limits.walkedDueTimes);
  const [fromMs] = first;
  if (fromMs === undefined) return { missed: null, launches: [] };
  const { windowMs, cap } = withShutdownWait(catchup, bounds, nowMs);
  let earliestMs = withWaitForHours(of, afterMs, nowMs - windowMs, cap);
  if (fromMs < earliestMs && hasDefaultWindow(catchup) && bounds.catchupWindow === 'half_interval') {
    // The windows of all other due times have ended before the latest one.
    const latestMs = lastDueMs(of, afterMs, untilMs) ?? fromMs;
    const nextMs = nextDueMs(of.schedule, latestMs, of.anchorMs);
    const plain = of.schedule.type === 'inHours' ? of.schedule.schedule : of.schedule;
    const graceMs = plain.type === 'at' ? plain.graceMs : 0;
    const ownWindowMs = nextMs === null ? lastWindowMs(graceMs) : defaultWindowMs(nextMs - latestMs);
    if (nowMs - firstStartMs(of, latestMs) <= ownWindowMs) earliestMs = Math.min(earliestMs, latestMs);
  }
  const sinceMs = wallMs(Math.max(afterMs, earliestMs - 1, bounds.unknownUntilMs ?? 0));
  const lastMs = first.length > cap ? lastRunMs(of, bounds, sinceMs, untilMs) : untilMs;
  const isComplete = first.length < limits.walkedDueTimes;
  const released = isComplete
    ? first.filter((atMs) => atMs > sinceMs && atMs <= lastMs).slice(-cap)
    : lastDueTimes(of, sinceMs, lastMs, cap);
  const launches = bounds.startsOnlyNewest && isReleasedLate(of, released, nowMs) ? released.slice(-1) : released;
  const missedUntilMs = wallMs((launches[0] ?? untilMs + 1) - 1);
  if (fromMs > missedUntilMs) return { missed: null, launches };
  const limitMs = Math.min(...(bounds.pauseLimitsMs ?? []).filter((atMs) => atMs > fromMs));
  const rangeUntilMs = wallMs(Math.min(missedUntilMs, limitMs - 1));
  if (isComplete) {
    const missed = first.filter((atMs) => atMs <= rangeUntilMs);
    const range = { fromMs, toMs: missed.at(-1) ?? fromMs, count: missed.length };
    const gapsMs = missed.slice(1).map((atMs, index) => atMs - (missed[index] ?? atMs));
    return { missed: gapsMs.length > 1 ? { ...range, gapsMs } : range, launches };
  }
  const toMs = lastDueMs(of, afterMs, rangeUntilMs) ?? fromMs;
  return { missed: { fromMs, toMs, count: Math.max(1, countDueTimes(of, afterMs, rangeUntilMs)) }, launches };
}

const firstStartMs = ({ schedule }: AnchoredSchedule, dueMs: WallMs): number =>
  schedule.type === 'inHours' ? Math.max(dueMs, schedule.openingAt(dueMs).fromMs) : dueMs;

/** Returns the earliest due time that is within its window. The wait for the first opening uses up none of it. */
function withWaitForHours(of: AnchoredSchedule, afterMs: WallMs, earliestMs: number, cap: number): number {
  if (of.schedule.type !== 'inHours') return earliestMs;
  const earlier = lastDueTimes(of, afterMs, wallMs(earliestMs), cap);
  return earlier.find((dueMs) => firstStartMs(of, dueMs) >= earliestMs) ?? earliestMs;
}

/** Whether these due times would have been apart, but catch-up launches them together. */
export const isReleasedLate = (of: AnchoredSchedule, [first, second]: readonly WallMs[], nowMs: WallMs): boolean =>
  first !== undefined && second !== undefined && nowMs - firstStartMs(of, first) > scheduleLimits.apartAfterMs;

function withShutdownWait(
  catchup: CatchupPolicy | null,
  { shutdownWait: wait, isFromCrontab }: DueBounds,
  nowMs: WallMs,
): LateLaunches {
  const late = lateLaunches(catchup);
  if (wait === undefined || !hasDefaultWindow(catchup) || wait.untilMs < nowMs - late.windowMs) return late;
  return { windowMs: late.windowMs + wait.untilMs - wait.fromMs, cap: isFromCrontab ? 1 : late.cap };
}

/**
 * The same for a job that is due some time after its last run. It stays due until it runs, however long an outage was.
 * Otherwise, it would wait for another whole interval.
 */
export function planDueAfterEnd(
  of: AnchoredSchedule,
  bounds: DueBounds,
  catchup: CatchupPolicy | null,
  nowMs: WallMs,
): DuePlan {
  if (catchup?.policy === 'skip') return planDue(of, bounds, catchup, nowMs);
  const [firstMs] = firstDueTimes(of, afterOf(bounds), wallMs(Math.min(nowMs, untilOf(bounds))), 1);
  // Further due times only exist in case the first one starts no run, for example because of a pause.
  const isFirst = firstMs !== undefined && bounds.floorMs <= of.anchorMs && firstMs > (bounds.unknownUntilMs ?? 0);
  if (isFirst && bounds.isSkipped?.(firstMs) !== true) return { missed: null, launches: [firstMs] };
  return planDue(of, bounds, { policy: 'once', window: `${nowMs}ms`, cap: 1 }, nowMs);
}

/**
 * Returns the last due time in the range (afterMs, untilMs] that isn't skipped because of a pause. Otherwise, a job that
 * only catches up its latest run would not run at all if that run is skipped. Returns `untilMs` if there is none.
 */
function lastRunMs(of: AnchoredSchedule, bounds: DueBounds, afterMs: WallMs, untilMs: WallMs): WallMs {
  const { pauseLimitsMs = [], isSkipped = () => false } = bounds;
  const within = pauseLimitsMs.filter((atMs) => atMs > afterMs && atMs <= untilMs).sort((a, b) => b - a);
  // Between two limits, either all due times of the job are skipped or none.
  for (const endMs of [untilMs, ...within.map((atMs) => wallMs(atMs - 1))]) {
    const dueMs = lastDueMs(of, afterMs, endMs);
    if (dueMs !== null && !isSkipped(dueMs)) return dueMs;
  }
  return untilMs;
}

const afterOf = (bounds: DueBounds): WallMs => wallMs(Math.max(bounds.floorMs, periodOf(bounds).firstMs - 1));

const untilOf = (bounds: DueBounds): number =>
  Math.min(periodOf(bounds).lastMs, (bounds.beforeMs ?? Number.POSITIVE_INFINITY) - 1);

/** As in Dkron, no due time is further away than five years. */
const SEARCHED_BACK_MS = 5 * 366 * 86_400_000;

/** Returns the due time before `dueMs`, unless it is as far away as the one after it. Nearly all schedules are that even. */
export function unevenPrevious(of: AnchoredSchedule, dueMs: WallMs): { readonly previousMs?: WallMs } {
  const after = (atMs: number): WallMs | null => nextDueMs(of.schedule, wallMs(atMs), of.anchorMs);
  const nextMs = after(dueMs);
  if (nextMs === null) return {};
  const evenMs = 2 * dueMs - nextMs;
  if (after(evenMs - 1) === evenMs && after(evenMs) === dueMs) return {};
  // Time zones are loaded for each period that is searched, so a short one comes first.
  const lastSince = (periodMs: number): WallMs | null => {
    const firstMs = after(dueMs - periodMs);
    if (firstMs === null || firstMs >= dueMs) return null;
    return lastDueMs(of, firstMs, wallMs(dueMs - 1)) ?? firstMs;
  };
  const previousMs = lastSince(8 * 86_400_000) ?? lastSince(SEARCHED_BACK_MS);
  return previousMs === null ? {} : { previousMs };
}
