import { createHash } from 'node:crypto';
import { flag, listOf, nullable, number, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import type { LoginGroup } from '../../../src/state/access/records.ts';
import { escapeHtml, htmlAnswer, redirect } from '../server/answers.ts';
import type { Call } from '../server/call.ts';
import { failures, htmlContent, location, setCookie, writeCodes } from '../server/documentation.ts';
import { type ApiError, errorHeader, statusOf } from '../server/errors.ts';
import type { Header } from '../server/http.ts';
import type { Failure, Result } from '../server/outcomes.ts';
import { decodePercent } from '../server/query.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { Writes } from '../server/writes.ts';
import {
  entryChanged,
  entryVersion,
  versionJson,
  versionOf,
  versionQuery,
  versionsQuery,
} from '../settings/entry-versions.ts';
import { publicUrlOf, sessionCookie } from './access.ts';
import { mayAccessJob } from './authentication.ts';
import { loginLimits } from './limits.ts';
import type { LoginAttempt } from './sso/provider.ts';
import type { StartedSession } from './sso/sessions.ts';
import { isJobPrefix, prefixAdvice, roleSchema } from './tokens.ts';

export const limits = {
  /** How long a person may take to log in at the provider. */
  loginAttemptMs: 15 * 60_000,
  /** Maximum size of a request that contains a device code, in bytes. Some providers use long codes. */
  deviceCodeBytes: 8_192,
  /** Maximum number of rows in the table that assigns roles to the provider's groups. */
  loginGroups: 500,
} as const;

/** Name of the cookie that a browser has while a person logs in at the single sign-on provider. */
const ATTEMPT_COOKIE = 'carillon_attempt';
/**
 * Maximum length of the address of the page that opens after the login. This address is stored in the cookie, whose
 * size is limited.
 */
const maxPageCharacters = 2_000;

const notConfigured: Failure = { code: 'sso_not_configured', message: '' };

/**
 * Derives the random values of a login attempt from the secret in its cookie. So any server can complete the login, not
 * only the one on which it began.
 */
function attemptOf(secret: string): LoginAttempt {
  const derive = (use: string): string => createHash('sha256').update(`${use} ${secret}`).digest('hex');
  return { state: derive('state'), nonce: derive('nonce'), verifier: derive('verifier') };
}

const callbackUrl = (services: Reads, call: Call): string => `${publicUrlOf(services, call)}v1/login/callback`;

const isSecure = (services: Reads, call: Call): boolean => publicUrlOf(services, call).startsWith('https:');

type Reads = Pick<Services, 'sessions' | 'access'>;
type Starting = Reads & Pick<Services, 'writes' | 'nowMs'>;

const cookieHeaders = { ...location, ...setCookie };

const beginLogin = route('GET /v1/login/sso', {
  id: 'beginLogin',
  tag: 'access',
  summary: 'Redirect a browser to the OpenID provider.',
  access: 'anybody',
  query: { page: { ...text, description: 'Path below `/ui/` to open after the login.' } },
  responses: {
    303: { description: "The provider's login page.", content: htmlContent, headers: cookieHeaders },
    ...failures('page', ['sso_not_configured', 'provider_unavailable', 'overloaded']),
  },
  handle:
    ({ query, call }, services: Reads) =>
    () => {
      const { sessions, access } = services;
      if (sessions === null) {
        showFailure(call, notConfigured);
        return;
      }
      const secret = access.newSecret();
      const page = encodeURIComponent(pageOf(query.page ?? ''));
      const cookie = `${ATTEMPT_COOKIE}=${secret}.${page}; Path=/; Max-Age=${limits.loginAttemptMs / 1_000}; HttpOnly`;
      sessions.ask(
        (provider) => provider.loginUrl(callbackUrl(services, call), attemptOf(secret)),
        (outcome) => {
          // The provider's page redirects to this server, so the cookie can't be SameSite=Strict.
          const end = `; SameSite=Lax${isSecure(services, call) ? '; Secure' : ''}`;
          if (outcome.ok) redirectTo(call, outcome.value, `${cookie}${end}`);
          else showFailure(call, outcome.failure);
        },
      );
    },
});

function redirectTo(call: Call, url: string, cookie: string): void {
  const answer = redirect(303, 'GET', url);
  const headers: readonly Header[] = [
    ['Set-Cookie', cookie],
    ['Cache-Control', 'no-store'],
    ['Referrer-Policy', 'no-referrer'],
  ];
  call.answer({ ...answer, headers: [...answer.headers, ...headers] });
}

const loginCodes: readonly ApiError[] = [
  'sso_not_configured',
  'login_refused',
  'no_login_group',
  'provider_unavailable',
  'servers_too_old',
  ...writeCodes,
];

const finishLogin = route('GET /v1/login/callback', {
  id: 'finishLogin',
  tag: 'access',
  summary: 'Finish a login. The OpenID provider redirects the browser to this URL.',
  access: 'anybody',
  responses: {
    303: { description: 'The session has started.', content: htmlContent, headers: cookieHeaders },
    ...failures('page', loginCodes),
  },
  handle:
    ({ call }, services: Starting) =>
    () => {
      const { sessions } = services;
      const { cookie } = call.request.headers;
      const [, secret, page = ''] = new RegExp(`(?:^|; )${ATTEMPT_COOKIE}=(\\w+)\\.([^; ]*)`).exec(cookie) ?? [];
      if (sessions === null || secret === undefined) {
        const message = 'This login took too long, or was started in another browser: log in again.';
        showFailure(call, sessions === null ? notConfigured : { code: 'login_refused', message });
        return;
      }
      const url = new URL(callbackUrl(services, call));
      url.search = call.request.target.replace(/^[^?]*/, '');
      const writes = signer(services, call);
      const opened = (started: Result<StartedSession>): void => {
        if (!started.ok) showFailure(call, started.failure);
        else {
          // The path is relative, so that it is also correct behind a proxy that adds a prefix.
          const target = `../../ui/${pageOf(decodePercent(page, false) ?? '')}`;
          redirectTo(call, target, sessionCookie(services, started.value.secret, isSecure(services, call)));
        }
      };
      sessions.ask(
        (provider) => provider.finishLogin(url.href, attemptOf(secret)),
        (outcome) => {
          if (outcome.ok) sessions.start(outcome.value, writes, opened);
          else showFailure(call, outcome.failure);
        },
      );
    },
});

/**
 * Converts the address of a page to one relative to `/ui/`. Returns an empty string if it isn't a page of the web
 * interface.
 */
function pageOf(text: string): string {
  const start = 'http://carillon/ui/';
  const href = URL.canParse(text, start) ? new URL(text, start).href : '';
  return href.startsWith(start) && href.length <= maxPageCharacters ? href.slice(start.length) : '';
}

/**
 * Returns a function that accepts the name of a person, and returns an object with which to make changes in that
 * person's name. The client's address is already read here, because it is no longer available after the response was
 * sent.
 */
function signer({ writes, nowMs }: Starting, call: Call): (name: string) => Pick<Writes, 'propose'> {
  const from = call.address;
  return (who) => writes.onBehalfOf({ who, from, atMs: nowMs() }, (listener) => call.onAborted(listener));
}

/** Shows an error as a page, because the browser has navigated to this URL. */
function showFailure(call: Call, failure: Failure): void {
  const text = call.messageOf(failure);
  const page = `<!doctype html><html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Log in to Carillon</title></head><body><h1>You are not logged in</h1><p>${escapeHtml(text)}</p><p><a href="../../ui/">Back to Carillon</a></p></body></html>\n`;
  const headers: readonly Header[] = [
    ['Carillon-Error', errorHeader(failure.code, text)],
    ['Content-Security-Policy', "default-src 'none'; frame-ancestors 'none'"],
    ['Cache-Control', 'no-store'],
  ];
  call.answer(htmlAnswer(statusOf(failure.code), page, headers));
}

/** The person confirms the login in any browser. */
const beginDeviceLogin = route('POST /v1/login/device', {
  id: 'beginDeviceLogin',
  tag: 'access',
  summary: 'Begin a login with single sign-on on the command line.',
  access: 'anybody',
  answers: {
    200: [
      'The code that the person has to enter in a browser.',
      objectOf({
        device_code: { ...text, description: 'For `POST /v1/login/device/token`.' },
        user_code: text,
        url: { ...text, description: 'The page on which to enter the code.' },
        full_url: { ...text, description: 'The same page with the code already filled in. Empty if there is none.' },
        expires_in: { ...number, description: 'In seconds.' },
        interval: { ...number, description: 'Number of seconds to wait between requests for the token.' },
      }),
    ],
  },
  errors: ['sso_not_configured', 'login_refused', 'provider_unavailable', 'overloaded'],
  handle(_, { sessions }: Reads) {
    if (sessions === null) return refuse('sso_not_configured');
    return ({ whenDone }) =>
      sessions.ask(
        (provider) => provider.beginDeviceLogin(),
        whenDone(({ deviceCode, userCode, url, fullUrl, expiresMs, pollMs }) => ({
          device_code: deviceCode,
          user_code: userCode,
          url,
          full_url: fullUrl,
          expires_in: expiresMs / 1_000,
          interval: pollMs / 1_000,
        })),
      );
  },
});

const deviceToken = objectOf({
  token: nullable(text),
  name: nullable(text),
  slow_down: optional({ ...flag, description: 'True if the client must wait 5 seconds longer between requests.' }),
});

const finishDeviceLogin = route('POST /v1/login/device/token', {
  id: 'finishDeviceLogin',
  tag: 'access',
  summary: 'Get the token, once the person has confirmed a login that began on the command line.',
  access: 'anybody',
  bodyBytes: limits.deviceCodeBytes,
  body: { ...objectOf({ device_code: { ...text, default: '' } }), example: '{"device_code":"…"}' },
  invalid: 'login_refused',
  answers: {
    200: ['The login is complete.', deviceToken],
    202: ['The person has not entered the code yet.', deviceToken],
  },
  errors: loginCodes.filter((code) => code !== 'login_refused'),
  handle({ body: { device_code: code }, call }, services: Starting) {
    const { sessions } = services;
    if (sessions === null) return refuse('sso_not_configured');
    if (code === '') reject('device_code', 'device_code must be the code from POST /v1/login/device');
    const writes = signer(services, call);
    return ({ whenDone }) =>
      sessions.ask(
        (provider) => provider.finishDeviceLogin(code),
        whenDone((login) => {
          if (typeof login === 'string')
            return ({ answer }) =>
              answer({ token: null, name: null, slow_down: login === 'slow_down' }, { status: 202 });
          return ({ whenDone }) =>
            sessions.start(
              login,
              writes,
              whenDone(({ secret, name }) => ({ token: secret, name })),
            );
        }),
      );
  },
});

const groupProperties = {
  group: { ...text, description: 'Name of the group. `*`: everyone.' },
  role: roleSchema,
  jobs: optional({
    ...text,
    description: 'The role is limited to jobs whose names start with this prefix. Empty: all jobs.',
  }),
};
const loginGroup = objectOf(groupProperties);
const groupsAnswer = { 200: ['The groups, with the role of each.', listOf(loginGroup)] } as const;

/** Undefined if there are none, so that an empty list has the version `none`. */
function storedGroups({ state }: Pick<Services, 'state'>): readonly LoginGroup[] | undefined {
  const groups = state.single('loginGroups') ?? [];
  return groups.length === 0 ? undefined : groups;
}

const listLoginGroups = route('GET /v1/login/groups', {
  id: 'getLoginGroups',
  tag: 'access',
  summary: 'List the roles of groups, for people who log in with single sign-on.',
  access: 'viewer of their jobs',
  query: versionsQuery,
  answers: {
    200: [
      'The groups. `version` is that of the whole list.',
      listOf(objectOf({ ...groupProperties, version: entryVersion })),
    ],
  },
  handle({ caller, query }, services: Pick<Services, 'state'>) {
    const groups = storedGroups(services);
    const version = versionJson(query, groups);
    return (groups ?? []).filter(({ jobs }) => mayAccessJob(caller, jobs)).map((group) => ({ ...group, ...version }));
  },
});

const setLoginGroups = route('PUT /v1/login/groups', {
  id: 'setLoginGroups',
  tag: 'access',
  summary: 'Replace the list of groups and their roles.',
  access: 'admin',
  query: versionQuery,
  body: { ...listOf(loginGroup), example: '[{"group":"staff","role":"viewer","jobs":""}]' },
  invalid: 'login_groups_invalid',
  answers: groupsAnswer,
  errors: [entryChanged, 'servers_too_old', ...writeCodes],
  handle({ body, query }, { state, writes }: Pick<Services, 'state' | 'writes'>) {
    if (query.version !== undefined && query.version !== versionOf(storedGroups({ state })))
      refuse(entryChanged, 'The login groups were changed in the meantime. Reload the page.');
    if (body.length > limits.loginGroups) reject('', `the table can have at most ${limits.loginGroups} rows`);
    const groups = body.map(({ group, role, jobs = '' }, at): LoginGroup => {
      if (group.trim() === '' || group.length > loginLimits.groupCharacters)
        reject(
          `[${at}].group`,
          `row ${at + 1}: group must be the name of a group with at most ${loginLimits.groupCharacters} characters, or * for everyone`,
        );
      if (!isJobPrefix(jobs)) reject(`[${at}].jobs`, `row ${at + 1}: jobs ${prefixAdvice}`);
      return { group: group.trim(), role, jobs };
    });
    return propose(writes, { type: 'setLoginGroups', groups }, () => state.single('loginGroups') ?? []);
  },
});

export const loginRoutes = [
  beginLogin,
  finishLogin,
  beginDeviceLogin,
  finishDeviceLogin,
  listLoginGroups,
  setLoginGroups,
];
