import {
  flag,
  listOf,
  nullable,
  objectOf,
  optional,
  orNull,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { SESSION_COOKIE } from '../../../src/state/access/access.ts';
import type { Call } from '../server/call.ts';
import { setCookie } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import type { Exchange, Header, HttpRequest } from '../server/http.ts';
import { Refusal, reject } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import {
  type AuthServices,
  type Caller,
  checkSecret,
  isSessionSecret,
  JOBS_COOKIE,
  lackOfRole,
  local,
  secretIn,
} from './authentication.ts';
import { loginLimits } from './limits.ts';
import { jobsSchema, roleSchema } from './tokens.ts';

const callerSchema = objectOf({
  name: { ...nullable(text), description: 'Name of the token or person; null if there is none.' },
  role: orNull(roleSchema),
  jobs: orNull(jobsSchema),
  tokens_needed: { ...flag, description: 'Whether the caller needs a token.' },
  open_to_network: { ...flag, description: 'Whether this server can be reached over the network without a token.' },
  single_sign_on: optional({ ...flag, description: 'True if people can log in with single sign-on.' }),
  grants: optional({
    ...listOf(objectOf({ role: roleSchema, jobs: jobsSchema })),
    description:
      'All permissions of a person who has logged in with single sign-on. Each one is a role for the jobs whose names start with a prefix. `role` and `jobs` next to this list contain the permission that lists of jobs use.',
  }),
  proxied: optional({ ...flag, description: 'True if a trusted proxy has authenticated the person.' }),
  refusal: optional({ ...text, description: 'Why a person who has logged in has no permissions.' }),
  logout_url: optional({
    ...text,
    description: 'Only after a logout: URL to open in order to log out of the single sign-on provider, too.',
  }),
});

type Login = Pick<Services, 'access' | 'sessions'>;

function callerJson({ access, sessions }: Login, caller: Caller | null): ValueOf<typeof callerSchema> {
  const areNeeded = access.areTokensRequired() || (caller === null && !access.isOpenToAll);
  const { name = null, role = null, jobs = null, grants, isProxied } = caller ?? {};
  return {
    name,
    role,
    jobs,
    tokens_needed: areNeeded,
    open_to_network: access.isOpenToAll && access.isReachable,
    grants,
    proxied: isProxied,
    single_sign_on: sessions === null ? undefined : true,
  };
}

const getCaller = route('GET /v1/whoami', {
  id: 'whoami',
  tag: 'access',
  summary: 'Get the name and permissions of the caller.',
  access: 'anybody',
  answers: { 200: ['The caller.', callerSchema] },
  handle: ({ caller, call }, services: Login & AuthServices) => ({
    ...callerJson(services, caller),
    refusal:
      (caller === null && lackOfRole(services, { request: call.request, address: () => call.address })) || undefined,
  }),
});

const jobsInvalid = describeError('jobs_invalid', 400, 'The selection of jobs is invalid: see the message.');
const selection = objectOf({ jobs: text });

/**
 * This is for people with permissions for several prefixes of job names. Lists in this browser then only show jobs with
 * the selected prefix.
 */
const chooseJobs = route('PUT /v1/whoami', {
  id: 'chooseJobs',
  summary: 'Choose which jobs are listed in this browser, if you have permissions for several prefixes of job names.',
  access: 'viewer of their jobs',
  needsCurrentState: false,
  body: selection,
  invalid: jobsInvalid,
  answers: { 200: ['The selected prefix, which is also stored in a cookie.', selection] },
  handle({ body, caller }) {
    const { jobs } =
      caller?.grants?.find((grant) => grant.jobs === body.jobs) ??
      reject('jobs', 'jobs must be one of the prefixes that GET /v1/whoami returns in "grants"');
    const chosen = `${JOBS_COOKIE}=${encodeURIComponent(jobs)}; Path=/; Max-Age=${loginLimits.sessionMs / 1_000}`;
    return ({ answer }) => answer({ jobs }, { headers: [['Set-Cookie', `${chosen}; HttpOnly; SameSite=Strict`]] });
  },
});

/** Browsers can log in and out without a leader, because only their cookie has to change. */
const login = route('POST /v1/login', {
  id: 'login',
  tag: 'access',
  summary: 'Log in from a browser, which starts a session. A caller who needs no token yet may leave it out.',
  access: 'anybody',
  worksWithoutLeader: true,
  bodyBytes: 1_024,
  body: { ...objectOf({ token: text }), read: (given) => ({ token: tokenIn(given) }) },
  answers: { 200: ['The session has started.', callerSchema, setCookie] },
  errors: ['token_unknown', 'too_many_tries'],
  handle({ body: { token }, call, caller }, services: Login & AuthServices & Pick<Services, 'ownToken'>) {
    const { access, ownToken } = services;
    const start =
      (secret: string): Reply<ValueOf<typeof callerSchema>> =>
      ({ answer }) => {
        const checked = checkSecret(services, secret, call.address);
        if (!checked.ok) throw new Refusal(checked.failure);
        answer(callerJson(services, checked.value), { headers: [cookieHeader(services, secret, call.request)] });
      };
    const isOwnUser = token === '' ? caller === local && !access.isOpenToAll : ownToken.useLinkSecret(token);
    if (!isOwnUser) return start(token);
    return ({ reply }) => ownToken.provide((secret) => reply(() => start(secret ?? '')));
  },
});

/** `Origin`, which browsers send with each change, has their scheme, even if a proxy forwards the request without HTTPS. */
const cookieHeader = (services: Pick<Services, 'access'>, secret: string, { headers }: HttpRequest): Header => [
  'Set-Cookie',
  sessionCookie(services, secret, headers.origin.startsWith('https:')),
];

/**
 * For a change by a caller who needed no token. If it ends the first steps, the response waits for the server's own
 * token, and has it as a cookie, so that the caller can go on working.
 */
export const keepLoggedIn = (services: Pick<Services, 'access' | 'ownToken'>, exchange: Exchange): Exchange => ({
  ...exchange,
  answer(answer) {
    if (!services.access.areTokensRequired()) {
      exchange.answer(answer);
      return;
    }
    services.ownToken.provide((secret) => {
      const added = secret === null ? [] : [cookieHeader(services, secret, exchange.request)];
      exchange.answer({ ...answer, headers: [...answer.headers, ...added] });
    });
  },
});

/** Returns an empty string if the body contains no token, which has the same effect as an unknown token. */
function tokenIn(given: unknown): string {
  const { token }: { readonly token?: unknown } = { ...(given as object | undefined) };
  return typeof token === 'string' && /^[\w-]+$/.test(token) ? token : '';
}

/** Deletes the cookie, and ends a session that was started with single sign-on. */
const logout = route('POST /v1/logout', {
  id: 'logout',
  tag: 'access',
  summary: 'Log out from a browser, which ends the session.',
  access: 'anybody',
  worksWithoutLeader: true,
  answers: { 200: ['The session has ended.', callerSchema, setCookie] },
  handle:
    ({ call }, services: Login & Pick<Services, 'writes'>) =>
    ({ answer }) => {
      const { sessions, writes } = services;
      const secret = secretIn(call.request.headers);
      const ended = (url: string | null): void =>
        answer(
          { ...callerJson(services, null), logout_url: url ?? undefined },
          { headers: [['Set-Cookie', cookie(services, '', 0)]] },
        );
      if (sessions === null || !isSessionSecret(secret)) ended(null);
      else sessions.end(secret, `${publicUrlOf(services, call)}ui/`, writes, ended);
    },
});

export const accessRoutes = [getCaller, chooseJobs, login, logout];

/** The URL under which the browser reaches this server, ending in a slash. */
export const publicUrlOf = ({ access }: Pick<Services, 'access'>, { request }: Pick<Call, 'request'>): string =>
  access.publicUrl || `${access.isTls ? 'https' : 'http'}://${request.headers.host}/`;

const cookie = ({ access }: Pick<Services, 'access'>, value: string, seconds: number, isSecure = false): string =>
  `${SESSION_COOKIE}=${value}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Strict${access.isTls || isSecure ? '; Secure' : ''}`;

/** `isSecure`: whether the browser uses HTTPS. */
export const sessionCookie = (services: Pick<Services, 'access'>, secret: string, isSecure: boolean): string =>
  cookie(services, secret, loginLimits.sessionMs / 1_000, isSecure);
