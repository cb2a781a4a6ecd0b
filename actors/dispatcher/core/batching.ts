import { type MonoMs, monoMs } from '../../../src/common/units.ts';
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
  /** Longest time that launches wait until the nodes have room for them, see `BurstPace`. */
  pacedWaitMs: 150,
  /** Longest time that a result waits if it isn't urgent. */
  resultWaitMs: 250,
  /** More results than this would delay the launch with which they are written. */
  sharedWriteResults: 8,
} as const;

export const RETRY_REFUSED_MS = 500;

/**
 * Collects items and writes them to the log as one command. An urgent item waits for a few milliseconds. After a batch
 * with several urgent items, it also waits for a minimum interval.
 */
export class Batcher<Item> {
  readonly #gatherMs: number;
  readonly #intervalMs: number;
  #items: Item[] = [];
  #urgentCount = 0;
  #dueMs: MonoMs | null = null;
  #notBeforeMs = 0;
  #retryAtMs = 0;

  constructor(gatherMs: number, intervalMs: number = gatherMs) {
    this.#gatherMs = gatherMs;
    this.#intervalMs = intervalMs;
  }

  get dueMs(): MonoMs | null {
    return this.#dueMs === null ? null : monoMs(Math.max(this.#dueMs, this.#retryAtMs));
  }

  get isUrgent(): boolean {
    return this.#urgentCount > 0;
  }

  add(nowMs: MonoMs, item: Item, isUrgent = true): void {
    this.#items.push(item);
    this.#dueMs ??= monoMs(nowMs + limits.resultWaitMs);
    if (isUrgent) this.hurry(nowMs);
  }

  /** Makes the collected items urgent. */
  hurry(nowMs: MonoMs): void {
    if (this.#dueMs === null) return;
    this.#urgentCount += 1;
    this.#dueMs = monoMs(Math.min(this.#dueMs, Math.max(nowMs + this.#gatherMs, this.#notBeforeMs)));
  }

  /**
   * Adds items again after their command was refused (because of a full disk or overload), or if its outcome is
   * unknown.
   */
  requeue(nowMs: MonoMs, items: readonly Item[]): void {
    if (this.#dueMs === null) this.#retryAtMs = nowMs + RETRY_REFUSED_MS;
    for (const item of items) this.add(nowMs, item);
  }

  /**
   * Returns all items if the batch is due, otherwise none. `canShareWrite`: another command is written now, so the items
   * cost no further write.
   */
  take(nowMs: MonoMs, canShareWrite = false): readonly Item[] {
    if (this.#dueMs === null || nowMs < this.#retryAtMs) return [];
    const items = this.#items;
    const isShared = canShareWrite && (this.isUrgent || items.length <= limits.sharedWriteResults);
    if (nowMs < this.#dueMs && !isShared) return [];
    if (this.#urgentCount > 1) this.#notBeforeMs = nowMs + this.#intervalMs;
    this.clear();
    return items;
  }

  clear(): void {
    this.#items = [];
    this.#urgentCount = 0;
    this.#dueMs = null;
    this.#retryAtMs = 0;
  }
}

/**
 * Collects launches while the previous batch is being written to the log. Under load, the batches become larger instead
 * of more frequent.
 */
export class LaunchBatches<Item> {
  readonly #underWay = new Set<number>();
  #waiting: Item[] = [];
  /** When the first of the waiting items was added. Null if nothing is waiting. */
  #sinceMs: MonoMs | null = null;
  #maxWaitMs: number = limits.batchWaitMs;

  get size(): number {
    return this.#waiting.length;
  }

  add(nowMs: MonoMs, items: readonly Item[]): void {
    if (items.length === 0) return;
    for (const item of items) this.#waiting.push(item);
    this.#sinceMs ??= nowMs;
  }

  proposed(proposal: number): void {
    this.#underWay.add(proposal);
  }

  answered(proposal: number): void {
    this.#underWay.delete(proposal);
  }

  /** Returns the next batch, or nothing if the previous one is still pending, or if it would be ahead of the nodes. */
  take(nowMs: MonoMs, isAhead: (items: readonly Item[]) => boolean = () => false): readonly Item[] {
    if (this.#sinceMs === null) return [];
    const isPaced = isAhead(this.#waiting);
    this.#maxWaitMs = isPaced ? limits.pacedWaitMs : limits.batchWaitMs;
    const shouldWait = isPaced || this.#underWay.size > 0;
    if (shouldWait && nowMs < this.#sinceMs + this.#maxWaitMs) return [];
    return this.takeAll();
  }

  /** Returns everything that has been collected, regardless of pending batches. */
  takeAll(): readonly Item[] {
    const batch = this.#waiting;
    this.#waiting = [];
    this.#sinceMs = null;
    this.#maxWaitMs = limits.batchWaitMs;
    return batch;
  }

  nextDeadline(): MonoMs | null {
    return this.#sinceMs === null ? null : monoMs(this.#sinceMs + this.#maxWaitMs);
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

type ProposalOptions = Partial<Pick<Extract<Effect, { type: 'propose' }>, 'origin' | 'canWait'>>;

/** The proposed commands whose outcome is not known yet. */
export class PendingProposals {
  readonly #pending = new Map<number, Proposal>();
  #last = 0;

  /** Proposes a command and returns the number of the proposal. */
  propose(command: Command, out: Effect[], { origin = null, canWait = false }: ProposalOptions = {}): number {
    this.#last += 1;
    this.#pending.set(this.#last, { command, origin });
    out.push({ type: 'propose', proposal: this.#last, command, origin, ...(canWait ? { canWait } : {}) });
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
