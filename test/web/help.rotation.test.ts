import { describe, expect, it } from 'vitest';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

describe('the documentation in the web interface', needsBrowser, () => {
  const { node, visit, create } = startInterface();

  it('has contents and a search', async () => {
    await visit('/ui/docs/README', async (page) => {
      const contents = page.getByRole('navigation', { name: 'Documentation' });
      await contents.getByText('Operate').click();
      await contents.getByRole('link', { name: 'Upgrade' }).click();
      await page.getByRole('heading', { level: 1, name: 'Upgrade' }).waitFor();
      await contents.getByRole('searchbox').fill('holidays');
      await contents.getByRole('list', { name: 'Results' }).getByRole('link').first().click();
      const heading = page.getByRole('heading', { name: 'Holidays' });
      await expect.poll(async () => (await heading.boundingBox())?.y).toBeLessThan(300);
      await takePicture(page, 'help');
      expect(await barriersOf(page, 'a search')).toEqual([]);
      await contents.getByRole('searchbox').fill('holidays xylophone');
      await contents.getByText('No results').waitFor();
    });
  });

  it('is searched by the command palette', async () => {
    await visit('/ui/jobs', async (page) => {
      await page.getByRole('heading', { level: 1 }).waitFor();
      await page.keyboard.press('Control+k');
      await page.getByRole('combobox', { name: 'Job, page or action' }).fill('load balancer');
      await page.getByRole('option', { name: /^Reverse proxy(?!:)/ }).click();
      await page.getByRole('heading', { level: 1, name: 'Reverse proxy' }).waitFor();
    });
  });

  it("comes after the user's own things and actions in the command palette", async () => {
    await create(
      { name: 'a-db-backup' },
      { name: 'db-backup', executor_config: { shell: 'true', command: 'printf "error: disk is %s" full; exit 1' } },
    );
    await visit('/ui/jobs', async (page) => {
      const enter = async (text: string, first: RegExp, address: string): Promise<void> => {
        await page.getByRole('dialog').waitFor({ state: 'detached' });
        await page.getByRole('heading', { level: 1 }).waitFor();
        await page.keyboard.press('Control+k');
        await page.getByRole('combobox', { name: 'Job, page or action' }).fill(text);
        await expect.poll(() => page.getByRole('dialog').getByRole('option').first().textContent()).toMatch(first);
        await page.getByRole('dialog').getByRole('option').first().click();
        await page.waitForURL(({ href }) => href.endsWith(address));
      };
      await enter('run db-back', /a-db-backupJob$/, '/jobs/a-db-backup');
      await enter('run db-backup', /^Run db-backup now/, '/jobs/a-db-backup');
      const get = async (path: string) => JSON.parse((await node().request({ method: 'GET', path })).text);
      const { id: problem } = await waitUntil(async () => (await get('/v1/problems')).causes[0], {
        what: 'the job has failed',
      });
      const [{ id }] = await get('/v1/jobs/db-backup/executions');
      await page.reload();
      await enter(id, /of db-backupRun$/, `/jobs/db-backup/runs/${id}`);
      await enter('disk is full', /error: disk is fullProblem$/, `/problems/${problem}`);
      await enter('n0', /^n0Node$/, '/nodes/n0');
      await enter('secret', /^SecretsSettings$/, '/settings#secrets');
      await enter('undo', /^Activity/, '/activity');
    });
  });

  it.each([
    ['reference/limits', 'Limits'],
    ['migrate/comparison', 'Comparison'],
    ['operate/company-login', 'Company login'],
  ])('shows %s with tables that wrap, and without barriers', async (path, title) => {
    await visit(`/ui/docs/${path}`, async (page) => {
      await page.getByRole('heading', { level: 1, name: title }).waitFor();
      await page.getByRole('table').first().waitFor();
      const widths =
        '[...document.querySelectorAll("article, td")].filter((one) => one.scrollWidth > one.clientWidth + 1)';
      expect(await page.evaluate(`${widths}.map((one) => one.textContent.slice(0, 50))`)).toEqual([]);
      await takePicture(page, `help-${title}`);
      expect(await barriersOf(page, path)).toEqual([]);
    });
  });
});
