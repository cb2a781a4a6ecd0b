import { assertNever } from '../../common/assert.ts';
import { epoch, type JobName, jobName, logIndex, nodeName, stamp, wallMs, wallNs } from '../../common/units.ts';
import {
  DecodeError,
  decodePlain,
  encodeStored,
  FieldReader,
  type Plain,
  plainNullable,
  plainPairs,
} from '../../encoding/msgpack.ts';
import { flag, later, oneOf, record, text, withFiller } from '../../encoding/shapes.ts';
import type { AuditRecord } from '../access/access.ts';
import { plainJobRecord, readJobRecord } from '../jobs/job-codec.ts';
import {
  causes,
  type DefaultTimezone,
  type ExecutionRecord,
  type JobRecord,
  nodeCounts,
  type Rollback,
  runInput,
  startedBy,
  type UnplacedWork,
  untaggedRules,
  type WorkWait,
} from '../jobs/records.ts';
import { resultDetails } from '../runs/execution-result.ts';
import type { CommandResult, ImportRefusal, RefusalCode } from './command-results.ts';
import type { RememberedResult } from './ledger.ts';
import type { StateHash, StateMark } from './state-hash.ts';
import type { StateMeta } from './state-meta.ts';

/** Version of the records in the state store. It is the first field of each record. */
const VERSION = 1;

const encode = (fields: readonly Plain[]): Uint8Array => encodeStored([VERSION, ...fields]);

function open(bytes: Uint8Array, what: string): FieldReader {
  const reader = new FieldReader(decodePlain(bytes), what);
  const version = reader.number();
  if (version !== VERSION) throw new DecodeError(`${what}: record version ${version} isn't supported by this release`);
  return reader;
}

export const encodeJob = (job: JobRecord): Uint8Array => encode([plainJobRecord(job)]);
export const decodeJob = (bytes: Uint8Array): JobRecord => readJobRecord(open(bytes, 'job').tuple('record'));

const { values, outputTimes, droppedLines, measured, ...laterDetails } = resultDetails;

/**
 * The last fields of an execution. They are omitted while they have their default values, so that the hash of the state
 * doesn't change.
 */
const executionTail = record({
  stop: later(oneOf('request', 'replaced'), null),
  wiped: later(flag, false, false),
  input: later(runInput),
  // If a later field is set, releases 0.2 and 0.3 can't read null in place of these two.
  values: withFiller(values, []),
  outputTimes: withFiller(outputTimes, new Uint8Array(0)),
  droppedLines,
  measured,
  startedBy: later(startedBy),
  stoppedBy: later(text()),
  nodeCounts: later(nodeCounts),
  startedAs: later(text<JobName>()),
  ...laterDetails,
});

export const encodeExecution = (execution: ExecutionRecord): Uint8Array =>
  encode([
    execution.job,
    execution.stamp,
    execution.node,
    execution.epoch,
    execution.group,
    execution.attempt,
    execution.scheduledAtMs,
    execution.cause,
    execution.startedAtNs,
    execution.finishedAtNs,
    execution.outcome,
    execution.outputBytes,
    execution.droppedBytes,
    execution.late,
    ...(executionTail.write(execution, '') as readonly Plain[]),
  ]);

export function decodeExecution(bytes: Uint8Array): ExecutionRecord {
  const reader = open(bytes, 'execution');
  return {
    job: jobName(reader.string()),
    stamp: stamp(reader.bigint()),
    node: nodeName(reader.string()),
    epoch: epoch(reader.number()),
    group: stamp(reader.bigint()),
    attempt: reader.number(),
    scheduledAtMs: wallMs(reader.number()),
    cause: reader.oneOf(causes),
    startedAtNs: wallNs(reader.bigint()),
    finishedAtNs: wallNs(reader.bigint()),
    outcome: reader.oneOf(['running', 'success', 'failed', 'lost']),
    outputBytes: reader.number(),
    droppedBytes: reader.number(),
    late: reader.nullable((field) => field.oneOf(['success', 'failed'])),
    ...executionTail.read(reader.rest(), ''),
  };
}

export const encodeWork = (work: UnplacedWork): Uint8Array =>
  encode([
    work.stamp,
    work.job,
    work.group,
    work.attempt,
    work.scheduledAtMs,
    work.cause,
    work.reason,
    work.dueAtMs,
    work.node,
    ...(work.waits === null ? [] : [work.waits.for, work.waits.sinceMs]),
  ]);

export function decodeWork(bytes: Uint8Array): UnplacedWork {
  const reader = open(bytes, 'work');
  return {
    stamp: stamp(reader.bigint()),
    job: jobName(reader.string()),
    group: stamp(reader.bigint()),
    attempt: reader.number(),
    scheduledAtMs: wallMs(reader.number()),
    cause: reader.oneOf(causes),
    reason: reader.oneOf(['retry', 'child', 'rerun', 'start']),
    dueAtMs: wallMs(reader.number()),
    node: reader.nullable((field) => nodeName(field.string())),
    waits: reader.remaining === 0 ? null : readWait(reader),
  };
}

const readWait = (reader: FieldReader): WorkWait => ({
  for: reader.oneOf(['queue', 'replace', 'job', 'node', 'pool']),
  sinceMs: wallMs(reader.number()),
});

export const encodeMeta = (meta: StateMeta): Uint8Array =>
  encode([
    meta.lastStamp,
    meta.jobCount,
    plainPairs(meta.statusCounts, (count) => count),
    // These fields are omitted while they have their default values, so that the hash of the state doesn't change.
    ...withoutUnset([
      meta.untagged,
      plainRollback(meta.rollback),
      meta.followers === 0 ? null : meta.followers,
      plainNullable(meta.timezone, ({ name, isChosen, sinceMs, index }) => [name, isChosen, sinceMs, index]),
    ]),
  ]);

/** Removes null values from the end of the list. */
function withoutUnset(fields: Plain[]): Plain[] {
  while (fields.length > 0 && fields.at(-1) === null) fields.pop();
  return fields;
}

const plainRollback = (rollback: Rollback | null): Plain =>
  rollback === null ? null : [rollback.untilMs, rollback.stamp];

const readRollback = (reader: FieldReader): Rollback => ({
  untilMs: wallMs(reader.number()),
  stamp: stamp(reader.bigint()),
});

const readTimezone = (reader: FieldReader): DefaultTimezone => ({
  name: reader.string(),
  isChosen: reader.boolean(),
  sinceMs: wallMs(reader.number()),
  index: logIndex(reader.number()),
});

export function decodeMeta(bytes: Uint8Array): StateMeta {
  const reader = open(bytes, 'meta');
  return {
    lastStamp: stamp(reader.bigint()),
    jobCount: reader.number(),
    statusCounts: reader.numberMap(),
    untagged: reader.remaining === 0 ? null : reader.nullable((rule) => rule.oneOf(untaggedRules)),
    rollback: reader.remaining === 0 ? null : reader.nullable((field) => readRollback(field.tuple('rollback'))),
    followers: reader.remaining === 0 ? 0 : (reader.nullable((count) => count.number()) ?? 0),
    timezone: reader.remaining === 0 ? null : readTimezone(reader.tuple('timezone')),
  };
}

export const encodeAudit = ({ who, from, atMs, action, about, jobs }: AuditRecord): Uint8Array =>
  encode([[who, from, atMs], action, about, ...(jobs === undefined ? [] : [jobs])]);

export function decodeAudit(bytes: Uint8Array): AuditRecord {
  const reader = open(bytes, 'audit');
  const by = reader.tuple('by');
  const requester = { who: by.string(), from: by.string(), atMs: wallMs(by.number()) };
  const [action, about] = [reader.string(), reader.string()];
  return { ...requester, action, about, ...(reader.remaining === 0 ? {} : { jobs: reader.string() }) };
}

/** The stored hash of the state. */
interface StateCheckRecord {
  readonly format: number;
  readonly hash: StateHash;
  /** Hashes of the state after recent log entries, oldest first. */
  readonly marks: readonly StateMark[];
}

export const encodeStateCheck = ({ format, hash, marks }: StateCheckRecord): Uint8Array =>
  encode([format, hash.first, hash.second, marks.map((mark) => [mark.index, mark.hash.first, mark.hash.second])]);

export function decodeStateCheck(bytes: Uint8Array): StateCheckRecord {
  const reader = open(bytes, 'check');
  return {
    format: reader.number(),
    hash: { first: reader.number(), second: reader.number() },
    marks: reader.list((field) => {
      const mark = field.tuple('mark');
      return { index: logIndex(mark.number()), hash: { first: mark.number(), second: mark.number() } };
    }),
  };
}

export const encodeRemembered = (kept: RememberedResult): Uint8Array =>
  encode([kept.epoch, kept.sequence, plainResult(kept.result)]);

export function decodeRemembered(bytes: Uint8Array): RememberedResult {
  const reader = open(bytes, 'remembered');
  return { epoch: reader.number(), sequence: reader.number(), result: readResult(reader.tuple('result')) };
}

function plainResult(result: CommandResult): Plain {
  switch (result.type) {
    case 'done':
      return ['done'];
    case 'job':
      return ['job', plainJobRecord(result.job)];
    case 'launched':
      return ['launched', result.group];
    case 'imported':
      return ['imported', result.refusals.map(({ job, code, message }) => [job, code, message])];
    case 'refused':
      return ['refused', result.code, result.message];
    default:
      return assertNever(result);
  }
}

/** A newer release may have stored an error code that this release doesn't know. */
const readCode = (reader: FieldReader): RefusalCode => reader.string() as RefusalCode;

function readRefusal(field: FieldReader): ImportRefusal {
  const reader = field.tuple('refusal');
  return { job: jobName(reader.string()), code: readCode(reader), message: reader.string() };
}

function readResult(reader: FieldReader): CommandResult {
  const type = reader.oneOf(['done', 'job', 'launched', 'refused', 'imported']);
  switch (type) {
    case 'done':
      return { type };
    case 'job':
      return { type, job: readJobRecord(reader.tuple('job')) };
    case 'launched':
      // Earlier releases stored the job's record in front of the group. It isn't needed, so it is skipped.
      if (reader.remaining > 1) reader.tuple('job');
      return { type, group: stamp(reader.bigint()) };
    case 'imported':
      return { type, refusals: reader.list(readRefusal) };
    case 'refused':
      return { type, code: readCode(reader), message: reader.string() };
    default:
      return assertNever(type);
  }
}
