import { oneOf } from '../../../src/encoding/json-schema.ts';
import type { Caller } from '../access/authentication.ts';
import { refuse } from '../server/refusals.ts';

export const secretsParameter = {
  ...oneOf(['shown']),
  description: 'Include secrets such as passwords, which are hidden by default.',
};

/** Only admins may see secrets. If another caller requests jobs with their secrets, the request is refused. */
export function checkSecretsWanted(caller: Caller | null, wantsSecrets: boolean): void {
  if (!wantsSecrets || caller?.role === 'admin') return;
  const who = caller === null ? 'the request has no token' : `${caller.name} has the role ${caller.role}`;
  refuse('not_allowed', `secrets=shown requires the role admin; ${who}`);
}
