import { type JobName, jobName } from '../../common/units.ts';
import { pooledText } from '../../encoding/msgpack.ts';
import type { StoreReads } from '../../store/port.ts';
import { STATE_FORMAT } from './state-meta.ts';
import { SINGLES_CODE, type Single, singles, type Table, tables } from './tables.ts';

const hashedCodes: ReadonlySet<number> = new Set([
  SINGLES_CODE,
  ...Object.values(tables).flatMap(({ code, isHashed }) => (isHashed ? [code] : [])),
]);

/** The key ranges that the state hash covers, in order. Individual keys in them may be excluded; see `isHashedKey`. */
export const hashedRanges: readonly KeyRange[] = [...hashedCodes].sort((a, b) => a - b).map(codeRange);

function codeRange(code: number): KeyRange {
  return { from: Uint8Array.of(code), to: Uint8Array.of(code + 1) };
}

const decoder = new TextDecoder();

/** Returns the storage key of a record: the table's code, followed by the key in UTF-8. */
export const tableKey = (table: Table, key: string): Uint8Array => pooledText(tables[table].code, key);

/** Names of records about the store itself: its consistency check and its position in the log. */
type StoreRecord = 'check' | 'mark';

/** Returns the storage key of a record that exists only once. */
export const singleKey = (name: Single | StoreRecord): Uint8Array => pooledText(SINGLES_CODE, name).slice();

/** Returns the part of a storage key after the table's code, as text. */
export const keyText = (key: Uint8Array): string => decoder.decode(key.subarray(1));

/** Records about the store itself. The state hash doesn't cover them, because they can differ between servers. */
const unhashedSingles: ReadonlySet<string> = new Set<Single | StoreRecord>(['applied', 'check', 'mark']);

/**
 * When the whole state is replaced, these keys are written last. If the replacement is interrupted, it therefore starts
 * again from the beginning.
 */
export const isPositionKey = (key: Uint8Array): boolean => key[0] === SINGLES_CODE && unhashedSingles.has(keyText(key));

export function isHashedKey(key: Uint8Array): boolean {
  const [table] = key;
  if (table === SINGLES_CODE) return !unhashedSingles.has(keyText(key));
  return table !== undefined && hashedCodes.has(table);
}

export interface KeyRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export const tableRange = (table: Table): KeyRange => codeRange(tables[table].code);

/** The range of keys in a table that start with `prefix`. */
export function prefixRange(table: Table, prefix: string): KeyRange {
  if (prefix === '') return tableRange(table);
  const from = tableKey(table, prefix);
  const to = from.slice();
  // No byte of UTF-8 is 0xff, so this can't overflow.
  to[to.length - 1] = (from.at(-1) ?? 0) + 1;
  return { from, to };
}

/** The range of a job's records in a table with keys of the form `<job>\0...`. */
export const jobRange = (table: Table, job: string): KeyRange => prefixRange(table, `${job}\0`);

/**
 * Returns the next jobs after `after` that have records in a table with keys of the form `<job>\0...`. It needs only
 * one read per job, regardless of how many records the job has.
 */
export function jobsWith(
  store: Pick<StoreReads, 'range'>,
  { table, after, limit }: { readonly table: Table; readonly after: string; readonly limit: number },
): readonly JobName[] {
  const names: JobName[] = [];
  const { to } = tableRange(table);
  let from = after === '' ? tableRange(table).from : jobRange(table, after).to;
  while (names.length < limit) {
    const found: string[] = [];
    store.range({ from, to, limit: 1, keysOnly: true }, (key) => found.push(keyText(key)) > 0);
    const [key] = found;
    if (key === undefined) break;
    const name = jobName(key.slice(0, key.indexOf('\0')));
    names.push(name);
    from = jobRange(table, name).to;
  }
  return names;
}

/** Whether an earlier release has written this store, and its conversion hasn't ended. */
export function needsConversion(store: StoreReads): boolean {
  const counters = store.get(singleKey('counters'));
  return counters !== undefined && singles.counters.decode(counters).format !== STATE_FORMAT;
}

/** Writes a time so that keys sort by it. */
export const timeKey = (atMs: number): string => String(Math.trunc(atMs)).padStart(16, '0');
