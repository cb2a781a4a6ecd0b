import { assert, assertNever } from '../../../src/common/assert.ts';
import { type MonoMs, monoMs } from '../../../src/common/units.ts';
import { executorLimits } from './limits.ts';
import type { JournalWrite } from './types.ts';

export const limits = {
  /** Maximum number of changes in one write of the executor's journal. */
  journalWritesPerCommit: 1_024,
  /**
   * How long non-urgent journal changes are collected before they are written. If the node is killed, the collected
   * ones are lost.
   */
  journalBatchDelayMs: 3,
} as const;

/**
 * Collects changes of the journal and writes them in batches, one batch at a time. If an entry has changed several
 * times, only its latest change is written. Changes that aren't urgent are delayed a little, so that they can be
 * written together with urgent ones.
 */
export class JournalWriter {
  #waiting = new Map<string, JournalWrite>();
  #underWay: ReadonlyMap<string, JournalWrite> | null = null;
  #heldUntilMs: MonoMs | null = null;
  /** The time at which the waiting changes must be written. If the disk is full, they are written later. */
  #dueMs: MonoMs | null = null;

  /** Adds an urgent change, which is written at the next `take`. */
  add(write: JournalWrite): void {
    this.#waiting.set(keyOf(write), write);
    this.#dueMs = monoMs(0);
  }

  /** Adds a change that isn't urgent. It is written after a short delay, or together with an urgent change. */
  addLazily(write: JournalWrite, nowMs: MonoMs): void {
    this.#waiting.set(keyOf(write), write);
    this.#dueMs ??= monoMs(nowMs + limits.journalBatchDelayMs);
  }

  /** Makes all waiting changes urgent, so that they are written without delay. */
  expedite(): void {
    if (this.#waiting.size > 0) this.#dueMs = monoMs(0);
  }

  /** Returns the next batch if it can be written now, otherwise null. */
  take(nowMs: MonoMs): readonly JournalWrite[] | null {
    if (this.#underWay !== null || this.#dueMs === null || nowMs < this.#dueMs) return null;
    if (this.#heldUntilMs !== null && nowMs < this.#heldUntilMs) return null;
    this.#heldUntilMs = null;
    const writes = [...this.#waiting];
    const batch = new Map(writes.slice(0, limits.journalWritesPerCommit));
    this.#waiting = new Map(writes.slice(limits.journalWritesPerCommit));
    if (this.#waiting.size === 0) this.#dueMs = null;
    this.#underWay = batch;
    return [...batch.values()];
  }

  /** Called when the current batch has been stored. Returns the changes in it. */
  written(): Iterable<JournalWrite> {
    assert(this.#underWay !== null, 'a journal write can only end after it was started');
    const writes = this.#underWay.values();
    this.#underWay = null;
    return writes;
  }

  /**
   * Called when the current batch could not be written, because the disk was full. Returns the changes in the batch.
   * Writing them is tried again after a pause.
   */
  failed(nowMs: MonoMs): Iterable<JournalWrite> {
    assert(this.#underWay !== null, 'a journal write can only end after it was started');
    const writes = this.#underWay;
    for (const [key, write] of writes) if (!this.#waiting.has(key)) this.#waiting.set(key, write);
    this.#underWay = null;
    this.#dueMs = monoMs(0);
    this.#heldUntilMs = monoMs(nowMs + executorLimits.journalRetryMs);
    return writes.values();
  }

  /** True if a batch can be written now. */
  get isReady(): boolean {
    return this.#underWay === null && this.#heldUntilMs === null;
  }

  /** True if nothing is left to write, or if the disk is full. */
  get isIdle(): boolean {
    return this.#underWay === null && (this.#waiting.size === 0 || this.#heldUntilMs !== null);
  }

  /**
   * The earliest time at which `take` will return a batch. Null if `take` would already return one now, or if there is
   * nothing to write.
   */
  nextDeadline(): MonoMs | null {
    if (this.#underWay !== null || this.#dueMs === null) return null;
    const laterMs = Math.max(this.#dueMs, this.#heldUntilMs ?? 0);
    return laterMs === 0 ? null : monoMs(laterMs);
  }

  has(write: JournalWrite): boolean {
    const key = keyOf(write);
    return this.#waiting.has(key) || this.#underWay?.has(key) === true;
  }
}

/** A change replaces the earlier changes with the same key. */
export function keyOf(write: JournalWrite): string {
  switch (write.type) {
    case 'epoch':
    case 'term':
      return write.type;
    case 'entry':
      return `attempt ${write.entry.id}`;
    case 'forget':
      return `attempt ${write.id}`;
    default:
      return assertNever(write);
  }
}
