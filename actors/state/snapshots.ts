import { decodeServers, encodeServers } from '../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs, monoMs, term } from '../../src/common/units.ts';
import { exitCodes, stopForDisk } from '../../src/runtime/exit-codes.ts';
import { type AskOutcome, type Context, localRef, type Ref, type ReplyToken } from '../../src/runtime/types.ts';
import { convertNext } from '../../src/state/conversion/convert-state.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import { needsConversion } from '../../src/state/machine/keys.ts';
import { stateMachineLimits } from '../../src/state/machine/limits.ts';
import { PREVIOUS_STATE_FORMAT, STATE_FORMAT } from '../../src/state/machine/state-meta.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { threatensReserve } from '../../src/store/disk-reserve.ts';
import {
  decodePart,
  encodePart,
  measureAfter,
  recordsAfter,
  SnapshotDamaged,
  type SnapshotRecord,
} from '../../src/store/parts.ts';
import {
  type Store,
  type StoreDirectory,
  StoreFull,
  type StoreReads,
  type StoreSnapshot,
  type StoreSpace,
  type StoreWrite,
} from '../../src/store/port.ts';
import type { SnapshotPosition } from '../log/core/io.ts';
import type { AdoptionReply, LogCommand, SnapshotOpening, SnapshotPart, SnapshotQuestion } from '../log/protocol.ts';
import { chooseOrigin } from './conversion.ts';
import { dayZones } from './day-zones.ts';
import { snapshotLimits } from './limits.ts';
import type { MeasuredPart, StateCommand } from './protocol.ts';
import { SnapshotProgress } from './snapshot-progress.ts';

export const limits = {
  /** A snapshot is closed if no part of it was requested for this long. */
  snapshotIdleMs: 30_000,
} as const;

/** Describes a snapshot that is being received. It is stored next to the records. */
export interface SnapshotManifest {
  /** An ID chosen by the sender. */
  readonly id: string;
  readonly place: SnapshotPosition;
  /** True if the complete snapshot is on disk. */
  readonly isWhole: boolean;
  /** Whether it replaces a converted state at the same entry, so that the log remains as it is. */
  readonly keepsLog: boolean;
}

const MANIFEST_FORMAT = 1;

/** The manifest is stored under this key, which comes before all tables of the state. */
const MANIFEST_KEY = Uint8Array.of(0);

export function encodeManifest({
  id,
  place: { index, term, servers },
  isWhole,
  keepsLog,
}: SnapshotManifest): Uint8Array {
  const head = new TextEncoder().encode(JSON.stringify([MANIFEST_FORMAT, id, index, term, isWhole, keepsLog]));
  const body = encodeServers(servers);
  const note = new Uint8Array(2 + head.length + body.length);
  new DataView(note.buffer).setUint16(0, head.length);
  note.set(head, 2);
  note.set(body, 2 + head.length);
  return note;
}

/** Decodes the manifest of a snapshot. Returns null if another version wrote it. */
export function decodeManifest(note: Uint8Array): SnapshotManifest | null {
  const bodyAt = 2 + new DataView(note.buffer, note.byteOffset).getUint16(0);
  const head: unknown = JSON.parse(new TextDecoder().decode(note.subarray(2, bodyAt)));
  const [format, id, index, indexTerm, isWhole, keepsLog]: readonly unknown[] = Array.isArray(head) ? head : [];
  if (format !== MANIFEST_FORMAT || typeof id !== 'string') return null;
  const place = {
    index: logIndex(Number(index)),
    term: term(Number(indexTerm)),
    servers: decodeServers(note.subarray(bodyAt)),
  };
  return { id, place, isWhole: isWhole === true, keepsLog: keepsLog === true };
}

/**
 * Returns the writes that turn the content of one store into that of another, in the order of their keys. Equal records
 * are skipped. The old store may be changed while this generator runs.
 */
export function* diffStores(old: StoreReads, wanted: StoreReads, chunkBytes: number): Generator<StoreWrite, undefined> {
  const oldRecords = walk(old, chunkBytes);
  const newRecords = walk(wanted, chunkBytes);
  let before = oldRecords.next();
  let next = newRecords.next();
  while (before.done !== true || next.done !== true) {
    const order = before.done === true ? 1 : next.done === true ? -1 : compareKeys(before.value.key, next.value.key);
    if (order < 0 && before.done !== true) yield { key: before.value.key, value: null };
    else if (
      next.done !== true &&
      (order > 0 || before.done === true || !isEqual(before.value.value, next.value.value))
    )
      yield next.value;
    if (order <= 0) before = oldRecords.next();
    if (order >= 0) next = newRecords.next();
  }
}

function* walk(store: StoreReads, chunkBytes: number): Generator<SnapshotRecord, undefined> {
  let after = new Uint8Array(MANIFEST_KEY);
  for (;;) {
    const records = recordsAfter(store, after, chunkBytes);
    const last = records.at(-1);
    if (last === undefined) return;
    yield* records;
    after = new Uint8Array(last.key);
  }
}

function compareKeys(one: Uint8Array, other: Uint8Array): number {
  const length = Math.min(one.length, other.length);
  for (let at = 0; at < length; at += 1) {
    const difference = (one[at] ?? 0) - (other[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return one.length - other.length;
}

const isEqual = (one: Uint8Array, other: Uint8Array): boolean => compareKeys(one, other) === 0;

interface ReceiverPorts {
  readonly appliedIndex: () => LogIndex;
  /** See `Applier`. */
  readonly holdAt: (index: LogIndex | null) => void;
  /**
   * The log now continues after the snapshot. The state must be replaced by `records`, and the snapshot can then be
   * deleted.
   */
  readonly adopted: (manifest: SnapshotManifest, records: Store) => void;
  /** No snapshot is needed, so the `state` actor continues to apply entries from the log. */
  readonly refused: () => void;
}

const ASK_MS = 10_000;
const RETRY_MS = 1_000;
/** The state applies no entries while it waits for its turn, so the request must not take long. */
const TURN_ASK_MS = 2_000;

/**
 * Receives the state of another server.
 *
 * A server needs this if it was offline for so long that the log has deleted the entries that follow its state. The
 * other server's state arrives in parts, which are stored in a separate database. When all parts have arrived, the log
 * is asked to continue after this snapshot, and then the snapshot replaces the state. After a restart, an incomplete
 * snapshot is continued, and a complete one is offered to the log again.
 */
export class SnapshotReceiver {
  static readonly timer = 'snapshotRetry';
  readonly #context: Context<StateCommand>;
  readonly #directory: StoreDirectory;
  readonly #ports: ReceiverPorts;
  #store: Store | null = null;
  #manifest: SnapshotManifest | null = null;
  #isBusy = false;
  /** Whether the leader's state is being copied to replace a converted one. */
  #isSharing = false;

  constructor(context: Context<StateCommand>, directory: StoreDirectory, ports: ReceiverPorts) {
    this.#context = context;
    this.#directory = directory;
    this.#ports = ports;
    if (!directory.has('snapshot')) return;
    const note = this.#opened().get(MANIFEST_KEY);
    this.#manifest = note === undefined ? null : decodeManifest(note);
  }

  /**
   * True if a complete snapshot exists. The log may already continue after it, so the old state must no longer receive
   * entries from the log.
   */
  get isWhole(): boolean {
    return this.#manifest?.isWhole === true;
  }

  /** `from` is a server with a later state, or null if none is known yet. */
  fetch(from: Ref<SnapshotQuestion> | null): void {
    if (this.#isBusy || this.isWhole) return;
    if (from === null) {
      this.#retry();
      return;
    }
    this.#isBusy = true;
    this.#context.ask<SnapshotQuestion, SnapshotOpening>(
      from,
      { type: 'openSnapshot', format: PREVIOUS_STATE_FORMAT, newestFormat: STATE_FORMAT },
      ASK_MS,
      (outcome) => {
        const isNews =
          outcome.ok && outcome.reply.type === 'opened' && outcome.reply.index > this.#ports.appliedIndex();
        if (!isNews) {
          this.#giveUp();
          return;
        }
        const { id, index, term, servers } = outcome.reply;
        this.#begin(from, { id, place: { index, term, servers }, isWhole: false, keepsLog: false });
      },
    );
  }

  /**
   * Replaces a converted state with that of the leader, if it is this server's turn. The state stops at the entry of the
   * snapshot, so that readers never see it go back.
   */
  share(leader: Ref<SnapshotQuestion>): void {
    if (this.#isBusy || this.isWhole) return;
    [this.#isBusy, this.#isSharing] = [true, true];
    this.#ports.holdAt(this.#ports.appliedIndex());
    const question = { type: 'openSnapshot', format: STATE_FORMAT, needsTurn: true } as const;
    this.#context.ask<SnapshotQuestion, SnapshotOpening>(leader, question, TURN_ASK_MS, (outcome) => {
      if (
        !this.#isSharing ||
        !outcome.ok ||
        outcome.reply.type !== 'opened' ||
        outcome.reply.index < this.#ports.appliedIndex()
      ) {
        this.#giveUp(true);
        return;
      }
      const { id, index, term, servers } = outcome.reply;
      this.#ports.holdAt(index);
      this.#begin(leader, { id, place: { index, term, servers }, isWhole: false, keepsLog: true });
    });
  }

  /** Continues with the own state, unless the leader's is already complete. */
  stopSharing(): void {
    if (!this.#isSharing) return;
    this.#isSharing = false;
    this.#ports.holdAt(null);
  }

  /** Deletes what remains of an interrupted copy, because the own state has become the one that counts. */
  forgetSharing(): void {
    if (this.#store === null || this.#isBusy || this.isWhole || this.#manifest?.keepsLog === false) return;
    this.#isBusy = true;
    this.discard(() => undefined);
  }

  /** Asks the `log` actor to continue after the snapshot, and repeats that until it responds. */
  adopt(): void {
    const note = this.#manifest;
    if (note === null || !note.isWhole) return;
    this.#isBusy = true;
    if (needsConversion(this.#opened())) {
      this.#write(convertNext(this.#opened(), chooseOrigin(this.#context), dayZones).writes, () => this.adopt());
      return;
    }
    if (note.keepsLog) {
      this.#ports.adopted(note, this.#opened());
      return;
    }
    const question = { type: 'adoptSnapshot', snapshot: note.place } as const;
    this.#context.ask<LogCommand, AdoptionReply>(localRef('log'), question, ASK_MS, (outcome) => {
      if (!outcome.ok || outcome.reply === 'later') this.#retry();
      else if (outcome.reply === 'adopted') this.#ports.adopted(note, this.#opened());
      else this.discard(() => this.#ports.refused());
    });
  }

  timerFired(): void {
    if (this.isWhole) this.adopt();
    else if (this.#isBusy && this.#manifest?.keepsLog === true) this.#completed(true);
    else this.#ports.refused();
  }

  /** Called when there is not enough disk space to replace the state. The replacement is tried again later. */
  waitForSpace(error: string): void {
    this.#context.log.error('no disk space to copy the state from another server: free disk space', { error });
    this.#retry();
  }

  /** Deletes the snapshot. */
  discard(done: () => void): void {
    const remove = (): void => {
      this.#directory.remove('snapshot');
      this.#store = null;
      this.#manifest = null;
      this.#isBusy = false;
      done();
    };
    if (this.#store === null) remove();
    else this.#store.close(() => this.#context.enter(remove));
  }

  close(done: () => void): void {
    if (this.#store === null) done();
    else this.#store.close(done);
  }

  /** Continues an incomplete snapshot, or begins a new one. */
  #begin(source: Ref<SnapshotQuestion>, note: SnapshotManifest): void {
    if (this.#manifest?.id === note.id) {
      this.#next(source, this.#lastKey());
      return;
    }
    if (this.#manifest !== null)
      this.#context.log.warn('the copy of the state begins again, because its snapshot is no longer available');
    this.discard(() => {
      this.#isBusy = true;
      this.#manifest = note;
      this.#context.log.info('copying a snapshot of the state from another server', {
        from: source.node,
        index: note.place.index,
      });
      this.#write([{ key: MANIFEST_KEY, value: encodeManifest(note) }], () => this.#next(source, MANIFEST_KEY));
    });
  }

  #next(source: Ref<SnapshotQuestion>, after: Uint8Array): void {
    this.#request(source, after, (outcome) => this.#arrived(source, outcome));
  }

  #request(source: Ref<SnapshotQuestion>, after: Uint8Array, done: (outcome: AskOutcome<SnapshotPart>) => void): void {
    const id = this.#manifest?.id ?? '';
    this.#context.ask<SnapshotQuestion, SnapshotPart>(source, { type: 'readSnapshot', id, after }, ASK_MS, done);
  }

  /** The next part is fetched meanwhile. It waits for this write, so that a failed write leaves no gap. */
  #writePart(source: Ref<SnapshotQuestion>, records: readonly SnapshotRecord[], lastKey: Uint8Array): void {
    let isWritten = false;
    let next: AskOutcome<SnapshotPart> | null = null;
    this.#request(source, new Uint8Array(lastKey), (outcome) => {
      if (isWritten) this.#arrived(source, outcome);
      else next = outcome;
    });
    this.#write(records, () => {
      isWritten = true;
      if (next !== null) this.#arrived(source, next);
    });
  }

  #arrived(source: Ref<SnapshotQuestion>, outcome: AskOutcome<SnapshotPart>): void {
    if (!outcome.ok || outcome.reply.type === 'gone' || (this.#manifest?.keepsLog === true && !this.#isSharing)) {
      this.#giveUp();
      return;
    }
    try {
      const records = decodePart(outcome.reply.records);
      const last = records.at(-1);
      if (last === undefined) this.#completed();
      else this.#writePart(source, records, last.key);
    } catch (error) {
      if (!(error instanceof SnapshotDamaged)) throw error;
      this.#context.log.warn('a part of a snapshot was damaged: requesting it again', { reason: error.message });
      this.#giveUp();
    }
  }

  #completed(hasWaited = false): void {
    if (this.#manifest === null) return;
    const { keepsLog, place } = this.#manifest;
    if (keepsLog && (!this.#isSharing || this.#ports.appliedIndex() !== place.index)) {
      // The entries before the snapshot may still be on their way.
      if (hasWaited) this.#giveUp();
      else this.#retry();
      return;
    }
    this.#isSharing = false;
    const note = { ...this.#manifest, isWhole: true };
    this.#write([{ key: MANIFEST_KEY, value: encodeManifest(note) }], () => {
      this.#manifest = note;
      this.adopt();
    });
  }

  #write(writes: readonly StoreWrite[], done: () => void): void {
    this.#opened().commit(writes, (error) =>
      this.#context.enter(() => {
        if (error === null) {
          done();
          return;
        }
        if (!(error instanceof StoreFull)) {
          stopForDisk(this.#context, exitCodes.stateBroken, 'the store for a received snapshot failed', error);
          return;
        }
        this.#context.log.error('no disk space for a snapshot of the state', { error: error.message });
        // The log may already continue after a complete snapshot, so it must not be lost.
        if (this.isWhole) this.#retry();
        else this.discard(() => this.#giveUp());
      }),
    );
  }

  /** Stops fetching the snapshot, and tries again later. The log then decides whether a snapshot is still needed. */
  #giveUp(isTurn = false): void {
    this.#isBusy = false;
    this.#isSharing = false;
    this.#ports.holdAt(null);
    if (!isTurn) this.#retry();
  }

  #retry(): void {
    this.#context.arm(SnapshotReceiver.timer, monoMs(this.#context.monoNow() + RETRY_MS));
  }

  #opened(): Store {
    this.#store ??= this.#directory.open('snapshot', 'write');
    return this.#store;
  }

  #lastKey(): Uint8Array {
    let last = MANIFEST_KEY;
    this.#opened().range({ from: null, to: null, reverse: true, limit: 1, keysOnly: true }, (key) => {
      last = key.slice();
      return false;
    });
    return last;
  }
}

interface OpenSnapshot {
  readonly id: string;
  readonly records: StoreSnapshot;
  readonly place: SnapshotPosition;
  readonly progress: SnapshotProgress;
  readonly spaceBefore: StoreSpace | null;
  progressedAt: MonoMs;
}

const PLACE_MS = 5_000;
const WARNING_MS = 60_000;

/**
 * Sends the state of this server to other servers, while the state continues to change. All receivers share one
 * consistent view of the store. The store can't reuse disk space while such a view is open, so the view is closed when
 * no copy makes progress, or when the disk is nearly full.
 */
export class SnapshotSender {
  static readonly timer = 'snapshotIdle';
  static readonly measuringTimer = 'snapshotSize';
  readonly #context: Context<StateCommand>;
  readonly #store: Store;
  #open: OpenSnapshot | null = null;
  /** The server that may replace its converted state now. The others wait until this snapshot is closed. */
  #turn: string | null = null;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(context: Context<StateCommand>, store: Store) {
    this.#context = context;
    this.#store = store;
  }

  /** `appliedIndex` is null while the state is being converted. */
  open(
    question: Extract<SnapshotQuestion, { type: 'openSnapshot' }>,
    appliedIndex: LogIndex | null,
    token: ReplyToken | null,
  ): void {
    if (token === null) return;
    const answer = (reply: SnapshotOpening): void => this.#context.reply(token, reply);
    const tell = ({ id, place }: OpenSnapshot): void => answer({ type: 'opened', id, ...place });
    const { node } = token.to;
    if (question.needsTurn === true && node === this.#turn) this.close();
    const format = question.newestFormat ?? question.format ?? 0;
    if (format < STATE_FORMAT) this.#warnAbout(node);
    if (
      appliedIndex === null ||
      format < STATE_FORMAT ||
      (question.needsTurn === true && this.#open !== null) ||
      (question.isForAll === true && (new StateReader(this.#store).single('ruleLevel') ?? commandLevel) < commandLevel)
    ) {
      answer({ type: 'unavailable' });
      return;
    }
    if (this.#open !== null) {
      tell(this.#open);
      return;
    }
    const records = this.#store.snapshot();
    this.#context.ask<LogCommand, SnapshotPosition | null>(
      localRef('log'),
      { type: 'placeSnapshot', index: appliedIndex },
      PLACE_MS,
      (outcome) => {
        const place = outcome.ok ? outcome.reply : null;
        if (place === null || this.#open !== null) {
          records.close();
          answer({ type: 'unavailable' });
          return;
        }
        const id = `${this.#context.random.below(2 ** 32)}-${place.index}`;
        const progress = new SnapshotProgress(records);
        const spaceBefore = this.#store.space();
        this.#open = { id, records, place, progress, spaceBefore, progressedAt: this.#context.monoNow() };
        if (node !== null) this.measureOpenSnapshot();
        this.#turn = question.needsTurn === true ? node : null;
        this.#used();
        tell(this.#open);
      },
    );
  }

  #warnAbout(server: string | null): void {
    const nowMs = this.#context.monoNow();
    if (nowMs - this.#warnedMs < WARNING_MS) return;
    this.#warnedMs = nowMs;
    this.#context.log.error(
      "a server of an earlier release needs a copy of the state, but can't read it: upgrade this server next",
      { server },
    );
  }

  read(id: string, after: Uint8Array, token: ReplyToken | null): void {
    if (token === null) return;
    const gone: SnapshotPart = { type: 'gone' };
    if (this.#open !== null && threatensReserve(this.#open.spaceBefore, this.#store.space())) {
      this.#context.log.error('ended a copy of the state, because the disk is nearly full: free disk space');
      this.close();
    }
    if (this.#open?.id !== id) {
      this.#context.reply(token, gone);
      return;
    }
    const records = recordsAfter(this.#open.records, after, snapshotLimits.snapshotPartBytes);
    const part: SnapshotPart = { type: 'part', records: encodePart(records) };
    this.#context.count('snapshot_sent_bytes', part.records.length);
    this.#context.reply(token, part);
    if (this.#open.progress.add(token.to.node, records)) this.#progressed(this.#open, token.to.node);
    this.#used();
    // Usually, the next server waits until this one has had time to install its copy. But with unknown rules, no job
    // starts until all servers have theirs.
    const endsTurn = records.length === 0 && this.#turn !== null && token.to.node === this.#turn;
    if (endsTurn && new StateReader(this.#store).hasUnknownRules()) this.close();
  }

  #progressed(open: OpenSnapshot, server: string | null): void {
    open.progressedAt = this.#context.monoNow();
    if (server === null) return;
    const percent = open.progress.percentOf(server);
    this.#context.send(localRef<LogCommand>('log'), {
      type: 'snapshotProgress',
      id: open.id,
      server,
      index: open.place.index,
      percent,
    });
  }

  /** Measures one part in each turn, so that entries are applied in between. */
  measureOpenSnapshot(): void {
    if (this.#open?.progress.measureNext())
      this.#context.arm(SnapshotSender.measuringTimer, monoMs(this.#context.monoNow() + 1));
  }

  measure(after: Uint8Array, appliedIndex: LogIndex | null, token: ReplyToken | null): void {
    if (token === null) return;
    const measured = measureAfter(this.#store, after, snapshotLimits.snapshotPartBytes);
    const index = appliedIndex ?? logIndex(0);
    this.#context.reply(token, { ...measured, index } satisfies MeasuredPart);
  }

  /** Closes a snapshot that nobody has read for a while, or whose copies make no progress. */
  timerFired(): void {
    this.close();
  }

  closeOne(id: string): void {
    if (this.#open?.id === id) this.close();
  }

  close(): void {
    this.#context.disarm(SnapshotSender.timer);
    this.#open?.records.close();
    this.#open = null;
    this.#turn = null;
  }

  #used(): void {
    if (this.#open === null) return;
    const now = this.#context.monoNow();
    const until = Math.min(now + limits.snapshotIdleMs, this.#open.progressedAt + stateMachineLimits.snapshotMs);
    this.#context.arm(SnapshotSender.timer, monoMs(until));
  }
}
