import { parse } from 'yaml';
import { civilDay } from '../../encoding/calendar.ts';
import { InputError } from '../../encoding/input-text.ts';
import { isJsonObject } from '../../encoding/json-object.ts';
import { dayOfDate } from '../../schedule/calendars.ts';
import type { ZoneTable } from '../../schedule/zone-table.ts';
import { calendarLimits } from '../../state/calendars/limits.ts';
import { readEventDays } from './event-days.ts';

export interface CalendarFileOptions {
  readonly nowMs: number;
  readonly zone: ZoneTable | null;
  readonly observances: boolean;
}

export interface CalendarFile {
  /** Maps dates to their labels. The server validates both dates and labels. */
  readonly days: Readonly<Record<string, unknown>>;
  readonly observances: readonly string[];
}

const expansionMs = 10_000;
const msPerDay = 86_400_000;

export const isICalendar = (text: string): boolean => /^\s*BEGIN:VCALENDAR/i.test(text);

/** Reads an iCalendar file, a YAML or JSON list, or a text with one date per line. Throws `InputError`. */
export async function readCalendarFile(text: string, options: CalendarFileOptions): Promise<CalendarFile> {
  if (isICalendar(text)) {
    const { days, observances } = await readEventDays(text, { ...options, expansionMs });
    return { days: dropOldestDays(Object.fromEntries(labelledDates(days)), options.nowMs), observances };
  }
  if (text.trim() === '') throw new InputError('the file is empty');
  const days = daysOfLines(text) ?? daysOfList(text);
  if (days === null) throw new InputError('expected an iCalendar file or a list of dates such as 2026-12-25');
  return { days: dropOldestDays(days, options.nowMs), observances: [] };
}

function* labelledDates(days: ReadonlyMap<number, string>): Generator<[date: string, label: string]> {
  for (const [number, label] of [...days].sort(([a], [b]) => a - b)) {
    const { year, month, day } = civilDay(number, { year: 0, month: 0, day: 0 });
    yield [`${year}-${String(month).padStart(2, '0')}-${String(day).padStart(2, '0')}`, label];
  }
}

/**
 * Removes the oldest days if there are more than a calendar can store, for example because a series started long ago.
 * Only past days are removed, because they don't affect future runs.
 */
function dropOldestDays(days: Readonly<Record<string, unknown>>, nowMs: number): Readonly<Record<string, unknown>> {
  const entries = Object.entries(days).sort(([a], [b]) => (a < b ? -1 : 1));
  const excess = entries.length - calendarLimits.calendarDays;
  if (excess <= 0) return days;
  // Yesterday's date counts as future, because in some time zones, this day hasn't ended yet.
  const yesterday = new Date(nowMs - msPerDay).toISOString().slice(0, 10);
  return Object.fromEntries(entries.filter(([date], index) => index >= excess || date >= yesterday));
}

const datedLine = /^(["']?)(\d{4})(?:([-/.])(\d\d?)\3(\d\d?)|(\d\d)(\d\d))\1(?:[\s,;]+(.*))?$/;

/** Matches the start of lines with an invalid date or another date format, such as `2026-02-29` or `25.12.2026`. */
const looksDated = /^[["']*(?:\d{1,4}([-/.])\d{1,2}\1\d|(?:19|20)\d{6}(?!\d))/;

const cleanLabel = (cell: string): string => cell.replace(/[\s,;]+$/, '').replace(/^(["'])(.*)\1$/, '$2');

/** Reads a text or CSV file with a date and an optional label in each line. Null if no line starts with a date. */
function daysOfLines(text: string): Record<string, string> | null {
  const days: Record<string, string> = {};
  const wrong: string[] = [];
  for (const [index, written] of text.split(/\r?\n/).entries()) {
    const line = written.trim();
    const [, , year, , month, day, plainMonth, plainDay, label = ''] = datedLine.exec(line) ?? [];
    const date = [year, month ?? plainMonth, day ?? plainDay].map((part) => part?.padStart(2, '0')).join('-');
    const isBeforeDays = Object.keys(days).length === 0;
    if (dayOfDate(date) !== null) days[date] = cleanLabel(label).slice(0, calendarLimits.calendarLabelCharacters);
    // Lines before the first date are ignored unless they look like a date, because they may contain a title or column
    // names.
    else if (isBeforeDays ? looksDated.test(line) : /\w/.test(line) && !line.startsWith('#')) {
      wrong.push(
        `line ${index + 1} must begin with a date such as 2026-12-25, but is ${JSON.stringify(line.slice(0, 60))}`,
      );
    }
  }
  if (Object.keys(days).length === 0) return null;
  const [first] = wrong;
  if (first !== undefined) throw new InputError(first);
  return days;
}

/** Reads a list of dates, or a map from dates to labels. Null if the value is neither. */
function daysOfList(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = parse(text);
    const days = isJsonObject(value) && 'days' in value ? value.days : value;
    if (Array.isArray(days)) return Object.fromEntries(days.map((date) => [String(date), '']));
    return isJsonObject(days)
      ? Object.fromEntries(Object.entries(days).map(([date, label]) => [date, label ?? '']))
      : null;
  } catch {
    return null;
  }
}
