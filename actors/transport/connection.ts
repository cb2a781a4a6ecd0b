import { assertNever } from '../../src/common/assert.ts';
import type { MonoMs } from '../../src/common/units.ts';
import {
  encodePlainFrame,
  type Frame,
  type FrameFault,
  type FrameKind,
  FrameReader,
  frameHeader,
  join,
  joinMessages,
  splitMessages,
} from '../../src/encoding/frames.ts';
import type { ClusterKey, Keyring } from '../../src/security/keyring.ts';
import { SEALED_PIECE_EXTRA_BYTES, StreamSeal } from '../../src/security/sealing.ts';
import { type ChannelName, type Hello, handshakes, protocolRange, type RefusalReason, type Welcome } from './frames.ts';
import { transportLimits } from './limits.ts';
import type { Socket, SocketListener, SocketPort } from './sockets.ts';

const limits = {
  /** Maximum size of a handshake message, in bytes. It is small because the sender isn't authenticated yet. */
  handshakeBytes: 4 << 10,
} as const;

/** The information that a node sends about itself when a connection is opened. */
export interface Identity {
  readonly node: string;
  readonly epoch: number;
  readonly clusterId: string | null;
}

interface ConversationOptions {
  readonly self: Identity;
  readonly keyring: Keyring;
  /** New random bytes for each connection. There must be HANDSHAKE_RANDOM_BYTES of them. */
  readonly random: Uint8Array;
  /** Sends bytes to the other node. */
  readonly write: (bytes: Uint8Array) => void;
}

export type ConversationEvent =
  /** The other node has been authenticated. */
  | { readonly type: 'up'; readonly peer: Identity; readonly channel: ChannelName }
  | { readonly type: 'messages'; readonly messages: readonly Uint8Array[] }
  /** The connection was refused by this node (if `bySelf` is true) or by the other node. */
  | { readonly type: 'refused'; readonly bySelf: boolean; readonly reason: string; readonly peer: string | null }
  | { readonly type: 'fault'; readonly fault: FrameFault | 'forged' | CertificateFault };

/** The other node's certificate was issued for a different node. */
type CertificateFault = `its certificate is for ${string}`;

type State = 'handshake' | 'authenticating' | 'up' | 'over';
const NOTHING = new Uint8Array();

/**
 * The protocol of a connection between two nodes, independent of the socket. The node that opens the connection sends a
 * hello, and the other node responds with a welcome. If the cluster has a key, everything after this handshake is
 * encrypted. Both nodes then send a ping. If the receiver can decrypt it, the sender has the right key. After that, the
 * nodes exchange messages.
 */
export class Conversation {
  readonly #options: ConversationOptions;
  readonly #reader = new FrameReader(limits.handshakeBytes);
  readonly #judge: ((hello: Hello) => string | null) | null;
  readonly #called: { readonly channel: ChannelName; readonly to: string } | null;
  #hello: Uint8Array = NOTHING;
  /**
   * The key whose ID was sent in the hello. It is stored because the keyring may change before the response arrives.
   */
  #callingKey: ClusterKey | null = null;
  #state: State = 'handshake';
  #seal: StreamSeal | null = null;
  #peer: Identity | null = null;
  #channel: ChannelName = 'control';

  private constructor(
    options: ConversationOptions,
    called: { readonly channel: ChannelName; readonly to: string } | null,
    judge: ((hello: Hello) => string | null) | null,
  ) {
    this.#options = options;
    this.#called = called;
    this.#judge = judge;
  }

  /** Creates the conversation of the node that opens the connection. */
  static call(
    options: ConversationOptions,
    call: { readonly channel: ChannelName; readonly to: string },
  ): Conversation {
    const conversation = new Conversation(options, call, null);
    conversation.#channel = call.channel;
    return conversation;
  }

  /**
   * Creates the accepting node's side of a conversation. `judge` returns why the other node is refused, or
   * null if it is accepted.
   */
  static answer(options: ConversationOptions, judge: (hello: Hello) => string | null): Conversation {
    return new Conversation(options, null, judge);
  }

  /** Sends the hello, if this node has opened the connection. */
  begin(): void {
    if (this.#called !== null) this.#sendHello(this.#called.to);
  }

  receive(bytes: Uint8Array): ConversationEvent[] {
    this.#reader.add(bytes);
    const events: ConversationEvent[] = [];
    while (this.#state !== 'over') {
      const frame = this.#reader.next();
      if (frame === null) break;
      const event = typeof frame === 'string' ? ({ type: 'fault', fault: frame } as const) : this.#handle(frame);
      if (event === null) continue;
      if (event.type === 'fault' || event.type === 'refused') this.#state = 'over';
      events.push(event);
    }
    return events;
  }

  /** Sends messages in one frame. */
  send(messages: readonly Uint8Array[]): void {
    this.#write('messages', joinMessages(messages));
  }

  ping(): void {
    this.#write('ping', NOTHING);
  }

  #write(kind: FrameKind, body: Uint8Array): void {
    if (this.#seal === null) {
      this.#options.write(encodePlainFrame(kind, body));
      return;
    }
    const header = frameHeader(kind, body.length + SEALED_PIECE_EXTRA_BYTES, null);
    this.#options.write(join([header, this.#seal.seal(body, header)]));
  }

  #sendHello(to: string): void {
    const { self, keyring, random } = this.#options;
    this.#callingKey = keyring.primary?.key ?? null;
    this.#hello = handshakes.hello.encode({
      firstVersion: protocolRange.first,
      lastVersion: protocolRange.last,
      channel: this.#channel,
      node: self.node,
      to,
      epoch: self.epoch,
      clusterId: self.clusterId,
      random,
      keyId: keyring.primary?.id ?? null,
    });
    this.#options.write(encodePlainFrame('hello', this.#hello));
  }

  #handle(frame: Frame): ConversationEvent | null {
    if (this.#state === 'handshake') return this.#handleHandshake(frame);
    const body = this.#opened(frame);
    if (body === null) return { type: 'fault', fault: this.#seal === null ? 'foreign' : 'forged' };
    switch (frame.kind) {
      case 'ping':
        return this.#confirmPeer();
      case 'messages': {
        const messages = this.#state === 'up' ? splitMessages(body) : null;
        return messages === null ? { type: 'fault', fault: 'foreign' } : { type: 'messages', messages };
      }
      case 'hello':
      case 'welcome':
      case 'refusal':
        return { type: 'fault', fault: 'foreign' };
      default:
        return assertNever(frame.kind);
    }
  }

  /**
   * Returns the body of a frame. On an encrypted connection, the body is decrypted first. Returns null if that fails,
   * or if only one of the two, the frame or the connection, is encrypted.
   */
  #opened({ isSealed, header, body }: Frame): Uint8Array | null {
    if (isSealed !== (this.#seal !== null)) return null;
    return this.#seal === null ? body : this.#seal.open(body, header);
  }

  #confirmPeer(): ConversationEvent | null {
    if (this.#state === 'up' || this.#peer === null) return null;
    this.#state = 'up';
    return { type: 'up', peer: this.#peer, channel: this.#channel };
  }

  #handleHandshake({ kind, isSealed, body }: Frame): ConversationEvent | null {
    if (!isSealed && kind === 'hello' && this.#judge !== null) {
      const hello = handshakes.hello.decode(body);
      if (hello !== null) return this.#handleHello(hello, body, this.#judge);
    }
    if (!isSealed && kind === 'welcome' && this.#called !== null) {
      const welcome = handshakes.welcome.decode(body);
      if (welcome !== null) return this.#handleWelcome(welcome, body, this.#called.to);
    }
    if (!isSealed && kind === 'refusal' && this.#called !== null) {
      const refusal = handshakes.refusal.decode(body);
      if (refusal !== null) return { type: 'refused', bySelf: false, reason: refusal.reason, peer: this.#called.to };
    }
    return { type: 'fault', fault: 'foreign' };
  }

  #handleHello(hello: Hello, body: Uint8Array, judge: (hello: Hello) => string | null): ConversationEvent | null {
    const { self, keyring, random } = this.#options;
    const version = Math.min(hello.lastVersion, protocolRange.last);
    const reason = this.#objection(hello, version) ?? judge(hello);
    if (reason !== null) {
      this.#options.write(encodePlainFrame('refusal', handshakes.refusal.encode({ reason })));
      return { type: 'refused', bySelf: true, reason, peer: hello.node };
    }
    const welcome = handshakes.welcome.encode({ version, ...self, random });
    this.#options.write(encodePlainFrame('welcome', welcome));
    this.#channel = hello.channel;
    const key = hello.keyId === null ? null : keyring.find(hello.keyId);
    this.#agree(hello, key, 'answerer', { hello: body, welcome, randoms: [hello.random, random] });
    return null;
  }

  #objection(hello: Hello, version: number): RefusalReason | null {
    const { self, keyring } = this.#options;
    if (version < Math.max(hello.firstVersion, protocolRange.first)) return 'version';
    if (hello.to !== self.node) return 'other_node';
    if (hello.node === self.node) return 'own_name';
    if (hello.keyId === null) {
      if (keyring.primary !== null) return 'key_missing';
    } else if (keyring.primary === null) return 'key_unwanted';
    else if (keyring.find(hello.keyId) === null) return 'key_unknown';
    return isOtherCluster(self, hello) ? 'other_cluster' : null;
  }

  #handleWelcome(welcome: Welcome, body: Uint8Array, to: string): ConversationEvent | null {
    const { self, random } = this.#options;
    const refused = (reason: RefusalReason): ConversationEvent => ({ type: 'refused', bySelf: true, reason, peer: to });
    if (welcome.node !== to) return refused('other_node');
    if (welcome.version < protocolRange.first || welcome.version > protocolRange.last) return refused('version');
    if (isOtherCluster(self, welcome)) return refused('other_cluster');
    const { random: answer } = welcome;
    this.#agree(welcome, this.#callingKey, 'caller', {
      hello: this.#hello,
      welcome: body,
      randoms: [random, answer],
    });
    return null;
  }

  #agree(
    peer: Identity,
    key: Uint8Array | null,
    side: 'caller' | 'answerer',
    said: {
      readonly hello: Uint8Array;
      readonly welcome: Uint8Array;
      readonly randoms: readonly [Uint8Array, Uint8Array];
    },
  ): void {
    const { node, epoch, clusterId } = peer;
    this.#peer = { node, epoch, clusterId };
    const [callerRandom, answererRandom] = said.randoms;
    if (key !== null) {
      const handshakeTranscript = joinMessages([said.hello, said.welcome]);
      this.#seal = new StreamSeal({ key, callerRandom, answererRandom, handshakeTranscript }, side);
    }
    this.#state = 'authenticating';
    this.#reader.maxBodyBytes = transportLimits.frameBytes + SEALED_PIECE_EXTRA_BYTES;
    this.ping();
  }
}

const isOtherCluster = (one: Pick<Identity, 'clusterId'>, other: Pick<Identity, 'clusterId'>): boolean =>
  one.clusterId !== null && other.clusterId !== null && one.clusterId !== other.clusterId;

/**
 * Receives the events of a connection. No more events follow after `closed`, or after the owner itself has closed the
 * connection.
 */
export interface ConnectionOwner {
  heard(connection: Connection, event: ConversationEvent): void;
  closed(connection: Connection, code: string | null): void;
}

/** The functions and settings that the transport actor provides to each connection. */
export interface ConnectionEnvironment {
  readonly sockets: SocketPort;
  now(): MonoMs;
  options(): Omit<ConversationOptions, 'write'>;
  /** Runs a callback of a socket as a turn of the actor (see docs/internals/actor-runtime.md). */
  enter(turn: () => void): void;
}

/** A connection to another node. It consists of a socket and a `Conversation`, which implements the protocol. */
export class Connection {
  owner: ConnectionOwner;
  readonly conversation: Conversation;
  #socket: Socket | null = null;
  #isClosed = false;
  #isTaken = false;
  #heardAt: MonoMs;

  private constructor(
    world: ConnectionEnvironment,
    owner: ConnectionOwner,
    begin: (write: (bytes: Uint8Array) => void) => Conversation,
  ) {
    this.owner = owner;
    this.#heardAt = world.now();
    this.conversation = begin((bytes) => this.#socket?.write(bytes));
  }

  static call(
    world: ConnectionEnvironment,
    address: { readonly host: string; readonly port: number },
    call: { readonly channel: ChannelName; readonly to: string },
    owner: ConnectionOwner,
  ): Connection {
    const connection = new Connection(world, owner, (write) => Conversation.call({ ...world.options(), write }, call));
    connection.#socket = world.sockets.dial(address, connection.#listener(world));
    connection.conversation.begin();
    return connection;
  }

  static answer(
    world: ConnectionEnvironment,
    socket: Socket,
    judge: (hello: Hello) => string | null,
    owner: ConnectionOwner,
  ): { readonly connection: Connection; readonly listener: SocketListener } {
    const connection = new Connection(world, owner, (write) =>
      Conversation.answer({ ...world.options(), write }, judge),
    );
    connection.#socket = socket;
    return { connection, listener: connection.#listener(world) };
  }

  /** When data was last received, including pings. */
  get lastReceivedAt(): MonoMs {
    return this.#heardAt;
  }

  /** True if the TCP connection is open. The other node may not have responded yet. */
  get isEstablished(): boolean {
    return this.#isTaken;
  }

  get remote(): string {
    return this.#socket?.remote ?? '';
  }

  /** True if the other node's certificate belongs to an agent. */
  get isAgent(): boolean {
    return this.#socket?.peer?.kind === 'agent';
  }

  get unsentBytes(): number {
    return this.#socket?.unsentBytes ?? 0;
  }

  /** Closes the connection immediately. The owner gets no `closed` event. */
  close(): void {
    this.#isClosed = true;
    this.#socket?.destroy();
  }

  /** Closes the connection when all written data has been sent. The owner then gets a `closed` event. */
  end(): void {
    this.#socket?.end();
  }

  /** Checks the name of the other node. With TLS, the name that it has sent must match the name in its certificate. */
  #checked(event: ConversationEvent): ConversationEvent {
    const certified = this.#socket?.peer;
    if (event.type !== 'up' || certified === undefined || certified?.name === event.peer.node) return event;
    return { type: 'fault', fault: `its certificate is for ${certified?.name ?? 'an unknown node'}` };
  }

  #handle(bytes: Uint8Array): void {
    for (const event of this.conversation.receive(bytes)) {
      if (!this.#isClosed) this.owner.heard(this, this.#checked(event));
    }
  }

  #listener(world: ConnectionEnvironment): SocketListener {
    return {
      connected: () => {
        this.#isTaken = true;
      },
      received: (bytes) =>
        world.enter(() => {
          this.#heardAt = world.now();
          // `cork` sends all responses together. The response to a handshake consists of several frames.
          if (!this.#isClosed) this.#socket?.cork(() => this.#handle(bytes));
        }),
      closed: (code) =>
        world.enter(() => {
          if (this.#isClosed) return;
          this.#isClosed = true;
          this.owner.closed(this, code);
        }),
    };
  }
}
