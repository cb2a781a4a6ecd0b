import { describe, expect, it, vi } from 'vitest';
import { jobName } from '../../src/common/units.ts';
import { splitEntry } from '../../src/state/machine/log-entries.ts';
import { textOf } from '../support/api/api-harness.ts';
import { watchCommitted } from './support/committed-log.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';
import type { HttpEnd } from './support/simulated-http.ts';

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 180_000 });

const statusOf = (end: HttpEnd): number | string => (end.type === 'answered' ? end.answer.status : end.type);
const everySecond = (name: string, tags?: object): string =>
  JSON.stringify({
    name,
    schedule: '@every 1s',
    executor: 'simulated',
    executor_config: { durationMs: '20' },
    ...(tags === undefined ? {} : { tags }),
  });

describe('three servers', () => {
  it('three servers form one cluster and agree on a leader', () => {
    const fleet = new Fleet(1, { servers: 3, agents: 0 });
    fleet.awaitLeader();
    fleet.simulation.runFor(1_000);
    expect(fleet.leader()).not.toBeNull();
  });

  it('any server accepts a new job, and all servers return it', () => {
    const fleet = new Fleet(2, { servers: 3, agents: 0 });
    const leader = fleet.awaitLeader();
    const follower = fleet.servers.find((server) => server !== leader)!;
    expect(statusOf(fleet.request(follower, 'POST', '/v1/jobs', everySecond('a', { dc: 'dc1:1' })))).toBe(201);
    fleet.simulation.runFor(5_000);
    for (const server of fleet.servers) expect(statusOf(fleet.request(server, 'GET', '/v1/jobs/a'))).toBe(200);
    const begun = fleet.all.flatMap(({ machine }) => machine.begunOf('a'));
    expect(begun.length).toBeGreaterThanOrEqual(4);
  });

  it('servers keep running jobs after the leader dies', () => {
    const fleet = new Fleet(3, { servers: 3, agents: 2 });
    const leader = fleet.awaitLeader();
    expect(statusOf(fleet.request(leader, 'POST', '/v1/jobs', everySecond('a', { dc: 'dc1:1' })))).toBe(201);
    fleet.simulation.runFor(5_000);
    leader.crash();
    fleet.simulation.runFor(10_000);
    expect(fleet.leader()).not.toBeNull();
    const begun = fleet.all.flatMap(({ machine }) => machine.begunOf('a'));
    expect(begun.length).toBeGreaterThanOrEqual(13);
    leader.node.start();
    fleet.simulation.runFor(5_000);
    const job = fleet.request(leader, 'GET', '/v1/jobs/a');
    expect(statusOf(job)).toBe(200);
  });

  it("never run more than a pool's size concurrently across all nodes, even when the leader dies", () => {
    const fleet = new Fleet(4, { servers: 3, agents: 2 });
    const leader = fleet.awaitLeader();
    const follower = fleet.servers.find((server) => server !== leader)!;
    expect(statusOf(fleet.request(follower, 'PUT', '/v1/pools/disks', '{"size":2}'))).toBe(200);
    const atOnce: number[] = [];
    for (const { machine } of fleet.all) {
      machine.onBegin = () => atOnce.push(1 + fleet.all.reduce((sum, other) => sum + other.machine.running.length, 0));
    }
    for (const name of ['a', 'b', 'c']) {
      const job = { name, schedule: '@every 2s', pool: 'disks', tags: { dc: 'dc1:1' }, executor: 'simulated' };
      const body = JSON.stringify({ ...job, executor_config: { run_ms: '1500' } });
      expect(statusOf(fleet.request(follower, 'POST', '/v1/jobs', body))).toBe(201);
    }
    fleet.simulation.runFor(10_000);
    leader.crash();
    fleet.simulation.runFor(3_000);
    leader.node.start();
    const before = atOnce.length;
    fleet.simulation.runFor(10_000);
    expect(before).toBeGreaterThanOrEqual(10);
    expect(atOnce.length).toBeGreaterThanOrEqual(before + 10);
    expect(Math.max(...atOnce)).toBe(2);
    const used = fleet.all.filter(({ machine }) => machine.begun.length > 0);
    expect(used.length).toBeGreaterThanOrEqual(3);
    const queued = fleet.request(follower, 'GET', '/v1/launches?state=queued');
    expect(queued.type === 'answered' && textOf(queued.answer)).toContain('concurrent attempts (pool)"');
  });

  it('a job with two parents runs once after both have ended, even if the leader dies in between', () => {
    const fleet = new Fleet(9, { servers: 3, agents: 1 });
    fleet.awaitLeader();
    const { machine, node } = fleet.agents[0]!;
    const ask = (method: string, target: string, body = ''): number | string =>
      statusOf(fleet.request(fleet.awaitLeader(), method, target, body));
    const set = (name: string, run_ms: string, fields: object): void => {
      const job = { name, tags: { node: node.name }, executor: 'simulated', executor_config: { run_ms }, ...fields };
      expect(ask('POST', '/v1/jobs', JSON.stringify(job))).toBe(201);
    };
    const runs = (): number => machine.begunOf('report').length;
    const both = { after: { jobs: ['extract', 'load'] } };
    set('extract', '500', { schedule: '@manually' });
    set('load', '3000', { schedule: '@manually' });
    set('report', '20', both);
    for (const name of ['load', 'extract']) expect(ask('POST', `/v1/jobs/${name}/run`)).toBe(200);
    fleet.simulation.runFor(1_500);
    const leader = fleet.awaitLeader();
    expect(leader.read()?.job('report')?.waitsFor).toMatchObject({ parents: [1] });
    leader.crash();
    fleet.simulation.runFor(10_000);
    leader.node.start();
    expect(runs()).toBe(1);

    // From now on, both parents end at the same moment.
    for (const name of ['extract', 'load']) set(name, '500', { schedule: '*/5 * * * * *' });
    fleet.simulation.runFor(20_000);
    const ends = machine.begunOf('load').length;
    expect(runs()).toBeGreaterThanOrEqual(ends - 1);
    expect(runs()).toBeLessThanOrEqual(ends);

    for (const name of ['extract', 'load']) set(name, '500', { schedule: '@manually' });
    fleet.simulation.runFor(2_000);
    const before = runs();
    expect(ask('POST', '/v1/jobs/extract/run?wait')).toBe(200);
    expect(ask('DELETE', '/v1/jobs/extract')).toBe(404);
    set('report', '20', { after: { jobs: ['load'] } });
    expect(ask('DELETE', '/v1/jobs/extract')).toBe(200);
    set('extract', '500', { schedule: '@manually' });
    set('report', '20', both);
    expect(ask('POST', '/v1/jobs/load/run?wait')).toBe(200);
    fleet.simulation.runFor(1_000);
    expect(runs(), 'the result of the deleted job no longer counts').toBe(before);
    expect(ask('POST', '/v1/jobs/extract/run?wait')).toBe(200);
    fleet.simulation.runFor(1_000);
    expect(runs()).toBe(before + 1);
  });

  it('a backfill runs a job for past due times in order, even when the leader dies', () => {
    const fleet = new Fleet(7, { servers: 3, agents: 1 });
    const leader = fleet.awaitLeader();
    const { machine, node } = fleet.agents[0]!;
    const begun: string[] = [];
    machine.onBegin = ({ scheduledAtMs }) => begun.push(new Date(scheduledAtMs).toISOString());
    const job = { name: 'a', schedule: '0 0 6 * * *', tags: { node: node.name }, executor: 'simulated' };
    const body = JSON.stringify({ ...job, executor_config: { run_ms: '700' } });
    expect(statusOf(fleet.request(leader, 'POST', '/v1/jobs', body))).toBe(201);
    const days = Array.from({ length: 9 }, (_, day) => `2025-12-0${day + 1}T06:00:00.000Z`);
    const wish = JSON.stringify({ due_times: days.toReversed() });
    expect(statusOf(fleet.request(leader, 'POST', '/v1/jobs/a/backfill', wish))).toBe(202);
    fleet.simulation.runFor(2_000);
    leader.crash();
    expect(begun.length).toBeGreaterThan(1);
    expect(begun.length).toBeLessThan(5);
    fleet.simulation.runFor(20_000);
    expect(begun).toEqual(days);
    const reader = fleet.awaitLeader().read();
    expect(reader?.list('reruns')).toMatchObject([{ kind: 'backfill', succeeded: days.length, cancelled: 0 }]);
    expect(reader?.notes(jobName('a'))).toEqual([]);
  });

  it("a job without tags runs on all nodes or on one, depending on the cluster's setting", () => {
    const fleet = new Fleet(5, { servers: 3, agents: 1 });
    const leader = fleet.awaitLeader();
    const follower = fleet.servers.find((server) => server !== leader)!;
    fleet.simulation.runFor(2_000);
    const nodesOfRun = (name: string): number => {
      const job = JSON.stringify({ name, schedule: '@manually', executor: 'simulated' });
      expect(statusOf(fleet.request(follower, 'POST', '/v1/jobs', job))).toBe(201);
      expect(statusOf(fleet.request(follower, 'POST', `/v1/jobs/${name}/run?wait`))).toBe(200);
      return fleet.all.filter(({ machine }) => machine.begunOf(name).length > 0).length;
    };
    expect(nodesOfRun('a')).toBe(4);
    const begunOn = (): readonly number[] => fleet.all.map(({ machine }) => machine.begunOf('a').length);
    const [{ node }] = fleet.agents as [OneNode];
    const there = JSON.stringify({ node: node.name });
    expect(statusOf(fleet.request(follower, 'POST', '/v1/jobs/a/run?wait', there))).toBe(200);
    expect(begunOn()).toEqual([1, 1, 1, 2]);
    expect(statusOf(fleet.request(follower, 'PUT', '/v1/settings', '{"untagged_jobs":"one"}'))).toBe(200);
    expect(nodesOfRun('b')).toBe(1);
    fleet.simulation.runFor(1_000);
    const shown = fleet.request(leader, 'GET', '/v1/settings');
    expect(shown.type === 'answered' && textOf(shown.answer)).toContain('"untagged_jobs":"one"');
  });
});

describe('a change in progress when the leader dies', () => {
  /** Sends a request to a follower, crashes the leader after `afterMs`, and returns the response. */
  function askWhileDying(fleet: Fleet, afterMs: number, method: string, target: string, body = ''): HttpEnd {
    const { simulation } = fleet;
    const leader = fleet.awaitLeader();
    const follower = fleet.servers.find((server) => server !== leader)!;
    let end: HttpEnd | null = null;
    follower.http.request(method, target, body, (given) => {
      end = given;
    });
    simulation.runFor(afterMs);
    leader.crash();
    simulation.runUntil(() => end !== null, 20_000);
    leader.node.start();
    simulation.runFor(3_000);
    return end!;
  }

  it('a change in progress when the leader dies is applied once, by the next leader', () => {
    const fleet = new Fleet(6, { servers: 3, agents: 1 });
    const job = (name: string): string =>
      JSON.stringify({ name, schedule: '@manually', executor: 'simulated', tags: { dc: 'dc1:1' } });
    expect(statusOf(fleet.request(fleet.awaitLeader(), 'POST', '/v1/jobs', job('a')))).toBe(201);
    const moments = [0, 2, 5, 13];
    const statuses = moments.map((afterMs) => {
      const run = askWhileDying(fleet, afterMs, 'POST', '/v1/jobs/a/run');
      const created = askWhileDying(fleet, afterMs, 'POST', '/v1/jobs', job(`b${afterMs}`));
      return [statusOf(run), statusOf(created)];
    });
    expect(statuses).toEqual(moments.map(() => [200, 201]));
    const reader = fleet.awaitLeader().read();
    const launches = reader?.attemptsOfJob(jobName('a')).map(({ runStamp }) => runStamp);
    expect([launches?.length, new Set(launches).size]).toEqual([moments.length, moments.length]);
  });

  it('jobs that are saved together share a log entry, and each is saved or refused once if the leader dies', () => {
    const fleet = new Fleet(7, { servers: 3, agents: 0 });
    const entries = watchCommitted(fleet.servers);
    fleet.awaitLeader();
    fleet.simulation.runFor(3_000);
    const moments = [0, 1, 2, 3, 5, 8, 13];
    for (const afterMs of moments) {
      const leader = fleet.awaitLeader();
      const follower = fleet.servers.find((server) => server !== leader)!;
      const statuses: Record<string, number | string> = {};
      follower.http.together(() => {
        for (const [name, parent] of Object.entries({ a: '', orphan: 'nobody', b: '' })) {
          const job = { name: `${name}${afterMs}`, schedule: '@manually', executor: 'simulated', parent_job: parent };
          follower.http.request('POST', '/v1/jobs', JSON.stringify(job), (end) => {
            statuses[name] = statusOf(end);
          });
        }
      });
      fleet.simulation.runFor(afterMs);
      leader.crash();
      fleet.simulation.runUntil(() => Object.keys(statuses).length === 3, 20_000);
      expect(statuses).toEqual({ a: 201, orphan: 404, b: 201 });
      leader.node.start();
      fleet.simulation.runFor(3_000);
    }
    expect(entries.some((entry) => splitEntry(entry).length === 3)).toBe(true);
    const audit = fleet.awaitLeader().read()?.list('audit') ?? [];
    expect(audit.flatMap(({ action, about }) => (action === 'job_set' ? about : [])).sort()).toEqual(
      moments.flatMap((afterMs) => [`a${afterMs}`, `b${afterMs}`]).sort(),
    );
  });
});

describe('a job pinned to one agent', () => {
  const pinned = (name: string, node: string, policy: string, fields: object = {}): string =>
    JSON.stringify({
      name,
      schedule: '@every 2s',
      executor: 'simulated',
      executor_config: { run_ms: '20' },
      tags: { node },
      catchup: { policy, window: '10s', cap: 100 },
      ...fields,
    });

  it("a run that requires a certain agent waits for the agent's restart, as long as the job's `catchup` allows", () => {
    const fleet = new Fleet(8, { servers: 3, agents: 2 });
    const { simulation } = fleet;
    const leader = fleet.awaitLeader();
    simulation.runFor(2_000);
    const jobs = [
      pinned('all', 'a1', 'all'),
      pinned('once', 'a1', 'once'),
      pinned('nowhere', 'a9', 'all'),
      pinned('parent', 'a2', 'all'),
      pinned('child', 'a1', 'all', { schedule: '', parent_job: 'parent' }),
    ];
    for (const job of jobs) expect(statusOf(fleet.request(leader, 'POST', '/v1/jobs', job))).toBe(201);
    simulation.runFor(3_000);
    const [agent] = fleet.agents;
    if (agent === undefined) throw new Error('there must be an agent');
    const countOf = (name: string): number => agent.machine.begunOf(name).length;
    const before = ['all', 'once', 'child'].map(countOf);
    agent.stop();
    simulation.runFor(7_000);
    agent.node.start();
    simulation.runFor(1_000);
    const [all = 0, once = 0, child = 0] = ['all', 'once', 'child'].map(
      (name, at) => countOf(name) - (before[at] ?? 0),
    );
    expect(all, 'each due time').toBeGreaterThanOrEqual(3);
    expect(once, 'the latest one, and perhaps the next').toBeLessThanOrEqual(2);
    expect(once).toBeGreaterThanOrEqual(1);
    expect(child).toBeGreaterThanOrEqual(3);
    // There has never been a node named a9, so no run waits for it.
    const notes = leader.read()?.notes(jobName('nowhere')) ?? [];
    expect(notes.length).toBeGreaterThan(3);
    agent.stop();
    simulation.runFor(15_000);
    const missed = fleet.awaitLeader().read()?.notes(jobName('all')) ?? [];
    expect(missed.length, 'the agent does not return in time').toBeGreaterThanOrEqual(1);
  });
});

it('a node that was frozen for longer than its lease does not start jobs that the leader has recorded as lost', () => {
  const fleet = new Fleet(1, { servers: 3, agents: 1 });
  const { simulation } = fleet;
  const leader = fleet.awaitLeader();
  // With a longer window, the node would catch up on the parts that it has missed.
  const catchup = { window: '10s' };
  const job = { name: 'a', schedule: '@every 1s', catchup, executor: 'simulated', executor_config: { run_ms: '20' } };
  expect(fleet.request(leader, 'POST', '/v1/jobs', JSON.stringify(job))).toMatchObject({ answer: { status: 201 } });
  simulation.runFor(4_300);
  const [agent] = fleet.agents;
  if (agent === undefined) throw new Error('there must be an agent');
  const before = agent.machine.begun.length;
  const late: string[] = [];
  agent.machine.onBegin = ({ executionId, scheduledAtMs }) => {
    if (agent.node.wallNow() - scheduledAtMs > 30_000) late.push(executionId);
  };
  agent.node.freeze(45_000);
  // Messages that were sent to the frozen node until now wait for it. After that, its connections break.
  simulation.runFor(3_000);
  for (const { node } of fleet.servers) simulation.network.cut(node.name, agent.node.name);
  simulation.runFor(42_500);
  simulation.network.mendAll();
  simulation.runFor(10_000);
  expect(late).toEqual([]);
  expect(agent.machine.begun.length, 'the node runs jobs again').toBeGreaterThan(before + 5);
});
