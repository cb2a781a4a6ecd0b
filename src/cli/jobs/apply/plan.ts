import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { formatInstant } from '../../../encoding/json-time.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { unusedName } from '../../../importers/crontab/crontab-jobs.ts';
import { shortSchedule } from '../../../schedule/foreign-schedules.ts';
import { withStoredPartitioner } from '../../../state/jobs/definition/broker-config.ts';
import { isComputedKey } from '../../../state/jobs/definition/defined-part.ts';
import { explain, type JobDraft, submittedJob } from '../../../state/jobs/definition/job-json.ts';
import { type JobRules, validateJob } from '../../../state/jobs/definition/job-rules.ts';
import { withPlaceholderMode } from '../../../state/jobs/definition/placeholder-modes.ts';
import { findAwsSchedule } from '../../../state/jobs/definition/schedule-warnings.ts';
import { importKeys } from '../../../state/jobs/import-keys.ts';
import { definitionFields, keyOf } from '../../../state/jobs/job-fields.ts';
import { inShortSpelling, withShortSchedules } from '../../../state/jobs/spelling/short-keys.ts';
import { findParentCycle } from '../../../state/runs/chains/after.ts';
import { describeLostSecret, JobSecrets } from '../../../state/secrets/job-secrets.ts';
import { parentsIn } from '../../client/api-client.ts';
import { withRespacedLines } from '../../crontabs/respaced-lines.ts';
import { CliError, exitCodes } from '../../program/types.ts';
import { lineDifferences } from '../../show/line-differences.ts';
import type { Paint } from '../../show/table.ts';
import { decodeJson } from '../decoded-jobs.ts';
import { type FiledMark, isFromFiles, lacksMark, staysDisabled } from './applied-marks.ts';
import type { Setting } from './file-settings.ts';
import type { FiledJob, JobFiles } from './job-files.ts';
import { planSwitches, type SwitchStep } from './per-node-chains.ts';
import { planRenames } from './renames.ts';
import {
  crontabsMissingInFiles,
  importKeysOf,
  isImportedWith,
  isSelected,
  jobsByOrigin,
  jobsMissingInFiles,
  metadataOf,
  originOf,
  type Scope,
  type Selector,
  switchedLinesWithoutJob,
} from './scopes.ts';
import { findValueMistakes } from './value-mistakes.ts';

/** What the planned changes do, as sentences such as "1 → 3,600 runs a day", by job name. */
export type Effects = ReadonlyMap<string, readonly string[]>;

/** The parents of each job, by job name. */
type Parents = ReadonlyMap<string, readonly string[]>;

/**
 * Returns the length of the longest path from each job to a job without parents. Parents that aren't in the map are
 * ignored. Jobs in a cycle, and all their descendants, are missing in the result.
 */
function depthsOf(parents: Parents): ReadonlyMap<string, number> {
  const depths = new Map<string, number>();
  const childrenOf = new Map<string, string[]>();
  const left = new Map<string, number>();
  for (const [name, all] of parents) {
    const known = new Set(all.filter((parent) => parents.has(parent)));
    left.set(name, known.size);
    if (known.size === 0) depths.set(name, 0);
    for (const parent of known) {
      const children = childrenOf.get(parent);
      if (children === undefined) childrenOf.set(parent, [name]);
      else children.push(name);
    }
  }
  // Iterating over a map also visits entries that are added during the loop. Each job is added as soon as the depths of
  // all its parents are known.
  for (const [parent, depth] of depths) {
    for (const name of childrenOf.get(parent) ?? []) {
      const parentsLeft = (left.get(name) ?? 0) - 1;
      left.set(name, parentsLeft);
      if (parentsLeft === 0) depths.set(name, depth + 1);
    }
  }
  return depths;
}

/** A job that will be created or changed. */
export interface PlannedWrite {
  readonly name: string;
  readonly file: string;
  readonly parents: readonly string[];
  /** The differences from the stored job. Null if the job is new. */
  readonly changes: readonly Change[] | null;
  /** Body of the request. */
  readonly body: string;
  /** The ID of the deletion that is undone instead, because it has removed the same job. */
  readonly undoes?: string | undefined;
}

/** A setting that will be created, changed or deleted. */
export interface SettingStep {
  /** For example `pool database`. */
  readonly name: string;
  readonly setting: Setting;
  /** The entry that it replaces. */
  readonly stored?: Setting;
  /** Null if it is created or deleted. */
  readonly changes: readonly Change[] | null;
  readonly isDeletion: boolean;
}

export interface Plan {
  /** Settings are written before the jobs that may use them, and deleted after these jobs. */
  readonly settings: readonly SettingStep[];
  /** The former names of the jobs that are renamed before any job is written, by their new names. */
  readonly formerNames: ReadonlyMap<string, string>;
  /** The chains that gain or lose `per_node`. They change before the other jobs. */
  readonly switches: readonly (readonly SwitchStep[])[];
  /**
   * The jobs to write, in groups that are sent one after the other. The parents of a job are in an earlier group than
   * the job.
   */
  readonly writes: readonly (readonly PlannedWrite[])[];
  /**
   * Names of the jobs to delete, in groups that are processed one after the other. Children are deleted before their
   * parents.
   */
  readonly prunes: readonly (readonly string[])[];
  /** The jobs in the files that need no write, by their names. */
  readonly unchangedJobs: ReadonlyMap<string, JsonObject>;
  /** Number of jobs and settings that stay as they are. */
  readonly unchanged: number;
  /**
   * Number of jobs in the files that don't match `--selector`. `--prune` with the same selector would never delete
   * them, even if they are removed from the files later.
   */
  readonly unselected: number;
  /**
   * Stored jobs that aren't in any file, although a file declares that it contains all jobs with their metadata, such
   * as all jobs of one crontab. Always empty with `--prune`, because it deletes these jobs.
   */
  readonly missingInFiles: readonly string[];
  /**
   * Crontabs that aren't in the files, but that have stored jobs. `--prune` without `--selector` keeps these jobs if
   * the files contain other imported crontabs.
   */
  readonly otherCrontabs: readonly string[];
  /** Lines that `--switch` commented out in cron, but whose jobs don't exist. */
  readonly linesWithoutJob: readonly string[];
  /** Jobs that stay enabled, although `jobs import --machine` wrote them as disabled. */
  readonly stayEnabled: readonly string[];
  /** Enabled jobs of crontab lines that will be disabled, because the files contain them with `disabled: true`. */
  readonly willBeDisabled: readonly string[];
  /** Enabled imported jobs that `--prune` deletes, although nothing else may run their crontab lines. */
  readonly prunedImports: readonly string[];
  /** Jobs that stay disabled, because it wasn't their file that has disabled them. */
  readonly stayDisabled: readonly string[];
  /** Jobs that are missing in the files, but that `--prune` keeps, because they have never been in any. */
  readonly othersJobs: readonly string[];
  /** What the server has to record about the jobs in the files, once they are applied. */
  readonly marks: readonly FiledMark[];
}

interface PlanInput {
  readonly files: JobFiles;
  /** The jobs on the server. Those that have nothing to do with the files may be missing. */
  readonly stored: readonly JsonObject[];
  /**
   * The value of `--selector`. Jobs with this metadata are deleted if they aren't in any file. Null without `--prune`:
   * nothing is deleted.
   */
  readonly prune: Selector | null;
  readonly rules: JobRules;
  /** Whether the server's secrets are unknown, so that each `***` may stand for one. */
  readonly isOffline?: boolean;
  /** Whether the user has asked to start these jobs, so that it doesn't matter who has disabled them. */
  readonly enablesAll?: boolean;
}

/** Maximum number of problems that an error message lists. Further problems are only counted. */
const maxProblems = 20;

/** Plans the changes that make the jobs on the server match the files. Throws a `CliError` if this is impossible. */
export function makePlan({ files: read, stored: current, prune, rules, isOffline, enablesAll }: PlanInput): Plan {
  const files = withRespacedLines(read, current);
  const { formerNames, stored, problems: renameProblems } = planRenames(files.jobs, current);
  failOn(renameProblems);
  const { scopes } = files;
  const absent = missingInFiles(files, stored, prune);
  const missing = namesOf(prune === null ? absent : absent.filter(isFromFiles));
  const replaceable = new Set(prune === null ? [] : missing);
  const filed = withStoredNames(files.jobs, stored, replaceable);
  const remaining = stored.filter((job) => !replaceable.has(textOf(job, 'name')));
  const { wanted, nameProblems } = jobsByName(withIndependentCopies(filed, remaining, scopes));
  const present = new Map(stored.map((job) => [textOf(job, 'name'), job]));
  const problems: string[] = [];
  const writes: PlannedWrite[] = [];
  const unchangedJobs = new Map<string, JsonObject>();
  const marks: FiledMark[] = [];
  const switchings = new Map<string, Switching>();
  for (const [name, entry] of wanted) {
    const { file } = entry;
    const before = present.get(name);
    const switching = switchingOf(entry, before, enablesAll === true);
    switchings.set(name, switching);
    const job = withSwitching(entry, before, switching);
    const write = planWrite(name, file, job, before, rules, isOffline ? job : before);
    const mark = { name, disabled: job.disabled === true && switching !== 'stays disabled' };
    if (lacksMark(mark, before, write !== null)) marks.push(mark);
    if (typeof write === 'string') {
      for (const mistake of new Set([withShortSchedules(write), ...findValueMistakes(job, rules)]))
        problems.push(`${file}: job ${JSON.stringify(name)}: ${mistake}`);
    } else if (write === null) unchangedJobs.set(name, job);
    else writes.push(write);
  }
  const unlisted = missing.filter((name) => !wanted.has(name));
  const pruned = prune === null ? [] : unlisted;
  const parents = parentsAfter(wanted, present, new Set(pruned));
  const depths = depthsOf(parents);
  problems.push(...parentProblems(wanted, parents, depths, new Set(pruned)));
  failOn([...nameProblems, ...problems], nameProblems.length > 0 ? exitCodes.usage : exitCodes.refused);
  const switches = switchesOf(writes, wanted, present);
  const depthsBefore = depthsOf(new Map(pruned.map((name) => [name, parentsIn(present.get(name) ?? {})])));
  const jobsThat = (wish: Switching): readonly string[] =>
    [...wanted.keys()].filter((name) => switchings.get(name) === wish);
  return {
    settings: [],
    formerNames,
    switches,
    writes: inWaves(writes, ({ name }) => depths.get(name) ?? 0),
    prunes: inWaves(pruned, (name) => -(depthsBefore.get(name) ?? 0)),
    unchangedJobs,
    unchanged: [...unchangedJobs.keys()].filter((name) => !formerNames.has(name)).length,
    unselected: [...wanted.values()].filter(({ job }) => !isSelected(job, prune ?? new Map())).length,
    missingInFiles: prune === null && scopes.length > 0 ? unlisted : [],
    otherCrontabs: crontabsMissingInFiles(stored, (job) => wanted.has(textOf(job, 'name')), scopes),
    linesWithoutJob: switchedLinesWithoutJob(stored, scopes),
    stayEnabled: jobsThat('stays enabled'),
    willBeDisabled: jobsThat('import is disabled'),
    stayDisabled: jobsThat('stays disabled'),
    othersJobs: prune === null ? [] : namesOf(absent.filter((job) => !isFromFiles(job))),
    marks,
    prunedImports: findPrunedImports(
      pruned.map((name) => present.get(name) ?? {}),
      wanted.values(),
      scopes,
    ),
  };
}

/**
 * Returns the enabled imported jobs whose crontab lines may not run anywhere after these jobs are deleted. Jobs that
 * only get a new name are left out. So are jobs whose crontab is in the files, because their lines were removed from it.
 */
function findPrunedImports(
  deleted: readonly JsonObject[],
  filed: Iterable<FiledJob>,
  scopes: readonly Scope[],
): readonly string[] {
  const enabled = [...filed].filter(({ job }) => job.disabled !== true);
  const lines = new Set(enabled.map(({ job }) => originOf(job)));
  const found = deleted.filter((job) => {
    const line = originOf(job);
    const isInFiles =
      lines.has(line) || scopes.some(({ selector, isComplete }) => isComplete && isSelected(job, selector));
    return line !== null && job.disabled !== true && !isInFiles;
  });
  return namesOf(found);
}

const namesOf = (jobs: readonly JsonObject[]): readonly string[] => jobs.map((job) => textOf(job, 'name'));

/** What becomes of the key `disabled` of a job. */
type Switching = 'as in the file' | 'import is disabled' | 'stays enabled' | 'stays disabled';

function switchingOf(entry: FiledJob, stored: JsonObject | undefined, enablesAll: boolean): Switching {
  if (!enablesAll && staysDisabled(entry.job, stored)) return 'stays disabled';
  if (!disablesEnabledJob(entry, stored)) return 'as in the file';
  // If a job was enabled since the import, usually by `--switch`, it stays enabled. Otherwise, applying the file
  // again would disable the job, and neither cron nor Carillon would run its crontab line. This only applies to the
  // output of `jobs import`. In other files, a job that a user has disabled and exported looks the same.
  return entry.origin !== undefined && hasHash(entry.job) && hasHash(stored) ? 'stays enabled' : 'import is disabled';
}

function withSwitching(entry: FiledJob, stored: JsonObject | undefined, switching: Switching): JsonObject {
  if (switching === 'stays enabled') return { ...entry.job, disabled: false };
  const job = withoutStaleHash(entry);
  return withUsersChoice(switching === 'stays disabled' ? { ...job, disabled: true } : job, stored);
}

/** Whether the file would disable a job that was imported from a crontab and is enabled on the server. */
const disablesEnabledJob = ({ job, origin }: FiledJob, stored: JsonObject | undefined): boolean =>
  job.disabled === true &&
  stored !== undefined &&
  stored.disabled !== true &&
  originOf(stored) !== null &&
  [origin, originOf(job)].includes(originOf(stored));

const hasHash = (job: JsonObject = {}): boolean => metadataOf(job, importKeysOf(job).hash) !== '';

/**
 * Removes the hash of an imported job if the file contains the job as enabled. If the file contains `disabled: true`
 * later, a user has added it, so it disables the job.
 */
const withoutStaleHash = ({ job, origin }: FiledJob): JsonObject =>
  origin === undefined || job.disabled === true ? job : withoutMetadata(job, new Set([importKeysOf(job).hash]));

/**
 * Keeps the note that a user has disabled the job. Files from `jobs import` never contain it, and applying them again
 * must not make the next `--switch` enable the job.
 */
function withUsersChoice(job: JsonObject, stored: JsonObject = {}): JsonObject {
  const { disabled } = importKeysOf(stored);
  const value = metadataOf(stored, disabled);
  if (value === '' || job.disabled !== true || originOf(job) !== originOf(stored)) return job;
  return { ...job, metadata: { ...(isJsonObject(job.metadata) ? job.metadata : {}), [disabled]: value } };
}

function withoutMetadata(job: JsonObject, keys: ReadonlySet<string>): JsonObject {
  const others = Object.entries(isJsonObject(job.metadata) ? job.metadata : {}).filter(([key]) => !keys.has(key));
  return { ...job, metadata: others.length === 0 ? null : Object.fromEntries(others) };
}

/**
 * Returns the stored jobs that aren't in the files. `--prune` deletes its own among them. Without `--prune`, `prune`
 * is null, and the result only contains jobs that belong to a scope in the files, such as a crontab. A job from a
 * crontab is identified by its line instead of its name, so another job in the files may have the same name.
 */
function missingInFiles(
  { jobs, scopes, hasOtherFiles }: JobFiles,
  stored: readonly JsonObject[],
  prune: Selector | null,
): readonly JsonObject[] {
  const names = new Set(jobs.filter(({ origin }) => origin === undefined).map(({ job }) => textOf(job, 'name')));
  const lines = new Set(jobs.flatMap(({ origin }) => origin ?? []));
  const isInFiles = (job: JsonObject): boolean => names.has(textOf(job, 'name')) || lines.has(originOf(job) ?? '');
  const coverage = { scopes, hasOtherFiles: hasOtherFiles && prune !== null, selector: prune ?? new Map() };
  return jobsMissingInFiles(stored, isInFiles, coverage);
}

/**
 * Gives each imported job the name of the stored job for the same crontab line. So the name stays the same when other
 * lines are added or removed. Jobs of new lines get unused names, so that they don't overwrite other jobs. Names in
 * `replaceable` count as unused.
 */
function withStoredNames(
  filed: readonly FiledJob[],
  stored: readonly JsonObject[],
  replaceable: ReadonlySet<string>,
): readonly FiledJob[] {
  const names = new Map([...jobsByOrigin(stored)].map(([line, job]) => [line, textOf(job, 'name')]));
  const taken = new Set(stored.map((job) => textOf(job, 'name')));
  for (const name of replaceable) taken.delete(name);
  for (const { job, origin } of filed) if (origin === undefined) taken.add(textOf(job, 'name'));
  const renamed = new Map<unknown, string>();
  const named = filed.map((entry) => {
    const { job, origin } = entry;
    if (origin === undefined) return entry;
    const name = names.get(origin) ?? unusedName(textOf(job, 'name'), taken);
    renamed.set(job.name, name);
    return { ...entry, job: { ...job, name } };
  });
  // An imported job must run after the job that was imported with it, and not after another one that has its name.
  return named.map((entry): FiledJob => {
    const { after }: JsonObject = entry.job;
    if (entry.origin === undefined || !isJsonObject(after) || !Array.isArray(after.jobs)) return entry;
    const jobs = after.jobs.map((name: unknown) => renamed.get(name) ?? name);
    return { ...entry, job: { ...entry.job, after: { ...after, jobs } } };
  });
}

/**
 * Removes the metadata about the crontab line from copies of imported jobs. Otherwise, `--switch` and later imports
 * would confuse a copy with the original. `remaining`: the stored jobs that won't be deleted.
 */
function withIndependentCopies(
  filed: readonly FiledJob[],
  remaining: readonly JsonObject[],
  scopes: readonly Scope[],
): readonly FiledJob[] {
  const imported = filed.filter(({ origin }) => origin !== undefined).map(({ job }) => job);
  const owners = new Map<string, Set<string>>();
  for (const job of [...imported, ...remaining]) {
    const line = originOf(job);
    if (line !== null) owners.set(line, (owners.get(line) ?? new Set()).add(textOf(job, 'name')));
  }
  // If no other stored job belongs to the crontab line, for example because the original was renamed, the first job in
  // the files keeps the line. But if the files contain the crontab without this line, the line was removed from the
  // crontab, so no job keeps it.
  for (const { job } of filed) {
    const line = originOf(job);
    if (line === null || owners.has(line) || scopes.some((scope) => isImportedWith(scope, job))) continue;
    owners.set(line, new Set([textOf(job, 'name')]));
  }
  return filed.map((entry) => {
    const { job } = entry;
    const line = originOf(job);
    if (line === null || owners.get(line)?.has(textOf(job, 'name'))) return entry;
    return { ...entry, job: withoutMetadata(job, importKeys) };
  });
}

/** Returns what a plan would say about the names and parents of these jobs, whose files have other mistakes too. */
export function findNameMistakes(filed: readonly FiledJob[], stored: readonly JsonObject[]): readonly string[] {
  // A name may only be missing because its key is misspelled.
  const { wanted, nameProblems } = jobsByName(filed.filter(({ job }) => textOf(job, 'name') !== ''));
  const parents = parentsAfter(wanted, new Map(stored.map((job) => [textOf(job, 'name'), job])), new Set());
  return [...nameProblems, ...parentProblems(wanted, parents, depthsOf(parents), new Set())].slice(0, maxProblems);
}

function jobsByName(filed: readonly FiledJob[]) {
  const jobs = new Map<string, FiledJob>();
  const problems: string[] = [];
  for (const entry of filed) {
    const name = textOf(entry.job, 'name');
    const other = jobs.get(name);
    if (name === '') problems.push(`${entry.file}: a job is missing its name`);
    else if (other !== undefined) {
      const where = other.file === entry.file ? 'twice' : `also in ${other.file}`;
      problems.push(`${entry.file}: job ${JSON.stringify(name)} is defined ${where}`);
    } else jobs.set(name, entry);
  }
  return { wanted: jobs, nameProblems: problems };
}

export function failOn(problems: readonly string[], exitCode: 1 | 3 = exitCodes.refused): void {
  if (problems.length === 0) return;
  const more = problems.length - maxProblems;
  const shown = problems.slice(0, maxProblems);
  throw new CliError(more > 0 ? [...shown, `and ${more} more; nothing was changed`] : shown, exitCode);
}

/**
 * Plans the request that creates or updates the job. Returns null if the job on the server is up to date, and a string
 * with the reason if the job is invalid.
 */
export function planWrite(
  name: string,
  file: string,
  job: JsonObject,
  stored: JsonObject | undefined,
  rules: JobRules,
  withSecrets = stored,
): PlannedWrite | string | null {
  const given = Object.entries(job).filter(([key]) => !isComputedKey(key));
  // The same object has already been decoded.
  const sent = given.length === Object.keys(job).length ? job : Object.fromEntries(given);
  const decoded = decodeJson(sent);
  if (!decoded.ok) return explain(decoded);
  const after = readFiledDefinition(decoded.value, withSecrets);
  const changes = stored === undefined || typeof after === 'string' ? null : shownChanges(stored, after);
  // Most jobs are unchanged, and the server has validated those.
  if (changes?.length === 0) return null;
  const error = validateJob(decoded.value, rules, 'plain') ?? (typeof after === 'string' ? after : null);
  if (error !== null) return error;
  // The server would accept this schedule, as Dkron does, but the job would run at other times than intended.
  const isNewSchedule = changes === null || changes.some(({ key }) => key === 'schedule');
  const awsProblem = isNewSchedule ? findAwsSchedule(textOf(sent, 'schedule').trim().split(/\s+/)) : null;
  if (awsProblem !== null) return awsProblem;
  return { name, file, parents: parentsIn(job), changes, body: JSON.stringify(sent) };
}

function switchesOf(
  writes: readonly PlannedWrite[],
  wanted: ReadonlyMap<string, FiledJob>,
  present: ReadonlyMap<string, JsonObject>,
): Plan['switches'] {
  const edits = writes.flatMap(({ name, body }) => {
    const before = present.get(name);
    const isConcerned = before?.per_node === true || wanted.get(name)?.job.per_node === true;
    return before !== undefined && isConcerned ? { name, before, after: JSON.parse(body) } : [];
  });
  const childrenOf = (parent: string): readonly string[] =>
    [...present].flatMap(([name, job]) => (parentsIn(job).includes(parent) ? name : []));
  const { switches, problems } = planSwitches(edits, childrenOf);
  failOn(problems);
  return switches;
}

/** Returns the changed values for display, with secrets hidden. */
function shownChanges(stored: JsonObject, after: JobDraft): readonly Change[] {
  const decoded = decodeJson(stored);
  const none: Definition = new Map();
  const changes = changesBetween(decoded.ok ? definitionOf(decoded.value) : none, definitionOf(after));
  if (changes.length === 0) return changes;
  const [shownBefore, shownAfter] = [decoded.ok ? shownDefinitionOf(decoded.value) : none, shownDefinitionOf(after)];
  return changes.map(({ key }) => ({
    key,
    before: shownBefore.get(key) ?? null,
    after: shownAfter.get(key) ?? null,
  }));
}

/** Returns the parents of every job after the plan was applied. */
function parentsAfter(
  wanted: ReadonlyMap<string, FiledJob>,
  present: ReadonlyMap<string, JsonObject>,
  pruned: ReadonlySet<string>,
): Parents {
  const parents = new Map<string, readonly string[]>();
  for (const [name, job] of present) if (!pruned.has(name)) parents.set(name, parentsIn(job));
  for (const [name, { job }] of wanted) parents.set(name, parentsIn(job));
  return parents;
}

function* parentProblems(
  wanted: ReadonlyMap<string, FiledJob>,
  parents: Parents,
  depths: ReadonlyMap<string, number>,
  pruned: ReadonlySet<string>,
): Generator<string> {
  for (const [name, all] of parents) {
    const entry = wanted.get(name);
    const about = `${entry === undefined ? '' : `${entry.file}: `}job ${JSON.stringify(name)}`;
    if (!depths.has(name) && entry !== undefined) yield `${about}: ${circleText(name, parents)}`;
    for (const parent of all) {
      if (parents.has(parent)) continue;
      if (pruned.has(parent))
        yield `${about}: its parent "${parent}" would be deleted by --prune: keep the parent in the files, or give the job another parent`;
      else if (entry !== undefined)
        yield `${about}: its parent "${parent}" exists neither in the files nor on the server`;
    }
  }
}

function circleText(name: string, parents: Parents): string {
  const circle = findParentCycle(name, (one) => parents.get(one) ?? []);
  return circle === null ? 'its parents form a cycle' : `its parents form a cycle: ${circle.join(' → ')}`;
}

/** Groups items by depth, starting with the lowest. The order within a group is preserved. */
function inWaves<Item>(items: readonly Item[], depth: (item: Item) => number): readonly (readonly Item[])[] {
  const waves = new Map<number, Item[]>();
  for (const item of items) {
    const wave = waves.get(depth(item));
    if (wave === undefined) waves.set(depth(item), [item]);
    else wave.push(item);
  }
  return [...waves].sort(([a], [b]) => a - b).map(([, wave]) => wave);
}

/** Names the changed settings of these jobs as their files do. */
export function withShortKeys(plan: Plan, shortJobs: ReadonlySet<string>): Plan {
  const shorten = (write: PlannedWrite): PlannedWrite => ({
    ...write,
    changes: write.changes?.map((change) => ({ ...change, key: inShortSpelling(change.key) })) ?? null,
  });
  return {
    ...plan,
    writes: plan.writes.map((wave) => wave.map((one) => (shortJobs.has(one.name) ? shorten(one) : one))),
  };
}

const maxValueLength = 60;
/** Number of characters that are shown before the first difference between two long values. */
const shownBefore = 20;

interface PlanCounts {
  readonly created: number;
  readonly changed: number;
  readonly unchanged: number;
  readonly pruned: number;
}

type Step = Pick<PlannedWrite, 'name' | 'changes' | 'undoes'>;

/** Returns what the plan creates, changes and deletes. A rename counts as a change of the key `name`. */
function stepsOf({ settings, formerNames, writes, prunes }: Plan): {
  readonly created: readonly Step[];
  readonly changed: readonly Step[];
  readonly pruned: readonly string[];
} {
  const jobs = new Map(writes.flat().map((write): [string, Step] => [write.name, write]));
  for (const [name, former] of formerNames) {
    const rename = { key: 'name', before: JSON.stringify(former), after: JSON.stringify(name) };
    jobs.set(name, { name, changes: [rename, ...(jobs.get(name)?.changes ?? [])] });
  }
  const all: readonly Step[] = [...settings.filter(({ isDeletion }) => !isDeletion), ...jobs.values()];
  return {
    created: all.filter(({ changes }) => changes === null),
    changed: all.filter(({ changes }) => changes !== null),
    pruned: [...prunes.flat(), ...settings.filter(({ isDeletion }) => isDeletion).map(({ name }) => name)],
  };
}

export function countsOf(plan: Plan): PlanCounts {
  const { created, changed, pruned } = stepsOf(plan);
  return { created: created.length, changed: changed.length, unchanged: plan.unchanged, pruned: pruned.length };
}

/**
 * Describes the plan with one line per job or setting: `-` for deleted, `~` for changed (with the keys), `+` for created,
 * `=` for a job that stays disabled. Deletions come first. `maxLines`: null for no limit.
 */
export function planText(plan: Plan, effects: Effects, maxLines: number | null, paint: Paint): string {
  const { created, changed, pruned } = stepsOf(plan);
  const writeLines = (write: Step): readonly string[] => [
    ...changeLines(write, paint),
    ...(effects.get(write.name) ?? []).map((effect) => `    ${visible(effect)}`),
  ];
  const lines = [
    ...pruned.map((name) => paint('red', `- ${visible(name)}`)),
    ...[...changed, ...created].flatMap(writeLines),
    ...plan.stayDisabled.map((name) => `= ${visible(name)} ${staysDisabledText}`),
  ];
  const shown = maxLines === null ? lines : lines.slice(0, maxLines);
  const more = lines.length - shown.length;
  if (more > 0) shown.push(paint('dim', `  … and ${more} more lines; --dry-run shows all of them`));
  return [...shown, countsText(countsOf(plan)), ''].join('\n');
}

const countsText = ({ created, changed, unchanged, pruned }: PlanCounts): string =>
  `${created} to create, ${changed} to change, ${pruned} to delete, ${unchanged} unchanged`;

const staysDisabledText = `stays disabled, because its file hasn't disabled it. To enable it, write "disabled: false"`;

const undoLine = '    undoes its deletion: it gets back its URL, its planned runs and its work that is not done';

function changeLines({ name, changes, undoes }: Step, paint: Paint): readonly string[] {
  if (changes === null) return [paint('green', `+ ${visible(name)}`), ...(undoes === undefined ? [] : [undoLine])];
  return [paint('yellow', `~ ${visible(name)}`), ...changes.flatMap((change) => changeText(change).split('\n'))];
}

/** Describes a change of a job. If a value has several lines, lists the changed lines. */
export const changeText = (change: Change): string =>
  lineDifferences(change.key, textInJson(change.before), textInJson(change.after)) ?? changeLine(change);

/** Formats a value for people: a string without quotes, and other values as JSON. */
const textInJson = (json: string | null): string | null => (json?.startsWith('"') ? String(JSON.parse(json)) : json);

/** Describes a change in the form `key: before → after`. */
export function changeLine({ key, before, after }: Change): string {
  const from = firstShown(before ?? '', after ?? '');
  return `    ${visible(key)}: ${shownValue(before, from)} → ${shownValue(after, from)}`;
}

/**
 * Returns the index of the first character to show. Long values are truncated, but the first difference between them
 * must be visible.
 */
function firstShown(before: string, after: string): number {
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  const isInSight = Math.max(before.length, after.length) <= maxValueLength || same < maxValueLength - shownBefore;
  return isInSight ? 0 : same - shownBefore;
}

function shownValue(json: string | null, from: number): string {
  if (json === null) return 'not set';
  const end = from + maxValueLength;
  return `${from > 0 ? '…' : ''}${visible(json.slice(from, end))}${json.length > end ? '…' : ''}`;
}

/** The plan as JSON. `refused`: jobs that the server has rejected. */
export function planJson(
  plan: Plan,
  effects: Effects,
  applied: boolean,
  refused: readonly { readonly name: string; readonly message: string }[],
): string {
  const { created, changed, pruned } = stepsOf(plan);
  const restored = created.filter(({ undoes }) => undoes !== undefined).map(({ name }) => name);
  return JSON.stringify({
    applied,
    created: created.map(({ name }) => name),
    ...(restored.length > 0 && { restored }),
    changed: changed.map(({ name, changes }) => ({ name, changes, effects: effects.get(name) ?? [] })),
    pruned,
    ...(plan.stayDisabled.length > 0 && { stay_disabled: plan.stayDisabled }),
    unchanged: plan.unchanged,
    refused,
  });
}

/**
 * The definition of a job in a normalized form: a map from paths, such as `executor_config.command`, to JSON values.
 * Empty values are left out, and defaults are added. Jobs are decoded as in the API, so two definitions are equal if
 * the server would store the same job.
 */
type Definition = ReadonlyMap<string, string>;

export interface Change {
  /** Path of the value. */
  readonly key: string;
  /** The stored value as JSON. Null if the stored job doesn't have this setting. */
  readonly before: string | null;
  readonly after: string | null;
}

const secrets = new JobSecrets();

/**
 * Completes a job from a file with what it takes over from the `stored` one, such as secrets that were hidden when the file
 * was written. Returns the reason if this is impossible.
 */
function readFiledDefinition(filed: JobDraft, stored: JsonObject | undefined): JobDraft | string {
  const known = stored === undefined ? null : decodeJson(stored);
  const before = known?.ok ? known.value : undefined;
  const kept = secrets.keep(
    withStoredPartitioner(filed, () => before),
    before,
  );
  return kept.ok ? kept.job : describeLostSecret(kept.key);
}

/** Without secrets, so that it can be displayed. */
const shownDefinitionOf = (job: JobDraft): Definition =>
  definitionOf({ ...secrets.hide(job), schedule: shortSchedule(job.schedule) });

function definitionOf(draft: JobDraft): Definition {
  const definition = new Map<string, string>();
  // The stored value is empty if the job was restored from a list of jobs without `concurrency`.
  const submitted = withPlaceholderMode(submittedJob({ ...draft, concurrency: draft.concurrency || 'allow' }), 'basic');
  for (const { property, key, type } of definitionFields) {
    const value: unknown = submitted[property];
    if (value === null) continue;
    if (type.kind === 'parts') flatten(key, withKeys(value), definition);
    else flatten(key, isInstant(value) ? formatInstant(value) : value, definition);
  }
  return definition;
}

/** Renames the keys to those of the API. */
const withKeys = (parts: unknown): unknown =>
  isJsonObject(parts) ? Object.fromEntries(Object.entries(parts).map(([name, part]) => [keyOf(name), part])) : parts;

function changesBetween(before: Definition, after: Definition): readonly Change[] {
  const changed = [...before.keys(), ...after.keys()].filter((key) => before.get(key) !== after.get(key));
  return [...new Set(changed)]
    .sort()
    .map((key) => ({ key, before: before.get(key) ?? null, after: after.get(key) ?? null }));
}

function flatten(path: string, value: unknown, into: Map<string, string>): void {
  if (value === null || value === undefined || value === '') return;
  if (typeof value === 'object' && !Array.isArray(value)) {
    const entries = Object.entries(value);
    if (entries.length === 0) into.set(path, '{}');
    // In maps such as `metadata`, an empty string is a value. In all other places, it means that the key isn't set.
    for (const [key, item] of entries) {
      const inner = `${path}.${/^[\w-]+$/.test(key) ? key : JSON.stringify(key)}`;
      if (item === '') into.set(inner, '""');
      else flatten(inner, item, into);
    }
    return;
  }
  into.set(path, typeof value === 'bigint' ? String(value) : JSON.stringify(value));
}

const isInstant = (value: unknown): value is readonly [number, number] =>
  Array.isArray(value) && value.length === 2 && value.every((part) => typeof part === 'number');
