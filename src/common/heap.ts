/** A binary heap. `compare` is negative if its first argument comes first. */
export class Heap<Item> {
  readonly #compare: (a: Item, b: Item) => number;
  #items: Item[] = [];

  constructor(compare: (a: Item, b: Item) => number) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#items.length;
  }

  get first(): Item | undefined {
    return this.#items[0];
  }

  add(item: Item): void {
    const items = this.#items;
    let at = items.length;
    while (at > 0) {
      const parentAt = (at - 1) >> 1;
      const parent = items[parentAt] as Item;
      if (this.#compare(parent, item) <= 0) break;
      items[at] = parent;
      at = parentAt;
    }
    items[at] = item;
  }

  removeFirst(): void {
    const items = this.#items;
    const last = items.pop();
    if (last === undefined || items.length === 0) return;
    let at = 0;
    for (let left = 1; left < items.length; left = 2 * at + 1) {
      const right = left + 1;
      const isRightFirst = right < items.length && this.#compare(items[right] as Item, items[left] as Item) < 0;
      const childAt = isRightFirst ? right : left;
      const child = items[childAt] as Item;
      if (this.#compare(last, child) <= 0) break;
      items[at] = child;
      at = childAt;
    }
    items[at] = last;
  }

  retain(isKept: (item: Item) => boolean): void {
    // A sorted array is a valid heap.
    this.#items = this.#items.filter(isKept).sort(this.#compare);
  }
}
