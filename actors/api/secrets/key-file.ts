import { listOf, objectOf, text } from '../../../src/encoding/json-schema.ts';
import { keyIdText } from '../../../src/security/keyring.ts';
import { OWN_SECRET_KEYS_FILE, readSecretKeys } from '../../../src/security/secret-keys.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { local } from '../access/authentication.ts';
import { answered, writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

type Reads = Pick<Services, 'state' | 'writes' | 'secretKeys'>;

function recordOf({ state }: Reads, ids: readonly string[], how: 'fetched' | 'added'): Command {
  if (isUpgradingFrom013(state)) return { type: 'note', action: `secrets_key_${how}`, about: ids.join(', ') };
  return { type: 'recordSavedKeys', ids, how };
}

/** If there is no key yet, it is generated, so that the file also fits later backups. */
const getKey = route('GET /v1/secrets-key', {
  id: 'getSecretsKey',
  tag: 'settings',
  summary: 'Get the file with the key of the secrets, which a restore needs besides the backup.',
  access: 'admin',
  responses: answered(200, 'One key in each line.', { 'text/plain': {} }),
  errors: ['secrets_key_missing'],
  handle({ call, caller }, services: Reads & Pick<Services, 'provideSecretsKey' | 'cluster' | 'nowMs'>) {
    const { secretKeys, writes, cluster, nowMs } = services;
    const signed = writes.onBehalfOf(
      { who: caller?.name ?? local.name, from: call.address, atMs: nowMs() },
      () => undefined,
    );
    const send = (): void =>
      call.answer({
        status: 200,
        headers: [
          ['Content-Type', 'text/plain; charset=utf-8'],
          ['Content-Disposition', `attachment; filename="${OWN_SECRET_KEYS_FILE}"`],
          ['Cache-Control', 'no-store'],
        ],
        body: secretKeys.text,
      });
    const sendKeys = (): (() => void) => {
      if (secretKeys.ids.length === 0) refuse('secrets_key_missing');
      // Like a backup, the key may be needed most when nothing can be recorded.
      if (cluster.leader() === null) return send;
      return () => signed.propose(recordOf(services, secretKeys.ids, 'fetched'), send);
    };
    if (secretKeys.ids.length > 0) return sendKeys();
    return ({ reply }) => services.provideSecretsKey(() => reply(sendKeys));
  },
});

const addKey = route('POST /v1/secrets-key', {
  id: 'addSecretsKey',
  tag: 'settings',
  summary: 'Give the servers the key of the secrets in a backup. They keep their own key.',
  access: 'admin',
  bodyBytes: 16_384,
  body: {
    ...objectOf({ key: { ...text, description: 'The contents of the file.' } }),
    example: '{"key":"…"}',
  },
  invalid: 'secret_invalid',
  answers: { 200: ['The IDs of the keys in the file.', objectOf({ ids: listOf(text) })] },
  errors: ['secrets_key_missing', ...writeCodes],
  handle({ body }, services: Reads & Pick<Services, 'addSecretsKeys'>) {
    const keys = readSecretKeys(body.key);
    if (typeof keys === 'string')
      return reject('key', 'this is not a key: expected the file from `carillon secrets key`');
    const ids = keys.map(keyIdText);
    return ({ reply }) =>
      services.addSecretsKeys(keys, (problem) =>
        reply(() =>
          problem === null
            ? propose(services.writes, recordOf(services, ids, 'added'), () => ({ ids }))
            : refuse('secrets_key_missing', problem),
        ),
      );
  },
});

export const keyFileRoutes = [getKey, addKey];
