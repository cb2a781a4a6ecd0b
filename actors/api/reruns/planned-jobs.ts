import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { followersOfNewRuns } from '../../../src/state/reruns/followers.ts';
import type { RerunPlan } from '../../../src/state/reruns/plan.ts';
import type { Services } from '../server/services.ts';

interface PlannedJob {
  readonly job: string;
  readonly owner: string;
  readonly follows: boolean;
}

/** Reading this many jobs takes a few milliseconds. */
const JOBS_PER_SLICE = 100;

/** Lists the jobs of a plan, the `fresh` ones that get a new run, and all jobs that they trigger. */
export function* plannedJobs(
  { state }: Pick<Services, 'state'>,
  { steps, leftOut, triggered }: RerunPlan,
  fresh: readonly JobName[],
  isVisible: (job: string) => boolean,
): TimeSliced<readonly PlannedJob[]> {
  const jobs = new Map<JobName, JobRecord | undefined>();
  for (const job of [...steps.map((one) => one.job), ...fresh, ...leftOut.map((one) => one.job)]) {
    if (jobs.has(job)) continue;
    jobs.set(job, state.job(job));
    if (jobs.size % JOBS_PER_SLICE === 0) yield;
  }
  const find = (name: JobName): JobRecord | undefined => jobs.get(name) ?? state.job(name);
  const followers = new Set([...[...triggered.values()].flat(), ...followersOfNewRuns({ job: find }, fresh)]);
  return [...new Set([...jobs.keys(), ...followers])].filter(isVisible).flatMap((job) => {
    const owner = find(job)?.owner;
    return owner === undefined ? [] : [{ job, owner, follows: followers.has(job) }];
  });
}
