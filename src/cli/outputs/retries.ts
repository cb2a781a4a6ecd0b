import { ConnectionFailedError } from '../client/api-client.ts';
import type { CliHost } from '../program/types.ts';

export const retryPauseMs = 1_000;
/** Maximum number of attempts to restore a lost connection, one per second. A node needs some seconds to restart. */
const maxRetries = 60;

/** Counts consecutive attempts to restore a lost connection. */
export class Retries {
  readonly #host: CliHost;
  #made = 0;

  constructor(host: CliHost) {
    this.#host = host;
  }

  /** Throws the given error if the connection wasn't lost, or if there were too many attempts to restore it. */
  excuse(error: unknown): void {
    if (!(error instanceof ConnectionFailedError) || this.#made === maxRetries) throw error;
  }

  count(): void {
    if (this.#made === 0) this.#host.output.error('Connection lost; reconnecting\n');
    this.#made += 1;
  }

  /** Resets the counter when the connection has been restored. */
  renew(): void {
    this.#made = 0;
  }
}
