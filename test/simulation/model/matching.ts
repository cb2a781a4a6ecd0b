/** Gives as many needs as possible an item of their own, and returns those that get none. */
export function unmet<Need, Item>(
  needs: readonly Need[],
  items: readonly Item[],
  fits: (need: Need, item: Item) => boolean,
): readonly Need[] {
  const owners = new Map<number, Need>();
  // If an item is taken, its owner may be able to take another one.
  const assign = (need: Need, tried: Set<number>): boolean =>
    items.some((item, at) => {
      if (tried.has(at) || !fits(need, item)) return false;
      tried.add(at);
      const owner = owners.get(at);
      if (owner !== undefined && !assign(owner, tried)) return false;
      owners.set(at, need);
      return true;
    });
  return needs.filter((need) => !assign(need, new Set()));
}
