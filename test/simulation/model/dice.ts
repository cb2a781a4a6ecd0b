import { Prng } from '../../../bench/support/prng.ts';

export class Dice {
  readonly #random: Prng;

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  pick<const Item>(...items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }

  /** Undefined if there are no items. */
  any<Item>(items: readonly Item[]): Item | undefined {
    return items.length === 0 ? undefined : this.pick(...items);
  }

  /** Picks an item whose chance is proportional to its weight. */
  weighted<Item>(items: readonly (readonly [weight: number, item: Item])[]): Item {
    return this.pick(...items.flatMap(([weight, item]) => Array<Item>(weight).fill(item)));
  }

  between(min: number, max: number): number {
    return this.#random.between(min, max);
  }

  /** Returns the value in one of `odds` cases. */
  oneIn<Value>(odds: number, value: Value): Value | undefined {
    return this.#random.below(odds) === 0 ? value : undefined;
  }
}
