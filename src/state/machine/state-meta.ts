import { type Stamp, stamp } from '../../common/units.ts';
import { amount, later, long, oneOf, record, type Static, sortedMapOf } from '../../encoding/shapes.ts';
import { rollback } from '../runs/records.ts';
import { defaultTimezone, untaggedRules } from '../settings/records.ts';

/**
 * Increase this if a release encodes the same state differently. States of earlier formats are converted, and hashes of
 * different formats are not compared. A new field that is omitted while it has its default value doesn't require this.
 */
export const STATE_FORMAT = 10;

/** The format of the previous release. */
export const PREVIOUS_STATE_FORMAT = 9;

/** Counters and settings of the whole state. They are updated in the same transaction as the records. */
export const stateMeta = record({
  /** The last stamp that was used. Stamps are unique across all jobs and only increase. */
  lastStamp: long<Stamp>(),
  jobCount: amount(),
  /**
   * Number of jobs per status. The key '' counts jobs that never finished, and `other` those with a non-standard status
   * that a client has set.
   */
  statusCounts: sortedMapOf(amount()),
  /**
   * Where jobs without `tags` run. Null if nobody has changed this since the cluster was created, so that the initial
   * value still applies.
   */
  untagged: later(oneOf(...untaggedRules), null),
  /** The latest rollback, or null if there was none. */
  rollback: later(rollback, null),
  /** Number of jobs that use `after`. */
  followers: later(amount(), 0),
  /** The default time zone. Null until the first leader has set it. */
  timezone: later(defaultTimezone, null),
  /**
   * 0 for a state that results from the log alone. A conversion chooses a random number, because states that were
   * converted at different entries differ. Null while the state has the format of a release before 0.7.
   */
  origin: later(amount(), null),
  /** Null for the formats before 4. */
  format: later(amount(), null),
});
export type StateMeta = Static<typeof stateMeta>;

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
  origin: 0,
  format: STATE_FORMAT,
};
