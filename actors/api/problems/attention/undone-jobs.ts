import { runInSlices, type TimeSliced } from '../../../../src/common/time-slices.ts';
import type { JobName } from '../../../../src/common/units.ts';
import { jobOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import { everyJob } from '../../../../src/state/jobs/job-selector.ts';
import { UnreadPlans } from '../../../../src/state/runs/not-done/unread-plans.ts';
import { awaitsListedWork } from '../../reruns/blocked-rows.ts';
import { endsOfList, JobTally, selectNotDone, splitByAge } from '../../reruns/not-done.ts';
import { indexActiveReruns } from '../../reruns/under-way.ts';
import type { Clock } from '../../server/clock.ts';
import { PacedReads } from '../../server/shared-reads.ts';
import type { JobSources } from '../open-problems.ts';
import type { UndoneByJob, UndoneJob } from './undone-job.ts';

interface Sources extends JobSources, Clock {
  /** Returns a text that is different whenever the state has changed. */
  readonly version: () => string;
}

const PARTS_PER_SLICE = 100;

/** Counts the runs that are not done for each job. All clients share a reading, because every open page requests it. */
export class UndoneJobs {
  readonly #sources: Sources;
  readonly #reads: PacedReads<UndoneByJob>;

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#reads = new PacedReads(sources);
  }

  /** Passes the jobs to `done`, immediately or later. */
  read(done: (undone: UndoneByJob) => void): void {
    const { state, after } = this.#sources;
    this.#reads.get(
      '',
      (found) => runInSlices(state.forPageInSlices(readUndoneJobs(this.#sources)), after, found),
      done,
    );
  }
}

function* readUndoneJobs(sources: JobSources): TimeSliced<UndoneByJob> {
  const { state } = sources;
  yield* indexActiveReruns(state);
  const unread = new UnreadPlans((totals) => endsOfList(state, totals, 1));
  const everything = { prefixes: [''], selector: everyJob, problem: undefined, isLatestOnly: false };
  const jobs = new Map<JobName, UndoneJob>();
  let tally: JobTally | undefined;
  let earlier = 0;
  let read = 0;
  for (const part of selectNotDone(state, { ...everything, sample: unread.sample })) {
    read += 1;
    if (read % PARTS_PER_SLICE === 0) yield;
    const [first] = part;
    if (first === undefined) continue;
    if (tally?.oldest.job !== first.job) {
      if (tally !== undefined) addTally(sources, jobs, tally, earlier);
      tally = new JobTally(state, first);
      earlier = 0;
    }
    earlier += splitByAge(state, part, tally.progress).earlier.length;
    tally.add(part, part);
    tally.addUnread(unread.takeFor(part));
  }
  if (tally !== undefined) addTally(sources, jobs, tally, earlier);
  return jobs;
}

export function addTally(sources: JobSources, jobs: Map<JobName, UndoneJob>, tally: JobTally, earlier: number): void {
  const { oldest, listed: runs, repeatable, unblocked, parents } = tally;
  const job = jobOfInstance(oldest.job);
  const isBlocked = unblocked === 0 && awaitsListedWork(sources.state, oldest);
  const awaited = isBlocked ? [...parents].map(jobOfInstance) : null;
  const added = { job, owner: sources.jobOwner(job) ?? '', runs, earlier, repeatable, oldest, awaited };
  const known = jobs.get(job);
  jobs.set(job, known === undefined ? added : sumOf(known, added));
}

/** Adds up two instances of a job. */
const sumOf = (one: UndoneJob, other: UndoneJob): UndoneJob => ({
  ...one,
  runs: one.runs + other.runs,
  earlier: one.earlier + other.earlier,
  repeatable: one.repeatable + other.repeatable,
  oldest: one.oldest.atMs <= other.oldest.atMs ? one.oldest : other.oldest,
  awaited: one.awaited && other.awaited && [...new Set([...one.awaited, ...other.awaited])],
});
