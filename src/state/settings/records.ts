import type { LogIndex, WallMs } from '../../common/units.ts';
import {
  amount,
  constant,
  count,
  flag,
  later,
  listOf,
  oneOf,
  record,
  type Static,
  text,
} from '../../encoding/shapes.ts';
import { zoneOffsets } from '../../schedule/zone-offsets.ts';
import { clockChangeRules } from '../../schedule/zone-table.ts';
import { formerZones } from './former-zones.ts';

/** Where jobs without `tags` run: on all nodes, as in Dkron, or on one. */
export const untaggedRules = ['all', 'one'] as const;
export type UntaggedRule = (typeof untaggedRules)[number];

/** How late the runs of jobs without `catchup` may start. See `defaultWindowMs`. */
export const catchupWindows = ['minute', 'half_interval'] as const;
export type CatchupWindow = (typeof catchupWindows)[number];

export const weeklySummaryRules = ['monday', 'never'] as const;

/** The time zone, the rule for clock changes and the catch-up window of jobs that don't specify them. */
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
  /** Index of the log entry that last changed the time zone or a rule. */
  index: count<LogIndex>(),
  /** Absent until the leader has set it. Releases before 0.14 left it out for `wall_clock`. */
  clockChange: later(oneOf(...clockChangeRules)),
  /** Like `isChosen`, for `clockChange`. */
  isClockChangeChosen: later(flag),
  /** Absent until the leader has set it. Releases before 0.14 left it out for `minute`. */
  catchupWindow: later(record({ rule: oneOf(...catchupWindows), isChosen: flag })),
  former: later(formerZones),
  /** The last of `former` that a user has changed, rather than a restore. See `src/schedule/zone-shifts.ts`. */
  left: later(formerZones),
  /**
   * The log entry that last changed the table `zones`. No job's due times up to `sinceMs` are launched, because they were
   * recorded under other rules.
   */
  rules: later(record({ index: count<LogIndex>(), sinceMs: amount<WallMs>() })),
  /** Upgrading from 0.13: `@daily` still ignores the zone of its job, and steps and crontab lines have a window of a minute. */
  hasEarlierRules: later(constant(true)),
});
export type DefaultTimezone = Static<typeof defaultTimezone>;

/** Returns the time up to which a job's due times belong to another time zone, or to other rules. */
export const zoneSinceMs = (
  zone: Pick<DefaultTimezone, 'sinceMs' | 'rules'> | null,
  usesDefaultZone: boolean,
): number => Math.max(zone?.rules?.sinceMs ?? 0, usesDefaultZone ? (zone?.sinceMs ?? 0) : 0);

/** Where the cluster's time zone rules come from. `version` and `id` are those of a `ZoneOffer`. */
export const zoneRulesSource = record({
  version: text(),
  id: text(),
  /** The servers that have this version, in the order in which they were found. */
  servers: listOf(text()),
});
export type ZoneRulesSource = Static<typeof zoneRulesSource>;

export const storedZone = record({
  offerId: text(),
  offsets: zoneOffsets,
  shifts: listOf(record({ atMs: amount(), offsetBefore: amount() })),
});
