import type { Store, StoreReads, StoreWrite } from '../../store/port.ts';
import { tableKey, tableRange } from './keys.ts';
import { appendChecksum, hasValidChecksum, withoutChecksum } from './table-row.ts';
import { type Table, tables } from './tables.ts';

const checkedTables = (Object.keys(tables) as Table[]).filter((name) => tables[name].hasChecksum === true);

/** Whether the records that determine what a job runs, and when, are undamaged. Also true if there is no such job. */
export const isJobIntact = (store: Pick<Store, 'read'>, name: string): boolean =>
  (['jobs', 'progress'] as const).every((table) => store.read(tableKey(table, name), hasValidChecksum) !== false);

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
