import type { AttemptId } from '../../src/common/units.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import type { OutputPiece } from '../../src/state/outputs/whole-outputs.ts';
import type {
  LeaderRequest,
  Receipt,
  RefusedAttach,
  WorkerEvent,
} from '../../src/state/runs/attempts/node-messages.ts';
import type { LeaderClaim } from './core/leader-fence.ts';

/** Messages that `executor` accepts. */
export type ExecutorCommand =
  /**
   * The dispatcher of a new leader asks this node to follow the leader. If the node does, it responds with
   * `workerReport`, followed by all results that may not be committed yet. Otherwise it responds with `attachRefused`.
   */
  | ({ readonly type: 'attach'; readonly dispatcher: Ref<ExecutorEvent>; readonly receipt?: Receipt } & LeaderClaim)
  | LeaderRequest
  /**
   * A client follows the output of this attempt. The node sends the existing output immediately, new output in
   * pieces, and the rest when the attempt ends. It stops doing so when a leader sends `attach`. Unknown IDs are
   * ignored.
   */
  | { readonly type: 'watchOutput'; readonly id: AttemptId }
  /** No client follows this output any more. */
  | { readonly type: 'unwatchOutput'; readonly id: AttemptId }
  | ReadOutput
  /** The servers no longer store the outputs of these attempts, so the node deletes its files. */
  | { readonly type: 'dropOutputs'; readonly ids: readonly AttemptId[] }
  /**
   * The node will shut down soon, so the leader must send it no new attempts. Running attempts may finish, unless
   * `hurries` is true: then they are stopped immediately. The actor itself continues until the supervisor stops it.
   */
  | { readonly type: 'windDown'; readonly hurries: boolean; readonly isLogged?: boolean }
  /**
   * Like `windDown`, but attempts in keepers continue. The actor asks the leader to record the absence of this node,
   * and then stops the node itself. Ignored if the node is already shutting down.
   */
  | { readonly type: 'handOver' }
  /**
   * Requests the number of running attempts. This node's `membership` actor sends this while the node leaves the
   * cluster, and stops the node when no attempt is running.
   */
  | ({ readonly type: 'countRunning' } & Replies<RunningCount>);

/** Requests a piece of a whole output. The reply is null if the node doesn't have this output. */
export interface ReadOutput extends Replies<OutputPiece | null> {
  readonly type: 'readOutput';
  readonly id: AttemptId;
  readonly offset: number;
  readonly maxBytes: number;
}

export interface RunningCount {
  readonly running: number;
  /** During a shutdown: how long the node lets running attempts continue before it stops them. */
  readonly drainMs: number;
}

export type ExecutorEvent = WorkerEvent | ({ readonly type: 'attachRefused' } & RefusedAttach);
