import { closeSync, openSync } from 'node:fs';
import type { Socket } from 'node:net';
import { bodyCodec, FrameReader, frameHeader } from '../../../src/encoding/frames.ts';
import { listOf, type Shape } from '../../../src/encoding/shapes.ts';
import type { Link, LinkListener } from './messages.ts';

const limits = {
  /** If more bytes than this wait to be read, a keeper sends no further live output, so that its memory is bounded. */
  backlogBytes: 1 << 20,
  /** Maximum number of messages in a frame. Each of them can contain a whole stored output. */
  messagesPerFrame: 8,
  /** How long closing waits for the other side, which may be frozen. */
  linkCloseMs: 5_000,
} as const;

/**
 * Returns a short path of the socket in a keeper's folder, which is valid until `release`. The path of a socket may only
 * have 107 bytes, and that of a data directory can be longer.
 */
export function openSocketPath(folder: string): { readonly path: string; release(): void } {
  const descriptor = openSync(folder, 'r');
  return { path: `/proc/self/fd/${descriptor}/socket`, release: () => closeSync(descriptor) };
}

/** Exchanges messages over a Unix socket. An invalid message closes it. */
export class SocketLink<Sent, Received> implements Link<Sent, Received> {
  readonly #socket: Socket;
  readonly #encode: (messages: readonly Sent[]) => Uint8Array;
  readonly #decode: (body: Uint8Array) => readonly Received[] | null;
  readonly #frames = new FrameReader(2 ** 31);
  #listener: LinkListener<Received> | null = null;
  #unsent: Sent[] = [];
  #isClosed = false;

  constructor(socket: Socket, sent: Shape<Sent>, received: Shape<Received>) {
    this.#socket = socket;
    this.#encode = bodyCodec(listOf(sent)).encode;
    this.#decode = bodyCodec(listOf(received)).decode;
    socket.on('data', (data: Buffer) => this.#read(new Uint8Array(data.buffer, data.byteOffset, data.length)));
    socket.on('drain', () => this.#listener?.drained?.());
    // Each error is followed by `close`.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#isClosed = true;
      this.#listener?.closed();
    });
  }

  listen(listener: LinkListener<Received>): void {
    this.#listener = listener;
    if (this.#isClosed) setImmediate(() => listener.closed());
  }

  get isCongested(): boolean {
    return this.#socket.writableLength > limits.backlogBytes;
  }

  send(message: Sent): void {
    this.#unsent.push(message);
    if (this.#unsent.length === 1) setImmediate(() => this.flush());
    if (this.#unsent.length === limits.messagesPerFrame) this.flush();
  }

  flush(): void {
    const messages = this.#unsent;
    this.#unsent = [];
    if (messages.length === 0 || !this.#socket.writable) return;
    const body = this.#encode(messages);
    this.#socket.cork();
    // The data never leaves the machine, so it needs no checksum.
    this.#socket.write(frameHeader('messages', body.length, null));
    this.#socket.write(body);
    this.#socket.uncork();
  }

  close(): void {
    this.flush();
    this.#socket.end();
    setTimeout(() => this.#socket.destroy(), limits.linkCloseMs).unref();
  }

  #read(data: Uint8Array): void {
    this.#frames.add(data);
    for (let frame = this.#frames.next(); frame !== null; frame = this.#frames.next()) {
      const messages = typeof frame === 'string' ? null : this.#decode(frame.body);
      if (messages === null) {
        this.#socket.destroy();
        return;
      }
      for (const message of messages) this.#listener?.received(message);
    }
  }
}
