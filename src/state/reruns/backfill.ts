import type { JobName, Stamp, WallMs } from '../../common/units.ts';
import {
  amount,
  count,
  later,
  listOf,
  long,
  record,
  type Static,
  sortedStringMap,
  text,
} from '../../encoding/shapes.ts';
import { runInput } from '../jobs/records.ts';
import type { StateReads } from '../machine/reads.ts';
import { isRerunActive, stepsPrefix } from './reruns.ts';

/** A backfill as releases before 0.6 store it. See `src/state/reruns/earlier-requested-runs.ts`. */
export const backfillRecord = record({
  job: text<JobName>(),
  total: count(),
  /** Due times for which no run has started yet, in the order in which they will run. */
  left: listOf(amount<WallMs>()),
  /** IDs (stamps) of the runs that have started but not finished. */
  open: listOf(long<Stamp>()),
  /**
   * The parameters and other input that all runs have in common. Each run stores its input, even if it is empty. This
   * is how `applyRewind` recognises manual runs whose due time may be in the past.
   */
  input: runInput,
  /** For each due time in `left`, the parameters whose values differ from `input`. */
  ownParams: later(listOf(sortedStringMap)),
  /** The name of the user who has requested the backfill. Empty if it is unknown. */
  who: later(text(), ''),
});
export type Backfill = Static<typeof backfillRecord>;

interface BackfillProgress {
  readonly total: number;
  /** Due times for which no run has started yet. */
  readonly left: readonly WallMs[];
  readonly running: number;
}

/** Returns the progress of a job's backfill. Null if there is none. */
export function readBackfill(state: Pick<StateReads, 'get' | 'list'>, job: JobName): BackfillProgress | null {
  const rerun = state
    .list('reruns')
    .find(({ kind, endedAtMs, jobsPrefix }) => kind === 'backfill' && endedAtMs === null && jobsPrefix === job);
  if (rerun !== undefined) {
    const { running, total, next } = rerun;
    const steps = isRerunActive(rerun) ? state.list('rerunSteps', stepsPrefix(rerun)) : [];
    const left = steps.filter((step) => step.state === 'waiting').map(({ planned }) => planned.scheduledAtMs);
    return { total: steps.length === 0 ? next : total, left, running };
  }
  const earlier = state.get('backfills', job);
  return earlier === undefined ? null : { ...earlier, running: earlier.open.length };
}
