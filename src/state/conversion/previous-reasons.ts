import { instantOfMs, wallMsOfInstant } from '../../common/units.ts';
import { formatInstant, readTime } from '../../encoding/json-time.ts';
import { because, type Reason, type ReasonCode, reasonCodes } from '../runs/reasons/reasons.ts';
import type { RunNote } from '../runs/records.ts';
import { missedReason } from '../schedules/catchup.ts';

const asCode =
  (name: string) =>
  (...values: string[]): string =>
    values.join('') === '' ? name : `${name}: ${values.join(' ')}`;

/**
 * The texts that releases up to 0.6 store for reasons, and that backups contain. They must never change, even if the
 * texts that users see do.
 */
const storedTexts: Readonly<Partial<Record<ReasonCode, string | ((...values: string[]) => string)>>> = {
  disabled: 'job is disabled',
  not_yet_valid: 'job is not due to start yet',
  expired: 'job is expired',
  overlap: 'concurrent execution (forbid)',
  replaced: 'a newer launch takes its place (replace)',
  schedule_moved: 'schedule_moved',
  rolled_back: 'may have run: the cluster came back from an older copy of its data',
  passed_before_restore: 'its time passed between the backup and the restore, so it may already have run',
  too_many_runs: '16384 launches of the job have not ended: it takes no more',
  too_many_executions: '1000 executions of the job wait: no more may',
  job_deleted: 'the job was deleted',
  job_deleted_during_run: 'the job was deleted during the run',
  rerun_stopped: 'the rerun was stopped',
  paused_again: 'the schedule was paused again',
  quarantined: (why) => `job is quarantined: ${why}`,
  paused: asCode('schedule_paused'),
  paused_by_failures: (failures) => `schedule_paused: ${failures} failures in a row`,
  queue_limit: (limit) => `as many launches wait as may (queue_limit ${limit})`,
  no_targets: (job) => `no target nodes found to run job ${job}`,
  job_missing: (job) => `there is no job ${job}`,
  cancelled: (who = '') => (who === '' ? 'cancelled' : `cancelled by ${who}`),
  rest_left_out: (times) => `${times} more past due times were left out, since one could not run`,
  missing_variable: (name) => `the variable ${name} does not exist`,
  missing_parameter: (name) =>
    `${name} is required and has no default, so that only who gives it can run the job: give it a default, or the job the schedule @manually`,
  not_in_time: (...catchup) =>
    `not launched in time (catchup ${catchup.map((part, at) => (at === 2 ? `at most ${part}` : part)).join(', ')})`,
  refused: (message) => message,
  nothing_to_do: 'nothing to do',
  blocked: (...parents) => `blocked by ${parents.join(' and ')}`,
  results_expired: (within) => `its parents ended more than ${within} apart (after.within)`,
  repeated_meanwhile: 'another run has done this work in the meantime',
  skipped_by_user: 'a user skipped this run',
  job_disabled: (job) => `job ${job} is disabled`,
  job_is_heartbeat: (job) => `job ${job} is a heartbeat`,
  invalid_parameter: (_, name) => `the parameter ${name} is missing or invalid`,
  unset_variable: (name) => `the variable ${name} doesn't exist`,
  later_ping: 'later_ping',
  no_longer_expected: 'no_longer_expected',
  unheard: 'unheard',
  later_delivery: 'later_delivery',
};

/** The groups of each pattern are the values of the reason. */
const patterns: readonly (readonly [ReasonCode, RegExp])[] = [
  ['paused_by_failures', /^schedule_paused: (\d+) failures in a row$/],
  ['paused', /^schedule_paused(?:: |$)(.*)$/s],
  ['node_cordoned', /^node_cordoned: (.*)$/s],
  ['schedule_moved', /^schedule_moved$/],
  ['run_stopped', /^run_stopped(?:: |$)(.*)$/s],
  ['rollout_stopped', /^rollout_stopped: (\d+) (\d+)$/],
  ['disabled_during_run', /^disabled_during_run: (\d+)$/],
  ['quarantined', /^job is quarantined: (.*)$/s],
  ['queue_limit', /^as many launches wait as may \(queue_limit (\d+)\)$/],
  ['no_targets', /^no target nodes found to run job (.*)$/s],
  ['job_missing', /^there is no job (\S+)$/],
  ['rest_left_out', /^(\d+) more past due times were left out/],
  ['missing_variable', /^the variable (\S+) does not exist$/],
  ['missing_parameter', /^(\S+) is required and has no default, so/],
  ['too_many_runs', /^\d+ launches of the job have not ended/],
  ['too_many_executions', /^\d+ executions/],
  ['not_in_time', /^not launched in time \(catchup (\w+)(?:, ([^,]+))?(?:, at most (\d+))?\)$/],
];

const withoutValues: ReadonlyMap<string, ReasonCode> = new Map(
  reasonCodes.map((code) => [storedTextOf(because(code)), code]),
);

/** `kind`: see `Run.absence`. */
export function reasonOfText(stored: string, kind: RunNote['kind'] = 'skipped'): Reason {
  const [prefix = '', planned, time] = /^run by hand(?:(, planned)? for (\S+))?: /.exec(stored) ?? [];
  const reason = withoutRequest(stored.slice(prefix.length), kind);
  const requested = readTime(time ?? '');
  if (!requested.ok) return prefix === '' ? reason : { ...reason, request: 'manual' };
  return {
    ...reason,
    request: planned === undefined ? 'repetition' : 'plan',
    requestedMs: wallMsOfInstant(requested.time.instant),
  };
}

function withoutRequest(text: string, kind: RunNote['kind']): Reason {
  for (const [code, pattern] of patterns) {
    const match = pattern.exec(text);
    if (match !== null) return because(code, ...match.slice(1).filter((value) => value !== undefined));
  }
  const code = withoutValues.get(text);
  if (code !== undefined) return because(code);
  return kind === 'missed' ? missedReason(null) : because('refused', text);
}

/** Returns the text that release 0.6 stores for a reason. */
export function storedTextOf({ code, values, request, requestedMs }: Reason): string {
  const stored = storedTexts[code] ?? asCode(code);
  const text = typeof stored === 'string' ? stored : stored(...values);
  if (request === undefined) return text;
  if (requestedMs === undefined) return `run by hand: ${text}`;
  return `run by hand${request === 'plan' ? ', planned' : ''} for ${formatInstant(instantOfMs(requestedMs))}: ${text}`;
}
