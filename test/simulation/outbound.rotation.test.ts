import { describe, expect, it, vi } from 'vitest';
import { nodeName } from '../../src/common/units.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import { textOf } from '../support/api/api-harness.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 180_000 });

interface Listed {
  readonly Name: string;
  readonly statusText: string;
  readonly last_contact?: string;
  readonly Tags: Record<string, string>;
}

/** Three servers, and outbound agents with the tag kind=web. */
class Cluster extends Fleet {
  readonly agent: OneNode;

  constructor(seed: number, outbound = 1) {
    super(seed, { servers: 3, agents: 0, outbound });
    this.admitOutbound({ kind: 'web' });
    this.simulation.runFor(3_000);
    this.agent = this.outbound[0]!;
  }

  call<Body>(method: string, target: string, body?: object, at = this.awaitLeader()): Body {
    const end = this.request(at, method, target, body === undefined ? '' : JSON.stringify(body));
    if (end.type !== 'answered' || end.answer.status >= 300)
      throw new Error(`${method} ${target}: ${end.type === 'answered' ? textOf(end.answer) : end.type}`);
    return JSON.parse(textOf(end.answer));
  }

  addJob(name: string, runMs: number, fields: object = {}): void {
    const config = { executor: 'simulated', executor_config: { run_ms: String(runMs), output: 'done' } };
    this.call('POST', '/v1/jobs', { name, schedule: '@manually', tags: { kind: 'web' }, ...config, ...fields });
  }

  /** Starts a job on the first agent, and runs until its process exists. */
  begin(name: string, runMs: number, fields: object = {}): void {
    this.addJob(name, runMs, fields);
    this.call('POST', `/v1/jobs/${name}/run`);
    this.simulation.runUntil(() => this.agent.machine.begunOf(name).length > 0);
  }

  results(job: string): readonly { readonly success: boolean; readonly output: string }[] {
    const all = this.call<{ success: boolean; output: string }[]>('GET', `/v1/jobs/${job}/executions`);
    return all.map(({ success, output }) => ({ success, output }));
  }

  member(name = 'o1', at = this.awaitLeader()): Listed | undefined {
    return this.call<Listed[]>('GET', '/v1/members', undefined, at).find(({ Name }) => Name === name);
  }

  /** How many agents each server holds. */
  held(): readonly number[] {
    return this.servers.map(({ node }) => (node.running && node.metrics.readGauges().get('outbound_connections')) || 0);
  }

  term(): number | undefined {
    return this.awaitLeader().node.metrics.readGauges().get('raft_term');
  }

  /** Returns how long it took. */
  timeUntil(isReached: () => boolean): number {
    const beganMs = this.simulation.nowMs;
    this.simulation.runUntil(isReached, 120_000);
    return this.simulation.nowMs - beganMs;
  }

  /** Drops all packets between a node and the servers. */
  isolate({ node }: OneNode): void {
    for (const other of this.servers.filter((server) => server.node !== node)) {
      this.simulation.network.cut(node.name, other.node.name);
      this.simulation.network.cut(other.node.name, node.name);
    }
  }

  /** Starts a host with the data directory that the first agent had at some time. */
  clone(registration = this.agent.host!.registration): OneNode {
    return this.addOutbound(nodeName('o1'), 'clone', (host) => {
      host.registration = registration;
    });
  }
}

const done = { success: true, output: 'done' };
const linesOf = ({ node }: OneNode, start: string): number =>
  node.logLines.filter(({ message }) => message.startsWith(start)).length;
const welcomes = (agent: OneNode): number => linesOf(agent, 'connected to the server');

describe('a quiet connection', () => {
  it('carries pings more often than every 30 s, and causes no write to the log', () => {
    const cluster = new Cluster(1);
    const { simulation, agent } = cluster;
    // After the last change, the servers compare their states once.
    simulation.runFor(15_000);
    const applied = cluster.awaitLeader().read()?.appliedIndex();
    let quietMs = 0;
    for (let second = 0; second < 130; second += 1) {
      simulation.runFor(1_000);
      quietMs = Math.max(quietMs, simulation.nowMs - agent.host!.line!.usedAtMs);
    }
    expect(quietMs).toBeGreaterThan(15_000);
    expect(quietMs).toBeLessThan(30_000);
    expect(welcomes(agent)).toBe(1);
    expect(cluster.awaitLeader().read()?.appliedIndex()).toBe(applied);
  });

  it('delivers a job that needs a lease at once', () => {
    const cluster = new Cluster(2);
    cluster.addJob('single', 20_000, { concurrency: 'forbid' });
    cluster.simulation.runFor(60_000);
    cluster.call('POST', '/v1/jobs/single/run');
    expect(cluster.timeUntil(() => cluster.agent.machine.begun.length > 0)).toBeLessThan(500);
    cluster.simulation.runFor(22_000);
    expect(cluster.results('single')).toEqual([done]);
  });
});

describe('a connection that dies silently', () => {
  it.each([0, 700, 1_400])('is noticed by both ends within 7 s while a job runs, which goes on (%d ms)', (afterMs) => {
    const cluster = new Cluster(3 + afterMs);
    const { agent, simulation } = cluster;
    cluster.begin('long', 30_000, { concurrency: 'forbid' });
    simulation.runFor(afterMs);
    cluster.isolate(agent);
    const hasNoticed = () => linesOf(agent, 'the connection') === 1 && cluster.held().every((count) => count === 0);
    expect(cluster.timeUntil(hasNoticed)).toBeLessThan(7_000);
    simulation.network.mendAll();
    simulation.runFor(30_000);
    expect(agent.machine.cutShort.size).toBe(0);
    expect(cluster.results('long')).toEqual([done]);
  });

  it('is replaced within 30 s if the agent is idle, which never counts as failed', () => {
    const cluster = new Cluster(4);
    const { agent, simulation } = cluster;
    agent.host!.line!.break(false);
    const statuses = new Set<string | undefined>();
    for (let second = 0; second < 30; second += 1) {
      statuses.add(cluster.member()?.statusText);
      simulation.runFor(990);
    }
    expect(welcomes(agent)).toBe(2);
    expect([...statuses]).toEqual(['alive']);
  });
});

describe('a connection that breaks', () => {
  it.each([true, false])('while a job is handed over starts it once (noticed: %s)', (isNoticed) => {
    const cluster = new Cluster(5);
    const { agent, simulation } = cluster;
    // Together, these cover the way to the agent, its journal, and the way back.
    const delaysMs = [0, 2, 4, 6, 8, 10, 13, 16, 20, 25];
    for (const delayMs of delaysMs) {
      const name = `job${delayMs}`;
      cluster.addJob(name, 10);
      cluster.awaitLeader().http.request('POST', `/v1/jobs/${name}/run`, '', () => undefined);
      simulation.runFor(delayMs);
      agent.host!.line!.break(isNoticed);
      const before = welcomes(agent);
      simulation.runUntil(() => welcomes(agent) > before);
      simulation.runFor(2_000);
      const starts = agent.machine.begunOf(name).length;
      const results = cluster.results(name);
      if (isNoticed || starts > 0)
        expect({ delayMs, starts, results }).toEqual({ delayMs, starts: 1, results: [done] });
      else expect(results).toMatchObject([{ success: false, output: expect.stringContaining('lost') }]);
    }
  });

  it('for 10 s does not disturb a run, and the result of one that ends meanwhile arrives once', () => {
    const cluster = new Cluster(6);
    const { agent, simulation } = cluster;
    cluster.begin('long', 30_000);
    cluster.begin('short', 5_000);
    cluster.isolate(agent);
    agent.host!.line!.break(true);
    simulation.runFor(10_000);
    simulation.network.mendAll();
    simulation.runFor(25_000);
    expect(agent.machine.begun).toHaveLength(2);
    expect([cluster.results('long'), cluster.results('short')]).toEqual([[done], [done]]);
  });

  it('because the agent was suspended starts no job that is recorded as lost by then', () => {
    const cluster = new Cluster(7);
    cluster.addJob('late', 10);
    cluster.agent.node.freeze(60_000);
    cluster.awaitLeader().http.request('POST', '/v1/jobs/late/run', '', () => undefined);
    cluster.simulation.runFor(70_000);
    expect(cluster.results('late')).toMatchObject([{ success: false }]);
    expect(cluster.agent.machine.begun).toEqual([]);
    expect(cluster.member()?.statusText).toBe('alive');
  });
});

describe('a server with many agents', () => {
  const count = 45;
  const followerOf = (cluster: Cluster): OneNode => cluster.servers.find((one) => one !== cluster.leader())!;
  const statuses = (cluster: Cluster): string[] => [
    ...new Set(cluster.call<Listed[]>('GET', '/v1/members').flatMap((one) => (one.Tags.kind ? one.statusText : []))),
  ];

  it('dies: they return to the others over some time, without an election', () => {
    const cluster = new Cluster(8, count);
    const [server, term] = [followerOf(cluster), cluster.term()];
    cluster.simulation.runFor(20_000);
    const orphans = cluster.outbound.filter(({ host }) => host?.line?.server === server.node.name);
    server.crash();
    cluster.simulation.runUntil(() => orphans.every((agent) => welcomes(agent) === 2));
    const times = orphans.map(({ node }) => node.logLines.at(-1)!.at);
    expect(Math.max(...times) - Math.min(...times)).toBeGreaterThan(5 * count);
    expect(new Set(orphans.map(({ host }) => host?.line?.server)).size).toBe(2);
    expect([statuses(cluster), cluster.term()]).toEqual([['alive'], term]);
    cluster.addJob('all', 10);
    cluster.call('POST', '/v1/jobs/all/run?wait');
    expect(cluster.outbound.map(({ machine }) => machine.begun.length)).toEqual(Array(count).fill(1));
  });

  it('is overloaded: none of them counts as failed, and no run is lost', () => {
    const cluster = new Cluster(9, count);
    const [server, term] = [followerOf(cluster), cluster.term()];
    cluster.begin('all', 25_000, { concurrency: 'forbid' });
    cluster.simulation.runUntil(() => cluster.outbound.every(({ machine }) => machine.begun.length > 0));
    for (const stallMs of [3_000, 3_000, 9_000]) {
      server.node.hangActor('hub', stallMs);
      cluster.simulation.runFor(stallMs + 200);
      expect(statuses(cluster)).toEqual(['alive']);
    }
    cluster.simulation.runFor(12_000);
    expect(cluster.call<{ success_count: number }>('GET', '/v1/jobs/all').success_count).toBe(count);
    expect(cluster.term()).toBe(term);
  });

  it('does not close their connections for its own delay', () => {
    const cluster = new Cluster(10, 6);
    const pingedAtMs = cluster.agent.host!.line!.usedAtMs;
    const server = cluster.node(cluster.agent.host!.line!.server);
    // The response to the next ping arrives while the server is stalled.
    cluster.simulation.network.slow('o1', server.node.name, 1_500);
    cluster.simulation.runUntil(() => cluster.agent.host!.line!.usedAtMs > pingedAtMs + 10_000);
    cluster.simulation.network.slow('o1', server.node.name, 0);
    server.node.freeze(9_000);
    cluster.simulation.runFor(15_000);
    expect(welcomes(cluster.agent)).toBe(1);
  });

  it('is cut off from the other servers: those with jobs move before their leases end', () => {
    const cluster = new Cluster(11);
    const { agent } = cluster;
    cluster.begin('long', 40_000, { concurrency: 'forbid' });
    const server = cluster.node(agent.host!.line!.server);
    cluster.isolate(server);
    cluster.simulation.runFor(45_000);
    expect(agent.host!.line!.server).not.toBe(server.node.name);
    expect(cluster.results('long')).toEqual([done]);
  });

  it('stops being the leader: they keep their connections, and get work from the next one', () => {
    const cluster = new Cluster(12, 6);
    const leader = cluster.awaitLeader();
    const others = cluster.outbound.filter(({ host }) => host?.line?.server !== leader.node.name);
    cluster.addJob('tick', 10, { schedule: '@every 1s' });
    leader.crash();
    const haveWork = () => others.every(({ machine }) => machine.begun.length > 0);
    expect(cluster.timeUntil(haveWork)).toBeLessThan(5_000);
    expect(others.map(welcomes)).toEqual(others.map(() => 1));
  });
});

describe('a copy of the data directory', () => {
  it('is refused while the original runs, and the list of nodes shows it', () => {
    const cluster = new Cluster(13);
    const clone = cluster.clone();
    cluster.simulation.runUntil(() => !clone.node.running);
    expect(clone.node.exitCode).toBe(exitCodes.agentRefused);
    cluster.simulation.runFor(500);
    expect(cluster.member()?.Tags.carillon_copy).toMatch(/ at 2026-01-01/);
    cluster.begin('one', 10);
    expect([welcomes(cluster.agent), welcomes(clone)]).toEqual([1, 0]);

    cluster.agent.stop();
    cluster.simulation.runFor(5_000);
    clone.node.start();
    cluster.simulation.runUntil(() => !clone.node.running);
    expect(welcomes(clone), 'it does not take the place of the original').toBe(0);
  });

  it('works if it starts first, and then the original is refused', () => {
    const cluster = new Cluster(14);
    const { agent, simulation } = cluster;
    agent.stop();
    simulation.runUntil(() => !agent.node.running);
    const clone = cluster.clone();
    simulation.runUntil(() => welcomes(clone) === 1);
    clone.stop();
    simulation.runUntil(() => !clone.node.running);
    agent.node.start();
    simulation.runUntil(() => !agent.node.running);
    expect([agent.node.exitCode, welcomes(agent)]).toEqual([exitCodes.agentRefused, 1]);
  });

  it.each([15, 16, 17])('that starts together with the original leaves one of them (seed %d)', (seed) => {
    const cluster = new Cluster(seed);
    const { agent, simulation } = cluster;
    agent.stop();
    simulation.runUntil(() => !agent.node.running);
    const both = [agent, cluster.clone()];
    agent.node.start();
    simulation.runFor(15_000);
    expect(both.map(({ node }) => node.running).sort()).toEqual([false, true]);
    expect(cluster.held().reduce((a, b) => a + b)).toBe(1);
  });

  it('stays locked out when its host was removed and has registered again, which gives the host a new key', () => {
    const cluster = new Cluster(24);
    const { agent, simulation } = cluster;
    const host = agent.host!;
    const copied = host.registration;
    cluster.call('DELETE', '/v1/members/o1');
    simulation.runUntil(() => !agent.node.running);
    // All simulated tokens have the same secret, so the agent is made to forget that it has used this one.
    host.registration = { ...host.registration, usedToken: '' };
    agent.node.start();
    cluster.admitOutbound({ kind: 'web' });
    expect(host.registration.key).not.toBe(copied.key);
    agent.stop();
    simulation.runUntil(() => !agent.node.running);

    const clone = cluster.clone({ ...copied, serial: 1_000 });
    simulation.runUntil(() => clone.node.exitCode === exitCodes.agentRefused);
    agent.node.start();
    simulation.runFor(10_000);
    cluster.begin('one', 10);
    expect([welcomes(clone), clone.machine.begun]).toEqual([0, []]);
  });

  it('is not suspected if the host restarts before the server has noticed its failure', () => {
    const cluster = new Cluster(18);
    const { agent, simulation } = cluster;
    for (let restarts = 1; restarts <= 3; restarts += 1) {
      agent.host!.line!.break(false);
      agent.crashMachine();
      agent.node.start();
      simulation.runUntil(() => welcomes(agent) === 1 + restarts, 10_000);
    }
    expect(cluster.member()).toMatchObject({ statusText: 'alive' });
    expect(cluster.member()?.Tags.carillon_copy).toBeUndefined();
  });
});

describe('an outbound agent', () => {
  it('with a wrong clock connects and runs jobs, and logs what to do', () => {
    const cluster = new Cluster(22);
    const { agent, simulation } = cluster;
    agent.node.jumpWallClock(-3_600_000);
    agent.host!.line!.break(true);
    simulation.runUntil(() => welcomes(agent) === 2);
    expect(linesOf(agent, 'THE CLOCK OF THIS HOST IS 3600 s BEHIND')).toBe(1);
    cluster.begin('one', 10);
  });

  it('runs the jobs of its new tags after an admin has changed them', () => {
    const cluster = new Cluster(23);
    cluster.call('PUT', '/v1/members/o1/tags', { tags: { kind: 'db' } });
    cluster.simulation.runFor(500);
    for (const kind of ['web', 'db']) cluster.addJob(kind, 10, { tags: { kind }, schedule: '@every 1s' });
    cluster.simulation.runFor(3_000);
    expect(new Set(cluster.agent.machine.begun.map(({ jobName }) => jobName))).toEqual(new Set(['db']));
  });

  it('only runs jobs that select it by its name or one of its tags', () => {
    const cluster = new Cluster(19);
    const selections = {
      none: {},
      region: { region: 'global' },
      version: { carillon_outbound: cluster.agent.host!.line!.server },
      name: { node: 'o1' },
      tag: { region: 'global', kind: 'web:1' },
    };
    for (const [name, tags] of Object.entries(selections)) cluster.addJob(name, 10, { tags, schedule: '@every 1s' });
    cluster.simulation.runFor(3_000);
    expect(new Set(cluster.agent.machine.begun.map(({ jobName }) => jobName))).toEqual(new Set(['name', 'tag']));
  });

  it('is cut off when it is removed, stops its jobs, and does not register again by itself', () => {
    const cluster = new Cluster(20, 2);
    const { agent, simulation } = cluster;
    cluster.begin('long', 600_000);
    cluster.call('DELETE', '/v1/members/o1');
    expect(cluster.timeUntil(() => cluster.held().reduce((a, b) => a + b) === 1)).toBeLessThan(200);
    simulation.runUntil(() => !agent.node.running);
    expect([agent.node.exitCode, agent.machine.running]).toEqual([exitCodes.agentRefused, []]);
    agent.node.start();
    simulation.runFor(35_000);
    expect(cluster.servers.map((server) => cluster.member('o1', server))).toEqual([undefined, undefined, undefined]);
    expect([welcomes(agent), agent.node.running, agent.node.exitCode]).toEqual([1, false, exitCodes.agentRefused]);
    expect(cluster.results('long').filter(({ output }) => output?.includes('lost'))).toHaveLength(1);
  });

  it('is listed with its last contact, and has a metric that says whether it is up', () => {
    const cluster = new Cluster(22);
    const isUp = () => {
      const end = cluster.request(cluster.awaitLeader(), 'GET', '/metrics');
      return /^carillon_node_up\{node="o1",role="outbound"\} (\d)$/m.exec(
        end.type === 'answered' ? textOf(end.answer) : '',
      )?.[1];
    };
    const contactMs = (): number => Date.parse(cluster.member()?.last_contact ?? '');
    const firstMs = contactMs();
    cluster.simulation.runFor(5_000);
    expect([isUp(), contactMs() > firstMs]).toEqual(['1', true]);
    cluster.isolate(cluster.agent);
    cluster.timeUntil(() => cluster.member()?.statusText === 'failed');
    const lastMs = contactMs();
    cluster.simulation.runFor(5_000);
    expect([isUp(), lastMs > firstMs, contactMs()]).toEqual(['0', true, lastMs]);
  });

  it('counts as failed on all servers when it dies, as alive when it returns, and as left when it stops', () => {
    const cluster = new Cluster(21);
    const { agent, simulation } = cluster;
    const statuses = (): unknown[] => [...new Set(cluster.servers.map((at) => cluster.member('o1', at)?.statusText))];
    cluster.begin('long', 600_000);
    agent.host!.line!.break(false);
    agent.crashMachine();
    simulation.runFor(35_000);
    expect(statuses()).toEqual(['failed']);
    expect(cluster.results('long')).toMatchObject([{ success: false, output: expect.stringContaining('lost') }]);
    agent.node.start();
    simulation.runFor(2_000);
    expect(statuses()).toEqual(['alive']);
    agent.stop();
    simulation.runFor(3_000);
    expect(statuses()).toEqual(['left']);
  });
});
