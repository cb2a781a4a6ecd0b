import type { AttemptId, Epoch, JobName, MonoMs, NodeName, Stamp, Term, WallNs } from '../../../common/units.ts';
import {
  amount,
  bytes,
  constant,
  count,
  flag,
  later,
  listOf,
  long,
  type Messages,
  nullable,
  oneOf,
  optional,
  optionalFields,
  record,
  type Static,
  type StaticFields,
  stringMap,
  text,
} from '../../../encoding/shapes.ts';
import { requester } from '../../access/records.ts';
import type { AttemptStart } from '../../machine/changes.ts';
import { origin } from '../../machine/command-results.ts';
import { runSeries, startPermission, stopReason } from '../records.ts';
import { resultDetails } from './attempt-result.ts';
import { outsideProgress } from './outside-progress.ts';

/*
 * What the leader and the nodes tell each other about attempts. The fields are in the order on the wire, so new ones
 * must be added at the end.
 */

/** Proves that a leader has told an outbound agent this term, this stamp, or the end of the attempt with this ID. */
export const receipt = record({
  kind: oneOf('term', 'stamp', 'end'),
  value: text(),
  /** One for each identity of the cluster, because an old copy may only have some of them. */
  signatures: listOf(bytes),
});
export type Receipt = Static<typeof receipt>;

/** How far the cluster's state had progressed when the node last heard about it. */
export const seenState = record({
  /** The highest stamp (launch number) that the node knows, from its own attempts or from the leader. */
  lastStamp: long<Stamp>(),
  /** The attempt of this node whose result was committed last. Null if there is none. */
  lastEnded: nullable(text<AttemptId>()),
  /** The latest receipt of each kind. */
  receipts: later(listOf(receipt)),
});
export type SeenState = Static<typeof seenState>;

/**
 * Why a node refuses to follow a leader.
 * - `undecided`: the node has followed a leader with a later term, and is checking whether that leader is still alive.
 * - `has_leader`: the leader with the later term is alive.
 * - `old_term`: the leader with the later term no longer responds, but the new leader must first reach a term that is
 *   at least as high.
 * - `other_cluster`: the node belongs to another cluster.
 */
const attachRefusal = oneOf('undecided', 'has_leader', 'old_term', 'other_cluster');
export type AttachRefusal = Static<typeof attachRefusal>;

/** Sent to a leader that the node refuses to follow. */
export const refusedAttach = {
  node: text<NodeName>(),
  reason: attachRefusal,
  /** The highest term that the node has followed. It only follows a leader with at least this term. */
  term: count<Term>(),
  /** The cluster that the node belongs to. Null if there is none yet. */
  clusterId: nullable(text()),
  /**
   * Copied from the refused `LeaderClaim`. A leader that takes over a cluster can then ignore refusals of requests that
   * it sent before the take-over began.
   */
  takesOver: optional(text()),
  /** How far the cluster's state had progressed when the node last heard about it. Absent if it never has. */
  seen: optional(seenState),
};
export type RefusedAttach = StaticFields<typeof refusedAttach>;

/**
 * A piece of output for clients that follow an attempt. `offset` is the number of bytes that the attempt wrote
 * before it.
 * - `live`: new output since the last piece.
 * - `soFar`: all stored output, for a client that has just begun to follow.
 * - `last`: the rest of the output. `closing` has the lines that Carillon adds to the recorded output.
 */
export const outputFields = {
  id: text<AttemptId>(),
  part: oneOf('live', 'soFar', 'last'),
  offset: count(),
  chunk: bytes,
  closing: bytes,
};

/** When and where a piece of output was written. On the wire, these fields must be the last ones of a message. */
export const outputPositions = {
  /** When the output was written, to be decoded by `unpackMarks`. */
  times: optional(bytes),
  /** Number of line breaks before the chunk. Absent if the executor hasn't reported all output before it. */
  linesBefore: optional(count()),
};

export type OutputPart = Messages<{ outputChunk: typeof outputFields & typeof outputPositions }>;

/** The current process of a node. */
const workerEpoch = {
  /** It has already been stored on disk. */
  epoch: count<Epoch>(),
  /** True if the machine has not been rebooted since the previous epoch. */
  sameBoot: flag,
  /**
   * The journal contains all attempts that were started in this epoch or later. Entries of earlier epochs are missing
   * if the journal was deleted, and may be missing after a reboot.
   */
  journalSince: count<Epoch>(),
};
export type WorkerEpoch = StaticFields<typeof workerEpoch>;

const ids = listOf(text<AttemptId>());

/** Messages of the leader that the actor passes to the worker unchanged. */
export const leaderRequests = {
  /**
   * Sends SIGTERM to all processes of the attempt, and SIGKILL after `graceMs`. Repeated requests have no effect.
   * Unknown IDs are ignored: if the start request arrives later, it also contains the stop request.
   */
  stopExecution: { id: text<AttemptId>(), graceMs: amount(), reason: stopReason },
  /** The results of these attempts are committed, so the node may forget the attempts. */
  committed: { ids, receipt: later(receipt) },
  /**
   * Renews this node's lease, in response to `leaseRenewal`. Ignored if `epoch` is not this node's epoch. `sentAtMs` is
   * copied from `leaseRenewal`. `lastStamp` is the highest stamp (launch number) that the leader has seen. By comparing
   * it, a node can detect that the servers were restored from an old copy, even if the node itself has run no jobs.
   */
  leaseGranted: {
    epoch: count<Epoch>(),
    sentAtMs: amount<MonoMs>(),
    lastStamp: optional(long<Stamp>()),
    /** Set if the log has recorded a handover for this node. The lease lasts this long, or until the next `attach`. */
    handoverMs: later(count()),
    /** True if the node is the only server. Nobody else can start its jobs, so the lease lasts until the next `attach`. */
    isEndless: later(flag),
    receipt: later(receipt),
  },
  /** Sets whether a client follows the output of all attempts. Reset when a leader sends `attach`. */
  watchAllOutput: { isWanted: flag },
  /**
   * The leader has recorded these attempts as lost. If one of them has not begun yet, it must not begin. If its job
   * must not overlap, it is stopped. Other running attempts continue.
   */
  giveUp: { ids },
};

export type LeaderRequest =
  | Messages<typeof leaderRequests>
  /**
   * Starts an attempt. Refused if `start.epoch` is not this node's epoch or if the term is outdated. If the attempt
   * is already known, the request is acknowledged, but the attempt is not started again.
   */
  | { readonly type: 'start'; readonly term: Term; readonly start: AttemptStart; readonly receipt?: Receipt };

/** The end of what an attempt has written so far, and the number of earlier bytes. */
const writtenOutput = record({ output: bytes, droppedBytes: count() });
export type WrittenOutput = Static<typeof writtenOutput>;

/** Messages to the dispatcher. */
export const workerEvents = {
  /**
   * The report that a node sends after `attach`. If an attempt is in none of the lists, it has never started on this
   * node, unless the node received it in an epoch before `journalSince`.
   */
  workerReport: {
    node: text<NodeName>(),
    ...workerEpoch,
    running: ids,
    /** Attempts that have ended, but whose results may not be committed yet. The results follow this report. */
    finished: ids,
    /** Attempts that were running when the node or their keeper ended. Their processes have been killed. */
    interrupted: listOf(record({ id: text<AttemptId>(), startedAtNs: long<WallNs>(), written: later(writtenOutput) })),
    seen: optional(seenState),
    /** True if the journal had a wrong checksum when the node started, so that its later records were ignored. */
    isJournalDamaged: optional(flag),
    /** The job of each running attempt, so that the leader can find those that are recorded as lost. */
    runningJobs: optional(listOf(text<JobName>())),
    /** True if the node has announced its absence. Otherwise, its lease is no longer than usual. */
    isHandingOver: later(flag),
  },
  /** Requests a renewal of the lease under which the node runs its attempts. */
  leaseRenewal: {
    node: text<NodeName>(),
    epoch: count<Epoch>(),
    /** A time of the node's monotonic clock. The leader copies it to its response, `leaseGranted`. */
    sentAtMs: amount<MonoMs>(),
    /**
     * True if the node shuts down, so the leader must send it no new attempts. To report this immediately, the node
     * sends an additional request for renewal when the shutdown begins.
     */
    isStopping: flag,
    /**
     * The progress of the attempts that run outside of the nodes. It is repeated regularly, so a lost message or a
     * new leader needs no special handling. After a change, the node sends an additional request with only this change.
     */
    outside: optional(listOf(record({ id: text<AttemptId>(), progress: outsideProgress }))),
    /** True if the node has ignored starts because it had no lease. The leader repeats them after the grant. */
    awaitsStarts: later(flag),
    /** `preparing`: the node waits for the attempts that no keeper runs. `ready`: its absence must be recorded now. */
    handover: later(oneOf('preparing', 'ready')),
    /** True while the lease has no end. Otherwise, only the response to this request or a later one can change that. */
    isEndless: later(flag),
  },
  startAcknowledged: { id: text<AttemptId>(), startedAtNs: long<WallNs>() },
  /** The node refuses the request, and has definitely not started the attempt. */
  startRefused: {
    id: text<AttemptId>(),
    node: text<NodeName>(),
    reason: oneOf('stale_term', 'other_epoch', 'stopping'),
  },
  executionFinished: {
    id: text<AttemptId>(),
    /** The job of the attempt. Null if it isn't in the journal. */
    job: nullable(text<JobName>()),
    startedAtNs: long<WallNs>(),
    finishedAtNs: long<WallNs>(),
    success: flag,
    /** The error line followed by the output, in Dkron's format. Limited to the maximum output size. */
    output: bytes,
    droppedBytes: count(),
    /** True if the attempt must not be retried. */
    isFinal: optional(flag),
    ...optionalFields(resultDetails),
    // Only stored maps have to be sorted.
    values: optional(stringMap),
  },
};
export type WorkerEvent = Messages<typeof workerEvents> | OutputPart;
export type WorkerReport = StaticFields<typeof workerEvents.workerReport>;
export type LeaseRenewal = StaticFields<typeof workerEvents.leaseRenewal>;
export type FinishedWork = StaticFields<typeof workerEvents.executionFinished>;

/** A live node that refuses to run jobs for this cluster. */
export const refusingNode = record({
  node: text<NodeName>(),
  /** `other_cluster`: the node belongs to another cluster. `has_leader`: that cluster also has a live leader. */
  reason: oneOf('other_cluster', 'has_leader'),
  /** The cluster that the node belongs to. */
  clusterId: text(),
});
export type RefusingNode = Static<typeof refusingNode>;

/** A running attempt with the latest piece of its output, as in Dkron's /v1/busy. */
export const busyAttempt = record({
  id: text<AttemptId>(),
  job: text<JobName>(),
  node: text<NodeName>(),
  runStamp: long<Stamp>(),
  attempt: count(),
  startedAtNs: long<WallNs>(),
  latestOutput: bytes,
});
export type BusyAttempt = Static<typeof busyAttempt>;

/** A request to run a job now, which a server sends to the leader. */
export const manualRun = {
  name: text<JobName>(),
  tags: nullable(stringMap),
  origin,
  by: optional(requester),
  /** Whether the run is recorded as skipped if no node is found. */
  notesRefusal: optional(flag),
  input: optional(
    record({
      params: stringMap,
      command: optional(text()),
      env: optional(text()),
      node: optional(text<NodeName>()),
      isByOperator: optional(constant(true)),
    }),
  ),
  /** The client's `Idempotency-Key`. */
  key: optional(text()),
  /** Upgrading from 0.13: that release repeats the latest run on these nodes, as a part of this series. */
  nodes: optional(listOf(text<NodeName>())),
  series: optional(runSeries),
  permission: optional(startPermission),
};
export type ManualRun = Omit<StaticFields<typeof manualRun>, 'origin'>;
