import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { mapTableInSlices } from '../../../src/state/machine/table-slices.ts';
import { jobSlices, problemKeys, RECORDS_PER_SLICE } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, Problem } from '../../../src/state/problems/records.ts';
import type { JobListing } from '../jobs/job-index/listing.ts';
import type { Clock } from '../server/clock.ts';
import { PacedReads } from '../server/shared-reads.ts';

export interface OwnedJob extends AffectedJob {
  readonly owner: string;
}

/** A stored problem with some of its jobs, latest first. */
export interface ProblemWithJobs {
  readonly problem: Problem;
  readonly jobs: readonly OwnedJob[];
}

export interface JobSources {
  readonly state: StateReads;
  readonly jobOwner: JobListing['ownerOf'];
}

const ownerOf = ({ jobOwner }: JobSources, { job, condition }: AffectedJob): string =>
  jobOwner(job) ?? condition?.owner ?? '';

const lastMsOf = ({ latest, sinceMs }: AffectedJob): number => latest?.run.atMs ?? sinceMs;

/** Reads the jobs of a problem, latest first. */
export function* readJobs(
  sources: JobSources,
  id: string,
  isWanted: (job: AffectedJob) => boolean,
): TimeSliced<readonly OwnedJob[]> {
  const jobs: OwnedJob[] = [];
  for (const slice of jobSlices(sources.state, id)) {
    for (const one of slice.filter(isWanted)) jobs.push({ owner: ownerOf(sources, one), ...one });
    if (slice.length === RECORDS_PER_SLICE) yield;
  }
  return jobs.sort((a, b) => lastMsOf(b) - lastMsOf(a));
}

interface Sources extends JobSources, Clock {
  /** Returns a text that is different whenever the state has changed. */
  readonly version: () => string;
}

/**
 * Reads the open problems. The jobs of a problem are only read again after it has changed, because last night's outage
 * may affect thousands of jobs while others keep running, and every open page requests the problems.
 */
export class OpenProblems {
  readonly #sources: Sources;
  readonly #reads: PacedReads<readonly ProblemWithJobs[]>;
  /** The jobs of each problem that hasn't changed since they were read. Null while they are being read. */
  readonly #jobs = new Map<string, readonly OwnedJob[] | null>();

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#reads = new PacedReads(sources);
  }

  /** Must be called when these problems or their jobs have changed. */
  changed(ids: readonly string[]): void {
    for (const id of ids) this.#jobs.delete(id);
  }

  /** Must be called if changes may have been missed. */
  changesMissed(): void {
    this.#jobs.clear();
  }

  /** Passes the open problems, with the jobs that they still affect, to `done`, immediately or later. */
  read(done: (open: readonly ProblemWithJobs[]) => void): void {
    this.#reads.get('', (found) => runInSlices(this.#readAll(), this.#sources.after, found), done);
  }

  *#readAll(): TimeSliced<readonly ProblemWithJobs[]> {
    const { state } = this.#sources;
    const ids = new Set(yield* mapTableInSlices(state, 'problemIndex', problemKeys.open(), (_, id) => id));
    this.changed([...this.#jobs.keys()].filter((id) => !ids.has(id)));
    const all: ProblemWithJobs[] = [];
    let read = 0;
    for (const id of ids) {
      const problem = state.get('problems', id);
      if (problem?.resolvedMs !== null) continue;
      all.push({ problem, jobs: yield* this.#jobsOf(id) });
      read += problem.jobs + 1;
      if (read < RECORDS_PER_SLICE) continue;
      read = 0;
      yield;
    }
    return all;
  }

  *#jobsOf(id: string): TimeSliced<readonly OwnedJob[]> {
    const known = this.#jobs.get(id);
    if (known != null && (yield* this.#haveSameOwners(known))) return known;
    this.#jobs.set(id, null);
    const jobs = yield* readJobs(this.#sources, id, ({ end }) => end === null);
    if (this.#jobs.has(id)) this.#jobs.set(id, jobs);
    return jobs;
  }

  /** A problem doesn't change when one of its jobs moves to another team. */
  *#haveSameOwners(jobs: readonly OwnedJob[]): TimeSliced<boolean> {
    for (const [at, one] of jobs.entries()) {
      if (one.owner !== ownerOf(this.#sources, one)) return false;
      if ((at + 1) % RECORDS_PER_SLICE === 0) yield;
    }
    return true;
  }
}
