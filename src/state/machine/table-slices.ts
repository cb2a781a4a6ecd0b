import type { TimeSliced } from '../../common/time-slices.ts';
import type { TableReader } from './overlay.ts';
import type { RecordOf, Table } from './tables.ts';

/** Number of small records that `mapTableInSlices` reads at once, which takes about a millisecond. */
const SMALL_RECORDS_PER_SLICE = 500;

/** Yields the records with this prefix in slices of `length`, so that the caller can pause between them. */
export const scanInSlices = <Name extends Table>(
  reads: Pick<TableReader, 'scan'>,
  table: Name,
  prefix: string,
  length: number,
): Generator<readonly RecordOf<Name>[], void> => convertedSlices(reads, table, prefix, length, (_, record) => record);

/** Like `scanInSlices`, for the keys. */
export const scanKeysInSlices = (
  reads: Pick<TableReader, 'scan'>,
  table: Table,
  prefix: string,
): Generator<readonly string[], void> => convertedSlices(reads, table, prefix, SMALL_RECORDS_PER_SLICE, (key) => key);

/** Returns a value for each record with this prefix. A short table takes a single slice. */
export function* mapTableInSlices<Name extends Table, Value>(
  reads: Pick<TableReader, 'scan'>,
  table: Name,
  prefix: string,
  convert: (key: string, record: RecordOf<Name>) => Value,
): TimeSliced<readonly Value[]> {
  const values: Value[] = [];
  for (const slice of convertedSlices(reads, table, prefix, SMALL_RECORDS_PER_SLICE, convert)) {
    values.push(...slice);
    if (slice.length === SMALL_RECORDS_PER_SLICE) yield;
  }
  return values;
}

function* convertedSlices<Name extends Table, Value>(
  reads: Pick<TableReader, 'scan'>,
  table: Name,
  prefix: string,
  length: number,
  convert: (key: string, record: RecordOf<Name>) => Value,
): Generator<readonly Value[], void> {
  for (let from: string | null = prefix; from !== null; ) {
    const slice: Value[] = [];
    const first: string = from;
    from = null;
    const add = (key: string, record: RecordOf<Name>): boolean => {
      if (slice.length === length) from = key;
      else slice.push(convert(key, record));
      return from === null;
    };
    reads.scan(table, prefix, add, first);
    yield slice;
  }
}
