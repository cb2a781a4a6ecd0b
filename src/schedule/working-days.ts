import { weekday } from '../encoding/calendar.ts';
import type { Calendar } from './calendars.ts';

/** Stands for `LB` among the numbers of working days. */
export const LAST_WORKING_DAY = 0;

/** Parses an item such as `3B` or `LB`. No month has more than 23 working days. Null for all other items. */
export function readWorkingDay(item: string): number | null {
  const [, number] = /^([1-9]|1\d|2[0-3]|L)B$/.exec(item) ?? [];
  if (number === undefined) return null;
  return number === 'L' ? LAST_WORKING_DAY : Number(number);
}

/** Whether the due times of a valid schedule move if `calendars.except` changes. */
export const countsWorkingDays = (schedule: string): boolean => /(?<![\w-])(?:[\d~]+|L)B\b/.test(schedule);

/**
 * Returns the days of a month that are the given working days, as bits. Bit 0 is the first day. `firstDay` and the
 * holidays are numbers of days since 1970-01-01.
 */
export function workingDayBits(
  numbers: readonly number[],
  holidays: readonly Calendar[],
  firstDay: number,
  length: number,
): number {
  let [bits, lastBit, count] = [0, 0, 0];
  for (let index = 0; index < length; index += 1) {
    const day = firstDay + index;
    if (weekday(day) % 6 === 0 || holidays.some((days) => days.has(day))) continue;
    count += 1;
    lastBit = 1 << index;
    if (numbers.includes(count)) bits |= lastBit;
  }
  return numbers.includes(LAST_WORKING_DAY) ? bits | lastBit : bits;
}
