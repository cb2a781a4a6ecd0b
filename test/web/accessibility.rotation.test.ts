import type { Page } from 'playwright-core';
import { beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, showAs } from './support/browser.ts';
import { restoreDemoWeek } from './support/demo-week.ts';
import { startInterface } from './support/interface.ts';
import { commandIn, fillCron, open } from './support/job-form.ts';
import { allLooks, looks, pictures, takePicture } from './support/pictures.ts';

const filledCharacters = 80;

const pages = {
  jobs: 'jobs',
  job: 'jobs/catalogue-embeddings',
  activity: 'activity?job=catalogue-embeddings',
  edit: 'jobs/catalogue-embeddings/edit',
  new: 'new',
  problems: 'problems',
  runs: 'runs',
  schedule: 'schedule',
  nodes: 'nodes',
} as const;

describe('pages with a lot of content', needsBrowser, () => {
  const { visit, node } = startInterface();
  beforeAll(async () => {
    await restoreDemoWeek(node());
    const job = JSON.parse((await node().request({ method: 'GET', path: '/v1/jobs/catalogue-embeddings' })).text);
    for (const changed of [
      { retries: 1, owner: 'Data' },
      { executor_config: { command: `${job.executor_config.command} --since last-week` } },
      {},
    ]) {
      const body = JSON.stringify({ ...job, ...changed });
      expect((await node().request({ method: 'POST', path: '/v1/jobs', body })).status).toBe(201);
    }
    for (const job of ['catalogue-embeddings', 'analytics-rollup']) {
      expect((await node().request({ method: 'POST', path: `/v1/jobs/${job}/run` })).status).toBe(200);
    }
  });

  it('pages with a lot of content have no accessibility barriers', async () => {
    const found: string[] = [];
    await visit('/ui/', async (page) => {
      for (const [name, address] of Object.entries(pages)) {
        await page.goto(`/ui/${address}`);
        await page.getByRole('heading', { level: 1 }).waitFor();
        const isFilled = async (): Promise<boolean> =>
          ((await page.locator('main').textContent()) ?? '').length > filledCharacters;
        await waitUntil(isFilled, { what: `${address} shows its content` });
        if (name === 'edit') await change(page);
        for (const [look, options] of pictures === undefined ? looks : allLooks) {
          await showAs(page, options);
          await takePicture(page, `full-${name}-${look}`);
          found.push(...(await barriersOf(page, `${address}, ${look}`)));
        }
      }
    });
    expect(found).toEqual([]);
  });
});

/** Changes some fields, so that the form shows differences, and enters an invalid value, so that it shows an error. */
async function change(page: Page): Promise<void> {
  await fillCron(page, '0 0 2,14 * * *');
  await commandIn(page).fill('sh jobs/catalogue-embeddings.sh --all');
  await open(page, 'Failures');
  await page.getByLabel('Retries', { exact: true }).fill('3');
  await page.getByLabel('Retry interval').fill('soon');
  await page.getByLabel('Retry interval').blur();
  await page.getByText(/^1 error:/).waitFor();
  await page.getByRole('heading', { level: 1 }).scrollIntoViewIfNeeded();
}
