import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { isPhone, needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takeAllLooks, takePicture } from './support/pictures.ts';

/** The times of day from `fromMs` until now, such as `05:20`. */
function minutesInBerlin(fromMs: number): readonly string[] {
  const format = new Intl.DateTimeFormat('en-GB', { timeZone: 'Europe/Berlin', hour: '2-digit', minute: '2-digit' });
  const count = Math.ceil((Date.now() - fromMs) / 60_000) + 1;
  return Array.from({ length: count }, (_, minute) => format.format(fromMs + minute * 60_000));
}

describe('the page of a chain', needsBrowser, () => {
  const { node, visit, create } = startInterface();

  it('shows where the chain has stopped, and the plan before it is continued', async () => {
    await create(
      { name: 'extract' },
      { name: 'load', schedule: '', parent_job: 'extract', executor_config: { command: 'false' } },
      { name: 'report', schedule: '', parent_job: 'load' },
    );
    await node().request({ method: 'POST', path: '/v1/jobs/extract/run?wait' });
    await visit('/ui/jobs/load', async (page) => {
      await page.getByRole('link', { name: 'Graph', exact: true }).click();
      await page.getByText('load failed. report did not run.').waitFor();
      const rows = page.locator('.chain-run li');
      expect(await rows.locator('a').allTextContents()).toEqual(['extract', 'load', 'report']);
      expect(await rows.last().locator('.note').textContent()).toBe('Blocked');
      expect(await barriersOf(page, 'chain')).toEqual([]);
      await page.keyboard.press('/');
      await page.keyboard.type('REP');
      await expect.poll(() => rows.locator('a').allTextContents()).toEqual(['report']);
      expect(await page.locator('.graph [data-found="true"]').allTextContents()).toEqual([
        expect.stringMatching(/report$/),
      ]);
      await page.keyboard.press('Enter');
      if (!isPhone) expect(await page.locator(':focus').getAttribute('title')).toBe('report');
      await page.getByRole('searchbox', { name: 'Find a job' }).fill('none');
      await page.getByText('No job of this chain has such a name').waitFor();
      await page.getByRole('link', { name: 'View problem' }).click();
      await page.getByRole('link', { name: 'View chain' }).click();
      await page.waitForURL('**/ui/jobs/extract/chain?run=*');
      const job = { name: 'load', schedule: '', parent_job: 'extract', executor: 'shell' };
      const body = JSON.stringify({ ...job, executor_config: { command: 'true' } });
      await node().request({ method: 'POST', path: '/v1/jobs', body });
      await page.getByRole('button', { name: 'Rerun', exact: true }).click();
      const dialog = page.getByRole('dialog', { name: 'Start 1 run?' });
      await dialog.getByRole('list', { name: 'Jobs that follow' }).getByText('report').waitFor();
      const beganMs = Date.now();
      await dialog.getByRole('button', { name: 'Start' }).click();
      const end = await page.getByText(/^Finished at /).textContent();
      // The server uses another time zone than the browser.
      expect(minutesInBerlin(beganMs)).toContain(/\d\d:\d\d/.exec(end ?? '')?.[0]);
      await page.getByTitle('All pages show times in this time zone').waitFor({ state: 'attached' });
      await rows
        .nth(1)
        .getByText(/Rerun at|was repeated/)
        .waitFor();
    });
  });

  it('leads to the previous and the next run', async () => {
    const flag = `${node().dataDir}/bank-is-down`;
    await create(
      { name: 'shop' },
      { name: 'bank', executor_config: { command: `test ! -e ${flag}` } },
      { name: 'join', schedule: '', after: { jobs: ['shop', 'bank'] } },
      { name: 'alert', schedule: '', after: { jobs: ['join'], on: 'failure' } },
    );
    await visit('/ui/jobs/join/chain', async (page) => {
      await page.getByText('No run of this chain is stored.').waitFor();
      await page.getByText('If join fails').waitFor();
      // Parents are only changed in the form, which shows the effects.
      expect(await page.getByRole('main').getByRole('button').count()).toBe(0);
      const runNight = () =>
        Promise.all(
          ['shop', 'bank'].map((job) => node().request({ method: 'POST', path: `/v1/jobs/${job}/run?wait` })),
        );
      await runNight();
      await page.getByText(/^Finished at /).waitFor();
      writeFileSync(flag, '');
      await runNight();
      await page.getByText('bank failed. join did not run.').waitFor();
      const join = page.locator('.chain-run li').filter({ has: page.getByRole('link', { name: 'join' }) });
      expect(await join.locator('.state').textContent()).toBe('Blocked');
      await takePicture(page, 'chain');
      await page.getByRole('link', { name: 'Previous run' }).click();
      await page.getByText(/^Finished at /).waitFor();
      await page.getByRole('link', { name: 'Next run' }).click();
      await page.getByText('bank failed. join did not run.').waitFor();
    });
  });

  it('shows each step of each night with its inputs, marks one as done, and repeats another', async () => {
    const [flag, sent] = [`${node().dataDir}/no-prices`, `${node().dataDir}/sent`];
    const shell = (command: string) => ({ executor_config: { command, shell: 'true' } });
    await create(
      { name: 'fetch', ...shell('echo rows=7 >> "$CARILLON_VALUES"') },
      { name: 'price', schedule: '', parent_job: 'fetch', ...shell(`test ! -e ${flag} || { echo no price; exit 1; }`) },
      { name: 'send', schedule: '', parent_job: 'price', ...shell(`echo sent >> ${sent}`) },
    );
    await visit('/ui/jobs/send', async (page) => {
      const cell = (name: RegExp) => page.getByRole('button', { name });
      const selected = page.getByRole('region', { name: 'Selected step' });
      await page.getByRole('link', { name: 'Nights' }).click();
      await node().request({ method: 'POST', path: '/v1/jobs/fetch/run?wait' });
      await cell(/^send, .*: Succeeded$/).waitFor();
      // Steps are named by their second.
      const firstSecond = Math.floor(Date.now() / 1_000);
      await expect.poll(() => Math.floor(Date.now() / 1_000)).toBeGreaterThan(firstSecond);
      writeFileSync(flag, '');
      await node().request({ method: 'POST', path: '/v1/jobs/fetch/run?wait' });
      await cell(/^send, .*: Blocked$/).waitFor();
      await selected.getByText('no price').waitFor();
      await selected.getByText('rows=7').waitFor();
      expect(await barriersOf(page, 'nights')).toEqual([]);
      await takeAllLooks(page, 'nights');

      await selected.getByRole('button', { name: 'Rerun from here…' }).click();
      await page.getByText('Then send will run, for this night only.').waitFor();
      expect(await page.getByRole('dialog').textContent()).not.toContain('left out');
      await page.getByRole('button', { name: 'Cancel' }).click();

      await selected.getByRole('button', { name: 'Mark as done…' }).click();
      await page.getByText('The chain continues with send.').waitFor();
      await page.getByLabel(/^Values to pass on/).fill('total=12');
      await page.getByRole('button', { name: 'Mark as done', exact: true }).click();
      await cell(/^price, .*: Marked as done/).press('ArrowDown');
      await selected.getByText('total=12').waitFor();
      await expect.poll(() => cell(/^send, .*: Succeeded/).count()).toBe(2);

      rmSync(flag);
      await cell(/^price, .*: Succeeded$/).click();
      await selected.getByRole('button', { name: 'Rerun from here…' }).click();
      await page.getByText('Then send will run, for this night only.').waitFor();
      await page.getByRole('button', { name: 'Rerun', exact: true }).click();
      await cell(/^price, .*: Succeeded on rerun$/).waitFor();
      await expect.poll(() => readFileSync(sent, 'utf8')).toBe('sent\n'.repeat(3));
      await selected.getByRole('link', { name: 'price' }).click();
      await page.getByRole('row', { name: /^Marked as done/ }).waitFor();
    });
  });

  it('shows a run at the same time in the graph and in the nights, if the job has another time zone', async () => {
    await create({ name: 'tokyo', timezone: 'Asia/Tokyo' }, { name: 'osaka', schedule: '', parent_job: 'tokyo' });
    await node().request({ method: 'POST', path: '/v1/jobs/tokyo/run?wait' });
    await visit('/ui/jobs/tokyo/chain', async (page) => {
      const time = (await page.getByText(/Run of .*\d\d:\d\d$/).textContent())?.slice(-5);
      await page.getByRole('link', { name: 'Nights' }).click();
      await page.getByRole('button', { name: new RegExp(`^tokyo, .*, ${time}: Succeeded`) }).click();
      await page
        .getByRole('heading', { name: new RegExp(`^tokyo .*, ${time} \\(.* in the job's time zone`) })
        .waitFor();
    });
  });

  it('Problems shows blocked jobs with their cause, and its menus mark work as done or dismiss it', async () => {
    const failing = { executor_config: { command: 'false' } };
    await create(
      { name: 'orders', owner: 'Data', ...failing },
      { name: 'sales', owner: 'Finance', schedule: '', parent_job: 'orders' },
      { name: 'letter', owner: 'Finance', schedule: '', parent_job: 'sales', ...failing },
    );
    await node().request({ method: 'POST', path: '/v1/jobs/orders/run?wait' });
    await visit('/ui/jobs', async (page) => {
      const notDone = page.getByRole('region', { name: 'Not done' });
      const rows = notDone.getByRole('listitem').filter({ hasText: /orders|sales|letter/ });
      await page.getByRole('link', { name: /not done/ }).click();
      await rows.getByText('Blocks sales, letter').waitFor();
      await rows.getByText('3 not done').waitFor();
      expect(await rows.count()).toBe(1);
      expect(await page.getByText(/Blocked by orders|Dismiss/).count()).toBe(0);
      expect(await barriersOf(page, 'not done')).toEqual([]);

      await page.getByRole('button', { name: 'More for orders' }).click();
      await page.getByRole('menuitem', { name: 'Mark as done…' }).click();
      await page.getByRole('button', { name: 'Mark as done', exact: true }).click();
      await rows
        .filter({ hasText: /letter failed/ })
        .getByRole('button', { name: 'More for letter' })
        .click();
      await page.getByRole('menuitem', { name: 'Dismiss…' }).click();
      await page.getByRole('button', { name: 'Dismiss 1 run' }).click();
      await expect.poll(() => rows.getByText(/\d not done/).count()).toBe(0);
    });
  });

  it('a long chain fits into the window after a phone was rotated', async () => {
    const children = Array.from({ length: 50 }, (_, at) => ({ name: `part-${at}`, schedule: '', parent_job: 'split' }));
    await create({ name: 'split' }, ...children, {
      name: 'merge',
      schedule: '',
      after: { jobs: ['part-0', 'part-49'] },
    });
    await node().request({ method: 'POST', path: '/v1/jobs/split/run?wait' });
    await visit('/ui/jobs/split', async (page) => {
      await page.setViewportSize({ width: 844, height: 390 });
      await page.getByRole('link', { name: 'Graph', exact: true }).click();
      await page.getByText(/^Finished at /).waitFor();
      await page.getByRole('button', { name: /more successful jobs$/ }).click();
      const last = page.locator('.chain-run li').last();
      await last.scrollIntoViewIfNeeded();
      await page.setViewportSize({ width: 390, height: 844 });
      await page.getByRole('heading', { level: 1 }).scrollIntoViewIfNeeded();
      expect(await page.evaluate<number>('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
    });
  });
});
