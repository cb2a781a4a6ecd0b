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
import { type AttemptRecord, type Run, startedRuns } from '../../../../src/state/runs/records.ts';
import { hasSucceeded, isRunResult, lastAttempts } from '../../../../src/state/runs/results/run-results.ts';
import { runId } from '../../../../src/state/runs/runs.ts';
import { actionsOfJob } from '../../access/actions.ts';
import { recentAttempts, withActions } from '../../runs/attempt-json.ts';
import { recentAttemptSchema } from '../../runs/attempt-schemas.ts';
import { runOf } from '../../runs/run-members.ts';
import { runIdSchema, startedBy, startedStates } from '../../runs/run-schemas.ts';
import { timeOf } from '../../server/answers.ts';
import { describeError } from '../../server/errors.ts';
import { localTime, page, readPastTime } from '../../server/query.ts';
import { refuse } from '../../server/refusals.ts';
import { route } from '../../server/route.ts';
import { findJob, type Services } from '../../server/services.ts';
import { type JobNode, jobNodeJson, jobNodeSchema, jobOnNode } from './node-groups.ts';
import type { NodeSurvey } from './node-surveys.ts';
import { jobNodesSchema, judgeAgain, makeTable, type NodeTable } from './node-table.ts';
import { readJobNode } from './read-nodes.ts';

export const limits = {
  /** Number of nodes in a response without `_end`. */
  nodesPerPage: 100,
  /** Maximum number of attempts in the history of one node, and of runs in that of all nodes. */
  historyOfNodes: 60,
} as const;

const jobNodeNotFound = describeError('job_node_not_found', 404, 'The node is not in the table of nodes of this job.');

type Reads = Pick<Services, 'state' | 'cluster' | 'rules' | 'nowMs' | 'after'>;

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
  handle({ path, query, caller }, services: Reads & Pick<Services, 'nodeSurveys'>) {
    const { failing, no_success_since: since, q = '', group, _start: start = 0 } = query;
    const { nodeSurveys, state } = services;
    const job = findJob(services, path.job);
    const sinceMs = since === undefined ? Number.POSITIVE_INFINITY : readPastTime(services, 'no_success_since', since);
    const isWanted = (node: JobNode): boolean =>
      (failing !== true || node.state === 'failed') &&
      (node.row.lastSuccess?.atMs ?? 0) < sinceMs &&
      node.row.node.toLowerCase().includes(q.toLowerCase());
    const key = JSON.stringify([failing, since, q, group, actionsOfJob(caller, job)]);
    const tableOf = (survey: NodeSurvey): NodeTable =>
      survey.table(key, (nodes) => makeTable(services, caller, job, nodes, { isWanted, group }));
    const rowsOf = ({ nodes }: NodeTable) => nodes.slice(start, query._end ?? start + limits.nodesPerPage);
    const pageOf = (table: NodeTable, rows: readonly JobNode[] = rowsOf(table)) => ({
      ...table.summary,
      nodes: rows.map((node) => jobNodeJson(job, node)),
    });
    return ({ reply }) => {
      const awaitNewSurvey = (): void => nodeSurveys.readNew(job, (survey) => reply(() => pageOf(tableOf(survey))));
      nodeSurveys.readRecent(job, (survey, isEarlier) =>
        reply(() => {
          const table = tableOf(survey);
          if (!isEarlier) return pageOf(table);
          const rows = state.forPage(() => judgeAgain(services, job, table, rowsOf(table), isWanted));
          return rows === null ? awaitNewSurvey : pageOf(table, rows);
        }),
      );
    };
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
