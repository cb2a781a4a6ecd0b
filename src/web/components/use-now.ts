import { useSyncExternalStore } from 'react';

/** Clocks by their update interval. All components with the same interval share a clock. */
const clocks = new Map<number, Clock>();

export class Clock {
  readonly #everyMs: number;
  readonly #watchers = new Set<() => void>();
  #nowMs = Date.now();
  #timer: ReturnType<typeof setInterval> | null = null;

  constructor(everyMs: number) {
    this.#everyMs = everyMs;
  }

  readonly now = (): number => this.#nowMs;

  readonly watch = (changed: () => void): (() => void) => {
    this.#watchers.add(changed);
    // The clock has stood still while no component has used it.
    if (this.#timer === null) this.#nowMs = Date.now();
    this.#timer ??= setInterval(() => this.#tick(), this.#everyMs);
    return () => {
      this.#watchers.delete(changed);
      if (this.#watchers.size > 0 || this.#timer === null) return;
      clearInterval(this.#timer);
      this.#timer = null;
    };
  };

  #tick(): void {
    this.#nowMs = Date.now();
    for (const changed of this.#watchers) changed();
  }
}

/** Returns the current time, which is updated at the given interval (in ms). */
export function useNow(everyMs: number): number {
  const clock = clocks.get(everyMs) ?? new Clock(everyMs);
  clocks.set(everyMs, clock);
  return useSyncExternalStore(clock.watch, clock.now);
}
