import { assert } from '../common/assert.ts';
import { keepRecent } from '../common/caches.ts';
import { type CivilDay, civilDay, dayNumber, daysInMonth, SECONDS_PER_DAY, weekday } from '../encoding/calendar.ts';
import type { Calendar } from './calendars.ts';
import type { CronFields, FieldValues } from './parse.ts';
import { workingDayBits } from './working-days.ts';
import type { ZoneTable } from './zone-table.ts';

/**
 * How many years to search for the next due time. As in Dkron, a schedule counts as never due if it has no due time
 * before the end of the fifth year.
 */
export const HORIZON_YEARS = 5;
/** Years to search for a schedule such as `29 2 +MON`, in which both day fields must match. */
const BOTH_DAYS_HORIZON_YEARS = 40;

/**
 * Returns the first due time at or after `local`. Both `local` and the result are local times in seconds. The result is
 * only correct if the UTC offset doesn't change between them. Returns -1 if there is no due time until the end of
 * `lastYear`, which defaults to the table's horizon.
 */
function nextLocalSecond(table: CronTable, local: number, lastYear?: number): number {
  const day = Math.floor(local / SECONDS_PER_DAY);
  const secondOfDay = local - day * SECONDS_PER_DAY;
  const { year, month, day: dayOfMonth } = civilDay(day, { year: 0, month: 0, day: 0 });
  const firstDay = day - dayOfMonth + 1;
  if ((table.months & (1 << (month - 1))) === 0) {
    return nextDay(table, year, month, dayOfMonth, firstDay, lastYear ?? year + table.horizonYears);
  }
  const admitted = dueDayBits(table, firstDay, daysInMonth(year, month));
  if ((admitted & (1 << (dayOfMonth - 1))) === 0) {
    return nextDay(table, year, month, dayOfMonth, firstDay, lastYear ?? year + table.horizonYears);
  }
  const within = nextSecondOfDay(table, secondOfDay);
  if (within >= 0) return day * SECONDS_PER_DAY + within;
  return nextDay(table, year, month, dayOfMonth, firstDay, lastYear ?? year + table.horizonYears);
}

function nextSecondOfDay(table: CronTable, secondOfDay: number): number {
  const hour = (secondOfDay / 3600) | 0;
  if ((table.hours & (1 << hour)) !== 0) {
    const minute = ((secondOfDay / 60) | 0) % 60;
    if (hasBit(table.minutes, minute)) {
      const second = nextOfSixty(table.seconds, secondOfDay % 60);
      if (second >= 0) return hour * 3600 + minute * 60 + second;
    }
    const later = nextOfSixty(table.minutes, minute + 1);
    if (later >= 0) return hour * 3600 + later * 60 + table.firstSecond;
  }
  const laterHour = nextBit(table.hours, hour + 1);
  return laterHour < 0 ? -1 : laterHour * 3600 + table.firstMinute * 60 + table.firstSecond;
}

/**
 * Returns the first due time on a later day, as a local time in seconds. -1 if there is none until the end of
 * `lastYear`. `afterDay` is the day of the month after which the search starts. `firstDay` is the first day of that
 * month, as a number of days since 1970-01-01.
 */
function nextDay(
  table: CronTable,
  fromYear: number,
  fromMonth: number,
  afterDay: number,
  firstDay: number,
  lastYear: number,
): number {
  let year = fromYear;
  let month = fromMonth;
  let passed = afterDay;
  let first = firstDay;
  while (year <= lastYear) {
    const length = daysInMonth(year, month);
    if ((table.months & (1 << (month - 1))) !== 0) {
      const day = nextBit(dueDayBits(table, first, length), passed);
      if (day >= 0) {
        return (first + day) * SECONDS_PER_DAY + table.firstHour * 3600 + table.firstMinute * 60 + table.firstSecond;
      }
    }
    passed = 0;
    first += length;
    month += 1;
    if (month > 12) {
      month = 1;
      year += 1;
    }
  }
  return -1;
}

/**
 * If the UTC offset doesn't change within this time before or after a moment, its local time is simply the UTC time
 * plus the offset. This margin is longer than any period that is skipped or repeated when the offset changes.
 */
export const MARGIN_SECONDS = SECONDS_PER_DAY;
/** Upper bound on the number of steps. A normal search takes a few hundred. */
const MOST_STEPS = 20_000;

/**
 * Reimplements the search of robfig/cron v3, which Dkron uses, step by step. Each step produces the same time as Go's
 * `time` package, so that the same due times are skipped or repeated when the UTC offset changes. The only difference
 * is a day that a time zone skipped completely (Apia, 2011-12-30), where robfig/cron loops forever.
 */
class CronWalk {
  readonly #table: CronTable;
  readonly #zone: ZoneTable;
  readonly #date: CivilDay = { year: 0, month: 0, day: 0 };
  readonly #lastYear: number;
  #utc = 0;
  #dayNumber = 0;
  #secondOfDay = 0;
  /**
   * Whether the search has already moved to the start of a month, day, hour or minute. It then doesn't have to round
   * down again.
   */
  #cut = false;
  #stepsLeft = MOST_STEPS;

  /** `from` is the earliest possible result, as Unix time in seconds. */
  constructor(table: CronTable, zone: ZoneTable, from: number) {
    this.#table = table;
    this.#zone = zone;
    this.#moveTo(from);
    this.#lastYear = this.#date.year + table.horizonYears;
  }

  /** Returns the first due time at or after the start, or -1 if there is none within the horizon. */
  find(): number {
    while (this.#date.year <= this.#lastYear && this.#stepsLeft > 0) {
      // Each method searches for a match in one unit. It returns false if it reached the next larger unit, for example
      // the next hour. The search then starts again from there.
      if (this.#months() && this.#days() && this.#hours() && this.#minutes() && this.#seconds()) return this.#utc;
    }
    return -1;
  }

  #moveTo(utc: number): void {
    const local = utc + this.#zone.offsetAt(utc);
    this.#utc = utc;
    this.#dayNumber = Math.floor(local / SECONDS_PER_DAY);
    this.#secondOfDay = local - this.#dayNumber * SECONDS_PER_DAY;
    civilDay(this.#dayNumber, this.#date);
  }

  /**
   * Moves to a local time, which is converted to UTC in the same way as by Go's time.Date. The local time is first
   * treated as if it were UTC, to look up an approximate offset. The offset at the resulting time is then used for the
   * conversion. This matters for local times that exist twice or not at all.
   */
  #moveToLocal(local: number): void {
    const guess = this.#zone.offsetAt(local);
    this.#moveTo(guess === 0 ? local : local - this.#zone.offsetAt(local - guess));
  }

  #months(): boolean {
    while (!this.#admitsMonth(this.#date.month)) {
      if (!this.#step()) return false;
      this.#cutTo((this.#dayNumber - this.#date.day + 1) * SECONDS_PER_DAY);
      const { year, month, day } = this.#date;
      const next = month === 12 ? dayNumber(year + 1, 1, day) : dayNumber(year, month + 1, day);
      this.#moveToLocal(next * SECONDS_PER_DAY + this.#secondOfDay);
      if (this.#date.month === 1 || this.#leap()) return false;
    }
    return true;
  }

  #days(): boolean {
    while (!this.#admitsDay()) {
      if (!this.#step()) return false;
      this.#cutTo(this.#dayNumber * SECONDS_PER_DAY);
      const before = this.#utc;
      const next = (this.#dayNumber + 1) * SECONDS_PER_DAY + this.#secondOfDay;
      this.#moveToMidnightNear(next);
      if (this.#utc <= before) this.#moveToMidnightNear(next + SECONDS_PER_DAY);
      if (this.#date.day === 1 || this.#leap()) return false;
    }
    return true;
  }

  /**
   * Moves several days ahead at once: to the next due time or, if the UTC offset changes before it, to the last
   * midnight before that change. This is only possible from a midnight and, in a month that doesn't match, from its
   * first day. Returns whether the position has changed.
   */
  #leap(): boolean {
    if (this.#date.day !== 1 && !this.#admitsMonth(this.#date.month)) return false;
    const zone = this.#zone;
    zone.seek(this.#utc);
    const end = zone.end - MARGIN_SECONDS;
    if (this.#secondOfDay !== 0 || this.#utc < zone.start + MARGIN_SECONDS || this.#utc >= end) return false;
    const due = nextLocalSecond(this.#table, this.#utc + zone.offset, this.#lastYear);
    const local = due !== -1 && due - zone.offset < end ? due : this.#lastStopBefore(end + zone.offset);
    if (local - zone.offset <= this.#utc) return false;
    this.#moveTo(local - zone.offset);
    return true;
  }

  /**
   * Returns the last midnight before `local` at which the step-by-step search would stop. In a month that doesn't
   * match, the search only stops at the first midnight of the month.
   */
  #lastStopBefore(local: number): number {
    const day = Math.floor(local / SECONDS_PER_DAY);
    const date = civilDay(day, { year: 0, month: 0, day: 0 });
    return (this.#admitsMonth(date.month) ? day : day - date.day + 1) * SECONDS_PER_DAY;
  }

  /**
   * Moves to a midnight. If this midnight doesn't exist because clocks were changed, Go returns an earlier or later
   * hour. As in robfig/cron, the missing hours are then added or subtracted.
   */
  #moveToMidnightNear(local: number): void {
    this.#moveToLocal(local);
    const hour = Math.trunc(this.#secondOfDay / 3600);
    if (hour > 12) this.#moveTo(this.#utc + (24 - hour) * 3600);
    else if (hour > 0) this.#moveTo(this.#utc - hour * 3600);
  }

  #hours(): boolean {
    while ((this.#table.hours & (1 << Math.trunc(this.#secondOfDay / 3600))) === 0) {
      if (!this.#step()) return false;
      this.#cutTo(this.#dayNumber * SECONDS_PER_DAY + this.#secondOfDay - (this.#secondOfDay % 3600));
      this.#moveTo(this.#utc + 3600);
      if (this.#secondOfDay < 3600) return false;
    }
    return true;
  }

  #minutes(): boolean {
    while (!hasBit(this.#table.minutes, Math.trunc(this.#secondOfDay / 60) % 60)) {
      if (!this.#step()) return false;
      // Unlike months, days and hours, minutes and seconds are rounded down in UTC.
      const start = this.#cut ? this.#utc : Math.floor(this.#utc / 60) * 60;
      this.#cut = true;
      this.#moveTo(start + 60);
      if (this.#secondOfDay % 3600 < 60) return false;
    }
    return true;
  }

  #seconds(): boolean {
    while (!hasBit(this.#table.seconds, this.#secondOfDay % 60)) {
      if (!this.#step()) return false;
      this.#cut = true;
      this.#moveTo(this.#utc + 1);
      if (this.#secondOfDay % 60 === 0) return false;
    }
    return true;
  }

  #admitsMonth(month: number): boolean {
    return (this.#table.months & (1 << (month - 1))) !== 0;
  }

  #admitsDay(): boolean {
    const { year, month, day } = this.#date;
    return (dueDayBits(this.#table, this.#dayNumber - day + 1, daysInMonth(year, month)) & (1 << (day - 1))) !== 0;
  }

  #cutTo(local: number): void {
    if (this.#cut) return;
    this.#cut = true;
    this.#moveToLocal(local);
  }

  #step(): boolean {
    this.#stepsLeft -= 1;
    return this.#stepsLeft > 0;
  }
}

const ALL_MONTHS = 0xfff;

/**
 * Returns the first due time after `afterSeconds` (both are Unix times in seconds), or -1 if there is none within the
 * horizon. The results are the same as with robfig/cron v3. Normally, bit masks find the next match in about 0.1 µs. Near
 * a change of the UTC offset, the original step-by-step search is needed, because its steps determine which times are
 * skipped or repeated.
 */
export function nextCronSecond(table: CronTable, zone: ZoneTable, afterSeconds: number): number {
  if (table.empty) return -1;
  const from = afterSeconds + 1;
  zone.seek(from);
  const { start, end, offset } = zone;
  const local = nextLocalSecond(table, from + offset);
  if (end === Number.POSITIVE_INFINITY) return local === -1 ? -1 : local - offset;
  // The step-by-step search begins at the start of the day or month. So the fast search is only sure to have the same
  // result if the UTC offset hasn't changed since then.
  const back = table.months === ALL_MONTHS ? MARGIN_SECONDS : 31 * SECONDS_PER_DAY;
  const plain = local !== -1 && from >= start + back + MARGIN_SECONDS && local - offset < end - MARGIN_SECONDS;
  if (plain) return local - offset;
  return table.isSteady ? nextSteadySecond(table, zone, from) : walkFrom(table, zone, from);
}

/**
 * Returns the next due time with the rules of Debian's cron: times that daylight saving time skips are due right after
 * the change, and repeated times are due only once.
 */
function nextSteadySecond(table: CronTable, zone: ZoneTable, from: number): number {
  // Starts with the smaller of the current UTC offset and that of the day before, so that no local time is missed.
  let local = nextLocalSecond(table, from + Math.min(zone.offsetAt(from - SECONDS_PER_DAY), zone.offsetAt(from)));
  while (local !== -1) {
    const second = firstSecondAt(zone, local);
    if (second >= from) return second;
    local = nextLocalSecond(table, local + 1);
  }
  return -1;
}

/** Returns when the clock first shows a local time. If that time is skipped, returns the moment of the change. */
export function firstSecondAt(zone: ZoneTable, local: number): number {
  const before = zone.offsetAt(local - SECONDS_PER_DAY);
  const after = zone.offsetAt(local + SECONDS_PER_DAY);
  if (before === after || zone.offsetAt(local - before) === before) return local - before;
  if (zone.offsetAt(local - after) === after) return local - after;
  zone.seek(local - before);
  return zone.start;
}

/**
 * If clocks are set back to a time that isn't a full hour (Chatham, from 03:45 to 02:45), robfig/cron may return a time
 * before the start of the search, even repeatedly. In that case, the search continues from the next minute.
 */
function walkFrom(table: CronTable, zone: ZoneTable, from: number): number {
  let start = from;
  for (;;) {
    const found = new CronWalk(table, zone, start).find();
    if (found === -1 || found >= from) return found;
    start = (Math.floor(start / 60) + 1) * 60;
  }
}

/** A set of numbers from 0 to 59 as bits. `low` contains 0 to 29, `high` the rest. */
interface SixtyBits {
  readonly low: number;
  readonly high: number;
}

/** A cron schedule as bit masks. Jobs with the same schedule share it. */
export interface CronTable {
  readonly seconds: SixtyBits;
  readonly minutes: SixtyBits;
  readonly hours: number;
  /** The matching months as bits. Bit 0 is January. */
  readonly months: number;
  /**
   * The matching days of a month as bits. Bit 0 is the first day. There is an entry for each combination of the month's
   * length and the weekday of its first day (see `daysIndex`).
   */
  readonly days: Int32Array;
  /** Returns the further days that match as working days, which depend on calendars. Null if the schedule has none. */
  readonly workingDays: ((firstDay: number, length: number) => number) | null;
  readonly firstSecond: number;
  readonly firstMinute: number;
  readonly firstHour: number;
  /** Number of due times on a matching day with 24 hours. */
  readonly perDay: number;
  /** Whether a field has no values, so that the schedule is never due. */
  readonly empty: boolean;
  /**
   * Whether to use the rules of Debian's cron for daylight saving time: skipped times are due right after the change,
   * and repeated times only once.
   */
  readonly isSteady: boolean;
  readonly horizonYears: number;
}

const daysIndex = (length: number, firstWeekday: number): number => (length - 28) * 7 + firstWeekday;

/** Returns the matching days of the month that begins with `firstDay`, as bits. Bit 0 is the first day. */
export function dueDayBits({ days, workingDays }: CronTable, firstDay: number, length: number): number {
  const fixed = days[daysIndex(length, weekday(firstDay))] ?? 0;
  return workingDays === null ? fixed : fixed | workingDays(firstDay, length);
}

/** Returns the days that aren't working days, by calendar. The table outlives edits of calendars, so it asks each time. */
export type Holidays = () => readonly Calendar[];

export function cronTable(fields: CronFields, isSteady: boolean, holidays: Holidays): CronTable {
  const seconds = sixtyBits(fields.second);
  const minutes = sixtyBits(fields.minute);
  const hours = bits(fields.hour.values);
  const months = bits(fields.month.values.map((month) => month - 1));
  const days = fixedDayMasks(fields);
  const workingDays = workingDaysOf(fields, holidays);
  const hasPlus = fields.needsBothDays && !fields.dayOfMonth.star && !fields.dayOfWeek.star;
  const table: CronTable = {
    seconds,
    minutes,
    hours,
    months,
    days,
    workingDays,
    firstSecond: nextOfSixty(seconds, 0),
    firstMinute: nextOfSixty(minutes, 0),
    firstHour: nextBit(hours, 0),
    perDay: fields.second.values.length * fields.minute.values.length * fields.hour.values.length,
    empty: false,
    isSteady: isSteady && fields.isFixedTime,
    horizonYears: hasPlus ? BOTH_DAYS_HORIZON_YEARS : HORIZON_YEARS,
  };
  const empty =
    table.firstSecond < 0 ||
    table.firstMinute < 0 ||
    table.firstHour < 0 ||
    months === 0 ||
    (workingDays === null && days.every((day) => day === 0));
  return { ...table, empty };
}

function bits(values: readonly number[]): number {
  let mask = 0;
  for (const value of values) {
    assert(value >= 0 && value < 31, `a bit number must be from 0 to 30, but is ${value}`);
    mask |= 1 << value;
  }
  return mask;
}

const sixtyBits = (field: FieldValues): SixtyBits => ({
  low: bits(field.values.filter((value) => value < 30)),
  high: bits(field.values.filter((value) => value >= 30).map((value) => value - 30)),
});

function workingDaysOf(fields: CronFields, holidays: Holidays): CronTable['workingDays'] {
  const numbers = fields.monthRelative.flatMap(({ workingDays }) => workingDays);
  if (numbers.length === 0) return null;
  const allowed = dayMasks(
    (day, length, weekday) => !fields.needsBothDays || admitsWeekday(fields, day, length, weekday),
  );
  return (firstDay, length) =>
    workingDayBits(numbers, holidays(), firstDay, length) & (allowed[daysIndex(length, weekday(firstDay))] ?? 0);
}

/** Thousands of schedules with different times of day have the same few days, whose masks take most of the time to compile. */
const knownDayMasks = new Map<string, Int32Array>();
const CACHED_DAY_MASKS = 256;

function fixedDayMasks(fields: CronFields): Int32Array {
  const { dayOfMonth, dayOfWeek, monthRelative, needsBothDays } = fields;
  const key = JSON.stringify([dayOfMonth.values, dayOfWeek.values, monthRelative, needsBothDays]);
  const masks = knownDayMasks.get(key) ?? dayMasks((day, length, weekday) => admits(fields, day, length, weekday));
  keepRecent(knownDayMasks, key, masks, CACHED_DAY_MASKS);
  return masks;
}

function dayMasks(matches: (day: number, length: number, weekday: number) => boolean): Int32Array {
  const masks = new Int32Array(28);
  for (let length = 28; length <= 31; length += 1) {
    for (let firstWeekday = 0; firstWeekday < 7; firstWeekday += 1) {
      let mask = 0;
      for (let day = 1; day <= length; day += 1) {
        if (matches(day, length, (firstWeekday + day - 1) % 7)) mask |= 1 << (day - 1);
      }
      masks[daysIndex(length, firstWeekday)] = mask;
    }
  }
  return masks;
}

/** Whether the schedule matches a day, apart from its working days. */
function admits(fields: CronFields, day: number, length: number, weekday: number): boolean {
  const { dayOfMonth, monthRelative } = fields;
  const byDay =
    dayOfMonth.values.includes(day) ||
    monthRelative.some(
      ({ days, lastDay, daysBeforeLast, nearestWorkdays }) =>
        days.includes(day) ||
        (lastDay && day === length) ||
        daysBeforeLast.includes(length - day) ||
        nearestWorkdays.some((wanted) => isNearestWorkday(day, weekday, wanted || length, length)),
    );
  const byWeekday = admitsWeekday(fields, day, length, weekday);
  return fields.needsBothDays ? byDay && byWeekday : byDay || byWeekday;
}

function admitsWeekday(
  { dayOfWeek, monthRelative }: CronFields,
  day: number,
  length: number,
  weekday: number,
): boolean {
  const nth = Math.ceil(day / 7);
  return (
    dayOfWeek.values.includes(weekday) ||
    monthRelative.some(
      ({ weekdays, lastWeekdays, nthWeekdays }) =>
        weekdays.includes(weekday) ||
        (day + 7 > length && lastWeekdays.includes(weekday)) ||
        nthWeekdays.some((wanted) => wanted.weekday === weekday && wanted.nth === nth),
    )
  );
}

/** Whether `day` is the closest weekday (Monday to Friday) to the day `wanted` of the same month, as in `15W`. */
function isNearestWorkday(day: number, weekday: number, wanted: number, length: number): boolean {
  if (wanted > length || weekday === 0 || weekday === 6) return false;
  // A Saturday is replaced by the Friday before it, and a Sunday by the Monday after it. But the replacement must be in
  // the same month. So a Sunday on the last day of the month is replaced by the Friday before it, and a Saturday on the
  // first day by the Monday after it.
  if (weekday === 5) return wanted === day || wanted === day + 1 || (wanted === day + 2 && wanted === length);
  if (weekday === 1) return wanted === day || wanted === day - 1 || (wanted === day - 2 && wanted === 1);
  return wanted === day;
}

/** Returns the position of the first bit at or after `from` (0 to 31), or -1 if there is none. */
function nextBit(mask: number, from: number): number {
  const rest = from > 31 ? 0 : mask & (-1 << from);
  return rest === 0 ? -1 : 31 - Math.clz32(rest & -rest);
}

/** Like `nextBit`, for 60 bits. */
function nextOfSixty(set: SixtyBits, from: number): number {
  if (from < 30) {
    const inLow = nextBit(set.low, from);
    if (inLow >= 0) return inLow;
  }
  const inHigh = nextBit(set.high, from < 30 ? 0 : from - 30);
  return inHigh < 0 ? -1 : inHigh + 30;
}

export const hasBit = (set: SixtyBits, value: number): boolean =>
  value < 30 ? (set.low & (1 << value)) !== 0 : (set.high & (1 << (value - 30))) !== 0;

/** Returns how many numbers in the set are less than `below`. */
export const countBitsBelow = (set: SixtyBits, below: number): number =>
  below <= 30 ? bitCount(set.low & ~bitsFrom(below)) : bitCount(set.low) + bitCount(set.high & ~bitsFrom(below - 30));

export const bitsFrom = (index: number): number => (index > 31 ? 0 : -1 << index);

export function bitCount(mask: number): number {
  let count = 0;
  for (let rest = mask; rest !== 0; rest &= rest - 1) count += 1;
  return count;
}
