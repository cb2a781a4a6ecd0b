import { parse } from 'yaml';
import { civilDay } from '../../encoding/calendar.ts';
import { InputError } from '../../encoding/input-text.ts';
import { isJsonObject, type JsonObject } from '../../encoding/json-object.ts';
import { dayOfDate } from '../../schedule/calendars.ts';
import type { ZoneTable } from '../../schedule/zone-table.ts';
import { calendarLimits } from '../../state/calendars/limits.ts';
import { type Conclusion, describeHarmless, TrackedValue } from '../tracked-value.ts';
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
  /** What the file contains besides its days, one sentence each. */
  readonly notes: readonly string[];
}

const expansionMs = 10_000;
const msPerDay = 86_400_000;

export const isICalendar = (text: string): boolean => /^\s*BEGIN:VCALENDAR/i.test(text);

/** Reads an iCalendar file, a YAML or JSON list, or a text with one date per line. Throws `InputError`. */
export async function readCalendarFile(text: string, options: CalendarFileOptions): Promise<CalendarFile> {
  if (isICalendar(text)) {
    const { days, observances, conclusions } = await readEventDays(text, { ...options, expansionMs });
    return {
      days: dropOldestDays(Object.fromEntries(labelledDates(days)), options.nowMs),
      observances,
      notes: notesOf(conclusions),
    };
  }
  if (text.trim() === '') throw new InputError('the file is empty');
  const file = new TrackedValue(contentOfLines(text) ?? contentOfList(text));
  file.at('heading').harmless('the lines before the first date contain a title or column names');
  const days = file.at('days').whole();
  const labels = Array.isArray(days)
    ? days.map((date) => [String(date), ''])
    : isJsonObject(days)
      ? Object.entries(days).map(([date, label]) => [date, label ?? ''])
      : null;
  if (labels === null) throw new InputError('expected an iCalendar file or a list of dates such as 2026-12-25');
  return {
    days: dropOldestDays(Object.fromEntries(labels), options.nowMs),
    observances: [],
    notes: notesOf([file.conclude()]),
  };
}

const notesOf = (conclusions: readonly Conclusion[]): readonly string[] => [
  ...new Set(conclusions.flatMap(({ differences }) => differences)),
  ...describeHarmless(conclusions.flatMap(({ harmless }) => harmless)),
];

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
function contentOfLines(text: string): JsonObject | null {
  const heading: string[] = [];
  const days: Record<string, string> = {};
  const wrong: string[] = [];
  for (const [index, written] of text.split(/\r?\n/).entries()) {
    const line = written.trim();
    const [, , year, , month, day, plainMonth, plainDay, label = ''] = datedLine.exec(line) ?? [];
    const date = [year, month ?? plainMonth, day ?? plainDay].map((part) => part?.padStart(2, '0')).join('-');
    const isBeforeDays = Object.keys(days).length === 0;
    if (datedLine.test(cleanLabel(label.split(/[,;\t]/, 1).join())))
      wrong.push(`line ${index + 1} contains two dates: write each day in a line of its own`);
    if (dayOfDate(date) !== null) days[date] = cleanLabel(label).slice(0, calendarLimits.calendarLabelCharacters);
    // Lines before the first date are ignored unless they look like a date, because they may contain a title or column
    // names.
    else if (isBeforeDays ? looksDated.test(line) : /\w/.test(line) && !line.startsWith('#')) {
      wrong.push(
        `line ${index + 1} must begin with a date such as 2026-12-25, but is ${JSON.stringify(line.slice(0, 60))}`,
      );
    } else if (isBeforeDays && !line.startsWith('#')) heading.push(line);
  }
  if (Object.keys(days).length === 0) return null;
  const [first] = wrong;
  if (first !== undefined) throw new InputError(first);
  return { heading, days };
}

/** Reads YAML or JSON with a list of dates, or a map from dates to labels, which may be under the key `days`. */
function contentOfList(text: string): JsonObject | null {
  try {
    const value: unknown = parse(text);
    return isJsonObject(value) && 'days' in value ? value : { days: value };
  } catch {
    return null;
  }
}
