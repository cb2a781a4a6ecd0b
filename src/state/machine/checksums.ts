import { DecodeError } from '../../encoding/msgpack.ts';
import type { Store, StoreReads, StoreWrite } from '../../store/port.ts';
import { keyText, prefixRange, tableKey, tableRange } from './keys.ts';
import type { TableReader } from './overlay.ts';
import { StateReader } from './state-reader.ts';
import { appendChecksum, hasValidChecksum, withoutChecksum } from './table-row.ts';
import { type RecordOf, rowOf, type Table, tables } from './tables.ts';

const checkedTables = (Object.keys(tables) as Table[]).filter((name) => tables[name].hasChecksum === true);

/** Whether the records that determine what a job runs, and when, are undamaged. Also true if there is no such job. */
export const isJobIntact = (store: Pick<Store, 'read'>, name: string): boolean =>
  (['jobs', 'progress'] as const).every((table) => store.read(tableKey(table, name), hasValidChecksum) !== false);

/** Returns a reader that throws `DecodeError` instead of returning a record whose checksum is wrong. */
export function verifyingReader(store: Store): TableReader {
  const reader = new StateReader(store);
  const decode = <Name extends Table>(table: Name, key: string, bytes: Uint8Array): RecordOf<Name> => {
    if (hasValidChecksum(bytes)) return rowOf(table).decode(bytes);
    throw new DecodeError(`the stored record of job ${key.split('\0')[0]} is damaged, so the job is not started`);
  };
  return {
    get: (table, key) =>
      rowOf(table).hasChecksum === true
        ? store.read(tableKey(table, key), (bytes) => decode(table, key, bytes))
        : reader.get(table, key),
    scan(table, prefix, visit, from = null) {
      if (rowOf(table).hasChecksum !== true) return reader.scan(table, prefix, visit, from);
      const range = { ...prefixRange(table, prefix), ...(from === null ? {} : { from: tableKey(table, from) }) };
      store.range(range, (key, bytes) => visit(keyText(key), decode(table, keyText(key), bytes)));
    },
    single: (name) => reader.single(name),
  };
}

/** Returns the writes that accept all damaged records as they are. */
export function repairChecksums(store: StoreReads): readonly StoreWrite[] {
  const writes: StoreWrite[] = [];
  for (const table of checkedTables)
    store.range(
      tableRange(table),
      (key, bytes) =>
        hasValidChecksum(bytes) || writes.push({ key, value: appendChecksum(withoutChecksum(bytes)) }) > 0,
    );
  return writes;
}
