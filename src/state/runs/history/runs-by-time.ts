import { type JobName, jobName, type Stamp, wallNsOf } from '../../../common/units.ts';
import type { Store, StoreReads, StoreWrite } from '../../../store/port.ts';
import { type KeyRange, keysIn, keyText, singleKey, tableKey, tableRange } from '../../machine/keys.ts';
import type { RecordChange } from '../../machine/overlay.ts';
import { type EntryQuery, isLateExecution, type RunEntry, type RunList } from '../../machine/reads.ts';
import { rowOf, tables } from '../../machine/tables.ts';
import type { ExecutionRecord, RunNote } from '../records.ts';
import { endStateOf, resultOfNote } from '../run-results.ts';

/*
 * The index of all stored runs by time. It answers which executions ended last, and what happened in a period. It
 * consists of several lists, so that the few runs with a problem are found quickly among millions of successful ones.
 *
 * The index is derived from the executions and notes, and has no values. A key contains a letter for the list, a time,
 * and the key of the execution or note.
 */

/**
 * The lists, and the time by which each of them is sorted:
 *
 * - `started`: all executions, by the stamp of their run
 * - `succeeded`, `failed`, `lost`: executions that ended with this result, by the time of their end
 * - `late`: executions that started late, by their stamp
 * - `missed`, `skipped`: runs that did not start, by their last due time
 *
 * The letters must never be used for something else.
 */
const lists: Readonly<Record<RunList, string>> = {
  started: 'r',
  succeeded: 'o',
  failed: 'f',
  lost: 'x',
  late: 't',
  missed: 'm',
  skipped: 's',
};

const NOTHING = new Uint8Array(0);

/** All times have the same number of digits, so that they are sorted correctly as text. */
const timeText = (at: bigint): string => String(at).padStart(19, '0');

/** Greater than all times. */
const AFTER_TIMES = ':';

/** The place of a record in the index: a list and a time. */
const place = (list: RunList, at: bigint): string => lists[list] + timeText(at);

function placeOfEnd(execution: ExecutionRecord): string | null {
  const result = endStateOf(execution);
  return result === null ? null : place(result, execution.finishedAtNs);
}

const placeOfStart = ({ runStamp }: ExecutionRecord): string => place('started', runStamp);

const placeOfLate = (execution: ExecutionRecord): string | null =>
  isLateExecution(execution) ? place('late', execution.stamp) : null;

const placeOfNote = (note: RunNote): string => place(resultOfNote(note), wallNsOf(note.toMs));

/** Moves a changed record to its new place. */
function pushMove<Value>(
  writes: StoreWrite[],
  { key, read, after }: RecordChange<Value>,
  placeOf: (value: Value) => string | null,
): void {
  const former = read === undefined ? null : placeOf(read);
  const next = after === null ? null : placeOf(after);
  if (former === next) return;
  if (former !== null) writes.push({ key: tableKey('runsByTime', `${former}\0${key}`), value: null });
  if (next !== null) writes.push({ key: tableKey('runsByTime', `${next}\0${key}`), value: NOTHING });
}

/** Updates the index after an execution has changed. */
export function pushExecutionEntries(writes: StoreWrite[], change: RecordChange<ExecutionRecord>): void {
  pushMove(writes, change, placeOfStart);
  pushMove(writes, change, placeOfLate);
  pushMove(writes, change, placeOfEnd);
}

/** Updates the index after a note has changed. */
export const pushNoteEntry = (writes: StoreWrite[], change: RecordChange<RunNote>): void =>
  pushMove(writes, change, placeOfNote);

function rangeOf(list: RunList, { from = null, to = null, before }: EntryQuery): KeyRange {
  const keyAt = (position: string): Uint8Array => tableKey('runsByTime', lists[list] + position).slice();
  const end = before?.position ?? (to === null ? AFTER_TIMES : timeText(to));
  return { from: keyAt(from === null ? '' : timeText(from)), to: keyAt(end) };
}

/** Returns the number of entries in a list, but at most `query.limit`. */
export function countEntries(store: Pick<StoreReads, 'range'>, list: RunList, query: EntryQuery): number {
  let count = 0;
  store.range({ ...rangeOf(list, query), keysOnly: true, limit: query.limit }, () => {
    count += 1;
    return true;
  });
  return count;
}

/** Returns the latest entries of a list, newest first. */
export function latestEntries(store: Pick<StoreReads, 'range'>, list: RunList, query: EntryQuery): readonly RunEntry[] {
  const entries: RunEntry[] = [];
  store.range({ ...rangeOf(list, query), reverse: true, keysOnly: true, limit: query.limit }, (key) => {
    const position = keyText(key).slice(lists[list].length);
    const record = position.slice(position.indexOf('\0') + 1);
    return entries.push({ job: jobName(record.slice(0, record.indexOf('\0'))), record, position }) > 0;
  });
  return entries;
}

/** Returns the job of a run. Undefined if no execution of the run is stored. */
export function jobOfStoredRun(store: Pick<StoreReads, 'range'>, runStamp: Stamp): JobName | undefined {
  return latestEntries(store, 'started', { from: runStamp, to: runStamp + 1n, limit: 1 })[0]?.job;
}

/** The key under which the index is marked as complete. */
const COMPLETE_KEY = Uint8Array.of(tables.runsByTime.code, 1);

/** The key of the last log entry whose changes are in the index. */
const UPDATED_KEY = Uint8Array.of(tables.runsByTime.code, 2);

/** Must be written together with the changes of each batch. `applied`: the record of the last applied log entry. */
export const indexUpdated = (applied: StoreWrite['value']): StoreWrite => ({ key: UPDATED_KEY, value: applied });

/**
 * Whether the index contains all runs. Releases up to 0.5.0 don't write it, so it must be created for their data. During
 * an upgrade, a server of such a release may copy the state of a newer one, and then change runs without updating the
 * index.
 */
export function isIndexComplete(store: StoreReads): boolean {
  const [updated, applied] = [store.get(UPDATED_KEY), store.get(singleKey('applied'))];
  const isCurrent = updated === undefined ? applied === undefined : Buffer.compare(updated, applied ?? NOTHING) === 0;
  return isCurrent && store.get(COMPLETE_KEY) !== undefined;
}

/** Codes of the tables in which releases up to 0.5.0 listed missed, skipped, lost and late runs. */
const formerTables: KeyRange = { from: Uint8Array.of(40), to: Uint8Array.of(44) };

/**
 * Yields the writes that create the index for the data of an earlier release, separately for each record. Other records
 * may be written in between.
 */
export function* missingEntries(store: Store): Generator<readonly StoreWrite[], undefined> {
  for (const former of [tableRange('runsByTime'), formerTables])
    for (const key of keysIn(store, former)) yield [{ key, value: null }];
  for (const key of keysIn(store, tableRange('notes'))) {
    const after = store.read(key, rowOf('notes').decode);
    const writes: StoreWrite[] = [];
    if (after !== undefined) pushNoteEntry(writes, { key: keyText(key), read: undefined, after });
    yield writes;
  }
  for (const key of keysIn(store, tableRange('executions'))) {
    const after = store.read(key, rowOf('executions').decode);
    const writes: StoreWrite[] = [];
    if (after !== undefined) pushExecutionEntries(writes, { key: keyText(key), read: undefined, after });
    yield writes;
  }
  yield [{ key: COMPLETE_KEY, value: NOTHING }, indexUpdated(store.get(singleKey('applied')) ?? null)];
}
