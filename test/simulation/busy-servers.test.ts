import { describe, expect, it, vi } from 'vitest';
import { giveUpTimeoutMs, limits } from '../../actors/dispatcher/core/open-attempts.ts';
import { jobName } from '../../src/common/units.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 180_000 });

const RUN_MS = 80_000;

/** An outbound agent that runs a long job, and can only reach the leader, or only one of the other servers. */
function begin(holder: 'the leader' | 'a follower') {
  const fleet = new Fleet(1, { servers: 3, agents: 0, outbound: 1 });
  const { simulation } = fleet;
  const leader = fleet.awaitLeader();
  const [agent] = fleet.outbound as [OneNode];
  const server = holder === 'the leader' ? leader : fleet.servers.find((one) => one !== leader)!;
  for (const other of fleet.servers) if (other !== server) simulation.network.cut(other.node.name, agent.node.name);
  fleet.admitOutbound({ kind: 'web' });
  simulation.runFor(3_000);
  const work = { executor: 'simulated', executor_config: { run_ms: String(RUN_MS) } };
  const job = { name: 'long', schedule: '@manually', tags: { kind: 'web' }, ...work };
  fleet.request(leader, 'POST', '/v1/jobs', JSON.stringify(job));
  fleet.request(leader, 'POST', '/v1/jobs/long/run');
  simulation.runUntil(() => agent.machine.begunOf('long').length > 0);
  // The next renewal is sent before the agent notices that its server doesn't respond.
  simulation.runFor(4_000);
  const losses = (): number => leader.node.metrics.readCounters().get('executions_given_up_total') ?? 0;
  const state = () => leader.read()?.attemptsOfJob(jobName('long'))[0]?.state;
  return { simulation, agent, server, losses, state };
}

describe.each(['the leader', 'a follower'] as const)('an outbound agent that is connected to %s', (holder) => {
  it('loses no attempt if the server only reads its renewal after the end of the lease', () => {
    const { simulation, server, losses, state } = begin(holder);
    server.node.hangActor('hub', giveUpTimeoutMs + 15_000);
    simulation.runFor(RUN_MS);
    expect(losses()).toBe(0);
    expect(state()).toMatchObject({ result: 'success' });
  });

  it('loses its attempt after a limited wait if the server reads nothing', () => {
    const { simulation, server, losses } = begin(holder);
    server.node.hangActor('hub', 10 * RUN_MS);
    simulation.runFor(giveUpTimeoutMs + limits.unreadInputMs - 5_000);
    expect(losses()).toBe(0);
    simulation.runFor(5_000);
    expect(losses()).toBe(1);
  });

  it('loses its attempt without a further wait if it is silent', () => {
    const { simulation, agent, losses } = begin(holder);
    agent.node.freeze(10 * RUN_MS);
    simulation.runFor(giveUpTimeoutMs - 5_000);
    expect(losses()).toBe(0);
    simulation.runFor(2_000);
    expect(losses()).toBe(1);
  });
});
