import type { StringMap } from '../../common/string-map.ts';
import type { NodeSelector } from './node-selector.ts';
import {
  readCondition,
  type TagCondition,
  UNLIMITED,
  withCount,
  writeAlternatives,
  writeExclusion,
} from './tag-conditions.ts';
import { nodeTag } from './targets.ts';

/* Other programs select nodes with `!db`, `web,api` or `web-*`. Here, these are plain values, so people get a hint. */

const MAX_EXAMPLES = 3;

export const valuesOfTag = (key: string, nodes: readonly StringMap[]): ReadonlySet<string> =>
  new Set(nodes.flatMap((own) => (Object.hasOwn(own, key) ? (own[key] ?? []) : [])));

/** Returns how to write what a value probably means, if no node has it. Null if it looks like a plain value. */
export function suggestSpelling(condition: TagCondition, nodes: readonly StringMap[]): string | null {
  const { key, text, values, count } = condition;
  if (!/[\s!,|*]/.test(text)) return null;
  const known = valuesOfTag(key, nodes);
  if (known.has(text) || values.every((value) => known.has(value))) return null;
  const negation = /^(?:!=?|not |except )\s*/i;
  const listed = text.split(/\s*(?:,|\|+)\s*|\s+(?:or|and)\s+/i).filter((item) => item !== '');
  // The name of a node has no spaces.
  const items = key === nodeTag ? listed.flatMap((item) => item.split(/(?<!^except|^not|^!=?)\s+/i)) : listed;
  const isExclusion = negation.test(text);
  // `web,!db` mixes both kinds, which one tag can't express.
  if (!isExclusion && items.some((item) => negation.test(item))) return null;
  const plain = items.map((item) => item.replace(negation, ''));
  const meant = plain.flatMap((item) => (item.includes('*') ? examplesOf(item, known) : [item]));
  const written = isExclusion ? writeExclusion(meant) : writeAlternatives(meant);
  const hasPattern = text.includes('*');
  if (!hasPattern && (meant.length === 0 || written === text)) return null;
  const isList = key === nodeTag && !isExclusion && count === UNLIMITED && meant.length > 1;
  const counted = count === UNLIMITED ? written : withCount(written, count);
  const example = `${key}: ${isList ? `[${meant.join(', ')}]` : counted}`;
  return hasPattern
    ? `tags have no patterns, so list the values, as in "${example}"`
    : `"${text}" is compared literally, so write "${example}"`;
}

/**
 * Like `suggestSpelling`, for the values that can't be meant literally. A misspelled exclusion excludes nothing, so that
 * the job would run on the very nodes that it names.
 */
export function findMisspelledTag(key: string, written: string, nodes: readonly StringMap[]): string | null {
  const condition = readCondition(key, written);
  return key === nodeTag || condition.isExclusion ? suggestSpelling(condition, nodes) : null;
}

/** Returns some values that begin and end like the pattern, or made-up ones if there are none. */
function examplesOf(pattern: string, known: ReadonlySet<string>): readonly string[] {
  const [start, end] = [pattern.slice(0, pattern.indexOf('*')), pattern.slice(pattern.lastIndexOf('*') + 1)];
  const found = [...known].filter((value) => value.startsWith(start) && value.endsWith(end));
  return found.length === 0 ? [`${start}1${end}`, `${start}2${end}`] : found.sort().slice(0, MAX_EXAMPLES);
}

/** Completes a message which says that no node matches. Empty if no spelling explains that. */
export const spellingHints = ({ selecting }: NodeSelector, nodes: readonly StringMap[]): string =>
  selecting
    .flatMap((condition) => suggestSpelling(condition, nodes) ?? [])
    .map((hint) => `; ${hint}`)
    .join('');
