import { beforeEach, describe, expect, it, vi } from 'vitest';
import { limits as capacityLimits } from '../../actors/dispatcher/core/node-capacity.ts';
import { limits as queueLimits } from '../../actors/dispatcher/core/node-queues.ts';
import { limits as plannerLimits } from '../../actors/scheduler/core/planner.ts';
import { Prng } from '../../bench/support/prng.ts';
import { jobName } from '../../src/common/units.ts';
import { httpLimits } from '../../src/http/limits.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { rerunLimits } from '../../src/state/reruns/limits.ts';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';
import { textOf } from '../support/api/api-harness.ts';
import { sampleOf } from '../support/sample.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';
import { storeOf } from './support/upgraded-fleet.ts';

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 300_000 });

const CONNECTIONS = 2;
const RESERVE = 2;
const STARTS = 3;
const POOL_SIZE = 2;

/** With these limits, a hundred jobs are a burst that lasts for minutes. */
const tinyLimits = [
  [plannerLimits, { maxPendingLaunches: 6 }],
  [httpLimits, { httpConnectionsPerHost: CONNECTIONS }],
  [capacityLimits, { startsPerNode: STARTS, minCallReserve: 1, maxCallReserve: RESERVE }],
  [queueLimits, { repeatedRunsPerQueue: 20, triedRunsPerNode: 5 }],
  [rerunLimits, { stepsPerCommand: 7 }],
] as const;

beforeEach(() => {
  const usual = tinyLimits.map(([limits]) => ({ ...limits }));
  for (const [limits, tiny] of tinyLimits) Object.assign(limits, tiny);
  return () => {
    for (const [at, [limits]] of tinyLimits.entries()) Object.assign(limits, usual[at]);
  };
});

/** `BURST_SEEDS=100` tests more seeds. */
const seeds = sampleOf(Array.from({ length: Number(process.env.BURST_SEEDS ?? 6) }, (_, at) => at + 1));

interface Start {
  readonly id: string;
  readonly job: string;
  readonly dueMs: number;
  readonly lateMs: number;
  readonly isManual: boolean;
}

interface Problem {
  readonly title: string;
}

/** Three servers and two agents. The simulated executor has no limit of its own, so it shows all that a node was handed. */
class Cluster extends Fleet {
  readonly starts: Start[] = [];
  /** Whether calls to the host `app` fail. */
  isBroken = false;
  /** The schedule of jobs that are due once a day, in half a minute. */
  readonly midnight: string;
  readonly #hosts = new Map<string, string>();

  constructor(seed: number) {
    super(seed, { servers: 3, agents: 2 });
    this.simulation.runFor(3_000);
    const due = new Date(this.awaitLeader().node.wallNow() + 30_000);
    this.midnight = `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()} * * *`;
    for (const agent of this.agents) this.#watch(agent);
  }

  #watch({ machine, node }: OneNode): void {
    machine.behave = ({ config }) =>
      this.isBroken && config.url?.includes('//app/')
        ? { config: { fail: 'down' }, ended: () => undefined }
        : undefined;
    machine.onBegin = ({ executionId: id, jobName: job, scheduledAtMs: dueMs, config: { url }, run }) => {
      this.starts.push({ id, job, dueMs, lateMs: node.wallNow() - dueMs, isManual: run?.cause === 'manual' });
      if (url === undefined) return;
      const { host } = new URL(url);
      const beside = machine.running.filter((other) => this.#hosts.get(other) === host);
      expect(beside.length, `calls of ${node.name} to ${host}`).toBeLessThan(CONNECTIONS + RESERVE);
      this.#hosts.set(id, host);
    };
  }

  call<Body>(method: string, target: string, body?: object): Body {
    const end = this.request(this.awaitLeader(), method, target, body === undefined ? '' : JSON.stringify(body));
    if (end.type !== 'answered' || end.answer.status >= 300)
      throw new Error(`${method} ${target}: ${end.type === 'answered' ? textOf(end.answer) : end.type}`);
    return JSON.parse(textOf(end.answer) || '{}');
  }

  /** Without a host, it is a shell job. */
  addJob(name: string, schedule: string, host: string | null, runMs: number, fields: object = {}): void {
    const called = host === null ? {} : { url: `http://${host}/${name}`, method: 'GET' };
    const executor = {
      executor: host === null ? 'simulated' : 'http',
      executor_config: { ...called, run_ms: String(runMs) },
    };
    this.call('POST', '/v1/jobs', { name, schedule, tags: { kind: 'agent:1' }, ...executor, ...fields });
  }

  get state(): StateReader {
    return new StateReader(storeOf(this.awaitLeader()));
  }

  startsOf(job: string): readonly Start[] {
    return this.starts.filter((start) => start.job === job);
  }

  problems(): readonly string[] {
    return this.call<{ causes: readonly Problem[] }>('GET', '/v1/problems').causes.map(({ title }) => title);
  }

  restart(node: OneNode, afterMs: number): void {
    node.crashMachine();
    this.simulation.runFor(afterMs);
    node.node.start();
  }
}

/** Adds calls to a slow host with all priorities, calls to another one, shell jobs, and jobs in a pool. */
function addBurst(cluster: Cluster, random: Prng): readonly string[] {
  cluster.call('PUT', '/v1/pools/shared', { size: POOL_SIZE });
  return Array.from({ length: 120 }, (_, at) => {
    const name = `job-${at}`;
    const priority = ['high', 'low'][at % 10] ?? 'normal';
    const { midnight } = cluster;
    if (at < 70) cluster.addJob(name, midnight, 'app', random.between(6_000, 12_000), { priority });
    else if (at < 90) cluster.addJob(name, midnight, 'other', random.between(1, 50));
    else if (at < 110) cluster.addJob(name, midnight, null, random.between(1, 20_000));
    else cluster.addJob(name, midnight, at % 2 === 0 ? 'app' : null, 3_000, { pool: 'shared' });
    return name;
  });
}

describe('a burst that lasts longer than the catch-up window', () => {
  it.each(seeds)('runs each job once, by priority, delays no other job, and is no problem (seed %i)', (seed) => {
    const cluster = new Cluster(seed);
    const jobs = addBurst(cluster, new Prng(seed));
    cluster.addJob('tick-call', '* * * * * *', 'status', 10);
    cluster.addJob('tick-shell', '* * * * * *', null, 10);
    cluster.simulation.runFor(200_000);
    expect(jobs.filter((job) => cluster.startsOf(job).length !== 1)).toEqual([]);
    const lateMsOf = (names: readonly string[]) =>
      names.flatMap((job) => cluster.startsOf(job).map(({ lateMs }) => lateMs));
    expect(Math.max(...lateMsOf(jobs))).toBeGreaterThan(scheduleLimits.catchupWindowMs);
    expect(Math.max(...lateMsOf(['tick-call', 'tick-shell']))).toBeLessThan(1_000);
    expect(Math.max(...lateMsOf(jobs.slice(70, 110)))).toBeLessThan(5_000);
    const withPriority = (rest: number) => lateMsOf(jobs.slice(0, 70).filter((_, at) => at % 10 === rest));
    expect(Math.max(...withPriority(0))).toBeLessThan(Math.min(...withPriority(1)));
    expect(cluster.problems()).toEqual([]);
  });

  it.each(seeds)('only loses what a failed node was handed, and starts nothing twice (seed %i)', (seed) => {
    const random = new Prng(seed);
    const cluster = new Cluster(seed);
    const jobs = addBurst(cluster, random);
    // This job alone would keep the host busy forever.
    cluster.addJob('greedy', '* * * * * *', 'app', 8_000, { catchup: { policy: 'skip' } });
    cluster.simulation.runUntil(() => cluster.startsOf('job-0').length > 0, 60_000);
    const handedOver = new Set<string>();
    for (let fault = 0; fault < 4; fault += 1) {
      cluster.simulation.runFor(random.between(0, fault === 0 ? 300 : 15_000));
      const agent = cluster.agents[random.below(2)];
      if (fault % 2 === 0 || agent === undefined) cluster.restart(cluster.awaitLeader(), random.between(500, 5_000));
      else {
        const open: string[] = [];
        agent.crashMachine();
        // Until the leader notices, it may assign a few more.
        cluster.simulation.runFor(random.between(500, 5_000));
        cluster.state.eachOpenAttempt(({ node, job }) => node !== agent.node.name || open.push(job));
        const calls = open.filter((job) => job === 'greedy' || jobs.indexOf(job) < 70);
        expect(calls.length).toBeLessThanOrEqual(CONNECTIONS + RESERVE);
        for (const job of open) handedOver.add(job);
        agent.node.start();
      }
    }
    cluster.simulation.runFor(260_000);
    const { state, starts } = cluster;
    expect(new Set(starts.map(({ job, dueMs }) => `${job} ${dueMs}`)).size).toBe(starts.length);
    const outcomesOf = (job: string) =>
      state
        .attemptsOfJob(jobName(job))
        .map(({ state }) => state.result)
        .join();
    const unsuccessful = jobs.filter((job) => outcomesOf(job) !== 'success');
    // Runs of a low priority may have to wait for the greedy job for an hour.
    const isLow = (job: string): boolean => state.job(job)?.priority === 'low' && outcomesOf(job) === '';
    expect(unsuccessful.filter((job) => !isLow(job) && !(handedOver.has(job) && outcomesOf(job) === 'lost'))).toEqual(
      [],
    );
    const waiting = new Set(state.list('work').map(({ job }) => job));
    expect(unsuccessful.filter((job) => isLow(job) && !waiting.has(jobName(job)))).toEqual([]);
  });
});

it('under lasting overload, each job keeps running, the waiting work is bounded, and one problem names the setting', () => {
  const cluster = new Cluster(1);
  const jobs = Array.from({ length: 20 }, (_, at) => `job-${at}`);
  for (const job of jobs) cluster.addJob(job, '*/5 * * * * *', 'app', 5_000);
  cluster.simulation.runFor(120_000);
  const before = jobs.map((job) => cluster.startsOf(job).length);
  cluster.simulation.runFor(120_000);
  expect(jobs.filter((job, at) => cluster.startsOf(job).length < (before[at] ?? 0) + 3)).toEqual([]);
  // Each agent has its own queue, and one more batch of launches may have been on its way.
  const perQueue = queueLimits.repeatedRunsPerQueue + jobs.length + plannerLimits.maxPendingLaunches;
  expect(cluster.state.list('work').length).toBeLessThanOrEqual(2 * perQueue);
  expect(cluster.problems()).toEqual([
    'Too many runs were waiting for a connection to app (--http-connections-per-host)',
  ]);
});

it('a burst of quick calls is launched at the pace of the nodes, so that few runs are recorded as waiting', () => {
  Object.assign(plannerLimits, { maxPendingLaunches: RESERVE });
  const cluster = new Cluster(1);
  const jobs = Array.from({ length: 100 }, (_, at) => `job-${at}`);
  for (const job of jobs) cluster.addJob(job, cluster.midnight, 'app', 80, { tags: { node: 'a1' } });
  cluster.simulation.runUntil(() => cluster.starts.length >= jobs.length / 2, 60_000);
  expect(cluster.state.list('work').length).toBeLessThan(10);
  cluster.simulation.runFor(10_000);
  expect(jobs.filter((job) => cluster.startsOf(job).length !== 1)).toEqual([]);
});

it('a burst of slow calls is recorded at once', () => {
  const cluster = new Cluster(1);
  for (let at = 0; at < 100; at += 1) cluster.addJob(`job-${at}`, cluster.midnight, 'app', 5_000);
  cluster.simulation.runUntil(() => cluster.starts.length > 0, 60_000);
  cluster.simulation.runFor(1_000);
  expect(cluster.state.list('work').length + cluster.starts.length).toBe(100);
});

it('those who have asked for late starts hear of them', () => {
  const cluster = new Cluster(1);
  const notify = { on: ['late'], to: ['mail:ann@example.com'] };
  for (let at = 0; at < 12; at += 1) cluster.addJob(`job-${at}`, cluster.midnight, 'app', 15_000, { notify });
  cluster.simulation.runFor(60_000);
  expect(cluster.problems()).toEqual(['Late starts, because all connections to app were in use']);
});

it('after an outage, each job has one run before any has a second', () => {
  const cluster = new Cluster(1);
  const jobs = Array.from({ length: 15 }, (_, at) => `job-${at}`);
  for (const job of jobs) cluster.addJob(job, '*/20 * * * * *', 'app', 300, { tags: { node: 'a1' } });
  for (const server of cluster.servers) server.crashMachine();
  cluster.simulation.runFor(100_000);
  cluster.starts.length = 0;
  for (const server of cluster.servers) server.node.start();
  cluster.simulation.runFor(20_000);
  expect(new Set(cluster.starts.slice(0, jobs.length).map(({ job }) => job)).size).toBe(jobs.length);
  expect(jobs.filter((job) => cluster.startsOf(job).length < 3)).toEqual([]);
});

it.each(seeds)('one rerun repeats all failures of a burst once, although the leader is killed (seed %i)', (seed) => {
  const random = new Prng(seed);
  const cluster = new Cluster(seed);
  const jobs = Array.from({ length: 60 }, (_, at) => `job-${at}`);
  for (const job of jobs) cluster.addJob(job, cluster.midnight, 'app', 500);
  cluster.isBroken = true;
  cluster.simulation.runFor(40_000);
  expect(cluster.problems()).toHaveLength(1);
  cluster.isBroken = false;
  const { id: plan } = cluster.call<{ id: string }>('POST', '/v1/reruns/plan', { not_repeated: true });
  // The first request is interrupted, perhaps while only some of the steps are stored.
  const leader = cluster.awaitLeader();
  leader.http.request('POST', '/v1/reruns', JSON.stringify({ not_repeated: true, plan }), () => undefined);
  cluster.simulation.runUntil(() => (cluster.state.single('largeReruns')?.draft?.steps ?? 0) >= 7 * (seed % 8));
  cluster.restart(leader, 2_000);
  cluster.simulation.runFor(2_000);
  cluster.call('POST', '/v1/reruns', { not_repeated: true, plan });
  cluster.simulation.runFor(random.between(100, 3_000));
  cluster.restart(cluster.awaitLeader(), 2_000);
  cluster.simulation.runFor(30_000);
  expect(cluster.starts.flatMap(({ job, isManual }) => (isManual ? job : [])).sort()).toEqual(jobs.toSorted());
  expect(cluster.state.list('reruns')).toMatchObject([{ total: 60, succeeded: 60 }]);
  expect(cluster.problems()).toEqual([]);
});
