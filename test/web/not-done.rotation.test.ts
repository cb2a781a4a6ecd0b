import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

describe('work that was not done', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const shell = (command: string) => ({ shell: 'true', command });
  const get = async (path: string) => JSON.parse((await node().request({ method: 'GET', path })).text);
  const post = (path: string, body?: object) =>
    node().request({ method: 'POST', path, ...(body && { body: JSON.stringify(body) }) });
  const region = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true });
  const rowOf = (page: Page, job: string): Locator => page.locator(`tr[data-job="${job}"]`);
  const linesOf = (file: string): readonly string[] =>
    existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [];

  it('one rerun repairs a chain with two parents after three failed cycles and a missed one', async () => {
    const [broken, reports] = [`${node().dataDir}/shop-is-down`, `${node().dataDir}/reports`];
    // The schedule has exactly four due times, which must be in the same minute.
    const offsets = [0, 2, 4, 14];
    const soonMs = Math.ceil(Date.now() / 1_000) * 1_000 + 3_000;
    const first = new Date(new Date(soonMs).getUTCSeconds() < 46 ? soonMs : Math.ceil(soonMs / 60_000) * 60_000);
    const seconds = offsets.map((offset) => first.getUTCSeconds() + offset);
    const schedule = `${seconds.join()} ${first.getUTCMinutes()} ${first.getUTCHours()} * * *`;
    const dueMs = offsets.map((offset) => first.getTime() + offset * 1_000);
    const parent = { schedule, timezone: 'UTC', catchup: { policy: 'all', window: '3s' } };
    const fails = `if [ -e ${broken} ]; then echo 'error: the shop is down'; exit 1; fi`;
    writeFileSync(broken, '');
    await create(
      { name: 'orders', ...parent, executor_config: shell(`${fails}; printf %s $CARILLON_SCHEDULED_AT`) },
      { name: 'prices', ...parent, executor_config: shell('printf %s $CARILLON_SCHEDULED_AT') },
      {
        name: 'report',
        schedule: '',
        after: { jobs: ['orders', 'prices'] },
        executor_config: shell(`echo $CARILLON_PARENT_OUTPUT $CARILLON_PARENT_2_OUTPUT >> ${reports}`),
      },
    );
    const hasEnded = async (): Promise<boolean> =>
      (await get('/v1/jobs/orders')).error_count === 3 && (await get('/v1/jobs/prices')).success_count === 3;
    await waitUntil(hasEnded, { what: 'three cycles have ended', deadlineMs: 60_000 });
    await node().kill();
    await waitUntil(() => Date.now() > (dueMs[3] ?? 0) + 3_000, { what: 'the fourth cycle is missed' });
    await node().boot();

    await visit('/ui/jobs', async (page) => {
      await rowOf(page, 'report')
        .getByRole('button', { name: /^4 not done/ })
        .waitFor();
      await rowOf(page, 'report').getByText('Blocked by orders and prices', { exact: true }).waitFor();
      await rowOf(page, 'prices').getByRole('img', { name: 'Last 4 runs: 1 missed, 3 succeeded' }).waitFor();
      await takePicture(page, 'not-done-jobs');
      await page.getByRole('button', { name: 'State' }).click();
      await page.getByRole('menuitem', { name: 'Blocked 1' }).click();
      await rowOf(page, 'orders').waitFor({ state: 'detached' });

      await page.getByRole('link', { name: 'report', exact: true }).click();
      await page.getByRole('heading', { level: 2, name: /Blocked by orders and prices/ }).waitFor();
      await page.getByRole('img', { name: 'Last runs: 4 blocked' }).waitFor();
      await region(page, 'Status').getByRole('button', { name: 'Rerun…' }).waitFor();
      await page.getByRole('button', { name: '4 runs not done' }).click();
      expect(await barriersOf(page, 'blocked job')).toEqual([]);
      await takePicture(page, 'not-done-job');

      await region(page, 'Not done').getByRole('link', { name: /^Why/ }).last().click();
      await page.getByRole('heading', { name: /^Didn't run: orders failed/ }).waitFor();
      await page.getByText('The job is blocked by its parents. The work of this run is not done.').waitFor();
      await page.getByRole('button', { name: 'Rerun', exact: true }).click();
      const dialog = page.getByRole('dialog');
      await dialog.getByRole('list', { name: 'Jobs to start' }).getByText('orders').waitFor();
      await dialog.getByRole('list', { name: 'Jobs that follow' }).getByText('report').waitFor();
      await dialog.getByRole('button', { name: 'Cancel' }).click();
      await takePicture(page, 'not-done-why');

      await page.goto('/ui/jobs/prices');
      await page
        .locator('.runs')
        .getByText(/^No server started it in time/)
        .waitFor({ state: 'attached' });
      await page.getByRole('button', { name: '1 run not done' }).click();
      await region(page, 'Not done').getByRole('link', { name: /^Why/ }).click();
      await page.getByRole('heading', { name: /^Missed: no server (?:at|from) \d\d:\d\d/ }).waitFor();
      await page.getByRole('link', { name: 'View problem' }).click();
      await page.getByRole('heading', { level: 1, name: /^No server/ }).waitFor();

      await page.goto('/ui/jobs/report/chain');
      await page.getByText('orders failed. report did not run.').waitFor();
      await page.getByText('In all, 9 runs of this chain were not done.').waitFor();
      await takePicture(page, 'not-done-chain');

      await page.goto('/ui/problems');
      await page.getByRole('heading', { name: '9 runs not done' }).waitFor();
      await page.getByRole('link', { name: 'error: the shop is down', exact: true }).click();
      await region(page, 'Status').getByText('8 runs were not done, including 4 blocked runs of later jobs.').waitFor();
      await takePicture(page, 'not-done-problem');
      rmSync(broken);
      await page
        .locator('.problem-head')
        .getByRole('button', { name: /^Rerun/ })
        .click();
      await dialog.getByText('Start now5').waitFor();
      expect(await barriersOf(page, 'plan')).toEqual([]);
      await takePicture(page, 'not-done-plan');
      expect(linesOf(reports)).toEqual([]);
      await dialog.getByRole('button', { name: /^Rerun/ }).click();
      await region(page, 'Status').getByTitle('Succeeded').waitFor();

      await page.goto('/ui/jobs');
      await waitUntil(() => linesOf(reports).length >= 4, { what: 'four reports' });
      for (const job of ['orders', 'prices', 'report']) await rowOf(page, job).getByTitle('Succeeded').waitFor();
      await page
        .getByRole('button', { name: /not done/i })
        .first()
        .waitFor({ state: 'detached' });
      await page.goto('/ui/problems');
      await page.getByText('No problems').waitFor();
      await page.getByRole('radio', { name: 'Resolved' }).press('Space');
      await region(page, 'Recently resolved').getByTitle('Succeeded').nth(1).waitFor();
    });
    const inputs = linesOf(reports).map((line) => line.split(' ').map(Date.parse));
    expect(inputs.toSorted()).toEqual(dueMs.map((atMs) => [atMs, atMs]));
    expect(await get('/v1/not-repeated-runs')).toMatchObject({ total: 0 });
  });

  it('a resolved problem still lists its runs, and offers to repeat the latest or all of them', async () => {
    const [broken, done] = [`${node().dataDir}/bank-is-down`, `${node().dataDir}/paid`];
    const command = `if [ -e ${broken} ]; then echo 'error: the bank is down'; exit 1; fi; echo $PARAM_ORDER >> ${done}`;
    const names = ['pay', 'refund'];
    const payment = { params: [{ name: 'order' }], latest_only: false, executor_config: shell(command) };
    await create(...names.map((name) => ({ name, ...payment })));
    const run = (name: string, order: string) => post(`/v1/jobs/${name}/run?wait`, { params: { order } });
    writeFileSync(broken, '');
    for (const order of ['1', '2', '3']) await run('pay', order);
    for (const order of ['4', '5']) await run('refund', order);
    rmSync(broken);
    for (const name of names) await run(name, '9');
    await visit('/ui/problems?tab=resolved', async (page) => {
      const resolved = region(page, 'Recently resolved').getByRole('listitem').filter({ hasText: 'the bank is down' });
      await resolved.getByText(/5 runs not done$/).waitFor();
      await resolved.getByRole('link').click();
      await page.getByRole('heading', { name: /^Resolved after/ }).waitFor();
      await region(page, 'Not done').getByText('order=3').waitFor();
      expect(await page.getByRole('main').locator('.succeeded').count()).toBe(0);
      await takePicture(page, 'not-done-resolved');
      const dialog = page.getByRole('dialog');
      await page.getByRole('button', { name: 'Rerun 5 runs' }).click();
      await dialog.getByText('All 5 runs').waitFor();
      await dialog.getByText('Latest run of each job').click();
      await dialog.getByRole('button', { name: 'Rerun 2 of 5' }).click();
      await region(page, 'Status').getByText('3 runs were not done.').waitFor();
      expect(linesOf(done).toSorted()).toEqual(['3', '5', '9', '9']);

      await page.goto('/ui/runs?range=day');
      const list = region(page, 'Runs')
        .locator('tbody tr')
        .filter({ hasText: /pay|refund/ });
      await expect
        .poll(() => list.locator('.state').allTextContents())
        .toEqual(['Repeated', 'Failed', 'Repeated', 'Failed', 'Failed']);

      await create({ name: 'pay', ...payment, retries: 1 });
      await page.goto('/ui/jobs?work=not_repeated');
      await page.getByRole('button', { name: 'Rerun all…' }).click();
      await dialog
        .getByRole('list', { name: 'Notes' })
        .getByText(/^pay: the job was changed at \d\d:\d\d/)
        .waitFor();
      await dialog.getByRole('checkbox', { name: 'refund' }).uncheck();
      await dialog.getByRole('button', { name: 'Rerun 2 of 3' }).click();
      await rowOf(page, 'pay')
        .getByRole('button', { name: /not done/ })
        .waitFor({ state: 'detached' });
      expect(linesOf(done).toSorted()).toEqual(['1', '2', '3', '5', '9', '9']);

      await rowOf(page, 'refund')
        .getByRole('button', { name: /^1 not done/ })
        .click();
      await page
        .getByRole('dialog', { name: '1 run not done' })
        .getByRole('button', { name: 'Rerun 1 run', disabled: false })
        .waitFor();
      writeFileSync(broken, '');
      await run('refund', '6');
      rmSync(broken);
      await dialog.getByRole('button', { name: 'Rerun 1 run' }).click();
      // Only the run that was shown is repeated, and the new failure stays listed.
      await expect.poll(() => linesOf(done).toSorted()).toEqual(['1', '2', '3', '4', '5', '9', '9']);
      await page.reload();
      await rowOf(page, 'refund')
        .getByRole('button', { name: /^1 not done/ })
        .click();
      await dialog.getByRole('button', { name: 'Rerun 1 run', disabled: false }).waitFor();
      await post('/v1/jobs', { ...(await get('/v1/jobs/refund')), owner: 'ann' });
      await dialog.getByRole('button', { name: 'Rerun 1 run' }).click();
      await dialog.getByText(/^The runs have changed in the meantime/).waitFor();
      await dialog.getByRole('button', { name: 'Rerun 1 run' }).click();
      await expect.poll(() => linesOf(done).toSorted()).toEqual(['1', '2', '3', '4', '5', '6', '9', '9']);
    });
  });

  it('shows the first due time of a job that starts in the future, and all pages of its planned runs', async () => {
    await create({ name: 'later', schedule: '0 0 3 1 6 *', timezone: 'UTC', starts_at: '2098-01-01T00:00:00Z' });
    const at = new Date(Date.now() + 86_400_000).toISOString();
    await create({ name: 'remind' });
    await Promise.all(Array.from({ length: 52 }, () => post('/v1/jobs/remind/planned-runs', { at })));
    await visit('/ui/jobs?q=later', async (page) => {
      expect(await rowOf(page, 'later').locator('.cell-next time').getAttribute('datetime')).toBe(
        '2098-06-01T03:00:00Z',
      );
      await page.goto('/ui/jobs/remind');
      const planned = region(page, 'Planned runs');
      await planned.getByRole('button', { name: 'Next' }).click();
      await expect.poll(() => planned.getByRole('listitem').count()).toBe(2);
    });
  });

  it('finds planned runs by the beginning of their keys, also those that have run or were cancelled', async () => {
    await create({ name: 'trial' });
    const plan = async (key: string, inMs: number): Promise<void> => {
      const body = JSON.stringify({ at: new Date(Date.now() + inMs).toISOString() });
      const answer = await node().request({ method: 'PUT', path: `/v1/jobs/trial/planned-runs/${key}?create`, body });
      expect(answer.status, answer.text).toBeLessThan(300);
    };
    await Promise.all([plan('c17-welcome', -1_000), plan('c17-end', 86_400_000), plan('c18-end', 86_400_000)]);
    await visit('/ui/jobs/trial', async (page) => {
      const planned = region(page, 'Planned runs');
      const row = (key: string) => planned.getByRole('listitem').filter({ hasText: key });
      await planned.getByRole('searchbox').fill('c17-');
      await row('c17-welcome Succeeded').waitFor();
      await expect.poll(() => row('c18').count()).toBe(0);
      await row('c17-end')
        .getByRole('button', { name: /^Cancel/ })
        .click();
      await page.getByRole('button', { name: 'Cancel run' }).click();
      await row('c17-end Cancelled').waitFor();
      await row('c17-welcome').getByRole('link').click();
      await page.getByText(/^Planned.*Took/).waitFor();
    });
  });
});
