import { weekday as weekdayOf } from '../../../encoding/calendar.ts';
import { requiresBothDays } from '../../../schedule/both-days.ts';
import { dateOfDay } from '../../../schedule/calendars.ts';
import { convertField, withPlus } from '../../../schedule/foreign-fields.ts';
import { isAwsSchedule, translateSchedule } from '../../../schedule/foreign-schedules.ts';
import { zonePrefix } from '../../../schedule/own-zone.ts';
import { type FieldValues, fieldKinds, parseField } from '../../../schedule/parse.ts';

/** The six fields of a cron schedule, as written. */
type Fields = readonly [second: string, minute: string, hour: string, day: string, month: string, weekday: string];

/**
 * Smallest step in the day of the month that causes a warning. Smaller steps, such as every second day, are usually
 * intended.
 */
const MIN_DAY_STEP = 5;

const clockFields = [
  ['seconds', fieldKinds.second],
  ['minutes', fieldKinds.minute],
  ['hours', fieldKinds.hour],
] as const;

interface Checks {
  /** Whether a schedule is valid. Warnings only suggest valid schedules. */
  readonly isValid: (schedule: string) => boolean;
  /** The current day, as number of days since 1970-01-01. */
  readonly today: number;
}

/** Yields the cron expressions of a schedule. `weeks`: what follows one of them, such as ` every 2 weeks from DATE`. */
function* expressionsIn(schedule: string): Generator<{ readonly fields: Fields; readonly weeks: string }> {
  for (const part of schedule.split(';')) {
    const [written = '', weeks = ''] = part
      .trim()
      .replace(zonePrefix, '')
      .split(/(?=\s+every\s)/);
    const [second, minute, hour, day, month, weekday, ...more] = written.split(/\s+/);
    if (second === undefined || minute === undefined || hour === undefined) continue;
    if (day === undefined || month === undefined || weekday === undefined || more.length > 0) continue;
    yield { fields: [second, minute, hour, day, month, weekday], weeks };
  }
}

/** Whether one of the two fields for days is relative to the month, such as `LB` or `MON#1`, and either may match. */
function hasRelativeAlternative([, , , day, , weekday]: Fields): boolean {
  const isRestricted = [day, weekday].every((field) => !/^[*?]/.test(field)) && !requiresBothDays(weekday);
  return isRestricted && (/[LWB]/i.test(day) || /#|L(?:,|$)/i.test(weekday));
}

/** Covers more than two years of working days, in which each day of the month falls on each weekday. */
const COMPARED_DAYS = 600;

/**
 * A day is due if either field for days matches. Finds expressions in which one of them then adds nothing, as in
 * `LB * MON-FRI`. Their author has meant that both must match.
 */
export function* findUselessDays(
  schedule: string,
  dueTimesOf: (schedule: string) => Iterable<number>,
): Generator<string> {
  if (!/[LWB#]/i.test(schedule)) return;
  const daysOf = (day: string, weekday: string): string => {
    const days: number[] = [];
    for (const atMs of dueTimesOf(`0 0 12 ${day} * ${weekday}`)) {
      days.push(atMs);
      if (days.length === COMPARED_DAYS) break;
    }
    return days.join();
  };
  for (const { fields, weeks } of expressionsIn(schedule)) {
    if (!hasRelativeAlternative(fields)) continue;
    const [second, minute, hour, day, month, weekday] = fields;
    const days = daysOf(day, weekday);
    const isDayUseless = days === daysOf('*', weekday);
    if (!isDayUseless && days !== daysOf(day, '*')) continue;
    const meant = [second, minute, hour, isDayUseless ? day : '*', month, isDayUseless ? '*' : weekday].join(' ');
    const [used, useless] = isDayUseless ? [`every ${weekday}`, day] : [`the days ${day}`, weekday];
    yield `the schedule matches ${used}, so ${useless} has no effect: did you mean ${JSON.stringify(meant + weeks)}?`;
  }
}

/** Finds schedules that are valid but probably don't mean what the author intended. */
export function* findScheduleMistakes(schedule: string, { isValid, today }: Checks): Generator<string> {
  for (const { fields, weeks } of expressionsIn(schedule)) {
    const suggest = (meant: readonly string[]): string => {
      const text = `${meant.join(' ')}${weeks}`;
      return isValid(text) ? `: did you mean ${JSON.stringify(text)}?` : '';
    };
    const awsProblem = findAwsSchedule(fields);
    if (awsProblem !== null) {
      yield awsProblem;
      continue;
    }
    yield* findQuartzDays(fields);
    yield* findClockSteps(fields);
    yield* findRepetition(fields, suggest);
    yield* findDayMistakes(fields, suggest);
    if (weeks === '') yield* findWeekdayStep(fields, today, suggest);
  }
}

/**
 * Finds schedules of AWS EventBridge with six fields. Carillon accepts them, but their first field is for minutes, not
 * seconds. Returns the problem, or null.
 */
export function findAwsSchedule(fields: readonly string[]): string | null {
  const meant = isAwsSchedule(fields) ? translateSchedule(`cron(${fields.join(' ')})`) : null;
  if (meant === null) return null;
  return `the schedule ${JSON.stringify(fields.join(' '))} has the form of AWS EventBridge, whose first field is for minutes: did you mean ${JSON.stringify(meant.schedule)}? If not, write * instead of ?`;
}

/**
 * Finds weekdays that are written as numbers in a schedule with a `?`, which usually comes from Quartz or AWS. There,
 * Sunday is 1, not 0.
 */
function* findQuartzDays([second, minute, hour, day, month, weekday]: Fields): Generator<string> {
  const names =
    day === '?' && /\d/.test(weekday.replace(/[/#]\d+/g, '')) ? convertField(weekday, 'dayOfWeek', 1) : null;
  if (names === null) return;
  const [here, there] = [describeWeekdays(weekday), describeWeekdays(names)];
  if (here === null || there === null) return;
  const written = [second, minute, hour, day, month, names].join(' ');
  yield `${weekday} means ${here}, because 0 is Sunday. In Quartz and AWS, 1 is Sunday, so it means ${there}. For these days, write ${JSON.stringify(written)}`;
}

const ordinals = ['', 'first', 'second', 'third', 'fourth', 'fifth'];

/** Returns the days in words, such as `Monday to Friday` or `the third Friday of the month`. Null if it is unclear. */
function describeWeekdays(field: string): string | null {
  const [, written = '', suffix] = /^(\w+?)(L|#[1-5])$/i.exec(field) ?? [];
  const { values = [] } = valuesOf(suffix === undefined ? field : written, fieldKinds.dayOfWeek) ?? {};
  const names = values.map((value) => weekdayNames[value] ?? '');
  const [first, last] = [names[0], names.at(-1)];
  if (first === undefined || last === undefined) return null;
  if (suffix !== undefined) return `the ${ordinals[Number(suffix.slice(1))] || 'last'} ${first} of the month`;
  const isRange = values.length > 2 && values.length === (values.at(-1) ?? 0) - (values[0] ?? 0) + 1;
  return isRange ? `${first} to ${last}` : listInWords(names);
}

const listInWords = (names: readonly string[]): string =>
  names.length > 1 ? `${names.slice(0, -1).join(', ')} and ${names.at(-1)}` : names.join('');

type Suggest = (meant: readonly string[]) => string;

function* findClockSteps(fields: Fields): Generator<string> {
  for (const [at, [unit, { most }]] of clockFields.entries()) {
    const field = fields[at] ?? '';
    const step = Number(/^(?:\*|0)\/(\d+)$/.exec(field)?.[1] ?? 0);
    if (step <= (most + 1) / 2) continue;
    const times = step > most ? 'at 0 only' : `at 0 and ${step}`;
    yield `${field} matches ${times}, not every ${step} ${unit}. For a fixed interval, use "@every ${step}${unit[0]}"`;
  }
}

/**
 * Finds schedules that are due every second or minute, because they have a star where 0 was probably meant. For
 * example, `* * 2 * * *` is due every second from 2:00 to 2:59, which is 3,600 times.
 */
function* findRepetition(fields: Fields, suggest: Suggest): Generator<string> {
  const [second, minute, hour, day, month, weekday] = fields;
  // Most schedules have no star in these fields, so the other fields don't have to be parsed.
  if (second !== '*' && minute !== '*') return;
  const isSecondly = second === '*' && fields.some((field) => field !== '*');
  const namesHour = isPointInTime(hour, fieldKinds.hour);
  const namesDay =
    hour === '*' && (isPointInTime(day, fieldKinds.dayOfMonth) || isPointInTime(weekday, fieldKinds.dayOfWeek));
  const isMinutely = minute === '*' && (namesHour || namesDay);
  if (!isSecondly && !isMinutely) return;
  const meant = [
    isSecondly ? '0' : second,
    isMinutely ? '0' : minute,
    isMinutely && namesDay ? '0' : hour,
    day,
    month,
    weekday,
  ];
  const [unit, times] = isSecondly
    ? ['second', minute === '*' ? '3,600 times an hour' : '60 times a minute']
    : ['minute', '60 times an hour'];
  yield `${JSON.stringify(fields.join(' '))} runs every ${unit} while the other fields match, which is ${times}${suggest(meant)}`;
}

/**
 * Whether the field specifies single values, such as `2`. If it is a range such as `9-17`, a star before it is usually
 * intended.
 */
function isPointInTime(text: string, kind: Parameters<typeof parseField>[1]): boolean {
  const values = valuesOf(text, kind);
  return (
    values !== null && !values.star && values.values.every((value, at) => value !== (values.values[at - 1] ?? -2) + 1)
  );
}

function valuesOf(text: string, kind: Parameters<typeof parseField>[1]): FieldValues | null {
  const parsed = parseField(text, kind);
  return parsed.ok ? parsed.field : null;
}

const weekdayNames = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'];

function* findDayMistakes(fields: Fields, suggest: Suggest): Generator<string> {
  const [second, minute, hour, day, month, weekday] = fields;
  // Without a weekday, only a step can be a mistake, so the fields of most schedules don't have to be parsed.
  if (day === '*' || day === '?' || (weekday === '*' && !day.includes('/'))) return;
  const days = valuesOf(day, fieldKinds.dayOfMonth);
  const weekdays = valuesOf(weekday, fieldKinds.dayOfWeek);
  if (hasRelativeAlternative(fields) || (days?.star === false && weekdays?.star === false)) {
    const nth = days !== null && weekdays?.values.length === 1 ? weekOf(days.values) : null;
    const both = nth === null ? [day, month, withPlus(weekday) ?? ''] : ['*', month, `${weekday}${nth}`];
    const meant = suggest([second, minute, hour, ...both]);
    yield `the schedule matches ${/^\d+$/.test(day) ? 'day' : 'days'} ${day} of the month and also every ${weekday.replace(/(?<![/#\d])[0-7]\b/g, (number) => weekdayNames[Number(number) % 7] ?? number)}, not only days on which both match${meant}`;
  }
  if (days === null || days.star) return;
  const step = Number(/^(?:\*|1)\/(\d+)$/.exec(day)?.[1] ?? 0);
  const last = days.values.at(-1) ?? 0;
  const toNextMonth = fieldKinds.dayOfMonth.most + 1 - last;
  if (step < MIN_DAY_STEP || toNextMonth >= step / 2 || days.values.length < 2) return;
  const list = `${days.values.slice(0, -1).join(', ')} and ${last}`;
  const meant = suggest([second, minute, hour, days.values.slice(0, -1).join(','), month, weekday]);
  yield `${day} matches the days ${list}, and then the 1st of the next month${meant}`;
}

/** Finds steps such as `MON/2`. They count days within a week, although every second week was probably meant. */
function* findWeekdayStep(fields: Fields, today: number, suggest: Suggest): Generator<string> {
  const [second, minute, hour, day, month, weekday] = fields;
  const [, first, step] = /^([a-z]{3}|[0-6])\/(\d+)$/i.exec(weekday) ?? [];
  if (first === undefined || Number(step) < 2) return;
  const { values } = valuesOf(weekday, fieldKinds.dayOfWeek) ?? { values: [] };
  const days = listInWords(values.map((value) => weekdayNames[value] ?? ''));
  const nextDay = today + (((values[0] ?? 0) - weekdayOf(today) + 7) % 7);
  const meant = suggest([second, minute, hour, day, month, `${first} every ${step} weeks from ${dateOfDay(nextDay)}`]);
  yield `${weekday} matches ${days} of each week, not every ${step} weeks${meant}`;
}

/**
 * If the days of the month form exactly one week, returns the suffix that selects a weekday in that week: `#2` for the
 * days 8-14, `L` for 25-31. Otherwise, returns null.
 */
function weekOf(days: readonly number[]): string | null {
  const [first = 0] = days;
  if (days.length !== 7 || days.at(-1) !== first + 6) return null;
  if (first === 25) return 'L';
  return first % 7 === 1 ? `#${(first + 6) / 7}` : null;
}
