import type { Locator, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { allLooks, takePicture } from './support/pictures.ts';

describe('the Problems page', needsBrowser, () => {
  const { node, visit, create } = startInterface();

  const job = (name: string, command: string, owner = ''): object => ({
    name,
    owner,
    owner_email: owner === '' ? '' : `${owner.toLowerCase()}@shop.example`,
    executor_config: { shell: 'true', command },
  });

  const run = async (...names: readonly string[]): Promise<void> => {
    for (const name of names) await node().request({ method: 'POST', path: `/v1/jobs/${name}/run?wait` });
  };

  /** Returns a command that fails the first time and then succeeds. */
  const failOnce = (name: string, output: string): string => `${output}; ! mkdir ${node().dataDir}/${name}`;

  const problem = (page: Page, title: string | RegExp): Locator =>
    page
      .getByRole('region', { name: 'Open problems' })
      .getByRole('listitem')
      .filter({ has: page.getByRole('heading', { name: title }) });

  const selectTeam = async (page: Page, team: string, before = 'Owner'): Promise<void> => {
    await page.getByRole('button', { name: before, exact: true }).click();
    await page.getByRole('menuitem', { name: team }).click();
    await page.getByRole('button', { name: team, exact: true }).waitFor();
  };

  it('groups jobs by the first line of their error, and lists all of them', async () => {
    const names = Array.from({ length: 12 }, (_, index) => `billing-${index}`);
    const output = (index: number): string =>
      `printf '\\033[31mERROR\\033[0m <b>db-4</b> refused connection ${index}f3a77\\nIs it running?\\n1 error\\n'; exit 1`;
    await create(...names.map((name, index) => job(name, output(index), index < 6 ? 'Finance' : 'Platform')));
    await run(...names);
    for (const [look, options] of allLooks) {
      await visit(
        '/ui/problems',
        async (page) => {
          // HTML tags in the output are displayed as text.
          const refused = problem(page, /^ERROR <b>db-4<\/b> refused connection/);
          await refused.getByText(/^12 jobs failed since \d\d:\d\d$/).press('Enter');
          await refused.getByText('Finance, Platform', { exact: true }).waitFor({ state: 'attached' });
          await refused.getByRole('link', { name: /^Log ?: billing-0$/ }).waitFor();
          expect(await refused.getByRole('link', { name: /^Log ?: billing-/ }).count()).toBe(12);
          const email = refused.getByRole('link', { name: 'Email Finance and Platform' });
          expect(await email.getAttribute('href')).toBe('mailto:finance@shop.example,platform@shop.example');
          expect(await barriersOf(page, 'problems')).toEqual([]);
          await takePicture(page, `problems-jobs-${look}`);
        },
        options,
      );
    }
  });

  it('shows the cause, the team, the next lines of the output, and a link to the whole output', async () => {
    await create(job('feed-uk', 'echo "curl: (22) error: 404"; echo "GET /uk.csv"; exit 1', 'Catalogue'));
    await run('feed-uk', 'feed-uk');
    await visit('/ui/problems', async (page) => {
      const missing = problem(page, 'curl: (22) error: 404');
      await missing.getByText(/^feed-uk failed (?:twice )?at /).waitFor();
      await missing.getByText('Catalogue').waitFor({ state: 'attached' });
      await missing.getByRole('button', { name: '2 not done of feed-uk' }).click();
      await missing.getByText('GET /uk.csv').waitFor();
      await missing.getByRole('button', { name: 'Rerun', exact: true }).waitFor();
      await missing.getByRole('link', { name: 'View log' }).click();
      await page.waitForURL('**/ui/jobs/feed-uk/runs/*');
    });
  });

  it('opens the dialog to acknowledge a problem when the user follows the link in a notification', async () => {
    await create(job('linked', 'echo "error: no such host"; exit 1'), job('of-others', 'true', 'Other'));
    await run('linked');
    await visit('/ui/problems', async (page) => {
      // The job doesn't belong to the team that was selected earlier.
      await selectTeam(page, 'Other');
      await page.goto('/ui/problems?acknowledge=linked');
      const dialog = page.getByRole('dialog', { name: 'Acknowledge problem' });
      await dialog.getByText('error: no such host').waitFor();
      await dialog.getByRole('button', { name: 'Cancel' }).click();
      await page.waitForURL('**/ui/problems?owner=');
    });
  });

  it('still shows the problems of all teams after a team was selected in another tab', async () => {
    await create(job('invoices', 'echo error: no invoices; exit 1', 'Billing'), job('of-others', 'true', 'Other'));
    await run('invoices');
    await visit('/ui/problems', async (page) => {
      await problem(page, 'error: no invoices').waitFor();
      const other = await page.context().newPage();
      await other.goto('/ui/problems');
      await selectTeam(other, 'Other');
      await other.close();
      await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Runs' }).click();
      await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Problems' }).click();
      await page.locator('.chip').filter({ hasText: 'Owner' }).waitFor();
      await problem(page, 'error: no invoices').waitFor();
    });
  });

  it('reruns all jobs of a problem with one request, and the problem is cleared by their success', async () => {
    const names = ['copy-a', 'copy-b', 'copy-c', 'copy-d'];
    await create(...names.map((name) => job(name, failOnce(name, 'echo error: disk is full'))));
    await run(...names);
    await visit('/ui/problems', async (page) => {
      const changes: string[] = [];
      page.on('request', (request) => {
        if (request.method() !== 'GET') changes.push(`${request.method()} ${new URL(request.url()).pathname}`);
      });
      const full = problem(page, 'error: disk is full');
      await full.getByRole('button', { name: 'Rerun 4 jobs' }).click();
      const plan = page.getByRole('dialog', { name: '4 runs not done' });
      await plan.getByText('copy-b').waitFor();
      expect(changes).toEqual(['POST /v1/reruns/plan']);
      changes.length = 0;
      await plan.getByRole('button', { name: 'Rerun 4 runs' }).click();
      // The focus returns to the list when the dialog is closed.
      await plan.waitFor({ state: 'detached' });
      await full.getByText('Resolved').first().waitFor();
      await page.mouse.move(0, 0);
      await page.getByRole('link', { name: 'Carillon' }).focus();
      await full.waitFor({ state: 'detached' });
      expect(changes).toEqual(['POST /v1/reruns']);
    });
  });

  it('lists the jobs that will start even if their failed runs are not stored, as after an import from Dkron', async () => {
    const imported = ['old-a', 'old-b', 'old-c', 'old-d'].map((name) => ({
      name,
      schedule: '@manually',
      status: 'failed',
      error_count: 1,
      last_error: '2026-11-20T10:00:00Z',
      executor: 'shell',
      executor_config: { command: 'true' },
    }));
    await node().request({
      method: 'POST',
      path: '/v1/restore',
      headers: { 'content-type': 'multipart/form-data; boundary=b' },
      body: `--b\r\nContent-Disposition: form-data; name="file"; filename="jobs"\r\n\r\n${JSON.stringify(imported)}\r\n--b--\r\n`,
    });
    await visit('/ui/problems', async (page) => {
      const old = problem(page, 'Error no longer stored');
      await old.getByRole('button', { name: 'Rerun 4 jobs' }).click();
      const plan = page.getByRole('dialog', { name: 'Start 4 runs?' });
      await plan.getByText('old-b').waitFor();
      await plan.getByRole('button', { name: 'Start' }).click();
      await old.getByText('Resolved').first().waitFor();
    });
  });

  it('a problem shows the new error if its job fails again with a different one', async () => {
    const flag = `${node().dataDir}/has-route`;
    const command = `if [ -e ${flag} ]; then echo 'disk is full'; else touch ${flag}; echo 'no route to host'; fi; exit 1`;
    await create({ name: 'moody', executor_config: { shell: 'true', command } });
    await node().request({ method: 'POST', path: '/v1/jobs/moody/run?wait' });
    await visit('/ui/problems', async (page) => {
      const before = problem(page, 'no route to host');
      await before.getByRole('button', { name: 'Rerun' }).click();
      await problem(page, 'disk is full').waitFor();
      await before.waitFor({ state: 'detached' });
    });
  });

  it('the Problems page does not contain runs that a user has stopped', async () => {
    await create(job('stopped', 'sleep 600'), job('broken', 'echo error: no route; exit 1'));
    await node().request({ method: 'POST', path: '/v1/jobs/stopped/run' });
    await run('broken');
    await visit('/ui/jobs/stopped', async (page) => {
      await page.getByRole('button', { name: /^Stop/ }).first().click();
      await page.getByRole('dialog').getByRole('button', { name: 'Stop run' }).click();
      await page.getByText('Stopped').first().waitFor();
      await page.goto('/ui/problems');
      await problem(page, 'error: no route').waitFor();
      expect(await page.getByRole('link', { name: 'stopped' }).count()).toBe(0);
    });
  });

  it('says that a job is running instead of offering to rerun it', async () => {
    const gate = `${node().dataDir}/gate`;
    const wait = `while [ ! -e ${gate} ]; do sleep 0.1; done`;
    await create(job('slow-start', `if mkdir ${gate}-begun; then echo error: no lock; exit 1; fi; ${wait}`));
    await run('slow-start');
    await visit('/ui/problems', async (page) => {
      const lock = problem(page, 'error: no lock');
      await lock.getByRole('button', { name: 'Rerun' }).click();
      await lock.getByText('Running', { exact: true }).waitFor();
      expect(await lock.getByRole('button', { name: 'Rerun' }).count()).toBe(0);
      await create(job('opens-the-gate', `touch ${gate}`));
      await run('opens-the-gate');
      // The user still uses the list, so the entry remains.
      await lock.getByText('Resolved', { exact: true }).last().waitFor();
    });
  });

  it('lists acknowledged problems separately, and reopens them when more jobs fail in the same way', async () => {
    await create(...['a', 'b', 'c'].map((name) => job(`dump-${name}`, 'echo error: no space left; exit 1')));
    await run('dump-a', 'dump-b');
    await visit('/ui/problems', async (page) => {
      const full = problem(page, 'error: no space left');
      await expect.poll(() => full.getByRole('link', { name: 'same error in 2 jobs' }).count()).toBe(2);
      await full
        .getByRole('button', { name: /^Acknowledge/ })
        .first()
        .click();
      await page.getByLabel('Note').fill('<b>New disk</b> ordered');
      await page.getByLabel('Your name').fill('Mira Voss');
      await page.getByText(/^Nobody gets alerts by email or chat about this problem/).waitFor();
      expect(await barriersOf(page, 'acknowledge')).toEqual([]);
      await takePicture(page, 'problems-acknowledge');
      await page.getByRole('button', { name: 'Acknowledge', exact: true }).click();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      await page.mouse.move(0, 0);
      await expect.poll(() => full.count()).toBe(0);
      const acknowledged = page.getByRole('region', { name: 'Acknowledged' });
      const remarks = acknowledged.getByText(/^Mira Voss, \d\d:\d\d: <b>New disk<\/b> ordered$/);
      await expect.poll(() => remarks.count()).toBe(2);
      await acknowledged.getByText('2 jobs', { exact: true }).waitFor();
      await run('dump-c');
      await acknowledged.waitFor({ state: 'detached' });
      await expect.poll(() => full.getByRole('link', { name: 'same error in 3 jobs' }).count()).toBe(3);
    });
  });

  it('only shows the problems of the selected team, also on other pages and after a reload', async () => {
    await create(job('ads', 'echo error: token expired; exit 1', 'Marketing'), job('video', 'exit 3', 'Media'));
    await run('ads', 'video');
    await visit('/ui/problems', async (page) => {
      await selectTeam(page, 'Marketing');
      await problem(page, 'error: token expired').waitFor();
      await expect.poll(() => problem(page, /./).count()).toBe(1);
      await page.waitForURL('**/ui/problems?owner=Marketing');
      await page.goto('/ui/runs');
      await page.getByRole('button', { name: 'Marketing' }).waitFor();
    });
  });

  it('shows a failure that happened while another team was selected', async () => {
    await create(job('payroll', 'echo error: no rates; exit 1', 'Payroll'), job('of-audit', 'true', 'Audit'));
    await visit('/ui/problems?owner=Payroll', async (page) => {
      const loaded = (team: string) =>
        page.waitForResponse((response) => response.url().endsWith(`/attention?limit=100&owner=${team}`));
      await page.getByText('No problems').waitFor();
      await Promise.all([loaded('Audit'), selectTeam(page, 'Audit', 'Payroll')]);
      // The page only loads the problems of the selected team again when the run has ended.
      await Promise.all([loaded('Audit'), run('payroll')]);
      await selectTeam(page, 'Payroll', 'Audit');
      await problem(page, 'error: no rates').waitFor();
    });
  });

  it('groups thousands of failures, and loads their jobs in parts', async () => {
    const failure = { status: 'failed', error_count: 1, last_error: new Date().toISOString() };
    const jobs = Array.from({ length: 2_500 }, (_, index) => ({
      name: `imported-${index}`,
      schedule: '@manually',
      owner: 'Import',
      ...failure,
      executor: 'shell',
      executor_config: { command: 'true' },
    }));
    const form = new FormData();
    form.append('file', new Blob([JSON.stringify(jobs)]), 'jobs.json');
    expect((await fetch(`${node().url}/v1/restore`, { method: 'POST', body: form })).status).toBe(200);
    await visit('/ui/problems?owner=Import', async (page) => {
      const unknown = problem(page, 'Error no longer stored');
      await unknown.getByRole('button', { name: 'Rerun 1,000 jobs' }).waitFor();
      await unknown.getByText(/^2,500 jobs failed since/).click();
      const rows = unknown.getByRole('listitem');
      await unknown.getByRole('button', { name: 'Show 1,000 more' }).click();
      await unknown.getByRole('button', { name: 'Show 500 more' }).click();
      await expect.poll(() => rows.count()).toBe(2_500);
    });
  });

  it('does not move the problem under the pointer when other problems appear or disappear', async () => {
    const names = ['first', 'second', 'third'];
    // Errors that only differ in the names of their jobs would be one problem.
    await create(
      ...names.map((name, at) => job(`order-${at}`, failOnce(`order-${at}`, `echo "error: ${name}"`), 'Order')),
    );
    await run('order-0', 'order-1');
    await visit('/ui/problems?owner=Order', async (page) => {
      const titles = page.getByRole('region', { name: 'Open problems' }).getByRole('heading', { level: 3 });
      const second = problem(page, 'error: second');
      const first = problem(page, 'error: first');
      await first.hover();
      const before = await first.boundingBox();
      await run('order-1', 'order-2');
      await problem(page, 'error: third').waitFor();
      await second.getByText('Resolved', { exact: true }).last().waitFor();
      expect(await first.boundingBox()).toEqual(before);
      expect(await titles.allTextContents()).toEqual(['error: second', 'error: first', 'error: third']);
      await page.mouse.move(0, 0);
      await second.waitFor({ state: 'detached' });
      expect(await titles.allTextContents()).toEqual(['error: third', 'error: first']);
    });
  });
});
