import { isIP } from 'node:net';
import { isLoopback } from '../platform/loopback.ts';
import { readBaseUrl } from './addresses.ts';
import { resolvePath } from './file.ts';
import type { ConfigHost } from './host.ts';
import type { Settings } from './settings.ts';

type Refuse = (flag: string, problem: string) => void;

/** The OpenID provider at which people log in. */
export interface OidcConfig {
  readonly issuer: string;
  readonly clientId: string;
  /** The secret with which Carillon authenticates at the provider. Empty if it doesn't need one. */
  readonly clientSecret: string;
  /** The file that contains `clientSecret`. Empty if the secret was given directly. */
  readonly clientSecretFile: string;
  /** The scopes to request, separated by spaces. Empty to request those that the provider supports. */
  readonly scopes: string;
  /** Name of the claim that contains a person's groups. */
  readonly groupsClaim: string;
  /** The accepted values of claims, by the name of the claim. A person must have one of the values of each claim. */
  readonly requiredClaims: ReadonlyMap<string, readonly string[]>;
}

/** The names of the headers in which a trusted proxy sends who a person is, in lower case. */
export interface ProxyHeaders {
  readonly user: string;
  /** Empty if the proxy sends no groups. Every header with this meaning would then come from a client. */
  readonly groups: string;
}

export const defaultProxyHeaders: ProxyHeaders = { user: 'x-forwarded-user', groups: 'x-forwarded-groups' };

/** How people can log in without a token. */
export interface LoginConfig {
  /** Null if single sign-on is not configured. */
  readonly oidc: OidcConfig | null;
  /**
   * The URL under which browsers reach this server, ending in a slash. If it is empty, the host name in each request is
   * used.
   */
  readonly publicUrl: string;
  /** Addresses and networks of proxies that authenticate people. */
  readonly trustedProxies: readonly string[];
  readonly proxyHeaders: ProxyHeaders;
}

export function readLogin(host: ConfigHost, settings: Settings, refuse: Refuse): LoginConfig {
  const trustedProxies = settings.list('trusted-proxy').filter((text) => text !== '');
  for (const text of trustedProxies) {
    if (!isNetwork(text))
      refuse(
        'trusted-proxy',
        `${text} is not valid; expected an IP address such as 10.0.0.5, or a network such as 10.0.0.0/24`,
      );
  }
  return {
    oidc: readOidc(host, settings, refuse),
    publicUrl: readBaseUrl(settings.text('public-url'), (problem) => refuse('public-url', problem)),
    trustedProxies,
    proxyHeaders: readProxyHeaders(settings, trustedProxies.length > 0, refuse),
  };
}

/** Headers that clients send themselves, and to which proxies only add something, if at all. */
const clientHeaders =
  /^(?:accept.*|(?:proxy-)?authorization|cache-control|connection|content-.*|cookie|date|dnt|expect|forwarded|from|host|idempotency-key|if-.*|keep-alive|origin|pragma|priority|range|referer|sec-.*|te|trailer|transfer-encoding|upgrade.*|user-agent|via|x-dkron-token|x-forwarded-(?:for|host|method|port|prefix|proto|server|uri)|x-real-ip)$/;

/**
 * Reads both names from a single setting. If somebody could change only the first one, clients could send the other
 * header themselves, because the proxy wouldn't remove it.
 */
function readProxyHeaders(settings: Settings, hasProxies: boolean, refuse: Refuse): ProxyHeaders {
  const flag = 'trusted-proxy-headers';
  const names = settings.list(flag).filter((text) => text !== '');
  if (names.length === 0) return defaultProxyHeaders;
  if (!hasProxies) refuse(flag, 'also requires the address of the proxy: set --trusted-proxy');
  const [user = '', groups = '', ...others] = names.map((name) => name.toLowerCase());
  if (others.length > 0 || user === groups)
    refuse(
      flag,
      `${names.join(',')} is not valid; expected the header with the name of the person and, if there is one, the header with the groups, such as Remote-User,Remote-Groups`,
    );
  for (const name of names) {
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) refuse(flag, `${name} is not the name of a header`);
    else if (clientHeaders.test(name.toLowerCase()))
      refuse(
        flag,
        `clients can send ${name} themselves; expected a header that only the proxy sets, such as Remote-User`,
      );
  }
  return { user, groups };
}

function isNetwork(text: string): boolean {
  const [address = '', length, ...rest] = text.split('/');
  const version = isIP(address);
  if (version === 0 || rest.length > 0) return false;
  return length === undefined || (/^\d{1,3}$/.test(length) && Number(length) <= (version === 4 ? 32 : 128));
}

function readOidc(host: ConfigHost, settings: Settings, refuse: Refuse): OidcConfig | null {
  const [issuer, clientId] = [settings.text('oidc-issuer'), settings.text('oidc-client-id')];
  if (issuer === '') {
    if (clientId !== '') refuse('oidc-client-id', 'also requires the URL of the provider: set --oidc-issuer');
    if (settings.list('oidc-required-claim').length > 0)
      refuse('oidc-required-claim', 'also requires the URL of the provider: set --oidc-issuer');
    return null;
  }
  if (clientId === '')
    refuse(
      'oidc-issuer',
      'also requires the ID of the client that is registered at the provider: set --oidc-client-id',
    );
  const url = URL.canParse(issuer) ? new URL(issuer) : null;
  const isLocal = url?.protocol === 'http:' && isLoopback(url.hostname.replace(/^\[|\]$/g, ''));
  if (url?.protocol !== 'https:' && !isLocal)
    refuse('oidc-issuer', `${issuer} is not valid; expected the https URL of an OpenID provider`);
  const requiredClaims = readRequiredClaims(settings, refuse);
  if (url?.hostname === 'accounts.google.com' && requiredClaims.size === 0)
    refuse(
      'oidc-issuer',
      'everyone with a Google account could log in: set --oidc-required-claim to the domain of your company, such as hd=example.com, or to each person, such as email=ann@example.com',
    );
  return {
    issuer,
    clientId,
    ...readClientSecret(host, settings, refuse),
    scopes: settings.text('oidc-scopes'),
    groupsClaim: settings.text('oidc-groups-claim'),
    requiredClaims,
  };
}

function readRequiredClaims(settings: Settings, refuse: Refuse): OidcConfig['requiredClaims'] {
  const claims = new Map<string, string[]>();
  for (const text of settings.list('oidc-required-claim').filter((each) => each !== '')) {
    const [, name = '', value = ''] = /^([^=]+)=(.+)$/.exec(text) ?? [];
    if (name === '')
      refuse('oidc-required-claim', `${text} is not valid; expected a claim and its value, such as hd=example.com`);
    claims.set(name, [...(claims.get(name) ?? []), value]);
  }
  return claims;
}

function readClientSecret(
  host: ConfigHost,
  settings: Settings,
  refuse: Refuse,
): Pick<OidcConfig, 'clientSecret' | 'clientSecretFile'> {
  const [secret, written] = [settings.text('oidc-client-secret'), settings.text('oidc-client-secret-file')];
  if (written === '') return { clientSecret: secret, clientSecretFile: '' };
  const file = resolvePath(host, written);
  const refused = (problem: string): Pick<OidcConfig, 'clientSecret' | 'clientSecretFile'> => {
    refuse('oidc-client-secret-file', problem);
    return { clientSecret: '', clientSecretFile: file };
  };
  if (secret !== '') return refused('cannot be used together with --oidc-client-secret');
  try {
    const text = host.readFile(file)?.trim();
    if (text === undefined || text === '') return refused(`${file} ${text === '' ? 'is empty' : 'does not exist'}`);
    return { clientSecret: text, clientSecretFile: file };
  } catch (error) {
    return refused(`${file}: ${error instanceof Error ? error.message : String(error)}`);
  }
}
