import {
  type Epoch,
  executionId,
  type Instant,
  type JobName,
  type LogIndex,
  type NodeName,
  type Stamp,
  type WallMs,
  type WallNs,
} from '../../common/units.ts';
import {
  absentAsNull,
  amount,
  count,
  flag,
  later,
  listOf,
  long,
  oneOf,
  record,
  type Static,
  sortedStringMap,
  text,
} from '../../encoding/shapes.ts';
import type { CalendarRule } from '../../schedule/calendars.ts';
import type { ResultDetails } from '../runs/execution-result.ts';

export type StringMap = Readonly<Record<string, string>>;

/**
 * What to do with due times that were missed, for example during an outage (guarantee P1). `window`: how long after its
 * due time a missed run may still start. This is a Go duration, as written by the user.
 */
export interface CatchupPolicy {
  readonly policy: 'skip' | 'once' | 'all';
  readonly window: string;
  readonly cap: number;
}

/** When to retry a failed execution. Both durations are Go durations of at least 1 ms, as written by the user. */
export interface RetryPolicy {
  /** Delay before the first retry. */
  readonly interval: string;
  /** Factor by which the delay increases after each retry. With 1, all delays are the same. */
  readonly backoff: number;
  readonly maxInterval: string;
  /** Whether to prefer a different node than for the previous attempt. */
  readonly elsewhere?: boolean;
}

/** How to choose nodes if more match the job's tags than are needed. */
export const placementRules = ['least_loaded', 'round_robin', 'sticky'] as const;
export type PlacementRule = (typeof placementRules)[number];

/** Which runs start first if nodes or pools are full. */
export const priorities = ['high', 'normal', 'low'] as const;
export type Priority = (typeof priorities)[number];

/** Where jobs without `tags` run: on all nodes, as in Dkron, or on one. */
export const untaggedRules = ['all', 'one'] as const;
export type UntaggedRule = (typeof untaggedRules)[number];

/** The time zone of jobs that don't specify one. */
export interface DefaultTimezone {
  readonly name: string;
  /**
   * Whether a user has set the time zone. If not, it is that of the first leader, and restoring a backup may replace
   * it.
   */
  readonly isChosen: boolean;
  /**
   * Due times before this time aren't launched, because they belong to the previous time zone. 0 if there was no
   * previous time zone.
   */
  readonly sinceMs: WallMs;
  /** Index of the log entry that set the time zone. */
  readonly index: LogIndex;
}

/** How much of a job's history is stored. Running executions are never deleted. */
export interface RetentionPolicy {
  readonly count: number;
  /** A Go duration, as written by the user. Null if executions are retained regardless of age. */
  readonly age: string | null;
}

/** Events that can trigger a notification. */
export const notifiedEvents = [
  'failure',
  'recovery',
  'missed',
  'late',
  'start',
  'success',
  'output',
  'not_run',
  'stopped',
] as const;
export type NotifiedEvent = (typeof notifiedEvents)[number];

/**
 * Events that have a separate setting in `notify`, such as `notify.slow_after`. They can't be listed in `notify.on`.
 */
export const alarmEvents = ['slow', 'overdue', 'deadline', 'memory', 'cpu', 'fast'] as const;
export type ReportedEvent = NotifiedEvent | (typeof alarmEvents)[number];

export interface NotifyPolicy {
  readonly on: readonly NotifiedEvent[];
  /**
   * Recipients such as `mail:…`, `webhook:…`, `ping:…` or `slack:…`. With a prefix such as `start:`, a recipient is
   * only notified of that event. If the list is empty, the owner gets an email.
   */
  readonly to: readonly string[];
  /**
   * How often to report failures: `each` time, `once` until the job succeeds again, or a Go duration between reminders.
   * Defaults to `each`.
   */
  readonly repeat?: string | null;
  /**
   * `slowAfter`: a run that takes longer is reported. `overdueAfter`: the job is reported if it hasn't succeeded for
   * this long. Both are Go durations. Undefined or null if the alarm is off.
   */
  readonly slowAfter?: string | null;
  readonly overdueAfter?: string | null;
  /** A time of day such as `07:00`, by which the job must have succeeded. */
  readonly doneBy?: string | null;
  /**
   * A run is reported if it uses more memory than `memoryOver` (a size such as `2GB`), or more processor time than
   * `cpuOver` (a Go duration).
   */
  readonly memoryOver?: string | null;
  readonly cpuOver?: string | null;
  /** A successful run that takes less time than this (a Go duration) is reported. */
  readonly fasterThan?: string | null;
  /** With 3, a failure is only reported if the two previous runs have failed, too. By default, each failure is reported. */
  readonly afterFailures?: number | null;
}

/** Whether the job's `notify` setting sends a notification for this event. */
export const hasNotificationFor = (notify: NotifyPolicy | null, event: NotifiedEvent): boolean =>
  notify !== null && (notify.on.includes(event) || notify.to.some((recipient) => recipient.startsWith(`${event}:`)));

/** Whether the job's `notify` setting limits the memory, processor time or duration of a run. */
export const hasRunAlarm = (notify: NotifyPolicy | null): boolean =>
  (notify?.memoryOver ?? notify?.cpuOver ?? notify?.fasterThan ?? null) !== null;

/** A parameter that can have a different value in each run. */
export interface JobParameter {
  readonly name: string;
  /** The default value. Null for an empty string. */
  readonly default: string | null;
  /** The allowed values. Null if any value is allowed. */
  readonly choices: readonly string[] | null;
  readonly help: string | null;
  /** Whether an empty value is rejected. */
  readonly required?: boolean;
}

/** Which results of a parent trigger the job. */
export const awaitedEnds = ['success', 'failure', 'end'] as const;
export const afterRules = ['all', 'any'] as const;

/** Triggers a job when other jobs finish. */
export interface AfterRule {
  /** Names of the parents, without duplicates. The first one is also stored as `parentJob`. */
  readonly jobs: readonly string[];
  readonly when: (typeof afterRules)[number];
  readonly on: (typeof awaitedEnds)[number];
  /**
   * How long the result of a finished parent is valid while the job waits for the others. A Go duration, as written by
   * the user.
   */
  readonly within: string;
}

/** How a job is started if it runs on several nodes. */
export interface RolloutPolicy {
  /** Maximum number of nodes that run the job at the same time. */
  readonly atOnce: number;
  /** After this number of failed nodes, the job doesn't start on any other node. Null to run it on all of them. */
  readonly stopAfter: number | null;
}

/** The part of a job that users define. Empty maps are stored as null, because Dkron's API returns null for them. */
export interface JobDefinition {
  readonly name: JobName;
  readonly displayname: string;
  readonly timezone: string;
  readonly schedule: string;
  readonly owner: string;
  readonly ownerEmail: string;
  readonly disabled: boolean;
  readonly tags: StringMap | null;
  readonly metadata: StringMap | null;
  readonly retries: number;
  readonly parentJob: string;
  readonly processors: Readonly<Record<string, StringMap>> | null;
  /** `allow`, `forbid`, `replace` or `queue`. Restored jobs may have an empty value, which means `allow`. */
  readonly concurrency: string;
  readonly executor: string;
  readonly executorConfig: StringMap | null;
  readonly ephemeral: boolean;
  readonly startsAt: Instant | null;
  readonly expiresAt: Instant | null;
  /**
   * What to do with missed due times. By default (null), all that were missed in the last 60 s are launched, but at
   * most 100.
   */
  readonly catchup: CatchupPolicy | null;
  /** What to do if an execution's node fails. Null for the default, `record`. */
  readonly onLost: 'record' | 'rerun' | null;
  /** With `queue`, the number of runs that may wait. Defaults to 1 if it is null. */
  readonly queueLimit: number | null;
  /** Maximum number of concurrent executions of the job. Null for no limit. */
  readonly maxExecutions: number | null;
  /** When failed attempts are retried. Null for the same delays as in Dkron. */
  readonly retry: RetryPolicy | null;
  /** How many executions are stored. By default (null), the latest `limits.executionsPerJob`. */
  readonly retention: RetentionPolicy | null;
  /** Notifications about this job. Null if only the cluster's general notifications apply. */
  readonly notify: NotifyPolicy | null;
  /** How nodes are chosen. Null if they are chosen at random. */
  readonly placement: PlacementRule | null;
  /** Jobs in a pool share a limit on concurrent executions. Null if the job has no pool. */
  readonly pool: string | null;
  /**
   * What happens when clocks change. With `once`, a time that daylight saving time skips or repeats is due exactly
   * once. Null for Dkron's behaviour.
   */
  readonly clockChange: 'once' | null;
  /** Calendars that restrict the job's due times. Null if there are none. */
  readonly calendars: CalendarRule | null;
  /** Parameters of the job's runs. Null if there are none. */
  readonly params: readonly JobParameter[] | null;
  /** Maps environment variables to the names of the secrets that they contain. */
  readonly envSecrets: StringMap | null;
  /** The jobs that trigger this one, and when. Null if it is triggered by its `parentJob` or not at all. */
  readonly after: AfterRule | null;
  /** How a run proceeds on several nodes. Null if it starts on all of them at the same time. */
  readonly rollout: RolloutPolicy | null;
  /** After this number of failed runs in a row, the schedule is paused. Null for never. */
  readonly pauseAfterFailures: number | null;
  /** Null for `normal`. */
  readonly priority: Priority | null;
}

/** Whether the schedule is paused because of failed runs. It continues after a success. */
export const isPausedByFailures = ({
  pauseAfterFailures,
  failuresInRow,
}: Pick<JobRecord, 'pauseAfterFailures' | 'failuresInRow'>): boolean =>
  pauseAfterFailures !== null && failuresInRow >= pauseAfterFailures;

/**
 * A job as submitted by a client. As in Dkron, it may include computed fields, which are merged with the stored ones.
 */
export interface SubmittedJob extends JobDefinition {
  /** The same as `name`. It is only returned in the response to the create request, and never stored. */
  readonly id: string;
  readonly successCount: number;
  readonly errorCount: number;
  readonly lastSuccess: Instant | null;
  readonly lastError: Instant | null;
  readonly status: string;
  readonly next: Instant;
  readonly dependentJobs: readonly string[] | null;
}

export type JobStatus = '' | (typeof endedStatuses)[number];

/** A range of due times, including both ends. */
export interface TimeRange {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
}

export const launchRef = record({ job: text<JobName>(), group: long<Stamp>() });
export type LaunchRef = Static<typeof launchRef>;

export const endedStatuses = ['success', 'failed', 'partially_failed'] as const;

/** A finished run that triggered another one. */
export const launchParent = record({ job: text<JobName>(), group: long<Stamp>(), status: oneOf(...endedStatuses) });
export type LaunchParent = Static<typeof launchParent>;

/** A step of a rerun: the number of the rerun, and the position of the step in it. */
export const rerunRef = record({ rerun: count(), step: count() });
export type RerunRef = Static<typeof rerunRef>;

/** The plan of a run that a user has requested for a later time. See `PlannedRun`. */
export const runPlan = record({ atMs: amount<WallMs>(), id: text(), by: text() });
export type RunPlan = Static<typeof runPlan>;

/** The end of a parent's run. */
export const parentEnd = record({
  job: text<JobName>(),
  group: long<Stamp>(),
  status: oneOf(...endedStatuses),
  /** When the run ended, by the clock of the server that proposed the command. */
  endedAtMs: amount<WallMs>(),
  /** The runs at the start of the chain of jobs that led to this run. See `OpenLaunch`. */
  origins: listOf(launchRef),
});
export type ParentEnd = Static<typeof parentEnd>;

/**
 * When each parent of a job was due when all of them first triggered it together. For a parent that is itself triggered by
 * other jobs, this is the due time of the job at the start of the chain.
 */
export const parentCycle = listOf(record({ job: text<JobName>(), dueMs: amount<WallMs>() }));
export type ParentCycle = Static<typeof parentCycle>;

/** A job as stored in the replicated state. */
export interface JobRecord extends JobDefinition {
  readonly successCount: number;
  readonly errorCount: number;
  readonly lastSuccess: Instant | null;
  readonly lastError: Instant | null;
  /** Normally a `JobStatus`. While it is empty, clients can set it to any text. */
  readonly status: string;
  /**
   * The next planned run, as returned by the API; `ZERO_INSTANT` for never. Only for display: the scheduler computes
   * due times from the schedule.
   */
  readonly next: Instant;
  readonly dependentJobs: readonly string[] | null;
  /**
   * Increases when `schedule`, `timezone` or `starts_at` change. Launches that were planned for an earlier revision are
   * ignored.
   */
  readonly scheduleRevision: number;
  /**
   * Only due times after this time and after `highWaterMs` are launched. Set when the job is created or enabled, and
   * when its schedule changes.
   */
  readonly effectiveFromMs: WallMs;
  /** When the schedule was last changed. The intervals of `@every` are counted from this time (guarantee P8). */
  readonly anchorMs: WallMs;
  /** The latest due time that was launched, skipped or recorded as missed. 0 if there is none. */
  readonly highWaterMs: WallMs;
  /**
   * Ranges of due times after `highWaterMs` that were already launched or skipped while the clock was ahead. They are
   * in chronological order. There are almost always none.
   */
  readonly recordedAhead: readonly TimeRange[];
  /**
   * Finished runs of its parents that haven't triggered a run yet, oldest first. Only used if the job waits for all of
   * several parents.
   */
  readonly parentEnds: readonly ParentEnd[];
  /** Number of unfinished runs. With `concurrency: forbid`, a due job is skipped if there are any. */
  readonly openLaunches: number;
  /** Number of unfinished runs that wait for other runs to finish (`queue` and `replace`). */
  readonly launchesWaiting: number;
  /**
   * Number of executions that wait for the job's `maxExecutions`, for capacity of their node, and for capacity of their
   * pool.
   */
  readonly executionsWaiting: number;
  readonly executionsWaitingForNode: number;
  readonly executionsWaitingForPool: number;
  /** Number of stored executions. Counted here so that retention doesn't have to scan them. */
  readonly executionsKept: number;
  /** Number of running executions. Retention never deletes these. */
  readonly executionsRunning: number;
  readonly notesKept: number;
  /** Number of failed runs since the last success. Only counted for jobs with `pauseAfterFailures`, and otherwise 0. */
  readonly failuresInRow: number;
  /**
   * Describes the inconsistency in this record because of which the job was disabled automatically (guarantee P6). Null
   * if there is none.
   */
  readonly quarantine: string | null;
}

/**
 * Recorded when the cluster was restored from an older copy of its data. It is unknown what ran after the copy was
 * made: runs that were due until `untilMs`, and waiting attempts with a stamp up to `stamp`, may already have taken
 * place.
 */
export interface Rollback {
  readonly untilMs: WallMs;
  readonly stamp: Stamp;
}

/**
 * The node on which an execution will run. `epoch` counts the starts of the node's process. A restarted node rejects
 * work for an earlier epoch.
 */
export interface Target {
  readonly node: NodeName;
  readonly epoch: Epoch;
  /** Whether the execution has to wait, because the node already runs its maximum number of executions. */
  readonly waits?: true;
}

/** Input of a single run, in addition to the job's settings. It applies to all attempts of the run. */
export const runInput = record({
  /** Values of the job's parameters, by name. */
  params: sortedStringMap,
  /** `command` and `env` override these keys of the job's `executor_config`. */
  command: absentAsNull(text()),
  env: absentAsNull(text()),
  /** Runs on this node, regardless of the job's `tags`. */
  node: absentAsNull(text<NodeName>()),
});
export type RunInput = Static<typeof runInput>;

/**
 * What has started a run other than the schedule of its job. `request`: a user. `plan`: a user who has requested the run
 * for a later time. `pause`: the job runs once after a pause. `parents`: other jobs have ended. `failed_nodes`: the job
 * runs again on the nodes on which it has not succeeded.
 */
export const startedBy = record({
  how: oneOf('request', 'plan', 'rerun', 'backfill', 'pause', 'parents', 'failed_nodes'),
  /** The name of the user or token. Empty if it is unknown. */
  who: text(),
  /** The runs of other jobs that have triggered the run. */
  parents: later(listOf(launchParent)),
});
export type StartedBy = Static<typeof startedBy>;

export const causes = ['schedule', 'manual', 'parent'] as const;
export type Cause = (typeof causes)[number];
/** Why an execution is stopped: a client requested it, or a newer run replaces it. */
export type StopReason = 'request' | 'replaced';
export type Outcome = 'running' | 'success' | 'failed' | 'lost';

/** One attempt of a run on one node. Its id is `<stamp>-<node>`. The output is stored separately. */
export interface ExecutionRecord extends ResultDetails {
  readonly job: JobName;
  readonly stamp: Stamp;
  readonly node: NodeName;
  readonly epoch: Epoch;
  /** Stamp of the run that this execution belongs to. Dkron calls this `group`. */
  readonly group: Stamp;
  readonly attempt: number;
  readonly scheduledAtMs: WallMs;
  readonly cause: Cause;
  /**
   * When the execution started, by the clock of its node. Until the execution has finished, this is the time at which
   * the execution was assigned to the node, by the clock of the leader.
   */
  readonly startedAtNs: WallNs;
  /** When the execution finished. 0 while it is running. */
  readonly finishedAtNs: WallNs;
  readonly outcome: Outcome;
  /** Number of output bytes that are stored, and number of earlier bytes that were dropped. */
  readonly outputBytes: number;
  readonly droppedBytes: number;
  /** The actual result, if it was reported after the execution had been recorded as lost. */
  readonly late: 'success' | 'failed' | null;
  /** Why the execution was stopped, or null if it wasn't. Stopped executions aren't retried. */
  readonly stop: StopReason | null;
  /** The name of the user or token that has requested to stop the execution. Undefined if it isn't known. */
  readonly stoppedBy?: string;
  /**
   * Whether the job's history was deleted during the execution. The execution is then hidden until it finishes, as in
   * Dkron.
   */
  readonly wiped: boolean;
  /** Parameters and other input of the run. Undefined if there were none. */
  readonly input?: RunInput;
  /** Undefined for scheduled runs, and if it isn't known, for example because the run began in an earlier release. */
  readonly startedBy?: StartedBy;
  /**
   * Only for runs on several nodes: the results on all nodes. Stored in lost executions, because their nodes may report a
   * success after the other executions were deleted, and in runs that have fewer executions than nodes.
   */
  readonly nodeCounts?: NodeCounts;
  /**
   * The name that the job had when the execution began. Undefined if the job wasn't renamed since. The output is stored
   * under this name, so that a renamed job keeps gigabytes of output without copying them.
   */
  readonly startedAs?: JobName;
}

/** On how many nodes a run has succeeded and failed. Attempts that were retried don't count. */
export const nodeCounts = record({ succeeded: count(), failed: count() });
export type NodeCounts = Static<typeof nodeCounts>;

/**
 * A run of a job that hasn't finished: an execution is running, or waits for a retry or for a node. In the code, a run
 * is called a launch.
 */
export const openLaunch = record({
  job: text<JobName>(),
  group: long<Stamp>(),
  scheduledAtMs: amount<WallMs>(),
  cause: oneOf(...causes),
  /** Number of executions that are running or waiting. */
  pending: count(),
  /**
   * Number of nodes on which the run has succeeded, and on which it has failed. Attempts that were retried don't count.
   */
  succeeded: count(),
  failed: count(),
  input: later(runInput),
  /**
   * For a run that was triggered by other jobs: the runs at the start of the chain of jobs that led to it. They
   * determine which parent runs belong together. Undefined if the run itself started the chain, or if no job used
   * `after` at the time.
   */
  origins: later(listOf(launchRef)),
  /**
   * Whether jobs that follow this run start even if their schedules are paused. If undefined, they do so only after a
   * manual run.
   */
  ignoresPauses: later(flag),
  /** The step of a rerun that started the run. */
  rerun: later(rerunRef),
  /**
   * Only for planned runs that began in an earlier release: the plan, which was deleted when the run began. If the run
   * can't start on any node, the plan is stored again, with the reason.
   */
  plan: later(runPlan),
  startedBy: later(startedBy),
});
export type OpenLaunch = Static<typeof openLaunch>;

/**
 * What the work waits for. `queue`, `replace`: other runs of the job. `job`: the job's `maxExecutions`. `pool`:
 * capacity of its pool. `node`: capacity of its node.
 */
export type WaitCause = 'queue' | 'replace' | 'job' | 'pool' | 'node';

export interface WorkWait {
  readonly for: WaitCause;
  /** When the wait began, by the clock of the server that proposed the command. */
  readonly sinceMs: WallMs;
}

/** An attempt that has no node yet. When it is due, an `assign` command assigns it to its nodes. */
export interface UnplacedWork {
  readonly stamp: Stamp;
  readonly job: JobName;
  readonly group: Stamp;
  readonly attempt: number;
  readonly scheduledAtMs: WallMs;
  readonly cause: Cause;
  /**
   * `retry`: the previous attempt failed. `rerun`: the previous attempt was lost. `child`: the first attempt of a run
   * that was triggered by other jobs. `start`: the first attempt of any other run that had to wait.
   */
  readonly reason: 'retry' | 'child' | 'rerun' | 'start';
  readonly dueAtMs: WallMs;
  /** A retry prefers the node of the previous attempt, as in Dkron. Null if nodes are chosen by tags. */
  readonly node: NodeName | null;
  /** What the attempt waits for, in addition to its due time. Null if it only waits for its due time. */
  readonly waits: WorkWait | null;
}

/** A due time, or a range of them, that was missed or skipped, with the reason. */
export const launchNote = record({
  job: text<JobName>(),
  kind: oneOf('missed', 'skipped'),
  fromMs: amount<WallMs>(),
  toMs: amount<WallMs>(),
  count: amount(),
  reason: text(),
  /** What would have started the run. Undefined for due times. */
  startedBy: later(startedBy),
  /** The run, if it has started, but not on all of its nodes. Releases up to 0.5.0 don't store this. */
  group: later(long<Stamp>()),
});
export type LaunchNote = Static<typeof launchNote>;

/** Keys of records that belong to a job: its name, NUL, and a unique suffix. */
export const executionKey = (job: JobName, at: Stamp, node: NodeName): string => `${job}\0${executionId(at, node)}`;
export const launchKey = (job: JobName, group: Stamp): string => `${job}\0${group}`;
/** Key of an execution's output. */
export const outputKey = ({ job, startedAs = job, stamp, node }: ExecutionRecord): string =>
  executionKey(startedAs, stamp, node);
