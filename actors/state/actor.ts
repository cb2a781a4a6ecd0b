import { assert, assertNever } from '../../src/common/assert.ts';
import { jobName, type LogIndex, type MonoMs, monoMs, type NodeName } from '../../src/common/units.ts';
import { DecodeError } from '../../src/encoding/msgpack.ts';
import { exitCodes, stopForDisk } from '../../src/runtime/exit-codes.ts';
import { type Actor, type ActorDefinition, type Context, localRef, type ReplyToken } from '../../src/runtime/types.ts';
import { applyCommand } from '../../src/state/machine/apply.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import { isUpgradingFrom013, oldestLevel } from '../../src/state/machine/command-levels.ts';
import { singleKey } from '../../src/state/machine/keys.ts';
import { Ledger } from '../../src/state/machine/ledger.ts';
import { stateMachineLimits } from '../../src/state/machine/limits.ts';
import { decodeEntry, type Entry, splitEntry } from '../../src/state/machine/log-entries.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { stateWrites } from '../../src/state/machine/state-writes.ts';
import { refusedEventError, takeRefusedEvents } from '../../src/state/runs/planned/plan-ledger.ts';
import {
  isStoreDamage,
  type Store,
  type StoreDirectory,
  StoreFull,
  type StoreWrite,
  withRecoverAdvice,
} from '../../src/store/port.ts';
import type { CommittedEntry, LogCommand } from '../log/protocol.ts';
import { type CheckState, ConsistencyCheck, ConsistencyCheckSchedule } from './consistency-check.ts';
import { dayZones } from './day-zones.ts';
import { type Applier, type SharedContext, StateLifecycle } from './lifecycle.ts';
import { type ProposalResult, resultsOf } from './proposal-results.ts';
import type { AppliedCommand, ProposalApplied, StateCommand } from './protocol.ts';
import type { VisibleBatch } from './subscribers.ts';

export const limits = {
  /** How long decoded records are cached. The end of an attempt needs the same records as its start. */
  keptRecordsMs: 2_000,
  /**
   * Interval at which the state is flushed to disk. After a machine crash, log entries since the last flush are applied
   * again.
   */
  stateFlushMs: 2_000,
  /**
   * After this many bytes, the state is flushed within `busyStateFlushMs`. The store can't reuse the pages that changes
   * have replaced until it is flushed, so its file would otherwise grow.
   */
  unflushedBytes: 4 << 20,
  busyStateFlushMs: 100,
  /** Longest time that a starting node waits for its state to catch up with the log. */
  stateCatchUpMs: 10_000,
  /** After this many changes, the state actor stops applying log entries for a moment, to handle other messages. */
  changesPerBatch: 8_192,
  /** The delay before the first step of the scan that verifies all records. */
  scanAfterMs: 5_000,
  /** The pause between its steps, which leaves time for jobs. */
  scanPauseMs: 20,
} as const;

/**
 * Calls `onIdle` when nothing has been applied for a while (between `limits.keptRecordsMs` and twice that), so that
 * cached records are freed.
 */
class IdleCleanup {
  static readonly timer = 'pause';
  readonly #context: Pick<Context<never>, 'arm' | 'monoNow'>;
  readonly #onIdle: () => void;
  #isArmed = false;
  #hasWorked = false;

  constructor(context: Pick<Context<never>, 'arm' | 'monoNow'>, onIdle: () => void) {
    this.#context = context;
    this.#onIdle = onIdle;
  }

  worked(): void {
    this.#hasWorked = true;
    if (!this.#isArmed) this.#arm();
  }

  timerFired(): void {
    this.#isArmed = false;
    if (this.#hasWorked) this.#arm();
    else this.#onIdle();
  }

  #arm(): void {
    this.#isArmed = true;
    this.#hasWorked = false;
    this.#context.arm(IdleCleanup.timer, monoMs(this.#context.monoNow() + limits.keptRecordsMs));
  }
}

/** Even the smallest write replaces a page of the store. */
const PAGE_BYTES = 4_096;

/**
 * Tracks which changes are flushed to disk. Only one flush runs at a time, and it starts some time after a change, so
 * that many changes share it.
 */
class StateFlushes {
  #durable: LogIndex;
  /** The last entry that the current flush includes. Null if no flush is running. */
  #running: LogIndex | null = null;
  /** When the first change was written that no flush includes. Null if there is none. */
  #changedAtMs: MonoMs | null = null;
  #bytes = 0;

  /** Everything that a store contains when it is opened is already on disk. */
  constructor(appliedIndex: LogIndex) {
    this.#durable = appliedIndex;
  }

  get durable(): LogIndex {
    return this.#durable;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** When the next flush must begin. Null if there is nothing to flush, or if a flush is running. */
  get dueMs(): MonoMs | null {
    if (this.#changedAtMs === null || this.isRunning) return null;
    const isBusy = this.#bytes >= limits.unflushedBytes;
    return monoMs(this.#changedAtMs + (isBusy ? limits.busyStateFlushMs : limits.stateFlushMs));
  }

  written(writes: readonly StoreWrite[], nowMs: MonoMs): void {
    this.#changedAtMs ??= nowMs;
    for (const { value } of writes) this.#bytes += Math.max(PAGE_BYTES, value?.length ?? 0);
  }

  begin(appliedIndex: LogIndex): void {
    assert(!this.isRunning, 'only one flush may run at a time');
    this.#changedAtMs = null;
    this.#bytes = 0;
    this.#running = appliedIndex;
  }

  end(error: Error | null): void {
    assert(this.#running !== null, 'a flush ended, but none was in progress');
    if (error === null) this.#durable = this.#running;
    this.#running = null;
  }
}

/**
 * Decides when to tell the `log` actor which entries have been applied. It sends only a limited number of entries
 * beyond the last reported one. Each report wakes a thread, so reports wait for the next flush unless that limit is
 * near.
 */
class AppliedReports {
  #reported: LogIndex;
  #bytes = 0;

  constructor(appliedIndex: LogIndex) {
    this.#reported = appliedIndex;
  }

  arrived(entries: readonly CommittedEntry[]): void {
    for (const { entry } of entries) this.#bytes += entry.length;
  }

  isDue(appliedIndex: LogIndex): boolean {
    return (
      appliedIndex - this.#reported >= stateMachineLimits.unappliedEntries / 8 ||
      this.#bytes >= stateMachineLimits.unappliedBytes / 8
    );
  }

  reported(appliedIndex: LogIndex): void {
    this.#reported = appliedIndex;
    this.#bytes = 0;
  }
}

/**
 * Starts an actor that opens a store. If the store is damaged, the whole node stops with `exitCode`, because restarting
 * only the actor wouldn't help.
 */
function startOnStore<Message>(
  context: Context<Message>,
  exitCode: number,
  start: () => Actor<Message>,
): Actor<Message> {
  try {
    return start();
  } catch (error) {
    if (!isStoreDamage(error)) throw error;
    context.stopNode(exitCode, withRecoverAdvice(error.message));
    return { receive: () => undefined };
  }
}

export interface StateConfig {
  readonly nodeName: NodeName;
}

export interface StatePorts {
  readonly store: StoreDirectory;
}

/** The key under which the store contains the `mark` of the last applied entry (see `CommittedEntry`). */
const MARK_KEY = singleKey('mark').slice();

const FULL_RETRY_MS = 1_000;
const FULL_TIMER = 'full';
const SCAN_TIMER = 'scan';
const FLUSH_TIMER = 'flush';
const CATCH_UP_TIMER = 'catchUp';
const TIMERS = [FULL_TIMER, SCAN_TIMER, FLUSH_TIMER, CATCH_UP_TIMER, ConsistencyCheckSchedule.timer, IdleCleanup.timer];

interface Batch extends VisibleBatch {
  readonly writes: readonly StoreWrite[];
  readonly answers: readonly ProposalResult[];
}

/**
 * Maintains the state of the cluster: all jobs, attempts and settings.
 *
 * The log delivers committed commands in the same order to every server. This actor applies them in batches, one
 * transaction per batch, and sends the resulting changes to the scheduler, the dispatcher and the API. All servers
 * therefore have the same state.
 *
 * These failures shaped the design:
 * - The machine crashes. Changes are visible to readers before they are flushed to disk, because flushing is slow. The
 *   log already contains these changes, so they are applied again after a restart. Until then, the state is not ready
 *   for readers.
 * - The disk is full. The batch has already been committed in the log, so it is written again until there is space.
 * - Servers differ, for example because of a defective disk. `ConsistencyCheck` compares them, and a server with a
 *   wrong state stops.
 * - A server was offline for so long that the log has deleted the entries it needs. `StateLifecycle` then replaces its
 *   state with the state of another server.
 */
class StateActor implements Applier {
  readonly #context: Context<StateCommand>;
  readonly #store: Store;
  readonly #ledger: Ledger;
  readonly #consistency: ConsistencyCheck;
  readonly #checkPlan: ConsistencyCheckSchedule;
  readonly #shared: SharedContext;
  readonly #nodeName: NodeName;
  readonly #idleCleanup: IdleCleanup;
  #waiting: CommittedEntry[] = [];
  /** True once the `log` actor has sent the entries that follow the last one in the store. */
  #isFollowing = false;
  /** A batch that could not be written because the disk was full. Its commands are already applied in memory. */
  #unwritten: Batch | null = null;
  readonly #flushes: StateFlushes;
  readonly #appliedReports: AppliedReports;
  /** The state is up to date when this entry has been applied. Null if it isn't known yet. */
  #barrier: LogIndex | null = null;
  #isReady = false;
  /** True if the node is stopping because of a fault. No further entries are applied then. */
  #isHalted = false;
  #appliedIndex: LogIndex;
  #whenIdle: (() => void) | null = null;
  #heldAt: LogIndex | null = null;

  constructor(context: Context<StateCommand>, config: StateConfig, store: Store, shared: SharedContext) {
    this.#context = context;
    this.#store = store;
    this.#shared = shared;
    const reader = new StateReader(this.#store);
    this.#appliedIndex = reader.appliedIndex();
    this.#consistency = new ConsistencyCheck(this.#store, this.#appliedIndex, reader.meta().origin ?? 0);
    this.#ledger = new Ledger(this.#consistency.records, dayZones);
    this.#nodeName = config.nodeName;
    this.#checkPlan = new ConsistencyCheckSchedule(context, config.nodeName, this.#appliedIndex);
    this.#flushes = new StateFlushes(this.#appliedIndex);
    this.#appliedReports = new AppliedReports(this.#appliedIndex);
    this.#idleCleanup = new IdleCleanup(context, () => {
      this.#ledger.forgetKept();
      this.#consistency.records.forget();
    });
    this.#armScan(limits.scanAfterMs);
    context.arm(CATCH_UP_TIMER, monoMs(context.monoNow() + limits.stateCatchUpMs));
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  follow(): void {
    const follower = this.#context.self;
    const mark = this.#store.get(MARK_KEY);
    const place = { after: this.#appliedIndex, ...(mark === undefined ? {} : { mark: Buffer.from(mark).toString() }) };
    this.#context.send(localRef<LogCommand>('log'), { type: 'follow', ...place, follower });
    this.#context.send(localRef<LogCommand>('log'), { type: 'watchLeadership', watcher: follower });
  }

  holdAt(index: LogIndex | null): void {
    this.#heldAt = index;
    this.#commitWaiting();
  }

  receive(message: AppliedCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'committed':
        this.#gather(message.entries);
        return;
      case 'watchState':
        this.#shared.subscribers.subscribe(message, this.#appliedIndex);
        return;
      case 'awaitApplied':
        if (reply !== null) this.#shared.subscribers.awaitApplied(message.index, reply, this.#appliedIndex);
        return;
      case 'leadership':
        this.#checkPlan.leadershipChanged(message.isLeader);
        // Such a state doesn't change until a check has told the other servers to copy it.
        if (this.#ledger.hasUnknownRules) this.#checkPlan.changedAt(this.#appliedIndex);
        this.#planCheck();
        this.#barrier = message.readableFrom;
        this.#caughtUp();
        return;
      case 'proposalRefused':
        // If the log refuses a consistency check, nothing has to be done, because the next check is proposed at its
        // usual time.
        return;
      default:
        assertNever(message);
    }
  }

  endOfBatch(): void {
    this.#commitWaiting();
  }

  timer(key: string): void {
    if (key === FULL_TIMER) this.#writeAgain();
    else if (key === SCAN_TIMER) this.#scan();
    else if (key === FLUSH_TIMER) this.#flush();
    else if (key === CATCH_UP_TIMER) this.#becomeReady();
    else if (key === IdleCleanup.timer) this.#idleCleanup.timerFired();
    else if (key === ConsistencyCheckSchedule.timer) this.#checkPlan.timerFired(this.#consistency.nextCheck());
  }

  /**
   * Stops applying commands. Changes that can't be written because the disk is full are not lost: the log contains
   * them, and they are applied after the next start.
   */
  retire(done: () => void): void {
    for (const key of TIMERS) this.#context.disarm(key);
    this.#whenIdle = done;
    if (!this.#flushes.isRunning) this.#lastFlush();
  }

  #lastFlush(): void {
    if (this.#isHalted || this.#flushes.durable === this.#appliedIndex) this.#whenIdle?.();
    else this.#flush();
  }

  /**
   * Adds entries to those that wait to be applied. Ignores them if earlier entries are missing: the log had sent the
   * missing ones before this actor restarted, and sends all of them again after `follow`.
   */
  #gather(entries: readonly CommittedEntry[]): void {
    const [first] = entries;
    if (first === undefined || (!this.#isFollowing && first.index > this.#appliedIndex + 1)) return;
    this.#isFollowing = true;
    this.#waiting.push(...entries);
    this.#appliedReports.arrived(entries);
  }

  #commitWaiting(): void {
    if (this.#unwritten !== null || this.#waiting.length === 0 || this.#whenIdle !== null || this.#isHalted) return;
    if (this.#heldAt !== null && this.#appliedIndex >= this.#heldAt) return;
    const entries = this.#waiting;
    this.#waiting = [];
    const batch = this.#tryApply(entries);
    if (batch === null) return;
    this.#write(batch);
    // A large batch is split, so that other messages are handled in between.
    if (this.#waiting.length > 0) this.#context.enter(() => this.#commitWaiting());
  }

  #tryApply(entries: readonly CommittedEntry[]): Batch | null {
    try {
      return this.#apply(entries);
    } catch (error) {
      if (!(error instanceof DecodeError) || this.#isHalted) throw error;
      this.#stopForDifference(`a record of the state can't be read: ${error.message}`);
      return null;
    }
  }

  #apply(entries: readonly CommittedEntry[]): Batch | null {
    const changes: Change[] = [];
    const entryEnds: { index: LogIndex; end: number }[] = [];
    const answers: ProposalResult[] = [];
    let index = this.#appliedIndex;
    let isMarked = false;
    let mark: string | undefined;
    let hasBarrier = false;
    const { hasUnknownRules } = this.#ledger;
    for (const [at, committed] of entries.entries()) {
      if (committed.index <= index) continue;
      if (index === this.#heldAt) {
        this.#waiting = entries.slice(at);
        break;
      }
      assert(committed.index === index + 1, `entry ${committed.index} cannot follow entry ${index}: the log has a gap`);
      index = committed.index;
      mark = committed.mark;
      hasBarrier ||= committed.entry.length === 0;
      for (const { origin, command } of this.#decode(committed)) {
        if (command.type === 'checkState') {
          this.#compare(index, command);
          isMarked = true;
          continue;
        }
        this.#checkPlan.changedAt(index);
        hasBarrier ||= command.type === 'adoptRules';
        const result = applyCommand(this.#ledger, index, origin, command, changes);
        answers.push(...resultsOf(this.#nodeName, origin, index, command.type, result));
      }
      for (const refusal of takeRefusedEvents(this.#ledger)) this.#context.log.error(refusedEventError, refusal);
      entryEnds.push({ index, end: changes.length });
      // All servers store the hash of their state right after `checkState`, so later entries need another transaction.
      if (isMarked || changes.length >= limits.changesPerBatch) {
        this.#waiting = entries.slice(at + 1);
        break;
      }
    }
    if (index === this.#appliedIndex || this.#isHalted) return null;
    const written = this.#ledger.drain();
    const jobs = (written.tables.progress ?? []).map(({ key }) => jobName(key));
    const records = stateWrites(written, index);
    const writes = [...records, ...this.#consistency.stage(records, hasUnknownRules ? null : changes, index, isMarked)];
    if (mark !== undefined) writes.push({ key: MARK_KEY, value: Buffer.from(mark) });
    return { writes, appliedIndex: index, changes, entries: entryEnds, jobs, hasBarrier, answers };
  }

  /**
   * This release can't decode the entry. If it were skipped, this state would differ from those of the other servers.
   * So this server stops while they continue.
   */
  #decode(committed: CommittedEntry): readonly Entry[] {
    try {
      return splitEntry(committed.entry).map(decodeEntry);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#isHalted = true;
      this.#context.stopNode(
        exitCodes.stateBroken,
        withRecoverAdvice(`entry ${committed.index} of the log can't be decoded: ${reason}`),
      );
      throw error;
    }
  }

  #compare(index: LogIndex, check: CheckState): void {
    // The leader's state replaces those with another origin, except during a rolling upgrade.
    const isUpgrading = this.#ledger.hasRules(oldestLevel) && isUpgradingFrom013(this.#ledger);
    const isReplaced = !isUpgrading && this.#consistency.isOfOtherState(check);
    this.#shared.compared(isReplaced);
    const difference = isReplaced ? null : this.#consistency.describeDifference(check);
    if (difference !== null) this.#stopForDifference(difference);
    if (check.markedIndex > 0) this.#context.count('state_checks');
    this.#checkPlan.checkedAt(index, check);
  }

  /** The state is wrong, so the node stops. */
  #stopForDifference(difference: string): void {
    this.#isHalted = true;
    this.#context.stopNode(exitCodes.stateDiffers, withRecoverAdvice(difference));
  }

  #armScan(pauseMs: number = limits.scanPauseMs): void {
    this.#context.arm(SCAN_TIMER, monoMs(this.#context.monoNow() + pauseMs));
  }

  #scan(): void {
    // The scan of all records must wait, because it reads the store, which doesn't contain the changes of the unwritten
    // batch yet.
    if (this.#unwritten !== null) {
      this.#armScan();
      return;
    }
    const difference = this.#consistency.scanNext();
    if (difference !== null) this.#stopForDifference(difference);
    else if (!this.#consistency.isScanned) this.#armScan();
  }

  #planCheck(): void {
    this.#checkPlan.plan(this.#appliedIndex, () => this.#consistency.nextCheck());
  }

  #write(batch: Batch): void {
    try {
      this.#store.publish(batch.writes);
    } catch (error) {
      if (error instanceof StoreFull) this.#waitForSpace(batch);
      else this.#failed(error);
      return;
    }
    this.#published(batch);
  }

  #failed(error: unknown): void {
    this.#isHalted = true;
    stopForDisk(this.#context, exitCodes.stateBroken, 'the state store failed', error);
  }

  /**
   * The batch is already committed in the log, so it is written again until there is space. Meanwhile, the log sends
   * only a limited number of further entries.
   */
  #waitForSpace(batch: Batch): void {
    this.#context.log.error('no disk space for the state: free disk space; until then, no changes are applied', {
      retryMs: FULL_RETRY_MS,
    });
    this.#unwritten = batch;
    this.#context.arm(FULL_TIMER, monoMs(this.#context.monoNow() + FULL_RETRY_MS));
  }

  #writeAgain(): void {
    const batch = this.#unwritten;
    if (batch === null || this.#isHalted) return;
    this.#unwritten = null;
    this.#write(batch);
    this.#commitWaiting();
  }

  #published(batch: Batch): void {
    this.#consistency.written();
    this.#appliedIndex = batch.appliedIndex;
    const { appliedIndex, answers } = batch;
    this.#shared.subscribers.notify(batch, new Set(answers.map(({ actor }) => actor)));
    for (const { actor, applied } of answers) this.#context.send(localRef<ProposalApplied>(actor), applied);
    if (this.#appliedReports.isDue(appliedIndex)) this.#reportToLog();
    this.#context.gauge('state_applied_index', appliedIndex);
    this.#planCheck();
    this.#flushes.written(batch.writes, this.#context.monoNow());
    this.#planFlush();
    this.#idleCleanup.worked();
    this.#caughtUp();
  }

  /**
   * After a machine crash, the state may lack acknowledged changes. So it is only reported as ready when they have been
   * applied again.
   */
  #caughtUp(): void {
    if (this.#barrier !== null && this.#appliedIndex >= this.#barrier) this.#becomeReady();
  }

  #becomeReady(): void {
    if (this.#isReady) return;
    this.#isReady = true;
    this.#context.disarm(CATCH_UP_TIMER);
    this.#shared.ready();
  }

  #reportToLog(): void {
    const { durable } = this.#flushes;
    this.#appliedReports.reported(this.#appliedIndex);
    const reusableBytes = this.#store.reusableBytes();
    const applied = { type: 'applied', index: this.#appliedIndex, durable, reusableBytes } as const;
    this.#context.sendSoon(localRef<LogCommand>('log'), applied);
  }

  #planFlush(): void {
    const { dueMs } = this.#flushes;
    if (dueMs !== null) this.#context.arm(FLUSH_TIMER, dueMs);
  }

  #flush(): void {
    this.#flushes.begin(this.#appliedIndex);
    this.#store.makeDurable((error) => this.#context.enter(() => this.#flushed(error)));
  }

  #flushed(error: Error | null): void {
    this.#flushes.end(error);
    if (error !== null) this.#failed(error);
    else this.#reportToLog();
    if (this.#whenIdle !== null) this.#lastFlush();
    else if (!this.#isHalted) this.#planFlush();
  }
}

export const definition: ActorDefinition<StateCommand, StateConfig, StatePorts> = {
  mailbox: { capacity: 16_384, overflow: { policy: 'credit' } },
  start: (context, config, ports) =>
    startOnStore(context, exitCodes.stateBroken, () => {
      const begin = (store: Store, shared: SharedContext) => new StateActor(context, config, store, shared);
      return new StateLifecycle(context, ports.store, begin);
    }),
};
