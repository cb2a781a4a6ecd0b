import { stamp } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { EndedRun, Run } from '../records.ts';
import { isFailedResult } from '../run-results.ts';
import { isTrialRun } from '../runs.ts';

/**
 * Release 0.7 pauses a job after the failures that have ended since any success. All servers count like this until the
 * cluster adopts the newer rules. `job`: the job before the run had ended.
 */
export function countFailuresAsBefore(ledger: Ledger, job: JobRecord, run: EndedRun, isCorrection: boolean): void {
  const current = ledger.job(job.name);
  if (current === undefined || job.pauseAfterFailures === null || isTrialRun(run)) return;
  const later: Run[] = [];
  if (isCorrection)
    ledger.runs.visit(
      job.name,
      (one) => one.result === null || isTrialRun(one) || later.push(one) > 0,
      stamp(run.runStamp + 1n),
    );
  const failuresInRow =
    run.result === 'succeeded'
      ? Math.min(job.failuresInRow, later.filter(({ result }) => isFailedResult(result)).length)
      : job.failuresInRow + Number(isFailedResult(run.result) && !isCorrection);
  ledger.changeProgress(current, { failuresInRow });
}
