import type { LogIndex } from '../../common/units.ts';
import type { StoreWrite } from '../../store/port.ts';
import type { JobSettings } from '../jobs/records.ts';
import { singleKey, tableKey } from './keys.ts';
import type { OverlayChanges, RecordChange } from './overlay.ts';
import { type RecordOf, rowOf, type Single, type SingleOf, singleRowOf, type Table } from './tables.ts';

const NOTHING = new Uint8Array(0);

/** Returns all writes for a batch of log entries, including the index of the last one, as one transaction. */
export function stateWrites({ tables, singles }: OverlayChanges, appliedIndex: LogIndex): StoreWrite[] {
  const writes: StoreWrite[] = [singleWrite('applied', appliedIndex)];
  for (const name of Object.keys(singles) as Single[]) pushSingle(writes, name, singles);
  for (const name of Object.keys(tables) as Table[]) pushTable(writes, name, tables);
  for (const { read, after } of tables.jobs ?? []) pushQuarantine(writes, read, after);
  return writes;
}

const singleWrite = <Name extends Single>(name: Name, value: SingleOf<Name>): StoreWrite => ({
  key: singleKey(name),
  value: singleRowOf(name).encode(value),
});

function pushSingle<Name extends Single>(writes: StoreWrite[], name: Name, singles: OverlayChanges['singles']): void {
  const value: SingleOf<Name> | undefined = singles[name];
  if (value !== undefined) writes.push(singleWrite(name, value));
}

function pushTable<Name extends Table>(writes: StoreWrite[], name: Name, tables: OverlayChanges['tables']): void {
  const { encode } = rowOf(name);
  const changes: readonly RecordChange<RecordOf<Name>>[] | undefined = tables[name];
  for (const { key, after } of changes ?? []) {
    writes.push({ key: tableKey(name, key), value: after === null ? null : encode(after) });
  }
}

function pushQuarantine(writes: StoreWrite[], before: JobSettings | undefined, after: JobSettings | null): void {
  const wasQuarantined = before?.quarantine != null;
  const isQuarantined = after?.quarantine != null;
  if (wasQuarantined === isQuarantined) return;
  const name = after?.name ?? before?.name ?? '';
  writes.push({ key: tableKey('quarantinedJobs', name).slice(), value: isQuarantined ? NOTHING : null });
}
