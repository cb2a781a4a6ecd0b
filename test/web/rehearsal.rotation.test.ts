import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { fillCron } from './support/job-form.ts';
import { looks, takePicture } from './support/pictures.ts';

describe('the job form', needsBrowser, () => {
  const { node, visit, create } = startInterface();

  it('shows how a changed schedule affects the number of runs, and asks if there are many more', async () => {
    await create({ name: 'report', schedule: '0 0 6 * * *' });
    for (const [look, options] of looks) {
      const isLast = look === looks.at(-1)?.[0];
      await visit(
        '/ui/jobs/report/edit',
        async (page) => {
          await fillCron(page, '* * 6 * * *');
          const effects = page.getByRole('region', { name: 'Effect on runs' });
          await effects.getByText('1 → 3,600 runs a day').waitFor();
          expect(await barriersOf(page, 'effects')).toEqual([]);
          await takePicture(page, `rehearsal-${look}`);
          const save = page.getByRole('button', { name: 'Save changes' });
          await save.press('Enter');
          const dialog = page.getByRole('dialog', { name: 'Run report 3,600 times a day?' });
          await takePicture(page, `rehearsal-confirm-${look}`);
          await dialog.getByRole('button', { name: 'Cancel' }).press('Enter');
          await dialog.waitFor({ state: 'detached' });
          if (!isLast) {
            await fillCron(page, '0 0 6 * * *');
            await effects.waitFor({ state: 'detached' });
            return;
          }
          await save.press('Enter');
          await dialog.getByRole('button', { name: 'Save changes' }).press('Enter');
          await page.waitForURL('**/ui/jobs/report');
        },
        options,
      );
    }
    const { text } = await node().request({ method: 'GET', path: '/v1/jobs/report' });
    expect(JSON.parse(text).schedule).toBe('* * 6 * * *');
  });
});
