import { assert } from '../common/assert.ts';
import { type MonoMs, monoMs } from '../common/units.ts';
import { type Batch, CARRIER, type Carry, type Envelope } from './envelope.ts';
import { DeadLetters } from './inspection.ts';
import { runtimeLimits } from './limits.ts';
import type { Platform } from './platform.ts';
import { checkTable, type SupervisionTable, startOrder } from './supervision.ts';
import { type PostBatch, ThreadLink } from './thread-link.ts';

export const limits = {
  /** Minimum interval between log lines about dead letters. */
  deadLetterReportMs: 1_000,
} as const;

/** Maps each actor of the node to its thread. */
export type Placement = ReadonlyMap<string, string>;

/** Messages that wait for the next other message to the same thread or node. */
interface Held {
  readonly node: string | null;
  readonly envelopes: Envelope[];
  untilMs: number;
}

/**
 * Routes the messages of one thread. It has a link to each thread of the node, including itself, and sends messages for
 * other nodes to the transport actor.
 */
export class Router {
  readonly deadLetters = new DeadLetters();
  readonly #platform: Platform;
  readonly #node: string;
  readonly #placement: Placement;
  readonly #links = new Map<string, ThreadLink>();
  /** Links with unsent messages. The link with the oldest message comes first. */
  readonly #pushed = new Set<ThreadLink>();
  /** The keys are the results of `#destinationOf`. */
  readonly #held = new Map<string, Held>();
  #loopback: Batch[] = [];
  #reportedAt = monoMs(Number.NEGATIVE_INFINITY);

  constructor(platform: Platform, node: string, thread: string, placement: Placement) {
    this.#platform = platform;
    this.#node = node;
    this.#placement = placement;
    for (const name of new Set([thread, ...placement.values()])) this.#links.set(name, new ThreadLink(name));
    // The thread also has a link to itself. Its messages aren't copied, so actors must not modify them. Simulations
    // check this.
    this.link(thread).connect((batch) => this.#loopback.push(batch));
  }

  get links(): Iterable<ThreadLink> {
    return this.#links.values();
  }

  get linkCount(): number {
    return this.#links.size;
  }

  get hasLoopback(): boolean {
    return this.#loopback.length > 0;
  }

  link(thread: string): ThreadLink {
    const link = this.#links.get(thread);
    assert(link !== undefined, `no actor is placed on the thread ${thread}`);
    return link;
  }

  actorsOn(thread: string): string[] {
    return [...this.#placement].filter(([, place]) => place === thread).map(([actor]) => actor);
  }

  connect(thread: string, post: PostBatch): void {
    this.link(thread).connect(post);
  }

  /**
   * Sends an envelope from an actor on this thread. Returns false if it can't be delivered. It is then reported as a
   * dead letter.
   */
  route(node: string | null, envelope: Envelope, canWait = false): boolean {
    if (this.#held.size > 0) this.#release(this.#destinationOf(node, envelope), canWait);
    if (node !== null && node !== this.#node) return this.#routeToNode(node, envelope, canWait);
    const thread = this.#placement.get(envelope.to);
    if (thread === undefined) {
      this.deadLetters.add(envelope.from, envelope.to, envelope.body, 'unknown_actor');
      return false;
    }
    const link = this.link(thread);
    this.#pushed.add(link);
    if (link.push(envelope, canWait)) return true;
    this.deadLetters.add(envelope.from, envelope.to, envelope.body, 'outbox_full');
    return false;
  }

  /** Like `route`, but holds the envelope until another one has the same destination, or at most for `delayMs`. */
  hold(node: string | null, envelope: Envelope, delayMs: number): void {
    const destination = this.#destinationOf(node, envelope);
    const untilMs = this.#platform.monoNow() + delayMs;
    const held = this.#held.get(destination) ?? { node, envelopes: [], untilMs };
    this.#held.set(destination, held);
    held.untilMs = Math.min(held.untilMs, untilMs);
    if (held.envelopes.push(envelope) >= runtimeLimits.messagesPerBatch) this.#release(destination, false);
  }

  #destinationOf(node: string | null, { to }: Envelope): string {
    return node === null || node === this.#node ? `thread ${this.#placement.get(to)}` : `node ${node}`;
  }

  #release(destination: string, canWait: boolean): void {
    const held = this.#held.get(destination);
    if (held === undefined) return;
    this.#held.delete(destination);
    for (const envelope of held.envelopes) this.route(held.node, envelope, canWait);
  }

  /** Returns the batches that this thread has sent to itself since the last call. */
  takeLoopback(): Batch[] {
    const loopback = this.#loopback;
    this.#loopback = [];
    return loopback;
  }

  /**
   * Sends the messages that wait on this thread. The thread for which a message has waited longest comes first. If
   * `last` is true, messages that aren't urgent are sent as well.
   */
  flush(last = false): void {
    const now = this.#platform.monoNow();
    for (const [destination, { untilMs }] of this.#held) if (last || untilMs <= now) this.#release(destination, false);
    for (const link of this.#pushed) link.flush(now, last);
    this.#pushed.clear();
    for (const link of this.#links.values()) link.flush(now, last);
  }

  /** Returns when `flush` must be called next, or null if no messages are waiting. */
  nextFlushAt(): number | null {
    let next: number | null = null;
    for (const { wantedAt } of this.#links.values()) {
      if (wantedAt !== null && (next === null || wantedAt < next)) next = wantedAt;
    }
    for (const { untilMs } of this.#held.values()) if (next === null || untilMs < next) next = untilMs;
    return next;
  }

  /**
   * Reports dead letters, but not too often: those that occur soon after a report are combined and reported later.
   * Returns when to call this again, or null if all were reported.
   */
  reportDeadLetters(now: MonoMs): MonoMs | null {
    if (this.deadLetters.empty) return null;
    const notBefore = monoMs(this.#reportedAt + limits.deadLetterReportMs);
    if (now < notBefore) return notBefore;
    this.#reportedAt = now;
    this.tellDeadLetters();
    return null;
  }

  /** Reports all dead letters immediately, because an actor is ending and its thread may end as well. */
  tellDeadLetters(): void {
    if (!this.deadLetters.empty) this.#platform.report({ type: 'deadLetters', letters: this.deadLetters.take() });
  }

  #routeToNode(node: string, envelope: Envelope, canWait: boolean): boolean {
    if (this.#placement.has(CARRIER)) {
      const { from, to, body } = envelope;
      const carry: Carry = { type: 'carry', node, envelope };
      const link = this.link(this.#placement.get(CARRIER) ?? CARRIER);
      this.#pushed.add(link);
      if (link.push({ to: CARRIER, from, fromNode: null, body: carry }, canWait)) return true;
      this.deadLetters.add(from, `${to}@${node}`, body, 'outbox_full');
      return false;
    }
    if (this.#platform.sendToNode(node, { ...envelope, fromNode: this.#node })) return true;
    this.deadLetters.add(envelope.from, `${envelope.to}@${node}`, envelope.body, 'no_route');
    return false;
  }
}

/** Id of the main thread, which supervises all other threads. `ExternalCaller` registers an actor with the same id. */
export const MAIN = 'main';

/**
 * How actors are distributed to threads. `threads`: each actor has its own thread, except those with
 * `ChildSpec.isOnMainThread` or `ChildSpec.guestOf`. `grouped`: only actors with
 * `ChildSpec.hasOwnThread` have their own thread, and the others share the main thread. `compact`: all actors run on
 * the main thread. The code of the actors is the same in all three cases.
 */
export type PlacementKind = 'threads' | 'grouped' | 'compact';

/** Returns the thread for each actor in the table. */
export function placeActors(table: SupervisionTable, kind: PlacementKind): Placement {
  checkTable(table);
  const placement = new Map([[MAIN, MAIN]]);
  for (const { id, guestOf, hasOwnThread = false, isOnMainThread = false } of startOrder(table)) {
    const hasThread = kind === 'threads' ? !isOnMainThread : kind === 'grouped' && hasOwnThread;
    placement.set(id, placement.get(guestOf ?? id) ?? (hasThread ? id : MAIN));
  }
  return placement;
}
