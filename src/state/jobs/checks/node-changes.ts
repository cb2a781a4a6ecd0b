import type { StringMap } from '../../../common/string-map.ts';
import { describeNames } from '../../../encoding/name-ranges.ts';
import { type NodeSelector, selectorOf } from '../../nodes/node-selector.ts';
import { neededTags, nodeTag } from '../../nodes/targets.ts';
import type { JobDefinition } from '../records.ts';

const MAX_RANGES = 10;

/** Null if the tags of the job don't decide where it runs. */
export const selectorOfJob = (job: JobDefinition): NodeSelector | null =>
  job.heartbeat !== null || job.placement === 'parent' ? null : selectorOf(neededTags(job));

/** Says which nodes a job gains and loses. */
export function describeNodeChanges(
  stored: JobDefinition,
  job: JobDefinition,
  nodes: readonly StringMap[],
): readonly string[] {
  const [before, after] = [selectorOfJob(stored), selectorOfJob(job)];
  if (before === null || after === null) return [];
  const describe = (verb: string, has: NodeSelector, lacks: NodeSelector): readonly string[] => {
    const names = nodes.filter((own) => has.matches(own) && !lacks.matches(own)).map((own) => own[nodeTag] ?? '');
    const noun = names.length === 1 ? 'node' : 'nodes';
    return names.length === 0 ? [] : [`${verb} ${names.length} ${noun}: ${describeNames(names, MAX_RANGES)}`];
  };
  return [...describe('gains', after, before), ...describe('loses', before, after)];
}
