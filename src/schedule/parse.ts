import { keepRecent, oncePerObject } from '../common/caches.ts';
import type { Instant } from '../common/units.ts';
import { parseRfc3339 } from '../encoding/calendar.ts';
import { parseGoDuration, quoteAsGo, splitAtBlanks, trimBlanks } from '../encoding/go-text.ts';
import { intervalAfterEndSeconds } from './after-end.ts';
import { plusWeekdays, withoutPlus } from './both-days.ts';
import { readWorkingDay } from './working-days.ts';

/** Describes one of the six fields of a schedule: its range and the names for its values. */
export interface FieldKind {
  readonly least: number;
  readonly most: number;
  /** Largest value that `H` can produce. For days of the month it is 28, so that the day exists in every month. */
  readonly hashMost: number;
  readonly names: ReadonlyMap<string, number>;
}

const names = (text: string, first: number): ReadonlyMap<string, number> =>
  new Map(text.split(' ').map((name, index) => [name, first + index]));
const none: ReadonlyMap<string, number> = new Map();

export const fieldKinds = {
  second: { least: 0, most: 59, hashMost: 59, names: none },
  minute: { least: 0, most: 59, hashMost: 59, names: none },
  hour: { least: 0, most: 23, hashMost: 23, names: none },
  dayOfMonth: { least: 1, most: 31, hashMost: 28, names: none },
  month: { least: 1, most: 12, hashMost: 12, names: names('jan feb mar apr may jun jul aug sep oct nov dec', 1) },
  dayOfWeek: { least: 0, most: 6, hashMost: 6, names: names('sun mon tue wed thu fri sat', 0) },
} as const satisfies Record<string, FieldKind>;

type FieldName = keyof typeof fieldKinds;

/** The values of a field in ascending order. `star`: whether the field contains a `*` or `?` without a step. */
export interface FieldValues {
  readonly values: readonly number[];
  readonly star: boolean;
}

/** `error` is Dkron's error message. */
type ParsedField = { readonly ok: true; readonly field: FieldValues } | { readonly ok: false; readonly error: string };

/**
 * Parses a field with Dkron's grammar: a comma-separated list of `*`, `?`, `N` or `N-M`, each optionally followed by
 * `/step`.
 */
export function parseField(text: string, kind: FieldKind): ParsedField {
  if (text.length > SHARED_FIELD_CHARACTERS) return readField(text, kind);
  const known = knownFieldsOf(kind);
  let parsed = known.get(text);
  if (parsed === undefined) {
    parsed = readField(text, kind);
    keepRecent(known, text, parsed, KNOWN_FIELDS_PER_KIND);
  }
  return parsed;
}

/** Even schedules that all differ consist of the same few short fields, such as `0` or `MON-FRI`. */
const knownFieldsOf = oncePerObject((_: FieldKind) => new Map<string, ParsedField>());
const SHARED_FIELD_CHARACTERS = 12;
const KNOWN_FIELDS_PER_KIND = 128;

function readField(text: string, kind: FieldKind): ParsedField {
  const admitted = new Uint8Array(kind.most + 1);
  let star = false;
  for (const item of text.split(',')) {
    // Empty items are ignored, as in Dkron. A field that only consists of commas is valid but never matches.
    if (item === '') continue;
    const parsed = parseItem(item, kind);
    if (typeof parsed === 'string') return { ok: false, error: parsed };
    star ||= parsed.star;
    if (parsed.step === 1) admitted.fill(1, parsed.from, parsed.to + 1);
    else for (let value = parsed.from; value <= parsed.to; value += parsed.step) admitted[value] = 1;
  }
  const values = [...admitted.keys()].filter((value) => admitted[value] === 1);
  return { ok: true, field: { values, star } };
}

interface Item {
  readonly from: number;
  readonly to: number;
  readonly step: number;
  readonly star: boolean;
}

/**
 * Parses one item of a field. Returns Dkron's error message if it is invalid. The checks are in the same order as in
 * Dkron, because only the first error is reported.
 */
function parseItem(item: string, kind: FieldKind): Item | string {
  const [range = '', stepText, ...moreSteps] = item.split('/');
  const bounds = parseBounds(item, range, kind);
  if (typeof bounds === 'string') return bounds;
  let { from, to } = bounds;
  let step = 1n;
  if (moreSteps.length > 0) return `too many slashes: ${item}`;
  if (stepText !== undefined) {
    const parsed = parseInteger(stepText);
    if (typeof parsed === 'string') return parsed;
    step = parsed;
    // `N/step` applies from N to the end of the range.
    if (!range.includes('-')) to = BigInt(kind.most);
  }
  if (from < kind.least) return `beginning of range (${from}) below minimum (${kind.least}): ${item}`;
  if (to > kind.most) return `end of range (${to}) above maximum (${kind.most}): ${item}`;
  if (from > to) return `beginning of range (${from}) beyond end of range (${to}): ${item}`;
  if (step === 0n) return `step of range should be a positive number: ${item}`;
  return { from: Number(from), to: Number(to), step: Number(step), star: bounds.wild && step === 1n };
}

interface Bounds {
  readonly from: bigint;
  readonly to: bigint;
  readonly wild: boolean;
}

function parseBounds(item: string, range: string, kind: FieldKind): Bounds | string {
  const [low = '', high, ...more] = range.split('-');
  // Dkron ignores everything after the hyphen in `*-5`.
  if (low === '*' || low === '?') return { from: BigInt(kind.least), to: BigInt(kind.most), wild: true };
  const from = parseValue(low, kind);
  if (typeof from === 'string') return from;
  if (high === undefined) return { from, to: from, wild: false };
  if (more.length > 0) return `too many hyphens: ${item}`;
  const to = parseValue(high, kind);
  return typeof to === 'string' ? to : { from, to, wild: false };
}

function parseValue(text: string, kind: FieldKind): bigint | string {
  const named = kind.names.get(text.toLowerCase());
  return named === undefined ? parseInteger(text) : BigInt(named);
}

const LARGEST_INTEGER = (1n << 63n) - 1n;

/** Parses an integer like Go's `strconv.Atoi`. Returns an error message if it is invalid or negative. */
function parseInteger(text: string): bigint | string {
  if (!/^[+-]?[0-9]+$/.test(text)) return notAnInteger(text, 'invalid syntax');
  const digits = text.replace(/^[+-]?0*/, '');
  const size = digits.length > 19 ? 2n * LARGEST_INTEGER : BigInt(`0${digits}`);
  const value = text.startsWith('-') ? -size : size;
  if (value > LARGEST_INTEGER || value < -LARGEST_INTEGER - 1n) return notAnInteger(text, 'value out of range');
  return value < 0n ? `negative number (${value}) not allowed: ${text}` : value;
}

const notAnInteger = (text: string, reason: string): string =>
  `failed to parse int from ${text}: strconv.Atoi: parsing ${quoteAsGo(text)}: ${reason}`;

export type Translated =
  /** `hasAddedPlus`: whether the weekdays have got a plus, because cron requires both day fields to match. */
  | { readonly ok: true; readonly schedule: string; readonly hasAddedPlus?: true }
  /** Explains why the crontab entry can't be converted. */
  | { readonly ok: false; readonly reason: string };

export const rebootReason =
  "Carillon can't run jobs when a machine starts: use a systemd service (Type=oneshot) instead";

const same = new Set(['@yearly', '@annually', '@monthly', '@weekly', '@daily', '@midnight', '@hourly']);
const kinds = [
  fieldKinds.minute,
  fieldKinds.hour,
  fieldKinds.dayOfMonth,
  fieldKinds.month,
  fieldKinds.dayOfWeek,
] as const;
const sunday = 7;

export const bothDaysReason =
  'cron runs this only if the day of the month and the weekday both match, which Carillon writes with a plus before the name of the weekday';

/**
 * Converts a schedule from a crontab, with five fields or a name such as `@daily`, to six fields that are due at the
 * same times in Carillon.
 */
export function sixFields(written: readonly string[]): Translated {
  const [first = ''] = written;
  if (first === '@reboot') {
    return { ok: false, reason: rebootReason };
  }
  if (first.startsWith('@')) {
    return same.has(first) ? { ok: true, schedule: first } : { ok: false, reason: `cron does not support ${first}` };
  }
  const plusless = withoutPlus(written[4] ?? '');
  const fields = written.map((text, at) =>
    fieldOf((at === 4 ? plusless : null) ?? text, kinds[at] ?? fieldKinds.minute),
  );
  const never = fields.indexOf('');
  if (never < 0) return joinDays(written, fields, plusless);
  const isWeekday = kinds[never] === fieldKinds.dayOfWeek;
  const advice = isWeekday ? '. In a crontab, sun is 0: for a range up to Sunday, write 7, as in fri-7' : '';
  const reason = `cron never runs this, because the range ${written[never]} ends before it starts${advice}`;
  return { ok: false, reason };
}

/** Joins the converted fields. `plusless`: the weekdays without their plus, if they were written with one. */
function joinDays(written: readonly string[], fields: readonly string[], plusless: string | null): Translated {
  const scheduleWith = (weekdays: readonly string[]): string => ['0', ...fields.slice(0, 4), ...weekdays].join(' ');
  if (plusless === fields[4]) return { ok: true, schedule: scheduleWith(written.slice(4)) };
  // If a day field starts with a star, as in `*/2`, cron requires both day fields to match. Without a plus, Carillon only
  // requires this if the field is a plain `*`.
  const days = [2, 4];
  const needsPlus = days.some((at) => written[at]?.startsWith('*')) && !days.some((at) => fields[at] === '*');
  if (plusless === null && !needsPlus) return { ok: true, schedule: scheduleWith(fields.slice(4)) };
  const weekdays = parseField(fields[4] ?? '', fieldKinds.dayOfWeek);
  if (!weekdays.ok) return { ok: false, reason: `${bothDaysReason}: replace ${written[4]} with days such as +MON-FRI` };
  const schedule = scheduleWith([plusWeekdays(weekdays.field.values)]);
  return { ok: true, schedule, ...(plusless === null && { hasAddedPlus: true }) };
}

/** Converts one field. Returns an empty string if it never matches. */
function fieldOf(text: string, kind: FieldKind): string {
  const items = text.split(',');
  // All values match. The result is only `*` if the field in the crontab starts with a star, because a star determines
  // how the two day fields are combined.
  if (items.some((item) => /^\*(?:\/1)?$/.test(item))) return text.startsWith('*') ? '*' : `${kind.least}-${kind.most}`;
  return items
    .map((item) => itemOf(item, kind))
    .filter((item) => item !== '')
    .join(',');
}

function itemOf(item: string, kind: FieldKind): string {
  // Converts a random value such as `0~59`. Carillon derives the value from the job's name instead.
  const random = /^(\d*)~(\d*)$/.exec(item);
  if (random !== null) return `H(${random[1] || kind.least}-${random[2] || kind.hashMost})`;
  const [range = '', step] = item.split('/');
  const [from = Number.NaN, to = from] = range
    .split('-')
    .map((text) => kind.names.get(text.toLowerCase()) ?? Number(text));
  if (from > to) return '';
  if (kind !== fieldKinds.dayOfWeek || to !== sunday) return item;
  // In a crontab, Sunday can also be 7. Here it is always 0.
  const days: number[] = [];
  for (let day = from; day <= to; day += Number(step ?? '1') || sunday) days.push(day % sunday);
  return days.join(',');
}

/** Returns the sum of the code points in a job's name, from which Dkron derives the values for `~`. */
function codePointSum(name: string): number {
  let sum = 0;
  for (const character of name) sum += character.codePointAt(0) ?? 0;
  return sum;
}

/**
 * Returns the number that replaces a `~`. Its range depends on `position`, the index of the space-separated part that
 * contains the `~`. After the sixth part, the range is the same as for seconds.
 */
function tildeValue(sum: number, position: number): number {
  switch (position) {
    case 2:
      return sum % 24;
    case 3:
      return (sum % 28) + 1;
    case 4:
      return (sum % 12) + 1;
    case 5:
      return sum % 7;
    default:
      return sum % 60;
  }
}

/**
 * Replaces each `~` with a number derived from the job's name. As in Dkron, a double space counts as an additional
 * part, so other numbers are used after it. Nothing is replaced if any part starts with `@`.
 */
export function replaceTildes(spec: string, jobName: string): string {
  if (!spec.includes('~')) return spec;
  const parts = spec.split(' ');
  if (parts.some((part) => part.startsWith('@'))) return spec;
  const sum = codePointSum(jobName);
  let position = 0;
  const replaced = parts.map((part) => {
    if (part.startsWith('TZ=') || part.startsWith('CRON_TZ=')) return part;
    const value = tildeValue(sum, position).toString();
    position += 1;
    return part.replaceAll('~', value);
  });
  return replaced.join(' ');
}

/** Hashes name and field with FNV-1a, followed by the final mixing step of MurmurHash3. */
function mixedHash(name: string, stream: string): number {
  let hash = 0x811c9dc5;
  for (const character of `${name}\0${stream}`) {
    hash = Math.imul(hash ^ (character.codePointAt(0) ?? 0), 0x01000193);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

export const hashItem = /^H(?:\(([0-9]{1,2})-([0-9]{1,2})\))?(?:\/([0-9]{1,3}))?$/;

/**
 * Replaces `H`, `H(a-b)`, `H/n` and `H(a-b)/n` with values derived from the job's name. In contrast to `~`, each field
 * gets a different value. With a step `n`, the name determines which of the first `n` values the field starts with.
 * Returns null if there is no such item, or if a range or step is invalid.
 */
export function replaceHashItems(text: string, fieldName: FieldName, jobName: string): string | null {
  const items = text.split(',');
  if (!items.some((item) => item.startsWith('H'))) return null;
  const replaced: string[] = [];
  for (const item of items) {
    const plain = item.startsWith('H') ? plainItem(item, fieldKinds[fieldName], mixedHash(jobName, fieldName)) : item;
    if (plain === null) return null;
    replaced.push(plain);
  }
  return replaced.join(',');
}

function plainItem(item: string, kind: FieldKind, hash: number): string | null {
  const found = hashItem.exec(item);
  if (found === null) return null;
  const [, lowText, highText, stepText] = found;
  const low = lowText === undefined ? kind.least : Number(lowText);
  const high = highText === undefined ? kind.hashMost : Number(highText);
  if (low < kind.least || high > kind.most || low > high) return null;
  const count = high - low + 1;
  if (stepText === undefined) return (low + (hash % count)).toString();
  const step = Number(stepText);
  return step === 0 ? null : `${low + (hash % Math.min(step, count))}-${high}/${step}`;
}

/** Days that depend on the month, from the extensions `L`, `W`, `B` and `#`. Weekdays start with 0 for Sunday. */
export interface MonthRelativeDays {
  readonly days: readonly number[];
  readonly weekdays: readonly number[];
  /** Whether the last day of the month matches. */
  readonly lastDay: boolean;
  /** Weekdays that match on their last occurrence in the month. */
  readonly lastWeekdays: readonly number[];
  /** Weekdays that match on their n-th occurrence in the month (1 to 5). */
  readonly nthWeekdays: readonly { readonly weekday: number; readonly nth: number }[];
  /**
   * Days of the month for which the closest weekday (Monday to Friday) in the same month matches. 0 stands for the last
   * day.
   */
  readonly nearestWorkdays: readonly number[];
  /** For each number n in this list, the day that is n days before the last day of the month matches. */
  readonly daysBeforeLast: readonly number[];
  /** The numbers of the working days that match, or `LAST_WORKING_DAY`. */
  readonly workingDays: readonly number[];
}

export const noRelativeDays: MonthRelativeDays = {
  days: [],
  weekdays: [],
  lastDay: false,
  lastWeekdays: [],
  nthWeekdays: [],
  nearestWorkdays: [],
  daysBeforeLast: [],
  workingDays: [],
};

/**
 * Parses day fields that are not valid in Dkron. The caller provides the implementation, because this folder must not
 * import packages.
 */
export interface DayExtensions {
  /** Parses a day field in the extended grammar. Returns null if it isn't valid there either. */
  parseDays(field: 'dayOfMonth' | 'dayOfWeek', text: string): MonthRelativeDays | null;
}

export interface CronFields {
  readonly second: FieldValues;
  readonly minute: FieldValues;
  readonly hour: FieldValues;
  readonly dayOfMonth: FieldValues;
  readonly month: FieldValues;
  readonly dayOfWeek: FieldValues;
  readonly monthRelative: readonly MonthRelativeDays[];
  /** Whether a day has to match both day fields. Otherwise, one of them is enough. */
  readonly needsBothDays: boolean;
  /**
   * Whether neither the minute field nor the hour field starts with a star. Cron only compensates for daylight saving
   * time in such schedules.
   */
  readonly isFixedTime: boolean;
}

/** A parsed schedule. `zoneName` is the time zone in its `TZ=` prefix, or null if it has none. */
export type ParsedSpec =
  | { readonly type: 'manually' }
  /** `graceMs`: for `@after`, how long after `at` a new job still runs. */
  | { readonly type: 'at'; readonly at: Instant; readonly graceMs?: number }
  | { readonly type: 'every'; readonly periodSeconds: number; readonly zoneName: string | null }
  | { readonly type: 'afterEnd'; readonly periodSeconds: number }
  /** Due whenever one of the `fields` matches. */
  | {
      readonly type: 'cron';
      readonly fields: readonly CronFields[];
      readonly zoneName: string | null;
      /** Upgrading from 0.13: whether the schedule starts with `@`, but contains times of day. */
      readonly isByClock: boolean;
    };

type SpecResult<Value> = { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly error: string };

interface ParseOptions {
  /** The job's name, from which the values for `H` are derived. */
  readonly jobName: string;
  readonly extensions: DayExtensions;
  /** Checks a time zone. Returns null if it exists. Dkron checks the time zone first, so its error takes precedence. */
  readonly zoneError: (zoneName: string) => string | null;
}

const fail = (error: string): { readonly ok: false; readonly error: string } => ({ ok: false, error });
const done = <Value>(value: Value): SpecResult<Value> => ({ ok: true, value });

/** Parses a schedule after all `~` have been replaced. Grammar and error messages are the same as in Dkron. */
export function parseSpec(spec: string, options: ParseOptions): SpecResult<ParsedSpec> {
  // `@manually`, `@minutely`, `@at` and `@after` can't have a time zone prefix.
  if (spec === '@manually') return done({ type: 'manually' });
  if (spec === '@minutely') return parseCron('0 * * * * *', null, options);
  if (spec.startsWith('@at ')) return parseAt(spec);
  if (spec.startsWith('@after ')) return parseAfter(spec);
  const periodSeconds = intervalAfterEndSeconds(spec);
  if (periodSeconds !== null) return done({ type: 'afterEnd', periodSeconds });
  if (spec === '') return fail('empty spec string');
  if (!spec.startsWith('TZ=') && !spec.startsWith('CRON_TZ=')) return parseUnzoned(spec, null, options);
  const blankAt = spec.indexOf(' ');
  // There is no schedule after the time zone. Dkron crashes in this case.
  if (blankAt === -1) return fail(`expected a blank and a schedule after the time zone: ${spec}`);
  const zoneName = spec.slice(spec.indexOf('=') + 1, blankAt);
  const error = options.zoneError(zoneName);
  if (error !== null) return fail(`provided bad location ${zoneName}: ${error}`);
  return parseUnzoned(trimBlanks(spec.slice(blankAt)), zoneName, options);
}

function parseAt(spec: string): SpecResult<ParsedSpec> {
  const parsed = parseRfc3339(spec.slice('@at '.length));
  return parsed.ok ? done({ type: 'at', at: parsed.instant }) : fail(`failed to parse date ${spec}: ${parsed.error}`);
}

const isoDuration = /^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/;
/** As in Dkron, a year has 365 days, and a month 30. */
const isoUnitSeconds = [365 * 86_400, 30 * 86_400, 86_400, 3_600, 60, 1];

function parseAfter(spec: string): SpecResult<ParsedSpec> {
  const [date = '', grace, ...others] = splitAtBlanks(spec.slice('@after '.length));
  if (grace === undefined || others.length > 0)
    return fail(`@after requires format: @after <RFC3339 datetime> <ISO8601 duration>, got: ${spec}`);
  const parsed = parseRfc3339(date);
  if (!parsed.ok) return fail(`failed to parse date in @after: ${date}: ${parsed.error}`);
  if (!grace.startsWith('<')) return fail(`grace period must start with '<', got: ${grace}`);
  const duration = grace.slice(1);
  const amounts = isoDuration.exec(duration)?.slice(1) ?? [];
  const seconds = amounts.reduce((sum, amount = '0', at) => sum + Number(amount) * (isoUnitSeconds[at] ?? 0), 0);
  if (seconds === 0)
    return fail(`failed to parse grace period in @after: ${duration}: expected an ISO 8601 duration such as PT2H`);
  return done({ type: 'at', at: parsed.instant, graceMs: seconds * 1_000 });
}

/** Descriptors, with the cron expression that has the same meaning. */
export const descriptors: ReadonlyMap<string, string> = new Map([
  ['@yearly', '0 0 0 1 1 *'],
  ['@annually', '0 0 0 1 1 *'],
  ['@monthly', '0 0 0 1 * *'],
  ['@weekly', '0 0 0 * * 0'],
  ['@daily', '0 0 0 * * *'],
  ['@midnight', '0 0 0 * * *'],
  ['@hourly', '0 0 * * * *'],
]);

function parseUnzoned(spec: string, zoneName: string | null, options: ParseOptions): SpecResult<ParsedSpec> {
  if (!spec.startsWith('@')) return parseCron(spec, zoneName, options);
  const fields = descriptors.get(spec);
  if (fields !== undefined) return parseCron(fields, zoneName, options);
  if (!spec.startsWith('@every ')) return fail(`unrecognized descriptor: ${spec}`);
  const written = spec.slice('@every '.length);
  if (written.includes(' from ')) return parseClockInterval(written, zoneName);
  const duration = parseGoDuration(written);
  if (!duration.ok) return fail(`failed to parse duration ${spec}: ${duration.error}`);
  const seconds = Number(duration.nanoseconds / 1_000_000_000n);
  return done({ type: 'every', periodSeconds: Math.max(1, seconds), zoneName });
}

const MINUTES_PER_DAY = 1_440;

/**
 * Parses an interval that restarts every day, such as `90m from 06:00` or `90m from 06:00 to 18:00`. The times are
 * local times.
 */
function parseClockInterval(written: string, zoneName: string | null): SpecResult<ParsedSpec> {
  const [, interval = '', from = '', to] = /^(\S+) +from +(\S+)(?: +to +(\S+))?$/.exec(written) ?? [];
  const duration = parseGoDuration(interval);
  const periodMinutes = duration.ok ? Number(duration.nanoseconds) / 60e9 : 0;
  const fromMinute = minuteOfDay(from);
  const toMinute = to === undefined ? fromMinute : minuteOfDay(to);
  if (
    fromMinute === null ||
    toMinute === null ||
    !Number.isInteger(periodMinutes) ||
    periodMinutes < 1 ||
    periodMinutes > MINUTES_PER_DAY
  )
    return fail(
      `expected an interval such as "@every 90m from 06:00" or "@every 90m from 06:00 to 18:00", in whole minutes up to 24h: @every ${written}`,
    );
  // Without an end, the interval continues until it restarts on the next day.
  const lastMinutes =
    to === undefined ? MINUTES_PER_DAY - 1 : (toMinute - fromMinute + MINUTES_PER_DAY) % MINUTES_PER_DAY;
  const hoursByMinute = new Map<number, number[]>();
  for (let passed = 0; passed <= lastMinutes; passed += periodMinutes) {
    const minute = (fromMinute + passed) % MINUTES_PER_DAY;
    hoursByMinute.set(minute % 60, [...(hoursByMinute.get(minute % 60) ?? []), Math.floor(minute / 60)]);
  }
  const minutesByHours = new Map<string, { readonly hours: readonly number[]; readonly minutes: number[] }>();
  for (const [minute, hours] of hoursByMinute) {
    const alike = minutesByHours.get(hours.join()) ?? { hours, minutes: [] };
    minutesByHours.set(hours.join(), { hours, minutes: [...alike.minutes, minute] });
  }
  const fields = [...minutesByHours.values()].map(({ hours, minutes }) => dailyAt(hours, minutes));
  return done({ type: 'cron', fields, zoneName, isByClock: true });
}

/** Parses a time such as 06:00. Null if it is invalid. */
function minuteOfDay(text: string): number | null {
  const [, hour, minute] = /^([01]?\d|2[0-3]):([0-5]\d)$/.exec(text) ?? [];
  return hour === undefined || minute === undefined ? null : Number(hour) * 60 + Number(minute);
}

function dailyAt(hours: readonly number[], minutes: readonly number[]): CronFields {
  const every = (kind: FieldKind): FieldValues => {
    const values = Array.from({ length: kind.most - kind.least + 1 }, (_, index) => kind.least + index);
    return { values, star: true };
  };
  return {
    second: { values: [0], star: false },
    minute: { values: [...minutes].sort((a, b) => a - b), star: false },
    hour: { values: [...hours].sort((a, b) => a - b), star: false },
    dayOfMonth: every(fieldKinds.dayOfMonth),
    month: every(fieldKinds.month),
    dayOfWeek: every(fieldKinds.dayOfWeek),
    monthRelative: [],
    needsBothDays: true,
    isFixedTime: true,
  };
}

const fieldOrder = [
  'second',
  'minute',
  'hour',
  'dayOfMonth',
  'month',
  'dayOfWeek',
] as const satisfies readonly FieldName[];

function parseCron(spec: string, zoneName: string | null, options: ParseOptions): SpecResult<ParsedSpec> {
  const texts = splitAtBlanks(spec);
  if (texts.length !== fieldOrder.length) {
    return fail(`expected exactly 6 fields, found ${texts.length}: [${texts.join(' ')}]`);
  }
  const plain: Partial<Record<FieldName, FieldValues>> = {};
  const monthRelative: MonthRelativeDays[] = [];
  const plusless = withoutPlus(texts[5] ?? '');
  for (const [index, name] of fieldOrder.entries()) {
    const parsed = parseCronField((name === 'dayOfWeek' ? plusless : null) ?? texts[index] ?? '', name, options);
    if (!parsed.ok) return parsed;
    plain[name] = parsed.value.values;
    monthRelative.push(...parsed.value.relative);
  }
  const { second, minute, hour, dayOfMonth, month, dayOfWeek } = plain;
  if (!second || !minute || !hour || !dayOfMonth || !month || !dayOfWeek) return fail('empty spec string');
  const isFixedTime = !texts[1]?.startsWith('*') && !texts[2]?.startsWith('*');
  const needsBothDays = dayOfMonth.star || dayOfWeek.star || plusless !== null;
  return done({
    type: 'cron',
    fields: [{ second, minute, hour, dayOfMonth, month, dayOfWeek, monthRelative, needsBothDays, isFixedTime }],
    zoneName,
    isByClock: false,
  });
}

interface CronField {
  readonly values: FieldValues;
  readonly relative: readonly MonthRelativeDays[];
}

/** Extensions are only tried if Dkron's grammar rejects the field. */
function parseCronField(text: string, name: FieldName, options: ParseOptions): SpecResult<CronField> {
  const plain = parseField(text, fieldKinds[name]);
  if (plain.ok) return done({ values: plain.field, relative: [] });
  const unhashed = replaceHashItems(text, name, options.jobName) ?? text;
  const hashed = parseField(unhashed, fieldKinds[name]);
  if (hashed.ok) return done({ values: hashed.field, relative: [] });
  if (name === 'dayOfMonth') {
    const counted = countedDays(unhashed);
    if (counted !== null) {
      const rest = parseCronField(counted.others, name, options);
      return rest.ok ? done({ ...rest.value, relative: [...rest.value.relative, counted.relative] }) : rest;
    }
  }
  // Fields with an invalid `H` are not passed to cron-parser, because it would choose a different random value each
  // time.
  if ((name === 'dayOfMonth' || name === 'dayOfWeek') && /[L#]/.test(unhashed) && !/(?:^|,)H/i.test(unhashed)) {
    const relative = options.extensions.parseDays(name, unhashed);
    if (relative !== null) return done({ values: { values: [], star: false }, relative: [relative] });
  }
  return fail(plain.error);
}

/** Separates items such as `15W`, `LW`, `3B` and `L-2` from the other items of a field. Null if there are none. */
function countedDays(text: string): { readonly relative: MonthRelativeDays; readonly others: string } | null {
  const nearestWorkdays: number[] = [];
  const daysBeforeLast: number[] = [];
  const workingDays: number[] = [];
  const others = text.split(',').filter((item) => {
    const workingDay = readWorkingDay(item);
    if (workingDay !== null) workingDays.push(workingDay);
    const [, day, before] = /^(?:([1-9]|[12]\d|3[01]|L)W|L-([1-9]|[12]\d|30))$/.exec(item) ?? [];
    if (day !== undefined) nearestWorkdays.push(day === 'L' ? 0 : Number(day));
    if (before !== undefined) daysBeforeLast.push(Number(before));
    return day === undefined && before === undefined && workingDay === null;
  });
  if (nearestWorkdays.length + daysBeforeLast.length + workingDays.length === 0) return null;
  return { relative: { ...noRelativeDays, nearestWorkdays, daysBeforeLast, workingDays }, others: others.join(',') };
}
