import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { DispatcherCommand } from '../../../../actors/dispatcher/protocol.ts';
import type { ExecutorCommand, ExecutorEvent } from '../../../../actors/executor/protocol.ts';
import type { LogCommand } from '../../../../actors/log/protocol.ts';
import { messageRows } from '../../../../actors/transport/message-registry.ts';
import { type AttemptId, epoch, monoMs, nodeName, wallNs } from '../../../../src/common/units.ts';
import { encodePlainFrame } from '../../../../src/encoding/frames.ts';
import type { AskOutcome, Ref } from '../../../../src/runtime/types.ts';
import { type NodeKind, readJoinToken } from '../../../../src/security/join-token.ts';
import type { KeyPair } from '../../../../src/security/pinned-pairs.ts';
import type { WorkerEvent } from '../../../../src/state/runs/attempts/node-messages.ts';
import { joinToken, newAuthority } from '../../../support/cluster/certificates.ts';
import { LinkedNode, linkNodes } from '../../../support/cluster/linked-node.ts';
import { nodeMessages } from '../../../support/cluster/node-messages.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const authority = newAuthority();
const otherAuthority =
  'its join token is from another certificate authority: create it with the `carillon certs` of this cluster';
const log = (node: string): Ref<LogCommand> => ({ actor: 'log', node });
const executor = (node: string): Ref<ExecutorCommand> => ({ actor: 'executor', node });
const dispatcher = (node: string): Ref<DispatcherCommand> => ({ actor: 'dispatcher', node });

/** All types of messages from executors. The compiler reports an error if a new type is missing here. */
const saidByExecutors: Record<ExecutorEvent['type'], true> = {
  workerReport: true,
  attachRefused: true,
  leaseRenewal: true,
  startAcknowledged: true,
  startRefused: true,
  outputChunk: true,
  executionFinished: true,
};

it('agents receive all messages for executors, and may send all messages of executors', () => {
  const typesOf = (way: 'to' | 'from'): string[] =>
    messageRows.flatMap(({ withAgents, type }) => (withAgents === way ? [type] : []));
  const taken = messageRows.flatMap(({ to, type }) => (to.includes('executor') ? [type] : []));
  expect(typesOf('to')).toEqual([...taken, 'leave', 'stay', 'reportCrontabs', 'listLines', 'moveLines']);
  expect(typesOf('from').sort()).toEqual([...Object.keys(saidByExecutors), 'outputsKept'].sort());
});

describe('links over TLS', () => {
  let folder: TemporaryFolder;
  const nodes: LinkedNode[] = [];

  beforeEach(() => {
    folder = new TemporaryFolder();
  });
  afterEach(() => {
    for (const node of nodes.splice(0)) node.close();
    folder.remove();
  });

  const fileOf = (name: string): string => join(folder.path, `${name}.join`);

  function start(
    name: string,
    kind: NodeKind,
    { of = authority, days = 90, as = name, believed = authority } = {},
  ): LinkedNode {
    // Even a node with a certificate from another CA trusts the other nodes, so these have to reject it.
    const text = joinToken(of, kind, as, days) + believed.certificate;
    writeFileSync(fileOf(name), text);
    const token = readJoinToken(text);
    if (typeof token === 'string') throw new Error(token);
    const node = new LinkedNode(name, ['log', 'dispatcher', 'executor', 'api'], {
      join: { file: fileOf(name), token },
    });
    nodes.push(node);
    return node;
  }

  const renew = (node: LinkedNode, kind: NodeKind, of: KeyPair): void =>
    writeFileSync(fileOf(node.name), joinToken(of, kind, node.name));

  const refusal = (node: LinkedNode, message: string): Promise<string> =>
    node.until(() => {
      const line = node.lines.find((found) => found.message === message);
      return line === undefined ? undefined : String(line.fields?.why);
    });

  /** Sends a request to the log of `to`. Resolves with the outcome. */
  const ask = (from: LinkedNode, to: string): Promise<AskOutcome<unknown>> =>
    new Promise((done) => {
      from.act('api', (context) => context.ask(log(to), { type: 'readIndex' }, 20_000, done));
    });

  const answer = async (node: LinkedNode): Promise<void> => {
    const { reply } = await node.until(() => node.received('log').shift());
    if (reply !== null) node.act('log', (context) => context.reply(reply, { type: 'index', index: 7 }));
  };

  it('servers can exchange messages over TLS', async () => {
    const [a, b] = [start('a', 'server'), start('b', 'server')];
    await linkNodes(a, b);
    const asked = ask(a, 'b');
    await answer(b);
    expect(await asked).toEqual({ ok: true, reply: { type: 'index', index: 7 } });
  });

  it('an agent can only send messages about its own work', async () => {
    const [server, agent] = [start('s', 'server'), start('a', 'agent')];
    await linkNodes(server, agent);
    // There is no response. The request only ends when the connection is closed.
    void ask(agent, 's');
    agent.act('log', (context) => context.send(log('s'), { type: 'invitation', clusterId: 'mine' }));
    agent.act('api', (context) => context.send(executor('s'), { type: 'stopExecution' } as ExecutorCommand));
    const renewal = {
      type: 'leaseRenewal',
      node: nodeName('a'),
      epoch: epoch(1),
      sentAtMs: monoMs(5),
      isStopping: false,
    } as const;
    agent.act('executor', (context) => {
      context.send(dispatcher('s'), { ...renewal, node: nodeName('s') });
      context.send(dispatcher('s'), { type: 'startAcknowledged', id: '5-s' as AttemptId, startedAtNs: wallNs(1n) });
      context.send(dispatcher('s'), renewal);
      context.send(dispatcher('s'), { type: 'startAcknowledged', id: '5-a' as AttemptId, startedAtNs: wallNs(1n) });
    });
    await server.until(() => server.received('dispatcher').length === 2);
    expect(server.received('dispatcher').map(({ message }) => message)).toEqual([
      renewal,
      { type: 'startAcknowledged', id: '5-a', startedAtNs: 1n },
    ]);
    await server.until(() => server.lines.some(({ fields }) => fields?.why === 'an agent may not send readIndex'));
    expect([...server.received('log'), ...server.received('executor')]).toEqual([]);
  });

  it("an agent may report the end of another node's attempt after it was asked to watch it", async () => {
    const [server, agent] = [start('s', 'server'), start('a', 'agent')];
    await linkNodes(server, agent);
    const watched = nodeMessages.get('start')?.body as Extract<ExecutorCommand, { type: 'start' }>;
    const finished = nodeMessages.get('executionFinished')?.body as Extract<WorkerEvent, { type: 'executionFinished' }>;
    server.act('dispatcher', (context) => context.send(executor('a'), watched));
    await agent.until(() => agent.received('executor').length > 0);
    agent.act('executor', (context) => {
      for (const id of ['6-b' as AttemptId, watched.start.id]) context.send(dispatcher('s'), { ...finished, id });
    });
    await server.until(() => server.received('dispatcher').length > 0);
    expect(server.received('dispatcher').map(({ message }) => message)).toMatchObject([{ id: '5-b' }]);
  });

  it('an agent receives its work, but no messages of the replicated log', async () => {
    const [server, agent] = [start('s', 'server'), start('a', 'agent')];
    await linkNodes(server, agent);
    const asked = ask(server, 'a');
    const watch = { type: 'watchOutput', id: '1-a' as AttemptId } as const;
    server.act('dispatcher', (context) => context.send(executor('a'), watch));
    expect(await asked).toEqual({ ok: false, reason: 'rejected' });
    await agent.until(() => agent.received('executor').length > 0);
    expect(agent.received('log')).toEqual([]);
  });

  it.each([
    ['has expired', { days: -1 }, 'its certificate has expired: renew its join token'],
    ['is from another certificate authority', { of: newAuthority() }, otherAuthority],
    ['is for another node', { as: 'c' }, 'its certificate is for c'],
  ])('a node rejects a caller whose certificate %s', async (_, options, why) => {
    const [server, caller] = [start('b', 'server'), start('a', 'server', options)];
    await linkNodes(server, caller);
    server.know([]);
    const asked = ask(caller, 'b');
    expect((await asked).ok).toBe(false);
    expect(await refusal(server, 'rejected a connection from another node')).toBe(why);
    expect(server.received('log')).toEqual([]);
  });

  it('no link is opened to a node whose certificate was issued by another CA', async () => {
    const [caller, stranger] = [start('a', 'server'), start('b', 'server', { of: newAuthority() })];
    await linkNodes(caller, stranger);
    expect((await ask(caller, 'b')).ok).toBe(false);
    expect(await refusal(caller, "can't connect to a node")).toBe(otherAuthority);
  });

  it('both nodes report that a join token was issued by another CA', async () => {
    const other = newAuthority();
    const [server, caller] = [start('b', 'server'), start('a', 'server', { of: other, believed: other })];
    await linkNodes(server, caller);
    server.know([]);
    expect((await ask(caller, 'b')).ok).toBe(false);
    expect(await refusal(caller, "can't connect to a node")).toBe(otherAuthority);
    expect(await refusal(server, 'rejected a connection from another node')).toBe(otherAuthority);
    const from = expect.stringMatching(/^127\.0\.0\.1:\d+ \(a\)$/);
    expect(server.lines.map(({ fields }) => fields)).toContainEqual({ from, why: otherAuthority });
  });

  it("reject a caller that doesn't use TLS", async () => {
    const server = start('b', 'server');
    await linkNodes(server);
    const caller = connect(server.port, '127.0.0.1').on('error', () => undefined);
    caller.write(encodePlainFrame('hello', new Uint8Array(100)));
    expect(await refusal(server, 'rejected a connection from another node')).toBe(
      'the other node does not support TLS 1.3',
    );
    caller.destroy();
  });

  it('links over TLS continue with a renewed certificate, even if another CA issued it', async () => {
    const [a, b] = [start('a', 'server'), start('b', 'server')];
    await linkNodes(a, b);
    const next = newAuthority('next');
    for (const node of [a, b]) renew(node, 'server', next);
    for (const node of [a, b]) {
      await node.until(() => node.lines.some(({ message }) => message.startsWith('now using the renewed')));
    }
    const stranger = start('c', 'server', { of: next });
    await linkNodes(a, b, stranger);
    const asked = ask(stranger, 'a');
    await answer(a);
    expect((await asked).ok).toBe(true);
  });
});
