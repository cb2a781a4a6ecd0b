import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { allLooks, takePicture } from './support/pictures.ts';

describe('the page of a node', needsBrowser, () => {
  const { node, visit, create } = startInterface();

  it('finds a job, and repeats its failed run', async () => {
    const job = { name: 'import', latest_only: false, retries: 2, retry: { interval: '1ms' } };
    await create({ ...job, executor_config: { command: 'false' } }, { name: 'report', schedule: '@daily' });
    await node().request({ method: 'POST', path: '/v1/jobs/import/planned-runs', body: '{"at": "1s"}' });
    const address = `/ui/nodes/${node().name}`;
    for (const [look, size] of allLooks)
      await visit(
        address,
        async (page) => {
          await page.getByRole('button', { name: 'Rerun import' }).waitFor();
          expect(await barriersOf(page, `node, ${look}`)).toEqual([]);
          await takePicture(page, `node-${look}`);
        },
        size,
      );
    await create({ ...job, executor_config: { command: 'true' } });
    await visit(address, async (page) => {
      const names = page.locator('td.lead');
      await expect.poll(() => names.allTextContents()).toEqual(['import', 'report']);
      await page.getByLabel('Find a job').pressSequentially('imp');
      await expect.poll(() => names.allTextContents()).toEqual(['import']);
      await page.getByRole('button', { name: 'Rerun import' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Start' }).click();
      await page.getByRole('link', { name: 'Succeeded' }).waitFor();
      await names.getByRole('link').click();
      // The three failed attempts are one row.
      await expect
        .poll(() => page.locator('table.runs tbody tr').allTextContents())
        .toEqual([expect.stringMatching(/^Succeeded/), expect.stringMatching(/^Failed.*attempt 3/i)]);
    });
  });

  it('repeats all failed runs of a job with more than the page lists, and that of an instance', async () => {
    const reminder = { name: 'reminder', latest_only: false };
    const sync = { name: 'sync', per_node: true, tags: { node: node().name } };
    const failing = { executor_config: { command: 'false' } };
    const schedule = `@at ${new Date(Date.now() + 10_000).toISOString()}`;
    await create({ ...sync, ...failing, schedule }, { ...reminder, ...failing });
    for (let count = 0; count < 25; count += 1)
      await node().request({ method: 'POST', path: '/v1/jobs/reminder/planned-runs', body: '{"at": "1s"}' });
    await visit(`/ui/nodes/${node().name}`, async (page) => {
      const instance = page.getByRole('button', { name: /^Rerun sync/ });
      await page.getByRole('link', { name: '25 runs' }).waitFor();
      await instance.waitFor();
      await create(reminder, { ...sync, schedule });
      for (const button of [page.getByRole('button', { name: 'Rerun reminder' }), instance]) {
        await button.click();
        await page.getByRole('dialog').getByRole('button', { name: 'Start' }).click();
        await page.getByRole('dialog').waitFor({ state: 'hidden' });
        await button.waitFor({ state: 'detached' });
      }
    });
  });
});
