import type { AttemptId, Epoch, JobName, NodeName, Term, WallNs } from '../../../src/common/units.ts';
import type { ExecutorResult, OutsideTraces, ProcessIdentity } from '../../../src/state/jobs/executors.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import type {
  FinishedWork,
  LeaderRequest,
  Receipt,
  SeenState,
  WorkerEpoch,
  WorkerEvent,
} from '../../../src/state/runs/attempts/node-messages.ts';
import type { OutsideProgress } from '../../../src/state/runs/attempts/outside-progress.ts';
import type { SkippedOutput, Written } from './live-output.ts';

/**
 * An attempt in the journal. If `end` is null, the attempt is still running, or was running when the node stopped.
 */
export interface JournalEntry {
  readonly id: AttemptId;
  /** The job of the attempt. Null if an older release wrote the entry. */
  readonly job: JobName | null;
  readonly executor: string;
  readonly startedAtNs: WallNs;
  readonly process: ProcessIdentity | null;
  readonly end: WorkEnd | null;
  /** True if the attempt may only run while the node has a lease. */
  readonly needsLease?: boolean;
  /** The Kubernetes cluster in which the attempt has ended, if its job names one. */
  readonly cluster?: string;
}

export type WorkEnd = Omit<FinishedWork, 'id' | 'job' | 'startedAtNs'>;

/** A single change of the journal. */
export type JournalWrite =
  | { readonly type: 'epoch'; readonly epoch: Epoch; readonly bootId: string; readonly since: Epoch }
  | { readonly type: 'term'; readonly term: Term; readonly clusterId: string | null; readonly seen?: SeenState }
  | { readonly type: 'entry'; readonly entry: JournalEntry }
  | { readonly type: 'forget'; readonly id: AttemptId };

/** The content of the journal at the start of this process. */
export interface JournalContents {
  /** The epoch of the process that wrote the journal. 0 if the journal is new. */
  readonly epoch: Epoch;
  readonly bootId: string;
  /**
   * The journal contains all attempts that were started in this epoch or later. It is the epoch in which the journal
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

export interface WorkerSettings {
  /** Maximum number of output bytes to store for each attempt. If the output is longer, only its end is stored. */
  readonly outputLimitBytes: number;
  /**
   * Maximum number of concurrent attempts. 0: unlimited. The leader knows this limit and sends no more attempts.
   */
  readonly maxExecutions: number;
  /** Time between SIGTERM and SIGKILL when the node shuts down. */
  readonly stopGraceMs: number;
  /** During a shutdown: how long the node lets running attempts continue before it stops them. */
  readonly drainMs: number;
  /**
   * An outbound agent only renews its lease while it has attempts, because there may be thousands of idle ones, and
   * each renewal passes two servers.
   */
  readonly isOutbound?: boolean;
  readonly isServer?: boolean;
}

export interface WorkerOptions extends WorkerEpoch, WorkerSettings {
  readonly node: NodeName;
  readonly isJournalDamaged?: boolean;
  readonly executors: ReadonlySet<string>;
  /** Executors that start processes and report them with `processStarted`. */
  readonly processExecutors: ReadonlySet<string>;
  /**
   * Executors whose attempts run outside of the nodes, for example as Kubernetes Jobs. This node only watches them. If
   * it stops, they continue, and another node watches them.
   */
  readonly outsideExecutors: ReadonlySet<string>;
}

/** An attempt that an earlier process of this node has started, and that its keeper still has. */
export interface AdoptedAttempt extends Pick<AttemptStart, 'id' | 'stamp' | 'cause'> {
  readonly outputLimitBytes: number;
  readonly needsLease: boolean;
  readonly hasEnded: boolean;
  /** The rest of its lease, which is negative if it has expired. Null if the lease has no end. */
  readonly leaseMs: number | null;
}

/** What a keeper knows about the end of an attempt. The node may have been away then. */
interface KeptEnding {
  readonly finishedAtNs: WallNs;
  readonly isRevoked: boolean;
  /** Who has told it to end while it was still running. A stored result may lack this. */
  readonly stoppedBy?: 'nobody' | 'node' | 'keeper' | undefined;
}

export interface EndedInput {
  readonly type: 'ended';
  readonly id: AttemptId;
  readonly result: ExecutorResult;
  readonly kept?: KeptEnding;
  readonly isStoppedByGuard?: boolean;
}

export type WorkerInput =
  /** Must be the first input. */
  | { readonly type: 'adopt'; readonly attempts: readonly AdoptedAttempt[] }
  /** The attempt runs in a keeper, so a handover doesn't wait for it. */
  | { readonly type: 'kept'; readonly id: AttemptId }
  /** The keeper of the attempt has died, and the processes of the attempt have been killed. */
  | { readonly type: 'keeperLost'; readonly id: AttemptId; readonly written?: Written | undefined }
  /** What an attempt had written to its file when the previous process of the node ended. */
  | { readonly type: 'outputFound'; readonly id: AttemptId; readonly written: Written }
  | { readonly type: 'outputSkipped'; readonly id: AttemptId; readonly output: SkippedOutput }
  /** Like `stop`, but attempts in keepers continue. `stop` cancels this. */
  | { readonly type: 'handOver' }
  | { readonly type: 'attach'; readonly term: Term; readonly clusterId?: string; readonly receipt?: Receipt }
  | LeaderRequest
  /** All changes that the last `journal` effect contained are now stored in the journal. */
  | { readonly type: 'journalled' }
  /**
   * The journal contains none of the changes of the last `journal` effect, because the disk is full or too many files
   * are open. If writing fails for any other reason, the node stops instead.
   */
  | { readonly type: 'journalFull'; readonly lacks: 'space' | 'files' }
  | { readonly type: 'processStarted'; readonly id: AttemptId; readonly process: ProcessIdentity | null }
  /** A client follows the output of this attempt. `written`: the output so far. */
  | { readonly type: 'unwatchOutput'; readonly id: AttemptId }
  | { readonly type: 'watchOutput'; readonly id: AttemptId; readonly written: Written | null }
  | { readonly type: 'output'; readonly id: AttemptId; readonly chunk: Uint8Array }
  | { readonly type: 'progress'; readonly id: AttemptId; readonly progress: OutsideProgress }
  | EndedInput
  | { readonly type: 'tracesRemoved'; readonly id: AttemptId }
  /**
   * The node shuts down. Running attempts get `drainMs` to finish, by default the configured time. When all
   * attempts have ended and the journal is written, the worker returns the effect `stopped`.
   */
  | { readonly type: 'stop'; readonly drainMs?: number }
  /** Sent after each batch of messages, and when a deadline has passed. The worker then does everything that is due. */
  | { readonly type: 'tick' };

export type WorkerEffect =
  /** Send `event` to the dispatcher of this term. If the node doesn't know that dispatcher, drop the event. */
  | { readonly type: 'send'; readonly term: Term; readonly event: WorkerEvent }
  /**
   * Store all `writes` in the journal, then reply with `journalled` or `journalFull`. The worker requests no other
   * journal write until then.
   */
  | { readonly type: 'journal'; readonly writes: readonly JournalWrite[] }
  | { readonly type: 'begin'; readonly start: AttemptStart }
  | { readonly type: 'halt'; readonly id: AttemptId; readonly graceMs: number }
  /** Only for `outsideExecutors`: stop watching the attempt, but let it continue. */
  | { readonly type: 'release'; readonly id: AttemptId; readonly executor: string }
  /** Only for `outsideExecutors`, when the result of the attempt is committed. Reply with `tracesRemoved`. */
  | { readonly type: 'removeTraces'; readonly id: AttemptId; readonly executor: string; readonly traces: OutsideTraces }
  /**
   * In `leaseMs`, the guard and the keepers must stop the attempts that need a lease, unless they receive another
   * message before. Null if there are none, or if the lease has no end.
   */
  | { readonly type: 'guard'; readonly leaseMs: number | null }
  /** The log has not recorded the absence, so the kept attempts only have their usual lease. */
  | { readonly type: 'absenceUnrecorded' }
  | { readonly type: 'stopped' };
