import { quoteAsGo, splitAtBlanks } from '../encoding/go-text.ts';
import { translateSchedule } from './foreign-schedules.ts';

const fieldTitles = ['second', 'minute', 'hour', 'day of the month', 'month', 'day of the week'];
const shownCharacters = 60;
/** Longer texts are not translated. All schedules that people write are shorter. */
const translatedCharacters = 200;

const quoted = (text: string): string =>
  quoteAsGo(text.length > shownCharacters ? `${text.slice(0, shownCharacters)}…` : text);

/**
 * Explains why a schedule is invalid, and suggests a valid one if its meaning is clear. `error` is Dkron's message,
 * which may contain the words of Go's parsers. `offsetOf` returns the job's UTC offset, such as `+02:00`, at a local date and
 * time.
 */
export function explainScheduleError(
  written: string,
  error: string,
  isValid: (schedule: string) => boolean,
  offsetOf: (local: string) => string,
): string {
  const reason = reasonOf(written, error);
  if (written.length > translatedCharacters) return reason;
  // A suffix such as `every 2 weeks from 2027-01-04` stays the same.
  const [, plain = written, weeks = ''] = /^(.*?\S)(\s+every\s+\d+\s+weeks?\s.*)$/.exec(written) ?? [];
  const translated = translateSchedule(plain);
  if (translated === null) return reason;
  const { note } = translated;
  if (translated.schedule === null)
    return translated.cause === undefined ? `${reason}; ${note}` : `${translated.cause}. ${note}`;
  // A time without an offset is meant in the job's time zone.
  const isLocal =
    translated.schedule.startsWith('@at ') && !/^(?:CRON_)?TZ=|(?:Z|UTC|\)|[+-]\d\d:\d\d)$/i.test(plain.trim());
  const zoned = isLocal
    ? translated.schedule.replace(/(\S+)Z$/, (_, local) => local + offsetOf(local))
    : translated.schedule;
  const schedule = `${zoned}${weeks}`;
  if (!isValid(schedule)) return reason;
  return `${translated.cause ?? reason}; did you mean ${quoteAsGo(schedule)}?${note === '' ? '' : ` ${note}`}`;
}

function reasonOf(written: string, error: string): string {
  if (/^(?:cron|rate|at)\s*\(/i.test(written)) return `${quoted(written)} has the format of AWS EventBridge`;
  if (error.startsWith('failed to parse duration')) return `${quoted(written)} needs an interval such as 90s or 1h30m`;
  if (error.startsWith('failed to parse date')) return `${quoted(written)} needs a time such as 2027-01-04T09:00:00Z`;
  const [, part] = /^failed to parse int from (.*): strconv\./s.exec(error) ?? [];
  if (part === undefined) return error;
  const fields = splitAtBlanks(written.replace(/^(?:CRON_)?TZ=\S*\s/, ''));
  const at = fields.findIndex((field) => field.includes(part));
  return `${quoted(fields[at] ?? part)} is not a valid ${fieldTitles[at] ?? 'field'}`;
}
