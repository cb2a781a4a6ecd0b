import type { JobName, WallMs } from '../../../common/units.ts';
import { timeKey } from '../../machine/keys.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { StoredTables } from '../../machine/stored-tables.ts';
import { runLimits } from '../limits.ts';
import type { UnplacedWork } from '../records.ts';
import { findPlan, firstKeys, hasJob, readPlan } from './find-plan.ts';
import { countSleepers, firstPlanDueMs } from './plan-counts.ts';
import { begunOfJob, countKey, parseListKey, planLists, plansOfJob, repeatedOfJob, sleepersKey } from './plan-keys.ts';
import { type PlannedRecord, sleepingAttemptOf } from './planned-record.ts';
import type { PlanSweep } from './records.ts';

const limits = {
  /** Number of planned runs that could not start and are listed. */
  listedFailedPlans: 100,
} as const;

type Reads = Pick<TableReader, 'get' | 'scan'>;

export interface PlanQuery {
  /** Only the runs of this job. Null for all jobs. */
  readonly job: JobName | null;
  /** Only runs that start at this time or later. */
  readonly fromMs?: number;
  readonly limit: number;
  readonly isWanted?: (run: PlannedRecord) => boolean;
}

/** Number of keys that are read at once. It grows, because many callers only need the first ones. */
const FIRST_KEYS = 8;
const KEYS_PER_READ = 200;

/** `position`: the entry in its list, after which a later page can continue. */
export type UpcomingRef = ReturnType<typeof parseListKey> & { readonly position: string };

/** Yields the runs that haven't begun, in the order in which they start, including those of deleted jobs. */
export function* upcomingRefs(state: Reads, job: JobName | null, fromMs = 0, after = ''): Generator<UpcomingRef> {
  const list = job === null ? planLists.due : planLists.dueOf(state.get('jobIds', job) ?? '');
  const first = list + timeKey(fromMs);
  const next = after.startsWith(list) ? `${after}\0` : list;
  const isContinued = next > first;
  for (const position of keysOf(state, list, isContinued ? next : first)) yield { ...parseListKey(position), position };
}

/** Whether a client's text can be such a position. */
export const isPosition = (text: string): boolean =>
  Buffer.byteLength(text) < 1_000 && [planLists.due, planLists.allOfJobs].some((list) => text.startsWith(list));

export function* keysOf(state: Reads, list: string, first: string): Generator<string> {
  let length = FIRST_KEYS;
  for (let from: string | null = first; from !== null; length = Math.min(2 * length, KEYS_PER_READ)) {
    const keys: string[] = [];
    const add = (key: string): boolean => {
      keys.push(key);
      return keys.length <= length;
    };
    state.scan('planIndex', list, add, from);
    yield* keys.slice(0, length);
    from = keys[length] ?? null;
  }
}

/** Yields the first entry of each job in a list that is sorted by job first. */
export function* firstOfEachJob(state: Reads, list: string): Generator<ReturnType<typeof parseListKey>> {
  for (let from = list; ; ) {
    const keys: string[] = [];
    state.scan('planIndex', list, (key) => keys.push(key) === 0, from);
    if (keys[0] === undefined) return;
    const ref = parseListKey(keys[0]);
    yield ref;
    from = `${list}${ref.jobId}\x01`;
  }
}

/** Yields the next run of each job that has any, with the number of its runs that haven't begun. */
export function* countUpcoming(state: Reads, job: JobName | null): Generator<readonly [PlannedRecord, number]> {
  const [own] = job === null ? [] : upcomingRefs(state, job);
  for (const ref of job === null ? firstOfEachJob(state, planLists.allOfJobs) : [own ?? []].flat()) {
    const run = readPlan(state, ref);
    if (run !== undefined) yield [run, Number(state.get('planIndex', countKey(ref.jobId)) ?? 0)];
  }
}

/** Number of the runs in a period that are read to find their jobs. With more, it is faster to ask each job. */
const RUNS_PER_SEARCH = 200;

/** Returns the IDs of the jobs with a run or a retry in this period that isn't open. It may also return those with an earlier one. */
export function jobsWithDuePlans(state: Reads, fromMs: number, untilMs: number): ReadonlySet<string> {
  const jobIds = new Set<string>();
  for (const [byTime, byJob] of [
    [planLists.due, planLists.allOfJobs],
    [planLists.retries, planLists.allAsleep],
  ] as const) {
    let left = RUNS_PER_SEARCH;
    const add = (key: string): boolean => {
      const { jobId, atMs } = parseListKey(key);
      if (atMs > untilMs) return false;
      jobIds.add(jobId);
      left -= 1;
      return left > 0;
    };
    state.scan('planIndex', byTime, add, byTime + timeKey(fromMs));
    for (const { jobId, atMs } of left > 0 ? [] : firstOfEachJob(state, byJob)) if (atMs <= untilMs) jobIds.add(jobId);
  }
  return jobIds;
}

/** Returns one of the runs of a job that aren't open and haven't ended. It leads to the job's name. */
export function anyPlanOf(state: Reads, jobId: string): PlannedRecord | undefined {
  const lists = [planLists.dueOf(jobId), planLists.asleepOf(jobId)];
  const [key] = lists.flatMap((list) => firstKeys(state, 'planIndex', list, 1));
  return key === undefined ? undefined : readPlan(state, parseListKey(key));
}

/** Yields the existing jobs with runs that sleep as their own records. */
export function* jobsWithSleepers(state: Reads): Generator<JobName> {
  for (const ref of firstOfEachJob(state, planLists.allAsleep)) {
    const run = readPlan(state, ref);
    if (run !== undefined && hasJob(state, run)) yield run.job;
  }
}

/** Yields the retries that the table `work` doesn't have, of one job or of all, without the first `skipped`. */
export function* sleepingAttempts(state: Reads, job: JobName | null, skipped = 0): Generator<UnplacedWork> {
  const list = job === null ? planLists.allAsleep : planLists.asleepOf(state.get('jobIds', job) ?? '');
  let position = 0;
  for (const key of keysOf(state, list, list)) {
    position += 1;
    if (position <= skipped) continue;
    const run = readPlan(state, parseListKey(key));
    const work = run !== undefined && hasJob(state, run) ? sleepingAttemptOf(run) : undefined;
    if (work !== undefined) yield work;
  }
}

/** Returns the first of these retries of a job. */
export function nextRetries(state: Reads, job: JobName, limit: number): readonly UnplacedWork[] {
  const retries: UnplacedWork[] = [];
  for (const retry of sleepingAttempts(state, job)) {
    if (retries.length === limit) break;
    retries.push(retry);
  }
  return retries;
}

/** Whether a run of the job that isn't open is due, or sleeps before a retry. */
export const hasDuePlans = (state: Reads, job: JobName, nowMs: WallMs): boolean =>
  countSleepers(state, job) > 0 || firstPlanDueMs(state, state.get('jobIds', job) ?? '') <= nowMs;

export function hasOpenPlansOf(state: Reads, job: JobName): boolean {
  const jobId = state.get('jobIds', job) ?? '';
  return [begunOfJob(jobId), repeatedOfJob(jobId)].some((list) => firstKeys(state, 'planIndex', list, 1).length > 0);
}

/** Returns the first sweeps that can go on, by the IDs of their jobs. That of a deleted job waits for the undo. */
export function activeSweeps(state: Reads, limit: number): ReadonlyMap<string, PlanSweep> {
  const sweeps = new Map<string, PlanSweep>();
  state.scan('planSweeps', '', (jobId, sweep) => {
    if (sweep.action === 'erase' || state.get('jobIds', sweep.job) === jobId) sweeps.set(jobId, sweep);
    return sweeps.size < limit;
  });
  return sweeps;
}

export interface KeyRange {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
}

/** Returns the first keys of a job that begin with `prefix` and follow `after`, whatever their state is. */
export const keysWithPrefix = (state: Reads, job: JobName, range: KeyRange): readonly string[] =>
  keysOfJobId(state, state.get('jobIds', job) ?? '', range);

export function keysOfJobId(state: Reads, jobId: string, { prefix, after, limit }: KeyRange): readonly string[] {
  const idsIn = (table: 'runs' | 'planIndex', list: string): readonly string[] => {
    const ids: string[] = [];
    const from = list + (after < prefix ? prefix : `${after}\0`);
    state.scan(table, list + prefix, (key) => ids.push(key.slice(list.length)) < limit, from);
    return ids;
  };
  const ids = new Set([...idsIn('runs', plansOfJob(jobId)), ...idsIn('planIndex', begunOfJob(jobId))]);
  return [...ids].sort().slice(0, limit);
}

export const plansWithPrefix = (state: Reads, job: JobName, range: KeyRange): readonly PlannedRecord[] =>
  keysWithPrefix(state, job, range).flatMap((id) => findPlan(state, job, id) ?? []);

/** Returns the first of these runs. Reads at most `runLimits.listedLaunches` of them. */
export function upcomingPlans(state: Reads, { job, fromMs, limit, isWanted }: PlanQuery): readonly PlannedRecord[] {
  const runs: PlannedRecord[] = [];
  let left: number = runLimits.listedLaunches;
  for (const ref of upcomingRefs(state, job, fromMs)) {
    const run = readPlan(state, ref);
    if (run?.runStamp === 0n && (isWanted?.(run) ?? true)) runs.push(run);
    left -= 1;
    if (runs.length >= limit || left === 0) break;
  }
  return runs;
}

/** Returns the latest planned runs that could not start, oldest first. */
export function failedPlans(
  state: Reads & { lastKeys(table: 'planIndex', prefix: string, limit: number): readonly string[] },
): readonly PlannedRecord[] {
  const keys = state.lastKeys('planIndex', planLists.failed, limits.listedFailedPlans);
  return keys.flatMap((key) => readPlan(state, parseListKey(key)) ?? []).reverse();
}

/** Yields the jobs with runs that haven't begun, or that sleep as their own records. A job can occur twice. */
export function* jobsWithPlans(state: Reads): Generator<JobName> {
  for (const list of [planLists.allOfJobs, planLists.allAsleep])
    for (const ref of firstOfEachJob(state, list)) {
      const run = readPlan(state, ref);
      if (run !== undefined) yield run.job;
    }
}

/** Yields the records of the planned runs of a job that aren't among its other runs. */
export const encodedPlansOf = (snapshot: StoredTables, job: JobName): Iterable<Uint8Array> =>
  snapshot.encoded('runs', plansOfJob(snapshot.get('jobIds', job) ?? ''));

/** Yields how many runs of deleted jobs wait for an undo, by their IDs. An ID can occur many times, and other jobs have 0. */
export function* countOrphans(state: Reads): Generator<readonly [jobId: string, runs: number]> {
  for (const [run, count] of countUpcoming(state, null)) yield [run.plan.jobId, hasJob(state, run) ? 0 : count];
  for (const ref of firstOfEachJob(state, planLists.allAsleep)) {
    const run = readPlan(state, ref);
    const isOrphan = run !== undefined && !hasJob(state, run);
    yield [ref.jobId, isOrphan ? Number(state.get('planIndex', sleepersKey(ref.jobId)) ?? 0) : 0];
  }
}
