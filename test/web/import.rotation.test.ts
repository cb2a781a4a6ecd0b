import { homedir, userInfo } from 'node:os';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

describe('importing a crontab in the web interface', { ...needsBrowser, timeout: 180_000 }, () => {
  const { node, visit, create } = startInterface();
  const jobOf = async (name: string) =>
    JSON.parse((await node().request({ method: 'GET', path: `/v1/jobs/${name}` })).text);

  async function preview(page: Page, summary: string): Promise<void> {
    await page.getByLabel('Node', { exact: true }).fill('n0');
    await page.getByLabel('User', { exact: true }).fill(userInfo().username);
    await page.getByRole('button', { name: 'Preview' }).click();
    await page.getByRole('heading', { name: summary }).waitFor();
  }

  it('previews a pasted crontab, and then creates a job that runs in the home directory', async () => {
    await visit('/ui/jobs', async (page) => {
      await page.getByRole('link', { name: 'Import a crontab' }).click();
      const field = page.getByRole('textbox', { name: 'Crontab' });
      await field.fill('@reboot true');
      await preview(page, "0 new jobs, 1 line can't be imported");
      await field.fill('MAILTO=""\n30 2 1 1 * pwd\n@reboot true');
      await page.getByRole('region', { name: 'Plan' }).waitFor({ state: 'detached' });
      await preview(page, "1 new job, 1 line can't be imported");
      await page.getByText("Carillon can't run jobs when a machine starts").waitFor();
      expect(await barriersOf(page, 'import')).toEqual([]);
      expect((await node().request({ method: 'GET', path: '/v1/jobs' })).text.trim()).toBe('[]');
      await page.getByLabel('Create them disabled').uncheck();
      await page.getByRole('button', { name: 'Create 1 job' }).click();
      await page.getByText('Created 1 job.').waitFor();
      await preview(page, '0 new jobs, 1 line already imported');
      await page.getByRole('link', { name: /^n0-/ }).click();
      await page.getByRole('button', { name: 'Run now' }).click();
      await page.getByText(homedir(), { exact: true }).first().waitFor();
    });
  });

  it('reads a file from Windows, and overwrites no job, even one that is created after the preview', async () => {
    await create({ name: 'n0-backup' });
    await visit('/ui/import', async (page) => {
      const lines = ['backup', 'report', 'tidy'].map((name) => `0 3 1 1 * /nonexistent/${name}.sh\r\n`);
      const buffer = Buffer.from(`\ufeff${lines.join('')}`);
      await page.getByLabel('choose a file').setInputFiles({ name: 'crontab.txt', mimeType: 'text/plain', buffer });
      await preview(page, '3 new jobs');
      await page.getByText('has Windows line endings').waitFor();
      expect(await page.getByLabel('Create n0-backup-2').isChecked()).toBe(false);
      await create({ name: 'n0-report' });
      await page.getByRole('button', { name: 'Create 2 jobs' }).click();
      await page.getByText('Created 1 job. 1 job could not be created.').waitFor();
      await page.getByText("Disabled jobs don't run.").waitFor();
    });
    for (const name of ['n0-backup', 'n0-report']) expect((await jobOf(name)).executor_config.command).toBe('true');
    expect(await jobOf('n0-tidy')).toMatchObject({
      disabled: true,
      executor_config: { command: 'cd; /nonexistent/tidy.sh' },
    });
  });

  it('on a phone, a long list of jobs does not squeeze the notices above it', async () => {
    for (let at = 0; at < 20; at += 1) await create({ name: `more-${at}` });
    await visit('/ui/jobs', async (page) => {
      await page.setViewportSize({ width: 390, height: 700 });
      await page.getByRole('link', { name: 'more-1', exact: true }).waitFor();
      const notice = page.locator('.notice', { hasText: 'Nobody gets alerts' });
      const [frame, button] = [await notice.boundingBox(), await notice.getByRole('button').boundingBox()];
      const bottomOf = (box: typeof frame): number => (box === null ? expect.fail('not shown') : box.y + box.height);
      expect(bottomOf(button)).toBeLessThan(bottomOf(frame));
    });
  });
});
