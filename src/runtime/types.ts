import type { MonoMs, WallMs, WallNs } from '../common/units.ts';
import type { Envelope } from './envelope.ts';

declare const messageType: unique symbol;
declare const replyType: unique symbol;

/**
 * The address of an actor. It is plain data, so it can be sent in messages. For an actor of this node, `node` is always
 * null, not this node's name. When an address is sent to another node, `node` is converted, so that the address is also
 * correct there. The type parameter is the type of messages that the actor accepts. Sending works in the same way for
 * local and remote actors.
 */
export interface Ref<in Message> {
  readonly actor: string;
  readonly node: string | null;
  readonly [messageType]?: (message: Message) => void;
}

export const localRef = <Message>(actor: string): Ref<Message> => ({ actor, node: null });

/** Added to the type of messages that expect an answer, to define the answer's type. Not present at run time. */
export interface Replies<Reply> {
  readonly [replyType]?: Reply;
}

/**
 * Identifies a request, so that it can be answered. It is plain data, so an actor can store it and answer in a later
 * turn. A request can only be answered once.
 */
export interface ReplyToken {
  readonly to: Ref<never>;
  readonly askId: number;
  /** For a request from another node: the type of its message, which determines how the answer is encoded. */
  readonly question?: string;
}

export type AskOutcome<Reply> =
  | { readonly ok: true; readonly reply: Reply }
  | { readonly ok: false; readonly reason: 'timeout' | 'dead' | 'rejected' };

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'fatal';
export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>;
export type Logger = Readonly<Record<LogLevel, (message: string, fields?: LogFields) => void>>;

/**
 * A source of random numbers. In production, they come from the operating system, and in simulations from a generator
 * with a seed.
 */
export interface Random {
  /** Returns a random integer from 0 to `boundExclusive` - 1. The bound must be between 1 and 2^32. */
  below(boundExclusive: number): number;
}

/** Functions for the transport actor, which exchanges messages with other nodes. Created by `makeRemoteGateway`. */
export interface RemoteGateway {
  /**
   * Delivers a message from another node. If it can't be delivered and the sender expects an answer, the sender is
   * notified.
   */
  deliver(envelope: Envelope): void;
  /**
   * Reports that a message couldn't be sent to another node. If its sender expects an answer, the request fails.
   * Otherwise, the message is reported as a dead letter.
   */
  undeliverable(node: string, envelope: Envelope, failed: 'rejected' | 'dead'): void;
  /** Reports that the connection to a node was lost. All requests that wait for an answer from this node fail. */
  nodeLost(node: string): void;
}

/** The functions of the runtime that an actor can use, for example to send messages and set timers. */
export interface Context<in out Message> {
  readonly self: Ref<Message>;
  readonly random: Random;
  readonly log: Logger;
  wallNow(): WallMs;
  wallNowNs(): WallNs;
  monoNow(): MonoMs;
  /**
   * Sends a message without waiting for a result. Messages between the same two actors arrive in order. They are only
   * lost if one of the actors ends, or if a mailbox is full.
   */
  send<To>(to: Ref<To>, message: To): void;
  /**
   * Like `send`, for messages that aren't urgent. They are sent together with the next urgent message to the same
   * thread, or after `runtimeLimits.sendSoonMs`. This is faster, because waking up a thread usually costs more than processing
   * a message.
   */
  sendSoon<To>(to: Ref<To>, message: To): void;
  /**
   * Like `send`, for messages for which nobody waits. They are sent together with the next other message to the same
   * thread or node, or after `delayMs`. Unlike `sendSoon`, this also waits if no other message was sent recently.
   */
  sendWithin<To>(delayMs: number, to: Ref<To>, message: To): void;
  /**
   * Sends a message and calls `done` exactly once, in a turn of this actor, with the answer or the reason why there is
   * none. If the other actor ends, all open requests to it fail with `dead`.
   */
  ask<To, Reply>(
    to: Ref<To>,
    message: To & Replies<Reply>,
    timeoutMs: number,
    done: (outcome: AskOutcome<Reply>) => void,
  ): void;
  /** Answers a request. Answering twice is a bug and ends the actor. */
  reply(token: ReplyToken, reply: unknown): void;
  /**
   * Sets a timer that calls `Actor.timer` with `key` once, at the given time. This replaces an earlier timer with the
   * same key.
   */
  arm(key: string, at: MonoMs): void;
  disarm(key: string): void;
  /** Reports that this actor is ready, which allows the next one to start. Must be called exactly once. */
  ready(): void;
  /** Increases a counter in the shared metrics. */
  count(name: string, by?: number): void;
  /** Sets a gauge in the shared metrics. */
  gauge(name: string, value: number): void;
  /** Runs `turn` as a turn of this actor. Callbacks from ports must use this before they access the actor's state. */
  enter(turn: () => void): void;
  /** Access to messages from and to other nodes. Only set for the transport actor, and with `hasGateway`. */
  readonly gateway?: RemoteGateway;
  /**
   * Stops the whole node with an exit code and a message. For problems that restarting this actor can't solve
   * (guarantee P6).
   */
  stopNode(exitCode: number, message: string): void;
}

/**
 * What happens to a new message if the mailbox of its receiver is full. Answers to the actor's own requests and
 * internal messages of the runtime are always accepted. If a message is dropped and its sender expects an answer, the
 * request fails with `rejected`. Other dropped messages are reported as dead letters.
 */
export type Overflow =
  /** The oldest message is dropped. */
  | { readonly policy: 'dropOldest' }
  /**
   * The new message waits on the sender's thread until there is space. If more than `outboxMessages` wait there,
   * it is dropped.
   */
  | { readonly policy: 'credit' };

export interface MailboxOptions {
  /** Maximum number of messages in the mailbox, without answers to the actor's own requests. */
  readonly capacity: number;
  readonly overflow: Overflow;
}

/**
 * The behaviour of a running actor. Each call is one turn, and turns never overlap. If a call throws, the actor has
 * failed.
 */
export interface Actor<Message> {
  receive(message: Message, reply: ReplyToken | null): void;
  timer?(key: string): void;
  /**
   * Called when another actor of this node becomes ready. After the start of this actor, it is also called for each
   * actor that is already ready. Subscribe to other actors here, because an actor loses its subscribers when it is
   * restarted.
   */
  peerStarted?(actor: string): void;
  /** Called at the end of each turn. */
  endOfTurn?(): void;
  /** Called after a batch of turns, so that the results of all of them can be processed together. */
  endOfBatch?(): void;
  /**
   * Requests the actor to shut down. It must finish important work and then call `done` once. It is terminated after
   * its `shutdownMs` or, after a fault, `faultStopMs`.
   */
  stop?(done: () => void): void;
  /** Checks all invariants of the actor's state. */
  check?(): void;
}

/**
 * The definition of an actor. Messages and `Config` must be supported by the structured clone algorithm. `Ports`
 * provide access to the outside, such as disk and network.
 */
export interface ActorDefinition<Message, Config, Ports> {
  readonly mailbox: MailboxOptions;
  /** Whether the actor needs `Context.gateway`, although it isn't the transport actor. */
  readonly hasGateway?: true;
  start(context: Context<Message>, config: Config, ports: Ports): Actor<Message>;
}
