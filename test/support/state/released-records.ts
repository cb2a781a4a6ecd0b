import { readFileSync } from 'node:fs';
import type { StoreReads } from '../../../src/store/port.ts';
import { MemoryStore } from '../fakes/memory-store.ts';

export const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/**
 * Reads a file in `test/fixtures` with the bytes of a release. Each line is either the key and the value of a record, or
 * a name and a log entry.
 */
export function readReleased(file: string): { readonly store: MemoryStore; readonly entries: readonly string[] } {
  const lines = readFileSync(new URL(`../../fixtures/${file}`, import.meta.url), 'utf8')
    .trimEnd()
    .split('\n');
  const isRecord = (line: string): boolean => /^[0-9a-f]+ /.test(line);
  const store = new MemoryStore();
  for (const [key = '', value = ''] of lines.filter(isRecord).map((line) => line.split(' ')))
    store.publish([{ key: Buffer.from(key, 'hex'), value: Buffer.from(value, 'hex') }]);
  return { store, entries: lines.filter((line) => !isRecord(line)) };
}

/** Returns the key and the value of each record. */
export function recordLines(store: Pick<StoreReads, 'range'>): readonly string[] {
  const lines: string[] = [];
  store.range({ from: null, to: null }, (key, value) => lines.push(`${hex(key)} ${hex(value)}`) > 0);
  return lines;
}
