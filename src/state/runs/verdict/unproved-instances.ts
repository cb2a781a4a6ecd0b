import { type JobName, type NodeName, nodeName } from '../../../common/units.ts';
import { jobOfInstance, nodeOfInstance } from '../../jobs/instances/names.ts';
import type { Progress } from '../../jobs/records.ts';
import type { Overlay, TableReader } from '../../machine/overlay.ts';
import { rowKey } from '../node-rows/records.ts';

/*
 * A list of jobs can't judge each of their 10,000 instances. This index has the instances whose latest work isn't simply a
 * success, in groups, so that a few of each group show how the job is doing.
 */

const groups = ['undone', 'open', 'other'] as const;

function groupOf(progress: Progress): (typeof groups)[number] | undefined {
  const { lastDone, failure, notDone, highWaterMs, lastDecision } = progress;
  const doneMs = lastDone?.forMs ?? 0;
  const isListed =
    notDone !== null && (notDone.latestMs >= Math.min(doneMs, highWaterMs) || (notDone.planRecords ?? 0) > 0);
  if (failure !== null || isListed) return 'undone';
  if (progress.openRuns > 0) return 'open';
  return Math.max(highWaterMs, lastDecision?.forMs ?? 0) > doneMs ? 'other' : undefined;
}

export function indexInstance(
  overlay: Overlay,
  name: JobName,
  before: Progress | undefined,
  after: Progress | undefined,
): void {
  const former = before && groupOf(before);
  const group = after && groupOf(after);
  if (former === group) return;
  const table = overlay.table('unprovedInstances');
  const keyIn = (one: string): string => `${jobOfInstance(name)}\0${one}\0${nodeOfInstance(name)}`;
  if (former !== undefined) table.delete(keyIn(former));
  if (group !== undefined) table.put(keyIn(group), true);
}

/** Returns the first matching nodes of each group. */
export function unprovedNodes(
  reads: Pick<TableReader, 'get' | 'scan'>,
  job: JobName,
  perGroup: number,
): readonly NodeName[] {
  return groups.flatMap((group) => {
    const prefix = `${job}\0${group}\0`;
    const nodes: NodeName[] = [];
    reads.scan('unprovedInstances', prefix, (key) => {
      const node = nodeName(key.slice(prefix.length));
      if (reads.get('nodeRows', rowKey(job, node)) !== undefined) nodes.push(node);
      return nodes.length < perGroup;
    });
    return nodes;
  });
}
