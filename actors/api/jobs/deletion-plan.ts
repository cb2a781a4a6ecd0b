import { mapInSlices, runInSlices } from '../../../src/common/time-slices.ts';
import { count, listOf, objectOf, text } from '../../../src/encoding/json-schema.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { countUndoneRuns } from '../../../src/state/jobs/instances/undone-counts.ts';
import { childrenOf } from '../../../src/state/runs/chains/after.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { limits as bulkLimits } from './bulk-changes.ts';

/** Reading this many jobs takes a few milliseconds. */
const JOBS_PER_SLICE = 100;

const planDeletion = route('POST /v1/deletion-plans', {
  id: 'planDeletion',

  summary: 'List what speaks against deleting some jobs. Nothing is deleted.',
  access: 'operator of their jobs',
  body: {
    ...objectOf({ names: { ...listOf(text), maxItems: bulkLimits.bulkChangeNames } }),
    example: '{"names":["backup"]}',
  },
  invalid: 'job_invalid',
  answers: {
    200: [
      'Only the jobs with runs that are not done, or with children that would remain.',
      listOf(
        objectOf({
          job: text,
          not_done: count,
          children: { ...listOf(text), description: 'They prevent the deletion.' },
          hidden_children: { ...count, description: 'Number of further children, which you may not see.' },
        }),
      ),
    ],
  },
  handle({ body: { names }, caller }, { state, after }: Pick<Services, 'state' | 'after'>) {
    const deleted = new Set(names);
    const describe = (name: string) => {
      const job = isJobName(name) && mayAccessJob(caller, name) ? state.job(name) : undefined;
      if (job === undefined) return [];
      const all = childrenOf(state, job).map((child) => child.name);
      const visible = all.filter((child) => mayAccessJob(caller, child));
      const children = visible.filter((child) => !deleted.has(child));
      const hidden = all.length - visible.length;
      const notDone = countUndoneRuns(state, job) + job.heldDeliveries;
      return notDone + children.length + hidden === 0
        ? []
        : [{ job: name, not_done: notDone, children, hidden_children: hidden }];
    };
    return ({ answer }) =>
      runInSlices(mapInSlices(deleted, JOBS_PER_SLICE, describe), after, (jobs) => answer(jobs.flat()));
  },
});

export const deletionPlanRoutes = [planDeletion];
