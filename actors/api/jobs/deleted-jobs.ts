import { type JobName, jobName } from '../../../src/common/units.ts';
import { flag, listOf, objectOf, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { versionJson } from '../../../src/state/jobs/definition/job-json.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { indexOfDeletion } from '../../../src/state/jobs/deleted-names.ts';
import { readVersion } from '../../../src/state/jobs/job-changes.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import { refuseJob, type Services } from '../server/services.ts';
import { jobSchema } from './job-schemas.ts';
import { checkSecretsWanted, hideFrom, secretsParameter } from './shown-secrets.ts';

export const limits = {
  /** For this number of days after its deletion, `apply` brings a pruned job back. */
  recentDeletionDays: 7,
} as const;

const DAY_MS = 86_400_000;

const deletedJob = objectOf({
  job: text,
  change: { ...text, description: 'The id of the deletion, with which it can be undone.' },
  deleted_at: time,
  pruned: { ...flag, description: 'Whether `apply --prune` has deleted the job.' },
});

const listDeletedJobs = route('GET /v1/deleted-jobs', {
  id: 'getDeletedJobs',
  summary: 'List the jobs that were deleted in the last seven days, and whose names are still free.',
  access: 'viewer of their jobs',
  answers: { 200: ['The last deletion of each name, oldest first.', listOf(deletedJob)] },
  handle({ caller }, { state, nowMs }: Pick<Services, 'state' | 'nowMs'>) {
    const sinceMs = nowMs() - limits.recentDeletionDays * DAY_MS;
    const found = new Map<JobName, ValueOf<typeof deletedJob>>();
    state.scan('deletedJobs', '', (key, { name: job, by, isPruned = false }) => {
      const change = String(indexOfDeletion(key));
      if (by.atMs >= sinceMs) found.set(job, { job, change, deleted_at: timeOf(by.atMs), pruned: isPruned });
      return true;
    });
    return [...found.values()].filter(({ job }) => mayAccessJob(caller, job) && state.get('jobIds', job) === undefined);
  },
});

const getDeletedJob = route('GET /v1/deleted-jobs/:job', {
  id: 'getDeletedJob',
  summary: 'Get the last deleted job with this name.',
  access: 'viewer of the job',
  query: { secrets: secretsParameter },
  answers: { 200: ['The job.', jobSchema] },
  errors: ['job_not_found'],
  handle({ path, query, caller, call }, { state, secrets }: Pick<Services, 'state' | 'secrets'>) {
    const wantsSecrets = query.secrets === 'shown';
    checkSecretsWanted(caller, wantsSecrets);
    const deleted = isJobName(path.job) ? state.deletedJob(jobName(path.job)) : undefined;
    const job = readVersion((deleted ?? refuseJob(path.job)).former);
    return () => call.json(200, versionJson(wantsSecrets ? job : hideFrom(secrets, caller, job)));
  },
});

export const deletedJobRoutes = [listDeletedJobs, getDeletedJob];
