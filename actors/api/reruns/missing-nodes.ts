import type { TimeSliced } from '../../../src/common/time-slices.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { hasNode, liveTags, noNodeReason } from '../../../src/state/nodes/live-tags.ts';
import { neededTags } from '../../../src/state/nodes/targets.ts';
import type { RerunPlan } from '../../../src/state/reruns/plan.ts';
import { followsParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import type { Services } from '../server/services.ts';

/** Reading this many jobs takes a few milliseconds. */
const JOBS_PER_SLICE = 100;

/** Names the jobs of a plan that no node can run now. The instances of a job share one note. */
export function* notesOnMissingNodes(
  { state, cluster }: Pick<Services, 'state' | 'cluster'>,
  { steps }: RerunPlan,
  isVisible: (job: string) => boolean,
): TimeSliced<readonly { readonly job: string; readonly message: string }[]> {
  const live = liveTags(cluster.regionMembers());
  const names = new Set(steps.filter(({ input }) => input?.node === undefined).map(({ job }) => job));
  const found = new Map<string, { readonly job: string; readonly reason: string; others: number }>();
  for (const [at, name] of [...names].filter(isVisible).entries()) {
    if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const job = state.job(name);
    if (job === undefined || followsParentNodes(job) || hasNode(neededTags(job), live)) continue;
    const first = found.get(jobOfInstance(name));
    if (first !== undefined) first.others += 1;
    else found.set(jobOfInstance(name), { job: name, reason: noNodeReason(job, live) ?? '', others: 0 });
  }
  return [...found.values()].map(({ job, reason, others }) => {
    const rest = others === 0 ? '' : ` (${others + 1} instances lack their nodes)`;
    return { job, message: `can't start at the moment: ${reason}${rest}` };
  });
}
