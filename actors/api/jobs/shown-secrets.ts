import { oneOf } from '../../../src/encoding/json-schema.ts';
import { hasRoleFor } from '../../../src/state/access/sessions.ts';
import type { JobDefinition } from '../../../src/state/jobs/records.ts';
import type { JobSecrets } from '../../../src/state/secrets/job-secrets.ts';
import type { Caller } from '../access/authentication.ts';
import { refuse } from '../server/refusals.ts';

export const secretsParameter = {
  ...oneOf(['shown']),
  description: 'Include secrets such as passwords, which are hidden by default.',
};

/** Returns a job without the secrets that the caller must not see. */
export const hideFrom = <Job extends JobDefinition>(secrets: JobSecrets, caller: Caller | null, job: Job): Job =>
  mayChangeJob(caller, job.name) ? secrets.hideFromEditor(job) : secrets.hide(job);

export const mayChangeJob = (caller: Caller | null, name: string): boolean => hasRoleFor(caller, 'operator', name);

/** Only admins may see secrets. If another caller requests jobs with their secrets, the request is refused. */
export function checkSecretsWanted(caller: Caller | null, wantsSecrets: boolean): void {
  if (!wantsSecrets || caller?.role === 'admin') return;
  const who = caller === null ? 'the request has no token' : `${caller.name} has the role ${caller.role}`;
  refuse('not_allowed', `secrets=shown requires the role admin; ${who}`);
}
