import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { findBlockedJobs } from '../../../src/state/problems/blocked-jobs.ts';
import { reasonOfCause } from '../../../src/state/problems/causes.ts';
import { problemListLimits } from './limits.ts';
import type { ProblemWithJobs } from './open-problems.ts';

const isBlock = ({ problem: { cause } }: ProblemWithJobs): boolean =>
  cause.code === 'obstacle' && reasonOfCause(cause)?.code === 'blocked';

/**
 * A job that is blocked by another owner's job has its own problem, so that its owner gets an alert. This leaves out
 * such a problem if one of the first others already names its jobs as blocked. `prefix`: of the jobs that the caller sees.
 */
export function withoutBlocked<One extends ProblemWithJobs>(
  state: Pick<StateReads, 'job'>,
  shown: readonly One[],
  prefix: string,
): readonly One[] {
  if (!shown.some(isBlock)) return shown;
  const blocked = shown.slice(0, problemListLimits.listedCauses).flatMap(({ jobs }) => findBlockedJobs(state, jobs));
  const named = new Set(blocked.filter(({ after }) => after.startsWith(prefix)).map(({ job }) => job));
  return shown.filter((one) => !isBlock(one) || one.jobs.some(({ job }) => !named.has(job)));
}
