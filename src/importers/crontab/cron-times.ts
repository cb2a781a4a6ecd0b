import { civilDay, SECONDS_PER_DAY, weekday } from '../../encoding/calendar.ts';
import { fieldKinds } from '../../schedule/parse.ts';
import type { ZoneTable } from '../../schedule/zone-table.ts';
import type { CronKind } from './cron-environment.ts';

const MINUTE = 60;
const descriptors: ReadonlyMap<string, string> = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
]);

/** Returns the first item with a step but without a range, such as `0/5`. Debian's cron rejects it. */
export const findStepWithoutRange = (schedule: readonly string[]): string | undefined =>
  schedule.flatMap((field) => field.split(',')).find((item) => /^\w+\//.test(item));

/**
 * Returns the times at which cron runs a schedule, after `from` and up to `until`, as Unix time in seconds.
 * This function deliberately shares no code with Carillon's scheduler, because its result is used to check that
 * imported schedules are correct.
 */
export function cronTimes(
  schedule: readonly string[],
  zone: ZoneTable,
  { from, until, kind }: { readonly from: number; readonly until: number; readonly kind: CronKind },
): readonly number[] {
  const fields = (descriptors.get(schedule[0] ?? '') ?? schedule.join(' ')).split(' ');
  const followsClock = /^\*/.test(fields[0] ?? '') || /^\*/.test(fields[1] ?? '');
  const matches = kind === 'busybox' ? matcherOfBusybox(fields) : matcherOf(fields);
  const times: number[] = [];
  const begin = Math.floor(from / MINUTE) * MINUTE;
  let seen = begin + zone.offsetAt(begin);
  for (let at = begin + MINUTE; at <= until; at += MINUTE) {
    const local = at + zone.offsetAt(at);
    // When the clock is set forward, cron immediately runs the schedules that were due in the skipped time. When it is
    // set back, schedules don't run a second time in the repeated time. Schedules whose minute or hour starts with `*`
    // are an exception: they always follow the current local time.
    const first = followsClock ? local : seen + MINUTE;
    for (let minute = first; minute <= local; minute += MINUTE) {
      if (!matches(minute)) continue;
      times.push(at);
      break;
    }
    seen = Math.max(seen, local);
  }
  return times;
}

/** The values of the five fields at a local time. */
function valuesAt(local: number): readonly [number, number, number, number, number] {
  const number = Math.floor(local / SECONDS_PER_DAY);
  const date = civilDay(number, { year: 0, month: 0, day: 0 });
  const secondOfDay = local - number * SECONDS_PER_DAY;
  return [Math.floor(secondOfDay / MINUTE) % 60, Math.floor(secondOfDay / 3600), date.day, date.month, weekday(number)];
}

/** Returns whether a schedule matches a local time. */
type Matcher = (local: number) => boolean;

function matcherOf([minute = '', hour = '', day = '', month = '', dayOfWeek = '']: readonly string[]): Matcher {
  const marked = (field: string, range: readonly [number, number], names?: ReadonlyMap<string, number>) =>
    Array.from({ length: range[1] + 1 }, (_, value) => has(field, value, range, names));
  const [minutes, hours, days] = [marked(minute, [0, 59]), marked(hour, [0, 23]), marked(day, [1, 31])];
  const months = marked(month, [1, 12], fieldKinds.month.names);
  const weekdays = marked(dayOfWeek, [0, 7], fieldKinds.dayOfWeek.names);
  const needsBothDays = day.startsWith('*') || dayOfWeek.startsWith('*');
  return (local) => {
    const [atMinute, atHour, atDay, atMonth, today] = valuesAt(local);
    if (!minutes[atMinute] || !hours[atHour] || !months[atMonth]) return false;
    const isDay = days[atDay] === true;
    const isWeekday = weekdays[today] === true || (today === 0 && weekdays[7] === true);
    return needsBothDays ? isDay && isWeekday : isDay || isWeekday;
  };
}

function has(
  field: string,
  value: number,
  [least, most]: readonly [number, number],
  names: ReadonlyMap<string, number> = new Map(),
): boolean {
  return field.split(',').some((item) => {
    const [range = '', step = '1'] = item.split('/');
    const [from = least, to = item.includes('/') ? most : from] =
      range === '*' ? [least, most] : range.split('-').map((text) => names.get(text.toLowerCase()) ?? Number(text));
    return value >= from && value <= to && (value - from) % Number(step) === 0;
  });
}

/** Like `matcherOf`, for BusyBox's crond. It marks the values of each field in a table, and then looks them up. */
function matcherOfBusybox(fields: readonly string[]): Matcher {
  const [minutes, hours, days, months, weekdays] = [
    tableOf(fields[0], 60),
    tableOf(fields[1], 24),
    tableOf(fields[2], 32),
    tableOf(fields[3], 12, fieldKinds.month.names, 1),
    tableOf(fields[4], 7, fieldKinds.dayOfWeek.names),
  ];
  const [hasDays, hasWeekdays] = [days.includes(false), weekdays.includes(false)];
  return (local) => {
    const [atMinute, atHour, atDay, atMonth, today] = valuesAt(local);
    const isDay = (days[atDay] === true && (hasDays || !hasWeekdays)) || (weekdays[today] === true && hasWeekdays);
    return minutes[atMinute] === true && hours[atHour] === true && months[atMonth - 1] === true && isDay;
  };
}

/** As in BusyBox, the search for the end of a range continues at the start of the table, and has a limit. */
function tableOf(field = '', size: number, names: ReadonlyMap<string, number> = new Map(), first = 0): boolean[] {
  const table = new Array<boolean>(size).fill(false);
  for (const item of field.split(',')) {
    const [range = '', step = '1'] = item.split('/');
    const written = range.split('-').map((text) => (names.get(text.toLowerCase()) ?? Number(text)) - first);
    const [from = 0, to = from] = range === '*' ? [0, size - 1] : written;
    let at = from % size;
    for (let count = 0; count < 1024; count += 1) {
      if (count % Number(step) === 0) table[at] = true;
      if (at === to) break;
      at = (at + 1) % size;
    }
    if (to >= size) break;
  }
  return table;
}
