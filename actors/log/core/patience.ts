import type { VoterId } from '../../../src/common/servers.ts';
import type { MonoMs, Term } from '../../../src/common/units.ts';
import type { RaftConfig } from './types.ts';

export const limits = {
  /** How long a delay of a peer lengthens the election time-out. */
  rememberedDelayMs: 30_000,
} as const;

/**
 * Lengthens the election time-out while the messages between a leader and its followers are late, as they are on hosts
 * that lack CPU time. An election would only add to the load there. Only a silence that has ended counts, so the failure
 * of a punctual leader is noticed as quickly as ever.
 */
export class Patience {
  readonly #config: RaftConfig;
  readonly #heardAt = new Map<VoterId, MonoMs>();
  #term: Term | null = null;
  #delays: readonly { readonly endedAt: MonoMs; readonly lengthMs: number }[] = [];

  constructor(config: RaftConfig) {
    this.#config = config;
  }

  /** Called for each message from the leader, or from a follower to its leader. */
  heard(peer: VoterId, term: Term, now: MonoMs): void {
    // In another term, this peer may have had no reason to send anything.
    if (term !== this.#term) this.#heardAt.clear();
    this.#term = term;
    const silenceMs = now - (this.#heardAt.get(peer) ?? now);
    this.#heardAt.set(peer, now);
    const { electionTimeoutMs, maxPatienceMs } = this.#config;
    // A shorter silence can be one lost heartbeat, and a longer one was an outage.
    if (silenceMs <= electionTimeoutMs / 2 || silenceMs > electionTimeoutMs + maxPatienceMs) return;
    const recent = this.#delays.filter(({ endedAt }) => now - endedAt < limits.rememberedDelayMs);
    this.#delays = [...recent, { endedAt: now, lengthMs: Math.min(silenceMs, electionTimeoutMs) }];
  }

  /** How long a peer may be silent before it counts as failed. */
  timeoutMs(now: MonoMs): number {
    let extraMs = 0;
    for (const { endedAt, lengthMs } of this.#delays) if (now - endedAt < limits.rememberedDelayMs) extraMs += lengthMs;
    return this.#config.electionTimeoutMs + Math.min(extraMs, this.#config.maxPatienceMs);
  }
}
