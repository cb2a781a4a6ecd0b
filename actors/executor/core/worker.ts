import { assert, assertNever } from '../../../src/common/assert.ts';
import {
  type AttemptId,
  earliestOf,
  type MonoMs,
  monoMs,
  type Now,
  type Term,
  wallNs,
} from '../../../src/common/units.ts';
import { decodeUtf8 } from '../../../src/encoding/json-reader.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import { explainEnding } from '../../../src/state/outputs/explain-ending.ts';
import {
  createNotStartedOutput,
  getRetainedBytes,
  isBrief,
  journalFullOutputs,
  stoppedBeforeStart,
  unstartableOutput,
} from '../../../src/state/outputs/outputs.ts';
import type { RefusedAttach, WorkerEvent } from '../../../src/state/runs/attempts/node-messages.ts';
import type { OutsideProgress } from '../../../src/state/runs/attempts/outside-progress.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { WorkerHandover } from './handover.ts';
import { judgeEnd } from './interruption.ts';
import { JournalWriter } from './journal-writer.ts';
import { type LeaderClaim, LeaderFence } from './leader-fence.ts';
import { executorLimits } from './limits.ts';
import { LiveOutput, type Written } from './live-output.ts';
import { NewestSeenState } from './seen-state.ts';
import { StartQueue } from './start-queue.ts';
import {
  acknowledgementOf,
  checkTracked,
  createClosingLines,
  createWorkEnd,
  entryOf,
  type Finished,
  isOpen,
  isStop,
  LeasedWork,
  needsLease,
  ResultRetransmission,
  reportOf,
  type StopCause,
  type TrackedAttempt,
  tracesOf,
  trackedFrom,
} from './tracked-attempts.ts';
import type {
  AdoptedAttempt,
  EndedInput,
  JournalContents,
  JournalEntry,
  JournalWrite,
  WorkEnd,
  WorkerEffect,
  WorkerInput,
  WorkerOptions,
} from './types.ts';

export const limits = {
  /** Longest time that a stopping node waits until the leader has committed its last results. */
  lastResultsMs: 1_000,
} as const;

/**
 * `renew`: the leader must now be requested to renew the lease. `over`: the lease has expired, so attempts that need
 * it are stopped.
 */
type LeaseStep = 'none' | 'renew' | 'over';

type LeaseGrant = Extract<WorkerInput, { type: 'leaseGranted' }>;

const ENDLESS = monoMs(Number.POSITIVE_INFINITY);

/**
 * Tracks the lease that the leader grants to this node. The lease begins when the node sends the request for it, so it
 * expires earlier on the node than on the leader. When the leader launches a job again elsewhere, this node has
 * therefore already stopped that job.
 */
class WorkerLease {
  /** When the lease ends. Null if the node has no lease. */
  #endMs: MonoMs | null = null;
  /** When to request the next renewal of the lease. Null if no leader is known. */
  #renewAtMs: MonoMs | null = null;
  /**
   * Until when the node waits for a last renewal of a lease that expired while this process was suspended. The leader
   * may have been suspended too, and can then still renew the lease.
   */
  #askedUntilMs: MonoMs | null = null;
  #shortenedAtMs = Number.NEGATIVE_INFINITY;
  #requestedAtMs = Number.NEGATIVE_INFINITY;

  get isEndless(): boolean {
    return this.#endMs === ENDLESS;
  }

  /** Null if the node has no lease, or one without an end. */
  get endMs(): MonoMs | null {
    return this.isEndless ? null : this.#endMs;
  }

  isHeld(nowMs: MonoMs): boolean {
    return this.#endMs !== null && nowMs < this.#endMs;
  }

  /**
   * True if the lease has expired, but the worker has not reacted yet, because this process was suspended. The leader
   * may have recorded attempts as lost that have not begun on this node. These attempts must not begin.
   */
  isLapsed(nowMs: MonoMs): boolean {
    return this.#endMs !== null && nowMs >= this.#endMs;
  }

  /** Called when this node has requested the leader to renew the lease. */
  renewed(nowMs: MonoMs): void {
    this.#requestedAtMs = nowMs;
    this.#renewAtMs = monoMs(nowMs + nodeLimits.leaseRenewMs);
  }

  /** Gives up the lease, and stops renewing it. */
  release(): void {
    this.#endMs = null;
    this.#renewAtMs = null;
    this.#askedUntilMs = null;
  }

  /** Called when an attempt is accepted. The leader gives it a full lease, so a short one needs no renewal. */
  resume(nowMs: MonoMs): void {
    this.#renewAtMs ??= monoMs(nowMs + nodeLimits.leaseRenewMs);
  }

  /** Called when a new term has begun. The lease isn't renewed until the leader of this term is known. */
  leaderUnknown(): void {
    this.#renewAtMs = null;
  }

  /** Continues the lease of a keeper. If there are several, the shortest one applies. */
  adopt(nowMs: MonoMs, leaseMs: number | null): void {
    this.#endMs = monoMs(Math.min(this.#endMs ?? ENDLESS, nowMs + (leaseMs ?? ENDLESS)));
  }

  /** Gives up any extension, including those that are still on their way. */
  shorten(nowMs: MonoMs): void {
    this.#shortenedAtMs = nowMs;
    if (this.#endMs !== null) this.#endMs = monoMs(Math.min(this.#endMs, nowMs + nodeLimits.leaseMs));
  }

  /** Called when the leader has renewed the lease, which this node had requested at `sentAtMs`. */
  granted({ sentAtMs, handoverMs = 0, isEndless }: LeaseGrant, nowMs: MonoMs): void {
    // A later request may have told the leader that this node has no endless lease.
    const offeredMs = isEndless === true && sentAtMs >= this.#requestedAtMs ? ENDLESS : handoverMs;
    const extendedMs = sentAtMs < this.#shortenedAtMs ? 0 : offeredMs;
    const endMs = monoMs(sentAtMs + Math.max(nodeLimits.leaseMs, extendedMs));
    if (endMs <= nowMs || (this.#endMs !== null && endMs <= this.#endMs)) return;
    this.#endMs = endMs;
    this.#askedUntilMs = null;
  }

  tick(nowMs: MonoMs): LeaseStep {
    const untilMs = this.#askedUntilMs ?? this.#endMs;
    if (this.#endMs !== null && untilMs !== null && untilMs <= nowMs) {
      const isLate = nowMs - untilMs > scheduleLimits.punctualMs;
      if (this.#askedUntilMs !== null || !isLate || this.#renewAtMs === null) {
        this.#endMs = null;
        this.#askedUntilMs = null;
        return 'over';
      }
      this.#askedUntilMs = monoMs(nowMs + scheduleLimits.punctualMs);
      return 'renew';
    }
    return this.#renewAtMs !== null && this.#renewAtMs <= nowMs ? 'renew' : 'none';
  }

  nextDeadline(): MonoMs | null {
    return earliestOf([this.#askedUntilMs ?? this.endMs, this.#renewAtMs]);
  }
}

/**
 * The shutdown of a node. For `drainMs`, attempts that the leader has assigned to the node may still begin and finish
 * normally. After that, they are stopped.
 */
class WorkerStop {
  #phase: 'none' | 'draining' | 'ending' | 'done' = 'none';
  /** When the attempts that are still running will be stopped. */
  #drainUntilMs = monoMs(0);
  /** Until when the node waits for the commit of its last results. Null while attempts are running. */
  #resultsUntilMs: MonoMs | null = null;

  /** Begins the shutdown. Further calls can only shorten the time in which attempts may finish. */
  begin(nowMs: MonoMs, drainMs: number): void {
    const untilMs = monoMs(nowMs + drainMs);
    if (this.#phase === 'none') this.#drainUntilMs = untilMs;
    else if (this.#phase === 'draining') this.#drainUntilMs = monoMs(Math.min(untilMs, this.#drainUntilMs));
    if (this.#phase === 'none') this.#phase = 'draining';
  }

  get isWanted(): boolean {
    return this.#phase !== 'none';
  }

  /** Called when a handover is cancelled. If the time is already over, the attempts that it spared must be stopped. */
  resumeDrain(): void {
    if (this.#phase === 'ending') this.#phase = 'draining';
  }

  get isDone(): boolean {
    return this.#phase === 'done';
  }

  canBegin(nowMs: MonoMs): boolean {
    return this.#phase === 'none' || (this.#phase === 'draining' && nowMs < this.#drainUntilMs);
  }

  /** Returns true once, when the remaining attempts must be stopped. */
  tryEndDrain(nowMs: MonoMs): boolean {
    if (this.#phase !== 'draining' || nowMs < this.#drainUntilMs) return false;
    this.#phase = 'ending';
    return true;
  }

  /**
   * Called when nothing runs any more. Returns true if the shutdown is complete. A leader that stops loses the results
   * that it has collected, so the node waits briefly until it can send them to the next one.
   */
  tryFinish(nowMs: MonoMs, awaitsCommits: boolean): boolean {
    this.#resultsUntilMs ??= monoMs(nowMs + limits.lastResultsMs);
    if (awaitsCommits && nowMs < this.#resultsUntilMs) return false;
    this.#phase = 'done';
    return true;
  }

  /** Called while the shutdown waits for attempts or for the journal. */
  postpone(): void {
    this.#resultsUntilMs = null;
  }

  nextDeadline(): MonoMs | null {
    if (this.isDone) return null;
    return earliestOf([this.#phase === 'draining' ? this.#drainUntilMs : null, this.#resultsUntilMs]);
  }
}

/**
 * Runs attempts on a node, and ensures that no attempt runs twice and no result gets lost.
 *
 * 1. The leader's dispatcher attaches. The worker sends a report of everything that it runs or has finished.
 * 2. A start request arrives. It is first written to the journal on disk. Only then the attempt begins and the
 *    request is acknowledged. So if the journal has no record of an attempt, it has never begun, and the leader may
 *    start it elsewhere.
 * 3. The attempt ends. The result is sent repeatedly until the leader reports that it is committed. Only then is it
 *    removed from the journal.
 *
 * The worker handles these failures:
 * - A start request arrives twice, because the acknowledgement got lost. The second request is only acknowledged.
 * - A start request was delayed in the network. If it comes from an earlier leader (`term`) or was meant for an earlier
 *   process of this node (`epoch`), it is refused.
 * - The node restarts. The journal shows which attempts were running. Those that a keeper still has are taken over.
 *   The processes of the others are killed, and the leader records them as lost.
 * - The node loses contact with the leader, which then launches the job elsewhere. Jobs whose concurrency is limited
 *   are stopped here as soon as the lease ends. All other attempts continue. If this process is dead or frozen by
 *   then, a separate process stops them: the guard.
 * - The servers were restored from an old copy. `LeaderFence` decides whether to follow them.
 */
export class Worker {
  readonly #options: WorkerOptions;
  readonly #attempts: Map<AttemptId, TrackedAttempt>;
  readonly #journal = new JournalWriter();
  readonly #starts: StartQueue;
  readonly #live = new LiveOutput();
  readonly #progress = new Map<AttemptId, OutsideProgress>();
  /** The attempts whose progress has changed since the last renewal of the lease. */
  readonly #newProgress = new Set<AttemptId>();
  #allProgressSentAtMs = Number.NEGATIVE_INFINITY;
  /** True if a start was ignored because this outbound agent had released its lease. */
  #awaitsStarts = false;
  /** Whether an attempt that needs the lease was accepted since its last renewal. */
  #hasAccepted = false;
  readonly #resends = new ResultRetransmission();
  readonly #lease = new WorkerLease();
  readonly #leased = new LeasedWork();
  /** The end of the lease that the guard knows. Null if the guard has nothing to do. */
  #guardedUntilMs: MonoMs | null = null;
  readonly #fence: LeaderFence;
  readonly #seen: NewestSeenState;
  /** True if the dispatcher of the current term has contacted this node, so that messages can be sent to it. */
  #attached = false;
  readonly #stop = new WorkerStop();
  readonly #handover: WorkerHandover;
  /** True if a keeper has died since the last report. */
  #hasLosses = false;

  constructor(options: WorkerOptions, contents: JournalContents) {
    assert(options.epoch > contents.epoch, 'the epoch must increase with each start of the node');
    assert(options.journalSince <= options.epoch, 'the journal must not be newer than the current epoch');
    this.#options = options;
    this.#handover = new WorkerHandover(options.drainMs);
    this.#fence = new LeaderFence(contents.term, contents.clusterId);
    this.#seen = new NewestSeenState(
      contents.seen,
      contents.entries.map(({ id }) => id),
    );
    this.#starts = new StartQueue(options.processExecutors);
    // The leader lets this node or another one watch the attempts that run outside of the nodes again.
    const runsOutside = ({ executor, end }: JournalEntry): boolean =>
      end === null && options.outsideExecutors.has(executor);
    for (const { id } of contents.entries.filter(runsOutside)) this.#journal.add({ type: 'forget', id });
    const own = contents.entries.filter((entry) => !runsOutside(entry));
    this.#attempts = new Map(own.map((entry) => [entry.id, trackedFrom(entry)]));
  }

  step(input: WorkerInput, now: Now, out: WorkerEffect[]): void {
    if ('receipt' in input && input.receipt !== undefined) {
      this.#seen.keep(input.receipt);
      // A renewal isn't worth a write. The receipt of a start is stored before the attempt begins.
      if (input.type !== 'leaseGranted') this.#journal.addLazily(this.#leaderRecord(), now.monoMs);
    }
    switch (input.type) {
      case 'attach':
        this.#attach(input.term, input.clusterId ?? null, now, out);
        break;
      case 'start':
        this.#start(input.term, input.start, now, out);
        break;
      case 'stopExecution':
        this.#stopAttempt(input.id, input.reason, input.graceMs, out);
        break;
      case 'committed':
        this.#committed(input.ids, now, out);
        break;
      case 'leaseGranted':
        if (input.epoch !== this.#options.epoch) break;
        this.#lease.granted(input, now.monoMs);
        if (input.handoverMs !== undefined) this.#handover.confirmed(input.sentAtMs);
        this.#extendGuard(now, out);
        this.#fence.leaderAnswered(input.sentAtMs);
        if (input.lastStamp !== undefined) this.#seen.stampSeen(input.lastStamp);
        break;
      case 'giveUp':
        for (const id of input.ids) this.#giveUp(id, out);
        break;
      case 'journalled':
        this.#journalled(now, out);
        break;
      case 'journalFull':
        this.#journalFull(journalFullOutputs[input.lacks], now, out);
        break;
      case 'watchOutput':
        if (isOpen(this.#attempts.get(input.id)?.phase ?? 'finished'))
          this.#live.watch(input.id, input.written, (part) => this.#send(part, out));
        break;
      case 'unwatchOutput':
        this.#live.unwatchOne(input.id);
        break;
      case 'watchAllOutput':
        this.#live.watchAll(input.isWanted);
        break;
      case 'processStarted':
        this.#processStarted(input.id, input.process, now);
        break;
      case 'output':
        this.#output(input.id, input.chunk, now);
        break;
      case 'progress':
        if (this.#attempts.get(input.id)?.phase !== 'running') break;
        this.#progress.set(input.id, input.progress);
        this.#newProgress.add(input.id);
        break;
      case 'ended':
        this.#ended(input, now, out);
        break;
      case 'tracesRemoved':
        this.#journal.addLazily({ type: 'forget', id: input.id }, now.monoMs);
        break;
      case 'adopt':
        for (const attempt of input.attempts) this.#adopt(attempt, now);
        this.#extendGuard(now, out);
        break;
      case 'kept':
        this.#kept(input.id);
        break;
      case 'keeperLost':
        this.#keeperLost(input.id, input.written);
        break;
      case 'outputFound':
        this.#outputFound(input.id, input.written);
        break;
      case 'outputSkipped':
        this.#live.skip(input.id, input.output);
        break;
      case 'handOver':
        this.#handOver(now, out);
        break;
      case 'stop':
        this.#cancelHandover();
        this.#beginStop(input.drainMs ?? this.#options.drainMs, now, out);
        break;
      case 'tick':
        this.#tick(now, out);
        break;
      default:
        assertNever(input);
    }
  }

  /** Decides whether to follow a leader. Must be called before each `attach`. */
  judge(claim: LeaderClaim, now: Now, out: WorkerEffect[]): 'follow' | RefusedAttach {
    const before = this.#fence.clusterId;
    const verdict = this.#fence.judge(claim, now.monoMs);
    const { term, clusterId } = this.#fence;
    // If another cluster has taken over this node, its ID is recorded, so that its later leaders are accepted too.
    if (clusterId !== before) this.#journal.add(this.#leaderRecord());
    if (verdict === 'follow') return verdict;
    if (verdict === 'ask' && this.#attached) this.#renewLease(now, out);
    const reason = verdict === 'ask' ? 'undecided' : verdict;
    const { takesOver } = claim;
    const refusal = { node: this.#options.node, reason, term, clusterId, seen: this.#seen.state };
    return takesOver === undefined ? refusal : { ...refusal, takesOver };
  }

  /**
   * When the next `tick` is needed if no message arrives earlier. 0 (immediately) if an attempt can be started now.
   */
  nextDeadline(): MonoMs | null {
    if (this.#starts.hasNext && this.#journal.isReady) return monoMs(0);
    return earliestOf([
      this.#live.nextDeadline(),
      this.#resends.nextDeadline(),
      this.#stop.nextDeadline(),
      this.#handover.nextDeadline(),
      this.#journal.nextDeadline(),
      this.#starts.nextDeadline(),
      this.#lease.nextDeadline(),
    ]);
  }

  /** Whether attempts run, or have results that aren't committed yet. */
  get hasWork(): boolean {
    return this.#attempts.size > 0;
  }

  get runningCount(): number {
    return [...this.#attempts.values()].filter(({ phase }) => isOpen(phase)).length;
  }

  /** The attempts for which a shutdown waits. */
  get awaited(): readonly JournalEntry[] {
    return [...this.#attempts.values()].filter((held) => this.#isAwaited(held)).map(({ entry }) => entry);
  }

  get hasHandedOver(): boolean {
    return this.#stop.isDone && this.#handover.isAnnounced;
  }

  check(): void {
    for (const [id, held] of this.#attempts) {
      checkTracked(id, held, this.#options.epoch);
      const waits = this.#starts.isWaiting(id) || this.#journal.has({ type: 'entry', entry: held.entry });
      assert(
        held.phase !== 'journalling' || waits,
        'an attempt in the journalling phase must be in the start queue or in the journal writer',
      );
      const mayRun = !this.#stop.isDone || (this.hasHandedOver && held.phase === 'running' && held.isKept === true);
      assert(mayRun || !isOpen(held.phase), 'only attempts that were handed over may be running after the stop');
    }
  }

  #adopt(adopted: AdoptedAttempt, now: Now): void {
    const { id, outputLimitBytes } = adopted;
    const held = this.#attempts.get(id);
    assert(held?.phase === 'interrupted', 'only an attempt without a result in the journal may be taken over');
    const { entry } = held;
    this.#attempts.set(id, { phase: 'running', entry, outputLimitBytes, stop: null, isKept: true });
    if (!adopted.needsLease || adopted.hasEnded || entry.job === null) return;
    this.#leased.add({ ...adopted, job: entry.job });
    this.#lease.adopt(now.monoMs, adopted.leaseMs);
  }

  #kept(id: AttemptId): void {
    const held = this.#attempts.get(id);
    if (held?.phase === 'running') held.isKept = true;
  }

  #outputFound(id: AttemptId, written: Written): void {
    const held = this.#attempts.get(id);
    if (held?.phase === 'interrupted') held.written = written;
  }

  #keeperLost(id: AttemptId, written: Written | undefined): void {
    const held = this.#attempts.get(id);
    assert(held?.phase === 'running', 'only a running attempt can lose its keeper');
    this.#attempts.set(id, { phase: 'interrupted', entry: held.entry, written });
    this.#starts.over(id);
    this.#live.drop(id);
    this.#leased.drop(id);
    this.#hasLosses = true;
  }

  #handOver(now: Now, out: WorkerEffect[]): void {
    if (this.#stop.isWanted) return;
    this.#handover.begin(now.monoMs);
    this.#beginStop(this.#options.drainMs, now, out);
  }

  #cancelHandover(): void {
    if (!this.#handover.isWanted || this.#stop.isDone) return;
    this.#handover.cancel();
    this.#stop.resumeDrain();
  }

  #continueHandover(now: Now, out: WorkerEffect[]): void {
    const isReady = this.#handover.tick(now.monoMs, this.awaited.length === 0);
    if (isReady && this.#attached) this.#renewLease(now, out);
  }

  #isAwaited(held: TrackedAttempt): boolean {
    const canContinue = held.phase === 'running' && held.isKept === true;
    return isOpen(held.phase) && !(canContinue && this.#handover.isWanted);
  }

  #beginStop(drainMs: number, now: Now, out: WorkerEffect[]): void {
    this.#stop.begin(now.monoMs, drainMs);
    // Notifies the leader of the shutdown, so that it sends no more attempts.
    if (this.#attached) this.#renewLease(now, out);
    this.#releaseOutside(out);
  }

  #report(out: WorkerEffect[]): void {
    const report = reportOf(this.#options, this.#attempts.values(), this.#seen.state);
    this.#hasLosses = false;
    this.#send(this.#handover.isAnnounced ? { ...report, isHandingOver: true } : report, out);
  }

  #attach(term: Term, clusterId: string | null, now: Now, out: WorkerEffect[]): void {
    if (term < this.#fence.term) return;
    this.#follow(term, clusterId);
    this.#live.unwatch();
    this.#attached = true;
    // When the leader has the report, it no longer expects a longer lease than usual.
    if (!this.#handover.isAnnounced) this.#lease.shorten(now.monoMs);
    if (!this.#leased.isEmpty) this.#extendGuard(now, out);
    // The request to renew the lease comes first, so that the leader renews it before it sends start requests.
    if (this.#isResting) this.#lease.release();
    else this.#renewLease(now, out);
    this.#report(out);
    for (const held of this.#attempts.values()) if (held.phase === 'finished') held.sentAtMs = null;
    this.#sendEnds(this.#resends.take(this.#attempts.values(), now.monoMs), now, out);
  }

  #start(term: Term, start: AttemptStart, now: Now, out: WorkerEffect[]): void {
    const known = this.#attempts.get(start.id);
    // An attempt that this node already knows is never refused, because a refusal would tell the leader that the
    // attempt has not started.
    if (known?.phase === 'journalling') return;
    if (known !== undefined) {
      out.push({ type: 'send', term, event: acknowledgementOf(known.entry) });
      return;
    }
    const reason = this.#refusalOf(term, start, now);
    if (reason !== null) {
      const event: WorkerEvent = { type: 'startRefused', id: start.id, node: this.#options.node, reason };
      out.push({ type: 'send', term, event });
      return;
    }
    // If the node has no capacity, it doesn't respond. The dispatcher repeats the request, and by then there may be
    // capacity.
    if (this.#attempts.size >= nodeLimits.attemptsPerWorker || this.#lease.isLapsed(now.monoMs)) return;
    // Running attempts are only counted if there is a limit, because counting thousands of them takes time.
    const { maxExecutions } = this.#options;
    if (start.stop === null && maxExecutions > 0 && this.runningCount >= maxExecutions) return;
    if (this.#needsLease(start) && !this.#mayBeginLeased(start, now, out)) return;
    this.#follow(term, null);
    this.#accept(start, now, out);
  }

  /** Returns why a start is refused, or null if the attempt may begin. */
  #refusalOf(term: Term, start: AttemptStart, now: Now): 'stale_term' | 'other_epoch' | 'stopping' | null {
    if (term < this.#fence.term) return 'stale_term';
    if (start.epoch !== this.#options.epoch) return 'other_epoch';
    return this.#stop.canBegin(now.monoMs) && !this.#handover.isAnnounced ? null : 'stopping';
  }

  /**
   * Whether an attempt that needs a lease may begin. If not, the node doesn't respond, and the leader repeats the
   * request.
   */
  #mayBeginLeased(start: AttemptStart, now: Now, out: WorkerEffect[]): boolean {
    const conflicts = this.#leased.conflictsWith(start);
    for (const { id, stamp } of conflicts) if (stamp < start.stamp) this.#revoke(id, out);
    const isHeld = this.#lease.isHeld(now.monoMs);
    // The start isn't kept until the grant arrives, because the leader may give up on it in the meantime.
    this.#awaitsStarts ||= !isHeld && this.#options.isOutbound === true;
    return conflicts.length === 0 && isHeld;
  }

  #accept(start: AttemptStart, now: Now, out: WorkerEffect[]): void {
    this.#seen.stampSeen(start.stamp);
    this.#hasAccepted ||= this.#needsLease(start);
    if (this.#options.isOutbound === true && this.#attached) this.#lease.resume(now.monoMs);
    const entry = entryOf(start, now.wallNs, this.#needsLease(start));
    const unstartable = unstartableOutput(start, this.#options.executors);
    if (unstartable !== null) {
      this.#failUnstarted(entry, unstartable, now, out);
      return;
    }
    if (this.#needsLease(start)) {
      this.#leased.add(start);
      this.#extendGuard(now, out);
    }
    this.#attempts.set(start.id, { phase: 'journalling', entry, start, stop: start.stop });
    this.#starts.add(start, now);
  }

  #record(id: AttemptId, now: Now): void {
    const held = this.#attempts.get(id);
    assert(held?.phase === 'journalling', 'an attempt in the start queue must be in the journalling phase');
    held.entry = { ...held.entry, startedAtNs: now.wallNs };
    this.#journal.add({ type: 'entry', entry: held.entry });
  }

  /**
   * Only the first stop request and its reason count. But a later shutdown of the node can still shorten the time until
   * SIGKILL.
   */
  #stopAttempt(id: AttemptId, reason: StopCause, graceMs: number, out: WorkerEffect[]): void {
    const held = this.#attempts.get(id);
    if (held === undefined || !('stop' in held) || (held.stop !== null && reason !== 'node')) return;
    held.stop ??= reason;
    this.#starts.expedite(id);
    if (held.phase === 'running') out.push({ type: 'halt', id, graceMs });
  }

  /**
   * Called when the leader has recorded this attempt as lost. If it has not begun yet, it must not begin. If it is
   * already running, it continues, unless it needs a lease.
   */
  #giveUp(id: AttemptId, out: WorkerEffect[]): void {
    const held = this.#attempts.get(id);
    if (held !== undefined && this.#isOutside(held)) {
      this.#release(id, held, out);
      return;
    }
    if (held?.phase === 'journalling') held.stop ??= 'node';
    this.#starts.expedite(id);
    if (this.#leased.has(id)) this.#revoke(id, out);
  }

  #isOutside({ entry }: TrackedAttempt): boolean {
    return this.#options.outsideExecutors.has(entry.executor);
  }

  #needsLease(start: AttemptStart): boolean {
    return needsLease(start) && !this.#options.outsideExecutors.has(start.executor);
  }

  /** Called during a shutdown. Attempts that run outside of the nodes continue, and another node watches them. */
  #releaseOutside(out: WorkerEffect[]): void {
    for (const [id, held] of this.#attempts)
      if (held.phase === 'running' && this.#isOutside(held)) this.#release(id, held, out);
  }

  /** Forgets an attempt that runs outside of the nodes, unless its start is being written to the journal. */
  #release(id: AttemptId, held: TrackedAttempt, out: WorkerEffect[]): void {
    if (held.phase === 'journalling') return;
    out.push({ type: 'release', id, executor: held.entry.executor });
    this.#attempts.delete(id);
    this.#starts.over(id);
    this.#live.drop(id);
    this.#progress.delete(id);
    this.#journal.add({ type: 'forget', id });
  }

  #revoke(id: AttemptId, out: WorkerEffect[]): void {
    if (this.#leased.revoke(id)) this.#stopAttempt(id, 'node', executorLimits.leaseStopMs, out);
  }

  /**
   * Forgets attempts whose result is committed. If the leader had recorded an attempt as lost, it may still be
   * running here. It is then not forgotten, so that its real result can be sent later.
   */
  #committed(ids: readonly AttemptId[], now: Now, out: WorkerEffect[]): void {
    for (const id of ids) {
      const held = this.#attempts.get(id);
      if (held === undefined || isOpen(held.phase)) continue;
      this.#attempts.delete(id);
      // The result stays in the journal until its Kubernetes Job is deleted, so that this is repeated after a crash.
      const traces = this.#isOutside(held) ? tracesOf(held.entry) : null;
      if (traces === null) this.#journal.addLazily({ type: 'forget', id }, now.monoMs);
      else out.push({ type: 'removeTraces', id, executor: held.entry.executor, traces });
      this.#seen.endCommitted(id);
      // The deleted journal record may have been the only one with the highest stamp (launch number). So this stamp is
      // now stored in the record about the leader.
      this.#journal.addLazily(this.#leaderRecord(), now.monoMs);
    }
  }

  #journalled(now: Now, out: WorkerEffect[]): void {
    for (const write of this.#journal.written()) {
      const held = write.type === 'entry' ? this.#attempts.get(write.entry.id) : undefined;
      if (held?.phase !== 'journalling') continue;
      if (this.#lease.isLapsed(now.monoMs)) held.stop ??= 'node';
      // An attempt outside of the nodes may already be running, so it can only be stopped after it is found.
      const isFound = this.#isOutside(held);
      if (held.stop !== null && !isFound) {
        const output = isStop(held.stop) ? createNotStartedOutput(held.stop) : stoppedBeforeStart;
        this.#failUnstarted(held.entry, output, now, out);
      } else {
        this.#send(acknowledgementOf(held.entry), out);
        const outputLimitBytes = getRetainedBytes(held.start.processors, this.#options.outputLimitBytes);
        const { entry, start, stop } = held;
        this.#attempts.set(entry.id, { phase: 'running', entry, outputLimitBytes, stop });
        this.#starts.begun(entry);
        out.push({ type: 'begin', start });
        if (stop !== null) out.push({ type: 'halt', id: entry.id, graceMs: this.#options.stopGraceMs });
      }
    }
  }

  /** Called when records could not be written to the journal. Their attempts fail without being started. */
  #journalFull(output: Uint8Array, now: Now, out: WorkerEffect[]): void {
    for (const write of this.#journal.failed(now.monoMs)) {
      const held = write.type === 'entry' ? this.#attempts.get(write.entry.id) : undefined;
      if (held?.phase === 'journalling') this.#failUnstarted(held.entry, output, now, out);
    }
  }

  #failUnstarted(entry: JournalEntry, output: Uint8Array, now: Now, out: WorkerEffect[]): void {
    this.#send(acknowledgementOf(entry), out);
    const error = decodeUtf8(output).trim();
    const ending = explainEnding(
      { code: 'error', value: '' },
      { job: entry.job ?? '', error, output: output.subarray(0, 0) },
    );
    this.#finish(entry, { success: false, output, droppedBytes: 0, ending }, now, out);
  }

  #processStarted(id: AttemptId, process: JournalEntry['process'], now: Now): void {
    this.#starts.over(id);
    const held = this.#attempts.get(id);
    // If the attempt has already ended, its process doesn't need to be recorded.
    if (held?.phase !== 'running' || process === null) return;
    held.entry = { ...held.entry, process };
    this.#journal.addLazily({ type: 'entry', entry: held.entry }, now.monoMs);
  }

  #output(id: AttemptId, chunk: Uint8Array, now: Now): void {
    const held = this.#attempts.get(id);
    const keptBytes = held?.phase === 'running' ? held.outputLimitBytes : 0;
    this.#live.add(id, chunk, now, { isShown: this.#attached, keptBytes });
  }

  #ended(input: EndedInput, now: Now, out: WorkerEffect[]): void {
    const { id, result, kept } = input;
    const held = this.#attempts.get(id);
    assert(held?.phase === 'running', 'an attempt must end exactly once, after its start');
    const { result: reported, stop } = judgeEnd(input, {
      stop: this.#progress.get(id)?.isStopRefused === true ? null : held.stop,
      isRevoked: this.#leased.isRevoked(id),
      isLapsed: this.#leased.has(id) && this.#lease.isLapsed(now.monoMs),
    });
    const endedAt = kept === undefined ? now : { ...now, wallNs: kept.finishedAtNs };
    // The leader must know whether a stop has had an effect before it records the end.
    if (this.#newProgress.has(id) && this.#attached) this.#renewLease(now, out, 'changed');
    this.#progress.delete(id);
    const closing = createClosingLines(reported, stop);
    const { clock, droppedLines } = this.#live.last(id, result, closing, endedAt, (part) => this.#send(part, out));
    const counted = droppedLines === undefined ? reported : { ...reported, droppedLines };
    const ending = createWorkEnd(held.entry.job ?? '', counted, stop, held.outputLimitBytes);
    const waitedNs = BigInt(result.measured?.connectionWaitMs ?? 0) * 1_000_000n;
    const startedAtNs = wallNs(held.entry.startedAtNs + waitedNs);
    const isTimed = ending.output.length > 0 && !isBrief({ startedAtNs, finishedAtNs: endedAt.wallNs });
    const entry = result.cluster === undefined ? held.entry : { ...held.entry, cluster: result.cluster };
    this.#finish(
      waitedNs === 0n ? entry : { ...entry, startedAtNs },
      isTimed ? { ...ending, outputTimes: clock.packed(result.droppedBytes) } : ending,
      endedAt,
      out,
    );
  }

  #finish(entry: JournalEntry, ending: Omit<WorkEnd, 'finishedAtNs'>, now: Now, out: WorkerEffect[]): void {
    const end: WorkEnd = { finishedAtNs: now.wallNs, ...ending };
    const finished: Finished = { phase: 'finished', entry: { ...entry, end }, end, sentAtMs: null };
    this.#attempts.set(entry.id, finished);
    this.#starts.over(entry.id);
    this.#live.drop(entry.id);
    this.#leased.drop(entry.id);
    this.#journal.addLazily({ type: 'entry', entry: finished.entry }, now.monoMs);
    if (this.#attached && this.#starts.isBusy) this.#resends.gather(finished, now.monoMs);
    else if (this.#attached) this.#sendEnds([finished], now, out);
  }

  #sendEnds(ends: readonly Finished[], now: Now, out: WorkerEffect[]): void {
    for (const held of ends) {
      const { id, job, startedAtNs } = held.entry;
      this.#resends.sent(held, now.monoMs);
      this.#send({ type: 'executionFinished', id, job, startedAtNs, ...held.end }, out);
    }
  }

  #tick(now: Now, out: WorkerEffect[]): void {
    if (this.#lease.isLapsed(now.monoMs)) this.#dropWaiting();
    this.#keepLease(now, out);
    this.#live.takeDue(now.monoMs, (part) => this.#send(part, out));
    this.#sendEnds(this.#resends.takeGathered(now.monoMs, this.#stop.isWanted), now, out);
    if (this.#resends.isDue(now.monoMs))
      this.#sendEnds(this.#resends.take(this.#attempts.values(), now.monoMs), now, out);
    if (this.#stop.isWanted) this.#releaseOutside(out);
    if (this.#hasLosses) this.#report(out);
    if (this.#handover.isWanted) this.#continueHandover(now, out);
    if (this.#stop.tryEndDrain(now.monoMs)) {
      for (const { id } of this.awaited) this.#stopAttempt(id, 'node', this.#options.stopGraceMs, out);
    }
    for (const id of this.#starts.takeNext(now)) this.#record(id, now);
    if (this.#stop.isWanted) this.#journal.expedite();
    const writes = this.#journal.take(now.monoMs);
    if (writes !== null) out.push({ type: 'journal', writes });
    if (this.#stop.isWanted && !this.#stop.isDone) this.#finishStop(now, out);
  }

  #finishStop(now: Now, out: WorkerEffect[]): void {
    const awaitsCommits = this.#attached && [...this.#attempts.values()].some(({ phase }) => phase === 'finished');
    if (!this.#journal.isIdle || this.awaited.length > 0 || this.#awaitsHandover) this.#stop.postpone();
    else if (this.#stop.tryFinish(now.monoMs, awaitsCommits)) {
      if (this.#handover.isWanted && !this.#handover.isRecorded) out.push({ type: 'absenceUnrecorded' });
      out.push({ type: 'stopped' });
    }
  }

  get #awaitsHandover(): boolean {
    if (!this.#handover.isWanted) return false;
    const hasStopping = [...this.#attempts.values()].some((held) => held.phase === 'running' && held.stop !== null);
    // Only a single server has an endless lease.
    const isVoter = this.#options.isServer === true && !this.#lease.isEndless;
    return !this.#handover.mayExit({ hasStopping, isVoter });
  }

  /**
   * Forgets all attempts that have not begun. If they are still needed, the leader sends their start requests again.
   */
  #dropWaiting(): void {
    for (const id of this.#starts.takeWaiting()) {
      this.#attempts.delete(id);
      this.#leased.drop(id);
    }
  }

  /** Whether this is an outbound agent that can do without a lease. */
  get #isResting(): boolean {
    const hasUse = this.hasWork || this.#hasAccepted || this.#awaitsStarts || this.#stop.isWanted;
    return this.#options.isOutbound === true && !hasUse;
  }

  #keepLease(now: Now, out: WorkerEffect[]): void {
    const step = this.#lease.tick(now.monoMs);
    if (step === 'renew' && this.#isResting) this.#lease.release();
    else if (step === 'renew') this.#renewLease(now, out);
    else if ((this.#newProgress.size > 0 || this.#awaitsStarts) && this.#attached)
      this.#renewLease(now, out, 'changed');
    if (step === 'over') for (const id of this.#leased.ids()) this.#revoke(id, out);
  }

  /** Reports the end of the lease to the guard while there are attempts that need the lease. */
  #extendGuard(now: Now, out: WorkerEffect[]): void {
    const endMs = this.#leased.isEmpty ? null : this.#lease.endMs;
    if (endMs === this.#guardedUntilMs) return;
    this.#guardedUntilMs = endMs;
    out.push({ type: 'guard', leaseMs: endMs === null ? null : endMs - now.monoMs });
  }

  /** A renewal for a change postpones the regular one, so it then has to repeat what may have been lost. */
  #takeProgress(nowMs: MonoMs, wanted: 'all' | 'changed') {
    const sendsAll = wanted === 'all' || nowMs - this.#allProgressSentAtMs >= nodeLimits.leaseRenewMs;
    if (sendsAll) this.#allProgressSentAtMs = nowMs;
    const sent = [...this.#progress].filter(([id]) => sendsAll || this.#newProgress.has(id));
    this.#newProgress.clear();
    return sent.map(([id, progress]) => ({ id, progress }));
  }

  #renewLease(now: Now, out: WorkerEffect[], progress: 'all' | 'changed' = 'all'): void {
    const { node, epoch } = this.#options;
    this.#lease.renewed(now.monoMs);
    const renewal = {
      type: 'leaseRenewal',
      node,
      epoch,
      sentAtMs: now.monoMs,
      isStopping: this.#stop.isWanted,
      ...this.#handover.announcement,
      ...(this.#lease.isEndless ? { isEndless: true } : {}),
      ...(this.#awaitsStarts ? { awaitsStarts: true } : {}),
    } as const;
    this.#awaitsStarts = false;
    this.#hasAccepted = false;
    const outside = this.#takeProgress(now.monoMs, progress);
    this.#send(outside.length === 0 ? renewal : { ...renewal, outside }, out);
  }

  /** Follows a leader. If its term is new, there is no contact with its dispatcher yet. */
  #follow(term: Term, clusterId: string | null): void {
    const isLater = term > this.#fence.term;
    if (this.#fence.follow(term, clusterId)) this.#journal.add(this.#leaderRecord());
    if (!isLater) return;
    this.#attached = false;
    this.#lease.leaderUnknown();
    this.#live.unwatch();
  }

  #leaderRecord(): JournalWrite {
    const { term, clusterId } = this.#fence;
    return { type: 'term', term, clusterId, seen: this.#seen.state };
  }

  #send(event: WorkerEvent, out: WorkerEffect[]): void {
    if (this.#attached) out.push({ type: 'send', term: this.#fence.term, event });
  }
}
