import type { JobName, Stamp, WallMs } from '../../common/units.ts';
import { amount, flag, later, listOf, long, oneOf, record, type Static, text } from '../../encoding/shapes.ts';
import { jobSelector, type SelectableJob, selectsJob } from '../jobs/job-selector.ts';
import { parentEnd } from '../jobs/records.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';

/** What happens when a pause ends: each job that was due runs once, or not at all. */
export const resumeRules = ['run-once', 'skip'] as const;

/**
 * A pause of schedules. The selected jobs don't start if they are due from `fromMs` (inclusive) to `untilMs`
 * (exclusive). The pause is deleted when all its jobs have resumed.
 */
export const schedulePause = record({
  id: text(),
  selector: jobSelector,
  reason: text(),
  onResume: oneOf(...resumeRules),
  /** The name of the client's token. */
  by: text(),
  fromMs: amount<WallMs>(),
  untilMs: amount<WallMs>(),
  /** Whether the pause has ended, and its jobs are being resumed. */
  isEnded: flag,
});
export type SchedulePause = Static<typeof schedulePause>;

/** A job that was due during a pause. */
export const pausedJob = record({
  /**
   * ID (stamp) of the note that lists the due times skipped during the pause. 0 if there is none, because the job was
   * only due during another pause, which ended earlier.
   */
  note: long<Stamp>(),
  /** The latest due time. */
  dueMs: amount<WallMs>(),
  /** Whether the job runs once when the pause ends. */
  isOwed: flag,
  /** The parent runs that would have triggered the job. Undefined if it was due by its own schedule. */
  follows: later(listOf(parentEnd)),
});
export type PausedJob = Static<typeof pausedJob>;

const keyOf = ({ id }: Pick<SchedulePause, 'id'>, job: JobName): string => `${id}\0${job}`;

/** Stores the pauses and the jobs that were due during each of them. */
export class PauseLedger {
  readonly #pauses: OverlayTable<SchedulePause>;
  readonly #jobs: OverlayTable<PausedJob>;
  /** All pauses, oldest first. Cached because every launch needs them. Null if they have to be read again. */
  #all: readonly SchedulePause[] | null = null;

  constructor(overlay: Overlay) {
    this.#pauses = overlay.table('schedulePauses');
    this.#jobs = overlay.table('pausedJobs', () => false);
  }

  get all(): readonly SchedulePause[] {
    if (this.#all !== null) return this.#all;
    const all: SchedulePause[] = [];
    this.#pauses.visit('', (_, pause) => all.push(pause) > 0);
    this.#all = all.sort((a, b) => a.fromMs - b.fromMs || (a.id < b.id ? -1 : 1));
    return this.#all;
  }

  get(id: string): SchedulePause | undefined {
    return this.all.find((pause) => pause.id === id);
  }

  /** Returns the pauses that apply to a job at the given time, oldest first. */
  covering(job: SelectableJob, atMs: WallMs): readonly SchedulePause[] {
    return this.all.filter((pause) => pause.fromMs <= atMs && atMs < pause.untilMs && selectsJob(pause.selector, job));
  }

  put(pause: SchedulePause): void {
    this.#pauses.put(pause.id, pause);
    this.#all = null;
  }

  delete({ id }: SchedulePause): void {
    this.#pauses.delete(id);
    this.#all = null;
  }

  pausedJob(pause: SchedulePause, job: JobName): PausedJob | undefined {
    return this.#jobs.get(keyOf(pause, job));
  }

  putPausedJob(pause: SchedulePause, job: JobName, paused: PausedJob): void {
    this.#jobs.put(keyOf(pause, job), paused);
  }

  deletePausedJob(pause: SchedulePause, job: JobName): void {
    this.#jobs.delete(keyOf(pause, job));
  }

  /** Returns up to `limit` jobs that were due during the pause and haven't been resumed yet. */
  pausedJobs(pause: SchedulePause, limit: number): readonly { readonly job: JobName; readonly paused: PausedJob }[] {
    const found: { readonly job: JobName; readonly paused: PausedJob }[] = [];
    const prefix = keyOf(pause, '' as JobName);
    this.#jobs.visit(prefix, (key, paused) => {
      found.push({ job: key.slice(prefix.length) as JobName, paused });
      return found.length < limit;
    });
    return found;
  }

  /**
   * Deletes the records that the job was due during pauses, so that it doesn't run when they end. Called when the job
   * was deleted or has started. With `untilMs`, only pauses that end at or before this time are considered.
   */
  forget(job: JobName, untilMs: number = Number.POSITIVE_INFINITY): void {
    for (const pause of this.endedFor(job, untilMs)) this.deletePausedJob(pause, job);
  }

  /** Returns the pauses that end at or before this time, and during which the job was due. */
  endedFor(job: JobName, untilMs: number): readonly SchedulePause[] {
    return this.all.filter((pause) => pause.untilMs <= untilMs && this.pausedJob(pause, job) !== undefined);
  }
}
