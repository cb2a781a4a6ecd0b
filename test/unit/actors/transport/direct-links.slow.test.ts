import { EventEmitter, once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { LogMessage } from '../../../../actors/log/protocol.ts';
import type { TransportConfig } from '../../../../actors/transport/actor.ts';
import { createTicket, limits } from '../../../../actors/transport/moved-sockets.ts';
import { plainProtocol, socketsOf } from '../../../../actors/transport/sockets.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { logIndex, term } from '../../../../src/common/units.ts';
import { system } from '../../../../src/platform/system.ts';
import { readJoinToken } from '../../../../src/security/join-token.ts';
import { joinToken, newAuthority } from '../../../support/cluster/certificates.ts';
import { LinkedNode, linkNodes } from '../../../support/cluster/linked-node.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const authority = newAuthority();
const nodes: LinkedNode[] = [];
let folder: TemporaryFolder;

beforeEach(() => {
  folder = new TemporaryFolder();
});
afterEach(() => {
  for (const node of nodes.splice(0)) node.close();
  folder.remove();
});

function certified(name: string): Partial<TransportConfig> {
  const [file, text] = [join(folder.path, `${name}.join`), joinToken(authority, 'server', name, 90)];
  writeFileSync(file, text);
  const token = readJoinToken(text);
  if (typeof token === 'string') throw new Error(token);
  return { join: { file, token } };
}

type Raft = Extract<LogMessage, { type: 'raft' }>;
const addressed = { from: voterId('one'), to: voterId('other'), term: term(1) };
const heartbeatReply: Raft = {
  type: 'raft',
  clusterId: 'c',
  message: { type: 'heartbeatReply', ...addressed, round: 1 },
};
const entry = { index: logIndex(1), term: term(1), kind: 'command', payload: new Uint8Array(300_000).fill(7) } as const;
const place = { prevIndex: logIndex(0), prevTerm: term(0), commit: logIndex(0) };
const append: Raft = {
  type: 'raft',
  clusterId: 'c',
  message: { type: 'appendRequest', ...addressed, ...place, entries: [entry] },
};

const connectionsOf = (node: LinkedNode): number => node.counters.readGauges().get('log_direct_connections') ?? 0;

function start(name: string, config: Partial<TransportConfig> = {}): LinkedNode {
  const node = new LinkedNode(name, ['log'], { hasDirectLinks: true, ...config });
  nodes.push(node);
  return node;
}

/** Lets the transports connect, as the first Raft message does. */
async function connectTransports(a: LinkedNode, b: LinkedNode): Promise<void> {
  await linkNodes(a, b);
  a.act('log', (context) => context.send({ actor: 'log', node: b.name }, heartbeatReply));
  await b.until(() => b.received('log').length > 0);
}

async function startPair(configOf: (name: string) => Partial<TransportConfig> = () => ({})) {
  const [a, b] = [start('a', configOf('a')), start('b', configOf('b'))];
  await connectTransports(a, b);
  await Promise.all([a, b].map((node) => node.until(() => connectionsOf(node) === 2)));
  return { a, b };
}

describe.runIf(system.hasSocketDescriptors)('direct connections between the logs of two servers', () => {
  it.each([
    ['without encryption', () => ({})],
    ['with a key', () => ({ keys: [new Uint8Array(16).fill(7)] })],
    ['with TLS', certified],
  ])('carry Raft messages in both directions %s, even after the transports have stopped', async (_, configOf) => {
    const { a, b } = await startPair(configOf);
    for (const node of [a, b]) node.stopTransport();
    expect([a.sendDirectly('b', append), b.sendDirectly('a', heartbeatReply)]).toEqual([true, true]);
    await Promise.all([a, b].map((node) => node.until(() => node.receivedDirectly.length > 0)));
    expect([b.receivedDirectly, a.receivedDirectly]).toEqual([[append], [heartbeatReply]]);
  });

  it('are reported as lost when the other log ends, and are opened again after its restart', async () => {
    const { a, b } = await startPair();
    b.restartLog();
    await a.until(() => a.lostDirectly.length === 2);
    expect(a.lostDirectly).toEqual(['b', 'b']);
    expect(a.sendDirectly('b', heartbeatReply)).toBe(false);
    await a.until(() => connectionsOf(a) === 2);
    expect(a.sendDirectly('b', heartbeatReply)).toBe(true);
    await b.until(() => b.receivedDirectly.length > 0);
  });

  it('are not used with a server that sends no ticket', async () => {
    const [a, b] = [start('a'), start('b', { hasDirectLinks: false })];
    await connectTransports(a, b);
    await a.until(() => a.directPeers.length > 0);
    expect(a.directPeers).toEqual([{ node: 'b', address: null }]);
    expect(a.sendDirectly('b', heartbeatReply)).toBe(false);
  });

  it('are not opened for a caller with a wrong ticket, which the transport rejects', async () => {
    const server = start('b');
    await server.until(() => server.port > 0);
    const socket = connect(server.port, '127.0.0.1').on('error', () => undefined);
    socket.resume().write(createTicket());
    await once(socket, 'close');
    await server.until(() => server.lines.some(({ message }) => message === 'rejected a connection from another node'));
    expect(server.divertedSockets).toBe(0);
  });

  it('are limited in number, even for callers that know the ticket', async () => {
    const ticket = createTicket();
    const events = new EventEmitter();
    const listener = socketsOf(plainProtocol).listen({
      host: '127.0.0.1',
      port: 0,
      diversion: { ticket, diverted: () => events.emit('call', 'diverted') },
      accept: () => expect.unreachable(),
      listening: (port) => events.emit('listening', port),
      failed: (error) => events.emit('error', error),
    });
    const [port] = await once(events, 'listening');
    const callers: Socket[] = [];
    const outcomes: string[] = [];
    while (callers.length <= limits.divertedSockets) {
      const socket = connect(port, '127.0.0.1').on('error', () => undefined);
      socket.on('close', () => events.emit('call', 'closed')).resume();
      socket.write(ticket);
      callers.push(socket);
      outcomes.push(...(await once(events, 'call')));
    }
    for (const socket of callers) socket.destroy();
    listener.close();
    expect(outcomes).toEqual([...Array(limits.divertedSockets).fill('diverted'), 'closed']);
  });
});
