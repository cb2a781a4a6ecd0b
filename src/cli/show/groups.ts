/** Up to this number of rows, a list shows each of them. Longer ones are shown as groups. */
export const singleRows = 20;
const listedGroups = 10;
const listedNames = 3;

/** Items with the same key. */
export interface Group<Item> {
  readonly key: string;
  readonly items: readonly Item[];
}

/** Returns the largest groups, and the number of the others. */
export function largestGroups<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
): { readonly groups: readonly Group<Item>[]; readonly more: number } {
  const byKey = new Map<string, Item[]>();
  for (const item of items) {
    const group = byKey.get(keyOf(item)) ?? [];
    byKey.set(keyOf(item), group);
    group.push(item);
  }
  const all = [...byKey].map(([key, own]) => ({ key, items: own })).sort((a, b) => b.items.length - a.items.length);
  return { groups: all.slice(0, listedGroups), more: Math.max(0, all.length - listedGroups) };
}

export const someJobs = (items: readonly { readonly job: string }[]): string =>
  someNames([...new Set(items.map(({ job }) => job))]);

/** For example `a, b, c and 17 more`. */
export function someNames(names: readonly string[], total = names.length): string {
  const more = total - listedNames;
  return `${names.slice(0, listedNames).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
