import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

/** Does the same as the upgrade of a package: it stops the node, and continues when the node has ended. */
const upgrade = (pid: number, folder: string, signal = 'TERM'): string =>
  `kill -${signal} ${pid}; while kill -0 ${pid} 2>/dev/null; do sleep 0.1; done; echo configured > ${folder}/configured`;

it('a stopping node logs the name of a running job that itself waits for the node to stop', {
  timeout: 90_000,
}, async () => {
  const folder = new TemporaryFolder();
  await withNode({ flags: [fewThreads] }, async (node) => {
    const dkron = new DkronClient(node);
    await dkron.create({
      name: 'upgrade',
      executor_config: { command: upgrade(node.pid, folder.path), shell: 'true' },
    });
    await dkron.run('upgrade');
    await waitUntil(() => node.log.includes('THE NODE WAITS FOR ITS RUNNING JOBS before it stops: upgrade.'), {
      what: 'the log names the job',
      seen: () => node.log,
    });
    expect(node.log).not.toContain('recover --alone');
    await node.kill();
    await waitUntil(() => existsSync(`${folder.path}/configured`), { what: 'the job continues' });
  });
  folder.remove();
});

it('a job in a keeper can restart its own node, which then reports its success', {
  ...needsProc,
  timeout: 90_000,
}, async () => {
  const folder = new TemporaryFolder();
  await withNode({ flags: [fewThreads, '--keep-jobs'] }, async (node) => {
    const dkron = new DkronClient(node);
    const command = upgrade(node.pid, folder.path, 'USR2');
    await dkron.create({ name: 'upgrade', executor_config: { command, shell: 'true' } });
    await dkron.run('upgrade');
    await node.exited();
    expect(node.log).not.toContain('THE NODE WAITS');
    await node.boot();
    expect(await dkron.untilEnded('upgrade', 1)).toMatchObject([{ success: true }]);
  });
  folder.remove();
});
