import type { WallMs } from '../../../common/units.ts';
import { wholeOf, withoutRepair } from '../launch/purposes.ts';
import type { Run, RunPurpose } from '../records.ts';
import { isFailedResult } from '../results/run-results.ts';
import type { NotDoneRun } from './records.ts';

/** Returns the record with which the work of a run is listed as not done. */
export const notDoneOf = (run: Run, purpose: RunPurpose, recordedMs: WallMs): NotDoneRun => ({
  job: run.job,
  purpose: withoutRepair(wholeOf(purpose)),
  state: isFailedResult(run.result) ? run.result : 'missed',
  atMs: run.scheduledAtMs,
  recordedMs,
  ...(run.runStamp !== 0n && { runStamp: run.runStamp }),
  ...(run.input && { input: run.input }),
  ...(run.reason && { reason: run.reason }),
  ...(run.startedBy?.parents && { follows: run.startedBy.parents }),
});
