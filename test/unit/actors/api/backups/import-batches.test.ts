import { describe, expect, it } from 'vitest';
import { importBatches } from '../../../../../actors/api/backups/import-batches.ts';
import { stamp } from '../../../../../src/common/units.ts';
import type { ImportItem } from '../../../../../src/state/backups/command-fields.ts';

const pool: ImportItem = { type: 'pool', name: 'db', size: 1 };
const executionWith = (bytes: number) =>
  ({ type: 'execution', record: {}, output: new Uint8Array(bytes) }) as unknown as ImportItem;

/** Returns how many of 50 such batches are sent before the first one is committed. */
function sentAhead(item: ImportItem): number {
  let sent = 0;
  const turns: (() => void)[] = [];
  importBatches(
    {
      writes: {
        importRecords: () => {
          sent += 1;
        },
      },
      after: (_, turn) => {
        turns.push(turn);
        return () => undefined;
      },
    },
    { lastStamp: stamp(0n) },
    Array.from({ length: 50 }, () => [item]).values(),
    { isStopped: () => false, imported: () => undefined, done: () => undefined },
  );
  for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
  return sent;
}

describe('an import', () => {
  it('an import prepares many small batches in advance, but only a few if they contain long outputs', () => {
    expect(sentAhead(pool)).toBe(32);
    expect(sentAhead(executionWith(2 << 20))).toBe(8);
  });
});
