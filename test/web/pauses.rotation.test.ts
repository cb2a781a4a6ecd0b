import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { looks, takePicture } from './support/pictures.ts';

describe('paused schedules', needsBrowser, () => {
  const { node, visit, create } = startInterface();

  it('a pause can be limited to the filtered jobs, is shown on every page, and ends with Resume', async () => {
    await create(
      { name: 'billing-export', schedule: '@daily', owner: 'billing' },
      { name: 'search-index', schedule: '@daily', owner: 'search' },
    );
    for (const [look, options] of looks) {
      await visit(
        '/ui/jobs?owner=billing',
        async (page) => {
          await page.getByRole('link', { name: 'billing-export' }).waitFor();
          for (const key of ['j', 'x']) await page.keyboard.press(key);
          await page.getByRole('button', { name: 'Pause…' }).press('Enter');
          const dialog = page.getByRole('dialog', { name: 'Pause schedules' });
          await dialog.getByText('1 job is selected.').waitFor();
          expect(await dialog.getByLabel('Owner', { exact: true }).inputValue()).toBe('billing');
          await dialog.getByLabel('Reason').fill('<b>Database</b> maintenance');
          await dialog.getByRole('button', { name: '4 hours' }).press('Enter');
          expect(await barriersOf(page, 'dialog')).toEqual([]);
          await takePicture(page, `pause-${look}`);
          await dialog.getByRole('button', { name: 'Pause schedules', disabled: false }).press('Enter');

          const banner = page.getByRole('complementary', { name: 'Paused schedules' });
          await banner.getByText('Schedules of billing are paused until').waitFor();
          await banner.getByText('<b>Database</b> maintenance').waitFor();
          const row = (name: string) => page.getByRole('row').filter({ hasText: name });
          await row('billing-export').getByText('paused', { exact: true }).waitFor();
          await page.goto('/ui/jobs');
          await row('search-index').locator('time').first().waitFor();
          expect(await row('search-index').getByText('paused', { exact: true }).count()).toBe(0);
          expect(await barriersOf(page, 'banner')).toEqual([]);
          await takePicture(page, `paused-${look}`);

          await page.goto('/ui/jobs/billing-export');
          await page.getByRole('heading', { level: 1 }).getByText('Paused until').waitFor();
          await banner.getByRole('button', { name: 'Resume jobs of billing' }).press('Enter');
          await banner.waitFor({ state: 'detached' });
          await page.getByRole('heading', { level: 1 }).getByText('Paused until').waitFor({ state: 'detached' });
        },
        options,
      );
    }
  });

  it('before a pause ends, the jobs that will then run are listed', async () => {
    await create({ name: 'often', schedule: '@every 1s', owner: 'weather' });
    await visit('/ui/jobs/often', async (page) => {
      const body = JSON.stringify({ selector: { owner: 'weather' }, until: '2h' });
      await node().request({ method: 'POST', path: '/v1/schedule-pauses', body });
      await page.getByRole('row').filter({ hasText: 'Skipped' }).first().waitFor();
      await page.getByRole('button', { name: 'Resume jobs of weather' }).press('Enter');
      const plan = page.getByRole('dialog', { name: 'Start 1 job?' });
      await plan.getByRole('listitem').getByText('often').waitFor();
      expect(await barriersOf(page, 'end of a pause')).toEqual([]);
      await plan.getByRole('button', { name: 'Resume' }).click();
      await page.getByRole('button', { name: 'Resume jobs of weather' }).waitFor({ state: 'detached' });
    });
  });

  it('a pause can be limited to the selected jobs, even if the filter was changed after the selection', async () => {
    const jobs = ['Media', 'Media', 'Media', 'Finance', 'Finance'];
    await create(...jobs.map((owner, at) => ({ name: `kept-${at}`, schedule: '@daily', owner })));
    await visit('/ui/jobs?owner=Media', async (page) => {
      await page.getByRole('link', { name: 'kept-0' }).waitFor();
      for (const key of ['j', 'x', 'j', 'j', 'Shift+X']) await page.keyboard.press(key);
      await page.getByText('3 selected').waitFor();
      await page.getByRole('button', { name: 'Media' }).press('Enter');
      await page.getByRole('menuitem', { name: 'Finance' }).press('Enter');
      await page.getByRole('link', { name: 'kept-3' }).waitFor();
      await page.getByRole('button', { name: 'Pause…' }).press('Enter');
      const dialog = page.getByRole('dialog', { name: 'Pause schedules' });
      await dialog.getByText('kept-0, kept-1, kept-2').waitFor();
      await dialog.getByText('3 jobs are selected.').waitFor();
    });
  });

  it.each(['problems', 'schedule'])('are limited to the selected team if they are started at /ui/%s', async (name) => {
    await create({ name: `of-team-${name}`, schedule: '@daily', owner: 'Support' });
    await visit(`/ui/${name}?owner=Support`, async (page) => {
      await page.getByRole('button', { name: 'Pause schedules…' }).click();
      const dialog = page.getByRole('dialog', { name: 'Pause schedules' });
      expect(await dialog.getByLabel('Owner', { exact: true }).inputValue()).toBe('Support');
    });
  });

  it('a pause can be limited to any selection of jobs', async () => {
    await create(...['picked-a', 'picked-b', 'picked-c'].map((name) => ({ name, schedule: '@daily' })));
    await visit('/ui/jobs?q=picked', async (page) => {
      await page.getByRole('link', { name: 'picked-a' }).waitFor();
      for (const key of ['j', 'x', 'j', 'j', 'x']) await page.keyboard.press(key);
      await page.getByRole('button', { name: 'Pause…' }).press('Enter');
      const dialog = page.getByRole('dialog', { name: 'Pause schedules' });
      await dialog.getByText('picked-a, picked-c').waitFor();
      await dialog.getByRole('button', { name: 'Pause schedules', disabled: false }).press('Enter');
      await page.getByText(/^Schedules are paused until .* for 2 jobs\.$/).waitFor();
      const paused = page.getByRole('row').filter({ has: page.getByText('paused', { exact: true }) });
      await expect.poll(() => paused.getByRole('link').allTextContents()).toEqual(['picked-a', 'picked-c']);
    });
  });

  it('a pause can be started for a team while a job is being edited', async () => {
    await create({ name: 'invoices', owner: 'accounting' });
    await visit('/ui/jobs/invoices/edit', async (page) => {
      await page.locator('datalist option[value="accounting"]').waitFor({ state: 'attached' });
      await page.keyboard.press('Control+k');
      await page.getByRole('dialog').getByRole('combobox').fill('Pause schedules');
      await page.getByRole('option', { name: /^Pause schedules/ }).click();
      const dialog = page.getByRole('dialog', { name: 'Pause schedules' });
      await dialog.getByText('One owner').click();
      await dialog.getByLabel('Owner', { exact: true }).selectOption('accounting');
      await dialog.getByText('1 job is selected.').waitFor();
    });
  });

  it('the next run of a job can be skipped, unless a pause already includes it', async () => {
    await create({ name: 'yearly', schedule: '0 0 0 1 1 *' });
    const until = new Date(Date.now() + 60_000).toISOString();
    const body = JSON.stringify({ selector: { names: ['yearly'] }, until });
    await node().request({ method: 'POST', path: '/v1/schedule-pauses', body });
    await visit('/ui/jobs/yearly', async (page) => {
      await page.getByRole('heading', { level: 1 }).getByText('Paused until').waitFor();
      await page.getByRole('button', { name: 'Skip next run' }).click();
      await page.getByText('Skipped: a user').waitFor();
      await page.getByRole('button', { name: 'Undo skip' }).click();
      await page.getByRole('button', { name: 'Skip next run' }).waitFor();
    });
  });

  it('skipping the next run of a job shows no banner about paused schedules', async () => {
    await create({ name: 'january', schedule: '0 0 0 1 1 *' });
    await visit('/ui/jobs/january', async (page) => {
      await page.getByRole('button', { name: 'Skip next run' }).click();
      await page.getByRole('button', { name: 'Undo skip' }).waitFor();
      const pauses = page.waitForResponse(/\/v1\/schedule-pauses/);
      await page.reload();
      expect(await (await pauses).text()).not.toContain('january');
      await page.getByText('Skipped: a user').waitFor();
      expect(await page.getByRole('complementary', { name: 'Paused schedules' }).getByText('january').count()).toBe(0);
    });
  });

  it('users who are limited to some jobs see the current pauses', async () => {
    await create({ name: 'shop-sync', schedule: '@every 1s' });
    const post = async (path: string, body: object, token = ''): Promise<{ readonly token: string }> => {
      const headers = { authorization: `Bearer ${token}` };
      const asked = { method: 'POST', path, body: JSON.stringify(body), ...(token === '' ? {} : { headers }) };
      return JSON.parse((await node().request(asked)).text);
    };
    const root = await post('/v1/tokens', { name: 'root', role: 'admin' });
    const { token } = await post('/v1/tokens', { name: 'sam', role: 'operator', jobs: 'shop-' }, root.token);
    await visit('/ui/', async (page) => {
      expect((await page.request.post('/v1/login', { data: { token } })).status()).toBe(200);
      await page.reload();
      await page.getByRole('link', { name: 'shop-sync' }).waitFor();
      const until = new Date(Date.now() + 3_600_000).toISOString();
      await post('/v1/schedule-pauses', { selector: { jobs: 'shop-' }, until, on_resume: 'skip' }, root.token);
      const resume = page.getByRole('button', { name: /^Resume/ });
      await resume.click();
      await resume.waitFor({ state: 'detached' });
    });
  });
});
