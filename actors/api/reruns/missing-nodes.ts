import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { NodeName } from '../../../src/common/units.ts';
import { describeNames } from '../../../src/encoding/name-ranges.ts';
import { isInstanceName, jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { hasNode, liveTags, noNodeReason, type TaggedNode } from '../../../src/state/nodes/live-tags.ts';
import { neededTags } from '../../../src/state/nodes/targets.ts';
import type { RerunPlan } from '../../../src/state/reruns/plan.ts';
import { followsParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import type { Services } from '../server/services.ts';
import { workOfStep } from './failed-nodes-plan.ts';

/** Reading this many jobs takes a few milliseconds. */
const JOBS_PER_SLICE = 100;

/** Names the jobs of a plan that no node can run now. The instances of a job share one note. */
export function* notesOnMissingNodes(
  { state, cluster }: Pick<Services, 'state' | 'cluster'>,
  { steps, listedOf }: RerunPlan,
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
  const withoutNode = [...found.values()].map(({ job, reason, others }) => {
    const rest = others === 0 ? '' : ` (${others + 1} instances lack their nodes)`;
    return { job, message: `can't start at the moment: ${reason}${rest}` };
  });
  const others = steps.filter(({ job }) => isVisible(job) && !isInstanceName(job) && !found.has(job));
  return [...withoutNode, ...notesOnCordonedParts(cluster.regionMembers(), { steps: others, listedOf })];
}

/** Other nodes of the job may be available, but they can't do the part of a cordoned one. */
function notesOnCordonedParts(
  members: readonly TaggedNode[],
  { steps, listedOf }: Pick<RerunPlan, 'steps' | 'listedOf'>,
) {
  const cordoned = new Set(members.filter(({ cordon }) => cordon !== undefined).map(({ name }) => name));
  const nodesByJob = new Map<string, Set<NodeName>>();
  for (const step of cordoned.size === 0 ? [] : steps)
    for (const node of (listedOf(step)?.nodes ?? workOfStep(step).nodes).filter((one) => cordoned.has(one)))
      nodesByJob.set(step.job, (nodesByJob.get(step.job) ?? new Set<NodeName>()).add(node));
  return [...nodesByJob].map(([job, nodes]) => ({
    job,
    message: `can't start on ${describeNames([...nodes])} at the moment: uncordon ${nodes.size === 1 ? 'it' : 'them'} first`,
  }));
}
