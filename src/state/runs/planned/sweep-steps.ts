import { type MonoMs, monoMs, type WallMs } from '../../../common/units.ts';
import type { MaintenanceCommand } from '../../machine/commands.ts';
import type { StateReader } from '../../machine/state-reader.ts';
import { firstKeys } from './find-plan.ts';
import { expiryLists, parseListKey } from './plan-keys.ts';
import { activeSweeps } from './plan-lists.ts';

const READ_INTERVAL_MS = 1_000;
/** Minimum interval between two commands, so that they don't delay other jobs. */
const STEP_INTERVAL_MS = 20;
/** On a busy server, other commands remove the expired keys within this time. */
const EXPIRY_DELAY_MS = 60_000;

type Reader = Pick<StateReader, 'get' | 'scan' | 'single' | 'refresh'>;

/** Proposes the steps of sweeps, and the expiry of keys. */
export class SweepSteps {
  readonly #reader: Reader;
  #readAtMs = monoMs(0);
  #proposed: { readonly task: string; readonly atMs: MonoMs } | null = null;

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  /** `reachedMs` is earlier than `nowMs` while the clock may be wrong. */
  takeDue(nowMs: WallMs, atMs: MonoMs, reachedMs: WallMs): MaintenanceCommand | null {
    if (atMs < this.#readAtMs) return null;
    this.#reader.refresh();
    const task = this.#nextTask(reachedMs);
    this.#readAtMs = monoMs(atMs + (task === undefined ? READ_INTERVAL_MS : STEP_INTERVAL_MS));
    if (task === undefined) {
      this.#proposed = null;
      return null;
    }
    // A command can get lost, but a busy server would only get busier if it were repeated at once.
    if (this.#proposed?.task === task && atMs < this.#proposed.atMs + READ_INTERVAL_MS) return null;
    this.#proposed = { task, atMs };
    return { type: 'sweepPlans', nowMs, reachedMs };
  }

  /** When `takeDue` must be called next, in ms from now. Without a task, the scheduler's other turns suffice. */
  nextInMs(atMs: MonoMs): number {
    return this.#proposed === null ? Number.POSITIVE_INFINITY : this.#readAtMs - atMs;
  }

  /** Returns a text that changes with each step. Undefined if there is nothing to do. */
  #nextTask(reachedMs: WallMs): string | undefined {
    const reader = this.#reader;
    for (const [jobId, { steps }] of activeSweeps(reader, 1)) return `${jobId} ${steps}`;
    const oldest = expiryLists.flatMap((list) => firstKeys(reader, 'planIndex', list, 1));
    return oldest.find((key) => parseListKey(key).atMs + EXPIRY_DELAY_MS <= reachedMs);
  }
}
