import type { StringMap } from '../../../common/string-map.ts';
import { sortedMap } from '../../../encoding/json-writer.ts';
import { paramsOf, resolveParams } from '../../jobs/params.ts';
import type { JobParameter, JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { isBelated, sourceOf } from '../launch/purposes.ts';
import { owed } from '../reasons/reason-rows.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { GivenParams, Run, RunInput } from '../records.ts';
import type { NewRun, StartRequest } from './requests.ts';

/* What a cycle was given reaches each step that declares it. It travels in the purpose, and defaults are no part of it. */

const only = (values: StringMap, isKept: (name: string, value: string) => boolean): StringMap =>
  sortedMap(Object.fromEntries(Object.entries(values).filter(([name, value]) => isKept(name, value))));

export const paramsForStep = (job: JobRecord, given: StringMap): StringMap =>
  only(given, (name) => paramsOf(job).some((param) => param.name === name));

/** Returns what the first run of a cycle was given. `complete`: its input with the defaults. */
export function findGivenParams(
  ledger: Ledger,
  job: JobRecord,
  { origin, run }: StartRequest,
  complete: RunInput | undefined,
): GivenParams | undefined {
  const { purpose, input } = run;
  if (complete === undefined || run.cause !== 'manual' || purpose?.origin !== undefined) return undefined;
  // Millions of planned runs must not store their parameters twice.
  const isData = complete.isData === true || complete.delivery !== undefined;
  if (paramsOf(job).length === 0 || (isData && job.dependentJobs === null)) return undefined;
  const isAsRequested =
    origin.type === 'rerun' ? origin.kind === 'backfill' || origin.kind === 'nodes' : complete.delivery === undefined;
  if (!isAsRequested && purpose !== undefined && sourceOf(purpose) === 'due_time') return undefined;
  const declared = paramsOf(ledger.withVariables(job));
  const isDefault = (name: string, value: string): boolean =>
    declared.some((param) => param.name === name && (param.default ?? '') === value);
  const params = only(complete.params, (name, value) =>
    isAsRequested ? Object.hasOwn(input?.params ?? {}, name) : !isDefault(name, value),
  );
  return { params, ...(isData && { isData }) };
}

/** Adds to the request for a step what its cycle was given. A rerun of the step keeps the values that it has had. */
export function withGivenParams(job: JobRecord, run: NewRun): NewRun {
  const given = run.purpose?.origin === undefined ? undefined : run.purpose.given;
  if (given === undefined) return run;
  const params = paramsForStep(job, given.params);
  if (Object.keys(params).length === 0) return run;
  const input = { ...run.input, params: sortedMap({ ...params, ...run.input?.params }) };
  return { ...run, input: given.isData ? { ...input, isData: true } : input };
}

type Checked = { readonly ok: true; readonly input?: RunInput } | { readonly ok: false; readonly reason: Reason };

/** Adds the defaults to an input. If the job doesn't allow one of its values, the work is not done. */
export const completeInput = (ledger: Ledger, job: JobRecord, input: RunInput | undefined): Checked =>
  withDefaults(paramsOf(ledger.withVariables(job)), input);

function withDefaults(declared: readonly JobParameter[], input: RunInput | undefined): Checked {
  if (input === undefined && declared.length === 0) return { ok: true };
  const resolved = resolveParams(declared, input?.params ?? {});
  return resolved.ok
    ? { ok: true, input: { ...input, params: sortedMap(resolved.values) } }
    : { ok: false, reason: owed(because('invalid_parameter', ...resolved.problem)) };
}

/** Returns the input of a waiting run under the current definition of its job. */
export const currentInput = (ledger: Ledger, job: JobRecord, run: Run): Checked =>
  checkWaitingInput(paramsOf(ledger.withVariables(job)), run);

/** Only what a run was given must still be valid. A repetition also keeps the defaults that the original run had. */
export function checkWaitingInput(declared: readonly JobParameter[], { cause, purpose, input }: Run): Checked {
  const given = purpose?.given?.params ?? (cause === 'manual' && !isBelated(purpose) ? input?.params : undefined) ?? {};
  const isKept = (name: string): boolean =>
    Object.hasOwn(given, name) ||
    (cause === 'manual' && isBelated(purpose) && declared.some((one) => one.name === name));
  return withDefaults(declared, input && { ...input, params: only(input.params, isKept) });
}
