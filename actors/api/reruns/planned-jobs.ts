import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import type { CausedRun } from '../../../src/state/reruns/caused-runs.ts';
import { followersOfNewRuns } from '../../../src/state/reruns/followers.ts';
import type { RerunPlan } from '../../../src/state/reruns/plan.ts';
import { openingTimeOf } from '../schedules/opening-time.ts';
import type { Services } from '../server/services.ts';
import { estimateStretchedEnd } from './stretched-end.ts';

interface PlannedJob {
  readonly job: string;
  readonly owner: string;
  readonly follows: boolean;
  readonly opens_at: string | undefined;
  readonly ends_at: string | undefined;
}

interface Further {
  readonly fresh: readonly JobName[];
  readonly caused: readonly CausedRun[];
  readonly cyclesAtOnce: number;
}

/** Reading this many jobs takes a few milliseconds. */
const JOBS_PER_SLICE = 100;

/** Lists the jobs of a plan, the `fresh` ones that get a new run, and all jobs that they trigger. */
export function* plannedJobs(
  { state, jobOwner, rules, nowMs }: Pick<Services, 'state' | 'jobOwner' | 'rules' | 'nowMs'>,
  { steps, leftOut, triggered }: RerunPlan,
  { fresh, caused, cyclesAtOnce }: Further,
  isVisible: (job: string) => boolean,
): TimeSliced<readonly PlannedJob[]> {
  const followers = new Set([
    ...[...triggered.values()].flat(),
    ...caused.map(({ job }) => job),
    ...followersOfNewRuns(state, fresh),
  ]);
  const names = new Set([...steps.map((one) => one.job), ...fresh, ...leftOut.map((one) => one.job), ...followers]);
  const repeated = new Map<JobName, number>();
  for (const { job } of steps) repeated.set(job, (repeated.get(job) ?? 0) + 1);
  const jobs: PlannedJob[] = [];
  for (const [at, job] of [...names].filter(isVisible).entries()) {
    const owner = jobOwner(job);
    const record = repeated.has(job) ? state.job(job) : undefined;
    const opensAt = record && openingTimeOf(rules, record, nowMs());
    const cycles = Math.ceil((repeated.get(job) ?? 0) / cyclesAtOnce);
    const endsAt = record && estimateStretchedEnd({ state, rules, nowMs }, record, cycles);
    if (owner !== undefined) jobs.push({ job, owner, follows: followers.has(job), opens_at: opensAt, ends_at: endsAt });
    if (cycles > 1 || at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
  }
  return jobs;
}
