import type { Stamp, WallMs } from '../../../common/units.ts';
import {
  amount,
  constant,
  count,
  flag,
  later,
  listOf,
  long,
  oneOf,
  record,
  type Static,
  text,
} from '../../../encoding/shapes.ts';
import { pastSchedule } from '../../schedules/past-schedules.ts';
import { reasonShape } from '../reasons/reasons.ts';
import { dueOutcomes, lateStartCauses } from '../records.ts';

/**
 * The last three are stored in addition to the result of a due time. `waited`: the run had to wait. `repeated`:
 * a backfill or rerun has repeated the run successfully. `settled`: its work is no longer needed.
 */
export const outcomeKinds = [...dueOutcomes, 'waited', 'repeated', 'settled'] as const;
export type OutcomeKind = (typeof outcomeKinds)[number];

const outcomeRange = record({
  kind: oneOf(...outcomeKinds),
  firstMs: amount<WallMs>(),
  lastMs: amount<WallMs>(),
  count: amount(),
  /** See `dueRange`. */
  isEven: flag,
  /** Why the due times were skipped or missed. */
  reason: later(reasonShape),
  waitedFor: later(oneOf(...lateStartCauses)),
  /** Set if the runs had a different command or environment than the job. They don't affect its problems. */
  isTrial: later(constant(true)),
  schedule: later(pastSchedule),
  /**
   * The run, because others may have the same time. Set for stored runs that weren't scheduled, and for requested runs
   * that didn't succeed. For `repeated`, it is the run that was repeated.
   */
  runStamp: later(long<Stamp>()),
  /** Set for deliveries, cycles and pings that got no run. Their times aren't due times. */
  isRequest: later(constant(true)),
});

/** Several due times with the same outcome. */
export type OutcomeRange = Static<typeof outcomeRange>;

/** A part of the history of a job. */
export const historyRecord = record({
  /** Sequence number of the record. Each job has a separate sequence. */
  ordinal: count(),
  ranges: listOf(outcomeRange),
});
export type HistoryRecord = Static<typeof historyRecord>;

/** How far the removal of expired records has progressed. */
export const historyCleanup = record({
  /** When the last step took place, in minutes since 1970. */
  minute: count(),
  /** Key of the next record to check. */
  nextKey: text(),
});
