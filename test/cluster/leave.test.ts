import { expect, it } from 'vitest';
import { fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

it('a node exits with code 0 after a leave request, and has all its data after a restart', {
  timeout: 60_000,
}, async () => {
  await withNode({ flags: [fewThreads] }, async (node) => {
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'job1', executor_config: { command: 'true' } });
    const answer = await node.request({ method: 'POST', path: '/v1/leave' });
    expect(answer.status).toBe(200);
    await waitUntil(() => !node.running, { what: 'the process ends', seen: () => node.log });
    expect(node.log).toMatch(/ended: code 0, signal null/);
    await node.boot();
    expect(await dkron.jobNames()).toEqual(['job1']);
  });
});

it('a drained leader gives up its vote and exits, and the other servers continue to run jobs', {
  timeout: 120_000,
}, async () => {
  const nodes = await NodeProcess.startCluster({ servers: 3, flags: [fewThreads] });
  try {
    const isLeader = async (node: NodeProcess): Promise<boolean> =>
      (await node.request({ method: 'GET', path: '/v1/isleader' })).status === 200;
    const leader = await waitUntil(
      async () => {
        for (const node of nodes) if (await isLeader(node)) return node;
        return null;
      },
      { what: 'a server is the leader' },
    );
    const [other] = nodes.filter((node) => node !== leader);
    if (other === undefined) throw new Error('there must be other servers');
    const body = JSON.stringify({
      name: 'job1',
      schedule: '@manually',
      executor: 'shell',
      executor_config: { command: 'true' },
    });
    expect((await other.request({ method: 'POST', path: '/v1/jobs', body })).status).toBe(201);
    const drained = await other.request({ method: 'POST', path: `/v1/members/${leader.name}/drain` });
    expect([drained.status, drained.text]).toEqual([202, `{"draining":"${leader.name}"}`]);
    await waitUntil(() => !leader.running, {
      what: 'the drained server exits',
      deadlineMs: 60_000,
      seen: () => leader.log,
    });
    expect(leader.log).toMatch(/ended: code 0, signal null/);
    const servers = await waitUntil(
      async () => {
        const { text } = await other.request({ method: 'GET', path: '/v1/servers' });
        const { servers: left } = JSON.parse(text) as { readonly servers: readonly { readonly voter: boolean }[] };
        return left.length === 2 ? left : null;
      },
      { what: 'two servers are left', deadlineMs: 30_000, seen: () => other.log },
    );
    expect(servers.every(({ voter }) => voter)).toBe(true);
    expect((await other.request({ method: 'DELETE', path: '/v1/jobs/job1' })).status).toBe(200);
  } finally {
    await Promise.all(nodes.map((node) => node.dispose()));
  }
});

it('the last of three servers becomes leader if the other two are drained at the same time', {
  timeout: 120_000,
}, async () => {
  const nodes = await NodeProcess.startCluster({ servers: 3, flags: [fewThreads] });
  try {
    const [first, ...removed] = nodes;
    if (first === undefined) throw new Error('there must be three servers');
    const drain = (node: NodeProcess) => node.request({ method: 'POST', path: `/v1/members/${node.name}/drain` });
    const answers = await Promise.all(removed.map(drain));
    expect(answers.map(({ status }) => status)).toEqual([202, 202]);
    for (const node of removed) {
      await waitUntil(() => !node.running, { what: `${node.name} ends`, deadlineMs: 60_000, seen: () => node.log });
    }
    await new DkronClient(first).create({ name: 'job1', executor_config: { command: 'true' } });
    expect((await first.request({ method: 'GET', path: '/v1/isleader' })).status).toBe(200);
  } finally {
    await Promise.all(nodes.map((node) => node.dispose()));
  }
});
