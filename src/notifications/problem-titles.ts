import { STATUS_CODES } from 'node:http';
import { assertNever } from '../common/assert.ts';
import type { Problem, ProblemCause, RunEvidence } from '../state/problems/records.ts';
import { explainSkip, reasonText } from '../state/runs/explanations/reason-texts.ts';
import { reasonCodes } from '../state/runs/reasons.ts';
import type { LateStartCause } from '../state/runs/records.ts';
import type { LocalTimes } from '../state/schedules/local-time.ts';
import { describeEnding } from './ending-texts.ts';

export const capital = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);

/** The word with which the title of a problem with a channel begins. */
export const UNDELIVERED_SUBJECT = 'Notifications';

/** Takes the values of the cause `undelivered`, and returns a text such as `to webhook:ops`. */
export const describeChannel = ([label = '', , job = '']: readonly string[]): string =>
  job === '' ? `to ${label}` : `of ${job} to ${label}`;

export function titleOfCause({ code, values }: ProblemCause): string {
  const [first = '', second, third, fourth = ''] = values;
  switch (code) {
    case 'error':
      return first;
    case 'http_status':
      return `HTTP ${first} ${STATUS_CODES[first] ?? ''}`.trim();
    case 'exit':
      return second === undefined ? capital(first) : `Exit code ${second}`;
    case 'signal':
      return `Ended by a signal (${first})`;
    case 'time_limit':
      return capital(describeEnding({ code: third === 'no_response' ? third : code, value: second ?? '' }));
    case 'memory_limit':
      return 'Memory limit exceeded';
    case 'silence':
      if (first === 'no_ping') return capital(describeEnding({ code: first, value: second ?? '' }));
      return first === 'unheard'
        ? 'No result arrived, possibly because no server was available'
        : 'No result arrived in time';
    case 'unknown_error':
      return 'Error no longer stored';
    case 'incomplete': {
      const reason = reasonCodes.find((known) => known === first);
      return reason === undefined ? first : reasonText({ code: reason, values: values.slice(1) });
    }
    case 'node_down':
      return `Node ${first} went down`;
    case 'no_contact':
      return `Node ${first} lost contact with the leader`;
    case 'no_server':
      return values.length === 0 ? 'Runs started late, after an outage or under high load' : 'No server was available';
    case 'no_node':
      if (second === undefined) return first === '' ? 'No node was available' : `No node matches ${first}`;
      return capital(second);
    case 'obstacle': {
      const reason = reasonCodes.find((known) => known === first);
      return reason === undefined ? first : capital(explainSkip({ code: reason, values: values.slice(1) }).text);
    }
    case 'full_pool':
      return `Late starts, because the pool ${first} was full`;
    case 'busy_node':
      return `Late starts on ${first}`;
    case 'busy_host':
      return `Late starts, because all connections to ${first} were in use`;
    case 'burst':
      return 'Late starts, because many jobs were due at the same time';
    case 'awaited_node':
      return 'Late starts, because no node was available';
    case 'not_started':
      return capital(first);
    case 'no_leader':
      return 'No leader';
    case 'runs_twice':
      return 'Also run by cron';
    case 'runs_nowhere':
      return 'Run by neither cron nor Carillon';
    case 'quarantine':
      return 'Disabled because of an internal error';
    case 'earlier_runs':
      return `${first} started late, because earlier runs were still active`;
    case 'no_next_run':
      return 'No next run';
    case 'slow':
      return `${first} is taking longer than usual`;
    case 'overdue':
      return `${first} has not succeeded for ${second}`;
    case 'deadline':
      return `${first} was not done by ${second}`;
    case 'uploads_refused':
      return `${third === '1' ? `Node ${second}` : `${third} nodes`} can't store outputs in S3: ${first}`;
    case 'disk_filling':
      return `The disk of ${second} has only ${first} free. Outputs take about ${third}${fourth === '' ? '' : `: ${fourth}`}. Lower the retention of these jobs or --output-limit, or add space`;
    case 'other_cluster': {
      const subject =
        third === '1'
          ? `Node ${second} belongs to another cluster, and refuses`
          : `${third} nodes belong to another cluster, and refuse`;
      const condition =
        first === 'has_leader' ? 'Stop the servers of that cluster, and' : 'If this cluster replaces that one,';
      return `${subject} all jobs. ${condition} run: carillon members --adopt ${second}`;
    }
    case 'delivery_refused':
      return `A webhook for ${first} was refused, and must be sent again: ${second}`;
    case 'delivery_unverified':
      return `A webhook for ${first} could not be verified: ${second}`;
    case 'undelivered':
      return `${UNDELIVERED_SUBJECT} ${describeChannel(values)} are not delivered: ${second}`;
    default:
      return assertNever(code);
  }
}

/** A run that has only failed because it didn't start on all nodes has no error of an executor. */
export const errorOfRun = ({ cause, error }: RunEvidence): string =>
  cause?.code === 'incomplete' ? titleOfCause(cause) : error;

/** The title of a problem on its page, in lists and in messages. Without `times`, it contains no time of day. */
export function titleOfProblem({ cause, downTags, openedMs, lastMs }: Problem, times: LocalTimes | null): string {
  if (downTags !== null) return `Node ${cause.key} is down`;
  if (cause.code !== 'no_server' || cause.values.length === 0 || times === null) return titleOfCause(cause);
  const [from, to] = [times.at(openedMs), times.at(lastMs)];
  return from === to ? `No server at ${from}` : `No server from ${from} to ${to}`;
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
