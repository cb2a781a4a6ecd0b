import path from 'node:path';
import { expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

it('a node runs jobs on a drive of Windows, even if a scanner holds its journal', { timeout: 180_000 }, async () => {
  const folder = new TemporaryFolder();
  const NODE_OPTIONS = `--require ${JSON.stringify(path.join(import.meta.dirname, 'support/windows/drive.cjs'))}`;
  await withNode({ flags: [fewThreads], env: { NODE_OPTIONS, SCANNER: `${folder.path}/held` } }, async (node) => {
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'hello', executor_config: { command: 'echo hello' } });
    await dkron.run('hello', '?wait');

    folder.write('held', 'journal.next');
    await node.restart();
    await dkron.run('hello', '?wait');

    await node.stop();
    folder.write('held', 'journal.next journal');
    const booted = node.boot();
    await waitUntil(() => /such as a virus scanner.*until it is closed/.test(node.log), {
      what: 'the log names the cause',
      seen: () => node.log,
    });
    folder.delete('held');
    await booted;
    await waitUntil(
      async () => (await node.request({ method: 'POST', path: '/v1/jobs/hello/run?wait' })).status === 200,
      {
        what: 'the node runs jobs again',
      },
    );
    expect(await dkron.executions('hello')).toMatchObject(Array(3).fill({ success: true }));
  });
  folder.remove();
});
