import type { LogIndex, WallMs } from '../../common/units.ts';
import { amount, count, flag, record, type Static, text } from '../../encoding/shapes.ts';

/** Where jobs without `tags` run: on all nodes, as in Dkron, or on one. */
export const untaggedRules = ['all', 'one'] as const;
export type UntaggedRule = (typeof untaggedRules)[number];

/** The time zone of jobs that don't specify one. */
export const defaultTimezone = record({
  name: text(),
  /**
   * Whether a user has set the time zone. If not, it is that of the first leader, and restoring a backup may replace
   * it.
   */
  isChosen: flag,
  /**
   * Due times before this time aren't launched, because they belong to the previous time zone. 0 if there was no
   * previous time zone.
   */
  sinceMs: amount<WallMs>(),
  /** Index of the log entry that set the time zone. */
  index: count<LogIndex>(),
});
export type DefaultTimezone = Static<typeof defaultTimezone>;
