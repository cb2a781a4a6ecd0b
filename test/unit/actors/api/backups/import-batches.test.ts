import { describe, expect, it } from 'vitest';
import { importBatches } from '../../../../../actors/api/backups/import-batches.ts';
import { stamp, wallMs } from '../../../../../src/common/units.ts';
import type { ImportItem } from '../../../../../src/state/backups/command-fields.ts';

const pool: ImportItem = { type: 'pool', name: 'db', size: 1 };
const attemptWith = (bytes: number) =>
  ({ type: 'execution', record: {}, output: new Uint8Array(bytes) }) as unknown as ImportItem;

/** Returns how many such batches are uncommitted, after rounds in which all took these times. */
function sentAhead(item: ImportItem, roundsMs: readonly number[]): number {
  let nowMs = 0;
  const commits: (() => void)[] = [];
  const turns: (() => void)[] = [];
  importBatches(
    {
      writes: {
        importRecords: (_source, _items, done) => {
          commits.push(() => done({ ok: true, value: [] }));
        },
      },
      nowMs: () => wallMs(nowMs),
      after: (_, turn) => {
        turns.push(turn);
        return () => undefined;
      },
    },
    { lastStamp: stamp(0n) },
    Array.from({ length: 500 }, () => [item]).values(),
    { isStopped: () => false, imported: () => undefined, done: () => undefined },
  );
  const runTurns = (): void => {
    for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
  };
  runTurns();
  for (const roundMs of roundsMs) {
    nowMs += roundMs;
    for (const commit of commits.splice(0)) commit();
    runTurns();
  }
  return commits.length;
}

describe('an import', () => {
  const quick = [10, 10, 10, 10, 10];

  it('an import prepares many small batches in advance, but only a few if they contain long outputs', () => {
    expect(sentAhead(pool, quick)).toBe(32);
    expect(sentAhead(attemptWith(2 << 20), quick)).toBe(8);
  });

  it('an import sends one batch at a time while the servers are slow', () => {
    expect(sentAhead(pool, [...quick, 2_000])).toBe(1);
    expect(sentAhead(pool, [...quick, 2_000, ...quick])).toBe(32);
  });
});
