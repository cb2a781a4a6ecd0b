import { Heap } from './heap.ts';

/** What decides the place of an item in a `FairQueue`. */
export interface Ticket {
  /** When the item began to wait. */
  readonly sinceMs: number;
  /** By how much earlier the item counts as having arrived, because of its priority. */
  readonly advantageMs: number;
  /** The due time of an item that has just become due. Null if it was already late, and so belongs to the backlog. */
  readonly freshAtMs: number | null;
  /** Among otherwise equal items, the lowest comes first, and then the one that was added first. */
  readonly tieBreaker: number | bigint;
}

interface Place<Item> extends Ticket {
  readonly item: Item;
  readonly ordinal: number;
  isTaken: boolean;
}

const byTie = (a: Place<unknown>, b: Place<unknown>): number => {
  if (a.tieBreaker !== b.tieBreaker) return a.tieBreaker < b.tieBreaker ? -1 : 1;
  return a.ordinal - b.ordinal;
};

const byAge = (a: Place<unknown>, b: Place<unknown>): number =>
  a.sinceMs - a.advantageMs - (b.sinceMs - b.advantageMs) || byTie(a, b);

const byFreshness = (a: Place<unknown>, b: Place<unknown>): number =>
  b.advantageMs - a.advantageMs || (b.freshAtMs ?? 0) - (a.freshAtMs ?? 0) || byTie(a, b);

/** Taken items remain in the heaps until they reach the top, or until they outnumber the others by this much. */
const TAKEN_SLACK = 64;

/**
 * The order in which work waits during a burst. Two kinds of turns alternate. One goes to the item that has waited
 * longest, so nothing starves. The other goes to the item that has become due last, so that it doesn't wait for the
 * burst. It never overtakes a higher priority.
 */
export class FairQueue<Item> {
  readonly #places = new Map<Item, Place<Item>>();
  readonly #oldest = new Heap<Place<Item>>(byAge);
  readonly #freshest = new Heap<Place<Item>>(byFreshness);
  #isTurnOfOldest = true;
  #added = 0;

  get size(): number {
    return this.#places.size;
  }

  has(item: Item): boolean {
    return this.#places.has(item);
  }

  /** In the order in which they were added. */
  items(): Iterable<Item> {
    return this.#places.keys();
  }

  /** If the item is already waiting, it gets the new place. */
  add(item: Item, { sinceMs, advantageMs, freshAtMs, tieBreaker }: Ticket): void {
    this.delete(item);
    this.#added += 1;
    const place = { item, sinceMs, advantageMs, freshAtMs, tieBreaker, ordinal: this.#added, isTaken: false };
    this.#places.set(item, place);
    this.#oldest.add(place);
    if (freshAtMs !== null) this.#freshest.add(place);
  }

  delete(item: Item): void {
    const place = this.#places.get(item);
    if (place === undefined) return;
    place.isTaken = true;
    this.#places.delete(item);
    this.#dropTaken(this.#oldest);
    this.#dropTaken(this.#freshest);
  }

  /** The item whose turn it is. */
  get next(): Item | undefined {
    const oldest = this.#oldest.first;
    const freshest = this.#freshest.first;
    if (oldest === undefined || freshest === undefined || this.#isTurnOfOldest) return oldest?.item;
    return freshest.advantageMs < oldest.advantageMs ? oldest.item : freshest.item;
  }

  take(): Item | undefined {
    const item = this.next;
    if (item === undefined) return undefined;
    this.delete(item);
    this.#isTurnOfOldest = !this.#isTurnOfOldest || this.size === 0;
    return item;
  }

  #dropTaken(heap: Heap<Place<Item>>): void {
    while (heap.first?.isTaken === true) heap.removeFirst();
    if (heap.size > 2 * this.size + TAKEN_SLACK) heap.retain(({ isTaken }) => !isTaken);
  }
}
