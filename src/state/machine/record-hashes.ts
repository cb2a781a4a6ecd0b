import type { LogIndex } from '../../common/units.ts';
import type { Store, StoreReads, StoreWrite } from '../../store/port.ts';
import { keysIn, keyText, tableKey, tableRange } from './keys.ts';
import { latestRecordHash, RecordSum } from './state-hash.ts';
import { singles, type Table, tables } from './tables.ts';

/*
 * Hashes of the individual records that determine what nodes run. They detect a corrupt record before its job is
 * launched, while the hash of the whole state is only verified after all records have been read. The key is the code of
 * this table followed by the record's key; the value is the record's hash (8 bytes).
 */

/** `work` contains waiting attempts, including the parameters and commands of manual runs. */
const verifiedTables: readonly Table[] = ['jobs', 'work'];
const verifiedTableBytes: ReadonlySet<number> = new Set(verifiedTables.map((table) => tables[table].code));

/**
 * The key under which a log index is stored. The hashes include all changes up to the log entry with this index.
 * Earlier releases change records without updating the hashes, so the hashes are only valid if this is also the last
 * entry that was applied to the state.
 */
const INDEX_KEY = Uint8Array.of(tables.recordHashes.code, 0);

/** Returns the key of a record's hash, or null if records of this kind have none. */
export function recordHashKey(key: Uint8Array): Uint8Array | null {
  const [table = 0] = key;
  if (!verifiedTableBytes.has(table)) return null;
  const hashKey = new Uint8Array(key.length + 1);
  hashKey[0] = tables.recordHashes.code;
  hashKey.set(key, 1);
  return hashKey;
}

export const recordHashesIndex = (index: LogIndex): StoreWrite => ({
  key: INDEX_KEY,
  value: singles.applied.encode(index),
});

/**
 * Deletes the stored log index. At its next start, the server then accepts all records as they are and computes new
 * hashes.
 */
export const forgetRecordHashes: StoreWrite = { key: INDEX_KEY, value: null };

/** Whether all records have up-to-date hashes. Data of earlier releases has none. */
export function hasRecordHashes(store: StoreReads, appliedIndex: LogIndex): boolean {
  const bytes = store.get(INDEX_KEY);
  return bytes === undefined ? appliedIndex === 0 : singles.applied.decode(bytes) === appliedIndex;
}

/** Compares `hash`, computed from a record that was read, with the hash that was stored when the record was written. */
export const isStoredHash = (store: Store, hashKey: Uint8Array, hash: Uint8Array): boolean =>
  store.read(hashKey, (stored) => Buffer.compare(stored, hash) === 0) === true;

/** Whether a job's record is undamaged. Also true if there is no such job. */
export function isJobIntact(store: Store, name: string): boolean {
  const key = tableKey('jobs', name).slice();
  const hash = store.read(key, (record) => recordHash(key, record));
  const hashKey = recordHashKey(key);
  return hash === undefined || hashKey === null || isStoredHash(store, hashKey, hash);
}

function recordHash(key: Uint8Array, record: Uint8Array): Uint8Array {
  new RecordSum().add(key, record);
  return latestRecordHash();
}

/** Returns the job that a hashed record belongs to. */
export function jobOfRecord(key: Uint8Array): string {
  const [name = ''] = keyText(key).split('\0');
  return name;
}

/**
 * Yields the writes that add all missing hashes and remove those of deleted records. Between two steps, other records
 * of the store may be written, but not those in `verifiedTables`.
 */
export function* missingRecordHashes(store: StoreReads): Generator<StoreWrite, undefined> {
  for (const key of keysIn(store, tableRange('recordHashes'))) {
    if (key.length > INDEX_KEY.length && store.get(key.subarray(1)) === undefined) yield { key, value: null };
  }
  for (const table of verifiedTables) {
    for (const key of keysIn(store, tableRange(table))) {
      const record = store.get(key);
      const hashKey = recordHashKey(key);
      if (record !== undefined && hashKey !== null) yield { key: hashKey, value: recordHash(key, record) };
    }
  }
}
