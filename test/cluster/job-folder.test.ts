import { existsSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

it("a job that cleans up leaves a new node's data alone, and an existing node has a problem until its folder is chosen", {
  timeout: 180_000,
}, async () => {
  await withNode({ flags: [fewThreads], env: { CARILLON_JOB_DIR_DEFAULT: '' } }, async (node) => {
    const dkron = new DkronClient(node);
    const folder = realpathSync(node.dataDir);
    const command = 'touch litter && find . -type f -delete && pwd';
    await dkron.create({ name: 'clean', executor_config: { command } });
    await dkron.run('clean');
    expect(await dkron.untilEnded('clean', 1)).toMatchObject([{ success: true, output: `${folder}/carillon.jobs\n` }]);
    expect(readdirSync(path.join(folder, 'carillon.jobs'))).toEqual([]);
    expect(existsSync(path.join(folder, 'data/state/data.mdb'))).toBe(true);

    await node.stop();
    rmSync(path.join(folder, 'data/first-release'));
    await node.boot();
    await dkron.create({ name: 'where', executor_config: { command: 'pwd' } });
    await dkron.run('where');
    expect(await dkron.untilEnded('where', 1)).toMatchObject([{ output: `${folder}\n` }]);
    const problems = async (): Promise<string> => (await node.request({ method: 'GET', path: '/v1/problems' })).text;
    await waitUntil(async () => (await problems()).includes('"risk"'), { what: 'the problem', deadlineMs: 60_000 });
    expect(await problems()).toMatch(/can delete the data of n0, because jobs start in .*--job-dir.*--data-dir/);

    await node.stop();
    await node.boot(['--job-dir=.']);
    await waitUntil(async () => !(await problems()).includes('"risk"'), { what: 'its end', deadlineMs: 60_000 });
  });
});
