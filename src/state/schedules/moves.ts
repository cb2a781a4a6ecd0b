import { type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import type { BulkChange } from '../jobs/bulk-changes.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import { isPausedByFailures, type JobRecord } from '../jobs/records.ts';
import type { Refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { applyPlanRun } from '../runs/planned/apply-planned-run.ts';
import { applyCancelPlannedRun } from '../runs/planned/cancel-plan.ts';
import type { PlannedRun } from '../runs/records.ts';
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
  const firstMs = job.startsAt === null ? 0 : wallMsOfInstant(job.startsAt);
  const lastMs = Math.min(nowMs - byMs, job.expiresAt === null ? Infinity : wallMsOfInstant(job.expiresAt));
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

/** Plans the runs that keep their old times, unless they would have been skipped. Plans all of them, or none. */
export function keepRuns(
  ledger: Ledger,
  job: JobRecord,
  { keptMs }: MoveEffects,
  { id, by }: BulkChange,
): Refused | null {
  if (job.disabled || isPausedByFailures(job)) return null;
  const planned: PlannedRun[] = [];
  for (const atMs of keptMs) {
    if (ledger.pauses.covering(job, atMs).length > 0) continue;
    const run = { atMs, job: job.name, id, input: null, by: by.who, failure: '' };
    const result = applyPlanRun(ledger, { run });
    if (result.type === 'refused') {
      for (const earlier of planned) applyCancelPlannedRun(ledger, earlier, []);
      return result;
    }
    planned.push(run);
  }
  return null;
}
