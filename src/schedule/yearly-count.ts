import { keepRecent } from '../common/caches.ts';
import { wallMs } from '../common/units.ts';
import { noCalendars } from './calendars.ts';
import type { Schedule } from './compiled-schedule.ts';
import { cronExtensions } from './cron-extensions.ts';
import { compileSchedule, nextDueMs } from './schedule.ts';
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
  const count = compiled.ok ? countOf(compiled.schedule) : 0;
  keepRecent(counts, schedule, count, CACHED_SCHEDULES);
  return count;
}

function countOf(schedule: Schedule): number {
  switch (schedule.type) {
    case 'every':
      return (DAYS * 86_400) / schedule.periodSeconds;
    case 'cron':
      return countCron(schedule);
    case 'union':
      return schedule.schedules.reduce((sum, one) => sum + countOf(one), 0);
    case 'onDays': {
      const days = Array.from({ length: DAYS }, (_, at) => (schedule.firstDay ?? FIRST_DAY) + at);
      return (countOf(schedule.schedule) * days.filter((day) => schedule.nextDay(day) === day).length) / DAYS;
    }
    default:
      return 0;
  }
}

/** A cron expression has the same times on each of its days. */
function countCron(schedule: Schedule): number {
  const firstFrom = (atMs: number): number =>
    nextDueMs(schedule, wallMs(atMs - 1), wallMs(0)) ?? Number.POSITIVE_INFINITY;
  const endOfDay = (atMs: number): number => (Math.floor(atMs / DAY_MS) + 1) * DAY_MS;
  const [firstMs, endMs] = [firstFrom(FIRST_DAY * DAY_MS), (FIRST_DAY + DAYS) * DAY_MS];
  let [days, timesOfDay] = [0, 0];
  for (let atMs = firstMs; atMs < endMs; atMs = firstFrom(endOfDay(atMs))) days += 1;
  for (let atMs = firstMs; atMs < Math.min(endMs, endOfDay(firstMs)); atMs = firstFrom(atMs + 1)) timesOfDay += 1;
  return days * timesOfDay;
}
