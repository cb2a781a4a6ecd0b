import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { count, listOf, objectOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { indexOfDeletion } from '../../../src/state/jobs/deleted-names.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { countOrphans } from '../../../src/state/runs/planned/plan-lists.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

const ENTRIES_PER_SLICE = 200;

const orphanedRuns = objectOf({
  job: text,
  change: { ...text, description: 'The id of the deletion, with which it can be undone while no job has this name.' },
  planned_runs: { ...count, description: 'Number of runs that have yet to start, or to be retried.' },
});

const listOrphanedRuns = route('GET /v1/orphaned-planned-runs', {
  id: 'getOrphanedPlannedRuns',
  summary: 'List the deleted jobs whose planned runs wait for an undo.',
  access: 'viewer of their jobs',
  answers: { 200: ['The jobs.', listOf(orphanedRuns)] },
  handle:
    ({ caller }, { state, after }: Pick<Services, 'state' | 'after'>) =>
    ({ answer }) =>
      runInSlices(readOrphanedRuns(state), after, (all) => answer(all.filter(({ job }) => mayAccessJob(caller, job)))),
});

export const orphanedPlanRoutes = [listOrphanedRuns];

function* readOrphanedRuns(state: StateReads): TimeSliced<readonly ValueOf<typeof orphanedRuns>[]> {
  const counts = new Map<string, number>();
  let entries = 0;
  for (const [ownId, runs] of countOrphans(state)) {
    // The ID of an instance continues that of its job.
    const [jobId = ''] = ownId.split('@');
    if (runs > 0) counts.set(jobId, (counts.get(jobId) ?? 0) + runs);
    entries += 1;
    if (entries % ENTRIES_PER_SLICE === 0) yield;
  }
  if (counts.size === 0) return [];
  // A job can have been deleted several times. Its last deletion has the latest definition.
  const found = new Map<string, ValueOf<typeof orphanedRuns>>();
  state.scan('deletedJobs', '', (key, { id, name }) => {
    const runs = counts.get(id);
    if (runs !== undefined) found.set(id, { job: name, change: String(indexOfDeletion(key)), planned_runs: runs });
    return true;
  });
  return [...found.values()];
}
