import { jobName } from '../../../src/common/units.ts';
import { listOf, objectOf, text } from '../../../src/encoding/json-schema.ts';
import { jobJson } from '../../../src/state/jobs/definition/job-json.ts';
import { definitionChecksum } from '../../../src/state/jobs/job-changes.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import { findJob, type Services } from '../server/services.ts';
import { findChanges, settingsJson } from './job-changes.ts';
import { jobSchema } from './job-schemas.ts';
import { hideFrom } from './shown-secrets.ts';

type Versions = Pick<Services, 'state' | 'secrets'>;

/** Identifies the settings of a job after one of its changes. Its creation is the change 0. */
const nameOfChange = ({ state }: Versions, job: JobRecord, change: number): string =>
  `${state.get('jobIds', job.name) ?? ''}.${change}.`;

/**
 * The checksum notices changes that no user has requested, such as those of an upgrade. It leaves out the secrets,
 * because a viewer could use it to guess them.
 */
function versionOf(services: Versions, job: JobRecord): string {
  const latestChange = services.state.jobChanges(job.name)[0]?.index ?? 0;
  return `${nameOfChange(services, job, latestChange)}${definitionChecksum(services.secrets.hide(job))}`;
}

/** Returns the stored job if it still has this version. Otherwise, refuses the request. */
export function findJobOfVersion(services: Versions, name: string, version: string): JobRecord {
  const job = services.state.job(jobName(name));
  if (job !== undefined && versionOf(services, job) === version) return job;
  return refuse('job_changed', `job ${name} was changed or deleted after you read it: read it again`);
}

/** If that version is no longer stored, each hidden value may have changed. */
function findHiddenChanges(services: Versions, job: JobRecord, version: string): readonly string[] {
  const { state, secrets } = services;
  const change = findChanges(state, job.name).find(({ id }) => version.startsWith(nameOfChange(services, job, id)));
  const settings = settingsJson(change?.after ?? secrets.hide(job), job, (one) => secrets.hide(one));
  return settings.filter(({ before, after }) => before === after).map(({ key }) => key);
}

const getJobVersion = route('GET /v1/jobs/:job/version', {
  id: 'getJobVersion',
  summary: 'Get a job with its `version`. Saving it with `?version=` then fails if somebody else has changed it.',
  access: 'viewer of the job',
  needsLatestState: () => true,
  query: { since: { ...text, description: 'An earlier version, for `hidden_changes`.' } },
  answers: {
    200: [
      'The job and its version.',
      objectOf({
        version: text,
        hidden_changes: {
          ...listOf(text),
          description: 'The settings in which only a hidden secret has changed, such as `executor_config.headers`.',
        },
        job: jobSchema,
      }),
    ],
  },
  errors: ['job_not_found'],
  handle({ path, query, caller }, services: Versions) {
    const job = findJob(services, path.job);
    return {
      version: versionOf(services, job),
      hidden_changes: query.since === undefined ? [] : findHiddenChanges(services, job, query.since),
      job: JSON.parse(jobJson(hideFrom(services.secrets, caller, job))),
    };
  },
});

export const jobVersionRoutes = [getJobVersion];
