import { type MonoMs, monoMs } from '../../../src/common/units.ts';
import type { Origin } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { stateMachineLimits } from '../../../src/state/machine/limits.ts';
import type {
  AssignItem,
  FinishItem,
  LaunchItem,
  MissedItem,
  ReassignItem,
} from '../../../src/state/runs/command-fields.ts';
import type { Target } from '../../../src/state/runs/records.ts';
import type { Effect, Proposal } from './types.ts';

export const limits = {
  /** Longest time that a launch waits until the previous batch of launches is appended to the log. */
  batchWaitMs: 20,
  /** If launches follow each other at most at this interval, results wait up to this long for the next one. */
  sharedWriteWaitMs: 50,
  /** More results than this would delay the launch with which they are written. */
  sharedWriteResults: 8,
} as const;

export const RETRY_REFUSED_MS = 500;

/**
 * Collects items for a few milliseconds and writes them to the log as one command. After a batch with several items,
 * the next batch waits for a minimum interval. Single items are not delayed by that interval.
 */
export class Batcher<Item> {
  readonly #gatherMs: number;
  readonly #intervalMs: number;
  #items: Item[] = [];
  #dueMs: MonoMs | null = null;
  #notBeforeMs = 0;
  #delayMs = 0;

  constructor(gatherMs: number, intervalMs: number = gatherMs) {
    this.#gatherMs = gatherMs;
    this.#intervalMs = intervalMs;
  }

  get dueMs(): MonoMs | null {
    return this.#dueMs === null ? null : monoMs(this.#dueMs + this.#delayMs);
  }

  /** Delays all batches by `delayMs` because other work is more urgent. 0 ends the delay. */
  wait(delayMs: number): void {
    this.#delayMs = delayMs;
  }

  add(nowMs: MonoMs, item: Item): void {
    this.#items.push(item);
    this.#dueMs ??= monoMs(Math.max(nowMs + this.#gatherMs, this.#notBeforeMs));
  }

  /**
   * Adds items again after their command was refused (because of a full disk or overload), or if its outcome is
   * unknown.
   */
  requeue(nowMs: MonoMs, items: readonly Item[]): void {
    this.#items.push(...items);
    this.#dueMs ??= monoMs(nowMs + RETRY_REFUSED_MS);
  }

  /** Returns all items if the batch is due, otherwise none. */
  take(nowMs: MonoMs): readonly Item[] {
    return this.dueMs === null || this.dueMs > nowMs ? [] : this.takeAll(nowMs);
  }

  get size(): number {
    return this.#items.length;
  }

  takeAll(nowMs: MonoMs): readonly Item[] {
    const items = this.#items;
    this.clear();
    if (items.length > 1) this.#notBeforeMs = nowMs + this.#intervalMs;
    return items;
  }

  clear(): void {
    this.#items = [];
    this.#dueMs = null;
  }
}

/**
 * Observes whether launches follow each other closely. Results can then be written together with the next launch. Each
 * write wakes up five threads on each server, which costs far more than the entry itself.
 */
export class LaunchRhythm {
  #latestMs = Number.NEGATIVE_INFINITY;
  #closeInRow = 0;

  launched(nowMs: MonoMs): void {
    this.#closeInRow = nowMs - this.#latestMs <= limits.sharedWriteWaitMs ? this.#closeInRow + 1 : 0;
    this.#latestMs = nowMs;
  }

  /** Whether another launch will probably follow soon. A few close ones are more likely the parts of a single burst. */
  isSteady(nowMs: MonoMs): boolean {
    return this.#closeInRow >= 3 && nowMs - this.#latestMs <= limits.sharedWriteWaitMs;
  }
}

/**
 * Collects launches while the previous batch is being written to the log. Under load, the batches become larger instead
 * of more frequent.
 */
export class LaunchBatches<Item> {
  readonly #underWay = new Set<number>();
  #waiting: Item[] = [];
  /** Latest time to send the next batch, even if the previous one is still pending. Null if nothing is waiting. */
  #dueMs: MonoMs | null = null;

  get size(): number {
    return this.#waiting.length;
  }

  add(nowMs: MonoMs, items: readonly Item[]): void {
    if (items.length === 0) return;
    for (const item of items) this.#waiting.push(item);
    this.#dueMs ??= monoMs(nowMs + limits.batchWaitMs);
  }

  proposed(proposal: number): void {
    this.#underWay.add(proposal);
  }

  answered(proposal: number): void {
    this.#underWay.delete(proposal);
  }

  /** Returns the next batch, or nothing if the previous one is still pending. */
  take(nowMs: MonoMs): readonly Item[] {
    if (this.#dueMs === null || (this.#underWay.size > 0 && nowMs < this.#dueMs)) return [];
    return this.takeAll();
  }

  /** Returns everything that has been collected, regardless of pending batches. */
  takeAll(): readonly Item[] {
    const batch = this.#waiting;
    this.#waiting = [];
    this.#dueMs = null;
    return batch;
  }

  nextDeadline(): MonoMs | null {
    return this.#dueMs;
  }

  clear(): void {
    this.#underWay.clear();
    this.takeAll();
  }
}

/** Approximate size in bytes of the numbers, tags and lengths in an encoded item. */
const ITEM_BYTES = 100;
const TARGET_BYTES = 16;
/** Size of an encoded interval between two due times. */
const GAP_BYTES = 5;

/**
 * Splits items into lists of about `stateMachineLimits.bytesPerProposal` each, in their order. A larger item gets a separate list.
 */
export function splitIntoChunks<Item>(items: readonly Item[], bytesOf: (item: Item) => number): Item[][] {
  const chunks: Item[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const size = bytesOf(item);
    if (bytes + size > stateMachineLimits.bytesPerProposal) {
      chunks.push([]);
      bytes = 0;
    }
    chunks.at(-1)?.push(item);
    bytes += size;
  }
  return chunks;
}

const targetsBytes = (targets: readonly Target[]): number =>
  targets.reduce((sum, { node }) => sum + node.length + TARGET_BYTES, 0);

export const launchesBytes = (items: readonly LaunchItem[]): number =>
  items.reduce((sum, { name, targets }) => sum + ITEM_BYTES + name.length + targetsBytes(targets), 0);
export const missedBytes = ({ name, reason, gapsMs = [] }: MissedItem): number =>
  ITEM_BYTES + name.length + reason.length + gapsMs.length * GAP_BYTES;
export const assignBytes = (item: AssignItem): number => ITEM_BYTES + item.job.length + targetsBytes(item.targets);
export const reassignBytes = (item: ReassignItem): number => ITEM_BYTES + item.job.length + item.node.length;
export const finishBytes = ({ job, node, output, measured }: FinishItem): number =>
  ITEM_BYTES + job.length + node.length + output.length + (measured?.exchange?.length ?? 0);

/** The proposed commands whose outcome is not known yet. */
export class PendingProposals {
  readonly #pending = new Map<number, Proposal>();
  #last = 0;

  /** Proposes a command and returns the number of the proposal. */
  propose(command: Command, out: Effect[], origin: Origin | null = null): number {
    this.#last += 1;
    this.#pending.set(this.#last, { command, origin });
    out.push({ type: 'propose', proposal: this.#last, command, origin });
    return this.#last;
  }

  /** Removes a pending proposal and returns it. Returns undefined if it is no longer pending. */
  answered(proposal: number): Proposal | undefined {
    const pending = this.#pending.get(proposal);
    this.#pending.delete(proposal);
    return pending;
  }

  /** Removes all pending proposals except manual runs, because their requesters are still waiting for a result. */
  forget(): void {
    for (const [number, { origin }] of this.#pending) if (origin === null) this.#pending.delete(number);
  }
}
