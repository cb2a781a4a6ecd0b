import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { fieldOf, listIn, textIn } from '../../encoding/json-object.ts';
import { kubernetesLimits } from './limits.ts';

const limits = {
  /**
   * How long a token is used before it is read again. Kubernetes replaces tokens several minutes before they expire.
   */
  kubernetesTokenMs: 60_000,
  /** How much of the error output of a credential program is shown. */
  kubernetesPluginErrorCharacters: 1_000,
} as const;

export interface Credentials {
  readonly token: string | null;
  /** A client certificate and its key, in PEM format. */
  readonly certificate: { readonly cert: string; readonly key: string } | null;
}

/** Returns the current credentials. `rejected` are earlier ones that the API server hasn't accepted. */
export type CredentialSource = (rejected: Credentials | null) => Promise<Credentials>;

/** Loads credentials when they are first needed, have expired or were rejected. Concurrent requests share one load. */
function cached(load: () => Promise<{ readonly value: Credentials; readonly untilMs: number }>): CredentialSource {
  let known: Awaited<ReturnType<typeof load>> | null = null;
  let loading: Promise<Credentials> | null = null;
  const reload = async (): Promise<Credentials> => {
    try {
      known = await load();
      return known.value;
    } finally {
      loading = null;
    }
  };
  return async (rejected) => {
    if (loading === null && known !== null && known.value !== rejected && Date.now() < known.untilMs)
      return known.value;
    loading ??= reload();
    return loading;
  };
}

/** Kubernetes replaces the token in the file before it expires, so the file is read again and again. */
export const tokenFile = (file: string, certificate: Credentials['certificate']): CredentialSource =>
  cached(async () => ({
    value: { token: (await readFile(file, 'utf8')).trim(), certificate },
    untilMs: Date.now() + limits.kubernetesTokenMs,
  }));

export interface Plugin {
  /** The value of `exec` in a kubeconfig file. */
  readonly settings: unknown;
  readonly folder: string;
  /** What the program receives if it has `provideClusterInfo`. */
  readonly cluster: Readonly<Record<string, unknown>>;
  /** The certificate in the kubeconfig file, which is used if the program returns none. */
  readonly certificate: Credentials['certificate'];
  /** Whether a user sees the messages of the program, and can answer its prompts. */
  readonly hasUser: boolean;
}

/** Runs the program that a kubeconfig file names for a user. Cloud providers have such programs. */
export const pluginCredentials = (plugin: Plugin): CredentialSource =>
  cached(async () => {
    const status = await runPlugin(plugin);
    const [token, cert, key] = ['token', 'clientCertificateData', 'clientKeyData'].map((name) => textIn(status, name));
    const certificate = cert && key ? { cert, key } : null;
    if (!token && certificate === null)
      throw faultOf(plugin, 'returned neither a token nor a certificate with its key');
    const leftMs = Date.parse(textIn(status, 'expirationTimestamp')) - Date.now();
    // Credentials are replaced a little before they expire, but short-lived ones must still be used more than once.
    const usableMs = Number.isNaN(leftMs)
      ? Number.POSITIVE_INFINITY
      : Math.max(leftMs / 2, leftMs - limits.kubernetesTokenMs);
    return {
      value: { token: token || null, certificate: certificate ?? plugin.certificate },
      untilMs: Date.now() + usableMs,
    };
  });

const faultOf = ({ settings }: Plugin, problem: string): Error =>
  new Error(`the program ${textIn(settings, 'command')} in the kubeconfig file ${problem}`.trim());

/** Returns the `status` that the program prints. */
async function runPlugin(plugin: Plugin): Promise<unknown> {
  const { settings, folder, cluster, hasUser } = plugin;
  const command = textIn(settings, 'command');
  const mode = textIn(settings, 'interactiveMode');
  const interactive = hasUser && mode !== 'Never' && process.stdin.isTTY === true;
  if (mode === 'Always' && !interactive) throw faultOf(plugin, 'needs a terminal (interactiveMode: Always)');
  const spec = { interactive, ...(textIn(settings, 'provideClusterInfo') === 'true' ? { cluster } : {}) };
  const request = { apiVersion: textIn(settings, 'apiVersion'), kind: 'ExecCredential', spec };
  const variables = listIn(settings, 'env').map((entry) => [textIn(entry, 'name'), textIn(entry, 'value')]);
  // As in kubectl, only a path with a slash is relative to the folder of the kubeconfig file.
  const child = spawn(
    command.includes('/') ? path.resolve(folder, command) : command,
    listIn(settings, 'args').map(String),
    {
      env: { ...process.env, ...Object.fromEntries(variables), KUBERNETES_EXEC_INFO: JSON.stringify(request) },
      stdio: [interactive ? 'inherit' : 'ignore', 'pipe', hasUser ? 'inherit' : 'pipe'],
      // A user may need any time to log in.
      ...(hasUser ? {} : { timeout: kubernetesLimits.kubernetesCallMs, killSignal: 'SIGKILL' }),
    },
  );
  const streams = [child.stdout, child.stderr];
  const texts = Promise.all(streams.map((stream) => (stream === null ? '' : textOf(stream).catch(() => ''))));
  const [code, signal] = await once(child, 'exit').catch((error: Error) => {
    throw faultOf(plugin, `can't be started: ${error.message}. ${textIn(settings, 'installHint')}`);
  });
  // Children of a program that was killed may keep its pipes open.
  if (signal !== null) for (const stream of streams) stream?.destroy();
  const [output = '', errors = ''] = await texts;
  const details = errors.trim().slice(-limits.kubernetesPluginErrorCharacters);
  if (code !== 0) throw faultOf(plugin, `has failed with ${signal ?? `exit status ${code}`}. ${details}`);
  try {
    return fieldOf(JSON.parse(output), 'status');
  } catch {
    // The message of the parser would quote the output, which may contain a token.
    throw faultOf(plugin, 'did not print JSON');
  }
}
