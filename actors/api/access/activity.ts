import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { jobName, type WallMs } from '../../../src/common/units.ts';
import {
  flag,
  integer,
  listOf,
  nullable,
  objectOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { isJobAction } from '../../../src/state/access/access.ts';
import type { AuditRecord } from '../../../src/state/access/records.ts';
import { hasRoleFor, prefixesFor } from '../../../src/state/access/sessions.ts';
import { type BulkChange, bulkActions, describeBulkChange } from '../../../src/state/jobs/bulk-changes.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import { findProblem } from '../../../src/state/problems/problem-reads.ts';
import { LocalTimes } from '../../../src/state/schedules/local-time.ts';
import { changeJson as bulkChangeJson, changeSchema, isAccessible } from '../jobs/bulk-changes.ts';
import { actionsOnJob } from '../jobs/job-actions.ts';
import {
  changedProperties,
  changeJson,
  findChanges,
  jobChangeSchema,
  RequestChanges,
  type ShownChange,
  type Version,
} from '../jobs/job-changes.ts';
import { firstStepOf, rerunSummary, stepsOf, summaryJson } from '../reruns/rerun-json.ts';
import { actionsOfRerun, visibleTo } from '../reruns/reruns.ts';
import { zoneOfTexts } from '../schedules/time-zone.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import { refuseJob, type Services } from '../server/services.ts';
import { type Caller, isListed, mayAccessJob } from './authentication.ts';
import { bulkChangeIn, type Matcher, matcherOf } from './search-words.ts';

const limits = {
  /** Maximum number of entries of the activity in one response. */
  activityEntries: 5_000,
} as const;

const entrySchema = objectOf({
  at: { ...nullable(time), description: 'Null for the definition that a job had before its first stored change.' },
  who: { ...text, description: 'Name of the user or token. Empty if it is unknown.' },
  from: optional({ ...text, description: 'IP address of the client. Only for admins, and in `change`.' }),
  text: { ...text, description: 'What was done, such as `Job deleted: report`.' },
  job: optional({ ...text, description: 'The current name of the job. Omitted unless it is about a single job.' }),
  execution: optional({ ...text, description: 'ID of the attempt that was started or stopped.' }),
  problem: optional({ ...text, description: 'ID of the problem whose acknowledgement was stored or removed.' }),
  change: optional(jobChangeSchema),
  bulk_change: optional(changeSchema),
  rerun: optional(rerunSummary),
  undoable: optional({ ...flag, description: 'Whether the caller can undo `change` or `bulk_change`.' }),
  restorable: optional({ ...flag, description: 'Set if the caller can restore the definition after `change`.' }),
  is_current: optional({ ...flag, description: 'Only with `job`: set if the job has the definition after `change`.' }),
  undone: optional({ ...flag, description: 'True if the settings are again as they were before the change.' }),
});
type Entry = Omit<ValueOf<typeof entrySchema>, 'at'> & { readonly atMs: WallMs | null };

type Reads = Pick<Services, 'state' | 'secrets' | 'rules' | 'nowMs' | 'after'>;

interface Question extends Reads {
  readonly caller: Caller | null;
  readonly matches: Matcher;
  readonly limit: number;
  readonly isAdmin: boolean;
  readonly isAborted: () => boolean;
}

const listActivity = route('GET /v1/activity', {
  id: 'getActivity',
  tag: 'access',
  summary: 'List changes of jobs, bulk changes and reruns. For admins, this includes the rest of the audit log.',
  access: 'viewer of their jobs',
  query: {
    job: { ...text, description: 'Only this job: its versions, what users have done with it, and its active reruns.' },
    search: {
      ...text,
      description: 'Only entries that contain all these words: users, actions and jobs. With `job`, also settings.',
    },
    limit: { ...integer(1, limits.activityEntries), default: 50, description: 'Maximum number of entries.' },
    timezone: { ...text, description: 'Time zone for the texts about `job`. Default: the time zone of the job.' },
  },
  answers: {
    200: ['The entries, latest first.', objectOf({ entries: listOf(entrySchema), has_more: flag })],
  },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query: { job, search = '', limit, timezone }, caller, call }, services: Reads) {
    const { state, secrets, rules, nowMs, after } = services;
    let isAborted = false;
    const question = {
      state,
      secrets,
      rules,
      nowMs,
      after,
      caller,
      limit,
      matches: matcherOf(state, search, (name) => mayAccessJob(caller, name)),
      isAdmin: prefixesFor(caller, 'admin').includes(''),
      isAborted: () => isAborted,
    };
    const reading = job === undefined ? allEntries(question) : jobEntries(question, job, timezone);
    return ({ answer }) => {
      // The web interface cancels its request whenever the user types another letter.
      call.onAborted(() => {
        isAborted = true;
      });
      runInSlices(reading, after, (found) => {
        if (isAborted) return;
        const latest = found.toSorted((a, b) => (b.atMs ?? 0) - (a.atMs ?? 0)).slice(0, limit);
        const entries = latest.map(({ atMs, ...entry }) => ({ at: atMs === null ? null : timeOf(atMs), ...entry }));
        answer({ entries, has_more: found.length > limit });
      });
    };
  },
});

export const activityRoutes = [listActivity];

/** Without tokens, the user is unknown. */
const nameOf = (who = ''): string => (who === 'local' ? '' : who);

/** Actions in the audit log for which users know other words. */
const terms: Readonly<Record<string, string>> = {
  restored: 'backup_restored',
  trouble_acknowledged: 'problem_acknowledged',
};

function textOf({ action, about, jobs, params }: Pick<AuditRecord, 'action' | 'about' | 'jobs' | 'params'>): string {
  const words = (terms[action] ?? action)
    .replace(/_set$/, '_saved')
    .replace('taken_back', 'undrained')
    .replaceAll('_', ' ');
  // The ID of a problem, a pause or a bulk change means nothing to users.
  const object = jobs ?? about.replace(/^[\da-f]{8}: /, '');
  const values = params === undefined ? '' : ` (${params.join(', ')})`;
  return `${words.charAt(0).toUpperCase()}${words.slice(1)}${object === '' ? '' : `: ${object}`}${values}`;
}

/** Reading this many audit records and their changes takes a few milliseconds. */
const RECORDS_PER_SLICE = 50;
/** Maximum difference between the times of a rerun or an acknowledgement and of its audit record. */
const REQUEST_MS = 2_000;

/** Bulk changes and reruns are stored for a shorter time than their audit records, which they replace until then. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function* allEntries(question: Question): TimeSliced<readonly Entry[]> {
  const { state, caller, matches, limit, isAdmin, isAborted } = question;
  const stored = state.list('bulkChanges');
  const bulk = stored
    .filter((change) => isAccessible(caller, change, 'viewer'))
    .flatMap((change) => bulkEntry(question, change, stored));
  const reruns = yield* rerunEntries(question, () => true);
  const starts = state.list('reruns').filter(({ kind }) => kind === 'rerun' || kind === 'backfill');
  const begun = new Set(stored.map(({ id, undoes }) => (undoes === '' ? id : `undo ${undoes}`)));
  const found: Entry[] = [];
  const changes = new RequestChanges(state);
  const { audit } = state.access;
  const { first, end } = audit.range();
  for (let number = end - 1; number >= first && found.length <= limit && !isAborted(); number -= 1) {
    if ((end - number) % RECORDS_PER_SLICE === 0) yield;
    const record = audit.record(number);
    if (record === undefined) continue;
    const { atMs, who, from, action } = record;
    if (begun.has(`${action === 'bulk_change_undone' ? 'undo ' : ''}${bulkChangeIn(record)}`)) continue;
    const isStart = action === 'rerun_started' || action === 'job_backfilled';
    const started = isStart
      ? starts.findLastIndex(({ startedAtMs }) => Math.abs(startedAtMs - atMs) <= REQUEST_MS)
      : -1;
    if (started >= 0) {
      const [rerun] = starts.splice(started, 1);
      const entry = reruns.get(rerun?.id ?? 0);
      if (rerun !== undefined && entry !== undefined && isAdmin)
        reruns.set(rerun.id, { ...entry, who: nameOf(who), from });
      continue;
    }
    const entry = recordEntry(question, record, changes);
    if (entry !== null && matches(`${who} ${entry.from ?? ''} ${entry.text} ${entry.job ?? ''}`, bulkChangeIn(record)))
      found.push(entry);
  }
  return [...reruns.values(), ...bulk, ...found];
}

const changeActions: ReadonlySet<string> = new Set(['job_set', 'job_enabled', 'job_disabled', 'job_deleted']);

/** Null if the caller may not see the record, or if it can't match the search. */
function recordEntry(question: Question, record: AuditRecord, changes: RequestChanges): Entry | null {
  const { state, caller, matches, isAdmin } = question;
  const { atMs, who, from, action, about } = record;
  // The audit log contains the name that the job had at the time.
  const job = isJobAction(action) ? currentName(state, jobName(about)) : undefined;
  const entry = { atMs, who: nameOf(who), from: isAdmin ? from : undefined, text: textOf(record), job };
  if (action === 'trouble_acknowledged' || action === 'acknowledgement_deleted')
    return isAdmin ? withProblem(question, record, entry) : null;
  // Reading a change takes much longer than reading its record.
  const mayMatch = matches(`${who} ${from} ${entry.text} created changed ${job}`);
  const isChange = job !== undefined && mayMatch && changeActions.has(action) && (isAdmin || isListed(caller, job));
  const change = isChange ? changes.take(job, record) : null;
  const isVisibleRename = action === 'job_renamed' && job !== undefined && isListed(caller, job);
  if (job === undefined || change === null) return isAdmin || isVisibleRename ? entry : null;
  const words = action === 'job_set' ? textOf({ action: `job_${change.type}`, about }) : entry.text;
  return { ...entry, text: words, ...changeFields(question, change) };
}

/** Adds the problem and the note to the entry about an acknowledgement, as long as the problem is stored. */
function withProblem({ state }: Question, { action, about, atMs }: AuditRecord, entry: Entry): Entry {
  const problem = findProblem(state, about);
  const [event] = (problem?.events ?? [])
    .filter((one) => one.type === 'acknowledged' && Math.abs(one.atMs - atMs) <= REQUEST_MS)
    .sort((a, b) => Math.abs(a.atMs - atMs) - Math.abs(b.atMs - atMs));
  const note = action === 'trouble_acknowledged' && event?.note ? ` (${event.note})` : '';
  return { ...entry, text: `${entry.text}${note}`, problem: problem?.id };
}

function changeFields(
  { state, secrets, caller }: Question,
  change: ShownChange,
): Pick<Entry, 'change' | 'undoable' | 'undone' | 'restorable'> {
  const { type, before, after } = change;
  const json = changeJson(change, (job) => secrets.hide(job));
  const mayChange = hasRoleFor(caller, 'operator', currentName(state, (after ?? before)?.name ?? jobName('')));
  const restorable = (mayChange && json.restorable) || undefined;
  if (before === null || (type !== 'deleted' && after?.name !== before.name))
    return { change: json, restorable, undoable: false };
  const job = state.job(currentName(state, before.name));
  const keys = after === null ? [] : changedProperties(before, after);
  const isLike = (version: Version): boolean =>
    job !== undefined && !changedProperties(job, version).some((key) => keys.includes(key));
  return {
    change: json,
    restorable,
    undoable: mayChange && (after === null ? job === undefined : isLike(after)),
    undone: (after !== null && keys.length === 0 ? false : isLike(before)) || undefined,
  };
}

function bulkEntry(
  { caller, matches, isAdmin }: Question,
  change: BulkChange,
  all: readonly BulkChange[],
): readonly Entry[] {
  const { id, action, by, names, edit } = change;
  const words = textOf({ action: bulkActions[action].audit, about: describeBulkChange(change) });
  const from = isAdmin ? by.from : undefined;
  if (!matches([by.who, from, words, ...names, ...(edit?.keys ?? [])].join(' '), id)) return [];
  const undone = all.some(({ undoes }) => undoes === id) || undefined;
  const shown = bulkChangeJson(caller, change, all);
  const undoable = shown.actions !== undefined;
  return [{ atMs: by.atMs, who: nameOf(by.who), from, text: words, bulk_change: shown, undoable, undone }];
}

type RerunJson = ValueOf<typeof rerunSummary>;

function titleOf({ kind, first_job: first, total }: RerunJson): string {
  const jobs = total === 1 ? first : `${first} and ${(total - 1).toLocaleString('en')} more`;
  if (kind === 'backfill') return `Backfill of ${first}`;
  if (kind === 'nodes') return `Run of ${jobs}`;
  if (kind === 'plan') return `Planned run of ${first}`;
  if (kind === 'failed_nodes') return `Rerun of ${first} on failed nodes`;
  return kind === 'pause' ? `After a pause: ${jobs}` : `Rerun of ${jobs}`;
}

/** Returns the entries by the ID of their rerun, latest first. */
function* rerunEntries(
  question: Question,
  isWanted: (rerun: RerunJson, jobs: () => readonly string[]) => boolean,
): TimeSliced<Map<number, Entry>> {
  const { state, caller, matches } = question;
  const entries = new Map<number, Entry>();
  for (const stored of state.list('reruns').toReversed()) {
    const visible = visibleTo(caller, question, stored);
    if (visible === null) continue;
    const summary = summaryJson(question, visible.rerun, visible.steps?.[0] ?? firstStepOf(state, stored));
    const rerun = { ...summary, actions: actionsOfRerun(caller, question, stored) };
    const jobs = (): readonly string[] => (visible.steps ?? stepsOf(state, stored)).map(({ planned }) => planned.job);
    const words = `rerun ${stored.who} ${titleOf(rerun)}`;
    if (isWanted(rerun, jobs) && (matches(words) || matches(`${words} ${jobs().join(' ')}`)))
      entries.set(rerun.id, { atMs: stored.startedAtMs, who: nameOf(stored.who), text: titleOf(rerun), rerun });
    yield;
  }
  return entries;
}

/** The request is refused before the first slice, because an error in a later one couldn't be answered. */
function jobEntries(question: Question, name: string, timezone: string | undefined): TimeSliced<readonly Entry[]> {
  const { state, rules, nowMs, caller, matches } = question;
  const changes = mayAccessJob(caller, name) ? findChanges(state, name) : refuseJob(name);
  const job = state.job(jobName(name));
  const times = new LocalTimes(zoneOfTexts(rules, timezone, job), nowMs(), 'minute');
  const actions = (job === undefined ? [] : actionsOnJob(state, job, times))
    .filter(({ type }) => type !== 'changed')
    .map(({ atMs, by, text: words, execution }): Entry => ({ atMs, who: by, text: words, job: name, execution }));
  const versions = changes.map((change, at): Entry => {
    const { type, by } = change;
    const words =
      type === 'not_kept' ? 'Definition before the first stored change' : textOf({ action: `job_${type}`, about: '' });
    const fields = changeFields(question, change);
    const isCurrent = at === 0 && job !== undefined;
    return {
      atMs: by?.atMs ?? null,
      who: nameOf(by?.who),
      text: words,
      job: name,
      ...fields,
      is_current: isCurrent || undefined,
      restorable: isCurrent ? undefined : fields.restorable,
      // Restoring the deleted definition does the same.
      undoable: type !== 'deleted' && fields.undoable,
    };
  });
  const isFound = ({ who, text: words, change }: Entry): boolean =>
    matches(
      [who, words, ...(change?.settings ?? []).flatMap(({ key, before, after }) => [key, before, after])].join(' '),
    );
  return (function* () {
    const reruns = yield* rerunEntries(question, (rerun, jobs) => rerun.ended_at === null && jobs().includes(name));
    return [...reruns.values(), ...[...actions, ...versions].filter(isFound)];
  })();
}
