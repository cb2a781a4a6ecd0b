import type { JobName } from '../../../common/units.ts';
import { wallMs } from '../../../common/units.ts';
import { compareBytewise } from '../../../encoding/bytes.ts';
import { currentName } from '../../jobs/former-names.ts';
import { timeKey } from '../../machine/keys.ts';
import type { Overlay, TableReader } from '../../machine/overlay.ts';
import { sourceOf } from '../launch/purposes.ts';
import type { WorkRef } from '../records.ts';
import type { NotDoneRun, UndoneTotals } from './records.ts';

/*
 * The list of a job's planned runs that are not done. Unlike its other lists, it has no limit. So it is stored under the
 * job's permanent ID, where a rename, a deletion and its undo leave it alone, and it has running totals.
 */

export const limits = {
  /** With more planned runs that are not done, a job's list is never read or changed as a whole. */
  undonePlansAtOnce: 1_000,
} as const;

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** The lengths of the periods for which the runs are counted. Each is a multiple of the next. */
const PERIODS_MS = [86_400_000, 3_600_000, 60_000, 1_000, 1] as const;

export const isPlannedWork = (work: Pick<WorkRef, 'id'>): boolean => sourceOf(work) === 'plan';

export const undoneListOf = (jobId: string): string => `${jobId}\0`;
export const undoneKey = (jobId: string, { forMs, id }: WorkRef): string =>
  `${undoneListOf(jobId)}${timeKey(forMs)}${id}`;
const periodsOf = (jobId: string, periodMs: number): string => `${jobId}\0${periodMs}\0`;
const idOf = (reads: Pick<Reads, 'get'>, job: JobName): string => reads.get('jobIds', job) ?? '';

const noTotals = { runs: 0, blocked: 0, withResults: 0, withNodes: 0, latestMs: wallMs(0) } as const;

export const undoneTotalsOf = (reads: Pick<Reads, 'get'>, job: JobName): UndoneTotals =>
  reads.get('undoneTotals', idOf(reads, job)) ?? { ...noTotals, job };

export const hasManyUndonePlans = (reads: Pick<Reads, 'get'>, job: JobName): boolean =>
  undoneTotalsOf(reads, job).runs > limits.undonePlansAtOnce;

/** Stores a record if `by` is 1, and deletes it if `by` is -1. The job may be deleted. */
export function writeUndonePlan(overlay: Overlay, jobId: string, run: NotDoneRun, by: 1 | -1): void {
  const key = undoneKey(jobId, run.purpose);
  if (by > 0) overlay.table('undonePlans').put(key, run);
  else overlay.table('undonePlans').delete(key);
  const table = overlay.table('undoneTotals');
  const totals = withRun(table.get(jobId) ?? { ...noTotals, job: run.job }, run, by);
  if (totals.runs > 0) table.put(jobId, totals);
  else table.delete(jobId);
  const times = overlay.table('undoneTimes');
  for (const periodMs of PERIODS_MS) {
    const period = periodsOf(jobId, periodMs) + timeKey(run.atMs - (run.atMs % periodMs));
    const runs = (times.get(period) ?? 0) + by;
    if (runs > 0) times.put(period, runs);
    else times.delete(period);
  }
}

export function replaceUndonePlan(overlay: Overlay, jobId: string, before: NotDoneRun, after: NotDoneRun): void {
  writeUndonePlan(overlay, jobId, before, -1);
  writeUndonePlan(overlay, jobId, after, 1);
}

const withRun = (
  before: UndoneTotals,
  { state, follows, nodes, onlyNode, purpose }: NotDoneRun,
  by: number,
): UndoneTotals => ({
  job: before.job,
  runs: before.runs + by,
  blocked: before.blocked + (state === 'blocked' ? by : 0),
  withResults: before.withResults + (state !== 'blocked' && follows !== undefined ? by : 0),
  withNodes: before.withNodes + ((nodes ?? onlyNode) === undefined ? 0 : by),
  latestMs: wallMs(Math.max(before.latestMs, purpose.forMs)),
});

export function renameUndonePlans(overlay: Overlay, jobId: string, job: JobName): void {
  const totals = overlay.table('undoneTotals').get(jobId);
  if (totals !== undefined) overlay.table('undoneTotals').put(jobId, { ...totals, job });
}

/** Removes work from the list of a deleted job, and returns its record. */
export function takeUndoneOfDeleted(overlay: Overlay, jobId: string, work: WorkRef): NotDoneRun | undefined {
  const stored = overlay.table('undonePlans').get(undoneKey(jobId, work));
  if (stored !== undefined) writeUndonePlan(overlay, jobId, stored, -1);
  return stored;
}

/** A record has the names that its job and the parents had when it was written. */
function withCurrentNames(reads: Pick<Reads, 'get'>, job: JobName, run: NotDoneRun): NotDoneRun {
  const { follows, blockedBy } = run;
  if (run.job === job && (follows ?? blockedBy) === undefined) return run;
  const renamed = <Ref extends { readonly job: JobName }>(ref: Ref): Ref => ({
    ...ref,
    job: currentName(reads, ref.job),
  });
  return {
    ...run,
    job,
    ...(follows && { follows: follows.map(renamed) }),
    ...(blockedBy && { blockedBy: blockedBy.map(renamed) }),
  };
}

export function findUndonePlan(reads: Pick<Reads, 'get'>, job: JobName, work: WorkRef): NotDoneRun | undefined {
  const stored = reads.get('undonePlans', undoneKey(idOf(reads, job), work));
  return stored && withCurrentNames(reads, job, stored);
}

/** Precedes all planned work for this time. */
export const beforeTime = (forMs: number): WorkRef => ({ forMs: wallMs(Math.max(0, forMs)), id: '' });

/** Visits the runs that follow some work, oldest first, until `visit` returns false. */
export function visitUndonePlans(
  reads: Reads,
  job: JobName,
  after: WorkRef,
  visit: (run: NotDoneRun) => boolean,
): void {
  const jobId = idOf(reads, job);
  const from = `${undoneKey(jobId, after)}\0`;
  reads.scan('undonePlans', undoneListOf(jobId), (_, run) => visit(withCurrentNames(reads, job, run)), from);
}

/** Returns the oldest runs, or the next ones after some work. */
export function firstUndonePlans(
  reads: Reads,
  job: JobName,
  limit: number,
  after = beforeTime(0),
): readonly NotDoneRun[] {
  const runs: NotDoneRun[] = [];
  if (limit === 0) return runs;
  visitUndonePlans(reads, job, after, (run) => {
    runs.push(run);
    return runs.length < limit;
  });
  return runs;
}

/** Yields all runs. The state may change between two slices. */
export function* undonePlanSlices(
  reads: Reads,
  job: JobName,
  length: number,
  first = beforeTime(0),
): Generator<readonly NotDoneRun[], void> {
  for (let after: WorkRef | undefined = first; after !== undefined; ) {
    const slice = firstUndonePlans(reads, job, length, after);
    if (slice.length > 0) yield slice;
    after = slice[length - 1]?.purpose;
  }
}

export interface ReadsFromEnd extends Reads {
  lastKeys(table: 'undonePlans', prefix: string, limit: number, before?: string): readonly string[];
}

/** Returns the latest runs, or the last ones before some work, oldest first. */
export function lastUndonePlans(
  reads: ReadsFromEnd,
  job: JobName,
  limit: number,
  before?: WorkRef,
): readonly NotDoneRun[] {
  const jobId = idOf(reads, job);
  const endKey = before && undoneKey(jobId, before);
  const keys = limit === 0 ? [] : reads.lastKeys('undonePlans', undoneListOf(jobId), limit, endKey);
  const stored = keys.toReversed().flatMap((key) => reads.get('undonePlans', key) ?? []);
  return stored.map((run) => withCurrentNames(reads, job, run));
}

/** Returns the number of runs that were scheduled before a time, without reading them. */
export function countUndoneBefore(reads: Reads, job: JobName, untilMs: number): number {
  const jobId = idOf(reads, job);
  let runs = 0;
  let fromMs = 0;
  for (const periodMs of PERIODS_MS) {
    const periods = periodsOf(jobId, periodMs);
    const endMs = untilMs - (untilMs % periodMs);
    const add = (key: string, inPeriod: number): boolean => {
      const isBefore = Number(key.slice(periods.length)) < endMs;
      if (isBefore) runs += inPeriod;
      return isBefore;
    };
    reads.scan('undoneTimes', periods, add, periods + timeKey(fromMs));
    fromMs = endMs;
  }
  return runs;
}

/** Returns the totals of the existing jobs that have such runs, in the order of their names. */
export function allUndoneTotals(reads: Reads): readonly UndoneTotals[] {
  const all: UndoneTotals[] = [];
  reads.scan('undoneTotals', '', (jobId, totals) => {
    if (idOf(reads, totals.job) === jobId) all.push(totals);
    return true;
  });
  return all.sort((a, b) => compareBytewise(a.job, b.job));
}
