import { type MonoMs, monoMs, type WallMs, wallMs, wallNsOf } from '../../common/units.ts';
import { type SelectableJob, selectsJob } from '../jobs/job-selector.ts';
import type { MaintenanceCommand } from '../machine/commands.ts';
import type { StateReader } from '../machine/state-reader.ts';
import type { TimeRange } from '../schedules/time-range.ts';
import type { SchedulePause } from './records.ts';

const limits = {
  /** Number of jobs that one command resumes after a pause, so that it takes only some milliseconds. */
  jobsPerResume: 500,
} as const;

/** Interval between two commands that resume jobs, so that they don't delay other launches. */
const BATCH_INTERVAL_MS = 100;

/** Ends pauses of schedules when their time is reached, and resumes their jobs in batches. */
export class PauseEnds {
  readonly #reader: Pick<StateReader, 'list' | 'refresh' | 'single'>;
  #pauses: readonly SchedulePause[] = [];
  #notBeforeMs = monoMs(0);

  constructor(reader: Pick<StateReader, 'list' | 'refresh' | 'single'>) {
    this.#reader = reader;
  }

  /**
   * Reads the pauses again. Must be called when a pause has begun or ended, and when state changes were missed. Returns
   * the times at which they begin and end, for the planner.
   */
  read(): readonly TimeRange[] {
    this.#pauses = this.#reader.list('schedulePauses');
    return this.#pauses.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs].map(limitAt));
  }

  /**
   * Returns the commands to propose now. One command resumes a limited number of jobs and can get lost, so it is
   * repeated until the pause no longer exists. `isRecorded` returns whether all due times before the given time are
   * recorded. A pause isn't ended before that, because it decides whether these due times are skipped.
   */
  takeDue(nowMs: WallMs, atMs: MonoMs, isRecorded: (beforeMs: WallMs) => boolean): readonly MaintenanceCommand[] {
    if (atMs < this.#notBeforeMs || !this.#pauses.some((pause) => isOver(pause, nowMs))) return [];
    this.#notBeforeMs = monoMs(atMs + BATCH_INTERVAL_MS);
    this.#reader.refresh();
    this.read();
    return this.#pauses
      .filter((pause) => isOver(pause, nowMs) && isRecorded(pause.untilMs))
      .map(({ id }) => ({ type: 'resumeSchedules', id, nowNs: wallNsOf(nowMs), jobs: limits.jobsPerResume }));
  }

  /** Whether a pause prevents the run of this due time, and the job doesn't run when the pause ends either. */
  skips(job: SelectableJob | undefined, atMs: WallMs): boolean {
    const covering = this.#pauses.filter(
      ({ fromMs, untilMs, selector }) =>
        fromMs <= atMs && atMs < untilMs && job !== undefined && selectsJob(selector, job),
    );
    return covering.length > 0 && covering.every(({ onResume }) => onResume === 'skip');
  }

  /** When `takeDue` must be called next, in ms from now. */
  nextInMs(nowMs: WallMs, atMs: MonoMs): number {
    const endsInMs = Math.min(...this.#pauses.map(({ untilMs }) => untilMs - nowMs));
    return Math.max(endsInMs, this.#notBeforeMs - atMs);
  }
}

const isOver = ({ untilMs }: SchedulePause, nowMs: WallMs): boolean => untilMs <= nowMs;

/**
 * An empty range at the given time. It makes the planner record the due times before and after that time separately.
 */
const limitAt = (atMs: WallMs): TimeRange => ({ fromMs: atMs, toMs: wallMs(atMs - 1) });
