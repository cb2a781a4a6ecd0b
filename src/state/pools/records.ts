import { count, nullable, record, type Static, text } from '../../encoding/shapes.ts';

/**
 * A pool: jobs that share a limit on concurrent executions. Its record exists while a job uses the pool or a size is
 * set.
 */
export const poolRecord = record({
  name: text(),
  /** Maximum number of concurrent executions of all its jobs. Null if there is no limit. */
  size: nullable(count()),
  jobs: count(),
  running: count(),
  /** Number of executions that count towards the pool's size, but still wait until their node has free capacity. */
  waitingForNode: count(),
  waiting: count(),
});
export type PoolRecord = Static<typeof poolRecord>;
