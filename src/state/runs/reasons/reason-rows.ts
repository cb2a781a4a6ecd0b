import { isInstanceName } from '../../jobs/instances/names.ts';
import { describeMissingParameter, describeParameterProblem } from '../../jobs/params.ts';
import { missingVariableReason } from '../../variables/variables.ts';
import { runLimits } from '../limits.ts';
import type { Reason, ReasonCode } from './reasons.ts';

type ReasonClass =
  /** A person has decided that the job doesn't run at this time. Only this class excuses a deadline. */
  | 'choice'
  /** A person has taken back this one run. */
  | 'withdrawal'
  /** `concurrency` has dropped the run. A due time is then skipped, but a delivery or a cycle is not done. */
  | 'overlap'
  /** The run should have taken place, so its work is not done. */
  | 'obstacle'
  /** The job accepts no such run. That only leaves work if the run was accepted earlier. */
  | 'refusal'
  /** The reason explains a result, and decides nothing. */
  | 'remark';

export type Sentence = string | ((...values: string[]) => string);

/** What prevented a run, as `why` groups the reasons. */
export type ReasonSubject =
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

interface ReasonRow {
  readonly class: ReasonClass;
  /** The cause of the problem if the work is not done. Null if a person has chosen that, or if a failure already has a problem. */
  readonly problem: 'no_server' | 'no_node' | 'absent_node' | 'quarantine' | 'unaccounted' | 'obstacle' | null;
  /** The event for recipients if the run opens no problem. */
  readonly notification: 'not_run' | null;
  /** Set if a later run has taken the place of this one. With `latest_only: true`, that is no problem. */
  readonly givesWay?: true;
  readonly subject: ReasonSubject;
  /** Appears in the API, in events and in log lines. It must not change, because programs search for it. */
  readonly text: Sentence;
  /** Only if people get another sentence. It continues `Skipped: …` or `Missed: …`. */
  readonly explanation?: Sentence;
}

const notStartedOn = (nodes = ''): string => `not started on ${nodes} more ${nodes === '1' ? 'node' : 'nodes'}`;
const byUser = (who = ''): string => (who === '' ? '' : ` by ${who}`);

function describeAbsence(count = '', first = '', absence = 'away'): string {
  if (count === '1') return `not started on ${first}, which was ${absence}`;
  return absence === 'away'
    ? `not started on ${count} nodes that were away, such as ${first}`
    : `not started on ${count} nodes, such as ${first}, which was ${absence}`;
}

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
      return `more than ${runLimits.queuedAttemptsPerJob} attempts of the job would have been waiting`;
  }
}

/** Only `explanations/reason-texts.ts` reads the sentences, so that they can change without changing the state. */
export const reasonRows: Readonly<Record<ReasonCode, ReasonRow>> = {
  disabled: {
    class: 'choice',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'disabled',
    text: 'job is disabled',
    explanation: 'the job was disabled before the run could start',
  },
  not_yet_valid: {
    class: 'choice',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'period',
    text: 'job is not due to start yet',
    explanation: 'the schedule of the job had not taken effect yet',
  },
  expired: {
    class: 'choice',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'period',
    text: 'job is expired',
    explanation: 'the job had expired',
  },
  overlap: {
    class: 'overlap',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'overlap',
    text: 'concurrent execution (forbid)',
    explanation: 'the previous run was still active',
  },
  replaced: {
    class: 'overlap',
    problem: 'obstacle',
    notification: 'not_run',
    givesWay: true,
    subject: 'overlap',
    text: 'a newer launch takes its place (replace)',
    explanation: 'the next run replaced it before it had started',
  },
  schedule_moved: {
    class: 'choice',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'period',
    text: 'the job had already run at its former time, before it was moved',
  },
  rolled_back: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'leader',
    text: 'may have run: the cluster came back from an older copy of its data',
    explanation: 'the cluster was restored from an older copy of its data, so the job may already have run',
  },
  passed_before_restore: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'its time passed between the backup and the restore, so it may already have run',
  },
  too_many_runs: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'limit',
    text: `${runLimits.openRunsPerJob} launches of the job have not ended: it takes no more`,
    explanation: `the job had reached the maximum of ${runLimits.openRunsPerJob} unfinished runs`,
  },
  too_many_executions: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'limit',
    text: (cause, name) =>
      cause === 'connection'
        ? describeOverload(cause, name)
        : `${runLimits.queuedAttemptsPerJob} executions of the job wait: no more may`,
    explanation: describeOverload,
  },
  job_deleted: {
    class: 'withdrawal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'the job was deleted',
  },
  job_deleted_during_run: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'the job was deleted during the run',
  },
  rerun_stopped: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'the rerun was stopped',
  },
  paused_again: {
    class: 'choice',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'the schedule was paused again',
  },
  quarantined: {
    class: 'obstacle',
    problem: 'quarantine',
    notification: 'not_run',
    subject: 'disabled',
    text: (why) => `job is quarantined: ${why}`,
    explanation: 'the job was disabled because of an error',
  },
  paused: {
    class: 'choice',
    problem: 'obstacle',
    notification: null,
    subject: 'pause',
    text: (why) => (why === '' ? 'schedule paused' : `schedule paused: ${why}`),
  },
  paused_by_failures: {
    class: 'refusal',
    problem: null,
    notification: null,
    subject: 'pause',
    text: (failures) => `schedule paused: ${failures} failures in a row`,
  },
  queue_limit: {
    class: 'overlap',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'overlap',
    text: (most) => `as many launches wait as may (queue_limit ${most})`,
    explanation: (most) =>
      `${most === '1' ? 'another run was' : `${most} other runs were`} already waiting (queue_limit: ${most})`,
  },
  no_targets: {
    class: 'obstacle',
    problem: 'no_node',
    notification: 'not_run',
    subject: 'nodes',
    text: (job) => `no target nodes found to run job ${job}`,
    explanation: (job = '') =>
      isInstanceName(job) ? 'its node was not available' : 'no running node had the tags of the job',
  },
  job_missing: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (job) => `there is no job ${job}`,
  },
  node_cordoned: {
    class: 'obstacle',
    problem: 'no_node',
    notification: 'not_run',
    subject: 'nodes',
    text: (node) => `the node ${node} was cordoned, so it started no new runs`,
  },
  run_stopped: {
    class: 'withdrawal',
    problem: null,
    notification: null,
    subject: 'run',
    text: (who) => `stopped${byUser(who)} before it had started`,
  },
  marked_done: {
    class: 'withdrawal',
    problem: null,
    notification: null,
    subject: 'run',
    text: (who) => `not continued, because it was marked as done${byUser(who)}`,
  },
  cancelled: {
    class: 'withdrawal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (who) => `cancelled${byUser(who)}`,
  },
  rollout_stopped: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (failed, nodes) => `${notStartedOn(nodes)}, because ${failed} failed (rollout.stop_after)`,
  },
  disabled_during_run: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (nodes) => `${notStartedOn(nodes)}, because the job was disabled`,
  },
  needs_own_plan: {
    class: 'remark',
    problem: null,
    notification: null,
    subject: 'run',
    text: () => 'the run is blocked, or has its own command or node, so it needs another rerun',
  },
  rest_left_out: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (times) => `${times} more past due times were left out, since one could not run`,
  },
  missing_variable: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'definition',
    text: missingVariableReason,
  },
  missing_parameter: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'definition',
    text: describeMissingParameter,
    explanation: (name) => `the parameter ${name} is required and has no default`,
  },
  not_in_time: {
    class: 'obstacle',
    problem: 'no_server',
    notification: 'not_run',
    subject: 'leader',
    text: (...catchup) =>
      `not launched in time (catchup ${catchup.map((part, at) => (at === 2 ? `at most ${part}` : part)).join(', ')})`,
    explanation: 'no server started it in time, for example because there was no leader',
  },
  refused: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (message) => message,
  },
  nothing_to_do: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'nothing to do',
  },
  blocked: {
    class: 'obstacle',
    problem: null,
    notification: 'not_run',
    subject: 'parent',
    text: (...parents) =>
      parents.length === 0 ? 'its parents were changed while it waited' : `blocked by ${parents.join(' and ')}`,
  },
  results_expired: {
    class: 'obstacle',
    problem: null,
    notification: 'not_run',
    subject: 'parent',
    text: (within) => `its parents ended more than ${within} apart (after.within)`,
  },
  repeated_meanwhile: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'another run has done this work in the meantime',
  },
  skipped_by_user: {
    class: 'choice',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'pause',
    text: 'a user skipped this run',
  },
  job_disabled: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (job) => `job ${job} is disabled`,
  },
  job_is_heartbeat: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (job) => `job ${job} is a heartbeat, so it can only be started where it runs`,
  },
  job_is_per_node: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (job) => `job ${job} has per_node, so it has no single run: use ${job}@NODE`,
  },
  invalid_parameter: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: describeParameterProblem,
  },
  unset_variable: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: missingVariableReason,
  },
  later_ping: {
    class: 'overlap',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'overlap',
    text: 'a later run began within its grace time',
  },
  no_longer_expected: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'period',
    text: 'the job was changed while it waited for the ping',
  },
  unheard: {
    class: 'obstacle',
    problem: 'no_server',
    notification: 'not_run',
    subject: 'leader',
    text: 'no ping arrived, but no server could receive one for a part of the grace time',
  },
  later_delivery: {
    class: 'overlap',
    problem: 'obstacle',
    notification: 'not_run',
    givesWay: true,
    subject: 'overlap',
    text: 'a later delivery took its place in the queue',
  },
  parent_node_away: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'nodes',
    text: (node) => `the node ${node}, on which its parent ran, was not available`,
  },
  parent_node_unknown: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'nodes',
    text: (parent) => `it runs where ${parent} ran, but no such run is stored: run ${parent} first, or choose a node`,
  },
  later_cycle: {
    class: 'overlap',
    problem: 'obstacle',
    notification: 'not_run',
    givesWay: true,
    subject: 'overlap',
    text: 'a later run after its parents took its place in the queue',
  },
  cut_short: {
    class: 'overlap',
    problem: 'obstacle',
    notification: 'not_run',
    givesWay: true,
    subject: 'overlap',
    text: 'a newer run replaced it before it had ended',
  },
  always_replaced: {
    class: 'overlap',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'overlap',
    text: (runs) =>
      `${runs} runs in a row were replaced before they had ended: the job takes longer than the time between its runs (concurrency: replace)`,
  },
  superseded: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'a later run has succeeded, which makes it unnecessary (latest_only)',
  },
  outdated: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'a later run has succeeded; to repeat earlier deliveries anyway, set latest_only: false in the job',
  },
  dismissed: {
    class: 'withdrawal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (who) => `dismissed${byUser(who)}`,
  },
  open_in_backup: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'leader',
    text: 'may have run: it was unfinished when the restored backup was made',
  },
  nodes_away: {
    class: 'obstacle',
    problem: 'absent_node',
    notification: 'not_run',
    subject: 'nodes',
    text: (count, first) => describeAbsence(count, first),
    explanation: describeAbsence,
  },
  retry_may_be_ignored: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: 'the application may have ignored the retry: it had reported a failure for the same webhook-id, and now answered without 202',
  },
  overtaken: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: null,
    givesWay: true,
    subject: 'overlap',
    text: 'a later run takes its place (latest_only)',
  },
  node_removed: {
    class: 'withdrawal',
    problem: 'obstacle',
    notification: null,
    subject: 'nodes',
    text: (node) => `the node ${node} was removed`,
  },
  host_refusing: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'limit',
    text: (host) => `${host} refused all calls (Retry-After), and an earlier run of the job was already waiting`,
  },
  node_unmatched: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'nodes',
    text: (node) => `the node ${node} no longer matches the job`,
  },
  stopped_unfinished: {
    class: 'remark',
    problem: null,
    notification: null,
    subject: 'run',
    text: 'it was stopped before it had ended',
  },
  left_by_pause: {
    class: 'obstacle',
    problem: null,
    notification: null,
    subject: 'pause',
    text: 'the job was paused, and each of its runs counts (latest_only: false)',
  },
  nodes_long_away: {
    class: 'remark',
    problem: null,
    notification: null,
    subject: 'nodes',
    text: (count, first) =>
      `runs no longer wait for ${count === '1' ? `${first}, which is` : `${count} nodes such as ${first}, which are`} still away`,
  },
  unaccounted: {
    class: 'obstacle',
    problem: 'unaccounted',
    notification: 'not_run',
    subject: 'leader',
    text: 'unaccounted: it was due, but Carillon has no record of it. Check whether it ran, and report this as a bug',
  },
  parts_missing: {
    class: 'remark',
    problem: null,
    notification: null,
    subject: 'parent',
    text: (count, first) =>
      count === '1'
        ? `it ran without the part of ${first}`
        : `it ran without the parts of ${count} nodes, such as ${first}`,
  },
  later_part: {
    class: 'remark',
    problem: null,
    notification: null,
    subject: 'nodes',
    text: 'its node has been away for long, so only its latest part is still needed',
  },
  never_began: {
    class: 'obstacle',
    problem: null,
    notification: null,
    subject: 'overlap',
    text: 'it was skipped for an earlier run, which was then lost or missed',
  },
  outside_hours: {
    class: 'refusal',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'period',
    text: (job, hours, opensAt) => `job ${job} only starts in its hours (${hours}), which open at ${opensAt}`,
  },
  hours_ended: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'period',
    text: 'its hours ended before it could start',
  },
  hours_ended_during_run: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (nodes) => `${notStartedOn(nodes)}, because its hours have ended`,
  },
  not_retried: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (time = '') => `not retried: its hours ${time === '' ? 'have ended' : `end at ${time}`}`,
  },
  stopped_by_hours: {
    class: 'remark',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'run',
    text: (time) => `its hours ended at ${time}`,
  },
  time_passed: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'period',
    text: 'its time had already passed when the schedule or a calendar was saved',
  },
  ran_early: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'leader',
    text: 'its run was started or skipped too early, while the clock was ahead, and no run starts twice',
  },
  queue_expired: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'limit',
    text: `it was queued, but could not start within ${runLimits.queuedRunMs / 86_400_000} days`,
  },
  parents_apart: {
    class: 'obstacle',
    problem: 'obstacle',
    notification: 'not_run',
    subject: 'parent',
    text: (within, ...parents) =>
      `${parents.join(' and ')} had no due time within ${within} of the other parents: raise after.within`,
  },
};

export const classOf = ({ code }: Pick<Reason, 'code'>): ReasonClass => reasonRows[code].class;

/** Whether the work of a run that didn't start remains to be done. All other such runs were skipped on purpose. */
export function isNotDone(reason: Reason): boolean {
  if (reason.isOwed === true || classOf(reason) === 'obstacle') return true;
  // Nobody means to skip a planned run by changing its job.
  return reason.request === 'plan' && classOf(reason) !== 'withdrawal' && reason.code !== 'replaced';
}

/** Whether a person has decided that the job needn't run. */
export const isExcuse = (reason: Reason | undefined): boolean =>
  reason !== undefined && classOf(reason) === 'choice' && !isNotDone(reason);

/** Returns the reason for work that remains to be done, whatever the class of the reason is. */
export const owed = (reason: Reason): Reason => (isNotDone(reason) ? reason : { ...reason, isOwed: true });
