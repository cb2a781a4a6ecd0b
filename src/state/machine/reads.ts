import type { TimeSliced } from '../../common/time-slices.ts';
import {
  type ExecutionId,
  type JobName,
  type NodeName,
  type Stamp,
  type WallMs,
  wallNsOf,
} from '../../common/units.ts';
import type { AccessReads } from '../access/access.ts';
import type { DeletedJobRecord, JobChangeRecord } from '../jobs/history-records.ts';
import type { ListedJob } from '../jobs/listed-job.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { MinuteStats } from '../runs/history/stats-records.ts';
import { runLimits } from '../runs/limits.ts';
import type { ExecutionRecord, RunNote, RunRef, UnplacedWork } from '../runs/records.ts';
import type { EndState } from '../runs/run-results.ts';
import type { StoredRun } from '../runs/runs.ts';
import type { DefaultTimezone, UntaggedRule } from '../settings/records.ts';
import type { TableReader } from './overlay.ts';
import type { RecordOf, Table } from './tables.ts';

/** The times from `fromMs` (inclusive) to `toMs` (exclusive). Null stands for no limit. */
export interface TimeRange {
  readonly fromMs: WallMs | null;
  readonly toMs: WallMs | null;
}

/** The lists of the timeline. See src/state/runs/history/timeline.ts. */
export type RunList = 'all' | 'open' | EndState | 'late' | RunNote['result'];

/** An entry of such a list. */
export interface RunEntry extends RunRef {
  /** Null in lists of runs. */
  readonly execution: ExecutionId | null;
  /** The time by which the list is sorted, in ns. */
  readonly at: bigint;
  /** Increases with the time, also between different lists. */
  readonly position: string;
}

/** Selects the latest entries from the time `from` (inclusive) to `to` (exclusive), in ns. */
export interface EntryQuery {
  readonly from?: bigint | null;
  readonly to?: bigint | null;
  /** Only entries before this one. */
  readonly before?: RunEntry | undefined;
  readonly limit: number;
}

/** Selects a page of recent problems, newest first. */
export interface RecentQuery extends Partial<TimeRange> {
  /** Only returns problems of this job. Null for all jobs. */
  readonly job: JobName | null;
  /** Only returns problems of jobs whose names start with this prefix. */
  readonly prefix?: string;
  /** Position of the first record on the page, starting at 0. */
  readonly start: number;
  /** Position after the last record on the page. Null for all remaining records. */
  readonly end: number | null;
}

export interface RecentPage<Value> {
  /** Number of matching records on all pages. Without a job filter, it is at most `runLimits.listedLaunches`. */
  readonly total: number;
  readonly records: readonly Value[];
}

export const hasRun = (
  job: Pick<JobRecord, 'successCount' | 'errorCount' | 'executionsRunning'> | undefined,
): boolean => job !== undefined && job.successCount + job.errorCount + job.executionsRunning > 0;

/** Delay between due time and start. Negative if the clock of the node is behind. */
export const latenessNs = ({ startedAtNs, scheduledAtMs }: ExecutionRecord): bigint =>
  startedAtNs - wallNsOf(scheduledAtMs);

const LATE_NS = BigInt(runLimits.lateStartThresholdMs) * 1_000_000n;

/**
 * Whether this is the first attempt of a scheduled run and started late. Executions that are hidden, because the job's
 * history was deleted, don't count.
 */
export const isLateExecution = (record: ExecutionRecord): boolean =>
  !record.wiped && record.cause === 'schedule' && record.attempt === 1 && latenessNs(record) > LATE_NS;

/** Describes where and when a backup is created. */
export interface BackupOrigin {
  readonly version: string;
  readonly node: NodeName;
  readonly createdAtMs: WallMs;
  /** Id of the cluster. Null if it isn't known yet. */
  readonly clusterId: string | null;
  /** Where jobs without `tags` run as long as no user has configured this. */
  readonly defaultUntagged: UntaggedRule;
  /** The agents of the cluster. When the backup is restored, the new cluster can wait for them to join. */
  readonly agents: readonly NodeName[];
  /** Whether the previous release must be able to restore the backup. */
  readonly hasPreviousFormat?: boolean;
}

/** A backup in progress (docs/api/backup.md). It contains the state at the time when it was started. */
export interface Backup {
  /** Returns the next part of the file, or null at the end. Each call takes a few milliseconds. */
  next(): Uint8Array | null;
  /**
   * Ends the backup. This must be called exactly once, even if the backup is aborted, because the store can't reuse
   * free space until then.
   */
  close(): void;
}

/** `index`: index of the log entry, which identifies the change. */
export type JobChange = JobChangeRecord & { readonly index: number };
export type DeletedJob = DeletedJobRecord & { readonly index: number };

/**
 * Reads the committed state from a snapshot that belongs to this thread. While an actor handles a message (a turn), all
 * its reads use the same snapshot.
 */
export interface StateReads extends Pick<TableReader, 'get' | 'scan' | 'single'> {
  /**
   * Switches to a new snapshot, so that later reads in this turn see the latest changes. Call this when the `state`
   * actor reports changes.
   */
  refresh(): void;
  /** Returns records in key order. With `prefix`, only those whose keys start with it. */
  list<Name extends Table>(table: Name, prefix?: string, limit?: number): readonly RecordOf<Name>[];
  job(name: JobName): JobRecord | undefined;
  jobCount(): number;
  /** Returns only the fields that lists need. This takes a third of the time that `job` takes. */
  listedJob(name: JobName): ListedJob | undefined;
  /** Returns the names of the jobs that come after `name` in key order. Use '' to start with the first job. */
  jobNamesAfter(name: string, limit: number): readonly JobName[];
  /** Returns up to `limit` names after skipping the first `skipped`. */
  jobNames(skipped: number, limit: number, descending: boolean): readonly JobName[];
  /** Returns the names of jobs whose `next` is before `now`, earliest first. */
  namesDueBefore(now: WallMs, limit: number): TimeSliced<readonly JobName[]>;
  /** Returns the last keys that start with `prefix`, in reverse order. */
  lastKeys(table: Table, prefix: string, limit: number): readonly string[];
  /** Returns a run that has begun. Undefined if it isn't stored, or didn't start. */
  run(ref: RunRef): StoredRun | undefined;
  /** Returns the runs of a job that have begun, oldest first. With `limit`, only the latest ones. */
  runs(job: JobName, limit?: number): readonly StoredRun[];
  /** Returns the unfinished runs of a job, oldest first. */
  openRuns(job: JobName): readonly StoredRun[];
  /** Returns all stored executions of a job, sorted by stamp and then by node. */
  executions(job: JobName): readonly ExecutionRecord[];
  /**
   * Returns the latest executions, newest first. They include running executions that are hidden because the job's
   * history was deleted. `before` is a stamp or the ID of an execution: only earlier executions are returned.
   */
  latestExecutions(job: JobName, limit: number, before?: string): readonly ExecutionRecord[];
  /** Returns running executions, except for hidden ones. */
  openExecutions(job: JobName): readonly ExecutionRecord[];
  /** Returns the names of jobs that have waiting attempts, or a history. They are sorted, and start after `after`. */
  jobsWith(what: 'work' | 'history', after: string, limit: number): readonly JobName[];
  /**
   * Returns jobs that were due during a pause, sorted by name, and starting with the first one after `after`. `isOwed`:
   * whether the job runs once when the pause ends.
   */
  pausedJobs(
    pause: string,
    after: string,
    limit: number,
  ): readonly { readonly job: JobName; readonly isOwed: boolean }[];
  execution(job: JobName, id: ExecutionId): ExecutionRecord | undefined;
  /** Returns the job of the run with this stamp. Undefined if the run isn't stored. */
  jobOfRun(runStamp: Stamp): JobName | undefined;
  /** Returns the stored output. Empty if there is none. */
  output(execution: ExecutionRecord): Uint8Array;
  /** Returns a part of the output. */
  outputPart(execution: ExecutionRecord, start: number, end?: number): Uint8Array;
  notes(job: JobName): readonly RunNote[];
  recentNotes(kind: RunNote['result'], query: RecentQuery): RecentPage<RunNote>;
  /** Whether the state was written by an earlier release, and is being converted. Until then, it must not be read. */
  isConverting(): boolean;
  /** Returns the latest entries of a list in the timeline, newest first. */
  latestEntries(list: RunList, query: EntryQuery): readonly RunEntry[];
  /** Returns the execution of an entry. Undefined if it was deleted in the meantime. */
  executionOf(entry: RunEntry): ExecutionRecord | undefined;
  /** Returns executions that were recorded as lost. */
  recentLosses(query: RecentQuery): RecentPage<ExecutionRecord>;
  /** Returns the job's attempts that have no node yet. */
  waitingWork(job: JobName): readonly UnplacedWork[];
  /** Returns the changes to a job, latest first. */
  jobChanges(job: JobName): readonly JobChange[];
  /** Returns the last deleted job with this name. Undefined if none is stored. */
  deletedJob(name: JobName): DeletedJob | undefined;
  /** Returns executions that started late, whether finished or not. */
  recentLates(query: RecentQuery): RecentPage<ExecutionRecord>;
  /**
   * Returns the statistics of each minute with activity, in no particular order. `from` (inclusive) and `to`
   * (exclusive) are Unix times in minutes. If `job` is null, these are the statistics of all jobs together, which cover
   * the last week. For a single job, only its latest active minutes are stored.
   */
  minutesBetween(job: JobName | null, from: number, to: number): readonly MinuteStats[];
  /**
   * Number of jobs per status. The key '' counts jobs that never finished. Non-standard statuses that clients have set
   * count as `other`.
   */
  statusCounts(): Readonly<Record<string, number>>;
  /** Returns where jobs without `tags` run, or null if this was never configured. */
  untagged(): UntaggedRule | null;
  /** Returns the default time zone, or null if the cluster doesn't have one yet. */
  timezone(): DefaultTimezone | null;
  /** Returns the jobs that use a calendar or secret. */
  jobsNaming(table: 'calendarUsers' | 'secretUsers', name: string): readonly JobName[];
  readonly access: AccessReads;
  backup(origin: BackupOrigin): Backup;
}

/** The fields by which a list of jobs can be sorted. */
export const jobSortFields = [
  'name',
  'displayname',
  'schedule',
  'success_count',
  'error_count',
  'last_success',
  'last_error',
  'last_run',
  'next',
] as const;

export type JobSortField = (typeof jobSortFields)[number];

/** A query for a page of jobs, which works as in Dkron. Jobs must match all filters. */
export interface JobQuery {
  readonly sort: JobSortField;
  readonly descending: boolean;
  /** Matches a part of the name or display name, case-sensitively. Empty for no filter. */
  readonly search: string;
  /**
   * Each word must occur in the name, display name, owner, tags, metadata or command. The words must be in lower case.
   */
  readonly words?: readonly string[];
  /** Matches the start of the name. Empty for no filter. */
  readonly prefix: string;
  readonly metadata: readonly (readonly [key: string, value: string])[];
  /** Tags that the job must have, without node counts: `web` instead of `web:1`. */
  readonly tags: readonly (readonly [key: string, value: string])[];
  /** The job's owner, which must match exactly. Null for no filter. */
  readonly owner: string | null;
  /** The stored status, which must match exactly; '' for jobs that never finished. Null for no filter. */
  readonly status: string | null;
  readonly disabled: boolean | null;
  /**
   * Position of the first job on the page, starting at 0. If the range is empty or reversed, no jobs are returned, but
   * the total is correct.
   */
  readonly start: number;
  /** Position after the last job on the page. Null for all remaining jobs. */
  readonly end: number | null;
}

export interface JobPage {
  /** Number of matching jobs on all pages. */
  readonly total: number;
  /** The names of the jobs on this page. Some may have been deleted in the meantime. */
  readonly names: readonly JobName[];
  /**
   * The jobs on this page, which can be iterated only once. Each job is read when it is reached. Jobs that were deleted
   * in the meantime are left out.
   */
  readonly jobs: Iterable<JobRecord>;
}
