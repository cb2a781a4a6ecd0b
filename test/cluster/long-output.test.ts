import { expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { run } from './support/cli-process.ts';

it('carillon run prints a long output completely, or says how much is missing', async () => {
  await withNode({ flags: [fewThreads] }, async (node) => {
    const job = { name: 'big', schedule: '@manually', executor: 'shell', executor_config: { command: 'seq 60000' } };
    await node.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
    const { code, out, error } = await run(node, node.dataDir, ['run', 'big']);
    const missing = Number(/([\d,]+) bytes of the output are missing/.exec(error)?.[1]?.replaceAll(',', '') ?? 0);
    const whole = Array.from({ length: 60_000 }, (_, at) => `${at + 1}\n`).join('');
    // If the client is too slow, a note takes the place of the skipped bytes. It may add a line break before itself.
    const parts = out.split(/^\[carillon: \d+ bytes were skipped\]\n/m);
    const addedBytes = parts.join('').length + missing - whole.length;
    expect([code, out.slice(-12)]).toEqual([0, whole.slice(-12)]);
    expect(addedBytes).toBeGreaterThanOrEqual(0);
    expect(addedBytes).toBeLessThan(parts.length);
  });
});
