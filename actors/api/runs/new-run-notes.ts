import type { JobName } from '../../../src/common/units.ts';
import { runsAfterPause } from '../../../src/state/pauses/run-after-pause.ts';
import { findPausedSteps } from '../../../src/state/reruns/followers.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import {
  describePausedSteps,
  describeRunAfterPause,
  describeRunWithoutParents,
} from '../../../src/state/runs/explanations/manual-runs.ts';
import { isExclusive } from '../../../src/state/runs/launch/launch-rules.ts';
import type { Caller } from '../access/authentication.ts';
import { findUndoneDueRun } from '../jobs/health-json.ts';
import { pauseTestFor } from '../reruns/passed-pauses.ts';
import type { Services } from '../server/services.ts';

/** Returns what a person should know before starting a manual run. */
export function notesOnNewRun(
  { state, nowMs }: Pick<Services, 'state' | 'nowMs'>,
  caller: Caller | null,
  name: JobName,
): readonly string[] {
  const job = state.job(name);
  if (job === undefined) return [];
  const paused = findPausedSteps(state, name, nowMs()).filter(pauseTestFor(caller));
  const hasWaitingRun = job.openRuns > 0 && state.waitingWork(name).length > 0;
  const notes = [
    // The run of an exclusive job waits for the active one, which is an obstacle.
    job.attemptsRunning > 0 && !isExclusive(job) && 'a run is still active, and both will run at the same time',
    hasWaitingRun && 'another run already waits, and will start too',
    // A new run doesn't settle a due time. Whoever uses it as a repair would later be offered the same work again.
    job.latestOnly !== true &&
      findUndoneDueRun(state, name, job) !== undefined &&
      'this starts an additional run. The latest due run is not done, and stays listed: to do its work, use Rerun',
    runsAfterPause(state, state.list('schedulePauses'), name) && describeRunAfterPause(name),
    job.parentJob !== '' && describeRunWithoutParents(parentsOf(job), job.dependentJobs),
    paused.length > 0 && describePausedSteps(paused),
  ];
  return notes.filter((note) => note !== false);
}
