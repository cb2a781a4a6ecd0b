import { STATUS_CODES } from 'node:http';
import type { CauseCode, CauseValues } from '../state/problems/cause-rows.ts';
import { kindOf, namedValuesOf, reasonOfCause } from '../state/problems/causes.ts';
import type { Problem, ProblemCause, RunEvidence } from '../state/problems/records.ts';
import { explainSkip, reasonText } from '../state/runs/explanations/reason-texts.ts';
import { NO_RESPONSE_ADVICE, UNEXPECTED_STATUS } from '../state/runs/explanations/shown-failure.ts';
import type { Reason } from '../state/runs/reasons/reasons.ts';
import type { LateStartCause } from '../state/runs/records.ts';
import type { LocalTimes } from '../state/schedules/local-time.ts';
import { describeEnding } from './ending-texts.ts';

export const capital = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);

/** The word with which the title of a problem with a channel begins. */
export const UNDELIVERED_SUBJECT = 'Alerts';

/** Returns a text such as `to webhook:ops`. */
export const describeChannel = ({ channel, job = '' }: CauseValues<'undelivered'>): string =>
  job === '' ? `to ${channel}` : `of ${job} to ${channel}`;

function textOfReason(cause: ProblemCause, describe: (reason: Reason) => string): string {
  const reason = reasonOfCause(cause);
  return reason === undefined ? cause.key : describe(reason);
}

/** Continues a sentence about the job. */
export function describePlans({ notDone = '0', flow }: CauseValues<'planned_runs'>): string {
  const count = Number(notDone).toLocaleString('en');
  const rest = notDone === '0' ? '' : `, and ${count} ${notDone === '1' ? 'is' : 'are'} not done`;
  if (flow === 'failing') return `fails for all its planned runs${rest}`;
  if (flow === 'overdue') return `has planned runs that are overdue${rest}`;
  if (notDone === '0') return 'had trouble with planned runs';
  return notDone === '1' ? 'has 1 planned run that is not done' : `has ${count} planned runs that are not done`;
}

const titles: { readonly [Code in CauseCode]: (values: CauseValues<Code>, cause: ProblemCause) => string } = {
  error: ({ line = '' }) => line,
  http_status: ({ status = '' }) => `HTTP ${status} ${STATUS_CODES[status] ?? ''}`.trim(),
  exit: ({ error = '', exitCode }) => (exitCode === undefined ? capital(error) : `Exit code ${exitCode}`),
  signal: ({ signal }) => `Ended by a signal (${signal})`,
  time_limit: ({ limitMs = '', ending }) =>
    capital(describeEnding({ code: ending === 'no_response' ? ending : 'time_limit', value: limitMs })),
  memory_limit: () => 'Memory limit exceeded',
  silence: ({ ending, value = '' }) => {
    if (ending === 'no_ping') return capital(describeEnding({ code: ending, value }));
    return ending === 'unheard'
      ? 'No result arrived, possibly because no server was available'
      : 'No result arrived in time';
  },
  unknown_error: () => 'Error no longer stored',
  incomplete: (_, cause) => textOfReason(cause, reasonText),
  node_down: ({ node }) => `Node ${node} went down`,
  no_contact: ({ node }) => `Node ${node} lost contact with the leader`,
  further_nodes: () => 'Further nodes went down or lost contact with the leader',
  no_server: ({ effect }) =>
    effect === undefined ? 'Runs started late, after an outage or under high load' : 'No server was available',
  disk_full: ({ server, effect }) =>
    effect === undefined ? `Runs started late, because the disk of ${server} was full` : `Disk of ${server} was full`,
  no_node: ({ tags = '', explanation }) => {
    if (explanation !== undefined) return capital(explanation);
    return tags === '' ? 'No node was available' : `No node matches ${tags}`;
  },
  obstacle: (_, cause) => textOfReason(cause, (reason) => capital(explainSkip(reason).text)),
  full_pool: ({ pool }) => `Late starts, because the pool ${pool} was full`,
  busy_node: ({ busyNode }) => `Late starts on ${busyNode}`,
  busy_host: ({ host }) => `Late starts, because all connections to ${host} were in use`,
  burst: () => 'Late starts, because many jobs were due at the same time',
  awaited_node: () => 'Late starts, because no node was available',
  not_started: ({ explanation = '' }) => capital(explanation),
  no_leader: () => 'No leader',
  no_space: ({ node }) => `The disk of the leader ${node} is full, so no jobs start`,
  runs_twice: () => 'Also run by cron',
  runs_nowhere: () => 'Run by neither cron nor Carillon',
  unaccounted: () => 'Unaccounted work: it was due, but has no record',
  quarantine: () => 'Disabled because of an internal error',
  earlier_runs: ({ job }) => `${job} started late, because earlier runs were still active`,
  no_next_run: () => 'No next run',
  slow: ({ job }) => `${job} is taking longer than usual`,
  overdue: ({ job, limit }) => `${job} has not succeeded for ${limit}`,
  deadline: ({ job, limit }) => `${job} was not done by ${limit}`,
  uploads_refused: ({ error, node, nodes }) =>
    `${nodes === '1' ? `Node ${node}` : `${nodes} nodes`} can't store outputs in S3: ${error}`,
  silent_keeper: ({ pid, node, nodes }) =>
    `A keeper on ${node}${nodes === '1' ? '' : ` and other nodes (${nodes} in total)`} doesn't respond, so its jobs can't end or be stopped. Resume its process ${pid} with kill -CONT, or kill it and lose these jobs`,
  risky_folder: ({ folder, node, nodes }) =>
    `A job that cleans up can delete the data of ${node}${nodes === '1' ? '' : ` and other nodes (${nodes} in total)`}, because jobs start in ${folder}. Restart the node with another --job-dir and move the files of jobs there, or move its --data-dir. To keep both, set --job-dir to this folder`,
  failed_processor: ({ processor, server }) =>
    `The processor ${processor} has failed, so only admins can read the outputs that it should have processed. The log of ${server} has the error`,
  operator_on_server: ({ operator, job, server, command }) =>
    `The operator ${operator} has saved jobs that can read the keys on the server ${server}, such as ${job}. Move them to an agent, or allow them: ${command}`,
  unsaved_key: () =>
    'Nobody has saved the key of the secrets. Without it, a backup restores no secret, channel or outbound agent. Download it under Settings, Backups, or run: carillon secrets key -o secrets.key',
  disk_filling: ({ free, node, outputs, largestJobs = '', etcdSnapshot }) => {
    if (etcdSnapshot === 'failed')
      return `A snapshot of the state could not be saved in etcd, so etcd is filling up. The log of ${node} has the reason`;
    const advice = `Outputs take about ${outputs}${largestJobs && `: ${largestJobs}`}. Lower the retention of these jobs or --output-limit`;
    return etcdSnapshot === undefined
      ? `The disk of ${node} has only ${free} free. ${advice}, or add space`
      : `The state has ${etcdSnapshot} % of the maximum size for etcd. Above 100 %, etcd fills up. ${advice}, or store the log on the servers`;
  },
  other_cluster: ({ refusal, node, nodes }) => {
    const subject =
      nodes === '1'
        ? `Node ${node} belongs to another cluster, and refuses`
        : `${nodes} nodes belong to another cluster, and refuse`;
    const condition =
      refusal === 'has_leader' ? 'Stop the servers of that cluster, and' : 'If this cluster replaces that one,';
    return `${subject} all jobs. ${condition} run: carillon nodes --adopt ${node}`;
  },
  delivery_refused: ({ job, explanation }) =>
    `A webhook for ${job} was refused, and must be sent again: ${explanation}`,
  delivery_unverified: ({ job, explanation }) => `A webhook for ${job} could not be verified: ${explanation}`,
  undelivered: (values) => `${UNDELIVERED_SUBJECT} ${describeChannel(values)} are not delivered: ${values.error}`,
  refusing_host: ({ host, job }) =>
    `${host} refuses calls (Retry-After), so runs have been waiting for long, such as one of ${job}`,
  planned_runs: (values) => `${values.job} ${describePlans(values)}`,
  long_shutdown: ({ server }) =>
    `Due runs don't start, because server ${server} is shutting down and still waits for its running jobs`,
  agents_removed: ({ node, nodes }) =>
    `${nodes === '1' ? `Agent ${node} was` : `${nodes} agents, such as ${node}, were`} shut down for longer than --serf-reconnect-timeout, and removed. Jobs no longer run there`,
  disputed_zones: ({ zones, server }) =>
    `Jobs in ${zones} may run at the wrong time: the time zone files of ${server} have other rules than the cluster, but no version. If they are newer, write their version, such as 2027a, into the file +VERSION beside them. Otherwise, update them`,
  end_date: ({ thing = '', date, advice }) => `${capital(thing)} only lasts until ${date}. ${advice}`,
};

export const titleOfCause = (cause: ProblemCause): string => titles[cause.code](namedValuesOf(cause), cause);

/** A run that has only failed because it didn't start on all nodes has no error of an executor. */
export const errorOfRun = ({ cause, error }: RunEvidence): string =>
  cause?.code === 'incomplete' ? titleOfCause(cause) : error;

/**
 * Like `errorOfRun`, but replaces the stored errors that would mislead a person: a timeout is stored as `signal: killed`,
 * and an HTTP status as a mismatch with a code that the user has never set.
 */
export function explainError(evidence: RunEvidence): string {
  const { cause, error } = evidence;
  if (cause?.code === 'http_status' && error === UNEXPECTED_STATUS) return titleOfCause(cause);
  if (cause?.code !== 'time_limit') return errorOfRun(evidence);
  const title = titleOfCause(cause);
  return namedValuesOf(cause).ending === 'no_response' ? `${title}: ${NO_RESPONSE_ADVICE}` : title;
}

/** The title of a problem on its page, in lists and in messages. Without `times`, it contains no time of day. */
export function titleOfProblem({ cause, downTags, openedMs, lastMs }: Problem, times: LocalTimes | null): string {
  if (downTags !== null) return `Node ${cause.key} is down`;
  if (kindOf(cause) !== 'outage' || namedValuesOf(cause).effect === undefined || times === null)
    return titleOfCause(cause);
  const subject = cause.code === 'no_server' ? 'No server' : titleOfCause(cause);
  const [from, to] = [times.at(openedMs), times.at(lastMs)];
  return from === to ? `${subject} at ${from}` : `${subject} from ${from} to ${to}`;
}

/** The page of a problem, relative to the URL of the web interface. */
export const pageOfProblem = (id: string): string => `ui/problems/${id}`;

/** Says why a run has started late. */
export function describeDelay(waitedFor: LateStartCause | null, poolOrHost: string, node: string): string {
  switch (waitedFor) {
    case 'launch':
      return 'no server was available in time';
    case 'nodes':
      return `${node} was not available`;
    case 'pool':
      return `the pool ${poolOrHost} was full`;
    case 'connection':
      return `all connections to ${poolOrHost} were in use`;
    case 'burst':
      return 'many jobs were due at the same time';
    case 'node':
    case null:
      return `${node} was busy or not available`;
    default:
      return 'earlier runs were still active';
  }
}
