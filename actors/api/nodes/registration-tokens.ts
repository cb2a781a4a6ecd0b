import { isNodeName, limits as nameLimits } from '../../../src/common/servers.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { wallMs } from '../../../src/common/units.ts';
import {
  count,
  flag,
  integer,
  listOf,
  moment,
  named,
  objectOf,
  optional,
  stringMap,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { hashOfSecret, secretFrom, writeToken } from '../../../src/outbound/token-text.ts';
import { fingerprintOf, type KeyPair } from '../../../src/security/pinned-pairs.ts';
import { isDotSegment } from '../../../src/state/jobs/params.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import { identitySecretName, type RegistrationToken } from '../../../src/state/nodes/records.ts';
import { encryptionAdvice, isUsable, lacksEncryption, tokenIdOf } from '../../../src/state/nodes/registration.ts';
import { inboundUrlTag } from '../../../src/state/nodes/targets.ts';
import { urlHint, urlHintSchema } from '../inbound/url-hint.ts';
import { checkSealing } from '../secrets/secrets.ts';
import { timeOf } from '../server/answers.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, type Reply, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { checkAgentTags } from './outbound-agents.ts';

export const limits = {
  /** How long a registration token is valid, unless its creator sets another time. */
  registrationTokenMs: 86_400_000,
} as const;

const unreachable = describeError(
  'server_unreachable',
  409,
  "Other hosts can't connect to this server, because it only listens on loopback. Add 'inbound-addr: :8090' to its configuration file (in a clone: config/carillon.yaml), or pass --inbound-addr :8090, and restart it. That port serves nothing of the API.",
);
const tokenNotFound = describeError(
  'registration_token_not_found',
  404,
  'The registration token does not exist: GET /v1/registration-tokens lists them.',
);

const properties = {
  id: text,
  name: { ...optional(text), description: 'The name of the one host that can register.' },
  prefix: { ...optional(text), description: 'The beginning of the names of the hosts that can register.' },
  tags: { ...stringMap, description: 'The tags that these hosts get.' },
  count: { ...count, description: 'How many hosts can register.' },
  used: { ...count, description: 'How many hosts have registered.' },
  short_lived: { ...optional(flag), description: 'Whether these hosts are removed after a day away.' },
  created_at: time,
  expires_at: time,
};
const tokenSchema = named('RegistrationToken', objectOf(properties));

const tokenJson = (token: RegistrationToken): ValueOf<typeof tokenSchema> => ({
  id: tokenIdOf(token.hash),
  ...(token.isPrefix ? { prefix: token.name } : { name: token.name }),
  tags: token.tags,
  count: token.maxUses,
  used: token.uses,
  short_lived: token.isShortLived,
  created_at: timeOf(token.createdAtMs),
  expires_at: timeOf(token.expiresAtMs),
});

const listTokens = route('GET /v1/registration-tokens', {
  id: 'getRegistrationTokens',
  tag: 'members',
  summary: 'List the tokens with which outbound agents can still register, without their secret values.',
  access: 'admin',
  answers: { 200: ['The tokens, oldest first.', listOf(tokenSchema)] },
  handle: (_, { state, nowMs }: Pick<Services, 'state' | 'nowMs'>) =>
    state
      .list('registrationTokens')
      .filter((token) => isUsable(token, nowMs()))
      .sort((a, b) => a.createdAtMs - b.createdAtMs)
      .map(tokenJson),
});

const request = objectOf({
  name: properties.name,
  prefix: properties.prefix,
  count: { ...optional(integer(1, nodeLimits.outboundAgents)), description: 'Required with `prefix`.' },
  tags: optional(properties.tags),
  short_lived: properties.short_lived,
  expires_at: { ...optional(moment), description: 'By default, in 24 hours.' },
});

const created = objectOf({
  ...properties,
  token: text,
  urls: { ...listOf(text), description: 'The values for `--connect`.' },
  command: { ...text, description: 'The command that starts the agent on its host.' },
  hint: urlHintSchema,
});

type Creating = Pick<
  Services,
  'state' | 'cluster' | 'node' | 'access' | 'nowMs' | 'writes' | 'secretKeys' | 'provideSecretsKey' | 'createIdentity'
>;

const createToken = route('POST /v1/registration-tokens', {
  id: 'createRegistrationToken',
  tag: 'members',
  summary: 'Create a token with which one or several hosts register as outbound agents.',
  access: 'admin',
  body: { ...request, example: '{"name":"web1","tags":{"kind":"web"}}' },
  invalid: 'registration_invalid',
  answers: { 201: ['The token. Its secret value cannot be shown again.', created] },
  errors: [unreachable, 'not_encrypted', 'secrets_key_missing', 'limit_reached', 'servers_too_old', ...writeCodes],
  handle({ body }, services: Creating) {
    const { cluster, node, access, nowMs, writes } = services;
    const hosts = readHosts(body, services);
    const tags: StringMap = checkAgentTags(body.tags ?? {});
    const { expires_at: expiresAtMs = wallMs(nowMs() + limits.registrationTokenMs) } = body;
    if (expiresAtMs <= nowMs()) reject('expires_at', 'expires_at must be in the future');
    const urls = connectUrls(services);
    if (urls.length === 0) refuse(unreachable);
    if (lacksEncryption(cluster.members(), node.encrypted)) refuse('not_encrypted', encryptionAdvice);
    const secret = secretFrom(access.newSecret());
    const life = body.short_lived === true && { isShortLived: true };
    const stored = { ...hosts, ...life, hash: hashOfSecret(secret), tags, uses: 0, createdAtMs: nowMs(), expiresAtMs };
    return withIdentity(services, (fingerprint) =>
      propose(writes, { type: 'addRegistrationToken', token: stored }, () => {
        const token = writeToken({ ...hosts, secret, cluster: fingerprint });
        const connect = urls.map((url) => `--connect ${/^[\w:/.-]+$/.test(url) ? url : `"${url}"`}`).join(' ');
        const command = `carillon agent ${connect} --register ${token}`;
        // If this server only listens on loopback, the URLs are those of other servers.
        return { ...tokenJson(stored), token, urls, command, hint: node.inboundUrl === '' ? undefined : urlHint(node) };
      }),
    );
  },
});

function readHosts(
  { name, prefix, count: given }: ValueOf<typeof request>,
  { cluster, state }: Pick<Services, 'cluster' | 'state'>,
): Pick<RegistrationToken, 'name' | 'isPrefix' | 'maxUses'> {
  if ((name === undefined) === (prefix === undefined))
    reject('name', 'set either name, for one host, or prefix and count, for several hosts');
  const [field, written] = name === undefined ? ['prefix', prefix ?? ''] : ['name', name];
  if (!isNodeName(written) || isDotSegment(written))
    reject(field, `${field} must have 1 to ${nameLimits.nodeNameBytes} bytes, without spaces and slashes`);
  if (name === undefined) {
    const maxUses = given ?? reject('count', 'with a prefix, count must be the maximum number of hosts');
    return { name: written, isPrefix: true, maxUses };
  }
  if ((given ?? 1) !== 1) reject('count', 'only one host can have this name: use a prefix for several hosts');
  if (state.get('outboundAgents', name) !== undefined || cluster.members().some((member) => member.name === name))
    reject(
      'name',
      `the node ${name} already exists: use another name, or first run 'carillon nodes remove ${name}'. That can discard its work that is not done, which 'carillon nodes show ${name}' lists`,
    );
  return { name, isPrefix: false, maxUses: 1 };
}

/** Returns the URLs of all servers. Behind a proxy, they have the same one. */
export function connectUrls({ cluster, node }: Pick<Services, 'cluster' | 'node'>): readonly string[] {
  const announced = cluster.regionMembers().map(({ status, tags }) => (status === 'left' ? '' : tags[inboundUrlTag]));
  const urls = [node.inboundUrl, ...announced].flatMap((url) => (url ? url.replace(/\/$/, '') : []));
  return [...new Set(urls)].sort();
}

/** Passes the fingerprint of the cluster's identity to `make`. Creates the identity if this server can't use any. */
function withIdentity<Body>(services: Creating, make: (fingerprint: string) => Reply<Body>): Reply<Body> {
  const { state, secretKeys, writes } = services;
  const store = (made: KeyPair | Error): Reply<Body> => {
    if (made instanceof Error)
      return refuse('overloaded', `The cluster's certificate can't be created: ${made.message}`);
    const { certificate, key } = made;
    const fingerprint = fingerprintOf(certificate);
    const sealed = secretKeys.seal(identitySecretName(fingerprint), key) ?? refuse('secrets_key_missing');
    const identity = { fingerprint, certificate, sealed };
    return propose(writes, { type: 'setClusterIdentity', identity }, () => make(fingerprint));
  };
  const useOrCreate = (): Reply<Body> => {
    const known = state
      .list('clusterIdentities')
      .find(({ fingerprint, sealed }) => secretKeys.open(identitySecretName(fingerprint), sealed).ok);
    if (known !== undefined) return make(known.fingerprint);
    checkSealing(services);
    return ({ reply }) => services.createIdentity((made) => reply(() => store(made)));
  };
  return ({ reply }) => services.provideSecretsKey(() => reply(useOrCreate));
}

const revokeToken = route('DELETE /v1/registration-tokens/:id', {
  id: 'revokeRegistrationToken',
  tag: 'members',
  summary: 'Revoke a registration token. Agents that have already registered with it stay.',
  access: 'admin',
  answers: { 200: ['The token was revoked.', tokenSchema] },
  errors: [tokenNotFound, ...writeCodes],
  handle({ path }, { state, writes }: Pick<Services, 'state' | 'writes'>) {
    const token =
      state.list('registrationTokens').find(({ hash }) => tokenIdOf(hash) === path.id) ?? refuse(tokenNotFound);
    return propose(writes, { type: 'revokeRegistrationToken', hash: token.hash, name: token.name }, () =>
      tokenJson(token),
    );
  },
});

export const registrationTokenRoutes = [listTokens, createToken, revokeToken];
