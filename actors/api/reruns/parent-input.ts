import type { StringMap } from '../../../src/common/string-map.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import { STATUS_VALUE } from '../../../src/state/runs/chains/after.ts';
import { keyOfRun, type RunParent } from '../../../src/state/runs/records.ts';
import { lastAttempts } from '../../../src/state/runs/results/run-results.ts';
import { type DateSources, repeatedParams } from './repeated-params.ts';

/**
 * Returns what tells the runs of a child apart: the values that its parents have passed on or, for a parent without
 * values, its parameters. Undefined if there are none, or if the runs of the parents are no longer stored.
 */
export function parentInputOf(
  sources: DateSources,
  parents: readonly RunParent[],
  mayAccessJob: (job: string) => boolean,
): StringMap | undefined {
  const { state } = sources;
  const entries = parents.flatMap(({ job: formerName, runStamp }) => {
    const job = currentName(state, formerName);
    if (!mayAccessJob(job)) return [];
    const values = lastAttempts(state.attemptsByRun({ job, runStamp }))
      .flatMap((attempt) => Object.entries(attempt.values ?? {}))
      .filter(([name]) => name !== STATUS_VALUE);
    if (values.length > 0) return values;
    const run = state.get('runs', keyOfRun(job, runStamp));
    if (run === undefined) return [];
    const work = run.purpose ?? { forMs: run.scheduledAtMs };
    return Object.entries(repeatedParams(sources, job, work, run.input?.params));
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}
