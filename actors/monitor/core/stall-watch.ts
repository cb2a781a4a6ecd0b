import type { MonoMs } from '../../../src/common/units.ts';
import type { HeldRun } from '../../../src/state/runs/waiting/held-runs.ts';

/**
 * Time for which the leader may leave a due job waiting. It is longer than an election, restarts of its actors, and the
 * launches that are due after an outage.
 */
const STALL_MS = 60_000;

export type OverdueRun = Pick<HeldRun, 'job' | 'dueAtMs'>;

/** Decides whether the leader has stopped launching jobs. A leader that launches them late has not. */
export class StallWatch {
  /** The run that has been waiting for the longest time, and since when this is the case. */
  #oldest: { readonly run: OverdueRun; readonly sinceMs: MonoMs } | null = null;

  /** `run`: the earliest run that this server should have launched, if there is one. Must be called every second. */
  isStalled(run: OverdueRun | undefined, nowMs: MonoMs): boolean {
    const before = this.#oldest;
    if (run === undefined) this.#oldest = null;
    else if (before?.run.job !== run.job || before.run.dueAtMs !== run.dueAtMs) this.#oldest = { run, sinceMs: nowMs };
    return this.#oldest !== null && nowMs >= this.#oldest.sinceMs + STALL_MS;
  }
}
