import type { JobName, WallMs } from '../../../common/units.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { sourceOf } from '../launch/purposes.ts';
import { keyOfRunsSince, type Run, startedRuns } from '../records.ts';
import { isTrialRun } from '../runs.ts';
import { findNotDoneFor } from './long-lists.ts';

function isManualSuccess(run: Run): boolean {
  if (run.result !== 'succeeded' || isTrialRun(run)) return false;
  if (run.startedBy?.how === 'request') return true;
  return run.startedBy?.how === 'parents' && run.purpose?.type === 'first' && sourceOf(run.purpose) === 'request';
}

/** Returns the time of the latest successful manual run after `sinceMs`. It settles no other work, but may have done it. */
export function findManualSuccess(
  reads: Pick<TableReader, 'get' | 'scan'>,
  job: JobName,
  sinceMs: WallMs,
): WallMs | undefined {
  const times: WallMs[] = [];
  const visit = (_: string, run: Run): boolean => {
    if (isManualSuccess(run) && run.scheduledAtMs > sinceMs) times.push(run.scheduledAtMs);
    return true;
  };
  reads.scan('runs', startedRuns(job), visit, keyOfRunsSince(job, sinceMs));
  // A run also succeeds if some of its nodes have missed it.
  return times.findLast((forMs) => findNotDoneFor(reads, job, forMs, () => true) === undefined);
}
