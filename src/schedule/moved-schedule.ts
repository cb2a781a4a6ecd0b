import { descriptors, fieldKinds, parseField } from './parse.ts';

const HOUR_MINUTES = 60;
const DAY_HOURS = 24;

type Moved = { readonly schedule: string } | { readonly problem: string };

/**
 * Moves the due times of a cron schedule by a number of minutes. This is only possible if the schedule has a single minute
 * of the hour. `problem` continues a sentence that starts with the name of the job.
 */
export function moveSchedule(schedule: string, byMinutes: number): Moved {
  const [, zone = '', spec = ''] = /^((?:CRON_)?TZ=\S*\s+)?(.*)$/s.exec(schedule.trim()) ?? [];
  const fields = (descriptors.get(spec) ?? spec).split(/\s+/);
  const [second = '', minute = '', hour = '', dayOfMonth = '', month = '', dayOfWeek = ''] = fields;
  if (fields.length !== 6 || spec.startsWith('@every')) return { problem: `has the schedule ${schedule}` };
  if (!/^\d+$/.test(minute)) return { problem: 'runs several times an hour, or at a random minute' };
  const total = Number(minute) + byMinutes;
  const carry = Math.floor(total / HOUR_MINUTES);
  const movedMinute = total - carry * HOUR_MINUTES;
  if (isEach(hour)) return written(zone, [second, movedMinute, hour, dayOfMonth, month, dayOfWeek]);
  const hours = parseField(hour, fieldKinds.hour);
  if (!hours.ok || hours.field.values.length === 0) return { problem: 'runs at a random hour' };
  const moved = hours.field.values.map((value) => value + carry);
  const days = new Set(moved.map((value) => Math.floor(value / DAY_HOURS)));
  const [day = 0, otherDay] = days;
  const movedHours = moved.map((value) => value - Math.floor(value / DAY_HOURS) * DAY_HOURS).sort((a, b) => a - b);
  const isDaily = [dayOfMonth, month, dayOfWeek].every(isEach);
  const time = [second, movedMinute, carry === 0 ? hour : movedHours.join(',')] as const;
  if (isDaily || (day === 0 && otherDay === undefined)) return written(zone, [...time, dayOfMonth, month, dayOfWeek]);
  const weekdays = parseField(dayOfWeek.toLowerCase(), fieldKinds.dayOfWeek);
  if (otherDay !== undefined || !isEach(dayOfMonth) || !isEach(month) || !weekdays.ok)
    return { problem: "doesn't run every day, so it can't be moved to another day" };
  const movedDays = weekdays.field.values.map((value) => (((value + day) % 7) + 7) % 7).sort((a, b) => a - b);
  return written(zone, [...time, dayOfMonth, month, movedDays.join(',')]);
}

const isEach = (field: string): boolean => field === '*' || field === '?';

const written = (zone: string, fields: readonly (string | number)[]): Moved => ({ schedule: zone + fields.join(' ') });

/** Returns by how many minutes `moveSchedule` really moves each due time. Whole hours don't change an hourly schedule. */
export function effectiveMove(movedSchedule: string, byMinutes: number): number {
  const [hour = ''] = movedSchedule.split(' ').slice(-4);
  return isEach(hour) ? byMinutes % HOUR_MINUTES : byMinutes;
}
