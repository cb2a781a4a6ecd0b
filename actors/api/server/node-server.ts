import { createServer, IncomingMessage, type Server, ServerResponse } from 'node:http';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import { createRequire } from 'node:module';
import { type AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { defaultProxyHeaders, type ProxyHeaders } from '../../../src/config/login.ts';
import { httpLimits } from '../../../src/http/limits.ts';
import { outboundLimits } from '../../../src/outbound/limits.ts';
import { openFileLimits } from '../../../src/platform/limits.ts';
import { FileReserve } from '../../../src/platform/open-files.ts';
import { type KeyPairPaths, loadKeyPair } from '../../../src/security/tls-files.ts';
import type {
  AnswerHead,
  HttpAnswer,
  HttpHandler,
  HttpServer,
  HttpServerOptions,
  ListenOutcome,
  WebSocketListener,
  WebSocketPort,
} from './http.ts';
import { isForwardingHeader, unreadableKey } from './http.ts';
import { requestLimits } from './limits.ts';
import { type BodySink, type PendingResponse, RequestIntake, type ResponseTransport } from './request-intake.ts';

/** The part of the package `ws` that is used here. The package has no types. */
interface WsModule {
  readonly WebSocketServer: new (options: WsOptions) => WsServer;
}

interface WsOptions {
  readonly noServer: true;
  /** Disables the package's own list of open sockets. */
  readonly clientTracking: false;
  readonly perMessageDeflate: false;
  readonly maxPayload: number;
  readonly closeTimeout: number;
  readonly skipUTF8Validation: true;
}

interface WsServer {
  /** Performs the handshake. If it is invalid, the package refuses it, and `opened` is never called. */
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer, opened: (socket: WsSocket) => void): void;
}

/** After the socket was closed, sending does nothing. */
interface WsSocket {
  send(message: Uint8Array, options: { readonly binary: boolean }): void;
  readonly bufferedAmount: number;
  ping(): void;
  close(status: number, reason: string): void;
  terminate(): void;
  on(event: 'close' | 'pong' | 'error', listener: () => void): void;
  on(event: 'message', listener: (message: Buffer) => void): void;
}

/** Loaded on demand, because it isn't needed with uWebSockets.js. */
const loadWs = (): WsModule => createRequire(import.meta.url)('ws') as WsModule;

/** Time between two pings. A dead connection is detected after one to two of these intervals. */
const PING_MS = requestLimits.socketIdleMs / 2;

const GOING_AWAY = 1001;
/** How long a client may take to confirm that its WebSocket is closed. */
const CLOSE_TIMEOUT_MS = 5_000;

/** Uses the package `ws` to add WebSockets to Node's HTTP server, which doesn't support them. */
class NodeSockets {
  #server: WsServer | null = null;
  readonly #open = new Set<NodeSocketPort>();
  readonly #pings: NodeJS.Timeout;

  constructor() {
    this.#pings = setInterval(() => this.#pingAll(), PING_MS);
    this.#pings.unref();
  }

  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer, listener: WebSocketListener): void {
    this.#server ??= makeServer();
    this.#server.handleUpgrade(request, socket, head, (opened) => {
      const port = new NodeSocketPort(opened, listener);
      this.#open.add(port);
      // If a client violates the protocol, the package closes the connection.
      opened.on('error', () => undefined);
      opened.on('close', () => {
        this.#open.delete(port);
        port.closed();
      });
      opened.on('message', (message) => listener.received?.(message));
      socket.on('drain', () => port.drained());
      listener.opened(port);
    });
  }

  close(): void {
    clearInterval(this.#pings);
    for (const port of this.#open) port.terminate();
  }

  #pingAll(): void {
    for (const port of this.#open) port.ping();
  }
}

function makeServer(): WsServer {
  const { WebSocketServer } = loadWs();
  return new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: outboundLimits.socketMessageBytes,
    closeTimeout: CLOSE_TIMEOUT_MS,
    skipUTF8Validation: true,
  });
}

class NodeSocketPort implements WebSocketPort {
  readonly #socket: WsSocket;
  readonly #listener: WebSocketListener;
  #isAlive = true;
  #wasBehind = false;

  constructor(socket: WsSocket, listener: WebSocketListener) {
    this.#socket = socket;
    this.#listener = listener;
    socket.on('pong', () => {
      this.#isAlive = true;
    });
  }

  send(message: Uint8Array, binary = false): void {
    this.#socket.send(message, { binary });
    this.#wasBehind ||= this.isBehind;
  }

  cork(send: () => void): void {
    send();
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedAmount;
  }

  get isBehind(): boolean {
    return this.bufferedBytes > requestLimits.socketBacklogBytes;
  }

  close(status: number, reason: string): void {
    this.#socket.close(status, reason);
  }

  drained(): void {
    if (!this.#wasBehind || this.isBehind) return;
    this.#wasBehind = false;
    this.#listener.drained();
  }

  closed(): void {
    this.#listener.closed();
  }

  /** Closes the connection if the client has not answered the last ping. */
  ping(): void {
    if (!this.#isAlive) {
      this.#socket.terminate();
      return;
    }
    this.#isAlive = false;
    this.#socket.ping();
  }

  terminate(): void {
    this.#socket.close(GOING_AWAY, '');
    this.#socket.terminate();
  }
}

/**
 * Returns a response for a request that asks for an upgrade. For such requests, Node.js only provides the raw
 * connection, so this sends a normal HTTP response over it and then closes it.
 */
function answerOfUpgrade(request: IncomingMessage, socket: Duplex): ServerResponse {
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  // Node's types require a `Socket`, but any stream works.
  response.assignSocket(socket as Socket);
  response.on('finish', () => (socket as Socket).destroySoon());
  return response;
}

const asksForSocket = ({ headers }: IncomingMessage): boolean => headers.upgrade?.toLowerCase() === 'websocket';

/**
 * Java's client offers an upgrade to HTTP/2 with each request. Node.js doesn't read the body of a request whose property
 * `upgrade` is true, so here it is only true for WebSockets.
 */
class Request extends IncomingMessage {
  declare isUpgradeOffered: boolean | null;

  get upgrade(): boolean {
    return this.isUpgradeOffered === true && (this.method === 'CONNECT' || asksForSocket(this));
  }

  set upgrade(isOffered: boolean | null) {
    this.isUpgradeOffered = isOffered;
  }
}

/** By default, connections without a request are closed after this time, as with uWebSockets.js. */
const IDLE_TIMEOUT_MS = 12_000;
/** Time limits for receiving the headers of a request, and the whole request. After that, the request is cancelled. */
const HEADERS_TIMEOUT_MS = 15_000;
const REQUEST_TIMEOUT_MS = 300_000;
const TIMEOUT_CHECK_MS = 5_000;

/**
 * An HTTP server based on Node's own one, for platforms on which uWebSockets.js can't be loaded. It needs about twice
 * as much CPU time per request.
 */
export class NodeServer implements HttpServer {
  readonly engine = 'node:http';
  readonly #handler: HttpHandler;
  readonly #server: Server | TlsServer;
  readonly #tls: KeyPairPaths | null;
  readonly #proxyHeaders: ProxyHeaders;
  readonly #intake: RequestIntake;
  readonly #sockets = new NodeSockets();
  readonly #upgrading = new Set<Duplex>();
  /** The responses that are being sent in pieces. */
  readonly #streams = new Set<ServerResponse>();
  readonly #ownConnections = new WeakMap<Socket, boolean>();

  constructor(
    handler: HttpHandler,
    mostConnections: number = openFileLimits.connections,
    { tls = null, proxyHeaders = defaultProxyHeaders, idleMs = IDLE_TIMEOUT_MS }: HttpServerOptions = {},
  ) {
    this.#handler = handler;
    this.#tls = tls;
    this.#proxyHeaders = proxyHeaders;
    this.#intake = new RequestIntake(handler);
    const options = {
      IncomingMessage: Request as typeof IncomingMessage,
      keepAliveTimeout: idleMs,
      headersTimeout: HEADERS_TIMEOUT_MS,
      requestTimeout: REQUEST_TIMEOUT_MS,
      connectionsCheckingInterval: TIMEOUT_CHECK_MS,
      handshakeTimeout: HEADERS_TIMEOUT_MS,
      maxHeaderSize: httpLimits.requestHeaderBytes,
    };
    const serve = (request: IncomingMessage, response: ServerResponse): void => {
      const pending = this.#open(request, response, null);
      this.#intake.guard(pending, () => this.#receive(request, pending));
    };
    this.#server =
      tls === null ? createServer(options, serve) : createTlsServer({ ...options, ...secrets(tls) }, serve);
    this.#server.maxConnections = mostConnections;
    const reserve = new FileReserve(requestLimits.filesReservedFromClients);
    this.#server.on('connection', (socket) => {
      if (reserve.isTouched()) socket.destroy();
    });
    this.#server.on('upgrade', (request, socket, head) => this.#serveUpgrade(request, socket, head));
  }

  listen(host: string, port: number, done: (outcome: ListenOutcome) => void): void {
    const failed = (error: Error): void => done({ ok: false, error: error.message });
    const listening = (): void => {
      this.#server.off('error', failed);
      const address = this.#server.address() as AddressInfo;
      done({ ok: true, port: address.port });
    };
    this.#server.once('error', failed);
    if (host === '') this.#server.listen(port, listening);
    else this.#server.listen(port, host, listening);
  }

  drain(done: () => void): void {
    this.#server.close();
    this.#intake.drain(done);
  }

  renewCertificate(): void {
    if (this.#tls !== null && 'setSecureContext' in this.#server) this.#server.setSecureContext(secrets(this.#tls));
  }

  close(): void {
    this.#server.close();
    for (const response of this.#streams) if (!response.writableFinished) cut(response);
    this.#server.closeAllConnections();
    // After a request for an upgrade, Node's server no longer closes the connection itself.
    for (const socket of this.#upgrading) socket.destroy();
    this.#sockets.close();
  }

  #serveUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    socket.on('error', () => undefined);
    this.#upgrading.add(socket);
    socket.on('close', () => this.#upgrading.delete(socket));
    const response = answerOfUpgrade(request, socket);
    const upgrade = (listener: WebSocketListener): void => {
      response.detachSocket(socket as Socket);
      this.#sockets.upgrade(request, socket, head, listener);
    };
    const pending = this.#open(request, response, upgrade);
    this.#intake.guard(pending, () => this.#receiveUpgrade(request, pending));
  }

  #open(request: IncomingMessage, response: ServerResponse, upgrade: ResponseTransport['upgrade']): PendingResponse {
    const pending = this.#intake.open({
      send: (answer, closes) => send(response, answer, closes),
      begin: (head) => {
        this.#streams.add(response);
        return begin(response, head);
      },
      address: () => request.socket.remoteAddress ?? '',
      isFromOwnUser: () => this.#isFromOwnUser(request.socket),
      upgrade,
    });
    response.on('close', () => {
      this.#streams.delete(response);
      pending.aborted();
    });
    // Errors of a connection need no handling here, because `close` follows each of them.
    request.on('error', () => undefined);
    return pending;
  }

  #isFromOwnUser(socket: Socket): boolean {
    const isOwn = this.#ownConnections.get(socket) ?? this.#handler.localSockets?.()?.isFromOwnUser(socket) === true;
    this.#ownConnections.set(socket, isOwn);
    return isOwn;
  }

  /** Node.js doesn't parse the body of a request for an upgrade, so such a request is refused if it has one. */
  #receiveUpgrade(request: IncomingMessage, pending: PendingResponse): void {
    const { 'content-length': length = '0', 'transfer-encoding': encoding = '' } = request.headers;
    const head = headOf(request, this.#proxyHeaders);
    if (encoding === '' && Number(length) === 0) this.#intake.handle(pending, head);
    else pending.answer(this.#handler.refuseBody('malformed', 0, head), true);
  }

  #receive(request: IncomingMessage, pending: PendingResponse): void {
    const { method = '', url = '' } = request;
    const limitBytes = this.#handler.bodyLimit(method, url);
    const declaredBytes = Number(request.headers['content-length']) || 0;
    const line = { method, target: url };
    if (this.#intake.refuseDeclared(pending, line, declaredBytes, limitBytes)) {
      request.resume();
      return;
    }
    const body = this.#intake.bodyBuffer(pending, line, limitBytes);
    request.on('data', (chunk: Buffer) => this.#intake.receive(pending, body, chunk));
    const allHeaders = method === 'POST' && this.#handler.isInbound?.(method, url) ? allHeadersOf(request) : undefined;
    const head = () => ({ ...headOf(request, this.#proxyHeaders), allHeaders });
    request.on('end', () => this.#intake.received(pending, body, head));
  }
}

function secrets(paths: KeyPairPaths): { readonly cert: string; readonly key: string } {
  const loaded = loadKeyPair(paths);
  if (!loaded.ok) throw new Error(loaded.problem);
  return { cert: loaded.certificates, key: loaded.key };
}

const allHeadersOf = ({ headersDistinct }: IncomingMessage): ReadonlyMap<string, string> =>
  new Map(
    Object.entries(headersDistinct).map(([name, [first = ''] = []]) => [name, Buffer.from(first, 'latin1').toString()]),
  );

function headOf(request: IncomingMessage, proxyHeaders: ProxyHeaders) {
  const { method = '', url = '', headers } = request;
  const header = (name: string): string => [headers[name]].flat()[0] ?? '';
  return {
    method,
    target: url,
    headers: {
      host: header('host'),
      origin: header('origin'),
      accept: header('accept'),
      contentType: header('content-type'),
      fetchSite: header('sec-fetch-site'),
      fetchMode: header('sec-fetch-mode'),
      acceptEncoding: header('accept-encoding'),
      idempotencyKey: headers['idempotency-key'] === '' ? unreadableKey : header('idempotency-key'),
      authorization: header('authorization'),
      cookie: header('cookie'),
      dkronToken: header('x-dkron-token'),
      forwardedUser: forwarded(request, proxyHeaders.user),
      forwardedGroups: forwarded(request, proxyHeaders.groups),
      isForwarded: Object.keys(headers).some(isForwardingHeader),
    },
  };
}

/**
 * Reads a header that only a proxy may set. If it occurs twice, it is ignored, because the client may have sent one of
 * them.
 */
function forwarded(request: IncomingMessage, name: string): string {
  if (request.headers[name] === undefined) return '';
  const [value = '', ...others] = request.headersDistinct[name] ?? [];
  return others.length > 0 ? '' : Buffer.from(value, 'latin1').toString();
}

function send(response: ServerResponse, answer: HttpAnswer, closesConnection: boolean): void {
  const body = typeof answer.body === 'string' ? Buffer.from(answer.body) : answer.body;
  setHead(response, answer);
  response.setHeader('Content-Length', body.length);
  if (closesConnection) response.setHeader('Connection', 'close');
  response.end(body);
}

function begin(response: ServerResponse, head: AnswerHead): BodySink {
  setHead(response, head);
  // Sends the headers immediately, because it may take a long time until the job writes its first output.
  response.flushHeaders();
  return {
    write: (chunk) => void response.write(chunk),
    get isBehind() {
      return response.writableNeedDrain;
    },
    onDrained: (drained) => void response.once('drain', drained),
    end: () => void response.end(),
    cut: () => cut(response),
  };
}

/** HTTP/1.0 has no chunks, so a client takes a normal close for the end of the body. A reset is an error. */
function cut(response: ServerResponse): void {
  if (response.socket !== null && !response.chunkedEncoding) tcpSocketOf(response.socket).resetAndDestroy();
  response.destroy();
}

/** A TLS socket can't be reset, and Node.js has no public way to get the connection below it. */
const tcpSocketOf = (socket: Socket): Socket =>
  '_parent' in socket && socket._parent instanceof Socket ? socket._parent : socket;

function setHead(response: ServerResponse, { status, headers }: AnswerHead): void {
  response.statusCode = status;
  for (const [name, value] of headers) response.appendHeader(name, headerBytes(value));
}

/**
 * Encodes a header value as UTF-8, because Node.js writes only one byte per character. Replaces control characters,
 * because Node.js would throw an error.
 */
const headerBytes = (value: string): string => Buffer.from(value.replace(/\p{Cc}/gu, ' ')).toString('latin1');
