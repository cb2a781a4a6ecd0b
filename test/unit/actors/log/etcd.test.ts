import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { definition } from '../../../../actors/log/actor.ts';
import { Appends } from '../../../../actors/log/etcd/appends.ts';
import { limits } from '../../../../actors/log/etcd/core.ts';
import { etcdLimits } from '../../../../actors/log/etcd/limits.ts';
import type { Etcd, EtcdOutcome, EtcdRecord, EtcdTransaction } from '../../../../actors/log/etcd/port.ts';
import {
  encodeHead,
  encodeIdentity,
  encodeLeader,
  etcdKeys,
  firstHash,
  type Head,
  type LeaderRecord,
} from '../../../../actors/log/etcd/records.ts';
import { EntryStream, placeOf, type TakeResult } from '../../../../actors/log/etcd/stream.ts';
import type { Proposal } from '../../../../actors/log/proposals.ts';
import type { LogCommand, LogRefusal } from '../../../../actors/log/protocol.ts';
import type { Member } from '../../../../actors/membership/protocol.ts';
import { limits as treeLimits } from '../../../../actors/tree.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { logIndex, nodeName, term, wallMs } from '../../../../src/common/units.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';
import { memberOf } from '../../../support/cluster/members.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { MemoryStores } from '../../../support/fakes/memory-store.ts';

const clusterId = 'c0ffee';
const start: Head = {
  index: logIndex(0),
  term: term(1),
  bytes: 0,
  revision: 1,
  hash: firstHash(clusterId),
  timeMs: 0,
  clusterId,
};
const leader: LeaderRecord = {
  id: voterId('a'),
  name: 'a',
  term: term(1),
  barrier: logIndex(1),
  lease: '1',
  createRevision: 1,
};
const done = (succeeded: boolean, revision: number) => ({ type: 'done', reply: { succeeded, revision } }) as const;
const unknown: EtcdOutcome<never> = { type: 'unknown', message: 'no answer' };

let sequence = 0;
const proposalOf = (entry: Uint8Array): Proposal => {
  sequence += 1;
  return { type: 'propose', sequence, entry, purpose: 'change', refusals: { actor: 'api', node: null } };
};

/** Writes all waiting entries, and returns their records, sorted by key. */
function written(appends: Appends, after: Head): { readonly records: readonly EtcdRecord[]; readonly head: Head } {
  const records: EtcdRecord[] = [];
  let head = after;
  for (let next = appends.next(leader, head, wallMs(5)); next !== null; next = appends.next(leader, head, wallMs(5))) {
    for (const change of next.changes) {
      if (change.type !== 'put' || change.key === etcdKeys.head) continue;
      records.push({ key: change.key, value: change.value, createRevision: 2, modRevision: 2 });
    }
    const end = appends.ended(done(true, head.revision + 1));
    if (end.type === 'appended') ({ head } = end);
  }
  return { records: records.sort((a, b) => (a.key < b.key ? -1 : 1)), head };
}

const streamFrom = (after: Head): EntryStream => {
  const stream = new EntryStream(limits.etcdEntriesBytes);
  stream.follow(after);
  return stream;
};

describe('log entries in etcd', () => {
  it('log entries of any size are read from etcd unchanged, even by a reader that starts in the middle of the log', () => {
    const sizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 99 }), fc.integer({ min: 1, max: 2 << 20 })), {
      minLength: 1,
      maxLength: 5,
    });
    fc.assert(
      fc.property(sizes, fc.nat(4), (lengths, from) => {
        const appends = new Appends();
        const entries = lengths.map((length, at) => new Uint8Array(length).fill(at + 1));
        appends.propose(entries.map(proposalOf));
        const { records, head } = written(appends, start);
        for (const { value } of records) expect(value.length).toBeLessThan(etcdLimits.etcdValueBytes + 1_000);
        const first = streamFrom(start);
        for (const record of records) expect(first.takeRecord(record, clusterId)).toBe('taken');
        const taken = first.cachedEntries(logIndex(1), 99, Number.POSITIVE_INFINITY) ?? [];
        expect(taken).toHaveLength(entries.length);
        const isSame = taken.every(
          ({ payload }, at) => Buffer.compare(payload, entries[at] ?? new Uint8Array(0)) === 0,
        );
        expect(isSame).toBe(true);
        expect(first.place).toMatchObject({ index: head.index, hash: head.hash });

        const known = taken[Math.min(from, taken.length - 1)];
        const later = placeOf(known?.index ?? logIndex(0), known?.mark ?? null, clusterId);
        const second = new EntryStream(limits.etcdEntriesBytes);
        if (later !== null) second.follow(later);
        for (const record of records) expect(second.takeRecord(record, clusterId)).toBe('taken');
        expect(second.place).toEqual(first.place);
      }),
      { numRuns: 20 },
    );
  });

  it('log entries from etcd are rejected if they belong to another history, or if earlier entries are missing', () => {
    const write = (text: string, after: Head) => {
      const appends = new Appends();
      appends.propose([proposalOf(Buffer.from(text))]);
      return written(appends, after);
    };
    const one = write('one', start);
    const other = write('other', start);
    const next = write('next', one.head);
    const takeAll = (records: readonly EtcdRecord[]): readonly TakeResult[] => {
      const stream = streamFrom(start);
      return records.map((record) => stream.takeRecord(record, clusterId));
    };
    expect(takeAll([...one.records, ...next.records])).toEqual(['taken', 'taken']);
    expect(takeAll([...other.records, ...next.records])).toEqual(['taken', 'differs']);
    expect(takeAll(next.records)).toEqual(['gap']);
  });
});

describe('an append to etcd without a response', () => {
  const begin = (): { readonly appends: Appends; readonly transaction: EtcdTransaction | null } => {
    const appends = new Appends();
    appends.propose([proposalOf(Buffer.from('one'))]);
    const transaction = appends.next(leader, start, wallMs(5));
    expect(appends.ended(unknown)).toEqual({ type: 'look' });
    expect(appends.isOutcomeUnknown).toBe(true);
    return { appends, transaction };
  };

  it("an append without a response is repeated unchanged if etcd doesn't contain the entry", () => {
    const { appends, transaction } = begin();
    expect(appends.lookedUp(start, leader)).toBeNull();
    expect(appends.next(leader, start, wallMs(99))).toEqual(transaction);
    expect(appends.refused).toEqual([]);
  });

  it("an append that reaches etcd late can't overwrite later entries", () => {
    // The leader is still the same, so only the revision of the head shows that the log has continued.
    expect(begin().transaction?.compare).toContainEqual({ key: etcdKeys.head, modRevision: start.revision });
  });

  it('an append without a response is not repeated if etcd contains the entry', () => {
    const { appends } = begin();
    const { head } = written(
      ((): Appends => {
        const same = new Appends();
        same.propose([proposalOf(Buffer.from('one'))]);
        return same;
      })(),
      start,
    );
    expect(appends.lookedUp(head, leader)).toMatchObject({ type: 'appended', head: { index: 1 } });
    expect(appends.next(leader, head, wallMs(9))).toBeNull();
  });

  it('an append without a response is reported as superseded, not as rejected, if another server leads now', () => {
    const { appends } = begin();
    appends.deposed(false);
    expect(appends.refused).toMatchObject([{ proposals: [] }, { reason: 'superseded' }]);
  });
});

describe('an append that etcd rejects', () => {
  const refusedFor = (reason: 'no_space' | 'too_large') => {
    const appends = new Appends();
    appends.propose([proposalOf(new Uint8Array(9))]);
    const ends: string[] = [];
    while (appends.next(leader, start, wallMs(5)) !== null)
      ends.push(appends.ended({ type: 'refused', reason, message: '' }).type);
    return { ends, reasons: appends.refused.map((refused) => refused.reason) };
  };

  it('an append that fails for lack of space is reported to clients immediately', () => {
    expect(refusedFor('no_space')).toEqual({ ends: ['refused'], reasons: ['storage_full'] });
  });

  it('an append that is too large for etcd is retried in smaller requests before it fails', () => {
    expect(refusedFor('too_large')).toEqual({
      ends: ['again', 'again', 'again', 'again', 'refused'],
      reasons: ['too_large'],
    });
  });
});

describe('a server that loses its connection to the leader', () => {
  const leaderKey = { key: etcdKeys.leader, value: encodeLeader(leader), createRevision: 2, modRevision: 2 };
  const identity = { key: etcdKeys.identity, value: encodeIdentity(clusterId, 'global') };
  const records = [
    { ...identity, createRevision: 1, modRevision: 1 },
    { key: etcdKeys.head, value: encodeHead(start), createRevision: 1, modRevision: 1 },
    leaderKey,
  ];

  function startServer(ended: string[] = []): ActorHarness<LogCommand> {
    const etcd: Etcd = {
      transact: (_, answer) => answer(unknown),
      read: (_, answer) => answer({ type: 'done', reply: { revision: 3, records, hasMore: false } }),
      watch: () => ({ close: () => undefined }),
      grantLease: (_, answer) => answer({ type: 'done', reply: { lease: 'own' } }),
      renewLease: (_, answer) => answer({ type: 'done', reply: { ttlSeconds: 5 } }),
      revokeLease: (lease) => ended.push(lease),
      measureSpace: (answer) => answer(null),
      close: () => undefined,
    };
    const harness = new ActorHarness<LogCommand>('log');
    const place = { nodeName: nodeName('b'), region: 'global', isAlone: false, joins: false, expect: 3 };
    harness.start(
      definition,
      { ...place, raftMultiplier: 1, retention: treeLimits },
      { store: new MemoryStores(), etcd },
    );
    return harness;
  }

  /** Returns the leases that the server revokes, depending on whether the leader still responds. */
  function leasesEnded(isAlive: boolean): readonly string[] {
    const ended: string[] = [];
    const harness = startServer(ended);
    harness.deliver({ type: 'linkLost', node: nodeName('c') });
    harness.advance(1_000);
    expect(harness.asks).toEqual([]);
    harness.deliver({ type: 'linkLost', node: nodeName('a') });
    harness.advance(1_000);
    const [ask] = harness.asks;
    expect(ask).toMatchObject({ to: { actor: 'log', node: 'a' }, message: { type: 'readClock' } });
    ask?.answer(isAlive ? { ok: true, reply: { wallMs: 1 } } : { ok: false, reason: 'dead' });
    return ended;
  }

  it("revokes the leader's lease if the leader has died, so that another server can lead", () => {
    expect(leasesEnded(false)).toEqual([leader.lease]);
  });

  it("doesn't revoke the leader's lease while the leader responds", () => {
    expect(leasesEnded(true)).toEqual([]);
  });

  it('commands are rejected while the cluster contains a server whose release cannot read them', () => {
    const harness = startServer();
    const older = { storeId: voterId('c'), commandLevel: commandLevel - 1, tags: { server: 'true', region: 'global' } };
    const isRefusedWhile = (status: Member['status']): boolean => {
      harness.deliver({ type: 'members', members: [memberOf('c', { ...older, status })] });
      harness.takeMessages();
      harness.deliver({ ...proposalOf(Uint8Array.of(1)), level: commandLevel });
      return harness.messages<LogRefusal>('api').some(({ reason }) => reason === 'servers_too_old');
    };
    const statuses: readonly Member['status'][] = ['alive', 'failed', 'left'];
    expect(statuses.map(isRefusedWhile)).toEqual([true, true, false]);
  });
});
