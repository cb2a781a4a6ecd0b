import { expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';

it('a node writes its metrics to stderr on SIGUSR1, instead of opening the debugger port of Node.js', async () => {
  await withNode({}, async (node) => {
    process.kill(node.pid, 'SIGUSR1');
    await waitUntil(() => /^carillon_http_answers_total\S* \d+$/m.test(node.log), {
      what: 'the metrics are written',
      seen: () => node.log,
    });
    expect(node.log).not.toContain('Debugger listening');
    expect((await node.request({ method: 'GET', path: '/health' })).status).toBe(200);
    expect(await node.stop()).toEqual({ code: 0, signal: null });
  });
});
