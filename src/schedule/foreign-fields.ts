import { wrappedRange, writeValues } from '../common/wrapped-ranges.ts';
import { plusWeekdays, weekdayNames, withoutPlus } from './both-days.ts';
import { type FieldKind, fieldKinds, parseField } from './parse.ts';

export type FieldName = keyof typeof fieldKinds;

/** The number of Sunday: 0 in cron and Carillon, 1 in Quartz and AWS. */
export type SundayNumber = 0 | 1;

const longNames =
  /^(?:(?:sun|mon|tues|wednes|thurs|fri|satur)day|(?:jan|febr)uary|march|april|june|july|august|(?:septem|octo|novem|decem)ber)$/i;

/**
 * Converts a field of another scheduler to a field that is valid in Carillon. Null if its meaning is unclear. It may
 * have ranges that end before they start, such as `22-5`, full names, and 7 or 24 for Sunday and midnight.
 */
export function convertField(text: string, name: FieldName, sunday: SundayNumber = 0): string | null {
  const plusless = name === 'dayOfWeek' ? withoutPlus(text) : null;
  if (plusless !== null) return withPlus(convertField(plusless, name, sunday));
  const items = text.split(',').map((item) => convertItem(item, name, sunday));
  return items.includes(null) ? null : items.join(',');
}

/** Returns weekdays such as `1-5` as `+MON-FRI`, so that the day of the month must match too. Null if that is impossible. */
export function withPlus(weekdays: string | null): string | null {
  if (weekdays === null) return null;
  if (withoutPlus(`+${weekdays}`) !== null) return `+${weekdays}`;
  const parsed = parseField(weekdays, fieldKinds.dayOfWeek);
  return parsed.ok && parsed.field.values.length > 0 ? plusWeekdays(parsed.field.values) : null;
}

function convertItem(item: string, name: FieldName, sunday: SundayNumber): string | null {
  const kind = fieldKinds[name];
  const isNumbered = name === 'dayOfWeek' && sunday === 1 && /\d/.test(item.replace(/[/#].*/, ''));
  if (/^\?(?:\/\d+)?$/.test(item)) return item.replace('?', '*');
  if (!isNumbered && item !== '' && parseField(item, kind).ok) return item;
  if (/^H(?:\(\d+-\d+\))?(?:\/\d+)?$/.test(item)) return item;
  if (name === 'dayOfMonth' && /^(?:L[WB]?|L-\d+|\d+[WB])$/i.test(item)) return item.toUpperCase();
  if (name === 'dayOfWeek' && sunday === 1 && item.toUpperCase() === 'L') return 'SAT';
  const [, day = '', suffix = ''] = (name === 'dayOfWeek' && /^(\w+?)(L|#[1-5])$/i.exec(item)) || [];
  if (suffix !== '') {
    const weekday = readValue(day, name, sunday);
    return weekday === null ? null : `${weekdayNames[weekday % 7]}${suffix.toUpperCase()}`;
  }
  return convertRange(item, name, sunday);
}

function convertRange(item: string, name: FieldName, sunday: SundayNumber): string | null {
  const [, fromText = '', toText, stepText] = /^(\w+)(?:-(\w+))?(?:\/(\d+))?$/.exec(item) ?? [];
  const from = readValue(fromText, name, sunday);
  const to = toText === undefined ? from : readValue(toText, name, sunday);
  const step = Number(stepText ?? '1');
  if (from === null || to === null || step < 1) return null;
  const kind: FieldKind = fieldKinds[name];
  const size = kind.most - kind.least + 1;
  // 0-7 are all weekdays, and 0-24 are all hours.
  if (to - from >= size) return step === 1 ? '*' : `*/${step}`;
  const last = toText === undefined && stepText !== undefined ? kind.most : to;
  const values = wrappedRange(from, last, step, kind);
  if (values.length === size) return '*';
  const isNamed = name === 'dayOfWeek' && (sunday === 1 || /[a-z]/i.test(fromText));
  const written = writeValues(values);
  return isNamed ? written.replace(/\d/g, (day) => weekdayNames[Number(day)] ?? day) : written;
}

/** Returns the value as a number, with 0 for Sunday. Sunday can also be 7, and midnight 24. */
function readValue(text: string, name: FieldName, sunday: SundayNumber): number | null {
  const kind: FieldKind = fieldKinds[name];
  const named = kind.names.get((longNames.test(text) ? text.slice(0, 3) : text).toLowerCase());
  if (named !== undefined) return named;
  if (!/^\d{1,2}$/.test(text)) return null;
  const value = Number(text) - (name === 'dayOfWeek' ? sunday : 0);
  const most = kind.most + (name === 'hour' || (name === 'dayOfWeek' && sunday === 0) ? 1 : 0);
  return value >= kind.least && value <= most ? value : null;
}
