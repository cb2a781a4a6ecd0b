import type { JobName } from '../../../src/common/units.ts';
import { isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { resolveParams } from '../../../src/state/jobs/params.ts';
import type { SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { countUpcoming, upcomingPlans } from '../../../src/state/runs/planned/plan-lists.ts';
import type { PlannedRecord } from '../../../src/state/runs/planned/planned-record.ts';

/* Warnings that a change of a job prevents runs that callers have planned. */

type Reads = Pick<StateReads, 'get' | 'scan' | 'job'>;

const plannedRuns = (count: number): string => `${count.toLocaleString('en')} planned ${count === 1 ? 'run' : 'runs'}`;

function countPlans(state: Reads, job: JobName, isWanted: (run: PlannedRecord) => boolean): string | null {
  const runs = upcomingPlans(state, { job, limit: runLimits.listedLaunches });
  const count = runs.filter(isWanted).length;
  const more = runs.length === runLimits.listedLaunches ? 'at least ' : '';
  return count === 0 ? null : `${more}${plannedRuns(count)}`;
}

export function warnOfOrphanedPlans(state: Reads, job: JobName): readonly string[] {
  return [...countUpcoming(state, job)].map(
    ([, count]) => `${plannedRuns(count)} won't start. To restore the job with them: carillon jobs undo ${job}`,
  );
}

export function warnOfInvalidPlans(
  state: Reads,
  { name, params }: Pick<SubmittedJob, 'name' | 'params'>,
): readonly string[] {
  // Most jobs have no planned runs, and saving them must not have to read the stored job.
  if (!isJobOrInstanceName(name) || upcomingPlans(state, { job: name, limit: 1 }).length === 0) return [];
  if (JSON.stringify(state.job(name)?.params) === JSON.stringify(params)) return [];
  let reason = '';
  const runs = countPlans(state, name, ({ input }) => {
    const resolved = resolveParams(params ?? [], input?.params ?? {});
    if (!resolved.ok) reason ||= resolved.message;
    return !resolved.ok;
  });
  return runs === null ? [] : [`${runs} won't start with these parameters: ${reason}`];
}
