import { oncePerKey } from '../../../../src/common/caches.ts';
import { filterInSlices, type TimeSliced } from '../../../../src/common/time-slices.ts';
import { type JobName, type NodeName, type WallMs, wallMs } from '../../../../src/common/units.ts';
import { instanceName } from '../../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import { scanInSlices } from '../../../../src/state/machine/table-slices.ts';
import { type NodeRow, rowKey } from '../../../../src/state/runs/node-rows/records.ts';
import { type JobNode, troubleOf } from '../../jobs/nodes/node-groups.ts';
import { currentReader, type NodeSources, readJobNodes } from '../../jobs/nodes/read-nodes.ts';

/* A job with `per_node` has no runs, so one of its instances is explained instead. Without any, the job itself is. */

const ROWS_PER_SLICE = 50;

const nameOn = ({ name }: JobRecord, row: NodeRow | undefined): JobName =>
  row === undefined ? name : instanceName(name, row.node);

/** People usually ask because of a node that isn't fine. */
export function mostUrgentInstance(job: JobRecord, nodes: readonly JobNode[]): JobName {
  const urgent = troubleOf(nodes)?.state;
  return nameOn(job, (nodes.find(({ work }) => work === urgent) ?? nodes[0])?.row);
}

/** If only some nodes are due at this time, it is one of these. */
export function* instanceAt(sources: NodeSources, job: JobRecord, atMs: WallMs): TimeSliced<JobName> {
  const { rules, nowMs } = sources;
  // With `H`, this compiles a schedule for each node.
  const isDueOn = oncePerKey((node: NodeName) => {
    const [dueMs] = rules.dueTimes({ ...job, name: instanceName(job.name, node) }, job.anchorMs, wallMs(atMs - 1));
    return dueMs === atMs;
  });
  const isDue = ({ row }: JobNode): boolean => isDueOn(row.node);
  if (atMs <= nowMs()) {
    const nodes = yield* readJobNodes(sources, job);
    const due = yield* filterInSlices(nodes, ROWS_PER_SLICE, isDue);
    return mostUrgentInstance(job, due.length > 0 ? due : nodes);
  }
  // One paused node says nothing about the next run of the others.
  const isFine = ({ work }: JobNode): boolean => work === 'fine';
  const bestFirst = [(node: JobNode) => isFine(node) && isDue(node), isDue, isFine, () => true];
  for (const isWanted of bestFirst) {
    const row = yield* findRow(sources, job, isWanted);
    if (row !== undefined) return nameOn(job, row);
  }
  return job.name;
}

function* findRow(
  sources: NodeSources,
  job: JobRecord,
  isWanted: (node: JobNode) => boolean,
): TimeSliced<NodeRow | undefined> {
  for (const rows of scanInSlices(sources.state, 'nodeRows', rowKey(job.name), ROWS_PER_SLICE)) {
    const judge = currentReader(sources, job);
    const row = rows.find((one) => isWanted(judge(one)));
    if (row !== undefined) return row;
    if (rows.length === ROWS_PER_SLICE) yield;
  }
  return undefined;
}
