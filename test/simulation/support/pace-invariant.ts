import { assert } from '../../../src/common/assert.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { Tally } from './tally.ts';

/** More commands than a restart needs to catch up with everything. */
const atOnce = 250;
/**
 * More commands than in the busiest second. If commands caused each other in an endless loop, there would be several
 * hundred.
 */
const perSecond = 100;

/** P7: commands are only committed because of something that is due, not because of earlier commands. */
export class Pace {
  readonly #tally: Tally;
  #index = 0;
  #atMs = 0;

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  check(reader: StateReader, nowMs: number): void {
    const index = reader.appliedIndex();
    const allowed = atOnce + ((nowMs - this.#atMs) / 1_000) * perSecond;
    const committed = index - this.#index;
    assert(committed <= allowed, `P7: ${committed} commands within ${nowMs - this.#atMs} ms`);
    this.#tally.count('P7: commands committed no faster than necessary', committed);
    this.#index = index;
    this.#atMs = nowMs;
  }
}
