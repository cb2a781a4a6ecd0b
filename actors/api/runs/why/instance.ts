import { oncePerKey } from '../../../../src/common/caches.ts';
import { type JobName, type NodeName, type WallMs, wallMs } from '../../../../src/common/units.ts';
import { instanceName } from '../../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import { scanInSlices } from '../../../../src/state/machine/table-slices.ts';
import { type NodeRow, rowKey } from '../../../../src/state/runs/node-rows/records.ts';
import { rowsOf } from '../../../../src/state/runs/node-rows/row-reads.ts';
import { type JobNode, troubleOf } from '../../jobs/nodes/node-groups.ts';
import { jobNodeReader, type NodeSources } from '../../jobs/nodes/read-nodes.ts';

/* A job with `per_node` has no runs, so one of its instances is explained instead. Without any, the job itself is. */

const ROWS_PER_READ = 50;

const nameOn = ({ name }: JobRecord, row: NodeRow | undefined): JobName =>
  row === undefined ? name : instanceName(name, row.node);

/** People usually ask because of a node that isn't fine. */
export function mostUrgentInstance(job: JobRecord, nodes: readonly JobNode[]): JobName {
  const urgent = troubleOf(nodes)?.state;
  return nameOn(job, (nodes.find(({ work }) => work === urgent) ?? nodes[0])?.row);
}

/** If only some nodes are due at this time, it is one of these. */
export function instanceAt(sources: NodeSources, job: JobRecord, atMs: WallMs): JobName {
  const { state, rules, nowMs } = sources;
  const judge = jobNodeReader(sources, job);
  // With `H`, this compiles a schedule for each node.
  const isDueOn = oncePerKey((node: NodeName) => {
    const [dueMs] = rules.dueTimes({ ...job, name: instanceName(job.name, node) }, job.anchorMs, wallMs(atMs - 1));
    return dueMs === atMs;
  });
  const isDue = ({ node }: NodeRow): boolean => isDueOn(node);
  if (atMs <= nowMs()) {
    const rows = rowsOf(state, job.name);
    const due = rows.filter(isDue);
    return mostUrgentInstance(job, (due.length > 0 ? due : rows).map(judge));
  }
  const find = (isWanted: (row: NodeRow) => boolean): NodeRow | undefined => {
    for (const rows of scanInSlices(state, 'nodeRows', rowKey(job.name), ROWS_PER_READ)) {
      const row = rows.find(isWanted);
      if (row !== undefined) return row;
    }
    return undefined;
  };
  // One paused node says nothing about the next run of the others.
  const isFine = (row: NodeRow): boolean => judge(row).work === 'fine';
  return nameOn(job, find((row) => isFine(row) && isDue(row)) ?? find(isDue) ?? find(isFine) ?? find(() => true));
}
