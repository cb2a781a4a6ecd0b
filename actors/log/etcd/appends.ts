import type { Term, WallMs } from '../../../src/common/units.ts';
import { logLimits } from '../core/limits.ts';
import type { Proposal } from '../proposals.ts';
import type { LogRefusal } from '../protocol.ts';
import { etcdLimits } from './limits.ts';
import type { EtcdChange, EtcdComparison, EtcdOutcome, EtcdTransaction, EtcdTransactionReply } from './port.ts';
import {
  type Batch,
  batchKey,
  encodeBatch,
  encodeHead,
  encodeLeader,
  etcdKeys,
  type Head,
  type LeaderRecord,
  makeBatch,
  payloadOf,
  pieceKey,
} from './records.ts';

export interface Refused {
  readonly proposals: readonly Proposal[];
  readonly reason: LogRefusal['reason'];
}

/** Entries that are being written to etcd. */
interface Append {
  readonly proposals: readonly Proposal[];
  readonly batch: Batch;
  readonly leader: LeaderRecord;
  /** The end of the log before these entries. */
  readonly after: Head;
  readonly head: Omit<Head, 'revision'>;
  readonly pieces: readonly Uint8Array[];
  piecesWritten: number;
  /**
   * True if an attempt to write the entries had no response, so it may still succeed. If it does, all later attempts
   * fail, because the first one has changed the head of the log.
   */
  isInDoubt: boolean;
}

/**
 * How an attempt to append entries has ended. `appended`: the entries are in etcd, and `head` is the new end of the
 * log. `look`: the outcome is unknown and has to be read from etcd. `again`: continue with the next transaction.
 */
export type AppendEnd =
  | { readonly type: 'appended'; readonly batch: Batch; readonly head: Head }
  | { readonly type: 'look' }
  | { readonly type: 'again' }
  | { readonly type: 'refused' };

/**
 * The condition of every write by a leader. It makes the write fail if another server has become the leader in the
 * meantime.
 */
export const isStillLed = ({ createRevision }: LeaderRecord): EtcdComparison => ({
  key: etcdKeys.leader,
  createRevision,
});

/**
 * The transaction that makes this server the leader, if there is none and the log still ends at `head`. It also appends
 * a barrier, which is the first entry of each term.
 */
export function candidacy(
  candidate: Omit<LeaderRecord, 'createRevision'>,
  head: Head,
  wallMs: WallMs,
): EtcdTransaction {
  const { term, barrier, lease } = candidate;
  const place = { clusterId: head.clusterId, after: head.index, before: head.hash, term, timeMs: wallMs };
  const batch = makeBatch(place, [new Uint8Array(0)]);
  return {
    compare: [
      { key: etcdKeys.leader, createRevision: 0 },
      { key: etcdKeys.head, modRevision: head.revision },
    ],
    changes: [
      { type: 'put', key: etcdKeys.leader, value: encodeLeader(candidate), lease },
      { type: 'put', key: batchKey(barrier), value: encodeBatch(batch, 0) },
      { type: 'put', key: etcdKeys.head, value: encodeHead({ ...batch, index: barrier, term, bytes: head.bytes }) },
    ],
  };
}

/**
 * The transaction that ends this server's leadership. The next leader gets a later term than `highest`. `isNoted` means
 * that the dispatcher has taken into account that etcd was restored from an old copy. The key `lost`, which reports the
 * restore, is then deleted too.
 */
export function resignation(leader: LeaderRecord, head: Head, highest: Term, isNoted: boolean): EtcdTransaction {
  const raised: EtcdChange = { type: 'put', key: etcdKeys.head, value: encodeHead({ ...head, term: highest }) };
  const last = isNoted ? etcdKeys.lost : etcdKeys.leader;
  return {
    compare: [isStillLed(leader), { key: etcdKeys.head, modRevision: head.revision }],
    changes: [{ type: 'delete', from: etcdKeys.leader, to: `${last}\0` }, ...(highest === head.term ? [] : [raised])],
  };
}

/**
 * Writes the leader's proposals to the log, with one transaction at a time. Each transaction contains the proposals
 * that arrived during the previous one, up to the size that etcd accepts. The next one begins only when the outcome of
 * the previous one is known.
 */
export class Appends {
  #waiting: Proposal[] = [];
  #waitingBytes = 0;
  #append: Append | null = null;
  /** Maximum size of a value, in bytes. It is reduced if etcd was started with a lower limit than its default. */
  #valueBytes: number = etcdLimits.etcdValueBytes;
  #isUnclear = false;
  readonly refused: Refused[] = [];

  /** True if it is unknown whether the last append has succeeded. This has to be read from etcd before the next one. */
  get isOutcomeUnknown(): boolean {
    return this.#isUnclear;
  }

  propose(proposals: readonly Proposal[]): void {
    for (const proposal of proposals) {
      const isFull =
        this.#waitingBytes >= logLimits.uncommittedBytes || this.#waiting.length >= logLimits.uncommittedEntries;
      if (isFull) this.refused.push({ proposals: [proposal], reason: 'overloaded' });
      else {
        this.#waiting.push(proposal);
        this.#waitingBytes += proposal.entry.length;
      }
    }
  }

  /**
   * Returns the next transaction, or null if no proposal is waiting. Must not be called while a transaction is in
   * progress.
   */
  next(leader: LeaderRecord, after: Head, wallMs: WallMs): EtcdTransaction | null {
    this.#append ??= this.#gather(leader, after, wallMs);
    const append = this.#append;
    if (append === null) return null;
    const compare = [isStillLed(append.leader), { key: etcdKeys.head, modRevision: append.after.revision }];
    const { index, term } = append.head;
    const piece = append.pieces[append.piecesWritten];
    if (piece !== undefined) {
      return { compare, changes: [{ type: 'put', key: pieceKey(index, term, append.piecesWritten), value: piece }] };
    }
    return {
      compare,
      changes: [
        { type: 'put', key: batchKey(index), value: encodeBatch(append.batch, append.pieces.length) },
        { type: 'put', key: etcdKeys.head, value: encodeHead(append.head) },
      ],
    };
  }

  ended(outcome: EtcdOutcome<EtcdTransactionReply>): AppendEnd {
    const end = this.#append === null ? ({ type: 'refused' } as const) : this.#endOf(this.#append, outcome);
    this.#isUnclear = end.type === 'look';
    return end;
  }

  #endOf(append: Append, outcome: EtcdOutcome<EtcdTransactionReply>): AppendEnd {
    const isPiece = append.piecesWritten < append.pieces.length;
    if (outcome.type === 'done') {
      if (!outcome.reply.succeeded) return { type: 'look' };
      if (isPiece) {
        append.piecesWritten += 1;
        return { type: 'again' };
      }
      return this.#appended(append, outcome.reply.revision);
    }
    if (outcome.type === 'unknown') {
      append.isInDoubt ||= !isPiece;
      return { type: isPiece ? 'again' : 'look' };
    }
    if (append.isInDoubt) return { type: 'look' };
    if (outcome.reason === 'too_large' && this.#valueBytes > etcdLimits.minEtcdValueBytes) {
      this.#valueBytes = Math.max(etcdLimits.minEtcdValueBytes, this.#valueBytes >> 1);
      this.#takeBack(append);
      return { type: 'again' };
    }
    if (outcome.reason !== 'no_space' && outcome.reason !== 'too_large') return { type: 'again' };
    this.#append = null;
    const reason = outcome.reason === 'too_large' ? 'too_large' : 'storage_full';
    this.refused.push({ proposals: append.proposals, reason });
    return { type: 'refused' };
  }

  /**
   * Determines from the current content of etcd whether the last append has succeeded. Returns the appended entries.
   * Null if they were not appended.
   */
  lookedUp(head: Head, leader: LeaderRecord | null): Extract<AppendEnd, { type: 'appended' }> | null {
    const append = this.#append;
    this.#isUnclear = false;
    if (append === null) return null;
    if (head.index === append.head.index && head.hash === append.head.hash) {
      return this.#appended(append, head.revision);
    }
    const isLeading = leader?.createRevision === append.leader.createRevision;
    if (!isLeading || head.revision !== append.after.revision) this.#giveUp(append);
    return null;
  }

  /**
   * Called when this server no longer leads. If a transaction is in progress, its proposals are reported when the
   * outcome is known.
   */
  deposed(isInFlight: boolean): void {
    this.refused.push({ proposals: this.#waiting, reason: 'not_leader' });
    this.#waiting = [];
    this.#waitingBytes = 0;
    if (this.#append !== null && !isInFlight) this.#giveUp(this.#append);
  }

  #appended(append: Append, revision: number): Extract<AppendEnd, { type: 'appended' }> {
    this.#append = null;
    return { type: 'appended', batch: append.batch, head: { ...append.head, revision } };
  }

  /** Gives up an append. The proposers send their proposals again, to the next leader. */
  #giveUp({ proposals, isInDoubt }: Append): void {
    this.#append = null;
    this.refused.push({ proposals, reason: isInDoubt ? 'superseded' : 'not_leader' });
  }

  #takeBack({ proposals }: Append): void {
    this.#append = null;
    this.#waiting = [...proposals, ...this.#waiting];
    for (const { entry } of proposals) this.#waitingBytes += entry.length;
  }

  #gather(leader: LeaderRecord, after: Head, wallMs: WallMs): Append | null {
    let bytes = 0;
    let count = 0;
    for (const { entry } of this.#waiting) {
      bytes += entry.length;
      if (count === logLimits.entriesPerAppend || (count > 0 && bytes > this.#valueBytes)) break;
      count += 1;
    }
    if (count === 0) return null;
    const proposals = this.#waiting.splice(0, count);
    for (const { entry } of proposals) this.#waitingBytes -= entry.length;
    const place = { clusterId: after.clusterId, after: after.index, before: after.hash, timeMs: wallMs };
    const payloads = proposals.map(({ entry }) => entry);
    const batch = makeBatch({ ...place, term: leader.term }, payloads);
    const index = batch.entries.at(-1)?.index ?? after.index;
    const payload = payloadOf(batch);
    const logBytes = after.bytes + payload.length;
    const head = {
      index,
      term: leader.term,
      bytes: logBytes,
      hash: batch.hash,
      timeMs: wallMs,
      clusterId: after.clusterId,
    };
    const pieces = cut(payload, this.#valueBytes);
    return { proposals, batch, leader, after, head, pieces, piecesWritten: 0, isInDoubt: false };
  }
}

/** Splits a payload into pieces. Returns none if the payload fits into one value. */
function cut(payload: Uint8Array, valueBytes: number): readonly Uint8Array[] {
  if (payload.length <= valueBytes) return [];
  const pieces: Uint8Array[] = [];
  for (let at = 0; at < payload.length; at += valueBytes) pieces.push(payload.subarray(at, at + valueBytes));
  return pieces;
}
