import { describe, expect, it } from 'vitest';
import { EtcdCore } from '../../../../actors/log/etcd/core.ts';
import type { EtcdEffect } from '../../../../actors/log/etcd/io.ts';
import { etcdLimits } from '../../../../actors/log/etcd/limits.ts';
import type { Etcd } from '../../../../actors/log/etcd/port.ts';
import { encodeHead, encodeIdentity, etcdKeys, markText } from '../../../../actors/log/etcd/records.ts';
import { SnapshotKeeper } from '../../../../actors/log/etcd/snapshots.ts';
import type { LogCommand } from '../../../../actors/log/protocol.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { logIndex, monoMs, term, wallMs } from '../../../../src/common/units.ts';
import { encodePart } from '../../../../src/store/parts.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';

const clusterId = 'c0ffee';

describe('a server whose state has applied entry 5', () => {
  /** The response of etcd if its log ends with entry `last`. */
  const answerOf = (last: number) => {
    const head = { index: logIndex(last), term: term(1), bytes: 0, hash: `hash${last}`, timeMs: 0 };
    const record = (key: string, value: Uint8Array) => ({ key, value, createRevision: 1, modRevision: last });
    return {
      revision: last,
      records: [
        record(etcdKeys.head, encodeHead(head)),
        record(etcdKeys.identity, encodeIdentity(clusterId, 'global')),
      ],
      hasMore: false,
    };
  };

  /** Responds to successive reads of etcd with these logs. Returns the reason why the server stops. */
  function stopAfter(lastEntries: readonly number[]): string | null {
    const place = { id: voterId('a'), name: 'a', region: 'global', level: 6, leaseSeconds: 5, newClusterId: 'd' };
    const core = new EtcdCore(place);
    let effects: EtcdEffect[] = [];
    let now = 0;
    const step = (input: Parameters<EtcdCore['step']>[0]): void => {
      const out: EtcdEffect[] = [];
      now += etcdLimits.etcdRetryMs;
      core.step(input, { monoMs: monoMs(now), wallMs: wallMs(now) }, out);
      effects = [...effects, ...out];
    };
    step({ type: 'follow', after: logIndex(5), mark: markText({ hash: 'hash5', timeMs: 0, clusterId }) });
    for (const last of lastEntries) {
      while (!effects.some((effect) => effect.type === 'read' && effect.of === 'look')) step({ type: 'tick' });
      effects = [];
      step({ type: 'read', of: 'look', outcome: { type: 'done', reply: answerOf(last) } });
      if (effects.some((effect) => effect.type === 'write' && effect.of === 'lost'))
        step({ type: 'written', of: 'lost', outcome: { type: 'done', reply: { succeeded: true, revision: 9 } } });
      const stop = effects.find((effect) => effect.type === 'stop');
      if (stop !== undefined) return stop.why;
    }
    return null;
  }

  it('continues after outdated responses from etcd if a later response is current', () => {
    expect(stopAfter([5, 5, 3, 5, 3, 3, 5])).toBeNull();
    expect(stopAfter([3, 5, 5])).toBeNull();
  });

  it('stops if etcd keeps returning outdated responses because an older copy was restored', () => {
    expect(stopAfter([5, 5, 3, 3, 3, 3, 3, 3])).toBe('rolledBack');
  });
});

it('a snapshot is stored in smaller values if etcd rejects large requests', () => {
  const maxBytes = 200_000;
  const sizes: number[] = [];
  const etcd: Pick<Etcd, 'transact' | 'read' | 'measureSpace'> = {
    measureSpace: (answer) => answer(null),
    read: (_, answer) => answer({ type: 'done', reply: { revision: 1, records: [], hasMore: false } }),
    transact: ({ changes }, answer) => {
      const size = changes.reduce((sum, change) => sum + (change.type === 'put' ? change.value.length : 0), 0);
      if (size > maxBytes) answer({ type: 'refused', reason: 'too_large', message: 'request is too large' });
      else {
        if (size > 1_000) sizes.push(size);
        answer({ type: 'done', reply: { succeeded: true, revision: 1 } });
      }
    },
  };
  const harness = new ActorHarness<LogCommand>('log');
  const keeper = new SnapshotKeeper(harness.context, etcd as Etcd, 1);
  const leader = { id: voterId('a'), name: 'a', term: term(1), barrier: logIndex(1), lease: '1', createRevision: 1 };
  const head = { index: logIndex(9), term: term(1), bytes: 9, hash: '', timeMs: 0, clusterId, revision: 1 };
  keeper.advance(leader, head);
  keeper.advance(leader, head);
  const answer = (reply: unknown): void => harness.asks.shift()?.answer({ ok: true, reply });
  answer({ bytes: 0, last: null, index: 9 });
  answer({ type: 'opened', id: 's', index: 9, term: 1, servers: [] });
  // A single record of a million bytes.
  const records = encodePart([{ key: Uint8Array.of(1), value: new Uint8Array(1_000_000) }]);
  answer({ type: 'part', records });
  answer({ type: 'part', records: encodePart([]) });
  expect(Math.max(...sizes)).toBeLessThanOrEqual(maxBytes);
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBe(records.length);
  expect(harness.counters.get('snapshots_kept')).toBe(1);
  expect(harness.messages('state')).toEqual([{ type: 'closeSnapshot', id: 's' }]);
});
