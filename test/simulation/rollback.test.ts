import { describe, expect, it, vi } from 'vitest';
import { jobName } from '../../src/common/units.ts';
import { reasonText } from '../../src/state/runs/explanations/reason-texts.ts';
import { textOf } from '../support/api/api-harness.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';

vi.setConfig({ testTimeout: 180_000 });

/** Due every second. Each run uses one agent. */
const job = JSON.stringify({
  name: 'a',
  schedule: '@every 1s',
  executor: 'simulated',
  executor_config: { run_ms: '20' },
  tags: { kind: 'agent:1' },
});

/** Records the due times of all starts. A due time that was started twice is listed twice. */
function watchStarts(nodes: readonly OneNode[]): number[] {
  const dueTimes: number[] = [];
  for (const { machine } of nodes) machine.onBegin = ({ scheduledAtMs }) => dueTimes.push(scheduledAtMs);
  return dueTimes;
}

describe('a cluster whose servers are restored from an older copy of their disks', () => {
  it.each([
    { servers: 1, lost: 3, made: 0, terms: 'an earlier term' },
    { servers: 3, lost: 3, made: 0, terms: 'an earlier term' },
    { servers: 1, lost: 1, made: 0, terms: 'the same term' },
    { servers: 3, lost: 1, made: 0, terms: 'the same term' },
    { servers: 3, lost: 1, made: 3, terms: 'a later term' },
    // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  ])('runs jobs on its agents again, and none twice, in $terms ($servers servers)', ({ servers, lost, made }) => {
    const fleet = new Fleet(servers, { servers, agents: 2 });
    const { simulation } = fleet;
    const dueTimes = watchStarts(fleet.all);
    simulation.runFor(2_000);
    expect(fleet.request(fleet.awaitLeader(), 'POST', '/v1/jobs', job)).toMatchObject({ answer: { status: 201 } });
    simulation.runFor(5_000);
    for (const server of fleet.servers) server.stop();
    simulation.runFor(2_000);
    const copies = fleet.servers.map(({ node }) => node.disk.copy());
    // The copies of the disks don't contain these elections.
    for (let times = 0; times < lost; times += 1) {
      for (const { node } of fleet.servers) node.start();
      simulation.runFor(4_000);
      for (const server of fleet.servers) server.crash();
    }
    for (const [at, { node }] of fleet.servers.entries()) node.disk.putBack(copies[at] ?? null);
    simulation.runFor(10_000);
    const links = fleet.servers.flatMap(({ node }) =>
      fleet.agents.map((agent) => [node.name, agent.node.name] as const),
    );
    for (const [server, agent] of links) simulation.network.cut(server, agent);
    // The agents don't notice these elections.
    for (let times = 0; times < made; times += 1) {
      for (const { node } of fleet.servers) node.start();
      simulation.runFor(1_500);
      for (const server of fleet.servers) server.crash();
    }
    for (const [server, agent] of links) simulation.network.mend(server, agent);
    const before = dueTimes.length;
    for (const { node } of fleet.servers) node.start();
    simulation.runFor(10_000);
    expect(dueTimes.length, 'agents run jobs within ten seconds').toBeGreaterThan(before);
    simulation.runFor(5_000);
    expect(dueTimes.length).toBeGreaterThan(before + 4);
    expect(dueTimes.length, 'no run is started twice').toBe(new Set(dueTimes).size);
    const notes = fleet.awaitLeader().read()?.notes(jobName('a')) ?? [];
    expect(notes.map((note) => `${note.result}: ${reasonText(note.reason)}`)).toContain(
      'missed: may have run: the cluster came back from an older copy of its data',
    );
  });
});

/** Sends a request that must succeed, and returns the JSON response. */
function ask(fleet: Fleet, server: OneNode, method: string, target: string, body = ''): Record<string, unknown> {
  const end = fleet.request(server, method, target, body);
  if (end.type !== 'answered' || end.answer.status >= 300) throw new Error(JSON.stringify(end));
  return JSON.parse(textOf(end.answer));
}

describe('a new cluster on the servers of an old one', () => {
  it('a new cluster takes over the agents of an old one only if a user requests it', () => {
    const fleet = new Fleet(5, { servers: 3, agents: 2 });
    const { simulation } = fleet;
    const old = fleet.awaitLeader();
    simulation.runFor(2_000);
    const { cluster_id: oldId } = ask(fleet, old, 'GET', '/v1/servers');
    for (const server of fleet.servers) server.crash();
    for (const { node } of fleet.servers) {
      node.disk.putBack(null);
      node.start();
    }
    const leader = fleet.awaitLeader();
    simulation.runFor(2_000);
    const dueTimes = watchStarts(fleet.agents);
    ask(fleet, leader, 'POST', '/v1/jobs', job);
    simulation.runFor(10_000);
    expect(dueTimes, 'no user has requested the take-over').toEqual([]);
    const refusal = fleet.agents[0]?.node.logLines.find(({ message }) => message.includes('--take-over'));
    expect(refusal?.fields).toMatchObject({ ownCluster: oldId });
    expect(ask(fleet, leader, 'POST', '/v1/clusters/another/take-over')).toMatchObject({ taken: [] });
    expect(ask(fleet, leader, 'POST', `/v1/clusters/${oldId}/take-over`)).toEqual({
      taken: ['a1', 'a2'],
      refused: [],
      working: ['s1', 's2', 's3'],
    });
    simulation.runFor(5_000);
    expect(dueTimes.length).toBeGreaterThan(2);
    fleet.leader()?.crash();
    simulation.runFor(5_000);
    const before = dueTimes.length;
    simulation.runFor(5_000);
    expect(dueTimes.length, 'the next leader uses the agents, too').toBeGreaterThan(before + 3);
    expect(dueTimes.length).toBe(new Set(dueTimes).size);
  });
});

describe('two clusters that discover each other', () => {
  it("cannot take over each other's agents while both clusters are alive", () => {
    const fleet = new Fleet(6, { servers: 2, agents: 2, expects: [1, 1] });
    const { simulation } = fleet;
    simulation.runFor(5_000);
    const [one, other] = fleet.servers;
    if (one === undefined || other === undefined) throw new Error('there must be two servers');
    const ids = [one, other].map((server) => ask(fleet, server, 'GET', '/v1/servers').cluster_id);
    expect(new Set(ids).size).toBe(2);
    const answers = [one, other].map((server, at) =>
      ask(fleet, server, 'POST', `/v1/clusters/${ids[1 - at]}/take-over`),
    );
    const refused = answers.flatMap((answer) => answer.refused);
    expect(answers.flatMap((answer) => answer.taken)).toEqual([]);
    expect(refused).toMatchObject(refused.map(() => ({ reason: 'has_leader' })));
    expect(refused.length).toBeGreaterThanOrEqual(2);
  });
});
