import { nodeName } from '../../../src/common/units.ts';
import { causeOf, formerId } from '../../../src/state/problems/causes.ts';
import { newProblem, unaffected } from '../../../src/state/problems/problem-ledger.ts';
import type { Services } from '../server/services.ts';
import type { ProblemWithJobs } from './open-problems.ts';

/**
 * Without a leader, nothing can be stored, so the outage only gets a record when it is over. Until then, this stands in
 * for it, and lists the jobs that are due. Passes an empty list to `done` if there is a leader.
 */
export function readCurrentOutage(
  { state, cluster, activeWork }: Pick<Services, 'state' | 'cluster' | 'activeWork'>,
  done: (outage: readonly ProblemWithJobs[]) => void,
): void {
  const sinceMs = cluster.leaderlessSince();
  if (sinceMs === null) {
    done([]);
    return;
  }
  activeWork.unstarted(null, (held) => {
    const jobs = [...new Map(held.toReversed().map((run) => [run.job, run])).values()]
      .reverse()
      .map(({ job, dueAtMs, reason }) => {
        const owner = state.listedJob(job)?.owner ?? '';
        const condition = {
          state: 'late',
          sinceMs: dueAtMs,
          explanation: reason,
          node: nodeName(''),
          execution: '',
          owner,
        } as const;
        return { ...unaffected(job, dueAtMs), condition, owner };
      });
    const cause = causeOf('no_leader', {}, 'not started');
    done([{ problem: newProblem(formerId(cause, 'late'), cause, sinceMs), jobs }]);
  });
}
