import { countRepeated, type Plan } from './start.ts';

/** What a rerun does with the runs that are not done. The parts add up to `total`. */
export interface PlanSum {
  readonly starting: number;
  /** Blocked runs, which start when the repeated ones have succeeded. */
  readonly following: number;
  /** Runs that can't be repeated, or aren't needed. */
  readonly leftOut: number;
  readonly unselected: number;
  readonly total: number;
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

/**
 * `whole` is the plan for all runs, and `chosen` that for the selected ones, if any are selected. `others`: the number
 * of runs that the page has counted, but not asked for.
 */
export function sumOf(whole: Plan, chosen: Plan | undefined, others = 0): PlanSum {
  const omitted = countByJob(whole.left_out);
  const omittedRuns = whole.left_out.reduce((sum, { runs }) => sum + runs, 0);
  const total = countRepeated(whole) + omittedRuns + others;
  const starting = chosen === undefined ? 0 : countRepeated(chosen);
  const following = countFollowing(omitted, chosen);
  const remaining = Math.max(0, total - starting - following);
  const leftOut = Math.min(remaining, omittedRuns - countFollowing(omitted, whole));
  return { starting, following, leftOut, unselected: remaining - leftOut, total };
}
