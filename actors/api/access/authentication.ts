import { createHash, timingSafeEqual } from 'node:crypto';
import { isIP } from 'node:net';
import type { WallMs } from '../../../src/common/units.ts';
import { hasExpired, isOwnTokenName, SESSION_COOKIE } from '../../../src/state/access/access.ts';
import type { AccessToken, LoginSession, Role } from '../../../src/state/access/records.ts';
import { grantsOf, hasRole, type Permissions, selectGrant } from '../../../src/state/access/sessions.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import type { Clock } from '../server/clock.ts';
import type { Exchange, HttpRequest, RequestHeaders } from '../server/http.ts';
import { failure, type Result } from '../server/outcomes.ts';
import { decodePercent } from '../server/query.ts';
import { loginLimits } from './limits.ts';

export const limits = {
  /** Number of invalid tokens that one address may send before its next requests are rejected (429). */
  maxInvalidTokenAttempts: 20,
  /** After `maxInvalidTokenAttempts`, an address has to wait this long after each further invalid token. */
  invalidTokenPenaltyMs: 3_000,
  /**
   * Maximum number of addresses whose invalid tokens are counted. Also the maximum number of valid tokens that are
   * remembered, so that their requests are never rejected for this reason.
   */
  knownClients: 10_000,
} as const;

/** Decides whether this server requires tokens. */
export interface AccessView {
  /** False with `--insecure-open`, and during the first steps, in which root and the node's user need no token. */
  areTokensRequired(): boolean;
  /** `--insecure-open`: nobody needs a token. */
  readonly isOpenToAll: boolean;
  /** Whether other machines can reach the API. */
  readonly isReachable: boolean;
  /** Whether the API uses HTTPS. */
  readonly isTls: boolean;
  /** Returns false if tokens are not required and the name in the `Host` header could belong to a malicious website. */
  isKnownHost(host: string): boolean;
  /** Returns the secret for a new token. */
  newSecret(): string;
  /** Whether the proxy at this address authenticates people. */
  isTrustedProxy(address: string): boolean;
  /** The URL under which browsers reach this server, ending in a slash. Empty if it isn't configured. */
  readonly publicUrl: string;
}

/**
 * Name of the cookie that contains a prefix of job names. If a person has permissions for several prefixes, lists only
 * show jobs with the prefix in this cookie.
 */
export const JOBS_COOKIE = 'carillon_jobs';

/** The secrets of sessions that were started with single sign-on begin with this prefix. */
const SESSION_PREFIX = 'carillon_login_';
export const isSessionSecret = (secret: string): boolean => secret.startsWith(SESSION_PREFIX);
/** Returns the secret of a new session: the secret of a new token, but with the prefix for sessions. */
export const sessionSecretOf = (secret: string): string => secret.replace(/^(?:carillon_)?/, SESSION_PREFIX);

/** What is needed to find out who sends a request. */
export interface AuthServices extends Pick<Clock, 'nowMs'> {
  readonly access: AccessView;
  readonly cluster: ClusterView;
  readonly state: StateReads;
  readonly tokenRateLimiter: TokenRateLimiter;
}

export const hashOf = (secret: string): string => createHash('sha256').update(secret).digest('hex');

/**
 * Returns the token in the headers, or an empty string. Schemes of `Authorization` other than `Bearer` are ignored,
 * because they may be meant for a proxy.
 */
export function secretIn({ authorization, dkronToken, cookie }: RequestHeaders): string {
  if (authorization !== '') {
    const [, bearer] = /^bearer +([^ ]+) *$/i.exec(authorization) ?? [];
    if (bearer !== undefined) return bearer;
  }
  if (dkronToken !== '') return dkronToken;
  return valueIn(cookie, SESSION_COOKIE);
}

function valueIn(cookie: string, name: string): string {
  if (cookie === '') return '';
  const pair = cookie.split('; ').find((each) => each.startsWith(`${name}=`));
  return pair?.slice(name.length + 1) ?? '';
}

/** Finds a token by its hash. Returns undefined if it doesn't exist or has expired. */
function tokenOf({ state, nowMs }: AuthServices, hash: string): AccessToken | undefined {
  const token = state.access.token(hash);
  if (token === undefined || !timingSafeEqual(Buffer.from(token.hash), Buffer.from(hash))) return undefined;
  return hasExpired(token, nowMs()) ? undefined : token;
}

/** Whether the single sign-on provider has confirmed the login recently. Otherwise, the session is no longer valid. */
export const isConfirmed = ({ confirmedAtMs }: LoginSession, now: WallMs): boolean =>
  now < confirmedAtMs + loginLimits.unconfirmedSessionMs;

/** Finds a valid session by the hash of its secret. */
function sessionOf({ state, nowMs }: AuthServices, hash: string): LoginSession | undefined {
  const session = state.get('sessions', hash);
  return session !== undefined && isConfirmed(session, nowMs()) ? session : undefined;
}

/** Returns the person with these groups, or an error if none of the groups has a role. */
function personOf({ state }: AuthServices, name: string, groups: readonly string[]): Result<Caller> {
  const grants = grantsOf(groups, state.single('loginGroups') ?? []);
  const [first] = grants;
  if (first === undefined) return failure('no_login_group', withoutRole(name, groups));
  return { ok: true, value: { name, ...first, grants } };
}

/** Returns the caller who owns this token or session. Returns undefined if it doesn't exist, or is no longer valid. */
export function callerOf(services: AuthServices, secret: string, hash: string): Result<Caller> | undefined {
  if (isSessionSecret(secret)) {
    const session = sessionOf(services, hash);
    return session && personOf(services, session.name, session.groups);
  }
  const token = tokenOf(services, hash);
  return token && { ok: true, value: token };
}

type Sender = Pick<Exchange, 'request' | 'address'>;

/**
 * Returns the person whose name a trusted proxy has sent in the request headers, or null if there is none. If the
 * request comes from any other client, these headers are ignored, because anybody could claim to be somebody else.
 */
function proxiedPerson(services: AuthServices, exchange: Sender): Result<Caller> | null {
  const { headers } = exchange.request;
  const { forwardedUser: name, forwardedGroups } = headers;
  if (name === '' || !services.access.isTrustedProxy(exchange.address())) return null;
  // If a program sends a token through the proxy, the token takes precedence over the headers of the proxy.
  if (secretIn({ ...headers, cookie: '' }).startsWith('carillon_')) return null;
  const groups = forwardedGroups.split(',').map((group) => group.trim());
  const person = personOf(
    services,
    name.slice(0, loginLimits.groupCharacters),
    groups.filter((group) => group !== ''),
  );
  return person.ok ? { ok: true, value: { ...person.value, isProxied: true } } : person;
}

/** If a person has logged in and has no permissions, returns the reason. Otherwise, returns an empty string. */
export function lackOfRole(services: AuthServices, exchange: Sender): string {
  const secret = secretIn(exchange.request.headers);
  const session = isSessionSecret(secret) ? callerOf(services, secret, hashOf(secret)) : undefined;
  const person = proxiedPerson(services, exchange) ?? session;
  return person === undefined || person.ok ? '' : person.failure.message;
}

/** Explains to a person which groups they have, and what an administrator has to do. */
export function withoutRole(name: string, groups: readonly string[], hasTooManyGroups = false): string {
  const shown = groups.slice(0, loginLimits.groupsPerPerson).join(', ');
  if (hasTooManyGroups)
    return `You are logged in as ${name}, but the provider has not sent your groups, because you are a member of too many (in Entra ID, more than 200). An administrator can let the provider send roles instead of groups, such as app roles in Entra ID, and set --oidc-groups-claim.`;
  const found =
    groups.length === 0 ? 'your login does not include any groups' : `none of your groups has a role: ${shown}`;
  return `You are logged in as ${name}, but ${found}. An administrator can give a role to a group under Settings, Login groups.`;
}

/**
 * Returns the caller to whom the token with this secret belongs. If the address has sent too many wrong tokens, the
 * request is refused without checking the token.
 *
 * An unknown token may just be new to this server. So it doesn't count as wrong while the server is starting, or if its
 * state may be outdated (`isCurrent` is false).
 */
export function checkSecret(services: AuthServices, secret: string, address: string, isCurrent = true): Result<Caller> {
  const { tokenRateLimiter, nowMs, cluster } = services;
  const hash = hashOf(secret);
  if (!tokenRateLimiter.isAllowed(address, hash, nowMs())) return failure('too_many_tries');
  const caller = callerOf(services, secret, hash);
  if (caller === undefined && !cluster.isReady()) return failure('not_ready');
  if (caller === undefined) {
    if (isCurrent) tokenRateLimiter.failed(address, nowMs());
    return failure('token_unknown', isSessionSecret(secret) ? 'Your login has ended: log in again.' : '');
  }
  tokenRateLimiter.succeeded(address, hash);
  return caller;
}

interface AdmissionContext {
  /** The job that the request is about, or empty. */
  readonly job: string;
  /** False if the state may lack new tokens, so that an unknown token must be checked again later. */
  readonly isCurrent: boolean;
}

/**
 * Decides whether the client may use a route. Returns the caller, or null if the route is open to everyone and the
 * client sent no token.
 */
export function admit(
  services: AuthServices,
  exchange: Exchange,
  rule: AccessRule,
  { job, isCurrent }: AdmissionContext,
): Result<Caller | null> {
  const isForAnybody = accessRules[rule].role === null;
  const proxied = proxiedPerson(services, exchange);
  const { headers } = exchange.request;
  const chosen = chosenJobs(headers);
  if (proxied?.ok) return ifAllowed(proxied.value, rule, { job, chosen });
  // Even if the proxy has identified a person without a role, that person can log in with a token, for example to
  // assign the first roles.
  const secret = secretIn(proxied === null ? headers : { ...headers, authorization: '', dkronToken: '' });
  if (proxied !== null && secret === '') return isForAnybody ? { ok: true, value: null } : proxied;
  if (isLocal(services, exchange, secret)) return { ok: true, value: local };
  if (secret === '') return isForAnybody ? { ok: true, value: null } : failure('token_needed');
  const token = checkSecret(services, secret, exchange.address(), isCurrent);
  if (!token.ok) {
    const mayBeNew = !isCurrent && token.failure.code === 'token_unknown';
    return isForAnybody && !mayBeNew ? { ok: true, value: null } : token;
  }
  return ifAllowed(token.value, rule, { job, chosen });
}

/** Whether the client needs no token, and has sent none that decides instead. */
function isLocal(services: AuthServices, exchange: Exchange, secret: string): boolean {
  const { access } = services;
  if (access.areTokensRequired()) return false;
  const { headers } = exchange.request;
  const known = secret === '' ? undefined : callerOf(services, secret, hashOf(secret));
  if (known !== undefined) return known.ok && isOwnTokenName(known.value.name);
  // Browsers send a cookie to all ports of a host, so an unknown one is usually that of another installation.
  const sent = /^bearer /i.test(headers.authorization) ? headers.authorization : headers.dkronToken;
  // Clients of an open server may send a token that is meant for Dkron Pro or for a proxy.
  if (access.isOpenToAll) return !sent.includes('carillon_');
  return sent === '' && !headers.isForwarded && exchange.isFromOwnUser();
}

/**
 * `chosen`: the prefix of job names that a person with several permissions has selected for lists. Empty if there is
 * none.
 */
interface Wanted {
  readonly job: string;
  readonly chosen: string;
}

function ifAllowed(given: Caller, rule: AccessRule, { job, chosen }: Wanted): Result<Caller> {
  const caller = withGrant(given, rule, { job, chosen });
  const refusal = refusalTo(caller, rule, job);
  return refusal === null ? { ok: true, value: caller } : failure('not_allowed', refusal);
}

/** Whether the caller may use the routes with this rule. It must not be one that depends on the named job. */
export const mayUse = (caller: Caller | null, rule: AccessRule): boolean =>
  caller !== null && ifAllowed(caller, rule, { job: '', chosen: '' }).ok;

/** A person can have several permissions. Returns the caller with the one that is used for this request. */
function withGrant(caller: Caller, rule: AccessRule, { job, chosen }: Wanted): Caller {
  const [first, ...others] = caller.grants ?? [];
  if (first === undefined) return caller;
  return { ...caller, ...selectGrant([first, ...others], accessRules[rule].role ?? 'viewer', job, chosen) };
}

/** Returns the prefix of job names that a person with several permissions has selected for lists. Empty if none. */
const chosenJobs = ({ cookie }: RequestHeaders): string => decodePercent(valueIn(cookie, JOBS_COOKIE), false) ?? '';

/**
 * Returns the prefix of the jobs that the caller sees in lists. In requests that make changes, `caller.jobs` may be a
 * different prefix, because a person can have a higher role for some of these jobs.
 */
export const visibleJobs = (caller: Caller | null, headers: RequestHeaders): string =>
  caller === null ? '' : withGrant(caller, 'viewer of their jobs', { job: '', chosen: chosenJobs(headers) }).jobs;

/**
 * Whether a page of another website sent the request (CSRF). Such a page may contain links that open a page of this
 * server, but must not send any other request.
 *
 * Browsers send `Sec-Fetch-Site` only to localhost and over HTTPS, and never for a WebSocket. Without that header, the
 * host in `Origin` must match `Host`.
 */
export function isCrossSite({ method, headers }: HttpRequest): boolean {
  const { fetchSite, fetchMode, origin, host } = headers;
  if (fetchSite === '') return origin !== '' && !isOwnOrigin(origin, host);
  if (fetchSite === 'same-origin' || fetchSite === 'none') return false;
  return fetchMode !== 'navigate' || (method !== 'GET' && method !== 'HEAD');
}

/** Browsers omit the default port in `Origin`, but some proxies add it to `Host`. */
function isOwnOrigin(origin: string, host: string): boolean {
  return [`http://${host.replace(/:80$/, '')}`, `https://${host.replace(/:443$/, '')}`].includes(origin);
}

/**
 * Whether the `Host` header certainly refers to this machine. A malicious website could point its own domain at this
 * address, and browsers would then treat this server as part of that site (DNS rebinding). That is impossible for an IP
 * address and for `localhost`.
 */
export function isOwnHost(host: string, names: readonly string[]): boolean {
  const name = host.replace(/:\d*$/, '').toLowerCase();
  return (
    name === '' ||
    name === 'localhost' ||
    name.endsWith('.localhost') ||
    isIP(name.replace(/^\[|\]$/g, '')) > 0 ||
    names.includes(name)
  );
}

/**
 * Who sends a request. The caller may only use jobs whose names start with `jobs`. If `jobs` is empty, the caller may
 * use all jobs.
 */
export interface Caller extends Permissions {
  readonly name: string;
  /**
   * Further prefixes of job names that the person may use with this request. Lists don't include these jobs, but only
   * those with the prefix in `jobs`.
   */
  readonly others?: readonly string[];
  /** Whether a proxy has authenticated the person. Only the proxy can log them out. */
  readonly isProxied?: boolean;
}

/** A caller who needs no token. */
export const local: Caller = { name: 'local', role: 'admin', jobs: '' };

/**
 * Which jobs a route shows or changes:
 * - `none`: no jobs.
 * - `named`: the job in the path.
 * - `asked`: the job in the query parameter `job`. Without it, all jobs, so a token that is limited to some jobs is
 *   refused.
 * - `askedOrTheirs`: the job in the query parameter `job`. Without it, all jobs that the caller may use.
 * - `theirs`: all jobs that the caller may use.
 * - `all`: all jobs, so a token that is limited to some jobs is refused.
 */
type Jobs = 'none' | 'named' | 'asked' | 'askedOrTheirs' | 'theirs' | 'all';

interface Rule {
  /** The minimum role. Null if no token is needed. */
  readonly role: Role | null;
  readonly jobs: Jobs;
}

/**
 * Each route uses one of these rules. Their names must not change, because clients receive them as `x-access` in the
 * OpenAPI document. With `of their jobs`, a role for some of the jobs is sufficient, and the route only shows or changes
 * these jobs.
 */
export const accessRules = {
  anybody: { role: null, jobs: 'none' },
  /**
   * The route authenticates its clients itself, so tokens are ignored, and other sites and host names are accepted. It is
   * also served at `--inbound-addr`.
   */
  inbound: { role: null, jobs: 'none' },
  viewer: { role: 'viewer', jobs: 'none' },
  'viewer of the job': { role: 'viewer', jobs: 'named' },
  'viewer of the asked job': { role: 'viewer', jobs: 'asked' },
  'viewer of the asked job, or of theirs': { role: 'viewer', jobs: 'askedOrTheirs' },
  'viewer of their jobs': { role: 'viewer', jobs: 'theirs' },
  'viewer of all jobs': { role: 'viewer', jobs: 'all' },
  'runner of the job': { role: 'runner', jobs: 'named' },
  'operator of the job': { role: 'operator', jobs: 'named' },
  'runner of their jobs': { role: 'runner', jobs: 'theirs' },
  'operator of their jobs': { role: 'operator', jobs: 'theirs' },
  'operator of all jobs': { role: 'operator', jobs: 'all' },
  'admin of their jobs': { role: 'admin', jobs: 'theirs' },
  admin: { role: 'admin', jobs: 'all' },
} as const satisfies Record<string, Rule>;

export type AccessRule = keyof typeof accessRules;

export const mayAccessJob = (caller: Pick<Caller, 'jobs' | 'others'> | null, job: string): boolean =>
  caller !== null && [caller.jobs, ...(caller.others ?? [])].some((prefix) => job.startsWith(prefix));

/**
 * Whether lists include this job. If a person has roles for several prefixes of job names, lists only include jobs with
 * one of them.
 */
export const isListed = (caller: Caller | null, job: string): boolean => caller !== null && job.startsWith(caller.jobs);

/** Returns why the caller may not use the route for this job, or null if the caller may use it. */
function refusalTo(caller: Caller, rule: AccessRule, job: string): string | null {
  const { role, jobs }: Rule = accessRules[rule];
  if (role !== null && !hasRole(caller, role)) {
    return `requires the role ${role}; ${caller.name} has the role ${caller.role}`;
  }
  const isAboutAll = jobs === 'all' || (jobs === 'asked' && job === '');
  const isNamed = jobs === 'named' || (jobs === 'asked' && !isAboutAll) || (jobs === 'askedOrTheirs' && job !== '');
  if (isNamed && !mayAccessJob(caller, job)) return jobNotAllowed(caller, job);
  if (isAboutAll && caller.jobs !== '') {
    return `requires a token for all jobs; the token of ${caller.name} is limited to jobs that start with ${caller.jobs}`;
  }
  return null;
}

export const jobNotAllowed = ({ name, jobs }: Caller, job: string): string =>
  `the token ${name} is limited to jobs whose names start with ${jobs}, so it can't be used for ${job}`;

interface AttemptBudget {
  /** How many more wrong tokens one address could send at the time `atMs`. */
  readonly left: number;
  readonly atMs: WallMs;
}

/**
 * Limits how often an address may try wrong tokens. Beyond the limit, only tokens that have worked from the same
 * address before are accepted. Otherwise, one script with an old token would lock out all clients behind the same
 * proxy, because they share an address.
 */
export class TokenRateLimiter {
  readonly #budgets = new Map<string, AttemptBudget>();
  readonly #accepted = new Set<string>();

  /** Whether a token may be checked now. False if the address has sent too many wrong tokens. */
  isAllowed(address: string, hash: string, now: WallMs): boolean {
    return this.#budgets.size === 0 || this.#leftAt(address, now) >= 1 || this.#accepted.has(`${address} ${hash}`);
  }

  failed(address: string, now: WallMs): void {
    const left = this.#leftAt(address, now) - 1;
    this.#budgets.delete(address);
    this.#budgets.set(address, { left, atMs: now });
    dropOldest(this.#budgets);
  }

  succeeded(address: string, hash: string): void {
    const pair = `${address} ${hash}`;
    if (this.#accepted.has(pair)) return;
    this.#accepted.add(pair);
    dropOldest(this.#accepted);
  }

  #leftAt(address: string, now: WallMs): number {
    const budget = this.#budgets.get(address);
    if (budget === undefined) return limits.maxInvalidTokenAttempts;
    const regained = Math.max(0, now - budget.atMs) / limits.invalidTokenPenaltyMs;
    return Math.min(limits.maxInvalidTokenAttempts, budget.left + regained);
  }
}

function dropOldest(kept: Map<string, AttemptBudget> | Set<string>): void {
  if (kept.size <= limits.knownClients) return;
  for (const oldest of kept.keys()) {
    kept.delete(oldest);
    return;
  }
}
