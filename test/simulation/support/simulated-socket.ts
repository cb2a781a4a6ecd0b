import type { WebSocketListener, WebSocketPort } from '../../../actors/api/server/http.ts';

/** Lower than the limit of a real socket, so that a slow client is behind within a second. */
const backlogBytes = 2_048;

/** What the client of a WebSocket sees. */
export interface SocketClient {
  message(text: string): void;
  /** Called for a binary message, without a delay. */
  bytes?(message: Uint8Array): void;
  /** Called once, when the WebSocket was closed or could not be opened. */
  closed(): void;
}

type Travel = (action: () => void) => void;

/** Messages take some time to arrive and stay in order. If the client doesn't read, they wait on the server. */
export class SimulatedSocket implements WebSocketPort {
  readonly #travel: Travel;
  readonly #client: SocketClient;
  readonly #listener: WebSocketListener;
  #waiting: Uint8Array[] = [];
  #isPaused = false;
  #isUnderWay = false;
  #isOpen = true;

  constructor(travel: Travel, client: SocketClient, listener: WebSocketListener) {
    this.#travel = travel;
    this.#client = client;
    this.#listener = listener;
  }

  /** Passes on a message of the client. */
  receive(message: Uint8Array): void {
    if (this.#isOpen) this.#listener.received?.(message);
  }

  send(message: Uint8Array, isBinary = false): void {
    if (!this.#isOpen) return;
    if (isBinary) {
      this.#client.bytes?.(message);
      return;
    }
    this.#waiting.push(message);
    this.#deliver();
  }

  cork(send: () => void): void {
    send();
  }

  get bufferedBytes(): number {
    return this.#waiting.reduce((sum, { length }) => sum + length, 0);
  }

  get isBehind(): boolean {
    return this.bufferedBytes > backlogBytes;
  }

  close(): void {
    this.end();
  }

  /** Called when the client stops or continues reading. */
  reads(isReading: boolean): void {
    this.#isPaused = !isReading;
    this.#deliver();
  }

  /** Called when either side closes the connection. Messages in transit are lost. */
  end(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#client.closed();
    this.#listener.closed();
  }

  #deliver(): void {
    if (this.#isUnderWay || this.#isPaused || this.#waiting.length === 0) return;
    this.#isUnderWay = true;
    this.#travel(() => {
      this.#isUnderWay = false;
      if (!this.#isOpen || this.#isPaused) return;
      const wasBehind = this.isBehind;
      for (const message of this.#waiting.splice(0)) this.#client.message(new TextDecoder().decode(message));
      if (wasBehind) this.#listener.drained();
    });
  }
}
