import type { Senders } from '../../../src/notifications/senders.ts';
import type { SimulatedWorld } from '../host/thread.ts';

/** A message that a mail server or a web server has accepted. `to`: the address or the URL. */
export interface Received {
  readonly atMs: number;
  readonly to: string;
  readonly text: string;
}

/** How long a message is on its way, and so is the response. */
const WAY_MS = 40;

/**
 * The mail servers and web servers that simulated notifiers send to. Notifiers wait for them with promises, so a test must
 * let the event loop turn while the simulation runs.
 */
export class Receivers {
  readonly received: Received[] = [];
  /** Until this time, they refuse all connections. */
  downUntilMs = 0;
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  sendersFor(world: SimulatedWorld): Senders {
    const send = (to: string, text: string): Promise<void> =>
      new Promise((resolve, reject) => {
        world.after(WAY_MS, () => {
          const isDown = this.#nowMs() < this.downUntilMs;
          if (!isDown) this.received.push({ atMs: this.#nowMs(), to, text });
          world.after(WAY_MS, () => (isDown ? reject(new Error('connection refused')) : resolve()));
        });
      });
    return {
      http: ({ url, body }) => send(url, body),
      mail: (_, { to, text }) => send(to, text),
      slack: ({ webhookUrl }, { text }) => send(webhookUrl, text),
      fluent: () => Promise.reject(new Error('Fluentd is not simulated')),
    };
  }
}
