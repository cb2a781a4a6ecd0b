import { wrappedRange } from '../../common/wrapped-ranges.ts';
import { dayOfName } from './day-names.ts';
import { type Hours, hoursOf, MINUTES_PER_DAY, MINUTES_PER_WEEK, type WeekRange } from './hours.ts';
import { respellHours } from './respell-hours.ts';

export const limits = {
  /** Three ranges for each day of the week take about 300 characters. */
  hoursCharacters: 512,
} as const;

type Refusal = { readonly error: string };

const examples = '"22:00-05:00", "MON-FRI 08:00-18:00; SAT 09:00-12:00" or "except SUN 02:00-04:00"';
const everyDay = [0, 1, 2, 3, 4, 5, 6];

/** Parses the value of the job key `hours`. An error is a whole message, which names the key. */
export function readHours(text: string): { readonly hours: Hours } | Refusal {
  if (text.length > limits.hoursCharacters)
    return { error: `hours can have at most ${limits.hoursCharacters} characters, but has ${text.length}` };
  // Editors and chat programs replace hyphens with dashes.
  const plain = text.replace(/\s*[-‐‑‒–—−]\s*/g, '-');
  const read = readParts(plain);
  if (read !== null) return read;
  const respelled = respellHours(plain);
  const meant = respelled === null ? null : readParts(respelled);
  if (meant === null) return { error: `hours must have a form such as ${examples}, but is ${JSON.stringify(text)}` };
  if ('error' in meant) return meant;
  return { error: `hours can't be written as ${JSON.stringify(text)}; did you mean "${respelled}"?` };
}

export const partsOfHours = (text: string): readonly string[] =>
  text
    .split(/[;\n]/)
    .map((part) => part.trim())
    .filter((part) => part !== '');

/** Null if the spelling is wrong. */
function readParts(text: string): { readonly hours: Hours } | Refusal | null {
  const allowed: WeekRange[] = [];
  const excluded: WeekRange[] = [];
  for (const part of partsOfHours(text)) {
    const period = part.replace(/^except\s+/i, '');
    const ranges = readPeriod(period);
    if (ranges === null || 'error' in ranges) return ranges;
    (period === part ? allowed : excluded).push(...ranges);
  }
  if (allowed.length + excluded.length === 0) return null;
  const hours = hoursOf(allowed.length > 0 ? allowed : [{ from: 0, until: MINUTES_PER_WEEK }], excluded);
  if (hours !== null) return { hours };
  return {
    error:
      'the hours never open, because "except" excludes all of them: exclude less, or disable the job if it must not run',
  };
}

/** Parses days, times of day, or both, as in `MON-WED,FRI 08:00-12:00,14:00-18:00`. */
function readPeriod(period: string): readonly WeekRange[] | Refusal | null {
  const [, dayList, timeList] = /^(?:([a-z][^ ]*)(?: |$))?(\d[^ ]*)?$/i.exec(tighten(period)) ?? [];
  if (dayList === undefined && timeList === undefined) return null;
  const days = dayList === undefined ? everyDay : readDays(dayList);
  if (days === null) return null;
  const ranges: WeekRange[] = [];
  for (const written of (timeList ?? '00:00-24:00').split(',')) {
    const times = readTimes(written);
    if (times === null || 'error' in times) return times;
    for (const day of days)
      ranges.push({ from: day * MINUTES_PER_DAY + times.from, until: day * MINUTES_PER_DAY + times.until });
  }
  return ranges;
}

const tighten = (period: string): string => period.replace(/\s+/g, ' ').replace(/ ?, ?/g, ',');

function readDays(list: string): readonly number[] | null {
  const days = new Set<number>();
  for (const item of list.split(',')) {
    const [first = null, last = first, ...others] = item.split('-').map((name) => dayOfName(name));
    if (first === null || last === null || others.length > 0) return null;
    for (const day of wrappedRange(first, last, 1, { least: 0, most: 6 })) days.add(day);
  }
  return [...days];
}

/** Returns minutes from the start of the day on which the range begins. */
function readTimes(range: string): WeekRange | Refusal | null {
  const [from = null, until = null, ...others] = range.split('-').map(minuteOfDay);
  if (from === null || until === null || from === MINUTES_PER_DAY || others.length > 0) return null;
  if (from !== until) return { from, until: until > from ? until : until + MINUTES_PER_DAY };
  return {
    error: `the range ${range} in hours ends when it begins: for a whole day, write 00:00-24:00, or only the day, such as SAT`,
  };
}

function minuteOfDay(time: string): number | null {
  const [, hour, minute] = /^(\d\d?):([0-5]\d)$/.exec(time) ?? [];
  const minutes = Number(hour) * 60 + Number(minute);
  return minutes <= MINUTES_PER_DAY ? minutes : null;
}
