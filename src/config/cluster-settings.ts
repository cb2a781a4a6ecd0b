import { isIP } from 'node:net';
import { relative } from 'node:path';
import { isLoopback } from '../platform/loopback.ts';
import { type JoinToken, readJoinToken } from '../security/join-token.ts';
import { isClusterKey } from '../security/keyring.ts';
import { readSecretKeys, type SecretKeySource } from '../security/secret-keys.ts';
import { type KeyPairPaths, loadKeyPair } from '../security/tls-files.ts';
import { type Address, defaultGossipPort, formatAddress, resolveAddress } from './addresses.ts';
import type { AgentConfig, EtcdConfig } from './agent-config.ts';
import { resolvePath } from './file.ts';
import type { ConfigHost } from './host.ts';
import type { Settings } from './settings.ts';
import type { Notice } from './values.ts';

type Refuse = (flag: string, problem: string) => void;

/** Shortest interval between attempts to join a cluster. Each attempt contacts all configured addresses. */
const MIN_JOIN_RETRY_MS = 100;

/** Returns the nodes to join. If `--retry-join` is given, `--join` has no effect, as in Dkron. */
export function readJoin(host: ConfigHost, settings: Settings, refuse: Refuse): AgentConfig['join'] {
  const retried = settings.list('retry-join').filter((text) => text !== '');
  const flag = retried.length > 0 ? 'retry-join' : 'join';
  const written = retried.length > 0 ? retried : settings.list('join').filter((text) => text !== '');
  const targets = written.flatMap((text) => {
    const target = readTarget(host, text);
    if (typeof target !== 'string') return [target];
    refuse(flag, target);
    return [];
  });
  const most = settings.integer('retry-max');
  if (most < 0) refuse('retry-max', `${most} is not a valid number of attempts; use 0 for no limit`);
  const everyMs = Math.max(MIN_JOIN_RETRY_MS, settings.durationMs('retry-interval'));
  return { targets, retry: retried.length > 0 ? { everyMs, most } : null };
}

/** Parses the address of a node to join. If the address is invalid, returns a string with the reason. */
function readTarget(host: ConfigHost, written: string): Address | string {
  if (written.includes('provider=')) {
    return `${written}: discovery through cloud providers is not supported; use addresses, or a DNS name that resolves to all nodes`;
  }
  const result = resolveAddress(host, written, defaultGossipPort);
  if (!result.ok) return result.problem;
  return result.address.host === '' ? `${written} has no host; expected host:port` : result.address;
}

/** Reads `--encrypt`, which is empty or contains a key in base64. As in Dkron, three key lengths are allowed. */
export function readClusterKey(settings: Settings, refuse: Refuse): string {
  const written = settings.text('encrypt');
  const key = Buffer.from(written, 'base64');
  const isKey = isClusterKey(key) && key.toString('base64').replace(/=+$/, '') === written.replace(/=+$/, '');
  if (written !== '' && !isKey)
    refuse('encrypt', 'it is not a valid key; generate one with `carillon keys generate`, and use it on all nodes');
  return written === '' || !isKey ? '' : key.toString('base64');
}

/** Returns a warning if this node advertises a loopback address but joins nodes on other machines. */
export function unreachableNotice(advertised: Address, targets: readonly Address[]): Notice | null {
  const elsewhere = targets.find(({ host }) => isIP(host) > 0 && !isLoopback(host));
  if (!isLoopback(advertised.host) || elsewhere === undefined) return null;
  return {
    level: 'warn',
    message: `this node advertises the address ${formatAddress(advertised)}, which only works on its own machine, but joins ${formatAddress(elsewhere)}: set --bind-addr or --advertise-addr to an address that other nodes can reach`,
  };
}

/** Reads `--cert-file` and `--key-file`. Null if the API doesn't use TLS. */
export function readHttpTls(host: ConfigHost, settings: Settings, refuse: Refuse): KeyPairPaths | null {
  const [certificate, key] = [settings.text('cert-file'), settings.text('key-file')];
  if (certificate === '') {
    if (key !== '') refuse('key-file', 'the key also needs its certificate: set --cert-file');
    return null;
  }
  const certFile = resolvePath(host, certificate);
  const paths = { certFile, keyFile: key === '' ? certFile : resolvePath(host, key) };
  const loaded = loadKeyPair(paths, host.readFile);
  if (!loaded.ok) refuse('cert-file', loaded.problem);
  return paths;
}

/** Reads `--log=etcd` and the settings for etcd. Null if the log is stored on disk. */
export function readEtcd(
  host: ConfigHost,
  settings: Settings,
  { isWanted, isServer }: { readonly isWanted: boolean; readonly isServer: boolean },
  refuse: Refuse,
): EtcdConfig | null {
  const endpoints = settings.list('etcd-endpoints').filter((text) => text !== '');
  if (!isWanted) {
    if (endpoints.length > 0) refuse('etcd-endpoints', 'requires --log=etcd');
    return null;
  }
  if (!isServer) refuse('log', 'only servers store the log: remove this setting from agents');
  if (endpoints.length === 0)
    refuse('log', 'etcd requires the addresses of its members: set --etcd-endpoints, for example to https://host:2379');
  const path = (flag: EtcdFile): string => {
    const written = settings.text(flag);
    if (written === '') return '';
    const file = resolvePath(host, written);
    if (readText(host, file) === undefined) refuse(flag, `${file} does not exist or can't be read`);
    return file;
  };
  const certFile = path('etcd-cert-file');
  const user = settings.text('etcd-user');
  const passwordFile = path('etcd-password-file');
  if ((user === '') !== (passwordFile === '')) refuse('etcd-user', 'must be set together with --etcd-password-file');
  return {
    endpoints: endpoints.map((text) => originOf(text, refuse)),
    prefix: settings.text('etcd-prefix'),
    user,
    passwordFile,
    caFile: path('etcd-ca-file'),
    certFile,
    keyFile: path('etcd-key-file') || certFile,
  };
}

type EtcdFile = 'etcd-ca-file' | 'etcd-cert-file' | 'etcd-key-file' | 'etcd-password-file';

function readText(host: ConfigHost, file: string): string | undefined {
  try {
    return host.readFile(file);
  } catch {
    return undefined;
  }
}

function originOf(text: string, refuse: Refuse): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  const isOrigin = url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`;
  if (!isOrigin)
    refuse('etcd-endpoints', `${text} is not a valid address; expected http://host:2379 or https://host:2379`);
  return url?.origin ?? '';
}

/** Reads `--join-token-file`. Null if connections between nodes don't use TLS. */
export function readToken(
  host: ConfigHost,
  settings: Settings,
  refuse: Refuse,
): { file: string; token: JoinToken } | null {
  const written = settings.text('join-token-file');
  if (written === '') return null;
  const file = resolvePath(host, written);
  const refused = (why: string): null => {
    refuse('join-token-file', `${file}: ${why}; create a join token with \`carillon certs\``);
    return null;
  };
  let text: string | undefined;
  try {
    text = host.readFile(file);
  } catch (error) {
    return refused(error instanceof Error ? error.message : String(error));
  }
  if (text === undefined) return refused('the file does not exist');
  const token = readJoinToken(text);
  if (typeof token === 'string') return refused(token);
  const { kind, name } = token.identity;
  if (settings.text('encrypt') !== '')
    refuse('encrypt', 'the join token already contains a key: remove --encrypt or --join-token-file');
  if (settings.boolean('server') && kind === 'agent')
    refuse('server', `the join token of ${name} is for an agent, not for a server`);
  return { file, token };
}

type SecretFiles = Pick<AgentConfig, 'secretKeys' | 'joinTokenFile' | 'httpTls' | 'login'>;

/**
 * Warns about secret files that all users can read. This isn't an error, because Docker mounts its secrets in this way,
 * and a container usually has only one user.
 */
export function worldReadableNotices(
  host: ConfigHost,
  { secretKeys, joinTokenFile, httpTls, login }: SecretFiles,
): readonly Notice[] {
  const clientSecretFile = login.oidc?.clientSecretFile ?? '';
  const files = new Set([secretKeys?.file ?? '', joinTokenFile, httpTls?.keyFile ?? '', clientSecretFile]);
  return [...files]
    .filter((file) => file !== '' && host.isWorldReadable(file))
    .map((file) => ({
      level: 'warn',
      message: `all users of this machine can read the key in ${file}. To protect it: chmod 600 ${file}`,
    }));
}

/** Reads `--secrets-key-file` or `--secrets-key`. Null if neither is given. */
export function readSecretKeySource(host: ConfigHost, settings: Settings, refuse: Refuse): SecretKeySource | null {
  const [written, keys] = [settings.text('secrets-key-file'), settings.text('secrets-key')];
  if (written === '') {
    const wrong = keys === '' ? null : readSecretKeys(keys);
    if (typeof wrong === 'string') refuse('secrets-key', wrong);
    return keys === '' ? null : { file: '', keys };
  }
  if (keys !== '') refuse('secrets-key', 'cannot be used together with --secrets-key-file');
  const file = resolvePath(host, written);
  const isInside = !relative(resolvePath(host, settings.text('data-dir')), file).startsWith('..');
  if (isInside)
    refuse(
      'secrets-key-file',
      `${file} must not be in the data directory, which contains the secrets that the key encrypts: move it elsewhere`,
    );
  try {
    const text = host.readFile(file);
    const found = text === undefined ? 'the file does not exist' : readSecretKeys(text);
    if (typeof found === 'string') refuse('secrets-key-file', `${file}: ${found}`);
  } catch (error) {
    refuse('secrets-key-file', `${file}: ${error instanceof Error ? error.message : String(error)}`);
  }
  return { file, keys: '' };
}

export const gossipKeyOf = ({ gossipKey }: JoinToken): string => Buffer.from(gossipKey).toString('base64');
