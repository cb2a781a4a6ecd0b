import { type Stamp, stamp, type WallMs, wallMs } from '../../../common/units.ts';
import { timeKey } from '../../machine/keys.ts';
import { isEndedState, type PlanState, planStates } from './plan-state.ts';
import { hasFailedToStart, type Plan, type PlannedRecord, type PlanRef } from './planned-record.ts';

/* Where planned runs are stored. All keys contain the permanent ID of the job, so that renaming it takes no time. */

export const limits = {
  /** How long the key of a planned run is kept after the run is settled, and after it could not start. */
  endedPlanMs: 86_400_000,
  failedPlanMs: 7 * 86_400_000,
} as const;

/** The own records in the table `runs`. */
export const allOwnRecords = '\0plan\0';
export const plansOfJob = (jobId: string): string => `${allOwnRecords}${jobId}\0`;
export const planKey = ({ jobId, id }: PlanRef): string => `${plansOfJob(jobId)}${id}`;

/** The lists in the table `planIndex`. Their keys end with a time, the ID of the plan, and the ID of the job. */
export const planLists = {
  /** Runs that the scheduler has to start or to wake, by that time. */
  due: 'due\0',
  retries: 'retries\0',
  /** The runs of a job that haven't begun, and those that sleep before a retry. */
  allOfJobs: 'job\0',
  dueOf: (jobId: string): string => `job\0${jobId}\0`,
  allAsleep: 'asleep\0',
  asleepOf: (jobId: string): string => `asleep\0${jobId}\0`,
  /** Runs that have ended or were cancelled, and those that could not start, by the time at which they may expire. */
  ended: 'ended\0',
  failed: 'failed\0',
} as const;

export const expiryLists = [planLists.ended, planLists.failed] as const;

/** The entry with the stamp and the state of a run that is among the runs of its job. */
export const allBegun = 'begun\0';
export const begunOfJob = (jobId: string): string => `${allBegun}${jobId}\0`;
export const begunKey = ({ jobId, id }: PlanRef): string => `${begunOfJob(jobId)}${id}`;

/** The entries of the keys that a rerun repeats. */
export const repeatedOfJob = (jobId: string): string => `repeated\0${jobId}\0`;

export function parseBegun(value: string): { readonly runStamp: Stamp; readonly state: PlanState } {
  const [digits = '', name] = value.split(' ');
  // Until the conversion has reached an entry, it only has the stamp.
  return { runStamp: stamp(BigInt(digits)), state: planStates.find((state) => state === name) ?? 'queued' };
}

/** The entry that leads from the ID of a sleeping run to its entry in `asleepOf`. */
export const sleeperKey = (runStamp: Stamp): string => `run\0${runStamp}`;

/** The entry with the name of a job that was renamed after runs were planned for it. */
export const renamedKey = (jobId: string): string => `name\0${jobId}`;

/** The entry with the number of runs in `dueOf`. */
export const countKey = (jobId: string): string => `count\0${jobId}`;

/** The entries with the number of these runs for each minute, and a time that none of them exceeds. */
export const minutesOf = (jobId: string): string => `minute\0${jobId}\0`;
export const MINUTE_MS = 60_000;
export const minuteKey = (jobId: string, atMs: number): string => minutesOf(jobId) + timeKey(atMs - (atMs % MINUTE_MS));
export function parseMinute(value: string): { readonly runs: number; readonly latestMs: number } {
  const [runs, latestMs] = value.split(' ');
  return { runs: Number(runs), latestMs: Number(latestMs) };
}
/** The entry with the number of runs in `asleepOf`. */
export const sleepersKey = (jobId: string): string => `sleepers\0${jobId}`;

export const listKey = (list: string, atMs: number, { id, jobId }: PlanRef): string =>
  `${list}${timeKey(atMs)}\0${id}\0${jobId}`;

export function parseListKey(key: string): PlanRef & { readonly atMs: WallMs } {
  const [time, id = '', jobId = ''] = key.split('\0').slice(-3);
  return { atMs: wallMs(Number(time)), id, jobId };
}

export type IndexEntry = readonly [key: string, value: string];

/** Returns the entries by which a run is found, apart from those for its expiry. They follow from its state alone. */
export function entriesOfPlan({ state, home, run }: Plan): readonly IndexEntry[] {
  const { plan, scheduledAtMs, runStamp } = run;
  if (home === 'job') return [[begunKey(plan), `${runStamp} ${state}`]];
  if (isEndedState(state)) return plan.repetition === undefined ? [] : [[repeatedOfJob(plan.jobId) + plan.id, '']];
  const timer = state === 'planned' ? planLists.due : planLists.retries;
  const next = listKey(timer, plan.startsAtMs, plan);
  if (plan.retry === undefined)
    return [
      [next, ''],
      [listKey(planLists.dueOf(plan.jobId), scheduledAtMs, plan), ''],
    ];
  const asleep = listKey(planLists.asleepOf(plan.jobId), plan.startsAtMs, plan);
  return [
    [next, ''],
    [asleep, ''],
    [sleeperKey(runStamp), asleep],
  ];
}

/** Returns the first entry for the expiry of a run that has ended. */
export function expiryKeyOf(run: PlannedRecord): string {
  if (hasFailedToStart(run)) return listKey(planLists.failed, run.endedAtMs + limits.failedPlanMs, run.plan);
  return listKey(planLists.ended, run.endedAtMs + limits.endedPlanMs, run.plan);
}
