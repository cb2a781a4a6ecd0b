import { type MonoMs, monoMs, type WallMs, wallNsOf } from '../../src/common/units.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import { plannedPrefix } from '../../src/state/runs/planned-runs.ts';

const limits = {
  /** Number of planned runs that one command starts, so that it takes only some milliseconds. */
  plannedRunsPerStart: 100,
} as const;

/** Maximum interval between two reads, so that newly planned runs are found in time. */
const READ_INTERVAL_MS = 1_000;

/** Starts runs that users have planned for a certain time. */
export class PlannedStarts {
  readonly #reader: Pick<StateReader, 'list' | 'refresh'>;
  #readAtMs = monoMs(0);

  constructor(reader: Pick<StateReader, 'list' | 'refresh'>) {
    this.#reader = reader;
  }

  /**
   * Returns the command that starts the planned runs that are due at `reachedMs`, or null if there are none.
   * `reachedMs` is earlier than `nowMs` while the clock may be wrong. The command can get lost, so it is repeated until
   * the runs are no longer planned.
   */
  takeDue(nowMs: WallMs, atMs: MonoMs, reachedMs: WallMs): MaintenanceCommand | null {
    if (atMs < this.#readAtMs) return null;
    this.#reader.refresh();
    const runs = this.#reader.list('plannedRuns', plannedPrefix, limits.plannedRunsPerStart);
    const due = runs.filter((run) => run.atMs <= reachedMs);
    const next = runs[due.length];
    const nextInMs = next === undefined || next.atMs <= nowMs ? READ_INTERVAL_MS : next.atMs - nowMs;
    this.#readAtMs = monoMs(atMs + Math.min(READ_INTERVAL_MS, nextInMs));
    if (due.length === 0) return null;
    return {
      type: 'startPlannedRuns',
      nowNs: wallNsOf(nowMs),
      runs: due.map((run) => ({ atMs: run.atMs, job: run.job, id: run.id })),
    };
  }

  /** When `takeDue` must be called next, in ms from now. */
  nextInMs(atMs: MonoMs): number {
    return this.#readAtMs - atMs;
  }
}
