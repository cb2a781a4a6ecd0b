import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { open, select, textIn, yamlIn } from './support/job-form.ts';
import { takePicture } from './support/pictures.ts';

describe('a job means the same in the form as in a file', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => ['--catchup-window=half_interval']);

  async function save(page: Page, job: string) {
    await page.getByRole('button', { name: /^(Save changes|Create job)$/ }).click();
    await page.waitForURL(`**/ui/jobs/${job}`);
    return JSON.parse((await node().request({ method: 'GET', path: `/v1/jobs/${job}` })).text);
  }

  it("a policy for catch-up keeps the cluster's window, and a stored job keeps its minute", async () => {
    await create({ name: 'plain' }, { name: 'stored', catchup: { policy: 'all', cap: 5, window: '60s' } });
    for (const [job, window] of [
      ['plain', 'default'],
      ['stored', '60s'],
    ] as const)
      await visit(`/ui/jobs/${job}/edit`, async (page) => {
        await open(page, 'Dates and outages');
        await page.getByText('"default" is half the time to the next run').waitFor();
        await page.getByLabel('Runs missed during an outage').selectOption('once');
        expect((await save(page, job)).catchup).toMatchObject({ policy: 'once', window });
      });
  });

  it('a call shows its default timeout, and a JSON body gets its content type', async () => {
    await visit('/ui/new', async (page) => {
      await page.getByRole('textbox', { name: 'Name', exact: true }).fill('call');
      await select(page, 'Call a URL');
      await select(page, 'Manually');
      await page.getByLabel('Method').selectOption('POST');
      await page.getByRole('textbox', { name: 'URL', exact: true }).fill(`${node().url}/health`);
      await page.getByRole('textbox', { name: 'Body', exact: true }).fill('{"full": true}');
      expect(await page.getByLabel('Timeout in seconds').getAttribute('placeholder')).toBe('30');
      await takePicture(page, 'form-call');
      expect((await save(page, 'call')).executor_config.headers).toBe('["Content-Type: application/json"]');
    });
  });

  it('a join shows its next pair, offers the other one, and warns about a schedule beside it', async () => {
    await create(
      { name: 'orders', schedule: '0 0 6 * * *', timezone: 'UTC' },
      { name: 'prices', schedule: '0 0 20 * * *', timezone: 'UTC' },
      { name: 'revenue', schedule: '0 0 6 1 6 *', after: { jobs: ['orders', 'prices'], within: '18h' } },
    );
    await visit('/ui/jobs/revenue/edit', async (page) => {
      await page.getByText(/^Schedule is ignored/).waitFor();
      await page.getByText('instead, add prices=14h to "Offsets"').waitFor();
      await takePicture(page, 'form-join');
      await page.getByLabel('Offsets').fill('prices=14h');
      await page.getByText(/combines orders of (\S+) 06:00 with prices of \1 20:00/).waitFor();
    });
  });

  it('the YAML view refuses another name for a stored job', async () => {
    await create({ name: 'first' }, { name: 'second', executor_config: { command: 'echo second' } });
    await visit('/ui/jobs/first/edit', async (page) => {
      await select(page, 'YAML');
      const text = `${await textIn(yamlIn(page))}owner: Data\n`;
      await yamlIn(page).fill(text.replace('name: first', 'name: second'));
      await page.getByRole('alert').getByText('The name must stay first. To change it, choose "Rename…"').waitFor();
      expect(await page.getByRole('button', { name: 'Save changes' }).isDisabled()).toBe(true);
      await yamlIn(page).fill(text);
      expect(await save(page, 'first')).toMatchObject({ owner: 'Data' });
    });
  });

  it('the choices of a parameter have no spaces around them', async () => {
    await create({ name: 'load' });
    await visit('/ui/jobs/load/edit', async (page) => {
      await open(page, 'Parameters');
      await page.getByLabel('Name 1', { exact: true }).fill('table');
      await page.getByLabel('Choices 1').pressSequentially('all, new users , orders,');
      expect(await page.getByLabel('Choices 1').inputValue()).toBe('all, new users , orders,');
      expect((await save(page, 'load')).params).toEqual([{ name: 'table', choices: ['all', 'new users', 'orders'] }]);
    });
  });

  it('warns about invalid JSON in a body, but not about placeholders or other types', async () => {
    const call = { method: 'POST', url: `${node().url}/health`, expectCode: '2xx' };
    const lines = { ...call, headers: '["Content-Type: application/x-ndjson"]', body: '{"a": 1}\n{"a": 2}' };
    await create(
      { name: 'posts', executor: 'http', executor_config: call },
      { name: 'lines', executor: 'http', executor_config: lines },
    );
    await visit('/ui/jobs/posts/edit', async (page) => {
      const body = page.getByRole('textbox', { name: 'Body', exact: true });
      const warning = page.getByText(/^The body isn't valid JSON/);
      await body.fill(`{"day": "\${run.date}",}`);
      expect(await warning.textContent()).toContain('(line 1, column 23)');
      await body.fill(`{"day": "\${run.date}", "attempt": \${run.attempt}}`);
      await warning.waitFor({ state: 'detached' });
      await body.fill('{"full": true');
      await warning.waitFor();
      await select(page, 'YAML');
      await yamlIn(page).waitFor();
      await warning.waitFor();
      await select(page, 'Form');
      await body.fill('{}');
      await save(page, 'posts');
      await page.goto('/ui/jobs/lines/edit');
      await body.waitFor();
      expect(await warning.count()).toBe(0);
    });
  });

  it('the YAML view shows a wrong value by its key, before the job is saved', async () => {
    await create({ name: 'valued' });
    await visit('/ui/jobs/valued/edit', async (page) => {
      await select(page, 'YAML');
      const text = await textIn(yamlIn(page));
      await yamlIn(page).fill(`${text}notify:\n  on: [failur]\n`);
      await page
        .getByRole('alert')
        .getByText(/^Notify\.on must only contain failure/)
        .waitFor();
      await page.getByText(/^1 error: Notify\.on/).waitFor();
      await expect.poll(() => page.locator('.error-line').allTextContents()).toEqual(['  on: [failur]']);
      await yamlIn(page).fill(`${text}notify:\n  on: [failure]\n`);
      await page.getByRole('alert').waitFor({ state: 'detached' });
      expect((await save(page, 'valued')).notify.on).toEqual(['failure']);
    });
  });

  it('offers time zones by their current names', async () => {
    await create({ name: 'zoned', schedule: '0 0 6 * * *' });
    await visit('/ui/jobs/zoned/edit', async (page) => {
      await page.getByRole('combobox', { name: 'Time zone' }).selectOption('Asia/Kolkata');
      expect((await save(page, 'zoned')).timezone).toBe('Asia/Kolkata');
    });
  });

  it('the preview reports an unknown time zone without the name of a query parameter', async () => {
    await visit('/ui/new', async (page) => {
      await select(page, 'YAML');
      await yamlIn(page).fill('name: berlin\nschedule: 0 6 * * *\ntimezone: Europe/Berln\ncommand: date');
      await page.locator('.next-runs').getByText('Unknown time zone Europe/Berln', { exact: true }).waitFor();
    });
  });
});
