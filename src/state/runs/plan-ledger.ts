import type { WallNs } from '../../common/units.ts';
import { type JobName, jobName, stamp, type WallMs, wallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Overlay, OverlayTable, TableReader } from '../machine/overlay.ts';
import { runLimits } from './limits.ts';
import type { Reason } from './reasons.ts';
import { keyOfRun, newRun, type PlannedRun, type PlannedRunRef, type Run, type RunPlan } from './records.ts';
import { isRunResult, withResult } from './run-results.ts';

export const limits = {
  /** How long a planned run can be found by its key after it has ended, and after it could not start. */
  endedPlanMs: 86_400_000,
  failedPlanMs: 7 * 86_400_000,
} as const;

export type PlannedRecord = Run & { readonly plan: RunPlan };

export const isPlanned = (run: Run | undefined): run is PlannedRecord => run?.plan !== undefined;

type PlanRef = Pick<RunPlan, 'id' | 'jobId'>;

/**
 * The key of a planned run before it begins, and after retention has removed it from the runs of its job. It contains the
 * permanent ID of the job, so that renaming a job with a million planned runs takes no time.
 */
export const planKey = ({ jobId, id }: PlanRef): string => `${plansOfJob(jobId)}${id}`;
export const plansOfJob = (jobId: string): string => `\0plan\0${jobId}\0`;

export const timeKey = (atMs: number): string => String(Math.trunc(atMs)).padStart(16, '0');

/** The lists in the table `planIndex`. Their keys end with a time, the ID of the plan, and the ID of the job. */
export const planLists = {
  /** Runs that haven't begun, by the time at which they start. */
  due: 'due\0',
  dueOf: (jobId: string): string => `job\0${jobId}\0`,
  /** Runs that are due, but wait because their job has too many unfinished runs. They aren't in `due`. */
  allWaiting: 'waiting\0',
  waiting: (jobId: string): string => `waiting\0${jobId}\0`,
  /** Runs that have ended or were cancelled, and those that could not start, by the time at which they expire. */
  ended: 'ended\0',
  failed: 'failed\0',
} as const;

/** The entry with the stamp of a planned run that has begun. */
export const begunKey = ({ jobId, id }: PlanRef): string => `begun\0${jobId}\0${id}`;

/** The entry with the name of a job that was renamed after runs were planned for it. */
export const renamedKey = (jobId: string): string => `name\0${jobId}`;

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
  const begun = state.get('planIndex', begunKey(ref));
  const run =
    readPlan(state, ref) ?? (begun === undefined ? undefined : state.get('runs', keyOfRun(job, stamp(BigInt(begun)))));
  return isPlanned(run) ? run : undefined;
}

/** Whether the job of a planned run exists. If it was deleted, the run remains planned, because that can be undone. */
export const hasJob = (state: Reads, { job, plan }: PlannedRecord): boolean => state.get('jobIds', job) === plan.jobId;

/** Whether a planned run could not start, and nobody has cancelled it. */
export const hasFailedToStart = ({ result, reason }: Run): boolean =>
  result !== null && !isRunResult(result) && reason?.code !== 'cancelled';

/** Stores planned runs, and finds them by time and by key. The time that each change takes doesn't depend on their number. */
export class PlanLedger {
  readonly reads: Reads;
  readonly #runs: OverlayTable<Run>;
  readonly #index: OverlayTable<string>;
  readonly #relieved = new Map<JobName, WallNs>();

  constructor(overlay: Overlay) {
    this.#runs = overlay.table('runs');
    this.#index = overlay.table('planIndex', () => false);
    this.reads = { get: (table, key) => overlay.table(table).get(key) };
  }

  add(run: PlannedRecord): void {
    this.#runs.put(planKey(run.plan), run);
    for (const key of dueKeys(run)) this.#index.put(key, '');
  }

  /** Removes a run that hasn't begun. The caller must then add it again, begin it, or end it. */
  take(run: PlannedRecord): void {
    this.#runs.delete(planKey(run.plan));
    for (const key of [...dueKeys(run), waitingKey(run)]) this.#index.delete(key);
    if (run.result !== null) this.#index.delete(endedKey(run));
  }

  /** Stores a run that is due, but has to wait. That costs nothing until a run of its job ends. */
  addWaiting(run: PlannedRecord): void {
    this.add(run);
    this.#index.delete(dueKeys(run)[0]);
    this.#index.put(waitingKey(run), '');
  }

  /** Returns the runs of a job that have waited longest. */
  waiting(jobId: string, limit: number): readonly PlannedRecord[] {
    const runs: PlannedRecord[] = [];
    this.#index.visit(
      planLists.waiting(jobId),
      (key) => runs.push(...[readPlan(this.reads, parseListKey(key)) ?? []].flat()) < limit,
    );
    return runs;
  }

  /** Hands waiting runs back to the scheduler. */
  wake(jobId: string): void {
    for (const run of this.waiting(jobId, Number.POSITIVE_INFINITY)) {
      this.#index.delete(waitingKey(run));
      this.#index.put(dueKeys(run)[0], '');
    }
  }

  /** Called when any run of a job has ended. Planned runs only wait while the queue of the job is full. */
  runEnded({ name, openRuns }: Pick<JobRecord, 'name' | 'openRuns'>, nowNs: WallNs): void {
    if (openRuns === runLimits.queuedExecutionsPerJob - 1) this.#relieved.set(name, nowNs);
  }

  /** Returns the jobs whose queues have ceased to be full since the last call. */
  takeRelieved(): readonly (readonly [JobName, WallNs])[] {
    const jobs = [...this.#relieved];
    if (jobs.length > 0) this.#relieved.clear();
    return jobs;
  }

  /** Visits the runs that haven't begun, in the order in which they start. With `ref`, only those with its time and ID. */
  visitDue(visit: (run: PlannedRecord) => boolean, ref?: PlannedRunRef): void {
    const prefix = ref === undefined ? planLists.due : `${planLists.due}${timeKey(ref.atMs)}\0${ref.id}\0`;
    this.#index.visit(prefix, (key) => {
      const run = readPlan(this.reads, parseListKey(key));
      return run === undefined || visit(run);
    });
  }

  /** Called when a planned run has become one of the runs of its job. */
  begun({ plan, runStamp }: PlannedRecord): void {
    this.#index.put(begunKey(plan), String(runStamp));
  }

  /** Called when a planned run has got its result. */
  ended(run: PlannedRecord): void {
    this.#index.put(endedKey(run), '');
  }

  /** Stores a run that has ended without becoming one of the runs of its job. */
  addEnded(run: PlannedRecord): void {
    this.#runs.put(planKey(run.plan), run);
    this.ended(run);
  }

  /** Called when a run is removed from the runs of its job. Its key still leads to its result until it expires. */
  leaveJob(run: Run): void {
    if (!isPlanned(run) || this.#index.get(begunKey(run.plan)) !== String(run.runStamp)) return;
    this.#index.delete(begunKey(run.plan));
    this.#runs.put(planKey(run.plan), run);
  }

  /** Deletes up to `most` keys of each list that have expired. */
  removeExpired(nowMs: WallMs, most: number): void {
    for (const list of [planLists.ended, planLists.failed]) {
      let left = most;
      this.#index.visit(list, (key) => {
        const ref = parseListKey(key);
        if (ref.atMs > nowMs) return false;
        this.#index.delete(key);
        this.#index.delete(begunKey(ref));
        this.#runs.delete(planKey(ref));
        left -= 1;
        return left > 0;
      });
    }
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

const dueKeys = ({ plan, scheduledAtMs }: PlannedRecord): readonly [string, string] => [
  listKey(planLists.due, plan.startsAtMs, plan),
  listKey(planLists.dueOf(plan.jobId), scheduledAtMs, plan),
];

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
export const withoutStart = (run: PlannedRecord, reason: Reason, nowMs: WallMs): PlannedRecord => ({
  ...withResult({ ...run, reason }, nowMs),
  plan: run.plan,
});
