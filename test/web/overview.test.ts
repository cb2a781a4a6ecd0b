import { describe, expect, it } from 'vitest';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { chooseInMenu } from './support/rows.ts';

const shell = (command: string): object => ({ executor_config: { shell: 'true', command } });

describe('the pages about all jobs', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const run = (job: string, wait = '?wait'): Promise<{ status: number }> =>
    node().request({ method: 'POST', path: `/v1/jobs/${job}/run${wait}` });

  it('the pages about all jobs show active runs and their nodes, and are updated automatically', async () => {
    const gate = `${node().dataDir}/gate`;
    await create({ name: 'long', ...shell(`while [ ! -e ${gate} ]; do sleep 0.1; done`) });
    await visit('/ui/problems', async (page) => {
      await page.getByText('No problems').waitFor();
      await run('long', '');
      await page.getByRole('navigation').getByRole('link', { name: 'Nodes' }).click();
      const row = page.getByRole('row').filter({ hasText: node().name });
      await row.getByText('Leader').waitFor();
      await page.getByText("Single server: no jobs run while it's down").waitFor();
      await row.getByRole('button', { name: node().name, exact: true }).click();
      await page.getByRole('link', { name: 'long' }).waitFor();
      expect(new URL(page.url()).search).toBe(`?node=${node().name}`);
      await chooseInMenu(page, node().name, 'Drain');
      await page.getByText('This is the last server.').waitFor();
      await page.getByRole('button', { name: 'Cancel' }).click();
      await create({ name: 'opens-the-gate', ...shell(`touch ${gate}`) });
      await run('opens-the-gate');
      await page.getByText('No active runs').waitFor();
    });
  });
});
