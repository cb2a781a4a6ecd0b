import { beforeEach, describe, expect, it } from 'vitest';
import { loginLimits } from '../../../../../actors/api/access/limits.ts';
import { LoginRefused } from '../../../../../actors/api/access/sso/provider.ts';
import { expiredSessions, limits } from '../../../../../actors/api/access/sso/sessions.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import type { LoginSession } from '../../../../../src/state/access/records.ts';
import { type Grant, selectGrant } from '../../../../../src/state/access/sessions.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';
import { type FakeLoginProvider, withSingleSignOn } from '../../../../support/api/login-provider.ts';

let api: ApiHarness;
let provider: FakeLoginProvider;
let token = '';
beforeEach(() => {
  api = new ApiHarness();
  provider = withSingleSignOn(api);
  token = JSON.parse(textOf(api.send('POST', '/v1/login/device/token', { body: '{"device_code":"d"}' }))).token;
  api.asksForTokens = true;
});

const status = (): number => api.send('GET', '/v1/jobs', { headers: { authorization: `Bearer ${token}` } }).status;
const pass = (ms: number): void => {
  api.state.nowMs = wallMs(api.state.nowMs + ms);
};

describe('a session of a person who has logged in with single sign-on', () => {
  it('is confirmed by the provider every 15 minutes while it is in use', () => {
    pass(limits.sessionRefreshMs - 1);
    expect([status(), provider.refreshes]).toEqual([200, 0]);
    pass(1);
    expect([status(), status(), provider.refreshes]).toEqual([200, 200, 1]);
    // The session isn't used for three days.
    pass(3 * 86_400_000);
    expect([status(), provider.refreshes]).toEqual([200, 2]);
  });

  it('ends when the provider refuses to confirm it', () => {
    provider.error = new LoginRefused('blocked');
    expect(status()).toBe(200);
    pass(limits.sessionRefreshMs);
    expect(status()).toBe(401);
    provider.error = null;
    expect(status()).toBe(401);
  });

  it('ends if the person is now in too many groups, and the next login explains this', () => {
    provider.login = { ...provider.login, groups: [], hasTooManyGroups: true };
    pass(limits.sessionRefreshMs);
    expect(status()).toBe(401);
    const again = api.send('POST', '/v1/login/device/token', { body: '{"device_code":"d"}' });
    expect([again.status, header(again, 'Carillon-Error')]).toEqual([
      403,
      expect.stringMatching(/provider has not sent your groups.*too many.*set --oidc-groups-claim/),
    ]);
  });

  it('remains valid for 8 hours after the last confirmation while the provider is down', () => {
    provider.error = new Error('connection refused');
    pass(loginLimits.unconfirmedSessionMs - 1);
    expect([status(), status(), provider.refreshes]).toEqual([200, 200, 1]);
    pass(1);
    expect(status()).toBe(401);
    provider.error = null;
    pass(limits.providerRetryMs);
    expect(status()).toBe(200);
  });

  it('does not delay requests while the provider is down', () => {
    provider.error = new Error('time limit');
    pass(limits.sessionRefreshMs);
    expect(status()).toBe(200);
    // The provider accepts connections, but doesn't respond.
    provider.isSilent = true;
    pass(limits.providerRetryMs);
    expect([status(), status(), provider.refreshes]).toEqual([200, 200, 2]);
  });

  it('is used without a confirmation while there is no leader', () => {
    pass(limits.sessionRefreshMs);
    api.leader = null;
    expect([status(), provider.refreshes]).toEqual([200, 0]);
  });

  it('does not reveal the tokens of the provider in the state', () => {
    const [session] = api.state.reader.list('sessions');
    const stored = Buffer.from(session?.sealed ?? []).toString('latin1');
    expect(stored.length).toBeGreaterThan(30);
    expect(stored).not.toContain('"r"');
    expect(session?.hash).not.toContain(token);
  });
});

it('the cookies of a login are HttpOnly, and Secure behind a proxy that uses HTTPS', () => {
  Object.assign(api.services.access, { publicUrl: 'https://example.com/jobs/' });
  const begun = api.send('GET', '/v1/login/sso?page=fleet%3Fa%3D1');
  const cookie = header(begun, 'Set-Cookie') ?? '';
  expect(cookie).toMatch(/^carillon_attempt=\S+; Path=\/; Max-Age=900; HttpOnly; SameSite=Lax; Secure$/);
  const ended = api.send('GET', '/v1/login/callback?code=c', { headers: { cookie: cookie.split(';')[0] ?? '' } });
  expect(header(ended, 'Location')).toBe('../../ui/fleet?a=1');
  expect(header(ended, 'Set-Cookie')).toMatch(/^carillon_token=\w+; Path=\/; .*; HttpOnly; SameSite=Strict; Secure$/);
});

it('the page to open after a login is always a page of the web UI', () => {
  const others = [
    '//other.example/',
    'https://other.example/',
    '%0d%0aX-Y: 1',
    '../v1/jobs',
    '..\\..\\other',
    '😀'.repeat(600),
  ];
  for (const page of others) {
    const begun = api.send('GET', `/v1/login/sso?page=${encodeURIComponent(page)}`);
    const cookie = (header(begun, 'Set-Cookie') ?? '').split(';')[0] ?? '';
    const place = header(api.send('GET', '/v1/login/callback?code=c', { headers: { cookie } }), 'Location') ?? '';
    const { origin, pathname } = new URL(place, 'https://example.com/v1/login/callback');
    expect([origin, pathname.startsWith('/ui/')]).toEqual(['https://example.com', true]);
  }
});

it('a login removes sessions that were not used for 30 days, and the oldest ones if there are too many', () => {
  const session = (at: number): LoginSession => ({
    hash: String(at),
    name: '',
    groups: [],
    sealed: new Uint8Array(),
    refresh: '',
    confirmedAtMs: wallMs(at),
    refreshAtMs: wallMs(0),
    refreshEndsMs: wallMs(0),
  });
  expect(expiredSessions([2, 1, 0].map(session), wallMs(loginLimits.sessionMs + 2))).toEqual(['0', '1']);
  const many = Array.from({ length: limits.sessions }, (_, at) => session(at));
  expect(expiredSessions(many, wallMs(limits.sessions))).toEqual(['0']);
});

it.each([
  ['viewer', '', { role: 'viewer', jobs: '', others: ['a-', 'b-'] }],
  ['viewer', 'a-1', { role: 'operator', jobs: 'a-', others: ['', 'b-'] }],
  ['operator', '', { role: 'operator', jobs: 'a-', others: ['b-'] }],
  ['operator', 'b-1', { role: 'operator', jobs: 'b-', others: ['a-'] }],
  ['admin', '', { role: 'operator', jobs: 'a-', others: [] }],
] as const)(
  'a person with several roles uses one that is sufficient for a request that needs the role %s for the job "%s"',
  (role, job, used) => {
    const grants = [
      { role: 'operator', jobs: 'a-' },
      { role: 'viewer', jobs: '' },
      { role: 'operator', jobs: 'b-' },
    ] as const;
    expect(selectGrant([...grants], role, job)).toEqual(used);
  },
);

it('a person with roles for several job name prefixes sees only the jobs with the selected prefix', () => {
  const grants = [{ role: 'operator', jobs: 'a-' } as const, { role: 'viewer', jobs: 'shop-' } as const] as const;
  const jobsFor = (chosen: string, all: readonly Grant[] = []): string =>
    selectGrant([...grants, ...all], 'viewer', '', chosen).jobs;
  expect([jobsFor(''), jobsFor('shop-'), jobsFor('other-')]).toEqual(['a-', 'shop-', 'a-']);
  expect(jobsFor('shop-', [{ role: 'viewer', jobs: '' }])).toBe('');
});

describe('a person who was authenticated by a trusted proxy', () => {
  const headers = { forwardedUser: 'gil', forwardedGroups: 'chess, staff' };
  const whoami = (more: object = {}) =>
    JSON.parse(textOf(api.send('GET', '/v1/whoami', { headers: { ...headers, ...more } })));
  beforeEach(() => {
    api.trustedProxy = '127.0.0.1';
  });

  it('a person whom a proxy has authenticated has the roles of their groups, and can only be logged out by the proxy', () => {
    expect(whoami()).toMatchObject({ name: 'gil', role: 'operator', jobs: 'a-', proxied: true });
    api.trustedProxy = '127.0.0.2';
    expect(whoami()).toMatchObject({ name: null });
  });

  it('a person without permissions sees the reason, and can use a token instead', () => {
    const strange = { forwardedGroups: 'chess' };
    expect(whoami(strange)).toMatchObject({ name: null, refusal: expect.stringContaining('has a role: chess') });
    expect(whoami({ ...strange, cookie: `carillon_token=${token}` })).toMatchObject({ name: 'ann@example.com' });
    // Some proxies send their own tokens in this header.
    expect(whoami({ authorization: 'Bearer eyJhbGciOi' })).toMatchObject({ name: 'gil' });
  });
});
