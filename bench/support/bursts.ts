import { setTimeout as pause } from 'node:timers/promises';
import type { Pool } from 'undici';
import type { Work } from './due-jobs.ts';
import { ask } from './http.ts';
import { atSchedule, createJobs } from './jobs.ts';

const secondMs = 1_000;
const pollMs = 100;
const endsWithinMs = 120_000;
/** Listing all jobs would slow down the server, so it is only done when this number of single jobs has ended. */
const sampledJobs = 20;

/** The field of a job that shows the expected end of its run. */
type End = 'last_success' | 'last_error';

type ShownJob = Readonly<Record<End, string | null>> & { readonly name: string };

/**
 * Jobs that are repeatedly due at the same time. They store only one run, because a hundred runs of each would take
 * minutes to create. Dkron ignores this setting, and deletes nothing here.
 */
export class Bursts {
  readonly #pool: Pool;
  readonly #names: ReadonlySet<string>;
  /** How long it last took to save all jobs. */
  #savingMs = 0;

  private constructor(pool: Pool, names: readonly string[]) {
    this.#pool = pool;
    this.#names = new Set(names);
  }

  static async start(pool: Pool, prefix: string, count: number, work: Work): Promise<Bursts> {
    const bursts = new Bursts(
      pool,
      Array.from({ length: count }, (_, at) => `${prefix}-${at}`),
    );
    await bursts.#schedule('@manually', work);
    // Creates the runs that the first measurement deletes, and warms up the JIT compilers.
    await bursts.ratePerSecond(work);
    return bursts;
  }

  async ratePerSecond(work: Work, end: End = 'last_success'): Promise<number> {
    const dueMs = Math.ceil(Date.now() + 1.25 * this.#savingMs + secondMs / 2);
    await this.#schedule(atSchedule(dueMs), work);
    const isInTime = Date.now() < dueMs;
    await pause(Math.max(0, dueMs - Date.now()));
    // Jobs that were saved too late aren't due. The next attempt gets more time.
    if (!isInTime) return this.ratePerSecond(work, end);
    const step = Math.ceil(this.#names.size / sampledJobs);
    for (const name of [...this.#names].filter((_name, at) => at % step === step - 1)) {
      await this.#lastEndMs(`/v1/jobs/${name}`, dueMs, end);
    }
    return (this.#names.size * secondMs) / ((await this.#lastEndMs('/v1/jobs', dueMs, end)) - dueMs);
  }

  async #schedule(schedule: string, work: Work): Promise<void> {
    const begunAt = performance.now();
    await createJobs(
      this.#pool,
      [...this.#names].map((name) => ({ name, schedule, retention: { count: 1 }, ...work })),
    );
    this.#savingMs = performance.now() - begunAt;
  }

  /** Waits until the job or jobs at `path` have ended, and returns when the last one did according to the server. */
  async #lastEndMs(path: string, dueMs: number, end: End): Promise<number> {
    const wrongEnd = end === 'last_success' ? 'last_error' : 'last_success';
    for (;;) {
      const shown: ShownJob | ShownJob[] = JSON.parse(
        (await ask(this.#pool, { method: 'GET', path, status: 200 })).body,
      );
      const jobs = [shown].flat().filter(({ name }) => this.#names.has(name));
      if (jobs.some((job) => Date.parse(job[wrongEnd] ?? '') >= dueMs))
        throw new Error(`${path}: a job has an unexpected ${wrongEnd}`);
      const ends = jobs.map((job) => Date.parse(job[end] ?? ''));
      if (ends.every((endMs) => endMs >= dueMs)) return Math.max(...ends);
      if (Date.now() > dueMs + endsWithinMs) throw new Error(`${path}: a job has not ended in time`);
      await pause(pollMs);
    }
  }
}
