import { runInSlices } from '../../../src/common/time-slices.ts';
import { type JobName, jobName } from '../../../src/common/units.ts';
import {
  count,
  flag,
  integer,
  listOf,
  mapOf,
  nullable,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import type { Role } from '../../../src/state/access/records.ts';
import { hasRoleFor, prefixesFor } from '../../../src/state/access/sessions.ts';
import {
  type BulkChange,
  bulkActionNames,
  bulkActions,
  describeBulkChange,
  undoingActions,
} from '../../../src/state/jobs/bulk-changes.ts';
import type { JobPatch } from '../../../src/state/jobs/definition/job-patch.ts';
import { everyJob, givenSelector, type JobSelector, selectorSchema } from '../../../src/state/jobs/job-selector.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import { rowActions } from '../access/actions.ts';
import { type Caller, jobNotAllowed, local, mayAccessJob } from '../access/authentication.ts';
import { rankOf } from '../nodes/lost-nodes.ts';
import { countHeldRuns, countPlannedRuns } from '../pauses/paused-jobs.ts';
import { limitOfRequester } from '../reruns/passed-pauses.ts';
import { timeOf } from '../server/answers.ts';
import type { Call } from '../server/call.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, type Reply, route } from '../server/route.ts';
import { findJob, type Services } from '../server/services.ts';
import {
  checkChannelSecrets,
  type Editing,
  eachSchema,
  editOf,
  patchSchema,
  previewEdit,
  previewSchema,
  unlessNodesAreLost,
} from './bulk-edits.ts';
import { limitSelector, maySelect, selectorJson } from './job-selection.ts';

export const limits = {
  /**
   * Maximum number of job names in a bulk change request. At most `deletedJobs`, so that the deletion of all of them
   * can be undone.
   */
  bulkChangeNames: 10_000,
} as const;

export const changeSchema = objectOf({
  id: text,
  action: {
    ...oneOf([...bulkActionNames, ...undoingActions]),
    description: "`restore` undoes `delete`, and `revert` undoes `change`. Started runs can't be undone.",
  },
  settings: optional({ ...listOf(text), description: 'Keys of the changed settings, such as `retries`.' }),
  jobs: { ...text, description: 'Description of the selected jobs, such as `3 jobs` or `jobs of billing`.' },
  selector: optional(selectorSchema),
  names: optional({
    ...listOf(text),
    description: `Names of the jobs. Omitted if there are more than ${jobLimits.keptBulkChangeNames}.`,
  }),
  at: time,
  by: { ...text, description: 'Name of the token that requested the change.' },
  complete: { ...flag, description: 'False while jobs are still being changed.' },
  changed: {
    ...count,
    description: 'Number of jobs that were changed so far. Jobs that already had the new setting are not counted.',
  },
  refused: { ...count, description: 'Number of jobs that could not be changed.' },
  refusal: { ...nullable(text), description: 'Reason for the first job that could not be changed.' },
  undoes: { ...nullable(text), description: 'ID of the earlier bulk change that this one undoes.' },
  actions: rowActions('undo', 'Set if the caller can undo the change.'),
  planned_runs: optional({
    ...count,
    description: 'Only in the response to `disable`: the number of planned runs of the jobs. Omitted if it is 0.',
  }),
  waiting_runs: optional({
    ...count,
    description: 'The same for their other runs that wait, for example for their hours.',
  }),
});

const changeInvalid = describeError('bulk_change_invalid', 400, 'The bulk change is invalid: see the message.');
const changeNotFound = describeError(
  'bulk_change_not_found',
  404,
  'The bulk change does not exist: GET /v1/bulk-changes lists the stored ones.',
);
const changeRunning = describeError(
  'bulk_change_running',
  409,
  'The bulk change is still in progress: wait until it is complete.',
);

/** `all`: the stored bulk changes, one of which may have undone this one. */
export function changeJson(
  caller: Caller | null,
  change: BulkChange,
  all: readonly BulkChange[],
): ValueOf<typeof changeSchema> {
  const { id, action, selector, names, named, undoes, by, isComplete, changed, refused, refusal } = change;
  return {
    id,
    action,
    ...(change.edit === undefined ? {} : { settings: change.edit.keys }),
    jobs: describeBulkChange(change),
    ...(named === 0 ? { selector: selectorJson(selector) } : {}),
    ...(names.length > 0 && names.length <= jobLimits.keptBulkChangeNames ? { names } : {}),
    at: timeOf(by.atMs),
    by: by.who,
    complete: isComplete,
    changed,
    refused,
    refusal: refusal === '' ? null : refusal,
    undoes: undoes === '' ? null : undoes,
    actions: isUndoable(change, all) && isAccessible(caller, change, 'operator') ? ['undo'] : undefined,
  };
}

function isUndoable({ id, action, isComplete, changed, undoes }: BulkChange, all: readonly BulkChange[]): boolean {
  const isUndone = all.some((other) => other.undoes === id);
  return isComplete && changed > 0 && undoes === '' && !isUndone && bulkActions[action].undo !== null;
}

/** Whether the caller has this role for all jobs that the bulk change affects. */
export const isAccessible = (caller: Caller | null, { names, selector }: BulkChange, role: Role): boolean =>
  maySelect(caller, role, selector) || (names.length > 0 && names.every((name) => hasRoleFor(caller, role, name)));

const listBulkChanges = route('GET /v1/bulk-changes', {
  id: 'getBulkChanges',
  summary: 'List the latest bulk changes.',
  access: 'viewer of their jobs',
  answers: { 200: ['The bulk changes, latest first.', listOf(changeSchema)] },
  handle({ caller }, { state }: Pick<Services, 'state'>) {
    const all = state.list('bulkChanges');
    return all
      .filter((change) => isAccessible(caller, change, 'viewer'))
      .toSorted((a, b) => b.by.atMs - a.by.atMs)
      .map((change) => changeJson(caller, change, all));
  },
});

const selected = {
  selector: optional(givenSelector),
  names: optional({
    ...listOf(text),
    description: 'Names of jobs, instead of `selector`. Required to run or delete jobs.',
  }),
};

/** The leader completes the change, even if the client disconnects. */
const changeJobs = route('POST /v1/bulk-changes', {
  id: 'changeJobs',
  summary:
    'Enable, disable, run, change or delete several jobs. This continues in the background after the response, even if a server restarts.',
  access: 'runner of their jobs',
  body: {
    ...objectOf({
      action: oneOf(bulkActionNames),
      ...selected,
      settings: optional({ ...patchSchema, description: `Required for \`change\`. ${patchSchema.description}` }),
      each: optional(eachSchema),
      moved_minutes: optional({
        ...mapOf(integer(-1_440, 1_440)),
        description:
          'With `each`: by how many minutes the new schedule of a job is later than its old one. The move then takes effect in the next cycle, so that no run is repeated or left out.',
      }),
    }),
    example: '{"action":"disable","selector":{"owner":"billing"}}',
  },
  invalid: changeInvalid,
  answers: { 202: ['The bulk change, which is now in progress.', changeSchema] },
  errors: ['job_not_found', 'has_dependents', 'limit_reached', 'servers_too_old', ...writeCodes],
  handle(
    { body: { action, settings, each, moved_minutes = {}, ...jobs }, caller, call },
    services: Changing & Editing,
  ) {
    const moves = Object.entries(moved_minutes).map(([job, minutes]) => ({ job: jobName(job), minutes }));
    const stray = moves.find(({ job }) => each === undefined || !Object.hasOwn(each, job));
    if (stray !== undefined) reject('moved_minutes', `moved_minutes contains ${stray.job}, which must also be in each`);
    if (action === 'change') {
      const change = requestedEdit(call, services, { settings, each, ...jobs });
      const moved = moves.length === 0 ? change : { ...change, edit: { ...change.edit, moves } };
      return unlessNodesAreLost(services, change, call, () => begin(call, services, moved));
    }
    if (settings !== undefined || each !== undefined) reject('settings', `"${action}" can't change settings`);
    const { selector, names } = jobs;
    if ((selector === undefined) === (names === undefined))
      reject('selector', 'the body must contain either selector or names');
    const role = action === 'run' ? 'runner' : 'operator';
    const message = `"${action}" requires the role ${role}`;
    if (names !== undefined) return begin(call, services, changeByName(services, caller, { action, role, names }));
    if (prefixesFor(caller, role).length === 0) refuse('not_allowed', message);
    if (action === 'run' || action === 'delete') reject('names', `"${action}" requires names instead of selector`);
    const limited = limitSelector(selector ?? everyJob, caller, role);
    return begin(call, services, { action, selector: limited, names: [], named: 0, undoes: '' });
  },
});

const previewChange = route('POST /v1/bulk-changes/preview', {
  id: 'previewBulkChange',
  summary: 'Show which settings a bulk change would change in which jobs, without changing them.',
  access: 'operator of their jobs',
  body: {
    ...objectOf({ ...selected, settings: optional(patchSchema), each: optional(eachSchema) }),
    example: '{"selector":{"owner":"billing"},"settings":{"retries":3}}',
  },
  invalid: changeInvalid,
  answers: { 200: ['The differences.', previewSchema] },
  errors: ['job_not_found'],
  handle: ({ body, call }, services: Changing & Editing) => {
    const change = requestedEdit(call, services, body);
    return unlessNodesAreLost(
      services,
      change,
      call,
      () =>
        ({ answer }) =>
          previewEdit(services, change, call, answer),
    );
  },
});

/** Reverts the change for each job that nobody has changed since then. */
const undoBulkChange = route('POST /v1/bulk-changes/:change/undo', {
  id: 'undoBulkChange',
  summary: 'Undo a bulk change, except for jobs that were changed again since then.',
  access: 'operator of their jobs',
  answers: { 202: ['The new bulk change, which undoes the earlier one.', changeSchema] },
  errors: [changeNotFound, changeRunning, changeInvalid, 'limit_reached', 'servers_too_old', ...writeCodes],
  handle({ path, caller, call }, services: Changing) {
    const change = services.state.list('bulkChanges').find(({ id }) => id === path.change);
    if (change === undefined || !isAccessible(caller, change, 'operator')) return refuse(changeNotFound);
    if (!change.isComplete) refuse(changeRunning);
    const { id, selector, names, named } = change;
    const action = bulkActions[change.action].undo ?? refuse(changeInvalid, `"${change.action}" can't be undone`);
    const moves = change.edit?.moves?.map(({ job, minutes }) => ({ job, minutes: -minutes }));
    const edit = change.edit && {
      edit: { ...change.edit, ...(moves && { moves }), secrets: prefixesFor(caller, 'operator') },
    };
    if (edit) checkChannelSecrets(call, services.state, { selector, names, ...edit });
    return begin(call, services, { action, selector, names, named, undoes: id, ...edit });
  },
});

export const bulkChangeRoutes = [listBulkChanges, changeJobs, previewChange, undoBulkChange];

type Changing = Pick<Services, 'state' | 'uuid' | 'nowMs' | 'writes' | 'secrets' | 'after'>;
type RequestedChange = Pick<BulkChange, 'action' | 'selector' | 'names' | 'named' | 'undoes' | 'edit'>;

interface GivenEdit {
  readonly selector?: JobSelector | undefined;
  readonly names?: readonly string[] | undefined;
  readonly settings?: JobPatch | undefined;
  readonly each?: Readonly<Record<string, JobPatch>> | undefined;
}

function requestedEdit(call: Call, services: Changing, given: GivenEdit) {
  const change = readEdit(call, services, given);
  checkChannelSecrets(call, services.state, change);
  return change;
}

/** Reads which settings of which jobs a client wants to change. */
function readEdit(call: Call, services: Changing, { selector, names, settings, each }: GivenEdit) {
  const { caller } = call;
  const named = { action: 'change', role: 'operator' } as const;
  if (each !== undefined) {
    if ((selector ?? names ?? settings) !== undefined)
      reject('each', 'each already contains jobs and settings, so selector, names and settings must be omitted');
    const edit = editOf(call, services, Object.values(each));
    return { ...changeByName(services, caller, { ...named, names: Object.keys(each) }), edit };
  }
  if (settings === undefined) return reject('settings', 'the body must contain settings, such as {"retries":3}');
  if ((selector === undefined) === (names === undefined))
    reject('selector', 'the body must contain either selector or names');
  const edit = editOf(call, services, [settings]);
  if (names !== undefined) return { ...changeByName(services, caller, { ...named, names }), edit };
  const limited = limitSelector(selector ?? everyJob, caller, 'operator');
  return { ...named, selector: limited, names: [], named: 0, undoes: '', edit };
}

function begin(
  { caller, address }: Call,
  { uuid, nowMs, writes, state, after }: Changing,
  requested: RequestedChange,
): Reply<ValueOf<typeof changeSchema>> {
  const runnable = limitOfRequester(caller);
  const limits = { ...(runnable && { runnable }), ...rankOf({ state }, caller) };
  const by = { who: caller?.name ?? local.name, from: address, atMs: nowMs(), ...limits };
  const id = uuid().slice(0, 8);
  const progress = { handledTo: '', isComplete: false, changed: 0, refused: 0, refusal: '' };
  const change: BulkChange = { id, ...requested, by, ...progress };
  const start = (planned = 0, waiting = 0): Reply<ValueOf<typeof changeSchema>> =>
    propose(writes, { type: 'beginBulkChange', change }, () => ({
      ...changeJson(caller, change, []),
      planned_runs: planned || undefined,
      waiting_runs: waiting || undefined,
    }));
  if (change.action !== 'disable' || change.undoes !== '') return start();
  const selector = change.named === 0 ? change.selector : { ...change.selector, names: change.names.toSorted() };
  const counting = countPlannedRuns(state, { selector, fromMs: by.atMs });
  return ({ reply }) =>
    runInSlices(counting, after, (planned) =>
      runInSlices(countHeldRuns(state, { selector }, 'all'), after, (waiting) => reply(() => start(planned, waiting))),
    );
}

interface NamedJobs {
  readonly action: RequestedChange['action'];
  readonly role: Role;
  readonly names: readonly string[];
}

function changeByName(
  services: Pick<Services, 'state'>,
  caller: Caller | null,
  { action, role, names: given }: NamedJobs,
): RequestedChange {
  if (given.length === 0 || given.length > limits.bulkChangeNames)
    reject('names', `names must be a list of 1 to ${limits.bulkChangeNames} names of jobs`);
  const names = [...new Set(given)].map((name) => {
    if (!mayAccessJob(caller, name)) refuse('not_allowed', jobNotAllowed(caller ?? local, name));
    return findJob(services, name).name;
  });
  const forbidden = names.find((name) => !hasRoleFor(caller, role, name));
  if (forbidden !== undefined) refuse('not_allowed', `"${action}" requires the role ${role} for ${forbidden}`);
  const ordered = action === 'delete' ? childrenFirst(names, services.state) : names;
  const prefixes = prefixesFor(caller, role);
  const common = prefixes.find((prefix) => ordered.every((name) => name.startsWith(prefix)));
  // A long list of names isn't stored. If the names don't have a common prefix either, it would later be impossible to
  // check whether this person may undo the change.
  if (common === undefined && ordered.length > jobLimits.keptBulkChangeNames)
    reject(
      'names',
      `to change more than ${jobLimits.keptBulkChangeNames} jobs, select only jobs whose names start with the same prefix: ${prefixes.join(' or ')}`,
    );
  const selector = { ...everyJob, jobs: common ?? '' };
  return { action, selector, names: ordered, named: ordered.length, undoes: '' };
}

/**
 * Sorts jobs for deletion: children come before their parents, because a job that has children can't be deleted.
 * Refuses the request if the list contains a job, but not all of its children.
 */
function childrenFirst(names: readonly JobName[], state: Pick<StateReads, 'job'>): readonly JobName[] {
  const wanted = new Set(names);
  const ordered = new Set<JobName>();
  const open = [...names];
  for (let name = open.at(-1); name !== undefined; name = open.at(-1)) {
    const parent = name;
    const children = (state.job(name)?.dependentJobs ?? []).map(jobName).filter((child) => {
      const job = state.job(child);
      return job !== undefined && parentsOf(job).includes(parent);
    });
    const kept = children.find((child) => !wanted.has(child));
    if (kept !== undefined)
      refuse(
        'has_dependents',
        `${kept} runs after ${name}. Delete both jobs, or first change ${kept} so that it no longer runs after ${name}.`,
      );
    const left = children.filter((child) => !ordered.has(child));
    if (left.length > 0 && !ordered.has(name)) open.push(...left);
    else {
      ordered.add(name);
      open.pop();
    }
  }
  return [...ordered];
}
