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

  it('is the verdict of the server, even if the last result has succeeded', async () => {
    await create({ name: 'report', schedule: '@daily', tags: { role: 'db' } });
    await call(node(), 'POST', '/v1/jobs/report/runs?wait=60');
    await visit(`/ui/nodes/${node().name}`, async (page) => {
      await page.getByRole('row', { name: /^report Succeeded/ }).waitFor();
      await page.route('**/v1/members/*/work*', async (route) => {
        const work = await (await route.fetch()).json();
        await route.fulfill({ json: { ...work, states: [{ job: 'report', state: 'failed', title: 'Failed' }] } });
      });
      await page.reload();
      await page.getByRole('row', { name: /^report Failed/ }).waitFor();
    });
  });
});
