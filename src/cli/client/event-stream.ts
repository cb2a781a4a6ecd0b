import type { WebSocket } from 'undici';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { type ApiClient, ConnectionFailedError, refusalOf } from './api-client.ts';

/** A message from the server, or a notice that the connection was lost. */
type StreamItem =
  | { readonly type: 'message'; readonly message: JsonObject; readonly text: string }
  | { readonly type: 'lost' };

const retryMs = 1_000;
/**
 * Maximum number of events that are stored here until the caller reads them. If there are more, the connection is
 * closed and reopened later. In the meantime, the server stores the events. If it has to drop some, it reports this.
 */
const maxWaiting = 10_000;

/**
 * Yields the events of `GET /v1/events` (docs/api/events.md) until the signal is aborted. If the connection is lost,
 * yields `lost`, tries to reconnect until it succeeds, and continues after the last event. If the server has dropped
 * events in the meantime, it sends a `missed` message. Throws if the first connection fails, or the token is revoked.
 */
export async function* streamEvents(
  client: ApiClient,
  query: URLSearchParams,
  host: CliHost,
  signal: AbortSignal,
): AsyncGenerator<StreamItem> {
  const undici = await import('undici');
  const dispatcher = new undici.Agent({ connect: client.trust });
  let last: string | null = query.get('from');
  let isFirst = true;
  while (!signal.aborted) {
    const { url, headers } = client;
    const socket = new EventSocket(new undici.WebSocket(addressOf(url, query, last), { headers, dispatcher }), signal);
    let wasOpen = false;
    for await (const text of socket.messages()) {
      isFirst = false;
      wasOpen = true;
      const message = parsed(text);
      last = positionIn(message) ?? last;
      yield { type: 'message', message, text };
    }
    if (signal.aborted) return;
    if (!wasOpen) await throwIfFinal(client, query, isFirst);
    if (socket.wasLost) yield { type: 'lost' };
    await host.clock.pause(retryMs, signal);
  }
}

/**
 * Returns the position after this message, where the stream continues after a lost connection. Null if the message only
 * reports missed events of some topics. The server then still has to send the events of the other topics from the same
 * range.
 */
function positionIn(message: JsonObject): string | null {
  const isMissed = message.type === 'missed' && !('topic' in message);
  if (isMissed && 'topics' in message) return null;
  return textOf(message, isMissed ? 'to' : 'id') || null;
}

function parsed(text: string): JsonObject {
  try {
    const value: unknown = JSON.parse(text);
    if (isJsonObject(value)) return value;
  } catch {
    // Said below.
  }
  throw new CliError(
    `expected an event, but the server sent ${JSON.stringify(text.slice(0, 60))}`,
    exitCodes.unreachable,
  );
}

/**
 * Throws why a WebSocket couldn't be opened, unless another try may succeed. The WebSocket itself doesn't report the
 * reason, but a normal request with the same path does.
 */
async function throwIfFinal(client: ApiClient, query: URLSearchParams, isFirst: boolean): Promise<void> {
  const request = { method: 'GET', path: `v1/events?${query}`, about: 'events' } as const;
  if (!isFirst) {
    const answer = await client.send(request).catch(() => null);
    if (answer?.status === 401 || answer?.status === 403) throw refusalOf(answer, request.about);
    return;
  }
  const sent = JSON.stringify(client.headers);
  const answer = await client.send(request);
  if (answer.status !== 426) throw refusalOf(answer, request.about);
  // The request may have shown the client that its token belongs to another server.
  if (JSON.stringify(client.headers) === sent)
    throw new ConnectionFailedError(client.url, new Error("the WebSocket connection couldn't be opened"));
}

function addressOf(api: URL, query: URLSearchParams, from: string | null): URL {
  const url = new URL(`${api.href}v1/events`);
  url.protocol = api.protocol === 'https:' ? 'wss:' : 'ws:';
  url.search = new URLSearchParams({ ...Object.fromEntries(query), ...(from === null ? {} : { from }) }).toString();
  return url;
}

/** One connection. */
class EventSocket {
  readonly #socket: WebSocket;
  readonly #waiting: string[] = [];
  #isClosed = false;
  #isFull = false;
  #wake: () => void = () => undefined;

  constructor(socket: WebSocket, signal: AbortSignal) {
    this.#socket = socket;
    this.#socket.onmessage = ({ data }) => this.#take(String(data));
    this.#socket.onerror = () => undefined;
    this.#socket.onclose = () => this.#end();
    signal.addEventListener(
      'abort',
      () => {
        this.#socket.close();
        // This doesn't wait until the server has closed the connection, because the server may be stuck.
        this.#end();
      },
      { once: true },
    );
  }

  #end(): void {
    this.#isClosed = true;
    this.#wake();
  }

  /**
   * Whether the connection was lost. False if this client has closed the connection, because there were too many unread
   * events.
   */
  get wasLost(): boolean {
    return !this.#isFull;
  }

  async *messages(): AsyncGenerator<string> {
    try {
      while (true) {
        for (const text of this.#waiting.splice(0)) yield text;
        if (this.#waiting.length > 0) continue;
        if (this.#isClosed) return;
        await new Promise<void>((resume) => {
          this.#wake = resume;
        });
      }
    } finally {
      this.#socket.close();
    }
  }

  #take(text: string): void {
    // Events that arrive while the socket is closing are ignored. The server sends them again after the next
    // connection.
    if (this.#isFull) return;
    this.#waiting.push(text);
    this.#isFull = this.#waiting.length >= maxWaiting;
    if (this.#isFull) this.#socket.close();
    this.#wake();
  }
}
