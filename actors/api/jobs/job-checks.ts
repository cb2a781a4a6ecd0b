import type { JobDraft } from '../../../src/state/jobs/definition/job-json.ts';
import { refusalsOfSave } from '../../../src/state/jobs/definition/job-refusals.ts';
import { findJobError, isJobName, type JobError } from '../../../src/state/jobs/definition/job-rules.ts';
import { unstatedSecretRefusals } from '../../../src/state/jobs/definition/placeholder-modes.ts';
import { unknownKeyRefusals } from '../../../src/state/jobs/definition/unknown-keys.ts';
import type { SubmittedJob } from '../../../src/state/jobs/records.ts';
import { inShortSpelling } from '../../../src/state/jobs/spelling/short-keys.ts';
import { type Caller, jobNotAllowed, local, mayAccessJob } from '../access/authentication.ts';
import { refusedSecret } from '../secrets/secrets.ts';
import type { Failure } from '../server/outcomes.ts';
import type { Services } from '../server/services.ts';
import { type Checking, examine } from './job-warnings.ts';

/**
 * Returns why the caller must not save this definition, or null. The caller must be allowed to use the job, its parents
 * and its secrets, and the definition must be valid. `pathName`: the name of the job in the path, if there is one.
 */
export function refuseDraft(
  { rules, state }: Pick<Services, 'rules' | 'state'>,
  caller: Caller | null,
  draft: JobDraft,
  pathName?: string,
): Failure | null {
  const parents = [draft.parentJob, ...(draft.after?.jobs ?? [])].filter((name) => name !== '');
  const forbidden = [draft.name, ...parents].find((name) => name !== '' && !mayAccessJob(caller, name));
  if (forbidden !== undefined) {
    const field = forbidden === draft.name ? 'name' : 'parent_job';
    return { code: 'not_allowed', message: jobNotAllowed(caller ?? local, forbidden), field };
  }
  const secret = refusedSecret(state, caller, draft);
  if (secret !== null) return secret;
  const invalid = findJobError(draft, rules);
  if (invalid !== null) {
    const explained = findJobError(draft, rules, 'plain') ?? invalid;
    const messageOf = ({ message }: JobError): string => `Job validation failed: ${message}.`;
    const { field } = invalid;
    return { code: 'job_invalid', message: messageOf(invalid), explanation: messageOf(explained), field };
  }
  if (pathName !== undefined && pathName !== draft.name) {
    const message = `Job validation failed: the body contains the job name "${draft.name}", but the path "${pathName}".`;
    return { code: 'job_name_mismatch', message, field: 'name' };
  }
  const cannotExist = draft.parentJob !== '' && !isJobName(draft.parentJob);
  return cannotExist
    ? { code: 'parent_not_found', message: 'specified parent job not found', field: 'parent_job' }
    : null;
}

interface Sent {
  readonly unknownKeys: readonly string[];
  readonly isShort?: true;
  /** Whether the client itself has set `placeholders`. */
  readonly statesMode?: boolean;
}

/** Refuses a valid job with a setting that wouldn't do what its author means. Returns null if it has none. */
export function refuseMistakes(
  services: Checking,
  job: SubmittedJob,
  sent: Sent,
  { context, refusals } = examine(services, job),
): Failure | null {
  const { unknownKeys, isShort, statesMode = false } = sent;
  const readStored = () => services.state.job(job.name);
  const refusal = [
    ...unknownKeyRefusals(unknownKeys, job.executor),
    ...refusalsOfSave(job, readStored, context, refusals),
    ...unstatedSecretRefusals(job, statesMode, readStored),
  ].find(({ isAcceptedByDkron }) => isShort || !isAcceptedByDkron);
  if (refusal === undefined) return null;
  const text = isShort ? inShortSpelling(refusal.text) : refusal.text;
  return {
    code: 'job_invalid',
    message: `Job validation failed: ${text.replace(/(?<![?.])$/, '.')}`,
    field: refusal.field,
  };
}
