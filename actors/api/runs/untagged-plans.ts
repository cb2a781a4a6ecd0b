import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { describeTagChoice } from '../../../src/state/jobs/spelling/implied-tags.ts';
import { UNLIMITED } from '../../../src/state/nodes/tag-conditions.ts';
import { isExpected } from '../nodes/cluster-view.ts';
import { taggedMembersOf } from '../nodes/member-views.ts';
import { selectorFor } from '../reruns/failed-nodes.ts';
import { refuse } from '../server/refusals.ts';
import { type Services, untaggedRule } from '../server/services.ts';

export type Placing = Pick<Services, 'state' | 'cluster' | 'node'>;

/** A planned run is usually one piece of work, such as a reminder, which each node would repeat. */
export function refuseUntaggedPlan(services: Placing, job: JobRecord): void {
  const selector = selectorFor(job);
  if (job.perNode === true || job.placement === 'parent' || !selector.isUntagged) return;
  if (selector.maxNodes(untaggedRule(services)) !== UNLIMITED) return;
  const members = taggedMembersOf(services.cluster.regionMembers());
  const { length } = members.filter(({ member, own }) => isExpected(member) && selector.matches(own));
  if (length > 1)
    refuse(
      'run_invalid',
      `job ${job.name} has no tags, so the run would start on all ${length} nodes. ${describeTagChoice(services.node.region)}`,
    );
}
