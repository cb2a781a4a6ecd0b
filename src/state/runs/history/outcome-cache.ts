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
  /** The jobs with results are searched again when this many others have changed, of which most may be gone. */
  addedNames: 5_000,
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

interface KnownNames {
  readonly names: Set<JobName>;
  isComplete: boolean;
  added: number;
}

/** Remembers the results of jobs until they run again, because reading a million runs takes seconds. */
export class OutcomeCache {
  readonly #jobs = new Map<JobName, JobOutcomes>();
  #size = 0;
  /** The jobs that may have results. Null until a report asks for them. */
  #known: KnownNames | null = null;

  /** Must be called when these jobs have changed, including their progress. */
  changed(names: readonly JobName[]): void {
    this.#addNames(names);
    if (this.#size === 0) return;
    for (const name of names) this.#forget(name);
  }

  /** Yields all jobs that may have results. `search` finds them in the state, and is only needed the first time. */
  *names(search: () => Iterable<JobName>): Generator<JobName, void> {
    if (this.#known?.isComplete === true) return yield* this.#known.names;
    this.#known ??= { names: new Set(), isComplete: false, added: 0 };
    const known = this.#known;
    for (const name of search()) {
      known.names.add(name);
      yield name;
    }
    known.isComplete = true;
  }

  #addNames(changed: readonly JobName[]): void {
    const known = this.#known;
    if (known === null) return;
    const before = known.names.size;
    for (const name of changed) known.names.add(name);
    known.added += known.names.size - before;
    if (known.added > limits.addedNames) this.#known = null;
  }

  /** Must be called if changes may have been missed. */
  clear(): void {
    this.#jobs.clear();
    this.#known = null;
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
    if (outcomes.isDeleted && outcomes.ranges.length === 0) this.#known?.names.delete(job);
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
