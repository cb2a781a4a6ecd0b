import type { JobDefinition, JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { Run } from '../records.ts';

/*
 * An application moves a reminder by saving its ephemeral job again, also while that job is calling it. The run that has
 * begun is then about another reminder. It must neither delete the job, nor be retried with the job's new text.
 */

type Timing = Pick<JobDefinition, 'schedule' | 'timezone'>;

export const hasSameTiming = (a: Timing, b: Timing): boolean => a.schedule === b.schedule && a.timezone === b.timezone;

/** Must be called before a job is moved or deleted. */
export function rememberJobOfRuns(ledger: Ledger, job: JobRecord): void {
  if (job.openRuns === 0) return;
  const beganFor = { jobId: ledger.idOf(job.name), schedule: job.schedule, timezone: job.timezone };
  for (const run of ledger.runs.openRunsOf(job)) if (run.beganFor === undefined) ledger.runs.put({ ...run, beganFor });
}

/** Whether the job is ephemeral, and isn't the one for which this run began. */
export function isForFormerJob(ledger: Ledger, job: JobRecord, run: Run | undefined): boolean {
  const former = job.ephemeral ? run?.beganFor : undefined;
  return former !== undefined && !(former.jobId === ledger.idOf(job.name) && hasSameTiming(former, job));
}
