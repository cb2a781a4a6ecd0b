import type { Timers } from '../../../src/platform/timers.ts';

export const limits = {
  /** If a keeper doesn't respond for this long, it gets no new attempts, and a problem is reported. */
  keeperSilenceMs: 10_000,
  /** Interval at which a keeper with attempts must show that it responds. */
  keeperPingMs: 10_000,
} as const;

/** A keeper that has sent something within this time gets an attempt without a ping, which saves time in a burst. */
const FRESH_MS = 20;
/** The silence is counted in steps, so that a node that was frozen itself first reads what has arrived meanwhile. */
const STEP_MS = 1_000;

interface LivenessPorts {
  readonly timers: Timers;
  machineMs(): number;
  ping(): void;
  hasAttempts(): boolean;
  /** Called when `isSilent` has changed. */
  changed(): void;
}

/**
 * Finds out whether a keeper responds. An attempt that was sent to a frozen keeper can't be given to another one, because
 * it would run twice if the first one resumes. So a keeper must show that it responds before it gets an attempt.
 */
export class Liveness {
  readonly #ports: LivenessPorts;
  #phase: 'quiet' | 'asked' | 'silent' | 'closed' = 'quiet';
  #heardAtMs: number;
  #cancel: () => void = () => undefined;

  constructor(ports: LivenessPorts) {
    this.#ports = ports;
    this.#heardAtMs = ports.machineMs();
    this.#askLater();
  }

  get isSilent(): boolean {
    return this.#phase === 'silent';
  }

  get isFresh(): boolean {
    return this.#ports.machineMs() - this.#heardAtMs <= FRESH_MS;
  }

  /** Must be called for each message of the keeper. */
  heard(): void {
    this.#heardAtMs = this.#ports.machineMs();
    const before = this.#phase;
    if (before !== 'asked' && before !== 'silent') return;
    this.#phase = 'quiet';
    this.#askLater();
    if (before === 'silent') this.#ports.changed();
  }

  ask(): void {
    if (this.#phase !== 'quiet') return;
    this.#phase = 'asked';
    this.#countSilence(0);
    this.#ports.ping();
  }

  close(): void {
    const wasSilent = this.isSilent;
    this.#phase = 'closed';
    this.#cancel();
    if (wasSilent) this.#ports.changed();
  }

  #askLater(): void {
    this.#after(limits.keeperPingMs, () => (this.#ports.hasAttempts() ? this.ask() : this.#askLater()));
  }

  #countSilence(silentMs: number): void {
    if (silentMs < limits.keeperSilenceMs) this.#after(STEP_MS, () => this.#countSilence(silentMs + STEP_MS));
    else {
      this.#phase = 'silent';
      this.#ports.changed();
    }
  }

  #after(delayMs: number, fire: () => void): void {
    this.#cancel();
    this.#cancel = this.#ports.timers.after(delayMs, fire);
  }
}
