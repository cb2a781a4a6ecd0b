import { assert } from '../common/assert.ts';
import type { Envelope } from './envelope.ts';
import { Mailbox } from './mailbox.ts';
import type { ThreadLink } from './thread-link.ts';
import type { TimerHandle } from './timer-heap.ts';
import type { Actor, AskOutcome, Context, MailboxOptions } from './types.ts';

const limits = {
  /** Maximum number of unanswered requests of one actor. Further ones are rejected. */
  asksPerActor: 65_536,
} as const;

interface OpenAsk<Timer> {
  readonly to: string;
  /** Node of the actor to which the request was sent. Null for this node. */
  readonly node: string | null;
  readonly done: (outcome: AskOutcome<unknown>) => void;
  readonly deadline: TimerHandle<Timer>;
}

/**
 * Each incarnation of an actor (the time from a start to its end) uses its own range of request IDs. So if an answer
 * arrives only after a restart, the new incarnation doesn't confuse it with an answer to its own request.
 */
const ASKS_PER_INCARNATION = 2 ** 32;

/** The requests ("asks") that one incarnation of an actor has sent, and that were not answered yet. */
export class Asks<Timer> {
  readonly #open = new Map<number, OpenAsk<Timer>>();
  readonly #firstId: number;
  #made = 0;

  constructor(incarnation: number) {
    assert(incarnation >= 1 && incarnation < 2 ** 20, `incarnation ${incarnation} is out of range`);
    this.#firstId = incarnation * ASKS_PER_INCARNATION;
  }

  get full(): boolean {
    return this.#open.size >= limits.asksPerActor;
  }

  nextId(): number {
    assert(this.#made < ASKS_PER_INCARNATION, 'an actor has used up its request IDs');
    this.#made += 1;
    return this.#firstId + this.#made;
  }

  open(askId: number, ask: OpenAsk<Timer>): void {
    this.#open.set(askId, ask);
  }

  /**
   * Removes a request and returns it, so that the caller can call its `done`. Returns null if the request was already
   * removed, so that `done` is only called once.
   */
  close(askId: number): OpenAsk<Timer> | null {
    const ask = this.#open.get(askId);
    if (ask === undefined) return null;
    this.#open.delete(askId);
    return ask;
  }

  /** Returns the IDs of all unanswered requests to this actor on the local node. */
  waitingFor(actor: string): number[] {
    const ids: number[] = [];
    for (const [askId, ask] of this.#open) if (ask.to === actor && ask.node === null) ids.push(askId);
    return ids;
  }

  /**
   * Returns the IDs of all unanswered requests to actors on `node`. If `node` is null, returns those to actors on all
   * other nodes.
   */
  waitingAt(node: string | null): number[] {
    const ids: number[] = [];
    for (const [askId, ask] of this.#open) {
      if (ask.node !== null && (node === null || ask.node === node)) ids.push(askId);
    }
    return ids;
  }

  /** Removes and returns all requests that were not answered yet. */
  clear(): OpenAsk<Timer>[] {
    const asks = [...this.#open.values()];
    this.#open.clear();
    return asks;
  }
}

/** An event scheduled for an actor: one of its timers, or the time limit for the answer to one of its requests. */
export type Alarm =
  | { readonly type: 'timer'; readonly cell: ActorCell; readonly key: string }
  | { readonly type: 'askDeadline'; readonly cell: ActorCell; readonly askId: number };

/** Items for the system lane of an actor's mailbox, which takes priority over messages. */
export type SystemItem =
  | { readonly type: 'stop' }
  | { readonly type: 'run'; readonly turn: () => void }
  | { readonly type: 'peerStarted'; readonly actor: string }
  | { readonly type: 'askFailed'; readonly askId: number; readonly reason: 'dead' | 'rejected' };

/**
 * A message in the user lane. `link` leads to the thread that sent it. When the message is processed, that thread may
 * send another one (it gets a credit). Null if the message used no credit.
 */
interface UserItem {
  readonly envelope: Envelope;
  readonly link: ThreadLink | null;
}

/**
 * The states of an actor. Normally, it goes through all of them in this order. If the actor fails, its state
 * immediately changes to `ended`.
 */
type CellState = 'starting' | 'serving' | 'stopping' | 'ended';

/** What the actor host stores for one incarnation of an actor. */
export class ActorCell {
  readonly id: string;
  readonly incarnation: number;
  readonly options: MailboxOptions;
  readonly mailbox: Mailbox<SystemItem, UserItem>;
  readonly asks: Asks<Alarm>;
  readonly timers = new Map<string, TimerHandle<Alarm>>();
  state: CellState = 'starting';
  ready = false;
  /** Number of turns (calls to the actor) since the last call of its `endOfBatch`. */
  turns = 0;
  /** Called at the beginning and at the end of each turn. */
  onTurn: (() => void) | undefined;
  #actor: Actor<unknown> | null = null;
  #context: Context<unknown> | null = null;

  constructor(id: string, incarnation: number, options: MailboxOptions) {
    this.id = id;
    this.incarnation = incarnation;
    this.options = options;
    this.mailbox = new Mailbox(options.capacity, options.overflow.policy);
    this.asks = new Asks(incarnation);
  }

  get actor(): Actor<unknown> {
    assert(this.#actor !== null, `${this.id} has not started yet`);
    return this.#actor;
  }

  /**
   * Sets the actor's behaviour. This can't be done in the constructor, because the behaviour needs the cell to exist.
   */
  started(actor: Actor<unknown>): void {
    assert(this.#actor === null, `${this.id} has already started`);
    this.#actor = actor;
  }

  /** The first turn creates the actor, so it may not exist yet. */
  endTurn(): void {
    this.#actor?.endOfTurn?.();
  }

  get context(): Context<unknown> {
    assert(this.#context !== null, `${this.id} has no context yet`);
    return this.#context;
  }

  set context(context: Context<unknown>) {
    this.#context = context;
  }

  get usesCredit(): boolean {
    return this.options.overflow.policy === 'credit';
  }
}
