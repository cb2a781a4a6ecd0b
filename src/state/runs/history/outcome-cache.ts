import type { JobName } from '../../../common/units.ts';
import type { Progress } from '../../jobs/records.ts';
import { isLongList } from '../not-done/long-lists.ts';
import { notDoneRuns } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import type { OutcomeRange } from './history-records.ts';
import { type OutcomeReads, readOutcomes } from './stored-outcomes.ts';

const limits = {
  /** Maximum number of ranges of results and of runs that are not done in the cache. Each takes about 200 bytes. */
  cachedOutcomes: 400_000,
} as const;

/** All that a report needs to know about a job: its results, whether it works, and which of its work wasn't done. */
export interface JobOutcomes extends Pick<Progress, 'failure' | 'lastDone'> {
  /** Runs that were due before this time may be missing. */
  readonly sinceMs: number;
  readonly ranges: readonly OutcomeRange[];
  readonly isCut: boolean;
  /** Null if the list is too long to be held in memory. */
  readonly notDone: readonly NotDoneRun[] | null;
  readonly isDeleted: boolean;
}

export function readJobOutcomes(state: OutcomeReads, job: JobName, sinceMs: number): JobOutcomes {
  const progress = state.get('progress', job);
  const { ranges, isCut } = readOutcomes(state, job, sinceMs, progress);
  const { failure = null, lastDone = null } = progress ?? {};
  const readAll = () => (progress?.notDone == null ? [] : notDoneRuns(state, job));
  const notDone = isLongList(progress?.notDone) ? null : readAll();
  return { sinceMs, ranges, isCut, failure, lastDone, notDone, isDeleted: progress === undefined };
}

const sizeOf = (outcomes: JobOutcomes | undefined): number =>
  outcomes === undefined ? 0 : 1 + outcomes.ranges.length + (outcomes.notDone?.length ?? 0);

/** Remembers the results of jobs until they run again, because reading a million runs takes seconds. */
export class OutcomeCache {
  readonly #jobs = new Map<JobName, JobOutcomes>();
  #size = 0;

  /** Must be called when these jobs have changed, including their progress. */
  changed(names: readonly JobName[]): void {
    if (this.#size === 0) return;
    for (const name of names) this.#forget(name);
  }

  /** Must be called if changes may have been missed. */
  clear(): void {
    this.#jobs.clear();
    this.#size = 0;
  }

  has(job: JobName, sinceMs: number): boolean {
    return (this.#jobs.get(job)?.sinceMs ?? Number.POSITIVE_INFINITY) <= sinceMs;
  }

  get isFull(): boolean {
    return this.#size >= limits.cachedOutcomes;
  }

  read(state: OutcomeReads, job: JobName, sinceMs: number): JobOutcomes {
    const known = this.#jobs.get(job);
    if (known !== undefined && known.sinceMs <= sinceMs) return known;
    const outcomes = readJobOutcomes(state, job, sinceMs);
    this.#forget(job);
    // No change is reported when the history of a deleted job expires.
    if (outcomes.isDeleted || this.isFull) return outcomes;
    this.#jobs.set(job, outcomes);
    this.#size += sizeOf(outcomes);
    return outcomes;
  }

  #forget(job: JobName): void {
    this.#size -= sizeOf(this.#jobs.get(job));
    this.#jobs.delete(job);
  }
}
