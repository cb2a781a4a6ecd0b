import { compareInstants, type Instant, instantOfNs } from '../../../common/units.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { FinishItem } from '../command-fields.ts';
import type { AttemptRecord } from '../records.ts';
import { isTrialRun } from '../runs.ts';
import { isForPast } from './job-health.ts';

/** Returns the counters of a job with one more result. A trial doesn't change when the job last succeeded or failed. */
export function countResult(
  ledger: Ledger,
  job: JobRecord,
  record: AttemptRecord,
  item: FinishItem,
): Partial<Progress> {
  if (item.outcome === 'success') return successOf(ledger, job, record, item);
  const lastError = isTrialRun(record) ? job.lastError : later(job.lastError, instantOfNs(item.finishedAtNs));
  return { errorCount: job.errorCount + 1, lastError };
}

/** Monitors watch the time of the last success, so a backfill of earlier days must not hide that the job has stopped working. */
function successOf(
  ledger: Ledger,
  job: JobRecord,
  record: AttemptRecord,
  { finishedAtNs }: FinishItem,
): Pick<JobRecord, 'successCount' | 'lastSuccess'> {
  const purpose = record.cause === 'schedule' ? undefined : ledger.runs.get(record)?.purpose;
  const isCurrent = !isTrialRun(record) && (purpose === undefined || !isForPast(job, purpose));
  const lastSuccess = isCurrent ? later(job.lastSuccess, instantOfNs(finishedAtNs)) : job.lastSuccess;
  return { successCount: job.successCount + 1, lastSuccess };
}

const later = (a: Instant | null, b: Instant): Instant => (a !== null && compareInstants(a, b) > 0 ? a : b);
