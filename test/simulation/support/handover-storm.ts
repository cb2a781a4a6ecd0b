import { expect } from 'vitest';
import type { Prng } from '../../../bench/support/prng.ts';
import { type AttemptId, jobName } from '../../../src/common/units.ts';
import { Fleet, type FleetShape } from './fleet.ts';
import { drawOne } from './fleet-faults.ts';
import { FleetStarts } from './fleet-starts.ts';
import type { OneNode } from './one-node.ts';

/** Replaces the `--drain-timeout` of the simulation, which is too short for a handover that has to wait. */
export const withDrainMs =
  (drainMs: number): NonNullable<FleetShape['adapt']> =>
  ({ groups, children }) => ({
    groups,
    children: children.map((row) =>
      row.id === 'executor'
        ? { ...row, shutdownMs: drainMs + 100_000, config: { ...Object(row.config), drainMs } }
        : row,
    ),
  });

/** A cluster with keepers, in which the job `slow` runs for an hour on any one node, and must never overlap. */
export class HandoverScene {
  readonly fleet: Fleet;
  readonly starts: FleetStarts;

  /** `later`: nodes that the test starts itself. */
  constructor(seed: number, shape: FleetShape, later: readonly string[] = []) {
    this.fleet = new Fleet(seed, { hasKeepers: true, adapt: withDrainMs(90_000), ...shape });
    for (const name of later) this.fleet.node(name).crash();
    this.starts = new FleetStarts(this.fleet.all, new Set(['slow', 'pinned']), () => false);
    this.pass(1_000);
    this.fleet.awaitLeader();
    if (this.fleet.outbound.length > 0) this.fleet.admitOutbound({ dc: 'dc1', kind: 'agent' });
    this.pass(2_000);
  }

  create(name: string, settings: object): void {
    const body = JSON.stringify({ name, schedule: '*/10 * * * * *', executor: 'simulated', ...settings });
    const end = this.fleet.request(this.fleet.awaitLeader(), 'POST', '/v1/jobs', body);
    expect(end).toMatchObject({ answer: { status: 201 } });
  }

  /** Starts `slow` on a node with these tags, which must not name a node, because the job would then need no lease. */
  startSlow(tags: object): void {
    this.create('slow', { concurrency: 'forbid', tags, executor_config: { run_ms: '3600000' } });
    this.awaitSlow();
  }

  awaitSlow(): { readonly under: OneNode; readonly id: string } {
    const find = () =>
      this.fleet.all.flatMap((under) =>
        under.machine.running.filter((id) => this.starts.runsAlone([id])).map((id) => ({ under, id })),
      );
    this.fleet.simulation.runUntil(() => find().length > 0, 60_000);
    return find()[0] ?? expect.fail('the job must be running');
  }

  outcomeOf(id: string, job = 'slow'): string | undefined {
    return this.fleet
      .awaitLeader()
      .read()
      ?.attempt(jobName(job), id as AttemptId)?.state.result;
  }

  /** Returns the body of the leader's response. */
  get(path: string): string {
    const end = this.fleet.request(this.fleet.awaitLeader(), 'GET', path);
    return end.type === 'answered' ? Buffer.from(end.answer.body).toString() : expect.fail(`${path} must respond`);
  }

  pass(durationMs: number): void {
    this.fleet.simulation.runFor(durationMs);
    expect(this.starts.wrong).toEqual([]);
    expect(this.fleet.all.flatMap(({ node }) => node.events.filter(({ type }) => type === 'actorFailed'))).toEqual([]);
  }

  handOver(under: OneNode): void {
    under.handOver();
    this.fleet.simulation.runUntil(() => !under.node.running, 65_000);
  }

  /** Signals the nodes within a second, in a drawn order. */
  signalTogether(nodes: readonly OneNode[], random: Prng): void {
    const gapMs = random.below(2) === 0 ? 1 : Math.floor(1_000 / nodes.length);
    for (const left = new Set(nodes); left.size > 0; ) {
      const under = drawOne(random, [...left]);
      left.delete(under);
      under.handOver();
      this.pass(random.below(gapMs));
    }
  }

  /** Like a service manager, starts each of the nodes again when it has exited. */
  restartEach(nodes: readonly OneNode[], random: Prng): void {
    for (const left = new Set(nodes); left.size > 0; ) {
      this.fleet.simulation.runUntil(() => [...left].some(({ node }) => !node.running), 65_000);
      this.pass(random.below(1_000));
      for (const under of [...left].filter(({ node }) => !node.running)) {
        left.delete(under);
        under.node.start();
      }
    }
  }

  restart(under: OneNode): void {
    under.node.start();
    this.pass(10_000);
  }

  /** The node receives nothing. With `isMute`, it can't send either. */
  isolate({ node }: OneNode, isMute = true): void {
    for (const { node: other } of this.fleet.all.filter((each) => each.node !== node)) {
      this.fleet.simulation.network.cut(other.name, node.name);
      if (isMute) this.fleet.simulation.network.cut(node.name, other.name);
    }
  }
}

type Round = (scene: HandoverScene, random: Prng) => void;

/** Lets time pass. In half of the cases, a new leader takes over, whose clock is ahead if `mayLeap` is true. */
function passWithElection(scene: HandoverScene, random: Prng, durationMs: number, mayLeap = false): void {
  const { fleet } = scene;
  const beforeMs = random.below(20_000);
  scene.pass(beforeMs);
  if (random.below(2) === 0) {
    const leader = fleet.awaitLeader();
    leader.crash();
    for (const { node } of mayLeap ? fleet.all : []) node.jumpWallClock(200_000);
    scene.pass(1_000);
    leader.node.start();
  }
  scene.pass(durationMs - beforeMs);
}

const rounds: Readonly<Record<string, Round>> = {
  short(scene, random) {
    const { under, id } = scene.awaitSlow();
    scene.handOver(under);
    passWithElection(scene, random, random.between(40_000, 280_000), true);
    scene.restart(under);
    scene.pass(35_000);
    expect([under.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([true, 'running']);
    expect(scene.fleet.awaitLeader().read()?.list('handovers')).toEqual([]);
  },
  'too long'(scene, random) {
    const { under, id } = scene.awaitSlow();
    scene.handOver(under);
    passWithElection(scene, random, 370_000);
    expect([under.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([false, 'lost']);
    expect(scene.awaitSlow().under).not.toBe(under);
    scene.restart(under);
  },
  'never recorded or confirmed'(scene, random) {
    const { under, id } = scene.awaitSlow();
    scene.isolate(under, random.below(2) === 0);
    scene.handOver(under);
    scene.pass(25_000);
    expect(under.machine.isRunning(id)).toBe(false);
    scene.pass(random.below(60_000));
    scene.fleet.simulation.network.mendAll();
    scene.restart(under);
  },
  'of several nodes at once'(scene, random) {
    const { under, id } = scene.awaitSlow();
    const { servers, all } = scene.fleet;
    const spared = random.below(2) === 0 ? drawOne(random, servers) : null;
    const nodes = all.filter(
      (one) => one === under || (servers.includes(one) ? one !== spared : random.below(2) === 0),
    );
    scene.signalTogether(nodes, random);
    scene.restartEach(nodes, random);
    scene.pass(45_000);
    expect([under.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([true, 'running']);
  },
  'while there is no leader'(scene, random) {
    const { under, id } = scene.awaitSlow();
    const others = scene.fleet.servers.filter((server) => server !== under);
    for (const server of others) server.crash();
    scene.pass(random.below(2_000));
    under.handOver();
    // The rest of the lease is long enough for a short outage, but not for a long one.
    const isShort = random.below(2) === 0;
    scene.pass(isShort ? random.below(4_000) : random.between(25_000, 90_000));
    for (const { node } of others) node.start();
    scene.restartEach([under], random);
    scene.pass(45_000);
    expect(under.machine.isRunning(id)).toBe(isShort);
    expect(scene.outcomeOf(id) === 'running').toBe(isShort);
  },
  'followed by a crash'(scene, random) {
    const { under, id } = scene.awaitSlow();
    scene.handOver(under);
    scene.restart(under);
    under.crash();
    passWithElection(scene, random, 70_000);
    expect([under.machine.isRunning(id), scene.outcomeOf(id)]).toEqual([false, 'lost']);
    scene.restart(under);
  },
  'interrupted by a crash'(scene, random) {
    const { under } = scene.awaitSlow();
    under.handOver();
    scene.pass(random.below(30));
    if (under.node.running) under.crash();
    passWithElection(scene, random, random.between(20_000, 80_000));
    scene.restart(under);
  },
};

/** Plays each kind of handover in a drawn order. No attempt may start twice, and runs of `slow` must not overlap. */
export function stormOfHandovers(seed: number): void {
  const servers = seed % 3 === 0 ? 1 : 3;
  const hasOutbound = seed % 2 === 0;
  const scene = new HandoverScene(seed, { servers, agents: hasOutbound ? 0 : 2, outbound: hasOutbound ? 2 : 0 });
  const random = scene.fleet.simulation.random.fork('handovers');
  scene.startSlow({ kind: seed % 3 === 1 ? 'server:1' : 'agent:1' });
  const left = new Set(Object.values(rounds));
  while (left.size > 0) {
    const round = drawOne(random, [...left]);
    left.delete(round);
    scene.pass(random.below(10_000));
    round(scene, random);
  }
}
