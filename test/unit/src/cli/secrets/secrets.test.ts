import { afterEach, beforeEach, expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { SecretKeys } from '../../../../../src/security/secret-keys.ts';
import { secretsKey } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

const set = (input: string) => api.cli(['secrets', 'set', 'prod-db'], undefined, undefined, input);
const valueNow = (): unknown =>
  new SecretKeys({ file: '', keys: secretsKey }).open(
    'prod-db',
    api.harness.state.reader.get('secrets', 'prod-db')?.sealed ?? new Uint8Array(),
  );

it('carillon secrets sets a secret from standard input, lists it without its value, and deletes it', async () => {
  expect((await set('correct horse\n')).out).toBe('Set the secret prod-db; jobs use it from their next run\n');
  expect(valueNow()).toEqual({ ok: true, value: 'correct horse' });
  api.harness.state.setJob('dump', { envSecrets: { PGPASSWORD: 'prod-db' } });
  const { out } = await api.cli(['secrets', 'list']);
  expect(out).toMatch(/^SECRET +CHANGED +JOBS +USED BY\nprod-db +2026-11-21T07:05:00Z +1 +dump\n$/);
  api.harness.serversWithoutKey = [nodeName('n2')];
  expect((await api.cli(['secrets', 'list'])).error).toMatch(
    /^n2 can't decrypt prod-db: the key [0-9a-f]{16} is missing from/,
  );
  expect((await api.cli(['secrets', 'remove', 'prod-db'])).error).toContain('job dump uses the secret prod-db');
  api.harness.state.setJob('dump');
  expect((await api.cli(['secrets', 'remove', 'prod-db'])).out).toBe('Deleted the secret prod-db\n');
});

it('carillon secrets set refuses a value with several lines at the prompt', async () => {
  const terminal = { ...noTerminal, ask: async () => 'BEGIN KEY\nabcd' };
  expect(await api.cli(['secrets', 'set', 'prod-db'], terminal)).toMatchObject({
    exitCode: 1,
    error: expect.stringContaining('carillon secrets set prod-db < FILE'),
  });
  expect(api.requests).toEqual([]);
});

it.each([
  ['abc\n', 'the value must have at least 4 characters'],
  ['x'.repeat(70_000), 'the value of a secret can have at most 65536 bytes'],
])('carillon secrets set refuses %.5s…', async (value, sentence) => {
  const { exitCode, error } = await set(value);
  expect([exitCode === 0, error]).toEqual([false, expect.stringContaining(sentence)]);
});
