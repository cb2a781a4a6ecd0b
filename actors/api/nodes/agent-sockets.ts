import { outboundLimits } from '../../../src/outbound/limits.ts';
import { type Context, localRef } from '../../../src/runtime/types.ts';
import type { HubCommand, SocketCommand } from '../../hub/protocol.ts';
import type { WebSocketListener, WebSocketPort } from '../server/http.ts';

const hub = localRef<HubCommand>('hub');
const NORMAL_CLOSURE = 1000;

/** Connects the WebSockets of outbound agents to the `hub` actor. Their contents are encrypted. */
export class AgentSockets {
  readonly #context: Pick<Context<never>, 'send'>;
  readonly #sockets = new Map<number, WebSocketPort>();
  #accepts = false;
  #lastSocket: number;

  constructor(context: Pick<Context<never>, 'send' | 'wallNow'>) {
    this.#context = context;
    // After a restart of this actor, `hub` may still use the numbers of earlier sockets.
    this.#lastSocket = context.wallNow() * 1_024;
  }

  /** Returns null while `hub` isn't running. */
  accept(address: string, cluster: string): WebSocketListener | null {
    if (!this.#accepts) return null;
    this.#lastSocket += 1;
    const socket = this.#lastSocket;
    return {
      opened: (port) => {
        this.#sockets.set(socket, port);
        this.#context.send(hub, { type: 'socketOpened', socket, address, cluster });
      },
      received: (bytes) => {
        if (this.#sockets.has(socket)) this.#context.send(hub, { type: 'socketData', socket, bytes });
      },
      drained: () => undefined,
      closed: () => {
        if (this.#sockets.delete(socket)) this.#context.send(hub, { type: 'socketClosed', socket });
      },
    };
  }

  perform(command: SocketCommand): void {
    if (command.type === 'resetSockets') {
      this.closeAll();
      this.#accepts = true;
      return;
    }
    const port = this.#sockets.get(command.socket);
    if (command.type === 'closeSocket') this.#close(command.socket);
    else if (port !== undefined && port.bufferedBytes <= outboundLimits.tunnelBacklogBytes)
      port.send(command.bytes, true);
    else if (port !== undefined) {
      this.#close(command.socket);
      this.#context.send(hub, { type: 'socketClosed', socket: command.socket });
    }
  }

  /** Closes all WebSockets, and accepts no new ones. */
  closeAll(): void {
    this.#accepts = false;
    for (const socket of this.#sockets.keys()) this.#close(socket);
  }

  #close(socket: number): void {
    const port = this.#sockets.get(socket);
    this.#sockets.delete(socket);
    port?.close(NORMAL_CLOSURE, '');
  }
}
