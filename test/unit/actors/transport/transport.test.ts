import { afterEach, describe, expect, it } from 'vitest';
import type { DispatcherCommand } from '../../../../actors/dispatcher/protocol.ts';
import type { ExecutorCommand, ExecutorEvent } from '../../../../actors/executor/protocol.ts';
import type { TransportCommand } from '../../../../actors/transport/protocol.ts';
import { type AttemptId, attemptIdOf, nodeName, stamp, term, wallNs } from '../../../../src/common/units.ts';
import { type AskOutcome, localRef, type Ref } from '../../../../src/runtime/types.ts';
import type { BusyAttempt } from '../../../../src/state/runs/attempts/node-messages.ts';
import { LinkedNode, linkNodes, memberOf } from '../../../support/cluster/linked-node.ts';
import { Passage } from '../../../support/cluster/passage.ts';

const actors = ['log', 'dispatcher', 'executor', 'api'];
const backlogBytes = 8 << 20;
const nodes: LinkedNode[] = [];

function start(name: string, config: ConstructorParameters<typeof LinkedNode>[2] = {}): LinkedNode {
  const node = new LinkedNode(name, actors, { backlogBytes, ...config });
  nodes.push(node);
  return node;
}

const passages: Passage[] = [];

afterEach(() => {
  for (const node of nodes.splice(0)) node.close();
  for (const passage of passages.splice(0)) passage.end();
});

/** Starts two nodes. `a` can reach `b` through the passage, but `b` doesn't know an address of `a`. */
async function startApart(): Promise<{ a: LinkedNode; b: LinkedNode; passage: Passage }> {
  const [a, b] = [start('a'), start('b')];
  const passage = await Passage.to(() => b.port);
  passages.push(passage);
  await linkNodes(a, b);
  a.know([memberOf(a), memberOf({ name: 'b', port: passage.port })]);
  b.know([memberOf(b)]);
  for (const node of [a, b]) {
    node.act('log', (context) =>
      context.send(localRef<TransportCommand>('transport'), { type: 'watchLinks', watcher: context.self }),
    );
  }
  return { a, b, passage };
}

const watchOutput = (node: string, id: string, from: LinkedNode): void =>
  from.act('dispatcher', (context) => context.send(executor(node), { type: 'watchOutput', id: id as AttemptId }));

const idsAt = (node: LinkedNode): string[] =>
  node.received('executor').map(({ message }) => (message as { readonly id: string }).id);

const executor = (node: string): Ref<ExecutorCommand> => ({ actor: 'executor', node });
const dispatcher = (node: string): Ref<DispatcherCommand> => ({ actor: 'dispatcher', node });

describe.each([
  ['without encryption', []],
  ['sealed', [new Uint8Array(16).fill(7)]],
])('nodes linked %s', (_, keys) => {
  it('actors on different nodes exchange messages like actors of the same node', async () => {
    const [a, b] = [start('a', { keys }), start('b', { keys })];
    await linkNodes(a, b);
    a.act('dispatcher', (context) =>
      context.send(executor('b'), { type: 'attach', term: term(3), dispatcher: context.self as Ref<ExecutorEvent> }),
    );
    await b.until(() => b.received('executor').length === 1);
    expect(b.received('executor')[0]?.message).toEqual({
      type: 'attach',
      term: 3,
      dispatcher: { actor: 'dispatcher', node: 'a' },
    });

    const id = attemptIdOf(stamp(5n), nodeName('b'));
    const finished = {
      type: 'executionFinished',
      id,
      job: null,
      startedAtNs: wallNs(2n ** 60n),
      finishedAtNs: wallNs(2n ** 60n + 1n),
      success: true,
      output: new Uint8Array([1, 2, 3]),
      droppedBytes: 0,
    } as const;
    b.act('executor', (context) => context.send(dispatcher('a'), finished));
    await a.until(() => a.received('dispatcher').length === 1);
    expect(a.received('dispatcher')[0]?.message).toEqual(finished);
  });

  it('actors on different nodes can reply to requests', async () => {
    const [a, b] = [start('a', { keys }), start('b', { keys })];
    await linkNodes(a, b);
    const outcomes: AskOutcome<readonly BusyAttempt[]>[] = [];
    a.act('api', (context) =>
      context.ask<DispatcherCommand, readonly BusyAttempt[]>(dispatcher('b'), { type: 'listBusy' }, 5_000, (outcome) =>
        outcomes.push(outcome),
      ),
    );
    const { message, reply } = await b.until(() => b.received('dispatcher')[0]);
    expect(message).toEqual({ type: 'listBusy' });
    b.act('dispatcher', (context) => {
      if (reply !== null) context.reply(reply, []);
    });
    await a.until(() => outcomes.length === 1);
    expect(outcomes).toEqual([{ ok: true, reply: [] }]);
  });
});

describe('a link between nodes', () => {
  it('is refused if one node has a release that is too old for the cluster, and both log what to install first', async () => {
    const [current, old] = [start('a'), start('b')];
    await linkNodes(current, old);
    watchOutput('a', '1-a', old);
    await current.until(() => idsAt(current).length === 1);
    const { tags, ...member } = memberOf(old);
    current.know([memberOf(current), { ...member, tags: { ...tags, version: '0.1.0' }, status: 'failed' }]);
    const why = 'release 0.1.0 on node b is too old for this cluster: install release 0.13.0 there first';
    const hasLogged = (node: LinkedNode, text: string): Promise<boolean> =>
      node.until(() => node.lines.some(({ fields }) => fields?.why === text));
    await Promise.all([hasLogged(old, `refused: ${why}`), hasLogged(current, why)]);
    const outcomes: AskOutcome<unknown>[] = [];
    current.act('api', (context) =>
      context.ask(dispatcher('b'), { type: 'listBusy' }, 5_000, (outcome) => outcomes.push(outcome)),
    );
    await current.until(() => outcomes.length === 1);
    expect(outcomes).toEqual([{ ok: false, reason: 'dead' }]);
  });

  it('only one link is created if both nodes connect to each other at the same time', async () => {
    const [a, b] = [start('a'), start('b')];
    await linkNodes(a, b);
    for (const node of [a, b]) {
      node.act('log', (context) =>
        context.send(localRef<TransportCommand>('transport'), { type: 'watchLinks', watcher: context.self }),
      );
    }
    watchOutput('b', '1', a);
    watchOutput('a', '2', b);
    await Promise.all([a.until(() => idsAt(a).length === 1), b.until(() => idsAt(b).length === 1)]);
    expect([idsAt(a), idsAt(b)]).toEqual([['2'], ['1']]);
    expect(a.linkEvents('log')).toEqual([{ type: 'linkUp', node: 'b' }]);
    expect(b.linkEvents('log')).toEqual([{ type: 'linkUp', node: 'a' }]);
  });

  it('a broken link is reported, fails pending requests, and is restored', async () => {
    const { a, b, passage } = await startApart();
    const outcomes: AskOutcome<readonly BusyAttempt[]>[] = [];
    a.act('api', (context) =>
      context.ask<DispatcherCommand, readonly BusyAttempt[]>(dispatcher('b'), { type: 'listBusy' }, 60_000, (outcome) =>
        outcomes.push(outcome),
      ),
    );
    await b.until(() => b.received('dispatcher').length === 1);
    passage.cut();
    await a.until(() => outcomes.length === 1);
    expect(outcomes).toEqual([{ ok: false, reason: 'dead' }]);
    await a.until(() => a.linkEvents('log').length === 3);
    await b.until(() => b.linkEvents('log').length === 3);
    expect(a.linkEvents('log').map(({ type }) => type)).toEqual(['linkUp', 'linkLost', 'linkUp']);
    expect(b.linkEvents('log').map(({ type }) => type)).toEqual(['linkUp', 'linkLost', 'linkUp']);
    // `b` can't connect to `a`, so it uses the connection that `a` has opened.
    watchOutput('a', '3', b);
    await a.until(() => idsAt(a).includes('3'));
  });

  it('if a link cannot be established, requests fail without a delay, and connecting is tried again', async () => {
    const { a, b, passage } = await startApart();
    passage.close();
    const outcomes: string[] = [];
    const ask = (node: string): void =>
      a.act('api', (context) =>
        context.ask<DispatcherCommand, unknown>(dispatcher(node), { type: 'listBusy' }, 60_000, (outcome) =>
          outcomes.push(outcome.ok ? 'answered' : `${node}: ${outcome.reason}`),
        ),
      );
    ask('b');
    ask('nobody');
    await a.until(() => outcomes.length === 2);
    expect(outcomes.sort()).toEqual(['b: dead', 'nobody: dead']);
    passage.open();
    while (idsAt(b).length === 0) {
      watchOutput('b', '1', a);
      await new Promise((resolve) => setImmediate(resolve));
    }
  });

  it("a link is established by the other node if this node's connections get no response", async () => {
    const { a, b, passage } = await startApart();
    passage.hold();
    b.know([memberOf(a), memberOf(b)]);
    watchOutput('b', '1', a);
    await a.until(() => a.lines.some(({ fields }) => fields?.why === 'no response'));
    // `a` opens both of its connections again, while `b` connects to `a`.
    while (passage.accepted < 4) {
      watchOutput('b', 'lost', a);
      await new Promise((resolve) => setImmediate(resolve));
    }
    watchOutput('b', '2', a);
    watchOutput('a', '3', b);
    await a.until(() => idsAt(a).includes('3'));
    await b.until(() => idsAt(b).includes('2'));
  });

  it('a link is restored after the transport actor restarts', async () => {
    const [a, b] = [start('a'), start('b')];
    await linkNodes(a, b);
    watchOutput('b', '1', a);
    await b.until(() => idsAt(b).length === 1);
    a.stopTransport();
    await a.until(() => a.events.some(({ type }) => type === 'stopped'));
    a.startTransport();
    // The transport actor requests the members each time it starts.
    await a.until(() => a.received('membership').length === 2);
    watchOutput('b', '2', a);
    await b.until(() => idsAt(b).length === 2);
  });

  it('a link keeps the order of many messages in both directions', async () => {
    const keys = [new Uint8Array(32).fill(9)];
    const [a, b] = [start('a', { keys }), start('b', { keys })];
    await linkNodes(a, b);
    const ids = Array.from({ length: 2_000 }, (_, at) => String(at));
    for (const id of ids) {
      watchOutput('b', id, a);
      watchOutput('a', id, b);
    }
    await Promise.all([a.until(() => idsAt(a).length === ids.length), b.until(() => idsAt(b).length === ids.length)]);
    expect(idsAt(a)).toEqual(ids);
    expect(idsAt(b)).toEqual(ids);
  });

  it('a link with a slow receiver drops only the messages above its limit', async () => {
    const { a, b, passage } = await startApart();
    const send = (id: number, bytes: number): void =>
      a.act('executor', (context) =>
        context.send(dispatcher('b'), {
          type: 'executionFinished',
          id: `${id}-a` as AttemptId,
          job: null,
          startedAtNs: wallNs(1n),
          finishedAtNs: wallNs(2n),
          success: true,
          output: new Uint8Array(bytes),
          droppedBytes: 0,
        }),
      );
    send(0, 1);
    await b.until(() => b.received('dispatcher').length === 1);
    passage.hold();
    const dropped = (): number =>
      a.events
        .flatMap((event) => (event.type === 'deadLetters' ? event.letters : []))
        .reduce((n, { count }) => n + count, 0);
    let sent = 0;
    // The kernel buffers an unknown number of messages, too.
    while (dropped() === 0) {
      sent += 1;
      send(sent, 1 << 20);
      await new Promise((resolve) => setImmediate(resolve));
    }
    passage.release();
    send(sent + 1, 1);
    await b.until(() => b.received('dispatcher').length + dropped() >= sent + 2);
    const ids = b
      .received('dispatcher')
      .map(({ message }) => Number.parseInt((message as { readonly id: string }).id, 10));
    expect(ids).toEqual([...ids].sort((x, y) => x - y));
    expect(ids.length).toBeGreaterThan(backlogBytes / (1 << 20));
  });
});

it('responds to `readSockets` behind the messages that are waiting in its sockets', async () => {
  const [a, b] = [start('a'), start('b')];
  await linkNodes(a, b);
  watchOutput('b', 'first', a);
  await b.until(() => idsAt(b).length === 1);
  watchOutput('b', 'second', a);
  // Both nodes share this thread, so the message is written to the socket in the round in which the request arrives.
  const received = await new Promise<readonly string[]>((resolve) =>
    b.act('executor', (context) =>
      context.ask<TransportCommand, null>(localRef('transport'), { type: 'readSockets' }, 60_000, () =>
        resolve(idsAt(b)),
      ),
    ),
  );
  expect(received).toEqual(['first', 'second']);
});
