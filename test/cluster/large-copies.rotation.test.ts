import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { EtcdServer } from '../support/services/etcd.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { leaderOf } from './support/fleet/leader.ts';
import { withLimits } from './support/lowered-limits.ts';

const read = async (node: NodeProcess, path: string): Promise<string> =>
  (await node.request({ method: 'GET', path })).text;
const countLines = (node: NodeProcess, line: string): number => node.log.split(line).length - 1;
const until = (node: NodeProcess, what: string, check: () => boolean | Promise<boolean>) =>
  waitUntil(check, { what, deadlineMs: 120_000, seen: () => node.log });

describe('a server whose snapshots in etcd may have 2 MB', { ...needs('etcd'), timeout: 400_000 }, () => {
  const saved = 'saved a snapshot of the state in etcd';
  /** Each run adds 5 % of the limit to the state. */
  const job = { name: 'wordy', executor_config: { command: 'head -c 100000 /dev/urandom' } };

  async function startEtcd(): Promise<EtcdServer> {
    const etcd = new EtcdServer();
    onTestFinished(() => etcd.stop());
    await etcd.start();
    return etcd;
  }

  async function startServer(endpoint: string): Promise<NodeProcess> {
    const env = withLimits({ etcdSnapshotBytes: 2_000_000, compactedBytes: 500_000, snapshotPartBytes: 200_000 });
    const node = await NodeProcess.start({ env, flags: [fewThreads, '--log=etcd', `--etcd-endpoints=${endpoint}`] });
    onTestFinished(() => node.dispose());
    await new DkronClient(node).create(job);
    return node;
  }

  async function run(node: NodeProcess, times: number): Promise<void> {
    for (let left = times; left > 0; left -= 1) await new DkronClient(node).run(job.name, '?wait');
  }

  async function expectRecovery(node: NodeProcess, runs: number): Promise<void> {
    await node.kill();
    await rm(join(node.dataDir, 'data'), { recursive: true });
    await node.boot();
    expect(await new DkronClient(node).job(job.name)).toMatchObject({ success_count: runs });
  }

  it('has a problem from 80 %, leaves no parts, and saves its state again after a lower retention', async () => {
    const etcd = await startEtcd();
    const node = await startServer(etcd.endpoint);
    const shownPercent = async (): Promise<number> =>
      Number(/The state has (\d+) %/.exec(await read(node, '/v1/problems'))?.[1] ?? 0);
    await run(node, 17);
    await until(node, 'the problem is open', async () => (await shownPercent()) >= 80);
    expect(await shownPercent()).toBeLessThan(100);
    await run(node, 25);
    await until(node, 'a snapshot is refused', () => node.log.includes('too large for a snapshot'));
    const folders = new Set((await etcd.keys('state/')).map((key) => key.split('/')[1]));
    expect([...folders]).toEqual([expect.stringMatching(/^\d+$/), 'manifest']);
    const before = countLines(node, saved);
    await new DkronClient(node).create({ ...job, retention: { count: 2 } });
    await until(node, 'a snapshot is saved', () => countLines(node, saved) > before);
    await until(node, 'the problem has ended', async () => (await shownPercent()) === 0);
    await expectRecovery(node, 42);
  });

  it('repeats a part whose response does not arrive in time', async () => {
    const etcd = await startEtcd();
    const writtenParts: string[] = [];
    const proxy = createServer(async (incoming, outgoing) => {
      const body = await text(incoming);
      const key = atob(/put":\{"key":"([^"]+)"/i.exec(body)?.[1] ?? '');
      const isPart = /\/state\/\d+\/\d/.test(key);
      if (isPart) writtenParts.push(key);
      const isWithheld = isPart && writtenParts.length === 2;
      const forwarded = request(etcd.endpoint + incoming.url, { method: incoming.method }, (response) => {
        if (!isWithheld) response.pipe(outgoing.writeHead(response.statusCode ?? 502));
      });
      outgoing.once('close', () => forwarded.destroy());
      forwarded.on('error', () => outgoing.destroy()).end(body);
    });
    const [port] = await freePorts(1);
    await once(proxy.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => proxy.close().closeAllConnections());
    const node = await startServer(`http://127.0.0.1:${port}`);
    await run(node, 7);
    await until(node, 'a snapshot is saved', () => node.log.includes(saved));
    expect(writtenParts.length).toBeGreaterThan(2);
    expect(writtenParts[2]).toBe(writtenParts[1]);
    expect(node.log).not.toContain('could not save');
    await expectRecovery(node, 7);
  });
});

it('a slow server catches up with one copy that takes twice snapshotMs, while the log advances', {
  timeout: 400_000,
}, async () => {
  const snapshotMs = 5_000;
  const env = withLimits({ snapshotMs, snapshotPartBytes: 1, retainedEntries: 20, compactedEntries: 10 });
  const nodes = await NodeProcess.startCluster({
    servers: 3,
    flags: [fewThreads, '--raft-multiplier=5'],
    ownOptions: () => ({ env }),
  });
  for (const node of nodes) onTestFinished(() => node.dispose());
  const leader = await leaderOf(nodes);
  const slow = nodes.find((node) => node !== leader) ?? expect.unreachable();
  let jobs = 0;
  const writeUntil = async (isDone: () => boolean): Promise<void> => {
    for (; !isDone(); jobs += 1) await new DkronClient(leader).create({ name: `job-${jobs}` });
  };
  const percent = async (): Promise<number> =>
    Number(/"copied_percent": ?(\d+)/.exec(await read(leader, '/v1/servers'))?.[1]);
  const sentBytes = async (): Promise<number> =>
    Number(/^carillon_snapshot_sent_bytes\S* (\d+)/m.exec(await read(leader, '/metrics'))?.[1] ?? 0);
  await slow.kill();
  await writeUntil(() => jobs === 1_000);

  // The percentage stays 0 until the leader has measured the snapshot. With these tiny parts, that can take longer than
  // the whole copy, so only the sent bytes show when to stop the server again.
  const slowDown = async (): Promise<void> => {
    await until(slow, 'the copy has begun', async () => (await sentBytes()) > 0);
    for (const endMs = performance.now() + 2 * snapshotMs; performance.now() < endMs; ) {
      process.kill(slow.pid, 'SIGSTOP');
      const resumeMs = performance.now() + 1_500;
      await writeUntil(() => performance.now() >= resumeMs);
      const bytesBefore = await sentBytes();
      const shownPercent = await percent();
      process.kill(slow.pid, 'SIGCONT');
      expect(shownPercent).toBeLessThan(100);
      await until(slow, 'the copy makes progress', async () => (await sentBytes()) > bytesBefore);
    }
  };
  await Promise.all([slow.boot(), slowDown()]);
  await until(slow, 'it has all jobs', async () => (await new DkronClient(slow).jobNames()).length === jobs);
  expect([countLines(slow, 'copying a snapshot'), countLines(slow, 'copied the state')]).toEqual([1, 1]);
});
