import { type JobName, jobName } from '../../../src/common/units.ts';
import { count, flag, listOf, objectOf, text } from '../../../src/encoding/json-schema.ts';
import { hasRoleFor } from '../../../src/state/access/sessions.ts';
import { type AppliedMark, markOf } from '../../../src/state/jobs/applied-records.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

/** Undefined if `apply` has neither saved the job, nor found it unchanged. */
export function appliedMarkOf(state: Pick<StateReads, 'get'>, name: JobName): AppliedMark | undefined {
  const applied = state.get('appliedJobs', name);
  return applied && markOf(applied.disables);
}

const noteAppliedJobs = route('POST /v1/applied-jobs', {
  id: 'noteAppliedJobs',
  summary: 'Record that `apply` has found these jobs in its files. Jobs that the caller may not change are ignored.',
  access: 'operator of their jobs',
  body: {
    ...objectOf({
      jobs: listOf(objectOf({ name: text, disabled: { ...flag, description: 'Whether the file disables the job.' } })),
    }),
    example: '{"jobs":[{"name":"backup","disabled":false}]}',
  },
  invalid: describeError('applied_jobs_invalid', 400, 'The list of jobs is invalid: see the message.'),
  answers: { 200: ['The number of jobs whose `applied` has changed.', objectOf({ changed: count })] },
  errors: writeCodes,
  handle({ body, caller }, { state, writes }: Pick<Services, 'state' | 'writes'>) {
    if (body.jobs.length > jobLimits.filedJobsPerRequest)
      reject('jobs', `jobs can have at most ${jobLimits.filedJobsPerRequest} entries: send several requests`);
    const jobs = body.jobs.flatMap(({ name, disabled }) => {
      const job = isJobName(name) && hasRoleFor(caller, 'operator', name) ? state.job(jobName(name)) : undefined;
      const isChanged = job !== undefined && appliedMarkOf(state, job.name) !== markOf(disabled && job.disabled);
      return isChanged ? [{ name: job.name, disabled }] : [];
    });
    // The first `apply` after the upgrade sends them again.
    if (jobs.length === 0 || isUpgradingFrom013(state)) return { changed: 0 };
    return propose(writes, { type: 'noteFiledJobs', jobs }, () => ({ changed: jobs.length }));
  },
});

export const appliedJobRoutes = [noteAppliedJobs];
