import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isMap, isScalar, isSeq } from 'yaml';
import { textOf } from '../../../encoding/input-text.ts';
import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { describeJsonError } from '../../../encoding/json-reader.ts';
import { type ReadAs, YamlFault, YamlText } from '../../../encoding/yaml.ts';
import { parseCrontab } from '../../../importers/crontab/crontab.ts';
import { withUsualForms } from '../../../state/jobs/definition/usual-forms.ts';
import { type FieldType, keyOf, namedFields } from '../../../state/jobs/job-fields.ts';
import { CliError, type CliHost } from '../../program/types.ts';
import { ownName, withOwnKeys } from './foreign-keys.ts';
import { isImportedWith, originOf, readScope, type Scope } from './scopes.ts';

/** Thrown if a file with jobs is invalid. The messages contain the reasons and, if known, the line. */
class JobFileError extends Error {
  override readonly name = 'JobFileError';
  readonly problems: readonly string[];

  constructor(...problems: readonly string[]) {
    super(problems.join('\n'));
    this.problems = problems;
  }
}

/** Maximum nesting depth of the values in a job. Valid jobs don't come close to it. */
const maxDepth = 32;

/**
 * Returns all jobs in a text. The text is a single JSON value, or any number of YAML documents. Each of these contains
 * a job, a list of jobs, or `{jobs: […]}`. `isJson`: null if the format is unknown and must be detected.
 */
export function jobsInText(text: string, isJson: boolean | null): readonly JsonObject[] {
  const values = (isJson ?? canBeJson(text)) ? jsonJobs(text) : yamlJobs(text);
  if (values.length === 1 && !isJsonObject(values[0])) refuseCrontab(text);
  const problems: string[] = [];
  const jobs = values.map((value, index) => {
    if (!isJsonObject(value)) problems.push(`entry ${index + 1} is not a job: expected a map of keys and values`);
    else if (!isWithin(value, maxDepth)) problems.push(`entry ${index + 1} is nested too deeply for a job`);
    else return withKnownKeys(value, problems);
    return {};
  });
  if (problems.length > 0) throw new JobFileError(...problems);
  return jobs;
}

function isWithin(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return true;
  return depth > 0 && Object.values(value).every((item) => isWithin(item, depth - 1));
}

function canBeJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function jsonJobs(text: string): readonly unknown[] {
  const fault = describeJsonError(text);
  if (fault !== null) throw new JobFileError(fault);
  const value: unknown = JSON.parse(text);
  if (Array.isArray(value)) return value;
  return isJsonObject(value) && Array.isArray(value.jobs) && !('name' in value) ? value.jobs : [value];
}

function yamlJobs(text: string): readonly unknown[] {
  try {
    const yaml = new YamlText(text);
    return yaml.documents.flatMap(({ contents }) => nodesOf(contents).map((node) => jobIn(yaml, node)));
  } catch (error) {
    if (error instanceof RangeError) throw new JobFileError('is nested too deeply');
    if (!(error instanceof YamlFault)) throw error;
    refuseCrontab(text);
    throw new JobFileError(`line ${error.line}: ${error.message}`);
  }
}

/** Throws an error with advice if the text is a crontab, because users often try to apply one directly. */
function refuseCrontab(text: string): void {
  const { entries, unread } = parseCrontab(text, false);
  if (entries.length === 0 || unread.length > 0) return;
  throw new JobFileError("is a crontab. Convert it with 'carillon jobs import', and apply the result");
}

/** Returns the nodes of a document that describe jobs. Empty if the document is empty. */
function nodesOf(contents: unknown): readonly unknown[] {
  if (contents === null || (isScalar(contents) && contents.value === null)) return [];
  if (isSeq(contents)) return contents.items;
  const list = isMap(contents) && !contents.has('name') ? contents.get('jobs', true) : undefined;
  return isSeq(list) ? list.items : [contents];
}

const jobIn = (yaml: YamlText, node: unknown): unknown => (isMap(yaml.resolve(node)) ? yaml.read(node, job) : null);

const texts: ReadAs = { member: () => 'text' };
const textMaps: ReadAs = { member: () => texts };
function readAs(type: FieldType): ReadAs {
  switch (type.kind) {
    case 'text':
    case 'choice':
    case 'duration':
    case 'texts':
      return 'text';
    case 'textMap':
      return texts;
    case 'textMaps':
      return textMaps;
    case 'time':
      return 'time';
    case 'parts':
    case 'partsList':
      return membersOf(Object.entries(type.parts).map(([name, part]) => [keyOf(name), part.type]));
    default:
      return 'typed';
  }
}
function membersOf(types: readonly (readonly [key: string, type: FieldType])[]): ReadAs {
  const members = new Map(types.map(([key, type]) => [key, readAs(type)]));
  return { member: (key) => members.get(key) ?? 'typed' };
}
/**
 * In YAML, `timeout: 30` is a number and `shell: true` a boolean. They are converted to strings where a string is
 * required.
 */
const fields = new Map(namedFields.map(({ key, type }) => [key, readAs(type)]));
const job: ReadAs = { member: (key) => fields.get(ownName(key) ?? '') ?? 'text' };

/** Unknown keys, which the API ignores, are added to `problems`. */
function withKnownKeys(given: JsonObject, problems: string[]): JsonObject {
  const scope = readScope(given);
  if (typeof scope === 'string') problems.push(scope);
  if (scope !== null) return given;
  const { job, problems: own } = withOwnKeys(given);
  const about = typeof job.name === 'string' ? `job ${JSON.stringify(job.name)}: ` : '';
  problems.push(...own.map((problem) => about + problem));
  return withUsualForms(job);
}

/** A job from a file, and where it was found. */
export interface FiledJob {
  readonly file: string;
  /** Keys are written as in the API. */
  readonly job: JsonObject;
  /**
   * What the job was imported from, such as a crontab line. It identifies the job instead of its name. Only set for
   * jobs in the output of `jobs import`. Jobs that were exported from a server have the same metadata, but users may have
   * changed the name in the file to create another job.
   */
  readonly origin?: string;
}

/**
 * The jobs in all files that `--file` refers to. A scope declares that a file contains all jobs with certain metadata,
 * such as all jobs of one crontab.
 */
export interface JobFiles {
  readonly jobs: readonly FiledJob[];
  readonly scopes: readonly Scope[];
  /** Whether there is a file that contains jobs but no scope. */
  readonly hasOtherFiles: boolean;
}

function withoutScopes(entries: readonly FiledJob[]): JobFiles {
  const jobs: FiledJob[] = [];
  const scopes: Scope[] = [];
  const scopedFiles = new Set<string>();
  for (const entry of entries) {
    const scope = readScope(entry.job);
    if (scope === null || typeof scope === 'string') jobs.push(entry);
    else {
      scopes.push(scope);
      scopedFiles.add(entry.file);
    }
  }
  const origins = new Set<string>();
  const identified = jobs.map((entry) => {
    const origin = originOf(entry.job);
    const isImported = scopedFiles.has(entry.file) && scopes.some((scope) => isImportedWith(scope, entry.job));
    if (origin === null || !isImported || origins.has(origin)) return entry;
    origins.add(origin);
    return { ...entry, origin };
  });
  return { jobs: identified, scopes, hasOtherFiles: jobs.some(({ file }) => !scopedFiles.has(file)) };
}

const jobFileName = /\.(json|ya?ml)$/i;
/** Maximum size of a file. A file with 100,000 jobs has about 60 MB. */
export const fileBytes = 256 << 20;

/** Value of `--file` for standard input. */
export const standardInput = '-';
const inputName = 'standard input';

/** Reads all jobs of `--file`. Throws a `CliError` with all problems. */
export async function readJobs(path: string, host: Pick<CliHost, 'config' | 'input'>): Promise<JobFiles> {
  return withoutScopes(
    path === standardInput ? await jobsOfInput(host.input) : jobsOfFiles(path, host.config.workingDirectory),
  );
}

async function jobsOfInput(input: CliHost['input']): Promise<readonly FiledJob[]> {
  const bytes = await input.readAll(fileBytes);
  if (bytes === null) throw new CliError(`${inputName} is larger than ${fileBytes} bytes`);
  try {
    const jobs = jobsInText(decoded(bytes), null).map((job) => ({ file: inputName, job }));
    if (jobs.length > 0) return jobs;
  } catch (error) {
    throw new CliError(problemsOf(error).map((problem) => `${inputName}: ${problem}`));
  }
  throw new CliError(`${inputName} contains no jobs: expected jobs in YAML or JSON`);
}

/**
 * Reads all jobs of a file, or of a folder and its subfolders, in the order of their paths. Files that start with a
 * dot, or don't end with `.yaml`, `.yml` or `.json`, are ignored.
 */
function jobsOfFiles(path: string, workingDirectory: string): readonly FiledJob[] {
  const problems: string[] = [];
  const jobs: FiledJob[] = [];
  for (const file of filesUnder(path, workingDirectory)) {
    try {
      for (const job of jobsInText(readBounded(resolve(workingDirectory, file)), /\.json$/i.test(file))) {
        jobs.push({ file, job });
      }
    } catch (error) {
      problems.push(...problemsOf(error).map((problem) => `${file}: ${problem}`));
    }
  }
  if (problems.length > 0) throw new CliError(problems);
  if (jobs.length === 0) {
    throw new CliError(
      `${path} contains no jobs: expected a .yaml, .yml or .json file with jobs, or a folder with such files`,
    );
  }
  return jobs;
}

function filesUnder(path: string, workingDirectory: string): readonly string[] {
  try {
    return filesAt(path, workingDirectory, jobFileName);
  } catch (error) {
    throw new CliError(`--file: ${path} can't be read (${messageOf(error)})`);
  }
}

/** Returns the path of a file, or those of all files with certain names in a folder and its subfolders. */
export const filesAt = (path: string, workingDirectory: string, names: RegExp): readonly string[] =>
  statSync(resolve(workingDirectory, path)).isDirectory() ? filesInFolder(path, workingDirectory, names) : [path];

function filesInFolder(folder: string, workingDirectory: string, names: RegExp): readonly string[] {
  const entries = readdirSync(resolve(workingDirectory, folder), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.'))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return filesInFolder(path, workingDirectory, names);
    if (!names.test(entry.name)) return [];
    // Symbolic links to files are followed, because mounted volumes may contain them. Links to folders are ignored,
    // because they could form a cycle.
    return entry.isFile() || statSync(resolve(workingDirectory, path)).isFile() ? [path] : [];
  });
}

function readBounded(path: string): string {
  if (statSync(path).size > fileBytes) throw new JobFileError(`is larger than ${fileBytes} bytes`);
  return decoded(readFileSync(path));
}

const decoded = (bytes: Uint8Array): string => textOf(bytes, fileBytes);

const problemsOf = (error: unknown): readonly string[] =>
  error instanceof JobFileError ? error.problems : [messageOf(error)];

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
