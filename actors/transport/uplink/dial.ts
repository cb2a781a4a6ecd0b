import { type IncomingMessage, request } from 'node:http';
import { createRequire } from 'node:module';
import { connect, isIP, type Socket } from 'node:net';
import { unescape as decodeLeniently } from 'node:querystring';
import { type ConnectionOptions, connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import { findProxy, proxyUserAgent } from '../../../src/http/find-proxy.ts';
import { type InnerTls, isQueueNotice, type OpenInnerTls } from '../../../src/outbound/inner-tls.ts';
import { outboundLimits } from '../../../src/outbound/limits.ts';
import { systemRoots } from '../../../src/platform/system-roots.ts';
import type { Step } from '../core/failures.ts';
import type { Line, LineListener } from './actor.ts';

/** The part of the package `ws` that is used here. The package has no types. */
interface WsClient {
  readonly bufferedAmount: number;
  send(message: Uint8Array): void;
  on(event: 'open' | 'close', listener: () => void): void;
  on(event: 'error', listener: (error: Error) => void): void;
  on(event: 'message', listener: (message: Buffer) => void): void;
  on(event: 'unexpected-response', listener: (request: unknown, response: IncomingMessage) => void): void;
}

interface WsOptions {
  readonly createConnection: () => Socket;
  readonly headers: Readonly<Record<string, string>>;
  readonly perMessageDeflate: false;
  readonly maxPayload: number;
}

const { WebSocket } = createRequire(import.meta.url)('ws') as {
  readonly WebSocket: new (url: URL, options: WsOptions) => WsClient;
};

export interface DialOptions {
  /** The fingerprint of the cluster's identity. */
  readonly cluster: string;
  readonly openTls: OpenInnerTls;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

let trusted: SecureContext | undefined;

const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '');
const portOf = ({ port, protocol }: URL): number => Number(port || (protocol === 'https:' ? 443 : 80));

/** Opens a connection step by step, so that a failure can name its step. */
export class WebSocketLine implements Line {
  readonly #url: URL;
  readonly #options: DialOptions;
  readonly #listener: LineListener;
  readonly #sockets: Socket[] = [];
  #proxy: URL | null = null;
  #step: Step = 'connect';
  #tls: InnerTls | null = null;
  #isOver = false;

  constructor(base: string, options: DialOptions, listener: LineListener) {
    this.#url = new URL(`connect?cluster=${options.cluster}`, base);
    this.#options = options;
    this.#listener = listener;
    const proxy = findProxy(this.#url.origin, options.environment);
    this.#proxy = proxy === null ? null : new URL(proxy);
    const first = this.#proxy ?? this.#url;
    this.#begin(isIP(hostOf(first)) === 0 ? 'resolve' : 'connect');
    const socket = this.#watch(connect({ host: hostOf(first), port: portOf(first), noDelay: true }));
    socket.once('lookup', (error: Error | null) => error ?? this.#begin('connect'));
    socket.once('connect', () => {
      if (this.#proxy === null) this.#upgrade(socket);
      else this.#openTunnel(socket, this.#proxy);
    });
  }

  write(bytes: Uint8Array): void {
    this.#tls?.write(bytes);
  }

  destroy(): void {
    this.#isOver = true;
    this.#tls?.destroy();
    for (const socket of this.#sockets) socket.destroy();
  }

  #begin(step: Step): void {
    this.#step = step;
    this.#listener.reached(step, this.#proxy?.host);
  }

  #fail(code: string, error?: string): void {
    if (this.#isOver) return;
    this.destroy();
    const proxy = this.#proxy === null ? {} : { proxy: this.#proxy.host };
    this.#listener.closed({ step: this.#step, code, ...proxy, ...(error === undefined ? {} : { error }) });
  }

  readonly #failWith = (error: NodeJS.ErrnoException): void => this.#fail(error.code ?? error.message);

  #watch<Watched extends Socket>(socket: Watched): Watched {
    this.#sockets.push(socket);
    return socket.on('error', this.#failWith);
  }

  /** Passes the socket to `next`, after the HTTPS handshake if the URL needs one. */
  #secure(socket: Socket, url: URL, next: (socket: Socket) => void): void {
    if (url.protocol !== 'https:') {
      next(socket);
      return;
    }
    this.#begin('https');
    trusted ??= createSecureContext({ ca: systemRoots(), allowPartialTrustChain: true });
    const host = hostOf(url);
    const options: ConnectionOptions = {
      socket,
      host,
      secureContext: trusted,
      ...(isIP(host) ? {} : { servername: host }),
    };
    const secured = this.#watch(connectTls(options, () => next(secured)));
  }

  #openTunnel(plain: Socket, proxy: URL): void {
    this.#secure(plain, proxy, (socket) => {
      this.#begin('proxy');
      const path = `${this.#url.hostname}:${portOf(this.#url)}`;
      const login = Buffer.from(decodeLeniently(`${proxy.username}:${proxy.password}`)).toString('base64');
      const headers = {
        'user-agent': proxyUserAgent,
        host: path,
        ...(proxy.username === '' ? {} : { 'proxy-authorization': `Basic ${login}` }),
      };
      request({ method: 'CONNECT', path, headers, createConnection: () => socket })
        .on('connect', ({ statusCode }) =>
          statusCode === 200 ? this.#upgrade(socket) : this.#fail(String(statusCode)),
        )
        .on('error', this.#failWith)
        .end();
    });
  }

  #upgrade(plain: Socket): void {
    this.#secure(plain, this.#url, (socket) => {
      this.#begin('upgrade');
      const maxPayload = outboundLimits.socketMessageBytes;
      const client = new WebSocket(this.#url, {
        createConnection: () => socket,
        headers: { 'user-agent': proxyUserAgent },
        perMessageDeflate: false,
        maxPayload,
      });
      client.on('unexpected-response', (_, { statusCode, headers }) =>
        this.#fail(String(statusCode), headers['carillon-error']?.toString()),
      );
      client.on('error', this.#failWith);
      client.on('message', (message) => (isQueueNotice(message) ? this.#listener.queued() : this.#tls?.feed(message)));
      client.on('close', () => (this.#tls === null ? this.#fail('closed') : this.#tls.feed(null)));
      client.on('open', () => this.#shakeHands(client));
    });
  }

  #shakeHands(client: WsClient): void {
    this.#begin('identity');
    this.#tls = this.#options.openTls({
      send: (message) => {
        if (client.bufferedAmount <= outboundLimits.tunnelBacklogBytes) client.send(message);
        else this.#fail('the connection is too slow');
      },
      secured: (fingerprint) => this.#listener.secured(fingerprint),
      received: (bytes) => this.#listener.received(bytes),
      closed: () => this.#fail('closed'),
    });
  }
}
