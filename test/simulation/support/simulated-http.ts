import type {
  Exchange,
  HttpAnswer,
  HttpHandler,
  HttpRequest,
  HttpServer,
  HttpServerFactory,
  RequestHeaders,
  WebSocketListener,
} from '../../../actors/api/server/http.ts';
import { assert } from '../../../src/common/assert.ts';
import { gatheredStream } from '../../support/cli/gathered-stream.ts';
import type { SimulatedWorld } from '../host/thread.ts';
import { SimulatedSocket, type SocketClient } from './simulated-socket.ts';

/** The result of a request, as its client sees it. */
export type HttpEnd =
  | { readonly type: 'answered'; readonly answer: HttpAnswer }
  /** No server was listening, so nobody has read the request. */
  | { readonly type: 'unreachable' }
  /** The connection ended before the response had arrived. The request may have been handled. */
  | { readonly type: 'cut' };

/** Range for the delay in one direction, in microseconds of virtual time. */
const TRAVEL_US = [20, 2_000] as const;

const noHeaders = {
  host: '127.0.0.1:8080',
  origin: '',
  accept: '',
  contentType: 'application/json',
  fetchSite: '',
  fetchMode: '',
  acceptEncoding: '',
  idempotencyKey: '',
  authorization: '',
  cookie: '',
  dkronToken: '',
  forwardedUser: '',
  forwardedGroups: '',
  isForwarded: false,
};

/** The HTTP address of a simulated node. Each incarnation of the actor `api` has its own server at this address. */
export class SimulatedHttp {
  #server: SimulatedServer | null = null;

  /** Returns the server port for one incarnation of `api`. All connections end with this incarnation. */
  factoryFor(world: SimulatedWorld): HttpServerFactory {
    return (handler) => {
      const server = new SimulatedServer(world, handler, {
        opened: () => {
          this.#server = server;
        },
        closed: () => {
          if (this.#server === server) this.#server = null;
        },
      });
      world.onEnd(() => server.close());
      return server;
    };
  }

  /**
   * Sends a request. `ended` is called exactly once, unless the client calls the returned function before, which closes
   * the connection.
   */
  request(method: string, target: string, body: string, ended: (end: HttpEnd) => void): () => void {
    return this.send({ method, target, body: new TextEncoder().encode(body) }, ended);
  }

  /** Like `request`, with a binary body or with the headers of a webhook. */
  send(
    request: Omit<HttpRequest, 'headers'>,
    ended: (end: HttpEnd) => void,
    headers: Partial<RequestHeaders> = {},
  ): () => void {
    if (this.#server === null) {
      ended({ type: 'unreachable' });
      return () => undefined;
    }
    return this.#server.accept({ ...request, headers: { ...noHeaders, ...headers } }, ended, null);
  }

  /** The requests that `send` makes arrive in the same turn of the server's event loop. */
  together(send: () => void): void {
    if (this.#server === null) send();
    else this.#server.together(send);
  }

  /** Sends a GET request with a token. */
  getAs(token: string, target: string, ended: (end: HttpEnd) => void): void {
    const headers = { ...noHeaders, authorization: `Bearer ${token}` };
    if (this.#server === null) ended({ type: 'unreachable' });
    else this.#server.accept({ method: 'GET', target, headers, body: new Uint8Array() }, ended, null);
  }

  /** Opens a WebSocket. `closed` is called once, even if the WebSocket was never opened. */
  connect(target: string, client: OpeningClient): void {
    if (this.#server === null) {
      client.closed();
      return;
    }
    const request = { method: 'GET', target, headers: noHeaders, body: new Uint8Array() };
    this.#server.accept(request, () => client.closed(), client);
  }
}

type OpeningClient = SocketClient & { opened(socket: SimulatedSocket): void };

/** A request whose client is still waiting for the response. */
interface Open {
  readonly request: HttpRequest;
  readonly ended: (end: HttpEnd) => void;
  readonly abortListeners: (() => void)[];
  /** The client if the request is for a WebSocket, or null. */
  readonly client: OpeningClient | null;
  isAnswered: boolean;
}

interface Address {
  readonly opened: () => void;
  readonly closed: () => void;
}

/** Requests and responses take some time to arrive. If the server ends, responses in transit are lost. */
class SimulatedServer implements HttpServer {
  readonly engine = 'simulated';
  readonly #world: SimulatedWorld;
  readonly #handler: HttpHandler;
  readonly #address: Address;
  readonly #open = new Set<Open>();
  readonly #sockets = new Set<SimulatedSocket>();
  #whenDrained: (() => void) | null = null;
  #together: Open[] | null = null;

  constructor(world: SimulatedWorld, handler: HttpHandler, address: Address) {
    this.#world = world;
    this.#handler = handler;
    this.#address = address;
  }

  listen(_host: string, port: number, done: Parameters<HttpServer['listen']>[2]): void {
    this.#travel(() => {
      this.#address.opened();
      done({ ok: true, port });
    });
  }

  drain(done: () => void): void {
    this.#address.closed();
    this.#whenDrained = done;
    this.#drainedIfIdle();
  }

  renewCertificate(): void {}

  close(): void {
    this.#address.closed();
    const cut = [...this.#open];
    this.#open.clear();
    for (const exchange of cut) exchange.ended({ type: 'cut' });
    for (const socket of [...this.#sockets]) socket.end();
  }

  /** Accepts a request. Returns a function with which the client closes the connection. */
  accept(request: HttpRequest, ended: (end: HttpEnd) => void, client: OpeningClient | null): () => void {
    const exchange: Open = { request, ended, client, abortListeners: [], isAnswered: false };
    this.#open.add(exchange);
    if (this.#together !== null) this.#together.push(exchange);
    else this.#arrive([exchange]);
    return () => this.#aborted(exchange);
  }

  together(send: () => void): void {
    this.#together = [];
    send();
    this.#arrive(this.#together);
    this.#together = null;
  }

  #arrive(exchanges: readonly Open[]): void {
    this.#travel(() => {
      for (const exchange of exchanges) if (this.#open.has(exchange)) this.#handle(exchange);
    });
  }

  #handle(open: Open): void {
    const { method, target, body } = open.request;
    const limitBytes = this.#handler.bodyLimit(method, target);
    const exchange: Exchange = {
      request: limitBytes === 0 ? { ...open.request, body: new Uint8Array() } : open.request,
      answer: (answer) => this.#answer(open, answer),
      stream: (head) =>
        gatheredStream(head, (answer) => {
          if (answer === null) this.#cut(open);
          else this.#answer(open, answer);
        }),
      upgrade: open.client === null ? null : this.#upgrade(open, open.client),
      address: () => '127.0.0.1',
      isFromOwnUser: () => false,
      onAborted: (listener) => open.abortListeners.push(listener),
    };
    if (limitBytes > 0 && body.length > limitBytes) {
      this.#answer(open, this.#handler.refuseBody('too_large', limitBytes, exchange.request));
    } else {
      this.#handler.handle(exchange);
    }
  }

  #answer(open: Open, answer: HttpAnswer): void {
    assert(!open.isAnswered, 'a request must only be answered once');
    open.isAnswered = true;
    this.#travel(() => {
      if (!this.#open.delete(open)) return;
      open.ended({ type: 'answered', answer });
      this.#drainedIfIdle();
    });
  }

  #upgrade(open: Open, client: OpeningClient): (listener: WebSocketListener) => void {
    return (listener) => {
      if (!this.#open.delete(open)) return;
      const ended: WebSocketListener = {
        opened: (socket) => listener.opened(socket),
        received: (message) => this.#world.whenAwake(() => listener.received?.(message)),
        drained: () => listener.drained(),
        closed: () => {
          this.#sockets.delete(socket);
          this.#world.whenAwake(() => listener.closed());
        },
      };
      const socket: SimulatedSocket = new SimulatedSocket((action) => this.#travel(action), client, ended);
      this.#sockets.add(socket);
      client.opened(socket);
      listener.opened(socket);
      this.#drainedIfIdle();
    };
  }

  #cut(open: Open): void {
    if (!this.#open.delete(open)) return;
    open.ended({ type: 'cut' });
    this.#drainedIfIdle();
  }

  #aborted(open: Open): void {
    if (!this.#open.delete(open)) return;
    if (!open.isAnswered) for (const listener of open.abortListeners) listener();
    this.#drainedIfIdle();
  }

  #drainedIfIdle(): void {
    if (this.#whenDrained === null || this.#open.size > 0) return;
    const done = this.#whenDrained;
    this.#whenDrained = null;
    done();
  }

  #travel(action: () => void): void {
    this.#world.after(this.#world.random.between(...TRAVEL_US) / 1_000, action);
  }
}
