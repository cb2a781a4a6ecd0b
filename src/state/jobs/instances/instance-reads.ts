import { type JobName, jobName } from '../../../common/units.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { childrenOf, parentsOf } from '../../runs/chains/after.ts';
import type { JobRecord } from '../records.ts';
import { instanceName } from './names.ts';

interface Jobs {
  job(name: JobName): JobRecord | undefined;
}

/** Returns the names of a job's instances, sorted. */
export function instanceNames(reads: Pick<TableReader, 'scan'>, job: JobName): readonly JobName[] {
  const names: JobName[] = [];
  // The permanent IDs are much shorter than the definitions.
  reads.scan('jobIds', instanceName(job, ''), (name) => names.push(jobName(name)) > 0);
  return names;
}

/** Returns the name of a job and, with `per_node`, those of its instances. An action on the job applies to all of them. */
export const withInstances = (reads: Pick<TableReader, 'scan'> & Jobs, job: JobName): readonly JobName[] =>
  reads.job(job)?.perNode === true ? [job, ...instanceNames(reads, job)] : [job];

/** Returns the job with which the chain of a job with `per_node` begins. Its tags select the nodes of the whole chain. */
export function firstOfChain(jobs: Jobs, job: JobRecord): JobRecord {
  const [name] = parentsOf(job);
  const parent = name === undefined ? undefined : jobs.job(jobName(name));
  return parent === undefined ? job : firstOfChain(jobs, parent);
}

/** Returns a job and all that run after it, each after its parent. */
export const chainFrom = (jobs: Jobs, job: JobRecord): readonly JobRecord[] => [
  job,
  ...childrenOf(jobs, job).flatMap((child) => chainFrom(jobs, child)),
];
