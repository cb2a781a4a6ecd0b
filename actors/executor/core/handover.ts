import { type MonoMs, monoMs } from '../../../src/common/units.ts';
import type { LeaseRenewal } from '../../../src/state/runs/node-messages.ts';

export const limits = {
  /** If the log hasn't recorded the absence of a node within this time, the node waits for its jobs instead. */
  handoverRecordMs: 15_000,
} as const;

/**
 * The node's side of a handover. It first waits for the executions that no keeper runs (`preparing`). Then it announces
 * its absence (`ready`), and may exit when the leader has confirmed it (`recorded`).
 */
export class WorkerHandover {
  #phase: 'none' | 'preparing' | 'ready' | 'recorded' = 'none';
  #readyAtMs = monoMs(0);

  get isWanted(): boolean {
    return this.#phase !== 'none';
  }

  get isAnnounced(): boolean {
    return this.#phase === 'ready' || this.#phase === 'recorded';
  }

  get isRecorded(): boolean {
    return this.#phase === 'recorded';
  }

  /** What each request for a lease says about the handover. */
  get announcement(): Pick<LeaseRenewal, 'handover'> {
    if (!this.isWanted) return {};
    return { handover: this.isAnnounced ? 'ready' : 'preparing' };
  }

  begin(): void {
    this.#phase = 'preparing';
  }

  cancel(): void {
    this.#phase = 'none';
  }

  /** Called when the leader has extended a lease that was requested at `sentAtMs`. */
  confirmed(sentAtMs: MonoMs): void {
    if (this.#phase === 'ready' && sentAtMs >= this.#readyAtMs) this.#phase = 'recorded';
  }

  /** `isPrepared`: whether all executions can continue without this process. */
  tick(nowMs: MonoMs, isPrepared: boolean): 'none' | 'announce' | 'failed' {
    if (this.#phase === 'preparing' && isPrepared) {
      this.#phase = 'ready';
      this.#readyAtMs = nowMs;
      return 'announce';
    }
    if (nowMs < (this.nextDeadline() ?? Number.POSITIVE_INFINITY)) return 'none';
    this.cancel();
    return 'failed';
  }

  nextDeadline(): MonoMs | null {
    return this.#phase === 'ready' ? monoMs(this.#readyAtMs + limits.handoverRecordMs) : null;
  }
}
