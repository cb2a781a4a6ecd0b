import { type JobName, type MonoMs, monoMs, type WallMs, wallNsOf } from '../../../../common/units.ts';
import type { MaintenanceCommand } from '../../../machine/commands.ts';
import type { StateReader } from '../../../machine/state-reader.ts';
import type { PlannedRunRef } from '../../records.ts';
import { readPlan } from '../find-plan.ts';
import { parseListKey, planLists } from '../plan-keys.ts';

const limits = {
  /** Number of planned runs that one command starts, and of their retries, so that it takes only some milliseconds. */
  plannedRunsPerStart: 200,
} as const;

/** Maximum interval between two reads, so that newly planned runs are found in time. */
const READ_INTERVAL_MS = 1_000;

/** Minimum interval between two commands. Runs that are due a millisecond apart then share a write to the log. */
const BATCH_INTERVAL_MS = 20;

/** Starts runs that users have planned for a certain time. */
export class PlannedStarts {
  readonly #reader: Pick<StateReader, 'get' | 'scan' | 'refresh'>;
  #readAtMs = monoMs(0);
  /** The last entry of the index in the previous command. The command removes it. */
  #proposed: { readonly key: string; readonly atMs: MonoMs } | null = null;

  constructor(reader: Pick<StateReader, 'get' | 'scan' | 'refresh'>) {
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
    if (this.#awaitsCommand(atMs)) {
      this.#readAtMs = monoMs(atMs + BATCH_INTERVAL_MS);
      return null;
    }
    const due: PlannedRunRef[] = [];
    const jobsById = new Map<string, JobName>();
    let nextInMs: number = READ_INTERVAL_MS;
    // Each list gets its share, so that new runs don't wait behind a million retries.
    for (const list of [planLists.due, planLists.retries]) {
      let left: number = limits.plannedRunsPerStart;
      this.#reader.scan('planIndex', list, (key) => {
        const ref = parseListKey(key);
        if (ref.atMs > reachedMs) {
          if (ref.atMs > nowMs) nextInMs = Math.min(nextInMs, ref.atMs - nowMs);
          return false;
        }
        const job = jobsById.get(ref.jobId) ?? readPlan(this.#reader, ref)?.job;
        if (job !== undefined) {
          jobsById.set(ref.jobId, job);
          due.push({ atMs: ref.atMs, job, id: ref.id });
          this.#proposed = { key, atMs };
        }
        left -= 1;
        if (left === 0) nextInMs = Math.min(nextInMs, BATCH_INTERVAL_MS);
        return left > 0;
      });
    }
    this.#readAtMs = monoMs(atMs + (due.length === 0 ? nextInMs : Math.max(BATCH_INTERVAL_MS, nextInMs)));
    if (due.length === 0) return null;
    return {
      type: 'startPlannedRuns',
      nowNs: wallNsOf(nowMs),
      runs: due,
    };
  }

  /** A busy server would only get busier if the same runs were proposed again while it applies the command. */
  #awaitsCommand(atMs: MonoMs): boolean {
    const proposed = this.#proposed;
    if (proposed === null || atMs >= proposed.atMs + READ_INTERVAL_MS) return false;
    return this.#reader.get('planIndex', proposed.key) !== undefined;
  }

  /** When `takeDue` must be called next, in ms from now. */
  nextInMs(atMs: MonoMs): number {
    return this.#readAtMs - atMs;
  }
}
