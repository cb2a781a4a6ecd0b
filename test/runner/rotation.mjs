import { createHash } from 'node:crypto';

/** Each item of the rotation is due on one of this many consecutive days. */
export const cycleDays = 4;

const dayMs = 86_400_000;
const hashOf = (name) => createHash('sha256').update(name).digest().readUInt32BE();

/**
 * Splits the items into those that are `due` on this date (in UTC), and the `others`, which run if there is time left.
 * The day of an item only depends on its name, so it stays the same when items are added. The order is reversed in
 * every other cycle, so that a slow machine doesn't always miss the same items.
 *
 * @param {readonly string[]} names
 * @param {Date} date
 */
export function rotation(names, date) {
  const day = Math.floor(date.getTime() / dayMs);
  const ordered = names.toSorted((a, b) => hashOf(a) - hashOf(b));
  if (Math.floor(day / cycleDays) % 2 === 1) ordered.reverse();
  const daysSinceDue = (name) => (day + hashOf(name)) % cycleDays;
  return {
    due: ordered.filter((name) => daysSinceDue(name) === 0),
    // Those that were due two days ago are furthest from both their last turn and their next one.
    others: ordered
      .filter((name) => daysSinceDue(name) > 0)
      .sort((a, b) => Math.abs(daysSinceDue(a) - cycleDays / 2) - Math.abs(daysSinceDue(b) - cycleDays / 2)),
  };
}
