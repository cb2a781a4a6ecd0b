import { oncePerKey } from '../../common/caches.ts';
import type { StringMap } from '../../common/string-map.ts';
import { type ListedJob, tagsOf } from '../jobs/listed-job.ts';
import { hasNode, liveTags, type TaggedNode } from './live-tags.ts';
import { asksForAll } from './tag-conditions.ts';
import { nodeTag, tagsWithName } from './targets.ts';

/* Where a job may run. All views that relate jobs to nodes get their answer here. */

export type Placement = Pick<ListedJob, 'tagPairs' | 'placedBy'>;

/** A question about the nodes that these tags of a job select. */
export type TagTest = (tags: StringMap) => boolean;

/**
 * Returns a function that asks `test` about the tags that decide where a job runs: its own or, for a step with
 * `placement: parent`, those of the jobs with which its chain begins. It is false for a heartbeat, which needs no node.
 */
export function placeTest(test: TagTest, find: (job: string) => Placement | undefined): (job: Placement) => boolean {
  // Many jobs have the same tags.
  const passes = oncePerKey((tagPairs: string) => test(tagsOf(tagPairs)));
  return ({ tagPairs, placedBy }) => {
    if (placedBy === null) return passes(tagPairs);
    const ancestors = new Set(placedBy);
    for (const name of ancestors) {
      const parent = find(name);
      if (parent?.placedBy === null && passes(parent.tagPairs)) return true;
      for (const further of parent?.placedBy ?? []) ancestors.add(further);
    }
    return false;
  };
}

/** `selector` is the name of a node, or a tag such as `role=web`. Names of nodes don't contain an equals sign. */
export function selectedNodes(members: readonly TaggedNode[], selector: string): readonly TaggedNode[] {
  const [, key, value] = /^([^=]+)=(.*)$/.exec(selector) ?? [];
  return members.filter(({ name, tags }) =>
    key === undefined ? name === selector : tagsWithName(name, tags)[key] === value,
  );
}

/** Whether a job may run on one of the `selectedNodes`, even if they are down or cordoned, or names a node that is unknown. */
export function mayRunOn(members: readonly TaggedNode[], selector: string): TagTest {
  const nodes = selectedNodes(members, selector);
  if (nodes.length === 0) return (tags) => asksForAll(tags, { [nodeTag]: selector });
  const asIfLive = liveTags(nodes.map(({ name, tags }) => ({ name, tags, status: 'alive' })));
  return (tags) => hasNode(tags, asIfLive);
}

/** Whether a job may run on this node, and no other one could start it now. */
export function runsOnlyOn(members: readonly TaggedNode[], node: string): TagTest {
  const mayRunHere = mayRunOn(members, node);
  const others = liveTags(members.filter(({ name }) => name !== node));
  return (tags) => mayRunHere(tags) && !hasNode(tags, others);
}
