import { amount, count, later, nullable, record, type Static, text } from '../../encoding/shapes.ts';

/**
 * A pool: jobs that share a limit on concurrent attempts. Its record exists while a job uses the pool or a size is
 * set.
 */
export const poolRecord = record({
  name: text(),
  /** Maximum number of concurrent attempts of all its jobs. Null if there is no limit. */
  size: nullable(count()),
  jobs: count(),
  running: count(),
  /** Number of attempts that count towards the pool's size, but still wait until their node has free capacity. */
  waitingForNode: count(),
  waiting: count(),
  /** The maximum number of starts in a period, such as `100/m`. Only a pool with a size can have one. */
  rate: later(text()),
  /** The time for which the last start was allowed, in microseconds since 1970. */
  lastStartUs: later(amount()),
});
export type PoolRecord = Static<typeof poolRecord>;
