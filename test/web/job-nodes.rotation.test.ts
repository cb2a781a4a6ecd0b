import { rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { JobNodes } from '../../dist/api-types.d.ts';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takeAllLooks } from './support/pictures.ts';

describe('the table of nodes', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => [acceptsNodes]);
  let agent: NodeProcess | undefined;
  const ask = async (method: string, path: string) => JSON.parse((await node().request({ method, path })).text);
  const totalsOf = async (job: string): Promise<JobNodes['totals']> =>
    (await ask('GET', `/v1/jobs/${job}/nodes`)).totals;
  const flag = (): string => `${agent?.dataDir}/disk-is-full`;
  /** Fails on the agent while the flag exists, because each node runs commands in its data directory. */
  const failing = () => ({
    tags: { region: 'global' },
    executor_config: {
      shell: 'true',
      command: 'if test -e disk-is-full; then echo No space left on device; exit 1; fi',
    },
  });
  beforeAll(async () => {
    const flags = [fewThreads, `--retry-join=${node().gossipAddress}`];
    agent = await NodeProcess.start({ name: 'web-1', isAgent: true, flags });
    await create({ name: 'probe', tags: { node: 'web-1' } });
    const probe = () => node().request({ method: 'POST', path: '/v1/jobs/probe/run?wait' });
    await waitUntil(async () => (await probe()).status === 200, { what: 'the agent runs jobs' });
  });
  afterAll(() => agent?.dispose());

  it('has one row for each run, and leads to the output and the history of a failed node', async () => {
    writeFileSync(flag(), '');
    await create({ name: 'shared', ...failing() });
    for (const _ of [1, 2]) await node().request({ method: 'POST', path: '/v1/jobs/shared/run?wait' });
    await visit('/ui/problems', async (page) => {
      await page.getByText('is failing on 1 of 2 nodes').waitFor();
      await page.getByRole('link', { name: 'View errors' }).click();
      await page.getByRole('heading', { name: '1 of 2 nodes failing' }).waitFor();
      await expect
        .poll(() => page.getByRole('region', { name: 'Runs' }).getByText('1 succeeded, 1 failed').count())
        .toBe(2);
      await page.getByRole('button', { name: 'No space left on device', exact: true }).click();
      await page.getByText('2 in a row').waitFor();
      expect(await barriersOf(page, 'job-nodes')).toEqual([]);
      await takeAllLooks(page, 'job-nodes');
      await page.getByRole('link', { name: 'web-1', exact: true }).click();
      await page.getByText('2 failures in a row. No success yet.').waitFor();
      await page.getByRole('region', { name: 'Output', exact: true }).getByText('No space left on device').waitFor();
      await page.getByRole('link', { name: 'All nodes' }).click();
      rmSync(flag());
      await page.getByRole('button', { name: 'Rerun on failed nodes' }).click();
      await page.getByRole('dialog').getByText('On 1 node: web-1').waitFor();
      await page.getByRole('dialog').getByRole('button', { name: 'Rerun' }).click();
      await expect.poll(() => totalsOf('shared')).toMatchObject({ failed: 0, fine: 2 });
    });
  });

  it('a job can run on each node independently, and one of its groups can be repeated', async () => {
    writeFileSync(flag(), '');
    await create({ name: 'own', ...failing() });
    await visit('/ui/jobs/own/edit', async (page) => {
      await page.getByRole('radio', { name: 'On each, independently' }).press('Space');
      await page.getByRole('button', { name: 'Save changes' }).click();
      await page.getByRole('button', { name: 'No result yet' }).waitFor();
      await expect.poll(() => totalsOf('own')).toMatchObject({ nodes: 2 });
      await page.getByRole('button', { name: 'Run now' }).click();
      await page.getByRole('button', { name: 'No space left on device', exact: true }).click();
      await page.getByRole('link', { name: 'Log of web-1' }).click();
      await page.waitForURL('**/ui/jobs/own%40web-1/runs/*');
      await page.getByText('No space left on device').first().waitFor();
      await page.goto('/ui/jobs/own?find=web');
      await page.getByRole('link', { name: 'web-1', exact: true }).click();
      await page.getByRole('heading', { level: 1, name: 'own@web-1' }).waitFor();
      await page.getByRole('link', { name: 'Open log' }).waitFor();
      expect(await page.getByText('No node for the next run.').count()).toBe(0);
      await takeAllLooks(page, 'instance');
      await page.getByRole('link', { name: 'own', exact: true }).click();
      rmSync(flag());
      await takeAllLooks(page, 'job-instances');
      await page.getByRole('button', { name: /^Rerun.*No space left/ }).click();
      await page.getByRole('dialog').getByText('On 1 node: web-1').waitFor();
      await page.getByRole('dialog').getByRole('button', { name: 'Rerun' }).click();
      await expect.poll(() => totalsOf('own')).toMatchObject({ failed: 0, fine: 2 });
      expect(await ask('GET', '/v1/jobs/own')).toMatchObject({ success_count: 2, error_count: 1 });
      await page.locator('.shares a[title*="1 failed"]').click();
      await page.getByRole('region', { name: 'Selected day' }).getByText('No space left on device').waitFor();
    });
  });
});
