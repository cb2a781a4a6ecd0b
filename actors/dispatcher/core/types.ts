import type { Epoch, ExecutionId, JobName, MonoMs, NodeName, Stamp, Term, WallNs } from '../../../src/common/units.ts';
import type { JobRecord, PlacementRule } from '../../../src/state/jobs/records.ts';
import type { Change, ExecutionStart } from '../../../src/state/machine/changes.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { FinishItem, ReassignItem } from '../../../src/state/runs/command-fields.ts';
import type { ExecutionRecord, Run, RunRef, StopReason } from '../../../src/state/runs/records.ts';
import type { RefusedAttach } from '../../executor/core/leader-fence.ts';
import type { FinishedWork } from '../../executor/core/types.ts';
import type { ManualRun } from '../protocol.ts';

/**
 * An action that the actor must perform for the core. Actions are performed in the order in which they are returned.
 * The outcome of a proposal is passed to `proposalEnded`.
 */
export type Effect =
  /** `request`: the number of the manual run that this command starts. Absent for other commands. */
  | { readonly type: 'propose'; readonly proposal: number; readonly command: Command; readonly request?: number }
  | { readonly type: 'attach'; readonly node: NodeName; readonly term: Term }
  /** A node refuses to follow this leader, for a reason that it hasn't given before. */
  | { readonly type: 'attachRefused'; readonly refusal: RefusedAttach }
  /** A node is connected but has not responded to repeated requests for its report. */
  | { readonly type: 'notReporting'; readonly node: NodeName }
  /** Nodes have followed a leader of this term, so this server must win an election with a higher one. */
  | { readonly type: 'raiseTerm'; readonly term: Term }
  | { readonly type: 'start'; readonly node: NodeName; readonly term: Term; readonly start: ExecutionStart }
  | { readonly type: 'stopExecution'; readonly node: NodeName; readonly id: ExecutionId; readonly reason: StopReason }
  | { readonly type: 'acknowledgeEnds'; readonly node: NodeName; readonly ids: readonly ExecutionId[] }
  /**
   * Renews the node's lease. `sentAtMs` is copied from the node's request. `lastStamp` is the highest stamp used so
   * far.
   */
  | {
      readonly type: 'grantLease';
      readonly node: NodeName;
      readonly epoch: Epoch;
      readonly sentAtMs: MonoMs;
      readonly lastStamp?: Stamp;
    }
  /** The node's lease has expired. The node must not begin any of these executions that it hasn't started yet. */
  | { readonly type: 'giveUp'; readonly node: NodeName; readonly ids: readonly ExecutionId[] }
  /** The node must no longer watch these runs outside of the nodes, because another node does. */
  | { readonly type: 'stopWatching'; readonly node: NodeName; readonly ids: readonly ExecutionId[] }
  | { readonly type: 'process'; readonly start: ExecutionStart; readonly finished: FinishedWork }
  /**
   * A node reports the end of an execution that is not open. The record of the execution shows whether to acknowledge
   * the end or to call `annotate`.
   */
  | { readonly type: 'lookUpEnd'; readonly node: NodeName; readonly finished: FinishedWork }
  | { readonly type: 'runRefused'; readonly request: number; readonly reason: string }
  | { readonly type: 'runLaunched'; readonly request: number; readonly runStamp: Stamp };

/** Which launches the dispatcher currently accepts from the scheduler. */
export interface DueWanted {
  /**
   * The term of this leader, or null if no due launches are accepted, for example while all nodes are shutting down.
   */
  readonly term: Term | null;
  /** True if due launches must wait, because the nodes are slow to acknowledge starts. */
  readonly isHeld: boolean;
}

export type ProposalEnd =
  | { readonly type: 'done' }
  | { readonly type: 'launched'; readonly runStamp: Stamp }
  | { readonly type: 'refused'; readonly reason: string };

/** An execution that is open in the state, with what the dispatcher knows about it. */
export interface OpenExecution {
  /** The data that a node needs to start the execution. Changes only if the execution is asked to stop. */
  start: ExecutionStart;
  /** `starting`: the node hasn't acknowledged the start message. `ending`: the end is being processed or recorded. */
  phase: 'starting' | 'running' | 'ending';
  /** False if this leader opened the execution and has never sent the start message, so that it can't have run. */
  isPossiblySent: boolean;
  /**
   * If the node restarted before it had started the execution, this is the epoch of its new process, which will start
   * the execution. Otherwise null.
   */
  reassignedEpoch: Epoch | null;
  sentAtMs: MonoMs | null;
  /**
   * When the node should have acknowledged the start message, counted from the first time that it was sent. Null if no
   * acknowledgement is expected.
   */
  ackDeadlineMs: MonoMs | null;
  /** When the lease of the execution began, in ms of the time that the leader was awake (see `Leases`). */
  readonly leasedAtMs: number;
  /** When the stop request was last sent. Null if it was never sent, or if the node is not connected. */
  stopSentAtMs: MonoMs | null;
  startedAtNs: WallNs;
  /**
   * When a run outside of the nodes (`runsOutsideNodes`) has begun, if another node or process watches it now than at
   * that time. Otherwise null.
   */
  begunAtNs: WallNs | null;
  latestOutput: Uint8Array;
  /** The result that the node reported, while the job's processors handle the output. Null before and after that. */
  ended: FinishedWork | null;
  /**
   * True if the node restarted during this execution. The node repeats its report until the end of the execution is
   * committed.
   */
  isInterrupted: boolean;
}

/** The part of the state that is needed to choose nodes. */
export interface StoredRuns {
  job(name: JobName): JobRecord | undefined;
  get(table: 'runs', key: string): Run | undefined;
  executionsOfRun(run: RunRef): readonly ExecutionRecord[];
}

/** Work that has no node yet, with the job settings that are needed to choose one. */
export type WaitingWorkInput = Omit<Extract<Change, { type: 'workOpened' }>, 'type'>;

/** A request to run a job now. Its result (`runLaunched` or `runRefused`) contains the same `request` number. */
export interface RunRequest extends ManualRun {
  readonly request: number;
  readonly placement?: PlacementRule;
}

/** The purpose of a pending proposal, with the data that is needed when its outcome is known. */
export type Proposal =
  | { readonly type: 'run'; readonly request: number }
  /**
   * A command that the scheduler has requested. The outcome is ignored, because the scheduler repeats its requests
   * until the state shows their result.
   */
  | { readonly type: 'due' }
  /** The outcome is ignored, because nodes repeat the progress of their executions with each renewal of their lease. */
  | { readonly type: 'progress' }
  /**
   * Records that the servers run on an old copy of their data. The term is raised after that, or immediately if an
   * older server can't read the command.
   */
  | { readonly type: 'rollback'; readonly stamp: Stamp }
  /** Raises the stamp counter above the stamps that nodes saw before a rollback. */
  | { readonly type: 'stamps' }
  | { readonly type: 'finish'; readonly items: readonly FinishItem[] }
  | { readonly type: 'assign'; readonly stamps: readonly Stamp[] }
  | { readonly type: 'reassign'; readonly items: readonly ReassignItem[] };
