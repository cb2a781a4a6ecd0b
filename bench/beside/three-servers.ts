import { setTimeout as pause } from 'node:timers/promises';
import type { Pool } from 'undici';
import { assert } from '../../src/common/assert.ts';
import type { Scope } from '../frame/scope.ts';
import { Observer } from '../observer/observer.ts';
import { Cluster } from '../support/cluster.ts';
import { openPool } from '../support/http.ts';
import { atSchedule, clientConnections, createJobs, type JobBody } from '../support/jobs.ts';
import { processorSeconds, wakeUpsByThread } from '../support/processes.ts';
import type { Contender } from './contenders.ts';
import { eachSecondJob } from './launches.ts';
import { savingMsPerJob } from './steady-jobs.ts';

const secondMs = 1_000;
const minLeadMs = 2_000;
export const launchesPerSecond = 20;

/** What all servers together have used in a period. */
export interface Usage {
  /** Includes the child processes. */
  readonly cpuMs: number;
  /** By the name of the thread. Doesn't include the child processes. */
  readonly wakeUps: ReadonlyMap<string, number>;
}

/** The three servers of one program. */
export class ThreeServers {
  readonly leader: Pool;
  readonly follower: Pool;
  readonly observer: Observer;
  readonly #pids: readonly number[];
  #jobCount = 0;

  private constructor(leader: Pool, follower: Pool, observer: Observer, pids: readonly number[]) {
    this.leader = leader;
    this.follower = follower;
    this.observer = observer;
    this.#pids = pids;
  }

  static async start(scope: Scope, { program }: Contender): Promise<ThreeServers> {
    const cluster = await Cluster.start(scope, 3, program);
    const leader = await cluster.leader();
    const follower = cluster.servers.find((server) => server !== leader);
    assert(follower !== undefined, 'there is a follower');
    const [toLeader, toFollower] = [openPool(scope, leader.url, clientConnections), openPool(scope, follower.url, 1)];
    return new ThreeServers(toLeader, toFollower, new Observer(scope, 0), cluster.pids);
  }

  /** Returns a job with a new name, which tells the observer its name and due time. */
  job(dueMs: number | null): JobBody {
    this.#jobCount += 1;
    const name = `job-${this.#jobCount}`;
    return {
      ...eachSecondJob(this.observer, name),
      schedule: dueMs === null ? '@manually' : atSchedule(dueMs),
      executor_config: { shell: 'true', command: this.observer.echo(name, dueMs ?? 0) },
    };
  }

  /** Creates jobs that are due one after the other in these seconds, and returns when the first one is due. */
  async scatter(seconds: number): Promise<number> {
    const count = seconds * launchesPerSecond;
    const fromMs = Date.now() + minLeadMs + count * savingMsPerJob;
    const jobs = Array.from({ length: count }, (_, at) => this.job(fromMs + (at * secondMs) / launchesPerSecond));
    await createJobs(this.leader, jobs);
    if (Date.now() > fromMs) throw new Error('the jobs could not be saved before they were due');
    return fromMs;
  }

  async usage(fromMs: number, seconds: number): Promise<Usage> {
    await pauseUntil(fromMs);
    const [cpuBefore, before] = [processorSeconds(this.#pids), wakeUpsByThread(this.#pids)];
    await pauseUntil(fromMs + seconds * secondMs);
    const [cpuAfter, after] = [processorSeconds(this.#pids), wakeUpsByThread(this.#pids)];
    return {
      cpuMs: (cpuAfter - cpuBefore) * secondMs,
      wakeUps: new Map([...after].map(([thread, count]) => [thread, count - (before.get(thread) ?? 0)])),
    };
  }
}

export const pauseUntil = (atMs: number): Promise<void> => pause(Math.max(0, atMs - Date.now()));
