import { oncePerObject } from '../common/caches.ts';
import type { StringMap } from '../common/string-map.ts';
import { civilDay, dayNumber, daysInMonth, SECONDS_PER_DAY } from '../encoding/calendar.ts';
import { countedWork } from './counted-work.ts';

/**
 * The calendars that restrict a job's due times. The job is not due on days in `except` and, if `only` is not empty, is
 * only due on days in `only`.
 */
export interface CalendarRule {
  readonly except: readonly string[];
  readonly only: readonly string[];
}

/** One version of a calendar. Days are numbers of days since 1970-01-01. */
export class Calendar {
  /** In ascending order. */
  readonly days: readonly number[];
  /** Tells this version from all others of this thread, for the keys of caches. */
  readonly serial: number;

  constructor(days: Iterable<number>) {
    this.days = [...new Set(days)].sort((a, b) => a - b);
    countedWork.calendars += 1;
    this.serial = countedWork.calendars;
  }

  has(day: number): boolean {
    return this.firstDayFrom(day) === day;
  }

  /** Infinity if the calendar has ended before `day`. */
  firstDayFrom(day: number): number {
    return this.days[this.#firstIndexWith((listed) => listed >= day)] ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the first day at or after `day` that isn't in the calendar. */
  firstGapFrom(day: number): number {
    const start = this.#firstIndexWith((listed) => listed >= day);
    // Until the first gap, days and positions increase together.
    const end = this.#firstIndexWith((listed, index) => index >= start && listed - day > index - start);
    return day + end - start;
  }

  /** A binary search. Once `isReached` is true, it must stay true for all later days. */
  #firstIndexWith(isReached: (day: number, index: number) => boolean): number {
    let [low, high] = [0, this.days.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isReached(this.days[middle] ?? 0, middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

const emptyCalendar = new Calendar([]);

const readOnce = oncePerObject(
  (dates: StringMap) => new Calendar(Object.keys(dates).flatMap((date) => dayOfDate(date) ?? [])),
);

/** Reads each object with dates only once. Without dates, because the calendar doesn't exist, it is empty. */
export const readCalendar = (dates: StringMap | undefined): Calendar =>
  dates === undefined ? emptyCalendar : readOnce(dates);

export interface CalendarSource {
  /** Empty if the calendar doesn't exist. */
  days(name: string): Calendar;
  /**
   * Returns the name from which the values for `~` and `H` in a job's schedule are derived. This is the name that the
   * job had first. Undefined if it was never renamed.
   */
  readonly firstNameOf?: (job: string) => string | undefined;
}

export const noCalendars: CalendarSource = { days: () => emptyCalendar };

/** Returns the first day at or after `day` on which the job may be due. Infinity if there is none. */
export function firstOpenDay(rule: CalendarRule, calendars: CalendarSource, day: number): number {
  const only = rule.only.map((name) => calendars.days(name));
  const except = rule.except.map((name) => calendars.days(name));
  for (let from = day; ; ) {
    const listed = only.length === 0 ? from : Math.min(...only.map((calendar) => calendar.firstDayFrom(from)));
    from = except.reduce((first, calendar) => calendar.firstGapFrom(first), listed);
    if (from === listed) return from;
  }
}

/** Returns the name of the calendar that prevents a job from running on this day, or null if it may run. */
export function findClosingCalendar(rule: CalendarRule, calendars: CalendarSource, day: number): string | null {
  const except = rule.except.find((name) => calendars.days(name).has(day));
  if (except !== undefined) return except;
  if (rule.only.length === 0 || rule.only.some((name) => calendars.days(name).has(day))) return null;
  return rule.only.join(', ');
}

/** Converts a date such as `2026-12-25` to a number of days since 1970-01-01. Null if the date is invalid. */
export function dayOfDate(date: string): number | null {
  const [, year, month, day] = (/^(\d{4})-(\d\d)-(\d\d)$/.exec(date) ?? []).map(Number);
  if (year === undefined || month === undefined || day === undefined) return null;
  const isThere = month >= 1 && month <= 12 && day >= 1 && day <= daysInMonth(year, month);
  return isThere ? dayNumber(year, month, day) : null;
}

/** Converts a number of days since 1970-01-01 to a date such as `2026-12-25`. */
export function dateOfDay(dayNumber: number): string {
  const { year, month, day } = civilDay(dayNumber, { year: 0, month: 0, day: 0 });
  const twoDigits = (value: number): string => String(value).padStart(2, '0');
  return `${year}-${twoDigits(month)}-${twoDigits(day)}`;
}

/** A warning is shown if a calendar's last day is less than this many days away. */
const daysBeforeEnd = 60;

/**
 * Returns a warning if the last day of a calendar is past or near. After that day, jobs would run on holidays, or not
 * at all. Otherwise returns null.
 */
export function calendarEndWarning(name: string, dates: StringMap, nowMs: number): string | null {
  const last = readCalendar(dates).days.at(-1);
  const today = Math.floor(nowMs / 1000 / SECONDS_PER_DAY);
  if (last !== undefined && last > today + daysBeforeEnd) return null;
  const end = last === undefined ? 'has no days' : `${last < today ? 'ended' : 'ends'} on ${dateOfDay(last)}`;
  return `the calendar ${name} ${end}: write its days and later ones into a file, and replace them with carillon calendars set ${name} FILE`;
}
