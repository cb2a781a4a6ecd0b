import { type LogIndex, logIndex, monoMs, type NodeName } from '../../src/common/units.ts';
import { type Context, localRef } from '../../src/runtime/types.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import type { Command } from '../../src/state/machine/commands.ts';
import { hashedRanges, isHashedKey, singleKey } from '../../src/state/machine/keys.ts';
import { encodeEntry } from '../../src/state/machine/log-entries.ts';
import { RecordReader } from '../../src/state/machine/record-reader.ts';
import {
  digestDecisions,
  hashText,
  RecordSum,
  type StateHash,
  type StateMark,
  sameHash,
  stateCheck,
} from '../../src/state/machine/state-hash.ts';
import { STATE_FORMAT } from '../../src/state/machine/state-meta.ts';
import type { RecordWrite } from '../../src/state/machine/state-writes.ts';
import { keyAfter } from '../../src/store/parts.ts';
import type { Store, StoreWrite } from '../../src/store/port.ts';
import type { LogCommand } from '../log/protocol.ts';
import type { StateCommand } from './protocol.ts';

export const limits = {
  /** The servers compare the hashes of their states after this many log entries, or after this time at the latest. */
  entriesPerStateCheck: 4_096,
  stateCheckMs: 5_000,
  /**
   * Number of recent state hashes that a server retains, because a new leader may compare the hashes at an earlier log
   * entry.
   */
  stateMarks: 4,
  /** Number of records that are verified in one step after the start. */
  scannedRecords: 1_000,
} as const;

/** Reads all records that the hash covers, a few at a time, while the state continues to change. */
class StateScan {
  /**
   * Combined hash of the records that were read so far. If one of these records is changed later, the hash must be
   * corrected.
   */
  readonly sum = new RecordSum();
  #at = 0;
  /** The first key that has not been read yet. */
  #position: Uint8Array = hashedRanges[0]?.from ?? new Uint8Array(0);

  isBehind(key: Uint8Array): boolean {
    return Buffer.compare(key, this.#position) < 0;
  }

  /** Reads up to `records` records. Returns true after the last one. */
  readOn(store: Store, records: number): boolean {
    let left = records;
    for (let range = hashedRanges[this.#at]; range !== undefined; range = hashedRanges[this.#at]) {
      store.range({ from: this.#position, to: range.to, limit: left, isBorrowed: true }, (key, value) => {
        if (isHashedKey(key)) this.sum.add(RecordSum.of(key, value));
        left -= 1;
        if (left === 0) this.#position = keyAfter(key);
        return true;
      });
      if (left === 0) break;
      this.#at += 1;
      this.#position = hashedRanges[this.#at]?.from ?? range.to;
    }
    return this.#at === hashedRanges.length;
  }
}

export type CheckState = Extract<Command, { type: 'checkState' }>;

const CHECK_KEY = singleKey('check');

/**
 * Detects servers whose state is wrong, for example because of a defective disk or a bug. It maintains a hash over all
 * records, which is updated with each batch. The hash is used twice:
 * - The leader regularly writes its hash to the log, and each server compares it with its own hash after the same
 *   entry.
 * - After the start, all records are read from disk, and their hash is compared with the expected one.
 *
 * States that were converted from an earlier release have different origins, and their hashes can't be compared. Until the
 * servers share one state, they compare a digest of their decisions instead.
 */
export class ConsistencyCheck {
  /** The state machine must read through this object, so that the hashes of the records that it replaces are known. */
  readonly records: RecordReader;
  readonly #store: Store;
  /** The scan of all records. Null if it is complete. */
  #scan: StateScan | null = new StateScan();
  /** The hash of the state. Null if the store contains none, until the scan has computed it. */
  #sum: RecordSum | null;
  #marks: readonly StateMark[];
  /** How the batch that is being written changes the hashes. Null if no batch is being written. */
  #staged: { readonly change: RecordSum; readonly scanned: RecordSum; readonly marks: readonly StateMark[] } | null =
    null;
  /** See `StateMeta`. */
  readonly origin: number;
  /** The digest of the decisions since the last mark. Null if it is incomplete. */
  #decisions: number | null;

  constructor(store: Store, appliedIndex: LogIndex, origin: number) {
    this.#store = store;
    this.records = new RecordReader(store);
    this.origin = origin;
    const bytes = store.get(CHECK_KEY);
    const kept = bytes === undefined ? null : stateCheck.decode(bytes);
    this.#sum = kept === null && appliedIndex > 0 ? null : new RecordSum(kept?.hash);
    this.#marks = kept?.marks ?? [];
    this.#decisions = kept?.decisions ?? null;
  }

  /** The hash of the state. Null while it is unknown. */
  get hash(): StateHash | null {
    return this.#sum?.hash ?? null;
  }

  /**
   * Returns the check that the leader proposes next. After each check, all servers store the hash of their state. The
   * next check contains the hash that the leader has stored, so that the others can compare it with theirs.
   */
  nextCheck(): CheckState {
    const { index = 0, hash = { first: 0, second: 0 }, decisions = null } = this.#marks.at(-1) ?? {};
    const check = {
      type: 'checkState',
      format: STATE_FORMAT,
      markedIndex: index,
      ...hash,
      origin: this.origin,
    } as const;
    return decisions === null ? check : { ...check, decisions };
  }

  /** Whether the check names another state than this one as the state that counts. */
  isOfOtherState({ format, origin }: CheckState): boolean {
    return format === STATE_FORMAT && origin !== this.origin;
  }

  /**
   * Describes how this state differs from the leader's. Null if they are equal, or if this server has no hash for the
   * entry that the check refers to.
   */
  describeDifference(check: CheckState): string | null {
    if (check.format !== STATE_FORMAT) return null;
    const mark = this.#marks.find(({ index }) => index === check.markedIndex);
    if (mark === undefined) return null;
    if (this.isOfOtherState(check)) {
      const isSame = mark.decisions === null || check.decisions === undefined || mark.decisions === check.decisions;
      return isSame
        ? null
        : `before log entry ${mark.index}, this server has started or ended other runs than the leader`;
    }
    if (sameHash(mark.hash, check)) return null;
    return `after log entry ${mark.index}, the hash of the state on this server is ${hashText(mark.hash)}, but should be ${hashText(check)}`;
  }

  /**
   * Returns the additional writes for a batch that ends with the entry `index`. `isMarked` is true if that entry is a
   * check of the state's hash. `written` must be called when the batch is visible, before the next one is staged.
   * `changes` is null if other servers may have decided differently.
   */
  stage(
    writes: readonly RecordWrite[],
    changes: readonly Change[] | null,
    index: LogIndex,
    isMarked: boolean,
  ): readonly StoreWrite[] {
    const change = new RecordSum();
    const scanned = new RecordSum();
    for (const write of writes)
      this.records.addWrite(this.#scan?.isBehind(write.key) === true ? scanned : change, write);
    change.add(scanned);
    const decisions = this.#decisions === null || changes === null ? null : digestDecisions(this.#decisions, changes);
    this.#decisions = isMarked ? 0 : decisions;
    const next = this.#sum === null ? null : new RecordSum(this.#sum.hash);
    next?.add(change);
    const marks = isMarked && next !== null ? [...this.#marks, { index, hash: next.hash, decisions }] : this.#marks;
    this.#staged = { change, scanned, marks: marks.slice(-limits.stateMarks) };
    if (next === null) return [];
    const record = {
      format: STATE_FORMAT,
      hash: next.hash,
      marks: this.#staged.marks,
      decisions: this.#decisions,
    };
    return [{ key: CHECK_KEY, value: stateCheck.encode(record) }];
  }

  written(): void {
    if (this.#staged === null) return;
    const { change, scanned, marks } = this.#staged;
    this.#staged = null;
    this.#sum?.add(change);
    this.#scan?.sum.add(scanned);
    this.#marks = marks;
  }

  get isScanned(): boolean {
    return this.#scan === null;
  }

  /**
   * Reads more records. Must not be called while a batch is being written. After the last record, returns a description
   * of the damage if the store differs from what was written. Otherwise returns null.
   */
  scanNext(records: number = limits.scannedRecords): string | null {
    if (this.#scan === null || !this.#scan.readOn(this.#store, records)) return null;
    const found = this.#scan.sum.hash;
    this.#scan = null;
    if (this.#sum === null) this.#sum = new RecordSum(found);
    const expected = this.#sum.hash;
    if (sameHash(found, expected)) return null;
    return `the hash of the stored state is ${hashText(found)}, but should be ${hashText(expected)}`;
  }
}

/**
 * Decides when the leader makes all servers compare their states: after a few thousand entries or a few seconds after a
 * change, until all changes have been compared.
 */
export class ConsistencyCheckSchedule {
  static readonly timer = 'check';
  readonly #context: Context<StateCommand>;
  readonly #node: NodeName;
  #isLeader = false;
  #isArmed = false;
  #isProposed = false;
  #sequence = 0;
  /** The last entry that changed the state. */
  #changed: LogIndex;
  /** The entry that contains the last check. */
  #checked: LogIndex = logIndex(0);
  /** The entry after which the last check compared the states. */
  #compared: LogIndex = logIndex(0);

  constructor(context: Context<StateCommand>, node: NodeName, appliedIndex: LogIndex) {
    this.#context = context;
    this.#node = node;
    this.#changed = appliedIndex;
    this.#checked = appliedIndex;
  }

  leadershipChanged(isLeader: boolean): void {
    this.#isLeader = isLeader;
    this.#isProposed = false;
  }

  changedAt(index: LogIndex): void {
    this.#changed = index;
  }

  checkedAt(index: LogIndex, check: CheckState): void {
    this.#checked = index;
    this.#compared = logIndex(check.markedIndex);
    this.#isProposed = false;
  }

  /** Plans the next check. Must be called when entries were applied, or when this node becomes leader. */
  plan(appliedIndex: LogIndex, check: () => CheckState): void {
    if (!this.#isLeader || this.#changed <= this.#compared) return;
    if (!this.#isArmed) this.#arm();
    if (!this.#isProposed && appliedIndex - this.#checked >= limits.entriesPerStateCheck) this.#propose(check());
  }

  timerFired(check: CheckState): void {
    this.#isArmed = false;
    if (!this.#isLeader || this.#changed <= this.#compared) return;
    this.#propose(check);
    // If the check is refused and no other entries are applied, only this timer triggers the next attempt.
    this.#arm();
  }

  #arm(): void {
    this.#isArmed = true;
    this.#context.arm(ConsistencyCheckSchedule.timer, monoMs(this.#context.monoNow() + limits.stateCheckMs));
  }

  /** Makes all servers compare their states. If this command is refused or lost, it is proposed again later. */
  #propose(check: CheckState): void {
    this.#isProposed = true;
    this.#sequence += 1;
    const origin = { node: this.#node, actor: this.#context.self.actor, epoch: 0, sequence: this.#sequence };
    this.#context.send(localRef<LogCommand>('log'), {
      type: 'propose',
      sequence: this.#sequence,
      entry: encodeEntry(origin, check),
      purpose: 'change',
      refusals: this.#context.self,
      canWait: true,
    });
  }
}
