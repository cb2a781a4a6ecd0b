import { type JobName, jobName, type NodeName } from '../../../common/units.ts';
import type { JobDefinition, JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { UNLIMITED } from '../../nodes/tag-conditions.ts';
import { neededTags } from '../../nodes/targets.ts';
import type { UntaggedRule } from '../../settings/records.ts';
import { parentsOf } from '../chains/after.ts';
import type { Run } from '../records.ts';
import type { NotDoneRun } from './records.ts';

export interface PlacementReads {
  readonly untagged: UntaggedRule | null;
  job(name: JobName): JobRecord | undefined;
}

/** Returns the job whose tags decide where this one runs. */
export function placingJobOf(
  reads: { job(name: JobName): JobDefinition | undefined },
  job: JobDefinition,
): JobDefinition | undefined {
  // A job that is about to be saved may close a circle.
  const steps = new Set([job.name]);
  let placing: JobDefinition | undefined = job;
  while (placing?.placement === 'parent') {
    const parent = jobName(parentsOf(placing)[0] ?? '');
    placing = steps.has(parent) ? undefined : reads.job(parent);
    steps.add(parent);
  }
  return placing;
}

/** Whether the work of a job is owed for each node. Otherwise, one matching node can take the place of another. */
export function needsEachNode(reads: PlacementReads, job: JobRecord): boolean {
  const placing = placingJobOf(reads, job);
  return placing !== undefined && selectorOf(neededTags(placing)).maxNodes(reads.untagged ?? 'all') === UNLIMITED;
}

/** Returns `onlyNode` for the record of a run that has failed. */
export function onlyNodeOf(ledger: Ledger, job: JobRecord, run: Run): NotDoneRun['onlyNode'] {
  if (job.latestOnly !== true || job.heartbeat !== null) return undefined;
  if (run.failedNodes !== undefined || !needsEachNode(ledger, job)) return undefined;
  const [node, ...others] = new Set(ledger.runs.attemptsOfRun(run).map((attempt) => attempt.node));
  if (node === undefined || others.length > 0) return undefined;
  return { node, tags: placingJobOf(ledger, job)?.tags ?? {} };
}

/** Returns the nodes that owe listed work. Undefined if a success on any nodes does it. */
export function owingNodes(
  reads: PlacementReads,
  job: JobRecord,
  { nodes, onlyNode }: Pick<NotDoneRun, 'nodes' | 'onlyNode'>,
): readonly NodeName[] | undefined {
  if (nodes !== undefined || onlyNode === undefined) return nodes;
  const tags = placingJobOf(reads, job)?.tags ?? {};
  const hasSameTags = Object.keys({ ...tags, ...onlyNode.tags }).every((key) => tags[key] === onlyNode.tags[key]);
  return hasSameTags ? [onlyNode.node] : undefined;
}
