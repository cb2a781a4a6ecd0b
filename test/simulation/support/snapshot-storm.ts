import { expect } from 'vitest';
import { limits as stateLimits } from '../../../actors/state/actor.ts';
import { limits } from '../../../actors/state/snapshots.ts';
import { Prng } from '../../../bench/support/prng.ts';
import type { Store } from '../../../src/store/port.ts';
import { Fleet } from './fleet.ts';
import { type OneNode, onlooker } from './one-node.ts';

function contentOf(store: Store): string {
  const records: string[] = [];
  store.range({ from: null, to: null }, (key, value) => {
    records.push(`${Buffer.from(key).toString('hex')} ${Buffer.from(value).toString('hex')}`);
    return true;
  });
  return records.join('\n');
}

export const write = (fleet: Fleet, name: string, count: number): void => {
  for (let at = 0; at < count; at += 1) {
    const job = { name, displayname: `${name} ${at}`, schedule: '@every 24h', executor: 'simulated' };
    const end = fleet.request(fleet.leader() ?? fleet.awaitLeader(), 'POST', '/v1/jobs', JSON.stringify(job));
    expect(end).toMatchObject({ answer: { status: 201 } });
  }
  // The log only deletes entries that the state has flushed.
  fleet.simulation.runFor(stateLimits.stateFlushMs + 100);
};

/** Crashes a server right after this number of writes to its stores, counted from the first part of a snapshot. */
function dieAfterWrites(fleet: Fleet, server: OneNode, writes: number, how: 'crash' | 'crashMachine'): void {
  let left = writes;
  let hasBegun = false;
  server.node.disk.onWritten = (store) => {
    hasBegun ||= store === 'snapshot';
    if (!hasBegun) return;
    left -= 1;
    if (left !== 0) return;
    fleet.simulation.after(0, () => {
      if (server.node.running) server[how]();
    });
  };
}

/**
 * Runs three servers with short logs. One of them was down for so long that it needs a snapshot, and repeatedly crashes
 * while it receives one. At the end, all servers must have the same state. Returns the number of crashes.
 */
export function stormOfSnapshots(seed: number, isInEtcd = false): number {
  let deaths = 0;
  const random = new Prng(seed);
  const fleet = new Fleet(seed, { servers: 3, agents: 0, keepsFewEntries: true, isInEtcd });
  fleet.awaitLeader();
  fleet.simulation.runFor(1_000);
  write(fleet, 'before', 3);
  const away = fleet.servers.find((server) => server !== fleet.leader());
  if (away === undefined) throw new Error('there must be a follower');
  away.crash();
  write(fleet, 'after', 90);
  // etcd retains the entries since the previous snapshot, so the server only needs a snapshot after several were saved.
  // The state may return the same snapshot again until nobody has used it for `snapshotIdleMs`.
  for (let more = isInEtcd ? 2 : 0; more > 0; more -= 1) {
    fleet.simulation.runFor(limits.snapshotIdleMs + 10_000);
    write(fleet, 'after', 90);
  }
  fleet.request(fleet.leader() ?? fleet.awaitLeader(), 'DELETE', '/v1/jobs/before');
  for (let death = 0; death < 5; death += 1) {
    dieAfterWrites(fleet, away, 1 + random.below(9), random.below(2) === 0 ? 'crash' : 'crashMachine');
    away.node.start();
    fleet.simulation.runFor(1_000);
    expect(away.node.exitCode, `seed ${seed}`).toBeNull();
    if (away.node.running) break;
    deaths += 1;
  }
  away.node.disk.onWritten = () => {};
  if (!away.node.running) away.node.start();
  write(fleet, 'last', 1);
  fleet.simulation.runFor(3_000);
  const contents = fleet.servers.map(({ node }) => contentOf(node.disk.portFor(onlooker).open('state', 'read')));
  expect(new Set(contents).size, `seed ${seed}: equal states`).toBe(1);
  expect(away.node.disk.portFor(onlooker).has('snapshot'), `seed ${seed}: the received snapshot still exists`).toBe(
    false,
  );
  const shown = fleet.servers.map((server) => {
    const end = fleet.request(server, 'GET', '/v1/jobs');
    return end.type === 'answered' ? String(end.answer.body) : end.type;
  });
  expect(new Set(shown).size, `seed ${seed}: equal lists of jobs`).toBe(1);
  return deaths;
}
