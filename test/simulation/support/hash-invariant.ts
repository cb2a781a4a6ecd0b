import { expect } from 'vitest';
import { isHashedKey, singleKey } from '../../../src/state/machine/keys.ts';
import { RecordSum, stateCheck } from '../../../src/state/machine/state-hash.ts';
import type { Store } from '../../../src/store/port.ts';
import type { Tally } from './tally.ts';

/** P6: the hash that is updated with each batch must be the hash of all records. */
export function checkHash(store: Store, tally: Tally): void {
  const kept = store.get(singleKey('check'));
  if (kept === undefined) return;
  const sum = new RecordSum();
  store.range({ from: null, to: null }, (key, value) => {
    if (isHashedKey(key)) sum.add(RecordSum.of(key, value));
    return true;
  });
  expect(stateCheck.decode(kept).hash, 'hash of the state').toEqual(sum.hash);
  tally.count('P6: hash of the state compared with all its records');
}
