import { wallMsOfInstant } from '../../common/units.ts';
import { readTime } from '../../encoding/json-time.ts';
import { reasonText } from '../runs/explanations/reason-texts.ts';
import { because, type Reason, type ReasonCode, reasonCodes } from '../runs/reasons.ts';
import type { RunNote } from '../runs/records.ts';
import { missedReason } from '../schedules/catchup.ts';

/** Releases up to 0.6 store reasons as texts. These ones aren't the text that is shown. Their values follow a colon. */
const storedAsCodes: Readonly<Partial<Record<ReasonCode, string>>> = {
  paused: 'schedule_paused',
  node_cordoned: 'node_cordoned',
  schedule_moved: 'schedule_moved',
  run_stopped: 'run_stopped',
  rollout_stopped: 'rollout_stopped',
  disabled_during_run: 'disabled_during_run',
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
  reasonCodes.map((code) => [reasonText(because(code)), code]),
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
export function storedTextOf(reason: Reason): string {
  const { code, values } = reason;
  const shown = reasonText(reason);
  const [name, details] =
    code === 'paused_by_failures'
      ? [storedAsCodes.paused, `${values[0]} failures in a row`]
      : [storedAsCodes[code], values.join(' ')];
  if (name === undefined) return shown;
  const request = shown.slice(0, shown.length - reasonText({ code, values }).length);
  return `${request}${name}${details === '' ? '' : `: ${details}`}`;
}
