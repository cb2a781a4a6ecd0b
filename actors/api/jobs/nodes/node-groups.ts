import {
  type AttemptId,
  attemptIdOf,
  type JobName,
  type NodeName,
  type WallMs,
  wallMs,
} from '../../../../src/common/units.ts';
import {
  count,
  listOf,
  named,
  nullable,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../../src/encoding/json-schema.ts';
import { describeNames } from '../../../../src/encoding/name-ranges.ts';
import { titleOfCause } from '../../../../src/notifications/problem-titles.ts';
import { instanceName } from '../../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { groupOf, shortHash } from '../../../../src/state/problems/causes.ts';
import type { NodeRow } from '../../../../src/state/runs/node-rows/records.ts';
import { failureOfRow } from '../../../../src/state/runs/verdict/evidence.ts';
import type { Verdict } from '../../../../src/state/runs/verdict/verdict-states.ts';
import { type VerdictState, verdictStates } from '../../../../src/state/runs/verdict/verdict-states.ts';
import { actionsOfJob } from '../../access/actions.ts';
import type { Caller } from '../../access/authentication.ts';
import { timeOf, timeOrNull } from '../../server/answers.ts';

export const limits = {
  /** Maximum number of errors in the table of a job's nodes. The nodes with rarer ones form one group. */
  listedNodeErrors: 20,
} as const;

/** The states of a job on a node, in the order of the table. A node has the first one that applies. */
export const nodeStates = [
  'failed',
  'away',
  'cordoned',
  'unaccounted',
  'lost',
  'slow',
  'blocked',
  'overdue',
  'paused',
  'stopped',
  'missed',
  'partly_done',
  'disabled',
  'skipped',
  'dismissed',
  'new',
  'fine',
] as const;
export type NodeState = (typeof nodeStates)[number];

export const nodeStateTitles: Readonly<Record<NodeState, string>> = {
  failed: 'Failed',
  away: 'Away',
  cordoned: 'Cordoned',
  lost: 'Lost, outcome unknown',
  slow: 'Running long',
  blocked: 'Blocked by its parent',
  overdue: 'Overdue',
  paused: 'Paused',
  stopped: 'Stopped',
  missed: 'Missed',
  unaccounted: 'Unaccounted',
  partly_done: 'Partly done',
  disabled: 'Disabled',
  skipped: 'Skipped',
  dismissed: 'Dismissed',
  new: 'No result yet',
  fine: 'Fine',
};

/** Why a node starts no runs, and since when if that is known. */
export interface Absence {
  readonly state: 'away' | 'cordoned';
  readonly sinceMs: WallMs | null;
}

/** A row with what the table shows about it. */
export interface JobNode {
  readonly row: NodeRow;
  readonly state: NodeState;
  readonly sinceMs: WallMs | null;
  readonly absence: Absence | null;
  /** The state that the node would have if it were available. */
  readonly work: NodeState;
  readonly verdict: VerdictState;
}

export interface NodeGroup {
  readonly id: string;
  readonly state: NodeState;
  readonly title: string;
  readonly nodes: readonly JobNode[];
}

/** A node that fails keeps its error while it is away, because going offline is no recovery. */
export function jobNodeOf(row: NodeRow, verdict: Verdict, absence: Absence | null, pausedSinceMs?: WallMs): JobNode {
  const work = groupOfVerdict(row, verdict, pausedSinceMs);
  const { state, sinceMs = null } = work.state === 'failed' ? work : (absence ?? work);
  return { row, state, sinceMs, absence, work: work.state, verdict: verdict.state };
}

/** The table has groups for errors, alarms and current pauses, but none for runs that are within their time. */
function groupOfVerdict(
  row: NodeRow,
  verdict: Verdict,
  pausedSinceMs: WallMs | undefined,
): { readonly state: NodeState; readonly sinceMs?: WallMs | undefined } {
  const { state, sinceMs } = failureOfRow(row) ?? (verdict.state === 'open' ? verdict.earlier : undefined) ?? verdict;
  if (state === 'failed' || state === 'lost' || state === 'unaccounted') return { state, sinceMs };
  const alarm = row.alarms.find(({ event }) => event === 'slow') ?? row.alarms[0];
  if (alarm?.event === 'slow') return { state: 'slow', sinceMs: alarm.sinceMs };
  if (alarm !== undefined && state !== 'blocked') return { state: 'overdue', sinceMs: alarm.sinceMs };
  if (pausedSinceMs !== undefined && state !== 'blocked' && state !== 'overdue')
    return { state: 'paused', sinceMs: pausedSinceMs };
  if (state !== 'open') return { state, sinceMs };
  return { state: row.lastSuccess === null ? 'new' : 'fine' };
}

/** The states in which a node's latest due work is neither done nor within its time, most urgent first. */
export const troubledStates = [
  'failed',
  'unaccounted',
  'lost',
  'slow',
  'overdue',
  'missed',
  'blocked',
  'partly_done',
  'stopped',
  'paused',
  'disabled',
  'skipped',
  'dismissed',
] as const satisfies readonly NodeState[];

/** Returns the most urgent state of these nodes, and a text such as `missed on 40 of 300 nodes, paused on 1`. */
export function troubleOf(nodes: readonly JobNode[]) {
  const [first, ...others] = troubledStates
    .map((state) => ({ state, count: nodes.filter(({ work }) => work === state).length }))
    .filter(({ count }) => count > 0);
  if (first === undefined) return undefined;
  const partOf = ({ state, count }: typeof first): string =>
    `${state === 'slow' ? 'running long' : state.replace('_', ' ')} on ${count}`;
  const total = nodes.length === 1 ? '1 node' : `${nodes.length} nodes`;
  return { state: first.state, text: [`${partOf(first)} of ${total}`, ...others.map(partOf)].join(', ') };
}

const causeOf = ({ state, row }: JobNode) => (state === 'failed' ? row.lastFailure?.cause : undefined);

function groupKeyOf(node: JobNode): string {
  const cause = causeOf(node);
  return cause === undefined ? node.state : groupOf(cause);
}

/** Whether groups and totals are the same with either of two verdicts of a node. */
export const countsAlike = (a: JobNode, b: JobNode): boolean => a.work === b.work && groupKeyOf(a) === groupKeyOf(b);

/** Puts each node into one group: errors by size, and then the other states. */
export function groupNodes(nodes: readonly JobNode[]): readonly NodeGroup[] {
  const groups = new Map<string, NodeGroup & { readonly nodes: JobNode[] }>();
  for (const node of nodes) {
    const { state } = node;
    const cause = causeOf(node);
    const key = groupKeyOf(node);
    const known = groups.get(key);
    if (known !== undefined) known.nodes.push(node);
    else if (cause !== undefined)
      groups.set(key, { id: shortHash(key), state, title: titleOfCause(cause), nodes: [node] });
    else groups.set(key, { id: state, state, title: nodeStateTitles[state], nodes: [node] });
  }
  const sorted = [...groups.values()].sort(
    (a, b) => nodeStates.indexOf(a.state) - nodeStates.indexOf(b.state) || b.nodes.length - a.nodes.length,
  );
  const errors = sorted.filter(({ state }) => state === 'failed');
  if (errors.length <= limits.listedNodeErrors) return sorted;
  const rare = errors.splice(limits.listedNodeErrors - 1);
  const title = `${rare.length} other errors`;
  const others = { id: 'others', state: 'failed', title, nodes: rare.flatMap((group) => group.nodes) } as const;
  return [...errors, others, ...sorted.filter(({ state }) => state !== 'failed')];
}

const ended = {
  at: { ...time, description: 'When the attempt ended.' },
  execution: { ...text, description: 'Id of the attempt. Retention may have deleted it.' },
};

export const jobNodeSchema = named(
  'JobNode',
  objectOf({
    node: text,
    job: { ...text, description: 'The job that has the runs of this node: with `per_node`, `JOB@NODE`.' },
    state: oneOf(nodeStates),
    verdict: { ...oneOf(verdictStates), description: 'Whether the latest work that was due on this node is done.' },
    absence: optional({ ...oneOf(['away', 'cordoned']), description: 'Set while the node starts no runs.' }),
    since: { ...nullable(time), description: 'Since when the node has this state, if that is known.' },
    failures_in_row: count,
    last_success: nullable(objectOf(ended)),
    last_failure: {
      ...nullable(objectOf({ ...ended, error: text, line: text })),
      description: 'It stays after a later success. `line` is the line of the output that best explains it.',
    },
    execution: optional({ ...text, description: 'Id of the attempt that explains the state.' }),
  }),
);

const groupActions = ['rerun', 'run'] as const;

export const nodeGroupSchema = named(
  'NodeGroup',
  objectOf({
    id: { ...text, description: 'The value of `group` that lists these nodes.' },
    state: oneOf(nodeStates),
    title: { ...text, description: 'The error that the nodes have in common, or their state in words.' },
    count,
    names: { ...text, description: 'Up to three ranges of names, such as `web[08–12], web20`.' },
    since: { ...nullable(time), description: 'The oldest `since` of the nodes.' },
    last_success: { ...nullable(time), description: 'The oldest last success. Null if a node has none.' },
    actions: {
      ...listOf(oneOf(groupActions)),
      description: 'What the caller can do on just these nodes: repeat their latest work, or start a new run.',
    },
    example: { ...jobNodeSchema, description: 'The node with the latest result.' },
  }),
);

export const nodeErrorsSchema = listOf(objectOf({ job: text, nodes: count, groups: listOf(nodeGroupSchema) }));

type Job = Pick<JobRecord, 'name' | 'perNode'>;

export const jobOnNode = ({ name, perNode }: Job, node: NodeName): JobName =>
  perNode === true ? instanceName(name, node) : name;

const latestResultOf = ({ failuresInRow, lastFailure, lastSuccess }: NodeRow) =>
  failuresInRow > 0 ? lastFailure : lastSuccess;

function attemptOfState({ row, state }: JobNode): AttemptId | undefined {
  const slow = state === 'slow' ? row.alarms.find(({ event }) => event === 'slow') : undefined;
  const latest = latestResultOf(row);
  return (
    (slow?.attemptId as AttemptId | undefined) ?? (latest === null ? undefined : attemptIdOf(latest.stamp, row.node))
  );
}

export function jobNodeJson(job: Job, jobNode: JobNode): ValueOf<typeof jobNodeSchema> {
  const { row, state, verdict, sinceMs, absence } = jobNode;
  const { node, lastSuccess, lastFailure } = row;
  const endedJson = ({ atMs, stamp }: NonNullable<typeof lastSuccess>) => ({
    at: timeOf(atMs),
    execution: attemptIdOf(stamp, node),
  });
  return {
    node,
    job: jobOnNode(job, node),
    state,
    verdict,
    absence: absence?.state,
    since: timeOrNull(sinceMs),
    failures_in_row: row.failuresInRow,
    last_success: lastSuccess && endedJson(lastSuccess),
    last_failure: lastFailure && {
      ...endedJson(lastFailure),
      error: titleOfCause(lastFailure.cause),
      line: lastFailure.line,
    },
    execution: attemptOfState(jobNode),
  };
}

const oldestOf = (times: readonly number[]): WallMs | null =>
  times.length === 0 ? null : wallMs(times.reduce((a, b) => Math.min(a, b)));

const repeatableStates: readonly NodeState[] = ['failed', 'lost', 'stopped', 'missed'];

/** Only with `per_node` can some of the nodes run again without the others. */
function actionsOfGroup(
  reads: Pick<StateReads, 'lastKeys'>,
  caller: Caller | null,
  job: JobRecord,
  { state, nodes }: NodeGroup,
): readonly (typeof groupActions)[number][] {
  if (job.perNode !== true || !actionsOfJob(caller, job).includes('override')) return [];
  if (state === 'overdue') return ['run'];
  // A node still shows its error after its run was dismissed, but nothing is left to repeat.
  const owesWork = ({ row }: JobNode) => reads.lastKeys('notDone', `${jobOnNode(job, row.node)}\0`, 1).length > 0;
  return repeatableStates.includes(state) && nodes.some(owesWork) ? ['rerun'] : [];
}

const endMsOf = ({ row }: JobNode): number => latestResultOf(row)?.atMs ?? 0;

export const exampleOf = ({ nodes }: NodeGroup): JobNode =>
  nodes.reduce((later, node) => (endMsOf(node) > endMsOf(later) ? node : later));

export function nodeGroupJson(
  reads: Pick<StateReads, 'attempt' | 'lastKeys'>,
  caller: Caller | null,
  job: JobRecord,
  group: NodeGroup,
): ValueOf<typeof nodeGroupSchema> {
  const { id, state, title, nodes } = group;
  const successes = nodes.flatMap(({ row }) => row.lastSuccess?.atMs ?? []);
  const latest = exampleOf(group);
  const attempt = attemptOfState(latest);
  // Clients offer the output of the example. A row outlives its attempts, for example if a deletion is undone.
  const isStored = attempt !== undefined && reads.attempt(jobOnNode(job, latest.row.node), attempt) !== undefined;
  return {
    id,
    state,
    title,
    count: nodes.length,
    names: describeNames(nodes.map(({ row }) => row.node)),
    since: timeOrNull(oldestOf(nodes.flatMap(({ sinceMs }) => sinceMs ?? []))),
    last_success: timeOrNull(successes.length < nodes.length ? null : oldestOf(successes)),
    actions: actionsOfGroup(reads, caller, job, group),
    example: { ...jobNodeJson(job, latest), execution: isStored ? attempt : undefined },
  };
}
