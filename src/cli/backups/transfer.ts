import { createReadStream, createWriteStream } from 'node:fs';
import { type FileHandle, mkdtemp, open, readFile, realpath, rename, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { runToCompletion } from '../../common/time-slices.ts';
import { InputError, isGzip, utf8Of } from '../../encoding/input-text.ts';
import { isJsonObject, type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { describeJsonError, scanDocument } from '../../encoding/json-reader.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { IntlZones } from '../../schedule/time-zones.ts';
import { readSealingKeyId } from '../../security/secret-keys.ts';
import {
  type BackupHeader,
  BackupInvalid,
  decodeFrame,
  type Frame,
  FrameParser,
  FrameWriter,
  frameKinds,
  isBackup,
  sealedPartOf,
} from '../../state/backups/backup.ts';
import { backupLimits } from '../../state/backups/limits.ts';
import { decodeJobs, explain } from '../../state/jobs/definition/job-json.ts';
import { validateJob } from '../../state/jobs/definition/job-rules.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';
import { type ApiAnswer, type ApiClient, listOf, objectIn, refusalOf } from '../client/api-client.ts';
import { standardInput } from '../jobs/apply/job-files.ts';
import { warningsOf } from '../jobs/job-checks.ts';
import { UnsupportedJobs } from '../jobs/unsupported-jobs.ts';
import { CliError, type CliHost, type ExitCode, exitCodes, messageOf } from '../program/types.ts';
import { Progress } from '../show/table.ts';
import { checkVersion, disableFrame, disableList } from './disabled-jobs.ts';
import { type DowngradedJob, downgradedJobIn } from './downgraded-jobs.ts';
import { withFormerZone } from './former-zone.ts';

interface Download {
  readonly path: string;
  readonly header: BackupHeader;
  readonly bytes: number;
  /** IDs of the keys with which its secrets are encrypted. */
  readonly keys: readonly string[];
  /** The jobs that a backup for the previous release has disabled. */
  readonly downgraded: readonly DowngradedJob[];
  /** Whether the backup was written to standard output, a pipe or a device instead of a regular file. */
  readonly isStream: boolean;
}

interface Source {
  readonly client: ApiClient;
  /** Whether the previous release must be able to restore the backup. */
  readonly hasPreviousFormat: boolean;
}

/**
 * Names of standard output. If the shell redirects the output to a file, `/dev/stdout` refers to that file. The backup
 * must then be written to the open file, not to a new file that replaces it.
 */
const standardOutput: ReadonlySet<string> = new Set(['-', '/dev/stdout']);

/**
 * Writes the server's backup to a file. The file has a temporary name until the backup is complete and on disk.
 * Standard output (`-`), pipes and devices are written directly. `output`: null to use a name based on the backup's
 * header.
 */
export async function downloadBackup(source: Source, output: string | null, host: CliHost): Promise<Download> {
  if (output === null) return { ...(await writeFile(source, null, host)), isStream: false };
  if (standardOutput.has(output)) {
    const path = 'standard output';
    // If the reader closes the pipe early, it has an incomplete backup, so this is reported as an error.
    const received = await receive(source, host, (piece) => onDisk(path, () => host.output.outBytes(piece)));
    return { ...received, path, isStream: true };
  }
  const path = resolve(host.config.workingDirectory, output);
  const status = await stat(path).catch(() => null);
  if (status !== null && !status.isFile()) {
    return { ...(await writeStream(source, path, host)), path: output, isStream: true };
  }
  // If the path is a symbolic link, the file that it refers to is replaced, not the link itself.
  const target = status === null ? path : await realpath(path).catch(() => path);
  return { ...(await writeFile(source, target, host)), path: output, isStream: false };
}

async function writeStream(source: Source, path: string, host: CliHost): Promise<Received> {
  const stream = await onDisk(path, () => open(path, 'w'));
  try {
    return await receive(source, host, (piece) => onDisk(path, () => stream.appendFile(piece)));
  } finally {
    await stream.close();
  }
}

async function writeFile(source: Source, target: string | null, host: CliHost): Promise<Omit<Download, 'isStream'>> {
  const { workingDirectory } = host.config;
  const unfinished = `${target ?? resolve(workingDirectory, `carillon-${process.pid}.backup`)}.part`;
  // Only the user who creates the backup can read it, because it contains all commands and outputs.
  const file = await onDisk(unfinished, () => open(unfinished, 'w', 0o600));
  try {
    const received = await receive(source, host, (piece) => onDisk(unfinished, () => file.appendFile(piece)));
    await onDisk(unfinished, () => file.sync());
    await file.close();
    const path = target ?? nameOf(received.header);
    await onDisk(path, () => rename(unfinished, resolve(workingDirectory, path)));
    return { ...received, path };
  } catch (error) {
    await file.close().catch(() => undefined);
    await rm(unfinished, { force: true });
    throw error;
  }
}

type Received = Pick<Download, 'header' | 'bytes' | 'keys' | 'downgraded'>;

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
async function receive(
  { client, hasPreviousFormat }: Source,
  host: CliHost,
  write: (piece: Uint8Array) => Promise<void>,
): Promise<Received> {
  const parser = new FrameParser();
  let header: BackupHeader | null = null;
  let progress: Progress | null = null;
  let bytes = 0;
  const keys = new Set<string>();
  const downgraded: DowngradedJob[] = [];
  try {
    const path = hasPreviousFormat ? 'v1/backup?format=previous' : 'v1/backup';
    const request = { method: 'GET', path, about: 'backup' } as const;
    for await (const piece of client.follow(request, new AbortController().signal)) {
      bytes += piece.length;
      for (const frame of parser.push(piece)) {
        if (frame.kind === frameKinds.job) progress?.advance();
        if (hasPreviousFormat) downgraded.push(...downgradedJobIn(frame));
        const isShared = frame.kind === frameKinds.secret || frame.kind === frameKinds.outbound;
        const sealed = isShared ? sealedPartOf(decodeFrame(frame)) : null;
        if (sealed !== null) keys.add(readSealingKeyId(sealed));
        if (header !== null) continue;
        const first = decodeFrame(frame);
        if (first.type !== 'header') break;
        header = first;
        progress = new Progress(host, 'Backing up', header.jobs);
      }
      await write(piece);
    }
    parser.finish();
  } catch (error) {
    if (!(error instanceof CliError)) throw broken(error);
    throw error.exitCode === exitCodes.notFound ? withoutBackups(client) : error;
  } finally {
    progress?.end();
  }
  if (header === null) throw broken(new Error('its header is missing'));
  return { header, bytes, keys: [...keys], downgraded };
}

const withoutBackups = ({ url }: ApiClient): CliError =>
  new CliError(
    `the server at ${url.href} doesn't support backups: check --api. For a Dkron server, save the response of GET ${url.href}v1/jobs to a file, and pass that file to 'carillon restore'`,
    exitCodes.notFound,
  );

const broken = (error: unknown): CliError =>
  new CliError(
    `the backup was not received completely (${messageOf(error)}): repeat the command`,
    exitCodes.unreachable,
  );

async function onDisk<Result>(path: string, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throw new CliError(`${path} can't be written (${messageOf(error)})`);
  }
}

/** Returns a file name that contains the node's name and the time of the backup. */
function nameOf({ node, createdAtMs }: BackupHeader): string {
  const at = new Date(createdAtMs).toISOString().replace(/[-:]|\.\d+/g, '');
  return join('.', `carillon-${node.replace(/[^\w.-]/g, '_')}-${at}.backup`);
}

/** Number of bytes that are read from the file at a time. */
const READ_BYTES = 1 << 20;
/** Approximate size of a request, in bytes. The server needs some tens of milliseconds to import this amount. */
const CHUNK_BYTES = 2 << 20;
const MEGABYTE = 1_000_000;

/** A file to restore: a backup, or a list of jobs. */
interface RestoreFile {
  readonly isBackup: boolean;
  readonly bytes: number;
}

/** Determines whether the file is a backup or a list of jobs. Throws a `CliError` if the file can't be read. */
async function inspect(path: string): Promise<RestoreFile> {
  return await reading(path, async (file) => {
    const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(64), position: 0 });
    return { isBackup: isBackup(buffer.subarray(0, bytesRead)), bytes: (await file.stat()).size };
  });
}

/**
 * Reads the whole backup and returns its header. Throws `BackupInvalid` if the backup is incomplete, and `CliError` if
 * the file can't be read.
 */
async function readHeader(path: string): Promise<BackupHeader> {
  let header: BackupHeader | null = null;
  for await (const frame of framesOf(path)) {
    if (header !== null) continue;
    const first = decodeFrame(frame);
    if (first.type === 'header') header = first;
    else break;
  }
  if (header === null) throw new CliError(`${path}: the header of the backup is missing`);
  return header;
}

interface BackupChunk {
  /** A part of the backup that is itself a valid backup. */
  readonly bytes: Uint8Array;
  /** Number of jobs that begin in this chunk. Further data about a job may be in the next chunk. */
  readonly jobs: number;
}

/** Splits the backup into chunks. If they are sent in order, the result is the same as with the whole file. */
async function* chunksOf(
  path: string,
  isJob: (frame: Frame) => boolean,
  convert: (frame: Frame) => Frame,
): AsyncGenerator<BackupChunk> {
  let header: Frame | null = null;
  let chunk = new ChunkWriter(null);
  for await (const frame of framesOf(path)) {
    if (header === null) {
      header = { kind: frame.kind, body: frame.body.slice() };
      chunk = new ChunkWriter(header);
      continue;
    }
    chunk.add(convert(frame), isJob(frame));
    if (chunk.bytes < CHUNK_BYTES) continue;
    yield chunk.end();
    chunk = new ChunkWriter(header);
  }
  yield chunk.end();
}

class ChunkWriter {
  readonly #writer = new FrameWriter();
  readonly #pieces: Uint8Array[] = [this.#writer.begin()];
  #jobs = 0;
  bytes = 0;

  constructor(header: Frame | null) {
    if (header !== null) this.#pieces.push(this.#writer.copy(header));
  }

  add(frame: Frame, isJob: boolean): void {
    const piece = this.#writer.copy(frame);
    this.#pieces.push(piece);
    this.bytes += piece.length;
    if (isJob) this.#jobs += 1;
  }

  end(): BackupChunk {
    return { bytes: Buffer.concat([...this.#pieces, this.#writer.end()]), jobs: this.#jobs };
  }
}

/**
 * Yields the frames of a backup. Throws `BackupInvalid` if the backup is damaged or incomplete. This may only be
 * detected after the last frame.
 */
async function* framesOf(path: string): AsyncGenerator<Frame> {
  const parser = new FrameParser();
  const file = await opened(path);
  try {
    for (;;) {
      const { buffer, bytesRead } = await file.read({ buffer: Buffer.allocUnsafe(READ_BYTES) });
      if (bytesRead === 0) break;
      yield* parser.push(buffer.subarray(0, bytesRead));
    }
  } finally {
    await file.close();
  }
  parser.finish();
}

async function reading<Result>(path: string, read: (file: FileHandle) => Promise<Result>): Promise<Result> {
  const file = await opened(path);
  try {
    return await read(file);
  } catch (error) {
    throw unreadable(path, error);
  } finally {
    await file.close();
  }
}

async function opened(path: string): Promise<FileHandle> {
  try {
    return await open(path, 'r');
  } catch (error) {
    throw unreadable(path, error);
  }
}

const unreadable = (path: string, error: unknown): CliError =>
  new CliError(`${path} can't be read (${messageOf(error)})`);

const maxProblems = 20;

/**
 * Prepares a list of jobs for the server. If some jobs are invalid, throws a `CliError` that lists all of them, because
 * the server would only report the first one.
 */
function checkedList(file: Uint8Array, name: string): Uint8Array {
  try {
    const list = utf8Of(file, backupLimits.restoreBodyBytes);
    const problems = problemsIn(list);
    if (problems.length === 0) return list;
    const shown = problems.slice(0, maxProblems);
    if (problems.length > shown.length) shown.push(`and ${problems.length - shown.length} more`);
    throw new CliError([...shown.map((problem) => `${name}: ${problem}`), 'nothing was restored'], exitCodes.refused);
  } catch (error) {
    if (error instanceof InputError) throw new CliError(`${name} ${error.message}; nothing was restored`);
    throw error;
  }
}

function problemsIn(list: Uint8Array): readonly string[] {
  const decoded = runToCompletion(decodeJobs(list));
  if (!decoded.ok) {
    const fault = describeJsonError(Buffer.from(list).toString('utf8'));
    if (fault !== null) return [fault];
    const unreadable = unreadableJobs(list);
    return unreadable.length > 0 ? unreadable : [explain(decoded)];
  }
  const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
  return decoded.value.flatMap((job) => {
    const error = validateJob(job, rules, 'plain');
    return error === null ? [] : [`job ${JSON.stringify(job.name)}: ${error}`];
  });
}

/**
 * Returns an error for each job that can't be decoded. Unlike the decoder's own errors, it contains the name of the
 * job.
 */
function unreadableJobs(list: Uint8Array): readonly string[] {
  const scan = runToCompletion(scanDocument(list));
  if (!scan.ok || scan.elements === null) return [];
  return scan.elements.flatMap(([start, end], at) => {
    const job = Buffer.from(list.subarray(start, end)).toString('utf8');
    const decoded = runToCompletion(decodeJobs(Buffer.from(`[${job}]`)));
    if (decoded.ok) return [];
    const name: unknown = JSON.parse(job)?.name;
    return [`job ${typeof name === 'string' ? JSON.stringify(name) : at + 1}: ${explain(decoded)}`];
  });
}

export interface Restored {
  readonly jobs: number;
  readonly executions: number;
  readonly notes: number;
  readonly failed: readonly FailedJob[];
  /** IDs of the keys that the secrets need, and that the server lacks. Undefined if there are none. */
  readonly missing_keys?: readonly string[];
  /** The runs that may have taken place since the backup. Undefined if there are none. */
  readonly gap?: { readonly from: string; readonly to: string; readonly runs: number };
  /** The cluster from which the backup was created. Undefined if the file doesn't contain it. */
  readonly cluster?: string;
  /** The agents of that cluster when the backup was created. Undefined if the file doesn't contain them. */
  readonly agents?: readonly string[];
}

interface UploadOptions {
  /** The name of the file, for messages. */
  readonly name: string;
  /** Whether to disable all jobs. */
  readonly isDisabled: boolean;
  /** For a list of jobs, the zone of those that have none. */
  readonly timezone?: string | undefined;
}

interface FailedJob {
  readonly job: string;
  readonly message: string;
}

/** Restores a backup in chunks, or a list of jobs in a single request. If the file is incomplete, nothing is sent. */
export async function uploadBackup(
  client: ApiClient,
  path: string,
  { name, isDisabled, timezone }: UploadOptions,
  host: CliHost,
): Promise<Restored> {
  const file = await inspect(path);
  if (file.isBackup && timezone !== undefined)
    throw new CliError('--timezone is only for a list of jobs, because a backup contains its time zone');
  try {
    if (file.isBackup) return await sendChunks(client, path, { ...file, isDisabled }, host);
  } catch (error) {
    if (error instanceof BackupInvalid) throw new CliError(`${name}: ${error.message}; nothing was restored`);
    throw error;
  }
  if (file.bytes > backupLimits.restoreBodyBytes) {
    throw new CliError(
      `${name} is not a backup, and exceeds the maximum size of a list of jobs (${backupLimits.restoreBodyBytes} bytes)`,
    );
  }
  const list = await withFormerZone(checkedList(await readFile(path), name), timezone, client, host);
  return await sendList(client, isDisabled ? disableList(list, []) : list, host);
}

/** Returns the names of the jobs that are enabled in a backup or in a list of jobs. */
export async function findEnabledJobs(path: string, name: string): Promise<readonly string[]> {
  const enabled: string[] = [];
  try {
    if ((await inspect(path)).isBackup) {
      for await (const frame of framesOf(path)) if (frame.kind === frameKinds.job) disableFrame(frame, enabled);
    } else disableList(checkedList(await readFile(path), name), enabled);
  } catch (error) {
    if (error instanceof BackupInvalid) throw new CliError(`${name}: ${error.message}`);
    throw error;
  }
  return enabled;
}

async function sendChunks(
  client: ApiClient,
  path: string,
  { bytes, isDisabled }: { readonly bytes: number; readonly isDisabled: boolean },
  host: CliHost,
): Promise<Restored> {
  const header = await readHeader(path);
  if (isDisabled) checkVersion(header);
  const convert = (frame: Frame): Frame =>
    isDisabled && frame.kind === frameKinds.job ? disableFrame(frame, []) : frame;
  // A single job can have most of the records, so the number of jobs wouldn't show the progress.
  const progress = new Progress(host, 'Restoring (MB)', Math.ceil(bytes / MEGABYTE));
  const sent = { jobs: 0, bytes: 0 };
  const unsupported = new UnsupportedJobs();
  const isJob = (frame: Frame): boolean => {
    if (frame.kind !== frameKinds.job) return false;
    addFrame(unsupported, frame);
    return true;
  };
  let restored: Restored = { jobs: 0, executions: 0, notes: 0, failed: [] };
  try {
    for await (const chunk of chunksOf(path, isJob, convert)) {
      const answer = await send(client, chunk.bytes, 'application/octet-stream', goOnAdvice(sent.jobs, header.jobs));
      restored = sum(restored, objectIn(answer));
      sent.jobs += chunk.jobs;
      sent.bytes += chunk.bytes.length;
      while (progress.done < Math.min(sent.bytes / MEGABYTE, progress.total)) progress.advance();
    }
  } finally {
    progress.end();
  }
  host.output.error(unsupported.notes);
  const { clusterId, agents } = header;
  const named = clusterId === null ? restored : { ...restored, cluster: clusterId };
  return agents === null ? named : { ...named, agents };
}

const goOnAdvice = (done: number, total: number): string =>
  done === 0 ? '' : `; ${done} of ${total} jobs were restored. Repeat the command to restore the rest`;

async function send(client: ApiClient, body: Uint8Array, contentType: string, advice: string): Promise<ApiAnswer> {
  let answer: ApiAnswer;
  try {
    answer = await client.send({
      method: 'POST',
      path: 'v1/restore',
      body,
      contentType,
      timeoutMs: 0,
      about: 'restore',
    });
  } catch (error) {
    throw withAdvice(error, advice);
  }
  if (answer.status >= 300) throw withAdvice(refusalOf(answer, 'restore'), advice, exitCodes.refused);
  return answer;
}

function withAdvice(error: unknown, advice: string, exitCode?: ExitCode): unknown {
  return error instanceof CliError ? new CliError(`${error.message}${advice}`, exitCode ?? error.exitCode) : error;
}

function sum(before: Restored, answer: ReturnType<typeof objectIn>): Restored {
  const failed = Array.isArray(answer.failed) ? answer.failed.filter(isJsonObject) : [];
  const missingKeys = [...new Set([...(before.missing_keys ?? []), ...listOf(answer, 'missing_keys')])];
  const added = isJsonObject(answer.gap) ? answer.gap : undefined;
  const gapRuns = (before.gap?.runs ?? 0) + (added === undefined ? 0 : numberOf(added, 'runs'));
  const gap =
    added === undefined ? before.gap : { from: textOf(added, 'from'), to: textOf(added, 'to'), runs: gapRuns };
  return {
    ...(gap && { gap }),
    ...(missingKeys.length === 0 ? {} : { missing_keys: missingKeys }),
    jobs: before.jobs + numberOf(answer, 'jobs'),
    executions: before.executions + numberOf(answer, 'executions'),
    notes: before.notes + numberOf(answer, 'notes'),
    failed: [...before.failed, ...failed.map((one) => ({ job: textOf(one, 'job'), message: textOf(one, 'message') }))],
  };
}

/** Sends a list of jobs with their definitions and counters, such as the response to Dkron's `GET /v1/jobs`. */
async function sendList(client: ApiClient, file: Uint8Array, host: CliHost): Promise<Restored> {
  const boundary = 'carillon-restore-7d1f0c5a9b3e4862';
  const head = `--${boundary}\r\nContent-Disposition: form-data; name="file"; filename="jobs.json"\r\n\r\n`;
  const body = Buffer.concat([Buffer.from(head), file, Buffer.from(`\r\n--${boundary}--\r\n`)]);
  const answer = await send(client, body, `multipart/form-data; boundary=${boundary}`, '');
  const results = resultsIn(answer);
  const jobs = jobsIn(file);
  const unsupported = new UnsupportedJobs();
  for (const job of jobs) unsupported.addJson(job);
  host.output.error(unsupported.notes + (await warningsOf(client, jobs, host)));
  const failures = results.filter((result) => result.startsWith('fail '));
  return {
    jobs: results.length - failures.length,
    executions: 0,
    notes: 0,
    failed: failures.map((result) => ({
      job: result.replace(/^fail create /, ''),
      message: 'the server rejected the request',
    })),
  };
}

function addFrame(unsupported: UnsupportedJobs, frame: Frame): void {
  try {
    const record = decodeFrame(frame);
    if (record.type === 'job') unsupported.add(record.job);
  } catch {
    // The server has accepted the job, but may be newer than this client. If the client can't decode the job, it
    // doesn't check which executors the job needs.
  }
}

function jobsIn(list: Uint8Array): readonly JsonObject[] {
  const jobs: unknown = JSON.parse(Buffer.from(list).toString('utf8'));
  return Array.isArray(jobs) ? jobs.filter(isJsonObject) : [];
}

/** Parses a string that contains a JSON list of strings, as in Dkron's responses. */
function resultsIn(answer: ApiAnswer): readonly string[] {
  try {
    const text: unknown = JSON.parse(answer.text);
    if (typeof text === 'string') return listOf({ results: JSON.parse(text) }, 'results');
  } catch {
    // Invalid JSON means that the response isn't from Carillon or Dkron, so the error below is thrown.
  }
  throw new CliError('the response is not from a Carillon or Dkron server: check --api', exitCodes.unreachable);
}

/**
 * Calls `work` with the path of a file that can be read at any position. Standard input and decompressed gzip files are
 * first written to a temporary file, because a backup may be too large for the memory.
 */
export async function withSeekableFile<Result>(
  file: string,
  host: Pick<CliHost, 'input' | 'config'>,
  work: (path: string) => Promise<Result>,
): Promise<Result> {
  const isInput = file === standardInput;
  const path = resolve(host.config.workingDirectory, file);
  if (!isInput && !(await beginsAsGzip(path))) return await work(path);
  const folder = await mkdtemp(join(tmpdir(), 'carillon-restore-'));
  try {
    const copy = join(folder, 'backup');
    await unpack(isInput ? host.input.pieces() : createReadStream(path), copy, isInput ? 'standard input' : file);
    return await work(copy);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function beginsAsGzip(path: string): Promise<boolean> {
  try {
    for await (const piece of createReadStream(path, { end: 1 })) return isGzip(piece);
  } catch {
    // If the file can't be read, the caller reports the error when it reads the whole file.
  }
  return false;
}

async function unpack(source: AsyncIterable<Uint8Array>, copy: string, name: string): Promise<void> {
  const pieces = source[Symbol.asyncIterator]();
  let start = Buffer.alloc(0);
  for (let next = await pieces.next(); next.done !== true; next = await pieces.next()) {
    start = Buffer.concat([start, next.value]);
    if (start.length > 1) break;
  }
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield start;
    for (let next = await pieces.next(); next.done !== true; next = await pieces.next()) yield next.value;
  }
  const target = createWriteStream(copy, { mode: 0o600 });
  try {
    await (isGzip(start) ? pipeline(whole, createGunzip(), target) : pipeline(whole, target));
  } catch (error) {
    const { code = '', message }: NodeJS.ErrnoException = error instanceof Error ? error : new Error(String(error));
    const isDamaged = code.startsWith('Z_') || /incorrect|unexpected end/i.test(message);
    throw new CliError(`${name} ${isDamaged ? 'is a damaged or truncated gzip file' : `can't be read (${message})`}`);
  }
}
