/**
 * Moves an incoming TCP connection from the thread that listens to another thread.
 *
 * Node.js 24 can't send a socket to a thread, and two threads can't share a file descriptor, because both would close
 * it. But it can send a socket from one process to another, which creates a new descriptor. So the receiving thread
 * passes the descriptor to a child process, which sends the socket back and exits.
 */
import { spawn } from 'node:child_process';
import { randomBytes, timingSafeEqual } from 'node:crypto';
import { Socket as NetSocket } from 'node:net';
import { transportLimits } from './limits.ts';
import type { DivertedSocket } from './protocol.ts';

export const limits = {
  /**
   * Maximum number of connections that are diverted within `handshakeMs`. Each server needs two. Each costs a process
   * before its caller is authenticated, and the ticket can be read on the network.
   */
  divertedSockets: 32,
  /** Maximum number of connections whose first bytes are awaited. Further ones are treated as if they had no ticket. */
  undecidedSockets: 256,
} as const;

const TICKET_BYTES = 17;
/** Neither a frame nor a TLS handshake begins with this byte. */
const TICKET_MARK = 0xcd;

const SEND_BACK =
  "process.send(0, new (require('net').Socket)({ fd: 3, readable: false }), () => process.disconnect())";

/** Returns the bytes with which a caller requests the other thread. Only other servers may know them. */
export const createTicket = (): Uint8Array => new Uint8Array([TICKET_MARK, ...randomBytes(TICKET_BYTES - 1)]);

export const remoteOf = ({ remoteAddress, remotePort }: NetSocket): string =>
  `${remoteAddress ?? '?'}:${remotePort ?? 0}`;

export interface Diversion {
  readonly ticket: Uint8Array;
  diverted(socket: DivertedSocket): void;
}

/** The part of a socket that Node.js doesn't document. */
interface WithHandle {
  readonly _handle: { readonly fd: number; readStop(): void };
}

/** Returns the handler of new connections. Those that don't begin with the ticket go to `keep`, with all their data. */
export function divertTicketed({ ticket, diverted }: Diversion, keep: (socket: NetSocket) => void) {
  let openCount = 0;
  let undecidedCount = 0;
  const divert = (socket: NetSocket, bytes: Uint8Array): void => {
    // `pause` would continue to fill the buffer of the socket.
    const handle = (socket as unknown as WithHandle)._handle;
    handle.readStop();
    openCount += 1;
    socket.once('close', () => {
      openCount -= 1;
    });
    setTimeout(() => socket.destroy(), transportLimits.handshakeMs).unref();
    diverted({ descriptor: handle.fd, remote: remoteOf(socket), bytes });
  };
  return (socket: NetSocket): void => {
    if (undecidedCount >= limits.undecidedSockets) {
      keep(socket);
      return;
    }
    undecidedCount += 1;
    const decide = (): void => {
      undecidedCount -= 1;
      clearTimeout(timer);
      socket.off('readable', decide).off('close', decide);
      if (socket.destroyed) return;
      const bytes: Buffer | null = socket.readableLength > 0 ? socket.read() : null;
      if (bytes === null || bytes.length < TICKET_BYTES || !timingSafeEqual(bytes.subarray(0, TICKET_BYTES), ticket)) {
        if (bytes !== null) socket.unshift(bytes);
        keep(socket);
      } else if (openCount >= limits.divertedSockets) socket.destroy();
      else divert(socket, new Uint8Array(bytes.subarray(TICKET_BYTES)));
    };
    // A busy caller may need several seconds to send its ticket.
    const timer = setTimeout(decide, transportLimits.handshakeMs);
    // An error closes the socket, and there is nothing else to do.
    socket
      .on('error', () => undefined)
      .on('readable', decide)
      .on('close', decide);
  };
}

/** Opens a diverted connection on this thread, and calls `done` once, with the socket or with an error. */
export function adoptSocket({ descriptor, remote, bytes }: DivertedSocket, done: (found: NetSocket | Error) => void) {
  let isDone = false;
  const end = (found: NetSocket | Error): void => {
    if (!isDone) done(found);
    isDone = true;
  };
  try {
    spawn(process.execPath, ['--eval', SEND_BACK], {
      stdio: ['ignore', 'ignore', 'ignore', descriptor, 'ipc'],
      // `NODE_OPTIONS` could load other code.
      env: { ...process.env, NODE_OPTIONS: '' },
      timeout: transportLimits.handshakeMs,
      killSignal: 'SIGKILL',
    })
      .on('message', (_, socket) => {
        if (!(socket instanceof NetSocket)) return;
        // If the listening thread has ended in the meantime, the descriptor may belong to another connection.
        if (remoteOf(socket) !== remote) return void socket.destroy();
        socket.setNoDelay(true).unshift(bytes);
        end(socket);
      })
      .on('error', end)
      .on('close', () => end(new Error('the child process returned no socket')));
  } catch (error) {
    setImmediate(() => end(error instanceof Error ? error : new Error(String(error))));
  }
}
