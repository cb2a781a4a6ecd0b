import { setTimeout as pause } from 'node:timers/promises';
import type { Pool } from 'undici';
import type { Effort } from '../frame/effort.ts';
import type { Scope } from '../frame/scope.ts';
import { coresOf, nextSecondMs, spanOfSeconds } from '../lateness/rounds.ts';
import type { SeenStart } from '../observer/protocol.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { Cluster } from '../support/cluster.ts';
import { ask, askUntilTaken, openPool } from '../support/http.ts';
import { atSchedule, clientConnections, createJobs, type JobBody, untilStoredAtMost } from '../support/jobs.ts';
import { anonymousMegabytes } from '../support/processes.ts';
import { type Contender, type Lineup, prepareEach, Rounds } from './contenders.ts';
import type { CountedSeconds } from './each-second.ts';

const secondMs = 1_000;
/** By default, Dkron stores 100 runs of a job. Carillon stores up to ten more, and then deletes those together. */
const deletedTogether = 10;
const maxStoredRuns = 100 + deletedTogether;
const settleMs = 1_000;
/** Minimum number of manual runs of a job that stores only one. */
const warmUpRuns = 1;
/** Generous, because three servers of Dkron need several milliseconds. */
export const savingMsPerJob = 12;
/** A server has worked off its backlog if it starts nothing for this time. */
const silenceMs = 400;

/** The jobs of a measurement. */
export interface Workload {
  readonly servers: number;
  /** Their schedule is replaced. */
  readonly jobs: readonly JobBody[];
  /** Whether each job is due only once, at another instant, instead of at each full second. */
  readonly isSpread: boolean;
  /** Returns the starts since the last call. */
  readonly hear: () => Promise<readonly SeenStart[]> | readonly SeenStart[];
}

/** What was observed while the jobs of one program were due. */
export interface SteadyRound extends CountedSeconds {
  /** Includes the starts shortly before and after the counted seconds. */
  readonly starts: readonly SeenStart[];
  /** Starts in the counted seconds, as a percentage of the due times. */
  readonly startedPercent: number;
  /** CPU time of all servers and their child processes. */
  readonly cpuMsPerLaunch: number;
  readonly megabytes: number;
}

/**
 * Measures launches in the steady state: each job already has as many runs as the default retention allows, so an old
 * run is deleted for each new one. Only the public API is used, so this works with every release and with Dkron.
 */
export async function steadyRounds(
  scope: Scope,
  lineup: Lineup,
  workload: Workload,
  effort: Effort,
): Promise<Rounds<SteadyRound>> {
  const jobsOf = await prepareEach(lineup, (one) => SteadyJobs.start(scope, one, workload));
  const seconds = measuredSeconds(effort);
  return Rounds.run(lineup, effort.amount(2, 1), (one) => jobsOf(one).measure(seconds));
}

/** Each job that is due every second deletes one group of runs in this time. */
export const measuredSeconds = (effort: Effort): number => effort.amount(deletedTogether, 2);

/** The servers of one program. Their jobs only have a schedule during `measure`, so that programs can take turns. */
class SteadyJobs {
  readonly #name: string;
  readonly #pids: readonly number[];
  readonly #pool: Pool;
  readonly #workload: Workload;

  private constructor(name: string, pids: readonly number[], pool: Pool, workload: Workload) {
    this.#name = name;
    this.#pids = pids;
    this.#pool = pool;
    this.#workload = workload;
  }

  static async start(scope: Scope, { name, program }: Contender, workload: Workload): Promise<SteadyJobs> {
    const cluster = await Cluster.start(scope, workload.servers, program);
    const pool = openPool(scope, (await cluster.leader()).url, clientConnections);
    const jobs = new SteadyJobs(name, cluster.pids, pool, workload);
    await jobs.#schedule('@manually');
    await jobs.#fillHistory();
    return jobs;
  }

  async measure(seconds: number): Promise<SteadyRound> {
    const { jobs, isSpread } = this.#workload;
    if (!isSpread) await this.#schedule('* * * * * *');
    const fromMs = isSpread ? await this.#spread(seconds) : nextSecondMs(settleMs);
    const span = spanOfSeconds(fromMs, seconds);
    const cores = await coresOf(this.#pids, false, span);
    const megabytes = anonymousMegabytes(this.#pids);
    // Changing the schedule may drop late launches, so those of the last second get time to start.
    await pause(secondMs / 2);
    await this.#schedule('@manually');
    const starts = await this.#untilSilent();
    await this.#checkRetention();
    const started = starts.filter(({ atMs }) => atMs >= span.fromMs && atMs < span.untilMs).length;
    if (started === 0) throw new Error(`${this.#name} started no jobs`);
    return {
      fromMs,
      untilMs: fromMs + seconds * secondMs,
      starts,
      startedPercent: (100 * started) / (jobs.length * (isSpread ? 1 : seconds)),
      cpuMsPerLaunch: (cores * seconds * secondMs) / started,
      megabytes,
    };
  }

  #schedule(schedule: string): Promise<void> {
    return createJobs(
      this.#pool,
      this.#workload.jobs.map((job) => ({ ...job, schedule })),
    );
  }

  /**
   * Makes each job due once in these seconds, and returns the first second. Only `@at` can be due between two full
   * seconds, because intervals are rounded.
   */
  async #spread(seconds: number): Promise<number> {
    const { jobs } = this.#workload;
    const fromMs = nextSecondMs(settleMs + jobs.length * savingMsPerJob);
    const span = spanOfSeconds(fromMs, seconds);
    const dueMs = (index: number): number => span.fromMs + Math.floor((index * seconds * secondMs) / jobs.length);
    await createJobs(
      this.#pool,
      jobs.map((job, index) => ({ ...job, schedule: atSchedule(dueMs(index)) })),
    );
    if (Date.now() > span.fromMs) throw new Error(`${this.#name} could not save the jobs before they were due`);
    return fromMs;
  }

  /** Runs each job manually until retention begins, which also warms up the JIT compilers. */
  async #fillHistory(): Promise<void> {
    const { jobs } = this.#workload;
    const fullRuns = this.#workload.isSpread ? warmUpRuns : maxStoredRuns;
    const names = Array.from({ length: fullRuns + 1 }, () => jobs.map(({ name }) => name)).flat();
    await closedLoop(Math.min(clientConnections, jobs.length), names.length, (index) =>
      askUntilTaken(this.#pool, { method: 'POST', path: `/v1/jobs/${names[index]}`, status: 200 }),
    );
    const started = (await this.#untilSilent()).length;
    if (started < names.length) throw new Error(`${this.#name} started ${started} of ${names.length} manual runs`);
    await this.#checkRetention();
  }

  /** Each job has run more often than its limit, so a server that meets it has deleted runs. Dkron drops `retention`. */
  async #checkRetention(): Promise<void> {
    for (const { name } of this.#workload.jobs.slice(0, deletedTogether)) {
      const { body } = await ask(this.#pool, { method: 'GET', path: `/v1/jobs/${name}`, status: 200 });
      const { retention }: { readonly retention?: { readonly count: number } } = JSON.parse(body);
      await untilStoredAtMost(this.#pool, name, retention?.count ?? maxStoredRuns);
    }
  }

  async #untilSilent(): Promise<readonly SeenStart[]> {
    let starts = await this.#workload.hear();
    for (;;) {
      await pause(silenceMs);
      const more = await this.#workload.hear();
      if (more.length === 0) return starts;
      starts = [...starts, ...more];
    }
  }
}
