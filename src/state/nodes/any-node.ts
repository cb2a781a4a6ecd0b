import type { StringMap } from '../../common/string-map.ts';
import type { JobDefinition } from '../jobs/records.ts';
import type { UntaggedRule } from '../settings/records.ts';
import { selectorOf } from './node-selector.ts';

/*
 * Whoever names no node for a command thinks of one machine, on which the command finds the files of its last run and of its
 * parent. So such a command only moves if it has to.
 */

/** Whether the tags ask for one node of the region, and only exclude others. */
export function selectsAnyNode(tags: StringMap | null, untagged: UntaggedRule): boolean {
  const selector = selectorOf(tags);
  return selector.maxNodes(untagged) === 1 && selector.selecting.every(({ key }) => key === 'region');
}

type Placed = Pick<JobDefinition, 'executor' | 'tags' | 'placement'>;

export const hasLocalFiles = ({ executor }: Placed): boolean => executor === 'shell' || executor === 'container';

export const isCommandForAnyNode = (job: Placed, untagged: UntaggedRule): boolean =>
  hasLocalFiles(job) && job.placement === null && selectsAnyNode(job.tags, untagged);
