import { connect, createServer, type Socket as NetSocket, type Server } from 'node:net';
import type { NodeIdentity } from '../../src/security/join-token.ts';
import { type Diversion, divertTicketed, remoteOf } from './moved-sockets.ts';

/** A TCP connection. Its listener is no longer called after the connection was destroyed or closed. */
export interface Socket {
  readonly remote: string;
  /**
   * With TLS: the identity from the other node's certificate. It is available as soon as that node has sent data, and
   * null if the certificate is not valid. Undefined without TLS.
   */
  readonly peer?: NodeIdentity | null | undefined;
  /** Bytes that were written but not yet accepted by the kernel. */
  readonly unsentBytes: number;
  write(bytes: Uint8Array): void;
  /** Calls `act`, and combines everything that `act` writes to this connection. */
  cork(act: () => void): void;
  /** Closes the connection when all written data has been sent. */
  end(): void;
  destroy(): void;
}

export interface SocketListener {
  connected?(): void;
  received(bytes: Uint8Array): void;
  /** The connection was closed or could not be opened. `code` is the error code, or null if there was no error. */
  closed(code: string | null): void;
}

export interface ListeningSocket {
  close(): void;
}

export interface AcceptOptions {
  /** Accepts an incoming connection. Returns null if it was refused and destroyed. */
  accept(socket: Socket): SocketListener | null;
  /** Called if a TLS client has no valid certificate. */
  refused?(why: string, from: string): void;
}

export interface ListenOptions extends AcceptOptions {
  /** The address to listen on. Empty for all interfaces. */
  readonly host: string;
  readonly port: number;
  /** If set, connections that begin with its ticket are passed to another thread. */
  readonly diversion?: Diversion;
  listening(port: number): void;
  failed(error: NodeJS.ErrnoException): void;
}

/** The TCP functions that the transport needs. Tests replace them. */
export interface SocketPort {
  listen(options: ListenOptions): ListeningSocket;
  /** The `ticket` is sent before everything else, without encryption. */
  dial(
    address: { readonly host: string; readonly port: number; readonly ticket?: Uint8Array },
    listener: SocketListener,
  ): Socket;
}

/** What a TCP connection carries: the frames themselves, or TLS. */
export interface SocketProtocol {
  /** Returns the function that handles incoming connections. */
  answerer(options: AcceptOptions): (socket: NetSocket) => void;
  call(socket: NetSocket, listener: SocketListener): Socket;
}

export const plainProtocol: SocketProtocol = {
  answerer:
    ({ accept }) =>
    (socket) => {
      const listener = accept(wrapSocket(socket));
      if (listener !== null) attachListener(socket.resume(), listener);
    },
  call(socket, listener) {
    attachListener(socket, listener);
    return wrapSocket(socket);
  },
};

export const socketsOf = (protocol: SocketProtocol): SocketPort => ({
  listen({ host, port, diversion, listening, failed, ...options }) {
    const answer = protocol.answerer(options);
    const handle = diversion === undefined ? answer : divertTicketed(diversion, answer);
    const server: Server = createServer({ noDelay: true }, handle);
    server.on('error', failed);
    server.listen({ port, ...(host === '' ? {} : { host }) }, () => {
      const address = server.address();
      listening(typeof address === 'object' && address !== null ? address.port : port);
    });
    return { close: () => server.close() };
  },
  dial({ host, port, ticket }, listener) {
    const socket = connect({ host, port, noDelay: true });
    if (ticket !== undefined) socket.write(ticket);
    return protocol.call(socket, listener);
  },
});

export function wrapSocket(socket: NetSocket, peer?: () => NodeIdentity | null): Socket {
  return {
    get peer() {
      return peer?.();
    },
    get remote() {
      return remoteOf(socket);
    },
    get unsentBytes() {
      return socket.writableLength;
    },
    write: (bytes) => {
      socket.write(bytes);
    },
    cork: (act) => {
      socket.cork();
      act();
      socket.uncork();
    },
    end: () => {
      socket.destroySoon();
    },
    destroy: () => {
      socket.removeAllListeners('connect').removeAllListeners('data').removeAllListeners('close');
      socket.destroy();
    },
  };
}

export function attachListener(socket: NetSocket, listener: SocketListener): void {
  let code: string | null = null;
  socket.on('connect', () => listener.connected?.());
  socket.on('data', (bytes) => listener.received(bytes));
  // The error is only stored here, and is reported by the `close` event that follows.
  socket.on('error', (error: NodeJS.ErrnoException) => {
    code = error.code ?? error.message;
  });
  socket.on('close', () => listener.closed(code));
}
