import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { cli } from '../support/cli/cli.ts';
import {
  acceptsNodes,
  fewThreads,
  type NodeOptions,
  NodeProcess,
  withNode,
} from '../support/processes/node-process.ts';
import { onlyInFull } from '../support/sample.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';

let folder: TemporaryFolder;
beforeEach(() => {
  folder = new TemporaryFolder();
});
afterEach(() => folder.remove());

/**
 * Runs a server, and returns an archive of its data directory, which can be used to start a node with another
 * configuration.
 */
async function dataOf(options: NodeOptions, use: (node: NodeProcess) => Promise<void>): Promise<string> {
  let archive = '';
  await withNode({ ...options, flags: [fewThreads] }, async (node) => {
    await use(node);
    await node.stop();
    archive = await archiveOf(node);
  });
  return archive;
}

async function archiveOf({ dataDir }: NodeProcess): Promise<string> {
  const archive = path.join(folder.path, `${path.basename(dataDir)}.tar.gz`);
  await promisify(execFile)('tar', ['-czf', archive, '-C', path.join(dataDir, 'data'), '.']);
  return archive;
}

const members = async (node: NodeProcess, ...args: string[]): Promise<string> => {
  const { exitCode, out, error } = await cli(['nodes', '--api', node.url, ...args]);
  expect(exitCode, error).toBe(0);
  return out + error;
};

it('a server that was restarted as an agent of another cluster gets no jobs until it is adopted, and then stays there', {
  ...onlyInFull,
  timeout: 120_000,
}, async () => {
  const work = { schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } };
  const dataArchive = await dataOf({ name: 'a1' }, async (node) => {
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'own', ...work });
    await dkron.run('own');
    await dkron.untilEnded('own', 1);
  });
  await withNode({ name: 's1', flags: [fewThreads, acceptsNodes] }, async (server) => {
    const flags = [fewThreads, '--profile=local', '--retry-interval=500ms', `--retry-join=${server.gossipAddress}`];
    const agent = await NodeProcess.start({ name: 'a1', isAgent: true, dataArchive, flags });
    try {
      const why = 'a1 receives no jobs, because it belongs to another cluster';
      await waitUntil(async () => (await members(server)).includes(why), { what: 'the reason is shown' });
      // Only this line is checked. The others may vary, because the leader may have to be elected again.
      expect(await members(server, '--adopt', 'a1')).toContain('a1 now runs jobs for this cluster');
      expect(await members(server)).not.toContain(why);
      const dkron = new DkronClient(server);
      await dkron.create({ name: 'there', ...work, tags: { node: 'a1' } });
      await dkron.run('there');
      expect(await dkron.untilEnded('there', 1)).toMatchObject([{ node_name: 'a1', success: true }]);

      // As a server, the node would return to its old cluster, so it refuses to start until its old log is set aside.
      await agent.stop();
      const address = `--bind-addr=${agent.gossipAddress}`;
      const asServer = ['agent', '--server', '--node-name=a1', '--data-dir=data', address, acceptsNodes, ...flags];
      const advice = 'carillon recover --rejoin --data-dir ';
      expect(await run(agent, agent.dataDir, asServer)).toMatchObject({
        code: 1,
        error: expect.stringContaining(`stopped with exit code 1: this node belongs to the cluster that adopted it`),
      });
      const look = await run(agent, agent.dataDir, ['recover', '--data-dir=data']);
      expect(look).toMatchObject({ code: 3, error: expect.stringContaining(advice) });
      expect((await run(agent, agent.dataDir, ['recover', '--rejoin', '--data-dir=data', '--yes'])).code).toBe(0);
      await withNode({ name: 'a1', dataArchive: await archiveOf(agent), flags }, async (node) => {
        const jobs = new DkronClient(node);
        await waitUntil(async () => (await jobs.jobNames()).includes('there'), { what: 'a1 has the jobs of s1' });
        expect(await jobs.jobNames()).toEqual(['there']);
        await jobs.run('there');
        expect(await jobs.untilEnded('there', 2)).toMatchObject([{ success: true }, { success: true }]);
      });
    } finally {
      await agent.dispose();
    }
  });
});

it('a server that was restarted with a different TZ uses the time zone of its cluster, and logs a warning', async () => {
  const dataArchive = await dataOf({ env: { TZ: 'Asia/Tokyo' } }, async (node) => {
    const follows = 'Schedules without a time zone use Asia/Tokyo';
    await waitUntil(async () => (await members(node)).includes(follows), { what: 'the cluster has a time zone' });
  });
  await withNode({ dataArchive, flags: [fewThreads], env: { TZ: 'Europe/Berlin' } }, async (node) => {
    expect(await members(node)).toContain('use Asia/Tokyo');
    expect(node.log).toContain('the time zone of this server differs from that of the cluster');
    await cli(['settings', '--api', node.url, '--timezone', 'Europe/Berlin']);
    expect(await members(node)).toContain('use Europe/Berlin');
  });
});
