import { laterInstant } from '../../../common/units.ts';
import type { JobRecord, Progress } from '../records.ts';

/**
 * The progress of a job with `per_node` sums up its instances, for lists and metrics. Returns how it changes with the progress
 * of one of them, or null if it doesn't.
 */
export function progressOfJob(job: JobRecord, before: Progress, after: Progress): Partial<Progress> | null {
  const successes = Math.max(0, after.successCount - before.successCount);
  const errors = Math.max(0, after.errorCount - before.errorCount);
  const wasDue = after.highWaterMs > before.highWaterMs;
  const isLatest = (after.lastDone?.atMs ?? 0) > (job.lastDone?.atMs ?? 0);
  if (successes + errors === 0 && !wasDue && !isLatest) return null;
  return {
    successCount: job.successCount + successes,
    errorCount: job.errorCount + errors,
    lastSuccess: laterInstant(job.lastSuccess, after.lastSuccess),
    lastError: laterInstant(job.lastError, after.lastError),
    ...(isLatest && { lastDone: after.lastDone }),
    ...(wasDue && { next: after.next, skipsNext: false }),
  };
}
