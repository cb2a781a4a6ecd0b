import type { TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { count, objectOf, optional, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { scanInSlices } from '../../../src/state/machine/table-slices.ts';
import { runsAfterPause } from '../../../src/state/pauses/run-after-pause.ts';
import { nextDueMs } from '../../../src/state/pauses/skipped-run.ts';
import type { Rerun } from '../../../src/state/reruns/records.ts';
import { isRerunActive } from '../../../src/state/reruns/reruns.ts';
import { stepKey, stepsPrefix } from '../../../src/state/reruns/step-keys.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import { countNotDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { countPlansUntil, countSleepers } from '../../../src/state/runs/planned/plan-counts.ts';
import { countUpcoming } from '../../../src/state/runs/planned/plan-lists.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { JOBS_PER_SLICE } from '../../../src/state/runs/storage/active-runs.ts';
import { timeOf } from '../server/answers.ts';
import type { Services } from '../server/services.ts';

export const remainingSchema = objectOf({
  running: { ...count, description: 'Number of running attempts that are not being stopped.' },
  waiting: {
    ...count,
    description:
      'Number of runs that are due and will still start, including retries, held deliveries and steps of reruns.',
  },
  planned: { ...count, description: 'Number of runs that are planned for later.' },
  not_done: { ...count, description: 'Number of runs that are listed as not done.' },
  next: optional({ ...time, description: 'When the schedule is due again.' }),
});

/** Reading this many keys or steps takes a few milliseconds. */
const ITEMS_PER_SLICE = 500;

/** Counts what some jobs still do, and will do. */
export function* readRemainingWork(
  { state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  names: readonly JobName[],
): TimeSliced<ValueOf<typeof remainingSchema>> {
  const totals = { running: 0, waiting: yield* countWaitingSteps(state, new Set(names)), planned: 0, not_done: 0 };
  const pauses = state.list('schedulePauses');
  let nextMs = Number.POSITIVE_INFINITY;
  for (const [at, name] of names.entries()) {
    if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const job = state.job(name);
    if (job === undefined || job.perNode === true) continue;
    const plans = yield* countPlans(state, name, nowMs());
    const waitingRuns = new Set(state.openWork(name).map(({ runStamp }) => runStamp));
    totals.running += state.openAttempts(name).filter(({ stop }) => stop === null).length;
    totals.waiting +=
      waitingRuns.size + plans.waiting + job.heldDeliveries + Number(runsAfterPause(state, pauses, name));
    totals.planned += plans.later;
    totals.not_done += countNotDoneRuns(job);
    nextMs = Math.min(nextMs, nextDueMs(rules, job, nowMs()) ?? nextMs);
  }
  return { ...totals, next: Number.isFinite(nextMs) ? timeOf(wallMs(nextMs)) : undefined };
}

/** Counts the planned runs of a job that are open, and wait for a node. */
export function countOpenPlans(state: StateReads, job: JobName): number {
  const waitingRuns = new Set(state.openWork(job).map(({ runStamp }) => runStamp));
  return [...waitingRuns].filter((runStamp) => planKeyOf(state.get('runs', keyOfRun(job, runStamp)) ?? {})).length;
}

/** Counts the planned runs of a job that aren't open. */
export function* countPlans(
  state: StateReads,
  job: JobName,
  nowMs: WallMs,
): TimeSliced<{ readonly waiting: number; readonly later: number }> {
  const [upcoming] = countUpcoming(state, job);
  const due = yield* countPlansUntil(state, state.get('jobIds', job) ?? '', nowMs);
  return { waiting: due + countSleepers(state, job), later: Math.max(0, (upcoming?.[1] ?? 0) - due) };
}

function* countWaitingSteps(state: StateReads, jobs: ReadonlySet<JobName>): TimeSliced<number> {
  const mayInclude = ({ jobsPrefix }: Rerun): boolean => [...jobs].some((job) => job.startsWith(jobsPrefix));
  let waiting = 0;
  for (const rerun of state.list('reruns').filter(isRerunActive).filter(mayInclude)) {
    for (const { step, runs } of rerun.further?.lists ?? []) {
      const job = state.get('rerunSteps', stepKey(rerun, step))?.planned.job;
      if (job !== undefined && jobs.has(job)) waiting += runs;
    }
    for (const steps of scanInSlices(state, 'rerunSteps', stepsPrefix(rerun), ITEMS_PER_SLICE)) {
      waiting += steps.filter((step) => step.state === 'waiting' && jobs.has(step.planned.job)).length;
      yield;
    }
  }
  return waiting;
}
