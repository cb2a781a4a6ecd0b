import { goDurationMs } from '../../encoding/go-text.ts';
import type { CatchupPolicy, JobRecord } from '../jobs/records.ts';
import { scheduleLimits } from '../schedules/limits.ts';

export const graceMsOf = ({ heartbeat }: JobRecord): number => goDurationMs(heartbeat?.grace ?? '') ?? 0;

/** A due time can wait for its ping until the end of the grace time, even if the scheduler launches it late. */
export function catchupOf(job: JobRecord): CatchupPolicy | null {
  if (job.heartbeat === null) return job.catchup;
  const windowMs = Math.max(graceMsOf(job), scheduleLimits.catchupWindowMs);
  return { policy: 'all', window: `${Math.ceil(windowMs / 1_000)}s`, cap: scheduleLimits.catchupCap };
}
