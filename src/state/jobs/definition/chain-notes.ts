import type { StringMap } from '../../../common/string-map.ts';
import { hasLocalFiles, isCommandForAnyNode } from '../../nodes/any-node.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { nodeTag } from '../../nodes/targets.ts';
import type { UntaggedRule } from '../../settings/records.ts';
import type { JobDefinition } from '../records.ts';

type PlacedJob = Pick<JobDefinition, 'executor' | 'tags' | 'placement'>;

interface Cluster {
  /** The tags of all nodes that are online. */
  readonly nodes: readonly StringMap[];
  readonly untagged: UntaggedRule;
}

/** The nodes that may run a job, and whether each of them does. */
function targetsOf({ tags }: PlacedJob, { nodes, untagged }: Cluster) {
  const query = selectorOf(tags);
  const matching = nodes.filter((own) => query.matches(own));
  return { matching, isEach: query.maxNodes(untagged) >= matching.length };
}

/**
 * Whether a child may run on a node that lacks the files of its parent, although nothing shows that this is intended. A
 * child that names its node, or whose tags exclude all nodes of its parent, is meant to run elsewhere.
 */
export function mayMissParentsNode(child: PlacedJob, parent: PlacedJob, cluster: Cluster): boolean {
  if (!hasLocalFiles(child) || !hasLocalFiles(parent) || child.placement === 'parent') return false;
  if ([child, parent].every((job) => isCommandForAnyNode(job, cluster.untagged))) return false;
  if ([child, parent].every(({ tags }) => selectorOf(tags).requires(nodeTag))) return false;
  const own = targetsOf(child, cluster);
  const parents = targetsOf(parent, cluster);
  const ofParent = new Set(parents.matching);
  const shared = own.matching.filter((node) => ofParent.has(node));
  const { isUntagged } = selectorOf(child.tags);
  if (shared.length === 0) return isUntagged && ofParent.size > 0 && own.matching.length > 0;
  // A parent that follows its own parent runs on only some of its nodes.
  const isParentOnEach = ofParent.size === 1 || (parents.isEach && parent.placement !== 'parent');
  return !isParentOnEach || shared.length < own.matching.length;
}
