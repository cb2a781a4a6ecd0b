import { expect } from 'vitest';
import type { SimulatedDisk } from '../host/store.ts';
import { onlooker } from './one-node.ts';
import type { Tally } from './tally.ts';

/** Maximum size of the log: slightly more entries than are retained for other servers. Thousands were written. */
const mostEntries = 100;
/** Maximum size of the executor's journal. Its file is replaced when most of it is obsolete. */
const mostJournalBytes = 2_000;

/**
 * P7: at the end, when nothing is in progress, neither the log nor the journal contains everything that has ever
 * happened.
 */
export function checkSizes(disk: SimulatedDisk, tally: Tally): void {
  let entries = 0;
  disk
    .portFor(onlooker)
    .open('log', 'read')
    .range({ from: null, to: null, limit: 10 * mostEntries, keysOnly: true }, () => {
      entries += 1;
      return true;
    });
  expect(entries, 'P7: records in the log').toBeLessThanOrEqual(mostEntries);
  expect(disk.journal.content.length, 'P7: bytes in the journal').toBeLessThanOrEqual(mostJournalBytes);
  tally.count('P7: old entries of the log and the journal deleted');
}
