import type { Instant } from '../../../../src/common/units.ts';

/*
 * The functions below sort values in the order in which Dkron's database stores its indexes, because Dkron lists jobs
 * in that order.
 */

export const compareTexts = (a: string, b: string): number => (a === b ? 0 : a < b ? -1 : 1);

/** Dkron's records omit fields with the value 0, so 0 comes before all other numbers, even before negative ones. */
export function compareCounts(a: number, b: number): number {
  if (a === b) return 0;
  if (a === 0 || b === 0) return a === 0 ? -1 : 1;
  return a - b;
}

/**
 * Compares times by their JSON text in Dkron's records, in which fields with the value 0 are omitted. Creating these
 * texts for many jobs would be slow. Numbers with the same number of digits have the same order as their texts, so in
 * most cases the numbers are compared instead.
 */
export function compareTimes(a: Instant | null, b: Instant | null): number {
  // A time that was never set (`{}`) comes after all others.
  if (a === null || b === null) return a === b ? 0 : a === null ? 1 : -1;
  const [[seconds, nanos], [otherSeconds, otherNanos]] = [a, b];
  if (seconds === otherSeconds) return compareLast(nanos, otherNanos);
  if (hasTenDigits(seconds) && hasTenDigits(otherSeconds)) return seconds - otherSeconds;
  if (seconds < 0 !== otherSeconds < 0 && seconds !== 0 && otherSeconds !== 0) return seconds - otherSeconds;
  return compareTexts(timeText(a), timeText(b));
}

/**
 * Compares nanoseconds, which are the last field of the JSON text. They are followed by `}`, which comes after all
 * digits.
 */
function compareLast(a: number, b: number): number {
  if (a === b) return 0;
  if (a === 0 || b === 0) return a === 0 ? 1 : -1;
  return compareTexts(`${a}}`, `${b}}`);
}

/** The JSON text of a time: seconds, then nanoseconds. The Unix epoch (`{}`) comes last, and Go's zero time first. */
function timeText([seconds, nanos]: Instant): string {
  const fields: string[] = [];
  if (seconds !== 0) fields.push(`"seconds":${seconds}`);
  if (nanos !== 0) fields.push(`"nanos":${nanos}`);
  return `{${fields.join(',')}}`;
}

const hasTenDigits = (seconds: number): boolean => seconds >= 1_000_000_000 && seconds <= 9_999_999_999;
