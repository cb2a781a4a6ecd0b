import { fieldKinds, hashItem } from '../../schedule/parse.ts';
import { duration } from './duration.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** The fields of a cron expression. Months have no fixed length. */
const fields = [
  { ...fieldKinds.second, unitMs: 1_000 },
  { ...fieldKinds.minute, unitMs: minuteMs },
  { ...fieldKinds.hour, unitMs: hourMs },
  { ...fieldKinds.dayOfMonth, unitMs: dayMs },
  undefined,
  { ...fieldKinds.dayOfWeek, unitMs: dayMs },
] as const;

/** Returns the earliest values that an `H` can stand for, and how much later they can be. Other fields stay the same. */
function earliestOf(text: string, position: number): { readonly text: string; readonly delayMs: number } {
  const field = fields[position];
  const found = hashItem.exec(text);
  if (field === undefined || found === null) return { text, delayMs: 0 };
  const [, low = field.least, high = field.hashMost, step] = found;
  const span = Number(high) - Number(low);
  if (step === undefined) return { text: String(low), delayMs: span * field.unitMs };
  const range = span === field.most - field.least ? '*' : `${low}-${high}`;
  return { text: `${range}/${step}`, delayMs: Math.min(span, Number(step) - 1) * field.unitMs };
}

/**
 * Describes a cron expression with `H` by the period in which the job starts, which is also true for each of its nodes.
 * Null if the expression has no `H`, or if `describe` has no words for the rest.
 */
export function spreadWords(spec: string, describe: (plain: string) => string | null): string | null {
  const written = spec.split(/\s+/);
  const parts = (written.length === 5 ? ['0', ...written] : written).map(earliestOf);
  const delayMs = parts.reduce((sum, part) => sum + part.delayMs, 0);
  if (parts.length !== fields.length || delayMs <= 0) return null;
  const words = describe(parts.map(({ text }) => text).join(' '));
  if (words === null) return null;
  const [, days, from] = /^(.+) at (\d\d:\d\d)$/.exec(words) ?? [];
  if (from === undefined || delayMs < minuteMs || delayMs >= dayMs)
    return `${words}, with a fixed delay of up to ${duration(delayMs)}`;
  const to = new Date(Date.parse(`1970-01-01T${from}Z`) + delayMs).toISOString().slice(11, 16);
  return `${days} between ${from} and ${to}`;
}
