import type { LogIndex, WallMs } from '../../common/units.ts';

/** Where jobs without `tags` run: on all nodes, as in Dkron, or on one. */
export const untaggedRules = ['all', 'one'] as const;
export type UntaggedRule = (typeof untaggedRules)[number];

/** The time zone of jobs that don't specify one. */
export interface DefaultTimezone {
  readonly name: string;
  /**
   * Whether a user has set the time zone. If not, it is that of the first leader, and restoring a backup may replace
   * it.
   */
  readonly isChosen: boolean;
  /**
   * Due times before this time aren't launched, because they belong to the previous time zone. 0 if there was no
   * previous time zone.
   */
  readonly sinceMs: WallMs;
  /** Index of the log entry that set the time zone. */
  readonly index: LogIndex;
}
