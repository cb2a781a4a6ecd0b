import type { TimeSliced } from '../../../common/time-slices.ts';
import { type JobName, jobName, type NodeName, type WallMs } from '../../../common/units.ts';
import { compareBytewise } from '../../../encoding/bytes.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { scanSkipping } from '../../machine/skipping-scan.ts';
import { mapTableInSlices } from '../../machine/table-slices.ts';
import type { RecordOf } from '../../machine/tables.ts';
import { childrenOf, parentsOf } from '../../runs/chains/after.ts';
import { rowKey } from '../../runs/node-rows/records.ts';
import type { JobRecord } from '../records.ts';
import { isPausedByFailures, type Progress } from '../records.ts';
import { instanceName, isInstanceName, jobOfInstance, keyAfterInstances, nodeOfInstance } from './names.ts';
import { sumOf } from './summed-progress.ts';

type Tables = Pick<TableReader, 'get' | 'scan'>;

interface Jobs {
  job(name: JobName): JobRecord | undefined;
}

/** Returns the names of a job's instances, sorted. */
export function instanceNames(
  reads: Pick<TableReader, 'scan'>,
  job: JobName,
  limit = Number.POSITIVE_INFINITY,
): readonly JobName[] {
  const names: JobName[] = [];
  // The permanent IDs are much shorter than the definitions.
  reads.scan('jobIds', instanceName(job, ''), (name) => names.push(jobName(name)) < limit);
  return names;
}

/** Returns the name of a job and, with `per_node`, those of its instances. An action on the job applies to all of them. */
export const withInstances = (reads: Pick<TableReader, 'scan'> & Jobs, job: JobName): readonly JobName[] =>
  reads.job(job)?.perNode === true ? [job, ...instanceNames(reads, job)] : [job];

/** Like `instanceNames`, in time slices. */
export const readInstanceNames = (reads: Pick<TableReader, 'scan'>, job: JobName): TimeSliced<readonly JobName[]> =>
  mapTableInSlices(reads, 'jobIds', instanceName(job, ''), jobName);

/** Like `withInstances`, in time slices. */
export function* readWithInstances(
  reads: Pick<TableReader, 'scan'> & Jobs,
  job: JobName,
): TimeSliced<readonly JobName[]> {
  return reads.job(job)?.perNode === true ? [job, ...(yield* readInstanceNames(reads, job))] : [job];
}

/** Returns the instances of a job with `per_node`, because they have its runs. Any other job has its own. */
export function* readJobsWithRuns(reads: Tables, job: JobName): TimeSliced<readonly JobName[]> {
  return reads.get('perNodeJobs', job) === undefined ? [job] : yield* readInstanceNames(reads, job);
}

/** Visits the work that is not done, and passes over the instances on other nodes. An instance only has work on its own node. */
export function scanNotDoneOfNode(
  reads: Pick<TableReader, 'scan'>,
  node: NodeName,
  visit: (record: RecordOf<'notDone'>) => void,
): void {
  const visitOrSkip = (key: string, record: RecordOf<'notDone'>): string | null => {
    const job = jobName(key.slice(0, key.indexOf('\0')));
    if (!isInstanceName(job) || nodeOfInstance(job) === node) {
      visit(record);
      return null;
    }
    const own = `${instanceName(jobOfInstance(job), node)}\0`;
    return compareBytewise(key, own) < 0 ? own : keyAfterInstances(jobOfInstance(job));
  };
  scanSkipping((each, from) => reads.scan('notDone', '', each, from), visitOrSkip);
}

/** Returns the keys in which each instance differs from its job, apart from those that bind it to its node. */
export function ownKeysOf(job: JobRecord, node: NodeName) {
  const parentJob = job.parentJob === '' ? '' : instanceName(job.parentJob, node);
  return {
    name: instanceName(job.name, node),
    parentJob,
    after: job.after && { ...job.after, jobs: [parentJob] },
    latestOnly: job.latestOnly ?? true,
    perNode: null,
  };
}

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

/** Returns the names of the instances whose nodes match. The others are never due. */
export function matchedInstances(reads: Tables, job: JobName, limit = Number.POSITIVE_INFINITY): readonly JobName[] {
  const names: JobName[] = [];
  reads.scan('nodeRows', rowKey(job), (_, { node }) => {
    names.push(instanceName(job, node));
    return names.length < limit;
  });
  return names;
}

/** Like `matchedInstances`, in time slices. */
export const readMatchedInstances = (reads: Tables, job: JobName): TimeSliced<readonly JobName[]> =>
  mapTableInSlices(reads, 'nodeRows', rowKey(job), (_, { node }) => instanceName(job, node));

/** Returns the latest time at which a job was due, with `per_node` on any of its nodes. 0 if it never was. */
export function lastDueMs(reads: Tables, job: JobRecord): WallMs {
  const names = job.perNode === true ? matchedInstances(reads, job.name) : [];
  const instances = names.flatMap((name) => reads.get('progress', name) ?? []);
  return sumOf('highWaterMs', instances) ?? job.highWaterMs;
}

/** Returns the progress of the instances that `pause_after_failures` has paused. */
export function pausedInstances(
  reads: Tables,
  { name, pauseAfterFailures }: Pick<JobRecord, 'name' | 'pauseAfterFailures'>,
  limit = Number.POSITIVE_INFINITY,
): readonly Progress[] {
  if (pauseAfterFailures === null) return [];
  const paused: Progress[] = [];
  reads.scan('nodeRows', rowKey(name), (_, { node, failuresInRow }) => {
    const progress = failuresInRow > 0 ? reads.get('progress', instanceName(name, node)) : undefined;
    if (progress !== undefined && isPausedByFailures({ ...progress, pauseAfterFailures })) paused.push(progress);
    return paused.length < limit;
  });
  return paused;
}

/** `H` in a schedule depends on the name. Where a view has one time for a job with `per_node`, it is that of the first node. */
export function nameForTimes(reads: Tables, job: string): string {
  const isPerNode = job !== '' && reads.get('perNodeJobs', job) !== undefined;
  return (isPerNode ? matchedInstances(reads, jobName(job), 1)[0] : undefined) ?? job;
}
