import type { JobDraft } from '../../../src/state/jobs/definition/job-json.ts';
import { findJobError, isJobName, type JobError } from '../../../src/state/jobs/definition/job-rules.ts';
import { type Caller, jobNotAllowed, local, mayAccessJob } from '../access/authentication.ts';
import { refusedSecret } from '../secrets/secrets.ts';
import type { Failure } from '../server/outcomes.ts';
import type { Services } from '../server/services.ts';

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
