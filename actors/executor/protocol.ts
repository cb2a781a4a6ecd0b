import type { Epoch, ExecutionId, MonoMs, Stamp, Term } from '../../src/common/units.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import type { ExecutionStart } from '../../src/state/machine/changes.ts';
import type { StopReason } from '../../src/state/runs/records.ts';
import type { LeaderClaim, RefusedAttach } from './core/leader-fence.ts';
import type { WorkerEvent } from './core/types.ts';

/** Messages that `executor` accepts. */
export type ExecutorCommand =
  /**
   * The dispatcher of a new leader asks this node to follow the leader. If the node does, it responds with
   * `workerReport`, followed by all results that may not be committed yet. Otherwise it responds with `attachRefused`.
   */
  | ({ readonly type: 'attach'; readonly dispatcher: Ref<ExecutorEvent> } & LeaderClaim)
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
  /**
   * A client follows the output of this execution. The node sends the existing output immediately, new output in
   * pieces, and the rest when the execution ends. It stops doing so when a leader sends `attach`. Unknown IDs are
   * ignored.
   */
  | { readonly type: 'watchOutput'; readonly id: ExecutionId }
  /** Sets whether a client follows the output of all executions. Reset when a leader sends `attach`. */
  | { readonly type: 'watchAllOutput'; readonly isWanted: boolean }
  /**
   * The node will shut down soon, so the leader must send it no new executions. Running executions may finish, unless
   * `hurries` is true: then they are stopped immediately. The actor itself continues until the supervisor stops it.
   */
  | { readonly type: 'windDown'; readonly hurries: boolean }
  /**
   * Requests the number of running executions. This node's `membership` actor sends this while the node leaves the
   * cluster, and stops the node when no execution is running.
   */
  | ({ readonly type: 'countRunning' } & Replies<RunningCount>)
  /**
   * The leader has recorded these executions as lost. If one of them has not begun yet, it must not begin. If its job
   * must not overlap, it is stopped. Other running executions continue.
   */
  | { readonly type: 'giveUp'; readonly ids: readonly ExecutionId[] };

export interface RunningCount {
  readonly running: number;
  /** During a shutdown: how long the node lets running executions continue before it stops them. */
  readonly drainMs: number;
}

export type ExecutorEvent = WorkerEvent | ({ readonly type: 'attachRefused' } & RefusedAttach);
