import { nodeName } from '../../../src/common/units.ts';
import { findFullDisk } from '../../../src/state/nodes/full-disks.ts';
import { causeOf, idOfCause } from '../../../src/state/problems/causes.ts';
import { newProblem, unaffected } from '../../../src/state/problems/problem-ledger.ts';
import type { Services } from '../server/services.ts';
import type { ProblemWithJobs } from './open-problems.ts';

/**
 * Without a leader, or while its disk is full, nothing can be stored, so the outage only gets a record when it is over. Until then, this stands in
 * for it, and lists the jobs that are due. Passes an empty list to `done` if there is no outage.
 */
export function readCurrentOutage(
  { state, cluster, activeWork }: Pick<Services, 'state' | 'cluster' | 'activeWork'>,
  done: (outage: readonly ProblemWithJobs[]) => void,
): void {
  const disk = findFullDisk(cluster);
  const sinceMs = cluster.leaderlessSince() ?? disk?.sinceMs ?? null;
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
          attemptId: '',
          owner,
        } as const;
        return { ...unaffected(job, dueAtMs), condition, owner };
      });
    const cause = disk === null ? causeOf('no_leader', {}, 'not started') : causeOf('no_space', { node: disk.server });
    done([{ problem: newProblem(idOfCause(cause, 'late'), cause, sinceMs), jobs }]);
  });
}
