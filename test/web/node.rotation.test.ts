import type { Locator } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, showAs } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { allLooks, takePicture } from './support/pictures.ts';

describe('the page of a node', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => [acceptsNodes]);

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
        await page
          .getByRole('dialog')
          .getByRole('button', { name: /^(?:Start|Rerun 25 runs)$/ })
          .click();
        await page.getByRole('dialog').waitFor({ state: 'hidden' });
        await button.waitFor({ state: 'detached' });
      }
    });
  });

  it('says that a rerun includes other nodes, in a button that neither covers a long name nor leaves its row', async () => {
    const flags = [fewThreads, `--retry-join=${node().gossipAddress}`];
    const agent = await NodeProcess.start({ name: 'web-1', isAgent: true, flags });
    onTestFinished(() => agent.dispose());
    await create({ name: 'probe', tags: { node: agent.name } });
    const probe = () => node().request({ method: 'POST', path: '/v1/jobs/probe/run?wait' });
    await waitUntil(async () => (await probe()).status === 200, { what: 'the agent runs jobs' });
    const name = 'rotate_the_access_logs_of_all_sites';
    await create({ name, tags: { region: 'global' }, latest_only: false, executor_config: { command: 'false' } });
    await node().request({ method: 'POST', path: `/v1/jobs/${name}/planned-runs`, body: '{"at": "1s"}' });
    await visit(`/ui/nodes/${node().name}`, async (page) => {
      const button = page.getByRole('button', { name: `Rerun ${name} on failed nodes` });
      const link = page.getByRole('link', { name, exact: true });
      const row = page.locator('tr').filter({ has: button });
      for (const [look, size] of allLooks) {
        await showAs(page, size);
        const { left, right } = await edgesOf(button);
        await takePicture(page, `node-shared-${look}`);
        expect((await edgesOf(link)).right, look).toBeLessThanOrEqual(left);
        expect((await edgesOf(row)).right, look).toBeGreaterThanOrEqual(right);
      }
    });
  });
});

async function edgesOf(element: Locator) {
  const box = await element.boundingBox();
  if (box === null) throw new Error('the element is hidden');
  return { left: Math.round(box.x), right: Math.round(box.x + box.width) };
}
