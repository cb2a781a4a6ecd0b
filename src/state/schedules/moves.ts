import { type WallMs, wallMs } from '../../common/units.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import type { JobRecord } from '../jobs/records.ts';
import { periodOf } from '../runs/timing/period.ts';
import type { MoveEffects } from './records.ts';

/*
 * A move shifts each due time of a job by the same duration. At the moment of the move, a due time can be in the past
 * by one schedule and in the future by the other. Its run would then take place twice, or never.
 */

export function planMove(rules: JobRules, job: JobRecord, minutes: number, nowMs: WallMs): MoveEffects {
  const doneUntilMs = wallMs(Math.max(nowMs, job.movedUntilMs));
  const byMs = minutes * 60_000;
  const untilMs = wallMs(doneUntilMs + byMs);
  if (untilMs > nowMs)
    return { untilMs: hasRunWithin(job, untilMs - nowMs, doneUntilMs) ? untilMs : wallMs(0), keptMs: [] };
  const { firstMs, lastMs: expiresMs } = periodOf(job);
  const lastMs = Math.min(nowMs - byMs, expiresMs);
  const keptMs: WallMs[] = [];
  for (const atMs of rules.dueTimes(job, job.anchorMs, doneUntilMs)) {
    if (atMs > lastMs) break;
    if (atMs >= firstMs) keptMs.push(atMs);
  }
  return { untilMs: wallMs(0), keptMs };
}

/** A job that was created or enabled after its last due time has no run that the move could repeat. */
const hasRunWithin = (job: JobRecord, durationMs: number, doneUntilMs: WallMs): boolean =>
  job.movedUntilMs === doneUntilMs || job.highWaterMs > doneUntilMs - durationMs;
