import { Heap } from '../../common/heap.ts';
import type { TimeSliced } from '../../common/time-slices.ts';
import type { WallMs } from '../../common/units.ts';
import type { SubmittedJob } from './records.ts';

const limits = {
  /**
   * Number of due times that are simulated without interruption for the preview of a change. This takes a few
   * milliseconds.
   */
  rehearsedRunsPerTurn: 10_000,
} as const;

/** A job whose schedule is simulated for one week. */
export interface RehearsedJob {
  /** The job's due times from the start of the week on, in ascending order. */
  readonly dueTimes: Iterable<WallMs>;
  readonly concurrency: SubmittedJob['concurrency'];
  readonly queueLimit: SubmittedJob['queueLimit'];
  /** The time of day by which the job should have succeeded, such as `07:00`. Null if it has no deadline. */
  readonly doneBy: string | null;
}

interface RehearsedWeek {
  readonly fromMs: WallMs;
  /** Durations of earlier runs in ms. The simulated runs use them in turn. Empty if the job has never run. */
  readonly durationsMs: readonly number[];
}

/** The simulated runs of a job in one week. */
export interface RehearsedRuns {
  /** How often the job is due. */
  readonly due: number;
  /** How often the job is due on the day with the most due times. */
  readonly perDay: number;
  /** Number of due times at which an earlier run is still running or waiting. */
  readonly overlaps: number;
  /** Number of due times that are skipped, because of `concurrency: forbid` or a full queue. */
  readonly skipped: number;
  /** Number of runs that are stopped by the next one, because of `concurrency: replace`. */
  readonly replaced: number;
  /** Number of runs that wait for an earlier one, because of `concurrency: queue`. */
  readonly delayed: number;
  readonly longestDelayMs: number;
  /** Maximum number of runs at the same time. */
  readonly concurrent: number;
  /** Number of days on which the job is not done by its deadline (`notify.done_by`). */
  readonly missedDeadlines: number;
}

const DAY_MS = 86_400_000;
export const rehearsedDays = 7;
const WEEK_MS = rehearsedDays * DAY_MS;

/** Simulates the runs of a job in one week. A job that is due every second has 604,800 due times. */
export function* rehearse(job: RehearsedJob, { fromMs, durationsMs }: RehearsedWeek): TimeSliced<RehearsedRuns> {
  const perDay = new Array<number>(rehearsedDays).fill(0);
  const simulation = new RunSimulation(job, fromMs);
  let due = 0;
  for (const atMs of job.dueTimes) {
    if (atMs >= fromMs + WEEK_MS) break;
    const day = Math.floor((atMs - fromMs) / DAY_MS);
    perDay[day] = (perDay[day] ?? 0) + 1;
    if (durationsMs.length > 0) simulation.add(atMs, durationsMs[due % durationsMs.length] ?? 0);
    due += 1;
    if (due % limits.rehearsedRunsPerTurn === 0) yield;
  }
  return { due, perDay: Math.max(...perDay), ...simulation.result() };
}

/** Simulates the runs of a job, taking its `concurrency` setting into account. */
class RunSimulation {
  readonly #job: RehearsedJob;
  readonly #fromMs: WallMs;
  /** The seconds in which the active runs end. Runs are added in the order of their starts. */
  readonly #endSeconds = new Heap<number>((a, b) => a - b);
  #concurrent = 0;
  /** Until when the runs that were simulated so far keep the job busy. */
  #busyUntilMs = 0;
  /**
   * Start times of the waiting runs, in ascending order. The runs before the index `#firstWaiting` have already
   * started.
   */
  readonly #starts: number[] = [];
  #firstWaiting = 0;
  readonly #deadlines: Deadlines | null;
  /** When the current run will end, unless it is replaced earlier. Only for `concurrency: replace`. */
  #endMs: number | null = null;
  readonly #counts = { overlaps: 0, skipped: 0, replaced: 0, delayed: 0, longestDelayMs: 0 };

  constructor(job: RehearsedJob, fromMs: WallMs) {
    this.#job = job;
    this.#fromMs = fromMs;
    this.#deadlines = job.doneBy === null ? null : new Deadlines(job.doneBy, fromMs);
  }

  add(atMs: number, durationMs: number): void {
    const overlaps = atMs < this.#busyUntilMs;
    if (overlaps) this.#counts.overlaps += 1;
    this.#deadlines?.due(atMs);
    if (overlaps && this.#job.concurrency === 'forbid') {
      this.#counts.skipped += 1;
    } else if (overlaps && this.#job.concurrency === 'queue') {
      this.#queue(atMs, durationMs);
    } else if (this.#job.concurrency === 'replace') {
      if (overlaps) this.#counts.replaced += 1;
      else if (this.#endMs !== null) this.#deadlines?.ended(this.#endMs);
      this.#endMs = atMs + durationMs;
      this.#busyUntilMs = this.#endMs;
    } else {
      this.#run(atMs, durationMs);
    }
  }

  result(): Omit<RehearsedRuns, 'due' | 'perDay'> {
    const concurrent = Math.max(this.#concurrent, this.#busyUntilMs > 0 ? 1 : 0);
    if (this.#endMs !== null) this.#deadlines?.ended(this.#endMs);
    return { ...this.#counts, concurrent, missedDeadlines: this.#deadlines?.missed ?? 0 };
  }

  #queue(atMs: number, durationMs: number): void {
    while ((this.#starts[this.#firstWaiting] ?? Number.POSITIVE_INFINITY) <= atMs) this.#firstWaiting += 1;
    if (this.#starts.length - this.#firstWaiting >= (this.#job.queueLimit ?? 1)) {
      this.#counts.skipped += 1;
      return;
    }
    const startMs = this.#busyUntilMs;
    this.#starts.push(startMs);
    this.#counts.delayed += 1;
    this.#counts.longestDelayMs = Math.max(this.#counts.longestDelayMs, startMs - atMs);
    this.#run(startMs, durationMs);
  }

  #run(startMs: number, durationMs: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, startMs + durationMs);
    this.#deadlines?.ended(startMs + durationMs);
    const secondOf = (atMs: number): number => Math.floor((atMs - this.#fromMs) / 1000);
    const ends = this.#endSeconds;
    ends.add(secondOf(startMs + durationMs));
    // A run that ends in the second in which the next one starts doesn't count as concurrent.
    while (ends.first !== undefined && ends.first <= secondOf(startMs)) ends.removeFirst();
    this.#concurrent = Math.max(this.#concurrent, ends.size);
  }
}

/**
 * Finds the days on which the job was due before its deadline, but no run ended between the last due time and the
 * deadline.
 */
class Deadlines {
  readonly #firstMs: number;
  /** For each day, the last due time before its deadline. */
  readonly #dueMs = new Map<number, number>();
  /** For each day, when the last run before its deadline ended. */
  readonly #endedMs = new Map<number, number>();

  constructor(doneBy: string, fromMs: WallMs) {
    const [hour = 0, minute = 0] = doneBy.split(':').map(Number);
    this.#firstMs = fromMs + (hour * 60 + minute) * 60_000;
  }

  due(atMs: number): void {
    // A run that is due exactly at a deadline has to meet the next one.
    this.#dueMs.set(this.#dayOf(atMs + 1), atMs);
  }

  ended(atMs: number): void {
    const day = this.#dayOf(atMs);
    this.#endedMs.set(day, Math.max(atMs, this.#endedMs.get(day) ?? 0));
  }

  get missed(): number {
    // Days are counted from 0, so the last deadline of the week is that of day 6.
    return [...this.#dueMs].filter(([day, dueMs]) => day < rehearsedDays && (this.#endedMs.get(day) ?? 0) < dueMs)
      .length;
  }

  /** Returns the number of the day whose deadline comes next, counted from 0. */
  #dayOf(atMs: number): number {
    return Math.ceil((atMs - this.#firstMs) / DAY_MS);
  }
}

/**
 * A change of a job's schedule, with the runs of one week before and after it. `before` is null for a new job, or if
 * the job had no schedule.
 */
export interface RehearsedChange {
  readonly before: RehearsedRuns | null;
  readonly after: RehearsedRuns;
  readonly job: Pick<SubmittedJob, 'concurrency' | 'pool' | 'notify'>;
  /** Number of concurrent runs that the job's pool allows. Null if there is no limit. */
  readonly poolSize: number | null;
}

const minFactor = 10;
const minRunsPerDay = 100;

/** Whether a change makes a job run so much more often that it is probably a mistake. */
export function needsConfirmation(before: RehearsedRuns | null, after: RehearsedRuns): boolean {
  return before !== null && before.due > 0 && after.perDay > minRunsPerDay && after.perDay >= minFactor * before.perDay;
}

/**
 * Yields a sentence for each consequence of a schedule change that users should know, such as overlapping runs. Yields
 * nothing if there is none.
 */
export function* describeRehearsal({ before, after, job, poolSize }: RehearsedChange): Generator<string> {
  const perDay = before?.perDay ?? 0;
  if (perDay !== after.perDay) yield `${grouped(perDay)} → ${quantity(after.perDay, 'run')} a day`;
  if (before !== null && perDay === after.perDay && before.due !== after.due)
    yield `${grouped(before.due)} → ${quantity(after.due, 'run')} a week`;
  if (after.overlaps > 0 && after.overlaps !== before?.overlaps) {
    const isOne = after.due === 1;
    yield `${grouped(after.overlaps)} of ${quantity(after.due, 'run')} a week ${isOne ? 'is' : 'are'} due while an earlier run is active: ${overlapEffect(after, job.concurrency)}`;
  }
  if (poolSize !== null && after.concurrent > poolSize && after.concurrent !== before?.concurrent)
    yield `up to ${grouped(after.concurrent)} runs at the same time, but the pool ${job.pool} allows ${grouped(poolSize)}: the others wait`;
  if (after.missedDeadlines > 0 && after.missedDeadlines !== before?.missedDeadlines)
    yield `on ${after.missedDeadlines} of ${rehearsedDays} days, the job is not done by ${job.notify?.doneBy} (notify.done_by)`;
}

function overlapEffect(after: RehearsedRuns, concurrency: string): string {
  switch (concurrency) {
    case 'forbid':
      return 'they are skipped (concurrency forbid)';
    case 'replace':
      return 'the earlier runs are stopped (concurrency replace)';
    case 'queue': {
      const skipped =
        after.skipped === 0 ? '' : `, and ${grouped(after.skipped)} are skipped, because the queue is full`;
      return `${grouped(after.delayed)} wait up to ${Math.ceil(after.longestDelayMs / 60_000)} min (concurrency queue)${skipped}`;
    }
    default:
      return `up to ${grouped(after.concurrent)} run in parallel`;
  }
}

const quantity = (count: number, noun: string): string => `${grouped(count)} ${noun}${count === 1 ? '' : 's'}`;

/** Writes a number with commas, such as 3,600. */
const grouped = (count: number): string => String(count).replace(/\B(?=(?:\d{3})+$)/g, ',');
