import type { TimeSliced } from '../../../src/common/time-slices.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { liveTags, noNodeReason } from '../../../src/state/nodes/live-tags.ts';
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
  const notes = new Map<string, { job: string; message: string }>();
  for (const [at, name] of [...names].filter(isVisible).entries()) {
    if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const job = notes.has(jobOfInstance(name)) ? undefined : state.job(name);
    const reason = job === undefined || followsParentNodes(job) ? null : noNodeReason(job, live);
    if (reason !== null) notes.set(jobOfInstance(name), { job: name, message: `can't start at the moment: ${reason}` });
  }
  return [...notes.values()];
}
