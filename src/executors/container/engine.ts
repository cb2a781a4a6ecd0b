import { existsSync } from 'node:fs';
import { Agent, type IncomingMessage, request } from 'node:http';
import { text as textOf } from 'node:stream/consumers';
import { fieldOf, parseOrNull, textIn } from '../../encoding/json-object.ts';
import type { ContainerConfig } from '../../state/jobs/definition/container-config.ts';
import { interpreterOf } from '../../state/jobs/definition/script-config.ts';
import type { AttemptRequest } from '../../state/jobs/executors.ts';
import { attemptLimits } from '../limits.ts';
import { scriptFileName } from '../script-file.ts';
import { jobEnvironment } from '../shell/environment.ts';

const limits = {
  /** Maximum number of concurrent calls to the container engine. */
  maxConcurrentEngineCalls: 16,
} as const;

/**
 * Thrown if there is no response from the container engine. It is then unknown whether the engine has performed the
 * request.
 */
export class EngineSilent extends Error {
  override readonly name = 'EngineSilent';
}

/** Thrown if the engine refuses a request. Contains the engine's error message. */
export class EngineRefusal extends Error {
  override readonly name = 'EngineRefusal';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The states of a container that has ended. Podman first reports `stopped`, and then `exited`. */
export const endedStates: ReadonlySet<string> = new Set(['exited', 'stopped']);

export interface ContainerState {
  /** The state of the container, for example `created`, `running` or `exited`. */
  readonly status: string;
  /** The exit code of the container. NaN if there is none. */
  readonly exitCode: number;
  /** True if the container or one of its processes was killed because it used too much memory. */
  readonly outOfMemory: boolean;
  /** The signal that requests the container to stop, as defined by its image. Empty for SIGTERM. */
  readonly stopSignal: string;
}

interface Call {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  /** Bytes are sent as they are, and everything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** Aborts the call. If it is absent, the call is aborted after `attemptLimits.engineCallTimeoutMs`. */
  readonly signal?: AbortSignal;
}

type Login = { readonly user: string; readonly password: string };

/** The default sockets of Docker and Podman. */
export const defaultSockets: readonly string[] = ['/var/run/docker.sock', '/run/podman/podman.sock'];

/** A client for the Docker API, which Podman also supports. */
export class ContainerEngine {
  readonly #sockets: readonly string[];
  /**
   * Limits the number of concurrent requests, because the engine can only handle a few at a time. Other requests wait.
   */
  readonly #agent = new Agent({ maxSockets: limits.maxConcurrentEngineCalls });

  /** `sockets`: paths of possible sockets. The first one that exists is used. */
  constructor(sockets: readonly string[]) {
    this.#sockets = sockets;
  }

  get isInstalled(): boolean {
    return this.#sockets.some((path) => existsSync(path));
  }

  async pull(image: string, login: Login | null, signal: AbortSignal): Promise<void> {
    const { name, tag, registry } = partsOf(image);
    const query = { fromImage: name, tag };
    const headers = login === null ? {} : { 'X-Registry-Auth': authorization(login, registry) };
    const answer = await this.#send({ method: 'POST', path: '/images/create', query, headers, signal });
    let error = '';
    let line = '';
    try {
      // The response has one line of JSON for each step of the pull. Its HTTP status was sent before the pull began, so
      // a failure can only be reported in one of these lines.
      for await (const chunk of answer.setEncoding('utf8') as AsyncIterable<string>) {
        const lines = (line + chunk).split('\n');
        line = lines.pop() ?? '';
        for (const whole of lines) error ||= errorIn(whole);
      }
    } catch (broken) {
      throw silence(broken);
    }
    error ||= errorIn(line);
    if (error !== '') throw new EngineRefusal(answer.statusCode ?? 0, error);
  }

  /** Creates a container and returns its ID. */
  async create(name: string, body: unknown): Promise<string> {
    const answer = await this.#ask({ method: 'POST', path: '/containers/create', query: { name }, body });
    return textIn(answer, 'Id');
  }

  /** Unpacks a tar archive into the root folder of a container. */
  async unpack(id: string, archive: Uint8Array): Promise<void> {
    const headers = { 'Content-Type': 'application/x-tar' };
    await this.#ask({ method: 'PUT', path: `/containers/${id}/archive`, query: { path: '/' }, headers, body: archive });
  }

  /** Returns a stream of everything that the container prints after this call. `LogFrames` decodes the stream. */
  attach(id: string, signal: AbortSignal): Promise<IncomingMessage> {
    const query = { stream: '1', stdout: '1', stderr: '1' };
    return this.#send({ method: 'POST', path: `/containers/${id}/attach`, query, signal });
  }

  async start(id: string): Promise<void> {
    await this.#ask({ method: 'POST', path: `/containers/${id}/start` });
  }

  /** Resolves when the container has ended, or if it isn't running. */
  async wait(id: string, signal: AbortSignal): Promise<void> {
    await this.#ask({ method: 'POST', path: `/containers/${id}/wait`, signal });
  }

  async inspect(id: string): Promise<ContainerState> {
    const answer = await this.#ask({ method: 'GET', path: `/containers/${id}/json` });
    const state = fieldOf(answer, 'State');
    const exitCode = fieldOf(state, 'ExitCode');
    return {
      status: textIn(state, 'Status'),
      exitCode: typeof exitCode === 'number' ? exitCode : Number.NaN,
      outOfMemory: fieldOf(state, 'OOMKilled') === true,
      stopSignal: String(fieldOf(fieldOf(answer, 'Config'), 'StopSignal') ?? ''),
    };
  }

  /** Does nothing if the container has already ended. */
  async kill(id: string, signal: string): Promise<void> {
    // If the container has ended, Podman returns status 500 and Docker 409.
    await this.#askUnless([404, 409, 500], { method: 'POST', path: `/containers/${id}/kill`, query: { signal } });
  }

  /** Removes a container and its anonymous volumes. A running container is killed first. */
  async remove(id: string): Promise<void> {
    await this.#askUnless([404], { method: 'DELETE', path: `/containers/${id}`, query: { force: '1', v: '1' } });
  }

  /**
   * Finds all containers with the label `label`, running or not. Returns the value of the label `shown` for each
   * container ID.
   */
  async list(label: string, shown: string): Promise<ReadonlyMap<string, string>> {
    const query = { all: '1', filters: JSON.stringify({ label: [label] }) };
    const found = await this.#ask({ method: 'GET', path: '/containers/json', query });
    if (!Array.isArray(found)) throw new EngineSilent('it returned no list of containers');
    return new Map(found.map((one: unknown) => [textIn(one, 'Id'), textIn(fieldOf(one, 'Labels'), shown)]));
  }

  async #askUnless(harmless: readonly number[], call: Call): Promise<void> {
    try {
      await this.#ask(call);
    } catch (error) {
      if (!(error instanceof EngineRefusal && harmless.includes(error.status))) throw error;
    }
  }

  /** Sends a request and returns the JSON of the response, or null if it is empty. */
  async #ask(call: Call): Promise<unknown> {
    const answer = await this.#send({ signal: AbortSignal.timeout(attemptLimits.engineCallTimeoutMs), ...call });
    try {
      const text = await textOf(answer);
      return text === '' ? null : JSON.parse(text);
    } catch (error) {
      throw silence(error);
    }
  }

  /** Sends a request and returns the response. Throws if the engine refuses. */
  async #send(call: Call): Promise<IncomingMessage> {
    const answer = await this.#request(call);
    const { statusCode = 0 } = answer;
    if (statusCode < 400) return answer;
    const text = await textOf(answer).catch(() => '');
    throw new EngineRefusal(statusCode, messageIn(text) || `status ${statusCode}`);
  }

  #request({ method, path, query = {}, body, headers = {}, signal }: Call): Promise<IncomingMessage> {
    const socketPath = this.#sockets.find((one) => existsSync(one));
    if (socketPath === undefined) {
      const why = `found no Docker or Podman on this node: expected its socket at ${this.#sockets.join(' or ')}. If it is elsewhere, set --container-socket`;
      return Promise.reject(new EngineSilent(why));
    }
    const payload = body instanceof Uint8Array ? body : (JSON.stringify(body) ?? '');
    const length = { 'Content-Type': 'application/json', 'Content-Length': Buffer.byteLength(payload) };
    // `attach` and `wait` last as long as the container runs, so they don't count towards the limit of concurrent
    // calls.
    const agent = path.endsWith('/attach') || path.endsWith('/wait') ? false : this.#agent;
    return new Promise((resolve, reject) => {
      const options = { socketPath, agent, method, path: `${path}?${new URLSearchParams(query)}`, signal };
      const sent = request({ ...options, headers: { Host: 'engine', ...length, ...headers } }, resolve);
      sent.on('error', (error) => reject(silence(error, socketPath)));
      sent.end(payload);
    });
  }
}

const reasons: Readonly<Record<string, string>> = {
  EACCES: 'permission denied: the user of this node must be root, or in the group that owns the socket',
  ECONNREFUSED: 'connection refused: is the engine running?',
  ECONNRESET: 'it closed the connection',
  ABORT_ERR: 'it did not respond in time',
};

function silence(error: unknown, socketPath = ''): EngineSilent {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  const why = reasons[code] ?? (error instanceof Error ? error.message : String(error));
  return new EngineSilent(`the container engine${socketPath === '' ? '' : ` at ${socketPath}`}: ${why}`, {
    cause: error,
  });
}

/**
 * Splits an image name. `ghcr.io/a/b:1` has the registry `ghcr.io`. Without a tag, the engine would pull all tags, so
 * `latest` is used.
 */
function partsOf(image: string): { readonly name: string; readonly tag: string; readonly registry: string } {
  const [, name = image, tag = '', digest = ''] = /^(.+?)(?::([\w.-]+))?(?:@(.+))?$/.exec(image) ?? [];
  const [first = ''] = name.split('/');
  const isHost = name.includes('/') && /[.:]|^localhost$/.test(first);
  return { name, tag: digest || tag || 'latest', registry: isHost ? first : 'https://index.docker.io/v1/' };
}

/** URL-safe Base64 with padding, which Podman requires. */
const authorization = ({ user, password }: Login, registry: string): string =>
  Buffer.from(JSON.stringify({ username: user, password, serveraddress: registry }))
    .toString('base64')
    .replaceAll('+', '-')
    .replaceAll('/', '_');

const messageIn = (text: string): string => textIn(parseOrNull(text), 'message');
const errorIn = (line: string): string => (line.includes('"error') ? textIn(parseOrNull(line), 'error') : '');

const HEADER_BYTES = 8;
const LENGTH_AT = 4;

/**
 * Decodes the output stream of a container. Standard output and standard error arrive in frames, each with a header of
 * eight bytes that ends with the length. Both are combined into one output in the order in which they were written.
 */
export class LogFrames {
  readonly #header = new Uint8Array(HEADER_BYTES);
  #headerBytes = 0;
  /** Bytes of the current frame that have not arrived yet. */
  #leftBytes = 0;

  /** Returns the parts of `chunk` that the container wrote. */
  *read(chunk: Uint8Array): Generator<Uint8Array> {
    for (let at = 0; at < chunk.length; ) {
      const wanted = this.#leftBytes > 0 ? this.#leftBytes : HEADER_BYTES - this.#headerBytes;
      const piece = chunk.subarray(at, at + wanted);
      at += piece.length;
      if (this.#leftBytes > 0) {
        this.#leftBytes -= piece.length;
        yield piece;
      } else this.#addToHeader(piece);
    }
  }

  #addToHeader(piece: Uint8Array): void {
    this.#header.set(piece, this.#headerBytes);
    this.#headerBytes += piece.length;
    if (this.#headerBytes < HEADER_BYTES) return;
    this.#headerBytes = 0;
    this.#leftBytes = new DataView(this.#header.buffer).getUint32(LENGTH_AT);
  }
}

/** The labels of a container. With them, a node finds its own containers after a restart. */
export const labels = { node: 'carillon.node', attempt: 'carillon.execution', job: 'carillon.job' } as const;

/**
 * The name of a container. It shows in `docker ps` which attempt the container belongs to. Characters that are not
 * allowed in container names are replaced.
 */
export const containerName = ({ executionId: attemptId }: AttemptRequest): string =>
  `carillon-${attemptId.replace(/[^\w.-]/g, '_')}`;

/** The name of a job's script in the root folder of its container. */
export const scriptNameOf = ({ jobName, config }: AttemptRequest): string =>
  scriptFileName(jobName, interpreterOf(config));

/** The body of `POST /containers/create` in the Docker API. */
export function containerBody(config: ContainerConfig, request: AttemptRequest, nodeKey: string): unknown {
  const { mounts, network, memoryBytes, nanoCpus } = config;
  const { executionId: attemptId, jobName } = request;
  const scriptPath = config.script === null ? [] : [`/${scriptNameOf(request)}`];
  return {
    Image: config.image,
    ...(config.entrypoint === null ? {} : { Entrypoint: config.entrypoint }),
    ...(config.command === null ? {} : { Cmd: [...config.command, ...scriptPath] }),
    // The container doesn't get the environment variable that identifies the node. Otherwise, the `shell` executor
    // would treat the container's processes as processes of shell jobs.
    Env: [...jobEnvironment(new Map(), request, '')].map((entry) => entry.join('=')),
    WorkingDir: config.workingDirectory,
    User: config.user,
    Labels: { [labels.node]: nodeKey, [labels.attempt]: attemptId, [labels.job]: jobName },
    HostConfig: {
      ...mountsOf(mounts),
      ...(network === '' ? {} : { NetworkMode: network }),
      ...(memoryBytes === null ? {} : { Memory: memoryBytes }),
      ...(nanoCpus === null ? {} : { NanoCpus: nanoCpus }),
      // The node stores the output itself. An additional log of the engine could fill the disk.
      LogConfig: { Type: 'none' },
    },
  };
}

/**
 * Converts the mounts of a job to the fields `Mounts` and `Binds` of the Docker API. If a folder doesn't exist on the
 * host, `Binds` creates an empty one, like `docker run -v`, and the job would silently run without its data. `Mounts`
 * reports an error instead, but it supports neither named volumes nor options other than `ro`. So `Binds` is only used
 * for mounts that need these.
 */
function mountsOf(written: readonly string[]): {
  readonly Mounts: readonly unknown[];
  readonly Binds: readonly string[];
} {
  const plain = /^(\/[^:]*):([^:]+?)(:ro)?$/;
  const Mounts = written.flatMap((mount) => {
    const [, Source, Target, option] = plain.exec(mount) ?? [];
    return Source === undefined ? [] : [{ Type: 'bind', Source, Target, ReadOnly: option !== undefined }];
  });
  return { Mounts, Binds: written.filter((mount) => !plain.test(mount)) };
}
