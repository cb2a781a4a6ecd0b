import type { Locator, Page } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { open } from './support/job-form.ts';
import { takePicture } from './support/pictures.ts';

/** The time of day in UTC, some hours from now. */
const inHours = (hours: number): string => `${String((new Date().getUTCHours() + hours) % 24).padStart(2, '0')}:00`;

describe('hours and queued runs', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => [acceptsNodes]);
  const get = async (path: string) => JSON.parse((await node().request({ method: 'GET', path })).text);
  const count = async (job: string, state: string): Promise<number> =>
    (await get(`/v1/executions?job=${job}&state=${state}`)).length;
  const opening = inHours(3);
  const hours = `${opening}-${inHours(5)}`;

  it('Run now offers to run the job after its active run', async () => {
    await create({ name: 'sync', concurrency: 'forbid', executor_config: { command: 'sleep 600' } });
    await node().request({ method: 'POST', path: '/v1/jobs/sync/run' });
    await visit('/ui/jobs/sync', async (page) => {
      await page.getByRole('button', { name: 'Run now' }).click();
      await page.getByRole('dialog', { name: 'A run is still active' }).getByText('has been active on').waitFor();
      await page.locator('button:focus', { hasText: 'Run afterwards' }).waitFor();
      await page.keyboard.press('Enter');
      await expect.poll(() => count('sync', 'waiting'), { timeout: 10_000 }).toBe(1);
      expect(await count('sync', 'running')).toBe(1);
    });
  });

  it('outside the hours, a run and a rerun can start anyway, and a run can wait for them', async () => {
    await create({ name: 'reindex', timezone: 'UTC', hours, executor_config: { command: 'false' } });
    await visit('/ui/jobs/reindex', async (page) => {
      await page.getByText(`Hours ${hours}`).first().waitFor();
      await page.getByRole('button', { name: 'Run now' }).click();
      const question = page.getByRole('dialog', { name: 'Outside the allowed hours' });
      await question.waitFor();
      expect(await barriersOf(page, 'outside the hours')).toEqual([]);
      await takePicture(page, 'hours-question');
      await question.getByRole('button', { name: 'Run anyway' }).click();
      await expect.poll(() => count('reindex', 'failed'), { timeout: 10_000 }).toBe(1);

      await page
        .getByRole('button', { name: /^Rerun/ })
        .first()
        .click();
      await page.getByRole('checkbox', { name: 'Start now anyway' }).check();
      await takePicture(page, 'hours-rerun');
      await page
        .getByRole('dialog')
        .getByRole('button', { name: /^(?:Rerun|Start)/ })
        .click();
      await expect.poll(() => count('reindex', 'failed'), { timeout: 10_000 }).toBe(2);

      await page.goto('/ui/jobs/reindex?with');
      const options = page.getByRole('dialog', { name: 'Run reindex with options' });
      await options.getByRole('button', { name: 'Run', exact: true }).click();
      await question.getByRole('button', { name: 'Cancel' }).click();
      await options.getByRole('button', { name: 'Run', exact: true }).click();
      await question.getByRole('button', { name: /^Run at / }).click();
      await options.waitFor({ state: 'detached' });
      await expect.poll(() => count('reindex', 'waiting'), { timeout: 10_000 }).toBe(1);
    });
  });

  it('outside the hours, a rerun on the failed nodes can be cancelled, start anyway, or wait for them', async () => {
    const failing = { per_node: true, tags: { region: 'global' }, executor_config: { command: 'false' } };
    const agent = await NodeProcess.start({
      name: 'db-1',
      isAgent: true,
      flags: [fewThreads, `--retry-join=${node().gossipAddress}`],
    });
    onTestFinished(() => agent.dispose());
    await create({ name: 'vacuum', timezone: 'UTC', hours, ...failing });
    const instances = [node().name, agent.name].map((name) => `vacuum@${name}`);
    for (const instance of instances) {
      const request = { method: 'POST', path: `/v1/jobs/${instance}/runs?wait=60`, body: '{"anyway": true}' };
      await waitUntil(async () => (await node().request(request)).status === 200, { what: `${instance} has run` });
    }
    const counts = (state: string) => Promise.all(instances.map((instance) => count(instance, state)));
    await visit('/ui/jobs/vacuum', async (page) => {
      const question = page.getByRole('dialog', { name: 'Rerun vacuum on failed nodes?' });
      const rerun = async (choice: string, isAnyway = false): Promise<void> => {
        await page
          .getByRole('region', { name: 'Status' })
          .getByRole('button', { name: 'Rerun on failed nodes' })
          .click();
        await question.getByText('On 2 nodes').waitFor();
        await question.getByText('vacuum is outside its hours').waitFor();
        await question.getByLabel('Start now anyway').setChecked(isAnyway);
        await question.getByRole('button', { name: choice }).click();
        await question.waitFor({ state: 'detached' });
      };
      await rerun('Cancel');
      await rerun('Rerun', true);
      await expect.poll(() => counts('failed')).toEqual([2, 2]);
      await page.getByRole('complementary', { name: 'Rerun in progress' }).waitFor({ state: 'detached' });
      await rerun('Rerun');
      await expect.poll(() => counts('waiting')).toEqual([1, 1]);
      expect(await counts('failed')).toEqual([2, 2]);
    });
  });

  it('Jobs and the page of a job name the time at which the next run really starts', async () => {
    const tomorrow = new Date(Date.now() + 23 * 3_600_000);
    const schedule = `0 0 ${tomorrow.getUTCHours()} * * *`;
    await create({ name: 'night', schedule, timezone: 'UTC', hours });
    const { next, waiting } = await get('/v1/schedule/preview?name=night&n=1');
    const shows = async (page: Page, at: string): Promise<void> => {
      const timeIn = async (part: Locator) => Date.parse((await part.locator('time').getAttribute('datetime')) ?? '');
      await page.goto('/ui/jobs');
      await expect.poll(() => timeIn(page.locator('[data-job="night"] .cell-next'))).toBe(Date.parse(at));
      await page.goto('/ui/jobs/night');
      await expect.poll(() => timeIn(page.locator('.figures > div', { hasText: 'Next run' }))).toBe(Date.parse(at));
    };
    expect(waiting).toEqual([{ time: next[0], starts_at: expect.any(String) }]);
    await visit('/ui/jobs', async (page) => {
      await shows(page, waiting[0].starts_at);
      await node().request({ method: 'POST', path: '/v1/jobs/night/run', body: '{"queue": true}' });
      await shows(page, (await get('/v1/jobs/night/obstacles')).opens_at);
      await page
        .getByText(/^Waiting for the allowed hours, until /)
        .first()
        .waitFor();
    });
  });

  it('the form corrects the spelling of hours, says which runs wait, and saves them', async () => {
    await create({ name: 'report', schedule: '0 0 9 * * *', timezone: 'UTC' });
    await visit('/ui/jobs/report/edit', async (page) => {
      await open(page, 'Hours');
      const field = page.getByRole('textbox', { name: 'Allowed hours' });
      await field.fill('22-5');
      await field.blur();
      await page.locator('.field', { has: field }).getByText('did you mean "22:00-05:00"?').waitFor();
      await field.fill('22:00-05:00');
      await page.getByText('Each run waits until 22:00').first().waitFor();
      await page.locator('.next-runs').getByText('waits until').first().waitFor();
      await page.getByRole('combobox', { name: 'When the hours end' }).selectOption('Stop running attempts');
      await takePicture(page, 'hours-form');
      await page.getByRole('button', { name: /^Save(?! and run)/ }).click();
      await expect
        .poll(() => get('/v1/jobs/report'), { timeout: 10_000 })
        .toMatchObject({ hours: '22:00-05:00', run_timeout: 'end_of_hours' });
    });
  });
});
