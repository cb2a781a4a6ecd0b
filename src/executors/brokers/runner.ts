import { readFileSync } from 'node:fs';
import { parseGoInteger } from '../../encoding/go-text.ts';
import type { AttemptHandle, ClientKind } from '../../state/jobs/executors.ts';
import { hidden } from '../../state/secrets/job-secrets.ts';
import { HIDDEN } from '../../state/secrets/masked-command.ts';
import { PluginResponse } from '../plugins/answer.ts';
import { serveHost } from '../plugins/host-main.ts';
import { pluginLimits } from '../plugins/limits.ts';
import type { PluginCall, PluginEvents, PluginRunner } from '../plugins/types.ts';
import { type Client, type Config, messageOf } from './client.ts';

const limits = {
  /**
   * Default time limits for jobs with such a client (`kafka`, `nats`, …), and for jobs with Pub/Sub (the same as in
   * Dkron).
   */
  clientMs: 30_000,
  pubSubMs: 15_000,
} as const;

const fileEnding = '.file';
const isSecret = (key: string): boolean => /password|headers|body|message/i.test(key);

/**
 * Replaces a setting such as `password.file` by the setting `password` with the content of that file. So the password
 * is stored on this node, and not in the job.
 */
export function withFiles(config: Config): Config {
  const read = Object.entries(config)
    .filter(([key, path]) => key.endsWith(fileEnding) && path !== '')
    .map(([key, path]) => [key.slice(0, -fileEnding.length), readSecret(key, path)] as const);
  return read.length === 0 ? config : { ...config, ...Object.fromEntries(read) };
}

function readSecret(key: string, path: string): string {
  try {
    return readFileSync(path, 'utf8').replace(/\r?\n$/, '');
  } catch (error) {
    throw new Error(`${key}: ${messageOf(error)}`);
  }
}

/** Hides secrets in the settings before they are printed, because every user may read the output. */
const withoutSecrets = (config: Config): Config =>
  Object.fromEntries(
    Object.entries(config).map(([key, value]) => [
      key,
      isSecret(key) && !key.endsWith(fileEnding) ? HIDDEN : hidden(value, 'addresses'),
    ]),
  );

/** Each client and its library are only loaded when a job needs them. */
const loaders: Readonly<Record<ClientKind, () => Promise<Client>>> = {
  gcppubsub: async () => (await import('./gcppubsub.ts')).createPubSubClient(),
  grpc: async () => (await import('./grpc.ts')).createGrpcClient(),
  kafka: async () => (await import('./kafka.ts')).createKafkaClient(),
  nats: async () => (await import('./nats.ts')).createNatsClient(),
  rabbitmq: async () => (await import('./rabbitmq.ts')).createRabbitClient(),
};

/** The message that the node sends to the clients' process for each attempt. */
export interface ClientMessage {
  readonly kind: ClientKind;
  readonly config: Config;
}

/** Runs all clients in a separate process, so that a fault in one of their libraries can't harm the node. */
export const runClientsHost = (): void => serveHost(() => new ClientsRunner(), 'continue');

export class ClientsRunner implements PluginRunner {
  readonly #clients = new Map<ClientKind, Promise<Client>>();

  run(call: PluginCall, events: PluginEvents): AttemptHandle {
    const stopping = new AbortController();
    const { kind, config: written } = call.message as unknown as ClientMessage;
    const answer = new PluginResponse(call.outputLimitBytes, (chunk) => events.output?.(chunk));
    const print = (text: string): void => answer.write(Buffer.from(text));
    if ((written.debug ?? '') !== '') print(`Config: ${JSON.stringify(withoutSecrets(written))}\n`);
    this.#run(kind, written, stopping, print).then(
      () => {
        answer.take({ success: true });
        events.ended(answer.end(''));
      },
      (error: unknown) => events.ended(answer.end(messageOf(error).replaceAll(/\s*\n\s*/g, ' '))),
    );
    return { stop: () => stopping.abort(new Error('context canceled')) };
  }

  /** Doesn't close connections, because the process ends anyway. */
  close(done: () => void): void {
    setImmediate(done);
  }

  async #run(kind: ClientKind, written: Config, stopping: AbortController, print: (text: string) => void) {
    const config = withFiles(written);
    const timeoutMs = timeoutOf(config, kind);
    const { signal } = stopping;
    const over = new Promise<never>((_resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason));
    });
    let lateness = `no response within ${timeoutMs / 1_000} s`;
    const waitsFor = (reason: string): void => {
      lateness = `no success within ${timeoutMs / 1_000} s: ${reason}`;
    };
    const timer = setTimeout(() => stopping.abort(new Error(lateness)), timeoutMs);
    try {
      const client = await Promise.race([this.#load(kind), over]);
      await Promise.race([client.run(config, { signal, timeoutMs, print, waitsFor }), over]);
    } finally {
      clearTimeout(timer);
    }
  }

  #load(kind: ClientKind): Promise<Client> {
    const known = this.#clients.get(kind);
    if (known !== undefined) return known;
    const loading = loaders[kind]();
    this.#clients.set(kind, loading);
    loading.catch(() => this.#clients.delete(kind));
    return loading;
  }
}

/**
 * Returns the time limit of an attempt in ms. The job's setting is in seconds, as for Dkron's `http` and `grpc`
 * executors.
 */
function timeoutOf({ timeout = '' }: Config, kind: ClientKind): number {
  if (timeout === '') return kind === 'gcppubsub' ? limits.pubSubMs : limits.clientMs;
  const seconds = parseGoInteger(timeout);
  const longest = BigInt(Math.floor(pluginLimits.maxPluginTimeoutMs / 1_000));
  if (!seconds.ok || seconds.value < 1n || seconds.value > longest) throw new Error('Invalid timeout');
  return Number(seconds.value) * 1_000;
}
