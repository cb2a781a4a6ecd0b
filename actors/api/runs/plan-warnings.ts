import { runToCompletion, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import { isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { resolveParams } from '../../../src/state/jobs/params.ts';
import type { SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { readPlan } from '../../../src/state/runs/planned/find-plan.ts';
import { countUpcoming, upcomingPlans, upcomingRefs } from '../../../src/state/runs/planned/plan-lists.ts';

/* Warnings that a change of a job prevents runs that callers have planned. */

type Reads = Pick<StateReads, 'get' | 'scan' | 'job'>;

const plannedRuns = (count: number): string => `${count.toLocaleString('en')} planned ${count === 1 ? 'run' : 'runs'}`;

export function warnOfOrphanedPlans(state: Reads, job: JobName): readonly string[] {
  return [...countUpcoming(state, job)].map(
    ([, count]) => `${plannedRuns(count)} won't start. To restore the job with them: carillon jobs undo ${job}`,
  );
}

type Definition = Pick<SubmittedJob, 'name' | 'params'>;

/** Reading this many planned runs takes a few milliseconds. */
const RUNS_PER_SLICE = 250;

/** Counts the runs that haven't begun, and whose parameters this definition refuses. Reads at most `maxRuns` of them. */
export function* countInvalidPlans(
  state: Reads,
  { name, params }: Definition,
  maxRuns = Number.POSITIVE_INFINITY,
): TimeSliced<readonly string[]> {
  // Most jobs are new or have no planned runs, and saving them must not have to read the stored job.
  if (!isJobOrInstanceName(name) || state.get('jobIds', name) === undefined) return [];
  if (upcomingPlans(state, { job: name, limit: 1 }).length === 0) return [];
  if (JSON.stringify(state.job(name)?.params) === JSON.stringify(params)) return [];
  let [read, invalid, reason] = [0, 0, ''];
  for (const ref of upcomingRefs(state, name)) {
    read += 1;
    if (read > maxRuns) break;
    if (read % RUNS_PER_SLICE === 0) yield;
    const run = readPlan(state, ref);
    const resolved = run?.runStamp === 0n ? resolveParams(params ?? [], run.input?.params ?? {}) : undefined;
    if (resolved === undefined || resolved.ok) continue;
    invalid += 1;
    reason ||= resolved.message;
  }
  const runs = `${read > maxRuns ? 'at least ' : ''}${plannedRuns(invalid)}`;
  return invalid === 0 ? [] : [`${runs} won't start with these parameters: ${reason}`];
}

/** Saving a job must not wait until all its planned runs are read, so this only checks the next ones. */
export const warnOfInvalidPlans = (state: Reads, job: Definition): readonly string[] =>
  runToCompletion(countInvalidPlans(state, job, runLimits.listedLaunches));
