import { type LogIndex, logIndex, monoMs, type NodeName } from '../../src/common/units.ts';
import { exitCodes, stopForDisk } from '../../src/runtime/exit-codes.ts';
import { type Actor, type Context, localRef, type ReplyToken } from '../../src/runtime/types.ts';
import { isPositionKey, needsConversion } from '../../src/state/machine/keys.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { type Store, type StoreDirectory, StoreFull, type StoreWrite } from '../../src/store/port.ts';
import type { LogCommand } from '../log/protocol.ts';
import { StateConversion } from './conversion.ts';
import { snapshotLimits } from './limits.ts';
import type { AppliedCommand, StateCommand } from './protocol.ts';
import { diffStores, type SnapshotManifest, SnapshotReceiver, SnapshotSender } from './snapshots.ts';
import { Subscribers } from './subscribers.ts';

const limits = {
  /** Maximum number of bytes and records that are written without interruption when a snapshot replaces the state. */
  replacedBytes: 4 << 20,
  replacedRecords: 4_096,
  /** Interval at which a server asks whether it is its turn to replace its converted state with the leader's. */
  turnMs: 3_000,
} as const;

/** Applies committed commands to the store. */
export interface Applier extends Actor<AppliedCommand> {
  readonly appliedIndex: LogIndex;
  /** Requests from the log all entries that this state has not applied yet. */
  follow(): void;
  /** Applies no entries after this one, until it is called again. Null for no limit. */
  holdAt(index: LogIndex | null): void;
  /** Stops applying commands. `done` is called when all pending writes have ended. */
  retire(done: () => void): void;
}

/** Objects that are created once and passed to each new applier. */
export interface SharedContext {
  readonly subscribers: Subscribers;
  /** The applier must call this when its state is up to date and can be read. */
  readonly ready: () => void;
  /** The applier calls this after each check, with whether the leader's state must replace this one. */
  readonly compared: (isReplaced: boolean) => void;
}

const TURN_TIMER = 'turn';

/**
 * Runs the applier (`StateActor`), after converting the state of an earlier release. If another server's state must
 * replace this one, the applier is stopped, the store is rewritten, and a new applier starts.
 */
export class StateLifecycle implements Actor<StateCommand> {
  readonly #context: Context<StateCommand>;
  readonly #store: Store;
  readonly #begin: (store: Store, shared: SharedContext) => Applier;
  readonly #shared: SharedContext;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  /** Null until the state has the current format. */
  #applier: Applier | null = null;
  #conversion: StateConversion | null = null;
  /** The messages that have arrived while there was no applier. */
  readonly #early: (readonly [AppliedCommand, ReplyToken | null])[] = [];
  #hasLog = false;
  /** The leader, unless it is this server. */
  #leader: NodeName | null = null;
  #awaitsTurn = false;
  #isStopping = false;

  constructor(
    context: Context<StateCommand>,
    directory: StoreDirectory,
    begin: (store: Store, shared: SharedContext) => Applier,
  ) {
    this.#context = context;
    this.#store = directory.open('state', 'write');
    this.#begin = begin;
    let isReady = false;
    const ready = (): void => {
      if (!isReady) context.ready();
      isReady = true;
    };
    this.#shared = {
      subscribers: new Subscribers(context),
      ready,
      compared: (isReplaced) => this.#compared(isReplaced),
    };
    this.#sender = new SnapshotSender(context, this.#store);
    this.#receiver = new SnapshotReceiver(context, directory, {
      appliedIndex: () => this.#applier?.appliedIndex ?? logIndex(0),
      holdAt: (index) => this.#applier?.holdAt(index),
      adopted: (manifest, records) => this.#replace(manifest, records),
      refused: () => this.#continue(),
    });
    if (!needsConversion(this.#store)) this.#beginApplier();
    else {
      // The API must answer `/health`, however long the conversion takes.
      ready();
      // The earlier release may have been interrupted while a snapshot replaced its state.
      if (!this.#receiver.isWhole) this.#continue();
    }
  }

  #beginApplier(): Applier {
    const applier = this.#begin(this.#store, this.#shared);
    this.#applier = applier;
    for (const [message, reply] of this.#early.splice(0)) applier.receive(message, reply);
    return applier;
  }

  /** Continues with the stored state. */
  #continue(): void {
    if (this.#applier !== null) this.#applier.follow();
    else
      this.#conversion ??= new StateConversion(this.#context, this.#store, () => {
        this.#conversion = null;
        const applier = this.#beginApplier();
        if (this.#hasLog) applier.follow();
      });
  }

  peerStarted(actor: string): void {
    if (actor !== 'log') return;
    this.#hasLog = true;
    if (this.#applier === null) this.#context.send(localRef<LogCommand>(actor), { type: 'abstain' });
    if (this.#receiver.isWhole) this.#receiver.adopt();
    else this.#continue();
  }

  #compared(isReplaced: boolean): void {
    if (isReplaced && !this.#awaitsTurn) this.#context.arm(TURN_TIMER, this.#context.monoNow());
    if (!isReplaced) this.#receiver.forgetSharing();
    this.#awaitsTurn = isReplaced;
  }

  #askForTurn(): void {
    if (!this.#awaitsTurn) return;
    if (this.#leader !== null) this.#receiver.share({ actor: 'state', node: this.#leader });
    this.#context.arm(TURN_TIMER, monoMs(this.#context.monoNow() + limits.turnMs));
  }

  receive(message: StateCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'fetchSnapshot':
        this.#receiver.fetch(message.from);
        return;
      case 'openSnapshot':
        this.#sender.open(message, this.#applier?.appliedIndex ?? null, reply);
        return;
      case 'readSnapshot':
        this.#sender.read(message.id, message.after, reply);
        return;
      case 'measureState':
        this.#sender.measure(message.after, this.#applier?.appliedIndex ?? null, reply);
        return;
      case 'closeSnapshot':
        this.#sender.closeOne(message.id);
        return;
      case 'readOrigin':
        if (reply !== null) this.#context.reply(reply, { origin: new StateReader(this.#store).meta().origin });
        return;
      default:
        if (message.type === 'leadership') this.#leaderChanged(message.isLeader ? null : message.leader);
        if (this.#applier === null) this.#early.push([message, reply]);
        else this.#applier.receive(message, reply);
    }
  }

  /** A server that may have to lead can't wait for the state of another one. */
  #leaderChanged(leader: NodeName | null): void {
    if (leader !== this.#leader) this.#receiver.stopSharing();
    this.#leader = leader;
  }

  timer(key: string): void {
    if (key === SnapshotSender.timer) this.#sender.timerFired();
    else if (key === SnapshotSender.measuringTimer) this.#sender.measureOpenSnapshot();
    else if (key === SnapshotReceiver.timer) this.#receiver.timerFired();
    else if (key === StateConversion.timer) this.#conversion?.timerFired();
    else if (key === TURN_TIMER) this.#askForTurn();
    else this.#applier?.timer?.(key);
  }

  endOfBatch(): void {
    this.#applier?.endOfBatch?.();
  }

  stop(done: () => void): void {
    this.#isStopping = true;
    this.#context.disarm(SnapshotReceiver.timer);
    this.#sender.close();
    this.#context.disarm(TURN_TIMER);
    this.#retire(() => this.#receiver.close(() => this.#store.close(done)));
  }

  #retire(done: () => void): void {
    if (this.#conversion !== null) this.#conversion.stop(done);
    else if (this.#applier !== null) this.#applier.retire(done);
    else done();
  }

  #replace({ place, keepsLog }: SnapshotManifest, records: Store): void {
    if (!keepsLog && (this.#applier?.appliedIndex ?? 0) >= place.index) {
      this.#receiver.discard(() => this.#continue());
      return;
    }
    this.#awaitsTurn = false;
    this.#retire(() => this.#write(diffStores(this.#store, records, snapshotLimits.snapshotPartBytes), []));
  }

  /**
   * Writes the differences between the two states in as few transactions as possible. Between two transactions, readers
   * see a mixture of both states. If the process crashes, the snapshot still exists and the store still has its old
   * position, so the replacement starts again.
   */
  #write(writes: Iterator<StoreWrite, undefined>, last: StoreWrite[]): void {
    if (this.#isStopping) return;
    const chunk: StoreWrite[] = [];
    let bytes = 0;
    let next = writes.next();
    while (next.done !== true) {
      const { key, value } = next.value;
      (isPositionKey(key) ? last : chunk).push(next.value);
      bytes += key.length + (value?.length ?? 0);
      if (bytes >= limits.replacedBytes || chunk.length >= limits.replacedRecords) break;
      next = writes.next();
    }
    try {
      this.#store.publish(next.done === true ? [...chunk, ...last] : chunk);
    } catch (error) {
      if (error instanceof StoreFull) this.#receiver.waitForSpace(error.message);
      else this.#failed(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    if (next.done === true) this.#store.makeDurable((error) => this.#context.enter(() => this.#replaced(error)));
    else this.#context.enter(() => this.#write(writes, last));
  }

  /** The new state is on disk, so the snapshot can be deleted. */
  #replaced(error: Error | null): void {
    if (error !== null) {
      this.#failed(error);
      return;
    }
    this.#receiver.discard(() => {
      if (this.#isStopping) return;
      const applier = this.#beginApplier();
      this.#context.count('snapshots_installed');
      this.#context.log.info('copied the state from another server', { index: applier.appliedIndex });
      this.#shared.subscribers.restartAll(applier.appliedIndex);
      applier.follow();
    });
  }

  #failed(error: Error): void {
    stopForDisk(this.#context, exitCodes.stateBroken, 'the state store failed', error);
  }
}
