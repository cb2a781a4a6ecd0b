import { type WallMs, wallMs } from '../../common/units.ts';
import { type CivilDay, civilDay, dayNumber, daysInMonth, SECONDS_PER_DAY, weekday } from '../../encoding/calendar.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import type { TimedDefinition } from '../jobs/job-changes.ts';
import type { StringMap } from '../jobs/records.ts';
import { type Zone, zoneOfJob } from '../schedules/local-time.ts';

/*
 * Dates in the default values of parameters, such as `${run.date-1d:%Y%m%d}`. They are computed when the run starts, for
 * the time at which it was due. So repeated runs, such as those of a backfill, get the same dates as the original ones.
 */

/** The days from which a date can be counted. */
const bases = ['date', 'previous', 'month'] as const;
type Base = (typeof bases)[number];

const found = /\$\{run\.([^}]*)\}/g;
const valid = /^([a-z]+)((?:[+-]\d{1,4}(?:h|d|w|mo|y))*)(?::(.+))?$/;
const step = /([+-]\d+)(h|d|w|mo|y)/g;

/** A local date and time. */
interface LocalTime extends CivilDay {
  readonly secondOfDay: number;
}

const padded = (value: number, length = 2): string => String(value).padStart(length, '0');
const numberOf = ({ year, month, day }: CivilDay): number => dayNumber(year, month, day);

/** The year and number of the ISO week, which begins on Monday and belongs to the year of its Thursday. */
function weekOf(time: CivilDay): { readonly year: number; readonly week: number } {
  const thursday = numberOf(time) + 3 - ((weekday(numberOf(time)) + 6) % 7);
  const { year } = civilDay(thursday, { year: 0, month: 0, day: 0 });
  return { year, week: Math.floor((thursday - dayNumber(year, 1, 1)) / 7) + 1 };
}

/** The conversions of `strftime` that are supported. */
const conversions: Readonly<Record<string, (time: LocalTime) => string>> = {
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
  '%': () => '%',
};

const format = (time: LocalTime, layout: string): string =>
  layout.replace(/%(.)/gs, (all, name: string) => conversions[name]?.(time) ?? all);

/** Returns why a date in this text is invalid. Null if all are valid, or if there are none. */
export function runDateError(text: string): string | null {
  for (const [all, inner = ''] of text.matchAll(found)) {
    const [, base = '', , layout = ''] = valid.exec(inner) ?? [];
    if (!(bases as readonly string[]).includes(base))
      return `${all} is not a valid date: write \${run.date}, \${run.previous} or \${run.month}, optionally with an offset and a format, such as \${run.date-1d:%Y%m%d}`;
    const unknown = [...layout.matchAll(/%(.?)/gs)].find(([, name = '']) => !Object.hasOwn(conversions, name));
    if (unknown !== undefined)
      return `${all} has the unknown format ${unknown[0]}: use ${Object.keys(conversions)
        .map((name) => `%${name}`)
        .join(' ')}`;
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

/** Moves the time by the offsets of a placeholder. Hours are absolute. All other offsets keep the time of day. */
function shifted(atMs: WallMs, offsets: string, { offsetMs }: Zone): LocalTime {
  const steps = [...offsets.matchAll(step)].map(([, count, unit = '']) => ({ count: Number(count), unit }));
  const hours = steps.reduce((sum, { count, unit }) => (unit === 'h' ? sum + count : sum), 0);
  const movedMs = atMs + hours * 3_600_000;
  const localSeconds = Math.floor((movedMs + offsetMs(movedMs)) / 1_000);
  const date = civilDay(Math.floor(localSeconds / SECONDS_PER_DAY), { year: 0, month: 0, day: 0 });
  for (const { count, unit } of steps) {
    if (unit === 'd' || unit === 'w') civilDay(numberOf(date) + count * (unit === 'w' ? 7 : 1), date);
    else if (unit !== 'h') {
      const months = date.year * 12 + date.month - 1 + count * (unit === 'y' ? 12 : 1);
      [date.year, date.month] = [Math.floor(months / 12), (((months % 12) + 12) % 12) + 1];
      // One month before 31 March is the last day of February.
      date.day = Math.min(date.day, daysInMonth(date.year, date.month));
    }
  }
  return { ...date, secondOfDay: ((localSeconds % SECONDS_PER_DAY) + SECONDS_PER_DAY) % SECONDS_PER_DAY };
}

export const hasRunDates = (values: StringMap): boolean =>
  Object.values(values).some((value) => value.includes('${run.'));

type Rules = Pick<JobRules, 'defaultTimezone' | 'offsetSeconds' | 'dueTimes'>;

const MINUTE_MS = 60_000;
/** The previous due time is searched in these periods, so that few due times are computed, however often a job runs. */
const searchedMs = [MINUTE_MS, 60 * MINUTE_MS, 1_440 * MINUTE_MS, 32 * 1_440 * MINUTE_MS, 3_000 * 1_440 * MINUTE_MS];

/** Returns the last time before `dueMs` at which the job was due by this schedule. Null if there is none. */
function previousDueMs(rules: Rules, job: TimedDefinition, dueMs: WallMs): WallMs | null {
  for (const periodMs of searchedMs) {
    let latest: WallMs | null = null;
    for (const atMs of rules.dueTimes(job, job.anchorMs, wallMs(dueMs - periodMs))) {
      if (atMs >= dueMs) break;
      latest = atMs;
    }
    if (latest !== null) return latest;
  }
  return null;
}

/**
 * Replaces the dates in the values of a run's parameters. Without an earlier due time, `${run.previous}` is empty.
 * `job`: the definition with which the run has started. `dueMs`: when the run was due, or when it was requested.
 */
export function fillRunDates(
  values: StringMap,
  rules: Rules,
  job: TimedDefinition | undefined,
  dueMs: WallMs,
): StringMap {
  if (!hasRunDates(values)) return values;
  const zone = zoneOfJob(rules, job);
  const fill = (all: string, inner: string): string => {
    const [, base, offsets = '', layout = '%Y-%m-%d'] = valid.exec(inner) ?? [];
    if (runDateError(all) !== null) return all;
    const isPrevious = (base as Base) === 'previous';
    const fromMs = isPrevious ? (job === undefined ? null : previousDueMs(rules, job, dueMs)) : dueMs;
    if (fromMs === null) return '';
    if (base !== 'month') return format(shifted(fromMs, offsets, zone), layout);
    // The offset is counted from the first day of the month.
    const first = shifted(fromMs, '', zone);
    const [year, month] = [first.year, first.month];
    const startMs = dayNumber(year, month, 1) * SECONDS_PER_DAY * 1_000;
    return format(shifted(wallMs(startMs), offsets, { name: '', offsetMs: () => 0 }), layout);
  };
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, value.replace(found, fill)]));
}
