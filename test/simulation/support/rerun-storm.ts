import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { textOf } from '../../support/api/api-harness.ts';
import { watchCommitted } from './committed-log.ts';
import { Fleet } from './fleet.ts';
import type { Entries } from './replica.ts';
import { judgeRuns } from './run-judge.ts';

interface ShownStep {
  readonly job: string;
  readonly scheduled_at: string;
  readonly after: readonly number[];
  readonly state: string;
}

interface ShownRerun {
  readonly id: number;
  readonly state: string;
  readonly cancelled: number;
  readonly steps: readonly ShownStep[];
}

/** A process that has started. */
interface Start {
  readonly key: string;
  readonly job: string;
  readonly executionId: string;
  /** Attempts that were running on any node at that moment. */
  readonly beside: readonly string[];
}

/** Within this time, a rerun of this size must end, including elections. */
const REPAIRED_WITHIN_MS = 240_000;

/**
 * The jobs of the night. `report` starts after `extract`. `alone` must not overlap with its own runs, and continues to
 * run on its schedule during the rerun.
 */
const schedules = { extract: '*/3 * * * * *', report: '', broken: '*/4 * * * * *', alone: '*/2 * * * * *' };
type Name = keyof typeof schedules;

const others: { readonly [Job in Name]: object } = {
  extract: {},
  report: { parent_job: 'extract' },
  broken: { catchup: { policy: 'skip' } },
  alone: { concurrency: 'forbid' },
};

const keyOf = (job: string, scheduledAtMs: number): string => `${job} ${new Date(scheduledAtMs).toISOString()}`;
const keyOfStep = ({ job, scheduled_at }: ShownStep): string => keyOf(job, Date.parse(scheduled_at));

/**
 * A night in which jobs fail, and the rerun that repairs this. Jobs only run on agents, which stay alive while leaders
 * die.
 */
class BadNight {
  readonly entries: Entries;
  readonly #fleet: Fleet;
  readonly #random: Prng;
  readonly #starts: Start[] = [];

  constructor(seed: number) {
    this.#fleet = new Fleet(seed, { servers: 3, agents: 2 });
    this.entries = watchCommitted(this.#fleet.servers);
    this.#random = this.#fleet.simulation.random.fork('repair');
    for (const { machine } of this.#fleet.all) {
      machine.onBegin = ({ jobName: job, scheduledAtMs, executionId }) => {
        const beside = this.#fleet.all.flatMap((node) => node.machine.running);
        this.#starts.push({ key: keyOf(job, scheduledAtMs), job, executionId, beside });
      };
    }
  }

  /** First only the reports fail, then all jobs, and then all servers are down for a while. */
  pass(): void {
    const { simulation, servers } = this.#fleet;
    this.#fleet.awaitLeader();
    simulation.runFor(2_000);
    const failing = { run_ms: '20', fail: 'disk full' };
    for (const name of ['extract', 'report', 'broken', 'alone'] as const)
      this.#set(name, schedules[name], name === 'extract' ? { run_ms: '20' } : failing);
    simulation.runFor(this.#random.between(4_000, 8_000));
    this.#set('extract', schedules.extract, failing);
    simulation.runFor(this.#random.between(4_000, 10_000));
    for (const server of servers) server.crash();
    simulation.runFor(this.#random.between(4_000, 10_000));
    for (const { node } of servers) node.start();
    this.#fleet.awaitLeader();
    simulation.runFor(3_000);
  }

  repair(): void {
    const { simulation } = this.#fleet;
    const run = (): { readonly run_ms: string } => ({ run_ms: String(this.#random.between(50, 1_500)) });
    this.#set('extract', '@manually', run());
    this.#set('report', '', run());
    this.#set('broken', '@manually', { ...run(), fail: 'still broken' });
    this.#set('alone', schedules.alone, run());
    simulation.runFor(4_000);
    const before = this.#starts.length;
    const atOnce = this.#random.between(1, 4);
    const { id } = this.#begin(atOnce);
    const isStopped = this.#random.below(4) === 0;
    for (let deaths = this.#random.between(1, 3); deaths > 0; deaths -= 1) {
      simulation.runFor(this.#random.below(3_000));
      this.#endLeader();
    }
    const stopped = isStopped ? this.#ask<ShownRerun | null>('DELETE', `/v1/reruns/${id}`) : null;
    const ended = this.#awaitEnd(id);
    assert(ended.cancelled >= (stopped?.cancelled ?? 0), 'a rerun that was stopped has started further steps');
    simulation.runFor(3_000);
    this.#judge(ended, this.#starts.slice(before), atOnce);
  }

  /** Starts the rerun. The leader may die meanwhile, so that it is unknown whether it has started. */
  #begin(atOnce: number): ShownRerun {
    const { simulation, servers } = this.#fleet;
    const period = { from: new Date(simulation.nowMs - 3_600_000).toISOString() };
    for (;;) {
      const { id: plan } = this.#ask<{ id: string }>('POST', '/v1/reruns/plan', period);
      const leader = this.#fleet.awaitLeader();
      const follower = servers.find((server) => server !== leader);
      assert(follower !== undefined, 'there are three servers');
      let hasEnded = false;
      const body = JSON.stringify({ ...period, plan, at_once: atOnce });
      follower.http.request('POST', '/v1/reruns', body, () => {
        hasEnded = true;
      });
      if (this.#random.below(2) === 0) {
        simulation.runFor(this.#random.below(12));
        this.#endLeader();
      }
      simulation.runUntil(() => hasEnded, 30_000);
      const [begun, ...more] = this.#ask<readonly ShownRerun[]>('GET', '/v1/reruns?consistent');
      assert(more.length === 0, 'a rerun that was requested once has begun twice');
      if (begun !== undefined) return begun;
    }
  }

  #set(name: Name, schedule: string, config: object): void {
    const job = { name, schedule, tags: { kind: 'agent:1' }, executor: 'simulated', executor_config: config };
    this.#ask('POST', '/v1/jobs', { ...job, ...others[name] });
  }

  #endLeader(): void {
    const leader = this.#fleet.awaitLeader();
    leader.crash();
    this.#fleet.simulation.runFor(this.#random.between(500, 4_000));
    leader.node.start();
  }

  #ask<Answer>(method: string, target: string, body?: object): Answer {
    const text = body === undefined ? '' : JSON.stringify(body);
    for (let attempts = 0; attempts < 20; attempts += 1) {
      const end = this.#fleet.request(this.#fleet.awaitLeader(), method, target, text);
      if (end.type === 'answered' && end.answer.status < 300) return JSON.parse(textOf(end.answer));
      // The rerun had already ended.
      if (end.type === 'answered' && end.answer.status === 404 && method === 'DELETE') return JSON.parse('null');
      this.#fleet.simulation.runFor(500);
    }
    return assert(false, `${method} ${target} is answered within ten seconds`) as never;
  }

  #awaitEnd(id: number): ShownRerun {
    const { simulation } = this.#fleet;
    const untilMs = simulation.nowMs + REPAIRED_WITHIN_MS;
    for (;;) {
      const rerun = this.#ask<ShownRerun>('GET', `/v1/reruns/${id}`);
      if (rerun.state === 'finished' || rerun.state === 'stopped') return rerun;
      assert(simulation.nowMs < untilMs, `the rerun does not end: ${JSON.stringify(rerun)}`);
      simulation.runFor(1_000);
    }
  }

  #judge({ steps }: ShownRerun, starts: readonly Start[], atOnce: number): void {
    const keys = new Set(steps.map(keyOfStep));
    const own = starts.filter(({ key }) => keys.has(key));
    const idOf = new Map(own.map(({ key, executionId }) => [key, executionId]));
    const ids = new Set(idOf.values());
    assert(steps.length > 3, 'there was something to repeat');
    for (const step of steps) {
      const key = keyOfStep(step);
      const wanted = step.state === 'cancelled' ? 0 : 1;
      const times = own.filter((start) => start.key === key).length;
      assert(times === wanted, `${key} is ${step.state}, and was started ${times} times`);
    }
    for (const { key, job, beside } of own) {
      const many = beside.filter((id) => ids.has(id)).length + 1;
      assert(many <= atOnce, `${many} steps run concurrently with ${key}, and not ${atOnce}`);
      const awaited = steps.find((step) => keyOfStep(step) === key)?.after ?? [];
      const early = awaited
        .map((at) => steps[at])
        .find((step) => step && beside.includes(idOf.get(keyOfStep(step)) ?? ''));
      assert(early === undefined, `${key} did not wait for ${early?.job}`);
      const same = starts.find((start) => start.job === job && beside.includes(start.executionId));
      assert(job !== 'alone' || same === undefined, `${key} overlaps with ${same?.key}`);
    }
    const extracted = steps.filter(({ job, state }) => job === 'extract' && state === 'succeeded').length;
    const repeated = steps.filter(({ job, state }) => job === 'report' && state !== 'cancelled').length;
    const reports = starts.filter(({ job }) => job === 'report').length - repeated;
    assert(reports === extracted, `extract has succeeded ${extracted} times, and has started ${reports} reports`);
  }
}

/** Jobs fail at night, and are repeated while leaders die. */
export function stormOfReruns(seed: number): Entries {
  const night = new BadNight(seed);
  night.pass();
  night.repair();
  judgeRuns(night.entries);
  return night.entries;
}
