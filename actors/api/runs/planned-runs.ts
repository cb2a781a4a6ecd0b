import { instantOfMs } from '../../../src/common/units.ts';
import {
  constant,
  listOf,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { readPlannedRuns, upcomingPlannedRuns } from '../../../src/state/runs/planned-runs.ts';
import type { PlannedRun } from '../../../src/state/runs/records.ts';
import { readLocalTime, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { isListed } from '../access/authentication.ts';
import { writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import { findJob, type Services } from '../server/services.ts';
import { givenParams, inputOf } from './run-input.ts';

type Reads = Pick<Services, 'state' | 'rules'>;

const plannedRun = objectOf({
  id: text,
  job: text,
  at: time,
  params: stringMap,
  by: { ...text, description: 'Name of the token that planned the run.' },
  state: oneOf(['planned', 'not_run']),
  reason: { ...text, description: 'Why the run could not start when it was due. Empty if it is still planned.' },
  definition: {
    ...constant('at_start'),
    description: "The run uses the job's definition at the time when it starts, not the current one.",
  },
});

const planRun = route('POST /v1/jobs/:job/planned-runs', {
  id: 'planRun',
  summary: 'Run a job once at a later time.',
  access: 'runner of the job',
  body: objectOf({
    at: {
      ...text,
      description:
        "A time in RFC 3339, or in the job's time zone: `22:00` for the next 10 p.m., or `2026-12-24 22:00`. Also a duration, such as `90m`.",
      example: '"22:00"',
    },
    params: optional(givenParams),
  }),
  invalid: 'run_invalid',
  answers: { 201: ['The planned run.', plannedRun] },
  errors: ['job_not_found', 'job_disabled', 'limit_reached', 'servers_too_old', ...writeCodes],
  handle({ path, body: { at, params }, caller }, services: Reads & Pick<Services, 'nowMs' | 'uuid' | 'writes'>) {
    const job = findJob(services, path.job);
    const nowMs = services.nowMs();
    const atMs =
      readLocalTime(at, zoneOfJob(services.rules, job), nowMs, 'next') ??
      reject(
        'at',
        'at must be a time such as "22:00" or "2026-12-24 22:00" in the time zone of the job, "2026-12-24T22:00:00Z", or a duration such as "90m"',
      );
    if (atMs <= nowMs) reject('at', 'at must be in the future');
    const id = services.uuid().slice(0, 8);
    const input = inputOf(params) ?? null;
    const run: PlannedRun = { id, job: job.name, atMs, input, by: caller?.name ?? '', failure: '' };
    return propose(services.writes, { type: 'planRun', run }, () => plannedRunJson(services, run));
  },
});

const listPlannedRunsOfJob = route('GET /v1/jobs/:job/planned-runs', {
  id: 'getPlannedRunsByJob',
  summary: 'List the planned runs of a job.',
  access: 'viewer of the job',
  answers: { 200: ['The runs, sorted by time.', listOf(plannedRun)] },
  errors: ['job_not_found'],
  handle({ path }, services: Reads) {
    const { name } = findJob(services, path.job);
    return listRuns(services, ({ job }) => job === name);
  },
});

const listPlannedRuns = route('GET /v1/planned-runs', {
  id: 'getPlannedRuns',
  summary: 'List runs that are planned for a later time, and the latest ones that could not start.',
  access: 'viewer of their jobs',
  answers: { 200: ['The runs, sorted by time.', listOf(plannedRun)] },
  handle: ({ caller }, services: Reads) => listRuns(services, ({ job }) => isListed(caller, job)),
});

const listRuns = (services: Reads, isIncluded: (run: PlannedRun) => boolean) =>
  readPlannedRuns(services.state)
    .filter(isIncluded)
    .map((run) => plannedRunJson(services, run));

const cancelPlannedRun = route('DELETE /v1/jobs/:job/planned-runs/:run', {
  id: 'cancelPlannedRun',
  summary: 'Cancel a planned run.',
  access: 'runner of the job',
  answers: { 200: ['The cancelled run.', plannedRun] },
  errors: ['planned_run_not_found', 'servers_too_old', ...writeCodes],
  handle({ path }, services: Reads & Pick<Services, 'writes'>) {
    const run =
      upcomingPlannedRuns(services.state).find(({ job, id }) => job === path.job && id === path.run) ??
      refuse('planned_run_not_found');
    const { atMs, job, id } = run;
    return propose(services.writes, { type: 'cancelPlannedRun', atMs, job, id }, () => plannedRunJson(services, run));
  },
});

function plannedRunJson(
  { state, rules }: Reads,
  { id, job, atMs, input, by, failure }: PlannedRun,
): ValueOf<typeof plannedRun> {
  const at = instantOfMs(atMs);
  return {
    id,
    job,
    at: formatInstant(at, rules.offsetSeconds(state.job(job)?.timezone ?? '', at)),
    params: input?.params ?? {},
    by,
    state: failure === '' ? 'planned' : 'not_run',
    reason: failure,
    definition: 'at_start',
  };
}

export const plannedRunRoutes = [planRun, listPlannedRunsOfJob, listPlannedRuns, cancelPlannedRun];
