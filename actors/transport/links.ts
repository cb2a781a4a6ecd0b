import { type MonoMs, monoMs } from '../../src/common/units.ts';
import type { Address } from '../../src/config/addresses.ts';
import type { Envelope } from '../../src/runtime/envelope.ts';
import { Connection, type ConnectionEnvironment, type ConnectionOwner, type ConversationEvent } from './connection.ts';
import type { ChannelName, Hello, RefusalReason } from './frames.ts';
import { transportLimits } from './limits.ts';
import type { Socket, SocketListener } from './sockets.ts';

export const limits = {
  /** Target size of a frame, in bytes. Smaller messages share a frame. A larger message gets its own frame. */
  bytesPerFrame: 1 << 20,
  /** Maximum number of incoming connections that haven't completed their handshake. */
  maxPendingHandshakes: 256,
  /** Time limit to establish a TCP connection to another node. */
  connectMs: 3_000,
  /**
   * Maximum number of connections that are opened in one turn of the event loop, which takes about 10 ms. A new leader
   * connects to every node, but must also send heartbeats in the meantime.
   */
  maxConnectsPerTurn: 16,
  /** A connection is closed if nothing has been received for this time. */
  linkTimeoutMs: 7_000,
  /** First and longest pause before the next attempt to reach a node. The pause doubles after each failure. */
  minRedialDelayMs: 50,
  maxRedialDelayMs: 1_000,
} as const;

/**
 * A ping may be sent up to this much too early. So the pings of several connections are sent together, and an idle node
 * wakes up less often.
 */
const PING_EARLY_MS = 500;

interface ChannelOptions {
  /** Maximum number of bytes that may wait for a connection. */
  readonly backlogBytes: number;
  now(): MonoMs;
  /**
   * Returns a random number between 0 and 1. It varies the pauses, so that nodes don't reconnect at the same moment.
   */
  chance(): number;
  /** Whether the node's address is known. */
  isKnown(): boolean;
  /** Adds the channel to the queue for new connections. When it is first in the queue, its method `call` is called. */
  awaitTurn(): void;
  /** Connects to the node. Returns null if its address is no longer known. */
  call(owner: ConnectionOwner): Connection | null;
  up(): void;
  /** An open connection has broken. */
  lost(why: string): void;
  /** No connection could be opened. */
  failed(why: string): void;
  received(messages: readonly Uint8Array[], isAgent: boolean): void;
  isForAgents(envelope: Envelope): boolean;
  undeliverable(envelope: Envelope, failed: 'rejected' | 'dead'): void;
}

interface Waiting {
  readonly envelope: Envelope;
  readonly message: Uint8Array;
}

/**
 * One of the two connections to another node. It is opened when there is a message to send, and reopened if it breaks.
 * Messages wait while it is being opened. If the node can't be reached, they are dropped.
 */
class LinkChannel implements ConnectionOwner {
  readonly #options: ChannelOptions;
  #connection: Connection | null = null;
  /** The connection that this node is currently opening. */
  #call: Connection | null = null;
  /**
   * An incoming connection from the other node, which has not been authenticated yet. The channel waits for its
   * handshake instead of opening its own connection.
   */
  #caller: object | null = null;
  /** True while the channel is in the queue for new connections. */
  #awaitsTurn = false;
  /** When the current attempt to connect counts as failed. Null if there is no attempt. */
  #deadline: MonoMs | null = null;
  #callAgainAt = monoMs(0);
  #failures = 0;
  /** True if the channel was connected before. It is then reopened even if there is no message to send. */
  #isMissed = false;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  /**
   * When this process last continued after it was suspended. The silence of the other node is only measured from this
   * time on.
   */
  #excusedAt = monoMs(0);
  #sentAt = monoMs(0);

  constructor(options: ChannelOptions) {
    this.#options = options;
  }

  get isCalling(): boolean {
    return this.#call !== null;
  }

  /** True if an attempt has failed since the channel was last connected. */
  get hasFailed(): boolean {
    return this.#failures > 0;
  }

  /**
   * When `maintain` must be called next. Null if that is soon, because a connection must be opened or a response is
   * missing.
   */
  get nextCheckAt(): number | null {
    if (this.#connection === null) return this.isIdle && !this.#isMissed ? Number.POSITIVE_INFINITY : null;
    return Math.min(this.#sentAt + transportLimits.linkPingMs, this.#silentAt(this.#connection));
  }

  /** True if there is neither a connection nor an attempt to open one. */
  get isIdle(): boolean {
    return this.#connection === null && this.#deadline === null && !this.#awaitsTurn;
  }

  /** Opens the connection in advance, before there is a message to send. */
  prepare(): void {
    this.#reach();
  }

  /**
   * Called when the channel has reached the front of the queue for new connections. Connects to the node, unless the
   * other node has begun to open a connection in the meantime.
   */
  call(): void {
    if (!this.#awaitsTurn) return;
    this.#awaitsTurn = false;
    this.#call = this.#options.call(this);
    if (this.#call === null) this.#fail('the address of the node is unknown');
    else this.#deadline = monoMs(this.#options.now() + transportLimits.handshakeMs);
  }

  send(envelope: Envelope, message: Uint8Array): void {
    const { undeliverable } = this.#options;
    if (!this.#reach()) {
      undeliverable(envelope, 'dead');
      return;
    }
    const unsentBytes = this.#waitingBytes + (this.#connection?.unsentBytes ?? 0);
    // If nothing else is waiting, a message is accepted even if it is larger than the limit.
    if (unsentBytes > 0 && unsentBytes + message.length > this.#options.backlogBytes) {
      undeliverable(envelope, 'rejected');
      return;
    }
    this.#waiting.push({ envelope, message });
    this.#waitingBytes += message.length;
  }

  /** Sends all waiting messages if the channel is connected. */
  flush(): void {
    if (this.#connection === null || this.#waiting.length === 0) return;
    const { conversation, isAgent } = this.#connection;
    const { isForAgents, undeliverable } = this.#options;
    let frame: Uint8Array[] = [];
    let bytes = 0;
    for (const { envelope, message } of this.#waiting) {
      if (isAgent && !isForAgents(envelope)) {
        undeliverable(envelope, 'rejected');
        continue;
      }
      if (bytes > 0 && bytes + message.length > limits.bytesPerFrame) {
        conversation.send(frame);
        frame = [];
        bytes = 0;
      }
      frame.push(message);
      bytes += message.length;
    }
    if (frame.length > 0) conversation.send(frame);
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#sentAt = this.#options.now();
  }

  /**
   * Waits for the connection that the other node is opening. If this node was also trying to connect, that attempt is
   * cancelled.
   */
  awaitCaller(caller: object): void {
    this.#caller = caller;
    this.#call?.close();
    this.#call = null;
    this.#awaitsTurn = false;
    if (this.#connection === null) this.#deadline = monoMs(this.#options.now() + transportLimits.handshakeMs);
  }

  /** Called when the other node has not completed the connection for which this channel was waiting. */
  callerLeft(caller: object): void {
    if (caller === this.#caller && this.#call === null && this.#deadline !== null) this.#fail('the caller left');
  }

  /**
   * Switches to a connection that has just been authenticated. An older connection is closed. It is probably broken,
   * because otherwise the other node would not have opened a new one.
   */
  adopt(connection: Connection): void {
    if (this.#call !== connection) this.#call?.close();
    this.#call = null;
    this.#awaitsTurn = false;
    this.#deadline = null;
    if (this.#connection !== null) {
      this.#connection.close();
      // Messages that are still waiting are sent over the new connection.
      this.#options.lost('replaced by a new connection');
    }
    connection.owner = this;
    this.#connection = connection;
    this.#failures = 0;
    this.#isMissed = true;
    this.#sentAt = this.#options.now();
    this.#options.up();
    this.flush();
  }

  heard(connection: Connection, event: ConversationEvent): void {
    if (event.type === 'messages') this.#options.received(event.messages, connection.isAgent);
    else if (event.type === 'up') this.adopt(connection);
    else if (event.type === 'refused' && event.reason === 'crossed') this.#call = null;
    else {
      connection.close();
      this.closed(connection, event.type === 'refused' ? `refused: ${event.reason}` : event.fault);
    }
  }

  closed(connection: Connection, code: string | null): void {
    const why = code ?? 'closed by the other node';
    if (connection === this.#connection) {
      this.#connection = null;
      this.#lost(why);
    } else if (connection === this.#call) this.#fail(why);
  }

  /**
   * Checks the connection. Must be called at intervals. `isWanted`: the other node is alive, so a broken connection is
   * reopened.
   */
  maintain(isWanted: boolean): void {
    const now = this.#options.now();
    const earlierMs = this.#call?.isEstablished === false ? transportLimits.handshakeMs - limits.connectMs : 0;
    if (this.#deadline !== null && now >= this.#deadline - earlierMs) this.#fail('no response');
    if (this.#connection !== null) this.#probe(this.#connection, now);
    else if (this.#isMissed && isWanted) this.#reach();
  }

  /**
   * Called after this process was suspended. Other nodes may only have seemed silent, because this process received
   * nothing.
   */
  resetSilence(): void {
    this.#excusedAt = this.#options.now();
  }

  /** Closes the connection and drops the waiting messages. */
  drop(why: string): void {
    const connection = this.#connection ?? this.#call;
    connection?.close();
    if (connection !== null) this.closed(connection, why);
  }

  /** Sends the waiting messages, then closes the connection. */
  end(): void {
    this.flush();
    this.#call?.close();
    this.#connection?.end();
  }

  #silentAt({ lastReceivedAt }: Connection): number {
    return Math.max(lastReceivedAt, this.#excusedAt) + limits.linkTimeoutMs;
  }

  #probe(connection: Connection, now: MonoMs): void {
    if (now >= this.#silentAt(connection)) {
      connection.close();
      this.closed(connection, 'silent');
    } else if (now - this.#sentAt >= transportLimits.linkPingMs - PING_EARLY_MS) {
      this.#sentAt = now;
      connection.conversation.ping();
    }
  }

  /** Begins to open a connection, if there is none yet. Returns false if that isn't possible now. */
  #reach(): boolean {
    if (!this.isIdle) return true;
    if (this.#options.now() < this.#callAgainAt || !this.#options.isKnown()) return false;
    this.#awaitsTurn = true;
    this.#options.awaitTurn();
    return true;
  }

  #fail(why: string): void {
    this.#call?.close();
    this.#call = null;
    this.#deadline = null;
    const pauseMs = Math.min(limits.maxRedialDelayMs, limits.minRedialDelayMs * 2 ** this.#failures);
    this.#callAgainAt = monoMs(this.#options.now() + pauseMs * (0.5 + this.#options.chance() / 2));
    this.#failures = Math.min(this.#failures + 1, 10);
    this.#dropWaiting();
    this.#options.failed(why);
  }

  #lost(why: string): void {
    this.#dropWaiting();
    this.#options.lost(why);
  }

  #dropWaiting(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    for (const { envelope } of waiting) this.#options.undeliverable(envelope, 'dead');
  }
}

interface LinksOptions {
  readonly node: string;
  readonly world: ConnectionEnvironment;
  /** Maximum number of bytes that may wait for one connection. */
  readonly backlogBytes: number;
  /** Returns a random number between 0 and 1. */
  chance(): number;
  /** Returns the address of a node, or null if it is unknown. */
  addressOf(node: string): Address | null;
  /** Returns whether the node is alive, as far as this node knows. */
  isExpected(node: string): boolean;
  /** Returns why this node must not be connected to the node with this name. Null if it may. */
  objectionTo(node: string): string | null;
  up(node: string, channel: ChannelName): void;
  lost(node: string, channel: ChannelName, why: string): void;
  failed(node: string, channel: ChannelName, why: string): void;
  /** An incoming connection was refused. */
  refused(why: string, from: string): void;
  received(node: string, messages: readonly Uint8Array[], isAgent: boolean): void;
  isForAgents(envelope: Envelope): boolean;
  undeliverable(node: string, envelope: Envelope, failed: 'rejected' | 'dead'): void;
}

/**
 * The two connections to another server. Large messages use the separate channel `bulk`, so that they don't delay
 * urgent ones. For an agent, only `bulk` is used.
 */
type Link = Readonly<Record<ChannelName, LinkChannel>>;

/** An incoming connection that has not been authenticated yet. */
interface UnauthenticatedCaller {
  /** When its handshake must be complete. */
  readonly until: MonoMs;
  /** The channel that waits for this connection instead of opening one. */
  awaitedBy: LinkChannel | null;
}

/**
 * All connections of this node to other nodes. Either of the two nodes may open a connection. If both do so at the same
 * time, `#judge` decides which connection is used.
 */
export class Links implements ConnectionOwner {
  readonly #options: LinksOptions;
  readonly #links = new Map<string, Link>();
  /** Channels to which messages were added since the last flush. */
  readonly #pushed = new Set<LinkChannel>();
  /** The queue of the channels that wait to open a connection. */
  readonly #toCall = new Set<LinkChannel>();
  readonly #unidentified = new Map<Connection, UnauthenticatedCaller>();
  #lookedAt: MonoMs | null = null;

  constructor(options: LinksOptions) {
    this.#options = options;
  }

  /** True if `maintain` must be called at intervals. */
  get isBusy(): boolean {
    return this.#links.size > 0 || this.#unidentified.size > 0;
  }

  send(node: string, channel: ChannelName, envelope: Envelope, message: Uint8Array): void {
    const link = this.#link(node);
    // The first message on `control` may come from a server that was just elected. It will soon send log entries on
    // `bulk`, so this channel is opened too.
    if (channel === 'control') link.bulk.prepare();
    this.#pushed.add(link[channel]);
    link[channel].send(envelope, message);
  }

  /** Opens both connections to a server in advance. */
  prepare(node: string): void {
    for (const channel of Object.values(this.#link(node))) channel.prepare();
  }

  /**
   * Sends waiting messages and opens connections. Called after each batch of messages and timers. Returns true if more
   * connections must be opened in the next call.
   */
  flush(): boolean {
    for (const channel of this.#pushed) channel.flush();
    this.#pushed.clear();
    let calls = 0;
    for (const channel of this.#toCall) {
      if (calls === limits.maxConnectsPerTurn) break;
      calls += 1;
      this.#toCall.delete(channel);
      channel.call();
    }
    return this.#toCall.size > 0;
  }

  /** Accepts an incoming connection. Returns null if too many are waiting for authentication. */
  accept(socket: Socket): SocketListener | null {
    if (this.#unidentified.size >= limits.maxPendingHandshakes) {
      this.#options.refused('too many callers', socket.remote);
      socket.destroy();
      return null;
    }
    const until = monoMs(this.#options.world.now() + transportLimits.handshakeMs);
    const caller: UnauthenticatedCaller = { until, awaitedBy: null };
    const judge = (hello: Hello): string | null => this.#options.objectionTo(hello.node) ?? this.#judge(hello, caller);
    const { connection, listener } = Connection.answer(this.#options.world, socket, judge, this);
    this.#unidentified.set(connection, caller);
    return listener;
  }

  /** Handles the handshake of an incoming connection. */
  heard(connection: Connection, event: ConversationEvent): void {
    if (event.type === 'up') {
      this.#unidentified.delete(connection);
      this.#link(event.peer.node)[event.channel].adopt(connection);
      return;
    }
    const why = event.type === 'refused' ? event.reason : event.type === 'fault' ? event.fault : 'foreign';
    this.closed(connection);
    // Unlike `close`, `end` still sends the refusal to the other node.
    if (event.type === 'refused') connection.end();
    else connection.close();
    if (why !== 'crossed') this.#options.refused(why, connection.remote);
  }

  closed(connection: Connection): void {
    const caller = this.#unidentified.get(connection);
    this.#unidentified.delete(connection);
    caller?.awaitedBy?.callerLeft(caller);
  }

  /**
   * Checks all connections. Must be called at least every `linkPingMs`. Returns how many ms later the next check is
   * necessary, or null if that is soon.
   */
  maintain(): number | null {
    const now = this.#options.world.now();
    const stoodStill = this.#lookedAt !== null && now - this.#lookedAt > 2 * transportLimits.linkPingMs;
    this.#lookedAt = now;
    for (const [connection, { until }] of this.#unidentified) {
      if (now < until) continue;
      this.closed(connection);
      this.#options.refused('silent', connection.remote);
      connection.close();
    }
    let restsUntil = this.#unidentified.size === 0 ? Number.POSITIVE_INFINITY : 0;
    for (const [node, link] of this.#links) {
      const isExpected = this.#options.isExpected(node);
      if (stoodStill) for (const channel of [link.control, link.bulk]) channel.resetSilence();
      link.control.maintain(isExpected);
      // If `control` can't be opened, `bulk` isn't tried: one of them is enough to notice that the node is back.
      link.bulk.maintain(isExpected && !link.control.hasFailed);
      if (!isExpected && link.control.isIdle && link.bulk.isIdle) this.#links.delete(node);
      else restsUntil = Math.min(restsUntil, link.control.nextCheckAt ?? 0, link.bulk.nextCheckAt ?? 0);
    }
    return restsUntil === 0 ? null : restsUntil - now;
  }

  /** Closes connections that were opened before this node knew the objection to the other node. */
  dropRefused(): void {
    for (const [node, { control, bulk }] of this.#links) {
      const objection = this.#options.objectionTo(node);
      if (objection !== null) for (const channel of [control, bulk]) channel.drop(objection);
    }
  }

  end(): void {
    for (const connection of this.#unidentified.keys()) connection.close();
    for (const { control, bulk } of this.#links.values()) {
      control.end();
      bulk.end();
    }
  }

  /**
   * Decides whether an incoming connection is accepted if this node is also opening one to the same node. The node
   * whose name comes first in the alphabet keeps its own connection. But if its earlier attempts have failed, it
   * accepts the incoming one too, because a firewall may allow connections in only one direction.
   */
  #judge(hello: Hello, caller: UnauthenticatedCaller): RefusalReason | null {
    const channel = this.#link(hello.node)[hello.channel];
    const isFirst = channel.isCalling && this.#options.node < hello.node;
    if (isFirst && !channel.hasFailed) return 'crossed';
    if (!isFirst) {
      channel.awaitCaller(caller);
      caller.awaitedBy = channel;
    }
    return null;
  }

  #link(node: string): Link {
    let link = this.#links.get(node);
    if (link === undefined) {
      link = { control: this.#makeChannel(node, 'control'), bulk: this.#makeChannel(node, 'bulk') };
      this.#links.set(node, link);
    }
    return link;
  }

  #makeChannel(node: string, channel: ChannelName): LinkChannel {
    const { world, backlogBytes, chance, addressOf, up, lost, failed, received, undeliverable } = this.#options;
    const made: LinkChannel = new LinkChannel({
      backlogBytes,
      now: world.now,
      chance,
      isKnown: () => addressOf(node) !== null,
      awaitTurn: () => this.#toCall.add(made),
      call: (owner) => {
        const address = addressOf(node);
        return address === null ? null : Connection.call(world, address, { channel, to: node }, owner);
      },
      up: () => up(node, channel),
      lost: (why) => lost(node, channel, why),
      failed: (why) => failed(node, channel, why),
      received: (messages, isAgent) => received(node, messages, isAgent),
      isForAgents: this.#options.isForAgents,
      undeliverable: (envelope, reason) => undeliverable(node, envelope, reason),
    });
    return made;
  }
}
