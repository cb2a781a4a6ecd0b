import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import type { Findings } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { Observer } from '../observer/observer.ts';
import { openPool } from '../support/http.ts';
import { clientConnections, createJobs, storeJobs } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { RealClock } from '../support/real-clock.ts';
import { type Contender, type Lineup, prepareEach, Rounds } from './contenders.ts';
import { eachSecondJob } from './launches.ts';

const withinMs = 120_000;
const pollMs = 10;

export const restartBeside = (lineup: Lineup): Suite => ({
  name: 'restart',
  about: 'a server that is stopped and started again, with stored jobs and one job that is due each second',
  async open(scope, effort) {
    const stored = effort.amount(5_000, 50);
    const serverOf = await prepareEach(lineup, (one) => Stored.start(scope, one, stored));
    return [restart(lineup, serverOf, stored, effort.amount(3, 1))];
  },
});

function restart(lineup: Lineup, serverOf: (one: Contender) => Stored, stored: number, times: number): Experiment {
  return {
    type: 'experiment',
    name: `a restart with ${stored} jobs`,
    async run(): Promise<Findings> {
      const rounds = await Rounds.run(lineup, times, (one) => serverOf(one).restart());
      return {
        readings: [
          ...rounds.readings('first complete list of jobs', 'ms', ({ listMs }) => listMs),
          ...rounds.readings('first launch', 'ms', ({ launchMs }) => launchMs),
        ],
        curves: [],
      };
    },
  };
}

/** A server that stores jobs. */
class Stored {
  readonly #node: NodeProcess;
  readonly #observer: Observer;
  readonly #total: string;
  readonly #clock = new RealClock();

  private constructor(node: NodeProcess, observer: Observer, total: number) {
    this.#node = node;
    this.#observer = observer;
    this.#total = String(total);
  }

  static async start(scope: Scope, { program }: Contender, jobs: number): Promise<Stored> {
    const node = await NodeProcess.start(scope, program);
    const pool = openPool(scope, node.url, clientConnections);
    await storeJobs(pool, jobs);
    const observer = new Observer(scope, 0);
    await createJobs(pool, [eachSecondJob(observer, 'each-second')]);
    return new Stored(node, observer, jobs + 1);
  }

  /** Returns the time since the start of the process in milliseconds. */
  async restart(): Promise<{ readonly listMs: number; readonly launchMs: number }> {
    await this.#node.stop();
    await this.#observer.hear();
    const begunMs = this.#clock.nowMs();
    this.#node.spawn();
    await this.#until('the server lists all jobs', () => this.#listsAll());
    const listMs = this.#clock.nowMs() - begunMs;
    let launchedMs = Number.NaN;
    await this.#until('the server starts a job', async () => {
      launchedMs = (await this.#observer.hear())[0]?.atMs ?? launchedMs;
      return !Number.isNaN(launchedMs);
    });
    return { listMs, launchMs: launchedMs - begunMs };
  }

  /** Dkron already responds before it has loaded its jobs. */
  async #listsAll(): Promise<boolean> {
    try {
      const { headers, body } = await request(`${this.#node.url}/v1/jobs?_start=0&_end=1`);
      await body.dump();
      return headers['x-total-count'] === this.#total;
    } catch {
      return false;
    }
  }

  async #until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + withinMs;
    while (!(await isSo())) {
      if (performance.now() > deadline) throw new Error(`timeout after ${withinMs / 1_000} s: ${what}`);
      await pause(pollMs);
    }
  }
}
