import type { LogIndex } from '../../common/units.ts';
import type { StoreWrite } from '../../store/port.ts';
import type { JobSettings } from '../jobs/records.ts';
import { singleKey, tableKey } from './keys.ts';
import type { OverlayChanges, RecordChange } from './overlay.ts';
import { type RecordOf, rowOf, type Single, type SingleOf, singleRowOf, type Table } from './tables.ts';

export interface RecordWrite extends StoreWrite {
  readonly table: Table | 'singles';
  /** The key within the table. */
  readonly name: string;
  /** See `RecordChange`. */
  readonly isNew: boolean;
}

/** Returns all writes for a batch of log entries, including the index of the last one, as one transaction. */
export function stateWrites({ tables, singles }: OverlayChanges, appliedIndex: LogIndex): RecordWrite[] {
  const writes: RecordWrite[] = [singleWrite('applied', appliedIndex)];
  for (const name of Object.keys(singles) as Single[]) pushSingle(writes, name, singles);
  for (const name of Object.keys(tables) as Table[]) pushTable(writes, name, tables);
  for (const { read, after } of tables.jobs ?? []) pushQuarantine(writes, read, after);
  return writes;
}

const singleWrite = <Name extends Single>(name: Name, value: SingleOf<Name>): RecordWrite => ({
  table: 'singles',
  name,
  key: singleKey(name),
  value: singleRowOf(name).encode(value),
  isNew: false,
});

function pushSingle<Name extends Single>(writes: RecordWrite[], name: Name, singles: OverlayChanges['singles']): void {
  const value: SingleOf<Name> | undefined = singles[name];
  if (value !== undefined) writes.push(singleWrite(name, value));
}

const tableWrite = <Name extends Table>(
  table: Name,
  name: string,
  after: RecordOf<Name> | null,
  isNew = false,
): RecordWrite => ({
  table,
  name,
  key: tableKey(table, name),
  value: after === null ? null : rowOf(table).encode(after),
  isNew,
});

function pushTable<Name extends Table>(writes: RecordWrite[], name: Name, tables: OverlayChanges['tables']): void {
  const changes: readonly RecordChange<RecordOf<Name>>[] | undefined = tables[name];
  for (const { key, after, isNew } of changes ?? []) writes.push(tableWrite(name, key, after, isNew));
}

function pushQuarantine(writes: RecordWrite[], before: JobSettings | undefined, after: JobSettings | null): void {
  const wasQuarantined = before?.quarantine != null;
  const isQuarantined = after?.quarantine != null;
  if (wasQuarantined !== isQuarantined)
    writes.push(tableWrite('quarantinedJobs', after?.name ?? before?.name ?? '', isQuarantined || null));
}
