import { execFile } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { request } from 'undici';
import type { System } from '../midnight/systems.ts';
import type { Work } from '../outbound/protocol.ts';
import { call } from '../support/http.ts';
import { MemoryWatch } from '../support/memory-watch.ts';
import { Bystander } from './bystander.ts';
import type { Fleet } from './fleet.ts';
import { printStep, type StepCost, StepMeter } from './step-meter.ts';
import { throttle } from './throttle.ts';

/* A day's actions on a large fleet with one server, beside a job that is due every second. */

const limits = {
  /** Each request costs the server processor time, which is being measured. */
  pollMs: 500,
  /** The server must have stopped before the run is due. */
  restartLeadMs: 5_000,
  /** A stop prints a line for each host. */
  commandOutputBytes: 64 << 20,
} as const;

const HOUR_MS = 3_600_000;

export const changeSteps = [
  'run on all',
  'create per_node',
  'edit per_node',
  'run per_node',
  'stop per_node',
  'delete per_node',
] as const;
export const readSteps = [
  'status of the job on all',
  'status of per_node',
  'page Nodes',
  'nodes of the job on all',
  'nodes of per_node',
] as const;

export type ChangeStep = (typeof changeSteps)[number];
export type ReadStep = (typeof readSteps)[number];

export interface ScaleLoad {
  readonly system: System;
  /** An empty folder. */
  readonly folder: string;
  readonly stepLimitMs: number;
  readonly idleMs: number;
  /** How often each read is repeated. */
  readonly reads: number;
}

export interface Day {
  readonly steps: ReadonlyMap<ChangeStep | ReadStep | 'idle', StepCost>;
  /** For each run, the hosts that haven't started it exactly once. A host may miss a run that is stopped. */
  readonly wrongStarts: number;
  readonly restartedActors: number;
  readonly lostAttempts: number;
  readonly idleMegabytes: number;
  readonly peakMegabytes: number;
}

export interface Restart {
  /** From the start of the server until all agents had started the run, or until the time limit. */
  readonly returnMs: number;
  readonly step: StepCost;
  readonly wrongStarts: number;
  readonly restartedActors: number;
  readonly lostAttempts: number;
  readonly peakMegabytes: number;
}

/** The requests that the pages of the web interface make when they are opened. */
const nodesPage = ['/v1/nodes?_end=50', '/v1/nodes?_end=50&recent=true', '/v1/leader', '/v1/servers'];
const jobNodesPage = (job: string): readonly string[] => [
  `/v1/jobs/${job}/nodes?_end=0`,
  `/v1/jobs/${job}/nodes?_start=0&_end=50`,
];

async function until(signal: AbortSignal, isSo: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isSo())) await pause(limits.pollMs, undefined, { signal });
}

/** Returns the status and the body of the response. */
async function send({ leader }: Fleet, method: 'GET' | 'DELETE', path: string): Promise<readonly [number, string]> {
  const { statusCode, body } = await request(leader.url + path, { method });
  return [statusCode, await body.text()];
}

/** Counts the hosts that haven't started the job exactly once since this time. */
function countWrongStarts({ agents }: Fleet, job: string, fromMs: number, mayMiss = false): number {
  const counts = new Map<string, number>();
  for (const { agent, atMs } of agents.startsOf(job)) {
    if (atMs >= fromMs) counts.set(agent, (counts.get(agent) ?? 0) + 1);
  }
  const isWrong = (count: number): boolean => count > 1 || (count === 0 && !mayMiss);
  return agents.names.filter((name) => isWrong(counts.get(name) ?? 0)).length;
}

const highestMegabytes = ({ samples }: MemoryWatch): number =>
  Math.max(...samples.map(({ anonymousMegabytes }) => anonymousMegabytes));

/** The steps, in the order in which they must be taken. */
export class ScaleSteps {
  readonly #fleet: Fleet;
  readonly #load: ScaleLoad;
  readonly #meter: StepMeter;
  readonly #steps = new Map<ChangeStep | ReadStep | 'idle', StepCost>();
  #wrongStarts = 0;

  private constructor(fleet: Fleet, load: ScaleLoad, meter: StepMeter) {
    this.#fleet = fleet;
    this.#load = load;
    this.#meter = meter;
  }

  static async prepare(fleet: Fleet, load: ScaleLoad): Promise<ScaleSteps> {
    const { hosts, registrationMs, leader } = fleet;
    printStep(hosts, 'registration', [
      `${(registrationMs / 1_000).toFixed(1)} s`,
      `${Math.round(leader.privateMegabytes)} MB`,
    ]);
    const bystander = await Bystander.start(fleet, load.folder);
    return new ScaleSteps(fleet, load, new StepMeter(fleet, bystander, load.stepLimitMs));
  }

  async day(): Promise<Day> {
    const memory = new MemoryWatch(this.#fleet.leader.pid);
    try {
      this.#steps.set('idle', await this.#meter.measure('idle', () => pause(this.#load.idleMs)));
      const idleMegabytes = memory.look().anonymousMegabytes;
      await this.#useJobOnAll();
      await this.#usePerNodeJob();
      return {
        steps: this.#steps,
        wrongStarts: this.#wrongStarts,
        restartedActors: await this.#meter.counter('runtime_actor_failures'),
        lostAttempts: await this.#meter.counter('executions_given_up'),
        idleMegabytes,
        peakMegabytes: highestMegabytes(memory),
      };
    } finally {
      memory.stop();
    }
  }

  /** Stops the server, and starts it again after a run on all hosts has become due. `cores` limits the new process. */
  async restart(cores?: number): Promise<Restart> {
    const fleet = this.#fleet;
    const { agents, leader, hosts } = fleet;
    const dueMs = Math.ceil((Date.now() + limits.restartLeadMs) / 1_000) * 1_000;
    const fields = { schedule: `@at ${new Date(dueMs).toISOString()}`, catchup: { window: '1h' } };
    await fleet.save('meanwhile', { runMs: 100, maxLines: 3 }, fields);
    await leader.stop();
    await pause(Math.max(0, dueMs - Date.now()));
    const fromMs = Date.now();
    leader.spawn();
    const memory = new MemoryWatch(leader.pid);
    const endThrottle = cores === undefined ? undefined : throttle([leader.pid], cores);
    try {
      const step = await this.#meter.change('restart', async (signal) => {
        await leader.untilServes(this.#load.stepLimitMs);
        await this.#untilRecorded(signal, 'meanwhile', hosts);
      });
      const lastStartMs = agents.startsOf('meanwhile').reduce((last, { atMs }) => Math.max(last, atMs), fromMs);
      return {
        returnMs: (step.failure === null ? lastStartMs : Date.now()) - fromMs,
        step,
        wrongStarts: countWrongStarts(fleet, 'meanwhile', 0),
        restartedActors: await this.#meter.counter('runtime_actor_failures'),
        lostAttempts: await this.#meter.counter('executions_given_up'),
        peakMegabytes: highestMegabytes(memory),
      };
    } finally {
      endThrottle?.();
      memory.stop();
    }
  }

  async #useJobOnAll(): Promise<void> {
    const fleet = this.#fleet;
    const { hosts } = fleet;
    // Durations grow with the fleet, so that attempts end at the same rate at each size, and share writes equally.
    await fleet.save('all', { runMs: hosts / 2, spreadMs: hosts * 3, maxLines: 3, failPercent: 2 });
    await this.#change('run on all', async (signal) => {
      await fleet.start('all');
      await this.#untilRecorded(signal, 'all', hosts);
    });
    this.#wrongStarts += countWrongStarts(fleet, 'all', 0);
    await this.#read('status of the job on all', (signal) => this.#command(signal, 'status', 'all'));
    await this.#read('nodes of the job on all', () => this.#open(jobNodesPage('all')));
    await this.#read('page Nodes', () => this.#open(nodesPage));
  }

  async #usePerNodeJob(): Promise<void> {
    const fleet = this.#fleet;
    const { agents, hosts } = fleet;
    const save = (work: Work): Promise<void> => fleet.save('each', work, { per_node: true, schedule: '0 H H 1 6 *' });
    const ends = [agents.names[0], agents.names.at(-1)];
    const instancesRespond = async (status: number): Promise<boolean> => {
      const responses = await Promise.all(ends.map((node) => send(fleet, 'GET', `/v1/jobs/each@${node}`)));
      return responses.every(([given]) => given === status);
    };
    await this.#change('create per_node', async (signal) => {
      await save({ runMs: 100 });
      await until(signal, () => instancesRespond(200));
    });
    await this.#change('edit per_node', () => save({ runMs: 50, spreadMs: 300, maxLines: 3, failPercent: 2 }));
    await this.#change('run per_node', async (signal) => {
      await fleet.start('each');
      await this.#untilRecorded(signal, 'each', hosts);
    });
    this.#wrongStarts += countWrongStarts(fleet, 'each', 0);
    await this.#read('status of per_node', (signal) => this.#command(signal, 'status', 'each'));
    await this.#read('nodes of per_node', () => this.#open(jobNodesPage('each')));
    const hangingFromMs = Date.now();
    await this.#change('stop per_node', async (signal) => {
      await save({ runMs: HOUR_MS });
      const goal = agents.startsOf('each').length + hosts / 2;
      await fleet.start('each');
      await until(signal, () => agents.startsOf('each').length >= goal);
      await this.#command(signal, 'stop', 'each', '--all', '--waiting', '--wait');
      await until(signal, () => agents.endsOf('each').length === agents.startsOf('each').length);
    });
    this.#wrongStarts += countWrongStarts(fleet, 'each', hangingFromMs, true);
    await this.#change('delete per_node', async (signal) => {
      const [status, text] = await send(fleet, 'DELETE', '/v1/jobs/each');
      if (status >= 300) throw new Error(`${status} ${text}`);
      await until(signal, () => instancesRespond(404));
    });
  }

  async #change(name: ChangeStep, work: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
    this.#steps.set(name, await this.#meter.change(name, work));
  }

  async #read(name: ReadStep, work: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
    const cost = await this.#meter.measure(name, async (signal) => {
      for (let read = 0; read < this.#load.reads; read += 1) await work(signal);
    });
    this.#steps.set(name, cost);
  }

  /** The server is only asked when the agents have ended their attempts. */
  async #untilRecorded(signal: AbortSignal, job: string, attempts: number): Promise<void> {
    await until(signal, () => this.#fleet.agents.endsOf(job).length >= attempts);
    await until(signal, async () => (await this.#fleet.recorded(job)) >= attempts);
  }

  async #open(paths: readonly string[]): Promise<void> {
    await Promise.all(paths.map((path) => call(this.#fleet.leader, path)));
  }

  async #command(signal: AbortSignal, ...words: readonly string[]): Promise<void> {
    const [program = '', ...before] = this.#load.system.command;
    const env = { PATH: process.env.PATH, CARILLON_API: this.#fleet.leader.url };
    await promisify(execFile)(program, [...before, ...words], { env, signal, maxBuffer: limits.commandOutputBytes });
  }
}
