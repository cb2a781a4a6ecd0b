import { jobName } from '../../../src/common/units.ts';
import type { JsonObject } from '../../../src/encoding/json-object.ts';
import { isJsonObject } from '../../../src/encoding/json-object.ts';
import type { Schema } from '../../../src/encoding/json-schema.ts';
import { listOf, named, nullable, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { definedPart } from '../../../src/state/jobs/definition/defined-part.ts';
import { jobJson } from '../../../src/state/jobs/definition/job-json.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { definitionChecksum } from '../../../src/state/jobs/job-changes.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { refuse, reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import { findJob, type Services } from '../server/services.ts';
import {
  applyVersion,
  type Changing,
  changeCodes,
  changed,
  changedSettings,
  findChanges,
  findRestored,
  settingsJson,
  setVersion,
} from './job-changes.ts';
import { jobSchema } from './job-schemas.ts';
import { mergeEdits } from './merge-edits.ts';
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

/** Checks the `version` of a save. Returns the stored job, unless the request has no version, or is for a new job. */
export function findEditedJob(services: Versions, name: string, version: string | undefined): JobRecord | undefined {
  if (version === undefined) return undefined;
  if (version !== 'none') return findJobOfVersion(services, name, version);
  const isTaken = isJobName(name) && services.state.job(jobName(name)) !== undefined;
  return isTaken ? refuse('job_changed', `a job with the name ${name} already exists`) : undefined;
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
  answers: {
    200: ['The job and its version.', objectOf({ version: text, job: jobSchema })],
  },
  errors: ['job_not_found'],
  handle({ path, caller }, services: Versions) {
    const job = findJob(services, path.job);
    return {
      version: versionOf(services, job),
      job: JSON.parse(jobJson(hideFrom(services.secrets, caller, job))),
    };
  },
});

const settings: Schema<JsonObject> = {
  type: 'object',
  read: (given, field) => (isJsonObject(given) ? given : reject(field, `${field} must be a job`)),
};

const mergeJob = route('POST /v1/jobs/:job/merge', {
  id: 'mergeJob',
  summary: 'Combine an edit of an earlier version with the stored job. Nothing is saved.',
  access: 'viewer of the job',
  body: {
    ...objectOf({
      base: settings,
      edited: settings,
      version: optional({ ...text, description: 'The version of `base`.' }),
    }),
    example: '{"base":{"name":"backup"},"edited":{"name":"backup","retries":2}}',
  },
  invalid: 'job_invalid',
  answers: {
    200: [
      'The combined job, which can be saved with this `version`.',
      named(
        'MergedJob',
        objectOf({
          version: text,
          stored: settings,
          merged: settings,
          differences: {
            ...listOf(objectOf({ key: text, theirs: nullable(text), saved: nullable(text) })),
            description: 'The settings that others have changed, each with their value and that in `merged`.',
          },
        }),
      ),
    ],
  },
  errors: ['job_not_found'],
  handle({ path, body: { base, edited, version }, caller }, services: Versions) {
    const job = findJob(services, path.job);
    const stored = definedPart(JSON.parse(jobJson(hideFrom(services.secrets, caller, job))));
    const hidden = version === undefined ? [] : findHiddenChanges(services, job, version);
    const { job: merged, differences } = mergeEdits({ base, mine: edited, theirs: stored }, hidden);
    return {
      version: versionOf(services, job),
      stored,
      merged: definedPart({ ...merged, name: job.name }),
      differences,
    };
  },
});

const previewRestore = route('GET /v1/jobs/:job/changes/:change/restore', {
  id: 'previewJobRestore',
  summary: 'List the settings that restoring a change would change, including those with hidden secrets.',
  access: 'viewer of the job',
  needsLatestState: () => true,
  answers: {
    200: [
      'The differences.',
      objectOf({
        version: optional({ ...text, description: 'That of the job, unless it is deleted.' }),
        settings: changedSettings,
      }),
    ],
  },
  errors: ['job_not_found', 'change_not_found'],
  handle({ path }, services: Versions) {
    const wanted = findRestored(services, path);
    const job = services.state.job(jobName(path.job));
    if (job === undefined) return { settings: [] };
    const settings = settingsJson(job, { ...wanted, name: job.name }, (one) => services.secrets.hide(one));
    return { version: versionOf(services, job), settings };
  },
});

const restoreChange = route('POST /v1/jobs/:job/changes/:change/restore', {
  ...changed,
  id: 'restoreJobChange',
  summary: 'Restore the settings that a job had after a change. `latest` can replace the id of the latest change.',
  query: { version: { ...text, description: 'Fail unless the job still has this version.' } },
  errors: ['change_not_found', ...changeCodes],
  handle(input, services: Changing) {
    const {
      path,
      query: { version },
    } = input;
    const wanted = findRestored(services, path);
    const replaces = version === undefined ? undefined : findJobOfVersion(services, path.job, version);
    return applyVersion(input, services, (done) => setVersion(input, services, wanted, done, replaces));
  },
});

export const jobVersionRoutes = [getJobVersion, mergeJob, previewRestore, restoreChange];
