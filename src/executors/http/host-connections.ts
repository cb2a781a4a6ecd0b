import { FairQueue, type Ticket } from '../../common/fair-queue.ts';

interface Host {
  inUse: number;
  readonly waiting: FairQueue<() => void>;
}

/**
 * Limits the number of concurrent requests to each host. The leader hands over a few more, so that the next request can
 * begin as soon as a connection is free. These wait here, before their time limit begins.
 */
export class HostConnections {
  readonly #limit: number;
  readonly #hosts = new Map<string, Host>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Takes a connection, and returns false if none is free. Each one must be released. */
  tryTake(name: string): boolean {
    const host = this.#hosts.get(name) ?? { inUse: 0, waiting: new FairQueue<() => void>() };
    this.#hosts.set(name, host);
    if (host.inUse >= this.#limit) return false;
    host.inUse += 1;
    return true;
  }

  /** Call this after `tryTake` has failed. `granted` is called when a connection was taken for it. */
  wait(name: string, ticket: Ticket, granted: () => void): void {
    this.#hosts.get(name)?.waiting.add(granted, ticket);
  }

  stopWaiting(name: string, granted: () => void): void {
    this.#hosts.get(name)?.waiting.delete(granted);
  }

  release(name: string): void {
    const host = this.#hosts.get(name);
    if (host === undefined) return;
    const next = host.waiting.take();
    if (next !== undefined) next();
    else host.inUse -= 1;
    if (host.inUse === 0) this.#hosts.delete(name);
  }
}
