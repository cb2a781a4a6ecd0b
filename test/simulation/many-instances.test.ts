import { describe, expect, it, vi } from 'vitest';
import { jobLimits } from '../../src/state/jobs/limits.ts';
import { Cluster, MEMBERS_SETTLE_MS } from './actions/harness/cluster.ts';

vi.setConfig({ testTimeout: 300_000 });

/** An action on all of them takes three commands. */
const HOSTS = 2 * jobLimits.instancesPerStep + 10;
const dump = { name: 'dump', schedule: '@manually', command: 'dump', per_node: true, tags: { kind: 'agent' } };

async function startFleet(): Promise<Cluster> {
  const cluster = await Cluster.start({ agents: 0, outbound: HOSTS });
  cluster.admitOutbound();
  await cluster.runFor(MEMBERS_SETTLE_MS);
  await cluster.apply([dump]);
  await cluster.runFor(3_000);
  expect(countInstances(cluster)).toBe(HOSTS);
  return cluster;
}

const countInstances = ({ server }: Cluster): number => server.read()?.lastKeys('jobIds', 'dump@', HOSTS).length ?? 0;
const hasRecord = ({ server }: Cluster, table: 'jobDeletions' | 'startingReruns'): boolean =>
  (server.read()?.lastKeys(table, '', 1).length ?? 0) > 0;

async function runOnAll(cluster: Cluster): Promise<void> {
  const before = cluster.starts.length;
  await cluster.must('run dump --detach --yes');
  await cluster.runUntil(() => cluster.starts.length === before + HOSTS);
  await cluster.runFor(5_000);
}

/** Sends a request, and crashes the server when the first of its commands has been applied. */
async function interrupt(cluster: Cluster, method: string, target: string, isBegun: () => boolean): Promise<void> {
  cluster.server.http.request(method, target, '', () => undefined);
  await cluster.runUntil(isBegun);
  cluster.server.crash();
  cluster.startHost('s1');
}

async function countAudited(cluster: Cluster, action: string): Promise<number> {
  const { text } = await cluster.request('GET', '/v1/audit');
  return text.split(`"${action}"`).length - 1;
}

/** What the deletion must keep for its undo. */
async function readResults(cluster: Cluster) {
  const { totals } = await cluster.ask<{ totals: object }>('GET', '/v1/jobs/dump/nodes');
  const listed = (await cluster.notDone()).map(({ job, state }) => `${job} ${state}`);
  return { totals, listed: listed.sort(), instances: countInstances(cluster) };
}

describe('a job with more instances than one command handles', () => {
  it('runs once on each host although the server fails, is stopped on each, and loses all its history', async () => {
    const cluster = await startFleet();
    await interrupt(cluster, 'POST', '/v1/jobs/dump/run', () => hasRecord(cluster, 'startingReruns'));
    await cluster.runFor(90_000);
    expect(cluster.starts.map(({ node, end }) => `${node} ${end}`).sort()).toEqual(
      cluster.agents.map((node) => `${node} success`).sort(),
    );

    cluster.script = () => ({ runMs: 3_600_000 });
    await runOnAll(cluster);
    const { stopped } = await cluster.ask<{ stopped: unknown[] }>('POST', '/v1/jobs/dump/stop?wait=true', {
      all: true,
    });
    expect(stopped).toHaveLength(HOSTS);
    expect(cluster.starts.filter(({ end }) => end === 'running')).toEqual([]);
    expect(await countAudited(cluster, 'execution_stopped')).toBe(1);

    expect(await cluster.ask('GET', '/v1/jobs/dump/executions')).not.toEqual([]);
    await cluster.ask('DELETE', '/v1/jobs/dump/executions');
    expect(await cluster.ask('GET', '/v1/jobs/dump/executions')).toEqual([]);
    expect(await countAudited(cluster, 'executions_deleted')).toBe(1);
  });

  it('is deleted completely, and an undo brings its failures back', async () => {
    const cluster = await startFleet();
    cluster.script = ({ node }) => ({ fails: node.endsWith('7') });
    await runOnAll(cluster);
    await cluster.runFor(60_000);
    const before = await readResults(cluster);
    expect(before).toMatchObject({ totals: { nodes: HOSTS, failed: HOSTS / 10 }, listed: { length: HOSTS / 10 } });
    const expectDeletion = async (): Promise<void> => {
      expect((await cluster.request('GET', '/v1/jobs/dump')).status).toBe(404);
      expect(countInstances(cluster)).toBe(0);
      expect(cluster.server.read()?.lastKeys('nodeTotals', 'dump', 1)).toEqual([]);
      expect(await cluster.notDone()).toEqual([]);
    };
    const expectUndo = async (target: string): Promise<void> => {
      await cluster.ask('POST', target);
      await cluster.runFor(5_000);
      expect(await readResults(cluster)).toEqual(before);
    };

    const messages = cluster.messages.length;
    await cluster.must('jobs delete dump --yes');
    await expectDeletion();
    expect(await countAudited(cluster, 'job_deleted')).toBe(1);
    await cluster.runFor(60_000);
    expect(JSON.stringify(cluster.messages.slice(messages))).not.toMatch(/succeeded|recovered/i);
    await expectUndo('/v1/jobs/dump/changes/latest/undo');

    await interrupt(cluster, 'DELETE', '/v1/jobs/dump', () => hasRecord(cluster, 'jobDeletions'));
    await cluster.runFor(60_000);
    await expectDeletion();
    expect(await countAudited(cluster, 'job_deleted')).toBe(2);
    await expectUndo('/v1/jobs/dump/changes/latest/undo');

    const { id } = await cluster.ask<{ id: string }>('POST', '/v1/bulk-changes', { action: 'delete', names: ['dump'] });
    await cluster.runUntil(() => hasRecord(cluster, 'jobDeletions'));
    const edit = await cluster.request('PUT', '/v1/jobs/dump', { ...dump, owner: 'billing' });
    expect(edit).toMatchObject({ status: 409, text: expect.stringContaining('dump is being deleted') });
    await cluster.runFor(20_000);
    await expectDeletion();
    await expectUndo(`/v1/bulk-changes/${id}/undo`);
  });
});
