import type { JobName, LogIndex } from '../../common/units.ts';
import { DecodeError, decodePlain, encodeStored, type Plain } from '../../encoding/msgpack.ts';
import { amount, count, listOf, nullable, oneOf, type Shape, text, wrong } from '../../encoding/shapes.ts';
import { accessToken, auditRange, loginGroup, tokenRules } from '../access/access.ts';
import { loginSession } from '../access/sessions.ts';
import { calendarRecord } from '../calendars/calendars.ts';
import { crontabSwitch } from '../crontabs/crontab-switches.ts';
import { bulkChange } from '../jobs/bulk-changes.ts';
import { formerName } from '../jobs/former-names.ts';
import { acknowledgement, deletedJobRecord, deletedJobsSize, jobChangeRecord } from '../jobs/job-changes.ts';
import { launchNote, launchParent, openLaunch, parentCycle } from '../jobs/records.ts';
import { cordon } from '../nodes/cordons.ts';
import { namedWebhook } from '../notifications/named-webhooks.ts';
import { notifiedMark } from '../notifications/notified-mark.ts';
import { runSummary } from '../notifications/run-summaries.ts';
import { pausedJob, schedulePause } from '../pauses/schedule-pauses.ts';
import { poolRecord } from '../pools/pools.ts';
import { backfillRecord } from '../reruns/backfill.ts';
import { rerunRecord, rerunStepRecord } from '../reruns/reruns.ts';
import { runSeries } from '../reruns/run-series.ts';
import { decodeOutcomes, encodeOutcomes } from '../runs/history/outcome-records.ts';
import { outcomeCleanup } from '../runs/history/outcomes.ts';
import { decodeJobMinute, decodeMinute, encodeJobMinute, encodeMinute } from '../runs/history/stats-records.ts';
import { plannedRun } from '../runs/planned-runs.ts';
import { runKeyEntry, runKeyRange, runKeyRecord } from '../runs/run-keys.ts';
import { secretRecord } from '../secrets/stored-secrets.ts';
import { variableRecord } from '../variables/variables.ts';
import {
  decodeAudit,
  decodeExecution,
  decodeJob,
  decodeMeta,
  decodeRemembered,
  decodeWork,
  encodeAudit,
  encodeExecution,
  encodeJob,
  encodeMeta,
  encodeRemembered,
  encodeWork,
} from './state-records.ts';

/** Converts records to bytes and back. `decode` throws `DecodeError`. */
interface RecordCodec<Value> {
  readonly encode: (value: Value) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => Value;
}

interface TableRow<Value> extends RecordCodec<Value> {
  /** The first byte of each key. Codes must never be reused. */
  readonly code: number;
  /** Whether the state hash covers the table. Tables that can be rebuilt from others are left out. */
  readonly isHashed: boolean;
}

/** Version of the records. It is the first field of each record. */
const VERSION = 1;

/** Creates the codec for records with several fields. */
const fields = <Value>(shape: Shape<Value>): RecordCodec<Value> => ({
  encode: (value) => encodeStored([VERSION, ...(shape.write(value, '') as readonly Plain[])]),
  decode: (bytes) => shape.read(fieldsOf(bytes), ''),
});

/** Creates the codec for records with a single field. */
const field = <Value>(shape: Shape<Value>): RecordCodec<Value> => ({
  encode: (value) => encodeStored([VERSION, shape.write(value, '')]),
  decode: (bytes) => shape.read(fieldsOf(bytes)[0], ''),
});

function fieldsOf(bytes: Uint8Array): readonly unknown[] {
  const plain = decodePlain(bytes);
  if (!Array.isArray(plain)) return wrong('a record', plain);
  const [version, ...values]: readonly unknown[] = plain;
  if (version !== VERSION) throw new DecodeError(`record version ${String(version)} isn't supported by this release`);
  return values;
}

const table = <Value>(code: number, codec: RecordCodec<Value>): TableRow<Value> => ({ code, isHashed: true, ...codec });

/**
 * Defines a table that the state hash doesn't cover, because it can differ between servers or be rebuilt from other
 * tables.
 */
const unhashed = <Value>(code: number, codec: RecordCodec<Value>): TableRow<Value> => ({
  code,
  isHashed: false,
  ...codec,
});

const NOTHING = new Uint8Array(0);
const keyOnly: RecordCodec<true> = { encode: () => NOTHING, decode: () => true };
const rawBytes: RecordCodec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes.slice() };

/**
 * The tables of the replicated state. Keys within a table are strings. For records that belong to a job, they start
 * with the job's name and NUL. To add a table, add a row with the next free code, and access it through `Overlay.table`
 * and `StateReader.get`.
 */
export const tables = {
  jobs: table(2, { encode: encodeJob, decode: decodeJob }),
  executions: table(3, { encode: encodeExecution, decode: decodeExecution }),
  /** Not hashed, because servers may store different parts of an output. */
  outputs: unhashed(4, rawBytes),
  launches: table(5, fields(openLaunch)),
  work: table(6, { encode: encodeWork, decode: decodeWork }),
  notes: table(7, fields(launchNote)),
  /**
   * Results of recent commands, to detect repeated ones. Not hashed, because releases may store different numbers of
   * them.
   */
  remembered: unhashed(8, { encode: encodeRemembered, decode: decodeRemembered }),
  minutes: table(10, { encode: encodeMinute, decode: decodeMinute }),
  jobMinutes: table(11, { encode: encodeJobMinute, decode: decodeJobMinute }),
  pools: table(12, fields(poolRecord)),
  tokens: table(13, field(accessToken)),
  audit: table(14, { encode: encodeAudit, decode: decodeAudit }),
  calendars: table(15, fields(calendarRecord)),
  /** Which jobs use each calendar. Keys: calendar and job. */
  calendarUsers: unhashed(16, keyOnly),
  /** The parent runs that triggered a run, for its environment variables. Older releases don't store them. */
  launchParents: unhashed(17, field(listOf(launchParent))),
  /** The permanent ID of each job, which will not change if the job is renamed. */
  jobIds: table(56, field(text())),
  /** Former names of renamed jobs. */
  formerNames: table(70, fields(formerName)),
  /**
   * The first name of each job that was renamed. The values for `~` and `H` in schedules are derived from it, so that
   * the job remains due at the same times.
   */
  firstNames: table(71, field(text<JobName>())),
  variables: table(80, fields(variableRecord)),
  backfills: table(20, fields(backfillRecord)),
  reruns: table(50, fields(rerunRecord)),
  /** Keys: number of the rerun, and position of the step. */
  rerunSteps: table(51, fields(rerunStepRecord)),
  /** Keys: time of the next run in seconds, and job. */
  byNext: unhashed(22, keyOnly),
  /** Jobs that were disabled automatically. See `JobRecord.quarantine`. */
  quarantinedJobs: unhashed(62, keyOnly),
  secrets: table(23, fields(secretRecord)),
  /** Which jobs use each secret and each variable. Keys: secret or `variableKey`, and job. */
  secretUsers: unhashed(24, keyOnly),
  jobChanges: table(25, fields(jobChangeRecord)),
  deletedJobs: table(26, fields(deletedJobRecord)),
  /**
   * Hashes of individual records, by the keys of these records. See record-hashes.ts. Older releases don't store them.
   */
  recordHashes: unhashed(27, rawBytes),
  /** Runs that were requested with an `Idempotency-Key`. Keys: job and key. */
  runKeys: table(44, fields(runKeyRecord)),
  /** The keys of the runs in `runKeys`, in the order in which they were stored. */
  runKeyOrder: table(45, fields(runKeyEntry)),
  schedulePauses: table(46, fields(schedulePause)),
  /** Jobs that were due during a pause. Keys: pause and job. */
  pausedJobs: table(47, fields(pausedJob)),
  bulkChanges: table(48, fields(bulkChange)),
  /** Runs that are planned for a later time. Keys: see `plannedRunKey`. */
  plannedRuns: table(52, fields(plannedRun)),
  /** People who have logged in with single sign-on. */
  sessions: table(53, fields(loginSession)),
  webhooks: table(54, fields(namedWebhook)),
  /** Keys: the name of the node. */
  cordons: table(72, fields(cordon)),
  runSummaries: table(73, fields(runSummary)),
  /** See `keepLost`. Keys: the ID of the execution. */
  lostExecutions: table(82, { encode: encodeExecution, decode: decodeExecution }),
  runSeries: table(55, fields(runSeries)),
  /** Moves of crontab lines that are not complete, and the last complete move back to cron, by node. */
  crontabSwitches: table(58, fields(crontabSwitch)),
  /** See `ParentCycles`. Keys: the job that runs after several parents. */
  parentCycles: table(57, field(parentCycle)),
  /** See runs-by-time.ts. */
  runsByTime: unhashed(63, keyOnly),
  /** See `OutcomeLedger`. Older releases don't store them. */
  outcomes: unhashed(60, { encode: encodeOutcomes, decode: decodeOutcomes }),
  outcomeCleanup: unhashed(61, fields(outcomeCleanup)),
} as const;

export type Table = keyof typeof tables;
export type RecordOf<Name extends Table> = (typeof tables)[Name] extends TableRow<infer Value> ? Value : never;

/** Code of the table with records that exist only once. */
export const SINGLES_CODE = 1;

/** Records that exist only once, by key. */
export const singles = {
  /** Index of the last applied log entry. Not hashed. */
  applied: field(amount<LogIndex>()),
  counters: { encode: encodeMeta, decode: decodeMeta },
  /**
   * The last job for which `recordPastResults` was applied. Null if it was applied for all jobs, and absent if it was
   * applied for none.
   */
  pastResults: field(nullable(text())),
  /** The command level of the rules that are in force. See the command `adoptRules`. */
  ruleLevel: field(count()),
  /** Where tokens are required. This is a separate record because it is read for each API request. */
  tokens: field(oneOf(...tokenRules)),
  /** Truncated hashes of revoked tokens, oldest first. */
  revoked: field(listOf(text())),
  loginGroups: field(listOf(loginGroup)),
  audit: fields(auditRange),
  deleted: fields(deletedJobsSize),
  runKeys: fields(runKeyRange),
  /** Acknowledged problems, newest last. */
  acknowledged: field(listOf(acknowledgement)),
  notified: fields(notifiedMark),
} as const;

export type Single = keyof typeof singles;
export type SingleOf<Name extends Single> = (typeof singles)[Name] extends RecordCodec<infer Value> ? Value : never;

const tableRows: { readonly [Name in Table]: TableRow<RecordOf<Name>> } = tables;
const singleRows: { readonly [Name in Single]: RecordCodec<SingleOf<Name>> } = singles;

/** Returns the definition of a table, for code that handles all tables. */
export const rowOf = <Name extends Table>(name: Name): TableRow<RecordOf<Name>> => tableRows[name];
export const singleRowOf = <Name extends Single>(name: Name): RecordCodec<SingleOf<Name>> => singleRows[name];
