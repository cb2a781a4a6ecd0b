import {
  count,
  flag,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../../../src/encoding/json-schema.ts';
import type { JobRules } from '../../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import { findLatestFailures } from '../../../../src/state/reruns/latest-work.ts';
import { openWorkIn } from '../../../../src/state/reruns/past-runs.ts';
import { actionsOfJob } from '../../access/actions.ts';
import type { Caller } from '../../access/authentication.ts';
import {
  countsAlike,
  exampleOf,
  groupNodes,
  type JobNode,
  jobNodeSchema,
  jobOnNode,
  type NodeState,
  nodeGroupJson,
  nodeGroupSchema,
  nodeStates,
  troubledStates,
  troubleOf,
} from './node-groups.ts';
import { NODES_PER_SLICE, type NodeSources, rereader } from './read-nodes.ts';

type Reads = NodeSources & { readonly rules: JobRules };

const nodeCounts = Object.fromEntries(nodeStates.map((state) => [state, count])) as Record<NodeState, typeof count>;

export const jobNodesSchema = named(
  'JobNodes',
  objectOf({
    job: text,
    per_node: flag,
    actions: { ...listOf(oneOf(['rerun_failed_nodes'])), description: 'What the caller can do for all nodes.' },
    totals: {
      ...objectOf({ nodes: count, ...nodeCounts }),
      description:
        'Number of nodes, and of those in each state, without the filters. 0 if the job only needs some nodes, or has only run on one.',
    },
    trouble: optional({
      ...objectOf({ state: oneOf(troubledStates), text }),
      description:
        'The most urgent state of the latest due work, also on nodes that are away, and the counts in words. Omitted if all is done, or still within its time.',
    }),
    groups: {
      ...listOf(nodeGroupSchema),
      description: 'Each selected node is in one group: errors by size, and then the other states.',
    },
    total: { ...count, description: 'Number of selected nodes on all pages.' },
    nodes: { ...listOf(jobNodeSchema), description: 'One page of the selected nodes, in the order of their groups.' },
  }),
);

/** A node still shows its error after its run was dismissed or replaced, and while it is repeated. */
function mayRerunFailed(
  { state, rules, nowMs }: Reads,
  caller: Caller | null,
  job: JobRecord,
  nodes: readonly JobNode[],
): boolean {
  const failed = nodes.filter((node) => node.state === 'failed');
  if (failed.length === 0 || !actionsOfJob(caller, job).includes('rerun')) return false;
  const sources = { state, rules, nowMs: nowMs(), openWorkOf: openWorkIn(state), onUnknownTimes: () => undefined };
  const hasWork = (runner: JobRecord | undefined): boolean =>
    runner !== undefined &&
    findLatestFailures(sources, runner, job.perNode !== true).some(({ settled }) => settled === null);
  if (job.perNode !== true) return hasWork(job);
  const owing = failed.map(({ row }) => jobOnNode(job, row.node));
  return owing.some((name) => state.lastKeys('notDone', `${name}\0`, 1).length > 0 && hasWork(state.job(name)));
}

/** All that the pages with the same filters have in common. */
export interface NodeTable {
  readonly summary: Omit<ValueOf<typeof jobNodesSchema>, 'nodes'>;
  /** The selected nodes, in the order of their groups. */
  readonly nodes: readonly JobNode[];
  readonly examples: readonly JobNode[];
}

interface Filter {
  readonly isWanted: (node: JobNode) => boolean;
  readonly group: string | undefined;
}

export function makeTable(
  reads: Reads,
  caller: Caller | null,
  job: JobRecord,
  all: readonly JobNode[],
  { isWanted, group }: Filter,
): NodeTable {
  const groups = groupNodes(all.filter(isWanted)).filter(({ id }) => group === undefined || id === group);
  const nodes = groups.flatMap((one) => one.nodes);
  const counts = nodeStates.map((state) => [state, all.filter((node) => node.state === state).length]);
  const summary = {
    job: job.name,
    per_node: job.perNode === true,
    totals: { nodes: all.length, ...(Object.fromEntries(counts) as Record<NodeState, number>) },
    actions: mayRerunFailed(reads, caller, job, all) ? (['rerun_failed_nodes'] as const) : [],
    trouble: troubleOf(all),
    groups: groups.map((one) => nodeGroupJson(reads.state, caller, job, one)),
    total: nodes.length,
  };
  return { summary, nodes, examples: groups.map(exampleOf) };
}

/**
 * Returns the current verdicts of some rows of an earlier table. Null if the request needs a new table: because one of them,
 * or the example of a group, no longer belongs where the table has it, or because they are too many for one slice.
 */
export function judgeAgain(
  reads: Reads,
  job: JobRecord,
  { examples }: NodeTable,
  rows: readonly JobNode[],
  isWanted: Filter['isWanted'],
): readonly JobNode[] | null {
  if (rows.length > NODES_PER_SLICE) return null;
  const judge = rereader(reads, job);
  const current: JobNode[] = [];
  for (const earlier of [...rows, ...examples]) {
    const node = judge(earlier.row);
    if (!countsAlike(earlier, node) || !isWanted(node)) return null;
    current.push(node);
  }
  return current.slice(0, rows.length);
}
