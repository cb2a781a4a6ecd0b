import { afterEach, expect, it } from 'vitest';
import type { ExecutorCommand, ExecutorEvent } from '../../../../actors/executor/protocol.ts';
import { Conversation } from '../../../../actors/transport/connection.ts';
import { transportLimits } from '../../../../actors/transport/limits.ts';
import { Links, limits } from '../../../../actors/transport/links.ts';
import type { TransportCommand } from '../../../../actors/transport/protocol.ts';
import type { Socket, SocketListener } from '../../../../actors/transport/sockets.ts';
import { epoch, monoMs, nodeName, term } from '../../../../src/common/units.ts';
import { localRef, type Ref } from '../../../../src/runtime/types.ts';
import { Keyring } from '../../../../src/security/keyring.ts';
import { HANDSHAKE_RANDOM_BYTES } from '../../../../src/security/sealing.ts';
import { clusterKeys, startAgents } from '../../../support/cluster/agents.ts';
import { agentOf, LinkedNode, memberOf } from '../../../support/cluster/linked-node.ts';

const nodes: LinkedNode[] = [];
const ignore = (): void => undefined;

afterEach(() => {
  for (const node of nodes.splice(0)) node.close();
});

/** A node with fake sockets and a virtual clock. */
class Caller {
  nowMs = 0;
  readonly calls: { readonly port: number; readonly listener: SocketListener }[] = [];
  readonly failures: string[] = [];
  readonly socket: Socket = {
    remote: '',
    unsentBytes: 0,
    write: ignore,
    end: ignore,
    destroy: ignore,
    cork: (act) => act(),
  };
  readonly links = new Links({
    node: 's1',
    backlogBytes: 1_000,
    world: {
      sockets: {
        listen: () => ({ close: ignore }),
        dial: ({ port }, listener) => {
          this.calls.push({ port, listener });
          return this.socket;
        },
      },
      enter: (turn) => turn(),
      now: () => monoMs(this.nowMs),
      options: () => optionsOf('s1'),
    },
    chance: () => 0,
    addressOf: (name) => ({ host: '127.0.0.1', port: Number(name) }),
    isExpected: () => false,
    isForAgents: () => true,
    failed: (node, _lane, why) => this.failures.push(`${node}: ${why}`),
    objectionTo: () => null,
    up: ignore,
    lost: ignore,
    refused: ignore,
    received: ignore,
    undeliverable: ignore,
  });

  send(port: number): void {
    const envelope = { to: 'executor', from: 'dispatcher', fromNode: null, body: null };
    this.links.send(String(port), 'bulk', envelope, new Uint8Array(1));
  }

  lookAt(nowMs: number): readonly string[] {
    this.nowMs = nowMs;
    this.links.maintain();
    return this.failures;
  }
}

const optionsOf = (node: string) => ({
  self: { node, epoch: 1, clusterId: null },
  keyring: new Keyring([]),
  random: new Uint8Array(HANDSHAKE_RANDOM_BYTES),
});

it('a node that connects to many others opens only a few connections at a time, in order', () => {
  const caller = new Caller();
  const ports = Array.from({ length: 2 * limits.maxConnectsPerTurn + 1 }, (_, at) => at + 1);
  for (const port of ports) caller.send(port);
  const counts: number[] = [];
  for (let areMore = true; areMore; counts.push(caller.calls.length)) areMore = caller.links.flush();
  expect(counts).toEqual([limits.maxConnectsPerTurn, 2 * limits.maxConnectsPerTurn, ports.length]);
  expect(caller.calls.map(({ port }) => port)).toEqual(ports);
});

it('a busy node gets more time to respond than an unreachable one', () => {
  const caller = new Caller();
  caller.send(1);
  caller.send(2);
  caller.links.flush();
  caller.calls[1]?.listener.connected?.();
  expect(caller.lookAt(limits.connectMs - 1)).toEqual([]);
  expect(caller.lookAt(limits.connectMs)).toEqual(['1: no response']);
  expect(caller.lookAt(transportLimits.handshakeMs - 1)).toEqual(['1: no response']);
  expect(caller.lookAt(transportLimits.handshakeMs)).toEqual(['1: no response', '2: no response']);
});

it('a node opens no connection while another node is connecting to it', () => {
  const caller = new Caller();
  const listener = caller.links.accept(caller.socket);
  const write = (bytes: Uint8Array): void => listener?.received(bytes);
  Conversation.call({ ...optionsOf('7'), write }, { channel: 'bulk', to: 's1' }).begin();
  caller.send(7);
  caller.links.flush();
  expect(caller.calls).toEqual([]);
  listener?.closed(null);
  caller.nowMs = limits.minRedialDelayMs;
  caller.send(7);
  caller.links.flush();
  expect(caller.calls).toMatchObject([{ port: 7 }]);
});

it('a leader opens a single connection to each agent, and the agent responds through it', async () => {
  const leader = new LinkedNode('s1', ['dispatcher'], { keys: clusterKeys });
  nodes.push(leader);
  await leader.until(() => leader.port > 0);
  const names = ['a1', 'a2', 'a3'];
  const agents = await startAgents(names, []);
  nodes.push(...agents);
  leader.know([memberOf(leader), ...agents.map(agentOf)]);
  leader.act('dispatcher', (context) => {
    context.send(localRef<TransportCommand>('transport'), { type: 'watchLinks', watcher: context.self });
    for (const node of names) {
      const executor: Ref<ExecutorCommand> = { actor: 'executor', node };
      context.send(executor, { type: 'attach', term: term(1), dispatcher: context.self as Ref<ExecutorEvent> });
    }
  });
  const reported = (): string[] =>
    leader.received('dispatcher').flatMap(({ message }) => {
      const event = message as ExecutorEvent;
      return event.type === 'workerReport' ? [event.node] : [];
    });
  await leader.until(() => reported().length === names.length);
  expect(reported().sort()).toEqual(names);
  const linked = leader.lines
    .filter(({ message }) => message === 'connected to a node')
    .map(({ fields }) => fields?.node);
  expect(linked.sort()).toEqual(names);
  expect(
    leader
      .linkEvents('dispatcher')
      .map(({ type, node }) => `${type} ${node}`)
      .sort(),
  ).toEqual(names.map((name) => `linkUp ${name}`));
});

it('an agent is reported as connected even if it connects before the leader knows of it', async () => {
  const leader = new LinkedNode('s1', ['dispatcher'], { keys: clusterKeys });
  const agent = new LinkedNode('a1', ['executor'], { keys: clusterKeys });
  nodes.push(leader, agent);
  await Promise.all(nodes.map((node) => node.until(() => node.port > 0)));
  leader.know([memberOf(leader)]);
  agent.know([memberOf(leader), agentOf(agent)]);
  leader.act('dispatcher', (context) =>
    context.send(localRef<TransportCommand>('transport'), { type: 'watchLinks', watcher: context.self }),
  );
  agent.act('executor', (context) => {
    const dispatcher: Ref<ExecutorEvent> = { actor: 'dispatcher', node: 's1' };
    const renewal = { node: nodeName('a1'), epoch: epoch(1), sentAtMs: monoMs(1), isStopping: false };
    context.send(dispatcher, { type: 'leaseRenewal', ...renewal });
  });
  const events = await leader.until(
    () => leader.linkEvents('dispatcher').length > 0 && leader.linkEvents('dispatcher'),
  );
  expect(events).toEqual([{ type: 'linkUp', node: 'a1' }]);
});
