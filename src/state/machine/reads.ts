import { type AttemptId, type JobName, type NodeName, type WallMs, wallNsOf } from '../../common/units.ts';
import { noNode } from '../inbound/records.ts';
import type { DeletedJobRecord, JobChangeRecord } from '../jobs/history-records.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { TagTest } from '../nodes/job-places.ts';
import { runLimits } from '../runs/limits.ts';
import type { AttemptRecord, RunNote, RunRef } from '../runs/records.ts';
import type { EndState } from '../runs/results/run-results.ts';
import { releasedMsOf } from '../runs/timing/held-work.ts';
import type { UntaggedRule } from '../settings/records.ts';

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
  readonly attemptId: AttemptId | null;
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

export const hasRun = (job: Pick<JobRecord, 'successCount' | 'errorCount' | 'attemptsRunning'> | undefined): boolean =>
  job !== undefined && job.successCount + job.errorCount + job.attemptsRunning > 0;

/** Delay between due time and start. Negative if the clock of the node is behind. 0 if Carillon didn't start the job. */
export const latenessNs = (record: AttemptRecord): bigint =>
  record.node === noNode ? 0n : record.startedAtNs - wallNsOf(releasedMsOf(record));

const LATE_NS = BigInt(runLimits.lateStartThresholdMs) * 1_000_000n;

/**
 * Whether this is the first attempt of a scheduled run and started late. Attempts that are hidden, because the job's
 * history was deleted, don't count.
 */
export const isLateAttempt = (record: AttemptRecord): boolean =>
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
  /** Only jobs for which `placeTest` returns true with this. */
  readonly place?: TagTest | undefined;
  /** The job's owner, which must match exactly. Null for no filter. */
  readonly owner: string | null;
  /** The stored status, which must match exactly; '' for jobs that never finished. Null for no filter. */
  readonly status: string | null;
  readonly disabled: boolean | null;
  /** If set, only jobs with runs that weren't repeated, and only blocked jobs. */
  readonly hasNotDone?: boolean;
  /** These jobs also count as having such runs. */
  readonly withUndoneInstances?: readonly JobName[];
  readonly isBlocked?: boolean;
  /** Only for the order by name: positions count from the first job that follows this name, which needn't exist. */
  readonly after?: string | undefined;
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
