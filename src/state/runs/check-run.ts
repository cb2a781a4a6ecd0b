import type { JobName } from '../../common/units.ts';
import { paramsOf, resolveParams } from '../jobs/params.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Refused } from '../machine/command-results.ts';
import { refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { RefusalCode } from '../machine/refusals.ts';
import { reasonText } from './explanations/reason-texts.ts';
import type { Reason } from './reasons.ts';
import { because } from './reasons.ts';
import type { RunInput } from './records.ts';

/** `refusal` answers a request, and `reason` is stored for a run that was requested earlier. */
type RefusedRun = { readonly ok: false; readonly refusal: Refused; readonly reason: Reason };

export type CheckedRun =
  | { readonly ok: true; readonly job: JobRecord; readonly input: { readonly input?: RunInput } }
  | RefusedRun;

/** The job to run. Without the other functions, variables in parameters are not replaced. */
export type RunReads = Pick<Ledger, 'job'> &
  Partial<Pick<Ledger, 'withVariables' | 'fillParams' | 'findMissingVariable'>>;

const refuse = (code: RefusalCode, reason: Reason, advice = ''): RefusedRun => ({
  ok: false,
  refusal: refused(code, reasonText(reason) + advice),
  reason,
});

const refuseDisabled = (name: JobName): RefusedRun =>
  refuse('job_disabled', because('job_disabled', name), ': enable it first');

/** Checks whether a job can be run manually with this input, and adds the default parameters. */
export function checkRun(ledger: RunReads, name: JobName, given: RunInput | undefined): CheckedRun {
  const job = ledger.job(name);
  if (job === undefined) return refuse('job_not_found', because('job_missing', name));
  if (job.heartbeat !== null) return refuse('job_is_heartbeat', because('job_is_heartbeat', name));
  if (job.disabled && job.parentJob === '') return refuseDisabled(name);
  const params = given?.params ?? {};
  // The values of a webhook come from outside, so they are never searched for placeholders.
  const values = (given?.delivery === undefined ? ledger.fillParams?.(params) : undefined) ?? params;
  const resolved = resolveParams(paramsOf(ledger.withVariables?.(job) ?? job), values);
  if (!resolved.ok) {
    const defaults = (job.params ?? []).filter((param) => !Object.hasOwn(values, param.name));
    const missing = ledger.findMissingVariable?.(defaults) ?? null;
    const reason =
      missing === null ? because('invalid_parameter', ...resolved.problem) : because('unset_variable', missing);
    return refuse('run_invalid', reason);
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
