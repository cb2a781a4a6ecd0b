import { describe, expect, it, vi } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { jobName } from '../../src/common/units.ts';
import { RefusingHosts } from '../../src/executors/http/refusing-hosts.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { textOf } from '../support/api/api-harness.ts';
import { sampleOf } from '../support/sample.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';
import { storeOf } from './support/upgraded-fleet.ts';

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 300_000 });

/** `RATE_SEEDS=100` tests more seeds. */
const seeds = sampleOf(Array.from({ length: Number(process.env.RATE_SEEDS ?? 2) }, (_, at) => at + 1));

interface Call {
  readonly job: string;
  readonly key: string | undefined;
  readonly dueMs: number;
  readonly atMs: number;
  readonly isRefused: boolean;
}

/** A cluster whose jobs call one application. */
class Callers extends Fleet {
  readonly calls: Call[] = [];
  returned = 0;
  /** Returns the application's `Retry-After` in milliseconds, or null if it accepts the call. */
  answer: (job: string, atMs: number) => number | null = () => null;
  readonly midnight: string;
  readonly midnightMs: number;

  constructor(seed: number, servers = 3) {
    super(seed, { servers, agents: 2 });
    this.simulation.runFor(3_000);
    const due = new Date(this.awaitLeader().node.wallNow() + 15_000);
    this.midnightMs = due.setUTCMilliseconds(0);
    this.midnight = `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()} * * *`;
    for (const agent of this.agents) this.#serve(agent);
  }

  #serve({ machine, node }: OneNode): void {
    const refusing = new RefusingHosts();
    const config = { run_ms: '5' };
    const ended = (): void => undefined;
    machine.behave = ({ jobName: job, scheduledAtMs: dueMs, mayReturn, run }) => {
      const caller = { job, key: run?.key };
      const atMs = node.wallNow();
      const result = mayReturn ? refusing.returnOf('app', caller, atMs) : null;
      this.returned += Number(result !== null);
      if (result !== null) return { config, ended, result };
      const retryDelayMs = this.answer(job, atMs) ?? undefined;
      this.calls.push({ ...caller, dueMs, atMs, isRefused: retryDelayMs !== undefined });
      refusing.answered('app', caller, retryDelayMs, atMs);
      if (retryDelayMs === undefined) return { config, ended };
      return { config: { ...config, fail: 'refused' }, ended, result: { retryDelayMs } };
    };
  }

  ask<Body>(method: string, target: string, body?: object): Body {
    const end = this.request(this.awaitLeader(), method, target, body === undefined ? '' : JSON.stringify(body));
    if (end.type !== 'answered' || end.answer.status >= 300) throw new Error(`${method} ${target} has failed`);
    return JSON.parse(textOf(end.answer) || '{}');
  }

  addJobs(prefix: string, count: number, fields: object = {}): readonly string[] {
    return Array.from({ length: count }, (_, at) => {
      const name = `${prefix}-${at}`;
      const call = { executor: 'http', executor_config: { url: `http://app/${name}`, method: 'GET' } };
      this.ask('POST', '/v1/jobs', {
        name,
        schedule: this.midnight,
        tags: { kind: 'agent:1' },
        retries: 3,
        ...call,
        ...fields,
      });
      return name;
    });
  }

  get accepted(): readonly Call[] {
    return this.calls.filter(({ isRefused }) => !isRefused);
  }

  get state(): StateReader {
    return new StateReader(storeOf(this.awaitLeader()));
  }

  problemsWithoutRuns(): readonly string[] {
    return this.ask<{ nodes: readonly { title: string }[] }>('GET', '/v1/problems').nodes.map(({ title }) => title);
  }

  killLeader(): void {
    const leader = this.awaitLeader();
    leader.crashMachine();
    this.simulation.runFor(2_000);
    leader.node.start();
  }

  untilAccepted(count: number, withinMs: number): void {
    const endMs = this.midnightMs + withinMs;
    while (this.accepted.length < count && this.awaitLeader().node.wallNow() < endMs) this.simulation.runFor(1_000);
    this.simulation.runFor(1_000);
  }
}

const jobsOf = (calls: readonly Call[]): readonly string[] => calls.map(({ job }) => job).sort();

describe('a host that refuses calls', () => {
  it.each(seeds)(
    'gets few more than it allows, and each job succeeds once, with a new leader too (seed %i)',
    (seed) => {
      const random = new Prng(seed);
      const cluster = new Callers(seed);
      const [allowed, windowMs] = [random.between(40, 70), random.between(8, 25) * 1_000];
      const windowOf = (atMs: number): number => Math.floor((atMs - cluster.midnightMs) / windowMs);
      cluster.answer = (_, atMs) => {
        const used = cluster.accepted.filter((call) => windowOf(call.atMs) === windowOf(atMs)).length;
        return used < allowed ? null : Math.ceil(windowMs - ((atMs - cluster.midnightMs) % windowMs));
      };
      const jobs = cluster.addJobs('customer', 3 * allowed + 10);
      cluster.untilAccepted(allowed, windowMs);
      const { queues } = cluster.ask<{ queues: readonly object[] }>('GET', '/v1/queues');
      expect(queues[0]).toMatchObject({
        text: 'app, which has asked for a pause (Retry-After)',
        remaining_ms: expect.any(Number),
      });
      const before = cluster.calls.length;
      cluster.killLeader();
      cluster.simulation.runFor(2_000);
      expect(cluster.calls).toHaveLength(before);
      cluster.simulation.runFor(random.between(0, windowMs));
      cluster.killLeader();
      cluster.untilAccepted(jobs.length, 3 * windowMs + 6_000);
      expect(jobsOf(cluster.accepted)).toEqual(jobs.toSorted());
      // Each of the two nodes needs ten refusals in each window, and there are some probes.
      expect(cluster.calls.length - jobs.length).toBeLessThanOrEqual(3 * 25);
      const { state } = cluster;
      expect(cluster.returned).toBeGreaterThan(0);
      expect(jobs.flatMap((job) => state.attemptsOfJob(jobName(job)))).toHaveLength(cluster.calls.length);
      expect(jobs.filter((job) => state.job(job)?.status !== 'success')).toEqual([]);
    },
  );

  it.each(seeds)("only delays other jobs briefly if one customer's quota is used up (seed %i)", (seed) => {
    const cluster = new Callers(seed, 1);
    cluster.answer = (job) => (job.startsWith('big') ? 3_600_000 : null);
    cluster.addJobs('big', new Prng(seed).between(15, 50), { priority: 'high' });
    const others = cluster.addJobs('small', 120);
    cluster.untilAccepted(others.length, 45_000);
    expect(jobsOf(cluster.accepted)).toEqual(others.toSorted());
    expect(new Set(jobsOf(cluster.calls)).size).toBe(cluster.calls.length);
  });

  it('is probed with a new planned run, although many that wait before it were cancelled', () => {
    const cluster = new Callers(1, 1);
    cluster.answer = () => 3_600_000;
    cluster.addJobs('remind', 1, { schedule: '@manually' });
    const path = '/v1/jobs/remind-0/planned-runs';
    const runs = Array.from({ length: 200 }, (_, at) => ({ key: `ann:${at}`, at: '1s' }));
    cluster.ask('PUT', `${path}?create`, { runs });
    cluster.simulation.runFor(5_000);
    cluster.ask('DELETE', `${path}?prefix=ann:`);
    cluster.answer = () => null;
    cluster.ask('PUT', `${path}/bob?create`, { at: 'now' });
    cluster.simulation.runFor(11_000);
    expect(cluster.accepted.map(({ key }) => key)).toEqual(['bob']);
  });

  it.each(seeds)("holds a job's planned runs until another key succeeds, but no other job (seed %i)", (seed) => {
    const cluster = new Callers(seed, 1);
    cluster.answer = (job) => (job === 'remind-0' ? 120_000 : null);
    cluster.addJobs('remind', 1, { schedule: '@manually' });
    cluster.addJobs('other', 1, { schedule: '* * * * * *' });
    const keys = Array.from({ length: 200 }, (_, at) => `key-${at}`);
    const at = new Date(cluster.midnightMs).toISOString();
    for (const key of keys) cluster.ask('PUT', `/v1/jobs/remind-0/planned-runs/${key}?create`, { at });
    const keysOf = (calls: readonly Call[]) => calls.flatMap(({ key }) => key ?? []).sort();
    cluster.untilAccepted(Number.POSITIVE_INFINITY, 3_000);
    const beforeProbes = keysOf(cluster.calls).length;
    // Each of the two nodes needs ten refusals.
    expect(beforeProbes).toBeLessThanOrEqual(20);
    cluster.simulation.runFor(30_000);
    expect(new Set(keysOf(cluster.calls)).size).toBe(beforeProbes + 3);
    const others = cluster.accepted.filter(({ dueMs }) => dueMs > cluster.midnightMs);
    expect(others.length).toBeGreaterThan(30);
    expect(others.filter(({ atMs, dueMs }) => atMs - dueMs > 500)).toEqual([]);

    cluster.answer = () => null;
    cluster.simulation.runFor(12_000);
    expect(keysOf(cluster.calls)).toEqual(keys.toSorted());
    cluster.simulation.runFor(120_000);
    expect(keysOf(cluster.accepted)).toEqual(keys.toSorted());
  });

  it('lets nothing pile up, and is a problem after ten minutes', () => {
    const cluster = new Callers(1, 1);
    cluster.answer = () => 3_600_000;
    const jobs = cluster.addJobs('often', 12, { schedule: '*/30 * * * * *', retries: 0 });
    cluster.addJobs('nightly', 1, { priority: 'high' });
    cluster.simulation.runFor(280_000);
    expect(cluster.problemsWithoutRuns()).toEqual([]);
    // The first due time of each job waits, and those of the last minute.
    expect(cluster.state.list('work').length).toBeLessThanOrEqual(4 * jobs.length + 1);
    expect(cluster.state.list('notDone').map(({ reason }) => reason?.code)).toContain('host_refusing');
    cluster.simulation.runFor(360_000);
    expect(cluster.problemsWithoutRuns()).toEqual([expect.stringContaining('app refuses calls (Retry-After)')]);
    for (const job of [...jobs, 'nightly-0']) cluster.ask('DELETE', `/v1/jobs/${job}`);
    cluster.simulation.runFor(10_000);
    expect(cluster.problemsWithoutRuns()).toEqual([]);
  });
});

it.each(seeds)('a pool keeps its rate with retries and new leaders, and starves no job (seed %i)', (seed) => {
  const random = new Prng(seed);
  const cluster = new Callers(seed);
  const [allowed, periodMs, unit] =
    seed % 2 === 1 ? [random.between(2, 9), 1_000, 's'] : [random.between(50, 70), 60_000, 'm'];
  cluster.ask('PUT', '/v1/pools/api', { size: random.between(2, 20), rate: `${allowed}/${unit}` });
  cluster.answer = (job) => (job.endsWith('0') && !jobsOf(cluster.calls).includes(job) ? 1_000 : null);
  const jobs = cluster.addJobs('customer', 80, { pool: 'api' });
  cluster.untilAccepted(1, 1_000);
  for (const _ of [1, 2]) {
    cluster.simulation.runFor(random.between(500, 3_000));
    cluster.killLeader();
  }
  cluster.untilAccepted(jobs.length, (88 * 1.12 * periodMs) / allowed + 8_000);
  expect(jobsOf(cluster.accepted)).toEqual(jobs.toSorted());
  const times = cluster.calls.map(({ atMs }) => atMs);
  expect(Math.min(...times.slice(allowed).map((atMs, at) => atMs - (times[at] ?? 0)))).toBeGreaterThanOrEqual(periodMs);
});
