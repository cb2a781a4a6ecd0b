import type { Senders } from '../../../src/notifications/senders.ts';
import type { SimulatedWorld } from '../host/thread.ts';

/** A message that a mail server or a web server has accepted. `to`: the address or the URL. */
export interface Received {
  readonly atMs: number;
  readonly to: string;
  readonly text: string;
}

/** A message that has reached its receiver, which may have refused it. */
export interface Sent extends Received {
  /** Only emails have one. */
  readonly subject: string;
  readonly isAccepted: boolean;
}

/** Returns the error with which the receiver refuses a message, or null. */
type ErrorFor = (message: Received, earlier: readonly Sent[]) => Error | null;

/** How long a message is on its way, and so is the response. */
const WAY_MS = 40;

/**
 * The mail servers and web servers that simulated notifiers send to. Notifiers wait for them with promises, so a test must
 * let the event loop turn while the simulation runs.
 */
export class Receivers {
  readonly sent: Sent[] = [];
  /** Until this time, they refuse all connections. */
  downUntilMs = 0;
  readonly #nowMs: () => number;
  readonly #errorFor: ErrorFor;

  constructor(nowMs: () => number, errorFor: ErrorFor) {
    this.#nowMs = nowMs;
    this.#errorFor = errorFor;
  }

  sendersFor(world: SimulatedWorld): Senders {
    const send = (to: string, text: string, subject = ''): Promise<void> =>
      new Promise((resolve, reject) => {
        world.after(WAY_MS, () => {
          const message = { atMs: this.#nowMs(), to, text };
          const isDown = message.atMs < this.downUntilMs;
          const error = isDown ? new Error('connection refused') : this.#errorFor(message, this.sent);
          this.sent.push({ ...message, subject, isAccepted: error === null });
          world.after(WAY_MS, () => (error === null ? resolve() : reject(error)));
        });
      });
    return {
      http: ({ url, body }) => send(url, body),
      mail: (_, { to, subject, text }) => send(to, text, subject),
      slack: ({ webhookUrl }, { text }) => send(webhookUrl, text),
      fluent: () => Promise.reject(new Error('Fluentd is not simulated')),
    };
  }
}
