export const limits = {
  /**
   * Maximum number of TLS handshakes that begin between two reads of the sockets. Each takes milliseconds, during which
   * the pings of connected agents wait.
   */
  handshakesPerRound: 4,
  /** No handshake begins while this many agents wait for their sessions, because they would give up before that. */
  unwelcomedAgents: 128,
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
  /** Those that have sent something, oldest first. */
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
    this.#ready = this.#ready.filter((one) => one.socket !== socket);
    return true;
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
    const next = this.#ready.splice(-limits.handshakesPerRound);
    for (const { socket } of next) this.#waiting.delete(socket);
    return next;
  }
}
