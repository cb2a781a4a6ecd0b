import type { Epoch, JobName, NodeName, Stamp, WallMs, WallNs } from '../../common/units.ts';
import { FieldReader } from '../../encoding/msgpack.ts';
import {
  amount,
  bytes,
  constant,
  count,
  flag,
  instant,
  later,
  listOf,
  long,
  nullable,
  oneOf,
  record,
  type Shape,
  type Static,
  sortedStringMap,
  tagged,
  text,
} from '../../encoding/shapes.ts';
import { backedUpSettings } from '../access/access.ts';
import { jobIdentity } from '../backups/backup.ts';
import { calendarRecord } from '../calendars/calendars.ts';
import { crontabSwitch } from '../crontabs/crontab-switches.ts';
import { plainSubmittedJob, readSubmittedJob } from '../jobs/job-codec.ts';
import { type ExecutionRecord, type LaunchNote, runInput, type SubmittedJob } from '../jobs/records.ts';
import { plannedStep, rerunRequest } from '../reruns/reruns.ts';
import { seriesSoFar } from '../reruns/run-series.ts';
import { resultDetails } from '../runs/execution-result.ts';
import { secretRecord } from '../secrets/stored-secrets.ts';
import { tables } from './tables.ts';

const job = text<JobName>();
const wallMs = amount<WallMs>();
const wallNs = long<WallNs>();

const submittedJob: Shape<SubmittedJob> = {
  write: (value) => plainSubmittedJob(value),
  read: (plain) => readSubmittedJob(new FieldReader(plain, 'job')),
};

/** The job's next due time after this command, which the API returns as `next`. Null for never. */
const next = nullable(instant);

/**
 * Checksum of the job definition that the client has read. If the job has changed since, the command is refused.
 * Undefined if the client didn't request this check, or if some servers are too old for it.
 */
const replaces = later(amount());

/** The permanent ID of a deleted job that is restored. */
const jobId = later(text());

export const setJobFields = record({ nowMs: wallMs, job: submittedJob, next, replaces, jobId });
export type SetJob = Static<typeof setJobFields>;

export const setDisabledFields = record({ nowMs: wallMs, name: job, disabled: flag, next, replaces });
export type SetDisabled = Static<typeof setDisabledFields>;

export const beginCrontabSwitchFields = record({ begun: crontabSwitch, nowMs: wallMs });
/** `nowMs`: when the jobs begin to replace the lines. */
export const endCrontabSwitchFields = record({ node: text(), nowMs: wallMs, enabled: listOf(record({ job, next })) });
export type EndCrontabSwitch = Static<typeof endCrontabSwitchFields>;

/** If there are no targets: a suitable node that is online, but cordoned. */
const cordonedNode = later(text<NodeName>());

/**
 * The node on which an execution will run. `epoch` counts the starts of the node's process. A restarted node rejects
 * work for an earlier epoch.
 */
const target = record({
  node: text<NodeName>(),
  epoch: count<Epoch>(),
  /** Whether the execution has to wait, because the node already runs its maximum number of executions. */
  waits: later(constant(true), undefined, false),
});

export const launchItem = record({
  name: job,
  scheduleRevision: count(),
  scheduledAtMs: wallMs,
  targets: listOf(target),
  next,
  /** Whether the run waits for a node, because all matching nodes are offline. `targets` is then empty. */
  awaitsNode: later(constant(true), undefined, false),
  /** Other matching nodes, which are offline. They run the job when they return. */
  absentNodes: later(listOf(text<NodeName>())),
});
export type LaunchItem = Static<typeof launchItem>;
export const launchFields = record({ nowNs: wallNs, items: listOf(launchItem) });
export type Launch = Static<typeof launchFields>;

export const runFields = record({
  nowNs: wallNs,
  name: job,
  /** The nodes that run the job. If there are none, the run is refused. */
  targets: listOf(target),
  /** Whether a refused run is recorded as skipped. */
  notesRefusal: later(constant(true), undefined, false),
  /** The input as submitted. Default parameters are added when the command is applied. */
  input: later(runInput),
  /** The client's `Idempotency-Key`. */
  key: later(text()),
  /** The series that the run continues, if it is a rerun on failed nodes. */
  series: later(seriesSoFar),
  cordonedNode,
});
export type Run = Static<typeof runFields>;

export const backfillFields = record({
  nowNs: wallNs,
  name: job,
  /** Due times in the past, in the order in which they will run. */
  dueTimes: listOf(wallMs),
  /** Maximum number of concurrent runs. */
  atOnce: count(),
  input: later(runInput),
  /** Parameters of each run that differ from `input`, in the order of `dueTimes`. */
  ownParams: later(listOf(sortedStringMap)),
});
export type StartBackfill = Static<typeof backfillFields>;

export const startRerunFields = record({
  nowNs: wallNs,
  plan: text(),
  who: text(),
  request: rerunRequest,
  /** Maximum number of concurrent steps. */
  atOnce: count(),
  steps: listOf(plannedStep),
});
export type StartRerun = Static<typeof startRerunFields>;

export const stopRerunFields = record({ nowNs: wallNs, id: count() });
export type StopRerun = Static<typeof stopRerunFields>;

export const missedItem = record({
  name: job,
  scheduleRevision: count(),
  fromMs: wallMs,
  toMs: wallMs,
  count: count(),
  reason: text(),
  next,
  /** The intervals between the due times. Undefined if there are too many. */
  gapsMs: later(listOf(count())),
});
export type MissedItem = Static<typeof missedItem>;
export const missedFields = record({ items: listOf(missedItem) });
export type Missed = Static<typeof missedFields>;

export const assignItem = record({
  job,
  stamp: long<Stamp>(),
  targets: listOf(target),
  /** Whether the work waits until its node returns. `targets` is then empty. */
  awaitsNode: later(constant(true), undefined, false),
  cordonedNode,
});
export type AssignItem = Static<typeof assignItem>;
export const assignFields = record({
  nowNs: wallNs,
  /** If `targets` is empty and the work doesn't wait for its node, it is recorded as skipped. */
  items: listOf(assignItem),
});
export type Assign = Static<typeof assignFields>;

export const reassignItem = record({ job, stamp: long<Stamp>(), node: text<NodeName>(), epoch: count<Epoch>() });
export type ReassignItem = Static<typeof reassignItem>;
export const reassignFields = record({ nowNs: wallNs, items: listOf(reassignItem) });
export type Reassign = Static<typeof reassignFields>;

export const finishItem = record({
  job,
  stamp: long<Stamp>(),
  node: text<NodeName>(),
  startedAtNs: wallNs,
  finishedAtNs: wallNs,
  outcome: oneOf('success', 'failed', 'lost'),
  /** Error message and output, after the job's processors have changed them. */
  output: bytes,
  droppedBytes: count(),
  /** When the next attempt is due, if there is one. `noRetry` prevents a retry. */
  retryAtMs: wallMs,
  ...resultDetails,
});
export type FinishItem = Static<typeof finishItem>;
export const finishFields = record({
  /**
   * The time by the clock of the leader. Retries and child jobs are scheduled relative to it, because the clocks of
   * nodes differ.
   */
  nowNs: wallNs,
  items: listOf(finishItem),
});
export type Finish = Static<typeof finishFields>;

export const pruneItem = record({
  job,
  /**
   * Executions that ended before this time, by the clock of the leader, are deleted. If it is null, only executions
   * that exceed the retention count are deleted.
   */
  endedBeforeMs: nullable(wallMs),
});
export type PruneItem = Static<typeof pruneItem>;
export const pruneFields = record({ items: listOf(pruneItem) });
export type Prune = Static<typeof pruneFields>;

export const rewindItem = record({ job, next });
export type RewindItem = Static<typeof rewindItem>;
export const rewindFields = record({ nowMs: wallMs, items: listOf(rewindItem) });
export type RewindClock = Static<typeof rewindFields>;

export const correctNextRunsFields = record({ items: listOf(rewindItem) });
export type CorrectNextRuns = Static<typeof correctNextRunsFields>;

const bulkChangeItem = record({
  job,
  next,
  /** For `change` and `revert`: the new definition, and the checksum of the one that it replaces. */
  definition: later(submittedJob),
  replaces,
  /** Why the job can't be changed. */
  problem: later(text()),
});
export type BulkChangeItem = Static<typeof bulkChangeItem>;

export const continueBulkChangeFields = record({
  id: text(),
  /**
   * The bulk change's `handledTo` when this command was created. If it has changed since, the command is ignored,
   * because its jobs were already handled.
   */
  after: text(),
  /** The last job that this command handles. Null if the command completes the bulk change. */
  handledTo: nullable(text()),
  nowMs: wallMs,
  items: listOf(bulkChangeItem),
});
export type ContinueBulkChange = Static<typeof continueBulkChangeFields>;

export const stopFields = record({ nowNs: wallNs, job, stamp: long<Stamp>(), node: text<NodeName>() });
export type Stop = Static<typeof stopFields>;

export const stopRunFields = record({ nowNs: wallNs, job, group: long<Stamp>() });
export type StopRun = Static<typeof stopRunFields>;

export const setCalendarFields = record({
  nowMs: wallMs,
  name: text(),
  /** The days of the calendar, or null to delete it. */
  days: nullable(sortedStringMap),
  /** For each job that uses the calendar, its next run after this change. */
  next: listOf(rewindItem),
});
export type SetCalendar = Static<typeof setCalendarFields>;

export const setSecretFields = record({
  name: text(),
  sealed: bytes,
  changedAtMs: wallMs,
  /**
   * The encrypted value that is replaced. The command is refused if the secret has changed since. This prevents
   * re-encryption with a new key from overwriting a newer value. Null if any value may be replaced.
   */
  replaces: nullable(bytes),
});
export type SetSecret = Static<typeof setSecretFields>;

const storedExecution: Shape<ExecutionRecord> = {
  write: (value) => tables.executions.encode(value),
  read: (plain, here) => tables.executions.decode(bytes.read(plain, here)),
};
const storedNote: Shape<LaunchNote> = {
  write: (value) => tables.notes.encode(value),
  read: (plain, here) => tables.notes.decode(bytes.read(plain, here)),
};

/** A record from a backup. Executions in a backup are always finished. Codes must never be changed or reused. */
export const importItem = tagged({
  job: [
    1,
    record({
      job: submittedJob,
      effectiveFromMs: wallMs,
      anchorMs: wallMs,
      highWaterMs: wallMs,
      quarantine: nullable(text()),
      ...jobIdentity,
    }),
  ],
  execution: [2, record({ record: storedExecution, output: bytes })],
  note: [3, record({ stamp: long<Stamp>(), note: storedNote })],
  /** Pools, calendars and secrets are restored before the jobs that use them. */
  pool: [4, record({ name: text(), size: count() })],
  calendar: [5, calendarRecord],
  /** Cluster settings. They are only restored if they aren't configured in this cluster. */
  settings: [6, backedUpSettings],
  /** Existing secrets are not changed. */
  secret: [7, secretRecord],
});
export type ImportItem = Static<typeof importItem>;

export const importFields = record({
  nowMs: wallMs,
  /** The last stamp (unique ID of a run) that was used in the cluster of the backup. */
  lastStamp: long<Stamp>(),
  /** The records in the order of the backup: parents before their children, and jobs before their history. */
  items: listOf(importItem),
});
export type Import = Static<typeof importFields>;
