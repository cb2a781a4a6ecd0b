import { connect, createServer, type Server, type Socket } from 'node:net';

/** A proxy for a port on loopback, which can interrupt or suspend its connections. */
export class Passage {
  port = 0;
  /** Number of connections that clients have opened. */
  accepted = 0;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #isHeld = false;
  #isOpen = true;

  private constructor(target: () => number) {
    this.#server = createServer((near) => {
      this.accepted += 1;
      if (!this.#isOpen) {
        near.resetAndDestroy();
        return;
      }
      const far = connect({ host: '127.0.0.1', port: target() });
      this.#join(near, far);
      this.#join(far, near);
    });
  }

  static async to(target: () => number): Promise<Passage> {
    const passage = new Passage(target);
    await new Promise<void>((resolve) => passage.#server.listen(0, '127.0.0.1', resolve));
    const address = passage.#server.address();
    if (typeof address === 'object' && address !== null) passage.port = address.port;
    return passage;
  }

  /** Resets all connections. New ones are accepted. */
  cut(): void {
    for (const socket of [...this.#sockets]) socket.resetAndDestroy();
  }

  /** Resets all connections, and rejects new ones. */
  close(): void {
    this.#isOpen = false;
    this.cut();
  }

  open(): void {
    this.#isOpen = true;
  }

  /** Stops reading from both sides, but keeps the connections open. */
  hold(): void {
    this.#isHeld = true;
    for (const socket of this.#sockets) socket.pause();
  }

  release(): void {
    this.#isHeld = false;
    for (const socket of this.#sockets) socket.resume();
  }

  end(): void {
    this.close();
    this.#server.close();
  }

  #join(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('data', (bytes) => {
      if (!to.write(bytes)) from.pause();
    });
    // The listener for `data` has resumed the socket.
    if (this.#isHeld) from.pause();
    to.on('drain', () => {
      if (!this.#isHeld) from.resume();
    });
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      to.destroy();
    });
  }
}
