import { expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { run } from './support/cli-process.ts';

it('carillon run prints a long output completely, although the servers only have its end', async () => {
  await withNode({ flags: [fewThreads] }, async (node) => {
    const job = { name: 'big', schedule: '@manually', executor: 'shell', executor_config: { command: 'seq 160000' } };
    await node.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
    const { code, out, error } = await run(node, node.dataDir, ['run', 'big']);
    const whole = Array.from({ length: 160_000 }, (_, at) => `${at + 1}\n`).join('');
    expect([code, out.length, out === whole]).toEqual([0, whole.length, true]);
    expect(error).not.toContain('missing');
  });
});
