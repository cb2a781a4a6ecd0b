import { type JobName, type WallMs, type WallNs, wallMsOf } from '../../common/units.ts';
import { amount, later, nullable, record, type Static, text } from '../../encoding/shapes.ts';
import { runInput } from '../jobs/records.ts';
import type { StateReads } from '../machine/reads.ts';
import { type PlannedStep, type RerunLedger, stepsPrefix } from '../reruns/reruns.ts';

/** Identifies a planned run. */
export const plannedRunRef = record({
  atMs: amount<WallMs>(),
  job: text<JobName>(),
  /** Distinguishes runs of a job that are planned for the same time. */
  id: text(),
});
export type PlannedRunRef = Static<typeof plannedRunRef>;

/** A run that a user has requested for a later time. It uses the job's definition at that time. */
export const plannedRun = record({
  atMs: amount<WallMs>(),
  job: text<JobName>(),
  id: text(),
  /** Null if the request contains no parameters. */
  input: nullable(runInput),
  /** The name of the client's token. */
  by: text(),
  /** Why the run didn't start at its time. Empty if it is still planned. */
  failure: text(),
  /** The permanent ID of the job. Undefined if it wasn't known when the run was planned. */
  jobId: later(text()),
});
export type PlannedRun = Static<typeof plannedRun>;

/**
 * Whether a run is planned for the job that has this permanent ID now. If the job is deleted, its planned runs remain
 * stored, because the deletion can be undone. They must not start for a new job with the same name.
 */
export const isPlannedFor = (run: PlannedRun, jobId: string | undefined): boolean =>
  run.jobId === undefined || run.jobId === jobId;

/** Key prefix of the runs that are still planned. */
export const plannedPrefix = 'planned\0';

/** The records are sorted by time. */
export const plannedRunKey = ({ atMs, job, id }: PlannedRunRef, prefix = plannedPrefix): string =>
  `${prefix}${String(atMs).padStart(16, '0')}\0${job}\0${id}`;

/** Returns the rerun that starts when a planned run is due, and its only step. */
export const rerunOfPlan = ({ atMs, job, id, by, input }: PlannedRun) => {
  const step: PlannedStep = {
    ...{ job, scheduledAtMs: atMs, cause: null, after: [] },
    ...(input === null ? {} : { input }),
  };
  return [{ kind: 'plan', plan: id, who: by, atOnce: 1 }, [step]] as const;
};

/** Lists a planned run that could not start among the reruns, with the reason in `failure`. */
export function storeFailedPlan(reruns: RerunLedger, run: PlannedRun, nowNs: WallNs): void {
  const endedAtMs = wallMsOf(nowNs);
  const [given, steps] = rerunOfPlan(run);
  const rerun = reruns.begin({ ...given, next: 1, cancelled: 1, endedAtMs }, steps, nowNs);
  for (const planned of steps)
    reruns.putStep(rerun, 0, { planned, state: 'cancelled', group: null, endedAtMs, reason: run.failure });
}

export const jobDeletedReason = 'the job was deleted';

/** Returns the runs that are still planned, except for those of deleted jobs. */
export const upcomingPlannedRuns = (state: Pick<StateReads, 'list' | 'get'>) =>
  state.list('plannedRuns', plannedPrefix).filter((run) => isPlannedFor(run, state.get('jobIds', run.job)));

/**
 * Returns the planned runs, and before them the latest ones that could not start, with the reasons. Runs of deleted jobs are
 * included, because Carillon itself deletes ephemeral jobs.
 */
export const readPlannedRuns = (state: Pick<StateReads, 'list' | 'get'>): readonly PlannedRun[] => [
  ...state
    .list('reruns')
    .filter(({ kind, cancelled }) => kind === 'plan' && cancelled > 0)
    .flatMap((rerun) =>
      state.list('rerunSteps', stepsPrefix(rerun)).map(({ planned: { job, scheduledAtMs: atMs, input }, reason }) => ({
        ...{ atMs, job, id: rerun.plan, input: input ?? null, by: rerun.who, failure: reason },
      })),
    ),
  ...state
    .list('plannedRuns')
    .map((run) => (isPlannedFor(run, state.get('jobIds', run.job)) ? run : { ...run, failure: jobDeletedReason })),
];
