import { request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import { text as textOf } from 'node:stream/consumers';
import { fieldOf, textIn } from '../../encoding/json-object.ts';
import { limitTime } from '../../platform/time-limit.ts';
import type { ClusterAccess } from './access.ts';
import type { Credentials } from './credentials.ts';
import { kubernetesLimits } from './limits.ts';
import { TunnelAgent } from './tunnel.ts';

const limits = {
  /** Duration of one watch, after which the next one begins. This is in the range that Kubernetes itself uses. */
  kubernetesWatchSeconds: 420,
  kubernetesPageSize: 500,
} as const;

/** Thrown if the API server refuses a request. */
export class ApiRefusal extends Error {
  override readonly name = 'ApiRefusal';
  readonly status: number;
  /** Distinguishes refusals with the same status, such as `AlreadyExists` and `Conflict`. Empty if there is none. */
  readonly reason: string;

  constructor(status: number, message: string, reason = '') {
    super(message);
    this.status = status;
    this.reason = reason;
  }
}

export const isForbidden = (error: unknown): error is ApiRefusal =>
  error instanceof ApiRefusal && (error.status === 401 || error.status === 403);

/** Thrown if there is no response from the API server. It may have performed the request anyway. */
export class ApiSilence extends Error {
  override readonly name = 'ApiSilence';
}

export interface Call {
  readonly method?: 'GET' | 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

/** An event of a watch. `object` is the new state of the object, or its last state if it was deleted. */
export interface WatchEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: unknown;
}

/** These responses say that the API server is overloaded, starting or stopping, so the request is sent again. */
const transientStatuses: ReadonlySet<number> = new Set([429, 500, 502, 503, 504]);

function isTransient({ method }: Call, error: unknown): boolean {
  if (!(error instanceof ApiRefusal)) return true;
  // Creating an object also updates the quota of its namespace, which conflicts with concurrent updates.
  return transientStatuses.has(error.status) || (method === 'POST' && error.reason === 'Conflict');
}

/** The resource version of a watch or list is too old, so everything must be read again. */
const GONE = 410;

/** A client for the few parts of the Kubernetes API that jobs need. */
export class KubernetesClient {
  readonly access: ClusterAccess;
  readonly #agent: Agent;

  constructor(access: ClusterAccess) {
    this.access = access;
    const { authority, serverName, skipsVerification, proxy } = access;
    const options = {
      keepAlive: true,
      rejectUnauthorized: !skipsVerification,
      ...(authority === null ? {} : { ca: authority }),
      ...(serverName === null ? {} : { servername: serverName }),
    };
    this.#agent = proxy === null ? new Agent(options) : new TunnelAgent(proxy, options);
  }

  /**
   * Sends a request, and returns the JSON of the response. Repeats it while the API server doesn't respond or is
   * overloaded, until `signal` is aborted. `unavailable` is called with the reason before each repetition, and can end
   * this by throwing an error.
   */
  async call(call: Call, signal: AbortSignal, unavailable: (why: Error) => void = () => undefined): Promise<unknown> {
    for (
      let pauseMs: number = kubernetesLimits.kubernetesRetryMs;
      ;
      pauseMs = Math.min(pauseMs * 2, kubernetesLimits.maxKubernetesRetryMs)
    ) {
      const limit = limitTime(signal, kubernetesLimits.kubernetesCallMs);
      try {
        const text = await textOf(await this.open(call, limit.signal));
        return text === '' ? null : JSON.parse(text);
      } catch (error) {
        if (signal.aborted || !isTransient(call, error)) throw error;
        unavailable(error instanceof Error ? error : new Error(String(error)));
        await pause(error instanceof Overload ? Math.max(pauseMs, error.pauseMs) : pauseMs, signal);
      } finally {
        limit.clear();
      }
    }
  }

  /** Sends a request once, and returns the response. Throws `ApiRefusal` or `ApiSilence`. */
  async open(call: Call, signal: AbortSignal): Promise<IncomingMessage> {
    const credentials = await this.access.credentials(null);
    let response = await this.#send(call, signal, credentials);
    // The token may just have expired. Then a new one is used.
    if (response.statusCode === 401) {
      response.resume();
      response = await this.#send(call, signal, await this.access.credentials(credentials));
    }
    const { statusCode = 0, headers } = response;
    if (statusCode < 400) return response;
    const text = await textOf(response).catch(() => '');
    const status = statusIn(text);
    const message = textIn(status, 'message') || `status ${statusCode}`;
    const seconds = Number(headers['retry-after'] ?? Number.NaN);
    throw Number.isFinite(seconds)
      ? new Overload(statusCode, message, seconds * 1_000)
      : new ApiRefusal(statusCode, message, textIn(status, 'reason'));
  }

  /**
   * Returns all objects in a list that match `query`, and then each of their changes. Connections that break, and
   * versions that have become too old, are handled here. An object that was deleted in the meantime is reported as
   * `DELETED` with its last known state.
   */
  async *watch(path: string, query: Readonly<Record<string, string>>, signal: AbortSignal): AsyncGenerator<WatchEvent> {
    const known = new Map<string, unknown>();
    for (;;) {
      let version = '';
      const found = new Set<string>();
      for await (const { items, resourceVersion } of this.#pages(path, query, signal)) {
        version = resourceVersion;
        for (const object of items) {
          const uid = uidOf(object);
          found.add(uid);
          if (versionOf(known.get(uid)) === versionOf(object)) continue;
          known.set(uid, object);
          yield { type: 'MODIFIED', object };
        }
      }
      for (const [uid, object] of known) {
        if (found.has(uid)) continue;
        known.delete(uid);
        yield { type: 'DELETED', object };
      }
      for await (const event of this.#changes(path, query, version, signal)) {
        if (event.type === 'DELETED') known.delete(uidOf(event.object));
        else known.set(uidOf(event.object), event.object);
        yield event;
      }
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  /** Reads a list in pages. If it changes so much in the meantime that the API server can't continue, starts again. */
  async *#pages(path: string, query: Readonly<Record<string, string>>, signal: AbortSignal) {
    for (let next = ''; ; ) {
      const page = { ...query, limit: String(limits.kubernetesPageSize), ...(next === '' ? {} : { continue: next }) };
      let list: unknown;
      try {
        list = await this.call({ path, query: page }, signal);
      } catch (error) {
        if (!(error instanceof ApiRefusal && error.status === GONE && next !== '')) throw error;
        next = '';
        continue;
      }
      const items = fieldOf(list, 'items');
      const metadata = fieldOf(list, 'metadata');
      yield { items: Array.isArray(items) ? items : [], resourceVersion: textIn(metadata, 'resourceVersion') };
      next = textIn(metadata, 'continue');
      if (next === '') return;
    }
  }

  /** Returns the changes since `version`. Ends if the API server no longer has all of them. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  async *#changes(
    path: string,
    query: Readonly<Record<string, string>>,
    version: string,
    signal: AbortSignal,
  ): AsyncGenerator<WatchEvent> {
    for (let since = version, pauseMs = 0; ; ) {
      const startedAtMs = performance.now();
      const limit = limitTime(signal, (limits.kubernetesWatchSeconds + 60) * 1_000);
      try {
        const settings = {
          watch: '1',
          allowWatchBookmarks: 'true',
          timeoutSeconds: String(limits.kubernetesWatchSeconds),
        };
        const call = { path, query: { ...query, ...settings, resourceVersion: since } };
        for await (const line of linesOf(await this.open(call, limit.signal))) {
          const event = JSON.parse(line);
          const { type, object } = event;
          if (type === 'ERROR') {
            if (fieldOf(object, 'code') === GONE) return;
            throw new ApiRefusal(Number(fieldOf(object, 'code')), textIn(object, 'message'));
          }
          since = versionOf(object);
          if (type !== 'BOOKMARK') yield event;
        }
      } catch (error) {
        if (signal.aborted) throw error;
        if (error instanceof ApiRefusal && error.status === GONE) return;
        if (error instanceof ApiRefusal && !transientStatuses.has(error.status)) throw error;
        if (error instanceof Overload) pauseMs = Math.max(pauseMs, error.pauseMs);
      } finally {
        limit.clear();
      }
      // A watch that lasted for a while was ended as planned, so the next one starts immediately.
      const isShort = performance.now() - startedAtMs < kubernetesLimits.maxKubernetesRetryMs;
      pauseMs = isShort
        ? Math.min(Math.max(pauseMs * 2, kubernetesLimits.kubernetesRetryMs), kubernetesLimits.maxKubernetesRetryMs)
        : 0;
      await pause(pauseMs, signal);
    }
  }

  #send(
    { method = 'GET', path, query = {}, body }: Call,
    signal: AbortSignal,
    { token, certificate }: Credentials,
  ): Promise<IncomingMessage> {
    const { server } = this.access;
    const payload = body === undefined ? '' : JSON.stringify(body);
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = {
      ...this.access.headers,
      Accept: 'application/json',
      'User-Agent': 'carillon',
      ...(token === null ? {} : { Authorization: `Bearer ${token}` }),
      ...(body === undefined ? {} : { 'Content-Type': type, 'Content-Length': Buffer.byteLength(payload) }),
    };
    const search = new URLSearchParams(query).toString();
    const target = new URL(`${server.pathname.replace(/\/$/, '')}${path}${search === '' ? '' : `?${search}`}`, server);
    return new Promise((resolve, reject) => {
      // Only a proxy such as `kubectl proxy` serves the API without TLS.
      const sent =
        target.protocol === 'http:'
          ? httpRequest(target, { method, headers, signal }, resolve)
          : httpsRequest(target, { method, headers, signal, agent: this.#agent, ...certificate }, resolve);
      sent.on('error', (error) => reject(silence(error, server.host)));
      sent.end(payload);
    });
  }
}

/** Thrown if the API server says when to send the request again. */
class Overload extends ApiRefusal {
  readonly pauseMs: number;

  constructor(status: number, message: string, pauseMs: number) {
    super(status, message);
    this.pauseMs = pauseMs;
  }
}

function silence(error: Error, host: string): ApiSilence {
  const code = 'code' in error ? String(error.code) : '';
  const why = code === 'ABORT_ERR' ? 'it did not respond in time' : error.message || code;
  return new ApiSilence(`the API server at ${host}: ${why}`, { cause: error });
}

function statusIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return { message: text.slice(0, 200).trim() };
  }
}

const uidOf = (object: unknown): string => textIn(fieldOf(object, 'metadata'), 'uid');
const versionOf = (object: unknown): string => textIn(fieldOf(object, 'metadata'), 'resourceVersion');

async function* linesOf(response: IncomingMessage): AsyncGenerator<string> {
  let parts: string[] = [];
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    const [first = '', ...others] = chunk.split('\n');
    parts.push(first);
    for (const part of others) {
      yield parts.join('');
      parts = [part];
    }
  }
}

/** Waits for `delayMs`, or until `signal` is aborted. */
export function pause(delayMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, delayMs);
    if (signal.aborted) end();
    else signal.addEventListener('abort', end);
  });
}
