import { instantOfMs } from '../../../common/units.ts';
import { formatInstant } from '../../../encoding/json-time.ts';
import { describeMissingParameter, describeParameterProblem } from '../../jobs/params.ts';
import type { SchedulePause } from '../../pauses/records.ts';
import type { LocalTimes } from '../../schedules/local-time.ts';
import { missingVariableReason } from '../../variables/variables.ts';
import { runLimits } from '../limits.ts';
import { isPause, type Reason, type ReasonCode } from '../reasons.ts';

interface SkipText {
  /** Continues the sentence `Skipped: …` or `Missed: …`. */
  readonly text: string;
  /** What prevented the run. */
  readonly kind:
    | 'definition'
    | 'disabled'
    | 'leader'
    | 'limit'
    | 'nodes'
    | 'overlap'
    | 'parent'
    | 'pause'
    | 'period'
    | 'run';
}

type Sentence = string | ((...values: string[]) => string);

/**
 * `text` appears in the API, in events and in log lines. It must not change, because programs search for it. If people
 * get another sentence, it is in `explanation`.
 */
type Wording = readonly [kind: SkipText['kind'], text: Sentence, explanation?: Sentence];

const notStartedOn = (nodes = ''): string => `not started on ${nodes} more ${nodes === '1' ? 'node' : 'nodes'}`;
const byUser = (who = ''): string => (who === '' ? '' : ` by ${who}`);

function describeOverload(cause = '', name = ''): string {
  switch (cause) {
    case 'connection':
      return `too many runs were waiting for a connection to ${name} (--http-connections-per-host)`;
    case 'node':
      return 'too many runs were waiting for their node: add nodes, or raise --max-executions if it is set';
    case 'pool':
      return `too many runs were waiting for the pool ${name}: raise its size`;
    case 'job':
      return 'too many runs were waiting for others of the same job (max_executions)';
    default:
      return `more than ${runLimits.queuedExecutionsPerJob} executions of the job would have been waiting`;
  }
}

const wordings: Readonly<Record<ReasonCode, Wording>> = {
  disabled: ['disabled', 'job is disabled', 'the job was disabled before the run could start'],
  not_yet_valid: ['period', 'job is not due to start yet', 'the schedule of the job had not taken effect yet'],
  expired: ['period', 'job is expired', 'the job had expired'],
  overlap: ['overlap', 'concurrent execution (forbid)', 'the previous run was still active'],
  replaced: ['overlap', 'a newer launch takes its place (replace)', 'the next run replaced it before it had started'],
  schedule_moved: ['period', 'the job had already run at its former time, before it was moved'],
  rolled_back: [
    'leader',
    'may have run: the cluster came back from an older copy of its data',
    'the cluster was restored from an older copy of its data, so the job may already have run',
  ],
  passed_before_restore: ['run', 'its time passed between the backup and the restore, so it may already have run'],
  too_many_runs: [
    'limit',
    `${runLimits.openRunsPerJob} launches of the job have not ended: it takes no more`,
    `the job had reached the maximum of ${runLimits.openRunsPerJob} unfinished runs`,
  ],
  too_many_executions: [
    'limit',
    (cause, name) =>
      cause === 'connection'
        ? describeOverload(cause, name)
        : `${runLimits.queuedExecutionsPerJob} executions of the job wait: no more may`,
    describeOverload,
  ],
  job_deleted: ['run', 'the job was deleted'],
  job_deleted_during_run: ['run', 'the job was deleted during the run'],
  rerun_stopped: ['run', 'the rerun was stopped'],
  paused_again: ['run', 'the schedule was paused again'],
  quarantined: ['disabled', (why) => `job is quarantined: ${why}`, 'the job was disabled because of an error'],
  paused: ['pause', (why) => (why === '' ? 'schedule paused' : `schedule paused: ${why}`)],
  paused_by_failures: ['pause', (failures) => `schedule paused: ${failures} failures in a row`],
  queue_limit: [
    'overlap',
    (most) => `as many launches wait as may (queue_limit ${most})`,
    (most) => `${most === '1' ? 'another run was' : `${most} other runs were`} already waiting (queue_limit: ${most})`,
  ],
  no_targets: ['nodes', (job) => `no target nodes found to run job ${job}`, 'no running node had the tags of the job'],
  job_missing: ['run', (job) => `there is no job ${job}`],
  node_cordoned: ['nodes', (node) => `the node ${node} was cordoned, so it started no new runs`],
  run_stopped: ['run', (who) => `stopped${byUser(who)} before it had started`],
  cancelled: ['run', (who) => `cancelled${byUser(who)}`],
  rollout_stopped: ['run', (failed, nodes) => `${notStartedOn(nodes)}, because ${failed} failed (rollout.stop_after)`],
  disabled_during_run: ['run', (nodes) => `${notStartedOn(nodes)}, because the job was disabled`],
  rest_left_out: ['run', (times) => `${times} more past due times were left out, since one could not run`],
  missing_variable: ['definition', missingVariableReason],
  missing_parameter: [
    'definition',
    describeMissingParameter,
    (name) => `the parameter ${name} is required and has no default`,
  ],
  not_in_time: [
    'leader',
    (...catchup) =>
      `not launched in time (catchup ${catchup.map((part, at) => (at === 2 ? `at most ${part}` : part)).join(', ')})`,
    'no server launched it in time, for example because there was no leader',
  ],
  refused: ['run', (message) => message],
  nothing_to_do: ['run', 'nothing to do'],
  blocked: ['parent', (...parents) => `blocked by ${parents.join(' and ')}`],
  results_expired: ['parent', (within) => `its parents ended more than ${within} apart (after.within)`],
  repeated_meanwhile: ['run', 'another run has done this work in the meantime'],
  skipped_by_user: ['pause', 'a user skipped this run'],
  job_disabled: ['run', (job) => `job ${job} is disabled`],
  job_is_heartbeat: ['run', (job) => `job ${job} is a heartbeat, so it can only be started where it runs`],
  invalid_parameter: ['run', describeParameterProblem],
  unset_variable: ['run', missingVariableReason],
  later_ping: ['overlap', 'a later run began within its grace time'],
  no_longer_expected: ['period', 'the job was changed while it waited for the ping'],
  unheard: ['leader', 'no ping arrived, but no server could receive one for a part of the grace time'],
  later_delivery: ['overlap', 'a later delivery took its place in the queue'],
  parent_node_away: ['nodes', (node) => `the node ${node}, on which its parent ran, was not available`],
  parent_node_unknown: [
    'nodes',
    (parent) => `it runs where ${parent} ran, but no such run is stored: run ${parent} first, or choose a node`,
  ],
};

const fill = (sentence: Sentence, { values }: Reason): string =>
  typeof sentence === 'string' ? sentence : sentence(...values);

/** The first words of the text if a run that a user has requested could not start. */
const manualRunWords = 'run by hand';

function describeRequest({ request, requestedMs }: Reason): string {
  if (request === undefined) return '';
  if (requestedMs === undefined) return `${manualRunWords}: `;
  return `${manualRunWords}${request === 'plan' ? ', planned' : ''} for ${formatInstant(instantOfMs(requestedMs))}: `;
}

/** Returns the text for the API, events and log lines. Empty if there is no reason. */
export const reasonText = (reason: Reason | undefined): string =>
  reason === undefined ? '' : describeRequest(reason) + fill(wordings[reason.code][1], reason);

/** Describes the reason briefly, for a list of runs. */
export function describeReason(reason: Reason): string {
  const hasDetails = reason.values.length > 0 || reason.request !== undefined || reason.code === 'too_many_executions';
  return hasDetails && reason.code !== 'not_in_time' ? reasonText(reason) : explainSkip(reason).text;
}

/** Explains the reason to people. */
export function explainSkip(reason: Reason): SkipText {
  const [kind, text, explanation = text] = wordings[reason.code];
  return { kind, text: fill(explanation, reason) };
}

/** Returns why schedules were paused. Empty if the user gave no reason. */
export const pauseReasonOf = ({ code, values: [value = ''] }: Reason): string =>
  code === 'paused' ? value : `${value} failures in a row`;

interface SkipContext {
  readonly times: LocalTimes;
  readonly nowMs: number;
  /** The stored pauses that apply to the job. */
  readonly pauses: readonly SchedulePause[];
}

/** Explains the reason to people, with the end of the pause if schedules are still paused. */
export function describeSkip(reason: Reason, { times, pauses, nowMs }: SkipContext): SkipText {
  if (!isPause(reason)) return explainSkip(reason);
  const why = pauseReasonOf(reason);
  const until = pauses.find(({ untilMs }) => untilMs > nowMs);
  const end = until === undefined ? 'schedules were paused' : `schedules are paused until ${times.at(until.untilMs)}`;
  return { text: why === '' ? end : `${end} (${why})`, kind: 'pause' };
}
