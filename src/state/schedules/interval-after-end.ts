import { instantOfMs, type WallMs, wallMs, ZERO_INSTANT } from '../../common/units.ts';
import { intervalAfterEndSeconds, openAnchorMs } from '../../schedule/after-end.ts';
import { isDueAfterEnd } from '../../schedule/kinds.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { countSleepers } from '../runs/planned/plan-counts.ts';

/**
 * Called when a run of a job has begun or ended. If the job's interval begins after the last run, the job isn't due while
 * any of its runs is open.
 */
export function restartInterval(ledger: Ledger, job: JobRecord, nowMs: WallMs, out: Change[]): void {
  const seconds = intervalAfterEndSeconds(job.schedule);
  if (seconds === null) return;
  const isActive = job.openRuns + countSleepers(ledger.runs.reads, job.name) > 0;
  // Due times are whole seconds, and the pause must not be shorter than the interval.
  const anchorMs = isActive ? openAnchorMs : wallMs(Math.ceil(nowMs / 1_000) * 1_000);
  const next = isActive ? ZERO_INSTANT : instantOfMs(wallMs(anchorMs + seconds * 1_000));
  if (anchorMs !== job.anchorMs) putAndNotify(ledger, { ...job, anchorMs, next }, 'rescheduled', out);
}

/** Whether a launch was planned before a run has moved the job's interval. */
export const isBeforeInterval = ({ schedule, anchorMs }: JobRecord, dueMs: WallMs): boolean =>
  dueMs <= anchorMs && isDueAfterEnd(schedule);
