import type { ProposalOutcome } from '../../../actors/log/client.ts';
import { assert } from '../../../src/common/assert.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { type NodeName, nodeName, wallMs } from '../../../src/common/units.ts';
import { hashOfSecret } from '../../../src/outbound/token-text.ts';
import type { Envelope } from '../../../src/runtime/envelope.ts';
import type { HostRules } from '../../../src/schedule/zone-offer.ts';
import { overTheWire } from '../../support/cluster/over-the-wire.ts';
import { Simulation, type SimulationOptions } from '../host/simulation.ts';
import type { SimulationTable } from '../host/table.ts';
import { EtcdTwin } from './etcd-twin.ts';
import { registrationSecret } from './node-table.ts';
import { OneNode } from './one-node.ts';
import type { Receivers } from './receivers.ts';
import type { HttpEnd } from './simulated-http.ts';
import { SimulatedHost, simulatedIdentity } from './simulated-lines.ts';

export interface FleetShape {
  readonly servers: number;
  readonly agents: number;
  /** Number of outbound agents. They can register after `admitOutbound`. */
  readonly outbound?: number;
  /** The letter with which their names begin. By default, it is `o`. */
  readonly outboundPrefix?: string;
  /** `--bootstrap-expect` of each server, if it differs from the number of servers. */
  readonly expects?: readonly number[];
  /** Time zone of each server. UTC for servers without an entry. */
  readonly localZones?: readonly string[];
  /** The time zone rules of each server, by its name. */
  readonly hostRules?: Readonly<Record<string, HostRules>>;
  /** The logs are so short that a server needs a snapshot after an outage. */
  readonly keepsFewEntries?: boolean;
  /** The log is stored in an etcd that all servers share. */
  readonly isInEtcd?: boolean;
  readonly hasLogOnly?: boolean;
  /** See `NodePlace`. */
  readonly hasRelay?: boolean;
  /** All nodes run their jobs in keepers. */
  readonly hasKeepers?: boolean;
  /** See `RosterConfig`. */
  readonly greetMs?: number;
  readonly simulation?: Partial<SimulationOptions>;
  /** If this is given, the servers have notifiers. */
  readonly receivers?: Receivers;
  /** Returns the command level that a server is seen to announce, so that it can pose as one of an earlier release. */
  readonly levelOf?: (server: string) => number;
  /** Changes the table of each node's actors. */
  readonly adapt?: (table: SimulationTable) => SimulationTable;
  /** Called with the result of each command that was submitted to a server. */
  readonly onEnded?: (request: number, outcome: ProposalOutcome) => void;
}

/** Encodes messages like a real node. Messages of `roster.ts`, which takes the place of gossip, are only copied. */
function carry(envelope: Envelope, to: string, levelOf: FleetShape['levelOf']): Envelope | null {
  if (envelope.to !== 'membership') return overTheWire(envelope, to);
  const body = envelope.body as { readonly member?: { readonly name: string } };
  if (body.member === undefined || levelOf === undefined) return { ...envelope };
  return { ...envelope, body: { ...body, member: { ...body.member, commandLevel: levelOf(body.member.name) } } };
}

/** Several nodes with virtual time that form a cluster: servers s1 to sN, agents a1 to aN, outbound agents o1 to oN. */
export class Fleet {
  readonly simulation: Simulation;
  readonly servers: readonly OneNode[];
  readonly agents: readonly OneNode[];
  readonly outbound: readonly OneNode[];
  readonly etcd: EtcdTwin | null;
  readonly hasKeepers: boolean;
  readonly #outboundPrefix: string;
  readonly #adapt: (table: SimulationTable) => SimulationTable;

  constructor(
    seed: number,
    { servers, agents, outbound = 0, expects = [], localZones = [], isInEtcd = false, ...shape }: FleetShape,
  ) {
    const { keepsFewEntries = false, hasLogOnly = false, onEnded = () => undefined, adapt = (table) => table } = shape;
    this.#adapt = adapt;
    this.#outboundPrefix = shape.outboundPrefix ?? 'o';
    this.hasKeepers = shape.hasKeepers === true;
    this.simulation = new Simulation(seed, {
      ...shape.simulation,
      networkCodec: (envelope, to) => carry(envelope, to, shape.levelOf),
    });
    this.etcd = isInEtcd ? new EtcdTwin(this.simulation, this.simulation.random.fork('etcd')) : null;
    const log = this.etcd === null ? {} : { etcd: this.etcd };
    const names = (letter: string, count: number): NodeName[] =>
      Array.from({ length: count }, (_, at) => nodeName(`${letter}${at + 1}`));
    const serverNames = names('s', servers);
    const agentNames = names('a', agents);
    const nodes = [...serverNames, ...agentNames];
    const make = (name: NodeName, isServer: boolean, expect = servers, localZone = 'UTC'): OneNode =>
      new OneNode(this.simulation, false, 0, onEnded, {
        name,
        isServer,
        localZone,
        hostRules: shape.hostRules?.[name],
        expect: isServer ? expect : 0,
        nodes,
        keepsFewEntries,
        hasLogOnly,
        receivers: shape.receivers,
        greetMs: shape.greetMs,
        adapt,
        hasKeepers: this.hasKeepers,
        hasHub: outbound > 0,
        hasRelay: shape.hasRelay,
        ...log,
      });
    this.servers = serverNames.map((name, at) => make(name, true, expects[at], localZones[at]));
    this.agents = agentNames.map((name) => make(name, false));
    this.outbound = names(this.#outboundPrefix, outbound).map((name) => this.addOutbound(name));
  }

  /** Starts an outbound agent. `prepare` can fill its data directory. */
  addOutbound(name: NodeName, host: string = name, prepare: (ports: SimulatedHost) => void = () => undefined): OneNode {
    const ports = new SimulatedHost(this.simulation, name, (server) => this.node(server).http);
    prepare(ports);
    this.simulation.outboundAgents.add(name);
    const outbound = { host, ports, servers: this.servers.map(({ node }) => node.name) };
    return new OneNode(this.simulation, false, 0, () => undefined, {
      name,
      isServer: false,
      expect: 0,
      nodes: [],
      outbound,
      hasKeepers: this.hasKeepers,
      adapt: this.#adapt,
    });
  }

  /** Creates a token that gives these tags, and runs until all outbound agents have registered. */
  admitOutbound(tags: StringMap): void {
    const leader = this.awaitLeader();
    this.simulation.runUntil(() => leader.node.runs('hub'));
    const nowMs = leader.node.wallNow();
    const times = { createdAtMs: nowMs, expiresAtMs: wallMs(nowMs + 3_600_000) };
    const hosts = { name: this.#outboundPrefix, isPrefix: true, maxUses: this.outbound.length, uses: 0 };
    const token = { hash: hashOfSecret(registrationSecret), tags, ...hosts, ...times };
    leader.submit(0, { type: 'addRegistrationToken', token });
    leader.submit(0, { type: 'setClusterIdentity', identity: simulatedIdentity });
    this.simulation.runUntil(() => this.outbound.every(({ host }) => host?.registration.usedToken !== ''));
  }

  get all(): readonly OneNode[] {
    return [...this.servers, ...this.agents, ...this.outbound];
  }

  node(name: string): OneNode {
    const found = this.all.find(({ node }) => node.name === name);
    assert(found !== undefined, `${name} must be a node of the fleet`);
    return found;
  }

  /**
   * Returns the leader, according to the metrics of the running servers. Null if there is none, or if two servers
   * consider themselves the leader.
   */
  leader(): OneNode | null {
    const leading = this.servers.filter(
      ({ node }) => node.running && node.metrics.readGauges().get('raft_is_leader') === 1,
    );
    return leading.length === 1 ? (leading[0] ?? null) : null;
  }

  /** Runs until there is a leader. */
  awaitLeader(withinMs = 10_000): OneNode {
    this.simulation.runUntil(() => this.leader() !== null, withinMs);
    const leader = this.leader();
    assert(leader !== null, 'there must be a leader');
    return leader;
  }

  /** Sends a request to the API of a server, and returns the result. */
  request(at: OneNode, method: string, target: string, body = '', withinMs = 20_000): HttpEnd {
    let end: HttpEnd | null = null;
    at.http.request(method, target, body, (given) => {
      end = given;
    });
    this.simulation.runUntil(() => end !== null, withinMs);
    assert(end !== null, 'there must be a response');
    return end;
  }
}
