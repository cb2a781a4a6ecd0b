import { expect, it } from 'vitest';
import { PacedReads } from '../../../../../actors/api/server/shared-reads.ts';
import { type WallMs, wallMs } from '../../../../../src/common/units.ts';

it('requests that arrive during a long computation share the next one, and later requests reuse its result until something changes', () => {
  let now = 0;
  let version = '1';
  const turns: { readonly atMs: number; readonly turn: () => void }[] = [];
  const reads = new PacedReads<number>({
    nowMs: (): WallMs => wallMs(now),
    version: () => version,
    after: (delayMs, turn) => {
      turns.push({ atMs: now + delayMs, turn });
      return () => undefined;
    },
  });
  const ends: (() => void)[] = [];
  let begun = 0;
  const compute = (done: (result: number) => void): void => {
    begun += 1;
    const result = begun;
    ends.push(() => done(result));
  };
  const results: string[] = [];
  const request = (name: string): void => reads.get('', compute, (result) => results.push(`${name} ${result}`));

  request('a');
  request('b');
  now = 10;
  ends.shift()?.();
  request('unchanged');
  version = '2';
  request('c');
  expect([results.splice(0), begun]).toEqual([['a 1', 'unchanged 1'], 1]);
  expect(turns.map(({ atMs }) => atMs)).toEqual([50]);
  now = 50;
  turns.shift()?.turn();
  ends.shift()?.();
  expect([results, begun]).toEqual([['b 2', 'c 2'], 2]);
  // There are no new requests, so nothing is computed.
  turns.shift()?.turn();
  expect(begun).toBe(2);
});

it('short computations that end in one turn of the event loop are never delayed, and run separately for each request', () => {
  const reads = new PacedReads<number>({ nowMs: () => wallMs(0), after: () => () => undefined, version: () => '' });
  const results: number[] = [];
  for (const value of [1, 2])
    reads.get(
      '',
      (done) => done(value),
      (result) => results.push(result),
    );
  expect(results).toEqual([1, 2]);
});
