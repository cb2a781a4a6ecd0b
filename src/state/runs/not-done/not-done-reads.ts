import type { JobName, WallMs } from '../../../common/units.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import { timeKey } from '../../machine/keys.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import { eachPurposeOf, isSameWork, sourceOf } from '../launch/purposes.ts';
import type { WorkRef } from '../records.ts';
import type { NotDoneRun } from './records.ts';
import {
  beforeTime,
  findUndonePlan,
  hasManyUndonePlans,
  isPlannedWork,
  undoneTotalsOf,
  visitUndonePlans,
} from './undone-plans.ts';

/**
 * Each job has three lists, with separate limits, so that frequent due times don't displace a payment. Planned runs count
 * as requests, but `undone-plans.ts` stores them.
 */
export const listsBySource = { due_time: 'd', request: 'r', plan: 'r', delivery: 'w' } as const;

/** The keys of the table `notDone` begin with the job, and sort by time within each of its lists. */
export const listOfWork = (job: JobName, work: Pick<WorkRef, 'id'>): string =>
  `${job}\0${listsBySource[sourceOf(work)]}\0`;
export const listsOfJob = (job: JobName): readonly string[] =>
  [...new Set(Object.values(listsBySource))].map((list) => `${job}\0${list}\0`);
export const notDoneKey = (job: JobName, work: WorkRef): string =>
  `${listOfWork(job, work)}${timeKey(work.forMs)}${work.id}`;

/** Returns a separate record for each due time of a record. */
export function eachRunOf(record: NotDoneRun): readonly NotDoneRun[] {
  if (record.laterMs === undefined) return [record];
  const { laterMs, ...first } = record;
  if (laterMs.length === 0) return [first];
  return eachPurposeOf(first.purpose, laterMs).map((purpose) => ({
    ...first,
    purpose,
    atMs: purpose.forMs,
    ...(first.blockedBy && {
      blockedBy: first.blockedBy.map(({ job, work }) => ({ job, work: { ...work, forMs: purpose.forMs } })),
    }),
  }));
}

type Reads = Pick<TableReader, 'get' | 'scan'>;
type ListOwner = Pick<JobRecord, 'name' | 'notDone'>;

/** Returns the stored record that contains this work. */
export function findRecord(reads: Reads, job: ListOwner, work: WorkRef): NotDoneRun | undefined {
  if (job.notDone === null || work.forMs > job.notDone.latestMs) return undefined;
  if (isPlannedWork(work)) return findUndonePlan(reads, job.name, work);
  let found = reads.get('notDone', notDoneKey(job.name, work));
  const search = (_: string, one: NotDoneRun): boolean => {
    if (one.purpose.id === work.id && one.laterMs?.includes(work.forMs)) found = one;
    return found === undefined && one.purpose.forMs < work.forMs;
  };
  if (found === undefined && work.id === '') reads.scan('notDone', listOfWork(job.name, work), search);
  return found;
}

/** Returns the run for this work, if it is listed as not repeated. */
export function findNotDone(reads: Reads, job: ListOwner, work: WorkRef): NotDoneRun | undefined {
  const found = findRecord(reads, job, work);
  return found && eachRunOf(found).find(({ purpose }) => isSameWork(purpose, work));
}

/** `limited`: all but the planned runs, of which a job can have a million. */
export type Lists = 'all' | 'limited' | 'due_time';

/** Returns the records of a job as they are stored, so one of them can stand for several due times. */
export function storedRecords(reads: Reads, job: JobName, lists: Lists = 'all'): readonly NotDoneRun[] {
  const records: NotDoneRun[] = [];
  const add = (record: NotDoneRun): boolean => {
    records.push(record);
    return true;
  };
  reads.scan('notDone', lists === 'due_time' ? listOfWork(job, { id: '' }) : `${job}\0`, (_, one) => add(one));
  if (lists === 'all') visitUndonePlans(reads, job, beforeTime(0), add);
  return records;
}

/** Leaves out the planned runs unless one of them is of the kind that the caller looks for. */
export const listsWith = (reads: Reads, job: JobName, kind: 'blocked' | 'withResults' | 'withNodes'): Lists =>
  undoneTotalsOf(reads, job)[kind] > 0 ? 'all' : 'limited';

/** Leaves out the planned runs if they are too many to be read at once. */
export const shortLists = (reads: Reads, job: JobName): Lists => (hasManyUndonePlans(reads, job) ? 'limited' : 'all');

/** Visits the records for this time or later, list by list. When `visit` returns false, it continues with the next list. */
export function visitListsFrom(
  reads: Reads,
  job: JobName,
  forMs: WallMs,
  visit: (record: NotDoneRun) => boolean,
): void {
  for (const list of listsOfJob(job)) reads.scan('notDone', list, (_, one) => visit(one), list + timeKey(forMs));
  visitUndonePlans(reads, job, beforeTime(forMs), visit);
}

/** Returns the runs of a job that weren't repeated, oldest first. */
export function notDoneRuns(reads: Reads, job: JobName, lists: Lists = 'all'): readonly NotDoneRun[] {
  const runs = storedRecords(reads, job, lists).flatMap(eachRunOf);
  return runs.sort((a, b) => a.atMs - b.atMs);
}

/** Whether runs for this time may be among those that are only counted. */
export const mayBeCounted = ({ notDone }: Pick<Progress, 'notDone'>, forMs: WallMs): boolean =>
  notDone !== null && notDone.counted.length > 0 && forMs <= notDone.countedUntilMs;

/** Whether work is listed, or may be among the runs that are only counted. */
export const isOutstanding = (reads: Reads, job: JobRecord, work: WorkRef): boolean =>
  mayBeCounted(job, work.forMs) || findRecord(reads, job, work) !== undefined;

/** Returns the number of a job's runs that weren't repeated, including those that are only counted. */
export const countNotDoneRuns = ({ notDone }: Pick<Progress, 'notDone'>): number =>
  notDone?.counted.reduce((sum, { runs }) => sum + runs, notDone.listed) ?? 0;

/** Returns the number of records for requested runs, apart from planned ones, which have no limit. */
export const countLimitedRequests = (summary: Progress['notDone']): number =>
  (summary?.requestRecords ?? 0) - (summary?.planRecords ?? 0);

/** Returns the listed runs of a child for whose reruns its parents keep their runs. Many planned runs use their copies instead. */
export function runsNeedingResults(reads: Reads, child: JobRecord): readonly NotDoneRun[] {
  if (child.notDone === null) return [];
  const { name } = child;
  const lists = shortLists(reads, name);
  if (followsParentNodes(child)) return notDoneRuns(reads, name, lists);
  const listed = notDoneRuns(reads, name, lists === 'all' ? listsWith(reads, name, 'withResults') : lists);
  return listed.filter(({ state }) => state !== 'blocked');
}
