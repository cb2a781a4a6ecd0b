import type { AttemptId, JobName, NodeName, Stamp, WallMs } from '../../../common/units.ts';
import {
  amount,
  constant,
  count,
  later,
  listOf,
  long,
  nullable,
  oneOf,
  record,
  retired,
  type Static,
  text,
} from '../../../encoding/shapes.ts';
import { endingCodes } from '../attempts/endings.ts';
import { reasonShape } from '../reasons/reasons.ts';
import { planStates } from './plan-state.ts';

/** The number of a run's attempts, and the last failure among them. */
const tries = record({
  count: count(),
  failure: later(record({ code: oneOf(...endingCodes), value: text(), error: text(), line: text() })),
});
export type Tries = Static<typeof tries>;

/** What only a run has that a user has requested for a later time. */
export const runPlan = record({
  /** The client's `Idempotency-Key`, or a random text. */
  id: text(),
  /** The permanent ID of the job. The run must not start for a new job with the same name. */
  jobId: text(),
  /** When the leader starts the run. After it has slept before a retry, this is the time of that retry. */
  startsAtMs: amount<WallMs>(),
  /** The time as the client has written it. A text such as `90m` means another time when the request is repeated. */
  timeText: later(text()),
  /** Set if the run has begun, and this is its own record, and not the one among the runs of its job. */
  isApart: later(constant(true)),
  /** Only while the run sleeps as its own record: its next attempt, which is due at `startsAtMs`. */
  retry: later(
    record({
      stamp: long<Stamp>(),
      attempt: count(),
      reason: oneOf('retry', 'rerun'),
      node: nullable(text<NodeName>()),
      repeats: later(text<AttemptId>()),
    }),
  ),
  /** When a rerun has done the work after a failure, or somebody has dismissed or cancelled it. */
  settledMs: later(amount<WallMs>()),
  /** The run of that rerun. */
  doneBy: later(long<Stamp>()),
  /** Only in a run's own record, and only if it differs from `usualStateOf`. */
  state: later(oneOf(...planStates)),
  /** Who has cancelled the run during an attempt, which is then its last one. */
  cancelledBy: later(text()),
  /** When a run that may be not done was restored from a backup. */
  restoredMs: later(amount<WallMs>()),
  /** As of its latest sleep, its end, or the end of its latest repetition. */
  tries: later(tries),
  /** Who has stopped or dismissed the run. */
  endedBy: later(text()),
  /** Only while a rerun repeats it: that run, and its attempts as of its latest retry. */
  repetition: later(record({ runStamp: long<Stamp>(), tries: later(tries) })),
  /** Set if it was planned while a sweep cancelled its prefix: the stamp of that cancellation. */
  plannedAfter: later(long<Stamp>()),
});
export type RunPlan = Static<typeof runPlan>;

/** Says that the planned runs of a job are held back, or until when they were. */
export const planHold = record({ job: text<JobName>(), releasedMs: nullable(amount<WallMs>()) });

/** The runs that end as not done: those that were due until the first time, and the retries until the second. */
const givenUpRuns = record({ reason: reasonShape, dueUntilMs: amount(), retriesUntilMs: amount() });
export type GivenUpRuns = Static<typeof givenUpRuns>;

const listPosition = record({ forMs: amount<WallMs>(), id: text() });

/** The keys with this prefix that follow `after` are cancelled, if they were planned before `stamp` was allotted. */
const cancellation = record({ prefix: text(), after: text(), by: text(), stamp: long<Stamp>() });
export type Cancellation = Static<typeof cancellation>;

/** An action on any number of a job's planned runs, which takes several commands. */
export const planSweep = record({
  job: text<JobName>(),
  /** `release`: the runs that aren't given up may start afterwards. `unlist` holds no runs back. */
  action: oneOf('release', 'erase', 'unlist'),
  /** Number of steps so far, by which the scheduler sees that its command was applied. */
  steps: count(),
  givesUp: later(givenUpRuns),
  /**
   * The work between `after` and `before` leaves the list of what is not done, unless it has failed since `sinceMs`.
   * Without a reason, the history doesn't record that. With `doneOn`, work stays that other nodes owe.
   */
  unlists: later(
    record({
      after: listPosition,
      before: listPosition,
      sinceMs: amount(),
      reason: nullable(reasonShape),
      doneOn: nullable(listOf(text<NodeName>())),
    }),
  ),
  /** These nodes were removed at `sinceMs`. The listed work that follows `after` may still name them. */
  forgets: later(record({ nodes: listOf(text<NodeName>()), after: listPosition, sinceMs: amount() })),
  copiesAfter: retired(),
  cancels: later(listOf(cancellation)),
  /** The sleeping retries that follow `after` in their list become due at `atMs`, if they are older than `stamp`. */
  wakes: later(record({ after: text(), atMs: amount<WallMs>(), stamp: long<Stamp>() })),
});
export type PlanSweep = Static<typeof planSweep>;
