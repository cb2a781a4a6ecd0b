import type { JobName } from '../../../common/units.ts';
import type { Overlay, TableReader } from '../../machine/overlay.ts';
import { countNotDoneRuns } from '../../runs/not-done/not-done-reads.ts';
import type { JobRecord, Progress } from '../records.ts';
import { instanceNames } from './instance-reads.ts';
import { jobOfInstance } from './names.ts';

/* A list of jobs can't read 10,000 instances to say how many runs of their job are not done, so that sum is stored. */

type Reads = Pick<TableReader, 'get' | 'scan'>;

const countOf = (progress: Progress | undefined): number => (progress === undefined ? 0 : countNotDoneRuns(progress));

/** Returns the number of runs of a job that are not done, including those of its instances. */
export const countUndoneRuns = (reads: Reads, job: JobRecord): number =>
  job.perNode === true ? (reads.get('undoneOfInstances', job.name) ?? 0) : countNotDoneRuns(job);

function store(overlay: Overlay, job: JobName, count: number): void {
  if (count > 0) overlay.table('undoneOfInstances').put(job, count);
  else overlay.table('undoneOfInstances').delete(job);
}

/** Called when an instance is created, changed or deleted. */
export function countInstance(
  overlay: Overlay,
  name: JobName,
  before: Progress | undefined,
  after: Progress | undefined,
): void {
  if (before?.notDone === after?.notDone) return;
  const added = countOf(after) - countOf(before);
  const job = jobOfInstance(name);
  if (added !== 0) store(overlay, job, (overlay.table('undoneOfInstances').get(job) ?? 0) + added);
}

/** For data that has no such sum yet. Returns the number of instances. */
export function recountInstances(overlay: Overlay, reads: Reads, job: JobName): number {
  const names = instanceNames(reads, job);
  store(
    overlay,
    job,
    names.reduce((sum, name) => sum + countOf(reads.get('progress', name)), 0),
  );
  return names.length;
}
