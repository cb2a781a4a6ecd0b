import { attemptIdOf, type JobName, jobName } from '../../../src/common/units.ts';
import { InputError, utf8Of } from '../../../src/encoding/input-text.ts';
import {
  count,
  flag,
  integer,
  listOf,
  objectOf,
  oneOf,
  stringMap,
  text,
  unchecked,
} from '../../../src/encoding/json-schema.ts';
import { withProperties } from '../../../src/encoding/json-writer.ts';
import { refuseParent } from '../../../src/state/jobs/apply-job.ts';
import { withStoredPartitioner } from '../../../src/state/jobs/definition/broker-config.ts';
import {
  draftJson,
  explain,
  type JobDraft,
  jobJson,
  submittedJob,
} from '../../../src/state/jobs/definition/job-json.ts';
import { isJobName, isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { findMailRecipients, locateWarnings } from '../../../src/state/jobs/definition/job-warnings.ts';
import {
  inheritedPlaceholderMode,
  lacksPlaceholderMode,
  withPlaceholderMode,
} from '../../../src/state/jobs/definition/placeholder-modes.ts';
import { type Remark, remarks } from '../../../src/state/jobs/definition/remarks.ts';
import { describeIgnoredKeys } from '../../../src/state/jobs/definition/unknown-keys.ts';
import { placeholderModeKey } from '../../../src/state/jobs/executor-keys.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import { type JobQuery, type JobSortField, jobSortFields } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { mayRunOn } from '../../../src/state/nodes/job-places.ts';
import { pausesInForce } from '../../../src/state/pauses/pauses-in-force.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { runsAfterPause } from '../../../src/state/pauses/run-after-pause.ts';
import { describeLostSecret } from '../../../src/state/secrets/job-secrets.ts';
import { HIDDEN } from '../../../src/state/secrets/masked-command.ts';
import { isStartable } from '../access/actions.ts';
import { type Caller, mayAccessJob } from '../access/authentication.ts';
import { refuseSaveThatLosesNodes } from '../nodes/lost-nodes.ts';
import { lastPauseJson } from '../pauses/pause-json.ts';
import type { AttentionServices } from '../problems/attention/rows.ts';
import { latestRunsJson } from '../runs/attempt-texts.ts';
import { warnOfInvalidPlans, warnOfOrphanedPlans } from '../runs/plan-warnings.ts';
import { changeId, jobWriteCodes, jsonOf, location, writeCodes } from '../server/documentation.ts';
import { codeOf, headerText } from '../server/errors.ts';
import type { Header, HttpRequest } from '../server/http.ts';
import { requestLimits } from '../server/limits.ts';
import { answerList } from '../server/long-answers.ts';
import { type Done, type Failure, type Result, retryWhileChanged } from '../server/outcomes.ts';
import { order, page, parseLenientInteger, type Query } from '../server/query.ts';
import { Refusal, refuse } from '../server/refusals.ts';
import { type Input, type QueryValues, type Reply, route } from '../server/route.ts';
import { findJob, jobNotFound, refuseJob, type Services, shownJob, timesOfSave } from '../server/services.ts';
import type { JobSource } from '../server/writes.ts';
import { appliedMarkOf } from './applied-jobs.ts';
import { type AttentionPage, groupSizesHeader, readAttentionPage } from './attention-page.ts';
import { chainNoteTexts } from './chain-notes.ts';
import { healthJson } from './health-json.ts';
import { deleteCompletely } from './instance-steps.ts';
import { type DecodedBody, decodeEitherSpelling, type Reading } from './job-body.ts';
import { changeHeader } from './job-changes.ts';
import { refuseDraft, refuseMistakes } from './job-checks.ts';
import type { JobText } from './job-json-cache.ts';
import { jobSchema, listedJobSchema, submittedJobSchema } from './job-schemas.ts';
import { findEditedJob } from './job-versions.ts';
import { examine, listWarnings } from './job-warnings.ts';
import { jobListLimits } from './limits.ts';
import { viewOfInstances } from './nodes/instance-views.ts';
import { jobsWithUndoneInstances } from './nodes/undone-instances.ts';
import { checkSecretsWanted, hideFrom, mayChangeJob, secretsParameter } from './shown-secrets.ts';

const limits = {
  /** Maximum number of latest attempts per job in a list of jobs. */
  runsPerListedJob: 50,
} as const;

/**
 * The values that Dkron accepts for the parameter `_sort`. An empty value and the last three, which are meant for
 * executions, sort jobs by name.
 */
const sortFields: ReadonlyMap<string, JobSortField> = new Map([
  ['id', 'name'],
  ...jobSortFields.map((field) => [field, field] as const),
  ['', 'name'],
  ['started_at', 'name'],
  ['finished_at', 'name'],
  ['attempt', 'name'],
]);

/** The parameters that decide which data of a job is included. */
const shownData = unchecked({
  runs: {
    ...integer(0, limits.runsPerListedJob),
    description: 'Include this number of latest attempts, newest first, and what `health` includes.',
  },
  health: { ...flag, description: 'Include `actions`, `blocked_by`, `not_repeated` and `first_due`.' },
  applied: { ...flag, description: 'Include `applied`.' },
  secrets: secretsParameter,
});

const listJobs = route('GET /v1/jobs', {
  id: 'getJobs',
  summary: 'List jobs, with filters, sorting and pages.',
  access: 'viewer of their jobs',
  query: {
    ...unchecked({
      ...order('id', ...jobSortFields),
      ...page,
      q: { ...text, description: 'Only jobs whose name or displayname contains this text (case-sensitive).' },
      search: {
        ...text,
        description:
          'Only jobs that contain all of these words in their name, displayname, owner, tags, metadata or command (case-insensitive).',
      },
      status: {
        ...oneOf(['success', 'failed', 'partially_failed', 'untriggered']),
        description: 'Only jobs with this status.',
      },
      not_repeated: { ...flag, description: '`true` lists only jobs with runs whose work was not done.' },
      blocked: { ...flag, description: '`true` lists only jobs that their parents have blocked in the latest cycle.' },
      disabled: { ...flag, description: '`true` lists only disabled jobs, and `false` only enabled ones.' },
      owner: { ...text, description: 'Only jobs with exactly this owner.' },
      node: { ...text, description: 'Only jobs that may run on this node, by their tags or as steps of other jobs.' },
      attention: {
        ...flag,
        description:
          '`true` lists the jobs that need attention first, then the acknowledged ones, each in the requested order.',
      },
    }),
    after: {
      ...text,
      description:
        'The name of the last job of the previous page. Unlike `_start`, it skips nothing if jobs were deleted since. Only for the order by name.',
    },
    metadata: {
      ...stringMap,
      description: 'Only jobs whose metadata contain all of these keys with exactly these values.',
    },
    tags: {
      ...stringMap,
      description: 'Only jobs with these tags. The number of nodes in a tag such as `web:2` is ignored.',
    },
    ...shownData,
  },
  answers: {
    200: [
      'The jobs of the page.',
      listOf(listedJobSchema),
      {
        'Carillon-Warning': { description: 'Secrets are hidden, so the response is not a backup.', schema: text },
        [groupSizesHeader]: {
          description: 'With `attention`: the sizes of these two groups, such as `7,1`.',
          schema: text,
        },
      },
    ],
  },
  emptyErrors: ['sort_unknown', 'query_invalid'],
  handle(
    { query, caller, call },
    services: Listed & AttentionServices & Pick<Services, 'jobPage' | 'jobIndex' | 'after'>,
  ) {
    const wantsSecrets = query.secrets === 'shown';
    checkSecretsWanted(caller, wantsSecrets);
    const { _sort: sortName = 'id', status = '', owner = '', disabled = '' } = query;
    const known = [...sortFields.keys()].slice(0, 9).join(', ');
    const sort =
      sortFields.get(sortName) ?? refuse('sort_unknown', `cannot sort by "${sortName}"; expected one of ${known}`);
    if (query.after !== undefined && sort !== 'name')
      refuse('query_invalid', '`after` requires the order by name: remove `_sort`');
    const isGrouped = String(query.attention) === 'true';
    if (query.after !== undefined && isGrouped)
      refuse('query_invalid', '`after` requires the order by name: remove `attention`');
    checkMapFilters(call.query);
    if (!['', 'true', 'false'].includes(disabled)) return [];
    const jobQuery: JobQuery = {
      sort,
      descending: query._order === 'DESC',
      search: query.q ?? '',
      words: (query.search ?? '')
        .toLowerCase()
        .split(/\s+/)
        .filter((word) => word !== '')
        .slice(0, maxSearchWords),
      prefix: caller?.jobs ?? '',
      metadata: Object.entries(query.metadata ?? {}),
      tags: Object.entries(query.tags ?? {}),
      place: query.node ? mayRunOn(services.cluster.regionMembers(), query.node) : undefined,
      owner: owner === '' ? null : owner,
      status: status === '' ? null : status === 'untriggered' ? '' : status,
      disabled: disabled === '' ? null : disabled === 'true',
      ...(String(query.not_repeated) === 'true' && {
        hasNotDone: true,
        withUndoneInstances: jobsWithUndoneInstances(services.state),
      }),
      isBlocked: String(query.blocked) === 'true',
      after: query.after,
      ...slice(query._start, query._end),
    };
    const texts = new JobTexts(services, caller, query);
    // The headers of a long list are sent before all its jobs have been read. In that case, the headers always include
    // the warning about hidden secrets, because the remaining jobs may contain some.
    const warnings = (isWhole: boolean): readonly Header[] =>
      texts.hideSecrets || !(isWhole || wantsSecrets) ? [hiddenSecretsWarning] : [];
    if (isGrouped)
      return () =>
        readAttentionPage(services, jobQuery, ({ total, names, header, propertiesOf }) =>
          answerList(call, services, total, texts.of(names, propertiesOf), (isWhole) => [header, ...warnings(isWhole)]),
        );
    return () =>
      services.jobPage(jobQuery, ({ total, names }) => answerList(call, services, total, texts.of(names), warnings));
  },
});

/** An application may delete the jobs that it has listed, so a filter that can't be read must not select all jobs. */
function checkMapFilters(query: Query): void {
  for (const name of ['metadata', 'tags']) {
    const unreadable = query.unreadableFor(name);
    if (unreadable !== undefined)
      refuse(
        'query_invalid',
        `the filter ${JSON.stringify(unreadable)} is invalid: write ${name}[KEY]=VALUE, with URL encoding`,
      );
  }
}

/** Scripts that were written for Dkron may save this list as a backup, which would then lack the secrets. */
const hiddenSecretsWarning: Header = [
  'Carillon-Warning',
  `secrets are replaced by ${HIDDEN}. For a backup, use GET /v1/backup, or GET /v1/jobs?secrets=shown as an admin`,
];

const maxSearchWords = 10;

const listOwners = route('GET /v1/owners', {
  id: 'getOwners',
  summary: 'List the owners of jobs, with the number of their jobs.',
  access: 'viewer of their jobs',
  answers: { 200: ['The owners, by name.', listOf(objectOf({ owner: text, jobs: count }))] },
  handle:
    ({ caller }, { jobIndex }: Pick<Services, 'jobIndex'>) =>
    ({ answer }) =>
      jobIndex((index) => {
        const named = [...index.owners(caller?.jobs ?? '')]
          .filter(([owner]) => owner !== '')
          .sort(([a], [b]) => (a < b ? -1 : 1));
        const shown = named.slice(0, jobListLimits.listedOwners).map(([owner, jobs]) => ({ owner, jobs }));
        answer(shown, { total: named.length });
      }),
});

type Listed = Pick<Services, 'state' | 'rules' | 'secrets' | 'jobJsonCache' | 'nowMs'>;

/** Writes jobs as JSON for one request. */
class JobTexts {
  readonly #services: Listed;
  readonly #caller: Caller | null;
  readonly #wantsSecrets: boolean;
  readonly #runs: number;
  readonly #wantsHealth: boolean;
  readonly #wantsApplied: boolean;
  readonly #pauses: readonly SchedulePause[];
  #hideSecrets = false;

  constructor(services: Listed, caller: Caller | null, query: QueryValues<typeof shownData>) {
    const { runs = '', secrets, health, applied } = query;
    this.#services = services;
    this.#caller = caller;
    this.#wantsSecrets = secrets === 'shown';
    this.#runs = Math.min(parseLenientInteger(runs), limits.runsPerListedJob);
    this.#wantsHealth = this.#runs > 0 || String(health) === 'true';
    this.#wantsApplied = String(applied) === 'true';
    this.#pauses = this.#wantsHealth ? services.state.list('schedulePauses') : [];
  }

  /** Whether a secret was hidden in one of the jobs that were written so far. */
  get hideSecrets(): boolean {
    return this.#hideSecrets;
  }

  /** Returns the JSON and the ID of a job, or undefined if the job doesn't exist. */
  one(name: JobName): JobText | undefined {
    return this.#textOf(name, false, (read) => this.#services.jobJsonCache.set(name, read));
  }

  /** Returns the JSON of each of these jobs. Jobs that were deleted in the meantime are left out. */
  *of(names: readonly JobName[], propertiesOf?: AttentionPage['propertiesOf']): Generator<string> {
    for (const name of names) {
      // A long list must not remove jobs from the cache, because other clients may request them individually.
      const text = this.#textOf(name, true, (read) => this.#services.jobJsonCache.setIfFree(name, read));
      if (text === undefined) continue;
      yield propertiesOf === undefined ? text.json : withProperties(text.json, propertiesOf(name));
    }
  }

  #textOf(name: JobName, isInList: boolean, store: (text: JobText) => void): JobText | undefined {
    const wantsSecrets = this.#wantsSecrets;
    const { state } = this.#services;
    let text = this.#cachedText(name);
    const job = text === undefined ? state.job(name) : undefined;
    if (text === undefined) {
      if (job === undefined) return undefined;
      text = this.#writeText(job, isInList, store);
    }
    this.#hideSecrets ||= !wantsSecrets && text.json.includes(HIDDEN) && this.#hasSecrets(name);
    if (this.#wantsApplied)
      text = { ...text, json: withProperties(text.json, { applied: appliedMarkOf(state, name) }) };
    if (!this.#wantsHealth) return text;
    const stored = job ?? state.forPage(() => state.job(name));
    const runs = stored !== undefined && this.#runs > 0 ? latestRunsJson(state, stored, this.#runs) : {};
    const health = state.forPage(() => healthJson(this.#services, this.#caller, name, stored));
    const pause = {
      runs_after_pause: runsAfterPause(state, this.#pauses, name) || undefined,
      pause: stored && lastPauseJson(pausesInForce({ list: () => this.#pauses }, this.#services.nowMs()), stored),
    };
    return { ...text, json: withProperties(text.json, { ...health, ...pause, ...runs }) };
  }

  #cachedText(name: JobName): JobText | undefined {
    const text = this.#wantsSecrets ? undefined : this.#services.jobJsonCache.get(name);
    return text?.isForViewers === true || mayChangeJob(this.#caller, name) ? text : undefined;
  }

  #writeText(job: JobRecord, isInList: boolean, store: (text: JobText) => void): JobText {
    const { secrets, state } = this.#services;
    const view = viewOfInstances(this.#services, job, isInList);
    const whole = view?.job ?? job;
    const shown = this.#wantsSecrets ? whole : hideFrom(secrets, this.#caller, whole);
    const json = jobJson(shown);
    const text = {
      json: view === undefined ? json : withProperties(json, view.keys),
      id: state.get('jobIds', job.name),
    };
    // A view can change without its job.
    if (this.#wantsSecrets || view !== undefined) return text;
    if (mayChangeJob(this.#caller, job.name)) store(text);
    else if (shown === whole) store({ ...text, isForViewers: true });
    return text;
  }

  /** Whether the job has secrets. Its JSON can also contain `***` for other reasons, so that isn't sufficient. */
  #hasSecrets(name: JobName): boolean {
    const { secrets, state } = this.#services;
    const job = state.job(name);
    return job !== undefined && hideFrom(secrets, this.#caller, job) !== job;
  }
}

/** Reads which part of the list is requested. An invalid range, which makes Dkron panic, results in an empty page. */
function slice(startText = '', endText?: string): Pick<JobQuery, 'start' | 'end'> {
  const start = parseLenientInteger(startText);
  const end = endText === undefined ? null : parseLenientInteger(endText);
  const isEmpty = start < 0 || (end !== null && end < start);
  return isEmpty ? { start: 0, end: 0 } : { start, end };
}

const getJob = route('GET /v1/jobs/:job', {
  id: 'showJobByName',
  summary: 'Get a job.',
  access: 'viewer of the job',
  query: {
    ...shownData,
    consistent: {
      ...flag,
      description: 'Wait until the response includes all changes that any server has acknowledged before this request.',
    },
  },
  answers: {
    200: [
      'The job.',
      listedJobSchema,
      { 'Carillon-Job-Id': { description: 'The permanent ID of the job. It never changes.', schema: text } },
    ],
  },
  emptyErrors: ['job_not_found'],
  handle({ path, query, caller, call }, services: Listed) {
    checkSecretsWanted(caller, query.secrets === 'shown');
    const name = jobName(path.job);
    // Keys of the state have a limited length, so the state must not be searched for an invalid name.
    const text =
      (isJobOrInstanceName(name) ? new JobTexts(services, caller, query).one(name) : undefined) ?? refuseJob(name);
    return () => call.json(200, text.json, text.id === undefined ? [] : [['Carillon-Job-Id', text.id]]);
  },
});

type Saving = Pick<
  Services,
  'state' | 'rules' | 'secrets' | 'secretKeys' | 'writes' | 'cluster' | 'requests' | 'pause' | 'nowMs' | 'warn' | 'node'
>;

const warning = {
  'Carillon-Warning': {
    description: 'Warning about a setting of the job that has no effect, or an unexpected effect.',
    schema: text,
  },
};

const savingParameters = {
  ...unchecked({
    runoncreate: {
      ...flag,
      description: 'Also run the job, without waiting for its end. The job runs even if the value is `false`.',
    },
  }),
  check: { ...flag, description: 'Only validate the job, without storing it.' },
  notes: { ...flag, description: 'With `check`: also return notes about the chain, such as the next pair of a join.' },
  applied: {
    ...flag,
    description: 'The definition comes from a file. The job form then warns that edits are overwritten.',
  },
  version: {
    ...text,
    description:
      'Only save the job if it still has this version, from `GET /v1/jobs/{job}/version`. `none`: if it is new.',
  },
  secrets_from: { ...text, description: 'For a copy: the job whose hidden secrets replace `***`.' },
};

interface SavingInput extends Pick<Input<never, QueryValues<typeof savingParameters>>, 'query' | 'caller' | 'call'> {
  readonly path: { readonly job?: string };
}

/** Creates a job, or replaces its whole definition. */
const saving = {
  query: savingParameters,
  // Dkron's decoder accepts more than JSON Schema can describe, and its error messages are part of the API.
  rawBody: jsonOf(submittedJobSchema),
  needsLatestState: dependsOnStoredState,
  answers: {
    200: [
      'With `check`: the job is valid.',
      jobSchema,
      {
        ...warning,
        'Carillon-Warnings': { description: 'All warnings, as a JSON array.', schema: text },
        'Carillon-Notes': { description: 'The notes that `notes` has requested, as a JSON array.', schema: text },
        'Carillon-Actions': { description: 'With `notes`: `run` if the saved job could be run.', schema: text },
        'Carillon-Warning-Fields': {
          description:
            'A JSON array with the `field` of each warning and, if a secret is missing, its name as `secret`.',
          schema: text,
        },
      },
    ],
    201: ['The job as it was sent.', jobSchema, { ...location, ...warning }],
  },
  handle({ path, query, caller, call }: SavingInput, services: Saving): Reply<never> {
    if (services.pause.isPaused) refuse('submissions_paused', 'New job submissions are currently paused');
    const { request } = call;
    const decoded = decodeBody(request.body, services);
    if (!decoded.ok) {
      const messageOf = (error: string): string => `Unable to parse payload: ${error}.`;
      const explanation = messageOf(explain(decoded));
      const { error, field } = decoded;
      throw new Refusal({ code: 'payload_unreadable', message: messageOf(error), explanation, field });
    }
    const { value: sent, unknownKeys } = decoded;
    checkOutcome(refuseDraft(services, caller, sent, path.job));
    const edited = findEditedJob(services, sent.name, query.version);
    const draft = withInheritedSettings(sent, () => services.state.job(jobName(sent.name)));
    const whole =
      query.secrets_from === undefined
        ? withStoredSecrets(services, draft)
        : withCopiedSecrets(services, caller, draft, query.secrets_from);
    if (!whole.ok) throw new Refusal(whole.failure);
    const { job } = whole.value;
    const statesMode = sent.executorConfig?.[placeholderModeKey] !== undefined;
    const examined = examine(services, job);
    checkOutcome(
      refuseMistakes(services, job, { ...decoded, statesMode }, examined) ??
        refuseSaveThatLosesNodes(services, caller, job),
    );
    const save = (hasMailServer?: boolean): Reply<never> => {
      const ofSpelling = (decoded.warnings ?? []).map((text) => ({ field: '', text }));
      const found = call.isInBatch
        ? []
        : [...ofSpelling, ...findWarnings(services, job, { unknownKeys, hasMailServer }, examined)];
      const warnings = headersOf(found.map(({ text }) => text));
      if (query.check === true) {
        checkOutcome(namingParent(refuseParent(services.state, job)));
        const headers = [...warnings, allWarnings(warnings), warningFields(found)];
        const notes = query.notes === true ? chainNoteTexts(services, job, caller?.jobs ?? '') : [];
        if (query.notes === true && isStartable(job)) headers.push(['Carillon-Actions', 'run']);
        if (notes.length > 0)
          headers.push(['Carillon-Notes', JSON.stringify(notes.slice(0, maxWarnings).map(headerText))]);
        return () => call.json(200, draftJson(draft), headers);
      }
      return ({ whenDone }) => {
        const saved = whenDone(() => {
          if (query.runoncreate !== undefined) runInBackground(services, draft);
          return () => call.json(201, draftJson(draft), [['Location', `${request.target}/${draft.name}`], ...warnings]);
        });
        const done: Done<null> = (outcome) =>
          saved(outcome.ok ? outcome : { ok: false, failure: namingParent(outcome.failure) });
        const source = { isApplied: query.applied };
        if (edited === undefined) writeDraft(services, draft, done, whole, source);
        else services.writes.setJob(job, timesOfSave(services, job), done, edited, source);
      };
    };
    if (call.isInBatch || findMailRecipients(job).length === 0) return save();
    return ({ reply }) => services.requests.hasMailServer((hasMailServer) => reply(() => save(hasMailServer)));
  },
} as const;

const savingErrors = ['payload_unreadable', 'job_changed', ...jobWriteCodes] as const;

const creating = {
  ...saving,
  access: 'operator of their jobs',
  summary: 'Create a job, or replace an existing one completely.',
  sentenceErrors: savingErrors,
} as const;

const setJob = route('PUT /v1/jobs/:job', {
  ...saving,
  id: 'createOrUpdateJobByName',
  access: 'operator of the job',
  summary: 'Create a job, or replace an existing one completely. The body must contain the same name as the path.',
  sentenceErrors: ['job_name_mismatch', ...savingErrors],
});

/** The state machine refuses parents that don't exist, or that already run after this job. */
const parentCodes: readonly unknown[] = ['parent_not_found', 'parent_cycle'];

/** Adds the field to an error about the parent of a job. */
const namingParent = <Given extends Failure | null>(failure: Given): Given =>
  failure !== null && parentCodes.includes(failure.code) ? { ...failure, field: 'parent_job' } : failure;

function checkOutcome(failure: Failure | null): void {
  if (failure !== null) throw new Refusal(failure);
}

/**
 * Whether this server needs the latest state to save this definition. That is the case if the definition contains
 * hidden secrets, an interval, calendars, a pool or placeholders, or if the query parameter `check` is set, which requires looking
 * for the job's parents. Most new jobs need none of this, so they are saved without asking the leader first. The body is
 * not decoded here, so this returns true in case of doubt.
 */
export function dependsOnStoredState({ body }: Pick<HttpRequest, 'body'>, query: Query): boolean {
  // False if the body may be compressed or use another encoding, or contains escaped characters. A search for
  // `storedParts` in the raw bytes could then miss something.
  const text = Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString('latin1');
  const isPlain = text.startsWith('{') && !text.includes('\0') && !text.includes('\\u');
  return query.isOn('check') || query.has('version') || !isPlain || storedParts.some((part) => text.includes(part));
}

const storedParts = [HIDDEN, '@every', '"calendars"', '"pool"', '"after"', '${', '"kafka"'];

function withInheritedSettings(sent: JobDraft, stored: () => JobRecord | undefined): JobDraft {
  const draft = withStoredPartitioner(sent, stored);
  return lacksPlaceholderMode(draft) ? withPlaceholderMode(draft, inheritedPlaceholderMode(stored())) : draft;
}

interface WholeJob {
  readonly job: SubmittedJob;
  /** The stored job from which the secrets were copied. */
  readonly replaces?: JobRecord;
}

/** If the client sent a job with hidden secrets, replaces the placeholders with the secrets of the stored job. */
function withStoredSecrets({ secrets, state }: Pick<Services, 'secrets' | 'state'>, draft: JobDraft): Result<WholeJob> {
  // In a command, only the stored job shows whether `***` stands for a password.
  const hasMark = Object.values(draft.executorConfig ?? {}).some((value) => value.includes(HIDDEN));
  if (!hasMark && secrets.keep(draft, undefined).ok) return { ok: true, value: { job: submittedJob(draft) } };
  const stored = state.job(jobName(draft.name));
  const kept = secrets.keep(draft, stored);
  if (kept.ok) return { ok: true, value: { job: submittedJob(kept.job), ...(stored && { replaces: stored }) } };
  return lostSecret(kept.key);
}

/** Whoever may change the original could also send its secrets elsewhere, so this gives no further access. */
function withCopiedSecrets(
  services: Pick<Services, 'secrets' | 'state'>,
  caller: Caller | null,
  draft: JobDraft,
  name: string,
): Result<WholeJob> {
  const isAllowed = isJobName(name) && mayAccessJob(caller, name);
  const original = isAllowed ? services.state.job(jobName(name)) : undefined;
  if (original === undefined) return withStoredSecrets(services, draft);
  const kept = services.secrets.keepInCopy(draft, original);
  return kept.ok ? { ok: true, value: { job: submittedJob(kept.job) } } : lostSecret(kept.key);
}

function lostSecret(field: string): Result<never> {
  const message = `Job validation failed: ${describeLostSecret(field)}.`;
  return { ok: false, failure: { code: 'job_invalid', message, field } };
}

/**
 * Saves a valid definition that a client has sent. If somebody else changes the job at the same time, this is repeated
 * with the changed job. `prepared`: the result of `withStoredSecrets`, if the caller already has it.
 */
export function writeDraft(
  services: Pick<Services, 'nowMs' | 'rules' | 'secrets' | 'state' | 'writes'>,
  draft: JobDraft,
  done: Done<null>,
  prepared?: Result<WholeJob>,
  source?: JobSource,
): void {
  let firstJob = prepared;
  retryWhileChanged<null>((attempted) => {
    const whole = firstJob ?? withStoredSecrets(services, draft);
    firstJob = undefined;
    if (!whole.ok) attempted(whole);
    else {
      const { job, replaces } = whole.value;
      services.writes.setJob(job, timesOfSave(services, job), attempted, replaces, source);
    }
  }, done);
}

export function decodeBody(body: Uint8Array, reading: Reading): DecodedBody {
  try {
    return decodeEitherSpelling(utf8Of(body, requestLimits.requestBodyBytes), reading);
  } catch (error) {
    if (error instanceof InputError) return { ok: false, error: error.message };
    throw error;
  }
}

/** A header with all warnings as a JSON list. It is needed because browsers combine headers with the same name. */
const allWarnings = (warnings: readonly Header[]): Header => [
  'Carillon-Warnings',
  JSON.stringify(warnings.map(([, warning]) => warning)),
];

const maxWarnings = 10;

const warningFields = (warnings: readonly (Pick<Remark, 'field'> & Partial<Remark>)[]): Header => [
  'Carillon-Warning-Fields',
  JSON.stringify(
    warnings.slice(0, maxWarnings).map(({ field, secret }) => ({
      field,
      secret: secret && headerText(secret),
    })),
  ),
];

interface SentJob {
  readonly unknownKeys: readonly string[];
  readonly hasMailServer?: boolean | undefined;
}

export const headersOf = (warnings: readonly string[]): readonly Header[] =>
  warnings.slice(0, maxWarnings).map((warning) => ['Carillon-Warning', headerText(warning)]);

/** Warnings about a job that is probably not what the user wants. As in Dkron, it is saved anyway. */
export function findWarnings(
  services: Pick<Services, 'cluster' | 'nowMs' | 'rules' | 'secretKeys' | 'state'>,
  job: SubmittedJob,
  { unknownKeys, hasMailServer }: SentJob,
  { context, refusals } = examine(services, job),
): readonly Remark[] {
  return [
    ...remarks('unrelatedKey', '', describeIgnoredKeys(unknownKeys, job.executor)),
    ...locateWarnings(job, hasMailServer === undefined ? context : { ...context, hasMailServer }, refusals),
    ...remarks('invalidPlans', 'params', warnOfInvalidPlans(services.state, job)),
  ];
}

/** Runs a job after its creation (`runoncreate`). The client already has its response, so a failure is only logged. */
function runInBackground(services: Pick<Services, 'writes' | 'warn'>, draft: JobDraft): void {
  const job = submittedJob(draft);
  // Nobody could be told of a refusal outside the hours, so the run waits for them.
  const permission = job.hours !== null && ({ permission: 'queue' } as const);
  services.writes.run({ ...job, ...permission }, false, (outcome) => {
    if (outcome.ok) return;
    services.warn('runoncreate could not run the job', { job: job.name, error: codeOf(outcome.failure.code) });
  });
}

const deleteJob = route('DELETE /v1/jobs/:job', {
  id: 'deleteJob',
  summary: 'Delete a job and its attempts.',
  access: 'operator of the job',
  isBatchable: true,
  query: {
    stop: { ...flag, description: 'Also stop its running attempts.' },
    pruned: {
      ...flag,
      description: 'The job was removed from its file. If it returns there, `apply` undoes the deletion.',
    },
  },
  answers: { 200: ['The job.', jobSchema, { ...warning, ...changeId }] },
  emptyErrors: ['job_not_found', 'has_dependents', ...writeCodes],
  handle({ path, query, caller, call }, services: Pick<Services, 'state' | 'writes' | 'secrets'>) {
    const { name } = findJob(services, path.job);
    const stops = query.stop === true;
    const planned = call.isInBatch ? [] : headersOf(warnOfOrphanedPlans(services.state, name));
    return ({ whenDone }) =>
      deleteCompletely(
        services,
        { name, running: stops ? 'stopped' : 'kept', ...(query.pruned === true && { isPruned: true }) },
        whenDone((job) => {
          if (call.isInBatch) return () => call.json(200, '{}');
          const running = stops ? [] : stillRunning(services.state, name);
          const headers = [...running, ...planned, ...changeHeader(services, caller, name)];
          return () => call.json(200, shownJob(services, job), headers);
        }),
      );
  },
});

const namedAttempts = 5;

function stillRunning(state: StateReads, job: JobName): readonly Header[] {
  const running = state.openAttempts(job);
  if (running.length === 0) return [];
  const ids = running.slice(0, namedAttempts).map(({ stamp, node }) => attemptIdOf(stamp, node));
  const more = running.length > ids.length ? ` and ${running.length - ids.length} more` : '';
  return [
    [
      'Carillon-Warning',
      headerText(`still running: ${ids.join(', ')}${more}. To stop them: carillon stop --all ${job}`),
    ],
  ];
}

const toggleJob = route('POST /v1/jobs/:job/toggle', {
  id: 'toggleJob',
  summary: 'Enable a disabled job, or disable an enabled one.',
  access: 'operator of the job',
  answers: { 200: ['The job.', jobSchema, { ...location, ...changeId }] },
  emptyErrors: ['job_not_found', ...writeCodes],
  handle({ path, caller, call }, services: Pick<Services, 'state' | 'rules' | 'writes' | 'secrets' | 'nowMs'>) {
    const { state, rules, writes, nowMs } = services;
    const { name } = findJob(services, path.job);
    const toggle = (done: Done<JobRecord>): void => {
      const job = state.job(name);
      // The command contains the new value, so that executing it twice doesn't undo the change.
      if (job !== undefined) writes.setDisabled(job, !job.disabled, rules.next(job, job.anchorMs, nowMs()), done);
      else done({ ok: false, failure: jobNotFound(name) });
    };
    return ({ whenDone }) =>
      retryWhileChanged(
        toggle,
        whenDone((job) => () => {
          const headers: readonly Header[] = [
            ['Location', call.request.target],
            ...changeHeader(services, caller, name),
          ];
          call.json(200, shownJob(services, job), headers);
        }),
      );
  },
});

export const jobRoutes = [
  listJobs,
  route('POST /v1/jobs', { id: 'createOrUpdateJob', ...creating, isBatchable: true }),
  route('PATCH /v1/jobs', { id: 'createOrUpdateJobPatch', ...creating }),
  setJob,
  getJob,
  listWarnings,
  deleteJob,
  toggleJob,
  listOwners,
];
