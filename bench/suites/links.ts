import { join } from 'node:path';
import type { Member } from '../../actors/membership/protocol.ts';
import type { TransportConfig } from '../../actors/transport/actor.ts';
import { limits } from '../../actors/tree.ts';
import { epoch, nodeName } from '../../src/common/units.ts';
import type { ThreadRow } from '../../src/runtime/threads/launchers.ts';
import { type RunningNode, startNode } from '../../src/runtime/threads/node.ts';
import { localRef, type Replies } from '../../src/runtime/types.ts';
import { RawLink } from '../baselines/raw-link.ts';
import type { Effort } from '../frame/effort.ts';
import type { Scope } from '../frame/scope.ts';
import type { Case, Suite } from '../frame/suite.ts';
import { answererNode, callerNode } from '../links/names.ts';
import type { CallerCommand, DirectoryConfig } from '../links/protocol.ts';
import { itemsPerReceipt } from '../mailbox/window.ts';
import { freePorts } from '../support/free-ports.ts';
import { timed, withProcessorTime } from '../support/timed.ts';

const askMs = 60_000;
const key = new Uint8Array(16).fill(7);

export const linksSuite: Suite = {
  name: 'links',
  about: 'messages between actors on two nodes, compared with two threads that use a bare TCP connection',
  async open(scope, effort) {
    const raw = await RawLink.open(scope);
    const open = await startPair(scope, []);
    const sealed = await startPair(scope, [key]);
    return [
      flood('one way', open, raw, effort),
      flood('one way, encrypted', sealed, raw, effort),
      roundTrips('round trips, one at a time', open, raw, effort),
      roundTrips('round trips, encrypted', sealed, raw, effort),
    ];
  },
};

function flood(name: string, node: RunningNode, raw: RawLink, effort: Effort): Case {
  const count = itemsPerReceipt * effort.amount(60, 4);
  const measure = (work: () => Promise<unknown>) =>
    withProcessorTime(() => timed(count, async () => void (await work())));
  return {
    type: 'case',
    name,
    unit: 'messages',
    ours: { name: 'actors', run: () => measure(() => ask<null>(node, { type: 'flood', count })) },
    baselines: [{ name: 'bare TCP', run: () => measure(() => raw.ask({ type: 'flood', count })) }],
  };
}

function roundTrips(name: string, node: RunningNode, raw: RawLink, effort: Effort): Case {
  const count = effort.amount(5_000, 100);
  const measure = (work: () => Promise<readonly number[]>) =>
    withProcessorTime(async () => {
      const latenciesMs = await work();
      const elapsedMs = latenciesMs.reduce((sum, latency) => sum + latency, 0);
      return { operations: latenciesMs.length, elapsedMs, latenciesMs };
    });
  return {
    type: 'case',
    name,
    unit: 'round trips',
    ours: { name: 'ask', run: () => measure(() => ask(node, { type: 'roundTrips', count })) },
    baselines: [{ name: 'bare TCP', run: () => measure(() => raw.ask({ type: 'roundTrips', count })) }],
  };
}

async function ask<Reply>(node: RunningNode, command: CallerCommand & Replies<Reply>): Promise<Reply> {
  const outcome = await node.ask<CallerCommand, Reply>(localRef<CallerCommand>('dispatcher'), command, askMs);
  if (!outcome.ok) throw new Error(`the sending actor did not answer: ${outcome.reason}`);
  return outcome.reply;
}

/** Starts two nodes in this process, and returns the one that sends requests. */
async function startPair(scope: Scope, keys: TransportConfig['keys']): Promise<RunningNode> {
  const names = [callerNode, answererNode];
  const ports = await freePorts(names.length);
  const members = names.map((name, at) => memberOf(name, ports[at] ?? 0));
  const [caller] = await Promise.all(names.map((name, at) => startOne(scope, name, ports[at] ?? 0, keys, members)));
  if (caller === undefined) throw new Error('there are two nodes');
  return caller;
}

async function startOne(
  scope: Scope,
  name: string,
  port: number,
  keys: TransportConfig['keys'],
  members: readonly Member[],
): Promise<RunningNode> {
  const address = { host: '127.0.0.1', port };
  const backlogBytes = limits.linkBacklogBytes;
  const transport: TransportConfig = {
    nodeName: nodeName(name),
    address,
    listens: true,
    backlogBytes,
    keys,
    join: null,
  };
  const row = (id: string, module: string, config: unknown): ThreadRow => ({
    id,
    group: 'bench',
    module: new URL(module, import.meta.url),
    config,
    shutdownMs: 5_000,
  });
  const work =
    name === callerNode
      ? [row('dispatcher', '../links/caller.js', null)]
      : [row('dispatcher', '../links/answerer.js', null), row('executor', '../links/answerer.js', null)];
  const backoff = { firstMs: 0, maxMs: 0 };
  let started = (): void => undefined;
  const isStarted = new Promise<void>((resolve) => {
    started = resolve;
  });
  const node = startNode({
    name,
    placement: 'threads',
    inspect: ({ type }) => {
      if (type === 'nodeStarted') started();
    },
    log: { level: 'warn', destination: join(scope.makeDirectory(), 'log') },
    table: {
      groups: [{ id: 'bench', strategy: 'one_for_one', intensity: { restarts: 0, withinMs: 1_000 }, backoff }],
      children: [
        row('transport', '../../actors/transport/ports.js', transport),
        row('membership', '../links/directory.js', { members } satisfies DirectoryConfig),
        ...work,
      ],
    },
  });
  scope.defer(async () => {
    node.stop(0);
    await node.ended;
  });
  await isStarted;
  return node;
}

const memberOf = (name: string, port: number): Member => ({
  name: nodeName(name),
  address: '127.0.0.1',
  port: 0,
  tags: { server: 'true', rpc_addr: `127.0.0.1:${port}` },
  status: 'alive',
  epoch: epoch(1),
  storeId: null,
  clusterId: null,
  commandLevel: 0,
});
