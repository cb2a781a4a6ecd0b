export const limits = {
  /**
   * Maximum number of TLS handshakes that begin between two reads of the sockets. Each takes milliseconds, during which
   * the pings of connected agents wait.
   */
  handshakesPerRound: 4,
  /** No handshake begins while this many agents wait for their sessions, because they would give up before that. */
  unwelcomedAgents: 128,
  /** Maximum number of bytes that a connection may send before its handshake begins. A ClientHello has up to 2 KiB. */
  bytesBeforeHandshake: 8 << 10,
} as const;

export interface Handshake {
  readonly socket: number;
  /** The fingerprint of the identity that the client expects. */
  readonly cluster: string;
  /** What the client has sent so far. */
  readonly messages: Uint8Array[];
}

/**
 * The connections whose TLS handshake hasn't begun. When thousands of agents return at once, a server that served them in
 * order would only reach each one after it has given up, and would meanwhile lose those that are connected. So it serves a
 * few at a time, newest first, and spends nothing on those that have left.
 */
export class Handshakes {
  readonly #waiting = new Map<number, Handshake>();
  /** Those that have sent something, oldest first. It can contain some that were closed, but not at its end. */
  #ready: Handshake[] = [];

  opened(socket: number, cluster: string): void {
    this.#waiting.set(socket, { socket, cluster, messages: [] });
  }

  /** Returns false if the handshake has begun. */
  received(socket: number, message: Uint8Array): boolean {
    const handshake = this.#waiting.get(socket);
    if (handshake?.messages.push(message) === 1) this.#ready.push(handshake);
    return handshake !== undefined;
  }

  /** Returns false if the handshake has begun. */
  closed(socket: number): boolean {
    if (!this.#waiting.delete(socket)) return false;
    this.#dropClosed();
    return true;
  }

  /** Whether the connection has sent more than the beginning of a handshake, although it hasn't got a response. */
  hasSentTooMuch(socket: number): boolean {
    const messages = this.#waiting.get(socket)?.messages ?? [];
    return messages.reduce((bytes, { length }) => bytes + length, 0) > limits.bytesBeforeHandshake;
  }

  /** Thousands may wait, so they aren't searched for each one that is closed. */
  #dropClosed(): void {
    const isWaiting = ({ socket }: Handshake): boolean => this.#waiting.has(socket);
    if (this.#ready.length > 2 * this.#waiting.size) this.#ready = this.#ready.filter(isWaiting);
    else this.#ready.length = this.#ready.findLastIndex(isWaiting) + 1;
  }

  sockets(): readonly number[] {
    return [...this.#waiting.keys()];
  }

  /** `unwelcomed`: the number of agents that wait for their sessions. */
  hasNext(unwelcomed: number): boolean {
    return this.#ready.length > 0 && unwelcomed < limits.unwelcomedAgents;
  }

  /** Returns the handshakes of the next round. */
  take(): readonly Handshake[] {
    const next: Handshake[] = [];
    while (next.length < limits.handshakesPerRound) {
      const newest = this.#ready.at(-1);
      if (newest === undefined) break;
      next.unshift(newest);
      this.closed(newest.socket);
    }
    return next;
  }
}
