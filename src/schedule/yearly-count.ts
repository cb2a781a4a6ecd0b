import { keepRecent } from '../common/caches.ts';
import { type WallMs, wallMs } from '../common/units.ts';
import { civilDay } from '../encoding/calendar.ts';
import { requiresBothDays } from './both-days.ts';
import { type Calendar, type CalendarSource, noCalendars } from './calendars.ts';
import type { Schedule } from './compiled-schedule.ts';
import { cronExtensions } from './cron-extensions.ts';
import { HORIZON_YEARS } from './next-due.ts';
import { compileSchedule, nextDueMs, type ScheduleSpec } from './schedule.ts';
import { ZoneTable } from './zone-table.ts';

const DAY_MS = 86_400_000;
/** The reference year is 2024, so that it has a 29 February. It must never change, because joins would pair other days. */
const FIRST_DAY = Date.UTC(2024, 0, 1) / DAY_MS;
const DAYS = 366;
const CACHED_SCHEDULES = 1_000;

const utc = ZoneTable.fixed('UTC', 0);
const options = {
  jobName: '',
  zones: { find: () => ({ ok: true, zone: utc }) as const },
  extensions: cronExtensions,
  calendars: noCalendars,
};
const counts = new Map<string, number>();

/**
 * Returns how often a schedule is due in the reference year. 0 if it has no regular due times. Time zones and calendars
 * are ignored, so all servers get the same number at any time.
 */
export function countYearly(schedule: string): number {
  const known = counts.get(schedule);
  if (known !== undefined) return known;
  const compiled = compileSchedule({ schedule, timezone: '' }, options);
  let count = compiled.ok ? countOf(compiled.schedule, referenceYear) : 0;
  // A date such as Monday the 31st doesn't occur in each year.
  if (count === 0 && compiled.ok && requiresBothDays(schedule))
    count = countOf(compiled.schedule, daysFrom(FIRST_DAY, (HORIZON_YEARS + 1) * DAYS)) / (HORIZON_YEARS + 1);
  keepRecent(counts, schedule, count, CACHED_SCHEDULES);
  return count;
}

/** Whether a schedule has regular due times, but never two on one day. */
export function isAtMostDaily(schedule: string): boolean {
  const yearly = countYearly(schedule);
  const compiled = yearly > 0 && yearly <= DAYS ? compileSchedule({ schedule, timezone: '' }, options) : null;
  return compiled?.ok === true && referenceYear.every((day) => countOf(compiled.schedule, [day]) <= 1);
}

/** Like `countYearly`, for a schedule that is only due on the days of these calendars. It averages over the months from the first to the last one. */
export function countYearlyOn(schedule: string, calendars: readonly Calendar[]): number {
  const key = `${schedule}\0${calendars.map(({ serial }) => serial).join()}`;
  const known = counts.get(key);
  if (known !== undefined) return known;
  const days = [...new Set(calendars.flatMap((calendar) => calendar.days))].sort((a, b) => a - b);
  const compiled = compileSchedule({ schedule, timezone: '' }, options);
  const months = monthOf(days.at(-1) ?? 0) - monthOf(days[0] ?? 0) + 1;
  const count = compiled.ok ? (12 * countOf(compiled.schedule, days)) / months : 0;
  keepRecent(counts, key, count, CACHED_SCHEDULES);
  return count;
}

/** Returns the share of the due times that a job's `hours` don't leave out. Both are in local time, so the zone doesn't matter. */
export function shareInHours({ schedule, hours = null, latestOnly = null }: Omit<ScheduleSpec, 'timezone'>): number {
  const yearly = countYearly(schedule);
  if (hours === null || yearly === 0) return 1;
  const key = `${schedule}\0${hours}\0${latestOnly}`;
  const known = counts.get(key);
  if (known !== undefined) return known;
  // Hours repeat each week, but a monthly job needs much longer to meet each weekday.
  const untilMs = (FIRST_DAY + 7 * Math.ceil(DAYS / yearly)) * DAY_MS;
  const countMinutes = (given: string | null): number => {
    const compiled = compileSchedule({ schedule, timezone: '', hours: given, latestOnly }, options);
    const next = (afterMs: number) => (compiled.ok ? nextDueMs(compiled.schedule, wallMs(afterMs), wallMs(0)) : null);
    let count = 0;
    for (let atMs = next(FIRST_DAY * DAY_MS - 1); atMs !== null && atMs < untilMs; atMs = next(atMs + 59_999))
      count += 1;
    return count;
  };
  const share = Math.max(1, countMinutes(hours)) / Math.max(1, countMinutes(null));
  keepRecent(counts, key, share, CACHED_SCHEDULES);
  return share;
}

function monthOf(day: number): number {
  const { year, month } = civilDay(day, { year: 0, month: 0, day: 0 });
  return 12 * year + month;
}

const daysFrom = (firstDay: number, length: number): readonly number[] =>
  Array.from({ length }, (_, at) => firstDay + at);
const referenceYear = daysFrom(FIRST_DAY, DAYS);

/** `days` must be sorted. */
function countOf(schedule: Schedule, days: readonly number[]): number {
  switch (schedule.type) {
    case 'every':
      return (days.length * 86_400) / schedule.periodSeconds;
    case 'cron':
      return countCron(schedule, days);
    case 'union':
      return schedule.schedules.reduce((sum, one) => sum + countOf(one, days), 0);
    case 'onDays': {
      // Such a schedule may only begin after the reference year.
      const dueDays = daysFrom(schedule.firstDay ?? FIRST_DAY, DAYS).filter((day) => schedule.nextDay(day) === day);
      return (countOf(schedule.schedule, days) * dueDays.length) / DAYS;
    }
    default:
      return 0;
  }
}

/** A cron expression has the same times on each of its days. */
function countCron(schedule: Schedule, days: readonly number[]): number {
  const firstFrom = (atMs: number): number =>
    nextDueMs(schedule, wallMs(atMs - 1), wallMs(0)) ?? Number.POSITIVE_INFINITY;
  const dueDays: number[] = [];
  let nextMs = Number.NEGATIVE_INFINITY;
  for (const day of days) {
    if (nextMs < day * DAY_MS) nextMs = firstFrom(day * DAY_MS);
    if (nextMs < (day + 1) * DAY_MS) dueDays.push(day);
  }
  const [first] = dueDays;
  if (first === undefined) return 0;
  let timesOfDay = 0;
  for (let atMs = firstFrom(first * DAY_MS); atMs < (first + 1) * DAY_MS; atMs = firstFrom(atMs + 1)) timesOfDay += 1;
  return dueDays.length * timesOfDay;
}

/** The days on which a schedule is due, without time zones and calendars. */
export interface DueDays {
  /** Equal for schedules with the same days. */
  readonly pattern: string;
  readonly shortestGapMs: number;
}

const knownDueDays = new Map<string, DueDays>();

export function dueDaysOf(schedule: string): DueDays {
  const known = knownDueDays.get(schedule);
  if (known !== undefined) return known;
  const compiled = compileSchedule({ schedule, timezone: '' }, options);
  const days = compiled.ok ? daysOfFirstYear(compiled.schedule) : [];
  const gaps = days.slice(1).map((day, at) => day - (days[at] ?? 0));
  const found = { pattern: days.join(), shortestGapMs: Math.min(DAYS, ...gaps) * DAY_MS };
  keepRecent(knownDueDays, schedule, found, CACHED_SCHEDULES);
  return found;
}

function daysOfFirstYear(schedule: Schedule): readonly number[] {
  const firstFrom = (day: number): number =>
    Math.floor((nextDueMs(schedule, wallMs(day * DAY_MS - 1), wallMs(0)) ?? Number.POSITIVE_INFINITY) / DAY_MS);
  const days: number[] = [];
  const first = firstFrom(FIRST_DAY);
  for (let day = first; day < first + DAYS; day = firstFrom(day + 1)) days.push(day);
  return days;
}

/** No time zone is further from UTC. */
const MAX_OFFSET_MS = 14 * 3_600_000;

/**
 * Whether a schedule has a due time after `fromMs`, and until `untilMs`. This needs no data about time zones: the UTC offset
 * follows from one known due time, so it can be an hour off after a change of the clocks.
 */
export function isDueIn(
  job: Pick<ScheduleSpec, 'schedule' | 'calendars'> & { readonly name: string },
  knownMs: WallMs,
  { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
  calendars: CalendarSource,
): boolean {
  const compiled = compileSchedule({ ...job, timezone: '' }, { ...options, jobName: job.name, calendars });
  if (!compiled.ok) return true;
  const dueAfter = (atMs: number): number =>
    nextDueMs(compiled.schedule, wallMs(Math.floor(atMs)), knownMs) ?? Number.POSITIVE_INFINITY;
  const laterMs = dueAfter(knownMs - 1) - knownMs;
  const earlierMs = dueAfter(knownMs - MAX_OFFSET_MS) - knownMs;
  const closestMs = laterMs <= Math.abs(earlierMs) ? laterMs : earlierMs;
  const offsetMs = Math.abs(closestMs) <= MAX_OFFSET_MS ? closestMs : 0;
  return (fromMs < knownMs && knownMs <= untilMs) || dueAfter(fromMs + offsetMs) <= untilMs + offsetMs;
}
