import type { StringMap } from '../../common/string-map.ts';

/* The syntax of the values in a job's `tags`. No other file reads or writes it. */

/** The number of nodes if the tags of a job don't limit it. */
export const UNLIMITED = Number.MAX_SAFE_INTEGER;

/** What one tag of a job requires of a node. */
export interface TagCondition {
  readonly key: string;
  /** The value as it is written, without the number of nodes. */
  readonly text: string;
  readonly count: number;
}

/** Reads `value:count` with Dkron's rules. A count is only recognised if there is exactly one colon. */
export function readCondition(key: string, written: string): TagCondition {
  const parts = written.split(':');
  return { key, text: parts[0] ?? '', count: parts.length === 2 ? readCount(parts[1] ?? '') : UNLIMITED };
}

/** Parses an integer like Go. An invalid number, or one beyond 64 bits, counts as 0. */
function readCount(text: string): number {
  if (!/^[+-]?\d+$/.test(text)) return 0;
  const count = Number(text);
  return Math.abs(count) < 2 ** 63 ? count : 0;
}

export const withCount = (text: string, count: number): string => `${text}:${count}`;

/** Whether a node meets the condition if its tag has this value, or if it lacks the tag. */
export const holds = ({ text }: TagCondition, value: string | undefined): boolean => value === text;

const asksFor = (written: string, value: string): boolean =>
  written === value || written.replace(/:\d+$/, '') === value;

/** Whether a filter or a pause with the `wanted` tags selects a job with these `tags`. */
export const asksForAll = (tags: StringMap | null, wanted: StringMap): boolean =>
  Object.entries(wanted).every(
    ([key, value]) => tags !== null && Object.hasOwn(tags, key) && asksFor(tags[key] ?? '', value),
  );
