import { randomInt } from 'node:crypto';

/** Returns the given seed of a test run, or draws one. Tests read it from `TEST_SEED`. */
export function chooseSeed(given = String(randomInt(1_000_000_000))) {
  if (!/^\d{1,9}$/.test(given)) throw new Error(`the seed must be a number of up to 9 digits, not '${given}'`);
  return given;
}
