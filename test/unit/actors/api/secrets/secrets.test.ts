import { beforeEach, describe, expect, it } from 'vitest';
import type { SnapshotPart } from '../../../../../actors/log/protocol.ts';
import type { StateCommand } from '../../../../../actors/state/protocol.ts';
import { SnapshotSender } from '../../../../../actors/state/snapshots.ts';
import { jobName, nodeName } from '../../../../../src/common/units.ts';
import type { Context, ReplyToken } from '../../../../../src/runtime/types.ts';
import { SecretKeys } from '../../../../../src/security/secret-keys.ts';
import { STATE_FORMAT } from '../../../../../src/state/machine/state-meta.ts';
import { ApiHarness, secretsKey, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

const VALUE = 'correct horse battery';
let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

const send = (method: string, path: string, body?: unknown): [status: number, body: unknown] => {
  const answer = api.send(method, path, body === undefined ? {} : { body: JSON.stringify(body) });
  return [answer.status, JSON.parse(textOf(answer))];
};
const set = (value: unknown, name = 'prod-db'): [number, unknown] => send('PUT', `/v1/secrets/${name}`, { value });
const job = (fields: object): number =>
  send('POST', '/v1/jobs', { name: 'dump', schedule: '@daily', executor: 'shell', ...fields })[0];
const opened = (name: string, keys = secretsKey): unknown =>
  new SecretKeys({ file: '', keys }).open(name, api.state.reader.get('secrets', name)?.sealed ?? new Uint8Array());
const allowOperators = (): unknown => api.state.apply({ type: 'setAllowList', node: nodeName('n0'), prefixes: [''] });
const otherKey = Buffer.alloc(16, 8).toString('base64');

describe('secrets', () => {
  it('the jobs that use a secret or a variable are only named to people who may see them', () => {
    api.state.adoptRules();
    set(VALUE, 'shop-db');
    send('PUT', '/v1/vars/shop-region', { value: 'eu' });
    const used = { env_secrets: { PW: 'shop-db' }, params: [{ name: 'r', default: '${var.shop-region}' }] };
    for (const name of ['shop-dump', 'billing-dump']) expect(job({ ...used, name })).toBe(201);
    const headers = personWithRoles(api, ['operator', 'shop-']);
    for (const path of ['secrets', 'vars'])
      expect(JSON.parse(textOf(api.send('GET', `/v1/${path}`, { headers })))).toMatchObject([
        { jobs: 2, used_by: ['shop-dump'] },
      ]);
    const refusalOf = (path: string): string =>
      JSON.parse(textOf(api.send('DELETE', `/v1/${path}`, { headers }))).message;
    for (const path of ['secrets/shop-db', 'vars/shop-region'])
      expect(refusalOf(path)).toMatch(/^job shop-dump and 1 more use the /);
    api.state.apply({ type: 'deleteJob', name: jobName('shop-dump') });
    expect(refusalOf('secrets/shop-db')).toBe('Jobs use this secret: remove it from these jobs first.');
    expect(refusalOf('vars/shop-region')).toBe('Jobs use this variable: remove it from these jobs first.');
  });

  it('secrets are set, and listed with the jobs that use them, but without their values', () => {
    expect(job({ env_secrets: { PGPASSWORD: 'prod-db' } })).toBe(201);
    const shown = {
      name: 'prod-db',
      changed_at: '2026-11-21T07:05:00Z',
      jobs: 1,
      used_by: ['dump'],
      key: new SecretKeys({ file: '', keys: secretsKey }).sealingId,
      webhooks: [],
      servers_without_key: [],
    };
    expect(set(VALUE)).toEqual([200, shown]);
    expect(send('GET', '/v1/secrets')).toEqual([200, [shown]]);
    expect(opened('prod-db')).toEqual({ ok: true, value: VALUE });
  });

  it("references to secrets are found in job settings, and a secret can't be deleted while it is in use", () => {
    set(VALUE);
    job({ executor: 'http', executor_config: { url: `http://a/?key=\${secret.prod-db}`, placeholders: 'strict' } });
    expect(send('DELETE', '/v1/secrets/prod-db')).toMatchObject([
      409,
      { code: 'secret_in_use', message: 'job dump uses the secret prod-db: remove it from this job first' },
    ]);
    job({});
    expect(send('DELETE', '/v1/secrets/prod-db')[0]).toBe(200);
    expect(send('GET', '/v1/secrets')[1]).toEqual([]);
  });

  it('saving a job returns a warning if its references to secrets do not work', () => {
    const warned = (fields: object): unknown => {
      const body = JSON.stringify({ name: 'dump', schedule: '@daily', ...fields });
      const { headers, body: text } = api.send('POST', '/v1/jobs', { body });
      return headers.find(([name]) => name === 'Carillon-Warning')?.[1] ?? Buffer.from(text).toString();
    };
    const env = { env_secrets: { PGPASSWORD: 'prod-db' } };
    const http = { executor: 'http', executor_config: { url: 'http://a/', method: 'GET' } };
    const shell = { executor: 'shell', executor_config: { command: 'date' } };
    expect(warned({ ...http, ...env })).toContain(
      'env_secrets is only supported by executors that run programs (shell, container, kubernetes)',
    );
    expect(warned({ ...shell, env_secrets: { 'A B': 'prod-db' } })).toContain('env_secrets contains "A B", which');
    const twice = { params: [{ name: 'day' }], env_secrets: { PARAM_DAY: 'prod-db' } };
    expect(warned({ ...shell, ...twice })).toContain(
      'PARAM_DAY, which is already the environment variable of the parameter day',
    );
    expect(warned({ ...shell, ...env })).toContain('the secret prod-db does not exist, so every run will fail');
    expect(warned({ ...shell, executor_config: { command: `echo \${secret.prod-db}` } })).toContain('is not replaced');
  });

  it.each([
    ['abc', "the value must have at least 4 characters, because shorter values can't be hidden in outputs"],
    ['abc\0def', "the value must not contain NUL characters, because environment variables can't contain them"],
    ['x'.repeat(65_537), 'the value can have at most 65536 bytes'],
    [7, 'value must be a string'],
  ])('are rejected with the value %j', (value, message) => {
    expect(set(value)).toMatchObject([400, { code: 'secret_invalid', message }]);
    expect(send('GET', '/v1/secrets')[1]).toEqual([]);
  });

  it('secrets are encrypted again with a new key, unless a server lacks this key', () => {
    set(VALUE);
    set('another one', 'mail');
    Object.assign(api.services, { secretKeys: new SecretKeys({ file: '', keys: `${otherKey}\n${secretsKey}` }) });
    api.serversWithoutKey = [nodeName('n2')];
    expect(send('POST', '/v1/secrets/rekey')).toMatchObject([409, { code: 'secrets_key_missing' }]);
    api.serversWithoutKey = [];
    expect(send('POST', '/v1/secrets/rekey')).toMatchObject([200, { rekeyed: 2 }]);
    expect(opened('prod-db', otherKey)).toEqual({ ok: true, value: VALUE });
    expect(opened('prod-db')).toEqual({ ok: false, reason: 'lacksKey' });
    expect(send('POST', '/v1/secrets/rekey')).toMatchObject([200, { rekeyed: 0 }]);
  });

  it('a secret is only encrypted again if its value has not changed in the meantime', () => {
    set(VALUE);
    const before = api.state.reader.get('secrets', 'prod-db');
    set('a newer one');
    if (before !== undefined) api.state.apply({ type: 'setSecret', ...before, replaces: before.sealed });
    expect(opened('prod-db')).toEqual({ ok: true, value: 'a newer one' });
  });

  it('a token that is limited to some jobs can only set and use secrets for these jobs', () => {
    set(VALUE);
    const token = { name: 'billing', role: 'operator', jobs: 'billing-' };
    const { token: secret } = send('POST', '/v1/tokens', token)[1] as { readonly token: string };
    api.asksForTokens = true;
    const ask = (method: string, path: string, body: object): [number, string] => {
      const headers = { authorization: `Bearer ${secret}` };
      const answer = api.send(method, path, { headers, body: JSON.stringify(body) });
      return [answer.status, textOf(answer)];
    };
    const naming = (name: string): object => ({
      name: 'billing-dump',
      schedule: '@daily',
      executor: 'shell',
      env_secrets: { PGPASSWORD: name },
    });
    const refusal = 'the token billing is limited to jobs and secrets whose names start with billing-';
    expect(ask('PUT', '/v1/secrets/prod-db', { value: VALUE })).toEqual([403, expect.stringContaining(refusal)]);
    expect(ask('DELETE', '/v1/secrets/prod-db', {})[0]).toBe(403);
    expect(ask('POST', '/v1/jobs', naming('prod-db'))).toEqual([403, expect.stringContaining(refusal)]);
    api.state.setJob('billing-run', { envSecrets: { PGPASSWORD: 'prod-db' } });
    expect(ask('POST', '/v1/jobs/billing-run/run', { command: 'env' })).toEqual([
      403,
      expect.stringContaining(refusal),
    ]);
    expect(ask('POST', '/v1/jobs/billing-run/run', {})[0]).toBe(200);
    expect(ask('PUT', '/v1/secrets/billing-db', { value: VALUE })[0]).toBe(200);
    allowOperators();
    expect(ask('POST', '/v1/jobs', naming('billing-db'))[0]).toBe(201);
    expect(JSON.parse(ask('GET', '/v1/secrets', {})[1])).toMatchObject([{ name: 'billing-db', jobs: 1 }]);
  });

  it('secrets are sent to other servers only in encrypted form', () => {
    set(VALUE);
    const parts: SnapshotPart[] = [];
    const context = {
      arm: () => undefined,
      disarm: () => undefined,
      count: () => undefined,
      send: () => undefined,
      monoNow: () => 0,
      random: { below: () => 1 },
      ask: (_to: unknown, _question: unknown, _ms: number, done: (outcome: object) => void) =>
        done({ ok: true, reply: { index: 1, term: 1, servers: [] } }),
      reply: (_token: unknown, part: SnapshotPart) => parts.push(part),
    } as unknown as Context<StateCommand>;
    const sender = new SnapshotSender(context, api.state.store);
    const token = { to: { node: 'n1' } } as ReplyToken;
    sender.open({ type: 'openSnapshot', format: STATE_FORMAT }, api.state.reader.appliedIndex(), token);
    sender.read('1-1', new Uint8Array(), token);
    const [, part] = parts;
    const records = Buffer.from(part?.type === 'part' ? part.records : []);
    const sealed = api.state.reader.get('secrets', 'prod-db')?.sealed ?? new Uint8Array();
    expect([records.includes(Buffer.from(sealed)), records.includes(VALUE)]).toEqual([true, false]);
    expect(Buffer.from(sealed).includes(VALUE)).toBe(false);
  });

  it('a backup restores only missing secrets, and does not change existing ones', () => {
    set(VALUE);
    set('old', 'mail');
    const backup = api.send('GET', '/v1/backup').body;
    api = new ApiHarness();
    set('newer', 'mail');
    expect(api.send('POST', '/v1/restore', { body: backup }).status).toBe(200);
    expect([opened('prod-db'), opened('mail')]).toEqual([
      { ok: true, value: VALUE },
      { ok: true, value: 'newer' },
    ]);
  });
});

describe('the secret of a channel', () => {
  const uses = { env_secrets: { URL: 'webhook-ops' } };
  const plain = { name: 'plain', schedule: '@daily', executor: 'shell', executor_config: { command: 'true' } };
  const sendAs = (role: 'operator' | 'admin', route: string, body: object) => {
    const [method = '', path = ''] = route.split(' ');
    return api.send(method, `/v1/${path}`, { headers: personWithRoles(api, [role, '']), body: JSON.stringify(body) });
  };
  beforeEach(() => {
    api.state.adoptRules();
    allowOperators();
    set('https://chat.example.com/key', 'webhook-ops');
    send('PUT', '/v1/webhooks/ops', { url: '${secret.webhook-ops}' });
    job(plain);
    job({ ...plain, ...uses, name: 'user' });
  });

  describe.each([
    ['PUT secrets/webhook-ops', { value: 'https://other.example.com/' }],
    ['POST jobs', { ...plain, ...uses }],
    [
      'POST jobs',
      {
        ...plain,
        executor: 'http',
        executor_config: { method: 'GET', url: '${secret.webhook-ops}', placeholders: 'strict' },
      },
    ],
    ['POST jobs/user/run', { command: 'env' }],
    ['POST bulk-changes', { action: 'change', names: ['plain'], settings: uses }],
    ['POST bulk-changes', { action: 'change', selector: { jobs: 'u' }, settings: { retries: 1 } }],
  ])('%s %j', (route, body) => {
    it('is refused for an operator', () => {
      const answer = sendAs('operator', route, body);
      expect([answer.status, textOf(answer)]).toEqual([403, expect.stringContaining('belongs to a channel')]);
    });

    it('is allowed for an admin', () => expect(sendAs('admin', route, body).status).toBeLessThan(300));
  });

  it.each([
    ['POST jobs/user/run', {}],
    ['POST jobs/user/toggle', {}],
    ['PUT secrets/other', { value: VALUE }],
    ['POST bulk-changes', { action: 'change', names: ['plain'], settings: { retries: 1 } }],
  ])('does not keep an operator from %s', (route, body) => {
    expect(sendAs('operator', route, body).status).toBeLessThan(300);
  });
});
