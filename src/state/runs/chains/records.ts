import type { JobName, Stamp, WallMs } from '../../../common/units.ts';
import type { Static } from '../../../encoding/shapes.ts';
import {
  amount,
  constant,
  count,
  later,
  listOf,
  long,
  oneOf,
  record,
  stringMap,
  text,
} from '../../../encoding/shapes.ts';
import { endedStatuses, type RunParent, runPurpose } from '../records.ts';

/** How the work of a parent has ended. */
export const parentResult = record({
  /** The position of the parent in `after.jobs`, which doesn't change if it is renamed. */
  parent: count(),
  purpose: runPurpose,
  /** `absent`: the run was missed or blocked. `idle`: it had nothing to do. `unchanged`: a repetition didn't take place. */
  outcome: oneOf(...endedStatuses, 'stopped', 'absent', 'idle', 'unchanged'),
  /** 0 if the run didn't start. */
  runStamp: long<Stamp>(),
  endedAtMs: amount<WallMs>(),
  /** Set while the parent repeats this work, so that the cycle waits for the new result. */
  isRepeated: later(constant(true)),
});
export type ParentResult = Static<typeof parentResult>;

/** Results of a job's parents that belong together, at most one of each. A cycle is deleted when the job starts for it. */
export const waitingCycle = record({
  /** Increases with each cycle of the job. */
  ordinal: count(),
  results: listOf(parentResult),
  /** Set while the job is listed as blocked for this cycle. The run that repairs it has this purpose. */
  blocked: later(runPurpose),
  /** Set if the job has already started for this cycle, and an earlier step is repeated: the purpose of that run. */
  repeats: later(runPurpose),
  /** Set if these results only wait for further cycles, and have already been part of one. */
  isUsed: later(constant(true)),
  /** Set if the job has got other parents while it waited. */
  isChanged: later(constant(true)),
  /** When the time of these results is up, or when a parent that is still at work is checked again. */
  deadlineMs: later(amount<WallMs>()),
  /** Set if their time is up, and nothing had to be listed. */
  isLapsed: later(constant(true)),
  /** Set on a spare that stands for a cycle which the leader didn't begin, because it was disabled. */
  lacksLeader: later(constant(true)),
});
export type Cycle = Static<typeof waitingCycle>;

/** Dkron has no status for runs that were stopped. */
export const parentRunOf = (
  job: JobName,
  { runStamp, outcome }: Pick<ParentResult, 'runStamp' | 'outcome'>,
): RunParent => ({
  job,
  runStamp,
  status: outcome === 'success' || outcome === 'partially_failed' ? outcome : 'failed',
});

export const resultOf = ({ results }: Pick<Cycle, 'results'>, parent: number): ParentResult | undefined =>
  results.find((one) => one.parent === parent);

/** Whether a cycle already has its date, because it is blocked or repeating. */
export const isDecided = ({ blocked, repeats }: Cycle): boolean => (blocked ?? repeats) !== undefined;

/** Information about a parent's run that is passed to the job that follows it. */
export const parentRun = record({
  job: text(),
  status: oneOf(...endedStatuses),
  /** ID of the run's last attempt on each node. */
  executions: listOf(text()),
  /** The last lines of the run's output. */
  output: text(),
  /** Values that the run passes to the jobs that follow it. */
  values: stringMap,
  /** The nodes whose parts were not done when the job began. */
  missingNodes: later(listOf(text())),
  /** Only in stored copies: the values of the steps before the parent, beginning with the closest ones. */
  earlier: later(listOf(stringMap)),
});
export type ParentRun = Static<typeof parentRun>;
