import { setTimeout as pause } from 'node:timers/promises';
import type { Pool } from 'undici';
import { assert } from '../../src/common/assert.ts';
import { limits } from '../../src/executors/shell/executor.ts';
import { ShellSlots } from '../baselines/shell-slots.ts';
import type { Effort } from '../frame/effort.ts';
import type { Findings } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Suite } from '../frame/suite.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { ask, openPool } from '../support/http.ts';
import { atSchedule, clientConnections, createJobs } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { barePool, type Contender, experimentSuite, type Pair, Rounds } from './contenders.ts';

const secondMs = 1_000;
const command = '/usr/bin/true';
const pollMs = 100;
const endsWithinMs = 120_000;
/** Listing all jobs would slow down the server, so it is only done when this number of single jobs has ended. */
const sampledJobs = 20;

export const throughputBeside = (pair: Pair): Suite =>
  experimentSuite(
    'throughput',
    'shell jobs that are due at the same time, until the last one has ended, while each run replaces a stored one',
    (scope, effort) => {
      const count = effort.amount(1_000, 20);
      return { name: `${count} shell jobs at the same time`, run: () => measure(scope, pair, count, effort) };
    },
  );

async function measure(scope: Scope, pair: Pair, count: number, effort: Effort): Promise<Findings> {
  const ours = await Bursts.start(scope, pair.ours, count);
  const other = await Bursts.start(scope, pair.other, count);
  const slots = new ShellSlots(scope, limits.shellPoolSize);
  const rawRates: number[] = [];
  const rounds = await Rounds.run(pair, effort.amount(3, 1), async (one) => {
    if (one !== pair.ours) return other.ratePerSecond();
    const { elapsedMs } = await closedLoop(limits.shellPoolSize, count, async () => {
      assert((await slots.run(command)).exitCode === 0, 'the command succeeds');
    });
    rawRates.push((count * secondMs) / elapsedMs);
    return ours.ratePerSecond();
  });
  const rate = rounds.reading('launches', 'per second', (perSecond) => perSecond);
  return { readings: [rate, { ...rate, baseline: { contender: barePool, value: median(rawRates) } }], curves: [] };
}

interface ShownJob {
  readonly error_count: number;
  readonly last_success: string | null;
}

/**
 * A server whose jobs store only one run, because a hundred runs of each would take minutes to create. Dkron ignores
 * this setting, and deletes nothing here.
 */
class Bursts {
  readonly #pool: Pool;
  readonly #names: readonly string[];
  /** How long it last took to save all jobs. */
  #savingMs = 0;

  private constructor(pool: Pool, count: number) {
    this.#pool = pool;
    this.#names = Array.from({ length: count }, (_, at) => `burst-${at}`);
  }

  static async start(scope: Scope, { program }: Contender, count: number): Promise<Bursts> {
    const node = await NodeProcess.start(scope, program);
    const bursts = new Bursts(openPool(scope, node.url, clientConnections), count);
    await bursts.#schedule('@manually');
    // Creates the runs that the first measurement deletes, and warms up the JIT compilers.
    await bursts.ratePerSecond();
    return bursts;
  }

  async ratePerSecond(): Promise<number> {
    const dueMs = Math.ceil(Date.now() + 1.25 * this.#savingMs + secondMs / 2);
    await this.#schedule(atSchedule(dueMs));
    const isInTime = Date.now() < dueMs;
    await pause(Math.max(0, dueMs - Date.now()));
    // Jobs that were saved too late aren't due. The next attempt gets more time.
    if (!isInTime) return this.ratePerSecond();
    const step = Math.ceil(this.#names.length / sampledJobs);
    for (const name of this.#names.filter((_name, at) => at % step === step - 1)) {
      await this.#lastEndMs(`/v1/jobs/${name}`, dueMs);
    }
    return (this.#names.length * secondMs) / ((await this.#lastEndMs('/v1/jobs', dueMs)) - dueMs);
  }

  async #schedule(schedule: string): Promise<void> {
    const begunAt = performance.now();
    const settings = { schedule, retention: { count: 1 }, executor: 'shell', executor_config: { command } };
    await createJobs(
      this.#pool,
      this.#names.map((name) => ({ name, ...settings })),
    );
    this.#savingMs = performance.now() - begunAt;
  }

  /** Waits until the job or jobs at `path` have succeeded, and returns when the last one ended according to the server. */
  async #lastEndMs(path: string, dueMs: number): Promise<number> {
    for (;;) {
      const shown: ShownJob | ShownJob[] = JSON.parse(
        (await ask(this.#pool, { method: 'GET', path, status: 200 })).body,
      );
      const jobs = [shown].flat();
      if (jobs.some((job) => job.error_count > 0)) throw new Error(`${path}: a job has failed`);
      const ends = jobs.map((job) => Date.parse(job.last_success ?? ''));
      if (ends.every((endMs) => endMs >= dueMs)) return Math.max(...ends);
      if (Date.now() > dueMs + endsWithinMs) throw new Error(`${path}: a job has not ended in time`);
      await pause(pollMs);
    }
  }
}
