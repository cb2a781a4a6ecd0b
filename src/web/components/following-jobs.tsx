import { request } from '../api/client.ts';
import { usePlan } from '../api/plans.ts';
import { countText } from '../format/formats.ts';

const shownSteps = 8;

/** A sentence that names all later steps of a job's chain. Empty if there are none. */
export function FollowingJobs({ job }: { readonly job: string }) {
  const { plan, error } = usePlan(
    ['following jobs', job],
    async (signal) => (await request('POST /v1/jobs/{job}/later-steps', { path: { job }, body: {}, signal })).body,
  );
  if (plan === undefined) return error?.message ?? null;
  const names = plan.steps.slice(0, shownSteps).map((step) => step.job);
  const further = plan.steps.length - names.length + plan.hidden_steps;
  const all = further === 0 ? names : [...names, countText(further, 'further job')];
  return all.length === 0 ? null : `The jobs that follow it run too: ${all.join(', ')}.`;
}
