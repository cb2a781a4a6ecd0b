import { assert, assertNever } from '../common/assert.ts';
import { Fifo } from '../common/fifo.ts';
import type { Batch, Envelope, Notice } from './envelope.ts';
import { runtimeLimits } from './limits.ts';

export const limits = {
  /** Maximum number of messages that a sender queues for one busy actor. Further ones become dead letters. */
  outboxMessages: 65_536,
  /**
   * Maximum number of bytes from other nodes that wait for one busy actor. Beyond that, messages to this actor are
   * dropped.
   */
  remoteBytesWaiting: 64 << 20,
} as const;

export type PostBatch = (batch: Batch) => void;

/**
 * Messages that wait to be sent to one actor on the other thread. `credits`: how many messages may be sent now.
 * `window`: the maximum number of credits.
 */
interface Lane {
  readonly waiting: Fifo<Envelope>;
  /** Total encoded size of the waiting messages that came from other nodes. */
  wireBytes: number;
  credits: number;
  window: number;
}

/**
 * How many messages the other thread may send to an actor on this thread. `window`: the maximum number of unprocessed
 * messages. `consumed`: how many messages were processed since the other thread last got new credits.
 */
interface Promised {
  readonly window: number;
  consumed: number;
}

/**
 * The connection from this thread to another one. It has a queue of messages for each actor on the other thread, and
 * sends them in batches. A message can only be sent with a credit, and the other thread grants credits when its actor
 * has processed messages. So the number of unprocessed messages is limited. Messages also wait here while the other
 * thread isn't connected or the actor isn't running. `connect` determines how batches are sent.
 */
export class ThreadLink {
  readonly peer: string;
  #post: PostBatch | null = null;
  readonly #lanes = new Map<string, Lane>();
  readonly #promised = new Map<string, Promised>();
  #notices: Notice[] = [];
  /** Whether there are messages that must be sent with the next flush. */
  #isUrgent = false;
  /** When messages that aren't urgent must be sent at the latest. Null if none were added since the last flush. */
  #lazyUntil: number | null = null;
  /** When messages were last sent. Messages that aren't urgent are sent at most `runtimeLimits.sendSoonMs` later. */
  #postedAt = Number.NEGATIVE_INFINITY;

  constructor(peer: string) {
    this.peer = peer;
  }

  get connected(): boolean {
    return this.#post !== null;
  }

  connect(post: PostBatch): void {
    assert(this.#post === null, `the link to ${this.peer} is already connected`);
    this.#post = post;
  }

  /**
   * Handles the end of the other thread. Messages in transit are lost. Returns the messages that were still waiting.
   */
  disconnect(): Envelope[] {
    this.#post = null;
    this.#lazyUntil = null;
    this.#notices = [];
    this.#promised.clear();
    return [...this.#lanes.keys()].flatMap((actor) => this.closeLane(actor));
  }

  /** Handles the end of an actor of the other thread. Returns the messages that were waiting for it. */
  closeLane(actor: string): Envelope[] {
    const lane = this.#lanes.get(actor);
    if (lane === undefined) return [];
    const lost = [...lane.waiting];
    lane.waiting.clear();
    lane.wireBytes = 0;
    lane.credits = 0;
    return lost;
  }

  /**
   * Adds a message to the queue. `canWait`: it may be delayed by up to `runtimeLimits.sendSoonMs`, to be sent together with
   * other messages. Returns false if the queue is full and the message wasn't added.
   */
  push(envelope: Envelope, canWait = false): boolean {
    const lane = this.#lane(envelope.to);
    const { wireBytes = 0 } = envelope;
    if (lane.waiting.size >= limits.outboxMessages) return false;
    if (wireBytes > 0 && lane.wireBytes >= limits.remoteBytesWaiting) return false;
    lane.waiting.push(envelope);
    lane.wireBytes += wireBytes;
    if (canWait) this.#lazyUntil ??= this.#postedAt + runtimeLimits.sendSoonMs;
    else this.#isUrgent = true;
    return true;
  }

  /** When messages that aren't urgent must be sent at the latest. Null if there are none. */
  get wantedAt(): number | null {
    return this.#post === null ? null : this.#lazyUntil;
  }

  /** Allows the other thread to send up to `window` messages to an actor on this thread. */
  open(actor: string, window: number): void {
    if (this.#post === null) return;
    this.#promised.set(actor, { window, consumed: 0 });
    this.#notices.push({ type: 'open', actor, credits: window });
  }

  /** Notifies the other thread that an actor on this thread is ready or has ended. */
  tell(type: 'ready' | 'down', actor: string): void {
    if (this.#post === null) return;
    if (type === 'down') this.#promised.delete(actor);
    this.#notices.push({ type, actor });
  }

  /** Notifies the other thread that the connection to a node was lost. */
  reportNodeLost(node: string): void {
    if (this.#post !== null) this.#notices.push({ type: 'nodeLost', node });
  }

  /** Records that an actor on this thread has processed a message from the other thread. */
  consumed(actor: string): void {
    const promised = this.#promised.get(actor);
    if (promised !== undefined) promised.consumed += 1;
  }

  /** Processes a notice from the other thread about one of its actors. */
  granted(notice: Exclude<Notice, { type: 'nodeLost' }>): void {
    const lane = this.#lane(notice.actor);
    switch (notice.type) {
      case 'open':
        lane.window = notice.credits;
        lane.credits = notice.credits;
        this.#isUrgent = true;
        break;
      case 'grant':
        // After a restart of the actor, credits for messages that it had processed before the restart may still arrive.
        // So the number of credits is limited to `window`.
        if (lane.credits === 0) this.#isUrgent = true;
        lane.credits = Math.min(lane.window, lane.credits + notice.credits);
        break;
      case 'ready':
      case 'down':
        break;
      default:
        assertNever(notice);
    }
  }

  /**
   * Sends waiting messages in batches of up to `runtimeLimits.messagesPerBatch`, as far as there are credits. If none of the
   * waiting messages is urgent, they are held back until their time is up, unless `last` is true.
   */
  flush(now: number, last = false): void {
    if (this.#post === null) return;
    const isTime = last || this.#isUrgent || (this.#lazyUntil !== null && this.#lazyUntil <= now);
    const envelopes = isTime ? this.#takeEnvelopes() : [];
    this.#gatherGrants(envelopes.length > 0);
    if (isTime) this.#postedAt = now;
    if (envelopes.length > 0 || this.#notices.length > 0) this.#send(envelopes);
  }

  /**
   * Removes the messages that can be sent from their queues. If there are several batches, sends all except the last
   * one. Returns the last batch.
   */
  #takeEnvelopes(): Envelope[] {
    this.#isUrgent = false;
    this.#lazyUntil = null;
    let envelopes: Envelope[] = [];
    for (const lane of this.#lanes.values()) {
      while (lane.credits > 0 && lane.waiting.size > 0) {
        const envelope = lane.waiting.shift();
        assert(envelope !== undefined, 'a queue with messages must return one');
        lane.credits -= 1;
        lane.wireBytes -= envelope.wireBytes ?? 0;
        envelopes.push(envelope);
        if (envelopes.length === runtimeLimits.messagesPerBatch) {
          this.#send(envelopes);
          envelopes = [];
        }
      }
    }
    return envelopes;
  }

  check(): void {
    for (const [actor, lane] of this.#lanes) {
      assert(
        lane.credits >= 0 && lane.credits <= lane.window,
        `the credits for ${actor} must be between 0 and the size of its window`,
      );
      assert(lane.waiting.size <= limits.outboxMessages, `too many messages are waiting for ${actor}`);
    }
  }

  /**
   * Adds notices that grant new credits. Sending only such a notice would needlessly wake up the other thread. So
   * credits are held back until there are messages to send, or until a quarter of the window has been used.
   */
  #gatherGrants(hasMessages: boolean): void {
    for (const [actor, promised] of this.#promised) {
      const isWorthwhile = promised.consumed >= Math.max(1, promised.window >> 2);
      if (promised.consumed === 0 || !(isWorthwhile || hasMessages)) continue;
      this.#notices.push({ type: 'grant', actor, credits: promised.consumed });
      promised.consumed = 0;
    }
  }

  #send(envelopes: Envelope[]): void {
    const post = this.#post;
    assert(post !== null, `the link to ${this.peer} is not connected`);
    const notices = this.#notices;
    this.#notices = [];
    post({ notices, envelopes });
  }

  #lane(actor: string): Lane {
    let lane = this.#lanes.get(actor);
    if (lane === undefined) {
      lane = { waiting: new Fifo(), wireBytes: 0, credits: 0, window: 0 };
      this.#lanes.set(actor, lane);
    }
    return lane;
  }
}
