import { describe, expect, it } from 'vitest';
import type { LogCommand } from '../../actors/log/protocol.ts';
import { jobName } from '../../src/common/units.ts';
import { localRef } from '../../src/runtime/types.ts';
import { reasonText } from '../../src/state/runs/explanations/reason-texts.ts';
import { submitted } from '../support/state/state-harness.ts';
import { stormOfEtcd } from './support/etcd-storm.ts';
import { Fleet } from './support/fleet.ts';
import { type OneNode, onlooker } from './support/one-node.ts';

/** `SIM_SEED=100 ETCD_SEEDS=200` tests 200 seeds, starting with 100. */
const first = Number(process.env.SIM_SEED ?? 3);
const count = Number(process.env.ETCD_SEEDS ?? 2);

const job = (name: string): string =>
  JSON.stringify({ name, schedule: '@every 1s', executor: 'simulated', tags: { kind: 'agent:1' } });

/** Returns the message with which a server stopped last. Empty if it has never stopped. */
const stopMessageOf = ({ node }: OneNode): string =>
  node.events.flatMap((event) => (event.type === 'nodeStopping' ? [event.message] : [])).at(-1) ?? '';

describe('servers whose etcd was restored to an older state', () => {
  it('if etcd was restored to an older state, servers refuse to run until a user accepts the loss of changes', () => {
    const fleet = new Fleet(1, { servers: 3, agents: 1, isInEtcd: true });
    const { simulation, etcd, servers } = fleet;
    if (etcd === null) throw new Error('the fleet must have an etcd');
    simulation.runFor(2_000);
    const dueTimes: string[] = [];
    for (const { machine } of fleet.all) {
      machine.onBegin = ({ jobName: name, scheduledAtMs }) => dueTimes.push(`${name} ${scheduledAtMs}`);
    }
    const create = (name: string) => fleet.request(fleet.awaitLeader(), 'POST', '/v1/jobs', job(name));
    expect(create('kept')).toMatchObject({ answer: { status: 201 } });
    simulation.runFor(1_000);
    const copy = etcd.copy();
    expect(create('lost')).toMatchObject({ answer: { status: 201 } });
    simulation.runFor(3_000);
    etcd.putBack(copy);
    simulation.runFor(8_000);
    expect(servers.map(({ node }) => node.exitCode)).toEqual([82, 82, 82]);
    const messages = servers.map(stopMessageOf);
    for (const message of messages) {
      expect(message).toMatch(
        /^etcd was restored to an older state: its log ends at entry \d+ from 2026-01-01T00:00:0\d/,
      );
      expect(message).toMatch(
        / \d+ entries would be lost\. To continue without these entries, run 'carillon recover --rejoin'/,
      );
    }
    for (const { node } of servers) {
      node.start();
      // It first waits a second for the other servers, which are down.
      simulation.runFor(3_000);
      expect(node.exitCode, 'a restart changes nothing').toBe(82);
      // This is what `carillon recover --rejoin` does.
      node.disk.portFor(onlooker).remove('state');
      node.start();
    }
    const begun = fleet.agents[0]?.machine.begun.length ?? 0;
    simulation.runFor(15_000);
    const reader = fleet.awaitLeader().read();
    expect([reader?.job('kept')?.name, reader?.job('lost')?.name]).toEqual(['kept', undefined]);
    expect(fleet.agents[0]?.machine.begun.length).toBeGreaterThan(begun + 5);
    expect(dueTimes.length, 'no run is started twice').toBe(new Set(dueTimes).size);
    const notes = reader?.notes(jobName('kept')) ?? [];
    expect(notes.map(({ kind, reason }) => `${kind}: ${reasonText(reason)}`)).toContain(
      'missed: may have run: the cluster came back from an older copy of its data',
    );
    expect(etcd.records('lost', 'm'), 'the loss is only taken into account once').toEqual([]);
  });
});

describe('a server that was down while etcd was restored', () => {
  it('a server that was down while etcd was restored stops if other servers continue from the restored state', () => {
    const fleet = new Fleet(2, { servers: 3, agents: 0, isInEtcd: true, hasLogOnly: true });
    const { simulation, etcd, servers } = fleet;
    const [away, ...others] = servers;
    if (etcd === null || away === undefined) throw new Error('the fleet must have an etcd and servers');
    let written = 0;
    const write = (at: OneNode): void => {
      written += 1;
      const wanted = submitted(`written-${written}`, { schedule: '@manually', executor: 'simulated' });
      at.submit(written, { type: 'setJob', nowMs: at.node.wallNow(), job: wanted, next: null });
      simulation.runFor(500);
    };
    simulation.runFor(1_000);
    write(away);
    for (const server of others) server.crash();
    simulation.runFor(8_000);
    const copy = etcd.copy();
    for (let times = 0; times < 3; times += 1) write(away);
    away.crash();
    etcd.putBack(copy);
    for (const { node } of others) node.start();
    simulation.runFor(8_000);
    for (let times = 0; times < 9; times += 1) write(fleet.awaitLeader());
    away.node.start();
    simulation.runFor(3_000);
    expect(servers.map(({ node }) => node.exitCode)).toEqual([82, null, null]);
    expect(stopMessageOf(away)).toMatch(/^etcd was restored to an older state and then changed: /);
  });
});

describe('a leader that is about to stop', () => {
  it.each([
    [1, 's1'],
    [3, 'another'],
  ])('hands over leadership if there is another server (%i servers)', (servers, next) => {
    const fleet = new Fleet(servers, { servers, agents: 0, isInEtcd: true, hasLogOnly: true });
    fleet.simulation.runFor(1_000);
    const { node } = fleet.awaitLeader();
    node.send(localRef<LogCommand>('log'), { type: 'handOver' });
    fleet.simulation.runFor(500);
    const name = fleet.awaitLeader().node.name;
    expect(name === node.name ? 's1' : 'another').toBe(next);
    fleet.simulation.runFor(20_000);
    expect(fleet.awaitLeader().node.name, 'the leader does not change again').toBe(name);
  });
});

describe('a cluster with its log in etcd', () => {
  for (let seed = first; seed < first + count; seed += 1) {
    it(`keeps acknowledged changes while etcd and servers fail (seed ${seed})`, () => {
      const { written, summary } = stormOfEtcd(seed);
      if (process.env.ETCD_SEEDS !== undefined) console.log(`seed ${seed}: ${summary}`);
      expect(written).toBeGreaterThan(10);
    }, 120_000);
  }
});
