import { civilDay, dayNumber, daysInMonth, SECONDS_PER_DAY } from '../encoding/calendar.ts';

/**
 * The calendars that restrict a job's due times. The job is not due on days in `except` and, if `only` is not empty, is
 * only due on days in `only`.
 */
export interface CalendarRule {
  readonly except: readonly string[];
  readonly only: readonly string[];
}

/** Returns the days of a calendar as numbers of days since 1970-01-01. Empty if the calendar doesn't exist. */
export interface CalendarSource {
  days(name: string): ReadonlySet<number>;
  /**
   * Returns the name from which the values for `~` and `H` in a job's schedule are derived. This is the name that the
   * job had first. Undefined if it was never renamed.
   */
  readonly firstNameOf?: (job: string) => string | undefined;
}

const noDays: ReadonlySet<number> = new Set();
export const noCalendars: CalendarSource = { days: () => noDays };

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
export function calendarEndWarning(name: string, days: Readonly<Record<string, string>>, nowMs: number): string | null {
  const last = Object.keys(days).sort().at(-1) ?? '';
  const today = Math.floor(nowMs / 1000 / SECONDS_PER_DAY);
  if ((dayOfDate(last) ?? 0) > today + daysBeforeEnd) return null;
  const end = last === '' ? 'has no days' : `${(dayOfDate(last) ?? 0) < today ? 'ended' : 'ends'} on ${last}`;
  return `the calendar ${name} ${end}: write its days and later ones into a file, and replace them with carillon calendars set ${name} FILE`;
}

/** Converts the dates of a calendar to day numbers. */
export const dayNumbers = (days: Readonly<Record<string, string>>): ReadonlySet<number> =>
  new Set(
    Object.keys(days)
      .map(dayOfDate)
      .filter((day) => day !== null),
  );
