import type { LogIndex } from '../../../src/common/units.ts';
import type { Timers } from '../../../src/runtime/callback-timers.ts';
import { type Context, localRef } from '../../../src/runtime/types.ts';
import type { LogCommand, ReadIndexReply } from '../../log/protocol.ts';
import type { StateCommand } from '../../state/protocol.ts';

/** How long a request waits for a leader. Most elections are faster. */
const LEADER_TIMEOUT_MS = 10_000;
/**
 * Time limit for one attempt to confirm the leader. The confirmation may never arrive, because the leader to which the
 * request was sent may have failed.
 */
const QUESTION_TIMEOUT_MS = 2_000;
const RETRY_MS = 100;

interface Waiter {
  readonly done: (isReached: boolean) => void;
  readonly untilMs: number;
}

/** Requests that wait until this server has applied the same log index. */
interface WaitingGroup {
  readonly index: LogIndex;
  readonly waiters: readonly Waiter[];
}

/**
 * Provides linearizable reads (Raft thesis, section 6.4), for requests that must see all earlier changes.
 *
 * A majority of the servers confirms the leader, and the leader reports the last committed entry. The request then
 * waits until this server has applied that entry and the API's caches are up to date. One confirmation serves all
 * requests that arrived before it was requested.
 */
export class Consistency {
  readonly #context: Pick<Context<never>, 'ask' | 'monoNow'>;
  readonly #timers: Timers;
  #applied: LogIndex;
  /**
   * Requests that arrived while a confirmation of the leader was already in progress. They need a new confirmation,
   * because the current one may not cover changes that were made in the meantime.
   */
  #gathered: Waiter[] = [];
  /** Requests that wait for the confirmation that is in progress. Empty if there is none. */
  #asking: readonly Waiter[] = [];
  /** Requests that wait until this server has applied a certain log entry. */
  readonly #groups = new Set<WaitingGroup>();
  #cancelRetry: (() => void) | null = null;

  constructor(context: Pick<Context<never>, 'ask' | 'monoNow'>, timers: Timers, applied: LogIndex) {
    this.#context = context;
    this.#timers = timers;
    this.#applied = applied;
  }

  /**
   * Calls `done` when the state includes all changes that any server acknowledged before this call. If no leader was
   * found in time, `done` gets false.
   */
  awaitConsistency(done: (isReached: boolean) => void): void {
    this.#gathered.push({ done, untilMs: this.#context.monoNow() + LEADER_TIMEOUT_MS });
    if (this.#asking.length === 0 && this.#cancelRetry === null) this.#ask();
  }

  /** Must be called when this server has applied the log up to `index` and the caches are up to date. */
  applied(index: LogIndex): void {
    this.#applied = index;
    for (const group of this.#groups) {
      if (group.index > index) continue;
      this.#groups.delete(group);
      for (const { done } of group.waiters) done(true);
    }
  }

  /**
   * Called when the leader has changed. The previous leader may never respond, so the new one must be confirmed
   * instead.
   */
  leadershipChanged(): void {
    if (this.#asking.length === 0 && this.#cancelRetry === null) return;
    this.#gathered = [...this.#asking, ...this.#gathered];
    this.#asking = [];
    this.#ask();
  }

  #ask(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = null;
    const asking = this.#gathered;
    if (asking.length === 0) return;
    this.#gathered = [];
    this.#asking = asking;
    const log = localRef<LogCommand>('log');
    this.#context.ask<LogCommand, ReadIndexReply>(log, { type: 'readIndex' }, QUESTION_TIMEOUT_MS, (outcome) => {
      // The leader has changed since this confirmation was requested, and a new one is in progress. So this response is
      // ignored.
      if (this.#asking !== asking) return;
      this.#asking = [];
      if (outcome.ok && outcome.reply.type === 'index') {
        this.#ask();
        this.#awaitIndex(outcome.reply.index, asking);
      } else this.#retrySoon(asking);
    });
  }

  #retrySoon(refused: readonly Waiter[]): void {
    const nowMs = this.#context.monoNow();
    const isOver = ({ untilMs }: Waiter): boolean => untilMs <= nowMs;
    this.#gathered = [...refused.filter((waiter) => !isOver(waiter)), ...this.#gathered];
    if (this.#gathered.length > 0) {
      this.#cancelRetry = this.#timers.after(RETRY_MS, () => {
        this.#cancelRetry = null;
        this.#ask();
      });
    }
    for (const { done } of refused.filter(isOver)) done(false);
  }

  #awaitIndex(index: LogIndex, waiters: readonly Waiter[]): void {
    if (index <= this.#applied) {
      for (const { done } of waiters) done(true);
      return;
    }
    const group = { index, waiters };
    this.#groups.add(group);
    this.#hurryState(group);
  }

  /**
   * Makes the `state` actor report applied changes immediately. Usually, it waits for a short time, so that it can
   * report several changes together. Its reply to this request arrives after the changes.
   */
  #hurryState(group: WaitingGroup): void {
    const { index, waiters } = group;
    const leftMs = Math.max(...waiters.map(({ untilMs }) => untilMs)) - this.#context.monoNow();
    if (leftMs <= 0) {
      this.#groups.delete(group);
      for (const { done } of waiters) done(false);
      return;
    }
    const state = localRef<StateCommand>('state');
    this.#context.ask<StateCommand, null>(state, { type: 'awaitApplied', index }, leftMs, () => {
      // If the requests in this group are still waiting after the reply, the `state` actor has restarted and lost the
      // message. So the message is sent again.
      if (this.#groups.has(group))
        this.#timers.after(RETRY_MS, () => this.#groups.has(group) && this.#hurryState(group));
    });
  }
}
