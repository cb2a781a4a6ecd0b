import { beforeEach, describe, expect, it } from 'vitest';
import { webhookRecipes } from '../../../../../src/notifications/webhook-recipes.ts';
import type { Role } from '../../../../../src/state/access/records.ts';
import { channelsOfList } from '../../../../../src/state/notifications/channels.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  api.state.adoptRules();
});

function send(method: string, path: string, body?: object, [role, jobs]: readonly [Role, string] = ['admin', '']) {
  const headers = personWithRoles(api, [role, jobs]);
  const answer = api.send(method, path, { headers, ...(body && { body: JSON.stringify(body) }) });
  const text = textOf(answer);
  return { status: answer.status, text, body: /^[[{]/.test(text) ? JSON.parse(text) : {} };
}

const setDefaults = (...to: readonly string[]) => send('PUT', '/v1/settings', { default_recipients: to });
const create = (name: string, fields: object = {}) =>
  send('POST', '/v1/jobs', {
    name,
    schedule: '@manually',
    executor: 'shell',
    executor_config: { command: 'true' },
    ...fields,
  });
const shop = ['operator', 'shop-'] as const;
const URL_RECIPIENT = 'slack:https://ann:PASSWORD@hooks.example/T0/SECRET';

describe('the setting default_recipients', () => {
  it('can only be changed by admins of all jobs, who alone can read its URLs', () => {
    const change = { default_recipients: ['ann@b.c', URL_RECIPIENT, 'mail:ann@b.c'] };
    for (const who of [
      ['operator', ''],
      ['admin', 'shop-'],
    ] as const)
      expect(send('PUT', '/v1/settings', change, who).status).toBe(403);
    expect(send('PUT', '/v1/settings', change).body.default_recipients).toEqual(['mail:ann@b.c', URL_RECIPIENT]);
    create('shop-a');
    for (const path of ['/v1/settings', '/v1/channels', '/v1/jobs/shop-a/recipients']) {
      const { text } = send('GET', path, undefined, shop);
      expect(text, path).toContain('hooks.example/***');
      expect(text, path).not.toMatch(/SECRET|PASSWORD/);
    }
  });

  it.each([
    ['webhook:ops', 'the webhook ops does not exist'],
    ['ping:https://hc.example/1', 'monitors one job'],
    ['start:mail:ann@b.c', "can't be limited to start"],
    ['slack:https://hooks.example/***', 'replace *** by the real URL'],
    ['ann', 'is not a valid recipient'],
  ])('rejects %s', (to, message) => {
    expect(setDefaults(to)).toMatchObject({ status: 400, body: { message: expect.stringContaining(message) } });
  });

  it('protects its webhooks from deletion', () => {
    send('PUT', '/v1/webhooks/ops', { url: 'https://chat.example' });
    setDefaults('failure:webhook:ops');
    expect(send('DELETE', '/v1/webhooks/ops').status).toBe(409);
    setDefaults();
    expect(send('DELETE', '/v1/webhooks/ops').status).toBe(200);
  });

  it('is shown as inherited, but not copied into jobs', () => {
    setDefaults('ann@b.c');
    create('a');
    create('b', { notify: { to: ['none'] } });
    expect(send('GET', '/v1/jobs/a/recipients').body).toEqual({
      source: 'default',
      recipients: [{ to: 'mail:ann@b.c', gets_failures: true }],
    });
    expect(send('GET', '/v1/jobs/b/recipients').body).toEqual({ source: 'none', recipients: [] });
    expect(send('GET', '/v1/jobs').text).not.toContain('ann@b.c');
  });
});

it('a job cannot opt out and have recipients', () => {
  expect(create('a', { notify: { to: ['none', 'ann@b.c'] } }).text).toContain('none means that nobody is notified');
});

describe('the jobs that notify nobody', () => {
  const unheard = (who?: readonly [Role, string]) => send('GET', '/v1/unheard-jobs', undefined, who).body;

  it('are those without any recipient, unless they are disabled or have opted out', () => {
    create('plain');
    create('shop-alarm', { notify: { slow_after: '5m' } });
    create('disabled', { disabled: true });
    create('out', { notify: { to: ['none'] } });
    create('own', { notify: { to: ['ann@b.c'] } });
    create('owned', { owner_email: 'ann@b.c' });
    create('processed', { processors: { email: {}, log: {} } });
    expect([unheard().count, unheard(shop).count]).toEqual([2, 1]);
    setDefaults('recovery:mail:ann@b.c');
    expect(unheard().count).toBe(2);
    setDefaults('ann@b.c');
    expect(unheard().count).toBe(0);
  });

  it.each([
    [{ on: ['output'], to: ['ann@b.c'] }, 1, 0],
    [{ on: ['success'] }, 1, 0],
    [{ to: ['default', 'output:mail:ann@b.c'] }, 1, 0],
    [{ to: ['default', 'ann@b.c'] }, 0, 0],
    [{ on: ['success'], to: ['ping:https://monitor.example/'] }, 0, 0],
  ])('with %j are %i, and %i with default recipients', (notify, before, after) => {
    expect(create('a', { notify }).status).toBe(201);
    expect(unheard().count).toBe(before);
    setDefaults('ops@b.c');
    expect(unheard().count).toBe(after);
  });

  it('stay dismissed until there have been default recipients', () => {
    create('plain');
    expect(send('PUT', '/v1/unheard-jobs/dismissal', undefined, ['operator', '']).status).toBe(403);
    send('PUT', '/v1/unheard-jobs/dismissal');
    expect(unheard()).toEqual({ count: 1, jobs: [expect.any(String)], dismissed: true });
    setDefaults('ann@b.c');
    setDefaults();
    expect(unheard()).toEqual({ count: 1, jobs: [expect.any(String)], dismissed: false });
  });
});

describe('a channel that does not deliver', () => {
  function fail(to: string, job: string): void {
    const failure = { reason: 'the server responded with 404', response: 'Cannot POST /T0/SECRET' };
    const channels = channelsOfList([to]).map((one) => ({
      ...one,
      atMs: api.state.nowMs,
      failure,
      job,
      isTest: false,
    }));
    api.state.apply({ type: 'recordDeliveries', nowMs: api.state.nowMs, channels, forgotten: [] });
  }

  it('is listed with its service, and only admins see the response', () => {
    send('PUT', '/v1/webhooks/ops', { url: 'https://chat.example', body: webhookRecipes[0]?.body });
    setDefaults('webhook:ops');
    fail('webhook:ops', 'payroll-a');
    const last = { delivered: false, reason: 'the server responded with 404', response: 'Cannot POST /T0/SECRET' };
    expect(send('GET', '/v1/channels').body).toMatchObject([
      { name: 'ops', service: 'Slack', is_default: true, last_delivery: last },
      { kind: 'mail', last_delivery: null },
    ]);
    const [{ id }] = send('GET', '/v1/problems', undefined, shop).body.nodes;
    for (const path of ['/v1/channels', '/v1/problems', `/v1/problems/${id}`]) {
      const { text } = send('GET', path, undefined, shop);
      expect(text, path).toContain('responded with 404');
      expect(text, path).not.toMatch(/SECRET|payroll/);
    }
  });

  it('is only shown to the team of its job if it is a URL in this job', () => {
    create('payroll-a', { notify: { to: [URL_RECIPIENT] } });
    fail(URL_RECIPIENT, 'payroll-a');
    const payroll = ['viewer', 'payroll-'] as const;
    const [problem] = send('GET', '/v1/problems', undefined, payroll).body.nodes;
    expect(problem.title).toContain('of payroll-a to slack:https://hooks.example/*** are not');
    expect(send('GET', '/v1/problems', undefined, shop).body.nodes).toEqual([]);
    expect(send('GET', `/v1/problems/${problem.id}`, undefined, shop).status).toBe(404);
  });
});
