import { dateFormat } from '../../../../format/formats.ts';

/* Dates such as `2026-12-24` are in the time zone of the job. They are calculated and formatted as if that were UTC. */

const DAY_MS = 86_400_000;

export const addDays = (date: string, days: number): string =>
  new Date(Date.parse(date) + days * DAY_MS).toISOString().slice(0, 10);

/** Returns the same day of another month, or the last day of a shorter one. */
export function addMonths(date: string, months: number): string {
  const [year = 0, month = 0, day = 0] = date.split('-').map(Number);
  const atMs = Math.min(Date.UTC(year, month - 1 + months, day), Date.UTC(year, month + months, 0));
  return new Date(atMs).toISOString().slice(0, 10);
}

export const startOfMonth = (date: string): string => `${date.slice(0, 8)}01`;

/** 1 for Monday, up to 7 for Sunday. */
export const weekdayOf = (date: string): number => new Date(date).getUTCDay() || 7;

export const formatDate = (date: string, options: Intl.DateTimeFormatOptions = { dateStyle: 'medium' }): string =>
  dateFormat({ ...options, timeZone: 'UTC' }).format(Date.parse(date));

/** Returns all dates of a period, including both ends. */
export const datesBetween = (first: string, last: string): readonly string[] =>
  Array.from({ length: (Date.parse(last) - Date.parse(first)) / DAY_MS + 1 }, (_, at) => addDays(first, at));
