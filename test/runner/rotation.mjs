import { createHash } from 'node:crypto';

/** Each item of the rotation is due on one of this many consecutive days. */
export const cycleDays = 4;

/** The minutes of `.ci/run` after which no more items of the rotation start, and after which everything is stopped. */
export const lastMinute = { others: 30, due: 35, running: 80 };

const dayMs = 86_400_000;
const hashOf = (name) => createHash('sha256').update(name).digest().readUInt32BE();

/** The multiples of this number spread evenly between 0 and 1, however many of them are taken. */
const goldenRatio = (Math.sqrt(5) - 1) / 2;

/**
 * Returns the names that are due on a day. All days get the same number. Their order begins elsewhere in each cycle, so
 * each name gets its turn, however few of them fit.
 *
 * @param {readonly string[]} names
 * @param {number} day
 */
function dueOn(names, day) {
  const hashes = new Map(names.map((name) => [name, hashOf(name)]));
  const ordered = names.toSorted((a, b) => hashes.get(a) - hashes.get(b));
  const due = ordered.filter((_, at) => Math.floor((at * cycleDays) / ordered.length) === day % cycleDays);
  const cycle = Math.floor(day / cycleDays);
  const start = Math.floor(((cycle * goldenRatio) % 1) * due.length);
  return [...due.slice(start), ...due.slice(0, start)];
}

/**
 * Splits the items into those that are `due` on this date (in UTC), and the `others`, which run if there is time left.
 * Tests come first, because they find bugs in the product, while mutants only find gaps in the tests.
 *
 * @param {{ tests: readonly string[], mutants: readonly string[] }} items
 * @param {Date} date
 */
export function rotation({ tests, mutants }, date) {
  const today = Math.floor(date.getTime() / dayMs);
  /** @param {readonly number[]} days */
  const itemsOf = (days) => [tests, mutants].flatMap((names) => days.flatMap((day) => dueOn(names, day)));
  const otherDays = Array.from({ length: cycleDays - 1 }, (_, at) => today + 1 + at);
  return { due: itemsOf([today]), others: itemsOf(otherDays) };
}
