import { type WallMs, wallMs } from '../../../common/units.ts';
import { civilDay, dayNumber, SECONDS_PER_DAY } from '../../../encoding/calendar.ts';
import { ordinalOf } from '../../../schedule/cron-words.ts';
import { fieldKinds, parseField } from '../../../schedule/parse.ts';
import { fromLocal, localDay, monthNames, zoneOfJob } from '../../schedules/local-time.ts';
import type { JobRules, Timing } from './job-rules.ts';

const DAY_MS = SECONDS_PER_DAY * 1_000;

/** The day and the month of a cron expression that is due on a single day, which not every month has. */
const uncertainDay = /\s(29|3[01]|(?:1[5-9]|2[0-3])B)\s+(\S+)\s+[*?]\s*(?:;|$)/;

/** Returns a note if a monthly job has no run in some of the next twelve months. */
export function monthNote(job: Timing, rules: JobRules, nowMs: WallMs): string | null {
  const [, day, monthField = ''] = uncertainDay.exec(job.schedule) ?? [];
  if (day === undefined || rules.scheduleError(job) !== null) return null;
  const parsed = parseField(monthField, fieldKinds.month);
  // Whoever writes a date such as 29 February knows how often it occurs.
  if (!parsed.ok || (parsed.field.values.length === 1 && /^\d+$/.test(day))) return null;
  // A calendar is meant to skip a fixed date, but it also reduces the number of working days.
  const except = day.endsWith('B') ? (job.calendars?.except ?? []) : [];
  const zone = zoneOfJob(rules, job);
  const today = civilDay(localDay(zone, nowMs), { year: 0, month: 0, day: 0 });
  const startOf = (index: number): number =>
    fromLocal(zone, dayNumber(Math.floor(index / 12), (index % 12) + 1, 1) * DAY_MS);
  const firstDueMs = (index: number, names: readonly string[]): number => {
    const timing = { ...job, calendars: { except: names, only: [] } };
    const [dueMs = Number.POSITIVE_INFINITY] = rules.dueTimes(timing, nowMs, wallMs(startOf(index) - 1));
    return dueMs;
  };
  const thisMonth = today.year * 12 + today.month - 1;
  // A schedule that is never due has its own warning.
  if (!Number.isFinite(firstDueMs(thisMonth, []))) return null;
  const months = Array.from({ length: 12 }, (_, ahead) => thisMonth + ahead)
    .filter((index) => parsed.field.values.includes((index % 12) + 1))
    .filter((index) => firstDueMs(index, except) >= startOf(index + 1) && firstDueMs(index, []) > nowMs)
    .map((index) => `${monthNames[index % 12]} ${Math.floor(index / 12)}`);
  if (months.length === 0) return null;
  const list = [months.slice(0, -1).join(', '), months.at(-1)].filter((part) => part !== '').join(' and ');
  return `the job doesn't run in ${list}, because ${adviceOn(day, months.length === 1 ? 'that month has' : 'these months have')}`;
}

function adviceOn(day: string, monthsHave: string): string {
  if (day.endsWith('B'))
    return `${monthsHave} no ${ordinalOf(Number.parseInt(day, 10))} working day. For the last working day of each month, write LB`;
  return `${monthsHave} no day ${day}. For the last day of each month, write L`;
}
