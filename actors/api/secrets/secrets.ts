import {
  count,
  flag,
  listOf,
  named,
  objectOf,
  optional,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { secretsIn } from '../../../src/notifications/named-webhooks.ts';
import { readSealingKeyId } from '../../../src/security/secret-keys.ts';
import { hasRoleFor } from '../../../src/state/access/sessions.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { findPlaceholderNames } from '../../../src/state/jobs/params.ts';
import { refusedInUse } from '../../../src/state/machine/command-results.ts';
import type { RefusalCode } from '../../../src/state/machine/refusals.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { identitySecretName } from '../../../src/state/nodes/records.ts';
import { secretLimits } from '../../../src/state/secrets/limits.ts';
import type { SecretRecord } from '../../../src/state/secrets/records.ts';
import { findReferencedSecrets, type SecretUser } from '../../../src/state/secrets/stored-secrets.ts';
import { type Caller, local, mayAccessJob } from '../access/authentication.ts';
import { timeOf } from '../server/answers.ts';
import { writeCodes } from '../server/documentation.ts';
import type { Failure } from '../server/outcomes.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, type Reply, route } from '../server/route.ts';
import { checkCapacity, type Services } from '../server/services.ts';
import {
  checkVersion,
  entryChanged,
  entryVersion,
  versionJson,
  versionQuery,
  versionsQuery,
} from '../settings/entry-versions.ts';
import { isSigningKey } from './signing-keys.ts';

const limits = {
  /** Maximum number of jobs that are named as users of a secret or variable. */
  listedSecretUsers: 20,
} as const;

/** No route ever returns the value of a secret. */
const secretSchema = named(
  'Secret',
  objectOf({
    name: text,
    changed_at: { ...text, format: 'date-time', description: 'Time at which the value was set.' },
    jobs: { ...count, description: 'Number of jobs that use the secret.' },
    used_by: { ...listOf(text), description: 'Names of some of these jobs.' },
    key: { ...text, description: 'Id of the key that encrypts the secret.' },
    webhooks: { ...listOf(text), description: 'Names of the webhooks that use the secret.' },
    servers_without_key: { ...listOf(text), description: "Running servers that can't decrypt the secret." },
    version: entryVersion,
    is_signing_key: optional({ ...flag, description: 'Whether it is a key of Standard Webhooks. Only with `check`.' }),
  }),
);

type Reads = Pick<Services, 'state' | 'cluster'>;
type Changing = Reads & Pick<Services, 'writes'>;

function secretJson(
  { state, cluster }: Reads,
  caller: Caller | null,
  { name, sealed, changedAtMs }: SecretRecord,
): ValueOf<typeof secretSchema> {
  const key = readSealingKeyId(sealed);
  return {
    name,
    changed_at: timeOf(changedAtMs),
    ...usersJson(state, caller, name),
    webhooks: webhooksWith(state, name),
    key,
    servers_without_key: cluster.serversWithoutKey(key),
  };
}

/** Describes the jobs that use a secret or, with a `variableKey`, a variable. Only names the jobs that the caller may see. */
export function usersJson(state: Pick<StateReads, 'jobsNaming'>, caller: Caller | null, used: string) {
  const users = state.jobsNaming('secretUsers', used);
  const visible = users.filter((job) => mayAccessJob(caller, job));
  return { jobs: users.length, used_by: visible.slice(0, limits.listedSecretUsers) };
}

/**
 * Refuses to delete a secret or variable that jobs use. The state would refuse this too, but it could name a job that the
 * caller may not see.
 */
export function checkUnused(
  state: Pick<StateReads, 'jobsNaming'>,
  caller: Caller | null,
  { used, code, what }: { readonly used: string; readonly code: RefusalCode; readonly what: string },
): void {
  const users = state.jobsNaming('secretUsers', used);
  if (users.length === 0) return;
  const visible = users.filter((job) => mayAccessJob(caller, job));
  const hidden = users.filter((job) => !mayAccessJob(caller, job));
  refuse(code, visible.length === 0 ? '' : refusedInUse(code, [...visible, ...hidden], what).message);
}

/** Returns the names of the webhooks that use the secret. */
const webhooksWith = (state: Services['state'], secret: string): readonly string[] =>
  state
    .list('webhooks')
    .filter((webhook) => secretsIn(webhook).includes(secret))
    .map(({ name }) => name);

const listSecrets = route('GET /v1/secrets', {
  id: 'getSecrets',
  tag: 'settings',
  summary: 'List secrets for jobs, without their values.',
  access: 'viewer of their jobs',
  query: { ...versionsQuery, check: { ...flag, description: 'Add `is_signing_key`.' } },
  answers: { 200: ['The secrets, by name.', listOf(secretSchema)] },
  handle: ({ caller, query }, services: Reads & Pick<Services, 'secretKeys'>) =>
    services.state
      .list('secrets')
      .filter(({ name }) => mayAccessJob(caller, name))
      .map((secret) => ({
        ...secretJson(services, caller, secret),
        ...versionJson(query, secret.changedAtMs),
        is_signing_key: query.check ? isSigningKey(services, secret) : undefined,
      })),
});

const setSecret = route('PUT /v1/secrets/:secret', {
  id: 'setSecret',
  tag: 'settings',
  summary: 'Set the value of a secret, which jobs use from their next run.',
  access: 'operator of their jobs',
  // In JSON, a single character of the secret can take up to six bytes, because it may be escaped.
  bodyBytes: 6 * secretLimits.secretBytes + 100,
  query: versionQuery,
  body: { ...objectOf({ value: text }), example: '{"value":"…"}' },
  invalid: 'secret_invalid',
  answers: { 200: ['The secret.', secretSchema] },
  errors: [entryChanged, 'secrets_key_missing', 'limit_reached', 'servers_too_old', ...writeCodes],
  handle(
    { path: { secret: name }, query, body: { value }, caller },
    services: Changing & Pick<Services, 'secretKeys' | 'provideSecretsKey' | 'nowMs'>,
  ) {
    if (!isJobName(name)) reject('name', 'the name of a secret must consist of lower-case letters, digits, - and _');
    checkValue(value);
    checkAccess(caller, name);
    if (forbiddenChannelSecrets(services.state, caller).includes(name)) refuse('not_allowed', belongsToChannel(name));
    checkVersion(query, 'secret', services.state.get('secrets', name)?.changedAtMs);
    checkCapacity(services, 'secrets', name);
    const { state, secretKeys, nowMs, writes } = services;
    return ({ reply }) =>
      services.provideSecretsKey(() =>
        reply(() => {
          const sealed = secretKeys.seal(name, value);
          checkSealing(services);
          if (sealed === null) return refuse('secrets_key_missing');
          return propose(writes, { type: 'setSecret', name, sealed, changedAtMs: nowMs(), replaces: null }, () =>
            secretJson(services, caller, state.get('secrets', name) ?? refuse('secret_not_found')),
          );
        }),
      );
  },
});

const removeSecret = route('DELETE /v1/secrets/:secret', {
  id: 'deleteSecret',
  tag: 'settings',
  summary: 'Delete a secret that no job uses.',
  access: 'operator of their jobs',
  answers: { 200: ['The secret.', secretSchema] },
  errors: ['secret_not_found', 'secret_in_use', 'servers_too_old', ...writeCodes],
  handle({ path: { secret: name }, caller }, services: Changing) {
    checkAccess(caller, name);
    const stored = (isJobName(name) ? services.state.get('secrets', name) : undefined) ?? refuse('secret_not_found');
    const [webhook] = webhooksWith(services.state, name);
    if (webhook !== undefined) refuse('secret_in_use', `the webhook ${webhook} uses the secret ${name}`);
    checkUnused(services.state, caller, { used: name, code: 'secret_in_use', what: `the secret ${name}` });
    const shown = secretJson(services, caller, stored);
    return propose(services.writes, { type: 'deleteSecret', name }, () => shown);
  },
});

const rekeyed = objectOf({ key: text, rekeyed: count });

/** The keys that are no longer used can then be removed. */
const rekeySecrets = route('POST /v1/secrets/rekey', {
  id: 'rekeySecrets',
  tag: 'settings',
  summary: 'Encrypt all secrets again with the first key of this server.',
  access: 'admin',
  answers: { 200: ['The key, and the number of secrets that were encrypted again.', rekeyed] },
  errors: ['secrets_key_missing', 'servers_too_old', ...writeCodes],
  handle(_, services: Changing & Pick<Services, 'secretKeys'>) {
    checkSealing(services);
    return rekeyNext(services, 0);
  },
});

export const secretRoutes = [listSecrets, setSecret, removeSecret, rekeySecrets];

/**
 * Finds a secret that is not encrypted with the key for new secrets, encrypts it again with that key, and then
 * continues with the next one. `done`: number of secrets that were encrypted so far.
 */
function rekeyNext(
  services: Pick<Services, 'state' | 'secretKeys' | 'writes'>,
  done: number,
): Reply<ValueOf<typeof rekeyed>> {
  const { state, secretKeys, writes } = services;
  const key = secretKeys.sealingId ?? '';
  const next = state.list('secrets').find(({ sealed }) => readSealingKeyId(sealed) !== key);
  if (next === undefined) return rekeyIdentities(services, { key, rekeyed: done });
  const { name } = next;
  const opened = secretKeys.open(name, next.sealed);
  const sealed =
    (opened.ok ? secretKeys.seal(name, opened.value) : null) ??
    refuse(
      'secrets_key_missing',
      `this server can't decrypt the secret ${name}, because it does not have the key ${readSealingKeyId(next.sealed)}: add that key after the new one in --secrets-key-file, or set the secret again`,
    );
  return propose(writes, { type: 'setSecret', ...next, sealed, replaces: next.sealed }, () =>
    rekeyNext(services, done + 1),
  );
}

/** Identities that this server can't decrypt are skipped, because they may be from the backup of another cluster. */
function rekeyIdentities<Body>(services: Pick<Services, 'state' | 'secretKeys' | 'writes'>, body: Body): Reply<Body> {
  const { state, secretKeys, writes } = services;
  for (const identity of state.list('clusterIdentities')) {
    if (readSealingKeyId(identity.sealed) === secretKeys.sealingId) continue;
    const name = identitySecretName(identity.fingerprint);
    const opened = secretKeys.open(name, identity.sealed);
    const sealed = opened.ok ? secretKeys.seal(name, opened.value) : null;
    if (sealed !== null)
      return propose(writes, { type: 'setClusterIdentity', identity: { ...identity, sealed } }, () =>
        rekeyIdentities(services, body),
      );
  }
  return body;
}

function checkValue(value: string): void {
  if ([...value.trim()].length < secretLimits.minSecretCharacters)
    reject(
      'value',
      `the value must have at least ${secretLimits.minSecretCharacters} characters, because shorter values can't be hidden in outputs`,
    );
  if (Buffer.byteLength(value) > secretLimits.secretBytes)
    reject('value', `the value can have at most ${secretLimits.secretBytes} bytes`);
  if (value.includes('\0'))
    reject('value', "the value must not contain NUL characters, because environment variables can't contain them");
}

/**
 * Refuses the request if this server must not encrypt a secret now. Every server must be able to decrypt the
 * secret, because any of them may become leader.
 */
export function checkSealing({ secretKeys, cluster }: Pick<Services, 'secretKeys' | 'cluster'>): void {
  const key = secretKeys.sealingId ?? refuse('secrets_key_missing');
  const without = cluster.serversWithoutKey(key);
  if (without.length === 0 || (secretKeys.areOwn && cluster.hasKeyMajority(key))) return;
  refuse(
    'secrets_key_missing',
    secretKeys.areOwn
      ? `most servers have not received the secrets key ${key} yet: try again when more servers are running`
      : `these servers are missing the secrets key ${key}: ${without.join(', ')}. Start all servers with the same --secrets-key-file`,
  );
}

/** A token for some jobs is only valid for secrets whose names begin with the same prefix. */
function checkAccess(caller: Caller | null, name: string): void {
  if (!mayAccessJob(caller, name)) refuse('not_allowed', secretNotAllowed(caller ?? local, name));
}

/** Whoever sets or reads the secret of a channel can divert or forge the alerts of all teams, so only admins may. */
export const forbiddenChannelSecrets = (state: Services['state'], caller: Caller | null): readonly string[] =>
  hasRoleFor(caller, 'admin', '') ? [] : state.list('webhooks').flatMap(secretsIn);

export const belongsToChannel = (secret: string): string =>
  `the secret ${secret} belongs to a channel, so only an admin can set it, or change a job that uses it`;

/** Also finds references that the job's executor ignores, because a bulk change can replace the executor later. */
export const findSecretAmong = (secrets: readonly string[], user: SecretUser): string | undefined =>
  secrets.length === 0
    ? undefined
    : findReferencedSecrets({ ...user, executor: 'http' }).find((name) => secrets.includes(name));

/**
 * Checks the secrets that a job uses. Whoever can change a job can read its secrets, so the caller must be allowed to
 * set all of them. Returns null if that is the case.
 */
export function refusedSecret(state: Services['state'], caller: Caller | null, user: SecretUser): Failure | null {
  const foreign = findReferencedSecrets(user).find((name) => !hasRoleFor(caller, 'operator', name));
  const secret = foreign ?? findSecretAmong(forbiddenChannelSecrets(state, caller), user);
  if (secret === undefined) return null;
  const { envSecrets, executorConfig } = user;
  const isVariable = Object.values(envSecrets ?? {}).includes(secret);
  const [key] =
    Object.entries(executorConfig ?? {}).find((setting) =>
      findPlaceholderNames(Object.fromEntries([setting]), 'secret').includes(secret),
    ) ?? [];
  const inSettings = `executor_config.${key ?? 'sign'}`;
  const field = isVariable ? 'env_secrets' : user.trigger?.secret === secret ? 'trigger.secret' : inSettings;
  const message = foreign === undefined ? belongsToChannel(secret) : secretNotAllowed(caller ?? local, secret);
  return { code: 'not_allowed', message, field };
}

const secretNotAllowed = ({ name, jobs }: Caller, secret: string): string =>
  `the token ${name} is limited to jobs and secrets whose names start with ${jobs}, so it can't be used for the secret ${secret}`;
