import type { LogIndex, WallMs } from '../../common/units.ts';
import { amount, count, flag, later, oneOf, record, type Static, text } from '../../encoding/shapes.ts';
import { clockChangeRules } from '../../schedule/zone-table.ts';

/** Where jobs without `tags` run: on all nodes, as in Dkron, or on one. */
export const untaggedRules = ['all', 'one'] as const;
export type UntaggedRule = (typeof untaggedRules)[number];

/** The time zone and the rule for clock changes of jobs that don't specify them. */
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
  /** Index of the log entry that last changed the time zone or the rule. */
  index: count<LogIndex>(),
  /** Absent if it was never set, which means `wall_clock`. */
  clockChange: later(oneOf(...clockChangeRules)),
  /** Like `isChosen`, for `clockChange`. */
  isClockChangeChosen: later(flag),
});
export type DefaultTimezone = Static<typeof defaultTimezone>;
