import type { Stamp, WallMs } from '../../../common/units.ts';
import type { Static } from '../../../encoding/shapes.ts';
import { amount, count, later, listOf, long, oneOf, record } from '../../../encoding/shapes.ts';
import { endedStatuses, runPurpose } from '../records.ts';

/** How the work of a parent has ended. */
export const parentResult = record({
  /** The position of the parent in `after.jobs`, which doesn't change if it is renamed. */
  parent: count(),
  purpose: runPurpose,
  /** `absent`: the run was missed or blocked. `idle`: it had nothing to do. */
  outcome: oneOf(...endedStatuses, 'stopped', 'absent', 'idle'),
  /** 0 if the run didn't start. */
  runStamp: long<Stamp>(),
  endedAtMs: amount<WallMs>(),
});
export type ParentResult = Static<typeof parentResult>;

/** Results of a job's parents that belong together, at most one of each. A cycle is deleted when the job starts for it. */
export const waitingCycle = record({
  /** Increases with each cycle of the job. */
  ordinal: count(),
  results: listOf(parentResult),
  /** Set while the job is listed as blocked for this cycle. The run that repairs it has this purpose. */
  blocked: later(runPurpose),
});
export type Cycle = Static<typeof waitingCycle>;
