import type { ProxyHeaders } from '../../../src/config/login.ts';
import type { LocalSockets } from '../../../src/platform/local-sockets.ts';
import type { KeyPairPaths } from '../../../src/security/tls-files.ts';

/** A request as routes see it. The body is complete and has a limited size. */
export interface HttpRequest {
  /** The method as sent. It is case-sensitive. */
  readonly method: string;
  /** The path and the query as sent, without decoding. */
  readonly target: string;
  readonly headers: RequestHeaders;
  readonly body: Uint8Array;
  /** The first value of each header, by its name in lower case. Only for inbound requests with POST. */
  readonly allHeaders?: ReadonlyMap<string, string> | undefined;
}

/** The headers that routes use. A missing header is an empty string. */
export interface RequestHeaders {
  readonly host: string;
  readonly origin: string;
  readonly accept: string;
  readonly contentType: string;
  /** `Sec-Fetch-Site`: how the page that sent the request is related to this server (W3C Fetch Metadata). */
  readonly fetchSite: string;
  readonly fetchMode: string;
  readonly acceptEncoding: string;
  /** The header `Idempotency-Key`. A client that repeats a request sends the same key again. */
  readonly idempotencyKey: string;
  /** The next three headers may contain a token, so they must never be logged. */
  readonly authorization: string;
  readonly cookie: string;
  /** The header `X-Dkron-Token`, in which clients of Dkron Pro send their token. */
  readonly dkronToken: string;
  /**
   * The headers in which a proxy sends the name and the groups of a person (`ProxyHeaders`). They are only valid if a
   * trusted proxy has sent them.
   */
  readonly forwardedUser: string;
  readonly forwardedGroups: string;
  /** Whether there is a header with which proxies mark the requests of their clients. */
  readonly isForwarded: boolean;
}

export const isForwardingHeader = (lowerCaseName: string): boolean =>
  lowerCaseName.startsWith('x-forwarded-') || ['forwarded', 'via', 'x-real-ip'].includes(lowerCaseName);

/** Stands for an `Idempotency-Key` that was sent without a readable value, so that it doesn't count as missing. */
export const unreadableKey = '\ufffd';

export type Header = readonly [name: string, value: string];

export interface AnswerHead {
  readonly status: number;
  readonly headers: readonly Header[];
}

export interface HttpAnswer extends AnswerHead {
  /** A string is sent as UTF-8. The response to a HEAD request is sent without the body. */
  readonly body: string | Uint8Array;
}

/**
 * A response body whose length is not known in advance. After its end, or after the client has disconnected, all
 * methods do nothing.
 */
export interface AnswerStream {
  /** Sends a chunk. If the client is slow, the chunk waits in memory, so check `isBehind` first. */
  write(chunk: Uint8Array): void;
  /** True if the client has not yet received everything that was written. */
  readonly isBehind: boolean;
  /**
   * Calls `ready` once when the client has received everything that was written, but never before this method returns.
   * Never calls it if the client has disconnected.
   */
  whenReady(ready: () => void): void;
  /** Marks the end of the response body. */
  end(): void;
  /** Closes the connection because the body can't be completed. The client then knows that it is incomplete. */
  cut(): void;
}

/** An open WebSocket. After it was closed, all methods do nothing. */
export interface WebSocketPort {
  /**
   * Sends a message, by default a text in UTF-8. If the client is slow, it waits in memory, so check `isBehind` first.
   */
  send(message: Uint8Array, isBinary?: boolean): void;
  /** Sends all messages of the callback together. */
  cork(send: () => void): void;
  /** Number of bytes that wait in memory for the client. */
  readonly bufferedBytes: number;
  /**
   * True if more than `requestLimits.socketBacklogBytes` bytes wait for the client. When they are sent, `drained` is called.
   */
  readonly isBehind: boolean;
  /** Closes the connection with a status from RFC 6455. Waiting messages are sent first if the client still reads. */
  close(status: number, reason: string): void;
}

/** Receives the events of a WebSocket. */
export interface WebSocketListener {
  /** Called first, when the WebSocket is open. Not called if the client has already disconnected. */
  opened(socket: WebSocketPort): void;
  /** Called for each message of the client. The listener may keep the bytes. */
  received?(message: Uint8Array): void;
  /** Called when a slow client has caught up, so that more can be sent. */
  drained(): void;
  /** Called last, when the WebSocket was closed. Not called if `opened` was not called. */
  closed(): void;
}

/** A request and its response. */
export interface Exchange {
  readonly request: HttpRequest;
  /** True for a part of a batch, whose client only learns the status of a success. */
  readonly isInBatch?: true;
  /** Sends the response. Must not be called twice. Does nothing if the client has disconnected. */
  answer(answer: HttpAnswer): void;
  /** Begins a response in pieces, instead of calling `answer`. Not possible for HEAD requests. */
  stream(head: AnswerHead): AnswerStream;
  /** The address of the client. Empty after the response was sent. */
  address(): string;
  /** Whether root or the node's user has opened the connection. Only known if `HttpHandler.localSockets` has allowed it. */
  isFromOwnUser(): boolean;
  /** Turns the connection into a WebSocket, instead of calling `answer`. Null if the client has not requested that. */
  readonly upgrade: ((listener: WebSocketListener) => void) | null;
  /** The listener is called if the client disconnects before the response is complete or the WebSocket is open. */
  onAborted(listener: () => void): void;
}

/**
 * Why a body is refused: it is larger than allowed, it arrives too slowly, all requests together use too much memory, or
 * its length is not given in a valid way.
 */
export type BodyRefusal = 'too_large' | 'too_slow' | 'overloaded' | 'malformed';

export type RequestLine = Pick<HttpRequest, 'method' | 'target'>;

/** Handles the requests that an HTTP server receives. */
export interface HttpHandler {
  /** Maximum size of the request's body in bytes. 0: the body is discarded. */
  bodyLimit(method: string, target: string): number;
  /** Whether the request may come from the internet. Its body then has lower limits of time and memory. */
  isInbound?(method: string, target: string): boolean;
  /** Returns the secret part of an inbound request's URL, if a job has this URL. Null for all other requests. */
  findJobUrl?(method: string, target: string): string | null;
  /** Whether the end of a body that is too long is passed on, instead of refusing the request. */
  isBodyCut?(method: string, target: string): boolean;
  /** Finds out who has opened a connection. Null if that doesn't matter. It never matters again afterwards. */
  localSockets?(): LocalSockets | null;
  refuseBody(reason: BodyRefusal, limitBytes: number, line: RequestLine): HttpAnswer;
  /** Returns the response to send if `handle` has thrown an exception. */
  failed(error: unknown): HttpAnswer;
  handle(exchange: Exchange): void;
}

/** Settings of an HTTP server that have a default. */
export interface HttpServerOptions {
  /** The files of the certificate, if the server uses HTTPS. Null for plain HTTP. */
  readonly tls?: KeyPairPaths | null;
  readonly proxyHeaders?: ProxyHeaders;
  /** How long a connection may be idle. Only Node's server can change this. */
  readonly idleMs?: number;
}

export type ListenOutcome =
  | { readonly ok: true; readonly port: number }
  | { readonly ok: false; readonly error: string };

/** An HTTP server. It may call its handler at any time, not only while the `api` actor handles a message. */
export interface HttpServer {
  /** Name of the HTTP library, for the log. */
  readonly engine: string;
  /** The package from which that library was loaded, for the log. */
  readonly packageName?: string;
  /** An empty host stands for all addresses, and port 0 for any free port. */
  listen(host: string, port: number, done: (outcome: ListenOutcome) => void): void;
  /**
   * Stops accepting connections. Calls `done` when every open request has a response or its client has disconnected.
   * Doesn't wait for WebSockets.
   */
  drain(done: () => void): void;
  /**
   * Loads the certificate again for new connections. If it can't be used, throws and continues to use the previous one.
   */
  renewCertificate(): void;
  /** Closes all connections. Can be called repeatedly. */
  close(): void;
}

/** `inbound` stands for `--inbound-addr`. */
export type ServedAddress = 'api' | 'inbound';

export type HttpServerFactory = (handler: HttpHandler, address?: ServedAddress) => HttpServer;
