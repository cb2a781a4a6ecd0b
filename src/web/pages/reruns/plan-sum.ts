import type { NotDoneWork } from './start.ts';
import { countRepeated, type Plan } from './start.ts';

/** What a rerun does with the runs that are not done. The parts add up to `total`. */
export interface PlanSum {
  readonly starting: number;
  /** Those of `starting` that wait for the hours of their jobs. */
  readonly waiting: number;
  /** Blocked runs, which start when the repeated ones have succeeded. */
  readonly following: number;
  /** Runs that can't be repeated, or aren't needed. */
  readonly leftOut: number;
  readonly unselected: number;
  readonly total: number;
  /** Runs that start too, but which a page with an owner filter doesn't count. */
  readonly ofOtherOwners: number;
}

function countByJob(counts: readonly { readonly job: string; readonly runs?: number }[]): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const { job, runs = 1 } of counts) sums.set(job, (sums.get(job) ?? 0) + runs);
  return sums;
}

/** Counts the runs of each job that are not done, whether the plan repeats them or not. */
export const runsByJob = ({
  steps,
  further_runs: further = [],
  left_out: leftOut,
}: Plan): ReadonlyMap<string, number> => countByJob([...steps, ...further, ...leftOut]);

/** The API reports a blocked run as left out, and as following. Other following runs were never due, and don't count. */
function countFollowing(leftOut: ReadonlyMap<string, number>, plan: Plan | undefined): number {
  const following = countByJob(plan?.following_runs ?? []);
  return [...leftOut].reduce((sum, [job, runs]) => sum + Math.min(runs, following.get(job) ?? 0), 0);
}

/** Limits a plan to the runs of some of its jobs. */
function partOf(plan: Plan, isWanted: (job: Plan['jobs'][number]) => boolean): Plan {
  const omitted = new Set(plan.jobs.filter((job) => !isWanted(job)).map(({ job }) => job));
  const kept = <Run extends { readonly job: string }>(runs: readonly Run[] = []) =>
    runs.filter(({ job }) => !omitted.has(job));
  return { ...plan, steps: kept(plan.steps), further_runs: kept(plan.further_runs), left_out: kept(plan.left_out) };
}

/** `all` is the plan for all runs, and `selected` that for the selected ones, if any are selected. */
export function sumOf(
  all: Plan,
  selected: Plan | undefined,
  { selector: { owner }, others = 0 }: Pick<NotDoneWork, 'selector' | 'others'>,
): PlanSum {
  const isCounted = (job: Plan['jobs'][number]): boolean => owner === undefined || job.owner === owner;
  const [whole, chosen] = [partOf(all, isCounted), selected && partOf(selected, isCounted)];
  const waiting = chosen === undefined ? 0 : countRepeated(partOf(chosen, ({ opens_at: at }) => at !== undefined));
  const foreign = selected && partOf(selected, (job) => !isCounted(job));
  const ofOtherOwners =
    foreign === undefined || owner === undefined
      ? 0
      : countRepeated(foreign) + countFollowing(countByJob(foreign.left_out), foreign);
  const omitted = countByJob(whole.left_out);
  const omittedRuns = whole.left_out.reduce((sum, { runs }) => sum + runs, 0);
  const total = countRepeated(whole) + omittedRuns + others;
  const starting = chosen === undefined ? 0 : countRepeated(chosen);
  const following = countFollowing(omitted, chosen);
  const remaining = Math.max(0, total - starting - following);
  const leftOut = Math.min(remaining, omittedRuns - countFollowing(omitted, whole));
  return { starting, waiting, ofOtherOwners, following, leftOut, unselected: remaining - leftOut, total };
}
