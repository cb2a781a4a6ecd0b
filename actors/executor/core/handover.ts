import { earliestOf, type MonoMs, monoMs } from '../../../src/common/units.ts';
import type { LeaseRenewal } from '../../../src/state/runs/attempts/node-messages.ts';

export const limits = {
  /** Longest time for which a node asks the leader to record its absence. A shorter `--drain-timeout` replaces it. */
  handoverRecordMs: 60_000,
  /**
   * How long a server of a cluster stays after the signal. If all nodes are restarted together, the last ones still need
   * its vote for the records of their own absences.
   */
  handoverVoteMs: 2_000,
} as const;

/** What may still delay the exit of a node whose absence is recorded. */
interface Delays {
  /** Whether kept attempts are being stopped. The next process wouldn't know why. */
  readonly hasStopping: boolean;
  readonly isVoter: boolean;
}

/**
 * The node's side of a handover. It first waits for the attempts that no keeper runs (`preparing`). Then it announces
 * its absence (`ready`), until the leader has confirmed it (`recorded`). If that takes too long, the node exits anyway,
 * and its kept attempts continue as after a crash.
 */
export class WorkerHandover {
  readonly #maxWaitMs: number;
  #phase: 'none' | 'preparing' | 'ready' | 'recorded' = 'none';
  #readyAtMs = monoMs(0);
  /** Both are null when their time is over. */
  #votesUntilMs: MonoMs | null = null;
  #waitsUntilMs: MonoMs | null = null;

  constructor(drainMs: number) {
    this.#maxWaitMs = Math.min(limits.handoverRecordMs, drainMs);
  }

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

  begin(nowMs: MonoMs): void {
    this.#phase = 'preparing';
    this.#votesUntilMs = monoMs(nowMs + limits.handoverVoteMs);
  }

  cancel(): void {
    this.#phase = 'none';
  }

  /** Called when the leader has extended a lease that was requested at `sentAtMs`. */
  confirmed(sentAtMs: MonoMs): void {
    if (this.#phase === 'ready' && sentAtMs >= this.#readyAtMs) this.#phase = 'recorded';
  }

  /** `isPrepared`: whether all attempts can continue without this process. Returns true once, to announce that. */
  tick(nowMs: MonoMs, isPrepared: boolean): boolean {
    const becomesReady = this.#phase === 'preparing' && isPrepared;
    if (becomesReady) {
      this.#phase = 'ready';
      this.#readyAtMs = nowMs;
      this.#waitsUntilMs = monoMs(nowMs + this.#maxWaitMs);
    }
    if (nowMs >= (this.#votesUntilMs ?? 0)) this.#votesUntilMs = null;
    if (nowMs >= (this.#waitsUntilMs ?? 0)) this.#waitsUntilMs = null;
    return becomesReady;
  }

  mayExit({ hasStopping, isVoter }: Delays): boolean {
    if (!this.isAnnounced) return false;
    if (this.#waitsUntilMs === null) return true;
    return this.isRecorded && !hasStopping && !(isVoter && this.#votesUntilMs !== null);
  }

  nextDeadline(): MonoMs | null {
    return this.isAnnounced ? earliestOf([this.#votesUntilMs, this.#waitsUntilMs]) : null;
  }
}
