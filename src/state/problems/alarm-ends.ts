import { type WallMs, wallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { purposeOf } from '../runs/launch/purposes.ts';
import type { Run } from '../runs/records.ts';
import { reaches } from '../runs/results/job-health.ts';
import type { JobAlarm } from './records.ts';

/** Only a success for the latest time ends an alarm. After a deadline, a rerun of the night before doesn't. */
export const endsAlarm = (
  job: JobRecord | undefined,
  { forMs = wallMs(0) }: JobAlarm,
  success: Run,
  nowMs: WallMs,
): boolean =>
  job === undefined ||
  (job.lastDone?.atMs === nowMs && reaches(job.lastDone.forMs, Math.max(forMs, purposeOf(success)?.forMs ?? 0), nowMs));

/** Whether the setting that has raised the alarm was changed since. */
export function isOutdatedAlarm({ notify }: JobRecord, { event, limit, isUnasked }: JobAlarm): boolean {
  const settings = { slow: notify?.slowAfter, overdue: notify?.overdueAfter, deadline: notify?.doneBy };
  return !isUnasked && settings[event] !== limit;
}
