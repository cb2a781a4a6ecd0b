import { convertField, type FieldName, withPlus } from './foreign-fields.ts';

const shorthands: ReadonlyMap<string, string> = new Map([
  ['minutely', '0 * * * * *'],
  ['hourly', '0 0 * * * *'],
  ['daily', '0 0 0 * * *'],
  ['weekly', '0 0 0 * * MON'],
  ['monthly', '0 0 0 1 * *'],
  ['quarterly', '0 0 0 1 1,4,7,10 *'],
  ['semiannually', '0 0 0 1 1,7 *'],
  ['yearly', '0 0 0 1 1 *'],
  ['annually', '0 0 0 1 1 *'],
]);

const zone = /\s+(UTC|[A-Z][A-Za-z_]+\/[\w/+-]+)$/;
const weekdayList = /^[a-z]{3,9}(?:(?:\.\.|-|,)[a-z]{3,9})*$/i;
const dateParts = /^(?:(\*|\d{4}[\d.,/]*)-)?([\d*.,/]+)([-~])([\d*.,/]+)$/;
const timeParts = /^([\d*.,/]+):([\d*.,/]+)(?::([\d*.,/]+))?$/;

/** Converts an expression of systemd's `OnCalendar`, such as `Mon..Fri 09:00`. Null if it isn't one. */
export function convertOnCalendar(written: string): string | null {
  const text = written.replace(/^OnCalendar\s*=\s*/, '').trim();
  const [, zoneName] = zone.exec(text) ?? [];
  const bare = zoneName === undefined ? text : text.replace(zone, '');
  const fields = shorthands.get(bare.toLowerCase()) ?? convertParts(bare.split(/\s+/));
  if (fields === null || fields.startsWith('@')) return zoneName === undefined || zoneName === 'UTC' ? fields : null;
  return zoneName === undefined ? fields : `CRON_TZ=${zoneName} ${fields}`;
}

function convertParts(parts: string[]): string | null {
  const weekdays = weekdayList.test(parts[0] ?? '') ? (parts.shift() ?? '') : null;
  const date = dateParts.exec(parts[0] ?? '');
  if (date !== null) parts.shift();
  const time = timeParts.exec(parts[0] ?? '');
  if (time !== null) parts.shift();
  if (parts.length > 0 || (date ?? time ?? weekdays) === null) return null;
  const [, year = '*', month = '*', separator, day = '*'] = date ?? [];
  const [, hour = '0', minute = '0', second = '0'] = time ?? [];
  const isOnce = [year, month, day, hour, minute, second].every((part) => /^\d+$/.test(part));
  if (isOnce && separator === '-' && weekdays === null) {
    const [, ...texts] = [year, month, day, hour, minute, second].map((part) => part.padStart(2, '0'));
    return `@at ${year}-${texts[0]}-${texts[1]}T${texts.slice(2).join(':')}Z`;
  }
  if (year !== '*') return null;
  const dayOfMonth = separator === '~' ? fromEnd(day) : convertPart(day, 'dayOfMonth');
  return joinFields(
    [convertPart(second, 'second'), convertPart(minute, 'minute'), convertPart(hour, 'hour')],
    dayOfMonth,
    convertPart(month, 'month'),
    weekdays === null ? '*' : convertPart(weekdays.toUpperCase(), 'dayOfWeek'),
  );
}

function joinFields(
  time: readonly (string | null)[],
  day: string | null,
  month: string | null,
  weekday: string | null,
): string | null {
  if (day === null || month === null || weekday === null || time.includes(null)) return null;
  const start = time.join(' ');
  if (day === '*' || weekday === '*') return `${start} ${day} ${month} ${weekday}`;
  // In systemd, both must match. If the days are one week, as in `Sat *-*-1..7`, `SAT#1` is easier to read.
  const [, first = 0, last = 0] = /^(\d+)-(\d+)$/.exec(day) ?? [];
  const isWeek = Number(last) - Number(first) === 6 && Number(first) % 7 === 1;
  if (isWeek && /^\w+$/.test(weekday)) return `${start} * ${month} ${weekday}#${Number(last) / 7}`;
  const weekdays = withPlus(weekday);
  return weekdays === null ? null : `${start} ${day} ${month} ${weekdays}`;
}

/** Converts a day that is counted from the end of the month: `~1` is the last day. */
function fromEnd(day: string): string | null {
  if (!/^0?[1-9]$/.test(day)) return null;
  return Number(day) === 1 ? 'L' : `L-${Number(day) - 1}`;
}

/** Removes leading zeros, and writes ranges with a hyphen. */
const convertPart = (text: string, name: FieldName): string | null =>
  convertField(text.replaceAll('..', '-').replace(/\b0+(?=\d)/g, ''), name);
