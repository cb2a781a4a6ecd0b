import { createHash } from 'node:crypto';
import { hasMark } from './tiers.mjs';

/** The minutes of `.ci/run` after which no more items of the rotation start, and after which everything is stopped. */
export const lastMinute = { starting: 35, running: 80 };

/** A test that loads all cores delays everything else, so it only runs for one in this many seeds. */
export const seedsPerLoadTest = 4;

/** @typedef {'tests' | 'mutants'} Kind */

/**
 * The kind of item that each concurrent worker prefers. Tests spend more than a third of their time waiting, so three
 * workers keep two cores busy. With their own worker, mutants get a third of the time, however slow the tests are.
 *
 * @type {readonly Kind[]}
 */
export const workers = ['mutants', 'tests', 'tests'];

/**
 * @param {string} name
 * @param {string} seed
 */
const rankOf = (name, seed) => createHash('sha256').update(`${seed} ${name}`).digest().readUInt32BE();

/** The items of the rotation, in an order that only depends on the seed, which `.ci/run` derives from the commit. */
export class Rotation {
  /** The tests that load all cores and are due for this seed. Nothing may run beside them. */
  alone;
  #leftOut;
  #waiting;

  /**
   * @param {Readonly<Record<Kind, readonly string[]>>} items
   * @param {string} seed
   */
  constructor({ tests, mutants }, seed) {
    /** @param {readonly string[]} names */
    const shuffle = (names) => names.toSorted((a, b) => rankOf(a, seed) - rankOf(b, seed));
    const loadTests = shuffle(tests.filter((name) => hasMark(name, 'load')));
    this.alone = loadTests.filter((name) => rankOf(name, seed) % seedsPerLoadTest === 0);
    this.#leftOut = loadTests.filter((name) => !this.alone.includes(name));
    this.#waiting = { tests: shuffle(tests.filter((name) => !loadTests.includes(name))), mutants: shuffle(mutants) };
  }

  /**
   * Returns the next item of this kind or, if none is left, of the other one.
   *
   * @param {Kind} preferred
   */
  take(preferred) {
    const { tests, mutants } = this.#waiting;
    return this.#waiting[preferred].shift() ?? tests.shift() ?? mutants.shift();
  }

  /** The items that haven't been started. */
  get remaining() {
    return { tests: [...this.#waiting.tests, ...this.#leftOut], mutants: [...this.#waiting.mutants] };
  }
}
