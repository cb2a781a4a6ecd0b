import { type WallNs, wallMsOf } from '../../common/units.ts';
import type { StateReads } from '../machine/reads.ts';
import type { PlannedStep } from '../reruns/records.ts';
import { type RerunLedger, stepsPrefix } from '../reruns/reruns.ts';
import type { PlannedRun, PlannedRunRef } from './records.ts';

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
    job,
    scheduledAtMs: atMs,
    cause: null,
    after: [],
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
    reruns.putStep(rerun, 0, { planned, state: 'cancelled', runStamp: null, endedAtMs, reason: run.failure });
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
        atMs,
        job,
        id: rerun.plan,
        input: input ?? null,
        by: rerun.who,
        failure: reason,
      })),
    ),
  ...state
    .list('plannedRuns')
    .map((run) => (isPlannedFor(run, state.get('jobIds', run.job)) ? run : { ...run, failure: jobDeletedReason })),
];
