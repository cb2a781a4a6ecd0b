import { randomBytes } from 'node:crypto';
import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { lookup } from 'node:dns';
import { connect, createServer, isIPv6, type Server, type Socket } from 'node:net';
import { crc32c } from '../../src/encoding/crc32c.ts';
import { type ClusterKey, KEY_ID_BYTES, type Keyring } from '../../src/security/keyring.ts';
import { HANDSHAKE_RANDOM_BYTES, StreamSeal } from '../../src/security/sealing.ts';
import type { SavedMembers } from './core/former-agents.ts';
import type { Endpoint } from './core/types.ts';
import { DatagramSeal, SENDER_ID_BYTES } from './datagram-seal.ts';
import { openDatagram, packDatagram } from './packets.ts';

const limits = {
  /**
   * Maximum size of a message with all members, in bytes. This is enough for 10,000 nodes with long tags (400 bytes
   * each).
   */
  gossipStreamBytes: 16 << 20,
  /** Maximum number of nodes that synchronise their member lists with this node concurrently. */
  gossipStreams: 128,
} as const;

/*
 * The protocol for requests over TCP. Both sides first send: magic u8[2], version u8, code u8, key ID u8[8], random
 * u8[32]. The client's code is 0 (unencrypted) or SEALED. The server replies with the same code, or with the reason for
 * a refusal. Then the client sends its request and the server its response, each as a length u32 followed by either the
 * output of `StreamSeal`, or a checksum u32 and the body.
 */
const MAGIC = [0xca, 0x72] as const;
const VERSION = 1;
const HEAD_BYTES = 4;
const HELLO_BYTES = HEAD_BYTES + KEY_ID_BYTES + HANDSHAKE_RANDOM_BYTES;
const LENGTH_BYTES = 4;
const CHECKSUM_BYTES = 4;
const SEALED = 1;

const SAME_KEY =
  'start both nodes with the same --encrypt key, or with join tokens from the same certificate authority';
const itHasNoKey = `the other node has no key, but this node has one: ${SAME_KEY}`;
const itHasKey = `the other node has a key, but this node has none: ${SAME_KEY}`;
const otherKey = `the other node has a different key: ${SAME_KEY}`;
const otherVersion = 'the other node uses a different protocol version: upgrade the older node';

/**
 * Two error messages for each refusal code: the first one for the client that was refused, the second one for the
 * server that has refused it. Existing codes must not change.
 */
const refusals = {
  16: [itHasNoKey, itHasKey],
  17: [otherKey, otherKey],
  18: [itHasKey, itHasNoKey],
  19: [otherVersion, otherVersion],
} as const;
type RefusalCode = keyof typeof refusals;
const refusalOf = (code: number): string | null => (code in refusals ? refusals[code as RefusalCode][0] : null);

/** Explanations for dropped datagrams. Only for problems that a user can solve. */
const dropped: Readonly<Record<string, string>> = {
  no_key: itHasKey,
  not_sealed: itHasNoKey,
  unknown_key: otherKey,
};

class StreamRefused extends Error {
  override readonly name = 'StreamRefused';
}

interface StreamExchangeOptions {
  readonly keyring: Keyring;
  /** New random bytes for each connection. There must be HANDSHAKE_RANDOM_BYTES of them. */
  readonly random: Uint8Array;
  readonly write: (bytes: Uint8Array) => void;
  /** Called with the request or the response of the other node. */
  readonly heard: (body: Uint8Array) => void;
}

/** One end of a connection, without its socket. `receive` throws `StreamRefused` if the connection must be closed. */
class StreamExchange {
  readonly #options: StreamExchangeOptions;
  readonly #question: Uint8Array | null;
  readonly #hello: Uint8Array;
  readonly #key: ClusterKey | null;
  #seal: StreamSeal | null = null;
  #hasHello = false;
  /** The received bytes of the next part, which is still incomplete. */
  readonly #pieces: Uint8Array[] = [];
  #gathered = 0;
  #wanted = HELLO_BYTES;
  /** True if the next part is the length of a message. False if it is the message itself. */
  #isLength = true;

  /** `question`: the request to send. Null on the server's end. */
  constructor(options: StreamExchangeOptions, question: Uint8Array | null) {
    this.#options = options;
    this.#question = question;
    const { primary } = options.keyring;
    this.#key = primary?.key ?? null;
    this.#hello = hello(primary === null ? 0 : SEALED, primary?.id ?? null, options.random);
    if (question !== null) options.write(this.#hello);
  }

  /** Sends the request or the response. */
  say(body: Uint8Array): void {
    const piece = this.#seal?.seal(body) ?? Buffer.concat([numberBytes(crc32c(body)), body]);
    this.#options.write(Buffer.concat([numberBytes(piece.length), piece]));
  }

  receive(bytes: Uint8Array): void {
    this.#pieces.push(bytes);
    this.#gathered += bytes.length;
    while (this.#gathered >= this.#wanted) {
      const bytes = Buffer.concat(this.#pieces.splice(0));
      const piece = bytes.subarray(0, this.#wanted);
      const rest = bytes.subarray(this.#wanted);
      if (rest.length > 0) this.#pieces.push(rest);
      this.#gathered = rest.length;
      if (!this.#hasHello) this.#handleHello(piece);
      else if (this.#isLength) this.#expect(piece.readUInt32BE(0));
      else this.#heard(piece);
    }
  }

  #expect(length: number): void {
    if (length > limits.gossipStreamBytes || length < CHECKSUM_BYTES)
      throw new StreamRefused('the other node sent a message with an invalid length');
    this.#isLength = false;
    this.#wanted = length;
  }

  #heard(piece: Uint8Array): void {
    this.#isLength = true;
    this.#wanted = LENGTH_BYTES;
    const body = this.#seal === null ? checked(piece) : this.#seal.open(piece);
    if (body === null) throw new StreamRefused('the other node sent damaged data, or has a different key');
    this.#options.heard(body);
  }

  #handleHello(theirs: Buffer): void {
    this.#hasHello = true;
    this.#wanted = LENGTH_BYTES;
    const [first, second, version, code = 0] = theirs;
    if (first !== MAGIC[0] || second !== MAGIC[1]) throw new StreamRefused('the other program is not a Carillon node');
    const refusal = refusalOf(code);
    if (refusal !== null) throw new StreamRefused(refusal);
    if (version !== VERSION) this.#refuse(19);
    if (this.#question === null) this.#answerHello(theirs, code);
    else this.#begin('caller', this.#key, this.#hello, theirs);
    if (this.#question !== null) this.say(this.#question);
  }

  #answerHello(theirs: Buffer, code: number): void {
    const { keyring } = this.#options;
    const key = code === SEALED ? keyring.find(theirs.subarray(HEAD_BYTES, HEAD_BYTES + KEY_ID_BYTES)) : null;
    if (code === SEALED && keyring.primary === null) this.#refuse(16);
    if (code === SEALED && key === null) this.#refuse(17);
    if (code !== SEALED && keyring.primary !== null) this.#refuse(18);
    this.#options.write(this.#hello);
    this.#begin('answerer', key, theirs, this.#hello);
  }

  #begin(side: 'caller' | 'answerer', key: ClusterKey | null, caller: Uint8Array, answerer: Uint8Array): void {
    if (key === null) return;
    const randomOf = (random: Uint8Array): Uint8Array => random.subarray(HEAD_BYTES + KEY_ID_BYTES);
    const secrets = { key, callerRandom: randomOf(caller), answererRandom: randomOf(answerer) };
    this.#seal = new StreamSeal({ ...secrets, handshakeTranscript: Buffer.concat([caller, answerer]) }, side);
  }

  #refuse(code: RefusalCode): never {
    if (this.#question === null) this.#options.write(hello(code, null, this.#options.random));
    throw new StreamRefused(refusals[code][this.#question === null ? 1 : 0]);
  }
}

function hello(code: number, keyId: Uint8Array | null, random: Uint8Array): Uint8Array {
  return Buffer.concat([Uint8Array.of(...MAGIC, VERSION, code), keyId ?? new Uint8Array(KEY_ID_BYTES), random]);
}

function numberBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value);
  return bytes;
}

/** Returns the body if its checksum is correct, otherwise null. */
function checked(piece: Uint8Array): Uint8Array | null {
  const body = piece.subarray(CHECKSUM_BYTES);
  const checksum = new DataView(piece.buffer, piece.byteOffset).getUint32(0);
  return checksum === crc32c(body) ? body : null;
}

/**
 * Size of the operating system's buffer for incoming datagrams. In a large cluster, many can arrive while this thread
 * is busy.
 */
const RECEIVE_BUFFER_BYTES = 1 << 20;

interface GossipNetworkOptions {
  readonly keyring: Keyring;
  /** Time limit for a request over TCP. */
  readonly streamTimeoutMs: number;
}

/**
 * If the port is in use, opening it is tried this many times. The previous process of this node may be about to end.
 */
const OPEN_TRIES = 5;
const OPEN_AGAIN_MS = 200;

/**
 * The open networks by address. If the actor crashes, its network stays open. After the restart, the network is found
 * here and closed.
 */
const listening = new Map<string, GossipNetwork>();

/** Creates networks that use UDP and TCP on the same port. */
export function gossipNetworks(options: GossipNetworkOptions): GossipNetworks {
  return {
    open: (at, handler, opened) => {
      const key = `${at.host}:${at.port}`;
      listening.get(key)?.close();
      const open = (triesLeft: number): void =>
        bind(at, (bound) => {
          if (!(bound instanceof Error)) {
            const network = new UdpTcpNetwork(options, handler, bound);
            listening.set(key, network);
            opened(network);
          } else if (triesLeft > 0 && 'code' in bound && bound.code === 'EADDRINUSE') {
            setTimeout(() => open(triesLeft - 1), OPEN_AGAIN_MS);
          } else opened(bound);
        });
      open(OPEN_TRIES - 1);
    },
  };
}

interface Bound {
  readonly server: Server;
  readonly datagrams: DatagramSocket;
}

function bind({ host, port }: Parameters<GossipNetworks['open']>[0], done: (bound: Bound | Error) => void): void {
  const address = host === '' ? '0.0.0.0' : host;
  const server = createServer();
  const datagrams = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
  let isOver = false;
  const end = (bound: Bound | Error): void => {
    if (isOver) return;
    isOver = true;
    if (bound instanceof Error) {
      server.close();
      datagrams.close();
    }
    done(bound);
  };
  server.once('error', end);
  datagrams.once('error', end);
  server.listen({ host: address, port }, () => {
    if (!isOver) datagrams.bind({ address, port, exclusive: true }, () => end({ server, datagrams }));
  });
}

class UdpTcpNetwork implements GossipNetwork {
  readonly #options: GossipNetworkOptions;
  readonly #handler: GossipHandler;
  readonly #server: Server;
  readonly #datagrams: DatagramSocket;
  readonly #seal: DatagramSeal;
  readonly #sockets = new Set<Socket>();
  /** Number of datagrams that the operating system has not accepted yet. */
  #sending = 0;
  #isClosed = false;

  constructor(options: GossipNetworkOptions, handler: GossipHandler, { server, datagrams }: Bound) {
    this.#options = options;
    this.#handler = handler;
    this.#server = server;
    this.#datagrams = datagrams;
    this.#seal = new DatagramSeal(options.keyring, randomBytes(SENDER_ID_BYTES));
    server.maxConnections = limits.gossipStreams;
    server.on('error', (error) => handler.dropped(error.message, ''));
    server.on('connection', (socket) => this.#serve(socket));
    datagrams.on('error', (error) => handler.dropped(error.message, ''));
    datagrams.on('message', (packet, from) => {
      const opened = openDatagram(packet, this.#usedSeal);
      if (opened.ok) handler.datagram({ address: from.address, port: from.port }, opened.body);
      else handler.dropped(dropped[opened.reason] ?? opened.reason, from.address);
    });
    try {
      datagrams.setRecvBufferSize(RECEIVE_BUFFER_BYTES);
    } catch {
      // The system only allows a smaller buffer. That is no problem, because lost updates are sent again.
    }
  }

  get #usedSeal(): DatagramSeal | null {
    return this.#options.keyring.primary === null ? null : this.#seal;
  }

  send(to: Endpoint, body: Uint8Array): void {
    if (this.#isClosed) return;
    this.#sending += 1;
    // Errors are ignored, because gossip tolerates lost datagrams.
    this.#datagrams.send(packDatagram(body, this.#usedSeal), to.port, to.address, () => {
      this.#sending -= 1;
      this.#closeDatagrams();
    });
  }

  ask(to: Endpoint, question: Uint8Array, done: (answer: Uint8Array | Error) => void): void {
    let isOver = false;
    const socket = connect({ host: to.address, port: to.port });
    const end = (result: Uint8Array | Error): void => {
      if (isOver) return;
      isOver = true;
      socket.destroy();
      done(result);
    };
    this.#keep(socket, end);
    socket.once('connect', () => this.#exchange(socket, question, end, end));
    socket.on('close', () => end(new Error('the other node closed the connection')));
  }

  resolveHost(host: string, done: (addresses: readonly string[] | Error) => void): void {
    lookup(host, { all: true }, (error, found) => done(error ?? found.map(({ address }) => address)));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#server.close();
    this.#closeDatagrams();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Closes the UDP socket when all datagrams have been sent. The last ones announce that this node stops. */
  #closeDatagrams(): void {
    if (this.#isClosed && this.#sending === 0) this.#datagrams.close();
  }

  #serve(socket: Socket): void {
    const { remoteAddress = '' } = socket;
    const end = (error: Error): void => {
      this.#handler.dropped(error.message, remoteAddress);
      // `end` still sends the refusal that was just written, unlike `destroy`.
      socket.end();
    };
    this.#keep(socket, () => socket.destroy());
    const exchange = this.#exchange(
      socket,
      null,
      (question) => this.#handler.question(question, (answer) => exchange.say(answer)),
      end,
    );
  }

  #exchange(
    socket: Socket,
    question: Uint8Array | null,
    heard: (body: Uint8Array) => void,
    failed: (error: Error) => void,
  ): StreamExchange {
    const { keyring } = this.#options;
    const write = (bytes: Uint8Array): void => void socket.write(bytes);
    const exchange = new StreamExchange(
      { keyring, random: randomBytes(HANDSHAKE_RANDOM_BYTES), write, heard },
      question,
    );
    let hasFailed = false;
    socket.on('data', (bytes) => {
      if (hasFailed) return;
      try {
        exchange.receive(bytes);
      } catch (error) {
        hasFailed = true;
        failed(error instanceof Error ? error : new Error(String(error)));
      }
    });
    return exchange;
  }

  /** Registers a socket, and limits the duration of its connection. */
  #keep(socket: Socket, failed: (error: Error) => void): void {
    this.#sockets.add(socket);
    const timer = setTimeout(
      () => failed(new Error(`no response within ${this.#options.streamTimeoutMs} ms`)),
      this.#options.streamTimeoutMs,
    );
    socket.on('error', failed);
    socket.once('close', () => {
      clearTimeout(timer);
      this.#sockets.delete(socket);
    });
  }
}

/**
 * Receives decrypted and authenticated messages from other nodes. The methods are called directly by the sockets, so
 * they must use `Context.enter` to access an actor.
 */
export interface GossipHandler {
  datagram(from: Endpoint, body: Uint8Array): void;
  /**
   * Handles a request from another node. `answer` must be called once, and soon, because the other node only waits for
   * a limited time.
   */
  question(body: Uint8Array, answer: (body: Uint8Array) => void): void;
  /** A packet or connection was refused. `from` is the address of the sender, or empty if it is unknown. */
  dropped(reason: string, from: string): void;
}

/**
 * The network through which the members of a cluster exchange gossip. In production, it uses UDP and TCP. Tests
 * simulate it.
 */
export interface GossipNetwork {
  /** Datagrams may be lost, duplicated or delayed. */
  send(to: Endpoint, body: Uint8Array): void;
  /** Sends a request. `done` receives the response or the reason why there is none. */
  ask(to: Endpoint, question: Uint8Array, done: (answer: Uint8Array | Error) => void): void;
  /** Looks up the current addresses of a host. */
  resolveHost(host: string, done: (addresses: readonly string[] | Error) => void): void;
  close(): void;
}

export interface GossipNetworks {
  /** An empty `host` stands for all interfaces. */
  open(at: { readonly host: string; readonly port: number }, handler: GossipHandler, opened: OpenedNetwork): void;
}

export type OpenedNetwork = (network: GossipNetwork | Error) => void;

/** Stores the addresses of the other nodes, so that a restarted node finds its cluster without `--join`. */
export interface KnownMembers {
  read(): readonly Endpoint[];
  /** Stores the addresses. If that fails, throws and keeps the previous ones. */
  write(members: readonly Endpoint[]): void;
  /** Servers also store the whole member list. Null if there is none, or if it is damaged. */
  readList(): SavedMembers | null;
  writeList(list: SavedMembers): void;
}
