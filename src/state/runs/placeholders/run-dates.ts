import type { StringMap } from '../../../common/string-map.ts';
import { type CivilDay, civilDay, dayNumber, weekday } from '../../../encoding/calendar.ts';
import { formatInstant } from '../../../encoding/json-time.ts';

/*
 * Dates in the default values of parameters, such as `${run.date-1d:%Y%m%d}`. They are computed when the run starts, for
 * the time at which it was due. So repeated runs, such as those of a backfill, get the same dates as the original ones.
 */

/** The times from which a date can be counted. */
export const bases = ['date', 'previous', 'month', 'scheduled_at', 'last_success'] as const;

export const found = /\$\{run\.([^}]*)\}/g;
export const valid = /^([a-z_]+)((?:[+-]\d{1,4}(?:h|d|w|mo|y))*)(?::(.+))?$/;

/** A local date and time. */
export interface LocalTime extends CivilDay {
  readonly secondOfDay: number;
  /** The distance from UTC. */
  readonly offsetMinutes: number;
}

const padded = (value: number, length = 2): string => String(value).padStart(length, '0');
export const numberOf = ({ year, month, day }: CivilDay): number => dayNumber(year, month, day);

/** The year and number of the ISO week, which begins on Monday and belongs to the year of its Thursday. */
function weekOf(time: CivilDay): { readonly year: number; readonly week: number } {
  const thursday = numberOf(time) + 3 - ((weekday(numberOf(time)) + 6) % 7);
  const { year } = civilDay(thursday, { year: 0, month: 0, day: 0 });
  return { year, week: Math.floor((thursday - dayNumber(year, 1, 1)) / 7) + 1 };
}

/** The conversions of `strftime` that are supported. */
export const conversions: Readonly<Record<string, (time: LocalTime) => string>> = {
  Y: ({ year }) => padded(year, 4),
  y: ({ year }) => padded(year % 100),
  m: ({ month }) => padded(month),
  d: ({ day }) => padded(day),
  H: ({ secondOfDay }) => padded(Math.floor(secondOfDay / 3_600)),
  M: ({ secondOfDay }) => padded(Math.floor(secondOfDay / 60) % 60),
  S: ({ secondOfDay }) => padded(secondOfDay % 60),
  j: (time) => padded(numberOf(time) - dayNumber(time.year, 1, 1) + 1, 3),
  G: (time) => padded(weekOf(time).year, 4),
  V: (time) => padded(weekOf(time).week),
  u: (time) => String(((weekday(numberOf(time)) + 6) % 7) + 1),
  z: ({ offsetMinutes }) => {
    const minutes = Math.abs(offsetMinutes);
    return `${offsetMinutes < 0 ? '-' : '+'}${padded(Math.floor(minutes / 60))}${padded(minutes % 60)}`;
  },
  '%': () => '%',
};

/** Returns why a date in this text is invalid. Null if all are valid, or if there are none. */
export function runDateError(text: string): string | null {
  for (const [all, inner = ''] of text.matchAll(found)) {
    const [, base = '', , layout = ''] = valid.exec(inner) ?? [];
    if (!(bases as readonly string[]).includes(base))
      return `${all} is not a valid date: write \${run.date}, \${run.previous}, \${run.month} or \${run.last_success}, optionally with an offset and a format, such as \${run.date-1d:%Y%m%d}`;
    const unknown = [...layout.matchAll(/%(.?)/gs)].find(([, name = '']) => !Object.hasOwn(conversions, name));
    if (unknown !== undefined)
      return `${all} has the unknown format ${unknown[0]}: use ${Object.keys(conversions)
        .map((name) => `%${name}`)
        .join(' ')}`;
  }
  return null;
}

/** The letters for parts of a date in Java, .NET and Moment.js, with the conversions that replace them. */
const foreignLetters: Readonly<Record<string, string>> = {
  yyyy: '%Y',
  YYYY: '%Y',
  yy: '%y',
  YY: '%y',
  MM: '%m',
  dd: '%d',
  DD: '%d',
  HH: '%H',
  mm: '%M',
  ss: '%S',
};
const foreignPart = new RegExp(Object.keys(foreignLetters).join('|'), 'g');
const foreignWord = new RegExp(`(?<![%A-Za-z])(?:${foreignPart.source}|T(?=HH))+(?![A-Za-z])`, 'g');

/**
 * Returns why the format of a date in this text would be printed instead of the date, as with `yyyyMMdd`. Null if there
 * is no such format. `runDateError` accepts these formats, because stored jobs and backups may contain them.
 */
export function dateFormatError(text: string): string | null {
  for (const [all, inner = ''] of text.matchAll(found)) {
    const [, base, offsets, layout] = valid.exec(inner) ?? [];
    if (layout === undefined) continue;
    const meant = layout.replace(foreignWord, (word) =>
      word.replace(foreignPart, (part) => foreignLetters[part] ?? part),
    );
    if (meant !== layout || !layout.includes('%'))
      return `${all} needs a format of strftime: did you mean \${run.${base}${offsets}:${meant === layout ? '%Y%m%d' : meant}}?`;
  }
  return null;
}

/** The dates of Airflow, with the contents of the placeholders that replace them. */
const macros: Readonly<Record<string, string>> = {
  ds: 'run.date',
  ds_nodash: 'run.date:%Y%m%d',
  yesterday_ds: 'run.date-1d',
  yesterday_ds_nodash: 'run.date-1d:%Y%m%d',
  tomorrow_ds: 'run.date+1d',
  prev_ds: 'run.previous',
  execution_date: 'run.date',
  logical_date: 'run.date',
  data_interval_start: 'run.previous',
  data_interval_end: 'run.date',
};

/** Returns the first date in the form of Airflow, such as `{{ ds }}`, and what it means. Null if there is none. */
export function findDateMacro(text: string): { readonly macro: string; readonly meant: string } | null {
  for (const [macro, name = ''] of text.matchAll(/\{\{\s*(\w+)[^{}]*\}\}/g)) {
    const meant = Object.hasOwn(macros, name) ? macros[name] : undefined;
    if (meant !== undefined) return { macro, meant: `\${${meant}}` };
  }
  return null;
}

/** Writes a time in the same form as in `CARILLON_SCHEDULED_AT`, which always has three decimal places. */
export const timeWithMilliseconds = (atMs: number): string =>
  formatInstant([Math.floor(atMs / 1_000), 0]).replace('Z', `.${String(atMs % 1_000).padStart(3, '0')}Z`);

export const hasRunDates = (values: StringMap): boolean =>
  Object.values(values).some((value) => value.includes('${run.'));
