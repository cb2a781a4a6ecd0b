import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const secretErrors = {
  secret_invalid: [400, 'The secret is invalid: see the message.'],
  secret_not_found: [404, 'The secret does not exist: GET /v1/secrets lists all secrets.'],
  secrets_key_missing: [
    409,
    'Secrets require a key if etcd stores the log, or if traffic between servers is not encrypted: generate one with `carillon keys generate`, and start all servers with --secrets-key-file=FILE.',
  ],
} as const satisfies ErrorTexts;
