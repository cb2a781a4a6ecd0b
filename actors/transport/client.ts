import type { Socket as NetSocket } from 'node:net';
import { monoMs, type NodeName, nodeName } from '../../src/common/units.ts';
import { DecodeError, decodePlain, encodePlain } from '../../src/encoding/msgpack.ts';
import { struct, text } from '../../src/encoding/shapes.ts';
import { RepeatedWarnings } from '../../src/runtime/log.ts';
import type { Context } from '../../src/runtime/types.ts';
import { Keyring } from '../../src/security/keyring.ts';
import { HANDSHAKE_RANDOM_BYTES } from '../../src/security/sealing.ts';
import type { LogMessage } from '../log/protocol.ts';
import type { Identity } from './connection.ts';
import { transportLimits } from './limits.ts';
import { Links } from './links.ts';
import { adoptSocket } from './moved-sockets.ts';
import { type NodeSecurity, openSecurity, randomBytes } from './node-security.ts';
import type { DirectLinksEvent, DirectPeer, DivertedSocket } from './protocol.ts';
import { isBulkRaftMessage, raftMessage } from './raft-messages.ts';
import { type SocketListener, socketsOf } from './sockets.ts';

type RaftEnvelope = Extract<LogMessage, { type: 'raft' }>;

const wire = struct<Omit<RaftEnvelope, 'type'>>({ clusterId: text(), message: raftMessage });

const TIMER = 'direct links';

export type DirectLinksContext = Pick<
  Context<never>,
  'enter' | 'arm' | 'monoNow' | 'random' | 'log' | 'count' | 'gauge'
>;

export interface DirectLinksConfig extends NodeSecurity {
  /** Maximum number of bytes that may wait until another server receives them. */
  readonly backlogBytes: number;
}

export interface DirectLinksListener {
  received(message: RaftEnvelope): void;
  /** A connection has broken, which often means that the process of that server has ended. */
  lost(node: NodeName): void;
}

/**
 * Connections that carry only Raft messages, between the `log` threads of two servers. Through `transport`, each message
 * would wake up another thread on both servers, and would wait for its other work, such as the handshakes of agents.
 *
 * `transport` reports the other servers, and passes on their calls, because it owns the port. Of two servers, the one
 * whose name comes first calls. Until the connections are open, or if they can't be opened, `send` returns false, and
 * the message must go through `transport`.
 */
export class DirectLinks {
  readonly #context: DirectLinksContext;
  readonly #config: DirectLinksConfig;
  readonly #listener: DirectLinksListener;
  readonly #security: ReturnType<typeof openSecurity>;
  readonly #keyring = new Keyring([]);
  readonly #links: Links;
  readonly #answer: (socket: NetSocket) => void;
  readonly #warnings: RepeatedWarnings;
  readonly #open = new Set<string>();
  #self: Identity;
  #peers: ReadonlyMap<string, DirectPeer> = new Map();
  #isLooking = false;
  #isEnded = false;

  constructor(context: DirectLinksContext, config: DirectLinksConfig, listener: DirectLinksListener) {
    this.#context = context;
    this.#config = config;
    this.#listener = listener;
    this.#security = openSecurity(config);
    this.#warnings = new RepeatedWarnings(context);
    this.#self = { node: config.nodeName, epoch: 0, clusterId: null };
    this.#links = this.#makeLinks();
    this.#answer = this.#security.protocol.answerer({
      accept: (socket) => {
        let accepted: SocketListener | null = null;
        context.enter(() => {
          accepted = this.#links.accept(socket);
        });
        return accepted;
      },
    });
  }

  receive(event: DirectLinksEvent): void {
    if (event.type === 'socketDiverted') {
      this.#adopt(event.socket);
      return;
    }
    this.#self = event.self;
    this.#keyring.replace(event.keys);
    this.#peers = new Map(event.peers.map((peer) => [peer.node, peer]));
    this.#links.dropRefused();
  }

  /** Returns false if the connection isn't open. */
  send(node: string, envelope: RaftEnvelope): boolean {
    const channel = isBulkRaftMessage(envelope) ? 'bulk' : 'control';
    if (!this.#open.has(`${channel} ${node}`)) return false;
    const bytes = encodePlain(wire.write(envelope, this.#config.nodeName));
    this.#links.send(node, channel, { to: 'log', from: 'log', fromNode: null, body: envelope }, bytes);
    return true;
  }

  endOfBatch(): void {
    this.#links.flush();
    if (this.#isLooking || (this.#peers.size === 0 && !this.#links.isBusy)) return;
    this.#isLooking = true;
    this.#context.arm(TIMER, monoMs(this.#context.monoNow() + transportLimits.linkPingMs));
  }

  /**
   * Returns false if the timer isn't its own. New connections are only opened here, so that their child processes
   * rarely compete with the election that has made them necessary.
   */
  timer(key: string): boolean {
    if (key !== TIMER) return false;
    this.#isLooking = false;
    if (this.#isEnded) return true;
    for (const { node, address } of this.#peers.values()) if (address !== null) this.#links.prepare(node);
    this.#links.maintain();
    return true;
  }

  end(): void {
    this.#isEnded = true;
    this.#open.clear();
    this.#links.end();
  }

  #adopt(diverted: DivertedSocket): void {
    adoptSocket(diverted, (found) => {
      if (found instanceof Error) this.#context.enter(() => this.#notAdopted(diverted, found));
      else if (this.#isEnded) found.destroy();
      else {
        this.#security.renew();
        this.#answer(found);
      }
    });
  }

  #notAdopted({ remote }: DivertedSocket, { message: why }: Error): void {
    const from = remote.replace(/:\d+$/, '');
    const message =
      "can't open a direct connection between the logs of two servers: they need more CPU time without it";
    this.#warnings.warn(from, message, { from, why });
  }

  #received(messages: readonly Uint8Array[]): void {
    this.#context.count('link_messages_received_total', messages.length);
    for (const { buffer, byteOffset, byteLength } of messages) {
      const envelope = this.#decode(new Uint8Array(buffer, byteOffset, byteLength));
      if (envelope === null) this.#context.count('link_messages_unknown_total');
      else this.#listener.received(envelope);
    }
  }

  /** Returns null for a message that a later release has added. */
  #decode(bytes: Uint8Array): RaftEnvelope | null {
    try {
      return { type: 'raft', ...wire.read(decodePlain(bytes), this.#config.nodeName) };
    } catch (error) {
      if (error instanceof DecodeError) return null;
      throw error;
    }
  }

  #setOpen(node: string, channel: string, isOpen: boolean): void {
    if (isOpen) this.#open.add(`${channel} ${node}`);
    else this.#open.delete(`${channel} ${node}`);
    this.#context.gauge('log_direct_connections', this.#open.size);
  }

  #makeLinks(): Links {
    const context = this.#context;
    return new Links({
      node: this.#config.nodeName,
      backlogBytes: this.#config.backlogBytes,
      world: {
        sockets: socketsOf(this.#security.protocol),
        enter: context.enter,
        now: context.monoNow,
        options: () => ({ self: this.#self, keyring: this.#keyring, random: randomBytes(HANDSHAKE_RANDOM_BYTES) }),
      },
      chance: () => context.random.below(1_000) / 1_000,
      addressOf: (node) => {
        const address = this.#peers.get(node)?.address ?? null;
        if (address !== null) this.#security.renew();
        return address;
      },
      objectionTo: (node) => (this.#peers.has(node) ? null : 'it is not a known server'),
      isExpected: (node) => (this.#peers.get(node)?.address ?? null) !== null,
      up: (node, channel) => this.#setOpen(node, channel, true),
      lost: (node, channel) => {
        this.#setOpen(node, channel, false);
        this.#listener.lost(nodeName(node));
      },
      // `transport` warns of servers that can't be reached.
      failed: (node, channel, why) => context.log.debug("can't open a direct connection", { node, channel, why }),
      refused: (why, from) => context.log.debug('rejected a direct connection', { from, why }),
      received: (_node, messages, isAgent) => {
        if (!isAgent) this.#received(messages);
      },
      isForAgents: () => false,
      undeliverable: () => context.count('link_messages_lost_total'),
    });
  }
}
