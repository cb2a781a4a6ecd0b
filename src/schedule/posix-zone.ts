import { dayNumber, daysInMonth, SECONDS_PER_DAY, weekday } from '../encoding/calendar.ts';
import { coveredYears, type ZoneOffsets } from './zone-offsets.ts';

const name = '(?:[A-Za-z]{3,}|<[A-Za-z0-9+-]{3,}>)';
const time = String.raw`[+-]?\d{1,3}(?::[0-5]?\d){0,2}`;
const date = String.raw`(M(?:[1-9]|1[0-2])\.[1-5]\.[0-6]|J?\d{1,3})(?:/(${time}))?`;
const pattern = new RegExp(`^${name}(${time})(?:${name}(${time})?,${date},${date})?$`);

function secondsOf(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.replace(/^[+-]/, '').split(':').map(Number);
  return (text.startsWith('-') ? -1 : 1) * (hours * 3_600 + minutes * 60 + seconds);
}

/** `Mm.w.d` is a weekday of a month, where week 5 is the last. `Jn` counts from 1 without 29 February, and `n` from 0 with it. */
function dayIn(year: number, text: string): number {
  if (text.startsWith('M')) {
    const [month = 1, week = 1, day = 0] = text.slice(1).split('.').map(Number);
    const first = dayNumber(year, month, 1);
    const days = ((day - weekday(first) + 7) % 7) + (week - 1) * 7;
    return first + (days < daysInMonth(year, month) ? days : days - 7);
  }
  if (!text.startsWith('J')) return dayNumber(year, 1, 1) + Number(text);
  const count = Number(text.slice(1));
  return count < 60 ? dayNumber(year, 1, 1) + count - 1 : dayNumber(year, 3, 1) + count - 60;
}

/**
 * Returns the changes of a rule such as `CET-1CEST,M3.5.0,M10.5.0/3` in and around the covered years, sorted by time. Null
 * if the rule is invalid. RFC 8536, section 3.3, describes the syntax.
 */
export function readPosixZone(text: string): ZoneOffsets | null {
  const [, standardText, summerText, start, startTime = '2', end, endTime = '2'] = pattern.exec(text) ?? [];
  if (standardText === undefined) return null;
  // POSIX counts offsets westwards.
  const standard = 0 - secondsOf(standardText);
  if (start === undefined || end === undefined) return [{ from: Number.NEGATIVE_INFINITY, offset: standard }];
  const summer = summerText === undefined ? standard + 3_600 : 0 - secondsOf(summerText);
  const changes: ZoneOffsets[number][] = [];
  for (let year = coveredYears.first - 1; year <= coveredYears.last + 1; year += 1)
    changes.push(
      { from: dayIn(year, start) * SECONDS_PER_DAY + secondsOf(startTime) - standard, offset: summer },
      { from: dayIn(year, end) * SECONDS_PER_DAY + secondsOf(endTime) - summer, offset: standard },
    );
  // The sort is stable, so daylight saving time lasts all year if it ends just when it begins again.
  return changes.sort((one, other) => one.from - other.from);
}
