import { describe, expect, it } from 'vitest';
import { FleetStorm } from './support/fleet-storm.ts';
import { HandoverScene, stormOfHandovers, withDrainMs } from './support/handover-storm.ts';
import type { OneNode } from './support/one-node.ts';

const first = Number(process.env.SIM_SEED ?? 1);
const seeds = Array.from({ length: Number(process.env.SIM_SEEDS ?? 3) }, (_, at) => first + at);
const slow = { timeout: 600_000 };

it.each(seeds)('no attempt starts twice or overlaps during drawn handovers (seed %i)', slow, stormOfHandovers);

it('a cluster keeps its guarantees if keepers fail and nodes hand over among other faults', slow, () => {
  const storm = new FleetStorm(1, { hasKeepers: true });
  storm.run();
  expect([...storm.faults.counts.keys()]).toEqual(expect.arrayContaining(['handed over', 'keepers killed']));
});

describe.each([
  ['Raft', false],
  ['etcd', true],
])('three servers with %s and an agent that get the signal within a second', slow, (_, isInEtcd) => {
  it.each(seeds)('exit soon, elect few leaders, and keep their jobs for minutes (seed %i)', (seed) => {
    const scene = new HandoverScene(seed, { servers: 3, agents: 1, isInEtcd });
    const { all, simulation } = scene.fleet;
    const executor_config = { run_ms: '3600000' };
    scene.create('long', { concurrency: 'forbid', tags: { dc: 'dc1' }, executor_config });
    simulation.runUntil(() => all.every(({ machine }) => machine.running.length === 1), 60_000);
    const ids = all.flatMap(({ machine }) => machine.running);
    const termOf = ({ node }: OneNode): number => node.metrics.readGauges().get('raft_term') ?? 0;
    const before = termOf(scene.fleet.awaitLeader());
    scene.signalTogether(all, simulation.random.fork('signals'));
    simulation.runUntil(() => all.every(({ node }) => !node.running), 10_000);
    if (!isInEtcd) expect(Math.max(...all.map(termOf)) - before).toBeLessThanOrEqual(2);
    scene.pass(120_000);
    for (const { node } of all) node.start();
    scene.pass(60_000);
    expect(all.flatMap(({ machine }) => machine.running)).toEqual(ids);
    expect(ids.map((id) => scene.outcomeOf(id, 'long'))).toEqual(ids.map(() => 'running'));
  });
});

describe('the only server', slow, () => {
  it('exits without stopping its job if its disk is full', () => {
    const scene = new HandoverScene(1, { servers: 1, agents: 0 });
    scene.startSlow({ kind: 'server:1' });
    const { under, id } = scene.awaitSlow();
    under.node.disk.capacityBytes = 0;
    scene.handOver(under);
    under.node.disk.capacityBytes = null;
    scene.restart(under);
    expect([under.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([true, 'running']);
  });

  it('needs no lease for its own jobs after a crash', () => {
    const scene = new HandoverScene(1, { servers: 1, agents: 1 });
    scene.startSlow({ kind: 'server:1' });
    const { under, id } = scene.awaitSlow();
    under.crash();
    scene.pass(900_000);
    scene.restart(under);
    scene.pass(40_000);
    expect([under.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([true, 'running']);
  });

  it('needs a lease again when other servers have joined', () => {
    const scene = new HandoverScene(1, { servers: 3, agents: 0, expects: [1, 0, 0] });
    const founder = scene.fleet.node('s1');
    scene.startSlow({ expect: '1:1' });
    const { id } = scene.awaitSlow();
    founder.crash();
    scene.pass(25_000);
    expect(founder.machine.isRunning(id)).toBe(false);
    scene.pass(20_000);
    expect(scene.outcomeOf(id)).toBe('lost');
  });

  it.each(['keeps leading', 'crashes'])(
    'keeps the slot if servers join while its executor hangs, and it %s',
    (then) => {
      const scene = new HandoverScene(1, { servers: 3, agents: 0, expects: [1, 0, 0] }, ['s2', 's3']);
      const founder = scene.fleet.node('s1');
      scene.startSlow({ kind: 'server:1' });
      const { id } = scene.awaitSlow();
      founder.node.hangActor('executor', 55_000);
      for (const name of ['s2', 's3']) scene.fleet.node(name).node.start();
      scene.pass(25_000);
      if (then === 'crashes') founder.crash();
      scene.pass(60_000);
      expect([founder.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([true, 'running']);

      if (then === 'crashes') scene.restart(founder);
      expect([founder.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([true, 'running']);
      founder.crash();
      scene.pass(60_000);
      expect([founder.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([false, 'lost']);
    },
  );

  it('needs a lease if the log is in etcd', () => {
    const scene = new HandoverScene(1, { servers: 1, agents: 0, isInEtcd: true });
    scene.startSlow({ kind: 'server:1' });
    const { under, id } = scene.awaitSlow();
    under.crash();
    scene.pass(25_000);
    expect(under.machine.isRunning(id)).toBe(false);
  });

  it.each([
    ['gossip', { agents: 2 }],
    ['connect to it', { agents: 0, outbound: 2 }],
  ])('extends the leases of agents that %s, and respects them after its return', (_, shape) => {
    const scene = new HandoverScene(1, { servers: 1, ...shape });
    const server = scene.fleet.node('s1');
    scene.startSlow({ kind: 'agent:1' });
    const { under, id } = scene.awaitSlow();
    scene.handOver(server);
    scene.pass(120_000);
    scene.isolate(under);
    scene.restart(server);
    scene.pass(60_000);
    scene.fleet.simulation.network.mendAll();
    scene.pass(200_000);
    expect([under.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([true, 'running']);
  });
});

describe('an agent', slow, () => {
  function open(): { readonly scene: HandoverScene; readonly agent: OneNode } {
    const scene = new HandoverScene(1, { servers: 1, agents: 2, adapt: withDrainMs(600_000) });
    return { scene, agent: scene.fleet.node('a1') };
  }

  it.each([
    ['only it', { node: 'a1' }],
    ['all agents', { kind: 'agent' }],
  ])('misses no run for %s during a handover of four minutes', (_, tags) => {
    const { scene, agent } = open();
    scene.create('minutely', { schedule: '@every 1m', tags });
    scene.handOver(agent);
    scene.pass(250_000);
    scene.restart(agent);
    expect(agent.machine.begunOf('minutely')).toHaveLength(4);
  });

  it.each(['stop', 'handOver'] as const)('waits for an HTTP job, and misses no run meanwhile (%s)', (how) => {
    const { scene, agent } = open();
    const tags = { node: 'a1' };
    const executor_config = { url: 'http://app.example/', method: 'GET', run_ms: '400000' };
    scene.create('call', { schedule: '@manually', executor: 'http', executor_config, tags });
    scene.fleet.request(scene.fleet.awaitLeader(), 'POST', '/v1/jobs/call/run');
    scene.create('minutely', { schedule: '@every 1m', tags });
    scene.pass(1_000);
    const [id = ''] = agent.machine.running;
    agent[how]();
    scene.fleet.simulation.runUntil(() => !agent.node.running, 500_000);
    scene.restart(agent);
    expect([scene.outcomeOf(id, 'call'), agent.machine.begunOf('minutely').length]).toEqual(['success', 6]);
  });

  it.each([
    ['waits for its server', 20_000, true],
    ['exits after a minute without its server', 70_000, false],
  ])('%s, and its job continues', (_, awayMs, hasWaited) => {
    const { scene, agent } = open();
    const server = scene.fleet.node('s1');
    scene.startSlow({ node: 'a1' });
    const { id } = scene.awaitSlow();
    server.crash();
    agent.handOver();
    scene.pass(awayMs);
    expect(agent.node.running).toBe(hasWaited);
    scene.restart(server);
    expect(agent.node.running).toBe(false);
    scene.restart(agent);
    expect([agent.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([true, 'running']);
  });

  it('starts a job once, in another keeper, if its keeper is frozen', () => {
    const { scene, agent } = open();
    const resume = agent.keepers?.freezeAll();
    scene.create('rare', { schedule: '@every 2m', tags: { node: 'a1' } });
    scene.pass(150_000);
    expect([agent.keepers?.count, agent.machine.begun.length]).toEqual([2, 1]);
    resume?.();
    scene.pass(60_000);
    expect([agent.keepers?.count, agent.machine.begun.length]).toEqual([1, 1]);
  });

  it('ends its idle keeper, and starts another one for the next job', () => {
    const { scene, agent } = open();
    scene.create('rare', { schedule: '@every 6m', tags: { node: 'a1' } });
    expect(agent.keepers?.count).toBe(1);
    scene.pass(330_000);
    expect(agent.keepers?.count).toBe(0);
    scene.pass(40_000);
    expect([agent.keepers?.count, agent.machine.begun.length]).toEqual([1, 1]);
  });
});
