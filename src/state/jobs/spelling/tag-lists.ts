import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { hasWords, readCondition, UNLIMITED, withCount, writeAlternatives } from '../../nodes/tag-conditions.ts';

/* In a file, the alternatives of a tag can be a list. The API stores them as one text. */

const isText = (value: unknown): value is string => typeof value === 'string';

/** Returns the text that allows each of these values. Null if it would mean something else, as with `[web:1, api]`. */
export function joinTagList(items: readonly unknown[]): string | null {
  if (!items.every(isText) || items.length === 0) return null;
  const text = writeAlternatives(items);
  const { values, isExclusion, count } = readCondition('', text);
  const isSame = !isExclusion && count === UNLIMITED && items.every((item) => values.includes(item));
  return isSame || items.length === 1 ? text : null;
}

/** Describes the lists in `tags` that `joinTagList` has refused. */
export function findListProblems({ tags }: JsonObject): readonly string[] {
  return Object.entries(isJsonObject(tags) ? tags : {}).flatMap(([key, value]) => {
    if (!Array.isArray(value) || !value.every(isText)) return [];
    if (value.length === 0) return [`the list for the tag ${key} is empty: add a value, or remove the tag`];
    return [
      `the list for the tag ${key} can only contain plain values: write a number of nodes or an exclusion as one text, such as "a or b:1" or "except a or b"`,
    ];
  });
}

/** Returns the alternatives in the value of a tag, if a list can say the same. */
function alternativesIn(written: unknown): readonly string[] | null {
  if (!isText(written)) return null;
  const condition = readCondition('', written);
  return hasWords(condition) && !condition.isExclusion && condition.count === UNLIMITED ? condition.values : null;
}

/** Writes alternatives as lists, if they are read as the same text again. Returns the same object if there are none. */
export function withTagLists(job: JsonObject): JsonObject {
  const lists = Object.entries(isJsonObject(job.tags) ? job.tags : {}).flatMap(([key, written]) => {
    const list = alternativesIn(written);
    return list !== null && joinTagList(list) === written ? [[key, list] as const] : [];
  });
  return lists.length === 0 ? job : { ...job, tags: Object.assign({}, job.tags, Object.fromEntries(lists)) };
}

/** Some people read `node: a or b` as one of these nodes, and others as both. */
export function findAmbiguousNodes(key: string, { tags }: JsonObject): readonly string[] {
  const names = isJsonObject(tags) ? alternativesIn(tags.node) : null;
  if (names === null) return [];
  const text = writeAlternatives(names);
  return [
    `"${key}: ${text}" is ambiguous: write "${key}: [${names.join(', ')}]" to run the job on each of these nodes, or "${key}: ${withCount(text, 1)}" to run it on one of them`,
  ];
}
