import { type JobName, jobName } from '../../../src/common/units.ts';
import {
  flag,
  listOf,
  named,
  nullable,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import type { AuditReads } from '../../../src/state/access/access.ts';
import type { Requester } from '../../../src/state/access/records.ts';
import { undecidedFlags } from '../../../src/state/jobs/definition/defined-part.ts';
import { draftOfStored, versionJson } from '../../../src/state/jobs/definition/job-json.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { findDeletion } from '../../../src/state/jobs/deleted-names.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { readVersion } from '../../../src/state/jobs/job-changes.ts';
import { definitionFields, keyOf, namedFields } from '../../../src/state/jobs/job-fields.ts';
import type { JobDefinition, JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { DeletedJob, JobChange } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { anchorAfterUndo, anchorOfDeleted } from '../../../src/state/schedules/anchors.ts';
import type { Caller } from '../access/authentication.ts';
import { refuseSaveThatLosesNodes } from '../nodes/lost-nodes.ts';
import { timeOf } from '../server/answers.ts';
import { changeId, jobWriteCodes } from '../server/documentation.ts';
import type { Header } from '../server/http.ts';
import { type Done, retryWhileChanged } from '../server/outcomes.ts';
import { refuse } from '../server/refusals.ts';
import { type Input, type Reply, route } from '../server/route.ts';
import { findJob, jobNotFound, refuseJob, type Services, shownJob, timesOfSave } from '../server/services.ts';
import type { SavedTimes } from '../server/writes.ts';
import { refuseDraft } from './job-checks.ts';
import { jobSchema } from './job-schemas.ts';

export const changedSettings = listOf(
  objectOf({
    key: { ...text, description: 'Name of the setting, such as `executor_config.command`.' },
    before: { ...nullable(text), description: 'Null if not set. Secrets are hidden.' },
    after: nullable(text),
  }),
);

export const jobChangeSchema = named(
  'JobChange',
  objectOf({
    id: text,
    type: {
      ...oneOf(['created', 'changed', 'deleted', 'not_kept']),
      description: '`not_kept`: older changes are no longer stored, so it is unknown who made these settings.',
    },
    at: nullable(time),
    who: { ...nullable(text), description: 'Name of the token.' },
    from: { ...nullable(text), description: 'IP address of the client.' },
    restorable: { ...flag, description: 'Whether the settings after this change are stored.' },
    settings: changedSettings,
    applied: optional({
      ...flag,
      description: 'Only in the first entry of the changes of a job: set if `apply` has last saved its definition.',
    }),
  }),
);

/**
 * Changes from a backup are stored with negative numbers, which people would not expect, and the command line would take
 * for flags. They get IDs between that of the creation, 0, and those of this cluster.
 */
export const idOfChange = (index: number): string => (index < 0 ? `0.${-index}` : String(index));

export type Version = Omit<SubmittedJob, 'id'>;

/**
 * A change of a job, with the settings before and after it. `before` and `after` are null if these settings were not
 * stored, or if the job did not exist.
 */
export interface ShownChange {
  readonly id: number;
  readonly type: 'created' | 'changed' | 'deleted' | 'not_kept';
  readonly by: Requester | null;
  readonly before: Version | null;
  readonly after: Version | null;
}

/**
 * The changes of a job, most recent first. The last entry shows who created the job. If that is no longer stored, the
 * entry says so.
 */
export function changesOf(state: StateReads, jobOrInstance: JobName): readonly ShownChange[] | null {
  const name = jobOfInstance(jobOrInstance);
  if (!isJobName(name)) return null;
  const job = state.job(name);
  if (job === undefined) {
    const deleted = state.deletedJob(name);
    if (deleted === undefined) return null;
    const { index: id, by, former } = deleted;
    return [{ id, type: 'deleted', by, before: readVersion(former), after: null }];
  }
  const records = state.jobChanges(job.name);
  const { changes, first } = storedChanges(job, records);
  const firstName = state.get('firstNames', job.name) ?? job.name;
  const by = creatorOf(state.access.audit, firstName, creationMs(job, records));
  return [...changes, { id: 0, type: by === null ? 'not_kept' : 'created', by, before: null, after: first }];
}

/** Refuses the name of an instance: undoing a change of `backup@web-1` would change `backup` on all nodes. */
export function findChanges(state: StateReads, name: string): readonly ShownChange[] {
  if (!isJobName(name)) return refuseJob(name);
  return changesOf(state, jobName(name)) ?? refuseJob(name);
}

/** Returns the stored changes of a job, and the version of the job before the first of them. */
function storedChanges(
  job: JobRecord,
  records: readonly JobChange[],
): { readonly changes: readonly ShownChange[]; readonly first: Version | null } {
  let after: Version | null = job;
  const changes = records.map(({ index: id, by, former }): ShownChange => {
    const before = former === null ? null : readVersion(former);
    const change = { id, type: 'changed', by, before, after } as const;
    after = before;
    return change;
  });
  return { changes, first: after };
}

/** Returns when the first version of a job was saved. */
function creationMs(job: JobRecord, records: readonly JobChange[]): number {
  const oldest = records.at(-1);
  return oldest === undefined ? job.effectiveFromMs : Math.min(oldest.formerFromMs, oldest.by.atMs - 1);
}

/** Finds the change of a job that each entry of the audit log stands for. Pass the entries latest first. */
export class RequestChanges {
  readonly #state: StateReads;
  /** Requests can have the same user and time, but each change belongs to only one of them. */
  readonly #taken = new Set<string>();

  constructor(state: StateReads) {
    this.#state = state;
  }

  /** Null if the request has changed nothing, or if the change is no longer stored. */
  take(name: JobName, request: Requester): ShownChange | null {
    const keyOf = ({ id, type }: ShownChange): string => `${name} ${type} ${id}`;
    const change = candidatesOf(this.#state, name, request).find((one) => !this.#taken.has(keyOf(one)));
    if (change !== undefined) this.#taken.add(keyOf(change));
    return change ?? null;
  }
}

/** Returns the changes that a request may have made, latest first. */
function candidatesOf(state: StateReads, name: JobName, request: Requester): readonly ShownChange[] {
  const isSame = ({ by }: Pick<ShownChange, 'by'>): boolean => by?.atMs === request.atMs && by.who === request.who;
  const job = state.job(name);
  if (job === undefined) return changesOf(state, name)?.filter(isSame) ?? [];
  const records = state.jobChanges(name);
  const sinceRequestMs = creationMs(job, records) - request.atMs;
  const isCreation = sinceRequestMs >= -1 && sinceRequestMs <= requestMs;
  // Programs often save thousands of jobs again without a change. Their versions needn't be read.
  if (!isCreation && !records.some(isSame)) return [];
  const { changes, first } = storedChanges(job, records);
  const creation = { id: 0, type: 'created', by: request, before: null, after: first } as const;
  return [...changes.filter(isSame), ...(isCreation ? [creation] : [])];
}

/**
 * The audit log may contain a slightly earlier time for a change than the job itself. This is the maximum difference in
 * ms.
 */
const requestMs = 2_000;
const usualRequestMs = 2;
const maxScannedEntries = 5_000;

/**
 * Returns who saved the job at the given time, according to the audit log, which is ordered by time. Returns null if
 * the entry was already deleted.
 */
function creatorOf(audit: AuditReads, job: string, atMs: number): Requester | null {
  // An import has thousands of entries in the whole period, but that of a job is usually at its very end.
  return findSaving(audit, job, atMs - usualRequestMs, atMs) ?? findSaving(audit, job, atMs - requestMs, atMs);
}

function findSaving(audit: AuditReads, job: string, fromMs: number, atMs: number): Requester | null {
  const { first, end } = audit.range();
  let [low, high] = [first, end];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((audit.record(middle)?.atMs ?? 0) < fromMs) low = middle + 1;
    else high = middle;
  }
  for (let number = low; number < Math.min(end, low + maxScannedEntries); number += 1) {
    const record = audit.record(number);
    if (record === undefined || record.atMs > atMs) return null;
    if (record.action === 'job_set' && record.about === job) return record;
  }
  return null;
}

const listChanges = route('GET /v1/jobs/:job/changes', {
  id: 'getJobChanges',
  summary: 'List who changed the settings of a job, when, and what was changed. Also works for deleted jobs.',
  access: 'viewer of the job',
  answers: { 200: ['The stored changes, latest first.', listOf(jobChangeSchema)] },
  errors: ['job_not_found'],
  handle({ path }, { state, secrets }: Pick<Services, 'state' | 'secrets'>) {
    const changes = findChanges(state, path.job);
    const applied = state.get('appliedJobs', path.job)?.isEdited === false;
    return changes.map((change, index) => ({
      ...changeJson(change, (job) => secrets.hide(job)),
      ...(index === 0 && applied && { applied }),
    }));
  },
});

export function changeJson(
  { id, type, by, before, after }: ShownChange,
  hide: (job: Version) => Version,
): ValueOf<typeof jobChangeSchema> {
  const isKept = type === 'deleted' ? before !== null : after !== null;
  const isCompared = type === 'created' || (type === 'changed' && before !== null && after !== null);
  const settings = isCompared ? settingsJson(before, after, hide) : [];
  return {
    id: idOfChange(id),
    type,
    at: by && timeOf(by.atMs),
    who: by?.who ?? null,
    from: by?.from ?? null,
    restorable: isKept,
    settings,
  };
}

/** The settings that differ between two versions. Secrets are compared first and then hidden. */
export function settingsJson(
  before: Version | null,
  after: Version | null,
  hide: (job: Version) => Version,
): ValueOf<typeof changedSettings> {
  const [old, fresh] = [settingsOf(before), settingsOf(after)];
  const [shownOld, shownNew] = [settingsOf(before && hide(before)), settingsOf(after && hide(after))];
  return differingKeys(old, fresh).map((key) => ({
    key,
    before: shownOld.get(key) ?? null,
    after: shownNew.get(key) ?? null,
  }));
}

const differingKeys = (old: ReadonlyMap<string, string>, fresh: ReadonlyMap<string, string>): readonly string[] =>
  [...new Set([...fresh.keys(), ...old.keys()])].filter((key) => old.get(key) !== fresh.get(key));

/** The names of the settings that differ between two versions, such as `executor_config.command`. */
export const changedKeys = ({ before, after }: Pick<ShownChange, 'before' | 'after'>): readonly string[] =>
  differingKeys(settingsOf(before), settingsOf(after));

const computedKeys: ReadonlySet<string> = new Set(
  namedFields.filter(({ isComputed }) => isComputed === true).map(({ key }) => key),
);

/**
 * All settings by their path in the job's JSON, such as `executor_config.command`. Settings that are not set are
 * omitted.
 */
function settingsOf(job: Version | null): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  const add = (path: string, value: unknown): void => {
    if (value === null || value === '' || (value === false && !undecidedFlags.has(path))) return;
    if (typeof value !== 'object' || Array.isArray(value)) {
      settings.set(path, typeof value === 'string' ? value : JSON.stringify(value));
      return;
    }
    const parts = Object.entries(value);
    // For example, a processor without settings.
    if (parts.length === 0 && path.includes('.')) settings.set(path, '{}');
    for (const [key, part] of parts) add(`${path}.${key}`, part);
  };
  const values: Readonly<Record<string, unknown>> = job === null ? {} : JSON.parse(versionJson(job));
  for (const [key, value] of Object.entries(values)) if (!computedKeys.has(key)) add(key, value);
  return settings;
}

export type Changing = Pick<Services, 'cluster' | 'state' | 'rules' | 'secrets' | 'writes' | 'pause' | 'nowMs'>;
type ChangeInput = Pick<Input<'job' | 'change'>, 'path' | 'caller' | 'call'>;

/** Returns the change that is named in the path, or the latest one. If there is none, the request is refused. */
function findChange({ state }: Pick<Services, 'state'>, { job, change: wanted }: ChangeInput['path']): ShownChange {
  const changes = findChanges(state, job);
  const change = wanted === 'latest' ? changes[0] : changes.find(({ id }) => idOfChange(id) === wanted);
  if (change !== undefined) return change;
  const { index: id, id: jobId, by, former } = findDeletion(state, job, Number(wanted)) ?? refuse('change_not_found');
  if (state.get('jobIds', job) === jobId) refuse('change_not_found', 'This deletion was already undone.');
  if (state.job(jobName(job)) !== undefined)
    refuse(
      'change_not_found',
      `This change deleted an earlier job with this name. First delete the current one: carillon jobs delete ${job}`,
    );
  return { id, type: 'deleted', by, before: readVersion(former), after: null };
}

export const changed = { access: 'operator of the job', answers: { 200: ['The job.', jobSchema, changeId] } } as const;
export const changeCodes = ['job_not_found', ...jobWriteCodes] as const;

/** Returns the definition that a job gets if this change is restored. */
export function findRestored(services: Pick<Services, 'state'>, path: ChangeInput['path']): Version {
  const { type, before, after } = findChange(services, path);
  return (
    (type === 'deleted' ? before : after) ??
    refuse('change_not_found', 'The settings after this change were too large to be stored.')
  );
}

const undoChange = route('POST /v1/jobs/:job/changes/:change/undo', {
  ...changed,
  id: 'undoJobChange',
  isBatchable: true,
  summary: 'Undo a single change, including a deletion. Settings that it did not change are not affected.',
  errors: ['change_not_found', 'change_overwritten', ...changeCodes],
  handle(input, services: Changing) {
    const { type, before, after } = findChange(services, input.path);
    if (type === 'deleted' && before !== null)
      return applyVersion(input, services, (done) => setVersion(input, services, before, done));
    if (storedJob(services, input) === undefined || before === null || after === null)
      return refuse(
        'change_not_found',
        type === 'created'
          ? 'This change created the job: to undo it, delete the job.'
          : 'The settings before this change are not stored.',
      );
    if (before.name !== after.name)
      return refuse(
        'change_not_found',
        `This change renamed the job. To undo it, rename it again: carillon jobs rename ${after.name} ${before.name}`,
      );
    return applyVersion(input, services, (done) => undoSettings(input, services, [before, after], done));
  },
});

export const jobChangeRoutes = [listChanges, undoChange];

/** `changesOf` has already checked that the name is valid. */
const storedJob = ({ state }: Pick<Services, 'state'>, { path }: ChangeInput): JobRecord | undefined =>
  state.job(jobName(path.job));

/**
 * Restores only the settings that this change has modified. Settings that were modified by later changes are preserved.
 */
function undoSettings(
  input: ChangeInput,
  services: Changing,
  [before, after]: readonly [Version, Version],
  done: Done<null>,
): void {
  const job = storedJob(services, input);
  if (job === undefined) {
    done({ ok: false, failure: jobNotFound(input.path.job) });
    return;
  }
  const changed = changedProperties(before, after);
  const again = changed.filter((key) => !isSame(job, after, key));
  const message = `Later changes also modified ${again.map(keyOf).join(', ')}.`;
  if (again.length === 0) setVersion(input, services, { ...job, ...picked(before, changed) }, done, job);
  else done({ ok: false, failure: { code: 'change_overwritten', message } });
}

export const changedProperties = (before: Version, after: Version): readonly (keyof JobDefinition)[] =>
  definitionFields.map(({ property }) => property).filter((key) => !isSame(before, after, key));

const isSame = (a: Version, b: Version, key: keyof JobDefinition): boolean =>
  JSON.stringify(a[key]) === JSON.stringify(b[key]);

const picked = (job: Version, keys: readonly (keyof JobDefinition)[]): Partial<JobDefinition> =>
  Object.fromEntries(keys.map((key) => [key, job[key]]));

/**
 * Saves this version as if a client had sent it. The job's counters keep their values. If the job was renamed since, it
 * keeps its current name.
 */
export function setVersion(
  input: ChangeInput,
  services: Changing,
  given: Version,
  done: Done<null>,
  replaces?: JobRecord,
): void {
  const { path, caller } = input;
  const stored = storedJob(services, input);
  const version = { ...given, name: stored?.name ?? given.name };
  const removed = stored === undefined ? deletionIn(services.state, path) : undefined;
  const latest = stored ?? (removed && readVersion(removed.former));
  const failure = isSameDefinition(latest, version)
    ? null
    : (refuseDraft(services, caller, draftOfStored(version), path.job) ??
      refuseSaveThatLosesNodes(services, caller, version));
  if (failure !== null) {
    done({ ok: false, failure });
    return;
  }
  const job: SubmittedJob = { ...version, id: '' };
  // A pruned job returns with the definition that its file had.
  const source = { deleted: removed, isApplied: removed?.isPruned };
  const times = removed === undefined ? timesOfSave(services, job) : timesOfUndo(services, job, removed);
  services.writes.setJob(job, times, done, replaces, source);
}

function timesOfUndo({ state, rules, nowMs }: Changing, job: SubmittedJob, { id }: DeletedJob): SavedTimes {
  const atMs = nowMs();
  const anchorMs = anchorAfterUndo(state, job, anchorOfDeleted(state, job.name, id), atMs);
  return { next: rules.next(job, anchorMs, atMs) };
}

/** Returns the deletion that the path names. It is usually the last one of a job with this name. */
function deletionIn(state: StateReads, { job, change }: ChangeInput['path']): DeletedJob | undefined {
  const last = state.deletedJob(jobName(job));
  if (change === 'latest' || change === String(last?.index)) return last;
  return findDeletion(state, job, Number(change)) ?? last;
}

/**
 * Whether the version is the latest definition of the job, except that `disabled` may differ. In that case, somebody
 * who has disabled or deleted the job can undo that, even without permission to use the job's secrets.
 */
const isSameDefinition = (latest: Version | null | undefined, version: Version): boolean =>
  latest != null &&
  definitionFields.every(({ property }) => property === 'disabled' || isSame(latest, version, property));

export function applyVersion(
  { path, caller, call }: ChangeInput,
  services: Changing,
  apply: (done: Done<null>) => void,
): Reply<never> {
  if (services.pause.isPaused) refuse('submissions_paused');
  return ({ whenDone }) =>
    retryWhileChanged(
      apply,
      whenDone(() => {
        const stored = findJob(services, path.job);
        return () => call.json(200, shownJob(services, stored), changeHeader(services, caller, stored.name));
      }),
    );
}

/**
 * Returns a header with the ID of the change that the caller has just made. Clients need this ID to undo the change.
 */
export function changeHeader(
  { state }: Pick<Services, 'state'>,
  caller: Caller | null,
  name: JobName,
): readonly Header[] {
  const latest = state.job(name) === undefined ? state.deletedJob(name) : state.jobChanges(name)[0];
  return latest === undefined || latest.by.who !== caller?.name ? [] : [['Carillon-Change', idOfChange(latest.index)]];
}
