import type { WebSocketListener, WebSocketPort } from '../../../actors/api/server/http.ts';

export interface Message {
  readonly id?: string;
  readonly topic?: string;
  readonly type: string;
  readonly [key: string]: unknown;
}

/**
 * A WebSocket client in memory. While it is paused, it accepts a given number of messages. After that, `isBehind` asks
 * the sender to wait.
 */
export class FakeSocket implements WebSocketPort {
  readonly messages: Message[] = [];
  closedWith: number | null = null;
  /** How many more messages the paused client accepts. Null if it isn't paused. */
  #capacity: number | null = null;
  readonly #listener: WebSocketListener;

  constructor(listener: WebSocketListener) {
    this.#listener = listener;
    listener.opened(this);
  }

  send(message: Uint8Array): void {
    this.messages.push(JSON.parse(new TextDecoder().decode(message)));
    if (this.#capacity !== null) this.#capacity -= 1;
  }

  cork(send: () => void): void {
    send();
  }

  get bufferedBytes(): number {
    return this.#capacity === null ? 0 : this.messages.length;
  }

  get isBehind(): boolean {
    return this.#capacity !== null && this.#capacity <= 0;
  }

  close(status: number): void {
    this.closedWith = status;
    this.#listener.closed();
  }

  pause(capacity = 0): void {
    this.#capacity = capacity;
  }

  read(): void {
    this.#capacity = null;
    this.#listener.drained();
  }

  leave(): void {
    this.#listener.closed();
  }

  /** Returns the messages that were received since the last call. */
  take(): Message[] {
    return this.messages.splice(0);
  }

  /** Returns `topic type` for each message that was received since the last call. */
  kinds(): string[] {
    return this.take().map(({ topic, type }) => (topic === undefined ? type : `${topic} ${type}`));
  }
}
