import { type WallNs, wallMsOf } from '../../../../common/units.ts';
import type { JobRecord } from '../../../jobs/records.ts';
import type { Change } from '../../../machine/changes.ts';
import type { Ledger } from '../../../machine/ledger.ts';
import { maxExecutions } from '../../history/retention.ts';
import { isFirstAttempt } from '../../launch/launch-rules.ts';
import type { Run, UnplacedWork } from '../../records.ts';
import type { Plan } from '../planned-record.ts';
import { planOnlyAwaiting, setAside } from '../sleeping-retries.ts';

const OPEN_SLEEPING_RUNS = 1_000;
const SHORT_SLEEP_MS = 10_000;
const SEARCHED_ATTEMPTS = 200;

/**
 * In release 0.11, retries sleep among the open runs of their job. Only if more sleep than the job keeps attempts, the oldest
 * planned ones become their own records, and lose their attempts.
 */
export function setSurplusAside(
  ledger: Ledger,
  job: JobRecord,
  retry: UnplacedWork,
  nowNs: WallNs,
  out: Change[],
): void {
  const sleeperOf = (work: UnplacedWork): Plan | undefined => {
    const sleepsLong = !isFirstAttempt(work.reason) && work.dueAtMs - wallMsOf(nowNs) >= SHORT_SLEEP_MS;
    return sleepsLong ? planOnlyAwaiting(ledger, work) : undefined;
  };
  const most = Math.max(1, Math.min(maxExecutions(job), OPEN_SLEEPING_RUNS));
  if (job.openRuns <= most || sleeperOf(retry) === undefined) return;
  let surplus = ledger.countPendingRetries(job.name) - most;
  let left = SEARCHED_ATTEMPTS;
  ledger.visitWork(job.name, (work) => {
    // Notifications and events still need the attempts that have just failed.
    if (surplus <= 0 || work.stamp >= nowNs) return false;
    const plan = sleeperOf(work);
    if (plan === undefined) left -= 1;
    else {
      deleteAttempts(ledger, plan.run);
      setAside(ledger, plan, work, out);
      surplus -= 1;
    }
    return left > 0;
  });
}

function deleteAttempts(ledger: Ledger, run: Run): void {
  const job = ledger.job(run.job);
  const attempts = ledger.runs.executionsOf(run);
  for (const attempt of attempts) ledger.runs.deleteExecution(attempt);
  if (job !== undefined) ledger.changeProgress(job, { executionsKept: job.executionsKept - attempts.length });
}
