import { STATUS_CODES } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { defaultProxyHeaders, type ProxyHeaders } from '../../../src/config/login.ts';
import { outboundLimits } from '../../../src/outbound/limits.ts';
import { openFileLimits } from '../../../src/platform/limits.ts';
import type { LocalSockets } from '../../../src/platform/local-sockets.ts';
import { FileReserve } from '../../../src/platform/open-files.ts';
import type { KeyPairPaths } from '../../../src/security/tls-files.ts';
import type {
  AnswerHead,
  HttpAnswer,
  HttpHandler,
  HttpServer,
  HttpServerOptions,
  ListenOutcome,
  RequestHeaders,
  WebSocketListener,
  WebSocketPort,
} from './http.ts';
import { isForwardingHeader, unreadableKey } from './http.ts';
import { requestLimits } from './limits.ts';
import {
  type BodyBuffer,
  type BodySink,
  type PendingResponse,
  RequestIntake,
  type ResponseTransport,
} from './request-intake.ts';

/** The part of uWebSockets.js that is used here. TypeScript doesn't find the types of the package. */
export interface Uws {
  App(): UwsApp;
  /**
   * Creates an app for HTTPS. If the certificate files can't be used, throws an error that doesn't contain the reason.
   */
  SSLApp(files: { readonly cert_file_name: string; readonly key_file_name: string }): UwsApp;
  us_listen_socket_close(socket: UwsListenSocket): void;
  us_socket_local_port(socket: UwsListenSocket): number;
  readonly LIBUS_LISTEN_EXCLUSIVE_PORT: number;
}

/** Identifies an app when it is passed to another one. */
interface UwsDescriptor {
  readonly uwsDescriptor: never;
}

/**
 * A listening socket. If listening has failed, the library provides `false` instead. Passing `false` to any of its
 * functions crashes the process.
 */
interface UwsListenSocket {
  readonly uwsListenSocket: never;
}

interface UwsApp {
  any(pattern: string, handler: (response: UwsResponse, request: UwsRequest) => void): UwsApp;
  ws(pattern: string, behavior: UwsBehavior): UwsApp;
  /**
   * Called with 1 for each new connection and with -1 for each closed one, except for connections that became a
   * WebSocket.
   */
  filter(changed: (response: UwsResponse, change: number) => void): UwsApp;
  listen(host: string, port: number, options: number, done: (socket: UwsListenSocket | false) => void): UwsApp;
  listen(port: number, options: number, done: (socket: UwsListenSocket | false) => void): UwsApp;
  /** Serves a connection that was accepted elsewhere, and closes its descriptor in the end. */
  adoptSocket(descriptor: number): void;
  getDescriptor(): UwsDescriptor;
  /** After this call, the connections that this app accepts are passed to its child apps in turn. */
  addChildAppDescriptor(child: UwsDescriptor): void;
  removeChildAppDescriptor(child: UwsDescriptor): void;
  close(): UwsApp;
}

interface UwsBehavior {
  readonly maxPayloadLength: number;
  /** How long a WebSocket may be idle before it is closed, in seconds. */
  readonly idleTimeout: number;
  /**
   * Number of waiting bytes above which the library would silently drop messages. It must be 0, which means that there
   * is no limit. The code that sends messages checks itself how many bytes are waiting.
   */
  readonly maxBackpressure: number;
  readonly sendPingsAutomatically: boolean;
  /** Called if the header `Sec-WebSocket-Key` has the right length. Other requests go to the next route. */
  readonly upgrade: (response: UwsResponse, request: UwsRequest, context: UwsUpgradeContext) => void;
  /** Called when the WebSocket is open, during `UwsResponse.upgrade`. */
  readonly open: (socket: UwsWebSocket) => void;
  /** The memory of the message is only valid during the call. */
  readonly message: (socket: UwsWebSocket, message: ArrayBuffer) => void;
  readonly drain: (socket: UwsWebSocket) => void;
  readonly close: (socket: UwsWebSocket) => void;
}

interface UwsUpgradeContext {
  readonly uwsUpgradeContext: never;
}

/** Valid until `close` was called. Any later use throws. */
interface UwsWebSocket {
  send(message: Uint8Array, isBinary: boolean): number;
  cork(send: () => void): void;
  /** The value that was passed to `UwsResponse.upgrade`, as a copy. */
  getUserData(): unknown;
  getBufferedAmount(): number;
  /** Closes the WebSocket. Calls `close` before it returns. */
  end(status: number, reason: string): void;
}

/** A request, which is only valid during the call of its handler. */
interface UwsRequest {
  /** The first header with this name, or an empty string. */
  getHeader(lowerCaseName: string): string;
  forEach(visit: (name: string, value: string) => void): void;
  getCaseSensitiveMethod(): string;
  getUrl(): string;
  getQuery(): string | undefined;
}

/** Valid until the response has ended or the client has disconnected. */
export interface UwsResponse {
  onAborted(listener: () => void): UwsResponse;
  /** The memory of the chunk is only valid during the call. */
  onData(listener: (chunk: ArrayBuffer, isLast: boolean) => void): UwsResponse;
  pause(): void;
  /** Continues to read the body, and restarts the library's time limit for it. Without `pause`, it stops reading. */
  resume(): void;
  cork(write: () => void): UwsResponse;
  writeStatus(status: string): UwsResponse;
  writeHeader(name: string, value: string): UwsResponse;
  /** Sends a chunk of the body. Returns false if the client is behind. The chunk is still sent later. */
  write(chunk: Uint8Array): boolean;
  /**
   * Registers a listener that is called each time a client that was behind has received more data. The listener must
   * return true.
   */
  onWritable(listener: () => boolean): UwsResponse;
  end(body: string | Uint8Array, closesConnection: boolean): UwsResponse;
  getRemoteAddressAsText(): ArrayBuffer;
  /** The response is no longer valid after this call. */
  upgrade(userData: object, key: string, protocol: string, extensions: string, context: UwsUpgradeContext): void;
  close(): UwsResponse;
}

type Upgrade = NonNullable<ResponseTransport['upgrade']>;

interface UserData {
  readonly port: UwsSocketPort;
}

const portOf = (socket: UwsWebSocket): UwsSocketPort => (socket.getUserData() as UserData).port;

/**
 * Passes each request for a WebSocket to `serve`, together with a function that opens the WebSocket. Exceptions thrown
 * by listeners are caught, because they would crash the library.
 */
function socketBehavior(
  serve: (response: UwsResponse, request: UwsRequest, upgrade: Upgrade) => void,
  failed: (error: unknown) => void,
  ended: () => void,
): UwsBehavior {
  return {
    maxPayloadLength: outboundLimits.socketMessageBytes,
    idleTimeout: requestLimits.socketIdleMs / 1_000,
    maxBackpressure: 0,
    sendPingsAutomatically: true,
    upgrade: (response, request, context) => serve(response, request, upgradeOf(response, request, context, failed)),
    open: (socket) => portOf(socket).opened(socket),
    message: (socket, message) => portOf(socket).received(message),
    drain: (socket) => portOf(socket).drained(),
    close: (socket) => {
      ended();
      portOf(socket).closed();
    },
  };
}

/** Returns the function that opens a WebSocket. Subprotocols and extensions are not supported. */
function upgradeOf(
  response: UwsResponse,
  request: UwsRequest,
  context: UwsUpgradeContext,
  failed: (error: unknown) => void,
): Upgrade {
  const key = request.getHeader('sec-websocket-key');
  return (listener) => {
    const userData: UserData = { port: new UwsSocketPort(listener, failed) };
    response.cork(() => response.upgrade(userData, key, '', '', context));
  };
}

class UwsSocketPort implements WebSocketPort {
  readonly #listener: WebSocketListener;
  readonly #failed: (error: unknown) => void;
  /** The library's WebSocket. Null if it is not open. */
  #socket: UwsWebSocket | null = null;

  constructor(listener: WebSocketListener, failed: (error: unknown) => void) {
    this.#listener = listener;
    this.#failed = failed;
  }

  opened(socket: UwsWebSocket): void {
    this.#socket = socket;
    this.#notify(() => this.#listener.opened(this));
  }

  received(message: ArrayBuffer): void {
    this.#notify(() => this.#listener.received?.(new Uint8Array(message).slice()));
  }

  drained(): void {
    if (!this.isBehind) this.#notify(() => this.#listener.drained());
  }

  closed(): void {
    this.#socket = null;
    this.#notify(() => this.#listener.closed());
  }

  send(message: Uint8Array, isBinary = false): void {
    this.#socket?.send(message, isBinary);
  }

  cork(send: () => void): void {
    if (this.#socket === null) send();
    else this.#socket.cork(send);
  }

  get bufferedBytes(): number {
    return this.#socket === null ? 0 : this.#socket.getBufferedAmount();
  }

  get isBehind(): boolean {
    return this.bufferedBytes > requestLimits.socketBacklogBytes;
  }

  close(status: number, reason: string): void {
    this.#socket?.end(status, reason);
  }

  #notify(listener: () => void): void {
    try {
      listener();
    } catch (error) {
      this.#failed(error);
    }
  }
}

interface DeclaredBody {
  /** The announced length of the body in bytes. 0 if the body is sent in chunks. */
  readonly declaredBytes: number;
  readonly isExpected: boolean;
}

interface Head {
  readonly method: string;
  readonly target: string;
  readonly headers: RequestHeaders;
  readonly allHeaders?: ReadonlyMap<string, string>;
  /** The announced length of the body: 0 if there is none, and null if it is announced in an invalid way. */
  readonly body: DeclaredBody | null;
}

interface Adopters {
  readonly ofOwnUser: UwsApp;
  readonly ofOthers: UwsApp;
}

/** The queue of connections that aren't accepted yet has the same length as with the library. */
const BACKLOG = 512;

/**
 * An HTTP server based on uWebSockets.js. Some programming errors would crash the whole process, so this file follows
 * strict rules: each request gets its abort listener before anything else, exceptions never reach the library, a
 * listening socket is checked before it is used, and the app is closed when the thread ends. A thread with such a
 * server must never be terminated forcibly.
 */
export class UwsServer implements HttpServer {
  readonly engine = 'uWebSockets.js';
  readonly #uws: Uws;
  readonly #handler: HttpHandler;
  readonly #tls: KeyPairPaths | null;
  readonly #proxyHeaders: ProxyHeaders;
  /**
   * The first app listens. Each further one has a newer certificate and handles the connections that were opened after
   * its creation.
   */
  readonly #apps: UwsApp[] = [];
  #latest: UwsDescriptor | null = null;
  readonly #connected: (response: UwsResponse, change: number) => void;
  readonly #intake: RequestIntake;
  readonly #onExit = (): void => this.close();
  #listening: UwsListenSocket | null = null;
  /**
   * The library doesn't reveal the connection of a request. So if it matters who has opened that, Node.js listens, and
   * passes each connection to one of two apps.
   */
  #acceptor: Server | null = null;
  #adopters: Adopters | null = null;
  #connections = 0;
  #isClosed = false;

  constructor(
    uws: Uws,
    handler: HttpHandler,
    mostConnections: number = openFileLimits.connections,
    { tls = null, proxyHeaders = defaultProxyHeaders }: HttpServerOptions = {},
  ) {
    this.#uws = uws;
    this.#tls = tls;
    this.#proxyHeaders = proxyHeaders;
    this.#handler = handler;
    this.#intake = new RequestIntake(handler);
    const reserve = new FileReserve(requestLimits.filesReservedFromClients);
    this.#connected = (response, change) => {
      this.#connections += change;
      if (change > 0 && (this.#connections > mostConnections || reserve.isTouched())) response.close();
    };
    this.#makeApp(false);
    process.on('exit', this.#onExit);
  }

  /** Creates an app with the new certificate. The library never frees the previous app, which needs 37 kB. */
  renewCertificate(): void {
    if (this.#adopters !== null) {
      this.#adopters = this.#makeAdopters();
      return;
    }
    const next = this.#makeApp(false);
    const [listener] = this.#apps;
    const descriptor = next.getDescriptor();
    listener?.addChildAppDescriptor(descriptor);
    if (this.#latest !== null) listener?.removeChildAppDescriptor(this.#latest);
    this.#latest = descriptor;
  }

  #makeAdopters(): Adopters {
    return { ofOwnUser: this.#makeApp(true), ofOthers: this.#makeApp(false) };
  }

  #makeApp(isOfOwnUser: boolean): UwsApp {
    const isFromOwnUser = (): boolean => isOfOwnUser;
    const sockets = socketBehavior(
      (response, request, upgrade) => this.#serve(response, request, upgrade, isFromOwnUser),
      (error) => void this.#handler.failed(error),
      // The library calls the filter when a WebSocket connects, but not when it is closed. So closed WebSockets are
      // counted here.
      () => {
        this.#connections -= 1;
      },
    );
    const app =
      this.#tls === null
        ? this.#uws.App()
        : this.#uws.SSLApp({ cert_file_name: this.#tls.certFile, key_file_name: this.#tls.keyFile });
    this.#apps.push(app);
    return app
      .ws('/*', sockets)
      .any('/*', (response, request) => this.#serve(response, request, null, isFromOwnUser))
      .filter(this.#connected);
  }

  /**
   * Listens exclusively. Otherwise, uWebSockets.js would silently share the port with another process of the same user.
   */
  listen(host: string, port: number, done: (outcome: ListenOutcome) => void): void {
    const sockets = this.#handler.localSockets?.() ?? null;
    if (sockets !== null) {
      this.#listenWithNode(sockets, host, port, done);
      return;
    }
    const exclusive = this.#uws.LIBUS_LISTEN_EXCLUSIVE_PORT;
    const listening = (socket: UwsListenSocket | false): void => {
      if (socket === false) {
        done({ ok: false, error: 'the address is already in use, or does not belong to this machine' });
        return;
      }
      this.#listening = socket;
      done({ ok: true, port: this.#uws.us_socket_local_port(socket) });
    };
    const [app] = this.#apps;
    if (host === '') app?.listen(port, exclusive, listening);
    else app?.listen(host, port, exclusive, listening);
  }

  #listenWithNode(sockets: LocalSockets, host: string, port: number, done: (outcome: ListenOutcome) => void): void {
    this.#adopters = this.#makeAdopters();
    const acceptor = createServer({ pauseOnConnect: true }, (accepted) => {
      for (const descriptor of sockets.takeConnections(acceptor, accepted)) {
        const isOwn = this.#handler.localSockets?.()?.isFromOwnUser(descriptor) === true;
        (isOwn ? this.#adopters?.ofOwnUser : this.#adopters?.ofOthers)?.adoptSocket(descriptor);
      }
    });
    this.#acceptor = acceptor;
    acceptor.on('error', (error) => {
      // Later errors only concern one connection.
      if (!acceptor.listening) done({ ok: false, error: error.message });
    });
    acceptor.listen(port, host, BACKLOG, () => done({ ok: true, port: (acceptor.address() as AddressInfo).port }));
  }

  drain(done: () => void): void {
    this.#acceptor?.close();
    if (this.#listening !== null) this.#uws.us_listen_socket_close(this.#listening);
    this.#listening = null;
    this.#intake.drain(done);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    process.off('exit', this.#onExit);
    this.#acceptor?.close();
    for (const app of this.#apps) app.close();
  }

  #serve(response: UwsResponse, request: UwsRequest, upgrade: Upgrade | null, isFromOwnUser: () => boolean): void {
    const pending = this.#intake.open({
      send: (answer, closes) => send(response, answer, head?.method === 'HEAD', closes),
      begin: (answerHead) => begin(response, answerHead),
      address: () => Buffer.from(response.getRemoteAddressAsText()).toString('latin1'),
      isFromOwnUser,
      upgrade,
    });
    response.onAborted(() => pending.aborted());
    let head: Head | null = null;
    this.#intake.guard(pending, () => {
      head = readHead(request, this.#proxyHeaders);
      if (head.method === 'POST' && this.#handler.isInbound?.(head.method, head.target) === true)
        head = { ...head, allHeaders: allHeadersOf(request) };
      this.#receive(head, response, pending);
    });
  }

  /**
   * Reads the whole body before sending a response. Otherwise, the connection would be closed while the client is still
   * sending.
   */
  #receive(head: Head, response: UwsResponse, pending: PendingResponse): void {
    const limitBytes = this.#handler.bodyLimit(head.method, head.target);
    if (head.body === null) {
      pending.answer(this.#handler.refuseBody('malformed', limitBytes, head), true);
      return;
    }
    if (this.#intake.refuseDeclared(pending, head, head.body.declaredBytes, limitBytes)) return;
    if (limitBytes === 0 && !head.body.isExpected) {
      this.#intake.handle(pending, headOf(head));
      return;
    }
    const body = this.#intake.bodyBuffer(pending, head, limitBytes);
    waitForBody(response, pending, body);
    response.onData((chunk, isLast) => {
      const isAnswered = this.#intake.receive(pending, body, new Uint8Array(chunk));
      if (isLast && !isAnswered) this.#intake.received(pending, body, () => headOf(head));
    });
  }
}

/** The library's time limit is 10 seconds, but it counts in steps of 4. */
const RESUME_MS = 3_000;

/** The library closes a connection whose body arrives slowly, even if the body has a longer time limit of its own. */
function waitForBody(response: UwsResponse, pending: PendingResponse, body: BodyBuffer): void {
  if (body.deadline === undefined) return;
  const resume = (): void => {
    if (!pending.isOpen || body.deadline === undefined) return;
    response.pause();
    response.resume();
    waitForBody(response, pending, body);
  };
  setTimeout(resume, RESUME_MS).unref();
}

const headOf = ({ method, target, headers, allHeaders }: Head) => ({ method, target, headers, allHeaders });

function allHeadersOf(request: UwsRequest): ReadonlyMap<string, string> {
  const all = new Map<string, string>();
  request.forEach((name, value) => {
    if (!all.has(name)) all.set(name, value);
  });
  return all;
}

/**
 * Copies everything that is needed, because the request is no longer valid when its handler has returned. Reading all
 * headers in one pass is faster than requesting each one.
 *
 * The library removes non-ASCII characters from both ends of each value, and there is no way to read them.
 */
function readHead(request: UwsRequest, proxyHeaders: ProxyHeaders): Head {
  const query = request.getQuery();
  const lines = {
    host: '',
    origin: '',
    accept: '',
    'content-type': '',
    'content-length': '',
    'transfer-encoding': '',
    'sec-fetch-site': '',
    'sec-fetch-mode': '',
    'accept-encoding': '',
    authorization: '',
    cookie: '',
    'x-dkron-token': '',
  };
  let [lengths, users, groupLists] = [0, 0, 0];
  let [user, groups] = ['', ''];
  let idempotencyKey = '';
  let isForwarded = false;
  request.forEach((name, value) => {
    if (name === 'idempotency-key') idempotencyKey ||= value || unreadableKey;
    isForwarded ||= isForwardingHeader(name);
    if (name === 'content-length') lengths += 1;
    if (name === proxyHeaders.user) {
      users += 1;
      user = value;
    }
    if (name === proxyHeaders.groups) {
      groupLists += 1;
      groups = value;
    }
    if (isWanted(name, lines) && lines[name] === '') lines[name] = value;
  });
  return {
    method: request.getCaseSensitiveMethod(),
    target: query === undefined || query === '' ? request.getUrl() : `${request.getUrl()}?${query}`,
    headers: {
      host: lines.host,
      origin: lines.origin,
      accept: lines.accept,
      contentType: lines['content-type'],
      fetchSite: lines['sec-fetch-site'],
      fetchMode: lines['sec-fetch-mode'],
      acceptEncoding: lines['accept-encoding'],
      idempotencyKey,
      authorization: lines.authorization,
      cookie: lines.cookie,
      dkronToken: lines['x-dkron-token'],
      // If a header occurs twice, the client may have sent the first one, and the proxy only the second. So neither is
      // used.
      forwardedUser: users > 1 ? '' : user,
      forwardedGroups: groupLists > 1 ? '' : groups,
      isForwarded,
    },
    body: declaredBody(lines['content-length'], lengths, lines['transfer-encoding']),
  };
}

const isWanted = <Name extends string>(name: string, lines: Readonly<Record<Name, string>>): name is Name =>
  Object.hasOwn(lines, name);

/**
 * The library only uses the first `Content-Length`, and treats every transfer encoding as chunked, so invalid
 * combinations must be detected here.
 */
function declaredBody(length: string, lengths: number, encoding: string): DeclaredBody | null {
  if (encoding !== '') {
    return encoding.toLowerCase() === 'chunked' && length === '' ? { declaredBytes: 0, isExpected: true } : null;
  }
  if (length === '') return { declaredBytes: 0, isExpected: false };
  if (lengths !== 1 || !/^[0-9]+$/.test(length)) return null;
  return { declaredBytes: Number(length), isExpected: Number(length) > 0 };
}

/**
 * The response to a HEAD request has no body and a length of 0. With any other length, the library would wait for the
 * missing bytes.
 */
function send(response: UwsResponse, answer: HttpAnswer, isHead: boolean, closesConnection: boolean): void {
  response.cork(() => {
    writeHead(response, answer);
    response.end(isHead ? '' : answer.body, closesConnection);
  });
}

function begin(response: UwsResponse, head: AnswerHead): BodySink {
  let isBehind = false;
  let listeners: (() => void)[] = [];
  // The headers are completed with the first chunk. The library's `beginWrite` would do that earlier, but in version
  // 20.69, an extra line break then precedes the first chunk, and clients reject the response.
  response.cork(() => writeHead(response, head));
  response.onWritable(() => {
    // While this listener is registered, the library only sends the rest of its buffer with the next write. `cork`
    // counts as a write, even if its callback writes nothing.
    response.cork(() => undefined);
    isBehind = false;
    const waiting = listeners;
    listeners = [];
    for (const drained of waiting) drained();
    return true;
  });
  return {
    write: (chunk) => {
      // An empty chunk would end the body.
      if (chunk.length === 0) return;
      response.cork(() => {
        isBehind = !response.write(chunk);
      });
    },
    get isBehind() {
      return isBehind;
    },
    onDrained: (drained) => void listeners.push(drained),
    end: () => void response.cork(() => void response.end('', false)),
    cut: () => void response.close(),
  };
}

function writeHead(response: UwsResponse, { status, headers }: AnswerHead): void {
  response.writeStatus(`${status} ${STATUS_CODES[status] ?? 'Unknown'}`);
  for (const [name, value] of headers) response.writeHeader(name, withoutBreaks(value));
}

/** The library doesn't escape header values, so line breaks are removed here. */
const withoutBreaks = (value: string): string => value.replace(/[\r\n\0]/g, ' ');
