import { beforeEach, describe, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

const path = '/v1/schedule-pauses';
const send = (method: string, target: string, body?: unknown, token?: string): [status: number, body: unknown] => {
  const headers = token === undefined ? {} : { headers: { authorization: `Bearer ${token}` } };
  const answer = api.send(method, target, {
    ...headers,
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  return [answer.status, JSON.parse(textOf(answer))];
};

describe('pauses of schedules', () => {
  it('are created, listed and ended', () => {
    api.state.setJob('invoices', { owner: 'billing' });
    const pause = {
      id: '1de66b1e',
      jobs: 'jobs of billing',
      selector: { owner: 'billing' },
      until: '2026-11-22T06:00:00Z',
      reason: 'upgrade',
      by: 'local',
      on_resume: 'run-once',
      ended: false,
    };
    const body = { selector: { owner: 'billing' }, until: '06:00', reason: 'upgrade' };
    expect(send('POST', path, body)).toMatchObject([201, pause]);
    expect(send('GET', path)).toMatchObject([200, [pause]]);
    expect(send('DELETE', `${path}/1de66b1e`)).toMatchObject([
      200,
      { ...pause, until: '2026-11-21T07:05:00Z', ended: true },
    ]);
    expect(send('GET', path)).toMatchObject([200, [{ ended: true }]]);
  });

  it('list the jobs that run when they end, except for disabled ones and those of other pauses', () => {
    api.state.adoptRules();
    const names = ['a-1', 'a-2', 'a-off', 'b-1', 'c-idle'];
    for (const name of names) api.state.setJob(name, { schedule: '@every 10s' });
    send('POST', path, { until: '06:00' });
    for (const name of names.slice(0, 4)) api.state.launch(name, 10_000);
    api.state.setJob('a-off', { schedule: '@every 10s', disabled: true });
    const jobs = `${path}/1de66b1e/jobs`;
    expect(send('GET', jobs)).toEqual([200, ['a-1', 'a-2', 'b-1']]);
    const headers = personWithRoles(api, ['viewer', 'a-']);
    expect(JSON.parse(textOf(api.send('GET', jobs, { headers })))).toEqual(['a-1', 'a-2']);
    api.uuid = '2de66b1e-5ac7-07e6-3630-439294d5d3a1';
    send('POST', path, { until: '06:00', selector: { jobs: 'a-' } });
    expect(send('GET', jobs)).toEqual([200, ['b-1']]);
  });

  it('a pause ends when the clocks are set forward if this skips the local time at which it should end', () => {
    api.state.apply({ type: 'setTimezone', timezone: 'Europe/Berlin', changedAtMs: null });
    api.state.nowMs = wallMs(Date.parse('2027-03-28T00:00:00Z'));
    expect(send('POST', path, { until: '02:30' })).toMatchObject([201, { until: '2027-03-28T03:00:00+02:00' }]);
  });

  it.each([
    ['until', {}, 'until is missing: it must be a string, such as "06:00"'],
    [
      'until',
      { until: '24:00' },
      'until must be a time such as "2026-12-24T06:00:00Z", a time of day such as "06:00", or a duration such as "2h"',
    ],
    ['until', { until: '2020-01-01T00:00:00Z' }, 'until must be in the future'],
    ['on_resume', { until: '06:00', on_resume: 'all' }, 'on_resume must be one of run-once, skip'],
    [
      'owner',
      { until: '06:00', owner: 'ops' },
      'unknown key "owner": expected selector, until, reason, on_resume, hold_planned',
    ],
    ['selector.owner', { until: '06:00', selector: { owner: 7 } }, 'selector.owner must be a string'],
    ['reason', { until: '06:00', reason: 'x'.repeat(201) }, 'reason must be a string with at most 200 characters'],
  ])('are rejected because of an invalid %s', (field, body, message) => {
    const answer = api.send('POST', path, { body: JSON.stringify(body) });
    expect([answer.status, JSON.parse(textOf(answer))]).toEqual([400, { code: 'pause_invalid', message }]);
    expect(header(answer, 'Carillon-Error-Field')).toBe(field);
  });
});

describe('a token that is limited to some jobs', () => {
  const tokenFor = (jobs: string): string => {
    const [, created] = send('POST', '/v1/tokens', { name: `for-${jobs}`, role: 'operator', jobs });
    return (created as { token: string }).token;
  };

  it('a token that is limited to some jobs can only pause these jobs, and only end their pauses', () => {
    for (const name of ['billing-a', 'web-a']) api.state.setJob(name, {});
    const token = tokenFor('billing-');
    api.asksForTokens = true;
    expect(send('POST', path, { until: '06:00' }, token)).toMatchObject([201, { selector: { jobs: 'billing-' } }]);
    const other = { until: '06:00', selector: { jobs: 'web-' } };
    expect(send('POST', path, other, token)).toMatchObject([400, { code: 'pause_invalid' }]);
    expect(send('DELETE', `${path}/1de66b1e`, undefined, token)[0]).toBe(200);
    api.asksForTokens = false;
    send('POST', path, { until: '06:00' });
    api.asksForTokens = true;
    expect(send('DELETE', `${path}/1de66b1e`, undefined, token)).toMatchObject([403, { code: 'not_allowed' }]);
  });
});

describe('a person with roles for several name prefixes', () => {
  beforeEach(() => {
    for (const name of ['billing-a', 'billing-nightly', 'shop-a', 'shop-import']) api.state.setJob(name, {});
  });

  it('a person only sees the names of their jobs in a pause', () => {
    send('POST', path, { selector: { names: ['billing-a', 'shop-a'] }, until: '06:00' });
    const headers = personWithRoles(api, ['operator', 'billing-']);
    expect(JSON.parse(textOf(api.send('GET', path, { headers })))).toMatchObject([
      { selector: { names: ['billing-a'] } },
    ]);
  });

  it('a person with roles for several job name prefixes can pause jobs by prefix or by name, and end these pauses', () => {
    const headers = personWithRoles(api, ['operator', 'billing-'], ['operator', 'shop-']);
    const request = (method: string, target: string, selector?: object) => {
      const body = selector === undefined ? {} : { body: JSON.stringify({ selector, until: '06:00' }) };
      const answer = api.send(method, target, { headers, ...body });
      return [answer.status, JSON.parse(textOf(answer))];
    };
    const message = expect.stringContaining('select one of these prefixes, such as with --jobs billing-');
    expect(request('POST', path, { owner: 'ops' })).toMatchObject([400, { code: 'pause_invalid', message }]);
    for (const selector of [{ jobs: 'shop-' }, { names: ['billing-nightly', 'shop-import'] }]) {
      const [status, pause] = request('POST', path, selector);
      expect([status, pause.selector]).toEqual([201, selector]);
      expect(request('GET', path)).toMatchObject([200, [{ selector }]]);
      expect(request('DELETE', `${path}/${pause.id}`)[0]).toBe(200);
    }
  });
});
