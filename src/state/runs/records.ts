import {
  type Epoch,
  executionId,
  type JobName,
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
  nullable,
  oneOf,
  record,
  type Static,
  sortedStringMap,
  text,
} from '../../encoding/shapes.ts';
import type { ResultDetails } from './execution-result.ts';
import type { OutsideProgress } from './outside-progress.ts';

export const runRef = record({ job: text<JobName>(), runStamp: long<Stamp>() });
export type RunRef = Static<typeof runRef>;

export const endedStatuses = ['success', 'failed', 'partially_failed'] as const;

/** A finished run that triggered another one. */
export const runParent = record({ job: text<JobName>(), runStamp: long<Stamp>(), status: oneOf(...endedStatuses) });
export type RunParent = Static<typeof runParent>;

/** A step of a rerun: the number of the rerun, and the position of the step in it. */
export const rerunRef = record({ rerun: count(), step: count() });
export type RerunRef = Static<typeof rerunRef>;

/** The plan of a run that a user has requested for a later time. See `PlannedRun`. */
export const runPlan = record({ atMs: amount<WallMs>(), id: text(), by: text() });
export type RunPlan = Static<typeof runPlan>;

/** The end of a parent's run. */
export const parentEnd = record({
  job: text<JobName>(),
  runStamp: long<Stamp>(),
  status: oneOf(...endedStatuses),
  /** When the run ended, by the clock of the server that proposed the command. */
  endedAtMs: amount<WallMs>(),
  /** The runs at the start of the chain of jobs that led to this run. See `OpenRun`. */
  origins: listOf(runRef),
});
export type ParentEnd = Static<typeof parentEnd>;

/**
 * When each parent of a job was due when all of them first triggered it together. For a parent that is itself triggered by
 * other jobs, this is the due time of the job at the start of the chain.
 */
export const parentCycle = listOf(record({ job: text<JobName>(), dueMs: amount<WallMs>() }));
export type ParentCycle = Static<typeof parentCycle>;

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
  parents: later(listOf(runParent)),
});
export type StartedBy = Static<typeof startedBy>;

export const causes = ['schedule', 'manual', 'parent'] as const;
export type Cause = (typeof causes)[number];
/** Why an execution is stopped: a client requested it, or a newer run replaces it. */
export type StopReason = 'request' | 'replaced';
export type ExecutionState = 'running' | 'success' | 'failed' | 'lost';

/** One attempt of a run on one node. Its id is `<stamp>-<node>`. The output is stored separately. */
export interface ExecutionRecord extends ResultDetails {
  readonly job: JobName;
  readonly stamp: Stamp;
  readonly node: NodeName;
  readonly epoch: Epoch;
  /** Stamp of the run that this execution belongs to. Dkron calls this `group`. */
  readonly runStamp: Stamp;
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
  readonly outcome: ExecutionState;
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
  /** Only while an execution runs outside of the nodes: what its node has reported about it. */
  readonly progress?: OutsideProgress;
}

/** On how many nodes a run has succeeded and failed. Attempts that were retried don't count. */
export const nodeCounts = record({ succeeded: count(), failed: count() });
export type NodeCounts = Static<typeof nodeCounts>;

/**
 * A run of a job that hasn't finished: an execution is running, or waits for a retry or for a node.
 */
export const openRun = record({
  job: text<JobName>(),
  runStamp: long<Stamp>(),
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
  origins: later(listOf(runRef)),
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
export type OpenRun = Static<typeof openRun>;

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
  readonly runStamp: Stamp;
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
export const runNote = record({
  job: text<JobName>(),
  kind: oneOf('missed', 'skipped'),
  fromMs: amount<WallMs>(),
  toMs: amount<WallMs>(),
  count: amount(),
  reason: text(),
  /** What would have started the run. Undefined for due times. */
  startedBy: later(startedBy),
  /** The run, if it has started, but not on all of its nodes. Releases up to 0.5.0 don't store this. */
  runStamp: later(long<Stamp>()),
});
export type RunNote = Static<typeof runNote>;

/** Keys of records that belong to a job: its name, NUL, and a unique suffix. */
export const executionKey = (job: JobName, at: Stamp, node: NodeName): string => `${job}\0${executionId(at, node)}`;
export const keyOfRun = (job: JobName, runStamp: Stamp): string => `${job}\0${runStamp}`;
/** Key of an execution's output. */
export const outputKey = ({ job, startedAs = job, stamp, node }: ExecutionRecord): string =>
  executionKey(startedAs, stamp, node);

/** Identifies a planned run. */
export const plannedRunRef = record({
  atMs: amount<WallMs>(),
  job: text<JobName>(),
  /** Distinguishes runs of a job that are planned for the same time. */
  id: text(),
});
export type PlannedRunRef = Static<typeof plannedRunRef>;

/** A run that a user has requested for a later time. It uses the job's definition at that time. */
export const plannedRun = record({
  atMs: amount<WallMs>(),
  job: text<JobName>(),
  id: text(),
  /** Null if the request contains no parameters. */
  input: nullable(runInput),
  /** The name of the client's token. */
  by: text(),
  /** Why the run didn't start at its time. Empty if it is still planned. */
  failure: text(),
  /** The permanent ID of the job. Undefined if it wasn't known when the run was planned. */
  jobId: later(text()),
});
export type PlannedRun = Static<typeof plannedRun>;

/**
 * The run that a client has requested with an `Idempotency-Key`. If the client didn't get the response, it repeats the
 * request with the same key, and gets this run instead of starting another one.
 */
export const runKeyRecord = record({
  runStamp: long<Stamp>(),
  atMs: amount<WallMs>(),
  /** Position in `runKeyOrder`. */
  ordinal: count(),
  /** Checksum of the run's input, to reject a key that is used again for something else. */
  input: count(),
});

/**
 * An entry of the table `runKeyOrder`, which lists the keys in the order in which they were stored. The oldest ones
 * expire first.
 */
export const runKeyEntry = record({ key: text(), atMs: amount<WallMs>() });

/** The ordinal of the oldest entry in `runKeyOrder`, and the ordinal that the next new entry will get. */
export const runKeyRange = record({ first: count(), next: count() });
