import { join } from 'node:path';
import { findDamagedPage } from './lmdb-pages.ts';
import { lmdbStores } from './lmdb-store.ts';
import type { StoreName } from './port.ts';
import { type CheckLine, type CheckStores, checkedStores, damagedStores, dataFileOf, hasStore } from './store-check.ts';

export interface CheckProgress {
  readonly store: StoreName;
  /** The first half is the check of the pages, and the second half that of the keys. */
  readonly percent: number;
}

const KEYS_PER_REPORT = 1_000;

/**
 * Checks the structure of all stores and then reads all keys with the LMDB library. If a store is damaged, the library
 * may crash the process.
 */
export function* readStores(
  directory: string,
  report: (progress: CheckProgress) => void = () => undefined,
): Generator<CheckLine, undefined> {
  for (const name of checkedStores) {
    if (!hasStore(directory, name)) continue;
    yield { name };
    const problem = findProblem(directory, name, (share) => report({ store: name, percent: Math.floor(100 * share) }));
    if (problem !== null) yield { name, problem };
  }
}

/** Checks the stores in this process. */
export const checkStores: CheckStores = (directory) => damagedStores([...readStores(directory)]);

function findProblem(directory: string, name: StoreName, report: (share: number) => void): string | null {
  let steps = 1;
  const damage = findDamagedPage(join(directory, name), (records, totalRecords) => {
    steps = 2 * totalRecords;
    report(records / steps);
  });
  return damage ?? readingProblem(directory, name, (keys) => report(0.5 + keys / steps));
}

function readingProblem(directory: string, name: StoreName, report: (keys: number) => void): string | null {
  try {
    const store = lmdbStores(directory).open(name, 'read');
    let keys = 0;
    store.range({ from: null, to: null, keysOnly: true }, () => {
      keys += 1;
      if (keys % KEYS_PER_REPORT === 0) report(keys);
      return true;
    });
    store.close();
    return null;
  } catch (error) {
    return `${dataFileOf(directory, name)} can't be read: ${error instanceof Error ? error.message : String(error)}`;
  }
}
