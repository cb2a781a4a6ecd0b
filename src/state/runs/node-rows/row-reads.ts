import type { TimeSliced } from '../../../common/time-slices.ts';
import type { JobName, NodeName } from '../../../common/units.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { mapTableInSlices } from '../../machine/table-slices.ts';
import { groupOf } from '../../problems/causes.ts';
import type { ProblemCause } from '../../problems/records.ts';
import { type NodeRow, rowKey } from './records.ts';
import { isFailing } from './spread.ts';

/** Returns the rows of a job, sorted by node. */
export function rowsOf(
  reads: Pick<TableReader, 'scan'>,
  job: JobName,
  table: 'nodeRows' | 'idleRows' = 'nodeRows',
): readonly NodeRow[] {
  const rows: NodeRow[] = [];
  reads.scan(table, rowKey(job), (_, row) => rows.push(row) > 0);
  return rows;
}

/** Returns the nodes of these rows, in time slices. */
export const readRowNodes = (
  reads: Pick<TableReader, 'scan'>,
  job: JobName,
  table: 'nodeRows' | 'idleRows' = 'nodeRows',
): TimeSliced<readonly NodeName[]> => mapTableInSlices(reads, table, rowKey(job), (_, { node }) => node);

/** Returns since when the job has been failing on one of its nodes. Infinity if it fails on none. */
export function firstNodeFailureMs(reads: Pick<TableReader, 'get' | 'scan'>, job: JobName): number {
  const { failing = 0 } = reads.get('nodeTotals', job) ?? {};
  const rows = failing === 0 ? [] : rowsOf(reads, job).filter(isFailing);
  return Math.min(...rows.flatMap(({ failingSinceMs }) => failingSinceMs ?? []));
}

/** Nodes whose last failures have the same error. `cause` is that of the latest one. */
export interface ErrorGroup {
  readonly cause: ProblemCause;
  readonly latestMs: number;
  readonly rows: readonly NodeRow[];
}

/** Returns the largest group first. Of equal ones, that with the latest failure comes first. */
export function groupByError(rows: readonly NodeRow[]): readonly ErrorGroup[] {
  const groups = new Map<string, { cause: ProblemCause; latestMs: number; readonly rows: NodeRow[] }>();
  for (const row of rows) {
    if (row.lastFailure === null) continue;
    const { cause, atMs } = row.lastFailure;
    const group = groups.get(groupOf(cause)) ?? { cause, latestMs: atMs, rows: [] };
    groups.set(groupOf(cause), group);
    group.rows.push(row);
    if (atMs < group.latestMs) continue;
    group.cause = cause;
    group.latestMs = atMs;
  }
  return [...groups.values()].sort((a, b) => b.rows.length - a.rows.length || b.latestMs - a.latestMs);
}
