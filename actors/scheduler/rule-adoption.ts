import { type MonoMs, monoMs, type WallMs } from '../../src/common/units.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';

/**
 * Intervals at which the leader checks whether the cluster has adopted the rules, which may take long during an upgrade,
 * and whether the last step of the conversion was applied.
 */
const ADOPTION_MS = 500;
const STEP_MS = 20;

/**
 * After an upgrade, requests that the cluster begins to apply the rules of this release, and that it converts its history
 * step by step. The dispatcher drops these commands while any server in the cluster is too old for them, so they are
 * repeated.
 */
export class RuleAdoption {
  readonly #reader: Pick<StateReader, 'single'>;
  #isDone = false;
  /** The last command, and when it is repeated if it hasn't been applied. */
  #requested = '';
  #repeatAtMs = monoMs(0);

  constructor(reader: Pick<StateReader, 'single'>) {
    this.#reader = reader;
  }

  /** Whether the cluster applies the rules of this level. If not, a server may be too old for its commands. */
  has(level: number): boolean {
    return (this.#reader.single('ruleLevel') ?? 0) >= level;
  }

  /** Returns the next command if it is due. Must be called regularly while this server leads. */
  takeDue(nowMs: WallMs, atMs: MonoMs): MaintenanceCommand | null {
    const next = this.#isDone ? null : this.#next(nowMs);
    if (next === null) {
      this.#isDone = true;
      return null;
    }
    const key = next.type === 'recordPastResults' ? next.after : next.type;
    if (key === this.#requested && atMs < this.#repeatAtMs) return null;
    this.#requested = key;
    this.#repeatAtMs = monoMs(atMs + scheduleLimits.dueRetryMs);
    return next;
  }

  /** Returns in how many milliseconds `takeDue` must be called again. */
  nextInMs(): number {
    if (this.#isDone) return Number.POSITIVE_INFINITY;
    return this.#requested === 'adoptRules' ? ADOPTION_MS : STEP_MS;
  }

  #next(nowMs: WallMs): MaintenanceCommand | null {
    if (!this.has(commandLevel)) return { type: 'adoptRules', level: commandLevel };
    const after = this.#reader.single('pastResults');
    return after === null ? null : { type: 'recordPastResults', after: after ?? '', nowMs };
  }
}
