import { describe, expect, it, vi } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { SimulatedDisk } from './host/store.ts';
import { Fleet } from './support/fleet.ts';

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 180_000 });

const votersOf = (fleet: Fleet): number => fleet.leader()?.node.metrics.readGauges().get('raft_voters') ?? 0;

describe('servers that join and leave a cluster', () => {
  it('a cluster can grow from one server to three voters', () => {
    const fleet = new Fleet(1, { servers: 3, agents: 0, expects: [1, 3, 3] });
    const first = fleet.awaitLeader();
    expect(first.node.name).toBe('s1');
    fleet.simulation.runFor(1_000);
    const job = JSON.stringify({ name: 'kept', schedule: '@every 1h', executor: 'simulated' });
    expect(fleet.request(first, 'POST', '/v1/jobs', job)).toMatchObject({ answer: { status: 201 } });
    fleet.simulation.runUntil(() => votersOf(fleet) === 3, 20_000);
    first.crash();
    const next = fleet.awaitLeader();
    expect(next).not.toBe(first);
    expect(fleet.request(next, 'GET', '/v1/jobs/kept')).toMatchObject({ answer: { status: 200 } });
  });

  it.each([
    ['fewer servers than --bootstrap-expect', [3, 3], /--bootstrap-expect requires 3 servers, .*: s1, s2/],
    ['different values of --bootstrap-expect', [3, 5, 3], /3 on s1, s3; 5 on s2/],
  ])('log why they form no cluster: %s', (_, expects, problem) => {
    const fleet = new Fleet(1, { servers: expects.length, agents: 0, expects });
    fleet.simulation.runFor(30_000);
    for (const { node } of fleet.servers) {
      expect(node.logLines.filter(({ message }) => problem.test(message))).toHaveLength(1);
    }
  });

  it('a new server adds the header Carillon-No-Leader to 404 responses until it has received the jobs', () => {
    const fleet = new Fleet(4, { servers: 3, agents: 0 });
    const leader = fleet.awaitLeader();
    fleet.simulation.runFor(3_000);
    const job = JSON.stringify({ name: 'kept', schedule: '@every 1h', executor: 'simulated' });
    expect(fleet.request(leader, 'POST', '/v1/jobs', job)).toMatchObject({ answer: { status: 201 } });
    const empty = fleet.servers.find((server) => server !== leader);
    if (empty === undefined) throw new Error('there must be a follower');
    empty.crash();
    empty.node.disk = new SimulatedDisk(fleet.simulation, new Prng(2));
    empty.node.start();
    const answers: string[] = [];
    for (let asked = 0; asked < 200 && !answers.includes('200'); asked += 1) {
      fleet.simulation.runFor(20);
      const end = fleet.request(empty, 'GET', '/v1/jobs/kept');
      if (end.type !== 'answered') continue;
      const { status, headers } = end.answer;
      answers.push(`${status}${headers.some(([name]) => name === 'Carillon-No-Leader') ? ' no leader' : ''}`);
    }
    expect([...new Set(answers)].filter((answer) => answer !== '404 no leader')).toEqual(['200']);
    expect(fleet.request(empty, 'GET', '/health/ready')).toMatchObject({ answer: { status: 200 } });
  });

  it('a server that lost its disk is replaced in the list of voters, and becomes a voter again', () => {
    const fleet = new Fleet(2, { servers: 3, agents: 0 });
    fleet.awaitLeader();
    fleet.simulation.runFor(3_000);
    const lost = fleet.servers.find((server) => server !== fleet.leader());
    lost?.crash();
    if (lost !== undefined) lost.node.disk = new SimulatedDisk(fleet.simulation, new Prng(2));
    fleet.simulation.runFor(3_000);
    expect(votersOf(fleet)).toBe(3);
    lost?.node.start();
    const isBack = () =>
      fleet.leader()?.node.logLines.some(({ fields }) => fields?.learners === lost?.node.name) === true;
    fleet.simulation.runUntil(isBack, 20_000);
    fleet.simulation.runUntil(() => votersOf(fleet) === 2, 20_000);
    fleet.simulation.runUntil(() => votersOf(fleet) === 3, 20_000);
    const lastList = fleet.leader()?.node.logLines.findLast(({ fields }) => fields?.voters !== undefined);
    expect(lastList?.fields?.voters).toBe('s1 s2 s3');
    // The server can vote again: without its vote, there would be no majority after the leader has crashed.
    fleet.leader()?.crash();
    fleet.awaitLeader();
  });

  it.each(['a follower', 'the leader'])('do not let a drained server vote until it restarts: %s', (who) => {
    const fleet = new Fleet(5, { servers: 3, agents: 0 });
    const leader = fleet.awaitLeader();
    fleet.simulation.runUntil(() => votersOf(fleet) === 3, 20_000);
    const leaving = fleet.servers.find((server) => (server === leader) === (who === 'the leader'));
    if (leaving === undefined) throw new Error('there must be three servers');
    const drain = fleet.request(leader, 'POST', `/v1/members/${leaving.node.name}/drain`);
    expect(drain).toMatchObject({ answer: { status: 202 } });
    expect(fleet.leader()).not.toBe(leaving);
    fleet.simulation.runUntil(() => votersOf(fleet) === 2, 1_000);
    for (let looks = 0; looks < 100; looks += 1) {
      fleet.simulation.runFor(50);
      expect(votersOf(fleet)).toBe(2);
    }
    leaving.crash();
    leaving.node.start();
    fleet.simulation.runUntil(() => votersOf(fleet) === 3, 20_000);
  });

  it('a server receives a snapshot if the log entries that it missed were deleted', () => {
    const fleet = new Fleet(3, { servers: 3, agents: 0, keepsFewEntries: true });
    const leader = fleet.awaitLeader();
    fleet.simulation.runFor(1_000);
    const config = { schedule: '@every 1s', executor: 'simulated', executor_config: { durationMs: '20' } };
    for (const name of ['a', 'gone']) {
      expect(fleet.request(leader, 'POST', '/v1/jobs', JSON.stringify({ name, ...config }))).toMatchObject({
        answer: { status: 201 },
      });
    }
    fleet.simulation.runFor(2_000);
    const away = fleet.servers.find((server) => server !== fleet.leader());
    if (away === undefined) throw new Error('there must be a follower');
    away.crash();
    expect(fleet.request(leader, 'DELETE', '/v1/jobs/gone')).toMatchObject({ answer: { status: 200 } });
    fleet.simulation.runFor(60_000);
    away.node.start();
    fleet.simulation.runUntil(() => away.node.metrics.readCounters().get('snapshots_installed') === 1, 20_000);
    fleet.simulation.runFor(3_000);
    expect(fleet.request(away, 'GET', '/v1/jobs/a')).toMatchObject({ answer: { status: 200 } });
    expect(fleet.request(away, 'GET', '/v1/jobs/gone')).toMatchObject({ answer: { status: 404 } });
    const applied = fleet.servers.map(({ node }) => node.metrics.readGauges().get('state_applied_index') ?? 0);
    expect(Math.max(...applied) - Math.min(...applied)).toBeLessThan(10);
    expect(fleet.servers.every(({ node }) => node.running)).toBe(true);
  }, 120_000);
});
