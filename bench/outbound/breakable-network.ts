import type { Line, LineListener } from '../../actors/transport/uplink/actor.ts';

/**
 * The network between the agents of a process and their servers. While it is broken, nothing passes, and nobody is told.
 * Afterwards, the data of open connections arrives late, as with TCP.
 */
export class BreakableNetwork {
  /** What happens when the network works again. Null while it does. */
  #delayed: (() => void)[] | null = null;

  setBroken(isBroken: boolean): void {
    const delayed = this.#delayed ?? [];
    this.#delayed = isBroken ? delayed : null;
    if (!isBroken) for (const act of delayed) act();
  }

  dial(open: (listener: LineListener) => Line, listener: LineListener): Line {
    if (this.#delayed !== null) return { write: () => undefined, destroy: () => undefined };
    const line = open({
      reached: (step, proxy) => this.#pass(() => listener.reached(step, proxy)),
      queued: () => this.#pass(() => listener.queued()),
      secured: (fingerprint) => this.#pass(() => listener.secured(fingerprint)),
      received: (bytes) => this.#pass(() => listener.received(bytes)),
      closed: (failure) => this.#pass(() => listener.closed(failure)),
    });
    return { write: (bytes) => this.#pass(() => line.write(bytes)), destroy: () => this.#pass(() => line.destroy()) };
  }

  #pass(act: () => void): void {
    if (this.#delayed === null) act();
    else this.#delayed.push(act);
  }
}
