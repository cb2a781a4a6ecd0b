import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';

const program = path.resolve(import.meta.dirname, '../../dist/bundle/actors/main.js');
const dataOf = (node: NodeProcess): string => path.join(node.dataDir, 'data');
const recover = (node: NodeProcess, ...args: readonly string[]): ReturnType<typeof spawnSync> =>
  spawnSync(process.execPath, [program, 'recover', '--data-dir', dataOf(node), ...args], { encoding: 'utf8' });

describe('servers that have lost data', () => {
  let nodes: readonly NodeProcess[] = [];

  beforeAll(async () => {
    nodes = await NodeProcess.startCluster({ servers: 3, flags: [fewThreads] });
  }, 120_000);

  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.dispose()));
  });

  const untilLogged = (node: NodeProcess, text: string, from = 0): Promise<boolean> =>
    waitUntil(async () => (node.log.includes(text, from) ? true : undefined), {
      what: `${node.name} logs ${text}`,
      seen: () => node.log,
      deadlineMs: 60_000,
    });
  const leader = (among: readonly NodeProcess[]): Promise<NodeProcess> =>
    waitUntil(
      async () => {
        for (const node of among) {
          const answer = await node.request({ method: 'GET', path: '/v1/isleader' }).catch(() => null);
          if (answer?.status === 200) return node;
        }
        return undefined;
      },
      { what: 'a server is the leader', deadlineMs: 60_000 },
    );

  it('servers that have lost data can rejoin with `recover --rejoin`, or continue without the others with a peers.json', {
    timeout: 240_000,
  }, async () => {
    const first = await leader(nodes);
    const body = JSON.stringify({ name: 'kept', schedule: '@yearly', executor: 'shell' });
    expect((await first.request({ method: 'POST', path: '/v1/jobs', body })).status).toBe(201);
    await untilLogged(first, '"voters":"s1 s2 s3"');

    // Replaces a data directory with a copy. The server must not vote with this data, and must not be repaired without
    // the others.
    const [copied, other] = nodes.filter((node) => node !== first);
    if (copied === undefined || other === undefined) throw new Error('there must be three servers');
    await copied.stop();
    cpSync(dataOf(copied), `${dataOf(copied)}.copy`, { recursive: true });
    rmSync(dataOf(copied), { recursive: true });
    renameSync(`${dataOf(copied)}.copy`, dataOf(copied));
    await expect(copied.boot()).rejects.toThrow(/recover --rejoin/);
    expect(recover(copied, '--skip-index', '1', '--yes')).toMatchObject({ status: 3 });
    expect(recover(copied, '--rejoin', '--yes')).toMatchObject({ status: 0 });
    const loggedBefore = copied.log.length;
    await copied.boot();
    await untilLogged(copied, '"voters":"s1 s2 s3"', loggedBefore);

    // Two of the three servers are lost permanently.
    await Promise.all([first.stop('SIGKILL'), other.stop('SIGKILL'), copied.stop()]);
    const peers = path.join(dataOf(copied), 'raft', 'peers.json');
    mkdirSync(path.dirname(peers));
    writeFileSync(peers, JSON.stringify([{ id: copied.name, address: '127.0.0.1:6868' }]));
    await copied.boot();
    expect(existsSync(peers)).toBe(false);
    await leader([copied]);
    expect((await copied.request({ method: 'GET', path: '/v1/jobs/kept' })).status).toBe(200);
  });
});
