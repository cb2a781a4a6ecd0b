import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { openEtcd } from '../../actors/log/etcd/client.ts';
import type {
  Etcd,
  EtcdChange,
  EtcdOutcome,
  EtcdReadReply,
  EtcdTransaction,
  EtcdTransactionReply,
  EtcdWatchEvent,
} from '../../actors/log/etcd/port.ts';
import { Prng } from '../../bench/support/prng.ts';
import { assert } from '../../src/common/assert.ts';
import type { EtcdConfig } from '../../src/config/agent-config.ts';
import { Simulation } from '../simulation/host/simulation.ts';
import { type EtcdCopy, EtcdTwin } from '../simulation/support/etcd-twin.ts';
import { newAuthority, serverPair, writePair } from '../support/cluster/certificates.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { isInstalled, needs } from '../support/processes/programs.ts';
import { onlyInFull } from '../support/sample.ts';
import { EtcdServer } from '../support/services/etcd.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';

/** A real or simulated etcd, with the actions of an operator. */
interface Bench {
  /** Connects to an empty range of keys. */
  connect(): Etcd;
  /** Waits until the predicate is true. In the simulation, this advances the virtual time. */
  until(what: string, predicate: () => boolean): Promise<void>;
  compact(revision: number): Promise<void>;
  alarm(isFull: boolean): Promise<void>;
  /** Suspends etcd, so that it doesn't respond. Its sockets stay open. */
  pause(): void;
  goOn(): void;
  keepCopy(): Promise<void>;
  putCopyBack(): Promise<void>;
  dispose(): Promise<void>;
}

async function twinBench(): Promise<Bench> {
  const simulation = new Simulation(1);
  let twin = new EtcdTwin(simulation, new Prng(1));
  let copy: EtcdCopy | null = null;
  return {
    connect: () => {
      twin = new EtcdTwin(simulation, new Prng(1));
      return twin.connect({ node: 's1', after: (ms, act) => simulation.after(ms, act), onEnd: () => undefined });
    },
    until: async (_what, predicate) => simulation.runUntil(predicate, 20_000),
    compact: async (revision) => twin.compact(revision),
    alarm: async (isFull) => {
      twin.isFull = isFull;
    },
    pause: () => twin.loseQuorum(),
    goOn: () => twin.regainQuorum(),
    keepCopy: async () => {
      copy = twin.copy();
    },
    putCopyBack: async () => {
      assert(copy !== null, 'a copy must have been saved');
      twin.putBack(copy);
    },
    dispose: async () => undefined,
  };
}

async function realBench(): Promise<Bench> {
  const server = new EtcdServer();
  await server.start();
  let tests = 0;
  const alarm = (isFull: boolean) => ({ action: isFull ? 'ACTIVATE' : 'DEACTIVATE', alarm: 'NOSPACE', memberID: '0' });
  return {
    connect: () => {
      tests += 1;
      return openEtcd({ ...server.config, prefix: `test ${tests}/` });
    },
    until: async (what, predicate) => void (await waitUntil(predicate, { what })),
    compact: (revision) => server.request('kv/compaction', { revision: String(revision) }),
    alarm: (isFull) => server.request('maintenance/alarm', alarm(isFull)),
    pause: () => server.pause(),
    goOn: () => server.goOn(),
    keepCopy: async () => server.keepCopy(),
    putCopyBack: () => server.putCopyBack(),
    dispose: () => server.stop(),
  };
}

const benches = [
  { name: 'the twin', makeBench: twinBench, isThere: true },
  { name: 'a real one', makeBench: realBench, isThere: isInstalled('etcd') },
];

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);
const put = (key: string, value: string, lease?: string): EtcdChange => ({
  type: 'put',
  key,
  value: bytes(value),
  ...(lease === undefined ? {} : { lease }),
});
const remove = (from: string, to = `${from}\0`): EtcdChange => ({ type: 'delete', from, to });
const everything = { from: 'a', to: 'z' };

describe.each(benches.filter(({ isThere }) => isThere))('etcd: $name', ({ makeBench }) => {
  let bench: Bench;
  let etcd: Etcd;

  beforeAll(async () => {
    bench = await makeBench();
  });

  afterAll(() => bench.dispose());

  beforeEach(() => {
    etcd = bench.connect();
  });

  afterEach(() => etcd.close());

  async function outcome<Reply>(ask: (answer: (outcome: EtcdOutcome<Reply>) => void) => void) {
    const got: EtcdOutcome<Reply>[] = [];
    ask((given) => got.push(given));
    expect(got, 'the callback must not be called immediately').toEqual([]);
    await bench.until('a response', () => got.length > 0);
    const [first] = got;
    assert(first !== undefined, 'there must be a response');
    return first;
  }

  async function reply<Reply>(ask: (answer: (outcome: EtcdOutcome<Reply>) => void) => void): Promise<Reply> {
    const ended = await outcome(ask);
    assert(ended.type === 'done', `the request must succeed, but returned ${JSON.stringify(ended)}`);
    return ended.reply;
  }

  const transact = (transaction: EtcdTransaction) =>
    reply<EtcdTransactionReply>((answer) => etcd.transact(transaction, answer));
  const grant = (ttlSeconds: number) =>
    reply<{ readonly lease: string }>((answer) => etcd.grantLease(ttlSeconds, answer));
  const renew = (lease: string) => reply<{ readonly ttlSeconds: number }>((answer) => etcd.renewLease(lease, answer));
  const write = (...changes: EtcdChange[]) => transact({ compare: [], changes });
  const refusal = async (...changes: EtcdChange[]) => {
    const ended = await outcome((answer) => etcd.transact({ compare: [], changes }, answer));
    return ended.type === 'refused' ? ended.reason : ended.type;
  };
  const read = (limit?: number): Promise<EtcdReadReply> =>
    reply((answer) => etcd.read({ ...everything, ...(limit === undefined ? {} : { limit }) }, answer));
  const list = async () => (await read()).records.map(({ key, value }) => `${key}=${text(value)}`);

  /** Watches all keys. `seen` contains one string for each change. */
  function watch(revision: number) {
    const seen: string[] = [];
    const revisions: number[] = [];
    const watching = etcd.watch({ ...everything, revision }, (event: EtcdWatchEvent) => {
      if (event.type === 'compacted') {
        seen.push('compacted');
        return;
      }
      revisions.push(event.revision);
      for (const change of event.changes) {
        seen.push(change.type === 'put' ? `${change.record.key}=${text(change.record.value)}` : `no ${change.key}`);
      }
    });
    const until = (change: string) => bench.until(change, () => seen.includes(change));
    return { seen, revisions, until, close: () => watching.close() };
  }

  it('applies all changes of a transaction if its comparisons are true, and none otherwise', async () => {
    const first = await transact({
      compare: [{ key: 'b', createRevision: 0 }],
      changes: [put('b', '1'), put('c', '1')],
    });
    expect(first.succeeded).toBe(true);
    const again = await transact({ compare: [{ key: 'b', createRevision: 0 }], changes: [put('b', '2'), remove('c')] });
    expect(again).toEqual({ succeeded: false, revision: first.revision });
    const { revision } = await write(put('b', '3'));
    expect(revision).toBe(first.revision + 1);
    const both = { key: 'b', createRevision: first.revision };
    const old = await transact({
      compare: [both, { key: 'b', modRevision: first.revision }],
      changes: [put('b', '4')],
    });
    expect(old.succeeded).toBe(false);
    const now = await transact({ compare: [both, { key: 'b', modRevision: revision }], changes: [put('b', '5')] });
    expect(now).toEqual({ succeeded: true, revision: revision + 1 });
    expect(await list()).toEqual(['b=5', 'c=1']);
  });

  it('returns keys in byte order, up to a limit', async () => {
    const value = new Uint8Array(256).map((_zero, at) => at);
    const { revision } = await write(put('c/2', ''), { type: 'put', key: 'c/10', value }, put('b', 'x'), put('z', '-'));
    await write(put('c/2', 'new'));
    const all = await read();
    expect(all).toEqual({
      revision: revision + 1,
      records: [
        { key: 'b', value: bytes('x'), createRevision: revision, modRevision: revision },
        { key: 'c/10', value, createRevision: revision, modRevision: revision },
        { key: 'c/2', value: bytes('new'), createRevision: revision, modRevision: revision + 1 },
      ],
      hasMore: false,
    });
    expect(await read(2)).toEqual({ ...all, records: all.records.slice(0, 2), hasMore: true });
    expect((await read(3)).hasMore).toBe(false);
    await write(remove('b', 'c/2'));
    expect(await list()).toEqual(['c/2=new']);
    expect((await write(remove('b'))).revision, 'the key was already deleted, so the revision must not change').toBe(
      revision + 2,
    );
  });

  it('etcd reports why it rejects a write, and changes nothing', async () => {
    const { revision } = await write(put('a', '1'));
    const large = 'x'.repeat(1_600_000);
    expect(await refusal(put('b', large))).toBe('too_large');
    expect(await refusal(put('b', large), put('c', large))).toBe('too_large');
    expect(await refusal(...Array.from({ length: 129 }, (_each, at) => put(`b${at}`, '')))).toBe('too_large');
    expect(await refusal(put('b', '1'), put('b', '2'))).toBe('other');
    expect(await refusal(put('b', '1'), remove('a', 'c'))).toBe('other');
    expect(await refusal(put('b', '1'), put('c', '1', '77'))).toBe('other');
    expect(await read()).toMatchObject({ revision, records: [{ key: 'a' }] });
    expect(await refusal(put('b', 'x'.repeat(1_500_000)))).toBe('done');
  });

  it('etcd accepts only deletions if it is out of space', async () => {
    await write(put('a', '1'), put('b', '1'));
    const { lease } = await grant(30);
    await bench.alarm(true);
    expect(await refusal(put('c', '1'))).toBe('no_space');
    expect(await outcome((answer) => etcd.grantLease(30, answer))).toMatchObject({ reason: 'no_space' });
    expect(await renew(lease)).toEqual({ ttlSeconds: 30 });
    await write(remove('a'));
    expect(await list()).toEqual(['b=1']);
    await bench.alarm(false);
    await write(put('c', '1'));
  });

  it('deletes the keys of a lease that expires or is revoked', async () => {
    const { lease: short } = await grant(1);
    const { lease: renewed } = await grant(30);
    const { revision } = await write(put('b', '1', short), put('c', '1', renewed), put('d', '1', short));
    expect(await renew(renewed)).toEqual({ ttlSeconds: 30 });
    await write(put('d', '2'));
    const changes = watch(revision + 2);
    await changes.until('no b');
    expect(await list()).toEqual(['c=1', 'd=2']);
    expect(await renew(short)).toEqual({ ttlSeconds: 0 });
    await reply((answer) => etcd.revokeLease(renewed, answer));
    await changes.until('no c');
    expect(await refusal(put('b', '1', renewed))).toBe('other');
    expect((await outcome((answer) => etcd.revokeLease(renewed, answer))).type).toBe('refused');
    expect(changes.seen).toEqual(['no b', 'no c']);
  });

  it('reports all changes of a watched range in order, starting at a given revision', async () => {
    await write(put('a', 'before'));
    const { revision } = await write(put('a', '1'), put('z', 'outside'));
    await write(put('b', '1'), put('c', '1'));
    await write(put('z', 'outside'));
    const changes = watch(revision);
    await changes.until('c=1');
    await write(remove('a', 'c'), put('d', '1'));
    const last = await write(put('a', '2'));
    await changes.until('a=2');
    expect(changes.seen).toEqual(['a=1', 'b=1', 'c=1', 'no a', 'no b', 'd=1', 'a=2']);
    expect(changes.revisions.at(-1)).toBe(last.revision);
    expect(changes.revisions).toEqual([...changes.revisions].sort((one, other) => one - other));
    const later = watch(last.revision + 1);
    changes.close();
    await write(put('e', '1'));
    await later.until('e=1');
    expect(changes.seen.at(-1)).toBe('a=2');
    expect(later.seen).toEqual(['e=1']);
  });

  it('a watch is notified if etcd has already compacted the changes that it requests', async () => {
    const { revision } = await write(put('a', '1'));
    await write(put('a', '2'));
    await write(put('a', '3'));
    await bench.compact(revision + 1);
    const [old, kept] = [watch(revision), watch(revision + 1)];
    await old.until('compacted');
    await kept.until('a=3');
    expect(kept.seen).toEqual(['a=2', 'a=3']);
    await write(put('a', '4'));
    await kept.until('a=4');
    expect(old.seen).toEqual(['compacted']);
  });

  it('ends requests with a timeout while etcd hangs, and resumes a watch afterwards', async () => {
    const { revision } = await write(put('a', '1'));
    const changes = watch(revision);
    await changes.until('a=1');
    bench.pause();
    const endings = await Promise.all([
      outcome((answer) => etcd.transact({ compare: [], changes: [put('b', '1')] }, answer)),
      outcome((answer) => etcd.read(everything, answer)),
    ]);
    expect(endings.map(({ type }) => type)).toEqual(['unknown', 'unknown']);
    bench.goOn();
    await write(put('c', '1'));
    await changes.until('c=1');
    // etcd may still execute the write that has timed out, even after the later one.
    expect(changes.seen.filter((change) => change !== 'b=1')).toEqual(['a=1', 'c=1']);
  });

  it('a watch is notified if etcd was restored from an older copy', async () => {
    const { revision } = await write(put('a', '1'));
    await bench.keepCopy();
    await write(put('a', '2'));
    await write(put('a', '3'));
    const changes = watch(revision);
    await changes.until('a=3');
    await bench.putCopyBack();
    await changes.until('compacted');
    expect(await read()).toMatchObject({ revision, records: [{ key: 'a', value: bytes('1') }] });
  });
});

describe('the etcd client', needs('etcd'), () => {
  const servers: EtcdServer[] = [];
  const clients: Etcd[] = [];

  afterEach(async () => {
    for (const client of clients.splice(0)) client.close();
    for (const server of servers.splice(0)) await server.stop();
  });

  async function serve(scheme?: 'https', more?: readonly string[]): Promise<EtcdServer> {
    const server = new EtcdServer(scheme, more);
    servers.push(server);
    await server.start();
    return server;
  }

  function writeWith(config: EtcdConfig) {
    const client = openEtcd(config);
    clients.push(client);
    return () =>
      new Promise<EtcdOutcome<EtcdTransactionReply>>((answer) => {
        client.transact({ compare: [], changes: [put('a', '1')] }, answer);
      });
  }

  it('the etcd client authenticates again after its token has expired', async () => {
    const server = await serve();
    await server.request('auth/user/add', { name: 'root', password: 'secret' });
    await server.request('auth/user/grant', { user: 'root', role: 'root' });
    const [right, wrong] = ['secret', 'guess'].map((password) => {
      server.folder.write(password, `${password}\n`);
      return { ...server.config, user: 'root', passwordFile: path.join(server.folder.path, password) };
    });
    assert(right !== undefined && wrong !== undefined, 'both must be defined');
    const write = writeWith(right);
    expect(await write(), 'authentication is not enabled yet').toMatchObject({ type: 'done' });
    await server.request('auth/enable', {});
    expect(await write()).toMatchObject({ type: 'done' });
    await server.kill();
    expect(await write()).toMatchObject({ type: 'refused', reason: 'other' });
    await server.start();
    expect(await write()).toMatchObject({ type: 'done' });
    for (const config of [wrong, server.config]) {
      expect(await writeWith(config)()).toMatchObject({ type: 'refused', reason: 'denied' });
    }
  });

  it('the etcd client presents its certificate, and tries another etcd member if one fails', async () => {
    const folder = new TemporaryFolder();
    const [authority, other] = [newAuthority(), newAuthority('other')];
    const [caFile, pair, unknown] = ['ca.pem', 'pair.pem', 'unknown.pem'].map((name) => path.join(folder.path, name));
    assert(caFile !== undefined && pair !== undefined && unknown !== undefined, 'all must be defined');
    folder.write('ca.pem', authority.certificate);
    writePair(pair, serverPair(authority, 'etcd'));
    writePair(unknown, serverPair(other, 'etcd'));
    const files = ['--cert-file', pair, '--key-file', pair, '--client-cert-auth', '--trusted-ca-file', caFile];
    const server = await serve('https', files);
    const [closed] = await freePorts(1);
    const endpoints = [`https://127.0.0.1:${closed}`, server.endpoint];
    const known = { ...server.config, endpoints, caFile, certFile: pair, keyFile: pair };
    expect(await writeWith(known)()).toMatchObject({ type: 'done' });
    vi.stubEnv('SSL_CERT_FILE', caFile);
    // Each connection loads all certificates of the system. On a busy host, that may leave no time for a second member.
    const withoutCa = { ...known, endpoints: [server.endpoint], caFile: '' };
    expect(await writeWith(withoutCa)(), 'the system trusts the CA').toMatchObject({
      type: 'done',
    });
    vi.unstubAllEnvs();
    for (const config of [
      { ...known, certFile: unknown, keyFile: unknown },
      { ...known, certFile: '', keyFile: '' },
      { ...known, caFile: unknown },
    ]) {
      expect(await writeWith(config)()).toMatchObject({ type: 'refused', reason: 'denied' });
    }
    folder.remove();
  });

  it('with the recommended compaction settings, Carillon does not exceed the quota of etcd', {
    ...onlyInFull,
    timeout: 120_000,
  }, async () => {
    const quotaBytes = 12 << 20;
    const recommended = ['--auto-compaction-mode=periodic', '--auto-compaction-retention=1s'];
    const server = await serve(undefined, [...recommended, `--quota-backend-bytes=${quotaBytes}`]);
    const client = openEtcd(server.config);
    clients.push(client);
    // Small values, because large ones need contiguous free pages. If there are none, the file grows even though it has
    // enough free space.
    const value = new Uint8Array(128 << 10);
    const write = (change: EtcdChange) =>
      new Promise((answer) => client.transact({ compare: [], changes: [change] }, answer));
    const inUse = async (): Promise<number> => {
      // etcd only frees the pages of a compaction during a later write.
      await write(put('other', ''));
      const answer = await fetch(`${server.endpoint}/metrics`);
      return Number(/^etcd_mvcc_db_total_size_in_use_in_bytes (\S+)$/m.exec(await answer.text())?.[1]);
    };
    for (let written = 0; written < 2 * quotaBytes; written += value.length) {
      await waitUntil(async () => (await inUse()) < quotaBytes / 4, { what: 'etcd compacts', deadlineMs: 30_000 });
      expect(await write({ type: 'put', key: 'entry', value })).toMatchObject({ type: 'done' });
    }
    const space = await new Promise((answer) => client.measureSpace(answer));
    expect(space).toEqual({ usedBytes: expect.any(Number), inUseBytes: expect.any(Number), quotaBytes });
  });
});
