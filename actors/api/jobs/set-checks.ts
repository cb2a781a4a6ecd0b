import { mapInSlices, runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { jobName } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  objectOf,
  optional,
  type Schema,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { checkJobs, limits as checkLimits } from '../../../src/state/jobs/checks/check-jobs.ts';
import { type CheckContext, type CheckedJob, JobSet } from '../../../src/state/jobs/checks/job-set.ts';
import { decodeJob, explain, submittedJob } from '../../../src/state/jobs/definition/job-json.ts';
import { findJobError } from '../../../src/state/jobs/definition/job-rules.ts';
import { countUndoneRuns } from '../../../src/state/jobs/instances/undone-counts.ts';
import { isSameSetting } from '../../../src/state/jobs/job-changes.ts';
import { LeftPauses } from '../../../src/state/jobs/left-pauses.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import { OwnerChanges } from '../../../src/state/jobs/owner-change.ts';
import { readWaitingRuns } from '../../../src/state/runs/turns/waiting-runs.ts';
import type { Caller } from '../access/authentication.ts';
import { describeNodesLostBy } from '../nodes/lost-nodes.ts';
import { listActivePauses } from '../pauses/pause-json.ts';
import { countOpenPlans, countPlans } from '../runs/remaining-work.ts';
import { describeError } from '../server/errors.ts';
import { reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { DecodedBody } from './job-body.ts';
import { submittedJobSchema } from './job-schemas.ts';
import type { Checking } from './job-warnings.ts';
import { decodeBody } from './jobs.ts';
import { contextAfter, plannedSettings } from './planned-settings.ts';
import { type Rehearsal, rehearseBoth } from './rehearsals.ts';

const limits = {
  /** Maximum number of jobs whose week is simulated, which takes up to a second for each. */
  rehearsedJobs: 200,
} as const;

/** Each job is decoded later, so that its mistakes are reported with those of the others. */
const anyJob: Schema<unknown> = { oneOf: [submittedJobSchema], read: (given) => given };

const givenJob = objectOf({
  job: anyJob,
  short: optional({ ...flag, description: 'Whether texts name its settings as a job file does.' }),
  unchanged: optional({
    ...flag,
    description: 'Whether it is already stored, as in a response or a backup. It only gets warnings and notes.',
  }),
  renamed_from: optional(text),
});

const givenSet = objectOf({
  jobs: listOf(givenJob),
  deleted: optional({ ...listOf(text), description: 'The names of the jobs that will be deleted.' }),
  settings: optional({ ...plannedSettings, description: 'What will be stored before the jobs.' }),
});

const checkSchema = objectOf({
  errors: {
    ...listOf(objectOf({ job: optional(text), text })),
    description: 'Why jobs would be refused. An error about several jobs has no `job`.',
  },
  warnings: listOf(text),
  notes: listOf(text),
  plan: listOf(
    objectOf({
      job: text,
      effects: { ...listOf(text), description: 'What saving the job changes, as sentences.' },
      needs_confirmation: { ...flag, description: 'As in `POST /v1/rehearsals`.' },
    }),
  ),
  deleted: {
    ...listOf(
      objectOf({
        job: text,
        due_plans: { ...count, description: 'Number of planned runs that are due, or wait for a retry.' },
        later_plans: count,
        waiting_deliveries: count,
        waiting_runs: { ...count, description: 'Number of other runs that wait, for example for their hours.' },
        not_done: count,
        needs_each_run: { ...flag, description: 'Whether the job has `latest_only: false`.' },
      }),
    ),
    description: 'The jobs in `deleted` that still have work.',
  },
});
type SetCheck = ValueOf<typeof checkSchema>;

type Sources = Checking & Pick<Services, 'after' | 'node' | 'requests'>;

/** Nothing is changed, so this also works without a leader. */
const checkJobSet = route('POST /v1/job-checks', {
  id: 'checkJobs',
  summary: 'Check jobs that are saved and deleted together, without changing anything.',
  access: 'viewer of their jobs',
  needsLatestState: () => false,
  body: { ...givenSet, example: '{"jobs":[{"job":{"name":"backup","schedule":"0 3 * * *","command":"backup.sh"}}]}' },
  bodyBytes: jobLimits.checkedSetBytes,
  invalid: describeError('job_check_invalid', 400, 'The set of jobs is invalid: see the message.'),
  answers: { 200: ['What is wrong with the jobs, and what saving them would do.', checkSchema] },
  handle({ body, caller }, services: Sources) {
    const { settings = {} } = body;
    const badZone = settings.timezone === undefined ? null : services.rules.timezoneError(settings.timezone);
    if (badZone !== null) reject('settings.timezone', badZone);
    return ({ answer }) =>
      services.requests.listChannels((channels) => {
        const context = contextAfter(services, caller, settings, channels.ok ? channels.value : undefined);
        runInSlices(checkSet({ ...services, rules: context.rules }, caller, body, context), services.after, answer);
      });
  },
});

export const setCheckRoutes = [checkJobSet];

function* checkSet(
  services: Sources,
  caller: Caller | null,
  { jobs, deleted = [], settings }: ValueOf<typeof givenSet>,
  context: CheckContext,
): TimeSliced<SetCheck> {
  const read = yield* mapInSlices(jobs, checkLimits.checkedJobsPerSlice, (given) => readEntry(services, given));
  const set = new JobSet(
    read.flatMap((one) => ('text' in one ? [] : one)),
    context,
  );
  const { errors, warnings, notes, effects } = yield* checkJobs(set);
  const lostNodes = describeNodesLostBy(services, caller, set);
  const rehearsals = yield* rehearseChanges(services, set);
  const plan = [...effects].map(([job, known]) => ({
    job,
    effects: [...(rehearsals.get(job)?.effects ?? []), ...known],
    needs_confirmation: rehearsals.get(job)?.needs_confirmation ?? false,
  }));
  const aboutPlans = [...rehearsals].flatMap(([job, one]) => one.warnings.map((warning) => `job ${job}: ${warning}`));
  return {
    errors: [
      ...read.flatMap((one) => ('text' in one ? one : [])),
      ...errors,
      ...(lostNodes === null ? [] : [{ text: lostNodes }]),
    ],
    warnings: [...aboutPlans, ...warnings],
    notes: [...notesOnChanges(services, set, settings?.summaries ?? []), ...notes],
    plan: plan.filter((one) => one.effects.length > 0 || one.needs_confirmation),
    deleted: yield* findRemainingWork(services, context, deleted),
  };
}

function readEntry(services: Sources, given: ValueOf<typeof givenJob>): CheckedJob | SetCheck['errors'][number] {
  const isSaved = given.unchanged !== true;
  const body = Buffer.from(JSON.stringify(given.job));
  const decoded: DecodedBody = isSaved ? decodeBody(body, services) : decodeJob(body);
  if (!decoded.ok) return { text: explain(decoded) };
  const error = isSaved ? findJobError(decoded.value, services.rules, 'plain') : null;
  if (error !== null) return { job: decoded.value.name, text: error.message };
  const isShort = given.short === true || decoded.isShort === true;
  const { value, unknownKeys } = decoded;
  return { job: submittedJob(value), unknownKeys, isShort, isSaved, formerName: given.renamed_from };
}

/** These determine how often a job runs, or what happens if runs overlap. */
const timingSettings = [
  'schedule',
  'timezone',
  'hours',
  'disabled',
  'concurrency',
  'queueLimit',
  'pool',
  'clockChange',
  'calendars',
  'expiresAt',
  'runTimeout',
] as const;

function* rehearseChanges(services: Sources, set: JobSet) {
  const hasOtherDeadline = (entry: CheckedJob): boolean =>
    set.changes(entry, ['notify']) &&
    !isSameSetting(set.before(entry)?.notify?.doneBy ?? null, entry.job.notify?.doneBy ?? null);
  const changed = new Set([
    // Only new parameters cause warnings, so the limit must not leave them out in favour of other changes.
    ...set.entries.filter((entry) => set.changes(entry, ['params'])),
    ...set.entries.filter((entry) => set.changes(entry, timingSettings) || hasOtherDeadline(entry)),
  ]);
  const rehearsals = new Map<string, Rehearsal>();
  for (const { job, formerName = job.name } of [...changed].slice(0, limits.rehearsedJobs)) {
    rehearsals.set(job.name, yield* rehearseBoth(services, { ...job, name: jobName(formerName) }));
    yield;
  }
  return rehearsals;
}

/** Names the pauses that changed jobs leave, and what stays with their former owners. */
function notesOnChanges(
  { state, rules }: Sources,
  set: JobSet,
  changedSummaries: readonly string[],
): readonly string[] {
  const pauses = new LeftPauses(listActivePauses(state, rules));
  const owners = new OwnerChanges();
  for (const entry of set.entries.filter(({ isSaved, formerName }) => isSaved || formerName !== undefined)) {
    const before = set.before(entry);
    if (before === undefined) continue;
    pauses.add(before, entry.job);
    owners.add(before, entry.job);
  }
  // A summary may be handed over together with its jobs.
  const summaries = state.list('runSummaries').filter(({ name }) => !changedSummaries.includes(name));
  return [...pauses.notes(), ...owners.notes(summaries)];
}

const DELETED_JOBS_PER_SLICE = 100;

function* findRemainingWork(
  { state, nowMs }: Sources,
  context: CheckContext,
  names: readonly string[],
): TimeSliced<SetCheck['deleted']> {
  const found: SetCheck['deleted'][number][] = [];
  for (const [at, name] of names.entries()) {
    if (at % DELETED_JOBS_PER_SLICE === DELETED_JOBS_PER_SLICE - 1) yield;
    const job = context.storedJob?.(name);
    if (job === undefined) continue;
    const { waiting, later } = yield* countPlans(state, job.name, nowMs());
    const work = {
      due_plans: waiting + countOpenPlans(state, job.name),
      later_plans: later,
      waiting_deliveries: job.heldDeliveries,
      waiting_runs: readWaitingRuns(state, job).length,
      not_done: countUndoneRuns(state, job),
    };
    if (Object.values(work).some((runs) => runs > 0))
      found.push({ job: name, ...work, needs_each_run: job.latestOnly === false });
  }
  return found;
}
