import { expect, it } from 'vitest';
import { Session } from '../../../../actors/log/etcd/session.ts';
import { monoMs } from '../../../../src/common/units.ts';

it('a server stops using its lease before etcd ends it, however late the responses arrive', () => {
  const session = new Session(10);
  const isAliveAt = (ms: number): boolean => session.isAlive(monoMs(ms));
  session.advance(monoMs(0), []);
  session.granted({ type: 'done', reply: { lease: '1' } }, monoMs(4_000));
  expect([isAliveAt(5_000), isAliveAt(9_500)]).toEqual([true, false]);
  session.renewed(monoMs(5_000), { type: 'done', reply: { ttlSeconds: 10 } }, monoMs(7_500));
  expect([isAliveAt(10_000), isAliveAt(14_500)]).toEqual([true, false]);
});
