import type { PlannedRun, PlannedRunWork } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';

export interface Planned {
  readonly plan: PlannedRun;
  readonly work: PlannedRunWork;
  readonly renew: () => void;
}

/** No event reports that an application has moved or cancelled a run. */
const pollMs = 5_000;

/** Loads a planned run. `planned` is undefined without a key, and until the responses for this key have arrived. */
export function usePlannedRun(job: string, key: string | undefined) {
  const options = {
    path: { job, run: key ?? '' },
    concerns: (event: { readonly job?: string }) => event.job === job,
    pollMs,
    isOff: key === undefined,
  };
  const plan = useLiveQuery('GET /v1/jobs/{job}/planned-runs/{run}', {}, options);
  const work = useLiveQuery('GET /v1/jobs/{job}/planned-runs/{run}/work', {}, options);
  const renew = (): void => {
    plan.renew();
    work.renew();
  };
  // The keys of a deleted job can still be read, but it has no runs.
  const isDeleted = work.error?.code === 'job_not_found';
  const ofWork = isDeleted ? { repeating: false, actions: [] } : work.isPrevious ? undefined : work.answer?.body;
  const ofPlan = plan.isPrevious || plan.error?.status === 404 ? undefined : plan.answer?.body;
  const planned: Planned | undefined = ofPlan && ofWork && { plan: ofPlan, work: ofWork, renew };
  return { planned, error: plan.error ?? (isDeleted ? null : work.error) };
}
