import type { WallNs } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { isForFormerJob } from '../launch/ephemeral-jobs.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import type { UnplacedWork } from '../records.ts';
import { dropUnplaced } from '../waiting/apply-assign.ts';

/** Drops the waiting retries of the ephemeral jobs that the changes from position `first` have moved. */
export function dropFormerRetries(ledger: Ledger, out: Change[], first: number, nowNs: WallNs): void {
  for (let at = first; at < out.length; at += 1) {
    const change = out[at];
    const job = change?.type === 'jobSet' && change.how === 'updated' ? ledger.job(change.schedule.name) : undefined;
    if (job === undefined || !job.ephemeral || job.openRuns === 0) continue;
    const retries: UnplacedWork[] = [];
    ledger.visitWork(job.name, (work) => {
      if (!isFirstAttempt(work.reason) && isForFormerJob(ledger, job, ledger.runs.get(work))) retries.push(work);
      return true;
    });
    for (const retry of retries) dropUnplaced(ledger, retry, null, nowNs, out);
  }
}
