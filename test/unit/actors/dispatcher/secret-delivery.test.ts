import { describe, expect, it } from 'vitest';
import { SecretDelivery } from '../../../../actors/dispatcher/secret-delivery.ts';
import { nodeName, wallMs } from '../../../../src/common/units.ts';
import { SecretKeys } from '../../../../src/security/secret-keys.ts';
import type { AttemptStart } from '../../../../src/state/machine/changes.ts';
import type { SecretRecord } from '../../../../src/state/secrets/records.ts';
import { attemptStart } from '../../../support/state/attempt-start.ts';

const keysOf = (byte: number): SecretKeys =>
  new SecretKeys({ file: '', keys: Buffer.alloc(16, byte).toString('base64') });
const here = nodeName('s1');
const there = nodeName('a1');

describe('the start of a job that uses secrets', () => {
  const sealed = keysOf(1).seal('prod-db', 'hunter22') ?? new Uint8Array();
  const stored: SecretRecord = { name: 'prod-db', sealed, changedAtMs: wallMs(0) };
  const asks: Partial<AttemptStart> = { executor: 'shell', envSecrets: { PGPASSWORD: 'prod-db' } };
  const delivered = (
    node = here,
    { keys = keysOf(1), secret = stored, address = '10.0.0.2', tags = {}, ...options }: Given = {},
  ): AttemptStart => {
    const delivery = new SecretDelivery({ nodeName: here, ...options }, keys, (name) =>
      name === secret?.name ? secret : undefined,
    );
    delivery.setMembers([{ name: there, address, tags }]);
    return delivery.attachSecrets(attemptStart(1n, { ...asks, node }));
  };
  interface Given {
    readonly keys?: SecretKeys;
    readonly secret?: SecretRecord;
    readonly address?: string;
    readonly tags?: Readonly<Record<string, string>>;
    readonly sealsLinks?: boolean;
  }

  it('without encrypted links, an outbound agent only gets secrets if it is connected to this server', () => {
    const values = (given: Given) => delivered(there, given).secrets?.values;
    expect(values({ tags: { carillon_outbound: here } })).toEqual({ 'prod-db': 'hunter22' });
    expect(values({ tags: { carillon_outbound: 'other' }, address: '127.0.0.1' })).toEqual({});
  });

  it('the start message of a job contains the values of its secrets', () => {
    expect(delivered().secrets).toEqual({ values: { 'prod-db': 'hunter22' }, problem: '' });
  });

  it('a start message to another machine contains secrets only if the connections are encrypted', () => {
    expect(delivered(there).secrets).toMatchObject({
      values: {},
      problem: expect.stringMatching(
        /^secrets are only sent to a1 over encrypted connections: .*--encrypt KEY.*--join-token-file$/,
      ),
    });
    expect(delivered(there, { sealsLinks: true }).secrets?.problem).toBe('');
    expect(delivered(there, { address: '127.0.0.1' }).secrets?.problem).toBe('');
  });

  it.each([
    [
      'a different encryption key',
      { keys: keysOf(2) },
      /^the server s1 does not have the key [0-9a-f]{16} of the secret prod-db: start it with the same --secrets-key-file/,
    ],
    ['no encryption key', { keys: new SecretKeys(null) }, /^the server s1 does not have the key/],
    [
      'a secret that does not exist',
      { secret: { ...stored, name: 'other' } },
      /^the secret prod-db does not exist\. To create it: carillon secrets set prod-db$/,
    ],
    [
      'a secret that was encrypted under another name',
      { secret: { ...stored, sealed: keysOf(1).seal('other', 'hunter22') ?? sealed } },
      /^the secret prod-db can't be decrypted/,
    ],
  ])('the start message contains an error message instead of the secrets with %s', (_, given, problem) => {
    expect(delivered(here, given).secrets).toMatchObject({ values: {}, problem: expect.stringMatching(problem) });
  });

  it('the start message is unchanged if the job uses no secrets', () => {
    const start = attemptStart(1n, { executorConfig: { command: `echo \${secret.x}` } });
    expect(new SecretDelivery({ nodeName: here }, keysOf(1), () => undefined).attachSecrets(start)).toBe(start);
  });
});
