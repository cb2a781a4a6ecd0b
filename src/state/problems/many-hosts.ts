import type { JobName } from '../../common/units.ts';
import type { ProblemLedger } from './problem-ledger.ts';
import type { Problem } from './records.ts';

export const limits = {
  /**
   * A job with this many open problems joins no further one of a host, because each of its runs reads them all. For the further
   * hosts, it has one problem for its misses and one for its lost attempts. Its late starts there are no further problem.
   */
  problemsOfHosts: 200,
} as const;

/** `ofHost` is undefined if the host has no problem yet. */
export function mayJoinProblemOfHost(problems: ProblemLedger, job: JobName, ofHost: Problem | undefined): boolean {
  const joined = problems.reads.get('jobProblems', job) ?? [];
  return joined.length < limits.problemsOfHosts || (ofHost !== undefined && joined.includes(ofHost.id));
}
