import { describe, expect, it } from 'vitest';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

describe('the top of the page of a job', needsBrowser, () => {
  const { node, visit, create } = startInterface();

  it('describes a spread schedule, dates the bars, and pauses only this job', async () => {
    await create({ name: 'backup', schedule: '0 H 2 * * *' }, { name: 'backup-too', schedule: '@daily' });
    await node().request({ method: 'POST', path: '/v1/jobs/backup/run?wait' });
    await visit('/ui/jobs/backup', async (page) => {
      await page.getByText('Daily between 02:00 and 02:59').waitFor();
      expect(await page.locator('.bar-dates').textContent()).toMatch(/^\w+ \d\d:\d\d/);
      await page.getByRole('button', { name: 'More for backup' }).click();
      await page.getByRole('menuitem', { name: 'Pause…' }).click();
      await page.getByRole('button', { name: 'Pause schedules' }).click();
      await page.getByRole('heading', { level: 1, name: /Paused until/ }).waitFor();
    });
    const { text } = await node().request({ method: 'GET', path: '/v1/schedule-pauses' });
    expect(JSON.parse(text)).toMatchObject([{ selector: { names: ['backup'] } }]);
  });

  it('shows figures, the output and the script instead of a status while nothing is wrong', async () => {
    const command = 'echo first\necho second';
    await create({
      name: 'tidy',
      metadata: { description: 'Removes old files' },
      executor_config: { shell: 'true', command },
    });
    await node().request({ method: 'POST', path: '/v1/jobs/tidy/run?wait' });
    await visit('/ui/jobs/tidy', async (page) => {
      await page.getByRole('heading', { level: 1, name: 'tidy Succeeded' }).waitFor();
      await page.getByText('Removes old files').waitFor();
      await page.getByRole('region', { name: 'Summary' }).getByText('Median of 1 run').waitFor();
      await page.getByRole('region', { name: 'Script' }).getByText('echo second').waitFor();
      await page.getByRole('region', { name: 'History' }).waitFor();
      expect(await page.locator('.output, .history').first().getAttribute('class')).toBe('output');
      expect(await page.getByRole('region', { name: 'Status' }).count()).toBe(0);
    });
  });

  it('shows the pause of a job on the page of its instance', async () => {
    await create({ name: 'rotate', schedule: '@daily', per_node: true, tags: { server: 'true' } });
    const body = JSON.stringify({ selector: { names: ['rotate'] }, until: '1h' });
    await node().request({ method: 'POST', path: '/v1/schedule-pauses', body });
    const instance = `rotate@${node().name}`;
    await expect
      .poll(async () => (await node().request({ method: 'GET', path: `/v1/jobs/${instance}` })).status)
      .toBe(200);
    await visit(`/ui/jobs/${instance}`, async (page) => {
      await page.getByRole('heading', { level: 1, name: /Paused until/ }).waitFor();
    });
  });
});
