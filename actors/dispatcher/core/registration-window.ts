import { type MonoMs, monoMs } from '../../../src/common/units.ts';

export const limits = {
  /** Longest time that a new leader waits for all nodes to register before it assigns work. */
  registrationMs: 250,
  /** Longest time that a new leader waits if only one of several nodes hasn't registered. */
  lastRegistrationMs: 50,
  /** If a new leader finds a run that is overdue by this much, it assumes that the whole cluster was down. */
  outageMs: 10_000,
  /**
   * After an outage, a new leader waits this long for nodes to register. If servers were restored from a copy, only
   * agents know the last runs.
   */
  registrationAfterOutageMs: 3_000,
  /**
   * Longest time that a new leader waits if no node has registered. A starting node may first have to kill leftover
   * processes.
   */
  firstWorkerMs: 15_000,
} as const;

/**
 * The period after an election in which the nodes report to the new leader. Due launches wait until this period ends.
 * Before that, hardly any nodes are known, so the launches would be recorded as skipped.
 */
export class RegistrationWindow {
  #beganAtMs: MonoMs | null = null;
  /** Number of alive members that have not published the epoch of their process yet. */
  #unannounced = 0;
  #announced = 0;
  #missing = 0;
  #isAfterOutage = false;

  begin(nowMs: MonoMs): void {
    this.#beganAtMs = nowMs;
    this.#isAfterOutage = false;
  }

  /**
   * Called if launches are so late that the whole cluster must have been down. The cluster may have been restored from
   * an old copy of its data. Only the reports of the nodes can show this, so the leader waits longer for them, until
   * more nodes have connected.
   */
  awaitAll(): void {
    this.#isAfterOutage = true;
  }

  /** Sets the number of known workers, and the number of nodes that are likely to become workers soon. */
  expect(announced: number, unannounced: number): void {
    this.#announced = announced;
    this.#unannounced = unannounced;
  }

  get isOver(): boolean {
    return this.#beganAtMs === null;
  }

  /**
   * When the leader stops waiting for reports, even if some are missing. Null if it no longer waits. While no worker is
   * known, the leader waits longer.
   */
  get endsAtMs(): MonoMs | null {
    if (this.#beganAtMs === null) return null;
    if (this.#announced === 0) return monoMs(this.#beganAtMs + limits.firstWorkerMs);
    if (this.#isAfterOutage) return monoMs(this.#beganAtMs + limits.registrationAfterOutageMs);
    // If only one node is missing, it is probably the previous leader, which has just failed.
    const isOneMissing = this.#missing === 1 && this.#announced > 2 && this.#unannounced === 0;
    return monoMs(this.#beganAtMs + (isOneMissing ? limits.lastRegistrationMs : limits.registrationMs));
  }

  /** Ends the wait if all workers have reported or the time is over. */
  tryEnd(nowMs: MonoMs, missing: number): void {
    this.#missing = missing;
    const endsAtMs = this.endsAtMs;
    if (endsAtMs === null) return;
    const isComplete = missing === 0 && this.#announced > 0 && this.#unannounced === 0;
    if (isComplete || nowMs >= endsAtMs) this.#beganAtMs = null;
  }
}
