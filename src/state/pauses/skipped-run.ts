import { type WallMs, wallMs } from '../../common/units.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import type { JobRecord } from '../jobs/records.ts';
import { periodOf } from '../runs/timing/period.ts';

/** Returns the next time at which the job is due by its own schedule. Null if there is none. */
export function nextDueMs(rules: JobRules, job: JobRecord, nowMs: WallMs): WallMs | null {
  if (job.disabled || job.parentJob !== '') return null;
  const { firstMs, lastMs } = periodOf(job);
  const afterMs = Math.max(nowMs, job.highWaterMs, job.movedUntilMs, firstMs - 1);
  const [dueMs] = rules.dueTimes(job, job.anchorMs, wallMs(afterMs));
  return dueMs === undefined || dueMs > lastMs ? null : dueMs;
}

/** Returns the due time that a user has skipped. Null if there is none. */
export const skippedDueMs = (rules: JobRules, job: JobRecord | undefined, nowMs: WallMs): WallMs | null =>
  job?.skipsNext === true ? nextDueMs(rules, job, nowMs) : null;
