import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

describe('the planner', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const names = ['ledger', 'orders', 'prices', 'stock'];
  const schedules = async (): Promise<unknown[]> =>
    Promise.all(
      names.map(async (name) => {
        const answer = await node().request({ method: 'GET', path: `/v1/jobs/${name}` });
        return JSON.parse(answer.text).schedule;
      }),
    );

  const createNight = async (): Promise<string> => {
    const hour = (new Date().getUTCHours() + 5) % 24;
    const schedule = `0 0 ${hour} * * *`;
    await create(...names.map((name) => ({ name, schedule, timezone: 'UTC' })));
    return schedule;
  };

  it('spreads jobs, compares the peaks, and can undo the change', async () => {
    const schedule = await createNight();
    await visit('/ui/schedule', async (page) => {
      await page.getByRole('button', { name: 'Move jobs' }).click();
      await page.getByText(/^Peak of 4 at/).waitFor();
      await page.getByRole('checkbox', { name: 'Select all jobs' }).check();
      await page.getByLabel('Change').selectOption({ label: 'Spread over 30 min' });
      await page.getByText(/, 1 after the move$/).waitFor();
      expect(await barriersOf(page, 'plan')).toEqual([]);
      await takePicture(page, 'plan');
      await page.getByRole('button', { name: 'Move 3 jobs' }).click();
      await page.getByText('3 jobs changed').waitFor();
      await page.getByText(/^Peak of 1 at/).waitFor();
      expect(new Set(await schedules()).size).toBe(4);
      await page.getByRole('button', { name: 'Undo' }).click();
      await page.getByText(/^Peak of 4 at/).waitFor();
      expect(new Set(await schedules())).toEqual(new Set([schedule]));
    });
  });

  it('applies no plan that differs from the selected change', async () => {
    await createNight();
    await visit('/ui/schedule?plan=true', async (page) => {
      await page.getByRole('checkbox', { name: 'Select all jobs' }).check();
      const move = page.getByRole('button', { name: 'Move 3 jobs' });
      await move.and(page.locator(':enabled')).waitFor();
      let release = (): void => undefined;
      const isReleased = new Promise<void>((resolve) => {
        release = resolve;
      });
      await page.route('**/v1/forecast/plan', async (request) => {
        await isReleased;
        await request.continue();
      });
      await page.getByLabel('Change').selectOption({ label: 'Move 1 h later' });
      await move.and(page.locator(':disabled')).waitFor();
      release();
      await page.getByRole('button', { name: 'Move 4 jobs' }).and(page.locator(':enabled')).waitFor();
    });
  });
});
