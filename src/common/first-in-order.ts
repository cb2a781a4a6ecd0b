/** Returns the first `count` items of the sorted list. For a small count, it compares most items only once. */
export function firstInOrder<Item extends object>(
  items: readonly Item[],
  count: number,
  compare: (a: Item, b: Item) => number,
): readonly Item[] {
  if (count === 0) return [];
  let candidates: Item[] = [];
  let last: Item | undefined;
  for (const item of items) {
    if (last !== undefined && compare(item, last) >= 0) continue;
    candidates.push(item);
    if (candidates.length < 2 * count) continue;
    candidates = candidates.sort(compare).slice(0, count);
    last = candidates.at(-1);
  }
  return candidates.sort(compare).slice(0, count);
}
