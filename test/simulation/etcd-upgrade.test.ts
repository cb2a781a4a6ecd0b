import { expect, it } from 'vitest';
import { encodeManifest, entriesAfter, etcdKeys, manifestKey, partKey } from '../../actors/log/etcd/records.ts';
import { assert } from '../../src/common/assert.ts';
import { term } from '../../src/common/units.ts';
import { commandLevel, oldestLevel } from '../../src/state/machine/command-levels.ts';
import { isPositionKey, keyText } from '../../src/state/machine/keys.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { encodePart } from '../../src/store/parts.ts';
import type { MemoryStore } from '../support/fakes/memory-store.ts';
import { submitted } from '../support/state/state-harness.ts';
import { converted } from './support/decisions.ts';
import type { EtcdTwin } from './support/etcd-twin.ts';
import { Fleet } from './support/fleet.ts';
import { type OneNode, onlooker } from './support/one-node.ts';
import { readRecordings, recordsOf } from './support/previous-release.ts';
import { storeOf } from './support/upgraded-fleet.ts';

/** Replaces the entries that a server has applied with a snapshot of this state, as release 0.6 would have written it. */
function storePreviousSnapshot(etcd: EtcdTwin, server: OneNode, state: MemoryStore): void {
  const index = new StateReader(storeOf(server)).appliedIndex();
  const snapshot = state.snapshot();
  snapshot.publish(recordsOf(storeOf(server)).filter(({ key }) => isPositionKey(key) && keyText(key) !== 'check'));
  const stored = recordsOf(snapshot);
  const folder = etcdKeys.previousSnapshots;
  const ends = [Buffer.from(stored.at(-1)?.key ?? []).toString('base64')];
  const values = {
    [manifestKey(folder)]: encodeManifest({ folder, index, term: term(1), bytes: 0, logBytes: 0, ends }),
    [`${partKey(folder, index, 0)}/000000000`]: encodePart(stored),
    [`${partKey(folder, index, 1)}/000000000`]: encodePart([]),
  };
  const copy = etcd.copy();
  const records = new Map([...copy.records].filter(([key]) => key < etcdKeys.entries || key >= entriesAfter(index)));
  for (const [key, value] of Object.entries(values))
    records.set(key, { key, value, lease: '', createRevision: copy.revision, modRevision: copy.revision });
  etcd.putBack({ ...copy, records });
}

it("etcd keeps the previous release's snapshot and all later entries until the new rules are adopted", () => {
  let level = oldestLevel;
  const shape = { servers: 3, agents: 0, isInEtcd: true, hasLogOnly: true, keepsFewEntries: true };
  const fleet = new Fleet(1, { ...shape, levelOf: () => level });
  const { simulation, etcd, servers } = fleet;
  const previous = readRecordings()[0]?.stores[2];
  assert(etcd !== null && previous !== undefined, 'the fleet must have an etcd, and there must be a recording');
  const names: string[] = [...new StateReader(converted(previous)).jobNamesAfter('', 100)];
  let requests = 0;
  const writeJobs = (count: number): void => {
    for (let left = count; left > 0; left -= 1) {
      requests += 1;
      const job = submitted(`written-${requests}`, { schedule: '@manually', displayname: 'x'.repeat(2_000) });
      const leader = fleet.awaitLeader(30_000);
      leader.submit(requests, { type: 'setJob', nowMs: leader.node.wallNow(), job, next: null });
      names.push(job.name);
      simulation.runFor(300);
    }
  };
  const keysOf = (prefix: string): readonly string[] => etcd.records(prefix, `${prefix}~`).map(({ key }) => key);
  const loseState = (lost: readonly OneNode[]): void => {
    for (const server of lost) {
      if (server.node.running) server.crash();
      server.node.disk.portFor(onlooker).remove('state');
      server.node.start();
    }
    simulation.runFor(20_000);
    for (const server of lost) expect(server.read()?.jobNamesAfter('', 1_000)).toEqual(names.toSorted());
  };
  const follower = (): readonly OneNode[] => servers.filter((server) => server !== fleet.leader()).slice(0, 1);

  simulation.runFor(10_000);
  const first = fleet.awaitLeader();
  for (const server of servers) server.crash();
  storePreviousSnapshot(etcd, first, previous);
  const previousKeys = keysOf(etcdKeys.previousSnapshots);
  loseState(servers);

  writeJobs(5);
  const entries = keysOf(etcdKeys.entries);
  writeJobs(100);
  expect([keysOf(etcdKeys.previousSnapshots), keysOf(etcdKeys.snapshots)]).toEqual([previousKeys, []]);
  expect(keysOf(etcdKeys.entries).slice(0, entries.length)).toEqual(entries);
  loseState(follower());

  level = commandLevel;
  simulation.runFor(5_000);
  fleet.awaitLeader().submit(0, { type: 'adoptRules', level });
  writeJobs(200);
  expect(keysOf(etcdKeys.previousSnapshots)).toEqual([]);
  expect(keysOf(etcdKeys.snapshots)).toContain(manifestKey(etcdKeys.snapshots));
  expect(keysOf(etcdKeys.entries)).not.toContain(entries[0]);
  loseState(follower());
}, 180_000);
