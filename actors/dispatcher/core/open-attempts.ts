import { assert } from '../../../src/common/assert.ts';
import {
  type AttemptId,
  type JobName,
  type MonoMs,
  monoMs,
  type NodeName,
  type Stamp,
  type WallNs,
} from '../../../src/common/units.ts';
import { runsOutsideNodes } from '../../../src/state/jobs/executors.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import type { Worker } from '../../../src/state/nodes/targets.ts';
import { lostWithKeeper } from '../../../src/state/runs/attempts/endings.ts';
import type { WorkerReport, WrittenOutput } from '../../../src/state/runs/attempts/node-messages.ts';
import type { AttemptStateName } from '../../../src/state/runs/records.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { NodeRecord, Nodes } from './nodes.ts';
import type { Effect, OpenAttempt } from './types.ts';

export const limits = {
  /**
   * After `leaseMs`, the leader waits this long until it records the attempt as lost, so that the node has time to
   * kill it.
   */
  leaseGraceMs: 10_000,
  /**
   * Before it records a loss, the leader waits at most this long until the servers have read what the node had sent. It
   * is longer than the time after which a hung thread is restarted.
   */
  unreadInputMs: 30_000,
  /**
   * If a node hasn't confirmed a request to start an attempt within this time, other nodes are preferred for new
   * attempts.
   */
  unresponsiveNodeMs: 300,
  /**
   * Maximum number of unconfirmed requests to start an attempt that are sent to nodes again at a time, oldest first.
   */
  maxStartResendsPerTurn: 256,
} as const;

/** Thousands of starts may be unacknowledged, so silent nodes are only searched at this interval. */
const CHECK_INTERVAL_MS = 50;
const RESEND_START_MS = 1_000;
/** Stop requests only get lost if a connection breaks, so they are repeated less often than start messages. */
const RESEND_STOP_MS = 5_000;

/**
 * The attempts that the state lists as open. A start message is repeated until the node acknowledges it, and a stop
 * request until the attempt has ended.
 */
export class OpenAttempts {
  readonly #byId = new Map<AttemptId, OpenAttempt>();
  readonly #byNode = new Map<NodeName, Set<OpenAttempt>>();
  /** Attempts whose start message is not acknowledged, ordered by the time when it was last sent. */
  readonly #unacknowledged = new Set<OpenAttempt>();
  /** Attempts that were asked to stop and have not ended, ordered by the time of the last request. */
  readonly #stopping = new Set<OpenAttempt>();
  /** Attempts that run outside of the nodes. Another node can continue to watch them. */
  readonly #outside = new Set<OpenAttempt>();
  readonly #nodes: Nodes;
  /** The nodes that have responded since the last search for silent ones, and those that it has found. */
  readonly #responded = new Set<NodeRecord>();
  readonly #silent = new Set<NodeRecord>();
  #resendPausedUntilMs = monoMs(Number.NEGATIVE_INFINITY);
  #checkedAtMs = Number.NEGATIVE_INFINITY;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  get size(): number {
    return this.#byId.size;
  }

  get(id: AttemptId): OpenAttempt | undefined {
    return this.#byId.get(id);
  }

  values(): Iterable<OpenAttempt> {
    return this.#byId.values();
  }

  on(node: NodeName): Iterable<OpenAttempt> {
    return this.#byNode.get(node) ?? [];
  }

  get outside(): ReadonlySet<OpenAttempt> {
    return this.#outside;
  }

  /**
   * Called when a node, or a new process of the same node, takes over an attempt that runs outside of the nodes. The
   * state still contains the node that has started it.
   */
  move(
    { start, host, phase, startedAtNs, begunAtNs, leasedAtMs }: OpenAttempt,
    to: Pick<Worker, 'node' | 'epoch'>,
  ): OpenAttempt {
    const moved = this.add({ ...start, node: to.node, epoch: to.epoch }, host, true, leasedAtMs);
    moved.begunAtNs = begunAtNs ?? (phase === 'running' ? startedAtNs : start.assignedAtNs);
    return moved;
  }

  /** Adds an attempt. If the same one was assigned to an earlier process of its node, that entry is replaced. */
  add(start: AttemptStart, host: string | undefined, isPossiblySent: boolean, leasedAtMs: number): OpenAttempt {
    this.drop(start.id);
    const attempt: OpenAttempt = {
      start,
      host,
      phase: 'starting',
      isPossiblySent,
      reassignedEpoch: null,
      sentAtMs: null,
      firstSentAtMs: null,
      leasedAtMs,
      isHeld: false,
      stopSentAtMs: null,
      startedAtNs: start.assignedAtNs,
      begunAtNs: null,
      latestOutput: new Uint8Array(0),
      ended: null,
      isInterrupted: false,
      isRecordedLost: false,
      isUnheard: false,
    };
    this.#byId.set(start.id, attempt);
    this.#byNode.set(start.node, (this.#byNode.get(start.node) ?? new Set()).add(attempt));
    if (runsOutsideNodes(start)) this.#outside.add(attempt);
    const node = this.#nodes.of(start.node);
    node.openCount += 1;
    node.load.count(host, 'starting', 1);
    return attempt;
  }

  drop(id: AttemptId): void {
    const attempt = this.#byId.get(id);
    if (attempt === undefined) return;
    this.#unacknowledged.delete(attempt);
    this.#stopping.delete(attempt);
    this.#outside.delete(attempt);
    this.#byId.delete(id);
    const others = this.#byNode.get(attempt.start.node);
    if (others?.delete(attempt) === true && others.size === 0) this.#byNode.delete(attempt.start.node);
    const node = this.#nodes.of(attempt.start.node);
    node.openCount -= 1;
    node.load.count(attempt.host, attempt.phase, -1);
    if (attempt.phase === 'ending') node.endingCount -= 1;
  }

  /**
   * Marks an attempt as interrupted, because its node restarted while it ran. Returns false if the state doesn't list
   * the attempt as open.
   */
  interrupted(id: AttemptId): boolean {
    const attempt = this.#byId.get(id);
    if (attempt !== undefined) attempt.isInterrupted = true;
    return attempt !== undefined;
  }

  /**
   * Called when the end of an attempt was committed. Returns its node, which may now forget the attempt. Returns
   * null if the attempt was recorded as lost but may still be running, because its node will then report the real end
   * later.
   */
  ended(id: AttemptId, outcome: AttemptStateName): NodeName | null {
    const attempt = this.#byId.get(id);
    this.drop(id);
    return attempt === undefined || (outcome === 'lost' && !attempt.isInterrupted) ? null : attempt.start.node;
  }

  clear(): void {
    for (const id of [...this.#byId.keys()]) this.drop(id);
  }

  /** Called when a start message was sent, for the first time or again. */
  sent(attempt: OpenAttempt, nowMs: MonoMs): void {
    attempt.isPossiblySent = true;
    attempt.sentAtMs = nowMs;
    attempt.firstSentAtMs ??= nowMs;
    this.#unacknowledged.delete(attempt);
    if (attempt.phase === 'starting') this.#unacknowledged.add(attempt);
  }

  /**
   * Called if a start message can't be sent, because the node is not connected. When the node reports again, the report
   * shows whether an earlier start message arrived.
   */
  unsent(attempt: OpenAttempt): void {
    attempt.sentAtMs = null;
    attempt.firstSentAtMs = null;
    this.#unacknowledged.delete(attempt);
  }

  /** Sets when the latest stop request was sent. Null if none was sent, or if it is no longer needed. */
  stopSent(attempt: OpenAttempt, nowMs: MonoMs | null): void {
    attempt.stopSentAtMs = nowMs;
    this.#stopping.delete(attempt);
    if (nowMs !== null) this.#stopping.add(attempt);
  }

  jobRenamed(from: JobName, to: JobName): void {
    for (const attempt of this.#byId.values()) {
      const { start } = attempt;
      if (start.job === from) attempt.start = { ...start, job: to, startedAs: start.startedAs ?? from };
    }
  }

  advance(attempt: OpenAttempt, phase: 'running' | 'ending'): void {
    const node = this.#nodes.of(attempt.start.node);
    node.endingCount += Number(phase === 'ending') - Number(attempt.phase === 'ending');
    this.#responded.add(node);
    node.load.count(attempt.host, phase, 1);
    node.load.count(attempt.host, attempt.phase, -1);
    attempt.phase = phase;
    this.#unacknowledged.delete(attempt);
    if (phase === 'ending') this.stopSent(attempt, null);
  }

  /**
   * Finds nodes that don't acknowledge starts. If a process or machine is frozen, its connections stay open for several
   * seconds, but it starts no work until it resumes. Returns true if an unreachable node responds again.
   */
  findSilentNodes(nowMs: MonoMs): boolean {
    if (nowMs - this.#checkedAtMs < CHECK_INTERVAL_MS) return false;
    this.#checkedAtMs = nowMs;
    const silent = [...this.#silent].filter(({ status }) => status === 'reported');
    const unreachable = silent.filter(this.#nodes.isUnreachable);
    for (const node of silent) node.silentSinceMs = null;
    for (const node of this.#responded) node.respondedAtMs = nowMs;
    this.#silent.clear();
    this.#responded.clear();
    for (const { start, firstSentAtMs } of this.#unacknowledged) {
      const node = this.#nodes.of(start.node);
      const sinceMs = Math.max(firstSentAtMs ?? nowMs, node.respondedAtMs);
      if (node.status !== 'reported' || nowMs - sinceMs < limits.unresponsiveNodeMs) continue;
      node.silentSinceMs = monoMs(Math.min(sinceMs, node.silentSinceMs ?? sinceMs));
      this.#silent.add(node);
    }
    return unreachable.some(({ silentSinceMs }) => silentSinceMs === null);
  }

  /** Returns the attempts whose start message must be sent again. Their number per second is limited. */
  takeUnacknowledged(nowMs: MonoMs): OpenAttempt[] {
    const due: OpenAttempt[] = [];
    if (nowMs < this.#resendPausedUntilMs) return due;
    for (const attempt of this.#unacknowledged) {
      if (resendAtMs(attempt) > nowMs || due.length === limits.maxStartResendsPerTurn) break;
      due.push(attempt);
    }
    if (due.length > 0) this.#resendPausedUntilMs = monoMs(nowMs + RESEND_START_MS);
    return due;
  }

  nextResendMs(): MonoMs | null {
    for (const attempt of this.#unacknowledged) {
      return monoMs(Math.max(resendAtMs(attempt), this.#resendPausedUntilMs));
    }
    return null;
  }

  /** Returns the attempts whose stop request must be sent again. */
  findDueStops(nowMs: MonoMs): OpenAttempt[] {
    const due: OpenAttempt[] = [];
    for (const attempt of this.#stopping) {
      if (restopAtMs(attempt) > nowMs) break;
      due.push(attempt);
    }
    return due;
  }

  nextRestopMs(): MonoMs | null {
    for (const attempt of this.#stopping) return restopAtMs(attempt);
    return null;
  }

  check(): void {
    for (const [id, { start, ended, phase }] of this.#byId) {
      assert(start.id === id, 'an attempt must be stored under its own ID');
      assert(ended === null || phase === 'ending', 'only an ending attempt may have a result');
    }
    const onNodes = [...this.#nodes.all()].reduce((sum, { openCount }) => sum + openCount, 0);
    assert(onNodes === this.#byId.size, 'each attempt must be counted on its node');
    const ending = [...this.#byId.values()].filter(({ phase }) => phase === 'ending').length;
    const endingOnNodes = [...this.#nodes.all()].reduce((sum, { endingCount }) => sum + endingCount, 0);
    assert(endingOnNodes === ending, 'each ending attempt must be counted on its node');
    let lastMs = Number.NEGATIVE_INFINITY;
    for (const attempt of this.#unacknowledged) {
      assert(this.#byId.get(attempt.start.id) === attempt, 'only an open attempt may wait for an acknowledgement');
      assert(
        attempt.phase === 'starting' && attempt.sentAtMs !== null,
        'only a sent start may wait for an acknowledgement',
      );
      assert(resendAtMs(attempt) >= lastMs, 'unacknowledged starts must be sorted by age');
      lastMs = resendAtMs(attempt);
    }
    for (const attempt of this.#stopping) {
      assert(this.#byId.get(attempt.start.id) === attempt, 'only an open attempt may be stopped');
      assert(
        attempt.start.stop !== null && attempt.phase !== 'ending',
        'only an attempt with a stop request may be stopped',
      );
    }
  }
}

const restopAtMs = ({ stopSentAtMs }: OpenAttempt): MonoMs => monoMs((stopSentAtMs ?? 0) + RESEND_STOP_MS);
const resendAtMs = ({ sentAtMs }: OpenAttempt): MonoMs => monoMs((sentAtMs ?? 0) + RESEND_START_MS);

/**
 * An attempt counts as lost if its node has not renewed the lease for this long. By then the node itself has stopped
 * all jobs that must not run twice.
 */
export const giveUpTimeoutMs = nodeLimits.leaseMs + limits.leaseGraceMs;

/**
 * Decides when the attempts of a silent node count as lost. Each node renews one lease for everything that it runs.
 * An attempt gets at least one full lease from when it was opened, or from when this leader began.
 *
 * Only the time in which the leader was awake counts. If the leader's process was suspended for a minute, no renewal
 * could be received, and every lease would seem to have expired. So the time of a suspension counts as one renewal
 * interval at most.
 *
 * The dispatcher can also be awake while the thread or the server that reads the node's connection is behind. So a lease
 * only expires when all that the node had delivered by its end has been read.
 */
export class Leases {
  #awakeMs = 0;
  #lookedAtMs: MonoMs | null = null;
  /** When the first lease expires, measured like `awakeMs`. Null if this must be computed again. */
  #nextEndMs: number | null = null;
  /** The latest request to read the input of each node whose lease has ended. `atMs` is measured like `awakeMs`. */
  readonly #reads = new Map<NodeName, { readonly atMs: number; isDone: boolean }>();
  readonly #nodes: Nodes;
  readonly #isHeld: (node: NodeName) => boolean;

  /** `isHeld`: whether the lease of a node currently needs no renewals. */
  constructor(nodes: Nodes, isHeld: (node: NodeName) => boolean) {
    this.#nodes = nodes;
    this.#isHeld = isHeld;
  }

  /**
   * Called when this node starts leading or has missed state changes. All leases then begin again at their full length.
   */
  restart(nowMs: MonoMs): void {
    for (const node of this.#nodes.all()) node.renewedAtMs = null;
    this.#reads.clear();
    this.#nextEndMs = null;
    this.#lookedAtMs = nowMs;
  }

  /**
   * How long this leader has been awake, in ms: the time in which its process was suspended hardly counts. Leases are
   * measured with this clock.
   */
  awakeMs(nowMs: MonoMs): number {
    const passedMs = nowMs - (this.#lookedAtMs ?? nowMs);
    this.#awakeMs += Math.min(passedMs, nodeLimits.leaseRenewMs + scheduleLimits.punctualMs);
    this.#lookedAtMs = nowMs;
    return this.#awakeMs;
  }

  renewed(nowMs: MonoMs, node: NodeName): void {
    this.#nodes.of(node).renewedAtMs = this.awakeMs(nowMs);
    this.#reads.delete(node);
  }

  /** Called when the effect `readInput` with this `atMs` is complete for a node. */
  inputRead(node: NodeName, atMs: number): void {
    const read = this.#reads.get(node);
    if (read?.atMs !== atMs) return;
    read.isDone = true;
    this.#nextEndMs = this.#awakeMs;
  }

  /**
   * Returns the attempts whose lease has expired. Attempts that are ending, that certainly never started, or that
   * run outside of the nodes, don't need a lease.
   */
  takeExpired(nowMs: MonoMs, attempts: Iterable<OpenAttempt>, out: Effect[]): OpenAttempt[] {
    const awakeMs = this.awakeMs(nowMs);
    this.#nextEndMs ??= awakeMs + giveUpTimeoutMs;
    if (awakeMs < this.#nextEndMs) return [];
    const ended: OpenAttempt[] = [];
    const unread: NodeName[] = [];
    this.#nextEndMs = null;
    for (const attempt of attempts) {
      if (attempt.isHeld && !attempt.isPossiblySent) continue;
      if (attempt.phase === 'ending' || attempt.reassignedEpoch !== null || attempt.isUnheard) continue;
      if (runsOutsideNodes(attempt.start) || this.#isHeld(attempt.start.node)) continue;
      const endMs = this.#endMsOf(attempt, unread);
      if (endMs <= awakeMs) ended.push(attempt);
      else this.#nextEndMs = Math.min(endMs, this.#nextEndMs ?? endMs);
    }
    for (const [node, { isDone, atMs }] of this.#reads)
      if (isDone || atMs + limits.unreadInputMs <= awakeMs) this.#reads.delete(node);
    if (unread.length > 0) out.push({ type: 'readInput', nodes: unread, atMs: awakeMs });
    return ended;
  }

  /** When the attempt counts as lost if nothing more arrives. Adds its node to `unread` if its input must be read first. */
  #endMsOf({ start: { node }, leasedAtMs }: OpenAttempt, unread: NodeName[]): number {
    const endMs = Math.max(this.#nodes.of(node).renewedAtMs ?? leasedAtMs, leasedAtMs) + giveUpTimeoutMs;
    if (endMs > this.#awakeMs) return endMs;
    const read = this.#reads.get(node);
    if (read === undefined) {
      this.#reads.set(node, { atMs: this.#awakeMs, isDone: false });
      unread.push(node);
      return this.#awakeMs + limits.unreadInputMs;
    }
    if (!read.isDone) return read.atMs + limits.unreadInputMs;
    // If the lease has ended after the request, another one follows in the next turn.
    return endMs <= read.atMs ? endMs : this.#awakeMs + 1;
  }

  /**
   * When `takeExpired` must be called next. It must be called frequently, because only a long time between two calls
   * shows that this process was suspended.
   */
  nextDeadline(): MonoMs | null {
    if (this.#lookedAtMs === null) return null;
    const untilEndMs = (this.#nextEndMs ?? this.#awakeMs + giveUpTimeoutMs) - this.#awakeMs;
    return monoMs(this.#lookedAtMs + Math.min(nodeLimits.leaseRenewMs, Math.max(0, untilEndMs)));
  }
}

/** The result of comparing one open attempt with the report of its worker. */
type Verdict =
  | { readonly type: 'runs' }
  /**
   * Nothing to do: the end of the attempt, or its assignment to a new process of the node, is already being recorded.
   */
  | { readonly type: 'settled' }
  /** The current process of the node hasn't received the start message, so the message is sent again. */
  | { readonly type: 'send' }
  /** The node restarted before it had begun the attempt, so the attempt is assigned to the node's new process. */
  | { readonly type: 'again' }
  /** The attempt runs outside of the node, whose new process must watch it. */
  | { readonly type: 'watch' }
  /** The attempt may have run, and nobody can find out how it ended. */
  | { readonly type: 'lost'; readonly startedAtNs: WallNs; readonly why: string; readonly written?: WrittenOutput };

const unaccounted = "may have been running before its node's journal begins";
export const rolledBack = 'may have run before the cluster came back from an older copy of its data';
const restarted = 'was running when its node was restarted';
const unstarted = 'was not running when its node returned';
const rebooted = 'may have been running when its machine was restarted';
const damaged = "has no result in its node's journal, which was damaged when the node started again";

/**
 * Compares open attempts with a worker's report. A worker writes each start to its journal before the work begins, so
 * an attempt that is missing in the journal never began and can safely be started. This is only certain until the
 * machine reboots. After a power failure, the disk may have lost writes that it had confirmed.
 */
export function judgeReport(
  report: WorkerReport,
  isUnknown: (stamp: Stamp) => boolean,
): (attempt: OpenAttempt) => Verdict {
  const running = new Set(report.running);
  const finished = new Set(report.finished);
  const interrupted = new Map(report.interrupted.map((item) => [item.id, item]));
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  const judge = (attempt: OpenAttempt): Verdict => {
    const { start, startedAtNs, phase } = attempt;
    if (phase === 'ending' || attempt.reassignedEpoch === report.epoch || finished.has(start.id))
      return { type: 'settled' };
    if (running.has(start.id)) return { type: 'runs' };
    if (attempt.isRecordedLost) return { type: 'lost', startedAtNs, why: unaccounted };
    const cutOff = interrupted.get(start.id);
    if (cutOff !== undefined) {
      const why = start.epoch === report.epoch ? lostWithKeeper : restarted;
      return { type: 'lost', startedAtNs: cutOff.startedAtNs, why, ...(cutOff.written && { written: cutOff.written }) };
    }
    if (isUnknown(start.stamp)) return { type: 'lost', startedAtNs, why: rolledBack };
    // The start may be hours old by now, so it is up to a rerun.
    if (attempt.isUnheard && (phase === 'starting' || start.epoch !== report.epoch))
      return { type: 'lost', startedAtNs, why: unstarted };
    // If a running attempt is missing in the report, its end is committed and the worker has forgotten it. The
    // dispatcher is about to receive the committed change.
    if (start.epoch === report.epoch) return { type: phase === 'running' ? 'settled' : 'send' };
    if (runsOutsideNodes(start)) return { type: 'watch' };
    if (!attempt.isPossiblySent || attempt.reassignedEpoch !== null) return { type: 'again' };
    const isAccountedFor = start.epoch >= report.journalSince && start.epoch < report.epoch;
    if (isAccountedFor && report.sameBoot) return { type: 'again' };
    return { type: 'lost', startedAtNs, why: report.sameBoot ? unaccounted : rebooted };
  };
  if (report.isJournalDamaged !== true) return judge;
  return (attempt) => {
    const verdict = judge(attempt);
    return verdict.type === 'lost' && verdict.why !== rolledBack ? { ...verdict, why: damaged } : verdict;
  };
}
