import { type JobName, jobName } from '../../../../src/common/units.ts';
import { compareBytewise } from '../../../../src/encoding/bytes.ts';
import { instanceName, isInstanceName, jobOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import type { TableReader } from '../../../../src/state/machine/overlay.ts';
import type { NotDoneRun } from '../../../../src/state/runs/not-done/records.ts';
import { allUndoneTotals } from '../../../../src/state/runs/not-done/undone-plans.ts';

/** Returns the jobs with `per_node` of which any instance has listed work. Their own progress doesn't show it. */
export function jobsWithUndoneInstances(reads: Pick<TableReader, 'get' | 'scan'>): readonly JobName[] {
  const jobs = new Set<JobName>();
  for (const { job } of allUndoneTotals(reads)) if (isInstanceName(job)) jobs.add(jobOfInstance(job));
  const addFirst = (_: string, { job }: NotDoneRun): boolean => {
    jobs.add(jobOfInstance(job));
    return false;
  };
  const perNode: string[] = [];
  reads.scan('perNodeJobs', '', (name) => {
    perNode.push(name);
    return true;
  });
  for (const name of perNode) reads.scan('notDone', `${name}@`, addFirst);
  return [...jobs];
}

/** Returns the name of a job and, with `per_node`, those of its instances that have listed work, sorted. */
export function withUndoneInstances(reads: Pick<TableReader, 'get' | 'scan'>, job: JobName): readonly JobName[] {
  if (reads.get('perNodeJobs', job) === undefined) return [job];
  const prefix = instanceName(job, '');
  const names = new Set(allUndoneTotals(reads).flatMap((totals) => (totals.job.startsWith(prefix) ? totals.job : [])));
  for (let from: string | null = prefix; from !== null; ) {
    const first: string = from;
    from = null;
    const addFirst = (key: string): boolean => {
      const name = jobName(key.slice(0, key.indexOf('\0')));
      names.add(name);
      // The keys of an instance continue with NUL, so this skips its other records.
      from = `${name}\x01`;
      return false;
    };
    reads.scan('notDone', prefix, addFirst, first);
  }
  return [job, ...[...names].sort(compareBytewise)];
}
