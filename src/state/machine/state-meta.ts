import { type Stamp, stamp } from '../../common/units.ts';
import type { DefaultTimezone, Rollback, UntaggedRule } from '../jobs/records.ts';

/** Counters and settings of the whole state. They are updated in the same transaction as the records. */
export interface StateMeta {
  /** The last stamp that was used. Stamps are unique across all jobs and only increase. */
  readonly lastStamp: Stamp;
  readonly jobCount: number;
  /**
   * Number of jobs per status. The key '' counts jobs that never finished, and `other` those with a non-standard status
   * that a client has set.
   */
  readonly statusCounts: Readonly<Record<string, number>>;
  /**
   * Where jobs without `tags` run. Null if nobody has changed this since the cluster was created, so that the initial
   * value still applies.
   */
  readonly untagged: UntaggedRule | null;
  /** The latest rollback, or null if there was none. */
  readonly rollback: Rollback | null;
  /** Number of jobs that use `after`. */
  readonly followers: number;
  /**
   * The default time zone. Null while the cluster has servers older than 0.4.0, which don't support it. Until then,
   * each server uses its own time zone.
   */
  readonly timezone: DefaultTimezone | null;
}

/**
 * The initial `lastStamp`. All stamps are greater, so they have 19 digits and their keys sort correctly, even if the
 * clock is decades behind.
 */
const BEFORE_STAMPS = stamp(10n ** 18n - 1n);

export const EMPTY_META: StateMeta = {
  lastStamp: BEFORE_STAMPS,
  jobCount: 0,
  statusCounts: {},
  untagged: null,
  rollback: null,
  followers: 0,
  timezone: null,
};
