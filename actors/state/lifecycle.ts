import type { LogIndex } from '../../src/common/units.ts';
import { exitCodes, stopForDisk } from '../../src/runtime/exit-codes.ts';
import type { Actor, Context, ReplyToken } from '../../src/runtime/types.ts';
import { isPositionKey } from '../../src/state/machine/keys.ts';
import { type Store, type StoreDirectory, StoreFull, type StoreWrite } from '../../src/store/port.ts';
import type { SnapshotPosition } from '../log/core/io.ts';
import { snapshotLimits } from './limits.ts';
import type { AppliedCommand, StateCommand } from './protocol.ts';
import { diffStores, SnapshotReceiver, SnapshotSender } from './snapshots.ts';
import { Subscribers } from './subscribers.ts';

const limits = {
  /** Maximum number of bytes that are written without interruption when a snapshot replaces the state. */
  replacedBytes: 4 << 20,
} as const;

/** Applies committed commands to the store. */
export interface Applier extends Actor<AppliedCommand> {
  readonly appliedIndex: LogIndex;
  /** Requests from the log all entries that this state has not applied yet. */
  follow(): void;
  /** Stops applying commands. `done` is called when all pending writes have ended. */
  retire(done: () => void): void;
}

/** Objects that are created once and passed to each new applier. */
export interface SharedContext {
  readonly subscribers: Subscribers;
  /** The applier must call this when its state is up to date and can be read. */
  readonly ready: () => void;
}

/**
 * Runs the applier (`StateActor`). If another server's state must replace this one, the applier is stopped, the store
 * is rewritten, and a new applier starts.
 */
export class StateLifecycle implements Actor<StateCommand> {
  readonly #context: Context<StateCommand>;
  readonly #store: Store;
  readonly #begin: (store: Store, shared: SharedContext) => Applier;
  readonly #shared: SharedContext;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  #applier: Applier;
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
    this.#shared = { subscribers: new Subscribers(context), ready };
    this.#sender = new SnapshotSender(context, this.#store);
    this.#receiver = new SnapshotReceiver(context, directory, {
      appliedIndex: () => this.#applier.appliedIndex,
      adopted: (place, records) => this.#replace(place, records),
      refused: () => this.#applier.follow(),
    });
    this.#applier = begin(this.#store, this.#shared);
  }

  peerStarted(actor: string): void {
    if (actor !== 'log') return;
    if (this.#receiver.isWhole) this.#receiver.adopt();
    else this.#applier.follow();
  }

  receive(message: StateCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'fetchSnapshot':
        this.#receiver.fetch(message.from);
        return;
      case 'openSnapshot':
        this.#sender.open(this.#applier.appliedIndex, reply);
        return;
      case 'readSnapshot':
        this.#sender.read(message.id, message.after, reply);
        return;
      case 'closeSnapshot':
        this.#sender.closeOne(message.id);
        return;
      default:
        this.#applier.receive(message, reply);
    }
  }

  timer(key: string): void {
    if (key === SnapshotSender.timer) this.#sender.timerFired();
    else if (key === SnapshotReceiver.timer) this.#receiver.timerFired();
    else this.#applier.timer?.(key);
  }

  endOfBatch(): void {
    this.#applier.endOfBatch?.();
  }

  stop(done: () => void): void {
    this.#isStopping = true;
    this.#context.disarm(SnapshotReceiver.timer);
    this.#sender.close();
    this.#applier.retire(() => this.#receiver.close(() => this.#store.close(done)));
  }

  #replace({ index }: SnapshotPosition, records: Store): void {
    if (this.#applier.appliedIndex >= index) {
      this.#receiver.discard(() => this.#applier.follow());
      return;
    }
    this.#applier.retire(() => {
      this.#write(diffStores(this.#store, records, snapshotLimits.snapshotPartBytes), []);
    });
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
      if (bytes >= limits.replacedBytes || chunk.length >= snapshotLimits.replacedRecords) break;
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
      this.#applier = this.#begin(this.#store, this.#shared);
      this.#context.count('snapshots_installed');
      this.#context.log.info('copied the state from another server', { index: this.#applier.appliedIndex });
      this.#shared.subscribers.restartAll(this.#applier.appliedIndex);
      this.#applier.follow();
    });
  }

  #failed(error: Error): void {
    stopForDisk(this.#context, exitCodes.stateBroken, 'the state store failed', error);
  }
}
