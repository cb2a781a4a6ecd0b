import { jobName } from '../../../src/common/units.ts';
import { listOf, objectOf, optional, text, time } from '../../../src/encoding/json-schema.ts';
import { hasRole, hasRoleFor } from '../../../src/state/access/sessions.ts';
import { nameError } from '../../../src/state/jobs/definition/job-rules.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import { LeftPauses } from '../../../src/state/jobs/left-pauses.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { childrenOf } from '../../../src/state/runs/chains/after.ts';
import { findReferencedSecrets } from '../../../src/state/secrets/stored-secrets.ts';
import { isListed } from '../access/authentication.ts';
import { type NodeSources, refuseLostNodes } from '../nodes/lost-nodes.ts';
import { listActivePauses } from '../pauses/pause-json.ts';
import { timeOf } from '../server/answers.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import { findJob, type Services } from '../server/services.ts';

const nameInvalid = describeError('job_name_invalid', 400, 'The new name is invalid: see the message.');
const nameNotFound = describeError(
  'former_name_not_found',
  404,
  'No renamed job had this name: GET /v1/former-names lists all former names.',
);

const renameJob = route('POST /v1/jobs/:job/rename', {
  id: 'renameJob',
  summary:
    'Rename a job. It keeps its history, and everything that names the job is updated. Its current runs continue.',
  access: 'operator of the job',
  body: { ...objectOf({ name: { ...text, description: 'The new name.' } }), example: '{"name":"nightly-backup"}' },
  invalid: nameInvalid,
  answers: {
    200: [
      'The job was renamed.',
      objectOf({
        name: text,
        former: { ...text, description: 'The former name. It can only be used for a new job after it is released.' },
        updated: { ...listOf(text), description: 'Jobs that run after this one, and now contain its new name.' },
        notes: optional({
          ...listOf(text),
          description: 'Pauses that no longer select the job, and secrets that its new team may not use.',
        }),
      }),
    ],
  },
  errors: ['job_not_found', 'job_exists', 'backfill_running', 'servers_too_old', ...writeCodes],
  handle({ path, body: { name }, caller }, services: NodeSources & Pick<Services, 'writes' | 'nowMs' | 'rules'>) {
    const job = findJob(services, path.job);
    const error = nameError(name);
    if (error !== null) reject('name', error);
    if (!hasRoleFor(caller, 'operator', name))
      refuse('not_allowed', `renaming a job requires the role operator for both names, also for ${name}`);
    const to = jobName(name);
    const loss = refuseLostNodes(services, caller, { ...job, name: to }, job);
    if (loss !== null) refuse(loss.code, loss.message);
    const updated = childrenOf(services.state, job).map((child) => child.name);
    const pauses = new LeftPauses(listActivePauses(services.state, services.rules));
    pauses.add(job, { ...job, name: to });
    const notes = [...pauses.notes(), ...notesOnSecrets(services.state, job, name)];
    return propose(services.writes, { type: 'renameJob', name: job.name, to, nowMs: services.nowMs() }, () => ({
      name,
      former: job.name,
      updated,
      notes: notes.length === 0 ? undefined : notes,
    }));
  },
});

/** Whoever changes a job needs the role operator for its secrets, and their names stay the same. */
function notesOnSecrets(state: Services['state'], job: JobRecord, to: string): readonly string[] {
  const grants = [...state.list('tokens'), ...(state.single('loginGroups') ?? [])];
  const teams = grants
    .filter((grant) => hasRole(grant, 'operator') && to.startsWith(grant.jobs) && !job.name.startsWith(grant.jobs))
    .map(({ jobs }) => jobs);
  return [...new Set(teams)].flatMap((prefix) => {
    const foreign = findReferencedSecrets(job).filter((secret) => !secret.startsWith(prefix));
    if (foreign.length === 0) return [];
    return `Operators of ${prefix} can't change the job while it uses ${foreign.join(' and ')}. Use secrets whose names begin with ${prefix} instead`;
  });
}

const formerName = objectOf({
  name: { ...text, description: 'The former name.' },
  job: { ...text, description: 'The current name of the job.' },
  at: time,
  by: { ...text, description: 'Name of the token that renamed the job.' },
});

const listFormerNames = route('GET /v1/former-names', {
  id: 'getFormerNames',
  summary: 'List the former names of renamed jobs. They can only be used for new jobs after they are released.',
  access: 'viewer of their jobs',
  answers: { 200: ['The former names.', listOf(formerName)] },
  handle: ({ caller }, { state }: Pick<Services, 'state'>) =>
    state.list('formerNames').flatMap(({ name, atMs, by }) => {
      const job = currentName(state, name);
      const isShown = isListed(caller, job) && state.job(job) !== undefined;
      return isShown ? [{ name, job, at: timeOf(atMs), by }] : [];
    }),
});

const releaseName = route('DELETE /v1/former-names/:name', {
  id: 'releaseName',
  summary: 'Release the former name of a renamed job, so that another job can be created with it.',
  access: 'operator of the job',
  answers: { 200: ['The name was released.', objectOf({ name: text })] },
  errors: [nameNotFound, 'servers_too_old', ...writeCodes],
  handle({ path: { name } }, { state, writes }: Pick<Services, 'state' | 'writes'>) {
    if (nameError(name) !== null || state.get('formerNames', name) === undefined) refuse(nameNotFound);
    return propose(writes, { type: 'releaseName', name: jobName(name) }, () => ({ name }));
  },
});

export const jobNameRoutes = [renameJob, listFormerNames, releaseName];
