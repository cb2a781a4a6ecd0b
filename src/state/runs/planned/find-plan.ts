import { type JobName, jobName, type Stamp } from '../../../common/units.ts';
import { timeKey } from '../../machine/keys.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { Table } from '../../machine/tables.ts';
import { keyOfRun, type PlannedRunRef, type Run, type RunRef, type UnplacedWork } from '../records.ts';
import { begunKey, parseBegun, parseListKey, planKey, planLists, renamedKey, sleeperKey } from './plan-keys.ts';
import { isEndedState } from './plan-state.ts';
import {
  isApart,
  isOpenRun,
  isPlanned,
  type Plan,
  type PlannedRecord,
  type PlanRef,
  sleepingAttemptOf,
  usualStateOf,
} from './planned-record.ts';

/* Finds single planned runs, wherever their records are. */

type Reads = Pick<TableReader, 'get'>;

/** Returns a run that has its own record, with the current name of its job. */
export function readOwn(reads: Reads, ref: PlanRef): Plan | undefined {
  const stored = reads.get('runs', planKey(ref));
  if (!isPlanned(stored)) return undefined;
  const name = reads.get('planIndex', renamedKey(ref.jobId));
  const run = name === undefined ? stored : { ...stored, job: jobName(name) };
  return { state: run.plan.state ?? usualStateOf(run), home: 'own', run };
}

export const readPlan = (reads: Reads, ref: PlanRef): PlannedRecord | undefined => readOwn(reads, ref)?.run;

/** Returns the run that holds a key of a job, with its state. */
export function planOfKey(reads: Reads, job: JobName, id: string): Plan | undefined {
  const ref = { jobId: reads.get('jobIds', job) ?? '', id };
  const own = readOwn(reads, ref);
  const begun = own === undefined ? reads.get('planIndex', begunKey(ref)) : undefined;
  if (begun === undefined) return own;
  const { runStamp, state } = parseBegun(begun);
  const run = reads.get('runs', keyOfRun(job, runStamp));
  return isPlanned(run) ? { state, home: 'job', run } : undefined;
}

/** The same for one of the runs of a job. Undefined unless its key leads to this record. */
export function planOfRun(reads: Reads, run: Run | undefined): Plan | undefined {
  if (!isPlanned(run)) return undefined;
  const value = reads.get('planIndex', begunKey(run.plan));
  const begun = value === undefined ? undefined : parseBegun(value);
  return begun?.runStamp === run.runStamp ? { state: begun.state, home: 'job', run } : undefined;
}

/** Returns the record that users see for a key. */
export function findPlan(reads: Reads, job: JobName, id: string): PlannedRecord | undefined {
  const run = planOfKey(reads, job, id)?.run;
  // A failure that is reported late can open a run again.
  const reopened = run !== undefined && isApart(run) ? reads.get('runs', keyOfRun(job, run.runStamp)) : undefined;
  return isPlanned(reopened) && isOpenRun(reopened) ? reopened : run;
}

/** Returns the run with this ID if it sleeps before a retry. */
export function findSleeper(reads: Reads, runStamp: Stamp): Plan | undefined {
  const entry = reads.get('planIndex', sleeperKey(runStamp));
  const found = entry === undefined ? undefined : readOwn(reads, parseListKey(entry));
  return found !== undefined && hasJob(reads, found.run) ? found : undefined;
}

export const findSleepingRun = (reads: Reads, runStamp: Stamp): Run | undefined => findSleeper(reads, runStamp)?.run;

export function findSleepingAttempt(reads: Reads, { job, runStamp }: RunRef): UnplacedWork | undefined {
  const sleeper = findSleeper(reads, runStamp)?.run;
  return sleeper?.job === job ? sleepingAttemptOf(sleeper) : undefined;
}

/** Returns the waiting attempts of a run of any kind. */
export function waitingAttemptsOfRun(
  reads: Pick<TableReader, 'get' | 'scan'>,
  { job, runStamp }: RunRef,
): readonly UnplacedWork[] {
  const sleeping = findSleepingAttempt(reads, { job, runStamp });
  if (sleeping !== undefined) return [sleeping];
  const waiting: UnplacedWork[] = [];
  reads.scan('work', `${job}\0`, (_, work) => {
    if (work.runStamp === runStamp) waiting.push(work);
    return true;
  });
  return waiting;
}

/** Returns the run that the scheduler has to start or to wake at this time. */
export function findDue(reads: Pick<TableReader, 'get' | 'scan'>, { atMs, id, job }: PlannedRunRef): Plan | undefined {
  const own = readOwn(reads, { jobId: reads.get('jobIds', job) ?? '', id });
  if (own !== undefined && !isEndedState(own.state) && own.run.job === job && own.run.plan.startsAtMs === atMs)
    return own;
  // The name of a deleted job doesn't lead to its ID.
  let found: Plan | undefined;
  const check = (key: string): boolean => {
    const other = readOwn(reads, parseListKey(key));
    if (other?.run.job === job) found = other;
    return found === undefined;
  };
  for (const list of [planLists.due, planLists.retries])
    if (found === undefined) reads.scan('planIndex', `${list}${timeKey(atMs)}\0${id}\0`, check);
  return found;
}

/** Whether the job of a planned run exists. If it was deleted, the run stays for as long as that can be undone. */
export const hasJob = (reads: Reads, { job, plan }: PlannedRecord): boolean => reads.get('jobIds', job) === plan.jobId;

/** Returns the first keys that begin with a text. */
export function firstKeys(
  reads: Pick<TableReader, 'scan'>,
  table: Table,
  prefix: string,
  limit: number,
): readonly string[] {
  const keys: string[] = [];
  reads.scan(table, prefix, (key) => {
    keys.push(key);
    return keys.length < limit;
  });
  return keys;
}
