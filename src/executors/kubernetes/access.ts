import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { fieldOf, listIn, textIn } from '../../encoding/json-object.ts';
import { YamlText } from '../../encoding/yaml.ts';
import { type CredentialSource, pluginCredentials, tokenFile } from './credentials.ts';

/** How to reach a Kubernetes cluster, and as whom. */
export interface ClusterAccess {
  readonly server: URL;
  /** The CA certificate in PEM format. Null to trust those of the system. */
  readonly authority: string | null;
  readonly skipsVerification: boolean;
  /** The name in the server's certificate, if it isn't the server's address. */
  readonly serverName: string | null;
  readonly proxy: URL | null;
  /** Additional headers for each request. */
  readonly headers: Readonly<Record<string, string[]>>;
  /** The namespace for jobs that don't set one. */
  readonly namespace: string;
  readonly credentials: CredentialSource;
}

/** Kubernetes mounts these files into each pod. */
export const serviceAccountFolder = '/var/run/secrets/kubernetes.io/serviceaccount';

export interface AccessOptions {
  /**
   * The path of a kubeconfig file, or several paths as in the variable KUBECONFIG. Empty to use the service account of
   * the agent's pod.
   */
  readonly kubeconfig: string;
  /** The default namespace. Empty for that of the kubeconfig's context, or of the agent's pod. */
  readonly namespace: string;
  /** Whether a user sees the messages of a program that returns credentials, and can answer its prompts. */
  readonly hasUser?: boolean;
  readonly environment?: NodeJS.ProcessEnv;
  readonly serviceAccount?: string;
}

/**
 * Reads how to access a cluster. `cluster` is the name of a context in the kubeconfig file, or empty for the current
 * context. Throws an error that says what to configure.
 */
export async function readAccess(options: AccessOptions, cluster: string): Promise<ClusterAccess> {
  const access =
    options.kubeconfig === '' ? await ownCluster(options, cluster) : await fromKubeconfig(options, cluster);
  return options.namespace === '' ? access : { ...access, namespace: options.namespace };
}

async function ownCluster(options: AccessOptions, cluster: string): Promise<ClusterAccess> {
  const { environment = process.env, serviceAccount = serviceAccountFolder } = options;
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = environment;
  if (cluster !== '')
    throw new Error(`unknown cluster ${cluster}: this agent has no kubeconfig file. Set --kubernetes-config`);
  if (host === '')
    throw new Error('this agent runs outside Kubernetes, so it needs a kubeconfig file: set --kubernetes-config');
  const read = (name: string): Promise<string> => readFile(path.join(serviceAccount, name), 'utf8');
  return {
    server: new URL(`https://${host.includes(':') ? `[${host}]` : host}:${port}`),
    authority: await read('ca.crt'),
    skipsVerification: false,
    serverName: null,
    proxy: null,
    headers: {},
    namespace: (await read('namespace').catch(() => 'default')).trim(),
    credentials: tokenFile(path.join(serviceAccount, 'token'), null),
  };
}

/** A part of a kubeconfig file. Relative paths in it start at the folder of the file. */
interface Part {
  readonly value: unknown;
  readonly folder: string;
}

async function fromKubeconfig({ kubeconfig, hasUser = false }: AccessOptions, cluster: string): Promise<ClusterAccess> {
  const files = (await Promise.all(kubeconfig.split(path.delimiter).filter(Boolean).map(readConfig))).flat();
  if (files.length === 0) throw new Error(`the kubeconfig file ${kubeconfig} does not exist`);
  // If several files have an entry with the same name, the first one counts, as in kubectl.
  const named = (list: string, key: string, name: string): Part => {
    for (const { value, folder } of files) {
      const found = listIn(value, list).find((entry) => fieldOf(entry, 'name') === name);
      if (found !== undefined) return { value: fieldOf(found, key), folder };
    }
    throw new Error(`${kubeconfig} has no ${key} ${JSON.stringify(name)}`);
  };
  const current = files.map(({ value }) => textIn(value, 'current-context')).find((name) => name !== '');
  const { value: context } = named('contexts', 'context', cluster === '' ? (current ?? '') : cluster);
  const place = named('clusters', 'cluster', textIn(context, 'cluster'));
  const user =
    textIn(context, 'user') === '' ? { ...place, value: {} } : named('users', 'user', textIn(context, 'user'));
  const fileOf = ({ value, folder }: Part, key: string): string =>
    textIn(value, key) === '' ? '' : path.resolve(folder, textIn(value, key));
  const pem = async (part: Part, key: string): Promise<string | null> => {
    const data = textIn(part.value, `${key}-data`);
    if (data !== '') return Buffer.from(data, 'base64').toString();
    return textIn(part.value, key) === '' ? null : await readFile(fileOf(part, key), 'utf8');
  };
  const [cert, key] = [await pem(user, 'client-certificate'), await pem(user, 'client-key')];
  const certificate = cert === null || key === null ? null : { cert, key };
  const server = new URL(textIn(place.value, 'server'));
  const authority = await pem(place, 'certificate-authority');
  const skipsVerification = textIn(place.value, 'insecure-skip-tls-verify') === 'true';
  const credentials = (): CredentialSource => {
    const settings = fieldOf(user.value, 'exec') ?? null;
    if (settings !== null) {
      const extension = listIn(place.value, 'extensions').find((one) => textIn(one, 'name') === pluginExtension);
      const shown = {
        server: textIn(place.value, 'server'),
        'tls-server-name': fieldOf(place.value, 'tls-server-name'),
        'insecure-skip-tls-verify': skipsVerification,
        'certificate-authority-data': authority === null ? undefined : Buffer.from(authority).toString('base64'),
        'proxy-url': fieldOf(place.value, 'proxy-url'),
        config: fieldOf(extension, 'extension'),
      };
      return pluginCredentials({ settings, folder: user.folder, cluster: shown, certificate, hasUser });
    }
    if (textIn(user.value, 'tokenFile') !== '') return tokenFile(fileOf(user, 'tokenFile'), certificate);
    const token = textIn(user.value, 'token') || null;
    const unsupported = ['auth-provider', 'username'].find((name) => fieldOf(user.value, name));
    if (token === null && certificate === null && unsupported !== undefined)
      throw new Error(
        `${unsupported} in the kubeconfig file is not supported: use exec, a token or a client certificate`,
      );
    const fixed = { token, certificate };
    return () => Promise.resolve(fixed);
  };
  return {
    server,
    authority,
    skipsVerification,
    serverName: textIn(place.value, 'tls-server-name') || null,
    proxy: proxyOf(place.value, server),
    headers: impersonationOf(user.value),
    namespace: textIn(context, 'namespace') || 'default',
    credentials: credentials(),
  };
}

/** The name of the extension of a cluster that contains settings for the program that returns credentials. */
const pluginExtension = 'client.authentication.k8s.io/exec';

/** As in kubectl, a missing file is skipped. The result is then empty. */
async function readConfig(file: string): Promise<readonly Part[]> {
  try {
    const text = new YamlText(await readFile(file, 'utf8'));
    return [{ value: text.read(text.documents[0]?.contents, 'text'), folder: path.dirname(file) }];
  } catch (error) {
    if (fieldOf(error, 'code') === 'ENOENT') return [];
    throw error;
  }
}

/** The headers with which a user acts as another one. */
function impersonationOf(user: unknown): ClusterAccess['headers'] {
  const extra = fieldOf(user, 'as-user-extra') ?? {};
  const headers = [
    ['Impersonate-User', [textIn(user, 'as')]],
    ['Impersonate-Uid', [textIn(user, 'as-uid')]],
    ['Impersonate-Group', listIn(user, 'as-groups')],
    ...Object.keys(extra).map((key) => [`Impersonate-Extra-${encodeURIComponent(key)}`, listIn(extra, key)] as const),
  ] as const;
  return Object.fromEntries(
    headers
      .map(([name, values]) => [name, values.map(String).filter(Boolean)] as const)
      .filter(([, { length }]) => length > 0),
  );
}

function proxyOf(cluster: unknown, server: URL): URL | null {
  const text = textIn(cluster, 'proxy-url');
  if (text === '') return null;
  // The URL may contain a password, so the message doesn't show it.
  if (!/^(?:https?|socks5):/i.test(text) || !URL.canParse(text) || server.protocol !== 'https:')
    throw new Error(
      'proxy-url in the kubeconfig file must be an http://, https:// or socks5:// proxy for an https:// server. For other proxies, run kubectl proxy and use its address as the server',
    );
  return new URL(text);
}
