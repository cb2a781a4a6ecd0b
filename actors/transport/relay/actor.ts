import { assert, assertNever } from '../../../src/common/assert.ts';
import { earliestOf, type NodeName, nodeName } from '../../../src/common/units.ts';
import { DecodeError } from '../../../src/encoding/msgpack.ts';
import { type RelayedMessage, splitRelayed } from '../../../src/outbound/relayed.ts';
import type { Carry } from '../../../src/runtime/envelope.ts';
import { RepeatedWarnings } from '../../../src/runtime/log.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  localRef,
  type Ref,
  type RemoteGateway,
  type ReplyToken,
} from '../../../src/runtime/types.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { OutboundAgent } from '../../../src/state/nodes/records.ts';
import type { StorePort } from '../../../src/store/port.ts';
import type { HubCommand, ProbeReply } from '../../hub/protocol.ts';
import type { Member, MembershipCommand } from '../../membership/protocol.ts';
import type { StateCommand, StateEvent } from '../../state/protocol.ts';
import { Entrusted, hasValidNames } from '../core/own-work.ts';
import { RememberedNodes } from '../core/remembered-nodes.ts';
import { Roster } from '../core/roster.ts';
import { ForbiddenAgentMessage } from '../message-codec.ts';
import { messageCodec } from '../message-registry.ts';
import type { LinkEvent, TransportCommand } from '../protocol.ts';
import type { RelayCommand } from './protocol.ts';

export interface RelayConfig {
  readonly nodeName: NodeName;
  readonly region: string;
  readonly forgetFailedMs: number;
}

export interface RelayPorts {
  readonly store: StorePort;
}

const TICK = 'tick';
const membership = localRef<MembershipCommand>('membership');
const transport = localRef<TransportCommand>('transport');

/**
 * Makes outbound agents look like other nodes to the actors of this server. It reports them to `membership`, and exchanges
 * their messages with the `hub` actors that hold their connections. It also reports the nodes that gossip has forgotten.
 */
class RelayActor implements Actor<RelayCommand> {
  readonly #context: Context<RelayCommand>;
  readonly #server: NodeName;
  readonly #gateway: RemoteGateway;
  readonly #state: StateReader;
  readonly #roster: Roster;
  readonly #remembered: RememberedNodes;
  readonly #entrusted = new Entrusted();
  readonly #watchers = new Map<string, Ref<LinkEvent>>();
  /** The messages of this batch, by the server that holds their agent. */
  readonly #outgoing = new Map<NodeName, RelayedMessage[]>();
  readonly #warnings: RepeatedWarnings;
  #hasTransport = false;
  /** True if `transport` needs all names again. */
  #mayNamesDiffer = false;
  /** The agents that have registered since `transport` was last told. */
  #newNames: NodeName[] = [];
  /** True if `transport` may know any names. */
  #isRelayUsed = false;
  /** True if `membership` may list agents that the roster doesn't have. */
  #isListNew = true;

  constructor(context: Context<RelayCommand>, { nodeName: server, ...config }: RelayConfig, ports: RelayPorts) {
    assert(context.gateway !== undefined, 'this actor requires access to the messages for other nodes');
    this.#context = context;
    this.#server = server;
    this.#gateway = context.gateway;
    this.#state = new StateReader(ports.store.open('state', 'read'));
    this.#roster = new Roster({ server, ...config });
    this.#remembered = new RememberedNodes(config.forgetFailedMs);
    this.#warnings = new RepeatedWarnings(context);
    context.ready();
  }

  peerStarted(actor: string): void {
    const watcher = this.#context.self;
    if (actor === 'state')
      this.#context.send(localRef<StateCommand>(actor), { type: 'watchState', watcher, of: 'agents' });
    if (actor === 'membership') this.#context.send(membership, { type: 'watchMembers', watcher });
    if (actor !== 'transport') return;
    this.#context.send(localRef<TransportCommand>(actor), { type: 'watchLinks', watcher });
    this.#hasTransport = true;
    this.#isRelayUsed = false;
    this.#mayNamesDiffer = true;
  }

  receive(message: RelayCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'carry':
        this.#carry(message);
        return;
      case 'fromAgents':
        for (const item of message.items) this.#deliver(item);
        return;
      case 'readAgent':
        if (reply !== null) this.#read(message.agent, message.withinMs, reply);
        return;
      case 'watchLinks':
        this.#watchers.set(message.watcher.actor, message.watcher);
        for (const node of this.#roster.linked()) this.#context.send(message.watcher, { type: 'linkUp', node });
        return;
      case 'linkUp':
      case 'linkLost':
        this.#roster.linkChanged(message.node, message.type === 'linkUp');
        // If a link is lost and restored in one batch, the subscribers must still learn of both.
        this.#publish();
        return;
      case 'members':
        this.#roster.setMembers(message.members);
        this.#mayNamesDiffer = true;
        return;
      case 'following':
      case 'changed':
        this.#follow(message);
        return;
      default:
        assertNever(message);
    }
  }

  endOfBatch(): void {
    const server = this.#server;
    for (const [holder, items] of this.#outgoing) {
      const hub = this.#hubOf(holder);
      for (const part of splitRelayed(items)) this.#context.send(hub, { type: 'toAgents', server, items: part });
    }
    this.#outgoing.clear();
    this.#publish();
  }

  /** `endOfBatch` follows each timer. */
  timer(): void {}

  #hubOf(holder: NodeName): Ref<HubCommand> {
    return { actor: 'hub', node: holder === this.#server ? null : holder };
  }

  /** A hub responds to a probe when it has read the agent's response, or the end of its connection. */
  #read(agent: NodeName, withinMs: number, reply: ReplyToken): void {
    const session = this.#roster.isLinked(agent) ? this.#roster.sessionOf(agent) : undefined;
    if (session === undefined) {
      this.#context.reply(reply, null);
      return;
    }
    const probe = { type: 'probeAgent', agent, session: session.id, isOrdered: true } as const;
    this.#context.ask<HubCommand, ProbeReply>(this.#hubOf(session.server), probe, withinMs, (outcome) => {
      if (outcome.ok || outcome.reason !== 'timeout') this.#context.reply(reply, null);
    });
  }

  #follow(event: StateEvent): void {
    this.#state.refresh();
    const now = { monoMs: this.#context.monoNow(), wallMs: this.#context.wallNow() };
    const set = (agent: OutboundAgent): void => {
      if (!this.#roster.has(agent.name)) this.#newNames.push(agent.name);
      this.#roster.set(agent, this.#state.get('agentSessions', agent.name), now);
    };
    const remember = (name: NodeName): void => this.#remembered.set(name, this.#state.get('expectedNodes', name), now);
    if (event.type === 'following') {
      const agents = this.#state.list('outboundAgents');
      this.#mayNamesDiffer = true;
      this.#roster.keepOnly(new Set(agents.map(({ name }) => name)));
      for (const agent of agents) set(agent);
      const recorded = this.#state.list('expectedNodes').map(({ name }) => name);
      for (const name of [...this.#remembered.names(), ...recorded]) remember(name);
      return;
    }
    for (const change of event.changes) {
      if (change.type !== 'agentChanged') continue;
      const agent = this.#state.get('outboundAgents', change.node);
      if (agent === undefined) this.#roster.remove(change.node);
      else set(agent);
      remember(change.node);
    }
  }

  #publish(): void {
    const { members, removed, links } = this.#roster.takeChanges(this.#context.monoNow());
    if (removed.length > 0 || this.#mayNamesDiffer) this.#sendNames();
    else this.#sendNewNames();
    this.#publishMembers(members, removed);
    for (const event of links) {
      if (this.#entrusted.forgetAsks(event.node)) this.#gateway.nodeLost(event.node);
      for (const watcher of this.#watchers.values()) this.#context.send(watcher, event);
    }
    for (const name of removed) this.#entrusted.forget(name);
    const deadline = earliestOf([this.#roster.nextDeadline(), this.#remembered.nextDeadline()]);
    if (deadline === null) this.#context.disarm(TICK);
    else this.#context.arm(TICK, deadline);
  }

  #publishMembers(outbound: readonly Member[], removedOutbound: readonly NodeName[]): void {
    const others = this.#remembered.takeChanges(this.#context.monoNow());
    const members = [...outbound, ...others.members.filter(({ name }) => !this.#roster.has(name))];
    const removed = [...removedOutbound, ...others.removed.filter((name) => !this.#roster.has(name))];
    if (members.length + removed.length === 0) return;
    this.#context.send(membership, { type: 'outboundChanged', members, removed, isComplete: this.#isListNew });
    this.#isListNew = false;
  }

  #sendNames(): void {
    const agents = this.#roster.names();
    this.#mayNamesDiffer = false;
    this.#newNames = [];
    if (!this.#hasTransport || (agents.length === 0 && !this.#isRelayUsed)) return;
    this.#isRelayUsed = true;
    this.#context.send(transport, { type: 'useRelay', agents });
  }

  #sendNewNames(): void {
    const agents = this.#newNames.filter((name) => !this.#roster.isGossiping(name));
    this.#newNames = [];
    if (!this.#hasTransport || agents.length === 0) return;
    this.#isRelayUsed = true;
    this.#context.send(transport, { type: 'addRelayed', agents });
  }

  #carry({ node, envelope }: Carry): void {
    const agent = nodeName(node);
    const session = this.#roster.sessionOf(agent);
    const message =
      session !== undefined && messageCodec.isForAgents(envelope) ? messageCodec.encode(envelope, this.#server) : null;
    if (session === undefined || message === null) {
      this.#context.count('link_messages_lost_total');
      if (envelope.askId !== undefined) this.#gateway.undeliverable(node, envelope, session ? 'rejected' : 'dead');
      return;
    }
    this.#entrusted.sent(agent, envelope);
    const items = this.#outgoing.get(session.server) ?? [];
    this.#outgoing.set(session.server, items);
    items.push({ agent, session: session.id, message });
  }

  #deliver({ agent, session, message }: RelayedMessage): void {
    // The server that has sent this may not know yet that the agent was removed, or has connected elsewhere.
    if (this.#roster.sessionOf(agent)?.id !== session) return;
    try {
      const envelope = messageCodec.decode(message, agent, this.#server, true);
      if (!hasValidNames(envelope)) throw new ForbiddenAgentMessage('invalid names');
      if (!this.#entrusted.mayReceive(agent, envelope)) throw new ForbiddenAgentMessage('messages about other nodes');
      this.#gateway.deliver({ ...envelope, wireBytes: message.length });
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      if (!(error instanceof ForbiddenAgentMessage)) {
        this.#context.count('link_messages_unknown_total');
        return;
      }
      this.#context.count('link_messages_forbidden_total');
      const why = `an agent may not send ${error.message}`;
      this.#warnings.warn(agent, 'rejected a message from another node', { node: agent, why });
    }
  }
}

export const definition: ActorDefinition<RelayCommand, RelayConfig, RelayPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  hasGateway: true,
  start: (context, config, ports) => new RelayActor(context, config, ports),
};
