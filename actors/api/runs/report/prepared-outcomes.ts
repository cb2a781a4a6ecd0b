import { runInSlices, type TimeSliced } from '../../../../src/common/time-slices.ts';
import type { JobName } from '../../../../src/common/units.ts';
import { OutcomeCache } from '../../../../src/state/runs/history/outcome-cache.ts';
import type { OutcomeReads } from '../../../../src/state/runs/history/stored-outcomes.ts';
import { WEEK_MS } from '../../../../src/state/runs/report/report.ts';
import type { JobListing } from '../../jobs/job-index/listing.ts';
import type { Clock } from '../../server/clock.ts';

export const limits = {
  /** With fewer changed jobs, or fewer runs of each, a report is fast without preparation. */
  preparedJobs: 2_000,
  preparedRuns: 3,
  /** The preparation begins when few jobs have changed for this time, so that it doesn't slow down a burst. */
  quietMs: 15_000,
  /** The same after a start. People often look at the runs right after a restart. */
  quietAtStartMs: 1_000,
} as const;

/** Enough for a report about the last seven days, which is compared with the week before. */
const PREPARED_MS = 2 * WEEK_MS + 86_400_000;
const JOBS_PER_SLICE = 20;
const PAUSE_MS = 2;

interface Sources extends Clock {
  readonly state: OutcomeReads;
  readonly jobs: Pick<JobListing, 'index'>;
}

/** Reads the results of the jobs after thousands of them have run, so that the next report needn't wait for that. */
export class PreparedOutcomes {
  readonly cache = new OutcomeCache();
  readonly #sources: Sources;
  /** Number of changes of jobs since the last preparation began. */
  #changes = 0;
  #isPlanned = false;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Must be called when these jobs have changed. */
  changed(names: readonly JobName[]): void {
    this.cache.changed(names);
    this.#changes += names.length;
    this.#plan();
  }

  /** Must be called if changes may have been missed, with the number of all jobs. */
  changesMissed(jobs: number): void {
    this.cache.clear();
    this.#changes += jobs;
    this.#plan(limits.quietAtStartMs);
  }

  #plan(quietMs: number = limits.quietMs): void {
    if (this.#isPlanned || this.#changes < limits.preparedJobs) return;
    this.#isPlanned = true;
    const { after, jobs } = this.#sources;
    const before = this.#changes;
    const end = (): void => {
      this.#isPlanned = false;
      this.#plan();
    };
    after(quietMs, () => {
      if (this.#changes - before >= limits.preparedJobs) return end();
      this.#changes = 0;
      jobs.index((index) =>
        runInSlices(this.#read(index.withRuns(limits.preparedRuns)), (_, turn) => after(PAUSE_MS, turn), end),
      );
    });
  }

  *#read(names: readonly JobName[]): TimeSliced<void> {
    const { state, nowMs } = this.#sources;
    const sinceMs = nowMs() - PREPARED_MS;
    const missing = names.filter((name) => !this.cache.has(name, nowMs()));
    if (missing.length < limits.preparedJobs) return;
    for (const [at, name] of missing.entries()) {
      if (this.cache.isFull || this.#changes >= limits.preparedJobs) return;
      // A report may have read the job in the meantime, and is then probably still waiting for the others.
      if (!this.cache.has(name, nowMs())) this.cache.read(state, name, sinceMs);
      if (at % JOBS_PER_SLICE === 0) yield;
    }
  }
}
