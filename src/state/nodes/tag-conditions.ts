import type { StringMap } from '../../common/string-map.ts';

/*
 * The syntax of the values in a job's `tags`: `web`, `web or api` and `except r7 or r8`, each with an optional `:count`.
 * No other file reads or writes it.
 */

/** The number of nodes if the tags of a job don't limit it. */
export const UNLIMITED = Number.MAX_SAFE_INTEGER;

/** What one tag of a job requires of a node. */
export interface TagCondition {
  readonly key: string;
  /** The value as it is written, without the number of nodes. */
  readonly text: string;
  /** The alternatives, or the values that are excluded. */
  readonly values: readonly string[];
  readonly isExclusion: boolean;
  readonly count: number;
}

/** Reads `value:count` like Dkron, which knows no words. A count is only recognised if there is exactly one colon. */
export function readLiterally(key: string, written: string): TagCondition {
  const parts = written.split(':');
  const text = parts[0] ?? '';
  const count = parts.length === 2 ? readCount(parts[1] ?? '') : UNLIMITED;
  return { key, text, values: [text], isExclusion: false, count };
}

/** Parses an integer like Go. An invalid number, or one beyond 64 bits, counts as 0. */
function readCount(text: string): number {
  if (!/^[+-]?\d+$/.test(text)) return 0;
  const count = Number(text);
  return Math.abs(count) < 2 ** 63 ? count : 0;
}

export function readCondition(key: string, written: string): TagCondition {
  const literal = readLiterally(key, written);
  const { text } = literal;
  if (!text.includes(' ')) return literal;
  const isExclusion = text.startsWith('except ');
  const values = (isExclusion ? text.slice('except '.length) : text).split(' or ').map((value) => value.trim());
  if (values.includes('') || (values.length === 1 && !isExclusion)) return literal;
  return { ...literal, values: [...new Set(values)], isExclusion };
}

/** Whether the condition uses `or` or `except`. */
export const hasWords = ({ text, values }: TagCondition): boolean => values[0] !== text;

/** Whether each alternative has its own count, as in `web:1 or api:1`. Dkron ignores all that follows the first of two colons. */
export const hasCountInside = (written: string): boolean => /:\d+ or .*:/.test(written);

export const withCount = (text: string, count: number): string => `${text}:${count}`;

export const writeAlternatives = (values: readonly string[]): string => values.join(' or ');

export const writeExclusion = (values: readonly string[]): string => `except ${writeAlternatives(values)}`;

/** Whether a node meets the condition if its tag has this value, or if it lacks the tag. */
export function holds({ text, values, isExclusion }: TagCondition, value: string | undefined): boolean {
  if (value === undefined) return isExclusion;
  // The whole text counts too, because a node can have a tag such as `team=search or ads`.
  return isExclusion ? !values.includes(value) : value === text || values.includes(value);
}

function asksFor(key: string, written: string, value: string): boolean {
  if (written === value || written.replace(/:\d+$/, '') === value) return true;
  const { values, isExclusion } = readCondition(key, written);
  return !isExclusion && values.includes(value);
}

/**
 * Whether a filter or a pause with the `wanted` tags selects a job with these `tags`. One alternative is enough, and an
 * excluded value never is.
 */
export const asksForAll = (tags: StringMap | null, wanted: StringMap): boolean =>
  Object.entries(wanted).every(
    ([key, value]) => tags !== null && Object.hasOwn(tags, key) && asksFor(key, tags[key] ?? '', value),
  );
