import * as oidc from 'openid-client';
import type { OidcConfig } from '../../../../src/config/login.ts';
import { type Fetch, fetchThroughProxy } from '../../../../src/http/proxied-fetch.ts';
import {
  type DeviceLogin,
  type LoginAttempt,
  type LoginProvider,
  LoginRefused,
  type ProviderLogin,
} from './provider.ts';

const limits = {
  /** Time limit for one request to the provider. */
  providerRequestMs: 10_000,
} as const;

/** How much the clocks of the provider and of this server may differ. */
const CLOCK_TOLERANCE_SECONDS = 60;
const defaultScopes = ['openid', 'profile', 'email'];
/**
 * Additional scopes that are requested if the provider supports them. It may reject those that this client isn't
 * permitted to use. These are the combinations to try, in this order.
 */
const usefulScopes = [['groups', 'offline_access'], ['groups'], ['offline_access'], []];
const INVALID_SCOPE = 'invalid_scope';
const DEVICE_GRANT = 'urn:ietf:params:oauth:grant-type:device_code';

/**
 * The error codes (RFC 6749, RFC 8628, OpenID Connect) with which a provider refuses the login of a person. All other
 * codes report a problem with the request of this server, or with the provider itself.
 */
const refusals: ReadonlySet<string> = new Set([
  'access_denied',
  'account_selection_required',
  'consent_required',
  'expired_token',
  'interaction_required',
  'invalid_grant',
  'login_required',
]);

/** The library's error codes for tokens that are forged, expired, or issued for another client. */
const invalidTokenCodes = /^OAUTH_(?:JWT_|KEY_SELECTION|INVALID_RESPONSE|UNSUPPORTED_OPERATION|JSON_ATTRIBUTE)/;

type Tokens = oidc.TokenEndpointResponse & oidc.TokenEndpointResponseHelpers;
type Claims = Readonly<Record<string, unknown>>;
type StoredLogin = Pick<ProviderLogin, 'subject' | 'refreshToken' | 'idToken'>;

const codeOf = (error: unknown): string =>
  error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : '';

function asRefusal(error: unknown): unknown {
  if (error instanceof oidc.ResponseBodyError || error instanceof oidc.AuthorizationResponseError) {
    const { error: code, error_description: description = code } = error;
    if (refusals.has(code)) return new LoginRefused(description);
    const advice = code === INVALID_SCOPE ? '. Set --oidc-scopes to the scopes that the provider permits' : '';
    return new Error(`${code}: ${description}${advice}`);
  }
  return error instanceof Error && invalidTokenCodes.test(codeOf(error)) ? new LoginRefused(detailOf(error)) : error;
}

/** The library's own message only names the check that has failed. The message of the cause explains the reason. */
const detailOf = ({ message, cause }: Error): string => (cause instanceof Error ? cause.message : message);

async function refusing<Value>(work: Promise<Value>): Promise<Value> {
  try {
    return await work;
  } catch (error) {
    throw asRefusal(error);
  }
}

/**
 * Chooses how this server authenticates itself to the provider. `client_secret_basic` is the default in OpenID Connect,
 * so it is used unless the provider doesn't support it.
 */
function authenticationWith(secret: string): oidc.ClientAuth {
  if (secret === '') return oidc.None();
  return (server, client, body, headers) => {
    const { token_endpoint_auth_methods_supported: supported = ['client_secret_basic'] } = server;
    const method = supported.includes('client_secret_basic') ? oidc.ClientSecretBasic : oidc.ClientSecretPost;
    method(secret)(server, client, body, headers);
  };
}

/** An OpenID provider. It is contacted when it is first needed, so that the server can start while it is down. */
export class OidcProvider implements LoginProvider {
  readonly #config: OidcConfig;
  readonly #warn: (message: string) => void;
  readonly #fetch: Fetch;
  #connection: Promise<oidc.Configuration> | null = null;
  /** Whether the provider has accepted all scopes that it supports. */
  #hasAllScopes = false;

  constructor(config: OidcConfig, warn: (message: string) => void, send: Fetch = fetchThroughProxy()) {
    this.#config = config;
    this.#warn = warn;
    this.#fetch = send;
  }

  async loginUrl(returnUrl: string, { state, nonce, verifier }: LoginAttempt): Promise<string> {
    const provider = await this.#connect();
    const { requiredClaims } = this.#config;
    // Google then offers to log in with an account of this domain, instead of using the current one.
    const domain = requiredClaims.get('hd')?.[0];
    const parameters = {
      ...(domain === undefined ? {} : { hd: domain }),
      redirect_uri: returnUrl,
      state,
      nonce,
      code_challenge: await oidc.calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256',
    };
    const urls = this.#scopes(provider).map((scope) => oidc.buildAuthorizationUrl(provider, { ...parameters, scope }));
    return (await this.#acceptedOf(urls, returnUrl)).href;
  }

  /**
   * Returns the first URL whose scopes the provider accepts for this client. The server checks this itself, because some
   * providers, such as Duende IdentityServer, show people an error page instead of redirecting them back.
   */
  async #acceptedOf(urls: readonly URL[], returnUrl: string): Promise<URL> {
    const [all = new URL(returnUrl)] = urls;
    if (urls.length < 2 || this.#hasAllScopes) return all;
    for (const url of urls) {
      if (!(await this.#isAccepted(url, returnUrl))) continue;
      this.#hasAllScopes = url === all;
      const [supported, permitted] = [all, url].map(({ searchParams }) => searchParams.get('scope'));
      if (!this.#hasAllScopes)
        this.#warn(
          `the OpenID provider does not permit this client to use the scopes "${supported}": using "${permitted}" instead, which may not include the groups of a person. To use other scopes, set --oidc-scopes`,
        );
      return url;
    }
    return all;
  }

  /**
   * Whether the provider accepts the scopes in this URL. With `prompt=none`, it must redirect to `returnUrl` immediately,
   * with an error such as `login_required` (OpenID Connect Core, 3.1.2.1).
   */
  async #isAccepted(url: URL, returnUrl: string): Promise<boolean> {
    const silent = new URL(url);
    silent.searchParams.set('prompt', 'none');
    const signal = AbortSignal.timeout(limits.providerRequestMs);
    try {
      const response = await this.#fetch(silent.href, { redirect: 'manual', signal });
      await response.body?.cancel();
      const target = new URL(response.headers.get('location') ?? '', url);
      return target.href.startsWith(returnUrl) && target.searchParams.get('error') !== INVALID_SCOPE;
    } catch {
      // Some providers only allow browsers to open this page.
      return true;
    }
  }

  async finishLogin(url: string, { state, nonce, verifier }: LoginAttempt): Promise<ProviderLogin> {
    const provider = await this.#connect();
    const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier };
    // The next login checks again which scopes the provider accepts.
    if (new URL(url).searchParams.get('error') === INVALID_SCOPE) this.#hasAllScopes = false;
    const tokens = await refusing(oidc.authorizationCodeGrant(provider, new URL(url), checks));
    return await this.#loginOf(provider, tokens, null);
  }

  async refresh(login: StoredLogin): Promise<ProviderLogin> {
    const provider = await this.#connect();
    const tokens = await refusing(oidc.refreshTokenGrant(provider, login.refreshToken));
    if (tokens.id_token !== undefined) return await this.#loginOf(provider, tokens, login);
    // Entra ID only sends a new ID token, which contains the groups, if the scope `openid` is requested again. Other
    // providers reject scopes that they haven't granted before, so this is not part of the first request.
    const refreshToken = tokens.refresh_token ?? login.refreshToken;
    const complete = await this.#withScopes(provider, (scope) =>
      oidc.refreshTokenGrant(provider, refreshToken, { scope }),
    ).catch(() => tokens);
    return await this.#loginOf(provider, complete, { ...login, refreshToken });
  }

  /** Repeats a request with fewer scopes if the provider doesn't permit all of them. */
  async #withScopes<Value>(provider: oidc.Configuration, request: (scope: string) => Promise<Value>): Promise<Value> {
    const choices = this.#scopes(provider);
    for (const scope of choices.slice(0, -1)) {
      try {
        return await request(scope);
      } catch (error) {
        if (!(error instanceof oidc.ResponseBodyError) || error.error !== INVALID_SCOPE) throw error;
      }
    }
    return await request(choices.at(-1) ?? '');
  }

  async beginDeviceLogin(): Promise<DeviceLogin> {
    const provider = await this.#connect();
    if (provider.serverMetadata().device_authorization_endpoint === undefined)
      throw new LoginRefused('the provider does not support logins from the command line (device authorization grant)');
    const begun = await refusing(
      this.#withScopes(provider, (scope) => oidc.initiateDeviceAuthorization(provider, { scope })),
    );
    return {
      deviceCode: begun.device_code,
      userCode: begun.user_code,
      url: begun.verification_uri,
      fullUrl: begun.verification_uri_complete ?? '',
      expiresMs: begun.expires_in * 1_000,
      pollMs: (begun.interval ?? 5) * 1_000,
    };
  }

  async finishDeviceLogin(deviceCode: string): Promise<ProviderLogin | 'pending' | 'slow_down'> {
    const provider = await this.#connect();
    try {
      const tokens = await oidc.genericGrantRequest(provider, DEVICE_GRANT, { device_code: deviceCode });
      return await this.#loginOf(provider, tokens, null);
    } catch (error) {
      const reason = error instanceof oidc.ResponseBodyError ? error.error : '';
      if (reason === 'authorization_pending') return 'pending';
      if (reason === 'slow_down') return reason;
      throw asRefusal(error);
    }
  }

  async logout({ refreshToken, idToken }: Omit<StoredLogin, 'subject'>, returnUrl: string): Promise<string | null> {
    const provider = await this.#connect();
    const { revocation_endpoint: revocation, end_session_endpoint: end } = provider.serverMetadata();
    // Carillon has already ended the session, so it doesn't matter if the provider refuses to revoke the token.
    if (revocation !== undefined && refreshToken !== '')
      await oidc.tokenRevocation(provider, refreshToken).catch(() => undefined);
    if (end === undefined) return null;
    const parameters = { post_logout_redirect_uri: returnUrl, ...(idToken === '' ? {} : { id_token_hint: idToken }) };
    return oidc.buildEndSessionUrl(provider, parameters).href;
  }

  /**
   * Reads the provider's configuration when it is first needed. If the provider doesn't respond, the next call tries
   * again.
   */
  #connect(): Promise<oidc.Configuration> {
    const { issuer, clientId, clientSecret } = this.#config;
    const url = new URL(issuer);
    const client = { [oidc.clockTolerance]: CLOCK_TOLERANCE_SECONDS };
    this.#connection ??= oidc
      .discovery(url, clientId, client, authenticationWith(clientSecret), {
        timeout: limits.providerRequestMs / 1_000,
        [oidc.customFetch]: (address, options) => this.#fetch(address, options as RequestInit),
        execute: [
          // Without this, the library relies on TLS and doesn't check the signatures of ID tokens.
          oidc.enableNonRepudiationChecks,
          ...(url.protocol === 'http:' ? [oidc.allowInsecureRequests] : []),
        ],
      })
      .catch((error: unknown) => {
        this.#connection = null;
        throw error;
      });
    return this.#connection;
  }

  /** Returns the scopes to request. If the provider rejects the first ones, the next ones must be tried. */
  #scopes(provider: oidc.Configuration): readonly string[] {
    if (this.#config.scopes !== '') return [this.#config.scopes];
    const { scopes_supported: supported = [] } = provider.serverMetadata();
    return usefulScopes
      .filter((scopes) => scopes.every((scope) => supported.includes(scope)))
      .map((scopes) => [...defaultScopes, ...scopes].join(' '));
  }

  /** `before`: the login as it was last confirmed. Null for a new login. */
  async #loginOf(provider: oidc.Configuration, tokens: Tokens, before: StoredLogin | null): Promise<ProviderLogin> {
    const inToken: Claims = tokens.claims() ?? {};
    const subject = typeof inToken.sub === 'string' ? inToken.sub : before?.subject;
    if (subject === undefined) throw new LoginRefused('the provider has sent no ID token');
    if (before !== null && before.subject !== subject)
      throw new LoginRefused('the provider has sent the data of a different user');
    const claims = await this.#complete(provider, tokens, subject, inToken);
    const name = nameIn(claims) ?? subject;
    this.#checkRequired(name, claims);
    const idToken = tokens.id_token ?? before?.idToken ?? '';
    const login = {
      subject,
      name,
      hasTooManyGroups: this.#hasTooManyGroups(claims),
      validMs: tokens.expires_in === undefined ? null : tokens.expires_in * 1_000,
      idToken,
    };
    const { groupsClaim } = this.#config;
    const known = tokens.id_token === undefined ? claimsIn(idToken)[groupsClaim] : undefined;
    // The provider only sends the groups in ID tokens, and has sent no new one. So it can't confirm that the person still
    // belongs to these groups, and the person must log in again later, as if there were no refresh token.
    if (claims[groupsClaim] === undefined && known !== undefined)
      return { ...login, groups: textsIn(known), refreshToken: '' };
    return {
      ...login,
      groups: groupsClaim === 'email' && claims.email_verified === false ? [] : textsIn(claims[groupsClaim]),
      refreshToken: tokens.refresh_token ?? before?.refreshToken ?? '',
    };
  }

  #checkRequired(name: string, claims: Claims): void {
    for (const [claim, accepted] of this.#config.requiredClaims) {
      const values = [claims[claim] ?? []].flat().map(String);
      if (values.some((value) => accepted.includes(value))) continue;
      const found = values.length === 0 ? 'has no such claim' : `has ${values.join(', ')}`;
      throw new LoginRefused(`only accounts with ${claim}=${accepted.join(' or ')} can log in, and ${name} ${found}`);
    }
  }

  /**
   * Whether the provider has sent a reference instead of the groups. This is defined in OpenID Connect Core, 5.6.2. Entra
   * ID does this if a person is in more than 200 groups, and sends `hasgroups` instead of the reference in some cases.
   */
  #hasTooManyGroups({ _claim_names: references, hasgroups, ...claims }: Claims): boolean {
    const { groupsClaim } = this.#config;
    if (claims[groupsClaim] !== undefined) return false;
    const isReferenced =
      typeof references === 'object' && references !== null && Object.hasOwn(references, groupsClaim);
    return isReferenced || (groupsClaim === 'groups' && String(hasgroups) === 'true');
  }

  /** Adds the groups and the name of the person to the claims, because some providers only send them on request. */
  async #complete(provider: oidc.Configuration, tokens: Tokens, subject: string, claims: Claims): Promise<Claims> {
    const names = [this.#config.groupsClaim, ...this.#config.requiredClaims.keys()];
    const isComplete = names.every((claim) => claims[claim] !== undefined) && nameIn(claims) !== undefined;
    if (isComplete || provider.serverMetadata().userinfo_endpoint === undefined) return claims;
    return { ...claims, ...(await refusing(oidc.fetchUserInfo(provider, tokens.access_token, subject))) };
  }
}

/**
 * Returns the name of a person for the audit log. An unverified email address is not used, because some providers let
 * people enter the address of somebody else.
 */
const nameIn = ({ email, email_verified: isVerified, preferred_username: name }: Claims): string | undefined =>
  [isVerified === false ? '' : email, name].find((text): text is string => typeof text === 'string' && text !== '');

/** Returns the claims in an ID token that was checked when it was received. */
const claimsIn = (token: string): Claims =>
  token === '' ? {} : JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString());

const textsIn = (claim: unknown): readonly string[] =>
  [claim].flat().filter((item): item is string => typeof item === 'string' && item !== '');
