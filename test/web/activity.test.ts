import { writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { isPhone, needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

describe('changes and reruns of several jobs', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const get = async (path: string) => JSON.parse((await node().request({ method: 'GET', path })).text);

  it('adds a recipient to several jobs, and undoes that after many newer changes', async () => {
    const names = ['shop-a', 'shop-b'];
    await create(...names.map((name) => ({ name, notify: { on: ['late'], to: [`mail:${name}@example.com`] } })));
    const recipients = async (): Promise<unknown> => (await get('/v1/jobs/shop-b')).notify.to;
    await visit('/ui/jobs?q=shop', async (page) => {
      await page.getByRole('link', { name: 'shop-a' }).waitFor();
      for (const key of ['j', 'x', 'j', 'x']) await page.keyboard.press(key);
      if (isPhone) await page.getByRole('button', { name: 'More actions' }).click();
      await page.getByRole(isPhone ? 'menuitem' : 'button', { name: 'Change…' }).click();
      await page.getByLabel('Setting', { exact: true }).selectOption({ label: 'Add recipients' });
      await page.getByRole('textbox', { name: 'Add recipients' }).fill('mail:ops@example.com');
      await page.getByRole('button', { name: 'Change 2 jobs' }).click();
      await expect.poll(recipients).toEqual(['mail:shop-b@example.com', 'mail:ops@example.com']);
      await create(...Array.from({ length: 55 }, (_, at) => ({ name: `new-${at}` })));
      await page.getByRole('link', { name: 'Activity' }).click();
      await page.getByRole('button', { name: 'Show more' }).click();
      await page.getByRole('button', { name: 'Undo 2 jobs changed: notify' }).waitFor();
      await page.getByRole('searchbox').pressSequentially('shop-b');
      await expect.poll(() => page.locator('.changes > li').count()).toBe(2);
      expect(await barriersOf(page, 'activity')).toEqual([]);
      await page.getByRole('button', { name: 'Undo 2 jobs changed' }).click();
      await expect.poll(recipients).toEqual(['mail:shop-b@example.com']);
      await takePicture(page, 'activity');
    });
  });

  it('the Rerun dialog lists all jobs with their teams, starts the selected ones, and offers Stop on the same page', async () => {
    const flag = `${node().dataDir}/is-repaired`;
    const command = `if [ -e ${flag} ]; then sleep 600; fi; echo error: db-4 is full; exit 1`;
    const names = Array.from({ length: 14 }, (_, at) => `copy-${at + 10}`);
    await create(
      { name: 'other', executor_config: { shell: 'true', command: 'echo error: no route; exit 1' } },
      ...names.map((name, at) => ({
        name,
        owner: at === 0 ? 'Media' : 'Data',
        executor_config: { shell: 'true', command },
      })),
      { name: 'publish', schedule: '', parent_job: 'copy-10', owner: 'Web' },
    );
    for (const job of ['other', ...names]) await node().request({ method: 'POST', path: `/v1/jobs/${job}/run?wait` });
    writeFileSync(flag, '');
    await visit('/ui/problems', async (page) => {
      const tops = (): Promise<unknown> =>
        page.evaluate(`[...document.querySelectorAll('.needs > li')].map((row) => row.offsetTop)`);
      await page.getByRole('button', { name: 'Rerun 14 jobs' }).click();
      const dialog = page.getByRole('dialog');
      const follower = dialog.getByRole('listitem').filter({ hasText: 'publish' });
      await follower.getByText('Starts after a success').waitFor();
      const before = await tops();
      expect(await dialog.getByRole('checkbox', { checked: true }).count()).toBe(14);
      await dialog.getByRole('listitem').filter({ hasText: 'copy-10' }).getByText('Media').waitFor();
      await follower.getByText('Web').waitFor();
      expect(await barriersOf(page, 'rerun')).toEqual([]);
      await takePicture(page, 'rerun');
      await dialog.getByRole('checkbox', { name: 'copy-10' }).uncheck();
      await follower.getByText("Won't start").waitFor();
      await page
        .getByRole('dialog', { name: '15 runs not done' })
        .getByRole('button', { name: 'Rerun 13 of 15' })
        .click();
      const progress = page.getByRole('complementary', { name: 'Rerun in progress' });
      await progress.getByText('0 of 13 runs finished').waitFor();
      await page.getByRole('button', { name: 'Rerun 14 jobs' }).waitFor({ state: 'detached' });
      // Phones have no pointer, and the number of running jobs needs another line there.
      if (!isPhone) expect(await tops()).toEqual(before);
      await takePicture(page, 'rerun-started');
      await progress.getByRole('button', { name: /^Stop/ }).click();
      await page.getByRole('button', { name: 'Cancel runs' }).click();
      await progress.getByText('Stopping').waitFor();
      const [{ id }] = await get('/v1/reruns');
      const { steps } = await get(`/v1/reruns/${id}`);
      expect(steps.map(({ job }: { readonly job: string }) => job).sort()).toEqual(names.slice(1));
    });
  });

  it('marks an undone change, and moves no row under the pointer', async () => {
    await create({ name: 'undone' }, { name: 'undone', retries: 2 });
    await visit('/ui/activity?q=undone', async (page) => {
      const rows = page.locator('.changes > li');
      await rows.first().getByRole('button', { name: /^Undo/ }).click();
      await rows.first().getByText('Undone', { exact: true }).waitFor();
      await page.getByText('1 new entry').waitFor();
      expect([await rows.count(), await rows.getByRole('button').count()]).toEqual([2, 0]);
      expect(await get('/v1/jobs/undone')).toMatchObject({ retries: 0 });
      await page.mouse.move(0, 0);
      await rows.nth(1).getByText('Undone', { exact: true }).waitFor();
    });
  });
});
