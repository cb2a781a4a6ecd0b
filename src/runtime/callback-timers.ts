import { monoMs } from '../common/units.ts';
import type { Context } from './types.ts';

const PREFIX = 'after:';

/** Gives an actor any number of timers, each with its own callback. */
export class Timers {
  readonly #context: Pick<Context<never>, 'arm' | 'disarm' | 'monoNow'>;
  readonly #turns = new Map<string, () => void>();
  #last = 0;

  constructor(context: Pick<Context<never>, 'arm' | 'disarm' | 'monoNow'>) {
    this.#context = context;
  }

  /** Calls `turn` once after a delay. Returns a function that cancels the call. */
  after(delayMs: number, turn: () => void): () => void {
    this.#last += 1;
    const key = `${PREFIX}${this.#last}`;
    this.#turns.set(key, turn);
    this.#context.arm(key, monoMs(this.#context.monoNow() + delayMs));
    return () => {
      if (this.#turns.delete(key)) this.#context.disarm(key);
    };
  }

  /**
   * Must be called when a timer of the actor fires. Calls the function that was passed to `after`. Returns false if the
   * timer was not created by `after`.
   */
  timer(key: string): boolean {
    const turn = this.#turns.get(key);
    if (turn === undefined) return key.startsWith(PREFIX);
    this.#turns.delete(key);
    turn();
    return true;
  }
}
