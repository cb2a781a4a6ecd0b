import type { TableReader } from './overlay.ts';
import type { RecordOf, Table } from './tables.ts';

/** Yields the records with this prefix in slices of `length`, so that the caller can pause between them. */
export function* scanInSlices<Name extends Table>(
  reads: Pick<TableReader, 'scan'>,
  table: Name,
  prefix: string,
  length: number,
): Generator<readonly RecordOf<Name>[], void> {
  for (let from: string | null = prefix; from !== null; ) {
    const slice: RecordOf<Name>[] = [];
    const first: string = from;
    from = null;
    const add = (key: string, record: RecordOf<Name>): boolean => {
      if (slice.length === length) from = key;
      else slice.push(record);
      return from === null;
    };
    reads.scan(table, prefix, add, first);
    yield slice;
  }
}
