import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { isVisibleWithoutJobs, jobOfCause } from '../../../src/state/problems/causes.ts';
import type { Problem } from '../../../src/state/problems/records.ts';

/**
 * Whether a problem that affects none of a reader's runs is shown. Everybody may see the nodes, and a refused webhook is
 * shown to those who may see its job. `owner`: the selected team, or empty.
 */
export function isShownWithoutJobs(state: StateReads, { cause }: Problem, prefix: string, owner: string): boolean {
  const job = jobOfCause(cause);
  if (job === undefined) return owner === '' && isVisibleWithoutJobs(cause, prefix);
  return job.startsWith(prefix) && (owner === '' || state.job(job)?.owner === owner);
}
