import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { askedLook, isPhone, needsBrowser, openBrowser, openPage, showAs } from './support/browser.ts';
import { allLooks, takePicture } from './support/pictures.ts';

const script = path.resolve(import.meta.dirname, '../../src/packaging/demo/run.mjs');

/** The pages that the documentation shows, each with a text that appears when it has loaded. */
const views = [
  ['jobs-wide-light', 'jobs', 'accounts-sync'],
  ['job-wide-dark', 'jobs/backup-billing-db', 'History'],
  ['job-failed-wide-light', 'jobs/orders-export', 'Blocks 2 jobs'],
  ['node-wide-light', 'nodes/db1', 'can run on no other node'],
  ['nodes-wide-light', 'nodes', 'db1'],
  ['edit-wide-light', 'jobs/backup-users-db/edit', 'What should happen?'],
  ['problems-wide-light', 'problems', 'too many connections'],
  ['schedule-wide-light', 'schedule', 'Now'],
  ['why-wide-light', 'jobs/sales-report/why', 'orders-export failed'],
  ['chain-wide-light', 'jobs/catalogue-embeddings/chain', 'cache-warm'],
  ['nights-wide-light', 'jobs/sales-report/nights', 'too many connections'],
  ['job-nodes-wide-light', 'jobs/tmp-cleanup', 'Read-only file system'],
  ['reminders-wide-light', 'jobs/trial-reminder', 'trial-4756'],
  ['heartbeat-wide-light', 'jobs/office-nas-backup', 'copied 1,204 files'],
] as const;

/** Phones show one month at a time. */
async function turnMonths(page: Page): Promise<void> {
  await page.goto('/ui/jobs/backup-users-db?history=days');
  const days = page.locator('[data-date]').filter({ visible: true });
  await days.first().waitFor();
  if (askedLook !== undefined && !isPhone) return;
  const first = () => days.first().getAttribute('data-date');
  const latest = await first();
  await page.getByRole('button', { name: 'Previous month' }).click();
  await expect.poll(first).not.toBe(latest);
  expect(await days.count()).toBeLessThanOrEqual(31);
  await days.first().press('ArrowDown');
  expect(await page.locator(':focus').getAttribute('data-date')).toBe(latest);
}

/** Ends with a selected day on which the backup has failed. */
async function exploreDays(page: Page): Promise<void> {
  const grid = page.getByRole('grid', { name: 'Results by day' });
  const days = (name: RegExp) => grid.getByLabel(name);
  const selected = page.getByRole('region', { name: 'Selected day' });
  await page.goto('/ui/jobs/invoice-mail');
  await page.getByText('Days', { exact: true }).click();
  await days(/^1 .*: 1 failed, 1 repeated$/).focus();
  expect(await grid.locator('[tabindex="0"]').count()).toBe(1);
  for (const key of ['ArrowDown', 'ArrowRight', 'Enter']) await page.keyboard.press(key);
  await selected.getByText('No runs.').waitFor();
  for (const key of ['Home', 'Space']) await page.keyboard.press(key);
  await selected.getByRole('link', { name: '09:00:00' }).press('Enter');
  await page.waitForURL(/invoice-mail\/runs\//);

  await page.goto('/ui/jobs/accounts-sync?history=days');
  await days(/: 1\d\d succeeded$/)
    .last()
    .click();
  await selected.getByRole('button', { name: 'Later runs' }).click();
  await selected.getByRole('link', { name: '01:40:00' }).waitFor();
  await takePicture(page, 'days-frequent');

  await page.goto('/ui/jobs/backup-billing-db?history=days');
  await days(/: 4 succeeded$/)
    .first()
    .click();
  await page.reload();
  await selected.getByText(/^4 succeeded\. Usually \d+ s, longest attempt \d+ s/).waitFor();
  await selected.getByText('4 runs are no longer stored.').waitFor();
  await takePicture(page, 'days-deleted');

  await page.goto('/ui/jobs/backup-users-db?history=days');
  await page.getByText(/^Usually [345]\d s now, [123]\d s at first$/).waitFor();
  await days(/: 1 failed$/)
    .last()
    .click();
  await selected.getByText('could not obtain a lock').waitFor();
}

/** The page of the main failure has the number of its row, and the channel has received an alert about each problem. */
async function checkProblemPages(page: Page, url: string): Promise<void> {
  const row = page.getByRole('listitem').filter({ hasText: 'too many connections' });
  // In the early morning, the export has failed in two nights.
  const runs = `${Number.parseInt((await row.locator('.badge').textContent()) ?? '', 10)} runs`;
  expect(['3 runs', '6 runs']).toContain(runs);
  await row.getByRole('link', { name: /too many connections/ }).click();
  await page.getByRole('region', { name: 'Not done' }).getByText(runs, { exact: true }).waitFor();
  await page.getByRole('button', { name: `Rerun ${runs}` }).waitFor();
  await page.getByRole('region', { name: 'Alerts' }).getByText('ops-chat').waitFor();
  const { causes } = (await (await fetch(`${url}/v1/problems`)).json()) as { causes: readonly { id: string }[] };
  for (const { id } of causes) {
    const problem = await (await fetch(`${url}/v1/problems/${id}`)).json();
    expect(problem).toMatchObject({ notified: [{ to: 'webhook:ops-chat', at: expect.any(String) }] });
  }
}

/** A job without tags, like that of the README, runs once. The cleanup really fails on one node. */
async function checkNewRuns(url: string): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const post = async (target: string, body = {}) =>
    (await fetch(`${url}/v1/${target}`, { method: 'POST', headers, body: JSON.stringify(body) })).json();
  const settings = await (await fetch(`${url}/v1/settings`)).json();
  expect(settings).toMatchObject({ untagged_jobs: 'one', clock_change: 'once', catchup_window: 'half_interval' });
  await post('jobs', { name: 'backup', schedule: '@manually', command: 'true' });
  expect(await post('jobs/backup/runs?wait=60')).toMatchObject({ attempts: [{ success: true }] });
  expect(await post('jobs/tmp-cleanup@db1/runs?wait=60')).toMatchObject({ state: 'failed' });
  expect(await post('jobs/tmp-cleanup@shop1/runs?wait=60')).toMatchObject({ state: 'succeeded' });
}

describe('npm run demo', needsBrowser, () => {
  it('shows months with an outage, a chain, a heartbeat and two hosts, and leaves nothing behind', {
    timeout: 600_000,
  }, async () => {
    const folder = new TemporaryFolder();
    const env = { ...process.env, TMPDIR: folder.path, TZ: 'Europe/Berlin', PORT: '0' };
    const demo = spawn(process.execPath, [script], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = once(demo, 'exit');
    let output = '';
    demo.stdout.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
    const browser = await openBrowser();
    try {
      const isOver = (): boolean => output.includes('Ctrl-C') || demo.exitCode !== null;
      await waitUntil(isOver, { what: 'the demonstration has started', deadlineMs: 240_000, seen: () => output });
      expect(output).toContain('made up');
      const [, url = ''] = /Open (\S+)\/ui\//.exec(output) ?? [];
      const { page, complaints } = await openPage(browser, url);
      const barriers: string[] = [];
      for (const [name, address, text] of views) {
        await showAs(page, { dark: name.endsWith('dark') });
        await page.goto(`/ui/${address}`);
        await page.getByRole('main').getByText(text).first().waitFor({ state: 'attached' });
        barriers.push(...(await barriersOf(page, name)));
        await takePicture(page, name);
      }
      await page.goto('/ui/nodes/db1');
      const cleanup = page.getByRole('row', { name: /^tmp-cleanup/ });
      await expect.poll(() => cleanup.allTextContents()).toEqual([expect.stringMatching(/Failed.*\d runs/)]);
      await page.goto('/ui/problems');
      await page
        .getByRole('listitem')
        .filter({ hasText: /orders-export.*Blocks sales-report, sales-mail/ })
        .waitFor();
      await checkProblemPages(page, url);
      await showAs(page, { width: 390, height: 844 });
      await turnMonths(page);
      await showAs(page);
      if (!isPhone) await exploreDays(page);
      for (const [look, options] of allLooks) {
        await showAs(page, options);
        await page.getByRole('region', { name: 'Duration' }).scrollIntoViewIfNeeded();
        expect(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), look).toBeLessThanOrEqual(0);
        barriers.push(...(await barriersOf(page, `days-${look}`)));
        await takePicture(page, `days-${look}`);
      }
      const answer = await fetch(`${url}/v1/jobs/backup-billing-db/runs?wait=0`, { method: 'POST' });
      expect(await answer.json()).toMatchObject({ attempts: [{ node_name: 'db1' }] });
      await checkNewRuns(url);
      expect(await (await fetch(`${url}/v1/unheard-jobs`)).json()).toMatchObject({ count: 0 });
      await fetch(`${url}/v1/jobs`, {
        method: 'POST',
        body: JSON.stringify({ name: 'broken', schedule: '@manually', command: 'false' }),
      });
      await fetch(`${url}/v1/jobs/broken/runs`, { method: 'POST' });
      await waitUntil(() => output.includes('ops-chat has received an alert'), {
        what: 'the mock gets an alert',
        deadlineMs: 120_000,
        seen: () => output,
      });
      expect([...complaints, ...barriers]).toEqual([]);
    } finally {
      await browser.close();
      demo.kill('SIGTERM');
      await ended;
    }
    expect(readdirSync(folder.path).filter((name) => name.startsWith('carillon'))).toEqual([]);
    folder.remove();
  });
});
