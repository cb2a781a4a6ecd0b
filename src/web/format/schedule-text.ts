/**
 * A repeating schedule, as shown in the fields of the job form. Values that the selected `kind` doesn't use are kept,
 * in case the user selects the previous kind again.
 */
export interface Repeat {
  readonly kind: RepeatKind;
  /** Days of the week as numbers. 0 is Sunday, as in cron. */
  readonly weekdays: readonly number[];
  readonly dates: readonly DayOfMonth[];
  /** Times of day such as 09:00, as typed by the user. They may be invalid. */
  readonly times: readonly string[];
  /** The minute of an hourly schedule, as typed by the user. It may be invalid. */
  readonly minute: string;
  /** The number of minutes between the runs of the kind `minutely`. Undefined means 1. */
  readonly step?: number;
}

export type RepeatKind = 'daily' | 'weekly' | 'monthly' | 'hourly' | 'minutely';

/** Other steps would leave a shorter gap at the end of each hour. */
export const minuteSteps = [1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30];

export const hasTimes = ({ kind }: Repeat): boolean => kind !== 'hourly' && kind !== 'minutely';

/** A day of the month. `L` is the last one. */
export type DayOfMonth = number | 'L';

export const usualRepeat: Repeat = {
  kind: 'daily',
  weekdays: [1, 2, 3, 4, 5],
  dates: [1],
  times: ['09:00'],
  minute: '0',
};

/**
 * Used in cron expressions in place of a missing or invalid value. The server rejects it, so an incomplete schedule
 * can't be saved.
 */
const missing = '-';
/** The form has fields for up to this number of times of day. Other schedules are edited as cron expressions. */
const mostTimes = 12;

/** Cron expressions for descriptors such as `@daily`. */
const descriptors: Readonly<Record<string, string>> = {
  '@daily': '0 0 0 * * *',
  '@midnight': '0 0 0 * * *',
  '@hourly': '0 0 * * * *',
  '@weekly': '0 0 0 * * 0',
  '@monthly': '0 0 0 1 * *',
};

/**
 * Converts a schedule to the values of the form's fields. Null if the fields can't express the schedule exactly.
 * `clockChange` is empty while the cluster's default isn't known, which may then be `once`.
 */
export function readRepeat(schedule: string, clockChange = 'wall_clock'): Repeat | null {
  const text = descriptors[schedule] ?? schedule;
  const rules = text
    .split(';')
    .filter((part) => part.trim() !== '')
    .map((part) => readRule(part, clockChange !== 'wall_clock'));
  const [first] = rules;
  if (first === undefined || first === null) return null;
  if (rules.length === 1) return first;
  const days = daysOf(first);
  if (!rules.every((rule) => rule !== null && hasTimes(rule) && daysOf(rule) === days)) return null;
  return withTimes(
    first,
    rules.flatMap((rule) => rule?.times ?? []),
  );
}

function withTimes(repeat: Repeat, times: readonly string[]): Repeat | null {
  const sorted = [...new Set(times)].sort();
  return sorted.length > mostTimes ? null : { ...repeat, times: sorted };
}

/**
 * Converts a cron expression. `isFixed` is true for jobs with `clock_change: once`. The form's fields then can't
 * express a minute or hour that begins with `*`, because this has a different meaning from a list of the same times.
 */
function readRule(text: string, isFixed: boolean): Repeat | null {
  const fields = text.trim().split(/\s+/);
  const [second, minute = '', hour = '', date = '', month, weekday = ''] = fields;
  if (fields.length !== 6 || second !== '0' || month !== '*') return null;
  if (hour === '*') {
    if (date !== '*' || weekday !== '*') return null;
    const step = minuteSteps.find((one) => `*/${one}` === (minute === '*' ? '*/1' : minute));
    if (step !== undefined) return { ...usualRepeat, kind: 'minutely', step };
    if (!/^(?:\d{1,2}|-)$/.test(minute)) return null;
    return { ...usualRepeat, kind: 'hourly', minute: minute === missing ? '' : minute };
  }
  const days = readDays(date, weekday);
  if (days === null) return null;
  if (minute === missing || hour === missing) return { ...days, times: [''] };
  if (isFixed && (minute.startsWith('*') || hour.startsWith('*'))) return null;
  const [minutes, hours] = [valuesIn(minute, 0, 59), valuesIn(hour, 0, 23)];
  if (minutes === null || hours === null) return null;
  return withTimes(
    days,
    hours.flatMap((one) => minutes.map((each) => `${twoDigits(one)}:${twoDigits(each)}`)),
  );
}

const twoDigits = (value: number): string => String(value).padStart(2, '0');

function readDays(date: string, weekday: string): Repeat | null {
  if (date === '*' && weekday === '*') return usualRepeat;
  if (date === '*') {
    const weekdays = weekday === missing ? [] : valuesIn(weekday, 0, 6, weekdayNames);
    return weekdays && { ...usualRepeat, kind: 'weekly', weekdays };
  }
  if (weekday !== '*') return null;
  const items = date.split(',');
  const numbers = items.filter((item) => item !== 'L').join(',');
  const dates = numbers === '' || numbers === missing ? [] : valuesIn(numbers, 1, 31);
  return dates && { ...usualRepeat, kind: 'monthly', dates: items.includes('L') ? [...dates, 'L'] : dates };
}

const weekdayNames = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];

/**
 * Returns the values of a cron field in ascending order. Null if it contains anything but numbers, ranges and steps.
 */
function valuesIn(text: string, least: number, most: number, names: readonly string[] = []): readonly number[] | null {
  const numberOf = (word: string): number => {
    const place = names.indexOf(word.toLowerCase());
    return place < 0 ? Number(/^\d+$/.test(word) ? word : Number.NaN) : place;
  };
  const values = new Set<number>();
  for (const item of text.split(',')) {
    const [, low = '', high, step] = /^(\*|\w+)(?:-(\w+))?(?:\/(\d{1,2}))?$/.exec(item) ?? [];
    if (low === '' || (low === '*' && high !== undefined)) return null;
    const first = low === '*' ? least : numberOf(low);
    const last = high !== undefined ? numberOf(high) : low === '*' || step !== undefined ? most : first;
    const by = Number(step ?? 1);
    if (
      !(Number.isInteger(first) && Number.isInteger(last) && first >= least && last <= most && first <= last && by > 0)
    )
      return null;
    for (let value = first; value <= last; value += by) values.add(value);
  }
  return [...values].sort((a, b) => a - b);
}

/** Returns the cron expressions for the fields, separated by semicolons if there are several. */
export function writeRepeat(repeat: Repeat): string {
  const { step = 1 } = repeat;
  if (repeat.kind === 'minutely') return `0 ${step === 1 ? '*' : `*/${step}`} * * * *`;
  if (repeat.kind === 'hourly') return `0 ${isMinute(repeat.minute) ? Number(repeat.minute) : missing} * * * *`;
  const days = daysOf(repeat);
  const hoursByMinute = new Map<number, Set<number>>();
  for (const time of repeat.times) {
    const [, hour, minute] = timePattern.exec(time.trim()) ?? [];
    if (hour === undefined) return `0 ${missing} ${missing} ${days}`;
    hoursByMinute.set(Number(minute), new Set([...(hoursByMinute.get(Number(minute)) ?? []), Number(hour)]));
  }
  const minutesByHours = new Map<string, number[]>();
  for (const [minute, hours] of hoursByMinute) {
    const key = listOf([...hours]);
    minutesByHours.set(key, [...(minutesByHours.get(key) ?? []), minute]);
  }
  return [...minutesByHours].map(([hours, minutes]) => `0 ${listOf(minutes)} ${hours} ${days}`).join('; ');
}

const timePattern = /^([01]?\d|2[0-3]):([0-5]\d)$/;
export const isTime = (text: string): boolean => timePattern.test(text.trim());
export const isMinute = (text: string): boolean => /^[0-5]?\d$/.test(text.trim());

const listOf = (values: readonly number[]): string => [...values].sort((a, b) => a - b).join(',');

/** Returns the cron fields for day, month and weekday. */
function daysOf({ kind, weekdays, dates }: Repeat): string {
  if (kind === 'weekly' && weekdays.length < 7) return `* * ${rangesOf(weekdays) || missing}`;
  if (kind !== 'monthly') return '* * *';
  const numbers = rangesOf(dates.filter((date) => date !== 'L'));
  return `${[numbers, dates.includes('L') ? 'L' : ''].filter(Boolean).join(',') || missing} * *`;
}

/** Returns the values as a list for a cron field. Three or more consecutive values become a range, as in `1-5`. */
function rangesOf(values: readonly number[]): string {
  const ranges: [first: number, last: number][] = [];
  for (const value of [...values].sort((a, b) => a - b)) {
    const latest = ranges.at(-1);
    if (latest?.[1] === value - 1) latest[1] = value;
    else ranges.push([value, value]);
  }
  return ranges
    .map(([first, last]) => (first === last ? `${first}` : `${first}${last === first + 1 ? ',' : '-'}${last}`))
    .join(',');
}

/** The form's fields for a schedule such as `@every 30m`. All values are as typed by the user. */
export interface Interval {
  readonly amount: string;
  readonly unit: IntervalUnit;
  /** The time of day from which the interval is counted each day. Empty to count from when the job was saved. */
  readonly from: string;
  /** The time of day after which there are no more runs. Empty if there is no limit. Has no effect if `from` is empty. */
  readonly to: string;
}

/** The units with their length in seconds. */
export const intervalUnits = { minutes: 60, hours: 3_600, days: 86_400, seconds: 1 } as const;
export type IntervalUnit = keyof typeof intervalUnits;

const everyPattern =
  /^@every (-|(?=\d)(?:(\d{1,6})h)?(?:(\d{1,8})m)?(?:(\d{1,9})s)?)(?: +from +(\S+)(?: +to +(\S+))?)?$/;

/** Converts a schedule such as `@every 30m` to the form's fields. Null if they can't express it exactly. */
export function readInterval(schedule: string): Interval | null {
  const [, length, hours = 0, minutes = 0, seconds = 0, from = '', to = ''] = everyPattern.exec(schedule) ?? [];
  if (length === undefined) return null;
  const total = Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds);
  if (length !== missing && total === 0) return null;
  const unit = (['days', 'hours', 'minutes'] as const).find((one) => total % intervalUnits[one] === 0) ?? 'seconds';
  if (length === missing) return { amount: '', unit: 'minutes', from, to };
  return { amount: String(total / intervalUnits[unit]), unit, from, to };
}

export function writeInterval({ amount, unit, from, to }: Interval): string {
  const number = /^\d{1,6}$/.test(amount.trim()) ? Number(amount) : 0;
  const letters = { seconds: 's', minutes: 'm', hours: 'h', days: 'h' } as const;
  const length = number === 0 ? missing : `${unit === 'days' ? number * 24 : number}${letters[unit]}`;
  const window = from.trim() === '' ? '' : ` from ${from.trim()}${to.trim() === '' ? '' : ` to ${to.trim()}`}`;
  return `@every ${length}${window}`;
}

/** Returns what the user still has to enter for a schedule. Null if it is complete. */
export function scheduleGap(schedule: string): string | null {
  const text = schedule.trim();
  if (text === '') return 'Enter a schedule';
  if (/^@every -/.test(text)) return 'Enter a number greater than 0';
  if (text === '@at') return 'Enter a date and time';
  for (const part of text.split(';')) {
    const [, minute, hour, date, , weekday] = part.trim().split(/\s+/);
    if (minute === missing && hour === '*') return 'Enter a minute from 0 to 59';
    if (minute === missing) return 'Enter a time such as 09:00';
    if (date === missing || weekday === missing) return 'Select at least one day';
  }
  return null;
}

const shortDays = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];

const listWords = (items: readonly string[]): string => new Intl.ListFormat('en-GB').format(items);

/** Describes the schedule, for example "Weekdays at 02:00 and 14:00". */
export function repeatWords({ kind, weekdays, dates, times, minute, step = 1 }: Repeat): string {
  if (kind === 'minutely') return step === 1 ? 'Every minute' : `Every ${step} minutes`;
  if (kind === 'hourly') return Number(minute) === 0 ? 'Hourly' : `Hourly at minute ${minute}`;
  const at = `at ${listWords(times)}`;
  if (kind === 'daily' || (kind === 'weekly' && weekdays.length === 7)) return `Daily ${at}`;
  if (kind === 'weekly' && weekdays.join() === '1,2,3,4,5') return `Weekdays ${at}`;
  if (kind === 'weekly') return `Weekly on ${listWords(weekdays.map((day) => shortDays[day] ?? ''))} ${at}`;
  return `Monthly on ${listWords(dates.map((date) => (date === 'L' ? 'the last day' : `day ${date}`)))} ${at}`;
}
