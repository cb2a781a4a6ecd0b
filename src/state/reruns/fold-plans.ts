import type { JobName } from '../../common/units.ts';
import { shortHash } from '../problems/causes.ts';
import { isEarlierWork } from '../runs/launch/purposes.ts';
import type { PlanSample } from '../runs/not-done/long-lists.ts';
import { beforeTime, findUndonePlan, firstUndonePlans, isPlannedWork } from '../runs/not-done/undone-plans.ts';
import { rerunLimits } from './limits.ts';
import type { PlanSources, RerunPlan } from './plan.ts';
import type { FurtherRuns } from './records.ts';

export const limits = {
  /** Number of steps that stand for the many planned runs of a job. The others are further runs. */
  sampledSteps: 100,
  /** Default number of further runs that are open at a time. The job's pool or connections then set the pace. */
  concurrentFurtherRuns: 200,
} as const;

/** What a plan has not looked at: the planned runs of a job that follow its sample. */
type Rest = Omit<FurtherRuns, 'step'>;

/** Lets the first of a job's many planned runs stand for all. The plan judges these, and the others share their fate. */
export class FoldedPlans {
  readonly #state: PlanSources['state'];
  readonly #isWanted: boolean;
  readonly #rests = new Map<JobName, Rest>();

  /** Unless the client wants it, a list is only folded if no rerun could have a step for each of its runs. */
  constructor(state: PlanSources['state'], isWanted: boolean) {
    this.#state = state;
    this.#isWanted = isWanted;
  }

  readonly sample: PlanSample = ({ job, runs, latestMs }) => {
    const state = this.#state;
    if (!this.#isWanted && runs <= rerunLimits.rerunSteps) return undefined;
    // Only the latest run of such a job is repeated.
    if (state.job(job)?.latestOnly === true) return undefined;
    const open = state.openRuns(job).flatMap(({ purpose }) => purpose ?? []);
    const running = open.filter((work) => findUndonePlan(state, job, work) !== undefined);
    const first = firstUndonePlans(state, job, limits.sampledSteps + running.length);
    const { forMs, id } = first.at(-1)?.purpose ?? beforeTime(0);
    const later = running.filter((work) => isEarlierWork({ forMs, id }, work)).map((work) => work.id);
    const left = runs - first.length - later.length;
    const jobId = state.get('jobIds', job) ?? '';
    if (left > 0) this.#rests.set(job, { jobId, after: { forMs, id }, untilMs: latestMs, runs: left, running: later });
    return first;
  };

  /** Adds the further runs to the plan of the samples. */
  complete(plan: RerunPlan): RerunPlan {
    const further: FurtherRuns[] = [];
    const leftOut = [...plan.leftOut];
    for (const [job, rest] of this.#rests) {
      const step = plan.steps.findIndex(
        (one) => one.job === job && one.purpose !== undefined && isPlannedWork(one.purpose),
      );
      if (step >= 0) further.push({ ...rest, step });
      // A job that is nowhere in the plan wasn't selected.
      else if (leftOut.some((one) => one.job === job)) {
        const reason = "follows runs of this job that the rerun doesn't start";
        leftOut.push({ job, fromMs: rest.after.forMs, toMs: rest.untilMs, count: rest.runs, reason });
      }
    }
    if (further.length === 0) return { ...plan, leftOut };
    // The ID doesn't depend on the number of further runs. While runs keep failing, each plan would be outdated at once.
    const id = shortHash([plan.id, ...further.map(({ jobId }) => jobId)].join());
    return { ...plan, id, leftOut, further };
  }
}
