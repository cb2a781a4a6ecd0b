import { dateFormat } from './formats.ts';

const minuteMs = 60_000;
const dayMs = 86_400_000;

/** Whether the year should be shown, because day and month alone could be misunderstood. */
export const isFarOff = (atMs: number, nowMs = Date.now()): boolean => Math.abs(atMs - nowMs) > 330 * dayMs;

/** Formats a time as briefly as possible: "Today 14:30", "Thu 02:30", "12 Nov 02:30", "12 Nov 2025, 02:30". */
export function whenWords(atMs: number, nowMs = Date.now()): string {
  const at = new Date(atMs);
  const second = atMs % minuteMs === 0 ? {} : ({ second: '2-digit' } as const);
  const clock = dateFormat({ hour: '2-digit', minute: '2-digit', ...second }).format(at);
  if (at.toDateString() === new Date(nowMs).toDateString()) return `Today ${clock}`;
  if (Math.abs(nowMs - atMs) < 6 * dayMs) return `${dateFormat({ weekday: 'short' }).format(at)} ${clock}`;
  if (isFarOff(atMs, nowMs))
    return `${dateFormat({ day: 'numeric', month: 'short', year: 'numeric' }).format(at)}, ${clock}`;
  return `${dateFormat({ day: 'numeric', month: 'short' }).format(at)} ${clock}`;
}

/** Formats a time like `whenWords`, but without seconds. */
export function minuteWords(at: string | number): string {
  const atMs = typeof at === 'number' ? at : Date.parse(at);
  return whenWords(Math.floor(atMs / minuteMs) * minuteMs);
}

/** Formats a time without seconds: "14:30" if it is today, and otherwise like `minuteWords`, for example "Thu 14:30". */
export const timeOfDay = (at: string | number): string => minuteWords(at).replace(/^Today /, '');

/** Replaces the times in a sentence of the server, which are in UTC, with those of the browser. */
export const withLocalTimes = (text: string): string =>
  text.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (at) => timeOfDay(at));

/** Formats only the hour and the minute: "14:30". */
export const clockWords = (atMs: number): string => dateFormat({ hour: '2-digit', minute: '2-digit' }).format(atMs);

/** Formats a time in the browser's time zone for `<input type="datetime-local">`. */
export function fieldTime(atMs: number): string {
  return new Date(atMs - new Date(atMs).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** Returns 8:00 on the next working day. At night, returns 8:00 on the same day, when colleagues can take over. */
export function nextMorning(now: Date): Date {
  const at = new Date(now);
  at.setHours(8, 0, 0, 0);
  if (at > now) return at;
  do at.setDate(at.getDate() + 1);
  while (at.getDay() === 0 || at.getDay() === 6);
  return at;
}
