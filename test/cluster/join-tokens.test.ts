import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { LogCommand } from '../../actors/log/protocol.ts';
import type { Member } from '../../actors/membership/protocol.ts';
import { epoch, nodeName } from '../../src/common/units.ts';
import type { AskOutcome, Ref } from '../../src/runtime/types.ts';
import { readJoinToken } from '../../src/security/join-token.ts';
import { LinkedNode } from '../support/cluster/linked-node.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';

const get = async (node: NodeProcess, path: string): Promise<unknown> =>
  JSON.parse((await node.request({ method: 'GET', path })).text);

/** Uses the join token of an agent to send a server a request that only servers may send. Returns the result. */
async function askAsServer(folder: string, server: Member): Promise<AskOutcome<unknown>> {
  const file = join(folder, 'a2.join');
  const token = readJoinToken(readFileSync(file, 'utf8'));
  if (typeof token === 'string') throw new Error(token);
  const impostor = new LinkedNode('a2', ['log', 'api'], { join: { file, token } });
  try {
    impostor.know([server]);
    const log: Ref<LogCommand> = { actor: 'log', node: server.name };
    return await new Promise((done) => {
      impostor.act('api', (context) => context.ask(log, { type: 'removeServer', id: 's2' } as LogCommand, 2_000, done));
    });
  } finally {
    impostor.close();
  }
}

it('three servers and an agent join a cluster with nothing but a join token each', { timeout: 400_000 }, async () => {
  const folder = new TemporaryFolder();
  let nodes: NodeProcess[] = [];
  try {
    const nowhere = { url: 'http://127.0.0.1:9' };
    expect((await run(nowhere, folder.path, ['certs', 'server', 's1', 's2', 's3'])).code).toBe(0);
    expect((await run(nowhere, folder.path, ['certs', 'agent', 'a1', 'a2'])).code).toBe(0);
    const ownOptions = (name: string) => ({ flags: [`--join-token-file=${join(folder.path, `${name}.join`)}`] });
    nodes = await NodeProcess.startCluster({
      servers: 3,
      agents: 1,
      flags: ['--tag=rack=7', fewThreads],
      ownOptions,
      servesWithinMs: 180_000,
    });
    const [s1] = nodes as [NodeProcess];
    const log = (): string => nodes.map((node) => `--- ${node.name}\n${node.log}`).join('\n');
    const members = async () => (await get(s1, '/v1/members')) as { Name: string; Tags: Record<string, string> }[];
    await waitUntil(async () => (await members()).length === 4, { what: 'all nodes know each other', seen: log });

    const areExpiryDatesKnown = async (): Promise<boolean> =>
      (await members()).every(({ Tags }) => /^\d{4}-\d\d-\d\d$/.test(Tags.cert_until ?? ''));
    await waitUntil(areExpiryDatesKnown, { what: 'each node reports the expiry date of its certificate', seen: log });

    // A run only reaches the nodes that have already reported to the new leader, so a single one could lack some.
    const job = { name: 'everywhere', schedule: '@every 1s', executor: 'shell', executor_config: { command: 'true' } };
    const body = JSON.stringify({ ...job, tags: { rack: '7' } });
    expect((await s1.request({ method: 'POST', path: '/v1/jobs', body })).status).toBe(201);
    const ran = async (): Promise<boolean> => {
      const runs = (await get(s1, '/v1/jobs/everywhere/executions')) as { success: boolean; node_name: string }[];
      return ['a1', 's1', 's2', 's3'].every((name) => runs.some((one) => one.node_name === name && one.success));
    };
    await waitUntil(ran, { what: 'each node has run the job', deadlineMs: 60_000, seen: log });

    const address = (await members()).find(({ Name }) => Name === 's1')?.Tags.rpc_addr ?? '';
    const about = { address: '127.0.0.1', port: 0, status: 'alive', storeId: null, clusterId: null } as const;
    const server = { name: nodeName('s1'), tags: { rpc_addr: address }, epoch: epoch(1), commandLevel: 0, ...about };
    expect((await askAsServer(folder.path, server)).ok).toBe(false);
    await waitUntil(() => s1.log.includes('an agent may not send removeServer'), {
      what: 'the server rejects the request',
      seen: log,
    });
    expect((await s1.request({ method: 'GET', path: '/metrics' })).text).toMatch(
      /carillon_link_messages_forbidden_total [1-9]/,
    );
  } finally {
    await Promise.all(nodes.map((node) => node.dispose()));
    folder.remove();
  }
});
