import { type JobName, jobName, type NodeName } from '../../../src/common/units.ts';
import { count, flag, listOf, objectOf, stringMap, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { quietPauseMs } from '../../../src/importers/crontab/quiet-time.ts';
import type { MovedLines, Scheduler } from '../../../src/importers/crontab/reported-lines.ts';
import { crontabKey } from '../../../src/state/crontabs/crontab-key.ts';
import { crontabLimits } from '../../../src/state/crontabs/limits.ts';
import { managesCrontabs, openSwitches } from '../../../src/state/crontabs/managed-hosts.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { tagsWithName } from '../../../src/state/nodes/targets.ts';
import type { CrontabsReply } from '../../crontabs/protocol.ts';
import { local } from '../access/authentication.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';
import type { Call } from '../server/call.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import type { Result } from '../server/outcomes.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { CrontabJobs } from './crontab-jobs.ts';
import { combineReports, fleetReportSchema, type ReportedNode } from './fleet-report.ts';

const hostNotFound = describeError('host_not_found', 404, 'The cluster has no node with this name.');
const hostOffline = describeError('host_offline', 409, 'The node is offline: repeat the request when it is back.');
const notManaged = describeError(
  'crontabs_not_managed',
  409,
  'The node does not allow this: start it as root with --manage-crontabs.',
);
const unreadable = describeError('crontabs_unreadable', 409, 'The crontabs cannot be read: see the message.');
const switchInvalid = describeError('crontab_switch_invalid', 400, 'The request is invalid: see the message.');
const errors = [hostNotFound, hostOffline, notManaged, 'outcome_unknown'] as const;

const getFleet = route('GET /v1/crontabs', {
  id: 'getCrontabs',
  tag: 'members',
  summary: 'Report the crontab lines of all hosts, and whether cron or Carillon runs them.',
  access: 'admin',
  query: {
    nodes: { ...text, description: 'Names of the nodes to report, separated by commas. Default: all nodes.' },
    tags: { ...stringMap, description: 'Only nodes with these tags, such as `tags[role]=web`.' },
  },
  answers: { 200: ['The report.', fleetReportSchema] },
  errors: [hostNotFound],
  handle({ query }, services: Reading) {
    const nodes = selectNodes(services, query.nodes ?? '', query.tags ?? {});
    services.writes.recordAuditEntry('crontabs_read', quantity(nodes.length, 'host'));
    return ({ answer }) =>
      readReports(services, nodes, (reports) =>
        services.jobIndex((index) =>
          answer(combineReports(reports, new CrontabJobs(index, services.state, services.cluster.members()))),
        ),
      );
  },
});

const getJobs = route('GET /v1/crontabs/:node/jobs', {
  id: 'getCrontabJobs',
  tag: 'members',
  summary: 'Convert the crontab lines of a host to jobs, without creating them. Only lines that can run are included.',
  access: 'admin',
  query: {
    replaced: {
      ...flag,
      description:
        'Instead convert the lines that are comments now, to compare them with the jobs that have replaced them.',
    },
  },
  answers: { 200: ['The jobs, with their complete commands.', listOf({ type: 'object' })] },
  errors: [...errors, unreadable],
  handle({ path, query }, services: Pick<Services, 'crontabs' | 'cluster' | 'writes'>) {
    const node = findHost(services, path.node);
    services.writes.recordAuditEntry('crontabs_read', node);
    return ({ whenDone }) =>
      services.crontabs.report(
        node,
        query.replaced === true ? 'replaced' : 'ready',
        whenDone(({ problem, jobs }) => (problem === '' ? JSON.parse(jobs) : refuse(unreadable, problem))),
      );
  },
});

const moved = objectOf({
  lines: {
    ...count,
    description: 'Number of lines that were moved. A repeated switch also counts lines that were moved before.',
  },
  problem: { ...text, description: 'Why other lines were not moved. Otherwise empty.' },
});

const switchHost = route('POST /v1/crontabs/:node/switch', {
  id: 'switchCrontabs',
  tag: 'members',
  summary:
    'Turn crontab lines of a host into comments, and enable their jobs. If a server or the host fails, the leader completes this later.',
  access: 'admin',
  body: objectOf({ jobs: { ...listOf(text), description: 'Names of the jobs that were imported from the lines.' } }),
  invalid: switchInvalid,
  answers: { 200: ['The result.', moved] },
  errors: [...errors, 'job_not_found', 'crontab_switch_running', 'servers_too_old', ...writeCodes],
  handle({ path, body, call }, services: Moving) {
    const node = findHost(services, path.node);
    if (body.jobs.length === 0 || body.jobs.length > crontabLimits.crontabLines)
      reject('jobs', `jobs must be a list of 1 to ${crontabLimits.crontabLines} names`);
    const jobs = body.jobs.map((name) => {
      const job = services.state.job(jobName(name)) ?? refuse('job_not_found', `job ${name} does not exist`);
      if (job.metadata?.[crontabKey]?.startsWith(`${node}:`) !== true)
        reject('jobs', `the job ${name} was not imported from a crontab of ${node}`);
      return job.name;
    });
    return moveLines(call, services, { node, to: 'carillon', jobs });
  },
});

const undoSwitch = route('POST /v1/crontabs/:node/undo', {
  id: 'restoreCrontabs',
  tag: 'members',
  summary: 'Disable the jobs of a host that have replaced crontab lines, and turn the comments back into lines.',
  access: 'admin',
  answers: { 200: ['The result.', moved] },
  errors: [...errors, 'crontab_switch_running', 'servers_too_old', ...writeCodes],
  handle({ path, call }, services: Moving) {
    const node = findHost(services, path.node);
    return (respond) =>
      services.crontabs.listAllLines(
        node,
        respond.whenDone(
          (lines) => (again) =>
            services.jobIndex((index) => {
              const known = new CrontabJobs(index, services.state, services.cluster.members());
              const jobs = lines.flatMap((line) => known.ofLine(node, line) ?? []);
              const names = jobs.filter(({ isDisabled }) => !isDisabled).map(({ name }) => jobName(name));
              again.reply(() => moveLines(call, services, { node, to: 'cron', jobs: names }));
            }),
        ),
      );
  },
});

export const crontabRoutes = [getFleet, getJobs, switchHost, undoSwitch];

type Reading = Pick<Services, 'crontabs' | 'cluster' | 'state' | 'jobIndex' | 'writes'>;
type Moving = Pick<Services, 'crontabs' | 'cluster' | 'state' | 'jobIndex' | 'writes' | 'nowMs' | 'after'>;

const quantity = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;

function selectNodes(
  { cluster }: Pick<Services, 'cluster'>,
  names: string,
  tags: Readonly<Record<string, string>>,
): readonly ClusterMember[] {
  const wanted = new Set(names.split(',').filter((name) => name !== ''));
  const members = cluster.members().filter(({ hasLeft }) => !hasLeft);
  const unknown = [...wanted].find((name) => !members.some((member) => member.name === name));
  if (unknown !== undefined) refuse(hostNotFound, `the cluster has no node ${unknown}`);
  const query = selectorOf(tags);
  return members
    .filter(({ name }) => wanted.size === 0 || wanted.has(name))
    .filter(({ name, tags: own }) => Object.keys(tags).length === 0 || query.matches(tagsWithName(name, own)))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function findHost({ cluster }: Pick<Services, 'cluster'>, name: string): NodeName {
  const member = cluster.members().find((one) => one.name === name) ?? refuse(hostNotFound);
  if (member.status !== 'alive') refuse(hostOffline);
  if (!managesCrontabs(member)) refuse(notManaged);
  return member.name;
}

/**
 * Number of hosts that report their crontabs at the same time. If hundreds did, their replies would delay other messages
 * to this server.
 */
const CONCURRENT_REPORTS = 50;

/** Passes the reports of all nodes to `done`. Nodes that can't report their crontabs are included with the reason. */
function readReports(
  { crontabs, state }: Pick<Services, 'crontabs' | 'state'>,
  nodes: readonly ClusterMember[],
  done: (reports: readonly ReportedNode[]) => void,
): void {
  const unfinished = new Set(openSwitches(state).map(({ node }) => node));
  const reports = new Map<string, ReportedNode>();
  const queue: NodeName[] = [];
  for (const member of nodes) {
    const node = member.name;
    const missing = member.status !== 'alive' ? 'offline' : managesCrontabs(member) ? null : 'not_managed';
    if (missing === null) queue.push(node);
    else reports.set(node, { node, report: null, state: missing, problem: '' });
  }
  const finish = (): void => {
    if (reports.size === nodes.length) done(nodes.flatMap(({ name }) => reports.get(name) ?? []));
  };
  const readNext = (): void => {
    const node = queue.shift();
    if (node === undefined) return;
    crontabs.report(node, 'none', (outcome: Result<CrontabsReply>) => {
      const problem = outcome.ok ? outcome.value.problem : outcome.failure.message;
      if (!outcome.ok || problem !== '') reports.set(node, { node, report: null, state: 'failed', problem });
      else
        reports.set(node, { node, report: outcome.value, state: unfinished.has(node) ? 'unfinished' : null, problem });
      finish();
      readNext();
    });
  };
  if (queue.length === 0) finish();
  for (let count = 0; count < CONCURRENT_REPORTS; count += 1) readNext();
}

interface Move {
  readonly node: NodeName;
  readonly to: Scheduler;
  readonly jobs: readonly JobName[];
}

const moveLines =
  ({ caller, address }: Call, { crontabs, writes, nowMs, after }: Moving, move: Move): Reply<ValueOf<typeof moved>> =>
  ({ whenDone }) => {
    const done = whenDone((result: MovedLines) => ({
      lines: move.to === 'cron' ? result.changed : result.moved.length,
      problem: result.problem,
    }));
    after(quietPauseMs(nowMs()), () =>
      crontabs.move(move, { who: caller?.name ?? local.name, from: address, atMs: nowMs() }, writes, done),
    );
  };
