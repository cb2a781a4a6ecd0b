import { keyText, tableRange } from '../../../src/state/machine/keys.ts';
import type { Store } from '../../../src/store/port.ts';

/** Returns the entries in the index of runs by time, and those that it should have according to the stored runs. */
export function readRunIndex(store: Store): {
  readonly stored: readonly string[];
  readonly expected: readonly string[];
} {
  const stored: string[] = [];
  store.range({ ...tableRange('runsByTime'), keysOnly: true }, (key) => stored.push(keyText(key)) > 0);
  const writes = [...missingEntries(store)].flat().filter(({ value }) => value !== null);
  const isEntry = (text: string): boolean => text.length > 1;
  const expected = new Set(writes.map(({ key }) => keyText(key)).filter(isEntry));
  return { stored: stored.filter(isEntry), expected: [...expected].sort() };
}
