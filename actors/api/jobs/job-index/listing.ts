import type { JobName } from '../../../../src/common/units.ts';
import { isInstanceName } from '../../../../src/state/jobs/instances/names.ts';
import { jobLimits } from '../../../../src/state/jobs/limits.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import type { JobPage, JobQuery } from '../../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { JobIndex, type NamePage } from './job-index.ts';

/**
 * How many waiting queries are answered before the actor handles other requests. Each query may have to sort all jobs.
 */
const ANSWERS_PER_TURN = 4;

/**
 * Pauses in ms before the next slice of jobs is read, so that other requests are not delayed. The first slice is read
 * after the startup (`first`). Reading the others (`next`) takes a few seconds, and at most half of a CPU. Changed jobs
 * are read again after a longer pause (`changes`), because most of them have changed due to a run and will soon run
 * again. If a query is waiting for jobs that have not been read yet, the pause is short (`awaited`).
 */
const PAUSES_MS = { awaited: 1, first: 1_000, next: 5, changes: 1_000 } as const;

export type ListedState = Pick<
  StateReads,
  'job' | 'listedJob' | 'jobCount' | 'jobNames' | 'jobNamesAfter' | 'hasInstances'
>;

/**
 * Answers queries for lists of jobs with the help of `JobIndex`, which it keeps up to date. Jobs are read in small
 * slices, with pauses in between. Until the index is complete, pages that are ordered by name are read directly from
 * the store, and all other queries wait.
 */
export class JobListing {
  readonly #state: ListedState;
  /** Schedules one call of `readNextSlice` after a delay, and cancels the call that was scheduled before. */
  readonly #scheduleTurn: (afterMs: number) => void;
  #index = new JobIndex();
  /** All jobs up to this name were read at least once. Null if all jobs were read. */
  #readUpTo: string | null = '';
  /** Jobs that were changed or deleted since they were read. */
  readonly #changed = new Set<JobName>();
  #waiting: (() => void)[] = [];
  /** Queries that waited for the index, and can be answered now that it is complete. */
  #toAnswer: (() => void)[] = [];

  constructor(state: ListedState, scheduleTurn: (afterMs: number) => void) {
    this.#state = state;
    this.#scheduleTurn = scheduleTurn;
  }

  /** Passes a page of the job list to `done`, immediately or later. */
  page(query: JobQuery, done: (page: JobPage) => void): void {
    if (this.#isBehind && isOfAllByName(query) && !this.#state.hasInstances()) {
      done(this.#pageOf(this.#storedPage(query)));
      return;
    }
    this.#whenRead(() => done(this.#pageOf(this.#index.page(query))));
  }

  /**
   * Calls `done` with the index when it is complete. `done` must use the index at once, because it may be outdated
   * later.
   */
  index(done: (index: JobIndex) => void): void {
    this.#whenRead(() => done(this.#index));
  }

  /** Returns the owner of a job, or undefined if it doesn't exist. Only decodes the job if the index may be outdated. */
  ownerOf(name: JobName): string | undefined {
    const indexed = this.#changed.has(name) || isInstanceName(name) ? undefined : this.#index.find(name);
    return (indexed ?? this.#state.listedJob(name))?.owner;
  }

  #whenRead(answer: () => void): void {
    // If other queries are already waiting, the next call of `readNextSlice` is already scheduled.
    if (this.#waiting.length === 0) {
      if (this.#isRead()) {
        answer();
        return;
      }
      this.#waiting.push(answer);
      this.#scheduleNext();
    } else {
      this.#waiting.push(answer);
    }
  }

  /** Must be called when these jobs were changed or deleted, so that they are read again. */
  changed(names: readonly JobName[]): void {
    const wasBehind = this.#isBehind;
    for (const name of names) if (!isInstanceName(name)) this.#changed.add(name);
    if (this.#isBehind && !wasBehind) this.#scheduleNext();
  }

  /** Called when this actor may have missed changes of jobs. Reads all jobs again. */
  changesMissed(): void {
    this.#beginAnew();
    this.#scheduleNext();
  }

  /** Reads the next slice. If the index is then complete, answers waiting queries. */
  readNextSlice(): void {
    if (this.#toAnswer.length === 0 && this.#isRead()) this.#toAnswer = this.#waiting.splice(0);
    for (const answer of this.#toAnswer.splice(0, ANSWERS_PER_TURN)) answer();
    if (this.#isBehind || this.#isAwaited) this.#scheduleNext();
  }

  get #isAwaited(): boolean {
    return this.#toAnswer.length + this.#waiting.length > 0;
  }

  #scheduleNext(): void {
    if (this.#isAwaited) this.#scheduleTurn(PAUSES_MS.awaited);
    else if (this.#readUpTo === null) this.#scheduleTurn(PAUSES_MS.changes);
    else this.#scheduleTurn(this.#readUpTo === '' ? PAUSES_MS.first : PAUSES_MS.next);
  }

  /** Reads the next slice of jobs. Returns true if the index is then complete and up to date. */
  #isRead(): boolean {
    if (this.#readUpTo !== null) this.#readNext(this.#readUpTo);
    else this.#readChanged();
    if (this.#index.isSparse) this.#beginAnew();
    return this.#readUpTo === null && this.#changed.size === 0;
  }

  /** True if the remaining jobs don't fit into a single slice. */
  get #isBehind(): boolean {
    return this.#readUpTo !== null || this.#changed.size > jobLimits.jobsPerListingTurn;
  }

  #beginAnew(): void {
    this.#waiting.unshift(...this.#toAnswer.splice(0));
    this.#index = new JobIndex();
    this.#readUpTo = '';
    this.#changed.clear();
  }

  #readNext(after: string): void {
    const names = this.#state.jobNamesAfter(after, jobLimits.jobsPerListingTurn);
    for (const name of names) this.#read(name);
    this.#readUpTo = names.length < jobLimits.jobsPerListingTurn ? null : (names.at(-1) ?? null);
  }

  #readChanged(): void {
    let left: number = jobLimits.jobsPerListingTurn;
    for (const name of this.#changed) {
      if (left === 0) return;
      left -= 1;
      this.#read(name);
    }
  }

  #read(name: JobName): void {
    this.#changed.delete(name);
    const job = this.#state.listedJob(name);
    if (job === undefined) this.#index.remove(name);
    else this.#index.put(job);
  }

  #storedPage({ start, end, descending }: JobQuery): NamePage {
    const total = this.#state.jobCount();
    // The database uses offsets modulo 2^32, so it must not get an offset after the last job.
    return { total, names: this.#state.jobNames(start, Math.min(end ?? total, total) - start, descending) };
  }

  #pageOf({ total, names }: NamePage): JobPage {
    return { total, names, jobs: this.#each(names) };
  }

  *#each(names: readonly JobName[]): Generator<JobRecord> {
    for (const name of names) {
      const job = this.#state.job(name);
      if (job !== undefined) yield job;
    }
  }
}

const isOfAllByName = ({
  sort,
  search,
  words = [],
  prefix,
  metadata,
  tags,
  owner,
  status,
  disabled,
  hasNotDone,
  isBlocked,
  place,
  after,
}: JobQuery): boolean =>
  after === undefined &&
  place === undefined &&
  sort === 'name' &&
  search === '' &&
  prefix === '' &&
  !hasNotDone &&
  !isBlocked &&
  metadata.length + tags.length + words.length === 0 &&
  [owner, status, disabled].every((filter) => filter === null);
