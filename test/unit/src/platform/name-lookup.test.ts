import { lookup } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { expect, it, vi } from 'vitest';
import { LookupHelper, limitedLookup, limits } from '../../../../src/platform/name-lookup.ts';
import { HeldTimers } from '../../../support/fakes/held-timers.ts';

it('lookups take turns, and only those that wait too long overflow', () => {
  const timers = new HeldTimers([limits.lookupWaitMs]);
  const [ask, overflow] = [vi.fn<LookupFunction>(), vi.fn<LookupFunction>()];
  const limited = limitedLookup(ask, overflow, () => 1, timers);
  const answered = vi.fn();
  for (const name of ['quick', 'dead', 'healthy']) limited(name, {}, answered);
  ask.mock.calls[0]?.[2](null, '127.0.0.1', 4);
  timers.fire(limits.lookupWaitMs);
  expect([ask, overflow].map(({ mock }) => mock.calls.map(([name]) => name))).toEqual([['quick', 'dead'], ['healthy']]);
  expect(answered.mock.calls).toEqual([[null, '127.0.0.1', 4]]);
});

it('the helper process gives the same answers as this one', async () => {
  const timers = new HeldTimers([limits.lookupHelperIdleMs]);
  const fallback = vi.fn<LookupFunction>();
  const helper = new LookupHelper(fallback, timers);
  const answerOf = (ask: LookupFunction) =>
    new Promise((done) => ask('localhost', { all: true }, (error, addresses) => done([error, addresses])));
  expect(await answerOf(helper.lookup)).toEqual(await answerOf(lookup));
  timers.fire(limits.lookupHelperIdleMs);
  expect(fallback).not.toHaveBeenCalled();
});
