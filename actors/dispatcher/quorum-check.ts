import type { MonoMs } from '../../src/common/units.ts';
import { type Context, localRef } from '../../src/runtime/types.ts';
import { nodeLimits } from '../../src/state/nodes/limits.ts';
import type { LogCommand, ReadIndexReply } from '../log/protocol.ts';
import type { Effect } from './core/types.ts';

const ANSWER_MS = 1_000;

/**
 * Checks whether this node still leads after its process was suspended. In the meantime, another node may have become
 * leader and may have recorded attempts of this one as lost. So start messages and lease grants are held back until a
 * majority of the servers confirms this leader.
 */
export class QuorumCheck {
  readonly #context: Pick<Context<never>, 'ask'>;
  readonly #perform: (effects: readonly Effect[]) => void;
  #observedAtMs: MonoMs | null = null;
  /** Start messages and lease grants that wait for the confirmation. Null if no confirmation is needed. */
  #held: Effect[] | null = null;
  #isPending = false;

  constructor(context: Pick<Context<never>, 'ask'>, perform: (effects: readonly Effect[]) => void) {
    this.#context = context;
    this.#perform = perform;
  }

  /**
   * Detects from the time since the last call whether this process was suspended, so it must be called before each
   * decision.
   */
  observe(nowMs: MonoMs, isLeading: boolean): void {
    const wasPaused = this.#observedAtMs !== null && nowMs - this.#observedAtMs >= nodeLimits.leaseMs;
    this.#observedAtMs = nowMs;
    if (isLeading && wasPaused) this.#held ??= [];
    if (this.#held !== null && !this.#isPending) this.#confirm();
  }

  /**
   * If this leader isn't confirmed yet, holds back a start message or lease grant. Returns false if the effect may be
   * performed immediately.
   */
  tryHold(effect: Effect): boolean {
    if (this.#held === null || (effect.type !== 'start' && effect.type !== 'grantLease')) return false;
    this.#held.push(effect);
    return true;
  }

  ended(): void {
    this.#held = null;
  }

  /**
   * Asks the `log` actor whether this node still leads. If there is a new leader, `log` reports that before it replies,
   * and `ended` then drops the start messages and lease grants that were held back.
   */
  #confirm(): void {
    this.#isPending = true;
    this.#context.ask<LogCommand, ReadIndexReply>(localRef('log'), { type: 'readIndex' }, ANSWER_MS, (outcome) => {
      this.#isPending = false;
      if (!outcome.ok || outcome.reply.type !== 'index') return;
      const held = this.#held ?? [];
      this.#held = null;
      this.#perform(held);
    });
  }
}
