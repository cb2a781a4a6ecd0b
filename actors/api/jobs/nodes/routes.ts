import { runInSlices, type TimeSliced } from '../../../../src/common/time-slices.ts';
import { attemptIdOf, nodeName } from '../../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../../src/encoding/json-schema.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import { findLatestFailures } from '../../../../src/state/reruns/latest-work.ts';
import { openWorkIn } from '../../../../src/state/reruns/past-runs.ts';
import { type AttemptRecord, type Run, startedRuns } from '../../../../src/state/runs/records.ts';
import { hasSucceeded, isRunResult, lastAttempts } from '../../../../src/state/runs/results/run-results.ts';
import { runId } from '../../../../src/state/runs/runs.ts';
import { actionsOfJob } from '../../access/actions.ts';
import type { Caller } from '../../access/authentication.ts';
import { recentAttempts, withActions } from '../../runs/attempt-json.ts';
import { recentAttemptSchema } from '../../runs/attempt-schemas.ts';
import { runOf } from '../../runs/run-members.ts';
import { runIdSchema, startedBy, startedStates } from '../../runs/run-schemas.ts';
import { timeOf } from '../../server/answers.ts';
import { describeError } from '../../server/errors.ts';
import { localTime, page, readPastTime } from '../../server/query.ts';
import { refuse } from '../../server/refusals.ts';
import { replyInSlices, route } from '../../server/route.ts';
import { findJob, type Services } from '../../server/services.ts';
import {
  groupNodes,
  type JobNode,
  jobNodeJson,
  jobNodeSchema,
  jobOnNode,
  type NodeState,
  nodeGroupJson,
  nodeGroupSchema,
  nodeStates,
  troubledStates,
  troubleOf,
} from './node-groups.ts';
import { readJobNode, readJobNodes } from './read-nodes.ts';

export const limits = {
  /** Number of nodes in a response without `_end`. */
  nodesPerPage: 100,
  /** Maximum number of attempts in the history of one node, and of runs in that of all nodes. */
  historyOfNodes: 60,
} as const;

const jobNodeNotFound = describeError('job_node_not_found', 404, 'The node is not in the table of nodes of this job.');

type Reads = Pick<Services, 'state' | 'cluster' | 'rules' | 'nowMs' | 'after'>;

const nodeCounts = Object.fromEntries(nodeStates.map((state) => [state, count])) as Record<NodeState, typeof count>;

const jobNodesSchema = named(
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

const listNodes = route('GET /v1/jobs/:job/nodes', {
  id: 'listJobNodes',
  tag: 'executions',
  summary: 'Show how a job that runs on all matching nodes does on each of them, grouped by error.',
  access: 'viewer of the job',
  query: {
    failing: { ...flag, description: 'Only nodes on which the job fails.' },
    no_success_since: {
      ...localTime,
      description: 'Only nodes without a success since this time, or in a period before now, such as `2d`.',
    },
    q: { ...text, description: 'Only nodes whose name contains this text, in any letter case.' },
    group: { ...text, description: 'Only the nodes of the group with this `id`.' },
    ...page,
  },
  answers: { 200: [`The nodes. Without \`_end\`, the page has up to ${limits.nodesPerPage}.`, jobNodesSchema] },
  errors: ['query_invalid', 'job_not_found'],
  handle({ path, query, caller }, services: Reads) {
    const { failing, no_success_since: since, q = '', group, _start: start = 0 } = query;
    const job = findJob(services, path.job);
    const sinceMs = since === undefined ? Number.POSITIVE_INFINITY : readPastTime(services, 'no_success_since', since);
    const isWanted = ({ row, state }: JobNode): boolean =>
      (failing !== true || state === 'failed') &&
      (row.lastSuccess?.atMs ?? 0) < sinceMs &&
      row.node.toLowerCase().includes(q.toLowerCase());
    function* read() {
      const all = yield* services.state.forPageInSlices(readJobNodes(services, job));
      const groups = groupNodes(all.filter(isWanted)).filter(({ id }) => group === undefined || id === group);
      const selected = groups.flatMap(({ nodes }) => nodes);
      const counts = nodeStates.map((state) => [state, all.filter((node) => node.state === state).length]);
      return {
        job: job.name,
        per_node: job.perNode === true,
        totals: { nodes: all.length, ...(Object.fromEntries(counts) as Record<NodeState, number>) },
        actions: mayRerunFailed(services, caller, job, all) ? (['rerun_failed_nodes'] as const) : [],
        trouble: troubleOf(all),
        groups: groups.map((one) => nodeGroupJson(services.state, caller, job, one)),
        total: selected.length,
        nodes: selected.slice(start, query._end ?? start + limits.nodesPerPage).map((node) => jobNodeJson(job, node)),
      };
    }
    return replyInSlices(services, read());
  },
});

const getNode = route('GET /v1/jobs/:job/nodes/:node', {
  id: 'getJobNode',
  tag: 'executions',
  summary: 'Get the history of a job on one of its nodes.',
  access: 'viewer of the job',
  answers: {
    200: [
      `The node, and up to ${limits.historyOfNodes} of its stored attempts, latest first.`,
      objectOf({ node: jobNodeSchema, attempts: listOf(recentAttemptSchema) }),
    ],
  },
  errors: ['job_not_found', jobNodeNotFound],
  handle({ path, caller }, services: Reads) {
    const job = findJob(services, path.job);
    const node =
      readJobNode(services, job, nodeName(path.node)) ??
      refuse(jobNodeNotFound, `${path.node} is not in the table of nodes of ${job.name}`);
    const name = jobOnNode(job, node.row.node);
    const attempts: AttemptRecord[] = [];
    services.state.visitAttemptsOfJob(name, (attempt) => {
      if (attempt.node === path.node && !attempt.wiped) attempts.push(attempt);
      return true;
    });
    const toJson = recentAttempts(services, name);
    const latest = attempts.slice(-limits.historyOfNodes).reverse();
    return { node: jobNodeJson(job, node), attempts: latest.map((attempt) => withActions(caller, toJson(attempt))) };
  },
});

const sharedRunSchema = named(
  'SharedRun',
  objectOf({
    run: runIdSchema,
    scheduled_at: time,
    ended_at: optional(time),
    state: oneOf(startedStates),
    started_by: startedBy,
    succeeded: count,
    failed: { ...count, description: 'Includes the nodes on which the attempt was lost or stopped.' },
    away: count,
    pending: { ...count, description: 'Number of nodes on which the job is running or waiting.' },
    execution: optional({ ...text, description: 'Id of one of its stored attempts, if possible a failed one.' }),
  }),
);

const listSharedRuns = route('GET /v1/jobs/:job/shared-runs', {
  id: 'listSharedRuns',
  tag: 'executions',
  summary: 'List the latest runs of a job, each with the number of nodes on which it has succeeded and failed.',
  access: 'viewer of the job',
  answers: {
    200: [`Up to ${limits.historyOfNodes} runs, latest first. Empty with \`per_node\`.`, listOf(sharedRunSchema)],
  },
  errors: ['job_not_found'],
  handle({ path }, services: Reads) {
    const job = findJob(services, path.job);
    return ({ answer }) => runInSlices(readSharedRuns(services, job), services.after, answer);
  },
});

function* readSharedRuns(services: Reads, { name }: JobRecord): TimeSliced<readonly ValueOf<typeof sharedRunSchema>[]> {
  const shown: ValueOf<typeof sharedRunSchema>[] = [];
  for (const key of services.state.lastKeys('runs', startedRuns(name), limits.historyOfNodes)) {
    const run = services.state.get('runs', key);
    if (run !== undefined) shown.push(sharedRunJson(services, run));
    yield;
  }
  return shown;
}

function sharedRunJson(services: Reads, run: Run): ValueOf<typeof sharedRunSchema> {
  const { runStamp, result, succeeded, failed, pending } = run;
  // Only a run with failures is worth reading all its attempts.
  const stored = failed > 0 || run.attempts.length === 0 ? services.state.attemptsByRun(run) : run.attempts;
  const attempts = lastAttempts(stored.filter(({ wiped }) => !wiped));
  const attempt = attempts.find((one) => one.state.result !== 'running' && !hasSucceeded(one)) ?? attempts[0];
  return {
    run: runId(runStamp),
    scheduled_at: timeOf(run.scheduledAtMs),
    ended_at: result === null ? undefined : timeOf(run.endedAtMs),
    state: isRunResult(result) ? result : 'running',
    started_by: attempt && runOf(services, attempt).started_by,
    succeeded,
    failed,
    away: run.absentNodes?.length ?? 0,
    pending,
    execution: attempt && attemptIdOf(attempt.stamp, attempt.node),
  };
}

export const jobNodeRoutes = [listNodes, getNode, listSharedRuns];
