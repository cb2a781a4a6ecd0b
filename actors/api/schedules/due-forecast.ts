import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, jobName, startOfMinute, type WallMs } from '../../../src/common/units.ts';
import type { JobRules, TimedJobs } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobIndex } from '../jobs/job-index/job-index.ts';
import type { JobListing } from '../jobs/job-index/listing.ts';
import type { Clock } from '../server/clock.ts';
import { CoalescedRead } from '../server/shared-reads.ts';

const MINUTES = 1_440;
const MINUTE_MS = 60_000;
/** Number of due times to compute in one slice, which takes a few milliseconds. */
const STEPS_PER_SLICE = 5_000;

/** Number of jobs per slice. Compiling a schedule can take some microseconds. */
const JOBS_PER_SLICE = 500;

interface DueCounts {
  /** The beginning of the first counted minute. */
  readonly fromMs: WallMs;
  /** The number of due launches in each of the next 1,440 minutes. */
  readonly counts: Float64Array;
}

interface Sources extends Clock {
  readonly rules: Pick<JobRules, 'addDueMinutes'>;
  readonly jobs: Pick<JobListing, 'index'>;
}

/** Computes how many launches are due in each minute of the next 24 hours. */
export class DueForecast {
  readonly #sources: Sources;
  readonly #counts: CoalescedRead<DueCounts>;
  #index: JobIndex | null = null;

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#counts = new CoalescedRead(() => {
      const fromMs = startOfMinute(sources.nowMs());
      return countDue(this.#index?.timedJobs(fromMs + MINUTES * MINUTE_MS) ?? [], sources.rules, fromMs);
    }, sources);
  }

  read(done: (counts: DueCounts) => void): void {
    this.#sources.jobs.index((index) => {
      this.#index = index;
      this.#counts.get(done);
    });
  }

  /** The names of all jobs that are due in the same minute as `atMs`. */
  jobsAt(atMs: WallMs, done: (names: readonly JobName[]) => void): void {
    const { jobs, rules, after } = this.#sources;
    jobs.index((index) => {
      runInSlices(findDue(index.timedJobs(atMs + MINUTE_MS), rules, startOfMinute(atMs)), after, (due) => {
        const named = due.filter(({ name }) => name !== '').map(({ name }) => jobName(name));
        const texts = new Set(due.filter(({ name }) => name === '').map(({ timing }) => timing));
        jobs.index((current) => done([...current.timedBy(texts), ...named].sort()));
      });
    });
  }
}

function* findDue(
  jobs: readonly TimedJobs[],
  rules: Pick<JobRules, 'addDueMinutes'>,
  fromMs: WallMs,
): TimeSliced<readonly TimedJobs[]> {
  const due: TimedJobs[] = [];
  const counts = new Float64Array(1);
  for (const [index, job] of jobs.entries()) {
    counts[0] = 0;
    rules.addDueMinutes(counts, job, fromMs);
    if ((counts[0] ?? 0) > 0) due.push(job);
    if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
  }
  return due;
}

function* countDue(
  jobs: readonly TimedJobs[],
  rules: Pick<JobRules, 'addDueMinutes'>,
  fromMs: WallMs,
): TimeSliced<DueCounts> {
  const counts = new Float64Array(MINUTES);
  let steps = 0;
  for (const { timing, name, count } of jobs) {
    steps += rules.addDueMinutes(counts, { timing, name, count }, fromMs);
    if (steps < STEPS_PER_SLICE) continue;
    steps = 0;
    yield;
  }
  return { fromMs, counts };
}
