import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { instantOfMs, type JobName, jobName, type WallMs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { goDurationMs } from '../../../src/encoding/go-text.ts';
import {
  constant,
  count,
  flag,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { describeFailure } from '../../../src/notifications/ending-texts.ts';
import { isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import {
  instanceName,
  isInstanceName,
  jobOfInstance,
  nodeOfInstance,
} from '../../../src/state/jobs/instances/names.ts';
import { isDotSegment } from '../../../src/state/jobs/params.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { PlanSetting } from '../../../src/state/runs/command-fields.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { isRunKey, reusedKeyMessage } from '../../../src/state/runs/launch/run-keys.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { otherTimeMessage, limits as requestLimits } from '../../../src/state/runs/planned/apply-planned-run.ts';
import { cancellationsOf } from '../../../src/state/runs/planned/cancel-prefix.ts';
import {
  findPlan,
  hasJob,
  planOfKey,
  readPlan,
  waitingAttemptsOfRun,
} from '../../../src/state/runs/planned/find-plan.ts';
import { openRetriesOf } from '../../../src/state/runs/planned/hurry-retries.ts';
import { entriesOfPhase, type IndexedPhase, isPhasePosition } from '../../../src/state/runs/planned/phase-lists.ts';
import { countPlansUntil, countSleepers } from '../../../src/state/runs/planned/plan-counts.ts';
import { isKeyFree } from '../../../src/state/runs/planned/plan-expiry.ts';
import { holdsPlansOf } from '../../../src/state/runs/planned/plan-holds.ts';
import {
  countUpcoming,
  failedPlans,
  isPosition,
  type KeyRange,
  keysOfJobId,
  plansWithPrefix,
  type UpcomingRef,
  upcomingRefs,
} from '../../../src/state/runs/planned/plan-lists.ts';
import { type PlanState, planStates } from '../../../src/state/runs/planned/plan-state.ts';
import {
  hasBegun,
  hasFailedToStart,
  hasLastAttempt,
  isApart,
  isCancelled,
  isEndedByOperator,
  isSamePlan,
  type PlannedRecord,
  recordOfPlan,
} from '../../../src/state/runs/planned/planned-record.ts';
import {
  enderOf,
  isDealtWith,
  phaseOf,
  shownTries,
  withLatestTry,
} from '../../../src/state/runs/planned/shown-plans.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import { dueOutcomes, type PlannedRun } from '../../../src/state/runs/records.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { JOBS_PER_SLICE } from '../../../src/state/runs/storage/active-runs.ts';
import { firstAllowedMs, openingsOf } from '../../../src/state/runs/timing/may-start.ts';
import { readLocalTime, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { isCancellable, offered, omitIfEmpty, rowActions } from '../access/actions.ts';
import { isListed } from '../access/authentication.ts';
import { writeCodes } from '../server/documentation.ts';
import type { Failure } from '../server/outcomes.ts';
import { page } from '../server/query.ts';
import { Refusal, refuse, reject } from '../server/refusals.ts';
import type { QueryValues, Reply } from '../server/route.ts';
import { propose, route } from '../server/route.ts';
import { findJobOrInstance, findJobToStart, type Services } from '../server/services.ts';
import { explainedJson, perhapsExplained } from './launch-schemas.ts';
import { countOpenPlans, countPlans } from './remaining-work.ts';
import { givenParams, inputOf, readRunKey } from './run-input.ts';
import { type Placing, refuseUntaggedPlan } from './untagged-plans.ts';

const limits = {
  /** Maximum number of runs that are still planned on one page. */
  listedPlans: 1_000,
} as const;

type Reads = Pick<Services, 'state' | 'rules'>;
type Listing = Reads & Pick<Services, 'after'>;

export const plannedRun = named(
  'PlannedRun',
  objectOf({
    id: { ...text, description: 'The `Idempotency-Key` of the request or, if it had none, a random text.' },
    job: text,
    at: time,
    params: stringMap,
    by: { ...text, description: 'Name of the token that planned the run.' },
    state: {
      ...oneOf(['planned', 'not_run', 'cancelled', 'started']),
      description: 'Without `prefix` or `phase`, lists only contain runs that are `planned` or `not_run`.',
    },
    phase: { ...oneOf(planStates), description: 'Where the run is between its plan and its end.' },
    attempts: optional({ ...count, description: 'Number of attempts of the run, or of its latest rerun.' }),
    last_error: optional({ ...text, description: 'Why the latest attempt that has failed did so, in one line.' }),
    next_attempt_at: optional({ ...time, description: 'Only in the phase `retrying`.' }),
    ended_by: optional({ ...text, description: 'Name of the token that has cancelled, stopped or dismissed the run.' }),
    changed: optional({ ...flag, description: 'Only in responses to changes: false if the request had no effect.' }),
    reason: { ...text, description: 'Why the run could not start when it was due. Empty if it is still planned.' },
    ...perhapsExplained,
    run: optional({ ...text, description: 'Id of the run, once it has started, or of its latest rerun.' }),
    result: optional({
      ...oneOf(dueOutcomes),
      description: 'How the run has ended, or `succeeded` if a rerun has done its work.',
    }),
    ended_at: optional(time),
    cursor: optional({
      ...text,
      description: 'Only in lists: the value of `after` for the page that follows this run.',
    }),
    actions: rowActions('cancel', 'Only in the list of a job, if the caller can cancel the run.'),
    definition: {
      ...constant('at_start'),
      description: "The run uses the job's definition at the time when it starts, not the current one.",
    },
  }),
);

export const wishMembers = {
  at: {
    ...text,
    description:
      "A time in RFC 3339, or in the job's time zone: `22:00` for the next 10 p.m., or `2026-12-24 22:00`. Also `now`, or a duration such as `90m`. A date and time up to an hour ago mean now.",
    example: '"22:00"',
  },
  params: optional(givenParams),
};
const wish = named('PlannedRunRequest', objectOf(wishMembers));

/** Null unless the time is given as a duration. `now` is the shortest one. */
const delayMsOf = (at: string): number | null => (at === 'now' ? 0 : goDurationMs(at));

const isDated = (at: string): boolean => /^\d{4}-/.test(at);

function startTime(services: Reads & Pick<Services, 'nowMs'>, job: JobRecord, at: string): WallMs {
  const nowMs = services.nowMs();
  if (delayMsOf(at) === 0) return nowMs;
  const atMs =
    readLocalTime(at, zoneOfJob(services.rules, job), nowMs, 'next') ??
    reject(
      'at',
      'at must be a time such as "22:00" or "2026-12-24 22:00" in the time zone of the job, "2026-12-24T22:00:00Z", or a duration such as "90m"',
    );
  const mayHavePassed = isDated(at) && nowMs - atMs <= runLimits.latePlanMs;
  return atMs > nowMs || mayHavePassed
    ? atMs
    : reject('at', 'at must be in the future, or a date and time that are at most an hour ago');
}

/** Compares the time in a repeated request with that of the stored run, which may have passed by now. */
function compareTime({ rules }: Reads, job: JobRecord, { plan, scheduledAtMs }: PlannedRecord, at: string) {
  if (at === plan.timeText) return 'same';
  if (delayMsOf(at) !== null) return 'different';
  const statedMs = readLocalTime(at, zoneOfJob(rules, job), wallMs(scheduledAtMs - 1_000), 'next');
  if (statedMs === null || Math.abs(statedMs - scheduledAtMs) >= 1_000) return 'different';
  return statedMs > scheduledAtMs ? 'slightly_later' : 'same';
}

function checkKey(key: string, name: string): void {
  if (key.includes('/') || isDotSegment(key))
    refuse('run_invalid', `${name} of a planned run becomes part of a path, so it can't contain /, or be "." or ".."`);
}

/** Returns the run that holds a key. If only its result is still stored, `reuse` lets a command take the key from it. */
function holderOf({ state, nowMs }: Reads & Pick<Services, 'nowMs'>, job: JobRecord, key: string) {
  const holder = key === '' ? undefined : planOfKey(state, job.name, key);
  const stored = holder && findPlan(state, job.name, key);
  const isFree = holder !== undefined && isApart(holder.run) && isKeyFree(holder, nowMs());
  return { stored, known: isFree ? undefined : stored, reuse: isFree ? { nowMs: nowMs() } : {} };
}

const planRun = route('POST /v1/jobs/:job/planned-runs', {
  id: 'planRun',
  summary: 'Run a job once at a later time.',
  access: 'runner of the job',
  headers: [
    {
      name: 'Idempotency-Key',
      description:
        'Your own id for the run. Until a day after the run is settled, a request with the same key plans no second run, and returns the first one.',
      schema: text,
    },
  ],
  body: wish,
  invalid: 'run_invalid',
  answers: { 201: ['The planned run.', plannedRun] },
  errors: ['job_not_found', 'job_disabled', 'job_is_heartbeat', 'limit_reached', 'servers_too_old', ...writeCodes],
  handle(
    { path, body: { at, params }, caller, call },
    services: Reads & Placing & Pick<Services, 'nowMs' | 'uuid' | 'writes'>,
  ) {
    const job = findJobToStart(services, caller, path.job);
    const key = readRunKey(call);
    checkKey(key, 'the Idempotency-Key');
    const input = inputOf(params) ?? null;
    // The time of a repeated request may have passed, and its job may be disabled by now.
    const { known, reuse } = holderOf(services, job, key);
    if (known !== undefined && compareTime(services, job, known, at) === 'different')
      refuse('run_invalid', otherTimeMessage);
    if (known !== undefined)
      return isSamePlan(known, input) ? changeJson(services, known, known) : refuse('run_invalid', reusedKeyMessage);
    const atMs = startTime(services, job, at);
    refuseUntaggedPlan(services, job);
    const id = key || services.uuid().replaceAll('-', '').slice(-16);
    const run: PlannedRun = { id, job: job.name, atMs, input, by: caller?.name ?? '', failure: '' };
    return propose(
      services.writes,
      { type: 'planRun', run, ...(key === '' ? {} : { hasKey: true, timeText: at }), ...reuse },
      () => changeJson(services, undefined, findPlan(services.state, job.name, id) ?? recordOfPlan(run, '')),
    );
  },
});

const setPlannedRun = route('PUT /v1/jobs/:job/planned-runs/:run', {
  id: 'setPlannedRun',
  summary: 'Move a run, or plan it again after it was cancelled, was missed or has failed. It keeps its id.',
  access: 'runner of the job',
  query: {
    create: {
      ...flag,
      description: 'Plans the run if there is none with this id. Repeating the request changes nothing.',
    },
  },
  body: wish,
  invalid: 'run_invalid',
  answers: { 200: ['The planned run. Without `params`, it keeps its parameters.', plannedRun] },
  errors: [
    'job_not_found',
    'job_disabled',
    'job_is_heartbeat',
    'planned_run_not_found',
    'planned_run_started',
    'servers_too_old',
    ...writeCodes,
  ],
  handle({ path, query, body, caller }, services: Reads & Placing & Pick<Services, 'nowMs' | 'writes'>) {
    const job = findJobToStart(services, caller, path.job);
    const sender = { by: caller?.name ?? '', creates: query.create === true };
    const { setting, conclude } = prepareSetting(services, job, { ...body, key: path.run }, sender);
    if (setting === null) return conclude(null);
    return ({ reply }) =>
      services.writes.propose({ type: 'setPlannedRun', ...setting }, (outcome) =>
        reply(() => conclude(outcome.ok ? null : outcome.failure)),
      );
  },
});

export interface PreparedSetting {
  /** What to propose. Null if the request only repeats one whose run has started. */
  readonly setting: PlanSetting | null;
  /** Returns the run after the proposal, or throws its failure. */
  conclude(failure: Failure | null): ValueOf<typeof plannedRun>;
}

/** Checks a request to plan or move a run, and throws if it is refused. */
export function prepareSetting(
  services: Reads & Placing & Pick<Services, 'nowMs'>,
  job: JobRecord,
  { key, at, params }: ValueOf<typeof wish> & { readonly key: string },
  { by, creates }: { readonly by: string; readonly creates: boolean },
): PreparedSetting {
  const path = { job: job.name, run: key };
  if (creates && !isRunKey(key))
    refuse('run_invalid', 'the id of a planned run must consist of 1 to 255 printable ASCII characters');
  if (creates) checkKey(key, 'the id');
  else planIn(services, path);
  const { stored, known, reuse } = holderOf(services, job, key);
  const input = params === undefined ? storedInput(creates ? known : stored) : (inputOf(params) ?? null);
  const isRepeated = (holder: PlannedRecord | undefined): boolean =>
    creates && holder !== undefined && repeatsStarted(services, job, holder, at, input);
  const conclude: PreparedSetting['conclude'] = (failure) => {
    // The run may have started since it was checked.
    const isAccepted =
      failure === null || (failure.code === 'planned_run_started' && isRepeated(planIn(services, path)));
    if (!isAccepted) throw new Refusal(failure);
    return changeJson(services, known, planIn(services, path), job.timezone);
  };
  // The date of such a request may have passed long ago.
  const keepsDecision =
    known !== undefined && isEndedByOperator(known) && isDated(at) && compareTime(services, job, known, at) === 'same';
  if (isRepeated(known) || (keepsDecision && isSamePlan(known, input))) return { setting: null, conclude };
  const run: PlannedRun = { id: key, job: job.name, atMs: startTime(services, job, at), input, by, failure: '' };
  if (creates && known === undefined) refuseUntaggedPlan(services, job);
  return { setting: { run, timeText: at, ...reuse }, conclude };
}

/** Whether a request only repeats the one whose run has started. Refuses it if it is meant to set a timer again. */
function repeatsStarted(
  services: Reads & Pick<Services, 'nowMs'>,
  job: JobRecord,
  run: PlannedRecord,
  at: string,
  input: PlannedRun['input'],
): boolean {
  // Confirming even a slightly later time would mean that the call was early.
  if (!hasBegun(run) || compareTime(services, job, run, at) !== 'same' || !isSamePlan(run, input)) return false;
  const durationMs = delayMsOf(at);
  if (durationMs === null || services.nowMs() - (run.scheduledAtMs - durationMs) <= requestLimits.repeatedDurationMs)
    return true;
  return refuse(
    'planned_run_started',
    `the run with this key has already started, so "${at}" plans no new one: use a new key for the next run`,
  );
}

const storedInput = (run: PlannedRecord | undefined): PlannedRun['input'] =>
  run?.input === undefined ? null : { params: run.input.params };

const after = {
  ...text,
  description:
    'The `cursor` of the last run of the previous page. Unlike `_start`, it skips nothing if runs have gone since.',
};
const prefix = {
  ...text,
  description: 'Only runs whose ids begin with this text, sorted by id, whatever their state is.',
};

const phase = {
  ...oneOf([...planStates, 'all']),
  description: 'Only runs in this phase, or all runs that are stored.',
};

const listQuery = {
  ...page,
  after,
  from: { ...text, description: 'Only runs that are still planned, for this time in RFC 3339 or later.' },
};
const listAnswers = {
  200: [
    `The latest runs that could not start, and the next runs, sorted by time. A page has at most ${limits.listedPlans} of these.`,
    listOf(plannedRun),
  ],
} as const;

const listPlannedRunsOfJob = route('GET /v1/jobs/:job/planned-runs', {
  id: 'getPlannedRunsByJob',
  summary: 'List the planned runs of a job.',
  access: 'viewer of the job',
  query: { ...listQuery, prefix, phase },
  answers: listAnswers,
  errors: ['job_not_found', 'query_invalid'],
  handle({ path, query, caller }, services: Listing) {
    const { name } = findJobOrInstance(services, path.job);
    const withActions = (run: ValueOf<typeof plannedRun>) => ({
      ...run,
      actions: omitIfEmpty(offered(caller, name, { cancel: isCancellable(run.phase) })),
    });
    if (query.prefix === undefined && query.phase === undefined)
      return listRuns(services, name, query, ({ job }) => job === name, withActions);
    const filter = query.prefix === undefined ? 'phase' : 'prefix';
    if (query.from !== undefined || query._start !== undefined)
      reject(filter, `\`${filter}\` cannot be combined with \`from\` or \`_start\`: use \`after\` for the next page`);
    if (query.prefix !== undefined) checkPrefix(query.prefix);
    const most = Math.min(query._end ?? limits.listedPlans, limits.listedPlans);
    const { prefix = '', phase = 'all', after = '' } = query;
    const isIndexed = prefix === '' && phase !== 'all' && phase !== 'settled';
    const reading = isIndexed
      ? readByPhase(services, name, phase, readPhaseCursor(phase, after), most)
      : readByKey(services, name, { prefix, after: readKeyCursor(after) }, phase, most);
    return ({ answer }) => runInSlices(reading, services.after, (runs) => answer(runs.map(withActions)));
  },
});

/** An application that has lost the number of its customer must not cancel the runs of all others. */
function checkPrefix(prefix: string): void {
  if (!isRunKey(prefix)) reject('prefix', '`prefix` must be the beginning of an id, and must not be empty');
}

const readKeyCursor = (after = ''): string => (after === '' || isRunKey(after) ? after : reject('after', badCursor));

/** Reading this many records takes a few milliseconds. */
const KEYS_PER_SLICE = 250;

function* readByKey(
  services: Reads,
  job: JobName,
  range: Omit<KeyRange, 'limit'>,
  phase: PlanState | 'all',
  most: number,
) {
  const found: ValueOf<typeof plannedRun>[] = [];
  let { after } = range;
  while (found.length < most) {
    const limit = phase === 'all' ? Math.min(most - found.length, KEYS_PER_SLICE) : KEYS_PER_SLICE;
    const runs = plansWithPrefix(services.state, job, { ...range, after, limit });
    const wanted = runs.filter((run) => phase === 'all' || phaseOf(services.state, run) === phase);
    found.push(...wanted.slice(0, most - found.length).map((run) => listedByKey(services, run)));
    const last = runs.at(-1);
    if (last === undefined) break;
    after = last.plan.id;
    yield;
  }
  return found;
}

function readPhaseCursor(phase: IndexedPhase, cursor: string): string {
  const position = Buffer.from(cursor, 'base64url').toString();
  return cursor === '' || isPhasePosition(phase, position) ? position : reject('after', badCursor);
}

function* readByPhase(services: Reads, job: JobName, phase: IndexedPhase, first: string, most: number) {
  const { state } = services;
  const found: ValueOf<typeof plannedRun>[] = [];
  for (let after: string | undefined = first; after !== undefined && found.length < most; yield) {
    const entries = entriesOfPhase(state, job, phase, { after, limit: KEYS_PER_SLICE });
    for (const { key, position } of entries) {
      const run = key === null || found.length === most ? undefined : findPlan(state, job, key);
      if (run !== undefined && phaseOf(state, run) === phase)
        found.push({ ...plannedRunJson(services, run), cursor: cursorOf({ position }) });
    }
    after = entries[KEYS_PER_SLICE - 1]?.position;
  }
  return found;
}

const badCursor = '`after` must be the `cursor` of a run from the previous page';

const listedByKey = (services: Reads, run: PlannedRecord) => ({
  ...plannedRunJson(services, run),
  cursor: run.plan.id,
});

const cancelPlannedRuns = route('DELETE /v1/jobs/:job/planned-runs', {
  id: 'cancelPlannedRuns',
  summary: 'Cancel the planned runs whose ids begin with a text, such as those of one customer.',
  access: 'runner of the job',
  query: {
    prefix: { ...prefix, description: 'The beginning of the ids. It is required, and must not be empty.' },
    after,
  },
  answers: {
    200: [
      `All runs with this prefix are cancelled, and the first ${limits.listedPlans} are returned. Those that are running or have succeeded aren't \`cancelled\`, but a running attempt is the last one. With \`after\`, the request only covers the next page.`,
      listOf(plannedRun),
    ],
  },
  errors: ['job_not_found', 'query_invalid', 'limit_reached', 'servers_too_old', ...writeCodes],
  handle({ path, query }, services: Listing & Pick<Services, 'writes' | 'nowMs'>) {
    const { state, writes } = services;
    const { prefix = '' } = query;
    const deletedId = idOfDeleted(state, path.job);
    const job = deletedId === undefined ? findJobOrInstance(services, path.job).name : jobName(path.job);
    checkPrefix(prefix);
    if (deletedId !== undefined)
      return cancelOfDeleted(services, { job, jobId: deletedId }, prefix, readKeyCursor(query.after));
    const pageAfter = (after: string) => plansWithPrefix(state, job, { prefix, after, limit: limits.listedPlans });
    const first = pageAfter(readKeyCursor(query.after));
    const shown = () =>
      first.map((before) => ({
        ...changeJson(services, before, findPlan(state, job, before.plan.id) ?? before),
        cursor: before.plan.id,
      }));
    // The first request covers all keys, so those for later pages needn't.
    const cancelFrom = (runs: readonly PlannedRecord[]): Reply<readonly ValueOf<typeof plannedRun>[]> => {
      const last = runs.at(-1);
      if (last === undefined) return shown();
      const cancelRest = () => (query.after === undefined ? cancelFrom(pageAfter(last.plan.id)) : shown());
      return propose(writes, { type: 'cancelPlannedRuns', job, ids: runs.map(({ plan }) => plan.id) }, cancelRest);
    };
    if (query.after !== undefined) return cancelFrom(first);
    const command = { type: 'cancelPrefix', job, prefix, nowNs: wallNsOf(services.nowMs()) } as const;
    return propose(writes, command, () => afterCancellation(services, job, prefix, shown));
  },
});

/** The planned runs of a deleted job return if the deletion is undone. Undefined if the job exists, or can't return. */
function idOfDeleted(state: Reads['state'], name: string): string | undefined {
  if (!isJobOrInstanceName(name) || state.get('jobIds', name) !== undefined) return undefined;
  const job = jobName(name);
  const ownerId = state.deletedJob(jobOfInstance(job))?.id || undefined;
  return ownerId && isInstanceName(job) ? instanceName(ownerId, nodeOfInstance(job)) : ownerId;
}

/** No sweep works on a deleted job, so its keys are cancelled page by page. */
function cancelOfDeleted(
  services: Listing & Pick<Services, 'writes'>,
  { job, jobId }: { readonly job: JobName; readonly jobId: string },
  prefix: string,
  cursor: string,
): Reply<readonly ValueOf<typeof plannedRun>[]> {
  const { state, writes } = services;
  const idsAfter = (after: string) => keysOfJobId(state, jobId, { prefix, after, limit: limits.listedPlans });
  const first = idsAfter(cursor).flatMap((id) => readPlan(state, { jobId, id }) ?? []);
  const shown = () =>
    first.map((before) => ({
      ...changeJson(services, before, readPlan(state, before.plan) ?? before),
      cursor: before.plan.id,
    }));
  const cancelFrom = (after: string): Reply<readonly ValueOf<typeof plannedRun>[]> => {
    const ids = idsAfter(after);
    const last = ids.at(-1);
    return last === undefined
      ? shown()
      : propose(writes, { type: 'cancelPlannedRuns', job, ids, jobId }, () => cancelFrom(last));
  };
  return cancelFrom(cursor);
}

const SWEEP_POLL_MS = 50;
const STALLED_SWEEP_MS = 10_000;

/** Only the sweep makes a cancellation complete: until it has reached a key, that is still shown as planned, and is in backups. */
function afterCancellation<Body>(services: Listing, job: JobName, prefix: string, respond: () => Body): Reply<Body> {
  const { state, after } = services;
  const jobId = state.get('jobIds', job) ?? '';
  const check = (before: string, stalledMs: number): Reply<Body> => {
    const cancellations = cancellationsOf(state, jobId);
    if (!cancellations.some((one) => one.prefix === prefix)) return respond();
    if (stalledMs >= STALLED_SWEEP_MS)
      refuse('outcome_unknown', 'the cancellation has begun, but is not complete yet: send it again, which is safe');
    const progress = cancellations.map((one) => one.after).join('/');
    const checkAgain = () => check(progress, progress === before ? stalledMs + SWEEP_POLL_MS : 0);
    return ({ reply }) => after(SWEEP_POLL_MS, () => reply(checkAgain));
  };
  return check('', 0);
}

const retryPlannedRuns = route('POST /v1/jobs/:job/planned-retries', {
  id: 'retryPlannedRuns',
  summary: 'Start the sleeping retries of planned runs now, for example after an outage.',
  access: 'runner of the job',
  body: named(
    'PlannedRetryRequest',
    objectOf({ key: optional({ ...text, description: 'Only the run with this id.' }) }),
  ),
  invalid: 'run_invalid',
  answers: {
    200: [
      'The retries are due. A pause with `hold_planned` still holds them.',
      named(
        'PlannedRetries',
        objectOf({ retrying: { ...count, description: 'Number of runs that waited for a retry.' }, changed: flag }),
      ),
    ],
  },
  errors: ['job_not_found', 'job_disabled', 'planned_run_not_found', 'servers_too_old', ...writeCodes],
  handle({ path, body: { key } }, services: Reads & Pick<Services, 'writes' | 'nowMs'>) {
    const { state, writes } = services;
    const { name: job, disabled } = findJobOrInstance(services, path.job);
    if (disabled) refuse('job_disabled', `job ${job} is disabled: enable it first`);
    const retrying =
      key === undefined
        ? countRetrying(state, job)
        : Number(phaseOf(state, planIn(services, { job, run: key })) === 'retrying');
    if (retrying === 0) return { retrying, changed: false };
    const command = {
      type: 'hurryRetries',
      job,
      nowNs: wallNsOf(services.nowMs()),
      ...(key !== undefined && { key }),
    } as const;
    return propose(writes, command, () => ({ retrying, changed: true }));
  },
});

function countRetrying(state: Reads['state'], job: JobName): number {
  const open = openRetriesOf(state, state.openWork(job)).map(({ runStamp }) => runStamp);
  return countSleepers(state, job) + new Set(open).size;
}

const listPlannedRuns = route('GET /v1/planned-runs', {
  id: 'getPlannedRuns',
  summary: 'List runs that are planned for a later time, and the latest ones that could not start.',
  access: 'viewer of their jobs',
  query: listQuery,
  answers: listAnswers,
  errors: ['query_invalid'],
  handle: ({ caller, query }, services: Listing) => listRuns(services, null, query, ({ job }) => isListed(caller, job)),
});

const countPlannedRunsOfJob = route('GET /v1/jobs/:job/planned-counts', {
  id: 'countPlannedRuns',
  summary: 'Count the planned runs of a job that have yet to start or to be retried.',
  access: 'viewer of the job',
  answers: {
    200: [
      'The numbers.',
      named(
        'PlannedRunCounts',
        objectOf({
          waiting: { ...count, description: 'Runs that are due, or wait for a retry.' },
          retrying: { ...count, description: 'Those of them that wait for a retry.' },
          later: { ...count, description: 'Runs whose time has not come.' },
          held: { ...flag, description: 'Whether a pause with `hold_planned` keeps these runs from starting.' },
          actions: rowActions('retry', 'Set if the caller can start the waiting retries now.'),
        }),
      ),
    ],
  },
  errors: ['job_not_found'],
  handle({ path, caller }, services: Listing & Pick<Services, 'nowMs'>) {
    const { state, after, nowMs } = services;
    const job = findJobOrInstance(services, path.job);
    const held = state.list('schedulePauses').some((pause) => holdsPlansOf(pause, job));
    const open = countOpenPlans(state, job.name);
    const retrying = countRetrying(state, job.name);
    const actions = omitIfEmpty(offered(caller, job.name, { retry: retrying > 0 }));
    return ({ answer }) =>
      runInSlices(countPlans(state, job.name, nowMs()), after, ({ waiting, later }) =>
        answer({ waiting: waiting + open, retrying, later, held, actions }),
      );
  },
});

/** Counting this many runs takes a few milliseconds. */
const RUNS_PER_SLICE = 2_000;

function listRuns(
  services: Listing,
  job: JobName | null,
  { from, after: cursor, _start: start = 0, _end: end = Number.POSITIVE_INFINITY }: QueryValues<typeof listQuery>,
  isWanted: (run: PlannedRecord) => boolean,
  complete = (run: ValueOf<typeof plannedRun>) => run,
): Reply<readonly ValueOf<typeof plannedRun>[]> {
  const { state, after } = services;
  const fromMs = from === undefined ? 0 : Date.parse(from);
  if (!(fromMs >= 0)) reject('from', '`from` must be a time such as 2026-12-24T22:00:00Z');
  const position = cursor === undefined ? '' : readCursor(cursor);
  const isFirst = from === undefined && cursor === undefined;
  const failed = isFirst ? failedPlans(state).filter((run) => isWanted(run) && !isDealtWith(services, run)) : [];
  const countedFromMs = cursor === undefined ? fromMs : 0;
  function* read() {
    const skipped = Math.max(0, start - failed.length);
    const page = { skipped, end: Math.min(end - failed.length, skipped + limits.listedPlans) };
    const runs = yield* readPage(state, upcomingRefs(state, job, fromMs, position), page, isWanted);
    const shown = [
      ...failed.slice(start, end).map((run) => plannedRunJson(services, run)),
      ...runs.map(([run, ref]) => ({ ...plannedRunJson(services, run), cursor: cursorOf(ref) })),
    ];
    const upcoming = yield* countWanted(state, job, countedFromMs, isWanted);
    return { shown, total: failed.length + upcoming };
  }
  return ({ answer }) => runInSlices(read(), after, ({ shown, total }) => answer(shown.map(complete), { total }));
}

/** Only reads the records of the runs on the page, and of one run of each job. */
function* readPage(
  state: Reads['state'],
  refs: Iterable<UpcomingRef>,
  { skipped, end }: { readonly skipped: number; readonly end: number },
  isWanted: (run: PlannedRecord) => boolean,
) {
  const runs: (readonly [PlannedRecord, UpcomingRef])[] = [];
  const wantedJobs = new Map<string, boolean>();
  let [counted, seen] = [0, 0];
  for (const ref of refs) {
    if (counted >= end) break;
    seen += 1;
    if (seen % RUNS_PER_SLICE === 0) yield;
    const isOnPage = counted >= skipped && wantedJobs.get(ref.jobId) !== false;
    const run = isOnPage || !wantedJobs.has(ref.jobId) ? readPlan(state, ref) : undefined;
    if (run !== undefined) wantedJobs.set(ref.jobId, isWanted(run));
    if (wantedJobs.get(ref.jobId) !== true || (run !== undefined && hasBegun(run))) continue;
    counted += 1;
    if (run !== undefined && isOnPage) runs.push([run, ref]);
  }
  return runs;
}

function* countWanted(
  state: Reads['state'],
  job: JobName | null,
  fromMs: number,
  isWanted: (run: PlannedRecord) => boolean,
): TimeSliced<number> {
  let [total, jobs] = [0, 0];
  for (const [first, count] of countUpcoming(state, job)) {
    if (isWanted(first)) {
      const earlier = first.scheduledAtMs < fromMs ? yield* countPlansUntil(state, first.plan.jobId, fromMs - 1) : 0;
      total += count - earlier;
    }
    jobs += 1;
    if (jobs % JOBS_PER_SLICE === 0) yield;
  }
  return total;
}

const cursorOf = ({ position }: Pick<UpcomingRef, 'position'>): string => Buffer.from(position).toString('base64url');

function readCursor(cursor: string): string {
  const position = Buffer.from(cursor, 'base64url').toString();
  return isPosition(position) ? position : reject('after', badCursor);
}

/** Also finds the runs of a deleted job, so that their callers learn why they don't start. */
function planIn({ state }: Reads, path: { readonly job: string; readonly run: string }): PlannedRecord {
  if (!isJobOrInstanceName(path.job) || !isRunKey(path.run)) refuse('planned_run_not_found');
  const job = jobName(path.job);
  const ofDeleted = (): PlannedRecord | undefined => {
    const jobId = idOfDeleted(state, job);
    return jobId ? readPlan(state, { jobId, id: path.run }) : undefined;
  };
  return findPlan(state, job, path.run) ?? ofDeleted() ?? refuse('planned_run_not_found');
}

const getPlannedRun = route('GET /v1/jobs/:job/planned-runs/:run', {
  id: 'getPlannedRun',
  summary:
    'Get a planned run with its result. It is stored until a day after the run is settled, or for `retention.age` if that is longer.',
  access: 'viewer of the job',
  answers: { 200: ['The run.', plannedRun] },
  errors: ['planned_run_not_found'],
  handle: ({ path }, services: Reads) => plannedRunJson(services, planIn(services, path)),
});

const cancelPlannedRun = route('DELETE /v1/jobs/:job/planned-runs/:run', {
  id: 'cancelPlannedRun',
  summary: 'Cancel a planned run, its waiting retry, or its repetition after a failure.',
  access: 'runner of the job',
  answers: { 200: ['The cancelled run.', plannedRun] },
  errors: ['job_not_found', 'planned_run_not_found', 'planned_run_started', 'servers_too_old', ...writeCodes],
  handle({ path }, services: Reads & Pick<Services, 'writes'>) {
    const { state, writes } = services;
    // "No run was planned" would make the application believe that nothing will be sent.
    if (isJobOrInstanceName(path.job) && currentName(state, jobName(path.job)) !== path.job) refuse('job_not_found');
    const before = planIn(services, path);
    const shown = () => changeJson(services, before, planIn(services, path));
    if (isCancelled(before)) return shown();
    const { job, plan } = before;
    const concludeRefused = () => {
      const run = planIn(services, path);
      if (isCancelled(run)) return shown();
      const isLast = hasLastAttempt(run) && run.result !== 'succeeded';
      return refuse('planned_run_started', isLast ? lastAttemptMessage : '');
    };
    const cancelAfterAttempt = () =>
      planIn(services, path).result === 'succeeded'
        ? concludeRefused()
        : propose(writes, { type: 'cancelPlannedRuns', job, ids: [plan.id] }, concludeRefused);
    return ({ reply, whenDone }) =>
      writes.propose(
        { type: 'cancelPlannedRun', atMs: plan.startsAtMs, job, id: plan.id, jobId: plan.jobId },
        (outcome) =>
          !outcome.ok && outcome.failure.code === 'planned_run_started'
            ? reply(cancelAfterAttempt)
            : whenDone(shown)(outcome),
      );
  },
});

const lastAttemptMessage =
  'an attempt of this run is running, and goes on. It is the last one: if it fails, no retry follows';

/** Returns the response to a request that was meant to change a run. */
function changeJson(services: Reads, before: PlannedRecord | undefined, run: PlannedRecord, timezone?: string) {
  const isSame =
    before?.scheduledAtMs === run.scheduledAtMs &&
    isCancelled(before) === isCancelled(run) &&
    hasLastAttempt(before) === hasLastAttempt(run) &&
    (before.result === null || run.result !== null) &&
    isSamePlan(run, before.input ?? null);
  return { ...plannedRunJson(services, run, timezone), changed: !isSame };
}

function firstStartMs({ state, rules }: Reads, name: JobName, dueMs: WallMs): WallMs {
  const job = state.get('jobs', name);
  return job === undefined ? dueMs : firstAllowedMs(openingsOf(rules, job), dueMs);
}

function attemptsJson(services: Reads, run: PlannedRecord, zoned: (atMs: WallMs) => string) {
  const { state } = services;
  const phase = phaseOf(services.state, run);
  const tries = shownTries(state, run);
  const waiting = phase === 'retrying' ? waitingAttemptsOfRun(state, run) : [];
  const [nextMs] = waiting.map(({ dueAtMs }) => dueAtMs).sort((a, b) => a - b);
  return {
    phase,
    attempts: tries?.count,
    last_error: tries?.failure && describeFailure(tries.failure),
    next_attempt_at: nextMs === undefined ? undefined : zoned(firstStartMs(services, run.job, nextMs)),
    ended_by: enderOf(run) || undefined,
  };
}

function plannedRunJson(
  services: Reads,
  given: PlannedRecord,
  timezone = services.state.get('jobs', given.job)?.timezone ?? '',
): ValueOf<typeof plannedRun> {
  const { state, rules } = services;
  const run = withLatestTry(services.state, given);
  const { plan, job, result, scheduledAtMs, input, startedBy, runStamp, endedAtMs } = run;
  const zoned = (atMs: WallMs): string =>
    formatInstant(instantOfMs(atMs), rules.offsetSeconds(timezone, instantOfMs(atMs)));
  // Carillon itself deletes ephemeral jobs, so users must be able to see that their runs won't start.
  const isOrphan = result === null && runStamp === 0n && !hasJob(state, run);
  const reason = isOrphan ? because('job_deleted') : run.reason;
  const isUnrun = isOrphan || hasFailedToStart(run);
  const wasCancelled = reason?.code === 'cancelled';
  return {
    id: plan.id,
    job,
    at: zoned(scheduledAtMs),
    params: input?.params ?? {},
    by: startedBy?.who ?? '',
    state: isUnrun
      ? 'not_run'
      : wasCancelled
        ? 'cancelled'
        : runStamp === 0n && result === null
          ? 'planned'
          : 'started',
    ...attemptsJson(services, run, zoned),
    reason: reasonText(reason),
    ...(reason && explainedJson(reason)),
    run: runStamp === 0n ? undefined : runId(runStamp),
    result: result ?? undefined,
    ended_at: result === null || wasCancelled ? undefined : zoned(endedAtMs),
    definition: 'at_start',
  };
}

export const plannedRunRoutes = [
  planRun,
  setPlannedRun,
  listPlannedRunsOfJob,
  countPlannedRunsOfJob,
  listPlannedRuns,
  getPlannedRun,
  cancelPlannedRun,
  cancelPlannedRuns,
  retryPlannedRuns,
];
