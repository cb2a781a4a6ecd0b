import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { HttpAnswer } from '../support/api/http-client.ts';
import { cli } from '../support/cli/cli.ts';
import { needsLoopbackRange } from '../support/processes/loopback.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { OpenIdProvider, Visitor } from '../support/services/openid-provider.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, openBrowser, openPage } from './support/browser.ts';

/** The IP address of a proxy that authenticates users. */
const proxy = '127.0.0.5';

const files = new TemporaryFolder();
let provider: OpenIdProvider;
let nodes: readonly NodeProcess[] = [];
let admin = '';

const nodeAt = (at: number): NodeProcess => {
  const node = nodes[at];
  if (node === undefined) throw new Error(`there is no server ${at}`);
  return node;
};

interface Sent {
  readonly token?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly from?: string;
}

const ask = (request: string, { token = admin, body, headers = {}, from }: Sent = {}, node = nodeAt(0)) => {
  const [method = '', target = ''] = request.split(' ');
  return node.request(
    {
      method,
      path: target,
      headers: { ...(token === '' ? {} : { authorization: `Bearer ${token}` }), ...headers },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    },
    from === undefined ? {} : { from },
  );
};
const json = ({ text }: HttpAnswer) => JSON.parse(text);
const statusesOf = async (request: string, token: string): Promise<readonly number[]> =>
  (await Promise.all(nodes.map((node) => ask(request, { token }, node)))).map(({ status }) => status);

const documentation = readFileSync(path.resolve(import.meta.dirname, '../../docs/operate/company-login.md'), 'utf8');
/** The groups and their roles from the table in the documentation. */
const documentedGroups = [
  ...documentation.matchAll(/^\| `([^`]+)` \| `(admin|operator|runner|viewer)` \| (?:`([^`]+)` )?\|$/gm),
].map(([, group, role, jobs = '']) => ({ group, role, jobs }));

/** The settings from the documentation as flags, but with the identity provider of this test. */
function documentedFlags({ issuer, clientSecret }: OpenIdProvider): readonly string[] {
  const settings: Readonly<Record<string, string>> = parse(/```yaml\n(.*?)```/s.exec(documentation)?.[1] ?? '');
  files.write('secret', clientSecret);
  const own = { 'oidc-issuer': issuer, 'oidc-client-secret-file': path.join(files.path, 'secret') };
  expect(Object.keys(settings)).toEqual(expect.arrayContaining(Object.keys(own)));
  // The servers have different URLs, because there is no load balancer.
  return Object.entries({ ...settings, ...own }).flatMap(([name, value]) =>
    name === 'public-url' ? [] : [`--${name}=${value}`],
  );
}

const setGroups = async (groups: readonly object[]): Promise<void> => {
  const answer = await ask('PUT /v1/login/groups', { body: groups });
  expect(answer.status, answer.text).toBe(200);
};

beforeAll(async () => {
  provider = await OpenIdProvider.listen();
  const flags = [fewThreads, `--trusted-proxy=${proxy}`, ...documentedFlags(provider)];
  nodes = await NodeProcess.startCluster({ servers: 2, flags });
  // The servers have started although the provider was down.
  await provider.open(nodes.map(({ url }) => url));
  admin = await nodeAt(0).ownToken();
  expect(documentedGroups).toHaveLength(3);
  await setGroups(documentedGroups);
}, 120_000);
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.dispose()));
  provider?.close();
  files.remove();
});

/** Logs in as this person. Afterwards, the returned visitor contains the URL and the content of the last page. */
async function logIn(login: string, groups: string[]): Promise<Visitor> {
  provider.people[login] = { email: `${login}@example.com`, groups };
  const visitor = new Visitor();
  await visitor.open(`${nodeAt(0).url}/v1/login/sso?page=jobs`);
  await visitor.submit({ login });
  return visitor;
}

/** The secrets of all sessions that were started with `tokenOf`. */
const sessions: string[] = [];

/** Logs in and returns the token of the session. `refreshes`: whether the session must be refreshed after a second. */
async function tokenOf(login: string, groups: string[], refreshes = false): Promise<string> {
  provider.tokenSeconds = refreshes ? 1 : 600;
  const visitor = await logIn(login, groups);
  expect(visitor.url, visitor.page).toBe(`${nodeAt(0).url}/ui/jobs`);
  const token = visitor.cookies.get('carillon_token') ?? '';
  sessions.push(token);
  return token;
}

describe('single sign-on', () => {
  it('starts a session that all servers accept, with the permissions of all groups of the person', async () => {
    const token = await tokenOf('ann', ['billing', 'chess']);
    for (const node of nodes) {
      const who = json(await ask('GET /v1/whoami?consistent', { token }, node));
      expect(who).toMatchObject({ name: 'ann@example.com', role: 'viewer', jobs: '' });
    }
    const body = { schedule: '@manually', executor: 'http', executor_config: { method: 'GET', url: nodeAt(0).url } };
    expect((await ask('PUT /v1/jobs/other', { body: { ...body, name: 'other' } })).status).toBe(201);
    const [own, other] = [
      await ask('PUT /v1/jobs/billing-a', { token, body: { ...body, name: 'billing-a' } }),
      await ask('PUT /v1/jobs/other', { token, body: { ...body, name: 'other' } }),
    ];
    expect([own.status, other.status]).toEqual([201, 403]);
    expect(json(await ask('GET /v1/jobs', { token })).map(({ name }: { name: string }) => name)).toContain('other');
    const audit: readonly { readonly who: string; readonly action: string }[] = json(await ask('GET /v1/audit'));
    const byAnn = audit.filter(({ who }) => who === 'ann@example.com').map(({ action }) => action);
    expect(byAnn).toEqual(['job_set', 'logged_in']);
  });

  it('refreshes a session only once if several servers receive requests at the same time', async () => {
    const token = await tokenOf('bob', [], true);
    // The provider accepts each refresh token only once.
    const before = provider.refreshes;
    const isRefreshed = async (): Promise<boolean> => {
      expect(await statusesOf('GET /v1/jobs', token)).toEqual([200, 200]);
      return provider.refreshes >= before + 2;
    };
    await waitUntil(isRefreshed, { what: 'the session was refreshed twice' });
  });

  it('applies changed groups at the next refresh, and ends the session if the provider refuses', async () => {
    const token = await tokenOf('cleo', [], true);
    expect((await ask('GET /v1/audit', { token })).status).toBe(403);
    provider.people.cleo = { email: 'cleo@example.com', groups: ['platform'] };
    const isAdmin = async (): Promise<boolean> => (await ask('GET /v1/audit', { token })).status === 200;
    await waitUntil(isAdmin, { what: 'the new group has an effect' });
    provider.people.cleo = undefined;
    const hasEnded = async (): Promise<boolean> => (await ask('GET /v1/jobs', { token })).status === 401;
    await waitUntil(hasEnded, { what: 'the session has ended' });
    expect(await statusesOf('GET /v1/jobs', token)).toEqual([401, 401]);
  });

  it('ends the session if its tokens were revoked at the provider', async () => {
    const token = await tokenOf('joe', [], true);
    await provider.revokeLatest();
    const hasEnded = async (): Promise<boolean> => (await ask('GET /v1/jobs', { token })).status === 401;
    await waitUntil(hasEnded, { what: 'the session has ended' });
  });

  it('a person whose groups have no role is told which groups these are, and where an admin can give them a role', async () => {
    await setGroups([{ group: 'platform', role: 'admin' }]);
    try {
      const { page, cookies } = await logIn('dan', ['chess', '<b>choir</b>']);
      expect(page).toContain('none of your groups has a role: chess, &lt;b&gt;choir&lt;/b&gt;');
      expect(page).toContain('Settings, Login groups');
      expect(cookies.has('carillon_token')).toBe(false);
    } finally {
      await setGroups(documentedGroups);
    }
  });

  it.each([
    ['is for another client', { aud: 'other' }, false],
    ['has expired', { exp: 1_700_000_000 }, false],
    ['is from another provider', { iss: 'https://other.example' }, false],
    ['belongs to another attempt', { nonce: 'other' }, false],
    ['is signed with another key', {}, true],
  ])('rejects an ID token that %s', async (_, changed, hasOtherKey) => {
    provider.forge = (claims) => ({ claims: { ...claims, ...changed }, hasOtherKey });
    try {
      const { page, cookies } = await logIn('eve', ['platform']);
      expect(page).toContain('The login was refused');
      expect(cookies.has('carillon_token')).toBe(false);
    } finally {
      provider.forge = null;
    }
  });

  it('rejects a login that was started in another browser', async () => {
    const [victim, attacker] = [new Visitor(), new Visitor()];
    const url = `${nodeAt(0).url}/v1/login/callback?code=c&state=s&iss=${provider.issuer}`;
    expect((await victim.open(url)).status).toBe(403);
    await attacker.open(`${nodeAt(0).url}/v1/login/sso`);
    expect((await attacker.open(url)).status).toBe(403);
    expect(attacker.page).toContain('state');
  });

  it('logs in from the command line with `carillon login --sso`, and out with `carillon logout`', async () => {
    const home = new TemporaryFolder();
    const machine = { environment: { CARILLON_API: nodeAt(1).url }, homeDirectory: home.path };
    const file = path.join(home.path, '.carillon/logins');
    const withLogin = () => ({ ...machine, files: { [file]: readFileSync(file, 'utf8') } });
    try {
      provider.people.fay = { email: 'fay@example.com', groups: [] };
      const login = cli(['login', '--sso'], machine);
      await waitUntil(async () => provider.deviceUrl !== '', { what: 'the CLI has requested a code' });
      const visitor = new Visitor();
      await visitor.open(provider.deviceUrl);
      for (const fields of [{}, {}, { login: 'fay' }]) await visitor.submit(fields);
      expect(await login).toMatchObject({ exitCode: 0, out: expect.stringContaining('as fay@example.com') });
      expect((await cli(['jobs', 'list'], withLogin())).exitCode).toBe(0);
      const before = withLogin();
      expect((await cli(['logout'], before)).exitCode).toBe(0);
      expect((await cli(['jobs', 'list'], before)).exitCode).toBe(3);
    } finally {
      home.remove();
    }
  });

  it('accepts the name and groups of a person only from a trusted proxy', needsLoopbackRange, async () => {
    const headers = { 'x-forwarded-user': 'gil', 'x-forwarded-groups': 'chess, platform' };
    const who = async (from: string, token = '') => json(await ask('GET /v1/whoami', { token, headers, from })).name;
    expect([await who(proxy), await who('127.0.0.6'), await who(proxy, admin)]).toEqual(['gil', null, 'server:s1']);
    const body = { size: 2 };
    expect((await ask('PUT /v1/pools/disks', { token: '', headers, from: proxy, body })).status).toBe(200);
    expect((await ask('PUT /v1/pools/disks', { token: '', headers, from: '127.0.0.6', body })).status).toBe(401);
    expect(json(await ask('GET /v1/audit'))[0]).toMatchObject({ who: 'gil', about: 'disks' });
  });
});

describe('the login page with single sign-on', needsBrowser, () => {
  let browser: Browser;
  beforeAll(async () => {
    // The browser must not contact any other machine.
    browser = await openBrowser(['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1']);
  });
  afterAll(() => browser?.close());

  it('returns to the same page after the login, and also logs out of the provider', async () => {
    provider.tokenSeconds = 600;
    provider.people.hal = { email: 'hal@example.com', groups: ['platform'] };
    const { page } = await openPage(browser, nodeAt(0).url);
    const addresses: string[] = [];
    page.on('request', (request) => addresses.push(request.url()));
    await page.goto('/ui/settings#login-groups');
    const button = page.getByRole('link', { name: 'Continue with single sign-on' });
    await button.waitFor();
    expect(await barriersOf(page, 'login with single sign-on')).toEqual([]);
    await button.click();
    await page.locator('input[name=login]').fill('hal');
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.waitForURL('**/ui/settings#login-groups');
    await page.getByRole('button', { name: 'Logged in as hal@example.com, admin' }).waitFor();
    const [secret] = (await page.context().cookies()).filter(({ name }) => name === 'carillon_token');
    expect(secret).toMatchObject({
      httpOnly: true,
      sameSite: 'Strict',
      value: expect.stringMatching(/^carillon_login_/),
    });
    const readable = await page.evaluate('JSON.stringify([document.cookie, {...localStorage}, {...sessionStorage}])');
    for (const text of [readable, ...addresses]) expect(text).not.toContain(secret?.value);

    const section = page.getByRole('region', { name: 'Login groups' });
    await section.getByRole('row').filter({ hasText: 'Everyone' }).getByText('View').waitFor();
    await section.getByRole('button', { name: 'New login group' }).click();
    await page.getByLabel('Group', { exact: true }).fill('shop');
    await page.getByLabel('Limit to jobs whose names begin with').fill('shop-');
    await page.getByRole('button', { name: 'Save' }).click();
    await section.getByText('Names that begin with shop-').waitFor();
    expect(json(await ask('GET /v1/login/groups')).at(-1)).toEqual({ group: 'shop', role: 'viewer', jobs: 'shop-' });

    await page.getByRole('button', { name: 'Logged in as hal@example.com, admin' }).click();
    await page.getByRole('menuitem', { name: 'Log out' }).click();
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.waitForURL('**/ui/');
    await button.click();
    await page.locator('input[name=login]').waitFor();
    await page.close();
  });
});

it('a person with roles for several prefixes can switch between their jobs', needsBrowser, async () => {
  const browser = await openBrowser();
  try {
    await setGroups(['a', 'b'].map((group) => ({ group, role: 'viewer', jobs: `${group}-` })));
    const body = { schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } };
    for (const name of ['a-1', 'b-1']) await ask(`PUT /v1/jobs/${name}`, { body: { ...body, name } });
    const value = await tokenOf('kim', ['a', 'b']);
    const { page } = await openPage(browser, nodeAt(0).url);
    await page.context().addCookies([{ name: 'carillon_token', value, url: nodeAt(0).url }]);
    await page.goto('/ui/jobs');
    await page.getByRole('link', { name: 'a-1' }).waitFor();
    await page.getByRole('button', { name: 'Logged in as kim@example.com, viewer' }).click();
    await page.getByRole('menuitem', { name: 'Show jobs that begin with b-' }).click();
    await page.getByRole('link', { name: 'b-1' }).waitFor();
    expect(await page.getByRole('link', { name: 'a-1' }).count()).toBe(0);
  } finally {
    await setGroups(documentedGroups);
    await browser.close();
  }
});

it('while the provider is down, sessions and tokens remain valid, but nobody can log in', async () => {
  const token = await tokenOf('ida', [], true);
  provider.isDown = true;
  const isNoticed = async (): Promise<boolean> => {
    expect((await ask('GET /v1/jobs', { token })).status).toBe(200);
    return nodeAt(0).log.includes('the OpenID provider does not respond as expected');
  };
  await waitUntil(isNoticed, { what: 'the provider is down' });
  expect((await ask('GET /v1/jobs', { token: admin })).status).toBe(200);
  const failed = await ask('POST /v1/login/device', { token: '' });
  expect([failed.status, failed.text]).toEqual([502, expect.stringContaining('log in with a token')]);
});

it('the servers write no secrets to their logs', () => {
  const secrets = [provider.clientSecret, ...sessions, ...provider.issued];
  expect(secrets.length).toBeGreaterThan(20);
  for (const { log } of nodes) expect(secrets.filter((secret) => log.includes(secret))).toEqual([]);
});
