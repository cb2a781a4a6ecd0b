import type { JobName } from '../../../../src/common/units.ts';
import { isInstanceName, jobOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import type { TableReader } from '../../../../src/state/machine/overlay.ts';
import type { UnrepeatedRun } from '../../../../src/state/runs/unrepeated/records.ts';
import { allUndoneTotals } from '../../../../src/state/runs/unrepeated/undone-plans.ts';

/** Returns the jobs with `per_node` of which any instance has listed work. Their own progress doesn't show it. */
export function jobsWithUndoneInstances(reads: Pick<TableReader, 'get' | 'scan'>): readonly JobName[] {
  const jobs = new Set<JobName>();
  for (const { job } of allUndoneTotals(reads)) if (isInstanceName(job)) jobs.add(jobOfInstance(job));
  const addFirst = (_: string, { job }: UnrepeatedRun): boolean => {
    jobs.add(jobOfInstance(job));
    return false;
  };
  const perNode: string[] = [];
  reads.scan('perNodeJobs', '', (name) => {
    perNode.push(name);
    return true;
  });
  for (const name of perNode) reads.scan('unrepeated', `${name}@`, addFirst);
  return [...jobs];
}
