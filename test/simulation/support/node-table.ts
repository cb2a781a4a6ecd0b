import { definition as apiDefinition } from '../../../actors/api/actor.ts';
import { definition as dispatcherDefinition } from '../../../actors/dispatcher/actor.ts';
import { executorActor } from '../../../actors/executor/actor.ts';
import { definition as hubDefinition } from '../../../actors/hub/actor.ts';
import { definition as logDefinition } from '../../../actors/log/actor.ts';
import { definition as membershipDefinition } from '../../../actors/membership/actor.ts';
import { definition as monitorDefinition } from '../../../actors/monitor/actor.ts';
import { definition as notifierDefinition } from '../../../actors/notifier/actor.ts';
import { processorActor } from '../../../actors/processor/actor.ts';
import { definition as schedulerDefinition } from '../../../actors/scheduler/actor.ts';
import { definition as stateDefinition } from '../../../actors/state/actor.ts';
import { definition as relayDefinition } from '../../../actors/transport/relay/actor.ts';
import { definition as uplinkDefinition } from '../../../actors/transport/uplink/actor.ts';
import { limits as treeLimits } from '../../../actors/tree.ts';
import { type NodeName, nodeName } from '../../../src/common/units.ts';
import type { HostRules } from '../../../src/schedule/zone-offer.ts';
import { outputLimits } from '../../../src/state/outputs/limits.ts';
import { tokensOnly } from '../../support/fakes/config-host.ts';
import { type SimulationTable, simulationRow } from '../host/table.ts';
import { driverDefinition } from './driver.ts';
import type { EtcdTwin } from './etcd-twin.ts';
import type { Receivers } from './receivers.ts';
import { rosterDefinition } from './roster.ts';
import type { SimulatedHost } from './simulated-lines.ts';

/** The role of a simulated node in its cluster. */
export interface NodePlace {
  /** Time zone of the node. UTC if absent. */
  readonly localZone?: string;
  /** The time zone rules that the server offers. If they are absent, the cluster stores none. */
  readonly hostRules?: HostRules | undefined;
  readonly name: NodeName;
  readonly isServer: boolean;
  /** Number of servers that form the cluster. */
  readonly expect: number;
  /** All nodes, including this one. Empty if the node is alone and doesn't look for others. */
  readonly nodes: readonly NodeName[];
  /** The log is so short that other servers soon need a snapshot. */
  readonly keepsFewEntries?: boolean;
  /** Where the log is stored. If absent, it is on the node's disk. */
  readonly etcd?: EtcdTwin;
  /** No jobs run on this server: it only has the log, the state and a client. */
  readonly hasLogOnly?: boolean;
  /** If this is given, a server has a notifier, which sends its messages there. */
  readonly receivers?: Receivers | undefined;
  /** Set for an outbound agent. `host` is the name of its machine, which differs from `name` for a copy. */
  readonly outbound?: { readonly host: string; readonly ports: SimulatedHost; readonly servers: readonly string[] };
  /** Whether this server lists the nodes that gossip has forgotten. With a hub, it always does. */
  readonly hasRelay?: boolean | undefined;
  /** Whether this server accepts outbound agents. */
  readonly hasHub?: boolean;
  readonly hasKeepers?: boolean | undefined;
  /** See `RosterConfig`. */
  readonly greetMs?: number | undefined;
  /** Changes the table of the node's actors. */
  readonly adapt?: (table: SimulationTable) => SimulationTable;
}

/** The secret of the token with which all outbound agents register. */
export const registrationSecret = 'secret';

const ofLog: ReadonlySet<string> = new Set(['membership', 'log', 'state', 'driver']);

export const loneServer: NodePlace = { name: nodeName('n0'), isServer: true, expect: 1, nodes: [] };

/** Low enough that attempts sometimes have to wait for capacity on the node. */
export const fewAttempts = 14;

/** These tests simulate many failures, so the number of restarts is practically unlimited. */
const patient = { intensity: { restarts: 1_000, withinMs: 60_000 }, backoff: { firstMs: 20, maxMs: 2_000 } };

const groups: SimulationTable['groups'] = [
  { id: 'cluster', strategy: 'rest_for_one', ...patient },
  { id: 'reporting', strategy: 'one_for_one', ...patient },
  { id: 'scheduling', strategy: 'rest_for_one', ...patient },
  { id: 'work', strategy: 'one_for_one', ...patient },
  { id: 'edge', strategy: 'one_for_one', ...patient },
];

/** How long a stopping node waits for its attempts to end. */
export const drainMs = 3_000;

/** How long a thread may hang if there is a watchdog. */
export const hangMs = 15_000;

/** Returns the actors of a node, as in `actors/tree.ts`, and a client. */
export function nodeTable(place: NodePlace, isWatched: boolean, maxExecutions: number): SimulationTable {
  const { name, isServer, expect, nodes } = place;
  const membership = {
    nodeName: name,
    address: '127.0.0.1',
    gossipPort: 8946,
    rpcAddress: '127.0.0.1',
    rpcPort: 6868,
    datacenter: 'dc1',
    region: 'global',
    version: 'test',
    server: isServer,
    commandLevel: 6,
    expect,
    maxExecutions,
    tags: {},
  };
  const executor = {
    nodeName: name,
    outputLimitBytes: outputLimits.outputBytes,
    maxExecutions,
    stopGraceMs: 1_000,
    drainMs,
    isOutbound: place.outbound !== undefined,
    isServer,
  };
  // Low enough that many entries are deleted during a chaos test.
  const few = { retainedEntries: 50, retainedBytes: 10_000, compactedEntries: 20, compactedBytes: 5_000 };
  const retention = nodes.length === 0 || place.keepsFewEntries === true ? few : treeLimits;
  const log = {
    nodeName: name,
    isAlone: expect === 1,
    joins: false,
    expect,
    region: 'global',
    raftMultiplier: 1,
    retention,
  };
  const api = {
    nodeName: name,
    httpAddress: { host: '127.0.0.1', port: 8080 },
    ui: false,
    version: 'test',
    region: 'global',
    encrypted: false,
    httpNames: [],
    httpServer: 'auto',
    insecureOpen: true,
    logsToTerminal: false,
    tls: null,
    login: tokensOnly,
  };
  const watch = isWatched ? { hangMs } : {};
  const cluster = { group: 'cluster', shutdownMs: 5_000, ...watch };
  const scheduling = { group: 'scheduling', shutdownMs: 5_000, ...watch };
  const work = { group: 'work', shutdownMs: 10_000, ...watch };
  const edge = { group: 'edge', shutdownMs: 5_000 };
  const tags = {
    role: 'dkron',
    region: 'global',
    dc: 'dc1',
    node: name,
    kind: isServer ? 'server' : 'agent',
    ...(isServer ? { server: 'true', expect: String(expect) } : {}),
  };
  const gossip =
    nodes.length === 0 || place.outbound !== undefined
      ? simulationRow({ id: 'membership', ...cluster, definition: membershipDefinition, config: membership })
      : simulationRow({
          id: 'membership',
          ...cluster,
          definition: rosterDefinition,
          config: { nodeName: name, nodes, tags, greetMs: place.greetMs },
        });
  const worker = simulationRow({ id: 'executor', ...work, definition: executorActor, config: executor });
  if (place.outbound !== undefined) {
    const config = { nodeName: name, urls: place.outbound.servers, secret: registrationSecret };
    const uplink = simulationRow({ id: 'transport', ...cluster, definition: uplinkDefinition, config });
    return { groups, children: [uplink, gossip, worker] };
  }
  if (!isServer) return { groups, children: [gossip, worker] };
  const account = { host: 'mail.example', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
  const settings = {
    mail: { account, payload: '' },
    preWebhook: null,
    webhook: null,
    cronitorEndpoint: '',
    slackTeams: {},
  };
  const notifier = simulationRow({
    id: 'notifier',
    group: 'reporting',
    shutdownMs: 5_000,
    definition: notifierDefinition,
    config: { nodeName: name, publicUrl: '', settings },
  });
  const relay = { nodeName: name, region: 'global', forgetFailedMs: 3_600_000 };
  const withHub = (row: SimulationTable['children'][number]) => (place.hasHub === true ? [row] : []);
  const table: SimulationTable = {
    groups,
    children: [
      gossip,
      simulationRow({ id: 'log', ...cluster, definition: logDefinition, config: log }),
      simulationRow({ id: 'state', ...cluster, definition: stateDefinition, config: { nodeName: name } }),
      ...(place.receivers === undefined ? [] : [notifier]),
      ...(place.hasHub === true || place.hasRelay === true
        ? [simulationRow({ id: 'relay', ...cluster, definition: relayDefinition, config: relay })]
        : []),
      simulationRow({
        id: 'monitor',
        group: 'reporting',
        shutdownMs: 5_000,
        definition: monitorDefinition,
        config: {},
      }),
      simulationRow({
        id: 'scheduler',
        ...scheduling,
        definition: schedulerDefinition,
        config: { nodeName: name, isInEtcd: place.etcd !== undefined },
      }),
      simulationRow({
        id: 'dispatcher',
        ...scheduling,
        definition: dispatcherDefinition,
        config: { nodeName: name, region: 'global', stopGraceMs: 1_000, keepsJobs: place.hasKeepers === true },
      }),
      worker,
      simulationRow({ id: 'processor', ...work, definition: processorActor, config: { nodeName: name } }),
      simulationRow({ id: 'driver', ...work, definition: driverDefinition, config: { nodeName: name } }),
      simulationRow({ id: 'api', ...edge, definition: apiDefinition, config: api }),
      ...withHub(
        simulationRow({ id: 'hub', ...edge, definition: hubDefinition, config: { nodeName: name, isEncrypted: true } }),
      ),
    ],
  };
  return place.hasLogOnly === true ? { groups, children: table.children.filter(({ id }) => ofLog.has(id)) } : table;
}
