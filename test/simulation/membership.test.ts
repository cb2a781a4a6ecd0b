import { beforeEach, describe, expect, it } from 'vitest';
import { definition, type GossipConfig, type MembershipConfig } from '../../actors/membership/actor.ts';
import type { JoinConfig } from '../../actors/membership/joiner.ts';
import type {
  KeyChange,
  KeyReport,
  Member,
  MemberRemoval,
  MembershipCommand,
} from '../../actors/membership/protocol.ts';
import { nodeName } from '../../src/common/units.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import { localRef } from '../../src/runtime/types.ts';
import { Keyring, keyIdText } from '../../src/security/keyring.ts';
import { FaultyNet } from '../support/cluster/faulty-net.ts';
import { SimulatedGossip } from '../support/cluster/simulated-gossip.ts';
import type { SimulatedNode } from './host/node.ts';
import { Simulation } from './host/simulation.ts';
import { simulationRow } from './host/table.ts';

const nobody: JoinConfig = { targets: [], retry: null };
const port = 8946;

let simulation: Simulation;
let gossip: SimulatedGossip;

beforeEach(() => {
  keptKeys.clear();
  simulation = new Simulation(1);
  gossip = new SimulatedGossip(new FaultyNet(simulation.random.fork('net'), (ms, act) => simulation.after(ms, act)));
});

interface Start {
  readonly host: string;
  readonly join?: JoinConfig;
  readonly name?: string;
  readonly tags?: MembershipConfig['tags'];
  readonly isServer?: boolean;
}

/** Starts a node that only has the actor `membership`. */
function start(id: string, options: Start): SimulatedNode {
  const { host, join = nobody, name = id, tags = {}, isServer = true } = options;
  const gossipConfig: GossipConfig = {
    bind: { host, port },
    profile: 'lan',
    forgetFailedMs: 3_600_000,
    join,
  };
  const config: MembershipConfig = {
    nodeName: nodeName(name),
    address: host,
    gossipPort: port,
    rpcAddress: host,
    rpcPort: 6868,
    datacenter: 'dc1',
    region: 'global',
    version: 'test',
    server: isServer,
    expect: 1,
    maxExecutions: 0,
    tags,
    commandLevel: isServer ? 6 : 0,
    gossip: gossipConfig,
  };
  const group = { id: 'cluster', strategy: 'rest_for_one' } as const;
  const patience = { intensity: { restarts: 10, withinMs: 60_000 }, backoff: { firstMs: 20, maxMs: 2_000 } };
  const row = simulationRow({ id: 'membership', group: 'cluster', shutdownMs: 5_000, definition, config });
  return simulation.addNode(id, { groups: [{ ...group, ...patience }], children: [row] }, (_actor, world) => ({
    networks: gossip.networks(world),
    known: gossip.known(world),
    keys: {
      keyring: new Keyring(keptKeys.get(id) ?? [firstKey]),
      save: (keys: readonly Uint8Array[]) => void keptKeys.set(id, keys),
    },
  }));
}

const firstKey = new Uint8Array(16).fill(1);
const nextKey = new Uint8Array(16).fill(2);
/** The stored encryption keys of each node. They survive restarts. */
const keptKeys = new Map<string, readonly Uint8Array[]>();

function changeKeys(node: SimulatedNode, change: KeyChange): KeyReport {
  let report: KeyReport | null = null;
  const ask = { type: 'changeKeys', change } as const;
  node.ask<MembershipCommand, KeyReport>(localRef('membership'), ask, 60_000, (outcome) => {
    expect(outcome.ok).toBe(true);
    if (outcome.ok) report = outcome.reply;
  });
  simulation.runUntil(() => report !== null);
  return report!;
}

const join = (...hosts: readonly string[]): JoinConfig => ({
  targets: hosts.map((host) => ({ host, port })),
  retry: null,
});

function membersOf(node: SimulatedNode): readonly Member[] {
  let members: readonly Member[] | null = null;
  const list = { type: 'listMembers' } as const;
  node.ask<MembershipCommand, readonly Member[]>(localRef('membership'), list, 1_000, (outcome) => {
    members = outcome.ok ? outcome.reply : [];
  });
  simulation.runUntil(() => members !== null);
  return members ?? [];
}

/** Removes a member on behalf of a user. Returns whether it was removed. */
function remove(node: SimulatedNode, name: string): boolean {
  let removal: MemberRemoval | null = null;
  const request = { type: 'removeMember', node: nodeName(name) } as const;
  node.ask<MembershipCommand, MemberRemoval>(localRef('membership'), request, 1_000, (outcome) => {
    if (outcome.ok) removal = outcome.reply;
  });
  simulation.runUntil(() => removal !== null);
  return removal !== null && (removal as MemberRemoval).isRemoved;
}

const seenBy = (node: SimulatedNode): string =>
  membersOf(node)
    .map(({ name, status }) => `${name} ${status}`)
    .join(', ');

/** Starts three nodes that have joined each other. */
function startThree(): readonly [SimulatedNode, SimulatedNode, SimulatedNode] {
  const first = start('n1', { host: '10.0.0.1' });
  simulation.runFor(100);
  const second = start('n2', { host: '10.0.0.2', join: join('10.0.0.1') });
  const third = start('n3', { host: '10.0.0.3', join: join('10.0.0.1') });
  simulation.runFor(1_000);
  for (const node of [first, second, third]) expect(seenBy(node)).toBe('n1 alive, n2 alive, n3 alive');
  return [first, second, third];
}

describe('nodes that join a cluster', () => {
  it('a node logs that there is no other node to join only if all join addresses are its own', () => {
    const notices = (id: string, hosts: readonly string[]): boolean => {
      const node = start(id, { host: hosts[0]!, join: { ...join(...hosts), retry: { everyMs: 1_000, most: 0 } } });
      simulation.runFor(5_000);
      return node.logLines.some(({ message }) => message.startsWith('there is no other node to join'));
    };
    expect(notices('n1', ['10.0.0.1', '10.0.0.1'])).toBe(true);
    expect(notices('n2', ['10.0.0.2', '10.0.0.9'])).toBe(false);
    expect(notices('n3', ['10.0.0.3', '10.0.0.2'])).toBe(false);
  });

  it('nodes learn the addresses and tags of all other nodes, and later changes to them', () => {
    const [first, second] = startThree();
    second.send(localRef<MembershipCommand>('membership'), { type: 'replaceUserTags', tags: { rack: '7' } });
    simulation.runFor(1_000);
    const member = membersOf(first).find(({ name }) => name === 'n2');
    expect(member).toMatchObject({ address: '10.0.0.2', port, tags: { rack: '7', server: 'true' } });
  });

  it("nodes receive each other's tags even if these are too large for a datagram", () => {
    const [first, second, third] = startThree();
    const long = 'x'.repeat(5_000);
    second.send(localRef<MembershipCommand>('membership'), { type: 'replaceUserTags', tags: { long } });
    simulation.runFor(2_000);
    for (const node of [first, third]) expect(membersOf(node)[1]?.tags.long).toBe(long);
  });

  it('a node looks up the host names of other nodes again each time it tries to join them', () => {
    const retry = { everyMs: 1_000, most: 0 };
    const late = start('n2', { host: '10.0.0.2', join: { targets: [{ host: 'carillon', port }], retry } });
    simulation.runFor(5_000);
    expect(seenBy(late)).toBe('n2 alive');
    start('n1', { host: '10.0.0.1' });
    gossip.names.set('carillon', ['10.0.0.9', '10.0.0.1', '10.0.0.2']);
    simulation.runFor(2_000);
    expect(seenBy(late)).toBe('n1 alive, n2 alive');
  });

  it('a node exits after the configured number of failed join attempts', () => {
    const retry = { everyMs: 1_000, most: 2 };
    const node = start('n2', { host: '10.0.0.2', join: { targets: [{ host: '10.0.0.1', port }], retry } });
    simulation.runFor(1_500);
    expect(node.running).toBe(true);
    simulation.runFor(10_000);
    expect(node.exitCode).toBe(1);
  });

  it('a node is rejected if a live node has the same name', () => {
    const [first] = startThree();
    const second = start('other', { host: '10.0.0.4', name: 'n2', join: join('10.0.0.1') });
    simulation.runUntil(() => !second.running, 10_000);
    expect(second.exitCode).toBe(exitCodes.nameTaken);
    expect(seenBy(first)).toBe('n1 alive, n2 alive, n3 alive');
    expect(membersOf(first)[1]?.address).toBe('10.0.0.2');
  });
});

describe('a node that has stopped or crashed', () => {
  it('a crashed node is listed as failed, and rejoins after its restart even without join addresses', () => {
    const [first, second, third] = startThree();
    simulation.runFor(2_000);
    third.crash();
    simulation.runFor(10_000);
    expect(seenBy(first)).toBe('n1 alive, n2 alive, n3 failed');
    third.start();
    simulation.runFor(1_000);
    expect(seenBy(third)).toBe('n1 alive, n2 alive, n3 alive');
    // This node was started without join addresses.
    first.crash();
    first.start();
    simulation.runFor(1_000);
    expect(seenBy(first)).toBe('n1 alive, n2 alive, n3 alive');
    expect(seenBy(second)).toBe('n1 alive, n2 alive, n3 alive');
  });

  it('a crashed node can be removed from the list of all nodes, and is listed again when it returns', () => {
    const [first, second, third] = startThree();
    expect(remove(first, 'n3')).toBe(false);
    // The state may still have a record of a node that gossip has forgotten.
    expect(remove(first, 'n9')).toBe(true);
    third.crash();
    simulation.runFor(10_000);
    expect(remove(first, 'n3')).toBe(true);
    simulation.runFor(1_000);
    for (const node of [first, second]) expect(seenBy(node)).toBe('n1 alive, n2 alive');
    // Member lists that are exchanged later must not add the node again, not even that of a new node.
    const fourth = start('n4', { host: '10.0.0.4', join: join('10.0.0.2') });
    simulation.runFor(60_000);
    for (const node of [first, second, fourth]) expect(seenBy(node)).toBe('n1 alive, n2 alive, n4 alive');
    third.start();
    simulation.runFor(1_000);
    for (const node of [first, second, third, fourth])
      expect(seenBy(node)).toBe('n1 alive, n2 alive, n3 alive, n4 alive');
  });

  it('a node that was removed while it was only disconnected is listed again', () => {
    const [first, second, third] = startThree();
    gossip.net.part(['n1', 'n2'], ['n3']);
    simulation.runFor(20_000);
    expect(remove(first, 'n3')).toBe(true);
    simulation.runFor(1_000);
    expect(seenBy(second)).toBe('n1 alive, n2 alive');
    gossip.net.heal();
    simulation.runFor(60_000);
    for (const node of [first, second, third]) expect(seenBy(node)).toBe('n1 alive, n2 alive, n3 alive');
  });

  it('a stopped node is immediately listed as failed, and a node that was asked to leave is listed as left', () => {
    const [first, second, third] = startThree();
    second.stop();
    simulation.runUntil(() => !second.running, 5_000);
    third.send(localRef<MembershipCommand>('membership'), { type: 'leave' });
    simulation.runUntil(() => !third.running, 5_000);
    simulation.runFor(100);
    expect(seenBy(first)).toBe('n1 alive, n2 failed, n3 left');
    expect(third.exitCode).toBe(0);
  });

  it('a restarted node rejoins even if it was stopped just after another node had joined it', () => {
    const first = start('n1', { host: '10.0.0.1' });
    simulation.runFor(5_000);
    start('n2', { host: '10.0.0.2', join: join('10.0.0.1') });
    for (let passedMs = 0; passedMs < 1_000 && !seenBy(first).includes('n2 alive'); passedMs += 10)
      simulation.runFor(10);
    first.stop();
    simulation.runUntil(() => !first.running, 5_000);
    first.start();
    simulation.runFor(2_000);
    expect(seenBy(first)).toBe('n1 alive, n2 alive');
  });

  it.each(['stopped', 'killed'])(
    'is found again by its agents if it was %s and restarts without a member list',
    (how) => {
      const server = start('n1', { host: '10.0.0.1' });
      simulation.runFor(100);
      const agents = ['2', '3'].map((at) =>
        start(`a${at}`, { host: `10.0.0.${at}`, join: join('10.0.0.1'), isServer: false }),
      );
      simulation.runFor(3_000);
      if (how === 'killed') server.crash();
      else server.stop();
      simulation.runUntil(() => !server.running, 5_000);
      simulation.runFor(20_000);
      const anew = start('new', { host: '10.0.0.1', name: 'n1' });
      simulation.runFor(8_000);
      for (const node of [anew, ...agents]) expect(seenBy(node)).toBe('a2 alive, a3 alive, n1 alive');
    },
  );

  it('a node keeps its member list if only the membership thread crashed', () => {
    const [first] = startThree();
    simulation.runFor(2_000);
    first.crashActor('membership');
    simulation.runFor(2_000);
    expect(seenBy(first)).toBe('n1 alive, n2 alive, n3 alive');
  });
});

describe('nodes whose UDP datagrams are dropped by a firewall', () => {
  it('nodes without UDP remain members over TCP, and one log message names the port to open in the firewall', () => {
    const [first, , third] = startThree();
    gossip.net.blockDatagrams('n3');
    simulation.runFor(60_000);
    for (const node of [first, third]) expect(seenBy(node)).toBe('n1 alive, n2 alive, n3 alive');
    const warnings = first.logLines.filter(
      ({ message }) => message === 'a node can only be reached over TCP, not over UDP',
    );
    expect(warnings.map(({ fields }) => fields)).toEqual([
      { node: 'n3', address: '10.0.0.3', why: expect.stringMatching(/^UDP port 8946 is blocked .* open it for both$/) },
    ]);
    const failures = first.logLines.filter(({ message }) => message === 'a node has failed');
    expect(failures).toEqual([]);
  });

  it('if only one or two UDP probes of a node are lost, there is no warning about a firewall', () => {
    const [first, , third] = startThree();
    third.freeze(3_000);
    simulation.runFor(60_000);
    expect(seenBy(first)).toBe('n1 alive, n2 alive, n3 alive');
    expect(
      first.logLines.filter(({ message }) => message === 'a node can only be reached over TCP, not over UDP'),
    ).toEqual([]);
  });
});

describe('the gossip encryption key', () => {
  const [first, next] = [keyIdText(firstKey), keyIdText(nextKey)];

  it('the gossip encryption key is changed on all nodes, and remains in use after a restart', () => {
    const [, second] = startThree();
    expect(changeKeys(second, { type: 'use', id: next })).toMatchObject({ ok: false, code: 'key_not_found' });
    expect(changeKeys(second, { type: 'install', key: nextKey })).toMatchObject({
      nodes: 3,
      keys: [
        { id: first, nodes: 3, using: 3 },
        { id: next, nodes: 3, using: 0 },
      ],
      problems: [],
    });
    expect(changeKeys(second, { type: 'remove', id: first })).toMatchObject({ ok: false, code: 'key_in_use' });
    expect(changeKeys(second, { type: 'use', id: next })).toMatchObject({ ok: true, problems: [] });
    expect(changeKeys(second, { type: 'remove', id: first })).toMatchObject({
      keys: [{ id: next, nodes: 3, using: 3 }],
      problems: [],
    });
    second.crash();
    second.start();
    simulation.runFor(1_000);
    expect(changeKeys(second, { type: 'list' })).toMatchObject({ keys: [{ id: next, nodes: 3, using: 3 }] });
  });

  it('a new gossip encryption key is not used until all nodes have it', () => {
    const [first1, second, third] = startThree();
    third.crash();
    const installed = changeKeys(first1, { type: 'install', key: nextKey });
    expect(installed).toMatchObject({ ok: true, problems: [{ node: 'n3' }] });
    third.start();
    simulation.runFor(1_000);
    const used = changeKeys(second, { type: 'use', id: next });
    expect(used).toMatchObject({ ok: false, code: 'key_in_use', message: expect.stringContaining('n3') });
  });

  it.each([
    ['failed just now', 0],
    ['failed a while ago', 60_000],
  ])('is not removed without force while a node that %s may have no other key', (_, deadForMs) => {
    const [first1, , third] = startThree();
    changeKeys(first1, { type: 'install', key: nextKey });
    changeKeys(first1, { type: 'use', id: next });
    third.crash();
    simulation.runFor(deadForMs);
    const removed = changeKeys(first1, { type: 'remove', id: first });
    expect(removed).toMatchObject({
      ok: false,
      code: 'key_in_use',
      message: expect.stringMatching(/: n3\. .* --force$/),
    });
    expect(changeKeys(first1, { type: 'list' })).toMatchObject({ keys: [{ id: next }, { id: first }] });
    const forced = changeKeys(first1, { type: 'remove', id: first, force: true });
    expect(forced).toMatchObject({ ok: true, keys: [{ id: next, nodes: 2, using: 2 }] });
  });
});

describe('a gossip port that is already in use', () => {
  it('keeps the node from starting', () => {
    start('n1', { host: '127.0.0.1' });
    simulation.runFor(100);
    const needed = start('n2', { host: '127.0.0.1' });
    simulation.runFor(1_000);
    expect(needed.exitCode).toBe(exitCodes.gossipAddress);
  });
});

describe('a server that restarts', () => {
  function startWithAgents(): readonly [SimulatedNode, SimulatedNode, SimulatedNode] {
    const server = start('s', { host: '10.0.0.1' });
    simulation.runFor(100);
    const agent = { join: join('10.0.0.1'), isServer: false, tags: { role: 'web' } };
    const first = start('a', { host: '10.0.0.2', ...agent });
    const second = start('b', { host: '10.0.0.3', ...agent });
    simulation.runFor(3_000);
    return [server, first, second];
  }

  it('lists its agents with their tags after a power failure, until they return or are removed', () => {
    const [server, first, second] = startWithAgents();
    for (const node of [server, first, second]) node.crash();
    server.start();
    simulation.runUntil(() => server.runs('membership'));
    simulation.runFor(3_000);
    expect(seenBy(server)).toBe('a failed, b failed, s alive');
    expect(membersOf(server)[0]?.tags.role).toBe('web');
    first.start();
    simulation.runFor(3_000);
    expect(seenBy(server)).toBe('a alive, b failed, s alive');
    expect(remove(server, 'b')).toBe(true);
    simulation.runFor(3_000);
    for (const node of [server, first]) node.crash();
    server.start();
    simulation.runFor(3_000);
    expect(seenBy(server)).toBe('a failed, s alive');
  });

  it('does not list an agent again that the others have forgotten in the meantime', () => {
    const [server, , second] = startWithAgents();
    for (const node of [server, second]) node.crash();
    simulation.runFor(2 * 3_600_000);
    server.start();
    simulation.runFor(3_000);
    expect(seenBy(server)).toBe('a alive, s alive');
  });
});
