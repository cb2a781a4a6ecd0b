import type { Epoch, ExecutionId, JobName, MonoMs, NodeName, Stamp, Term, WallNs } from '../../../src/common/units.ts';
import type { ExecutionResult, ProcessIdentity } from '../../../src/state/jobs/executors.ts';
import type { ExecutionStart } from '../../../src/state/machine/changes.ts';
import type { ResultDetails } from '../../../src/state/runs/execution-result.ts';
import type { OutsideProgress } from '../../../src/state/runs/outside-progress.ts';
import type { StopReason } from '../../../src/state/runs/records.ts';
import type { OutputPart, Written } from './live-output.ts';
import type { SeenState } from './seen-state.ts';

/**
 * An execution in the journal. If `end` is null, the execution is still running, or was running when the node stopped.
 */
export interface JournalEntry {
  readonly id: ExecutionId;
  /** The job of the execution. Null if an older release wrote the entry. */
  readonly job: JobName | null;
  readonly executor: string;
  readonly startedAtNs: WallNs;
  readonly process: ProcessIdentity | null;
  readonly end: WorkEnd | null;
  /** True if the execution may only run while the node has a lease. */
  readonly needsLease?: boolean;
}

export type WorkEnd = Omit<FinishedWork, 'id' | 'job' | 'startedAtNs'>;

/** A single change of the journal. */
export type JournalWrite =
  | { readonly type: 'epoch'; readonly epoch: Epoch; readonly bootId: string; readonly since: Epoch }
  | { readonly type: 'term'; readonly term: Term; readonly clusterId: string | null; readonly seen?: SeenState }
  | { readonly type: 'entry'; readonly entry: JournalEntry }
  | { readonly type: 'forget'; readonly id: ExecutionId };

/** The content of the journal at the start of this process. */
export interface JournalContents {
  /** The epoch of the process that wrote the journal. 0 if the journal is new. */
  readonly epoch: Epoch;
  readonly bootId: string;
  /**
   * The journal contains all executions that were started in this epoch or later. It is the epoch in which the journal
   * was created or the machine was last booted. 0 if the journal is new.
   */
  readonly since: Epoch;
  readonly term: Term;
  /** The cluster of the node. Null if it has not followed a leader yet, or if an older release wrote the journal. */
  readonly clusterId: string | null;
  /**
   * How far the cluster's state had progressed when the node last heard about it. Absent if an older release wrote the
   * journal.
   */
  readonly seen?: SeenState;
  readonly entries: readonly JournalEntry[];
}

/** The current process of a node. */
export interface WorkerEpoch {
  /** It has already been stored on disk. */
  readonly epoch: Epoch;
  /** True if the machine has not been rebooted since the previous epoch. */
  readonly sameBoot: boolean;
  /**
   * The journal contains all executions that were started in this epoch or later. Entries of earlier epochs are missing
   * if the journal was deleted, and may be missing after a reboot.
   */
  readonly journalSince: Epoch;
}

export interface WorkerSettings {
  /** Maximum number of output bytes to store for each execution. If the output is longer, only its end is stored. */
  readonly outputLimitBytes: number;
  /**
   * Maximum number of concurrent executions. 0: unlimited. The leader knows this limit and sends no more executions.
   */
  readonly maxExecutions: number;
  /** Time between SIGTERM and SIGKILL when the node shuts down. */
  readonly stopGraceMs: number;
  /** During a shutdown: how long the node lets running executions continue before it stops them. */
  readonly drainMs: number;
}

export interface WorkerOptions extends WorkerEpoch, WorkerSettings {
  readonly node: NodeName;
  readonly executors: ReadonlySet<string>;
  /** Executors that start processes and report them with `processStarted`. */
  readonly processExecutors: ReadonlySet<string>;
  /**
   * Executors whose executions run outside of the nodes, for example as Kubernetes Jobs. This node only watches them. If
   * it stops, they continue, and another node watches them.
   */
  readonly outsideExecutors: ReadonlySet<string>;
}

/** Messages of the leader that the actor passes to the worker unchanged. */
export type LeaderRequest =
  /**
   * Starts an execution. Refused if `start.epoch` is not this node's epoch or if the term is outdated. If the execution
   * is already known, the request is acknowledged, but the execution is not started again.
   */
  | { readonly type: 'start'; readonly term: Term; readonly start: ExecutionStart }
  /**
   * Sends SIGTERM to all processes of the execution, and SIGKILL after `graceMs`. Repeated requests have no effect.
   * Unknown IDs are ignored: if the start request arrives later, it also contains the stop request.
   */
  | {
      readonly type: 'stopExecution';
      readonly id: ExecutionId;
      readonly graceMs: number;
      readonly reason: StopReason;
    }
  /** The results of these executions are committed, so the node may forget the executions. */
  | { readonly type: 'committed'; readonly ids: readonly ExecutionId[] }
  /**
   * Renews this node's lease, in response to `leaseRenewal`. Ignored if `epoch` is not this node's epoch. `sentAtMs` is
   * copied from `leaseRenewal`. `lastStamp` is the highest stamp (launch number) that the leader has seen. By comparing
   * it, a node can detect that the servers were restored from an old copy, even if the node itself has run no jobs.
   */
  | { readonly type: 'leaseGranted'; readonly epoch: Epoch; readonly sentAtMs: MonoMs; readonly lastStamp?: Stamp }
  /** Sets whether a client follows the output of all executions. Reset when a leader sends `attach`. */
  | { readonly type: 'watchAllOutput'; readonly isWanted: boolean }
  /**
   * The leader has recorded these executions as lost. If one of them has not begun yet, it must not begin. If its job
   * must not overlap, it is stopped. Other running executions continue.
   */
  | { readonly type: 'giveUp'; readonly ids: readonly ExecutionId[] };

export type WorkerInput =
  | { readonly type: 'attach'; readonly term: Term; readonly clusterId?: string }
  | LeaderRequest
  /** All changes that the last `journal` effect contained are now stored in the journal. */
  | { readonly type: 'journalled' }
  /**
   * The journal contains none of the changes of the last `journal` effect, because the disk is full or too many files
   * are open. If writing fails for any other reason, the node stops instead.
   */
  | { readonly type: 'journalFull'; readonly lacks: 'space' | 'files' }
  | { readonly type: 'processStarted'; readonly id: ExecutionId; readonly process: ProcessIdentity | null }
  /** A client follows the output of this execution. `written`: the output so far. */
  | { readonly type: 'watchOutput'; readonly id: ExecutionId; readonly written: Written | null }
  | { readonly type: 'output'; readonly id: ExecutionId; readonly chunk: Uint8Array }
  | { readonly type: 'progress'; readonly id: ExecutionId; readonly progress: OutsideProgress }
  | { readonly type: 'ended'; readonly id: ExecutionId; readonly result: ExecutionResult }
  /**
   * The node shuts down. Running executions get `drainMs` to finish, by default the configured time. When all
   * executions have ended and the journal is written, the worker returns the effect `stopped`.
   */
  | { readonly type: 'stop'; readonly drainMs?: number }
  /** Sent after each batch of messages, and when a deadline has passed. The worker then does everything that is due. */
  | { readonly type: 'tick' };

/** Messages to the dispatcher. */
export type WorkerEvent =
  | ({ readonly type: 'workerReport' } & WorkerReport)
  | ({ readonly type: 'leaseRenewal' } & LeaseRenewal)
  | { readonly type: 'startAcknowledged'; readonly id: ExecutionId; readonly startedAtNs: WallNs }
  /** The node refuses the request, and has definitely not started the execution. */
  | {
      readonly type: 'startRefused';
      readonly id: ExecutionId;
      readonly node: NodeName;
      readonly reason: 'stale_term' | 'other_epoch' | 'stopping';
    }
  | OutputPart
  | ({ readonly type: 'executionFinished' } & FinishedWork);

export type WorkerEffect =
  /** Send `event` to the dispatcher of this term. If the node doesn't know that dispatcher, drop the event. */
  | { readonly type: 'send'; readonly term: Term; readonly event: WorkerEvent }
  /**
   * Store all `writes` in the journal, then reply with `journalled` or `journalFull`. The worker requests no other
   * journal write until then.
   */
  | { readonly type: 'journal'; readonly writes: readonly JournalWrite[] }
  | { readonly type: 'begin'; readonly start: ExecutionStart }
  | { readonly type: 'halt'; readonly id: ExecutionId; readonly graceMs: number }
  /** Only for `outsideExecutors`: stop watching the execution, but let it continue. */
  | { readonly type: 'release'; readonly id: ExecutionId; readonly executor: string }
  /** Only for `outsideExecutors`: the result of the execution is committed. */
  | { readonly type: 'settled'; readonly id: ExecutionId; readonly executor: string }
  /**
   * In `leaseMs`, the guard must stop the executions that need a lease, unless it receives another message before. Null
   * if there are none.
   */
  | { readonly type: 'guard'; readonly leaseMs: number | null }
  | { readonly type: 'stopped' };

/**
 * The report that a node sends after `attach`. If an execution is in none of the lists, it has never started on this
 * node, unless the node received it in an epoch before `journalSince`.
 */
export interface WorkerReport extends WorkerEpoch {
  readonly node: NodeName;
  readonly running: readonly ExecutionId[];
  /** Executions that have ended, but whose results may not be committed yet. The results follow this report. */
  readonly finished: readonly ExecutionId[];
  /** Executions that were running when the node stopped. Their processes have been killed. */
  readonly interrupted: readonly { readonly id: ExecutionId; readonly startedAtNs: WallNs }[];
  /**
   * How far the cluster's state had progressed when the node last heard about it. Absent if the node runs an older
   * release.
   */
  readonly seen?: SeenState;
}

/**
 * Requests a renewal of the lease under which the node runs its executions. `sentAtMs` is a time of the node's
 * monotonic clock. The leader copies it to its response, `leaseGranted`.
 */
export interface LeaseRenewal {
  readonly node: NodeName;
  readonly epoch: Epoch;
  readonly sentAtMs: MonoMs;
  /**
   * True if the node shuts down, so the leader must send it no new executions. To report this immediately, the node
   * sends an additional request for renewal when the shutdown begins.
   */
  readonly isStopping: boolean;
  /**
   * The progress of the executions that run outside of the nodes. Each request repeats it, so a lost message or a new
   * leader needs no special handling. After a change, the node sends an additional request.
   */
  readonly outside?: readonly { readonly id: ExecutionId; readonly progress: OutsideProgress }[];
}

export interface FinishedWork extends ResultDetails {
  readonly id: ExecutionId;
  /** The job of the execution. Null if it isn't in the journal. */
  readonly job: JobName | null;
  readonly startedAtNs: WallNs;
  readonly finishedAtNs: WallNs;
  readonly success: boolean;
  /** The error line followed by the output, in Dkron's format. Limited to the maximum output size. */
  readonly output: Uint8Array;
  readonly droppedBytes: number;
  /** True if the execution must not be retried. */
  readonly isFinal?: boolean;
}
