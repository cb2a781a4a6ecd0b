import { readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { isMap, isNode, isScalar, isSeq, visit } from 'yaml';
import { textOf } from '../../../encoding/input-text.ts';
import { isJsonObject, type JsonObject, textOf as textIn } from '../../../encoding/json-object.ts';
import { describeJsonError } from '../../../encoding/json-reader.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { YamlFault, YamlText } from '../../../encoding/yaml.ts';
import { parseCrontab } from '../../../importers/crontab/crontab.ts';
import type { SectionKey } from '../../../state/jobs/definition/file-format.ts';
import { fileFormat, formatKey, isSectionKey, sectionKeys } from '../../../state/jobs/definition/file-format.ts';
import { isInShortSpelling } from '../../../state/jobs/spelling/implied-tags.ts';
import { readJob } from '../../../state/jobs/spelling/read-job.ts';
import { scriptNotes } from '../../../state/jobs/spelling/script-notes.ts';
import { renamedFromKey } from '../../../state/jobs/spelling/short-keys.ts';
import { jobInYaml } from '../../../state/jobs/spelling/yaml-types.ts';
import { CliError, type CliHost, messageOf } from '../../program/types.ts';
import { type FiledSetting, readSection, type Setting } from './file-settings.ts';
import { adviseScriptLine, changedScriptNotes } from './folded-scripts.ts';
import { type FoundFiles, filesAt } from './folders.ts';
import { withPlaceholderModeInJson } from './placeholder-mode.ts';
import { isImportedWith, originOf, readScope, type Scope } from './scopes.ts';
import { findValueMistakes, plainRules } from './value-mistakes.ts';

/** Thrown if a file with jobs is invalid. The messages contain the reasons and, if known, the line. */
class JobFileError extends Error {
  override readonly name = 'JobFileError';
  readonly problems: readonly string[];

  constructor(...problems: readonly string[]) {
    super(problems.join('\n'));
    this.problems = problems;
  }
}

/** The jobs of the file could be read, but they have mistakes. */
class InvalidJobsError extends JobFileError {
  readonly jobs: readonly JsonObject[];

  constructor(problems: readonly string[], jobs: readonly JsonObject[]) {
    super(...problems);
    this.jobs = jobs;
  }
}

/** Maximum nesting depth of the values in a job. Valid jobs don't come close to it. */
const maxDepth = 32;

/** A key next to `jobs`. */
interface OuterKey {
  readonly key: string;
  readonly read: () => unknown;
  readonly hasAnchor: boolean;
}

/** A JSON value or a YAML document. */
interface FileDocument {
  readonly jobs: readonly unknown[];
  readonly outer: readonly OuterKey[];
  readonly notes?: readonly string[];
  readonly warnings?: readonly string[];
}

/** Reasons why something that is missing from the files may not be meant to be deleted. Each is a sentence. */
interface Gaps {
  /** Places that may contain jobs, but weren't read. */
  readonly skipped: readonly string[];
  /** Sections without any value, whose entries may have been lost by a wrong indentation or an empty template. */
  readonly blankSections: readonly string[];
}

interface FileContent extends Gaps {
  readonly jobs: readonly JsonObject[];
  readonly settings: readonly Setting[];
  /** The sections that the text contains, even if they are empty. */
  readonly sections: readonly SectionKey[];
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
  /** The names of the jobs whose settings stand next to their name. */
  readonly shortJobs: readonly string[];
  /** For the jobs that have times without a UTC offset, their names and the keys of these times. */
  readonly localTimes: readonly LocalTimeKeys[];
}

type LocalTimeKeys = readonly [job: unknown, keys: readonly string[]];

/**
 * Reads a text that is a single JSON value, or any number of YAML documents. Each of these contains a job, a list of
 * jobs, or `{jobs: […]}`. `isJson`: null if the format is unknown and must be detected.
 */
export function contentOfText(text: string, isJson: boolean | null): FileContent {
  const problems: string[] = [];
  const warnings: string[] = [];
  const notes: string[] = [];
  const shortJobs: string[] = [];
  const localTimes: LocalTimeKeys[] = [];
  const documents = (isJson ?? canBeJson(text)) ? jsonDocuments(text) : yamlDocuments(text);
  for (const note of documents.flatMap((document) => document.notes ?? [])) notes.push(note);
  for (const warning of documents.flatMap((document) => document.warnings ?? [])) warnings.push(warning);
  const values = documents.flatMap(({ jobs }) => jobs);
  if (values.length === 1 && !isJsonObject(values[0])) refuseCrontab(text);
  const jobs = values.map((value, index) => {
    if (!isJsonObject(value)) problems.push(`entry ${index + 1} is not a job: expected a map of keys and values`);
    else if (!isWithin(value, maxDepth)) problems.push(`entry ${index + 1} is nested too deeply for a job`);
    else return withKnownKeys(value, { problems, warnings, notes, shortJobs, localTimes });
    return {};
  });
  const used = documents.flatMap(({ outer }) => usedSections(outer, problems, warnings));
  const settings = used.flatMap(({ key, value }) => readSection(key, value, problems));
  if (problems.length > 0) throw new InvalidJobsError([...problems, ...valueMistakesIn(jobs)], jobs);
  const skipped = documents
    .flatMap(({ outer }) => outer)
    .filter((one) => !isSectionKey(one.key) && !isForOtherUse(one) && [one.read()].flat().some(looksLikeJob))
    .map(({ key }) => `the jobs below ${JSON.stringify(key)} are skipped, because the key must be "jobs"`);
  const blankSections = used
    .filter(({ value }) => value === null)
    .map(({ key }) => `"${key}" has no value. Remove the key, or write "${key}: {}" to delete all of its entries`);
  return {
    jobs,
    settings,
    sections: used.map(({ key }) => key),
    warnings,
    notes,
    shortJobs,
    localTimes,
    skipped,
    blankSections,
  };
}

const maxValueMistakes = 20;

/** The plan would report these, but only after the other problems of the file were corrected. */
function valueMistakesIn(jobs: readonly JsonObject[]): readonly string[] {
  const rules = plainRules();
  return jobs
    .filter(({ name }) => typeof name === 'string')
    .flatMap((job) => findValueMistakes(job, rules).map((mistake) => `job ${JSON.stringify(job.name)}: ${mistake}`))
    .slice(0, maxValueMistakes);
}

const looksLikeJob = (value: unknown): boolean => isJsonObject(value) && 'name' in value;

const isForOtherUse = ({ key, hasAnchor }: OuterKey): boolean => hasAnchor || key === '$schema' || key.startsWith('x-');

export const jobsInText = (text: string, isJson: boolean | null): readonly JsonObject[] =>
  contentOfText(text, isJson).jobs;

/** Returns the sections that a document sets up, and warns about all other keys that have no purpose. */
function usedSections(
  outer: readonly OuterKey[],
  problems: string[],
  warnings: string[],
): readonly { readonly key: SectionKey; readonly value: unknown }[] {
  const format = outer.find(({ key }) => key === formatKey)?.read();
  const isMarked = format === fileFormat;
  if (!isMarked && typeof format === 'string' && format.startsWith('carillon'))
    problems.push(`this release can't read the ${formatKey} ${JSON.stringify(format)}: expected ${fileFormat}`);
  return outer.flatMap((one) => {
    const { key, read } = one;
    if (isMarked && isSectionKey(key)) return [{ key, value: read() }];
    if (isForOtherUse(one) || (isMarked && key === formatKey)) return [];
    warnings.push(
      isSectionKey(key)
        ? `"${key}" is ignored. To apply it, add this line to the file: ${formatKey}: ${fileFormat}`
        : `${JSON.stringify(key)} is ignored: next to "jobs", a file can only have YAML anchors and ${sectionKeys.join(', ')}`,
    );
    return [];
  });
}

/** Whether a map with these keys contains jobs and sections, instead of being a job itself. */
const isOuterMap = (keys: readonly string[], hasJobList: boolean): boolean =>
  !keys.includes('name') && (hasJobList || keys.includes(formatKey) || (keys.length > 0 && keys.every(isSectionKey)));

const notAList = '"jobs" must be a list of jobs';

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

function jsonDocuments(text: string): readonly FileDocument[] {
  const fault = describeJsonError(text);
  if (fault !== null) throw new JobFileError(fault);
  const value: unknown = JSON.parse(text);
  // The schema for editors may be stored among the files that it describes.
  if (isJsonObject(value) && textIn(value, '$schema').includes('//json-schema.org/')) return [];
  // Each JSON text is also YAML. Its parser is much slower, but keeps the digits of `1.10` where a text is required.
  if (hasLongOrDecimalNumber(text)) return yamlDocuments(text);
  if (Array.isArray(value)) return [{ jobs: value, outer: [] }];
  if (!isJsonObject(value)) return [{ jobs: [value], outer: [] }];
  if (!isOuterMap(Object.keys(value), Array.isArray(value.jobs))) return [{ jobs: [value], outer: [] }];
  const { jobs = [], ...others } = value;
  if (!Array.isArray(jobs)) throw new JobFileError(notAList);
  return [{ jobs, outer: Object.entries(others).map(([key, one]) => ({ key, read: () => one, hasAnchor: false })) }];
}

/** Whether valid JSON contains a number whose spelling may be lost when it is parsed. */
function hasLongOrDecimalNumber(json: string): boolean {
  for (const [token] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|\d[.eE]|\d{16}|-0/g)) {
    if (!token.startsWith('"')) return true;
  }
  return false;
}

function yamlDocuments(text: string): readonly FileDocument[] {
  const yaml = reading(text, () => new YamlText(text));
  return yaml.documents.map((document) => {
    const { nodes, pairs } = partsOf(document.contents);
    return {
      warnings: yaml.describeDroppedWords(document),
      jobs: reading(text, () => nodes.map((node) => jobIn(yaml, node))),
      notes: nodes.flatMap((node) => changedScriptNotes(node, text)).map((note) => note.text),
      outer: pairs.map(({ key, value }) => ({
        key: String(key),
        read: () => reading(text, () => yaml.read(value, 'text')),
        hasAnchor: reading(text, () => containsAnchor(value)),
      })),
    };
  });
}

/** Runs `read`, and converts errors in the YAML text. */
function reading<Value>(text: string, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    if (error instanceof RangeError) throw new JobFileError('is nested too deeply');
    if (!(error instanceof YamlFault)) throw error;
    refuseCrontab(text);
    const advice = adviseScriptLine(text.split('\n')[error.line - 1] ?? '');
    throw new JobFileError(`line ${error.line}: ${error.message}${advice}`);
  }
}

function containsAnchor(value: unknown): boolean {
  let isFound = false;
  visit(isNode(value) ? value : null, {
    Value: (_, node) => {
      isFound ||= node.anchor !== undefined;
    },
  });
  return isFound;
}

/** Throws an error with advice if the text is a crontab, because users often try to apply one directly. */
function refuseCrontab(text: string): void {
  const { entries, unread } = parseCrontab(text, false);
  if (entries.length === 0 || unread.length > 0) return;
  throw new JobFileError("is a crontab. Convert it with 'carillon jobs import', and apply the result");
}

/** Returns the nodes of a document that describe jobs, and the keys and values next to `jobs`. */
function partsOf(contents: unknown): {
  readonly nodes: readonly unknown[];
  readonly pairs: readonly { readonly key: unknown; readonly value: unknown }[];
} {
  if (isEmpty(contents)) return { nodes: [], pairs: [] };
  if (!isMap(contents)) return { nodes: isSeq(contents) ? contents.items : [contents], pairs: [] };
  const list = contents.get('jobs', true);
  const keys = contents.items.map(({ key }) => String(key));
  if (!isOuterMap(keys, isSeq(list))) return { nodes: [contents], pairs: [] };
  if (!isSeq(list) && !isEmpty(list)) throw new JobFileError(notAList);
  return { nodes: isSeq(list) ? list.items : [], pairs: contents.items.filter(({ key }) => String(key) !== 'jobs') };
}

const isEmpty = (node: unknown): boolean =>
  node === null || node === undefined || (isScalar(node) && node.value === null);

const jobIn = (yaml: YamlText, node: unknown): unknown =>
  isMap(yaml.resolve(node)) ? yaml.read(node, jobInYaml) : null;

type Findings = Readonly<Record<'problems' | 'warnings' | 'notes' | 'shortJobs', string[]>> & {
  readonly localTimes: LocalTimeKeys[];
};

/** Unknown keys, which the API ignores, are added to `problems`. */
function withKnownKeys(
  { $schema: _, ...given }: JsonObject,
  { problems, warnings, notes, shortJobs, localTimes }: Findings,
): JsonObject {
  const scope = readScope(given);
  if (typeof scope === 'string') problems.push(scope);
  if (scope !== null) return given;
  const own = readJob(given);
  const { name, [renamedFromKey]: former = null } = own.job;
  const about = typeof name === 'string' ? `job ${JSON.stringify(name)}: ` : '';
  if (former !== null && typeof former !== 'string')
    problems.push(`${about}${renamedFromKey} must be the name of a job`);
  problems.push(...own.problems.map((problem) => about + problem));
  warnings.push(...own.warnings.map((warning) => about + warning));
  const aboutScript = scriptNotes(own.job, 'file').map(({ text }) => text);
  notes.push(...[...own.notes, ...aboutScript].map((note) => about + note));
  if (typeof name === 'string' && isInShortSpelling(given)) shortJobs.push(name);
  if (own.localTimeKeys.length > 0) localTimes.push([name, own.localTimeKeys]);
  return withPlaceholderModeInJson(own.job, 'strict');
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
  /** The name that the job had before, according to the file. */
  readonly renamedFrom?: string;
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

/** Everything in the files that `--file` refers to. */
export interface FileContents extends JobFiles, Gaps {
  readonly settings: readonly FiledSetting[];
  /** The sections that the files contain, even if they are empty. */
  readonly sections: ReadonlySet<SectionKey>;
  /** A line for each warning and note about the spelling, such as a key that has no effect. */
  readonly warnings: string;
  /** The names of the jobs whose settings stand next to their name. */
  readonly shortJobs: ReadonlySet<string>;
  /** By the name of a job, the keys that need `withZonedTimes`. */
  readonly localTimes: ReadonlyMap<unknown, readonly string[]>;
}

type Reader = Pick<CliHost, 'config' | 'input'>;

const linesIn = (
  files: readonly FiledContent[],
  key: 'warnings' | 'notes' | 'skipped' | 'blankSections',
): readonly string[] => files.flatMap((one) => one[key].map((line) => visible(`${one.file}: ${line}`)));

interface PathContents {
  readonly files: readonly ReadFile[];
  readonly skipped: readonly string[];
}

/** Each path must contain something. Otherwise, `--prune` would delete the jobs of a folder that is empty by accident. */
async function readPath(path: string, host: Reader): Promise<PathContents> {
  const isPiped = path === standardInput;
  const { workingDirectory } = host.config;
  const found = isPiped ? { files: [], skipped: [] } : filesUnder(path, workingDirectory);
  const files = isPiped
    ? [await contentOfInput(host.input)]
    : found.files.map((file) => contentOfFile(file, workingDirectory));
  const skipped = found.skipped.map(visible);
  if (files.some((one) => isInvalid(one) || one.jobs.length + one.sections.length > 0)) return { files, skipped };
  const empty = isPiped
    ? `${inputName} contains no jobs: expected jobs in YAML or JSON`
    : `${path} contains no jobs: expected a .yaml, .yml or .json file with jobs, or a folder with such files`;
  throw new CliError([...skipped, ...linesIn(files.filter(isValid), 'warnings'), empty]);
}

/**
 * Reads all files of `--file`. A file that several paths contain counts once. Throws a `CliError` with the problems,
 * and with those that `findFurther` adds, so that the user can correct all at once.
 */
export async function readJobs(
  paths: readonly string[],
  host: Reader,
  findFurther: (files: JobFiles) => Promise<readonly string[]> = async () => [],
): Promise<FileContents> {
  const byPath = new Map<string, ReadFile>();
  const skipped: string[] = [];
  for (const path of paths) {
    const read = await readPath(path, host);
    for (const one of read.files) byPath.set(resolve(host.config.workingDirectory, one.file), one);
    skipped.push(...read.skipped);
  }
  const all = [...byPath.values()];
  const jobs = all.flatMap((one) => one.jobs?.map((job) => filedJob(one.file, job)) ?? []);
  const problems = all.filter(isInvalid).flatMap((one) => one.problems);
  // A file that can't be parsed may contain the parents of the other jobs.
  if (all.some((one) => one.jobs === null)) throw new CliError(problems);
  if (problems.length > 0) throw new CliError([...problems, ...(await findFurther(withoutScopes(jobs)))]);
  const files = all.filter(isValid);
  const sections = new Set(files.flatMap((one) => one.sections));
  const warnings = [...skipped, ...linesIn(files, 'warnings')];
  return {
    ...withoutScopes(jobs),
    settings: files.flatMap(({ file, settings }) => settings.map((setting) => ({ ...setting, file }))),
    sections,
    skipped: [...skipped, ...linesIn(files, 'skipped')],
    blankSections: linesIn(files, 'blankSections'),
    warnings: [
      ...warnings.map((warning) => `Warning: ${warning}\n`),
      ...firstNotes(linesIn(files, 'notes')).map((note) => `Note: ${note}\n`),
    ].join(''),
    shortJobs: new Set(files.flatMap((one) => one.shortJobs)),
    localTimes: new Map(files.flatMap((one) => one.localTimes)),
  };
}

/** More notes would push the plan and the warnings off the screen. */
const maxNotes = 20;

const firstNotes = (notes: readonly string[]): readonly string[] =>
  notes.length > maxNotes ? [...notes.slice(0, maxNotes), `and ${notes.length - maxNotes} more`] : notes;

const filedJob = (file: string, { [renamedFromKey]: renamedFrom, ...job }: JsonObject): FiledJob =>
  typeof renamedFrom === 'string' ? { file, job, renamedFrom } : { file, job };

type FiledContent = FileContent & { readonly file: string };

interface InvalidFile {
  readonly file: string;
  readonly problems: readonly string[];
  /** Null if the file can't be parsed. */
  readonly jobs: readonly JsonObject[] | null;
}

type ReadFile = FiledContent | InvalidFile;

const isInvalid = (one: ReadFile): one is InvalidFile => 'problems' in one;
const isValid = (one: ReadFile): one is FiledContent => !isInvalid(one);

function tryFile(file: string, read: () => FileContent): ReadFile {
  try {
    return { ...read(), file };
  } catch (error) {
    const problems = problemsOf(error).map((problem) => `${file}: ${problem}`);
    return { file, problems, jobs: error instanceof InvalidJobsError ? error.jobs : null };
  }
}

async function contentOfInput(input: CliHost['input']): Promise<ReadFile> {
  const bytes = await input.readAll(fileBytes);
  if (bytes === null) throw new CliError(`${inputName} is larger than ${fileBytes} bytes`);
  return tryFile(inputName, () => contentOfText(decoded(bytes), null));
}

const contentOfFile = (file: string, workingDirectory: string): ReadFile =>
  tryFile(file, () => contentOfText(readBounded(resolve(workingDirectory, file)), /\.json$/i.test(file)));

function filesUnder(path: string, workingDirectory: string): FoundFiles {
  try {
    return filesAt(path, workingDirectory, jobFileName);
  } catch (error) {
    throw new CliError(`--file: ${path} can't be read (${messageOf(error)})`);
  }
}

function readBounded(path: string): string {
  if (statSync(path).size > fileBytes) throw new JobFileError(`is larger than ${fileBytes} bytes`);
  return decoded(readFileSync(path));
}

const decoded = (bytes: Uint8Array): string => textOf(bytes, fileBytes);

const problemsOf = (error: unknown): readonly string[] =>
  error instanceof JobFileError ? error.problems : [messageOf(error)];
