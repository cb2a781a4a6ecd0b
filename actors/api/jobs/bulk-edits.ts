import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import { isJsonObject } from '../../../src/encoding/json-object.ts';
import {
  count,
  InvalidValue,
  listOf,
  mapOf,
  nullable,
  objectOf,
  optional,
  type Schema,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { prefixesFor } from '../../../src/state/access/sessions.ts';
import type { SettingsEdit } from '../../../src/state/jobs/bulk-changes.ts';
import { bulkEditor, findPatchError, type JobPatch, settingsIn } from '../../../src/state/jobs/definition/job-patch.ts';
import { namesIn } from '../../../src/state/jobs/definition/job-refusals.ts';
import { isSameSetting } from '../../../src/state/jobs/job-changes.ts';
import { definitionFields } from '../../../src/state/jobs/job-fields.ts';
import { type JobSelector, selectsJob } from '../../../src/state/jobs/job-selector.ts';
import { LeftPauses } from '../../../src/state/jobs/left-pauses.ts';
import { OwnerChanges } from '../../../src/state/jobs/owner-change.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import { describeLostSecret } from '../../../src/state/secrets/job-secrets.ts';
import { jobNotAllowed, local, mayAccessJob } from '../access/authentication.ts';
import { rankOf, refuseSaveThatLosesNodes } from '../nodes/lost-nodes.ts';
import { listActivePauses } from '../pauses/pause-json.ts';
import { belongsToChannel, findSecretAmong, forbiddenChannelSecrets } from '../secrets/secrets.ts';
import type { Call } from '../server/call.ts';
import type { Failure } from '../server/outcomes.ts';
import { refuse, reject } from '../server/refusals.ts';
import type { Reply } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { settingsJson } from './job-changes.ts';
import { type Checking, warningContext } from './job-warnings.ts';
import { NewWarnings } from './new-warnings.ts';
import { RemovedRecipients } from './removed-recipients.ts';

const limits = {
  /** Maximum number of different changes, and of jobs for each of them, that the preview of a bulk change lists. */
  previewedBulkChanges: 100,
  previewedBulkChangeNames: 20,
} as const;

/** The new settings of a job in a request. */
export const patchSchema: Schema<JobPatch> = {
  type: 'object',
  additionalProperties: true,
  description:
    'New values of settings, as a JSON merge patch (RFC 7396): an object such as `tags` only replaces the keys that it contains, and null removes a setting. To change a list such as `notify.to`, use `{"add":[…],"remove":[…]}`.',
  example: '{"retries":3,"tags":{"zone":"eu"}}',
  read(given, field) {
    if (typeof given !== 'object' || given === null || Array.isArray(given))
      throw new InvalidValue(field, `${field} must be an object such as {"retries":3}`);
    const patch = given as JobPatch;
    const error = findPatchError(patch, field);
    if (error !== null) throw new InvalidValue(error.field, error.message);
    return patch;
  },
};

/** Different settings for each job. */
export const eachSchema = {
  ...mapOf(patchSchema),
  description:
    'Different settings for each job, by the name of the job. This replaces `names`, `selector` and `settings`.',
};

/** Checks that the caller may use everything that the new settings refer to. */
export function editOf(call: Call, { secrets }: Pick<Services, 'secrets'>, patches: readonly JobPatch[]): SettingsEdit {
  const { caller } = call;
  const texts = patches.map((patch) => JSON.stringify(patch));
  for (const patch of new Map(texts.map((text, at) => [text, patches[at] ?? {}])).values()) {
    const settings = settingsIn(patch);
    const parents = [settings.parentJob, ...(settings.after?.jobs ?? [])].filter((name) => name !== '');
    const forbidden = parents.find((name) => !mayAccessJob(caller, name));
    if (forbidden !== undefined) refuse('not_allowed', jobNotAllowed(caller ?? local, forbidden));
    const kept = secrets.keep(settings, undefined);
    if (!kept.ok) reject(`settings.${kept.key}`, describeLostSecret(kept.key));
  }
  const keys = [...new Set(patches.flatMap((patch) => Object.keys(patch)))];
  return { keys, patches: texts, secrets: prefixesFor(caller, 'operator') };
}

/**
 * Refuses a change that gives jobs the secret of a channel, or edits a job that has one, unless the caller is an admin.
 * The state can't check this, because it only knows the caller's prefixes.
 */
export function checkChannelSecrets({ caller }: Call, state: Services['state'], change: Selected): void {
  const forbidden = forbiddenChannelSecrets(state, caller);
  if (forbidden.length === 0) return;
  for (const patch of new Set(change.edit.patches)) {
    const secret = findSecretAmong(forbidden, settingsIn(JSON.parse(patch)));
    if (secret !== undefined) refuse('not_allowed', belongsToChannel(secret));
  }
  const names = new Set(change.names);
  const isSelected = (job: JobRecord): boolean =>
    names.size > 0 ? names.has(job.name) : selectsJob(change.selector, job);
  for (const secret of forbidden) {
    const users = state.jobsNaming('secretUsers', secret).flatMap((name) => state.job(name) ?? []);
    const user = users.find(isSelected);
    if (user !== undefined) refuse('not_allowed', `job ${user.name}: ${belongsToChannel(secret)}`);
  }
}

const examples = {
  jobs: { ...count, description: 'Number of these jobs.' },
  names: { ...listOf(text), description: `Their names, at most ${limits.previewedBulkChangeNames}.` },
};

export const previewSchema = objectOf({
  jobs: { ...count, description: 'Number of selected jobs.' },
  changed: { ...count, description: 'Number of jobs that would be changed. The others already have these settings.' },
  refused: { ...count, description: 'Number of jobs that cannot be changed.' },
  changes: {
    ...listOf(
      objectOf({
        ...examples,
        settings: listOf(objectOf({ key: text, before: nullable(text), after: nullable(text) })),
      }),
    ),
    description: `Jobs with the same differences, largest group first. At most ${limits.previewedBulkChanges} groups.`,
  },
  problems: {
    ...listOf(objectOf({ ...examples, problem: text })),
    description: 'Why jobs cannot be changed.',
  },
  notes: optional({
    ...listOf(text),
    description:
      'Effects that are easy to overlook, such as new warnings, jobs that leave a pause, or recipients that are still notified.',
  }),
});
type Preview = ValueOf<typeof previewSchema>;

const properties = definitionFields.map(({ property }) => property);

/** Number of jobs to read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 50;

interface Selected {
  readonly names: readonly JobName[];
  readonly selector: JobSelector;
  readonly edit: SettingsEdit;
}

/**
 * Computes what a bulk change would change, without changing anything. For 100,000 jobs, this takes several seconds, so it
 * stops if the client has disconnected. The web interface does so whenever the user changes the settings.
 */
export function previewEdit(
  services: Editing,
  change: Selected,
  call: Pick<Call, 'onAborted'>,
  done: (preview: Preview) => void,
): void {
  let isAborted = false;
  call.onAborted(() => {
    isAborted = true;
  });
  readNames(services, change, (names) =>
    services.requests.hasMailServer((hasMailServer) => {
      const warnings = new NewWarnings(warningContext(services, hasMailServer));
      const work = comparison(services, change, names, warnings, () => isAborted);
      runInSlices(work, services.after, (preview) => preview !== null && done(preview));
    }),
  );
}

export type Editing = Checking & Pick<Services, 'secrets' | 'after' | 'jobPage' | 'requests'>;

/** Refuses an operator's change as a whole if one of its jobs would lose a node. Otherwise, `proceed` gives the reply. */
export function unlessNodesAreLost<Body>(
  services: Editing,
  change: Selected,
  { caller }: Call,
  proceed: () => Reply<Body>,
): Reply<Body> {
  if (rankOf(services, caller).isOperator !== true) return proceed();
  return (responder) =>
    readNames(services, change, (names) =>
      runInSlices(findLoss(services, change, names, caller), services.after, (failure) =>
        failure === null ? responder.reply(proceed) : responder.refuse(failure),
      ),
    );
}

function* findLoss(
  services: Editing,
  change: Selected,
  names: readonly JobName[],
  caller: Call['caller'],
): TimeSliced<Failure | null> {
  const edited = editorOf(services, change);
  for (const [at, name] of names.entries()) {
    if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const before = selectedJob(services, change, name);
    const result = before === undefined ? null : edited(before);
    const failure =
      result === null || 'problem' in result ? null : refuseSaveThatLosesNodes(services, caller, result.job);
    if (failure !== null) return failure;
  }
  return null;
}

const editorOf = ({ state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>, change: Selected) =>
  bulkEditor(change, { rules, nowMs: nowMs(), nodes: null, ...namesIn(state) });

function selectedJob({ state }: Pick<Services, 'state'>, change: Selected, name: JobName): JobRecord | undefined {
  const job = state.job(name);
  return job !== undefined && (change.names.length > 0 || selectsJob(change.selector, job)) ? job : undefined;
}

function readNames(services: Editing, change: Selected, done: (names: readonly JobName[]) => void): void {
  if (change.names.length > 0) {
    done(change.names);
    return;
  }
  const { jobs: prefix, owner, tags, metadata } = change.selector;
  const filter = { search: '', status: null, disabled: null, owner: owner === '' ? null : owner };
  const pairs = { tags: Object.entries(tags), metadata: Object.entries(metadata) };
  const order = { sort: 'name', descending: false, start: 0, end: null } as const;
  services.jobPage({ ...order, ...filter, ...pairs, prefix }, ({ names }) => done(names));
}

interface Group<Value> {
  readonly value: Value;
  readonly names: JobName[];
  jobs: number;
}

/** Counts jobs that have something in common, and stores the names of the first ones. */
class Groups<Value> {
  readonly #groups = new Map<string, Group<Value>>();

  add(key: string, job: JobName, value: Value): void {
    const group = this.#groups.get(key) ?? { value, names: [], jobs: 0 };
    if (group.jobs === 0) this.#groups.set(key, group);
    group.jobs += 1;
    if (group.names.length < limits.previewedBulkChangeNames) group.names.push(job);
  }

  largest(): readonly Group<Value>[] {
    return [...this.#groups.values()].sort((a, b) => b.jobs - a.jobs).slice(0, limits.previewedBulkChanges);
  }
}

/** Returns the path and both values of each difference. If only one key of a map differs, the others are left out. */
function differences(path: string, before: unknown, after: unknown): readonly (readonly unknown[])[] {
  if (isSameSetting(before, after)) return [];
  const [old, fresh] = [before ?? {}, after ?? {}];
  if (!isJsonObject(old) || !isJsonObject(fresh)) return [[path, before, after]];
  const keys = new Set([...Object.keys(old), ...Object.keys(fresh)]);
  return [...keys].sort().flatMap((key) => differences(`${path}.${key}`, old[key], fresh[key]));
}

function* comparison(
  { state, rules, secrets, nowMs }: Pick<Services, 'state' | 'rules' | 'secrets' | 'nowMs'>,
  change: Selected,
  names: readonly JobName[],
  warnings: NewWarnings,
  isAborted: () => boolean,
): TimeSliced<Preview | null> {
  const edited = editorOf({ state, rules, nowMs }, change);
  const changes = new Groups<{ readonly before: JobRecord; readonly after: SubmittedJob }>();
  const problems = new Groups<string>();
  const pauses = new LeftPauses(listActivePauses(state, rules));
  const owners = new OwnerChanges();
  const recipients = new RemovedRecipients([...new Set(change.edit.patches)].map((patch) => JSON.parse(patch)));
  const total = { jobs: 0, changed: 0, refused: 0 };
  for (const [at, name] of names.entries()) {
    if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    if (isAborted()) return null;
    const before = selectedJob({ state }, change, name);
    if (before === undefined) continue;
    total.jobs += 1;
    const result = edited(before);
    if (result === null) {
      recipients.add(before);
      continue;
    }
    if ('problem' in result) {
      total.refused += 1;
      problems.add(result.problem, name, result.problem);
      continue;
    }
    total.changed += 1;
    const { job: after } = result;
    warnings.add(before, after);
    pauses.add(before, after);
    owners.add(before, after);
    recipients.add(after);
    const different = properties.flatMap((key) =>
      before[key] === after[key] ? [] : differences(key, before[key], after[key]),
    );
    changes.add(JSON.stringify(different), name, { before, after });
  }
  const notes = [
    ...warnings.notes(),
    ...pauses.notes(),
    ...owners.notes(state.list('runSummaries')),
    ...recipients.notes(),
  ];
  return {
    ...total,
    notes: notes.length === 0 ? undefined : notes,
    changes: changes.largest().map(({ value: { before, after }, ...group }) => ({
      ...group,
      settings: settingsJson(before, after, (job) => secrets.hide(job)),
    })),
    problems: problems.largest().map(({ value: problem, ...group }) => ({ ...group, problem })),
  };
}
