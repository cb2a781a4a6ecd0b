import type { JobName } from '../../common/units.ts';
import { withFields } from '../../common/with-fields.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { JobRecord } from '../jobs/records.ts';
import { lineOf } from '../runs/chains/after.ts';
import { isExclusive } from '../runs/launch/launch-rules.ts';
import { planKeyOf } from '../runs/launch/purposes.ts';
import type { PlannedStep } from './records.ts';

type FindJob = (name: JobName) => JobRecord | undefined;

const allowsOverlap = (job: JobRecord | undefined): boolean => job !== undefined && !isExclusive(job);

/**
 * Sorts steps by scheduled time. Each step starts after the previous step of the same job, and after the previous steps
 * of the jobs on which this job depends. Planned runs wait for no other step, because one customer must not hold up the rest.
 */
export function orderSteps(steps: readonly Omit<PlannedStep, 'after'>[], find: FindJob): readonly PlannedStep[] {
  const jobs = new Set(steps.map(({ job }) => job));
  const ancestors = new Map(
    [...jobs].map((name) => [
      name,
      lineOf({ job: find }, name)
        .slice(1)
        .map((one) => one.name),
    ]),
  );
  // Jobs with fewer ancestors come first, so a job always comes after its ancestors.
  const rank = ({ job }: Pick<PlannedStep, 'job'>): number => ancestors.get(job)?.length ?? 0;
  const sorted = steps.toSorted(
    (a, b) => a.scheduledAtMs - b.scheduledAtMs || rank(a) - rank(b) || Number(a.job > b.job) - Number(a.job < b.job),
  );
  const mayOverlap = new Set([...jobs].filter((name) => allowsOverlap(find(name))));
  const lastOf = new Map<JobName, number>();
  return sorted.map((step, at): PlannedStep => {
    const positionsOf = (names: readonly JobName[]): readonly number[] =>
      names.flatMap((name) => lastOf.get(name) ?? []).sort((a, b) => a - b);
    // The number of steps to wait for is limited, so that applying a rerun doesn't take too long. The latest steps are
    // sufficient, because they usually wait for the earlier ones.
    const ofAncestors = positionsOf(ancestors.get(step.job) ?? []).slice(-jobLimits.parentsPerJob);
    const isIndependent = planKeyOf(step) !== undefined && mayOverlap.has(step.job);
    const after = isIndependent ? [] : [...positionsOf([step.job]), ...ofAncestors].sort((a, b) => a - b);
    if (!isIndependent) lastOf.set(step.job, at);
    return withFields(step, { after });
  });
}
