import { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';

export class Dice {
  readonly #random: Prng;

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  between(first: number, last: number): number {
    return this.#random.between(first, last);
  }

  pick<Choice>(choices: readonly Choice[]): Choice {
    const choice = choices[this.#random.below(choices.length)];
    assert(choice !== undefined, 'there must be a choice');
    return choice;
  }
}
