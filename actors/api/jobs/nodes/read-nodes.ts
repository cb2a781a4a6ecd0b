import type { TimeSliced } from '../../../../src/common/time-slices.ts';
import type { JobName, NodeName } from '../../../../src/common/units.ts';
import { compareBytewise } from '../../../../src/encoding/bytes.ts';
import type { ValueOf } from '../../../../src/encoding/json-schema.ts';
import { instanceNames } from '../../../../src/state/jobs/instances/instance-reads.ts';
import { jobOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import { changedJob } from '../../../../src/state/jobs/job-fields.ts';
import { selectsJob } from '../../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { scanInSlices } from '../../../../src/state/machine/table-slices.ts';
import { selectorOf } from '../../../../src/state/nodes/node-selector.ts';
import { neededTags, tagsWithName } from '../../../../src/state/nodes/targets.ts';
import { pausesInForce } from '../../../../src/state/pauses/pauses-in-force.ts';
import { followsParentNodes } from '../../../../src/state/runs/chains/parent-nodes.ts';
import { emptyRow, type NodeRow, rowKey } from '../../../../src/state/runs/node-rows/records.ts';
import { rowsOf } from '../../../../src/state/runs/node-rows/row-reads.ts';
import { isFailing } from '../../../../src/state/runs/node-rows/spread.ts';
import { judgeJob, judgeNodesOf, type VerdictSources } from '../../../../src/state/runs/verdict/judge.ts';
import type { Caller } from '../../access/authentication.ts';
import type { ClusterMember, ClusterView } from '../../nodes/cluster-view.ts';
import { isExpected } from '../../nodes/cluster-view.ts';
import { membersByName } from '../../nodes/member-views.ts';
import {
  type Absence,
  groupNodes,
  type JobNode,
  jobNodeOf,
  jobOnNode,
  type NodeState,
  type nodeErrorsSchema,
  nodeGroupJson,
} from './node-groups.ts';

export interface NodeSources extends VerdictSources {
  readonly cluster: ClusterView;
}

/** Number of nodes that are judged in one slice. */
export const NODES_PER_SLICE = 500;

/** Returns the nodes of a job, sorted by name. Empty if the job doesn't run on all of several nodes. */
export function* readJobNodes(sources: NodeSources, job: JobRecord): TimeSliced<readonly JobNode[]> {
  const { state, cluster } = sources;
  const nodes: JobNode[] = [];
  for (const rows of scanInSlices(state, 'nodeRows', rowKey(job.name), NODES_PER_SLICE)) {
    if (rows.length > 0) nodes.push(...rows.map(currentReader(sources, job)));
    if (rows.length === NODES_PER_SLICE) yield;
  }
  if (nodes.length === 0) return [];
  const known = nodes.map(({ row }) => row);
  const missing = missingRows(job, known, cluster.regionMembers());
  for (let at = 0; at < missing.length; at += NODES_PER_SLICE) {
    if (at > 0) yield;
    // A node that had no row in an earlier slice may have one by now.
    nodes.push(...missing.slice(at, at + NODES_PER_SLICE).map(rereader(sources, job)));
  }
  return nodes.sort((a, b) => compareBytewise(a.row.node, b.row.node));
}

/** Runs end between two slices, and a verdict needs the row, the job and its runs of the same moment. */
export const currentReader = (sources: NodeSources, job: JobRecord): ((row: NodeRow) => JobNode) =>
  jobNodeReader(sources, sources.state.job(job.name) ?? job);

/** Like `currentReader`, for rows that were read earlier, and may have changed. */
export function rereader(sources: NodeSources, job: JobRecord): (row: NodeRow) => JobNode {
  const judge = currentReader(sources, job);
  return (row) => judge(sources.state.get('nodeRows', rowKey(job.name, row.node)) ?? row);
}

/** Returns one of the nodes of `readJobNodes`, without judging the others. */
export function readJobNode(sources: NodeSources, job: JobRecord, node: NodeName): JobNode | undefined {
  const { state, cluster } = sources;
  const member = membersByName(cluster.regionMembers()).get(node);
  const hasRows = state.lastKeys('nodeRows', rowKey(job.name), 1).length > 0;
  const [missing] = hasRows && member !== undefined ? missingRows(job, [], [member]) : [];
  const row = state.get('nodeRows', rowKey(job.name, node)) ?? missing;
  return row && jobNodeReader(sources, job)(row);
}

/** Returns a function that judges a job on the node of a row. It is only valid until the state changes. */
function jobNodeReader(sources: NodeSources, job: JobRecord): (row: NodeRow) => JobNode {
  const { cluster } = sources;
  const members = membersByName(cluster.regionMembers());
  const absenceOf = (node: NodeName): Absence | null => {
    const member = members.get(node);
    if (member?.status !== 'alive') return { state: 'away', sinceMs: member ? cluster.statusSince(node) : null };
    return member.cordon === undefined ? null : { state: 'cordoned', sinceMs: null };
  };
  const describe = nodeReaderOf(sources, job);
  return (row) => describe(row, absenceOf(row.node));
}

function nodeReaderOf(sources: VerdictSources, job: JobRecord, judge = judgeNodesOf(sources, job)) {
  const pauses = pausesInForce(sources.state, sources.nowMs());
  return (row: NodeRow, absence: Absence | null): JobNode => {
    const pause = pauses.find(({ selector }) =>
      selectsJob(selector, changedJob(job, { name: jobOnNode(job, row.node) })),
    );
    return jobNodeOf(row, judge(row), absence, pause?.fromMs);
  };
}

/**
 * Returns the state of the latest due work of a job or an instance on one node. Undefined if other nodes could do that
 * work instead, unless `isOwn`.
 */
export function workOnNode(
  sources: VerdictSources,
  name: JobName,
  node: NodeName,
  isOwn: boolean,
): NodeState | undefined {
  const job = sources.state.job(jobOfInstance(name));
  if (job === undefined) return undefined;
  const row = sources.state.get('nodeRows', rowKey(job.name, node));
  if (row !== undefined) return nodeReaderOf(sources, job)(row, null).work;
  if (!isOwn) return undefined;
  const own = sources.state.job(name) ?? job;
  const { work, verdict } = nodeReaderOf(sources, job, () => judgeJob(sources, own))(emptyRow(node), null);
  return verdict === 'open' && work === 'new' ? undefined : work;
}

/** Returns the instances of a job with `per_node` that their parents have blocked in the latest cycle. */
export const blockedInstances = (state: StateReads, job: JobName): readonly JobName[] =>
  instanceNames(state, job).filter((name) => state.get('progress', name)?.blocked != null);

/** Without `per_node`, a node only gets its row with its first result. It must still be among those without a success. */
function missingRows(job: JobRecord, rows: readonly NodeRow[], members: readonly ClusterMember[]): readonly NodeRow[] {
  if (job.perNode === true || followsParentNodes(job)) return [];
  const known = new Set(rows.map(({ node }) => node));
  return matchingMembers(
    job,
    members.filter(({ name }) => !known.has(name)),
  ).map(emptyRow);
}

/** Returns the nodes with the tags of a job, including those that are expected to return. */
export function matchingMembers(job: JobRecord, members: readonly ClusterMember[]): readonly NodeName[] {
  const wanted = selectorOf(neededTags(job));
  return members
    .filter(isExpected)
    .filter(({ name, tags }) => wanted.matches(tagsWithName(name, tags)))
    .map(({ name }) => name);
}

/** Returns all errors that a job has on its nodes. Empty if it fails on none, or has no rows. */
export function nodeErrorsJson(
  sources: VerdictSources,
  caller: Caller | null,
  name: JobName,
): ValueOf<typeof nodeErrorsSchema> {
  const { state } = sources;
  const { nodes = 0, failing = 0 } = state.get('nodeTotals', name) ?? {};
  const job = failing > 0 && nodes > 1 ? state.job(name) : undefined;
  if (job === undefined) return [];
  const failed = rowsOf(state, name).filter(isFailing);
  const describe = nodeReaderOf(sources, job);
  const groups = groupNodes(failed.map((row) => describe(row, null)));
  return [{ job: name, nodes, groups: groups.map((group) => nodeGroupJson(state, caller, job, group)) }];
}
