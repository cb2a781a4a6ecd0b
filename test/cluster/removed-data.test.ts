import { renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { fewThreads, type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

const untilEnded = (node: NodeProcess): Promise<true> =>
  waitUntil(() => !node.running, { what: 'the node ends', seen: () => node.log.slice(-3_000) });

it('a node whose data is moved or deleted exits with its own code, and has its jobs when the data is back', async () => {
  await withNode({ flags: [fewThreads] }, async (node) => {
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'tick', schedule: '* * * * * *', executor_config: { command: 'true' } });
    await dkron.untilEnded('tick', 1);
    const data = path.join(node.dataDir, 'data');
    const aside = path.join(node.dataDir, 'aside');
    renameSync(data, aside);
    await untilEnded(node);
    expect(node.log).toContain(`stopped with exit code 83: ${data} was deleted, moved or unmounted while the node`);
    expect(node.log).toContain('ended: code 83, signal null');

    rmSync(data, { recursive: true, force: true });
    renameSync(aside, data);
    await node.boot();
    await dkron.untilEnded('tick', 2);
    // The executor, which writes to this folder all the time, may notice this first.
    rmSync(path.join(data, 'work'), { recursive: true });
    await untilEnded(node);
    expect(node.log).toContain(`stopped with exit code 83: ${data}/work was`);
  });
}, 120_000);
