import type { Exception } from './exceptions.ts';
import type { CostName, Measurement } from './measure.ts';

/** Number of records that any turn may use. */
const BATCH = 2_500;
/** Number of records that any probe may use in total. */
const SMALL_TOTAL = 500;
/** A cost that is at most this many times that of the small cluster doesn't count as growing. */
const TOLERANCE = 2;

/** A cost that grows with the size of the cluster. */
export interface Growth {
  readonly name: CostName;
  readonly records: number;
  /** Both numbers, and where the records were used. */
  readonly text: string;
}

/** Finds the turns that grow beyond a batch, and the totals that grow faster than their results. */
export function findGrowth(small: Measurement['costs'], large: Measurement['costs']): readonly Growth[] {
  return [...large].flatMap(([name, { records, resultLength, callers }]) => {
    const before = small.get(name) ?? { records: 0, resultLength: 0 };
    const resultGrowth = Math.max(1, resultLength / Math.max(1, before.resultLength));
    const always = name.startsWith('turn') ? BATCH : SMALL_TOTAL;
    if (records <= Math.max(always, TOLERANCE * resultGrowth * before.records)) return [];
    return { name, records, text: `${name}: from ${before.records} to ${records} records\n${callers}` };
  });
}

/** In the text, a colon follows the name, so an exception can end with it to mean exactly one cost. */
export const isAllowed = ({ text, records }: Growth, { costs, bound }: Exception, size: number): boolean =>
  costs.some((beginning) => text.startsWith(beginning)) &&
  records <= ('records' in bound ? bound.records : bound.perItem * size);
