import { expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { DkronClient } from './support/dkron-client.ts';

it('a server runs jobs under ulimit -v 32000000', { ...needs('prlimit'), timeout: 120_000 }, async () => {
  await withNode({ startedBy: ['prlimit', `--as=${32_000_000 * 1_024}`] }, async (node) => {
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'shell', executor_config: { command: 'echo hello' } });
    await dkron.create({
      name: 'http',
      executor: 'http',
      executor_config: { method: 'GET', url: `${node.url}/health` },
    });
    for (const name of ['shell', 'http']) {
      await dkron.run(name, '?wait');
      expect(await dkron.executions(name)).toMatchObject([{ success: true }]);
    }
  });
});
