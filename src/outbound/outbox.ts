import type { AttemptId, MonoMs, NodeName } from '../common/units.ts';
import { PIECE_BYTES, type Tunnel } from './tunnel.ts';

export const limits = {
  /**
   * Smallest and largest number of bytes of results and output that may be on their way to the server. Nothing can
   * overtake them, so the number follows the speed of the line.
   */
  minWindowBytes: 64 << 10,
  maxWindowBytes: 1 << 20,
  /** Maximum size of the live output that waits for the line. The oldest is dropped, and followers see the gap. */
  waitingOutputBytes: 512 << 10,
} as const;

/** The window grows while receipts arrive within the first time, and shrinks if they take longer than the second. */
const FAST_RECEIPT_MS = 500;
const SLOW_RECEIPT_MS = 1_000;
/** Up to this much output of an attempt is still sent before its result. Followers read more from the stored result. */
const OUTPUT_BEFORE_RESULT_BYTES = 64 << 10;

/** A message that may be large. `live`, `soFar` and `last` are the parts of an output. */
export interface BulkMessage {
  readonly kind: 'result' | 'live' | 'soFar' | 'last';
  readonly attempt: AttemptId;
  readonly server: NodeName;
  readonly message: Uint8Array;
}

interface Waiting extends BulkMessage {
  sentBytes: number;
}

/** Bytes whose receipt the server confirms with its response to the request with this number. */
interface Shipment {
  readonly number: number;
  readonly bytes: number;
  readonly sentAtMs: MonoMs;
  /** The message to which the last of these bytes belong. */
  readonly last: BulkMessage;
}

const sizeOf = (messages: readonly Waiting[]): number => messages.reduce((sum, one) => sum + one.message.length, 0);

/**
 * Holds back the results and the output of an agent while its line is busy. Otherwise, they would wait in the buffers of
 * the network, in front of the renewals of its lease. Other messages don't pass through here, so they overtake both, and
 * results overtake output. On a line that keeps up, all messages stay in order.
 */
export class Outbox {
  readonly #tunnel: Tunnel;
  #results: Waiting[] = [];
  #outputs: Waiting[] = [];
  #shipments: Shipment[] = [];
  /** The bytes that were sent since the last shipment. */
  #looseBytes = 0;
  #windowBytes: number = limits.minWindowBytes;

  constructor(tunnel: Tunnel) {
    this.#tunnel = tunnel;
  }

  add(given: BulkMessage, nowMs: MonoMs): void {
    const added = { ...given, sentBytes: 0 };
    if (this.#isRepetition(given)) return;
    if (given.kind === 'result') this.#results.push(...this.#takeOutputOf(given.attempt), added);
    else this.#addOutput(added);
    this.#send(nowMs);
  }

  /** Called when the server has responded to the request with this number. */
  confirmed(number: number, nowMs: MonoMs): void {
    for (const { bytes, sentAtMs } of this.#shipments.filter((one) => one.number <= number)) {
      if (nowMs - sentAtMs < FAST_RECEIPT_MS)
        this.#windowBytes = Math.min(limits.maxWindowBytes, this.#windowBytes + bytes);
      if (nowMs - sentAtMs > SLOW_RECEIPT_MS)
        this.#windowBytes = Math.max(limits.minWindowBytes, this.#windowBytes - bytes);
    }
    this.#shipments = this.#shipments.filter((one) => one.number > number);
    this.#send(nowMs);
  }

  /** Called when the results of these attempts are stored, so that repetitions of them aren't needed. */
  committed(attempts: readonly AttemptId[]): void {
    if (this.#results.length === 0) return;
    const stored = new Set(attempts);
    this.#results = this.#results.filter(({ attempt, sentBytes }) => sentBytes > 0 || !stored.has(attempt));
  }

  /** The executor repeats a result until it is stored, and sends the output so far for each new follower. */
  #isRepetition({ kind, attempt, server }: BulkMessage): boolean {
    const isSame = (one: BulkMessage): boolean => one.attempt === attempt && one.kind === kind && one.server === server;
    if (kind === 'soFar') return this.#outputs.some(isSame);
    return kind === 'result' && (this.#results.some(isSame) || this.#shipments.some(({ last }) => isSame(last)));
  }

  /** Removes the waiting output of an attempt. Returns it if it is short enough to be sent before the result. */
  #takeOutputOf(attempt: AttemptId): readonly Waiting[] {
    const isOwn = (one: Waiting): boolean => one.attempt === attempt && one.sentBytes === 0;
    const own = this.#outputs.filter(isOwn);
    const hasBegun = this.#outputs.some((one) => one.attempt === attempt && one.sentBytes > 0);
    this.#outputs = this.#outputs.filter((one) => !isOwn(one));
    return hasBegun || sizeOf(own) > OUTPUT_BEFORE_RESULT_BYTES ? [] : own;
  }

  #addOutput(added: Waiting): void {
    this.#outputs.push(added);
    const isDroppable = ({ kind, sentBytes }: Waiting): boolean => kind === 'live' && sentBytes === 0;
    let surplusBytes = sizeOf(this.#outputs.filter(isDroppable)) - limits.waitingOutputBytes;
    while (surplusBytes > 0) surplusBytes -= sizeOf(this.#outputs.splice(this.#outputs.findIndex(isDroppable), 1));
  }

  #send(nowMs: MonoMs): void {
    while (this.#shipments.reduce((sum, { bytes }) => sum + bytes, this.#looseBytes) < this.#windowBytes) {
      const lane = this.#results.length > 0 ? 'results' : 'outputs';
      const queue = lane === 'results' ? this.#results : this.#outputs;
      const [next] = queue;
      if (next === undefined) return;
      this.#sendPiece(lane, next);
      if (next.sentBytes === next.message.length) queue.shift();
      if (this.#looseBytes < PIECE_BYTES) continue;
      this.#shipments.push({
        number: this.#tunnel.requestReceipt(),
        bytes: this.#looseBytes,
        sentAtMs: nowMs,
        last: next,
      });
      this.#looseBytes = 0;
    }
  }

  #sendPiece(lane: 'results' | 'outputs', waiting: Waiting): void {
    const { server, message, sentBytes } = waiting;
    const isWhole = message.length <= PIECE_BYTES;
    const bytes = isWhole ? message : message.subarray(sentBytes, sentBytes + PIECE_BYTES);
    waiting.sentBytes += bytes.length;
    this.#looseBytes += bytes.length;
    if (isWhole) this.#tunnel.send({ type: 'relayed', server, message });
    else this.#tunnel.send({ type: 'piece', lane, server, bytes, isLast: waiting.sentBytes === message.length });
  }
}
