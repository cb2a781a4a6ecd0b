import { type MonoMs, monoMs } from '../../src/common/units.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';

/** Interval at which the leader checks whether the cluster can adopt newer rules, which may take long during an upgrade. */
const CHECK_MS = 500;

/** Requests that the cluster applies the newest rules that all its servers know. The command can get lost, so it is repeated. */
export class RuleAdoption {
  readonly #reader: Pick<StateReader, 'single'>;
  #isDone = false;
  #requested = 0;
  #repeatAtMs = monoMs(0);

  constructor(reader: Pick<StateReader, 'single'>) {
    this.#reader = reader;
  }

  /** Returns the command if it is due. Must be called regularly while this server leads. `level`: that of all servers. */
  takeDue(level: number, atMs: MonoMs): MaintenanceCommand | null {
    if (this.#isDone) return null;
    const adopted = this.#reader.single('ruleLevel') ?? 0;
    this.#isDone = adopted >= commandLevel;
    if (adopted >= level || (level === this.#requested && atMs < this.#repeatAtMs)) return null;
    this.#requested = level;
    this.#repeatAtMs = monoMs(atMs + scheduleLimits.dueRetryMs);
    return { type: 'adoptRules', level };
  }

  /** Returns in how many milliseconds `takeDue` must be called again. */
  nextInMs(): number {
    return this.#isDone ? Number.POSITIVE_INFINITY : CHECK_MS;
  }
}
