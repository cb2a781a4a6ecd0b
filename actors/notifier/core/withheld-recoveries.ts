import type { JobName } from '../../../src/common/units.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import type { Recovery } from '../../../src/state/problems/job-events.ts';

/**
 * Remembers the recovery messages that weren't sent because their job had already failed again. If the job then succeeds
 * before it reaches `after_failures`, neither the new failure nor its end is reported. Without the withheld message, the
 * recipient would never learn that the job works again.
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

  /** Returns the ID of the problem whose recovery can be sent now. Undefined while the job has an open problem. */
  release(job: JobName): string | undefined {
    const problem = this.#problems.get(job);
    if (problem === undefined || (this.#state.get('jobProblems', job) ?? []).length > 0) return undefined;
    this.#problems.delete(job);
    return problem;
  }
}
