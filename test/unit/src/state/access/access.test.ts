import { beforeEach, describe, expect, it } from 'vitest';
import { limits as authenticationLimits } from '../../../../../actors/api/access/authentication.ts';
import { nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { limits as accessLimits } from '../../../../../src/state/access/audit-log.ts';
import type { Requester } from '../../../../../src/state/access/records.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { ApiHarness, header, type SentRequest, textOf } from '../../../../support/api/api-harness.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

function tokenOf(name: string, fields: object): string {
  const before = api.asksForTokens;
  api.asksForTokens = false;
  const answer = api.send('POST', '/v1/tokens', { body: JSON.stringify({ name, ...fields }) });
  api.asksForTokens = before;
  expect(answer.status, textOf(answer)).toBe(201);
  return (JSON.parse(textOf(answer)) as { token: string }).token;
}

const withToken = (token: string): SentRequest => ({ headers: { authorization: `Bearer ${token}` } });
const statusOf = (method: string, target: string, sent: SentRequest = {}): number =>
  api.send(method, target, sent).status;

describe('API tokens', () => {
  it('tokens are accepted in the Authorization, Dkron token and Cookie headers, even next to Basic credentials', () => {
    const token = tokenOf('ann', { role: 'viewer' });
    api.asksForTokens = true;
    const status = (headers: SentRequest['headers'] = {}): number => statusOf('GET', '/v1/pause', { headers });
    expect(status()).toBe(401);
    expect(status({ authorization: `bearer  ${token} ` })).toBe(200);
    expect(status({ dkronToken: token })).toBe(200);
    expect(status({ authorization: 'Basic YTpi', dkronToken: token })).toBe(200);
    expect(status({ cookie: `a=b; carillon_token=${token}; c=d` })).toBe(200);
    expect(status({ cookie: `xcarillon_token=${token}` })).toBe(401);
    expect(status({ authorization: token })).toBe(401);
  });

  it('tokens are valid until they expire or are revoked', () => {
    const token = tokenOf('ann', { role: 'viewer', expires_at: new Date(api.state.nowMs + 1_000).toISOString() });
    const other = tokenOf('bob', { role: 'admin' });
    api.asksForTokens = true;
    expect(statusOf('GET', '/v1/pause', withToken(token))).toBe(200);
    api.state.nowMs = wallMs(api.state.nowMs + 1_000);
    expect(statusOf('GET', '/v1/pause', withToken(token))).toBe(401);
    expect(statusOf('DELETE', '/v1/tokens/bob', withToken(other))).toBe(200);
    expect(statusOf('GET', '/v1/tokens', withToken(other))).toBe(401);
  });

  it('tokens that a server created for its own machine are deleted when the server is removed', () => {
    const { access } = api.state.reader;
    for (const node of ['n1', 'n2']) {
      const token = { hash: node, name: `server:${node}`, role: 'admin', jobs: '', expiresAtMs: null } as const;
      api.state.apply({
        type: 'changeAccess',
        change: { type: 'setToken', token: { ...token, createdAtMs: wallMs(0) } },
      });
    }
    expect(statusOf('DELETE', '/v1/servers/n2')).toBe(200);
    expect(access.tokens().map(({ name }) => name)).toEqual(['server:n1']);
  });

  it('a token that is restricted to a job name prefix gets 403 for all other jobs', () => {
    for (const name of ['a-1', 'b-1']) api.state.setJob(name);
    api.state.apply({ type: 'setAllowList', node: nodeName('n0'), prefixes: [''] });
    const job = (name: string, parent = ''): string =>
      JSON.stringify({ name, ...(parent === '' ? { schedule: '@manually' } : { parent_job: parent }) });
    const operator = withToken(tokenOf('ann', { role: 'operator', jobs: 'a-' }));
    api.asksForTokens = true;
    const set = (body: string): number => statusOf('POST', '/v1/jobs', { ...operator, body });
    expect([statusOf('GET', '/v1/jobs/a-1', operator), statusOf('GET', '/v1/jobs/b-1', operator)]).toEqual([200, 403]);
    // The response doesn't reveal whether the job exists.
    expect(statusOf('GET', '/v1/jobs/b-2', operator)).toBe(403);
    expect([set(job('a-2')), set(job('b-2')), set(job('a-3', 'a-1')), set(job('a-4', 'b-1'))]).toEqual([
      201, 403, 201, 403,
    ]);
  });

  it('a token that is restricted to a job name prefix only lists matching jobs and attempts', () => {
    for (const name of ['a-1', 'b-a-1', 'a-2']) api.state.setJob(name);
    for (const name of ['a-1', 'b-a-1']) api.state.launch(name, 10_000);
    const viewer = withToken(tokenOf('ann', { role: 'viewer', jobs: 'a-' }));
    api.asksForTokens = true;
    const listed = api.send('GET', '/v1/jobs', viewer);
    expect(header(listed, 'X-Total-Count')).toBe('2');
    expect((JSON.parse(textOf(listed)) as { name: string }[]).map(({ name }) => name)).toEqual(['a-1', 'a-2']);
    const busy = JSON.parse(textOf(api.send('GET', '/v1/busy', viewer))) as { job_name: string }[];
    expect(busy.map((attempt) => attempt.job_name)).toEqual(['a-1']);
    const attempts = JSON.parse(textOf(api.send('GET', '/v1/executions', viewer))) as { job_name: string }[];
    expect(attempts.map((attempt) => attempt.job_name)).toEqual(['a-1']);
    for (const [route, ofAll] of [
      ['/v1/executions', 200],
      ['/v1/launches?state=lost', 403],
    ] as const) {
      const of = (job: string): string => `${route}${route.includes('?') ? '&' : '?'}job=${job}`;
      expect([route, of('a-1'), of('b-a-1')].map((target) => statusOf('GET', target, viewer))).toEqual([
        ofAll,
        200,
        403,
      ]);
    }
    expect(statusOf('GET', '/v1/events?job=a-1', { ...viewer, isUpgrade: true })).toBe(101);
    expect(statusOf('GET', '/v1/events', { ...viewer, isUpgrade: true })).toBe(101);
    expect(statusOf('GET', '/v1/events?job=b-a-1', { ...viewer, isUpgrade: true })).toBe(403);
  });

  it('a token with the admin role for some jobs can only create, list and revoke tokens for these jobs', () => {
    tokenOf('all', { role: 'viewer' });
    const admin = withToken(tokenOf('ann', { role: 'admin', jobs: 'a-' }));
    api.asksForTokens = true;
    const make = (name: string, jobs: string): number =>
      statusOf('POST', '/v1/tokens', { ...admin, body: JSON.stringify({ name, role: 'operator', jobs }) });
    expect([make('one', 'a-x'), make('two', 'b-'), make('three', '')]).toEqual([201, 400, 400]);
    const listed = JSON.parse(textOf(api.send('GET', '/v1/tokens', admin))) as { name: string }[];
    expect(listed.map(({ name }) => name)).toEqual(['ann', 'one']);
    expect(statusOf('DELETE', '/v1/tokens/all', admin)).toBe(404);
    expect(statusOf('PUT', '/v1/settings', { ...admin, body: '{"tokens":"everywhere"}' })).toBe(403);
  });
});

describe('login sessions', () => {
  it('login sessions use an HttpOnly, SameSite=Strict cookie that logout clears', () => {
    const token = tokenOf('ann', { role: 'viewer' });
    api.asksForTokens = true;
    const begun = api.send('POST', '/v1/login', { body: JSON.stringify({ token }) });
    const cookie = header(begun, 'Set-Cookie') ?? '';
    expect(cookie).toMatch(/^carillon_token=\w+; Path=\/; Max-Age=\d+; HttpOnly; SameSite=Strict$/);
    const [pair = ''] = cookie.split(';');
    const who = api.send('GET', '/v1/whoami', { headers: { cookie: pair } });
    expect(JSON.parse(textOf(who))).toEqual({
      name: 'ann',
      role: 'viewer',
      jobs: '',
      tokens_needed: true,
      open_to_network: false,
    });
    const ended = api.send('POST', '/v1/logout', { headers: { cookie: pair } });
    expect(header(ended, 'Set-Cookie')).toMatch(/^carillon_token=; .*Max-Age=0;/);
  });
});

describe('invalid tokens', () => {
  it('after too many invalid tokens, only tokens that were used successfully before are accepted', () => {
    const right = withToken(tokenOf('ann', { role: 'viewer' }));
    const later = withToken(tokenOf('bob', { role: 'viewer' }));
    api.asksForTokens = true;
    const ask = (sent: SentRequest): number => statusOf('GET', '/v1/pause', sent);
    expect(ask(right)).toBe(200);
    for (let tries = 0; tries < authenticationLimits.maxInvalidTokenAttempts; tries += 1)
      expect(ask(withToken(`x${tries}`))).toBe(401);
    expect([ask(withToken('y')), ask(later), ask(right)]).toEqual([429, 429, 200]);
    api.state.nowMs = wallMs(api.state.nowMs + authenticationLimits.invalidTokenPenaltyMs);
    expect([ask(later), ask(withToken('y')), ask(withToken('z'))]).toEqual([200, 401, 429]);
  });
});

describe('the audit log', () => {
  const by = (atMs: number): Requester => ({ who: 'ann', from: '10.0.0.1', atMs: wallMs(atMs) });

  it('the audit log records successful changes, but not rejected ones', () => {
    const { state } = api;
    const { nowMs } = state;
    state.setJob('a');
    state.apply({ type: 'setDisabled', nowMs, name: state.job('a').name, disabled: true, next: null, by: by(5) });
    state.apply({ type: 'deleteJob', name: state.job('a').name, by: by(6) });
    state.apply({ type: 'deleteExecutions', name: 'none' as never, by: by(7) });
    expect(JSON.parse(textOf(api.send('GET', '/v1/audit')))).toEqual([
      { at: '1970-01-01T00:00:00.006Z', who: 'ann', from: '10.0.0.1', action: 'job_deleted', about: 'a' },
      { at: '1970-01-01T00:00:00.005Z', who: 'ann', from: '10.0.0.1', action: 'job_disabled', about: 'a' },
    ]);
    const page = api.send('GET', '/v1/audit?_start=1&_end=2');
    expect([header(page, 'X-Total-Count'), (JSON.parse(textOf(page)) as object[]).length]).toEqual(['2', 1]);
  });

  it('the audit log names the jobs of problems, pauses and reruns, which only have IDs', () => {
    const { state } = api;
    const { nowMs } = state;
    state.adoptRules();
    const times = { fromMs: nowMs, toMs: nowMs };
    for (const name of ['load', 'report', 'mail']) state.setJob(name);
    const names = ['load', 'report', 'mail'].map((name) => state.job(name).name);
    const value = { cause: '5cf0d032', who: 'ann', note: '', atMs: nowMs, untilMs: null, jobs: 3, prefix: '' };
    const selector = { ...everyJob, owner: 'Billing' };
    const pause = { id: '1a2b3c4d', selector, untilMs: wallMs(nowMs + 60_000), by: 'ann', reason: '' };
    const request = { ...times, causes: ['failed'], selector: everyJob, skipsRecovered: false } as const;
    const steps = names.map((job) => ({ job, scheduledAtMs: nowMs, cause: 'failed', after: [] }) as const);
    const changes: readonly Command[] = [
      { type: 'acknowledge', cause: value.cause, value: { ...value, state: 'failed', names } },
      { type: 'acknowledge', cause: value.cause, value: null },
      { type: 'acknowledge', cause: value.cause, value: { ...value, state: 'failed', names: [] } },
      { type: 'pauseSchedules', pause: { ...pause, fromMs: nowMs, onResume: 'skip', isEnded: false } },
      { type: 'resumeSchedules', id: pause.id, nowNs: wallNsOf(nowMs), jobs: 0 },
      { type: 'startRerun', nowNs: wallNsOf(nowMs), plan: 'p', who: 'ann', request, atOnce: 1, steps },
      { type: 'stopRerun', nowNs: wallNsOf(nowMs), id: 1 },
    ];
    for (const change of changes) state.apply({ ...change, by: by(5) });
    const entries = JSON.parse(textOf(api.send('GET', '/v1/audit'))) as readonly Record<string, string>[];
    expect(entries.map(({ action, about, jobs }) => [action, about, jobs]).toReversed()).toEqual([
      ['trouble_acknowledged', '5cf0d032', 'load and 2 more'],
      ['acknowledgement_deleted', '5cf0d032', 'load and 2 more'],
      ['trouble_acknowledged', '5cf0d032', '3 jobs'],
      ['schedules_paused', '1a2b3c4d: jobs of Billing', undefined],
      ['schedules_resumed', '1a2b3c4d', 'jobs of Billing'],
      ['rerun_started', 'load and 2 more', undefined],
      ['rerun_stopped', '1', 'load and 2 more'],
    ]);
  });

  it('the audit log drops records older than the retention period, even after a restart', () => {
    const state = new StateHarness();
    const note = (atMs: number): void => {
      state.apply({ type: 'note', action: 'node_paused', about: 'n0', by: by(atMs) });
    };
    for (const atMs of [1, 2, 3]) note(atMs);
    state.restart();
    note(accessLimits.auditMs + 3);
    expect(state.reader.access.audit.range()).toEqual({ first: 2, end: 4 });
    expect(state.reader.access.audit.record(1)).toBeUndefined();
    expect(state.reader.access.audit.record(2)?.atMs).toBe(3);
  });
});
