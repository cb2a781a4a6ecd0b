import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { OidcProvider } from '../../../../../actors/api/access/sso/oidc.ts';
import type { ProviderLogin } from '../../../../../actors/api/access/sso/provider.ts';
import type { OidcConfig } from '../../../../../src/config/login.ts';
import { fetchThroughProxy } from '../../../../../src/http/proxied-fetch.ts';
import { needs } from '../../../../support/processes/programs.ts';
import { makeCertificate } from '../../../../support/services/brokers.ts';
import { OpenIdProvider, type Person, Visitor } from '../../../../support/services/openid-provider.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const listen = (server: Server): Promise<number> =>
  new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve((server.address() as AddressInfo).port)));

const attempt = { state: 's'.repeat(64), nonce: 'n'.repeat(64), verifier: 'v'.repeat(64) };
const ann: Person = { email: 'ann@example.com', groups: ['staff'] };

describe('a login at an OpenID provider', () => {
  let provider: OpenIdProvider;
  let node: Server;
  let own = '';
  const warnings: string[] = [];
  beforeEach(async () => {
    warnings.length = 0;
    provider = await OpenIdProvider.listen();
    provider.people.ann = ann;
    node = createServer((_, response) => response.end('logged in'));
    own = `http://127.0.0.1:${await listen(node)}`;
  });
  afterEach(() => {
    provider.close();
    node.close();
    node.closeAllConnections();
  });

  const client = (config: Partial<OidcConfig> = {}): OidcProvider =>
    new OidcProvider(
      {
        issuer: provider.issuer,
        clientId: provider.clientId,
        clientSecret: provider.clientSecret,
        clientSecretFile: '',
        scopes: '',
        groupsClaim: 'groups',
        requiredClaims: new Map(),
        ...config,
      },
      (message) => warnings.push(message),
    );

  /** Sends the groups only in ID tokens, and not as part of the data about the person. */
  function sendInIdTokens(groups: readonly string[]): void {
    provider.people.ann = { email: ann.email };
    provider.forge = (claims) => ({ claims: { ...claims, groups } });
  }

  async function logIn(oidc: OidcProvider): Promise<ProviderLogin> {
    const visitor = new Visitor();
    await visitor.open(await oidc.loginUrl(`${own}/v1/login/callback`, attempt));
    await visitor.submit({ login: 'ann' });
    return await oidc.finishLogin(visitor.url, attempt);
  }

  it('keeps the groups if the provider only sends a new ID token when the scope `openid` is requested', async () => {
    // Entra ID: "id_token: … Only provided if openid scope was requested."
    await provider.open([own]);
    provider.renewsIdTokens = 'with scope';
    const oidc = client();
    sendInIdTokens(['staff']);
    const login = await logIn(oidc);
    expect(login).toMatchObject({ name: ann.email, groups: ['staff'] });
    sendInIdTokens(['chess']);
    const refreshed = await oidc.refresh(login);
    expect(refreshed).toMatchObject({ groups: ['chess'], refreshToken: expect.stringMatching(/./) });
    expect(refreshed.refreshToken).not.toBe(login.refreshToken);
    expect(await oidc.refresh(refreshed)).toMatchObject({ groups: ['chess'] });
  });

  it('keeps the groups without a further confirmation if the provider never sends a new ID token', async () => {
    // OpenID Connect Core, 12.2: the response to a refresh "might not contain an id_token".
    await provider.open([own]);
    provider.renewsIdTokens = 'never';
    sendInIdTokens(['staff']);
    const login = await logIn(client());
    const refreshed = await client().refresh(login);
    expect(refreshed).toMatchObject({ name: ann.email, groups: ['staff'], refreshToken: '' });
  });

  it.each([
    ['in the token', { _claim_names: { groups: 'src1' }, _claim_sources: { src1: { endpoint: 'https://graph' } } }],
    ['as `hasgroups`', { hasgroups: true }],
  ])('reports that there are too many groups if the provider refers to them %s', async (_, reference) => {
    // Entra ID does this if a person is in more than 200 groups.
    await provider.open([own]);
    provider.people.ann = { email: ann.email };
    provider.forge = (claims) => ({ claims: { ...claims, ...reference, roles: ['Jobs.Admin'] } });
    expect(await logIn(client())).toMatchObject({ groups: [], hasTooManyGroups: true });
    // App roles are not affected.
    expect(await logIn(client({ groupsClaim: 'roles' }))).toMatchObject({
      groups: ['Jobs.Admin'],
      hasTooManyGroups: false,
    });
  });

  it.each([
    ['openid profile email groups', ['staff'], false],
    ['openid profile email groups', ['staff'], true],
    ['openid profile email offline_access', [], false],
    ['openid profile email', [], true],
  ])('only requests the scopes %s if the client may not use others', async (permitted, groups, showsErrors) => {
    // `scopes_supported` lists the scopes of the whole provider. Keycloak and Authelia redirect people back with the
    // error `invalid_scope`, and Duende IdentityServer shows them an error page.
    provider.permittedScopes = permitted;
    provider.showsErrors = showsErrors;
    await provider.open([own]);
    const oidc = client();
    expect(new URL(await oidc.loginUrl(`${own}/v1/login/callback`, attempt)).searchParams.get('scope')).toBe(permitted);
    expect(warnings).toEqual([expect.stringContaining(`using "${permitted}" instead`)]);
    expect(await logIn(oidc)).toMatchObject({ name: ann.email, groups });
    expect(await oidc.beginDeviceLogin()).toMatchObject({ userCode: expect.stringMatching(/./) });
  });

  it('names --oidc-scopes if the provider rejects the configured scopes', async () => {
    provider.permittedScopes = 'openid email';
    await provider.open([own]);
    const oidc = client({ scopes: 'openid groups' });
    const visitor = new Visitor();
    await visitor.open(await oidc.loginUrl(`${own}/v1/login/callback`, attempt));
    await expect(oidc.finishLogin(visitor.url, attempt)).rejects.toThrow(/^invalid_scope: .*Set --oidc-scopes to/);
  });

  it('only accepts accounts of the required domain', async () => {
    // Google: `hd` is the domain of the company, and is missing for personal accounts.
    await provider.open([own]);
    const oidc = client({ requiredClaims: new Map([['hd', ['example.com', 'example.org']]]) });
    expect(new URL(await oidc.loginUrl(own, attempt)).searchParams.get('hd')).toBe('example.com');
    for (const hd of [undefined, 'other.example']) {
      provider.forge = (claims) => ({ claims: { ...claims, hd } });
      await expect(logIn(oidc)).rejects.toThrow(/only accounts with hd=example.com or example.org can log in/);
    }
    provider.forge = (claims) => ({ claims: { ...claims, hd: 'example.org' } });
    expect(await logIn(oidc)).toMatchObject({ name: ann.email });
  });

  it('only uses verified email addresses as groups', async () => {
    await provider.open([own]);
    const groupsIf = async (isVerified: boolean): Promise<readonly string[]> => {
      provider.forge = (claims) => ({ claims: { ...claims, email: ann.email, email_verified: isVerified } });
      return (await logIn(client({ groupsClaim: 'email' }))).groups;
    };
    expect([await groupsIf(true), await groupsIf(false)]).toEqual([[ann.email], []]);
  });
});

it('contacts the OpenID provider through the proxy in HTTPS_PROXY', needs('openssl'), async () => {
  const folder = new TemporaryFolder();
  const { certificate, key } = makeCertificate(folder);
  const tls = { cert: readFileSync(certificate), key: readFileSync(key) };
  const issuer = 'https://login.example';
  const received: string[] = [];
  const login = createTlsServer(tls, async (request, response) => {
    let body = '';
    for await (const part of request) body += part;
    received.push(`${request.method} ${request.headers.host}${request.url} ${body}`);
    const isToken = request.url === '/token';
    response.writeHead(isToken ? 400 : 200, { 'content-type': 'application/json' });
    const endpoints = { authorization_endpoint: `${issuer}/auth`, token_endpoint: `${issuer}/token` };
    response.end(JSON.stringify(isToken ? { error: 'invalid_grant' } : { issuer, ...endpoints }));
  });
  const port = await listen(login);
  const proxy = createServer();
  proxy.on('connect', (request, socket) => {
    received.push(`CONNECT ${request.url} ${request.headers['user-agent']?.split('/')[0]}`);
    const target = connect(port, '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
    target.pipe(socket).pipe(target);
  });
  try {
    const environment = { HTTPS_PROXY: `http://127.0.0.1:${await listen(proxy)}` };
    const send = fetchThroughProxy(environment, { ca: tls.cert, checkServerIdentity: () => undefined });
    const config = {
      issuer,
      clientId: 'c',
      clientSecret: 's',
      clientSecretFile: '',
      scopes: '',
      groupsClaim: 'groups',
    };
    const oidc = new OidcProvider({ ...config, requiredClaims: new Map() }, () => undefined, send);
    expect(await oidc.loginUrl('https://jobs.example/', attempt)).toContain(`${issuer}/auth?`);
    await expect(oidc.refresh({ subject: 'a', refreshToken: 'r', idToken: '' })).rejects.toThrow('invalid_grant');
    expect(received).toEqual([
      'CONNECT login.example:443 Carillon',
      'GET login.example/.well-known/openid-configuration ',
      expect.stringMatching(/^POST login\.example\/token .*refresh_token=r/),
    ]);
  } finally {
    for (const server of [login, proxy]) {
      server.close();
      server.closeAllConnections();
    }
    folder.remove();
  }
});
