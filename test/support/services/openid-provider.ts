import { createSign, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface Person {
  email: string;
  groups?: string[];
}

type Claims = Readonly<Record<string, unknown>>;

interface ProviderContext {
  readonly path: string;
  readonly oidc?: { readonly params?: { readonly grant_type?: string; readonly scope?: string } };
  body: unknown;
}

interface Grant {
  addOIDCScope(scope: string): void;
  save(): Promise<string>;
}

/** The part of the package `oidc-provider` that is used here. The package has no types. */
interface Provider {
  readonly Grant: new (fields: object) => Grant;
  callback(): RequestListener;
  use(middleware: (context: ProviderContext, next: () => Promise<void>) => Promise<void>): void;
  interactionFinished(request: IncomingMessage, response: ServerResponse, result: object): Promise<void>;
}

interface GrantContext {
  readonly oidc: {
    readonly client: { readonly clientId: string };
    readonly session: { readonly accountId: string };
    readonly provider: Provider;
  };
}

interface PageContext {
  body: unknown;
}

const packageName = 'oidc-provider';
const page = (body: string): string => `<!doctype html><title>Provider</title>${body}`;
const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');

/** Signs an ID token as the provider does, but with any claims and any key. */
function sign(claims: Claims, key: KeyObject): string {
  const signed = `${encode({ alg: 'RS256', kid: 'k1', typ: 'JWT' })}.${encode(claims)}`;
  return `${signed}.${createSign('sha256').update(signed).sign(key, 'base64url')}`;
}

const claimsIn = (token: string): Claims => JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString());
const newKey = (): KeyObject => generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;

/** A real OpenID provider on loopback. People log in by entering the key of their entry in `people`. */
export class OpenIdProvider {
  readonly people: Record<string, Person | undefined> = {};
  readonly clientId = 'carillon';
  readonly clientSecret = 'marked-client-secret';
  readonly #key = newKey();
  readonly #server: Server;
  readonly #port: number;
  #serve: RequestListener = (_, response) => response.writeHead(503).end();
  /** Replaces the claims of the next ID tokens, and the key that signs them. */
  forge: ((claims: Claims) => { readonly claims: Claims; readonly hasOtherKey?: boolean }) | null = null;
  /** Lifetime of access tokens in seconds. After this time, logins are confirmed again. */
  tokenSeconds = 600;
  /** How many logins were confirmed again. */
  refreshes = 0;
  /** All tokens that it has issued, the latest one last. */
  readonly issued: string[] = [];
  /** The page on which the person confirms the latest login of a device. */
  deviceUrl = '';
  /** The scopes that this client may request, separated by spaces. The provider supports more. Set before `open`. */
  permittedScopes = '';
  /** Whether a rejected login ends on a page of the provider, instead of redirecting the person back. */
  showsErrors = false;
  /** When it sends a new ID token for a refresh token: always, if the request contains the scope `openid`, or never. */
  renewsIdTokens: 'always' | 'with scope' | 'never' = 'always';
  /** While this is true, every request fails with 503. */
  isDown = false;

  private constructor(server: Server) {
    this.#server = server;
    this.#port = (server.address() as AddressInfo).port;
    server.on('request', (request, response) => {
      if (this.isDown) response.writeHead(503).end();
      else this.#serve(request, response);
    });
  }

  static async listen(): Promise<OpenIdProvider> {
    const server = createServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new OpenIdProvider(server);
  }

  get issuer(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  /** Begins to answer requests. `nodes`: the URLs of the servers that may use it. */
  async open(nodes: readonly string[]): Promise<void> {
    const { default: ProviderClass } = (await import(packageName)) as {
      default: new (issuer: string, settings: object) => Provider;
    };
    const provider = new ProviderClass(this.issuer, this.#settings(nodes));
    provider.use(async (context, next) => {
      await next();
      const { path, body, oidc } = context;
      if (typeof body !== 'object' || body === null) return;
      if ('verification_uri_complete' in body) this.deviceUrl = String(body.verification_uri_complete);
      if (path !== '/token') return;
      const { access_token: access, id_token: id, refresh_token: refresh } = body as Readonly<Record<string, unknown>>;
      this.issued.push(...[access, id, refresh].filter((token) => typeof token === 'string'));
      if (oidc?.params?.grant_type === 'refresh_token' && !('error' in body)) this.refreshes += 1;
      context.body = this.#forged(body);
      const { grant_type: grant, scope = '' } = oidc?.params ?? {};
      const isSent =
        this.renewsIdTokens === 'always' || (this.renewsIdTokens === 'with scope' && /\bopenid\b/.test(scope));
      if (grant === 'refresh_token' && !isSent) context.body = { ...body, id_token: undefined };
    });
    const callback = provider.callback();
    this.#serve = (request, response) => {
      if (this.#rejectsScopes(request, response)) return;
      if (request.url?.startsWith('/login/') !== true) callback(request, response);
      else if (request.method === 'GET')
        response.end(page('<form method="post"><input name="login"><button>Log in</button></form>'));
      else this.#logIn(provider, request, response);
    };
  }

  /** The package itself ignores the scope `offline_access` if the client may not use it. Other providers reject it. */
  #rejectsScopes(request: IncomingMessage, response: ServerResponse): boolean {
    const { pathname, searchParams } = new URL(request.url ?? '', this.issuer);
    const permitted = this.permittedScopes.split(' ');
    const scopes = searchParams.get('scope')?.split(' ') ?? [];
    if (pathname !== '/auth' || this.permittedScopes === '' || scopes.every((scope) => permitted.includes(scope)))
      return false;
    const error = { error: 'invalid_scope', state: searchParams.get('state') ?? '', iss: this.issuer };
    const location = `${searchParams.get('redirect_uri')}?${new URLSearchParams(error)}`;
    if (this.showsErrors) response.writeHead(400).end(page('Invalid scope'));
    else response.writeHead(303, { location }).end();
    return true;
  }

  #logIn(provider: Provider, request: IncomingMessage, response: ServerResponse): void {
    let text = '';
    request.setEncoding('utf8').on('data', (part: string) => {
      text += part;
    });
    request.on('end', () => {
      const accountId = new URLSearchParams(text).get('login');
      void provider.interactionFinished(request, response, { login: { accountId } });
    });
  }

  #forged(body: object): object {
    const token = 'id_token' in body && typeof body.id_token === 'string' ? body.id_token : null;
    if (token === null || this.forge === null) return body;
    const { claims, hasOtherKey = false } = this.forge(claimsIn(token));
    return { ...body, id_token: sign(claims, hasOtherKey ? newKey() : this.#key) };
  }

  #settings(nodes: readonly string[]): object {
    const client = {
      client_id: this.clientId,
      client_secret: this.clientSecret,
      ...(this.permittedScopes === '' ? {} : { scope: this.permittedScopes }),
      grant_types: ['authorization_code', 'refresh_token', 'urn:ietf:params:oauth:grant-type:device_code'],
      redirect_uris: nodes.map((url) => `${url}/v1/login/callback`),
      post_logout_redirect_uris: nodes.map((url) => `${url}/ui/`),
    };
    const show = (body: (form: string) => string) => (context: PageContext, form: string) => {
      context.body = page(body(form));
    };
    return {
      clients: [client],
      jwks: { keys: [{ ...this.#key.export({ format: 'jwk' }), kid: 'k1', use: 'sig', alg: 'RS256' }] },
      cookies: { keys: ['a key for tests'] },
      claims: { openid: ['sub'], profile: ['name'], email: ['email'], groups: ['groups'] },
      scopes: ['openid', 'offline_access'],
      findAccount: (_: unknown, accountId: string) => {
        if (this.people[accountId] === undefined) return undefined;
        return { accountId, claims: () => ({ sub: accountId, ...this.people[accountId] }) };
      },
      interactions: { url: (_: unknown, { uid }: { readonly uid: string }) => `/login/${uid}` },
      // People don't have to confirm that the client may read their data.
      loadExistingGrant: async ({ oidc: { client: known, session, provider } }: GrantContext) => {
        const grant = new provider.Grant({ clientId: known.clientId, accountId: session.accountId });
        grant.addOIDCScope('openid profile email groups offline_access');
        await grant.save();
        return grant;
      },
      issueRefreshToken: () => true,
      rotateRefreshToken: () => true,
      ttl: {
        AccessToken: () => this.tokenSeconds,
        IdToken: 60,
        RefreshToken: 600,
        Grant: 600,
        Session: 600,
        Interaction: 600,
        DeviceCode: 600,
      },
      // The package's own pages load fonts from elsewhere.
      features: {
        devInteractions: { enabled: false },
        revocation: { enabled: true },
        rpInitiatedLogout: {
          enabled: true,
          logoutSource: show(
            (form) => `${form}<button form="op.logoutForm" name="logout" value="yes">Log out</button>`,
          ),
          postLogoutSuccessSource: show(() => 'Logged out'),
        },
        deviceFlow: {
          enabled: true,
          userCodeInputSource: show((form) => form),
          userCodeConfirmSource: show((form) => `${form}<button form="op.deviceConfirmForm">Continue</button>`),
          successSource: show(() => 'The device is logged in'),
        },
      },
    };
  }

  /** Revokes the latest refresh token, as an administrator of the provider can. */
  async revokeLatest(): Promise<void> {
    const { status } = await fetch(`${this.issuer}/token/revocation`, {
      method: 'POST',
      headers: { authorization: `Basic ${Buffer.from(`${this.clientId}:${this.clientSecret}`).toString('base64')}` },
      body: new URLSearchParams({ token: this.issued.at(-1) ?? '' }),
    });
    if (status !== 200) throw new Error(`the token was not revoked: ${status}`);
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

/** A browser without JavaScript: it follows redirects, stores cookies, and submits the only form of a page. */
export class Visitor {
  /**
   * Values by cookie name. They are sent to all servers of a test, because these are on one host, and browsers ignore
   * the port.
   */
  readonly cookies = new Map<string, string>();
  #url = '';
  #page = '';

  get url(): string {
    return this.#url;
  }

  get page(): string {
    return this.#page;
  }

  async open(url: string, init: RequestInit = {}): Promise<Response> {
    const cookie = [...this.cookies].map((pair) => pair.join('=')).join('; ');
    const headers = { ...init.headers, cookie };
    const response = await fetch(url, { ...init, headers, redirect: 'manual' });
    for (const line of response.headers.getSetCookie()) {
      const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      if (value === '') this.cookies.delete(name);
      else this.cookies.set(name, value);
    }
    const location = response.headers.get('location');
    if (location !== null) return await this.open(new URL(location, url).href);
    this.#url = url;
    this.#page = await response.text();
    return response;
  }

  /** `fields`: what the person enters. Hidden fields are added. */
  async submit(fields: Readonly<Record<string, string>> = {}): Promise<Response> {
    const action = (/<form[^>]*action="([^"]*)"/.exec(this.#page)?.[1] ?? '').replaceAll('&amp;', '&');
    const hidden = [...this.#page.matchAll(/type="hidden" name="([^"]*)" value="([^"]*)"/g)].map(
      ([, name = '', value = '']) => [name, value] as const,
    );
    const body = new URLSearchParams({ ...Object.fromEntries(hidden), ...fields });
    return await this.open(new URL(action, this.#url).href, { method: 'POST', body });
  }
}
