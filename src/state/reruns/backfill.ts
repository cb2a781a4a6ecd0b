import type { JobName, WallMs } from '../../common/units.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { isRerunActive } from './reruns.ts';
import { stepsPrefix } from './step-keys.ts';

interface BackfillProgress {
  /** After a cancellation, this leaves out the runs whose turn had not come. */
  readonly total: number;
  /** Due times for which no run has started yet. */
  readonly left: readonly WallMs[];
  readonly running: number;
  /** Number of runs that have succeeded or failed. */
  readonly finished: number;
  /** Number of runs that will never start. */
  readonly cancelled: number;
  /** Whether the backfill only waits for the end of its active runs, because it was cancelled. */
  readonly isStopping: boolean;
}

/** Returns the progress of a job's backfill. Null if there is none. */
export function readBackfill(state: Pick<StateReads, 'list'>, job: JobName): BackfillProgress | null {
  const rerun = state
    .list('reruns')
    .find(({ kind, endedAtMs, jobsPrefix }) => kind === 'backfill' && endedAtMs === null && jobsPrefix === job);
  if (rerun === undefined) return null;
  const { running, total, next } = rerun;
  const isStopping = !isRerunActive(rerun);
  const steps = isStopping ? [] : state.list('rerunSteps', stepsPrefix(rerun));
  const left = steps.filter((step) => step.state === 'waiting').map(({ planned }) => planned.scheduledAtMs);
  const finished = rerun.succeeded + rerun.failed;
  const cancelled = isStopping ? total - finished - running : rerun.cancelled;
  return { total: steps.length === 0 ? next : total, left, running, finished, cancelled, isStopping };
}
