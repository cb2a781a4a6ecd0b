import { type WallMs, wallMs } from '../../../src/common/units.ts';
import {
  listOf,
  nullable,
  objectOf,
  oneOf,
  optional,
  type Schema,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { type AccessToken, roles } from '../../../src/state/access/records.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { isDotSegment } from '../../../src/state/jobs/params.ts';
import { timeOf } from '../server/answers.ts';
import { writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { actionsQuery, rowActions } from './actions.ts';
import { type AuthServices, type Caller, hashOf, mayAccessJob, mayUse } from './authentication.ts';

const limits = {
  /** Maximum number of API tokens. Creating one reads all of them. */
  tokens: 1_000,
} as const;

export const roleSchema = oneOf(roles);
export const jobsSchema = {
  ...text,
  description: 'The token is limited to jobs whose names start with this prefix. Empty: all jobs.',
};

/** With any other text, a role would apply to no job. */
export const isJobPrefix = (prefix: string): boolean => prefix === '' || isJobName(prefix);
export const prefixAdvice = 'must be the beginning of job names, without *, such as billing-, or empty for all jobs';

const properties = {
  name: text,
  role: roleSchema,
  jobs: jobsSchema,
  created_at: time,
  expires_at: { ...nullable(time), description: 'Null if the token never expires.' },
};
const tokenSchema = objectOf(properties);

const tokenJson = ({ name, role, jobs, createdAtMs, expiresAtMs }: AccessToken): ValueOf<typeof tokenSchema> => ({
  name,
  role,
  jobs,
  created_at: timeOf(createdAtMs),
  expires_at: expiresAtMs === null ? null : timeOf(expiresAtMs),
});

/**
 * Returns the tokens that the caller may see. A caller who may only use some jobs doesn't see tokens for other jobs.
 */
const tokensOf = ({ state }: Pick<Services, 'state'>, caller: Caller | null): readonly AccessToken[] =>
  state.access
    .tokens()
    .filter(({ jobs }) => mayAccessJob(caller, jobs))
    .sort((a, b) => (a.name < b.name ? -1 : 1));

/** The secrets of tokens are not stored. */
const listTokens = route('GET /v1/tokens', {
  id: 'getTokens',
  tag: 'access',
  summary: 'List tokens, without their secret values.',
  access: 'viewer of their jobs',
  query: actionsQuery,
  answers: {
    200: [
      'The tokens, by name.',
      listOf(objectOf({ ...properties, actions: rowActions('revoke', "Omitted for the caller's own token.") })),
    ],
  },
  handle: ({ caller, query }, services: Pick<Services, 'state'>) =>
    tokensOf(services, caller).map((token) => {
      // Revoking their own token would lock the caller out.
      const mayRevoke = token.name !== caller?.name && mayUse(caller, 'admin of their jobs');
      return { ...tokenJson(token), actions: query.actions && mayRevoke ? (['revoke'] as const) : undefined };
    }),
});

const givenExpiry: Schema<WallMs | null> = {
  ...nullable(time),
  read(given, field) {
    const atMs = given === null ? null : typeof given === 'string' ? Date.parse(given) : Number.NaN;
    if (Number.isNaN(atMs)) reject(field, `${field} must be a time such as 2030-01-31T00:00:00Z, or null`);
    return atMs === null ? null : wallMs(atMs);
  },
};

/** Only this response contains the secret of the token. */
const createToken = route('POST /v1/tokens', {
  id: 'createToken',
  tag: 'access',
  summary: 'Create a token.',
  access: 'admin of their jobs',
  body: {
    ...objectOf({
      name: text,
      role: roleSchema,
      jobs: optional(jobsSchema),
      expires_at: optional(givenExpiry),
    }),
    example: '{"name":"ci","role":"operator"}',
  },
  invalid: 'token_invalid',
  answers: {
    201: ['The token. Its secret value cannot be shown again.', objectOf({ ...properties, token: text })],
  },
  errors: ['servers_too_old', ...writeCodes],
  handle(
    { body: { name, role, jobs = '', expires_at: expiresAtMs = null }, caller },
    { state, access, nowMs, writes }: Pick<Services, 'state' | 'access' | 'nowMs' | 'writes'>,
  ) {
    if (!/^[\w.@-]{1,64}$/.test(name)) reject('name', 'name must have 1 to 64 characters from a-z A-Z 0-9 . _ @ -');
    if (isDotSegment(name)) reject('name', `name can't be "." or "..", because it becomes part of a path`);
    if (!isJobPrefix(jobs)) reject('jobs', `jobs ${prefixAdvice}`);
    if (expiresAtMs !== null && expiresAtMs <= nowMs())
      reject('expires_at', 'expires_at must be in the future, or null');
    if (caller !== null && !mayAccessJob(caller, jobs))
      reject('jobs', `jobs must start with ${caller.jobs}, because your own token is limited to these jobs`);
    const all = state.access.tokens();
    if (all.some((other) => other.name === name))
      reject('name', `a token named ${name} already exists: revoke it first, or use another name`);
    if (all.length >= limits.tokens)
      refuse('token_invalid', `the maximum number of tokens is ${limits.tokens}: revoke one first`);
    const secret = access.newSecret();
    const token: AccessToken = { name, role, jobs, expiresAtMs, hash: hashOf(secret), createdAtMs: nowMs() };
    return ({ whenDone }) =>
      writes.changeAccess(
        { type: 'setToken', token },
        whenDone(() => ({ ...tokenJson(token), token: secret })),
      );
  },
});

const revokeToken = route('DELETE /v1/tokens/:token', {
  id: 'revokeToken',
  tag: 'access',
  summary: 'Revoke a token by its name.',
  access: 'admin of their jobs',
  answers: { 200: ['The token was revoked.', tokenSchema] },
  errors: ['token_not_found', 'servers_too_old', ...writeCodes],
  handle({ path, caller }, services: AuthServices & Pick<Services, 'writes' | 'openStreams'>) {
    const token = tokensOf(services, caller).find(({ name }) => name === path.token) ?? refuse('token_not_found');
    const { hash, name } = token;
    return ({ whenDone }) =>
      services.writes.changeAccess(
        { type: 'revokeToken', hash, name },
        whenDone(() => {
          services.openStreams.check(services);
          return tokenJson(token);
        }),
      );
  },
});

export const tokenRoutes = [listTokens, createToken, revokeToken];
