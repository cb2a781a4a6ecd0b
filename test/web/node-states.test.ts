import { describe, expect, it } from 'vitest';
import { call } from '../cluster/support/outbound.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

describe('the state of a job on the page of a node', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => ['--tag', 'role=db']);

  it('is Dismissed, and not the last result, after its failed run was dismissed', async () => {
    const due = new Date(Date.now() + 3_000);
    const schedule = `${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * *`;
    await create({
      name: 'export',
      schedule,
      timezone: 'UTC',
      tags: { role: 'db' },
      executor_config: { command: 'false' },
    });
    const dismiss = () => call<{ runs: number }>(node(), 'POST', '/v1/not-repeated-runs/dismiss', { selector: {} });
    await expect.poll(async () => (await dismiss()).runs).toBe(1);
    await visit(`/ui/nodes/${node().name}`, async (page) => {
      await page.getByRole('row', { name: /^export Dismissed/ }).waitFor();
    });
  });
});
