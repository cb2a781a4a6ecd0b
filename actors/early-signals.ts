const heldSignals = ['SIGTERM', 'SIGPWR', 'SIGUSR2', 'SIGHUP'] as const;

/**
 * Holds the signals that arrive before the node can handle them. By default, they would end the process, and leave the
 * jobs in its keepers running.
 */
export class EarlySignals {
  readonly #received = new Set<NodeJS.Signals>();
  readonly #note = (signal: NodeJS.Signals): void => void this.#received.add(signal);

  hold(): void {
    for (const signal of heldSignals) process.on(signal, this.#note);
  }

  get hasStop(): boolean {
    return this.#received.has('SIGTERM') || this.#received.has('SIGPWR');
  }

  /** Passes the signals to the listeners that have been added since. */
  release(): void {
    for (const signal of heldSignals) process.off(signal, this.#note);
    for (const signal of this.#received) process.emit(signal, signal);
  }
}
