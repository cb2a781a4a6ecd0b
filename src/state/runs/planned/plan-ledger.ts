import type { WallNs } from '../../../common/units.ts';
import { type JobName, jobName, stamp, type WallMs, wallMs } from '../../../common/units.ts';
import type { Overlay, OverlayTable, TableReader } from '../../machine/overlay.ts';
import type { Reason } from '../reasons/reasons.ts';
import { keyOfRun, newRun, type PlannedRun, type PlannedRunRef, type Run, type RunPlan } from '../records.ts';
import { isRunResult, withResult } from '../results/run-results.ts';

export const limits = {
  /** How long the key of a planned run is kept after the run is settled, and after it could not start. */
  endedPlanMs: 86_400_000,
  failedPlanMs: 7 * 86_400_000,
} as const;

export type PlannedRecord = Run & { readonly plan: RunPlan };

export const isPlanned = (run: Run | undefined): run is PlannedRecord => run?.plan !== undefined;

type PlanRef = Pick<RunPlan, 'id' | 'jobId'>;

/**
 * The key of a planned run's own record, which it has whenever it isn't among the open runs of its job. It contains the
 * permanent ID of the job, so that renaming a job with a million planned runs takes no time.
 */
export const planKey = ({ jobId, id }: PlanRef): string => `${plansOfJob(jobId)}${id}`;
export const plansOfJob = (jobId: string): string => `\0plan\0${jobId}\0`;

export const timeKey = (atMs: number): string => String(Math.trunc(atMs)).padStart(16, '0');

/** The lists in the table `planIndex`. Their keys end with a time, the ID of the plan, and the ID of the job. */
export const planLists = {
  /** Runs that haven't begun, by the time at which they start. */
  due: 'due\0',
  allOfJobs: 'job\0',
  dueOf: (jobId: string): string => `job\0${jobId}\0`,
  /** Runs that sleep before a retry, by the time at which it starts. */
  retries: 'retries\0',
  /** Runs that are due, but wait because their job has too many unfinished runs. They aren't in `due`. */
  allWaiting: 'waiting\0',
  waiting: (jobId: string): string => `waiting\0${jobId}\0`,
  /** Runs that have ended or were cancelled, and those that could not start, by the time at which they expire. */
  ended: 'ended\0',
  failed: 'failed\0',
} as const;

/** The entry with the stamp of a planned run that has begun. */
export const begunKey = ({ jobId, id }: PlanRef): string => `${begunOfJob(jobId)}${id}`;
export const begunOfJob = (jobId: string): string => `begun\0${jobId}\0`;

/** The entry with the name of a job that was renamed after runs were planned for it. */
export const renamedKey = (jobId: string): string => `name\0${jobId}`;

/** The entry with the number of runs in `dueOf`. Runs that were restored, or planned in release 0.10, may lack it. */
export const countKey = (jobId: string): string => `count\0${jobId}`;

const listKey = (list: string, atMs: number, { id, jobId }: PlanRef): string =>
  `${list}${timeKey(atMs)}\0${id}\0${jobId}`;

export function parseListKey(key: string): PlanRef & { readonly atMs: WallMs } {
  const [time, id = '', jobId = ''] = key.split('\0').slice(-3);
  return { atMs: wallMs(Number(time)), id, jobId };
}

type Reads = Pick<TableReader, 'get'>;

/** Returns a planned run that isn't among the runs of its job, with the current name of the job. */
export function readPlan(state: Reads, ref: PlanRef): PlannedRecord | undefined {
  const run = state.get('runs', planKey(ref));
  if (!isPlanned(run)) return undefined;
  const name = state.get('planIndex', renamedKey(ref.jobId));
  return name === undefined ? run : { ...run, job: jobName(name) };
}

/** Returns the run that was planned for a job with this key, wherever it is now. */
export function findPlan(state: Reads, job: JobName, id: string): PlannedRecord | undefined {
  const ref = { jobId: state.get('jobIds', job) ?? '', id };
  const own = readPlan(state, ref);
  const begun = own === undefined ? state.get('planIndex', begunKey(ref)) : own.plan.isApart && own.runStamp;
  const run = begun === undefined ? undefined : state.get('runs', keyOfRun(job, stamp(BigInt(begun))));
  // A failure that is reported late can open a run again.
  return isPlanned(run) && (own === undefined || run.result === null) ? run : own;
}

/** Whether the job of a planned run exists. If it was deleted, the run remains planned, because that can be undone. */
export const hasJob = (state: Reads, { job, plan }: PlannedRecord): boolean => state.get('jobIds', job) === plan.jobId;

/** Whether a planned run could not start, and nobody has cancelled it. */
export const hasFailedToStart = ({ result, reason }: Run): boolean =>
  result !== null && !isRunResult(result) && reason?.code !== 'cancelled';

/** Marks an entry of `ended` that remains when its key is planned again. It must never delete the run that has begun then. */
const MAY_BE_STALE = 'own';

/** Stores planned runs, and finds them by time and by key. The time that each change takes doesn't depend on their number. */
export class PlanLedger {
  readonly reads: Reads;
  readonly #runs: OverlayTable<Run>;
  readonly #index: OverlayTable<string>;
  readonly #relieved = new Map<JobName, WallNs>();
  /** No key expires before this time, so that most commands needn't search for one. It isn't stored. */
  #firstExpiryMs = 0;

  constructor(overlay: Overlay) {
    this.#runs = overlay.table('runs');
    this.#index = overlay.table('planIndex', () => false);
    this.reads = { get: (table, key) => overlay.table(table).get(key) };
  }

  add(run: PlannedRecord): void {
    this.#runs.put(planKey(run.plan), run);
    for (const key of dueKeys(run)) this.#index.put(key, '');
    this.#count(run, 1);
  }

  /** From now on, the number of the job's runs that haven't begun is stored, so that a page of them needn't count all. */
  startCounting(jobId: string): void {
    if (this.#index.get(countKey(jobId)) !== undefined) return;
    let count = 0;
    this.#index.visit(planLists.dueOf(jobId), () => {
      count += 1;
      return true;
    });
    this.#index.put(countKey(jobId), String(count));
  }

  #count({ plan, runStamp, result }: PlannedRecord, by: 1 | -1): void {
    const known = runStamp === 0n && result === null ? this.#index.get(countKey(plan.jobId)) : undefined;
    if (known === undefined) return;
    const count = Number(known) + by;
    if (count > 0) this.#index.put(countKey(plan.jobId), String(count));
    else this.#index.delete(countKey(plan.jobId));
  }

  /** Removes a run that isn't open. The caller must then add it again, begin it, or end it. */
  take(run: PlannedRecord): void {
    this.#runs.delete(planKey(run.plan));
    for (const key of [...dueKeys(run), waitingKey(run)]) this.#index.delete(key);
    this.#count(run, -1);
    if (run.result === null) return;
    this.#index.delete(endedKey(run));
    this.#index.delete(begunKey(run.plan));
  }

  /** Marks a run that is due, but has to wait. That costs nothing until a run of its job ends. */
  putOff(run: PlannedRecord): void {
    this.#index.delete(dueKeys(run)[0]);
    this.#index.put(waitingKey(run), '');
  }

  /** Visits the waiting runs of a job, beginning with the one that has waited longest, until `visit` returns false. */
  visitWaiting(jobId: string, visit: (run: PlannedRecord) => boolean): void {
    this.#index.visit(planLists.waiting(jobId), (key) => {
      const run = readPlan(this.reads, parseListKey(key));
      return run === undefined || visit(run);
    });
  }

  /** Hands waiting runs back to the scheduler. */
  wake(jobId: string, limit = Number.POSITIVE_INFINITY): void {
    let left = limit;
    this.visitWaiting(jobId, (run) => {
      this.#index.delete(waitingKey(run));
      this.#index.put(dueKeys(run)[0], '');
      left -= 1;
      return left > 0;
    });
  }

  /** Called when the queue of a job may have ceased to be full. */
  relieve(name: JobName, nowNs: WallNs): void {
    this.#relieved.set(name, nowNs);
  }

  /** Returns the jobs whose queues have ceased to be full since the last call. */
  takeRelieved(): readonly (readonly [JobName, WallNs])[] {
    const jobs = [...this.#relieved];
    if (jobs.length > 0) this.#relieved.clear();
    return jobs;
  }

  /** Returns the run that starts or continues at this time. */
  findDue({ atMs, id, job }: PlannedRunRef): PlannedRecord | undefined {
    const own = readPlan(this.reads, { jobId: this.reads.get('jobIds', job) ?? '', id });
    if (own?.job === job && own.plan.startsAtMs === atMs && this.#index.get(dueKeys(own)[0]) !== undefined) return own;
    // The name of a deleted job doesn't lead to its ID.
    let found: PlannedRecord | undefined;
    const check = (key: string): boolean => {
      const run = readPlan(this.reads, parseListKey(key));
      if (run?.job === job) found = run;
      return found === undefined;
    };
    for (const list of [planLists.due, planLists.retries])
      if (found === undefined) this.#index.visit(`${list}${timeKey(atMs)}\0${id}\0`, check);
    return found;
  }

  /** Whether the key of this run leads to the record among the runs of its job. */
  isAmongRuns({ plan, runStamp }: PlannedRecord): boolean {
    return this.#index.get(begunKey(plan)) === String(runStamp);
  }

  /** Gives a run that has begun its own record, without its attempts. */
  setApart({ more: _, ...run }: PlannedRecord): void {
    const own: PlannedRecord = { ...run, attempts: [], plan: { ...run.plan, isApart: true } };
    this.#index.delete(begunKey(run.plan));
    if (own.result === null) this.add(own);
    else this.addEnded(own);
  }

  /** Replaces the own record of a run that has ended. */
  put(run: PlannedRecord): void {
    this.#runs.put(planKey(run.plan), run);
  }

  /** Called when a planned run has become one of the runs of its job. */
  begun({ plan, runStamp }: PlannedRecord): void {
    this.#index.put(begunKey(plan), String(runStamp));
  }

  /** Called when a planned run has got its result. */
  ended(run: PlannedRecord): void {
    this.#index.put(endedKey(run), run.plan.isApart ? MAY_BE_STALE : '');
    this.#expectExpiry(run.endedAtMs + limits.endedPlanMs);
  }

  #expectExpiry(atMs: number): void {
    this.#firstExpiryMs = Math.min(this.#firstExpiryMs, Math.trunc(atMs));
  }

  /** Stores a run that has ended without becoming one of the runs of its job. */
  addEnded(run: PlannedRecord): void {
    this.#runs.put(planKey(run.plan), run);
    this.ended(run);
  }

  /** Called when a run is removed from the runs of its job. Its key still leads to its result until it expires. */
  leaveJob(run: Run): void {
    if (!isPlanned(run) || !this.isAmongRuns(run)) return;
    this.#index.delete(begunKey(run.plan));
    this.#runs.put(planKey(run.plan), run);
  }

  /**
   * Looks at up to `most` keys of each list whose time has come. `keptUntil` says how long the record of a run that has
   * ended must stay. Without it, all of them are deleted.
   */
  removeExpired(nowMs: WallMs, most: number, keptUntil?: (run: PlannedRecord) => number): void {
    if (nowMs < this.#firstExpiryMs) return;
    this.#firstExpiryMs = Number.POSITIVE_INFINITY;
    for (const list of [planLists.ended, planLists.failed]) {
      let left = most;
      this.#index.visit(list, (key, value) => {
        const ref = parseListKey(key);
        this.#expectExpiry(ref.atMs);
        if (ref.atMs > nowMs) return false;
        this.#index.delete(key);
        const own = keptUntil && readPlan(this.reads, ref);
        if (keptUntil !== undefined && own !== undefined) this.#expireOwn(own, nowMs, keptUntil);
        else if (value !== MAY_BE_STALE) this.#forget(ref);
        left -= 1;
        return left > 0;
      });
    }
  }

  #expireOwn(run: PlannedRecord, nowMs: WallMs, keptUntil: (run: PlannedRecord) => number): void {
    if (run.result === null) return;
    const untilMs = keptUntil(run);
    if (untilMs <= nowMs) this.#forget(run.plan);
    else this.#index.put(listKey(planLists.ended, untilMs, run.plan), MAY_BE_STALE);
  }

  #forget(ref: PlanRef): void {
    this.#index.delete(begunKey(ref));
    this.#runs.delete(planKey(ref));
  }

  jobRenamed(jobId: string, to: JobName): void {
    let hasPlans = this.#index.get(renamedKey(jobId)) !== undefined;
    this.#runs.visit(plansOfJob(jobId), () => {
      hasPlans = true;
      return false;
    });
    if (hasPlans) this.#index.put(renamedKey(jobId), to);
  }
}

function dueKeys({ plan, scheduledAtMs }: PlannedRecord): readonly [string, ...string[]] {
  if (plan.retry !== undefined) return [listKey(planLists.retries, plan.startsAtMs, plan)];
  return [listKey(planLists.due, plan.startsAtMs, plan), listKey(planLists.dueOf(plan.jobId), scheduledAtMs, plan)];
}

const waitingKey = ({ plan, scheduledAtMs }: PlannedRecord): string =>
  listKey(planLists.waiting(plan.jobId), scheduledAtMs, plan);

function endedKey(run: PlannedRecord): string {
  const [list, keptMs] = hasFailedToStart(run)
    ? [planLists.failed, limits.failedPlanMs]
    : [planLists.ended, limits.endedPlanMs];
  return listKey(list, run.endedAtMs + keptMs, run.plan);
}

/** Returns the record of a run that was requested for a later time. */
export const recordOfPlan = ({ job, atMs, id, by, input }: PlannedRun, jobId: string): PlannedRecord => ({
  ...newRun(job, stamp(0n), atMs, 'manual', 0),
  ...(input === null ? {} : { input }),
  startedBy: { how: 'plan', who: by },
  plan: { id, jobId, startsAtMs: atMs },
});

/** Returns a planned run that will never start. */
export function withoutStart(run: PlannedRecord, reason: Reason, nowMs: WallMs): PlannedRecord {
  const { retry: _, ...plan } = run.plan;
  return { ...withResult({ ...run, reason }, nowMs), plan };
}
