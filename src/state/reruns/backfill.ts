import type { JobName, WallMs } from '../../common/units.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { isRerunActive } from './reruns.ts';
import { stepsPrefix } from './step-keys.ts';

interface BackfillProgress {
  readonly total: number;
  /** Due times for which no run has started yet. */
  readonly left: readonly WallMs[];
  readonly running: number;
}

/** Returns the progress of a job's backfill. Null if there is none. */
export function readBackfill(state: Pick<StateReads, 'list'>, job: JobName): BackfillProgress | null {
  const rerun = state
    .list('reruns')
    .find(({ kind, endedAtMs, jobsPrefix }) => kind === 'backfill' && endedAtMs === null && jobsPrefix === job);
  if (rerun === undefined) return null;
  const { running, total, next } = rerun;
  const steps = isRerunActive(rerun) ? state.list('rerunSteps', stepsPrefix(rerun)) : [];
  const left = steps.filter((step) => step.state === 'waiting').map(({ planned }) => planned.scheduledAtMs);
  return { total: steps.length === 0 ? next : total, left, running };
}
