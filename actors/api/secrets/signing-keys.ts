import { readSigningKeys } from '../../../src/security/standard-webhooks.ts';
import type { SecretRecord } from '../../../src/state/secrets/records.ts';
import type { Services } from '../server/services.ts';

/** Whether a secret is a key of Standard Webhooks. Undefined if it doesn't exist, or this server can't decrypt it. */
export function isSigningKey(
  { secretKeys }: Pick<Services, 'secretKeys'>,
  secret: SecretRecord | undefined,
): boolean | undefined {
  const opened = secret && secretKeys.open(secret.name, secret.sealed);
  return opened?.ok ? readSigningKeys(opened.value) !== null : undefined;
}
