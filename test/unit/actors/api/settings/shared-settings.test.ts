import { beforeEach, describe, expect, it } from 'vitest';
import type { Role } from '../../../../../src/state/access/records.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

let api: ApiHarness;

const put = (path: string, body: object): void =>
  expect(api.send('PUT', path, { body: JSON.stringify(body) }).status, path).toBe(200);

/** The response to a person with this role for the jobs whose names begin with `jobs`. */
function readAs(role: Role, path: string, jobs = ''): ReturnType<typeof JSON.parse> {
  const answer = api.send('GET', path, { headers: personWithRoles(api, [role, jobs]) });
  expect(answer.status, path).toBe(200);
  return JSON.parse(textOf(answer));
}

beforeEach(() => {
  api = new ApiHarness();
});

describe('webhooks', () => {
  const headers = ['Authorization: Bearer abc:def'];

  it('are shown to viewers without anything that can contain a secret, and completely to admins', () => {
    const webhook = { url: 'https://chat.example/hooks/T1/x', headers, body: '{"key":"abc"}', accepted: 'ok' };
    put('/v1/webhooks/ops', webhook);
    expect(readAs('viewer', '/v1/webhooks')).toEqual([
      { name: 'ops', url: 'https://chat.example/***', headers: ['Authorization: ***'], body: '***', accepted: 'ok' },
    ]);
    expect(readAs('admin', '/v1/webhooks')).toEqual([{ name: 'ops', ...webhook }]);
    // An admin of some jobs can't change webhooks.
    expect(readAs('admin', '/v1/webhooks', 'shop-')).toEqual(readAs('viewer', '/v1/webhooks'));
  });

  it.each([
    ['https://chat.example', 'https://chat.example/***'],
    ['https://chat.example:8443?key=abc', 'https://chat.example:8443/***'],
    ['https://ann:abc@chat.example/a', 'https://chat.example/***'],
    ['https://api.example/bot${secret.bot}/{{if .Link}}abc{{end}}', 'https://api.example/***'],
    ['https://abc{{.JobName}}.example/', '***'],
    ['{{if .IsProblem}}https://chat.example/abc{{else}}https://chat.example/def{{end}}', '***'],
    ['${secret.bot}', '***'],
  ])('with the URL %s are shown to viewers as %s', (url, shown) => {
    put('/v1/secrets/bot', { value: 'https://chat.example/1' });
    put('/v1/webhooks/ops', { url });
    expect(readAs('viewer', '/v1/webhooks')).toMatchObject([{ url: shown, body: '' }]);
  });
});

it('viewers can read summaries, but not the secret parts of chat addresses', () => {
  put('/v1/summaries/night', { at: '07:30', to: ['mail:ops@example.com', 'slack:https://chat.example/T1/x'] });
  expect(readAs('viewer', '/v1/summaries')).toMatchObject([
    { name: 'night', at: '07:30', to: ['mail:ops@example.com', 'slack:https://chat.example/***'] },
  ]);
  expect(readAs('admin', '/v1/summaries')).toMatchObject([{ to: [{}, 'slack:https://chat.example/T1/x'] }]);
});

it('callers who may only read some jobs see the summaries, tokens and login groups that concern these jobs', () => {
  api.state.setJob('shop-sync', { owner: 'shop' });
  api.state.setJob('bank-sync', { owner: 'bank' });
  for (const owner of ['', 'shop', 'bank'])
    put(`/v1/summaries/for-${owner || 'all'}`, { at: '07:30', owner, to: ['mail:ops@example.com'] });
  for (const jobs of ['', 'shop-', 'bank-'])
    api.send('POST', '/v1/tokens', { body: JSON.stringify({ name: `ci-${jobs}`, role: 'operator', jobs }) });
  const names = (path: string, jobs: string): readonly string[] =>
    readAs('viewer', path, jobs).map(({ name }: { readonly name: string }) => name);
  expect(names('/v1/summaries', 'shop-')).toEqual(['for-all', 'for-shop']);
  expect(names('/v1/tokens', 'shop-')).toEqual(['ci-shop-']);
  expect(names('/v1/tokens', '')).toEqual(['ci-', 'ci-bank-', 'ci-shop-']);
  const headers = personWithRoles(api, ['viewer', 'shop-']);
  const own = { group: 'staff', role: 'viewer', jobs: 'shop-' };
  const groups = JSON.stringify([own, { group: 'bankers', role: 'operator', jobs: 'bank-' }]);
  api.send('PUT', '/v1/login/groups', { body: groups });
  expect(JSON.parse(textOf(api.send('GET', '/v1/login/groups', { headers })))).toEqual([own]);
});

it('viewers can list notification channels and templates for webhooks', () => {
  expect(readAs('viewer', '/v1/notifications')).toEqual([{ kind: 'mail', to: '', place: 'localhost:25' }]);
  expect(readAs('viewer', '/v1/webhook-recipes')).not.toEqual([]);
});
