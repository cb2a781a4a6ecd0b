import { type JobName, jobName } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { maxNodesOf, neededTags, UNLIMITED } from '../../nodes/targets.ts';
import type { UntaggedRule } from '../../settings/records.ts';
import { parentsOf } from '../chains/after.ts';

export interface PlacementReads {
  readonly untagged: UntaggedRule | null;
  job(name: JobName): JobRecord | undefined;
}

/** Whether the work of a job is owed for each node. Otherwise, one matching node can take the place of another. */
export function needsEachNode(reads: PlacementReads, job: JobRecord): boolean {
  if (job.placement !== 'parent') return maxNodesOf(neededTags(job), reads.untagged ?? 'all') === UNLIMITED;
  const parent = reads.job(jobName(parentsOf(job)[0] ?? ''));
  return parent !== undefined && needsEachNode(reads, parent);
}
