import type { JobName, WallMs } from '../../common/units.ts';
import { type SelectableJob, selectsJob } from '../jobs/job-selector.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';
import type { PausedJob, SchedulePause } from './records.ts';

export const pausedJobKey = ({ id }: Pick<SchedulePause, 'id'>, job: JobName): string => `${id}\0${job}`;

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
    return this.#jobs.get(pausedJobKey(pause, job));
  }

  putPausedJob(pause: SchedulePause, job: JobName, paused: PausedJob): void {
    this.#jobs.put(pausedJobKey(pause, job), paused);
  }

  deletePausedJob(pause: SchedulePause, job: JobName): void {
    this.#jobs.delete(pausedJobKey(pause, job));
  }

  /** Returns up to `limit` jobs that were due during the pause and haven't been resumed yet. */
  pausedJobs(pause: SchedulePause, limit: number): readonly { readonly job: JobName; readonly paused: PausedJob }[] {
    const found: { readonly job: JobName; readonly paused: PausedJob }[] = [];
    const prefix = pausedJobKey(pause, '' as JobName);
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
