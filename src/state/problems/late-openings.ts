import type { Stamp } from '../../common/units.ts';
import { type Change, isLateStart } from '../machine/changes.ts';
import type { Run } from '../runs/records.ts';

/**
 * Finds the runs that a command has begun late. Whether a run began late depends on all its attempts, so asking for each of
 * thousands of nodes that return after an outage would take quadratic time.
 */
export class LateOpenings {
  readonly #countByRun = new Map<Stamp, number>();

  /** The changes of the command begin at `first`. */
  constructor(changes: readonly Change[], first: number) {
    for (const change of changes.slice(first)) {
      if (change.type !== 'attemptOpened' || !isLateStart(change)) continue;
      const { runStamp } = change.start;
      this.#countByRun.set(runStamp, (this.#countByRun.get(runStamp) ?? 0) + 1);
    }
  }

  /** Returns true if the command has opened all attempts of the run late, but only in the first call for that run. */
  takeBeginning({ runStamp, attempts, more }: Run): boolean {
    const count = this.#countByRun.get(runStamp) ?? 0;
    this.#countByRun.delete(runStamp);
    return count >= attempts.length + (more?.count ?? 0);
  }
}
