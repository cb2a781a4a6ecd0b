import { expect, it, onTestFinished } from 'vitest';
import type { EtcdTransaction } from '../../actors/log/etcd/port.ts';
import { decodeManifest, etcdKeys, manifestKey, partKey } from '../../actors/log/etcd/records.ts';
import { limits } from '../../actors/log/etcd/snapshots.ts';
import { assert } from '../../src/common/assert.ts';
import { logIndex } from '../../src/common/units.ts';
import type { EtcdTwin } from './support/etcd-twin.ts';
import { Fleet } from './support/fleet.ts';
import { onlooker } from './support/one-node.ts';

const MANIFEST = manifestKey(etcdKeys.snapshots);
/** The first value of the last part, so that earlier parts have already been written. */
const LAST_PART = /^state\/\d+\/0+1\//;

const writes = ({ changes }: EtcdTransaction, key: RegExp): boolean =>
  changes.some((change) => change.type === 'put' && key.test(change.key));

/** One server whose log is in etcd, which already has a snapshot. */
class Server {
  readonly fleet = new Fleet(1, { servers: 1, agents: 0, isInEtcd: true, keepsFewEntries: true });
  readonly one = this.fleet.awaitLeader();
  readonly etcd: EtcdTwin;
  #written = 0;

  constructor() {
    assert(this.fleet.etcd !== null, 'the fleet must have an etcd');
    this.etcd = this.fleet.etcd;
    this.wait(2);
    this.addVariables(2);
    this.wait(15);
    expect(this.savedIndex()).toBeGreaterThan(0);
  }

  wait(seconds: number): void {
    this.fleet.simulation.runFor(seconds * 1_000);
  }

  ask(method: string, path: string, body = ''): string {
    const end = this.fleet.request(this.one, method, path, body);
    assert('answer' in end && end.answer.status < 300, `${method} ${path} must succeed: ${JSON.stringify(end)}`);
    return Buffer.from(end.answer.body).toString();
  }

  /** Each adds 4 kB to the state and to the log. */
  addVariables(count: number): void {
    for (let left = count; left > 0; left -= 1) {
      this.#written += 1;
      this.ask('PUT', `/v1/vars/v${this.#written}`, JSON.stringify({ value: 'x'.repeat(4_000) }));
    }
  }

  problems(): readonly string[] {
    const { nodes }: { nodes: { title: string }[] } = JSON.parse(this.ask('GET', '/v1/problems'));
    return nodes.map(({ title }) => title);
  }

  savedIndex(): number {
    const [record] = this.etcd.records(MANIFEST);
    return record === undefined ? 0 : decodeManifest(etcdKeys.snapshots, record).index;
  }

  abandonedKeys(): readonly string[] {
    const keys = this.etcd.records(etcdKeys.snapshots, MANIFEST).map(({ key }) => key);
    return keys.filter((key) => Number(key.split('/')[1]) !== this.savedIndex());
  }

  expectRecoveryFromEtcd(): void {
    const before = this.ask('GET', '/v1/vars');
    this.one.crash();
    this.one.node.disk.portFor(onlooker).remove('state');
    this.one.node.start();
    this.wait(15);
    expect(this.ask('GET', '/v1/vars')).toBe(before);
  }
}

it('a state that outgrows etcd is a problem from 80 %, leaves no parts, and is saved again when it has shrunk', () => {
  const usual = { ...limits };
  Object.assign(limits, { etcdSnapshotBytes: 100_000 });
  onTestFinished(() => void Object.assign(limits, usual));
  const server = new Server();
  server.addVariables(15);
  server.wait(20);
  expect(server.problems()).toEqual([]);
  server.addVariables(3);
  server.wait(20);
  expect(server.problems()).toEqual([expect.stringMatching(/^The state has 8\d % of the maximum size for etcd/)]);

  server.addVariables(5);
  server.wait(1);
  const saved = server.savedIndex();
  server.addVariables(30);
  server.wait(30);
  expect(server.problems()).toEqual([expect.stringMatching(/^The state has 2\d\d %/)]);
  expect([server.savedIndex(), server.abandonedKeys()]).toEqual([saved, []]);

  for (let number = 1; number <= 40; number += 1) server.ask('DELETE', `/v1/vars/v${number}`);
  server.wait(20);
  expect(server.problems()).toEqual([]);
  expect(server.savedIndex()).toBeGreaterThan(saved);
  server.expectRecoveryFromEtcd();
});

it.each([
  ['has space', false],
  ['is so full that no server can lead', true],
])('the parts that an earlier leader has left are deleted if etcd %s', (_, isFull) => {
  const server = new Server();
  server.addVariables(10);
  server.wait(15);
  server.one.crash();
  const copy = server.etcd.copy();
  const records = new Map(copy.records);
  for (const index of [server.savedIndex() - 1, server.savedIndex() + 1]) {
    const key = `${partKey(etcdKeys.snapshots, logIndex(index), 0)}/000000000`;
    records.set(key, { key, value: new Uint8Array(9), lease: '', createRevision: 1, modRevision: 1 });
  }
  server.etcd.putBack({ ...copy, records });
  server.etcd.isFull = isFull;
  server.one.node.start();
  server.wait(15);
  expect(server.abandonedKeys()).toEqual([]);
  server.etcd.isFull = false;
  server.wait(5);
  server.expectRecoveryFromEtcd();
});

it('a snapshot is saved although etcd only confirms each part at the second try', () => {
  const server = new Server();
  const saved = server.savedIndex();
  let tries = 0;
  server.etcd.delayOf = (transaction) => {
    if (!writes(transaction, /^state\/(\d+\/\d|manifest)/)) return 0;
    tries += 1;
    return tries % 2 === 1 ? 3_000 : 0;
  };
  server.addVariables(4);
  server.wait(20);
  expect(server.savedIndex()).toBeGreaterThan(saved);
  expect(server.problems()).toEqual([]);
  server.expectRecoveryFromEtcd();
});

it.each([
  ['a part', LAST_PART],
  ['its manifest', /manifest/],
])('a copy that is given up is a problem, and leaves nothing even if %s arrives afterwards', (_, key) => {
  const server = new Server();
  const saved = server.savedIndex();
  server.etcd.delayOf = (transaction) => (writes(transaction, key) ? 29_000 : 0);
  server.addVariables(4);
  server.wait(33);
  expect([server.savedIndex(), server.abandonedKeys()]).toEqual([saved, []]);
  expect(server.problems()).toEqual([expect.stringContaining('could not be saved in etcd')]);
  server.etcd.delayOf = () => 0;
  server.wait(30);
  expect([server.problems(), server.abandonedKeys()]).toEqual([[], []]);
  server.expectRecoveryFromEtcd();
});

it('a snapshot that would fill etcd waits until there is space', () => {
  const server = new Server();
  const saved = server.savedIndex();
  server.etcd.space = { usedBytes: 90_000, inUseBytes: 90_000, quotaBytes: 100_000 };
  server.addVariables(4);
  server.wait(5);
  expect([server.savedIndex(), server.problems()]).toEqual([saved, [expect.stringContaining('could not be saved')]]);
  server.etcd.space = { ...server.etcd.space, inUseBytes: 10_000 };
  server.wait(15);
  expect(server.savedIndex()).toBeGreaterThan(saved);
  expect(server.problems()).toEqual([]);
});
