import { rmSync, writeFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';
import { beforeAll, describe, expect, it } from 'vitest';
import { run as carillon } from '../cluster/support/cli-process.ts';
import { call } from '../cluster/support/outbound.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

/** The runs of each job that are not done. */
const undone = { orders: 2, report: 2, mail: 2, cleanup: 1, remind: 3, sync: 2, export: 1 } as const;
const total = Object.values(undone).reduce<number>((sum, runs) => sum + runs, 0);

const numberIn = (text: string | null): number => Number(/\d+/.exec(text ?? '')?.[0]);
const sumOf = async (numbers: Locator): Promise<number> =>
  (await numbers.allTextContents()).reduce((sum, text) => sum + numberIn(text), 0);

describe('the number of runs that are not done', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const listed = async (): Promise<number> =>
    (await call<{ total: number }>(node(), 'GET', '/v1/not-repeated-runs')).total;
  const failing = (error: string) => ({
    executor_config: { shell: 'true', command: `echo 'error: ${error}'; exit 1` },
  });

  /** A chain, an instance, reminders, an acknowledged job that only needs its latest run, and a job that works again. */
  beforeAll(async () => {
    const broken = `${node().dataDir}/broken`;
    await create(
      { name: 'orders', latest_only: false, ...failing('no shop') },
      { name: 'report', schedule: '', parent_job: 'orders', latest_only: false, owner: 'Finance' },
      { name: 'mail', schedule: '', parent_job: 'report', latest_only: false },
      { name: 'cleanup', per_node: true, tags: { server: 'true' }, ...failing('read-only disk') },
      { name: 'remind', ...failing('no mail server') },
      { name: 'sync', latest_only: true, ...failing('expired token') },
      { name: 'export', params: [{ name: 'customer' }], executor_config: { command: `test ! -e ${broken}` } },
    );
    const start = (job: string, body?: object) => call(node(), 'POST', `/v1/jobs/${job}/runs?wait=60`, body);
    const instance = `cleanup@${node().name}`;
    await waitUntil(
      async () => (await node().request({ method: 'GET', path: `/v1/jobs/${instance}` })).status === 200,
      { what: 'the instance exists' },
    );
    for (const job of ['orders', 'orders', instance, 'sync', 'sync']) await start(job);
    writeFileSync(broken, '');
    await start('export', { params: { customer: '13' } });
    rmSync(broken);
    await start('export', { params: { customer: '42' } });
    const at = new Date().toISOString();
    for (const key of ['ann', 'bob', 'eve'])
      await call(node(), 'PUT', `/v1/jobs/remind/planned-runs/${key}?create`, { at });
    await waitUntil(async () => (await listed()) === total, { what: 'all runs have failed' });
    const { causes } = await call<{ causes: { id: string }[] }>(node(), 'GET', '/v1/problems?job=sync');
    await node().request({ method: 'PUT', path: `/v1/problems/${causes[0]?.id}/acknowledgement`, body: '{}' });
  });

  const linesOf = (page: Page): Promise<string[]> => page.getByRole('dialog').locator('.total > div').allTextContents();

  it('is the same on Jobs and Problems, whose rows add up to it, and both agree on who needs attention', async () => {
    await visit('/ui/jobs', async (page) => {
      const badges = page.getByRole('main').locator('.badge');
      const link = page.getByRole('link', { name: `${total} runs not done` });
      await link.waitFor();
      await expect.poll(() => sumOf(badges)).toBe(total);
      const band = page.locator('.band', { hasText: 'Needs attention' });
      const jobs = numberIn(await band.textContent());
      expect(numberIn(await page.locator('.top .count').textContent())).toBe(jobs);
      const names = await page.locator('tr[data-job] .name').allTextContents();
      expect(names.slice(0, jobs + 1)).toEqual(['cleanup', 'orders', 'remind', 'sync']);
      expect(await barriersOf(page, 'jobs')).toEqual([]);

      await link.click();
      await page.getByRole('heading', { name: `${total} runs not done` }).waitFor();
      expect(await sumOf(badges)).toBe(total);
      expect(numberIn(await band.textContent())).toBe(jobs);
      await page.getByRole('button', { name: /^Earlier runs/ }).click();
      await page.getByRole('button', { name: '1 not done of export' }).click();
      await page.getByRole('list', { name: 'Runs of export' }).getByText('customer=13').waitFor();
      expect(await sumOf(page.locator('.needs .badge'))).toBe(total);
      expect(await barriersOf(page, 'problems')).toEqual([]);
    });
  });

  it('is the sum of the pages of the jobs, and is not on Runs', async () => {
    await visit('/ui/runs', async (page) => {
      await page.getByRole('region', { name: 'Runs', exact: true }).getByText('customer=13').waitFor();
      expect(
        await page
          .getByRole('main')
          .getByText(/not done/)
          .count(),
      ).toBe(0);
      for (const [job, runs] of Object.entries(undone)) {
        await page.goto(`/ui/jobs/${job}`);
        const counted = page.getByRole('region', { name: 'Status' }).getByRole('button', { name: /^\d.* not done$/ });
        expect(numberIn(await counted.textContent()), job).toBe(runs);
      }
      const history = page.getByRole('region', { name: 'History' });
      await history.getByRole('row', { name: /^Failed.*customer=13/ }).waitFor();
      await history.getByRole('row', { name: /^Succeeded.*customer=42/ }).waitFor();
    });
  });

  it('is the sum of the lines in the dialog of a rerun, whichever jobs are selected', async () => {
    await visit('/ui/problems', async (page) => {
      await page.getByRole('button', { name: 'Rerun all…' }).click();
      const dialog = page.getByRole('dialog', { name: `${total} runs not done` });
      // The acknowledged job isn't selected at first.
      await dialog.getByRole('button', { name: `Rerun 11 of ${total}` }).waitFor();
      expect(await linesOf(page)).toEqual([
        'Start now7',
        'Start after their parents4',
        'Left out1',
        'Not selected1',
        `Runs not done${total}`,
      ]);
      await dialog.getByRole('checkbox', { name: 'sync', checked: false }).check();
      await dialog.getByRole('button', { name: `Rerun 12 of ${total}` }).waitFor();
      expect(await linesOf(page)).toEqual([
        'Start now8',
        'Start after their parents4',
        'Left out1',
        `Runs not done${total}`,
      ]);
      expect(await sumOf(dialog.locator('li > .number'))).toBe(total);
      expect(await barriersOf(page, 'dialog')).toEqual([]);
      await dialog.getByRole('checkbox', { name: 'orders' }).uncheck();
      await expect
        .poll(() => linesOf(page))
        .toEqual(['Start now6', 'Left out1', 'Not selected6', `Runs not done${total}`]);
      await dialog.getByRole('button', { name: 'Cancel' }).click();

      const chain = page.getByRole('listitem').filter({ hasText: 'error: no shop' });
      await chain.getByText('6 not done').waitFor();
      await chain.getByRole('button', { name: 'Rerun', exact: true }).click();
      await page
        .getByRole('dialog', { name: '6 runs not done' })
        .getByRole('button', { name: 'Rerun 6 runs' })
        .waitFor();
    });
  });

  it('is the same in a row of Problems, on the page of its problem, and in the dialog there', async () => {
    await visit('/ui/problems', async (page) => {
      await page.getByRole('link', { name: 'error: no shop' }).click();
      await page.getByText('6 runs were not done, including 4 blocked runs of later jobs.').waitFor();
      await page.getByRole('region', { name: 'Not done' }).getByText('6 runs', { exact: true }).waitFor();
      await page.getByRole('button', { name: 'Rerun 6 runs' }).click();
      await page.getByRole('dialog', { name: '6 runs not done' }).waitFor();
    });
  });

  it('is the same on the command line', async () => {
    const { out } = await carillon(node(), node().dataDir, ['status']);
    const [, rows = '', more, earlier] = /^NOT DONE.*\n((?:.+\n)+)and (\d+) more\n(\d+) earlier run/m.exec(out) ?? [];
    expect(rows.trimEnd().split('\n').length + Number(more) + Number(earlier)).toBe(total);
    // As in the dialog, the older run of `sync` is left out.
    expect(out).toContain('To repeat the runs that Carillon can start');
  });
});
