import type { JobName } from '../../../src/common/units.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import type { Recovery } from '../../../src/state/problems/job-events.ts';

/**
 * Remembers the recoveries that weren't sent because their job had failed again. If that failure stays below
 * `after_failures`, its end is no news, so the recipient still needs the end of the earlier trouble.
 */
export class WithheldRecoveries {
  readonly #state: TableReader;
  /** The problem of the latest withheld recovery of each job. */
  readonly #problems = new Map<JobName, string>();

  constructor(state: TableReader) {
    this.#state = state;
  }

  add({ job, problem }: Recovery): void {
    if (problem !== undefined) this.#problems.set(currentName(this.#state, job), problem);
  }

  /** Returns the problem that has to be examined again, once the job has no other trouble. */
  release(job: JobName): string | undefined {
    const problem = this.#problems.get(job);
    if (problem === undefined || (this.#state.get('jobProblems', job) ?? []).length > 0) return undefined;
    this.#problems.delete(job);
    return problem;
  }
}
