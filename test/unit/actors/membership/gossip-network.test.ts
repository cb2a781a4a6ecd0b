import { connect, createServer } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { Endpoint } from '../../../../actors/membership/core/types.ts';
import { type GossipNetwork, gossipNetworks } from '../../../../actors/membership/network.ts';
import { Keyring } from '../../../../src/security/keyring.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';

const key = (value: number): Uint8Array => new Uint8Array(16).fill(value);
const text = (bytes: Uint8Array | Error): string =>
  bytes instanceof Error ? bytes.message : new TextDecoder().decode(bytes);
const bytes = (written: string): Uint8Array => new TextEncoder().encode(written);

/** A node that responds to each request with the same text in capitals. */
interface End {
  readonly at: Endpoint;
  readonly network: GossipNetwork;
  readonly dropped: string[];
  /** Resolves with the next datagram that the node receives. */
  heard(): Promise<string>;
  /** Resolves with the reason when the node drops the next message. */
  drops(): Promise<string>;
}

const open: GossipNetwork[] = [];
afterEach(() => {
  for (const network of open.splice(0)) network.close();
});

async function openEnd(keys: readonly Uint8Array[], port?: number): Promise<End> {
  const at = { address: '127.0.0.1', port: port ?? (await freePorts(1))[0]! };
  const dropped: string[] = [];
  let hear: (body: string) => void = () => undefined;
  let drop: (reason: string) => void = () => undefined;
  const networks = gossipNetworks({ keyring: new Keyring(keys), streamTimeoutMs: 5_000 });
  const network = await new Promise<GossipNetwork>((resolve, reject) => {
    networks.open(
      { host: at.address, port: at.port },
      {
        datagram: (_from, body) => hear(text(body)),
        question: (question, answer) => answer(bytes(text(question).toUpperCase())),
        dropped: (reason, from) => {
          dropped.push(`${from}: ${reason}`);
          drop(reason);
        },
      },
      (opened) => (opened instanceof Error ? reject(opened) : resolve(opened)),
    );
  });
  open.push(network);
  return {
    at,
    network,
    dropped,
    heard: () =>
      new Promise((resolve) => {
        hear = resolve;
      }),
    drops: () =>
      new Promise((resolve) => {
        drop = resolve;
      }),
  };
}

const ask = (from: End, to: Endpoint, question: string): Promise<string> =>
  new Promise((resolve) => from.network.ask(to, bytes(question), (answer) => resolve(text(answer))));

describe('gossip over sockets', () => {
  it.each([[[]], [[key(1)]]])('carries datagrams, requests and responses with the keys %j', async (keys) => {
    const [a, b] = [await openEnd(keys), await openEnd(keys)];
    const heard = b.heard();
    a.network.send(b.at, bytes('hello'));
    expect(await heard).toBe('hello');
    const long = 'x'.repeat(1_000_000);
    expect(await ask(a, b.at, long)).toBe(long.toUpperCase());
    expect([...a.dropped, ...b.dropped]).toEqual([]);
  });

  it('sends pending datagrams before it closes', async () => {
    const [a, b] = [await openEnd([]), await openEnd([])];
    const heard = b.heard();
    a.network.send(b.at, bytes('goodbye'));
    a.network.close();
    expect(await heard).toBe('goodbye');
  });

  it('reports that another node has a different key or none', async () => {
    const [bare, one, other] = [await openEnd([]), await openEnd([key(1)]), await openEnd([key(2)])];
    expect(await ask(bare, one.at, 'x')).toContain('the other node has a key, but this node has none');
    expect(one.dropped.splice(0)).toEqual([
      expect.stringMatching(/^127\.0\.0\.1: the other node has no key, but this node has one/),
    ]);
    expect(await ask(one, bare.at, 'x')).toContain('the other node has no key, but this node has one');
    expect(await ask(one, other.at, 'x')).toContain('the other node has a different key');
    const datagram = other.drops();
    one.network.send(other.at, bytes('x'));
    await datagram;
    const otherKey =
      /^127\.0\.0\.1: the other node has a different key: .* join tokens from the same certificate authority$/;
    expect(other.dropped).toEqual([expect.stringMatching(otherKey), expect.stringMatching(otherKey)]);
    const [free] = await freePorts(1);
    expect(await ask(one, { address: '127.0.0.1', port: free! }, 'x')).toContain('ECONNREFUSED');
  });

  it('ignores data from other programs', async () => {
    const [a, b] = [await openEnd([key(1)]), await openEnd([key(1)])];
    const dropped = b.drops();
    const socket = connect(b.at.port, b.at.address);
    socket.on('error', () => undefined);
    socket.write(`GET / HTTP/1.1\r\n${'x: y\r\n'.repeat(20)}\r\n`);
    expect(await dropped).toBe('the other program is not a Carillon node');
    socket.destroy();
    expect(await ask(a, b.at, 'still there')).toBe('STILL THERE');
  });

  it('takes over a port that an earlier instance on this thread left open', async () => {
    const [a, b] = [await openEnd([]), await openEnd([])];
    const next = await openEnd([], b.at.port);
    const heard = next.heard();
    a.network.send(b.at, bytes('hello'));
    expect(await heard).toBe('hello');
    expect(await ask(a, next.at, 'there')).toBe('THERE');
  });

  it('fails if another process uses its port', async () => {
    const other = createServer();
    const port = (await freePorts(1))[0]!;
    await new Promise<void>((resolve) => other.listen(port, '127.0.0.1', resolve));
    await expect(openEnd([], port)).rejects.toThrow('EADDRINUSE');
    other.close();
  });
});
