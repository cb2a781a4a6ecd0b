import { assertNever } from '../../src/common/assert.ts';
import type { NodeName } from '../../src/common/units.ts';
import { type InnerTls, type OpenInnerTls, queueNotice } from '../../src/outbound/inner-tls.ts';
import { hashOfSecret } from '../../src/outbound/token-text.ts';
import { RepeatedWarnings } from '../../src/runtime/log.ts';
import { orderedTurns } from '../../src/runtime/ordered-turns.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  localRef,
  type Ref,
  type ReplyToken,
} from '../../src/runtime/types.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import type { ClusterIdentity } from '../../src/state/nodes/records.ts';
import type { StorePort } from '../../src/store/port.ts';
import { Proposer } from '../log/client.ts';
import type { LogCommand, ReadIndexReply } from '../log/protocol.ts';
import type { MembershipCommand } from '../membership/protocol.ts';
import type { StateCommand } from '../state/protocol.ts';
import type { RelayCommand } from '../transport/relay/protocol.ts';
import { type Handshake, Handshakes } from './core/handshakes.ts';
import { Hub } from './core/hub.ts';
import type { HubEffect, Times } from './core/types.ts';
import type { HubCommand, Probe, ProbeReply, SocketCommand } from './protocol.ts';

export interface HubConfig {
  readonly nodeName: NodeName;
  /** Whether the connections between the servers are encrypted. */
  readonly isEncrypted: boolean;
}

export interface HubPorts {
  readonly store: StorePort;
  /** Returns null if this server can't decrypt the key of the identity. */
  tlsOf(identity: ClusterIdentity): OpenInnerTls | null;
}

/** Longer than a server waits for the response of an agent. */
const PROBE_MS = 6_000;
const CATCH_UP_MS = 2_000;
/** When hundreds of agents respond at once, their messages are collected, so that each doesn't wake up the leader. */
const AGENTS_PER_GATHER_MS = 25;
const LONGEST_GATHER_MS = 25;
const TICK = 'tick';
const ROUND = 'round';
const api = localRef<SocketCommand>('api');

/**
 * The actor around `Hub`. It runs TLS inside the WebSockets that `api` has accepted, and shares its thread, so that a
 * message of an agent wakes up only one.
 */
class HubActor implements Actor<HubCommand> {
  readonly #context: Context<HubCommand>;
  readonly #config: HubConfig;
  readonly #ports: HubPorts;
  readonly #state: StateReader;
  readonly #proposer: Proposer;
  readonly #core: Hub;
  readonly #handshakes = new Handshakes();
  #isRoundArmed = false;
  readonly #streams = new Map<number, InnerTls>();
  /** The responses to probes. They are sent behind the messages that the agents have sent in this batch. */
  readonly #probed = new Map<ReplyToken, ProbeReply>();
  readonly #enter: (turn: () => void) => void;
  readonly #warnings: RepeatedWarnings;

  constructor(context: Context<HubCommand>, config: HubConfig, ports: HubPorts) {
    this.#context = context;
    this.#config = config;
    this.#ports = ports;
    this.#state = new StateReader(ports.store.open('state', 'read'));
    this.#proposer = new Proposer(context, config.nodeName, { mayForward: true });
    this.#enter = orderedTurns(context);
    this.#warnings = new RepeatedWarnings(context);
    const word = (): string =>
      context.random
        .below(2 ** 32)
        .toString(16)
        .padStart(8, '0');
    this.#core = new Hub({
      server: config.nodeName,
      isEncrypted: config.isEncrypted,
      state: this.#state,
      newSessionId: () => word() + word(),
      hashOf: hashOfSecret,
    });
    context.ready();
  }

  peerStarted(actor: string): void {
    const watcher = this.#context.self;
    this.#proposer.peerStarted(actor);
    if (actor === 'log') this.#context.send(localRef<LogCommand>(actor), { type: 'watchLeadership', watcher });
    if (actor === 'membership')
      this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher });
    if (actor === 'state')
      this.#context.send(localRef<StateCommand>(actor), { type: 'watchState', watcher, of: 'agents' });
    if (actor !== 'api') return;
    for (const socket of [...this.#streams.keys(), ...this.#handshakes.sockets()]) this.#broken(socket);
    this.#context.send(api, { type: 'resetSockets' });
  }

  receive(message: HubCommand, reply: ReplyToken | null): void {
    const now = this.#now();
    const out: HubEffect[] = [];
    switch (message.type) {
      case 'socketOpened':
        this.#handshakes.opened(message.socket, message.cluster);
        this.#core.opened(now, message.socket, message.address, out);
        break;
      case 'socketData':
        if (!this.#core.mayRead(now, message.socket, message.bytes.length, out)) break;
        this.#read(now, message.socket, message.bytes);
        break;
      case 'socketClosed':
        if (this.#handshakes.closed(message.socket)) this.#core.closed(message.socket);
        // TLS may still report the last data, such as the agent's goodbye.
        this.#streams.get(message.socket)?.feed(null);
        break;
      case 'toAgents':
        this.#core.relay(message.server, message.items);
        break;
      case 'probeAgent':
        if (reply !== null) this.#probe(now, message, reply);
        break;
      case 'members':
        this.#core.setMembers(now, message.members, out);
        break;
      case 'leadership':
        this.#proposer.leadershipChanged(message);
        this.#core.setLeader(now, message.leader !== null);
        break;
      case 'following':
        this.#state.refresh();
        this.#core.changed(now, null, out);
        break;
      case 'changed':
        this.#state.refresh();
        this.#core.changed(
          now,
          message.changes.flatMap((change) => (change.type === 'agentChanged' ? change.node : [])),
          out,
        );
        break;
      case 'proposalApplied':
      case 'proposalRefused':
        this.#state.refresh();
        this.#proposer.receive(message);
        break;
      default:
        assertNever(message);
    }
    this.#perform(out);
  }

  /** `endOfBatch` follows each timer. */
  timer(key: string): void {
    this.#proposer.timer(key);
    if (key !== ROUND) return;
    this.#isRoundArmed = false;
    this.#core.beginRound();
    if (!this.#mayShakeHands) return;
    for (const handshake of this.#handshakes.take()) this.#secure(handshake);
  }

  endOfBatch(): void {
    const out: HubEffect[] = [];
    this.#core.tick(this.#now(), out);
    this.#perform(out);
    for (const [reply, response] of this.#probed) this.#context.reply(reply, response);
    this.#probed.clear();
    const deadline = this.#core.nextDeadline();
    if (deadline === null) this.#context.disarm(TICK);
    else this.#context.arm(TICK, deadline);
    this.#armRound();
    this.#context.gauge('outbound_connections', this.#core.agentCount);
  }

  check(): void {
    this.#core.check();
  }

  stop(done: () => void): void {
    const out: HubEffect[] = [];
    this.#core.stop(out);
    this.#perform(out);
    done();
  }

  #now(): Times {
    return { monoMs: this.#context.monoNow(), wallMs: this.#context.wallNow() };
  }

  #read(now: Times, socket: number, bytes: Uint8Array): void {
    if (!this.#handshakes.received(socket, bytes)) this.#streams.get(socket)?.feed(bytes);
    else if (this.#handshakes.hasSentTooMuch(socket)) this.#broken(socket);
    else this.#core.handshakeQueued(now, socket);
  }

  #probe(now: Times, { agent, session, isOrdered }: Probe, reply: ReplyToken): void {
    this.#core.probe(now, agent, session, (isAlive) =>
      this.#probed.set(reply, { isAlive, ...(isOrdered && { isOrdered }) }),
    );
  }

  get #mayShakeHands(): boolean {
    return this.#handshakes.hasNext(this.#core.unwelcomedCount);
  }

  /** A timer that is armed at the end of a batch only fires after the next read of the sockets. */
  #armRound(): void {
    if (this.#isRoundArmed || !(this.#core.needsRound || this.#mayShakeHands)) return;
    this.#isRoundArmed = true;
    this.#context.arm(ROUND, this.#context.monoNow());
  }

  /** Begins the TLS handshake, or closes the connection if that isn't possible. */
  #secure({ socket, cluster, messages }: Handshake): void {
    const identity = this.#state.get('clusterIdentities', cluster) ?? this.#readAgain(cluster);
    const open = identity === undefined ? null : this.#ports.tlsOf(identity);
    if (open === null) {
      this.#broken(socket);
      return;
    }
    this.#core.handshakeBegun(this.#now(), socket);
    const stream = open({
      send: (bytes) => this.#enter(() => this.#context.send(api, { type: 'writeSocket', socket, bytes })),
      secured: (key) => this.#enter(() => this.#core.secured(socket, key)),
      received: (bytes) =>
        this.#enter(() => {
          const out: HubEffect[] = [];
          this.#core.received(this.#now(), socket, bytes, out);
          this.#perform(out);
        }),
      closed: () => this.#enter(() => this.#broken(socket)),
    });
    this.#streams.set(socket, stream);
    for (const message of messages) stream.feed(message);
  }

  /** A new identity is not reported as a change. */
  #readAgain(cluster: string): ClusterIdentity | undefined {
    this.#state.refresh();
    return this.#state.get('clusterIdentities', cluster);
  }

  #broken(socket: number): void {
    this.#streams.get(socket)?.destroy();
    this.#streams.delete(socket);
    this.#handshakes.closed(socket);
    this.#core.closed(socket);
    this.#context.send(api, { type: 'closeSocket', socket });
  }

  #perform(effects: readonly HubEffect[]): void {
    for (const effect of effects) this.#performOne(effect);
  }

  #performOne(effect: HubEffect): void {
    switch (effect.type) {
      case 'write':
        this.#streams.get(effect.socket)?.write(effect.bytes);
        return;
      case 'queueNotice':
        this.#context.send(api, { type: 'writeSocket', socket: effect.socket, bytes: queueNotice });
        return;
      case 'close':
        if (this.#handshakes.closed(effect.socket)) this.#broken(effect.socket);
        this.#streams.get(effect.socket)?.end();
        return;
      case 'forward': {
        const delayMs = Math.min(LONGEST_GATHER_MS, Math.floor(this.#core.agentCount / AGENTS_PER_GATHER_MS));
        const relay = this.#at<RelayCommand>('relay', effect.server);
        if (delayMs === 0 || effect.isUrgent) this.#context.send(relay, { type: 'fromAgents', items: effect.items });
        else this.#context.sendWithin(delayMs, relay, { type: 'fromAgents', items: effect.items });
        return;
      }
      case 'propose': {
        const command = {
          type: 'changeAgentSessions',
          nowMs: this.#context.wallNow(),
          changes: effect.changes,
        } as const;
        this.#proposer.propose(command, () => this.#core.proposalEnded());
        return;
      }
      case 'catchUp':
        this.#catchUp();
        return;
      case 'probe': {
        const { socket, server, agent, session } = effect;
        const question = { type: 'probeAgent', agent, session } as const;
        this.#context.ask<HubCommand, ProbeReply>(this.#at('hub', server), question, PROBE_MS, (outcome) =>
          this.#core.probed(socket, session, outcome.ok && outcome.reply.isAlive),
        );
        return;
      }
      case 'refused': {
        const { agent: node, address: from, reason: why } = effect;
        this.#context.count(`outbound_refused_total{reason="${why}"}`);
        // Anybody can choose a name, so each reason is only logged once a minute, unless the agent has a registered key.
        this.#warnings.warn(why === 'copy' ? `copy ${node}` : why, 'refused an outbound agent', { node, from, why });
        return;
      }
      default:
        assertNever(effect);
    }
  }

  #catchUp(): void {
    const ended = (isReached: boolean): void => {
      this.#state.refresh();
      this.#core.caughtUp(isReached);
    };
    const [log, state] = [localRef<LogCommand>('log'), localRef<StateCommand>('state')];
    this.#context.ask<LogCommand, ReadIndexReply>(log, { type: 'readIndex' }, CATCH_UP_MS, (outcome) => {
      if (!outcome.ok || outcome.reply.type !== 'index') return ended(false);
      const { index } = outcome.reply;
      this.#context.ask<StateCommand, null>(state, { type: 'awaitApplied', index }, CATCH_UP_MS, ({ ok }) => ended(ok));
    });
  }

  #at<Message>(actor: string, server: NodeName): Ref<Message> {
    return { actor, node: server === this.#config.nodeName ? null : server };
  }
}

export const definition: ActorDefinition<HubCommand, HubConfig, HubPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new HubActor(context, config, ports),
};
