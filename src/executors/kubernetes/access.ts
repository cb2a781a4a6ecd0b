import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { YamlText } from '../../encoding/yaml.ts';
import { kubernetesLimits } from './limits.ts';

const limits = {
  /**
   * How long a token is used before it is read again. Kubernetes replaces tokens several minutes before they expire.
   */
  kubernetesTokenMs: 60_000,
} as const;

/** How to reach a Kubernetes cluster, and as whom. */
export interface ClusterAccess {
  readonly server: URL;
  /** The CA certificate in PEM format. Null to trust those of the system. */
  readonly authority: string | null;
  readonly skipsVerification: boolean;
  /** The name in the server's certificate, if it isn't the server's address. */
  readonly serverName: string | null;
  readonly certificate: { readonly certificate: string; readonly key: string } | null;
  /** The namespace for jobs that don't set one. */
  readonly namespace: string;
  readonly token: TokenSource;
}

/** Returns the current token, or null if none is used. With `isExpired`, the API server has rejected the last one. */
export type TokenSource = (isExpired: boolean) => Promise<string | null>;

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
    certificate: null,
    namespace: (await read('namespace').catch(() => 'default')).trim(),
    token: tokenFile(path.join(serviceAccount, 'token')),
  };
}

/** A part of a kubeconfig file. Relative paths in it start at the folder of the file. */
interface Part {
  readonly value: unknown;
  readonly folder: string;
}

async function fromKubeconfig({ kubeconfig }: AccessOptions, cluster: string): Promise<ClusterAccess> {
  const files = await Promise.all(kubeconfig.split(path.delimiter).filter(Boolean).map(readConfig));
  // If several files have an entry with the same name, the first one counts, as in kubectl.
  const named = (list: string, key: string, name: string): Part => {
    for (const { value, folder } of files) {
      const entries = fieldOf(value, list);
      const found = Array.isArray(entries)
        ? entries.find((entry: unknown) => fieldOf(entry, 'name') === name)
        : undefined;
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
  const [certificate, key] = [await pem(user, 'client-certificate'), await pem(user, 'client-key')];
  return {
    server: new URL(textIn(place.value, 'server')),
    authority: await pem(place, 'certificate-authority'),
    skipsVerification: textIn(place.value, 'insecure-skip-tls-verify') === 'true',
    serverName: textIn(place.value, 'tls-server-name') || null,
    certificate: certificate === null || key === null ? null : { certificate, key },
    namespace: textIn(context, 'namespace') || 'default',
    token: tokenOf(user.value, fileOf(user, 'tokenFile'), user.folder),
  };
}

async function readConfig(file: string): Promise<Part> {
  const text = new YamlText(await readFile(file, 'utf8'));
  return { value: text.read(text.documents[0]?.contents, 'text'), folder: path.dirname(file) };
}

function tokenOf(user: unknown, file: string, folder: string): TokenSource {
  const plugin = fieldOf(user, 'exec');
  if (plugin !== undefined) return tokenOfPlugin(plugin, folder);
  return file === '' ? () => Promise.resolve(textIn(user, 'token') || null) : tokenFile(file);
}

/** Kubernetes replaces the token in the file before it expires, so the file is read again and again. */
function tokenFile(file: string): TokenSource {
  let token = '';
  let readAtMs = Number.NEGATIVE_INFINITY;
  return async (isExpired) => {
    if (isExpired || performance.now() - readAtMs > limits.kubernetesTokenMs) {
      token = (await readFile(file, 'utf8')).trim();
      readAtMs = performance.now();
    }
    return token;
  };
}

/** Runs the program that a kubeconfig file names for this user. Cloud providers have such programs. */
function tokenOfPlugin(plugin: unknown, folder: string): TokenSource {
  const command = textIn(plugin, 'command');
  const args = fieldOf(plugin, 'args');
  const variables = fieldOf(plugin, 'env');
  const environment = Object.fromEntries(
    (Array.isArray(variables) ? variables : []).map((entry) => [textIn(entry, 'name'), textIn(entry, 'value')]),
  );
  const request = { apiVersion: textIn(plugin, 'apiVersion'), kind: 'ExecCredential', spec: { interactive: false } };
  let token: string | null = null;
  let untilMs = 0;
  return async (isExpired) => {
    if (!isExpired && token !== null && Date.now() < untilMs) return token;
    // As in kubectl, only a path with a slash is relative to the folder of the kubeconfig file.
    const program = command.includes('/') ? path.resolve(folder, command) : command;
    const { stdout } = await promisify(execFile)(program, Array.isArray(args) ? args.map(String) : [], {
      env: { ...process.env, ...environment, KUBERNETES_EXEC_INFO: JSON.stringify(request) },
      timeout: kubernetesLimits.kubernetesCallMs,
    });
    const status = fieldOf(JSON.parse(stdout), 'status');
    const expiresAtMs = Date.parse(textIn(status, 'expirationTimestamp'));
    token = textIn(status, 'token') || null;
    untilMs = Number.isNaN(expiresAtMs) ? Number.POSITIVE_INFINITY : expiresAtMs - limits.kubernetesTokenMs;
    return token;
  };
}

export const fieldOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null ? Object.getOwnPropertyDescriptor(value, name)?.value : undefined;

export function textIn(value: unknown, name: string): string {
  const text = fieldOf(value, name);
  return typeof text === 'string' ? text : '';
}
