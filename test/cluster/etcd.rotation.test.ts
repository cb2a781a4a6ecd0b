import { rm } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { EtcdServer } from '../support/services/etcd.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { leaderOf } from './support/fleet/leader.ts';

describe('three servers with their log in etcd', needs('etcd'), () => {
  const etcd = new EtcdServer();
  let nodes: NodeProcess[] = [];

  beforeAll(async () => {
    await etcd.start();
    nodes = await NodeProcess.startCluster({ servers: 3, flags: [fewThreads, ...etcd.flags] });
    await new DkronClient(await leaderOf(nodes)).create({
      name: 'bell',
      schedule: '@every 1s',
      executor_config: { command: 'echo' },
      tags: { dc: 'dc1:1' },
    });
  }, 90_000);

  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.dispose()));
    await etcd.stop();
  });

  const successes = async (node: NodeProcess): Promise<number> =>
    (await new DkronClient(node).job('bell')).success_count;

  async function expectFurtherRuns(node: NodeProcess): Promise<void> {
    const before = await successes(node);
    await waitUntil(async () => (await successes(node)) > before + 1, {
      what: `${node.name} reports further runs of the job`,
    });
  }

  it('servers with their log in etcd keep running jobs after the leader dies, even if it restarts without its data', async () => {
    const leader = await leaderOf(nodes);
    await expectFurtherRuns(leader);
    const before = await successes(leader);
    await leader.kill();
    await expectFurtherRuns(await leaderOf(nodes));
    await rm(path.join(leader.dataDir, 'data'), { recursive: true });
    await leader.boot();
    expect(await successes(leader)).toBeGreaterThan(before);
  }, 60_000);

  it('there is no leader while etcd hangs, and pending requests are completed when etcd responds again', async () => {
    const asked = await leaderOf(nodes);
    etcd.pause();
    const created = new DkronClient(asked).create({ name: 'asked-meanwhile' });
    const hasSteppedDown = async () => (await asked.request({ method: 'GET', path: '/v1/isleader' })).status !== 200;
    await waitUntil(hasSteppedDown, { what: 'the node is no longer the leader' });
    etcd.goOn();
    await created;
    await expectFurtherRuns(await leaderOf(nodes));
  }, 60_000);

  it('a backup moves jobs from a node with its log on disk to a cluster with its log in etcd, and back', async () => {
    const leader = await leaderOf(nodes);
    const own = await NodeProcess.start({ flags: [fewThreads] });
    nodes.push(own);
    await new DkronClient(own).create({ name: 'from-its-own-log' });
    const before = await successes(leader);
    const copyJobs = async (from: NodeProcess, to: NodeProcess): Promise<void> => {
      const backup = await from.request({ method: 'GET', path: '/v1/backup' });
      const restored = await to.request({ method: 'POST', path: '/v1/restore', body: backup.bytes });
      expect([backup.status, restored.status, restored.text]).toEqual([
        200,
        200,
        expect.stringContaining('"failed":[]'),
      ]);
    };
    await copyJobs(own, leader);
    await copyJobs(leader, own);
    const names = ['asked-meanwhile', 'bell', 'from-its-own-log'];
    for (const node of [own, leader]) expect(await new DkronClient(node).jobNames()).toEqual(names);
    expect(await successes(own)).toBeGreaterThanOrEqual(before);
  }, 60_000);
});

it('jobs whose output exceeds the quota of etcd keep running if etcd is compacted as documented', {
  ...needs('etcd'),
  timeout: 300_000,
}, async () => {
  const outputBytes = 4_000_000;
  const runs = 30;
  // The documented retention of 5 minutes and quota of 8 GiB, at a smaller scale.
  const flags = ['--auto-compaction-mode=periodic', '--auto-compaction-retention=1s'];
  const etcd = new EtcdServer('http', [...flags, `--quota-backend-bytes=${0.8 * runs * outputBytes}`]);
  await etcd.start();
  try {
    await withNode({ flags: [fewThreads, `--output-limit=${outputBytes}`, ...etcd.flags] }, async (node) => {
      const dkron = new DkronClient(node);
      const command = `head -c ${outputBytes} /dev/urandom | base64 -w 0`;
      await dkron.create({ name: 'much', executor_config: { command }, retention: { count: 1 } });
      for (let run = 0; run < runs; run += 1) await dkron.run('much', '?wait');
      expect(await dkron.job('much')).toMatchObject({ success_count: runs, error_count: 0 });
    });
  } finally {
    await etcd.stop();
  }
});
