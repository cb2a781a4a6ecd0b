import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Execution } from '../../dist/api-types.d.ts';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { open } from './support/job-form.ts';
import { takePicture } from './support/pictures.ts';

describe('a job that runs on several nodes', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => [acceptsNodes]);
  let agent: NodeProcess | undefined;
  beforeAll(async () => {
    const flags = [fewThreads, `--retry-join=${node().gossipAddress}`];
    agent = await NodeProcess.start({ name: 'agent-1', isAgent: true, flags });
  });
  afterAll(() => agent?.dispose());

  it('a job can be limited to one node at a time in the job form, and run again on the failed nodes', async () => {
    const { dataDir } = node();
    // Only the first node can create the folder.
    const command = `test -e ${dataDir}/solved || mkdir ${dataDir}/taken`;
    await create({ name: 'upgrade', executor_config: { shell: 'true', command } });
    const runs = async (): Promise<readonly Execution[]> =>
      JSON.parse((await node().request({ method: 'GET', path: '/v1/jobs/upgrade/executions' })).text);
    const failedRuns = async (): Promise<readonly string[]> =>
      (await runs()).filter(({ success, finished_at: end }) => !success && !end.startsWith('0001')).map(({ id }) => id);
    const members = async (): Promise<string> => (await node().request({ method: 'GET', path: '/v1/members' })).text;
    await expect.poll(members).toContain('agent-1');
    await visit('/ui/jobs/upgrade/edit', async (page) => {
      await open(page, 'Limits');
      await page.getByLabel('Maximum concurrent nodes').fill('1');
      await page.getByRole('button', { name: 'Save changes' }).press('Enter');
      await page.getByText('1 node at a time').last().waitFor();

      await node().request({ method: 'POST', path: '/v1/jobs/upgrade/run?wait' });
      const [failed] = await failedRuns();
      await page.goto(`/ui/jobs/upgrade/runs/${failed}`);
      const rerun = page.getByRole('button', { name: 'Rerun on failed nodes' });
      await rerun.waitFor();
      expect(await barriersOf(page, 'failed nodes')).toEqual([]);
      await takePicture(page, 'rerun-failed');
      await rerun.press('Enter');
      await page.getByRole('dialog').getByRole('button', { name: 'Rerun' }).click();
      await page.waitForURL('**/ui/jobs/upgrade');
      await expect.poll(async () => (await failedRuns()).length).toBe(2);
      const failedAgain = (await failedRuns()).find((id) => id !== failed);
      await page.goto(`/ui/jobs/upgrade/runs/${failedAgain}`);
      writeFileSync(`${dataDir}/solved`, '');
      await rerun.press('Enter');
      await page.getByRole('dialog').getByRole('button', { name: 'Rerun' }).click();
      await expect.poll(async () => (await runs()).filter(({ success }) => success).length).toBe(2);
      expect((await runs()).length).toBe(4);
    });
  });
});
