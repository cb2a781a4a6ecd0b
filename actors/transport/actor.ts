import { assert, assertNever } from '../../src/common/assert.ts';
import { describeOldRelease } from '../../src/common/old-releases.ts';
import { monoMs, nodeName } from '../../src/common/units.ts';
import { type Address, formatAddress, parseAddress } from '../../src/config/addresses.ts';
import { DecodeError } from '../../src/encoding/msgpack.ts';
import { listenAdvice } from '../../src/platform/listen-errors.ts';
import type { Carry, Envelope } from '../../src/runtime/envelope.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import { RepeatedWarnings } from '../../src/runtime/log.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  localRef,
  type Ref,
  type RemoteGateway,
  type ReplyToken,
} from '../../src/runtime/types.ts';
import { type ClusterKey, Keyring } from '../../src/security/keyring.ts';
import { HANDSHAKE_RANDOM_BYTES } from '../../src/security/sealing.ts';
import { CertificateWatch, type CertificateWatchOptions } from '../../src/security/tls-files.ts';
import type { Member, MembershipCommand } from '../membership/protocol.ts';
import type { Identity } from './connection.ts';
import { Entrusted, hasValidNames } from './core/own-work.ts';
import type { ChannelName } from './frames.ts';
import { transportLimits } from './limits.ts';
import { Links } from './links.ts';
import { ForbiddenAgentMessage } from './message-codec.ts';
import { messageCodec } from './message-registry.ts';
import type { NodeSecurity } from './node-security.ts';
import type { DirectLinksEvent, DirectPeer, DivertedSocket, LinkEvent, TransportCommand } from './protocol.ts';
import type { RelayCommand } from './relay/protocol.ts';
import type { ListeningSocket, SocketListener, SocketPort } from './sockets.ts';

export interface TransportConfig extends NodeSecurity {
  /** The address at which other nodes reach this one. An empty host stands for all interfaces. */
  readonly address: Address;
  /** False if the node opens no port for other nodes. */
  readonly listens: boolean;
  /** Maximum number of bytes that may wait until another node receives them. */
  readonly backlogBytes: number;
  /** Messages are encrypted with the first key. If there are no keys, messages are not encrypted. */
  readonly keys: readonly ClusterKey[];
  /** True if the `log` actor of this node has its own connections to other servers (see `DirectLinks`). */
  readonly hasDirectLinks?: boolean;
}

export interface TransportPorts {
  readonly sockets: SocketPort;
  /** The certificate for TLS. Null if TLS is not used. */
  readonly certificate: Omit<CertificateWatchOptions, 'use'> | null;
  /** Calls that begin with these bytes are passed to the `log` actor. Null without `hasDirectLinks`. */
  readonly ticket: Uint8Array | null;
  randomBytes(length: number): Uint8Array;
}

const LOOK_TIMER = 'look';
const CALL_TIMER = 'call';
const LISTEN_TIMER = 'listen';
const CERTIFICATE_TIMER = 'certificate';
const READ_TIMER = 'read';
/**
 * The sockets are polled between two timers, and Node.js then reads up to 2 MiB of each. So this many rounds empty the
 * 6 MiB that Linux buffers for a socket, however late the thread is.
 */
const READ_ROUNDS = 4;
const CERTIFICATE_MS = 1_000;
const LOOK_MS = 250;
/**
 * Minimum interval between two checks while all links are open. It is longer than `LOOK_MS`, because an idle node
 * should rarely wake up.
 */
const SETTLED_LOOK_MS = 1_000;
/** Opening the port is tried again after this time, because the previous process of this node may still use it. */
const LISTEN_RETRY_MS = 1_000;
const LISTEN_TRIES = 4;
const EARLY_MESSAGES = 1_024;
const ABOUT_NODE = 'node ';
const log = localRef<DirectLinksEvent>('log');

/**
 * Sends messages from the actors of this node to actors on other nodes, and delivers the messages that arrive.
 *
 * Two servers use two connections: `control` for urgent messages such as heartbeats, and `bulk` for large ones, so that
 * a large output can't delay a heartbeat and cause an election. An agent only uses `bulk`. `Links` opens and repairs
 * the connections, and `Conversation` handles the handshake and encryption. Raft messages only pass through this actor
 * while the `log` actor has no connections of its own (`DirectLinks`).
 *
 * Messages may get lost when a connection breaks. The actors that send them repeat important ones.
 */
class TransportActor implements Actor<TransportCommand> {
  readonly #context: Context<TransportCommand>;
  readonly #config: TransportConfig;
  readonly #ports: TransportPorts;
  readonly #gateway: RemoteGateway;
  readonly #keyring: Keyring;
  readonly #links: Links;
  readonly #certificate: CertificateWatch | null;
  readonly #subscribers = new Map<string, Ref<LinkEvent>>();
  /** Nodes that are connected to this node. */
  readonly #linked = new Set<string>();
  /** The tickets of connected servers, with which the `log` actor can call theirs. */
  readonly #tickets = new Map<string, Uint8Array>();
  readonly #entrusted = new Entrusted();
  #members: ReadonlyMap<string, Member> = new Map();
  /** The outbound agents. */
  #relayed = new Set<string>();
  /**
   * Messages that are sent before the first member list arrives wait here, because the addresses of the other nodes are
   * still unknown. Null after that.
   */
  #early: Carry[] | null = [];
  #listening: ListeningSocket | null = null;
  #isLooking = false;
  #lookMs = LOOK_MS;
  /** The expiry date that was last sent to the `membership` actor. Null if that actor has not started yet. */
  #announced: string | null = null;
  #listenFailures = 0;
  /** The requests `readSockets`, each with the number of rounds for which it still waits. */
  readonly #readers = new Map<ReplyToken, number>();
  readonly #warnings: RepeatedWarnings;

  constructor(context: Context<TransportCommand>, config: TransportConfig, ports: TransportPorts) {
    assert(context.gateway !== undefined, 'this actor requires access to the messages for other nodes');
    this.#context = context;
    this.#config = config;
    this.#ports = ports;
    this.#gateway = context.gateway;
    this.#warnings = new RepeatedWarnings(context);
    const isOpen = config.listens && config.join === null && config.keys.length === 0;
    context.gauge('node_ports_open', isOpen ? 1 : 0);
    this.#keyring = new Keyring(config.join === null ? config.keys : []);
    const { certificate } = ports;
    this.#certificate =
      certificate &&
      new CertificateWatch(context, {
        use: 'nodes',
        ...certificate,
        announceEnd: (of, date) =>
          context.send(localRef<MembershipCommand>('membership'), { type: 'announceEndDate', of, date }),
      });
    this.#lookAtCertificate();
    this.#links = this.#makeLinks(this.#keyring);
    if (config.listens) this.#listen();
    context.ready();
  }

  receive(message: TransportCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'carry':
        if (this.#early !== null && this.#early.length < EARLY_MESSAGES) this.#early.push(message);
        else this.#carry(message);
        return;
      case 'members':
        this.#setMembers(message.members);
        this.#links.dropRefused();
        for (const early of this.#early?.splice(0) ?? []) this.#carry(early);
        this.#early = null;
        this.#sendDirectPeers();
        return;
      case 'useKeys':
        if (this.#config.join === null) this.#keyring.replace(message.keys);
        this.#sendDirectPeers();
        return;
      case 'directTicket':
        this.#tickets.set(message.node, message.ticket);
        this.#sendDirectPeers();
        return;
      case 'useRelay':
        this.#relayed = new Set(message.agents);
        return;
      case 'addRelayed':
        for (const agent of message.agents) this.#relayed.add(agent);
        return;
      case 'readSockets':
        if (reply === null) return;
        if (this.#readers.size === 0) this.#armRead();
        this.#readers.set(reply, READ_ROUNDS);
        return;
      case 'watchLinks':
        this.#subscribers.set(`${message.watcher.node ?? ''}/${message.watcher.actor}`, message.watcher);
        for (const node of this.#linked) this.#notify(message.watcher, { type: 'linkUp', node: nodeName(node) });
        return;
      default:
        assertNever(message);
    }
  }

  peerStarted(actor: string): void {
    if (actor === 'log') this.#sendDirectPeers();
    if (actor !== 'membership') return;
    this.#announced = '';
    this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher: this.#context.self });
  }

  endOfBatch(): void {
    if (this.#links.flush()) this.#context.arm(CALL_TIMER, this.#context.monoNow());
    if (this.#isLooking || !this.#links.isBusy) return;
    this.#isLooking = true;
    this.#context.arm(LOOK_TIMER, monoMs(this.#context.monoNow() + this.#lookMs));
  }

  timer(key: string): void {
    // Nothing to do here, because `endOfBatch` opens the connections. It is called after each timer.
    if (key === CALL_TIMER) return;
    if (key === READ_TIMER) return void this.#endReadRound();
    if (key === LISTEN_TIMER) return void this.#listen();
    if (key === CERTIFICATE_TIMER) {
      this.#lookAtCertificate();
      return;
    }
    this.#isLooking = false;
    const restMs = this.#links.maintain();
    this.#lookMs = restMs === null ? LOOK_MS : Math.min(transportLimits.linkPingMs, Math.max(SETTLED_LOOK_MS, restMs));
  }

  stop(done: () => void): void {
    this.#listening?.close();
    this.#links.end();
    done();
  }

  #armRead(): void {
    this.#context.arm(READ_TIMER, monoMs(this.#context.monoNow() + 1));
  }

  #endReadRound(): void {
    for (const [reply, rounds] of this.#readers) {
      if (rounds > 0) this.#readers.set(reply, rounds - 1);
      else {
        this.#readers.delete(reply);
        this.#context.reply(reply, null);
      }
    }
    if (this.#readers.size > 0) this.#armRead();
  }

  #setMembers(members: readonly Member[]): void {
    const former = this.#members;
    this.#members = new Map(members.map((member) => [member.name, member]));
    for (const { name } of former.values()) if (!this.#members.has(name)) this.#entrusted.forget(name);
  }

  #lookAtCertificate(): void {
    if (this.#certificate === null) return;
    this.#certificate.look();
    const until = new Date(this.#certificate.expiresAtMs ?? this.#config.join?.token.expiresAtMs ?? 0);
    this.#announceCertificate(until.toISOString().slice(0, 'yyyy-mm-dd'.length));
    this.#context.arm(CERTIFICATE_TIMER, monoMs(this.#context.monoNow() + CERTIFICATE_MS));
  }

  /** Sends the expiry date to the `membership` actor, which publishes it to all nodes. */
  #announceCertificate(until: string): void {
    if (this.#announced === null || until === this.#announced) return;
    this.#announced = until;
    this.#context.send(localRef<MembershipCommand>('membership'), { type: 'announceCertificate', until });
  }

  #sendDirectPeers(): void {
    // Before the first member list, `log` would close the connections that it had before a restart of this actor.
    if (this.#ports.ticket === null || this.#early !== null) return;
    const peers = [...this.#members.values()]
      .filter(
        ({ name, tags }) =>
          tags.server === 'true' && name !== this.#config.nodeName && this.#objectionTo(name) === null,
      )
      .map(({ name: node }): DirectPeer => {
        const [address, ticket] = [this.#addressOf(node), this.#tickets.get(node)];
        return { node, address: address === null || ticket === undefined ? null : { ...address, ticket } };
      });
    this.#context.send(log, { type: 'directPeers', self: this.#identity(), keys: this.#keyring.ordered, peers });
  }

  /** Only one of two servers gets a ticket, so that they don't call each other at the same time. */
  #offerTicket(node: string): void {
    const { ticket } = this.#ports;
    const { nodeName: self } = this.#config;
    if (ticket === null || node > self) return;
    this.#context.send<TransportCommand>({ actor: 'transport', node }, { type: 'directTicket', node: self, ticket });
  }

  #carry({ node, envelope }: Carry): void {
    if (this.#relayed.has(node)) {
      this.#context.send(localRef<RelayCommand>('relay'), { type: 'carry', node, envelope });
      return;
    }
    const message = messageCodec.encode(envelope, this.#config.nodeName);
    if (message === null || message.length > transportLimits.frameBytes - 4) {
      this.#context.count('link_messages_refused_total');
      this.#gateway.undeliverable(node, envelope, 'rejected');
      return;
    }
    // Without join tokens, a node can't prove that it is a server, so messages aren't checked.
    if (this.#config.join !== null && messageCodec.isForAgents(envelope))
      this.#entrusted.sent(nodeName(node), envelope);
    const isBulk = messageCodec.rowOf(envelope)?.isBulk(envelope.body) === true;
    this.#links.send(node, isBulk ? 'bulk' : this.#mainChannel(node), envelope, message);
  }

  /**
   * Returns the channel for small messages. With agents, `bulk` is used for all messages, so that a new leader only
   * needs one connection to each agent.
   */
  #mainChannel(node: string): ChannelName {
    const areServers = [node, this.#config.nodeName].every((name) => this.#members.get(name)?.tags.server === 'true');
    return areServers ? 'control' : 'bulk';
  }

  #received(node: string, messages: readonly Uint8Array[], isAgent: boolean): void {
    this.#context.count('link_messages_received_total', messages.length);
    for (const message of messages) {
      try {
        const envelope = messageCodec.decode(message, node, this.#config.nodeName, isAgent);
        if (!hasValidNames(envelope)) throw new ForbiddenAgentMessage('invalid names');
        if (isAgent && !this.#entrusted.mayReceive(nodeName(node), envelope))
          throw new ForbiddenAgentMessage('messages about other nodes');
        this.#gateway.deliver({ ...envelope, wireBytes: message.length });
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        if (error instanceof ForbiddenAgentMessage) {
          this.#context.count('link_messages_forbidden_total');
          const why = `an agent may not send ${error.message}`;
          this.#warnings.warn(`forbidden ${node}`, 'rejected a message from another node', { node, why });
          continue;
        }
        // The other node probably runs a later release, which has added this message.
        this.#context.count('link_messages_unknown_total');
        this.#context.log.debug("a message from another node can't be read", { node, reason: error.message });
      }
    }
  }

  #makeLinks(keyring: Keyring): Links {
    const { nodeName: node } = this.#config;
    const context = this.#context;
    return new Links({
      node,
      backlogBytes: this.#config.backlogBytes,
      world: {
        sockets: this.#ports.sockets,
        enter: context.enter,
        now: context.monoNow,
        options: () => ({ self: this.#identity(), keyring, random: this.#ports.randomBytes(HANDSHAKE_RANDOM_BYTES) }),
      },
      chance: () => context.random.below(1_000) / 1_000,
      addressOf: (name) => this.#addressOf(name),
      objectionTo: (name) => this.#objectionTo(name),
      isExpected: (name) => ['alive', 'leaving'].includes(this.#members.get(name)?.status ?? 'none'),
      up: (name, channel) => this.#up(name, channel),
      lost: (name, channel, why) => this.#lost(name, channel, why),
      failed: (name, channel, why) => this.#failed(name, channel, why),
      refused: (why, from) => this.#refused(why, from),
      received: (name, messages, isAgent) => this.#received(name, messages, isAgent),
      isForAgents: (envelope) => messageCodec.isForAgents(envelope),
      undeliverable: (name, envelope, failed) => this.#undeliverable(name, envelope, failed),
    });
  }

  #refused(why: string, from: string): void {
    // Names of nodes, which `why` may contain, must not become metric labels. An attacker could choose them.
    const reason = /certificate|token|TLS/.test(why) ? 'tls' : why.startsWith('release ') ? 'release' : why;
    this.#context.count(`link_connections_refused_total{reason="${reason}"}`);
    const host = from.replace(/:\d+( .*)?$/, '');
    this.#warnings.warn(`refused: ${why} ${host}`, 'rejected a connection from another node', { from, why });
  }

  /**
   * Undeliverable messages are counted but not logged, because actors continue to send messages while a node can't be
   * reached.
   */
  #undeliverable(node: string, envelope: Envelope, failed: 'rejected' | 'dead'): void {
    this.#context.count('link_messages_lost_total');
    if (failed === 'rejected' || envelope.askId !== undefined) this.#gateway.undeliverable(node, envelope, failed);
  }

  #identity(): Identity {
    const { nodeName: node } = this.#config;
    const self = this.#members.get(node);
    return { node, epoch: self?.epoch ?? 0, clusterId: self?.clusterId ?? null };
  }

  #objectionTo(node: string): string | null {
    const member = this.#members.get(node);
    return member === undefined ? null : describeOldRelease(member);
  }

  #addressOf(node: string): Address | null {
    if (this.#objectionTo(node) !== null) return null;
    const written = this.#members.get(node)?.tags.rpc_addr;
    const parsed = written === undefined ? null : parseAddress(written, null);
    return parsed?.ok === true ? parsed.address : null;
  }

  #up(node: string, channel: ChannelName): void {
    this.#warnings.ended(ABOUT_NODE + node);
    this.#context.log.debug('connected to a node', { node, channel });
    if (channel === 'control') this.#offerTicket(node);
    if (this.#isMain(node, channel)) this.#notifyAll({ type: 'linkUp', node: nodeName(node) });
  }

  #lost(node: string, channel: ChannelName, why: string): void {
    this.#context.log.info('the connection to a node was lost', { node, channel, why });
    this.#gateway.nodeLost(node);
    if (channel === 'control' && this.#tickets.delete(node)) this.#sendDirectPeers();
    if (this.#isMain(node, channel)) this.#notifyAll({ type: 'linkLost', node: nodeName(node) });
    if (!this.#isLooking) return;
    // Checks soon whether the link can be opened again.
    this.#lookMs = LOOK_MS;
    this.#context.arm(LOOK_TIMER, monoMs(this.#context.monoNow() + LOOK_MS));
  }

  #failed(node: string, channel: ChannelName, why: string): void {
    // If the node has failed, the `membership` actor has already logged this. So it is only logged as `debug` here.
    if (this.#members.get(nodeName(node))?.status === 'alive')
      this.#warnings.warn(ABOUT_NODE + node, "can't connect to a node", { node, channel, why });
    else this.#context.log.debug("can't connect to a node", { node, channel, why });
  }

  /** Whether the node counts as linked while this connection is open. It may not be in the member list yet. */
  #isMain(node: string, channel: ChannelName): boolean {
    return channel === 'control' || this.#mainChannel(node) === 'bulk';
  }

  #notifyAll(event: LinkEvent): void {
    if (this.#linked.has(event.node) === (event.type === 'linkUp')) return;
    if (event.type === 'linkUp') this.#linked.add(event.node);
    else this.#linked.delete(event.node);
    this.#context.gauge('links', this.#linked.size);
    for (const watcher of this.#subscribers.values()) this.#notify(watcher, event);
  }

  #notify(watcher: Ref<LinkEvent>, event: LinkEvent): void {
    this.#context.send(watcher, event);
  }

  #listen(): void {
    const { host, port } = this.#config.address;
    const { ticket } = this.#ports;
    const diverted = (socket: DivertedSocket): void =>
      this.#context.enter(() => this.#context.send(log, { type: 'socketDiverted', socket }));
    this.#listening = this.#ports.sockets.listen({
      host,
      port,
      ...(ticket === null ? {} : { diversion: { ticket, diverted } }),
      accept: (socket) => {
        let listener: SocketListener | null = null;
        this.#context.enter(() => {
          listener = this.#links.accept(socket);
        });
        return listener;
      },
      listening: (at) =>
        this.#context.enter(() => this.#context.log.info('listening for other nodes', { host, port: at })),
      failed: (error) => this.#context.enter(() => this.#listenFailed(error.code ?? error.message)),
      refused: (why, from) => this.#context.enter(() => this.#refused(why, from)),
    });
  }

  #listenFailed(why: string): void {
    const address = formatAddress(this.#config.address);
    this.#listenFailures += 1;
    if (this.#listenFailures >= LISTEN_TRIES) {
      const advice = listenAdvice(why, { host: '--bind-addr', port: '--rpc-port' });
      const message = `can't listen for other nodes on ${address} (${why}); ${advice}`;
      this.#context.stopNode(exitCodes.gossipAddress, message);
      return;
    }
    this.#context.arm(LISTEN_TIMER, monoMs(this.#context.monoNow() + LISTEN_RETRY_MS));
  }
}

export const definition: ActorDefinition<TransportCommand, TransportConfig, TransportPorts> = {
  mailbox: { capacity: 16_384, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new TransportActor(context, config, ports),
};
