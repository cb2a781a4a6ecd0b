import { assert, assertNever } from '../common/assert.ts';
import { type MonoMs, monoMs } from '../common/units.ts';
import { ActorCell, type Alarm, type SystemItem } from './actor-cell.ts';
import { type Batch, CARRIER, type Envelope, isCarry, type Notice } from './envelope.ts';
import { messageTypeOf } from './inspection.ts';
import { runtimeLimits } from './limits.ts';
import { makeLogger } from './log.ts';
import type { Platform } from './platform.ts';
import { MAIN, type Placement, Router } from './router.ts';
import type { PostBatch, ThreadLink } from './thread-link.ts';
import { TimerHeap } from './timer-heap.ts';
import type { ActorDefinition, AskOutcome, Context, Ref, RemoteGateway, Replies, ReplyToken } from './types.ts';

const limits = {
  /**
   * Maximum number of messages in transit from a thread to an actor that has no flow control. Each takes 450 bytes
   * off-heap.
   */
  messagesInFlight: 16_384,
} as const;

/** Notifies the actor host of what happened during the turns of an actor. */
interface TurnListener {
  /** The actor threw an exception. */
  failed(cell: ActorCell, error: unknown): void;
  /** The actor has completed its shutdown. */
  stopped(cell: ActorCell): void;
  /** An answer arrived after its request had already timed out or failed. */
  lateAnswer(envelope: Envelope): void;
}

/**
 * Runs the turns of all actors on one thread. A turn is a single call to an actor, for a message, a timer or an answer.
 * Only one turn runs at a time.
 */
class TurnRunner {
  readonly timers: TimerHeap<Alarm>;
  readonly #listener: TurnListener;
  readonly #checkAlways: boolean;
  #inTurn = false;

  constructor(timers: TimerHeap<Alarm>, checkAlways: boolean, listener: TurnListener) {
    this.timers = timers;
    this.#checkAlways = checkAlways;
    this.#listener = listener;
  }

  get inTurn(): boolean {
    return this.#inTurn;
  }

  /**
   * Runs `action` as a turn of the actor. If it throws, the actor ends. The exception isn't passed on, because the
   * caller may be a library that can't handle it.
   */
  turn(cell: ActorCell, action: () => void): void {
    if (cell.state === 'ended') return;
    assert(!this.#inTurn, 'turns must never overlap');
    this.#inTurn = true;
    cell.turns += 1;
    cell.onTurn?.();
    try {
      action();
      cell.endTurn();
    } catch (error) {
      this.#listener.failed(cell, error);
    } finally {
      cell.onTurn?.();
      this.#inTurn = false;
    }
  }

  /** Processes the next item in the actor's mailbox, if there is one. */
  takeOne(cell: ActorCell): void {
    const system = cell.mailbox.takeSystem();
    if (system !== undefined) {
      this.#runSystem(cell, system);
      return;
    }
    const item = cell.mailbox.takeUser();
    if (item === undefined) return;
    if (cell.usesCredit) item.link?.consumed(cell.id);
    this.#runUser(cell, item.envelope);
  }

  #runSystem(cell: ActorCell, item: SystemItem): void {
    switch (item.type) {
      case 'stop':
        this.turn(cell, () => {
          const done = () => this.#stopped(cell);
          if (cell.actor.stop === undefined) done();
          else cell.actor.stop(done);
        });
        break;
      case 'run':
        this.turn(cell, item.turn);
        break;
      case 'peerStarted':
        this.turn(cell, () => cell.actor.peerStarted?.(item.actor));
        break;
      case 'askFailed':
        this.#settle(cell, item.askId, { ok: false, reason: item.reason });
        break;
      default:
        assertNever(item);
    }
  }

  #runUser(cell: ActorCell, envelope: Envelope): void {
    const { replyTo, failed, askId, body } = envelope;
    if (replyTo === undefined) {
      const token = askId === undefined ? null : tokenOf(envelope, askId);
      this.turn(cell, () => cell.actor.receive(body, token));
    } else if (failed !== undefined) {
      this.#settle(cell, replyTo, { ok: false, reason: failed });
    } else if (!this.#settle(cell, replyTo, { ok: true, reply: body })) {
      this.#listener.lateAnswer(envelope);
    }
  }

  /** Completes a request and passes its outcome to the actor. Returns false if the request was already completed. */
  #settle(cell: ActorCell, askId: number, outcome: AskOutcome<unknown>): boolean {
    const ask = cell.asks.close(askId);
    if (ask === null) return false;
    this.timers.cancel(ask.deadline);
    this.turn(cell, () => ask.done(outcome));
    return true;
  }

  /** Triggers all timers that are due at `now`. */
  fireDue(now: MonoMs): void {
    // Fires at most as many timers as exist at the start. So turns that set new timers again and again can't prevent
    // messages from being processed.
    for (let count = this.timers.size; count > 0; count -= 1) {
      const alarm = this.timers.popDue(now);
      if (alarm === null) return;
      const { cell } = alarm;
      if (alarm.type === 'askDeadline') {
        this.#settle(cell, alarm.askId, { ok: false, reason: 'timeout' });
      } else {
        cell.timers.delete(alarm.key);
        this.turn(cell, () => cell.actor.timer?.(alarm.key));
      }
    }
  }

  /** Calls the actor's `endOfBatch` if the actor had any turns since the last call. */
  endBatch(cell: ActorCell): void {
    if (cell.turns === 0) return;
    this.turn(cell, () => cell.actor.endOfBatch?.());
    if (this.#checkAlways) this.turn(cell, () => cell.actor.check?.());
    cell.turns = 0;
  }

  #stopped(cell: ActorCell): void {
    if (cell.state === 'ended') return;
    assert(cell.state === 'stopping', `${cell.id} reported its stop without a stop request`);
    this.#listener.stopped(cell);
  }
}

function tokenOf({ from, fromNode, body }: Envelope, askId: number): ReplyToken {
  const to = { actor: from, node: fromNode };
  return fromNode === null ? { to, askId } : { to, askId, question: messageTypeOf(body) };
}

/** Tokens of requests that were already answered. With these, an actor that answers a request twice is detected. */
const answered = new WeakSet<object>();

/**
 * Creates the context of an actor, through which it sends messages and sets timers, for example. Methods such as `send`
 * and `arm` may only be called during a turn.
 */
function makeContext(host: ActorHost, cell: ActorCell, hasGateway: boolean): Context<unknown> {
  const { platform } = host;
  const { id } = cell;
  const inTurn = (what: string) =>
    assert(host.turns.inTurn, `${id} may only ${what} in a turn: callbacks must use enter()`);
  return {
    self: { actor: id, node: null },
    random: platform.randomFor(id),
    log: makeLogger({ actor: id, level: platform.logLevel, now: platform.wallNow, emit: platform.log }),
    wallNow: platform.wallNow,
    wallNowNs: platform.wallNowNs,
    monoNow: platform.monoNow,
    send(to, message) {
      inTurn('send');
      host.router.route(to.node, { to: to.actor, from: id, fromNode: null, body: message });
    },
    sendSoon(to, message) {
      inTurn('send');
      host.router.route(to.node, { to: to.actor, from: id, fromNode: null, body: message }, true);
    },
    sendWithin(delayMs, to, message) {
      inTurn('send');
      host.router.hold(to.node, { to: to.actor, from: id, fromNode: null, body: message }, delayMs);
    },
    ask<To, Reply>(to: Ref<To>, body: To & Replies<Reply>, timeoutMs: number, done: (o: AskOutcome<Reply>) => void) {
      inTurn('ask');
      ask(host, cell, to, body, timeoutMs, done as (outcome: AskOutcome<unknown>) => void);
    },
    reply(token, reply) {
      inTurn('reply');
      assert(!answered.has(token), `${id} must only answer a request once`);
      answered.add(token);
      host.router.route(token.to.node, {
        to: token.to.actor,
        from: id,
        fromNode: null,
        replyTo: token.askId,
        ...(token.question === undefined ? {} : { question: token.question }),
        body: reply,
      });
    },
    arm(key, at) {
      inTurn('arm');
      assert(Number.isFinite(at), `the time of the timer ${key} of ${id} must be a number, but is ${at}`);
      this.disarm(key);
      cell.timers.set(key, host.timers.add(at, { type: 'timer', cell, key }));
    },
    disarm(key) {
      const handle = cell.timers.get(key);
      if (handle === undefined) return;
      host.timers.cancel(handle);
      cell.timers.delete(key);
    },
    ready: () => host.becomeReady(cell),
    count: (name, by = 1) => platform.metrics.count(name, by),
    gauge: (name, value) => platform.metrics.gauge(name, value),
    enter: (turn) => host.enter(cell, turn),
    ...(hasGateway ? { gateway: makeRemoteGateway(host) } : {}),
    stopNode: (exitCode, message) => platform.report({ type: 'stopNode', actor: id, exitCode, message }),
  };
}

function ask(
  host: ActorHost,
  cell: ActorCell,
  to: Ref<never>,
  body: unknown,
  timeoutMs: number,
  done: (outcome: AskOutcome<unknown>) => void,
): void {
  assert(
    timeoutMs >= 0 && Number.isFinite(timeoutMs),
    `the timeout of a request must be a non-negative number, but is ${timeoutMs}`,
  );
  const askId = cell.asks.nextId();
  const refused = cell.asks.full;
  const at = host.platform.monoNow() + timeoutMs;
  const deadline = host.timers.add(at, { type: 'askDeadline', cell, askId });
  const node = to.node === host.node ? null : to.node;
  cell.asks.open(askId, { to: to.actor, node, done, deadline });
  const envelope = { to: to.actor, from: cell.id, fromNode: null, askId, body };
  if (refused || !host.router.route(to.node, envelope)) {
    cell.mailbox.putSystem({ type: 'askFailed', askId, reason: 'rejected' });
  }
}

interface StartActor {
  readonly id: string;
  /** 1 for the first start in this process. Increases with each restart. */
  readonly incarnation: number;
  readonly definition: HostedDefinition;
  readonly config: unknown;
  readonly ports: unknown;
  /** Called at the beginning and at the end of each turn. */
  readonly onTurn?: () => void;
}

/**
 * Runs the actors of one thread and exchanges messages with other threads. The code that creates the host must call
 * `pump` when the platform requests it, and `receive` for each batch of messages that arrives from another thread.
 */
export class ActorHost {
  readonly platform: Platform;
  readonly node: string;
  readonly router: Router;
  readonly turns: TurnRunner;
  readonly timers = new TimerHeap<Alarm>();
  readonly #thread: string;
  readonly #cells = new Map<string, ActorCell>();
  readonly #readyPeers = new Set<string>();

  constructor(platform: Platform, node: string, thread: string, placement: Placement) {
    this.platform = platform;
    this.node = node;
    this.#thread = thread;
    this.router = new Router(platform, node, thread, placement);
    this.turns = new TurnRunner(this.timers, platform.checkAlways, {
      failed: (cell, error) => {
        this.#end(cell);
        platform.report({ type: 'failed', actor: cell.id, incarnation: cell.incarnation, error });
      },
      stopped: (cell) => {
        this.#end(cell);
        platform.report({ type: 'stopped', actor: cell.id, incarnation: cell.incarnation });
      },
      lateAnswer: ({ from, to, body }) => this.router.deadLetters.add(from, to, body, 'late_answer'),
    });
  }

  /** Starts an actor. Its `start` function is the first turn. */
  start(options: StartActor): void {
    const { id, incarnation, definition } = options;
    assert(!this.#cells.has(id), `${id} is already running`);
    const cell = new ActorCell(id, incarnation, definition.mailbox);
    cell.context = makeContext(this, cell, id === CARRIER || definition.hasGateway === true);
    cell.onTurn = options.onTurn;
    this.#cells.set(id, cell);
    for (const link of this.router.links) link.open(id, this.#window(cell));
    for (const actor of this.#readyPeers) cell.mailbox.putSystem({ type: 'peerStarted', actor });
    this.turns.turn(cell, () => {
      cell.started(definition.start(cell.context, options.config, options.ports));
      cell.state = 'serving';
    });
    this.platform.requestPump();
  }

  /** Requests the actor to shut down. The host reports `stopped` when the actor has done so. */
  stop(id: string): void {
    const cell = this.#cells.get(id);
    if (cell === undefined || cell.state !== 'serving') return;
    cell.state = 'stopping';
    cell.mailbox.putSystem({ type: 'stop' });
    this.platform.requestPump();
  }

  /**
   * Ends an actor immediately. This is only needed for actors that share a thread. Otherwise, the thread is terminated.
   */
  kill(id: string): void {
    const cell = this.#cells.get(id);
    if (cell !== undefined) this.#end(cell);
  }

  connect(thread: string, post: PostBatch): void {
    this.disconnect(thread);
    const link = this.router.link(thread);
    link.connect(post);
    for (const cell of this.#cells.values()) {
      link.open(cell.id, this.#window(cell));
      if (cell.ready) link.tell('ready', cell.id);
    }
    this.platform.requestPump();
  }

  /** Handles the end of another thread and all its actors. */
  disconnect(thread: string): void {
    const link = this.router.link(thread);
    if (!link.connected) return;
    this.#lost(link.disconnect());
    for (const actor of this.router.actorsOn(thread)) this.#peerDown(actor);
    this.platform.requestPump();
  }

  receive(thread: string, batch: Batch): void {
    const link = this.router.link(thread);
    for (const notice of batch.notices) this.#handle(link, notice);
    for (const envelope of batch.envelopes) this.deliver(envelope, link);
    this.platform.requestPump();
  }

  /**
   * Puts a message into the mailbox of an actor on this thread. `link` leads to the thread that sent the message. Null
   * if the message came from another node.
   */
  deliver(envelope: Envelope, link: ThreadLink | null): void {
    this.platform.requestPump();
    const cell = this.#cells.get(envelope.to);
    if (cell === undefined) {
      this.#refuse(envelope, 'dead');
      return;
    }
    const isAnswer = envelope.replyTo !== undefined;
    const reserved = isAnswer || (cell.usesCredit && link !== null);
    const outcome = cell.mailbox.put({ envelope, link }, reserved);
    if (!cell.usesCredit) link?.consumed(cell.id);
    if (outcome.type === 'rejected') this.#refuse(envelope, 'rejected');
    if (outcome.type === 'displaced') this.#refuse(outcome.displaced.envelope, 'rejected');
  }

  /** Runs `action` as a turn of the actor. If another turn is in progress, it is queued. */
  enter(cell: ActorCell, action: () => void): void {
    if (cell.state === 'ended') return;
    if (this.turns.inTurn) cell.mailbox.putSystem({ type: 'run', turn: action });
    else this.turns.turn(cell, action);
    this.platform.requestPump();
  }

  becomeReady(cell: ActorCell): void {
    if (cell.state === 'ended') return;
    assert(!cell.ready, `${cell.id} reported more than once that it is ready`);
    cell.ready = true;
    for (const link of this.router.links) link.tell('ready', cell.id);
    this.platform.report({ type: 'ready', actor: cell.id, incarnation: cell.incarnation });
    this.platform.requestPump();
  }

  /**
   * Runs one round: processes all messages that are waiting at the start, then due timers, and then sends all outgoing
   * messages.
   */
  pump(): void {
    for (const batch of this.router.takeLoopback()) this.receive(this.#thread, batch);
    for (const cell of [...this.#cells.values()]) this.#drain(cell);
    this.turns.fireDue(this.platform.monoNow());
    for (const cell of [...this.#cells.values()]) this.turns.endBatch(cell);
    this.router.flush();
    const deadLettersAt = this.router.reportDeadLetters(this.platform.monoNow());
    const wakeUps = [this.timers.nextAt(), this.router.nextFlushAt(), deadLettersAt];
    const next = Math.min(...wakeUps.map((at) => at ?? Number.POSITIVE_INFINITY));
    this.platform.wakeAt(next === Number.POSITIVE_INFINITY ? null : monoMs(next));
    const backlog = [...this.#cells.values()].some((cell) => cell.mailbox.size > 0);
    if (backlog || this.router.hasLoopback) this.platform.requestPump();
  }

  check(): void {
    for (const link of this.router.links) link.check();
    for (const cell of this.#cells.values()) cell.mailbox.check();
  }

  #drain(cell: ActorCell): void {
    let quota = cell.mailbox.size;
    while (quota > 0 && cell.state !== 'ended') {
      const chunk = Math.min(quota, runtimeLimits.messagesPerBatch);
      for (let taken = 0; taken < chunk; taken += 1) this.turns.takeOne(cell);
      quota -= chunk;
      this.turns.endBatch(cell);
      if (quota > 0) this.router.flush();
    }
  }

  #end(cell: ActorCell): void {
    cell.state = 'ended';
    this.#cells.delete(cell.id);
    for (const timer of cell.timers.values()) this.timers.cancel(timer);
    for (const ask of cell.asks.clear()) this.timers.cancel(ask.deadline);
    for (let item = cell.mailbox.takeUser(); item !== undefined; item = cell.mailbox.takeUser()) {
      this.#lost([item.envelope]);
    }
    // Other threads must receive the actor's last messages before the notice that it has ended.
    this.router.flush(true);
    this.router.tellDeadLetters();
    for (const link of this.router.links) link.tell('down', cell.id);
    this.platform.requestPump();
  }

  #handle(link: ThreadLink, notice: Notice): void {
    if (notice.type === 'nodeLost') {
      this.#failAsks((cell) => cell.asks.waitingAt(notice.node));
      return;
    }
    link.granted(notice);
    if (notice.type === 'down') {
      this.#lost(link.closeLane(notice.actor));
      this.#peerDown(notice.actor);
    }
    if (notice.type !== 'ready') return;
    this.#readyPeers.add(notice.actor);
    for (const cell of this.#cells.values()) {
      if (cell.id !== notice.actor) cell.mailbox.putSystem({ type: 'peerStarted', actor: notice.actor });
    }
  }

  #peerDown(actor: string): void {
    this.#readyPeers.delete(actor);
    this.#failAsks((cell) => cell.asks.waitingFor(actor));
    if (actor === CARRIER) this.#failAsks((cell) => cell.asks.waitingAt(null));
  }

  #failAsks(lostOf: (cell: ActorCell) => number[]): void {
    for (const cell of this.#cells.values()) {
      for (const askId of lostOf(cell)) cell.mailbox.putSystem({ type: 'askFailed', askId, reason: 'dead' });
    }
  }

  #lost(envelopes: readonly Envelope[]): void {
    for (const { from, to, body } of envelopes) {
      if (isCarry(body))
        this.router.deadLetters.add(from, `${body.envelope.to}@${body.node}`, body.envelope.body, 'no_route');
      else this.router.deadLetters.add(from, to, body, 'actor_down');
    }
  }

  /**
   * Handles a message that can't be delivered. If the sender expects an answer, its request fails. Otherwise, the
   * message is reported as a dead letter.
   */
  #refuse(envelope: Envelope, failed: 'rejected' | 'dead'): void {
    const { from, to, fromNode, askId, body } = envelope;
    if (askId !== undefined) {
      this.router.route(fromNode, { to: from, from: to, fromNode: null, replyTo: askId, failed, body: null });
      return;
    }
    this.router.deadLetters.add(from, to, body, failed === 'dead' ? 'actor_down' : 'mailbox_full');
  }

  /**
   * Returns how many messages one thread may send to the actor before the actor has processed any of them. If the
   * mailbox uses credits, its capacity is divided equally between all threads.
   */
  #window(cell: ActorCell): number {
    if (!cell.usesCredit) return limits.messagesInFlight;
    const window = Math.floor(cell.options.capacity / this.router.linkCount);
    assert(window >= 1, `the mailbox of ${cell.id} is too small for ${this.router.linkCount} threads`);
    return window;
  }
}

/** An actor definition without its message and configuration types, which the host doesn't need. */
export type HostedDefinition = ActorDefinition<unknown, unknown, unknown>;

/**
 * Removes the types from a definition. At run time, messages come from other threads or nodes, so only the sender's
 * `Ref` ensures that they have the right type.
 */
export function hosted<Message, Config, Ports>(definition: ActorDefinition<Message, Config, Ports>): HostedDefinition {
  return definition as unknown as HostedDefinition;
}

/** Allows code outside of actors, such as signal handlers and tests, to send messages to the actors of a node. */
export class ExternalCaller {
  readonly #host: ActorHost;
  readonly #unanswered = new Set<() => void>();
  #context: Context<never> | null = null;

  /** Registers an actor named `main` on the main thread. It only receives answers. */
  constructor(host: ActorHost) {
    this.#host = host;
    const definition: ActorDefinition<never, unknown, unknown> = {
      mailbox: { capacity: runtimeLimits.messagesPerBatch, overflow: { policy: 'dropOldest' } },
      start: (context) => {
        this.#context = context;
        return { receive: () => {} };
      },
    };
    host.start({ id: MAIN, incarnation: 1, definition: hosted(definition), config: null, ports: null });
  }

  send<To>(to: Ref<To>, message: To): void {
    const context = this.#context;
    context?.enter(() => context.send(to, message));
  }

  ask<To, Reply>(
    to: Ref<To>,
    message: To & Replies<Reply>,
    timeoutMs: number,
    done: (outcome: AskOutcome<Reply>) => void,
  ): void {
    const context = this.#context;
    const unanswered = () => done({ ok: false, reason: 'dead' });
    if (context === null) {
      unanswered();
      return;
    }
    this.#unanswered.add(unanswered);
    context.enter(() =>
      context.ask(to, message, timeoutMs, (outcome) => {
        this.#unanswered.delete(unanswered);
        done(outcome);
      }),
    );
  }

  /** Makes all open and future requests fail with `dead`, because the node has ended. */
  close(): void {
    this.#context = null;
    this.#host.kill(MAIN);
    for (const unanswered of [...this.#unanswered]) unanswered();
    this.#unanswered.clear();
  }
}

export const makeRemoteGateway = (host: ActorHost): RemoteGateway => ({
  deliver(envelope) {
    if (host.router.route(null, envelope) || envelope.askId === undefined) return;
    const { to, from, fromNode, askId } = envelope;
    host.router.route(fromNode, { to: from, from: to, fromNode: null, replyTo: askId, failed: 'rejected', body: null });
  },
  undeliverable(node, envelope, failed) {
    const { to, from, askId, body } = envelope;
    if (askId === undefined) host.router.deadLetters.add(from, `${to}@${node}`, body, 'no_route');
    else host.router.route(null, { to: from, from: to, fromNode: node, replyTo: askId, failed, body: null });
  },
  nodeLost(node) {
    // Messages from this node that have already arrived are delivered first. Actors must receive them before the notice
    // that the connection was lost.
    host.router.flush(true);
    for (const link of host.router.links) link.reportNodeLost(node);
    host.platform.requestPump();
  },
});
