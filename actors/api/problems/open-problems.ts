import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { jobSlices, problemKeys, RECORDS_PER_SLICE } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, Problem } from '../../../src/state/problems/records.ts';
import type { JobListing } from '../jobs/job-index/listing.ts';
import type { Clock } from '../server/clock.ts';
import type { PacedReads } from '../server/shared-reads.ts';

export interface OwnedJob extends AffectedJob {
  readonly owner: string;
}

/** A stored problem with some of its jobs, latest first. */
export interface ProblemWithJobs {
  readonly problem: Problem;
  readonly jobs: readonly OwnedJob[];
}

export interface ProblemSources extends Clock {
  readonly state: StateReads;
  readonly jobOwner: JobListing['ownerOf'];
  readonly problems: PacedReads<readonly ProblemWithJobs[]>;
}

export type JobSources = Pick<ProblemSources, 'state' | 'jobOwner'>;

const lastMsOf = ({ latest, sinceMs }: AffectedJob): number => latest?.run.atMs ?? sinceMs;

/** Reads the jobs of a problem, latest first. */
export function* readJobs(
  { state, jobOwner }: JobSources,
  id: string,
  isWanted: (job: AffectedJob) => boolean,
): TimeSliced<readonly OwnedJob[]> {
  const jobs: OwnedJob[] = [];
  for (const slice of jobSlices(state, id)) {
    for (const one of slice.filter(isWanted))
      jobs.push({ ...one, owner: jobOwner(one.job) ?? one.condition?.owner ?? '' });
    if (slice.length === RECORDS_PER_SLICE) yield;
  }
  return jobs.sort((a, b) => lastMsOf(b) - lastMsOf(a));
}

function* readAll(sources: JobSources): TimeSliced<readonly ProblemWithJobs[]> {
  const { state } = sources;
  const all: ProblemWithJobs[] = [];
  let read = 0;
  for (const id of state.list('problemIndex', problemKeys.open())) {
    const problem = state.get('problems', id);
    if (problem?.resolvedMs !== null) continue;
    all.push({ problem, jobs: yield* readJobs(sources, id, ({ end }) => end === null) });
    read += problem.jobs + 1;
    if (read < RECORDS_PER_SLICE) continue;
    read = 0;
    yield;
  }
  return all;
}

/** Passes the open problems, with the jobs that they still affect, to `done`, immediately or later. */
export function readOpenProblems(sources: ProblemSources, done: (open: readonly ProblemWithJobs[]) => void): void {
  sources.problems.get('', (found) => runInSlices(readAll(sources), sources.after, found), done);
}
