import { type AttemptId, type MonoMs, monoMs } from '../../../src/common/units.ts';

export const limits = {
  /** Maximum number of attempts on outbound agents that were just asked to stop, and whose ends aren't recorded yet. */
  stoppingAttempts: 128,
  /** After this time, such an attempt no longer counts, because its process may take much longer to end. */
  stoppingMs: 1_000,
} as const;

/**
 * Stops a large run about as fast as its results are recorded. Thousands of results at once would wait for so long that
 * the agents repeat them, and the server would never catch up.
 */
export class StopPace {
  /** When each request was sent, oldest first. */
  readonly #underWay = new Map<AttemptId, MonoMs>();
  readonly #held = new Set<AttemptId>();

  /** Returns true if the request may be sent now. Otherwise, `takeDue` returns the attempt later. */
  admit(nowMs: MonoMs, id: AttemptId): boolean {
    if (this.#underWay.has(id)) return true;
    if (this.#held.size > 0 || !this.#hasRoom) {
      this.#held.add(id);
      return false;
    }
    this.#underWay.set(id, nowMs);
    return true;
  }

  ended(id: AttemptId): void {
    this.#underWay.delete(id);
    this.#held.delete(id);
  }

  takeDue(nowMs: MonoMs): readonly AttemptId[] {
    for (const [id, sentAtMs] of this.#underWay) {
      if (nowMs < sentAtMs + limits.stoppingMs) break;
      this.#underWay.delete(id);
    }
    const due: AttemptId[] = [];
    for (const id of this.#held) {
      if (!this.#hasRoom) break;
      this.#held.delete(id);
      this.#underWay.set(id, nowMs);
      due.push(id);
    }
    return due;
  }

  nextDeadline(): MonoMs | null {
    const [oldestMs] = this.#underWay.values();
    return this.#held.size === 0 ? null : monoMs((oldestMs ?? 0) + limits.stoppingMs);
  }

  clear(): void {
    this.#underWay.clear();
    this.#held.clear();
  }

  get #hasRoom(): boolean {
    return this.#underWay.size < limits.stoppingAttempts;
  }
}
