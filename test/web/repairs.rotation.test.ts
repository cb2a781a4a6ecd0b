import { writeFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { call } from '../cluster/support/outbound.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

describe('a job whose latest due run is not done', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const read = (name: string) =>
    call<{ success_count: number; not_repeated?: number }>(node(), 'GET', `/v1/jobs/${name}?health=true`);
  const owedBy = async (name: string) => (await read(name)).not_repeated ?? 0;
  const button = (page: Page, name: string | RegExp) => page.getByRole('button', { name, exact: true });

  /** Its only due run fails, and blocks its child. Later runs succeed. */
  async function createFailed(name: string): Promise<void> {
    const repaired = `${node().dataDir}/${name}`;
    const job = { name, executor_config: { command: `test -e ${repaired}` } };
    await create(job, { name: `${name}-receipt`, schedule: '', parent_job: name });
    await create({ ...job, schedule: `@at ${new Date(Date.now() + 3_000).toISOString().slice(0, 19)}Z` });
    await expect.poll(() => owedBy(`${name}-receipt`)).toBe(1);
    writeFileSync(repaired, '');
  }

  it('is repaired by the main button, while Run now asks first', async () => {
    await createFailed('payout');
    await visit('/ui/jobs/payout', async (page) => {
      const main = page.locator('.job-status .button.main');
      await main.getByText(/^Rerun /).waitFor();
      await page.getByRole('region', { name: 'Chain' }).getByRole('link', { name: 'payout-receipt Blocked' }).waitFor();
      expect(await page.getByRole('button', { name: /^Rerun/ }).count()).toBe(1);
      expect(await page.getByText('Undone for').count()).toBe(0);
      await takePicture(page, 'repair-button');
      await button(page, 'Run now').click();
      await page.getByRole('dialog', { name: 'Start an additional run of payout?' }).waitFor();
      expect(await barriersOf(page, 'question')).toEqual([]);
      await takePicture(page, 'repair-question');
      await button(page, 'Cancel').click();
      await main.click();
      await button(page, 'Start').click();
      await main.waitFor({ state: 'detached' });
      await expect.poll(() => owedBy('payout-receipt')).toBe(0);
      expect((await read('payout')).success_count).toBe(1);
      await page.goto('/ui/jobs/payout-receipt');
      await page.getByText(/^Repeated, and succeeded at .*\. Blocked by payout$/).waitFor({ state: 'attached' });
    });
  });

  it('gets no additional run from the list without a question', async () => {
    await createFailed('refund');
    await create({ name: 'refund-report' });
    await visit('/ui/jobs?q=refund', async (page) => {
      const pressOn = (job: string, key: string) => page.getByRole('link', { name: job, exact: true }).press(key);
      await pressOn('refund', 'r');
      await button(page, 'Start an additional run').click();
      await expect.poll(() => read('refund')).toMatchObject({ success_count: 1, not_repeated: 1 });
      await page.locator('tr[data-job="refund"]').getByText('1 not done').first().waitFor();
      for (const job of ['refund', 'refund-report']) await pressOn(job, 'x');
      await page.keyboard.press('r');
      const notes = page
        .getByRole('dialog', { name: 'Start 2 runs?' })
        .getByRole('list', { name: 'Notes' })
        .getByRole('listitem');
      await expect
        .poll(() => notes.allTextContents())
        .toEqual([expect.stringMatching(/^refund: this starts an additional run/)]);
      await takePicture(page, 'repair-bulk');
    });
  });

  it('has a child that only runs without its values after a question', async () => {
    await createFailed('invoice');
    await visit('/ui/jobs/invoice-receipt', async (page) => {
      await button(page, 'Run now').click();
      await page.getByRole('dialog').getByText("This run doesn't get the values of invoice.").waitFor();
    });
  });

  it('asks before a manual run, on its page and in the list, if it runs again after a pause', async () => {
    await create({ name: 'held', schedule: '@yearly' });
    await call(node(), 'POST', '/v1/schedule-pauses', { selector: { names: ['held'] }, until: '1h' });
    await create({ name: 'held', schedule: '@every 1s' });
    await expect.poll(() => read('held')).toMatchObject({ runs_after_pause: true });
    await visit('/ui/jobs/held', async (page) => {
      await button(page, 'Run now').click();
      await page.getByRole('dialog').getByText('runs again when the pause ends').waitFor();
    });
    await visit('/ui/jobs?q=held', async (page) => {
      await page.getByRole('link', { name: 'held', exact: true }).first().hover();
      await button(page, 'Run held now').click();
      await page.getByRole('dialog').getByText('runs again when the pause ends').waitFor();
    });
  });

  it('says what is not done before it is deleted', async () => {
    await createFailed('dunning');
    await visit('/ui/jobs/dunning-receipt', async (page) => {
      await page.locator('.job-head').getByRole('button', { name: /^More/ }).click();
      await page.getByRole('menuitem', { name: /^Delete/ }).click();
      await page.getByRole('dialog').getByText('dunning-receipt has 1 run not done.').waitFor();
      await takePicture(page, 'repair-delete');
    });
  });

  it.each([
    ['fees', false, 1],
    ['taxes', true, 0],
  ])('only dismisses the blocked run if that is checked: %s', async (name, isChecked, owed) => {
    await createFailed(name);
    await visit(
      `/ui/jobs/${name}`,
      async (page) => {
        await button(page, '1 run not done').click();
        await button(page, 'Dismiss').click();
        await page.getByRole('checkbox', { name: /that this work blocks/, checked: false }).waitFor();
        await page.getByRole('checkbox', { name: /that this work blocks/ }).setChecked(isChecked);
        expect(await barriersOf(page, 'dismissal')).toEqual([]);
        await takePicture(page, `repair-dismiss-${name}`);
        if (isChecked) await page.getByRole('list', { name: 'Blocked runs' }).getByText(`${name}-receipt`).waitFor();
        await button(page, isChecked ? 'Dismiss 2 runs' : 'Dismiss 1 run').click();
        await expect.poll(() => owedBy(name)).toBe(0);
        expect(await owedBy(`${name}-receipt`)).toBe(owed);
      },
      isChecked ? { width: 390, height: 844, dark: true } : {},
    );
  });

  it('shows the child of a stopped parent as blocked, and counts the stop in the summary', async () => {
    await create(
      { name: 'dump', executor_config: { command: 'sleep 600' } },
      { name: 'upload', schedule: '', parent_job: 'dump' },
    );
    await call(node(), 'POST', '/v1/jobs/dump/run');
    const [attempt] = await call<{ id: string }[]>(node(), 'GET', '/v1/jobs/dump/executions');
    await call(node(), 'POST', `/v1/jobs/dump/executions/${attempt?.id}/stop?wait`);
    await visit('/ui/jobs/upload', async (page) => {
      await page.getByRole('heading', { level: 2, name: /Blocked by dump/ }).waitFor();
      await page.goto('/ui/runs?range=day');
      await page.getByRole('region', { name: 'Summary' }).getByRole('link', { name: '1 stopped' }).waitFor();
    });
  });
});
