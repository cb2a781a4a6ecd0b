import type { TimeSliced } from '../../src/common/time-slices.ts';
import { type MonoMs, monoMs } from '../../src/common/units.ts';
import { DecodeError } from '../../src/encoding/msgpack.ts';
import { exitCodes, stopForDisk } from '../../src/runtime/exit-codes.ts';
import type { Context } from '../../src/runtime/types.ts';
import { convertNext } from '../../src/state/conversion/convert-state.ts';
import { findPreviousDamage } from '../../src/state/conversion/previous-hash.ts';
import { needsConversion } from '../../src/state/machine/keys.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { refusedEventError } from '../../src/state/runs/planned/plan-ledger.ts';
import { type Store, StoreFull, withRecoverAdvice } from '../../src/store/port.ts';
import { dayZones } from './day-zones.ts';
import type { StateCommand } from './protocol.ts';

const limits = {
  /** Interval between two log lines about the progress. */
  progressMs: 5_000,
  /** How long to wait for space on the disk. */
  fullRetryMs: 1_000,
} as const;

/** Returns an origin for a converted state. See `StateMeta`. */
export const chooseOrigin = ({ random }: Pick<Context<never>, 'random'>): number => 1 + random.below(2 ** 32 - 1);

/**
 * Converts the state of an earlier release, before any entries are applied to it. Each step is flushed, so that the store
 * can reuse the space of the old records. Meanwhile, the log continues to store entries, and other actors wait for the
 * reply to their subscription.
 */
export class StateConversion {
  static readonly timer = 'convert';
  readonly #context: Context<StateCommand>;
  readonly #store: Store;
  readonly #done: () => void;
  readonly #beganMs: MonoMs;
  readonly #jobs: number;
  /** Null when the state has been verified. */
  #verification: TimeSliced<string | null> | null;
  #converted: number;
  #reportedMs: MonoMs;
  #isFlushing = false;
  #whenStopped: (() => void) | null = null;

  constructor(context: Context<StateCommand>, store: Store, done: () => void) {
    [this.#context, this.#store, this.#done] = [context, store, done];
    this.#beganMs = context.monoNow();
    this.#reportedMs = this.#beganMs;
    this.#verification = findPreviousDamage(store);
    const reader = new StateReader(store);
    this.#jobs = reader.jobCount();
    const last = reader.single('convertedJob');
    this.#converted = last === undefined ? 0 : this.#jobs - reader.jobNamesAfter(last, this.#jobs).length;
    context.log.info('converting the data of an earlier release', { jobs: this.#jobs, converted: this.#converted });
    context.arm(StateConversion.timer, this.#beganMs);
  }

  timerFired(): void {
    const { done, value } = this.#verification?.next() ?? { done: true, value: null };
    if (done !== true) this.#context.arm(StateConversion.timer, this.#context.monoNow());
    else if (value !== null) this.#context.stopNode(exitCodes.stateDiffers, withRecoverAdvice(value));
    else this.#convert();
  }

  #convert(): void {
    this.#verification = null;
    try {
      const { writes, jobs, refusals = [] } = convertNext(this.#store, chooseOrigin(this.#context), dayZones);
      for (const refusal of refusals) this.#context.log.error(refusedEventError, refusal);
      this.#store.publish(writes);
      this.#converted += jobs;
    } catch (error) {
      this.#failed(error);
      return;
    }
    this.#isFlushing = true;
    this.#store.makeDurable((error) => this.#context.enter(() => this.#flushed(error)));
  }

  stop(done: () => void): void {
    this.#context.disarm(StateConversion.timer);
    if (this.#isFlushing) this.#whenStopped = done;
    else done();
  }

  #flushed(error: Error | null): void {
    const context = this.#context;
    const nowMs = context.monoNow();
    this.#isFlushing = false;
    if (this.#whenStopped !== null) this.#whenStopped();
    else if (error !== null) this.#failed(error);
    else if (needsConversion(this.#store)) {
      if (nowMs - this.#reportedMs >= limits.progressMs) {
        context.log.info('converting the data of an earlier release', { jobs: this.#jobs, converted: this.#converted });
        this.#reportedMs = nowMs;
      }
      context.arm(StateConversion.timer, nowMs);
    } else {
      context.log.info('converted the data of an earlier release', {
        jobs: this.#jobs,
        tookMs: Math.round(nowMs - this.#beganMs),
      });
      this.#done();
    }
  }

  #failed(error: unknown): void {
    const context = this.#context;
    if (error instanceof StoreFull) {
      context.log.error('no disk space to convert the data of an earlier release: free disk space', {
        error: error.message,
      });
      context.arm(StateConversion.timer, monoMs(context.monoNow() + limits.fullRetryMs));
    } else if (error instanceof DecodeError)
      context.stopNode(
        exitCodes.stateDiffers,
        withRecoverAdvice(`a record of the state can't be read: ${error.message}`),
      );
    else stopForDisk(context, exitCodes.stateBroken, 'the state store failed', error);
  }
}
