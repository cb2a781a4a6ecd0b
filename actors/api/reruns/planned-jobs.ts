import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { findTriggeredJobs } from '../../../src/state/reruns/order.ts';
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
  { state, nowMs }: Pick<Services, 'state' | 'nowMs'>,
  { steps, leftOut }: RerunPlan,
  fresh: readonly JobName[],
  isVisible: (job: string) => boolean,
): TimeSliced<readonly PlannedJob[]> {
  const started = [...steps, ...fresh.map((job) => ({ job, scheduledAtMs: nowMs() }))];
  const jobs = new Map<JobName, JobRecord | undefined>();
  for (const { job } of [...started, ...leftOut]) {
    if (jobs.has(job)) continue;
    jobs.set(job, state.job(job));
    if (jobs.size % JOBS_PER_SLICE === 0) yield;
  }
  const find = (name: JobName): JobRecord | undefined => jobs.get(name) ?? state.job(name);
  const triggered = findTriggeredJobs(started, find);
  return [...new Set([...jobs.keys(), ...triggered.keys()])].filter(isVisible).flatMap((job) => {
    const owner = find(job)?.owner;
    return owner === undefined ? [] : [{ job, owner, follows: triggered.has(job) }];
  });
}
