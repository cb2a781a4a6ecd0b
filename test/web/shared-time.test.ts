import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { call } from '../cluster/support/outbound.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

describe('planned runs that share their time, and have failed', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const keys = ['ann', 'bob'] as const;

  async function listedKeys(job: string): Promise<readonly string[]> {
    const { runs } = await call<{ runs: { key: string }[] }>(node(), 'GET', `/v1/not-repeated-runs?job=${job}`);
    return runs.map(({ key }) => key).sort();
  }

  /** The first run for each customer fails, and later ones succeed. */
  async function failBoth(job: string): Promise<void> {
    const command = `echo "for $PARAM_WHO"; ! mkdir ${node().dataDir}/${job}-$PARAM_WHO`;
    await create({ name: job, params: [{ name: 'who' }], executor_config: { shell: 'true', command } });
    const at = new Date().toISOString();
    for (const who of keys)
      await call(node(), 'PUT', `/v1/jobs/${job}/planned-runs/${who}?create`, { at, params: { who } });
    await expect.poll(() => listedKeys(job)).toEqual(keys);
  }

  async function askWhy(page: Page, key: string): Promise<void> {
    await page.getByRole('button', { name: '2 runs not done' }).click();
    await page.getByRole('link', { name: new RegExp(`^Why.*${key}$`) }).click();
    await page.getByRole('region', { name: 'Planned run', exact: true }).waitFor();
  }

  async function rerun(page: Page, key: string): Promise<void> {
    await page.getByRole('button', { name: 'Rerun', exact: true }).click();
    const dialog = page.getByRole('dialog', { name: 'Start 1 run?' });
    await dialog.getByText(`with key ${key}, who=${key}`).waitFor();
    await dialog.getByRole('button', { name: 'Start' }).click();
  }

  it.each(keys)('Dismiss on the page of a key only acts on the run from whose row it was opened: %s', async (key) => {
    const job = `dismiss-${key}`;
    await failBoth(job);
    await visit(`/ui/jobs/${job}`, async (page) => {
      await askWhy(page, key);
      const dismiss = page.getByRole('button', { name: 'Dismiss', exact: true });
      await dismiss.click();
      await page.getByRole('dialog').getByText(`with the key ${key}`).waitFor();
      await page.getByRole('button', { name: 'Dismiss 1 run' }).click();
      // The page must not go on to offer the other run.
      await dismiss.waitFor({ state: 'detached' });
    });
    expect(await listedKeys(job)).toEqual(keys.filter((other) => other !== key));
  });

  it('Rerun on the page of a key only repeats that run', async () => {
    await failBoth('from-why');
    await visit('/ui/jobs/from-why', async (page) => {
      await askWhy(page, 'bob');
      await rerun(page, 'bob');
      await expect.poll(() => listedKeys('from-why')).toEqual(['ann']);
    });
  });

  it('Why leads to the output of that run, whose page only repeats that run', async () => {
    await failBoth('from-log');
    await visit('/ui/jobs/from-log', async (page) => {
      await askWhy(page, 'bob');
      await page.getByRole('region', { name: 'Log' }).getByText('for bob').waitFor();
      await rerun(page, 'bob');
      await expect.poll(() => listedKeys('from-log')).toEqual(['ann']);
    });
  });
});
