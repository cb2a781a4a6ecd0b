import type { BulkChange } from '../jobs/bulk-changes.ts';
import { matchedInstances } from '../jobs/instances/instance-reads.ts';
import { isPausedByFailures, type JobRecord } from '../jobs/records.ts';
import type { Refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { applyPlanRun } from '../runs/planned/apply-planned-run.ts';
import { applyCancelPlannedRun } from '../runs/planned/cancel-plan.ts';
import type { PlannedRun } from '../runs/records.ts';
import type { MoveEffects } from './records.ts';

/** Plans the runs that keep their old times, unless they would have been skipped. Plans all of them, or none. */
export function keepRuns(
  ledger: Ledger,
  job: JobRecord,
  { keptMs }: MoveEffects,
  { id, by }: BulkChange,
): Refused | null {
  const hasInstances = job.perNode === true && keptMs.length > 0;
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
