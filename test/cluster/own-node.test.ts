import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

/** Does the same as the upgrade of a package: it stops the node, and continues when the node has ended. */
const upgrade = (pid: number, folder: string): string =>
  `kill -TERM ${pid}; while kill -0 ${pid} 2>/dev/null; do sleep 0.1; done; echo configured > ${folder}/configured`;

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

it('a node stops if a detached job restarts it', { ...needs('setsid'), timeout: 90_000 }, async () => {
  const folder = new TemporaryFolder();
  await withNode({ flags: [fewThreads] }, async (node) => {
    const dkron = new DkronClient(node);
    const untilJobHasEnded = `while [ ! -e ${folder.path}/ended ]; do sleep 0.1; done`;
    folder.write('upgrade.sh', `${untilJobHasEnded}; ${upgrade(node.pid, folder.path)}`);
    const command = `setsid -f sh ${folder.path}/upgrade.sh > ${folder.path}/upgrade.log 2>&1`;
    await dkron.create({ name: 'upgrade', executor_config: { command } });
    await dkron.run('upgrade', '?wait');
    folder.write('ended', '');
    const configured = `${folder.path}/configured`;
    await waitUntil(() => existsSync(configured) && readFileSync(configured, 'utf8') === 'configured\n', {
      what: 'the node has ended',
      deadlineMs: 60_000,
      seen: () => node.log,
    });
    expect(node.log).not.toContain('THE NODE WAITS');
    await node.boot();
    expect(await dkron.executions('upgrade')).toMatchObject([{ success: true }]);
  });
  folder.remove();
});
