import { assertNever } from '../../../src/common/assert.ts';
import { DECODED_BYTES } from '../../../src/common/time-slices.ts';
import {
  compareInstants,
  EPOCH_INSTANT,
  type Instant,
  instantOfMs,
  type JobName,
  jobName,
  wallNsOf,
  ZERO_INSTANT,
} from '../../../src/common/units.ts';
import { decompressGzip, InputError, isGzip, utf8Of } from '../../../src/encoding/input-text.ts';
import { oneOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { readSealingKeyId } from '../../../src/security/secret-keys.ts';
import {
  type BackupHeader,
  BackupInvalid,
  type BackupRecord,
  decodeFrame,
  exportState,
  type Frame,
  FrameParser,
  importSourceOf,
  isBackup,
  sealedPartOf,
} from '../../../src/state/backups/backup.ts';
import type { ImportItem } from '../../../src/state/backups/command-fields.ts';
import { backupLimits } from '../../../src/state/backups/limits.ts';
import type { BackedUpSettings } from '../../../src/state/backups/records.ts';
import type { CalendarRecord } from '../../../src/state/calendars/records.ts';
import { withEnding } from '../../../src/state/conversion/previous-endings.ts';
import { draftOfStored } from '../../../src/state/jobs/definition/job-json.ts';
import { isJobOrInstanceName, validateJob } from '../../../src/state/jobs/definition/job-rules.ts';
import { isInstanceName, jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import type { ImportRefusal } from '../../../src/state/machine/command-results.ts';
import { stateMachineLimits } from '../../../src/state/machine/limits.ts';
import { compressOutput } from '../../../src/state/outputs/compressed-outputs.ts';
import { plainStates } from '../../../src/state/runs/attempts/attempt-state.ts';
import { lostInBackup } from '../../../src/state/runs/attempts/ending-rows.ts';
import { hasPassedSinceBackup, isListedByRestore } from '../../../src/state/runs/planned/restore-plans.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { threatensReserve } from '../../../src/store/disk-reserve.ts';
import { local } from '../access/authentication.ts';
import { type CalendarReads, calendarChange } from '../calendars/calendar-change.ts';
import { timeOf } from '../server/answers.ts';
import { answered, fileContent, writeCodes } from '../server/documentation.ts';
import type { ApiErrorCode } from '../server/errors.ts';
import { sendChunks } from '../server/long-answers.ts';
import type { Failure } from '../server/outcomes.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { Writes } from '../server/writes.ts';
import { importBatches } from './import-batches.ts';
import { type ListServices, restoreJobList } from './job-list.ts';
import { restoreLimits } from './limits.ts';
import { RestoreGaps } from './restore-gaps.ts';
import { restoredSchema } from './restored-schema.ts';

export const limits = {
  /** Maximum number of parts in a multipart form that uploads a backup, as in Go. */
  formParts: 1_000,
  /** Maximum number of concurrent backups. While one is being read, the state's store can't reuse free space. */
  maxConcurrentBackups: 2,
  /** In a command, this many runs count as one record. They are restored quickly, but each command reads their job's history. */
  runsPerImportItem: 4,
} as const;

/**
 * The current state is sent in pieces, as fast as the client reads (see `docs/api/backup.md`). Without the last piece,
 * the backup is invalid. The HTTP client notices that the response is incomplete, and the file itself shows it, too.
 */
const backup = route('GET /v1/backup', {
  id: 'backup',
  summary: 'Create a backup of all jobs, their history and all settings of the cluster (docs/api/backup.md).',
  access: 'admin',
  needsLatestState: () => true,
  query: {
    format: { ...oneOf(['current', 'previous']), description: '`previous`: the previous release can restore it.' },
  },
  responses: answered(200, 'The backup file, streamed.', { 'application/octet-stream': {} }),
  errors: ['overloaded', 'query_invalid'],
  handle(
    { caller, call, query },
    services: Pick<Services, 'running' | 'node' | 'cluster' | 'state' | 'writes' | 'nowMs' | 'after' | 'warn'>,
  ) {
    const { running, cluster, state, writes, nowMs, warn } = services;
    if (running.backups >= limits.maxConcurrentBackups)
      refuse('overloaded', 'Too many backups are in progress: try again when they are done.');
    const { name: node, version } = services.node;
    const createdAtMs = nowMs();
    const agents = cluster.members().filter(({ status, tags }) => status === 'alive' && tags.server !== 'true');
    const source = exportState(state.snapshot(), {
      node,
      version,
      createdAtMs,
      clusterId: cluster.id(),
      defaultUntagged: cluster.defaultUntagged(),
      agents: agents.map(({ name }) => name),
      hasPreviousFormat: query.format === 'previous',
    });
    running.backups += 1;
    const finished = (cutOff: string | null): void => {
      running.backups -= 1;
      source.close();
      if (cutOff !== null) warn('a backup was interrupted', { reason: cutOff });
    };
    const head = { status: 200, headers: headersOf(node, timeOf(createdAtMs)) };
    // A backup contains the commands and outputs of all jobs, so the audit log shows who has received one.
    const by = { who: caller?.name ?? local.name, from: call.address, atMs: createdAtMs };
    const signed = writes.onBehalfOf(by, () => undefined);
    const next = (): Uint8Array | null => {
      const piece = source.next();
      if (piece === null) signed.recordAuditEntry('backup_created', node);
      return piece;
    };
    const spaceBefore = state.diskSpace();
    const findObstacle = () => (threatensReserve(spaceBefore, state.diskSpace()) ? nearlyFull : null);
    return () => sendChunks(call, services, head, { next, findObstacle, finished });
  },
});

const nearlyFull =
  'the disk is nearly full, and the state grows while a backup is read: free disk space, or write the backup to a faster place';

const headersOf = (node: string, at: string): readonly (readonly [string, string])[] => [
  ['Content-Type', 'application/octet-stream'],
  ['Content-Disposition', `attachment; filename="${node.replace(/[^\w.-]/g, '_')}-${at.replaceAll(':', '')}.backup"`],
];

const HEADER_END = '\r\n\r\n';

/** The boundary of a multipart form. Null if the content type isn't a form with a boundary. */
export function boundaryOf(contentType: string): string | null {
  if (!/^\s*multipart\/form-data\s*;/i.test(contentType)) return null;
  const [, quoted, bare] = /;\s*boundary=(?:"((?:[^"\\]|\\.)*)"|([^\s;]+))/i.exec(contentType) ?? [];
  const boundary = quoted?.replace(/\\(.)/g, '$1') ?? bare ?? '';
  return boundary === '' || boundary.length > 70 ? null : boundary;
}

/**
 * Returns the first file in the form field `field` of a multipart/form-data body (RFC 7578), without copying it. Null
 * if there is none.
 */
export function filePart(body: Uint8Array, contentType: string, field: string): Uint8Array | null {
  const boundary = boundaryOf(contentType);
  if (boundary === null) return null;
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  const delimiter = Buffer.from(`\r\n--${boundary}`);
  // The first delimiter can be at the beginning of the body. In that case, there is no line break before it.
  let at = bytes.indexOf(delimiter.subarray(2));
  if (at !== 0) at = bytes.indexOf(delimiter);
  if (at > 0) at += 2;
  let found: Uint8Array | null = null;
  for (let parts = 0; at >= 0 && parts <= limits.formParts; parts += 1) {
    const start = at + delimiter.length - 2;
    if (bytes.toString('latin1', start, start + 2) === '--') return found;
    const end = bytes.indexOf(delimiter, start);
    if (end < 0) return null;
    const part = bytes.subarray(start, end);
    const headersStart = part.indexOf('\r\n');
    const headersEnd = part.indexOf(HEADER_END);
    if (headersStart < 0 || headersEnd < 0) return null;
    const headers = part.toString('utf8', headersStart + 2, headersEnd);
    if (found === null && isFile(headers, field)) found = part.subarray(headersEnd + HEADER_END.length);
    at = end + 2;
  }
  return null;
}

/** As in Go, a part without a file name is a normal value and not a file. */
function isFile(headers: string, field: string): boolean {
  const disposition = /^content-disposition:\s*form-data\s*(;.*)$/im.exec(headers)?.[1] ?? '';
  return parameter(disposition, 'name') === field && parameter(disposition, 'filename') !== '';
}

/** Reads a parameter of a header. Returns an empty string if it is missing. */
function parameter(disposition: string, name: string): string {
  const [, quoted, bare] =
    new RegExp(`;\\s*${name}=(?:"((?:[^"\\\\]|\\\\.)*)"|([^\\s;]+))`, 'i').exec(disposition) ?? [];
  return quoted?.replace(/\\(.)/g, '$1') ?? bare ?? '';
}

type RestoredBackup = ValueOf<typeof restoredSchema>;

export interface FailedJob {
  readonly job: string;
  readonly code: ApiErrorCode;
  readonly message: string;
}

/** The services that are needed to restore a backup. */
type RestoreServices = Pick<Services, 'rules' | 'nowMs' | 'after'> & {
  readonly state: CalendarReads & Pick<Services['state'], 'access'>;
  readonly writes: Pick<Writes, 'importRecords' | 'propose'>;
  readonly cluster: Pick<Services['cluster'], 'id'>;
  readonly secretKeys: Pick<Services['secretKeys'], 'ids' | 'look'>;
};

const GAPS_PER_COMMAND = 100;

const lostOutput = new TextEncoder().encode(`${lostInBackup}\n`);

/** Restores a backup that was made by Carillon. The whole file is checked first, and then it is imported in batches. */
export class BackupRestore {
  readonly #services: RestoreServices;
  readonly #bytes: Uint8Array;
  readonly #done: (outcome: RestoredBackup | Failure) => void;
  readonly #failed: FailedJob[] = [];
  readonly #counts = { jobs: 0, executions: 0, notes: 0 };
  readonly #neededKeys = new Set<string>();
  readonly #gaps = new RestoreGaps();
  #isStopped = false;

  /** `done` is called once, unless `stop` is called before. */
  constructor(services: RestoreServices, bytes: Uint8Array, done: (outcome: RestoredBackup | Failure) => void) {
    this.#services = services;
    this.#bytes = bytes;
    this.#done = done;
  }

  /** Cancels the import, without removing what was already imported. */
  stop(): void {
    this.#isStopped = true;
  }

  begin(): void {
    const parser = new FrameParser();
    const frames = parser.push(this.#bytes);
    let header: BackupHeader | null = null;
    const calendars: CalendarRecord[] = [];
    // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
    const check = (): void => {
      if (this.#isStopped) return;
      try {
        const records = readSome(frames);
        for (const record of records ?? []) {
          if (header === null && record.type !== 'header')
            throw new BackupInvalid('the header of the backup is missing');
          if (record.type === 'header') header ??= record;
          const sealed = sealedPartOf(record);
          if (sealed !== null) this.#neededKeys.add(readSealingKeyId(sealed));
          if (record.type === 'calendar' && this.#affectsJobs(record)) calendars.push(record);
        }
        if (records !== null) {
          this.#services.after(0, check);
          return;
        }
        parser.finish();
      } catch (error) {
        if (!(error instanceof BackupInvalid)) throw error;
        this.#done({ code: 'restore_file_invalid', message: error.message });
        return;
      }
      if (header === null) this.#done({ code: 'restore_file_invalid', message: 'the header of the backup is missing' });
      else if (this.#isAheadOfCluster(header))
        this.#done({ code: 'servers_too_old', message: 'upgrade all servers before you restore this backup' });
      else this.#changeCalendars(calendars, header);
    };
    check();
  }

  /** The end of the upgrade would convert jobs that need no conversion. */
  #isAheadOfCluster(header: BackupHeader): boolean {
    return importSourceOf(header).hasEarlierDefaults === false && isUpgradingFrom013(this.#services.state);
  }

  /** Whether existing jobs would get different due times if this calendar was restored. */
  #affectsJobs({ name, days }: CalendarRecord): boolean {
    const { state } = this.#services;
    const isChanged = JSON.stringify(state.get('calendars', name)?.days) !== JSON.stringify(days);
    return isChanged && state.jobsNaming('calendarUsers', name).length > 0;
  }

  /**
   * Changes the calendars that existing jobs use, and then imports the backup. This is necessary because the import
   * only replaces the days of a calendar, and doesn't compute the next runs of jobs again. Jobs would then be launched
   * late for past times that the calendar excluded until now.
   */
  #changeCalendars([calendar, ...others]: readonly CalendarRecord[], header: BackupHeader): void {
    if (calendar === undefined) {
      this.#import(header);
      return;
    }
    const command = calendarChange(this.#services, calendar.name, calendar.days);
    this.#services.writes.propose(command, (outcome) => {
      if (this.#isStopped) return;
      if (outcome.ok) this.#changeCalendars(others, header);
      else this.#fail(outcome.failure);
    });
  }

  #import(header: BackupHeader): void {
    const source = importSourceOf(header);
    importBatches(this.#services, source, this.#batches(header), {
      isStopped: () => this.#isStopped,
      imported: (items, refusals) => this.#count(items, refusals),
      done: (failure) => {
        if (failure === null)
          this.#end({
            ...this.#counts,
            failed: this.#failed,
            ...this.#missingKeys(),
            ...this.#gap(header),
            ...this.#formerCluster(header),
          });
        else this.#fail(failure);
      },
    });
  }

  #gap({ createdAtMs }: BackupHeader): Pick<RestoredBackup, 'gap'> {
    const { runs } = this.#gaps;
    return runs === 0 ? {} : { gap: { from: timeOf(createdAtMs), to: timeOf(this.#services.nowMs()), runs } };
  }

  #formerCluster({ clusterId: id, agents }: BackupHeader): Pick<RestoredBackup, 'former_cluster'> {
    const hasAgents = id !== null && id !== this.#services.cluster.id() && agents !== null && agents.length > 0;
    return hasAgents ? { former_cluster: { id, agents } } : {};
  }

  #missingKeys(): Pick<RestoredBackup, 'missing_keys'> {
    // The user may have added the key a moment ago.
    this.#services.secretKeys.look();
    const missing = [...this.#neededKeys].filter((id) => !this.#services.secretKeys.ids.includes(id));
    return missing.length === 0 ? {} : { missing_keys: missing };
  }

  #fail(failure: Failure): void {
    this.#end({ ...failure, message: this.#failureMessage(failure) });
  }

  #end(outcome: RestoredBackup | Failure): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#done(outcome);
  }

  *#batches(header: BackupHeader): Generator<readonly ImportItem[]> {
    let items: ImportItem[] = [];
    let bytes = 0;
    let weight = 0;
    for (const frame of new FrameParser().push(this.#bytes)) {
      const item = this.#itemOf(decodeFrame(frame), header);
      if (item === null) continue;
      if (
        weight >= restoreLimits.maxImportItemsPerCommand ||
        bytes + frame.body.length > stateMachineLimits.bytesPerProposal
      ) {
        yield items;
        items = [];
        bytes = 0;
        weight = 0;
      }
      items.push(item);
      bytes += frame.body.length;
      weight += item.type === 'run' ? 1 / limits.runsPerImportItem : 1;
      if (item.type !== 'settings' && item.type !== 'audit') continue;
      yield items;
      items = [];
      bytes = 0;
      weight = 0;
    }
    if (items.length > 0) yield items;
    // One gap can block many children, so each batch has fewer of them.
    const gaps = [...this.#gaps.items()];
    for (let at = 0; at < gaps.length; at += GAPS_PER_COMMAND) yield gaps.slice(at, at + GAPS_PER_COMMAND);
  }

  /** Converts a record of the backup for the import. Returns null if there is nothing to import. */
  #itemOf(record: BackupRecord, header: BackupHeader): ImportItem | null {
    switch (record.type) {
      case 'header':
        return record.settings === null ? null : this.#settingsItem(record.settings);
      case 'job':
        return this.#jobItem(record, header);
      case 'execution':
        if (record.record.state.result !== 'running')
          return this.#compressed({ ...record, record: withEnding(record.record, record.output) });
        return this.#knowsRunsOf(record.record.job, header) ? null : lost(record.record, header);
      case 'work':
        return this.#gaps.addWork(record);
      case 'run':
        return hasPassedSinceBackup(record.run, this.#services.nowMs()) && this.#knowsRunsOf(record.run.job, header)
          ? null
          : record;
      case 'audit':
      case 'changes':
      case 'delivery':
      case 'note':
      case 'pool':
      case 'calendar':
      case 'secret':
      case 'outbound':
        return record;
      default:
        return assertNever(record);
    }
  }

  #compressed(item: Extract<ImportItem, { readonly type: 'execution' }>): ImportItem {
    const compressed = compressOutput(item.output);
    if (compressed === null) return item;
    return {
      ...item,
      output: compressed.output,
      record: { ...item.record, compressedBytes: compressed.compressedBytes },
    };
  }

  /** The cluster that made the backup has seen the real end of each attempt, even if retention has deleted it since. */
  #knowsRunsOf(job: JobName, { clusterId }: BackupHeader): boolean {
    return clusterId !== null && clusterId === this.#services.cluster.id() && this.#gaps.isKept(job);
  }

  /** Omits tokens whose names are already in use in this cluster. */
  #settingsItem(settings: BackedUpSettings): ImportItem {
    const names = new Set(this.#services.state.access.tokens().map(({ name }) => name));
    const tokens = settings.tokens.filter(({ name }) => !names.has(name));
    return { type: 'settings', ...settings, tokens };
  }

  /**
   * Converts a job for the import. Returns null if it is invalid in this release. The response then lists it as failed.
   */
  #jobItem(
    { job, ...attachments }: Extract<BackupRecord, { readonly type: 'job' }>,
    header: BackupHeader,
  ): ImportItem | null {
    const message = validateJob(draftOfStored(asWritten(job)), this.#services.rules, 'plain');
    if (message !== null) {
      this.#failed.push({ job: job.name, code: 'job_invalid', message });
      return null;
    }
    const { state, rules, nowMs } = this.#services;
    // The leader may have created an instance since its job was restored.
    const isNew = isInstanceName(job.name)
      ? this.#gaps.isNew(jobOfInstance(job.name))
      : state.job(job.name) === undefined;
    if (!isNew && state.job(job.name) !== undefined) this.#gaps.keepJob(job.name);
    else this.#gaps.addJob(rules, job, header.settings?.pauses ?? [], nowMs());
    // The pauses that haven't ended were restored before the first job.
    for (const { pause, paused } of attachments.dueInPauses ?? [])
      if (paused.isOwed && state.get('schedulePauses', pause) === undefined)
        this.#gaps.addRunAfterPause(job.name, paused, nowMs());
    const { effectiveFromMs, anchorMs, highWaterMs, quarantine, failuresInRow } = job;
    // If the skipped time has passed, a later run must not be skipped instead.
    const skipsNext = job.skipsNext && compareInstants(job.next, instantOfMs(nowMs())) > 0;
    const submitted: SubmittedJob = { ...job, id: '', next: this.#nextOf(job) };
    const failures = { ...(failuresInRow === 0 ? {} : { failuresInRow }), ...(skipsNext && { skipsNext }) };
    return { ...attachments, job: submitted, effectiveFromMs, anchorMs, highWaterMs, quarantine, ...failures };
  }

  /**
   * Returns the next run of a restored job. It is computed again if the stored time has already passed, or if the job
   * had a different schedule in this cluster.
   */
  #nextOf(job: JobRecord): Instant {
    const { rules, state, nowMs } = this.#services;
    const now = nowMs();
    const stored = state.job(job.name);
    const beginsNow = stored !== undefined && stored.schedule !== job.schedule;
    const isPlanned = compareInstants(job.next, ZERO_INSTANT) !== 0 && compareInstants(job.next, EPOCH_INSTANT) !== 0;
    const hasPassed = isPlanned && compareInstants(job.next, instantOfMs(now)) <= 0;
    if (!(hasPassed || beginsNow) || job.disabled || job.parentJob !== '' || job.schedule === '') return job.next;
    return rules.next(job, beginsNow ? now : job.anchorMs, now) ?? ZERO_INSTANT;
  }

  #count(items: readonly ImportItem[], refusals: readonly ImportRefusal[]): void {
    const nowMs = this.#services.nowMs();
    for (const item of items) {
      const { type } = item;
      if (item.type === 'job') this.#counts.jobs += Number(!isInstanceName(item.job.name));
      else if (type === 'execution') this.#counts.executions += 1;
      else if (type === 'note' || (item.type === 'run' && item.run.absence !== undefined)) this.#counts.notes += 1;
      else if (item.type === 'run' && hasPassedSinceBackup(item.run, nowMs))
        this.#gaps.runs += Number(isListedByRestore(this.#services.state, item.run));
    }
    this.#counts.jobs -= refusals.filter(({ job }) => !isInstanceName(job)).length;
    this.#failed.push(...refusals);
  }

  #failureMessage({ message }: Failure): string {
    const { jobs, executions, notes } = this.#counts;
    const done = `restored ${jobs} jobs, ${executions} attempts and ${notes} records of missed or skipped runs`;
    return `${done}, but not the rest. Repeat the restore: it only restores what is missing. ${message}`.trim();
  }
}

/**
 * Reads the next records, but only as many as can be handled without delaying other requests. Returns null if there are
 * no more. Throws `BackupInvalid` if the backup is damaged.
 */
function readSome(frames: Generator<Frame>): BackupRecord[] | null {
  const records: BackupRecord[] = [];
  for (let bytes = 0; bytes < DECODED_BYTES; ) {
    const { value: frame, done } = frames.next();
    if (done === true) return records.length === 0 ? null : records;
    bytes += frame.body.length;
    records.push(decodeFrame(frame));
  }
  return records;
}

/**
 * Converts an attempt that was running when the backup was made. This cluster can't find out how it ended, so it
 * counts as lost.
 */
function lost(record: AttemptRecord, { createdAtMs }: BackupHeader): ImportItem {
  const finishedAtNs = wallNsOf(createdAtMs);
  const ended = { ...record, state: plainStates.lost, finishedAtNs, wiped: false };
  return { type: 'execution', record: withEnding(ended, lostOutput), output: lostOutput };
}

/**
 * Accepts a backup made by Carillon, or a list of jobs as Dkron exports it. If a list is invalid, none of its jobs is
 * saved. Otherwise, parents are saved before their children, and the response has the result of each job. If a parent
 * can't be saved, its children are skipped.
 */
const restore = route('POST /v1/restore', {
  id: 'restore',
  summary: 'Restore a backup, or create the jobs in a JSON list.',
  access: 'admin',
  bodyBytes: backupLimits.restoreBodyBytes,
  rawBody: fileContent,
  answers: {
    200: [
      'For a backup made by Carillon: the number of restored records. For a list of jobs: a string that contains a JSON list with the result for each job.',
      { oneOf: [restoredSchema, text] },
    ],
  },
  emptyErrors: ['restore_file_missing', 'restore_file_invalid', 'job_too_large', 'servers_too_old', ...writeCodes],
  handle({ call }, services: ListServices) {
    const { body, headers } = call.request;
    const sent =
      (isBackup(body) || isGzip(body) ? body : filePart(body, headers.contentType, 'file')) ??
      refuse('restore_file_missing');
    const file = plain(sent);
    if (typeof file === 'string') return refuse('restore_file_invalid', `the file ${file}`);
    if (!isBackup(file)) return restoreJobList(services, file);
    return ({ answer, refuse }) => {
      const restoring = new BackupRestore(services, file, (outcome) =>
        'code' in outcome ? refuse(outcome) : answer(outcome),
      );
      call.onAborted(() => restoring.stop());
      restoring.begin();
    };
  },
});

export const backupRoutes = [backup, restore];

/**
 * Uncompresses the file. If it is a list of jobs, also converts it to UTF-8. Returns an error message if the file can't
 * be read.
 */
function plain(sent: Uint8Array): Uint8Array | string {
  try {
    const file = isGzip(sent) ? decompressGzip(sent, backupLimits.restoreBodyBytes) : sent;
    return isBackup(file) ? file : utf8Of(file, backupLimits.restoreBodyBytes);
  } catch (error) {
    if (error instanceof InputError) return error.message;
    throw error;
  }
}

/** An instance is checked under the name of its job. */
function asWritten(job: JobRecord): JobRecord {
  if (!isInstanceName(job.name) || !isJobOrInstanceName(job.name)) return job;
  const parentJob = jobOfInstance(jobName(job.parentJob));
  return { ...job, name: jobOfInstance(job.name), parentJob, after: job.after && { ...job.after, jobs: [parentJob] } };
}
