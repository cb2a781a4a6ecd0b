import { wallMs } from '../../common/units.ts';
import { SECONDS_PER_DAY } from '../../encoding/calendar.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { IntlZones } from '../../schedule/time-zones.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';

/** Bounds for the time between two due times of a schedule. */
export interface Gaps {
  readonly minSeconds: number;
  readonly maxSeconds: number;
}

const SECONDS_PER_HOUR = 3_600;

/** Only looks at the times of day, because leaving out days can only make gaps longer. */
export function gapsOf(schedule: string, timezone: string): Gaps {
  const [second, minute, hour = '*', ...days] = schedule.startsWith('@') ? [] : schedule.split(' ');
  const daily = second === undefined ? schedule : `${second} ${minute} ${hour} * * *`;
  const timing = { name: 'gaps', schedule: daily, timezone: 'UTC', clockChange: null, calendars: null };
  const times: number[] = [];
  for (const atMs of new ScheduleRules(new IntlZones('UTC'), cronExtensions).dueTimes(timing, wallMs(0), wallMs(0))) {
    times.push(atMs / 1_000);
    if (second === undefined ? times.length === 2 : atMs / 1_000 >= (times[0] ?? 0) + SECONDS_PER_DAY) break;
  }
  const gaps = times.slice(1).map((time, at) => time - (times[at] ?? 0));
  if (gaps.length === 0) return { minSeconds: 0, maxSeconds: Number.POSITIVE_INFINITY };
  // Daylight saving time moves times of day by an hour. It can also repeat or skip them, but only once a year.
  const shift = hour === '*' || /UTC$/.test(timezone) ? 0 : SECONDS_PER_HOUR;
  const shortest = Math.min(...gaps);
  return {
    minSeconds: shortest > shift ? shortest - shift : shortest,
    maxSeconds: days.every((field) => /^[*?]$/.test(field)) ? Math.max(...gaps) + shift : Number.POSITIVE_INFINITY,
  };
}
