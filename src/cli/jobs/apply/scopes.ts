import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { crontabKey } from '../../../state/crontabs/crontab-key.ts';
import { lineKey } from '../../../state/crontabs/crontab-switches.ts';
import { crontabKeys, foreignKeys, type ImportKeys } from '../../../state/jobs/import-keys.ts';

/** Returns the metadata keys that the import of this job has used. */
export const importKeysOf = (job: JsonObject): ImportKeys =>
  metadataOf(job, foreignKeys.item) === '' ? crontabKeys : foreignKeys;

/** Keys and values that the metadata of a job must contain, so that the job is selected. */
export type Selector = ReadonlyMap<string, string>;

/** Declares that a file contains imported jobs with certain metadata, such as all jobs of one crontab. */
export interface Scope {
  readonly selector: Selector;
  /** Whether jobs with this metadata that are missing in the file are outdated, so that `--prune` deletes them. */
  readonly isComplete: boolean;
  /**
   * Lines of the crontab that `--switch` commented out. Their jobs aren't in the file, but must not be changed or
   * deleted.
   */
  readonly switchedLines: ReadonlySet<string>;
}

const scopeKeys: ReadonlySet<string> = new Set(['prune', 'update', 'switched']);

/**
 * Reads a declaration such as `{prune: {crontab: "web1:ann"}, switched: [1a2b3c4d]}`. With `update` instead of `prune`,
 * the file may contain only some of the jobs. Returns null if the value is a job, and a string with the reason if the
 * declaration is invalid.
 */
export function readScope(value: JsonObject): Scope | string | null {
  const isComplete = 'prune' in value;
  const name = isComplete ? 'prune' : 'update';
  const metadata = value[name];
  if (!isJsonObject(metadata) || Object.keys(value).some((key) => !scopeKeys.has(key))) return null;
  const selector = new Map(Object.entries(metadata).map(([key, text]) => [key, String(text)]));
  if (selector.size === 0)
    return `\`${name}\` has no metadata, so it would select every job: write {${name}: {KEY: VALUE}}`;
  const lines = value.switched ?? [];
  if (!Array.isArray(lines)) return '`switched` must be a list of values of the metadata key crontab_line';
  return { selector, isComplete, switchedLines: new Set(lines.map(String)) };
}

export function isSelected(job: JsonObject, selector: Selector): boolean {
  const metadata = isJsonObject(job.metadata) ? job.metadata : {};
  return [...selector].every(([key, value]) => metadata[key] === value);
}

/** Returns a value of the job's metadata. Empty if the job doesn't have this key. */
export const metadataOf = ({ metadata }: JsonObject, key: string): string =>
  isJsonObject(metadata) ? textOf(metadata, key) : '';

/** Returns a text that identifies a crontab line. It consists of the ID of the crontab and the ID of the line. */
export const lineRef = (crontab: string, line: string): string => `${crontab} ${line}`;

/** Returns the crontab line from which the job was imported, as `lineRef`. Null if the job wasn't imported. */
export function crontabLineOf(job: JsonObject): string | null {
  const line = metadataOf(job, lineKey);
  return line === '' ? null : lineRef(metadataOf(job, crontabKey), line);
}

/**
 * Returns a text that identifies what the job was imported from: a crontab line, as `lineRef`, or a job of another
 * scheduler. Null if the job wasn't imported.
 */
export function originOf(job: JsonObject): string | null {
  const { source, item } = importKeysOf(job);
  const id = metadataOf(job, item);
  return id === '' ? null : lineRef(metadataOf(job, source), id);
}

/**
 * Returns the imported jobs by their origin. Older releases also stored the origin in copies of a job, such as
 * `report-copy`. So if several jobs have the same origin, the first one is returned.
 */
export function jobsByOrigin(jobs: readonly JsonObject[]): ReadonlyMap<string, JsonObject> {
  const byOrigin = new Map<string, JsonObject>();
  for (const job of jobs) {
    const origin = originOf(job);
    if (origin !== null && !byOrigin.has(origin)) byOrigin.set(origin, job);
  }
  return byOrigin;
}

const isSwitched = (job: JsonObject, { selector, switchedLines }: Scope): boolean =>
  isSelected(job, selector) && switchedLines.has(metadataOf(job, lineKey));

/**
 * Whether `jobs import` could have written this job into the same file as this scope. It doesn't write jobs of lines
 * that `--switch` has commented out.
 */
export const isImportedWith = (scope: Scope, job: JsonObject): boolean =>
  isSelected(job, scope.selector) && !isSwitched(job, scope);

/** Describes which jobs the files of one `jobs apply` define. Only these jobs may be deleted. */
export interface Coverage {
  readonly scopes: readonly Scope[];
  /** Whether there is a file that contains jobs but no scope. */
  readonly hasOtherFiles: boolean;
  /** Value of `--selector`. Empty if it isn't set. */
  readonly selector: Selector;
}

/**
 * Returns the stored jobs that are missing in the files, and that `--prune` would delete:
 * - If no file has a scope, the files define all jobs, including imported ones.
 * - If all files have scopes, they only define the jobs in these scopes.
 * - If only some files have scopes, the files define all jobs, except for other imported jobs. For example, crontabs may
 *   be imported separately on each machine. To delete those jobs, `--selector` is required.
 */
export function jobsMissingInFiles(
  stored: readonly JsonObject[],
  isInFiles: (job: JsonObject) => boolean,
  { scopes, hasOtherFiles, selector }: Coverage,
): readonly JsonObject[] {
  const isDefinedByFiles = (job: JsonObject): boolean =>
    scopes.length === 0 ||
    scopes.some((scope) => scope.isComplete && isSelected(job, scope.selector)) ||
    (hasOtherFiles && (selector.size > 0 || originOf(job) === null));
  return stored.filter(
    (job) =>
      !isInFiles(job) &&
      !scopes.some((scope) => isSwitched(job, scope)) &&
      isDefinedByFiles(job) &&
      isSelected(job, selector),
  );
}

/** Returns the crontabs of stored jobs that aren't in the files, such as `web1:ann`. */
export function crontabsMissingInFiles(
  stored: readonly JsonObject[],
  isInFiles: (job: JsonObject) => boolean,
  scopes: readonly Scope[],
): readonly string[] {
  const jobs = stored.filter(
    (job) =>
      crontabLineOf(job) !== null && !isInFiles(job) && !scopes.some(({ selector }) => isSelected(job, selector)),
  );
  return [...new Set(jobs.map((job) => metadataOf(job, crontabKey)))];
}

/**
 * Returns the lines that `--switch` has commented out, but whose job doesn't exist. Neither cron nor Carillon runs
 * these lines.
 */
export function switchedLinesWithoutJob(stored: readonly JsonObject[], scopes: readonly Scope[]): readonly string[] {
  return scopes.flatMap(({ selector, switchedLines }) => {
    const jobs = stored.filter((job) => isSelected(job, selector));
    const lines = new Set(jobs.map((job) => metadataOf(job, lineKey)));
    return [...switchedLines].filter((line) => !lines.has(line)).map((line) => `${[...selector.values()]} ${line}`);
  });
}
