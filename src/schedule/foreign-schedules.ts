import { splitAtBlanks } from '../encoding/go-text.ts';
import { convertField, type FieldName, type SundayNumber } from './foreign-fields.ts';
import { bothDaysReason, rebootReason, sixFields } from './parse.ts';
import { goDurationOf } from './spelled-durations.ts';
import { convertOnCalendar } from './systemd-calendar.ts';

/** How to write a schedule of another scheduler in Carillon. */
export interface Translation {
  /** Null if Carillon has no such schedule. The note then says what to do instead. */
  readonly schedule: string | null;
  /** A sentence about the difference. Empty if there is none. */
  readonly note: string;
  /** Set if the other scheduler has no use for the schedule either, so that its format is not the real problem. */
  readonly cause?: string;
}

const order: readonly FieldName[] = ['second', 'minute', 'hour', 'dayOfMonth', 'month', 'dayOfWeek'];
const yearField = /^(?:\*|\?|\d{4}(?:[-,/]\d{1,4})*)$/;

/**
 * Translates a schedule that Carillon rejects: of crontabs, Kubernetes, GitHub Actions, Quartz, AWS EventBridge and
 * systemd, and intervals such as `every 5 minutes`. Null if its meaning is unclear.
 */
export function translateSchedule(written: string): Translation | null {
  const [, prefix = '', text = ''] = /^((?:CRON_)?TZ=\S+\s+)?(.*)$/s.exec(written.trim()) ?? [];
  const translated = translateUnzoned(text);
  if (translated === null || prefix === '' || translated.schedule === null) return translated;
  const isZoned = translated.schedule.startsWith('CRON_TZ=') || /^@(?:at|minutely)/.test(translated.schedule);
  return isZoned ? translated : { ...translated, schedule: `${prefix.trim()} ${translated.schedule}` };
}

/**
 * Converts the cron expressions with five fields in a schedule to six fields that are due when cron would run them.
 * Expressions for which there are no such fields stay the same, so they are rejected. So do those that would need a plus,
 * because few people know that cron combines their days differently.
 */
export function withSecondsField(schedule: string): string {
  const parts = schedule.split(';').map((part) => {
    const words = splitAtBlanks(part.trim());
    const from = /^(?:CRON_)?TZ=/.test(words[0] ?? '') ? 1 : 0;
    const to = words.includes('every') ? words.indexOf('every') : words.length;
    const fields = words.slice(from, to);
    if (fields.length !== 5 || !/^[\d*H~]/.test(fields[0] ?? '') || fields.includes('?')) return part;
    const translated = sixFields(fields);
    return translated.ok && !translated.hasAddedPlus
      ? [...words.slice(0, from), translated.schedule, ...words.slice(to)].join(' ')
      : part;
  });
  return parts.join(';');
}

/** Returns a stored schedule as the guide writes it: without the field for seconds, if that means the same. */
export function shortSchedule(schedule: string): string {
  const short = schedule.replace(/(^|;)((?:CRON_)?TZ=\S* )?0 /g, '$1$2');
  return withSecondsField(short) === schedule ? short : schedule;
}

function translateUnzoned(text: string): Translation | null {
  const [, kind = '', content = ''] = /^(cron|rate|at)\s*\(\s*(.*?)\s*\)$/i.exec(text) ?? [];
  if (kind !== '') return translateAws(kind.toLowerCase(), content);
  if (text.startsWith('@')) return translateDescriptor(text);
  const fields = splitAtBlanks(text);
  const cron = fields.length > 4 ? translateFields(fields) : null;
  return cron ?? onlySchedule(translateInterval(text) ?? convertOnCalendar(text));
}

const onlySchedule = (schedule: string | null): Translation | null =>
  schedule === null ? null : { schedule, note: '' };

function translateFields(fields: readonly string[]): Translation | null {
  // Quartz and AWS require a `?` in one of the day fields, and count Sunday as 1.
  const sunday = fields.includes('?') ? 1 : 0;
  if (fields.length === 5) return translateCrontab(fields);
  if (fields.length === 7) return yearField.test(fields[6] ?? '') ? withYear(fields, sunday) : null;
  if (fields.length !== 6) return null;
  const isYear = /^\d{4}/.test(fields[5] ?? '') || isAwsSchedule(fields);
  return isYear ? withYear(['0', ...fields], sunday) : onlySchedule(convertFields(fields, sunday));
}

function translateCrontab(fields: readonly string[]): Translation | null {
  const translated = fields.includes('?') ? null : sixFields(fields);
  const schedule = translated?.ok ? translated.schedule : convertFields(['0', ...fields], 0);
  // With a field for seconds, the same fields would be valid, but due on other days.
  if (translated?.ok && translated.hasAddedPlus) return { schedule, cause: bothDaysReason, note: '' };
  if (translated?.ok === false && translated.reason.startsWith(bothDaysReason))
    return { schedule: null, cause: bothDaysReason, note: 'Write days such as +MON-FRI' };
  if (schedule === null) return null;
  const cause = translated?.ok === false ? { cause: translated.reason } : {};
  return { schedule, note: 'The first field is for seconds', ...cause };
}

/** Converts seven fields. The last one is the year, which Carillon doesn't have. */
function withYear(fields: readonly string[], sunday: SundayNumber): Translation | null {
  const schedule = convertFields(fields.slice(0, 6), sunday);
  const year = fields[6] ?? '*';
  const note = /\d/.test(year) ? `For the year ${year}, also set starts_at and expires_at` : '';
  return schedule === null ? null : { schedule, note };
}

function convertFields(fields: readonly string[], sunday: SundayNumber): string | null {
  const converted = fields.map((field, at) => convertField(field, order[at] ?? 'second', sunday));
  return converted.includes(null) ? null : converted.join(' ');
}

/**
 * Whether six fields are a schedule of AWS EventBridge: minute, hour, day of the month, month, day of the week, year.
 * Exactly one of its day fields is `?`. In Carillon's order, these are the fields for the hour and the month, where a
 * `?` makes no sense.
 */
export const isAwsSchedule = (fields: readonly string[]): boolean =>
  fields.length === 6 &&
  fields.filter((field) => field === '?').length === 1 &&
  (fields[2] === '?' || fields[4] === '?') &&
  yearField.test(fields[5] ?? '');

function translateAws(kind: string, content: string): Translation | null {
  if (kind === 'rate') return onlySchedule(everyOf(content));
  if (kind === 'at') {
    const isTime = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d$/.test(content);
    return isTime ? { schedule: `@at ${content}Z`, note: 'The Z stands for UTC' } : null;
  }
  const fields = splitAtBlanks(content);
  return fields.length === 6 ? withYear(['0', ...fields], fields.includes('?') ? 1 : 0) : translateFields(fields);
}

function everyOf(duration: string): string | null {
  const written = goDurationOf(duration);
  return written === null || written === '0s' ? null : `@every ${written}`;
}

const descriptors = /^@(?:yearly|annually|monthly|weekly|daily|midnight|hourly|minutely|manually)$/;

function translateDescriptor(text: string): Translation | null {
  const name = text.toLowerCase();
  if (name === '@reboot') return { schedule: null, note: rebootReason };
  if (name === '@every_minute') return onlySchedule('@minutely');
  if (descriptors.test(name)) return onlySchedule(name);
  const [, duration = ''] = /^@every[\s:=]*(.*)$/i.exec(text) ?? [];
  // Without a unit, seconds are the most common meaning.
  if (duration !== '') return onlySchedule(everyOf(/^\d+$/.test(duration) ? `${duration}s` : duration));
  const [, date, time = '00:00', seconds = ':00', zone = 'Z'] =
    /^@at\s+(\d{4}-\d\d-\d\d)(?:[\sT]+(\d\d:\d\d)(:\d\d)?\s*(Z|[+-]\d\d:\d\d)?)?$/i.exec(text) ?? [];
  return date === undefined ? null : onlySchedule(`@at ${date}T${time}${seconds}${zone.toUpperCase()}`);
}

/** Translates `every 5 minutes`, `every hour`, and `every monday at 09:00`. */
function translateInterval(text: string): string | null {
  const [, rest = ''] = /^every\s+(.+)$/i.exec(text) ?? [];
  if (rest === '') return null;
  const [, days = '', time = ''] = /^(\S+)\s+(?:at\s+)?(\d{1,2}:\d\d)$/i.exec(rest) ?? [];
  if (time === '') return everyOf(/^\d/.test(rest) ? rest : `1 ${rest}`);
  if (/^days?$/i.test(days)) return convertOnCalendar(time);
  return convertOnCalendar(`${/^weekdays?$/i.test(days) ? 'Mon..Fri' : days} ${time}`);
}
