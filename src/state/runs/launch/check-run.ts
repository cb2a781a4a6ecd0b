import type { StringMap } from '../../../common/string-map.ts';
import type { JobName } from '../../../common/units.ts';
import { paramsOf, resolveParams } from '../../jobs/params.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { isUpgradingFrom013, type RuleSource } from '../../machine/command-levels.ts';
import type { Refused } from '../../machine/command-results.ts';
import { refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { StartRequest } from '../entrance/requests.ts';
import { explainSkip, reasonText } from '../explanations/reason-texts.ts';
import type { Reason } from '../reasons/reasons.ts';
import { because } from '../reasons/reasons.ts';
import type { RunInput } from '../records.ts';

/** `refusal` answers a request, and `reason` is stored for a run that was requested earlier. */
type RefusedRun = { readonly ok: false; readonly refusal: Refused; readonly reason: Reason };

export type CheckedRun =
  | { readonly ok: true; readonly job: JobRecord; readonly input: { readonly input?: RunInput } }
  | RefusedRun;

/** The job to run. Without the other functions, variables in parameters are not replaced. */
export type RunReads = Pick<Ledger, 'job'> &
  Partial<Pick<Ledger, 'withVariables' | 'fillParams' | 'findMissingVariable'>>;

/** Returns the error for a user whose request gets no run. */
export function refusalOf(job: JobName, reason: Reason): Refused {
  switch (reason.code) {
    case 'job_missing':
      return refused('job_not_found', reasonText(reason));
    case 'job_is_heartbeat':
      return refused('job_is_heartbeat', reasonText(reason));
    case 'job_is_per_node':
      return refused('per_node_conflict', reasonText(reason));
    case 'job_disabled':
      return refused('job_disabled', `${reasonText(reason)}: enable it first`);
    case 'outside_hours':
      return refused('outside_hours', `${reasonText(reason)}: to wait for them, use --queue, or --anyway to start now`);
    case 'invalid_parameter':
    case 'unset_variable':
      return refused('run_invalid', reasonText(reason));
    case 'no_targets':
    case 'node_cordoned':
      // The message is that of Dkron.
      return refused('no_targets', reasonText(because('no_targets', job)));
    case 'parent_node_away':
    case 'parent_node_unknown':
      return refused('no_targets', reasonText(reason));
    default:
      return refused('limit_reached', explainSkip(reason).text);
  }
}

const refuse = (job: JobName, reason: Reason): RefusedRun => ({ ok: false, refusal: refusalOf(job, reason), reason });

const refuseDisabled = (name: JobName): RefusedRun => refuse(name, because('job_disabled', name));

/** With `anyway`, a person can try a disabled job, such as an imported one, without enabling its schedule. */
export const triesDisabledJob = (rules: RuleSource, { origin, run }: StartRequest): boolean =>
  origin.type === 'manual' && run.permission === 'anyway' && !isUpgradingFrom013(rules);

/** Checks whether a job can be run manually with this input, and adds the default parameters. */
export function checkRun(
  ledger: RunReads,
  name: JobName,
  given: RunInput | undefined,
  mayBeDisabled = false,
): CheckedRun {
  const job = ledger.job(name);
  if (job === undefined) return refuse(name, because('job_missing', name));
  if (job.heartbeat !== null) return refuse(name, because('job_is_heartbeat', name));
  if (job.perNode === true) return refuse(name, because('job_is_per_node', name));
  if (job.disabled && job.parentJob === '' && !mayBeDisabled) return refuseDisabled(name);
  const values = given === undefined ? {} : valuesOf(ledger, job, given);
  const resolved = resolveParams(paramsOf(ledger.withVariables?.(job) ?? job), values);
  if (!resolved.ok) {
    const defaults = (job.params ?? []).filter((param) => !Object.hasOwn(values, param.name));
    const missing = ledger.findMissingVariable?.(defaults) ?? null;
    const reason =
      missing === null ? because('invalid_parameter', ...resolved.problem) : because('unset_variable', missing);
    return refuse(name, reason);
  }
  const isGiven = job.params !== null || given !== undefined;
  return { ok: true, job, input: isGiven ? { input: { ...given, params: resolved.values } } : {} };
}

/**
 * Like `checkRun`, for a run that begins later. It always refuses disabled jobs, even if they are triggered by other jobs:
 * the run doesn't have a node yet, and work of a disabled job is dropped when it would get one.
 */
export const checkRequestedRun = (ledger: RunReads, name: JobName, input: RunInput | undefined): CheckedRun =>
  ledger.job(name)?.disabled === true ? refuseDisabled(name) : checkRun(ledger, name, input);

/** The values of a webhook or a planned run come from outside, so they are never searched for placeholders. */
function valuesOf(ledger: RunReads, job: JobRecord, { params, delivery, isData }: RunInput): StringMap {
  if (delivery !== undefined) return params;
  if (isData !== true) return ledger.fillParams?.(params) ?? params;
  const isDefault = (name: string, value: string): boolean =>
    job.params?.some((param) => param.name === name && param.default === value) === true;
  return Object.fromEntries(Object.entries(params).filter(([name, value]) => !isDefault(name, value)));
}
