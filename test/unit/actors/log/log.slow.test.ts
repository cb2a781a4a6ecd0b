import { beforeEach, describe, expect, it } from 'vitest';
import { definition } from '../../../../actors/log/actor.ts';
import { logLimits } from '../../../../actors/log/core/limits.ts';
import type { RaftMessage } from '../../../../actors/log/core/types.ts';
import type { RetentionConfig } from '../../../../actors/log/disk-space.ts';
import { limits as logStoreLimits } from '../../../../actors/log/log-store.ts';
import type {
  CommittedEntry,
  LeadershipEvent,
  LogCommand,
  LogEvent,
  LogRefusal,
} from '../../../../actors/log/protocol.ts';
import { decodeIdentity, encodeIdentity, entryKey, logKeys } from '../../../../actors/log/records.ts';
import type { Member } from '../../../../actors/membership/protocol.ts';
import { limits as treeLimits } from '../../../../actors/tree.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { logIndex, nodeName, term } from '../../../../src/common/units.ts';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import { localRef } from '../../../../src/runtime/types.ts';
import { commandLevel, oldestLevel } from '../../../../src/state/machine/command-levels.ts';
import type { Purpose } from '../../../../src/state/machine/command-row.ts';
import { stateMachineLimits } from '../../../../src/state/machine/limits.ts';
import type { UntaggedRule } from '../../../../src/state/settings/records.ts';
import { limits as diskSpaceLimits } from '../../../../src/store/disk-reserve.ts';
import { StoreFull } from '../../../../src/store/port.ts';
import { memberOf } from '../../../support/cluster/members.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { type MemoryStore, MemoryStores } from '../../../support/fakes/memory-store.ts';

const state = localRef<LogEvent>('state');
const watcher = localRef<LeadershipEvent>('watcher');
const proposer = localRef<LogRefusal>('proposer');
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (entry: CommittedEntry): string => new TextDecoder().decode(entry.entry);

let stores: MemoryStores;
let store: MemoryStore;
let log: ActorHarness<LogCommand>;
/** The number of bytes in the state's store that it reports as reusable. */
let stateReusable = 0;
let retention: RetentionConfig = treeLimits;

function boot(bootstrap = true, untagged: UntaggedRule = 'all'): void {
  store.crash();
  log = new ActorHarness<LogCommand>('log');
  const cluster = { isAlone: bootstrap, joins: false, expect: bootstrap ? 1 : 0, region: 'global', raftMultiplier: 1 };
  const config = { nodeName: nodeName('n0'), ...cluster, untagged, retention };
  log.start(definition, config, { store: stores });
}

/** Starts the log as the leader of a new term, with a committed barrier, and sends its entries to the state. */
function bootLeader(after = 0): void {
  boot();
  log.deliver({ type: 'watchLeadership', watcher });
  log.deliver({ type: 'follow', after: logIndex(after), follower: state });
  store.settle();
}

const propose = (sequence: number, entry = bytes(`command ${sequence}`), purpose: Purpose = 'change'): void =>
  log.deliver({ type: 'propose', sequence, entry, purpose, refusals: proposer });
const applied = (index: number, durable = index): void =>
  log.deliver({ type: 'applied', index: logIndex(index), durable: logIndex(durable), reusableBytes: stateReusable });
const entriesSent = (): CommittedEntry[] => log.messages<LogEvent>('state').flatMap((event) => [...event.entries]);
const refusals = (): LogRefusal[] => log.messages<LogRefusal>('proposer');
const lastLeadership = (): LeadershipEvent | undefined => log.messages<LeadershipEvent>('watcher').at(-1);

/** Returns the first index up to `last` whose entry is on disk. */
const firstStored = (last: number): number =>
  Array.from({ length: last }, (_, at) => at + 1).find((index) => store.get(entryKey(logIndex(index)))) ?? 0;

/** Proposes and applies entries until the log contains `to` entries. */
function grow(to: number): void {
  for (let index = entriesSent().at(-1)?.index ?? 0; index < to; index += 1) {
    propose(index);
    store.settle();
    applied(index + 1);
  }
}

function newDisk(): void {
  stores = new MemoryStores();
  store = stores.open('log');
}

beforeEach(() => {
  newDisk();
  stateReusable = 0;
  retention = treeLimits;
});

describe('a log with a single voter', () => {
  it('writes no more entries in one commit than fit into one append message', () => {
    bootLeader();
    const large = new Uint8Array(logLimits.bytesPerAppend / 4);
    for (let sequence = 1; sequence <= 6; sequence += 1) propose(sequence, large);
    store.flush();
    store.flush();
    expect(entriesSent()).toHaveLength(6);
    store.flush();
    expect(entriesSent()).toHaveLength(7);
  });

  it('keeps the ID of its server after a restart, and founds a cluster only if it is configured to do so', () => {
    boot(false);
    store.settle();
    const alone = decodeIdentity(store.get(logKeys.identity) ?? new Uint8Array());
    expect(alone.cluster).toBeNull();
    expect(alone.storeId).toMatch(/^[0-9a-f]{32}$/);
    propose(1);
    expect(refusals()).toEqual([{ type: 'proposalRefused', sequence: 1, reason: 'not_leader' }]);
    bootLeader();
    const founder = decodeIdentity(store.get(logKeys.identity) ?? new Uint8Array());
    expect(founder.storeId).toBe(alone.storeId);
    expect(founder.cluster?.voters).toEqual([alone.storeId]);
    bootLeader();
    expect(decodeIdentity(store.get(logKeys.identity) ?? new Uint8Array())).toEqual(founder);
  });

  it('runs jobs without tags on one node if the cluster was founded by the first release', () => {
    bootLeader();
    expect(lastLeadership()).not.toHaveProperty('untagged');
    const { storeId } = decodeIdentity(store.get(logKeys.identity) ?? new Uint8Array());
    // In the first release, cluster IDs were completely random.
    const cluster = { clusterId: 'ffeeddccbbaa99887766554433221100', voters: [storeId] };
    store.commit([{ key: logKeys.identity, value: encodeIdentity({ storeId, cluster }) }], () => undefined);
    store.settle();
    bootLeader();
    expect(lastLeadership()).toMatchObject({ isLeader: true, untagged: 'one' });
  });

  it('uses the setting for jobs without tags from when the cluster was founded, even if the flag is changed later', () => {
    boot(true, 'one');
    log.deliver({ type: 'watchLeadership', watcher });
    store.settle();
    const founded = { isLeader: true, untagged: 'one' };
    expect(lastLeadership()).toMatchObject(founded);
    // Afterwards, the flag has no effect.
    boot(true, 'all');
    log.deliver({ type: 'watchLeadership', watcher });
    store.settle();
    expect(lastLeadership()).toMatchObject(founded);
  });

  it('rejects an entry that does not fit into one append message', () => {
    bootLeader();
    propose(1, new Uint8Array(logLimits.bytesPerAppend + 1));
    propose(2, new Uint8Array(logLimits.bytesPerAppend));
    store.settle();
    expect(refusals()).toEqual([{ type: 'proposalRefused', sequence: 1, reason: 'too_large' }]);
    expect(entriesSent()).toHaveLength(2);
  });

  it('rejects proposals above the limit for uncommitted bytes', () => {
    bootLeader();
    const large = new Uint8Array(logLimits.bytesPerAppend);
    const fit = logLimits.uncommittedBytes / logLimits.bytesPerAppend;
    for (let sequence = 1; sequence <= fit + 2; sequence += 1) propose(sequence, large);
    expect(refusals().map(({ sequence, reason }) => [sequence, reason])).toEqual([
      [fit + 1, 'overloaded'],
      [fit + 2, 'overloaded'],
    ]);
    store.settle();
    propose(100);
    expect(refusals()).toHaveLength(2);
  });

  it('commits pending proposals before it stops', async () => {
    bootLeader();
    propose(1);
    propose(2);
    const stopped = log.stop();
    store.settle();
    await stopped;
    bootLeader();
    expect(entriesSent().map(text)).toEqual(['', 'command 1', 'command 2', '']);
  });
});

it('the log accepts commands of a new release only while every known server can read them', () => {
  bootLeader();
  const member = (name: string, level: number) =>
    memberOf(name, { tags: { server: 'true', region: 'global' }, storeId: voterId(name), commandLevel: level });
  const proposed = (level: number, ...members: readonly Member[]): string => {
    log.deliver({ type: 'members', members });
    const before = refusals().length;
    log.deliver({ type: 'propose', sequence: 1, entry: bytes('new'), purpose: 'change', refusals: proposer, level });
    return refusals()[before]?.reason ?? 'taken';
  };
  expect([
    proposed(commandLevel),
    proposed(commandLevel, member('a', commandLevel), member('b', oldestLevel)),
    proposed(oldestLevel, member('a', commandLevel), member('b', oldestLevel)),
    proposed(commandLevel, member('a', commandLevel), member('b', commandLevel)),
  ]).toEqual(['taken', 'servers_too_old', 'taken', 'taken']);
  // Subscribers are notified when the supported level changes. There is no level if no server is older than this one.
  log.deliver({ type: 'members', members: [member('a', commandLevel), member('b', oldestLevel)] });
  expect(lastLeadership()).toMatchObject({ isLeader: true, commandLevel: oldestLevel });
  log.deliver({ type: 'members', members: [member('a', commandLevel), member('b', commandLevel)] });
  expect(lastLeadership()).not.toHaveProperty('commandLevel');
});

it('the leader repeats its invitation to a server without a cluster until the server has joined one', () => {
  bootLeader();
  const storeId = voterId('newcomer');
  const newcomer = (clusterId: string | null): Member =>
    memberOf('n1', { tags: { server: 'true', region: 'global' }, storeId, clusterId });
  const invitations = (): number =>
    log.messages<{ readonly type: string }>('log').filter(({ type }) => type === 'invitation').length;
  log.deliver({ type: 'members', members: [newcomer(null)] });
  expect(invitations()).toBe(1);
  log.advance(1_000);
  expect(invitations()).toBe(3);
  log.deliver({ type: 'members', members: [newcomer('ours')] });
  log.advance(5_000);
  expect(invitations()).toBe(3);
});

describe('a server that expects no other server, but has addresses to join', () => {
  const server = { tags: { server: 'true', region: 'global', expect: '1' } };

  /** Starts the server, which then knows these nodes, and returns whether it has created a cluster after some time. */
  function hasCreatedCluster(...others: readonly Member[]): boolean {
    log = new ActorHarness<LogCommand>('log');
    const config = { isAlone: false, joins: true, expect: 1, region: 'global', raftMultiplier: 1, retention };
    log.start(definition, { nodeName: nodeName('n0'), ...config }, { store: stores });
    store.settle();
    const { storeId } = decodeIdentity(store.get(logKeys.identity) ?? new Uint8Array());
    log.deliver({ type: 'members', members: [memberOf('n0', { ...server, storeId }), ...others] });
    log.advance(10_000);
    store.settle();
    return decodeIdentity(store.get(logKeys.identity) ?? new Uint8Array()).cluster !== null;
  }

  it('creates a cluster if the other nodes are agents', () => {
    expect(hasCreatedCluster()).toBe(false);
    expect(hasCreatedCluster(memberOf('agent'))).toBe(true);
  });

  it('waits for the servers of a cluster that is down', () => {
    const stopped = memberOf('n1', { ...server, storeId: voterId('n1'), clusterId: 'ours', status: 'failed' });
    expect(hasCreatedCluster(memberOf('agent'), stopped)).toBe(false);
    expect(log.lines.map(({ message }) => message)).toContainEqual(expect.stringMatching(/Start its servers: n1\./));
  });
});

it('an invited server accepts log entries only after the cluster ID is on its disk', () => {
  boot(false);
  store.settle();
  const { storeId } = decodeIdentity(store.get(logKeys.identity) ?? new Uint8Array());
  const clusterId = 'd'.repeat(32);
  const barrier = { index: logIndex(1), term: term(1), kind: 'barrier', payload: new Uint8Array() } as const;
  const place = { prevIndex: logIndex(0), prevTerm: term(0), commit: logIndex(0) };
  const message = { from: voterId('leader'), to: storeId, term: term(1), ...place, entries: [barrier] };
  const append = (): void => log.deliver({ type: 'raft', clusterId, message: { type: 'appendRequest', ...message } });
  log.deliver({ type: 'invitation', clusterId });
  append();
  store.settle();
  expect(store.get(entryKey(logIndex(1)))).toBeUndefined();
  append();
  store.settle();
  expect(store.get(entryKey(logIndex(1)))).toBeDefined();
});

it('the log notifies proposers on its own node if another leader replaced their entry', () => {
  const [own, other, third] = ['a', 'b', 'c'].map((digit) => voterId(digit.repeat(32)));
  if (own === undefined || other === undefined || third === undefined) throw new Error('there should be three servers');
  const clusterId = 'd'.repeat(32);
  const identity = { storeId: own, cluster: { clusterId, voters: [own, other, third] } };
  store.commit([{ key: logKeys.identity, value: encodeIdentity(identity) }], () => undefined);
  store.settle();
  boot(false);
  const receive = (message: RaftMessage): void => {
    log.deliver({ type: 'raft', clusterId, message });
    store.settle();
  };
  const from = { from: other, to: own };
  log.advance(1_000);
  receive({ type: 'preVoteReply', ...from, term: term(1), granted: true });
  receive({ type: 'voteReply', ...from, term: term(1), granted: true });
  propose(1);
  const elsewhere = { actor: 'proposer', node: nodeName('n2') };
  log.deliver({ type: 'propose', sequence: 2, entry: bytes('of n2'), purpose: 'change', refusals: elsewhere });
  store.settle();
  expect(refusals()).toEqual([]);
  const barrier = { index: logIndex(1), term: term(2), kind: 'barrier', payload: new Uint8Array() } as const;
  const place = { prevIndex: logIndex(0), prevTerm: term(0), commit: logIndex(0) };
  receive({ type: 'appendRequest', ...from, term: term(2), ...place, entries: [barrier] });
  expect(refusals()).toEqual([{ type: 'proposalRefused', sequence: 1, reason: 'superseded' }]);
});

describe('the entries sent to the state', () => {
  it('sends the state at most limits.unappliedEntries entries that are not applied yet', () => {
    bootLeader();
    const total = stateMachineLimits.unappliedEntries + 500;
    for (let sequence = 1; sequence < total; sequence += 1) {
      propose(sequence);
      // Each turn checks all uncommitted entries, so too many of them would make the test slow.
      if (sequence % 100 === 0) store.settle();
    }
    store.settle();
    expect(entriesSent()).toHaveLength(stateMachineLimits.unappliedEntries);
    applied(100);
    expect(entriesSent()).toHaveLength(stateMachineLimits.unappliedEntries + 100);
    applied(stateMachineLimits.unappliedEntries);
    expect(entriesSent().map((entry) => entry.index)).toEqual(Array.from({ length: total }, (_, at) => at + 1));
  });

  it('sends the state at most limits.unappliedBytes of entries that are not applied yet', () => {
    bootLeader();
    const large = new Uint8Array(logLimits.bytesPerAppend);
    const fit = stateMachineLimits.unappliedBytes / logLimits.bytesPerAppend;
    for (let sequence = 1; sequence <= fit + 3; sequence += 1) {
      propose(sequence, large);
      store.settle();
    }
    expect(entriesSent()).toHaveLength(fit + 1);
    applied(3);
    expect(entriesSent()).toHaveLength(fit + 3);
  });

  it('sends entries from any index on if the state requests them after a restart', () => {
    bootLeader();
    const large = new Uint8Array(1 << 20);
    const total = logStoreLimits.cachedBytes / large.length + 20;
    for (let sequence = 1; sequence < total; sequence += 1) {
      propose(sequence, large);
      store.settle();
      applied(sequence + 1);
    }
    for (const after of [0, 1, 5, total - 1, total]) {
      log.takeMessages();
      log.deliver({ type: 'follow', after: logIndex(after), follower: state });
      const indexes = entriesSent().map((entry) => entry.index);
      expect(indexes).toEqual(Array.from({ length: total - after }, (_, at) => after + at + 1));
    }
  });
});

describe('a restarted log', () => {
  it('after several crashes at different points, the log has all acknowledged entries', () => {
    let acknowledged: string[] = [];
    for (let life = 1; life <= 12; life += 1) {
      boot();
      log.deliver({ type: 'follow', after: logIndex(0), follower: state });
      for (let event = 0; event < life; event += 1) {
        store.flush();
        propose(life * 100 + event);
      }
      const shown = entriesSent().map((entry) => `${entry.index} ${entry.term} ${text(entry)}`);
      expect(shown.slice(0, acknowledged.length)).toEqual(acknowledged.slice(0, shown.length));
      if (shown.length > acknowledged.length) acknowledged = shown;
    }
    bootLeader();
    const found = entriesSent().map((entry) => `${entry.index} ${entry.term} ${text(entry)}`);
    expect(found.slice(0, acknowledged.length)).toEqual(acknowledged);
    expect(acknowledged.length).toBeGreaterThan(20);
  });
});

describe('a full disk', () => {
  it.each([
    ['64 MiB', 1_000 * diskSpaceLimits.diskReserveBytes, diskSpaceLimits.diskReserveBytes],
    ['5 % of a small disk', 20_000, 1_000],
  ])('reserves %s for job starts, half for results, a quarter for deletions (P6)', (_, totalBytes, reserveBytes) => {
    const purposes = ['change', 'launch', 'end', 'deletion'] as const;
    const takenAt = (freeBytes: number): string => {
      newDisk();
      bootLeader();
      applied(1);
      store.room = { freeBytes, totalBytes };
      log.takeMessages();
      for (const [sequence, purpose] of purposes.entries()) propose(sequence, bytes(purpose), purpose);
      store.settle();
      expect(new Set(refusals().map(({ reason }) => reason)).size).toBeLessThan(2);
      return entriesSent().map(text).join(' ');
    };
    const wordsBytes = 2 * purposes.join('').length;
    expect(takenAt(reserveBytes + wordsBytes)).toBe('change launch end deletion');
    expect(takenAt(reserveBytes)).toBe('launch end deletion');
    expect(takenAt(reserveBytes / 2 + wordsBytes)).toBe('launch end deletion');
    expect(takenAt(reserveBytes / 2)).toBe('end deletion');
    expect(takenAt(reserveBytes / 4 + wordsBytes)).toBe('end deletion');
    expect(takenAt(reserveBytes / 4)).toBe('deletion');
    expect(takenAt(0)).toBe('deletion');
  });

  it('the log reserves disk space for entries that the state has not written yet', () => {
    bootLeader();
    applied(1);
    store.room = { freeBytes: 1_500, totalBytes: 20_000 };
    const write = (sequence: number): void => propose(sequence, new Uint8Array(200));
    write(1);
    write(2);
    store.settle();
    write(3);
    applied(2);
    write(4);
    expect(refusals().map(({ sequence }) => sequence)).toEqual([2, 3]);
  });

  it("doesn't block writes if both stores have reusable space, because their files never shrink", () => {
    bootLeader();
    store.room = { freeBytes: 0, totalBytes: 1000 * diskSpaceLimits.diskReserveBytes };
    const enough = diskSpaceLimits.diskReserveBytes + 100;
    const reusable = [
      [0, enough],
      [enough, 0],
      [enough, enough],
    ] as const;
    for (const [at, [ofLog, ofState]] of reusable.entries()) {
      store.reusable = ofLog;
      stateReusable = ofState;
      applied(1);
      propose(at);
      store.settle();
    }
    expect(refusals().map(({ sequence }) => sequence)).toEqual([0, 1]);
    expect(entriesSent().map(text)).toEqual(['', 'command 2']);
  });

  it('if the disk is full, deletes entries that only followers still need', () => {
    retention = { retainedEntries: 1_000, retainedBytes: 1_000, compactedEntries: 1_000, compactedBytes: 400 };
    bootLeader();
    for (let sequence = 1; sequence <= 10; sequence += 1) propose(sequence, new Uint8Array(100));
    store.settle();
    stateReusable = 1_000;
    // The state has applied the last entry, but not flushed it.
    applied(11, 10);
    store.room = { freeBytes: 0, totalBytes: 20 * 900 };
    const firsts: number[] = [];
    propose(20);
    expect(refusals()).toMatchObject([{ sequence: 20, reason: 'storage_full' }]);
    while (store.pendingCommits > 0) {
      store.reusable += 400;
      store.flush();
      firsts.push(firstStored(11));
    }
    expect(firsts).toEqual([6, 10, 11]);
    propose(21);
    store.settle();
    expect(refusals()).toHaveLength(1);
    bootLeader(10);
    expect(log.stoppedNode).toBeNull();
  });

  it('if the disk is too full even for deleting log entries, tries the deletion again later', () => {
    retention = { retainedEntries: 1_000, retainedBytes: 1_000, compactedEntries: 1_000, compactedBytes: 400 };
    bootLeader();
    for (let sequence = 1; sequence <= 10; sequence += 1) propose(sequence, new Uint8Array(100));
    store.settle();
    applied(11);
    store.room = { freeBytes: 0, totalBytes: 20 * 900 };
    propose(20, bytes('delete'), 'deletion');
    store.failure = new StoreFull('no space');
    store.flush();
    store.failure = null;
    store.settle();
    expect(refusals()).toEqual([]);
    expect(entriesSent().map(text).at(-1)).toBe('delete');
  });
});

describe('the log stops the node (P6)', () => {
  /** Changes a record on disk without using the log. */
  function tamper(key: Uint8Array, change: (value: Uint8Array) => Uint8Array | null): void {
    const value = store.get(key);
    expect(value).toBeDefined();
    store.commit([{ key, value: change(value ?? new Uint8Array()) }], () => undefined);
    store.settle();
  }
  const flipBit = (value: Uint8Array): Uint8Array => value.with(value.length - 1, (value.at(-1) ?? 0) ^ 1);

  it.each([
    ['an entry with a wrong checksum', () => tamper(entryKey(logIndex(3)), flipBit), /checksum of entry 3/],
    ['a missing entry', () => tamper(entryKey(logIndex(3)), () => null), /entry 3 is missing/],
    ['a missing last entry', () => tamper(entryKey(logIndex(6)), () => null), /ends at entry 5/],
    ['a truncated entry', () => tamper(entryKey(logIndex(2)), (value) => value.subarray(0, 5)), /cut off/],
    ['an unknown version', () => tamper(entryKey(logIndex(2)), (value) => value.with(0, 9)), /entry 2/],
    ['a damaged hard state', () => tamper(logKeys.hardState, flipBit), /hard state/],
    ['a lost hard state', () => tamper(logKeys.hardState, () => null), /hard state/],
    ['a damaged identity', () => tamper(logKeys.identity, flipBit), /identity/],
    ['a lost identity', () => tamper(logKeys.identity, () => null), /no identity/],
  ])('if it finds %s at startup', (_, damage, sentence) => {
    bootLeader();
    grow(6);
    damage();
    boot();
    expect(log.stoppedNode?.exitCode).toBe(exitCodes.logDamaged);
    expect(log.stoppedNode?.message).toMatch(sentence);
    expect(log.isReady).toBe(false);
    expect(store.pendingCommits).toBe(0);
  });

  it('a record that is stored under the key of another entry stops the node', () => {
    bootLeader();
    grow(4);
    const other = store.get(entryKey(logIndex(2))) ?? new Uint8Array();
    tamper(entryKey(logIndex(3)), () => other);
    boot();
    expect(log.stoppedNode?.exitCode).toBe(exitCodes.logDamaged);
  });
});

describe('log compaction', () => {
  it.each([
    ['the limit', 1_000_000, 10],
    ['an eighth of the size of a small disk', 4_000, 5],
  ])('limits the bytes of retained applied entries to %s', (_, totalBytes, kept) => {
    retention = { retainedEntries: 1_000, retainedBytes: 1_000, compactedEntries: 1_000, compactedBytes: 400 };
    store.room = { freeBytes: totalBytes, totalBytes };
    const add = (from: number, to: number): void => {
      for (let index = from; index <= to; index += 1) {
        propose(index, new Uint8Array(100));
        store.settle();
        applied(index);
      }
    };
    bootLeader();
    add(2, 30);
    // One more entry is stored, because the last one was written in the same commit that deleted the older ones.
    expect(firstStored(30)).toBe(30 - kept);
    // After a restart, the log computes the size of the stored entries again.
    bootLeader(30);
    expect(log.stoppedNode).toBeNull();
    add(32, 50);
    expect(firstStored(50)).toBe(50 - kept);
  });
});
