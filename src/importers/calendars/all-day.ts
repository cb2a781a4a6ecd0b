import type ical from 'ical.js';
import { SECONDS_PER_DAY } from '../../encoding/calendar.ts';
import type { ZoneTable } from '../../schedule/zone-table.ts';

type Time = InstanceType<(typeof ical)['Time']>;

const HOUR = 3600;

/** Names of UTC in `TZID`. The second one is Microsoft's `tzone://Microsoft/Utc`. */
const utcNames = /^(?:(?:etc\/)?(?:utc|gmt|zulu)|.*\/utc)$/i;

/** Returns the length of an all-day event in days. Days with a clock change have 23 or 25 hours. */
export const wholeDays = (start: Time, end: Time): number =>
  Math.max(1, Math.round(end.subtractDate(start).toSeconds() / SECONDS_PER_DAY));

/** Whether the event lasts exactly one or more days. Some programs end the last day at 23:59. */
function lastsWholeDays(start: Time, end: Time): boolean {
  const missing = wholeDays(start, end) * SECONDS_PER_DAY - end.subtractDate(start).toSeconds();
  return missing >= 0 && missing <= 60;
}

/**
 * An all-day event begins at local midnight. If its times are in UTC, its date can therefore be the day before, as for
 * an event in Berlin that begins at 23:00 UTC. This function returns how many days to add to the date, or null if the
 * event has normal times. `marked`: whether the event is marked as all-day. `zone`: that of the calendar, if known.
 */
export function allDayShift(marked: boolean, start: Time, end: Time, zone: ZoneTable | null): 0 | 1 | null {
  if (start.isDate) return null;
  if (!marked && !lastsWholeDays(start, end)) return null;
  const second = start.hour * HOUR + start.minute * 60 + start.second;
  if (!utcNames.test(start.zone.tzid)) return marked || second === 0 ? 0 : null;
  if (second === 0) return 0;
  const at = start.toUnixTime();
  const isMidnight = zone !== null && (at + zone.offsetAt(at)) % SECONDS_PER_DAY === 0;
  // Without a mark, a day from noon to noon is more likely a shift. So the time must be midnight in the calendar's time
  // zone or, if that is unknown, in Europe or America.
  const isInEurope = second >= 21 * HOUR;
  const isInAmerica = second >= 3 * HOUR && second <= 8 * HOUR;
  if (!marked && !isMidnight && (zone !== null || !(isInEurope || isInAmerica))) return null;
  // 10:00 is midnight in Hawaii, and 11:00 in New Zealand.
  return second >= 11 * HOUR ? 1 : 0;
}
