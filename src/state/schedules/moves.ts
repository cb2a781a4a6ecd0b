import { type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import type { BulkChange } from '../jobs/bulk-changes.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import { matchedInstances } from '../jobs/instances/instance-reads.ts';
import { isPausedByFailures, type JobRecord } from '../jobs/records.ts';
import { release012Level } from '../machine/command-levels.ts';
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
  const hasInstances = job.perNode === true && keptMs.length > 0 && ledger.hasRules(release012Level);
  const jobs = hasInstances
    ? matchedInstances(ledger.reads, job.name).flatMap((name) => ledger.job(name) ?? [])
    : [job];
  const wanted = jobs
    .filter((one) => !one.disabled && !isPausedByFailures(one))
    .flatMap((one) =>
      keptMs.filter((atMs) => ledger.pauses.covering(one, atMs).length === 0).map((atMs) => ({ atMs, job: one.name })),
    );
  const planned: PlannedRun[] = [];
  for (const kept of wanted) {
    const run = { ...kept, id, input: null, by: by.who, failure: '' };
    const result = applyPlanRun(ledger, { run });
    if (result.type === 'refused') {
      for (const earlier of planned) applyCancelPlannedRun(ledger, earlier, []);
      return result;
    }
    planned.push(run);
  }
  return null;
}
