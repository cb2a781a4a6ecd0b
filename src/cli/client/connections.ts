import http, { type ClientRequest } from 'node:http';
import type { ConnectionOptions } from 'node:tls';

/** Maximum time to establish a connection, in ms. */
const CONNECT_TIMEOUT_MS = 10_000;

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | undefined;
  /** Maximum time for which the server may be silent, in ms. 0 for no limit. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export interface HttpResponse {
  readonly status: number;
  /** All values of each header, by its name in lower case. */
  readonly headers: Readonly<Record<string, readonly string[] | undefined>>;
  readonly body: AsyncIterable<Uint8Array>;
}

/** The connections to one server. This doesn't use undici, which needs as long to start as Node.js itself. */
export class Connections {
  readonly #url: URL;
  readonly #agent: Promise<http.Agent>;
  readonly #pending = new Set<ClientRequest>();
  #isClosed = false;

  constructor(url: URL, maxSockets: number, trust: ConnectionOptions) {
    this.#url = url;
    const options = { ...trust, keepAlive: true, maxSockets, timeout: CONNECT_TIMEOUT_MS };
    const protocol = url.protocol === 'https:' ? import('node:https') : Promise.resolve(http);
    this.#agent = protocol.then(({ Agent }) => new Agent(options));
  }

  async send({ method, path, headers, body, timeoutMs, signal }: HttpRequest): Promise<HttpResponse> {
    const agent = await this.#agent;
    if (this.#isClosed) throw new Error('the connections are closed');
    // Node.js wouldn't state the length of the body of a DELETE.
    const length = body === undefined ? {} : { 'content-length': Buffer.byteLength(body) };
    const request = http.request(this.#url, { agent, method, path, headers: { ...headers, ...length }, signal });
    this.#pending.add(request);
    request.once('close', () => this.#pending.delete(request));
    request.setTimeout(timeoutMs).once('timeout', () => request.destroy(new Error('timed out')));
    return await new Promise((answered, failed) => {
      request.on('error', failed).once('response', (response) => {
        answered({ status: response.statusCode ?? 0, headers: response.headersDistinct, body: response });
      });
      request.end(body);
    });
  }

  /** Also aborts the requests that still wait for a connection. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const request of this.#pending) request.destroy();
    (await this.#agent).destroy();
  }
}
