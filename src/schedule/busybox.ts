import { wrappedRange, writeValues } from '../common/wrapped-ranges.ts';
import { type FieldKind, fieldKinds, parseField, sixFields, type Translated } from './parse.ts';

const { minute, hour, dayOfMonth, month, dayOfWeek } = fieldKinds;
const kinds: readonly FieldKind[] = [minute, hour, dayOfMonth, month, dayOfWeek];
/** In BusyBox, the days of the month begin with a day 0. It never matches, but `*` and its steps begin there. */
const busyboxKinds = kinds.map((kind) => (kind === dayOfMonth ? { ...kind, least: 0 } : kind));

/**
 * Converts a schedule from a crontab of BusyBox to six fields that are due at the same times. In contrast to other
 * crons, BusyBox accepts ranges such as `22-5` and `fri-mon`. If both day fields are restricted, one of them has to
 * match, even if a field starts with a star.
 */
export function sixFieldsOfBusybox(written: readonly string[]): Translated {
  if (written.length !== kinds.length || written.some((field) => field.includes('~'))) return sixFields(written);
  const fields = written.map((text, at) => {
    const kind = busyboxKinds[at] ?? minute;
    const values = valuesOf(text, kind);
    return new Set(values).size > kind.most - kind.least ? '*' : fieldOf(text, values, kinds[at] ?? minute);
  });
  const [, , day, , weekday] = fields;
  if (day !== '') return { ok: true, schedule: ['0', ...fields].join(' ') };
  if (weekday === '*') return { ok: false, reason: `cron never runs this, because no day matches ${written[2]}` };
  return { ok: true, schedule: ['0', ...fields.with(2, '*')].join(' ') };
}

/** Whether BusyBox runs this schedule on all weekdays, because it only knows 0 as Sunday, not 7. */
export const hasUnknownSunday = ([, , , , weekday = '']: readonly string[]): boolean =>
  weekday.split(',').some((item) => /(?:^|-)7(?:\/|$)/.test(item));

/** Returns the values of a field in the order of its text. */
function valuesOf(text: string, kind: FieldKind): readonly number[] {
  const values: number[] = [];
  for (const item of text.split(',')) {
    const [range = '', step = '1'] = item.split('/');
    const numbers = range.split('-').map((value) => kind.names.get(value.toLowerCase()) ?? Number(value));
    const [from = 0, to = from] = range === '*' ? [kind.least, kind.most] : numbers;
    // BusyBox searches for the end of such a range until it has marked all weekdays, and then ignores the other items.
    if (to > kind.most) return wrappedRange(kind.least, kind.most, 1, kind);
    values.push(...wrappedRange(from, to, Number(step), kind));
  }
  return values;
}

/** Preserves the text of a field if it has the same meaning in Carillon. */
function fieldOf(text: string, all: readonly number[], kind: FieldKind): string {
  const values = all.filter((value) => value >= kind.least);
  const plain = parseField(text, kind);
  const isSame = plain.ok && plain.field.values.join() === [...new Set(values)].sort((a, b) => a - b).join();
  return isSame ? text : writeValues(values);
}
