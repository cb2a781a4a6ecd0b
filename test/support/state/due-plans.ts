import { type WallMs, wallNsOf } from '../../../src/common/units.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { PlanLaunch } from '../../../src/state/runs/command-fields.ts';
import { isFirstAttempt } from '../../../src/state/runs/launch/launch-rules.ts';
import { duePlansOf } from '../../../src/state/runs/planned/due-plans.ts';
import { hasJob } from '../../../src/state/runs/planned/find-plan.ts';
import { heldUntilMs } from '../../../src/state/runs/planned/plan-holds.ts';
import { anyPlanOf, jobsWithDuePlans } from '../../../src/state/runs/planned/plan-lists.ts';
import { roomForPlans } from '../../../src/state/runs/planned/plan-queue.ts';

/** Returns the command that opens the next planned runs that are due, without nodes. Null if none can be opened. */
export function startDuePlans(reader: StateReader, nowMs: WallMs): Command | null {
  const runs: PlanLaunch[] = [];
  for (const jobId of jobsWithDuePlans(reader, 0, nowMs)) {
    const some = anyPlanOf(reader, jobId);
    const job = some !== undefined && hasJob(reader, some) ? reader.job(some.job) : undefined;
    if (job === undefined || heldUntilMs(reader, { jobId }) === Number.POSITIVE_INFINITY) continue;
    const countRetries = (): number =>
      reader.waitingWork(job.name).filter(({ reason, waits }) => !isFirstAttempt(reason) && waits === null).length;
    const end = runs.length + roomForPlans(job, 200, countRetries);
    for (const { atMs, id } of duePlansOf(reader, jobId, nowMs)) {
      if (runs.length === end) break;
      runs.push({ job: job.name, atMs, id });
    }
  }
  return runs.length === 0 ? null : { type: 'startPlannedRuns', nowNs: wallNsOf(nowMs), runs };
}
