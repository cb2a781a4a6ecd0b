import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HttpAnswer } from '../support/api/http-client.ts';
import { onlyInFull } from '../support/sample.ts';
import { isPhone, needsBrowser, type PageOptions } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { commandIn } from './support/job-form.ts';

const phone: PageOptions = { width: 390, height: 844 };

/**
 * One test for each kind of user, from the first click to the result. They share a server, and continue with its jobs,
 * as in a real installation. The person on call uses a phone.
 */
describe('tasks of users', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const tokens = new Map<string, string>();

  const ask = (method: string, path: string, body?: object, who = 'ann'): Promise<HttpAnswer> => {
    const token = tokens.get(who);
    return node().request({
      method,
      path,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      ...(token === undefined ? {} : { headers: { authorization: `Bearer ${token}` } }),
    });
  };
  const failing = (name: string, more: object = {}): object => ({
    name,
    owner: 'Billing',
    owner_email: 'billing@example.com',
    executor_config: {
      shell: 'true',
      command: 'echo "reading invoices"; echo "ERROR db-4 refused the connection"; exit 1',
    },
    ...more,
  });
  /** The operator creates the job, or changes some of its settings. */
  const change = async (name: string, settings: object): Promise<void> => {
    const body = { schedule: '@manually', executor: 'shell', ...failing(name), ...settings };
    const answer = await ask('POST', '/v1/jobs', body, 'oli');
    expect(answer.status, answer.text).toBe(201);
  };
  /** The current problem on the page of a job. */
  const problemOn = (page: Page) => page.getByRole('region', { name: 'Status' });
  const logIn = async (page: Page, who: string): Promise<void> => {
    await page.context().clearCookies();
    await page.reload();
    const dialog = page.getByRole('dialog', { name: 'Log in' });
    await dialog.getByLabel('Token').fill(tokens.get(who) ?? '');
    await dialog.getByRole('button', { name: 'Log in' }).click();
    await dialog.waitFor({ state: 'detached' });
  };

  beforeAll(async () => {
    await ask('PUT', `/v1/members/${node().name}/allow`, { prefixes: [''] });
    for (const [name, role] of [
      ['ann', 'admin'],
      ['oli', 'operator'],
      ['vic', 'viewer'],
    ] as const)
      tokens.set(name, JSON.parse((await ask('POST', '/v1/tokens', { name, role })).text).token);
  });
  afterAll(() => tokens.clear());

  it('a newcomer creates the first job in an empty installation, and sees its output', async () => {
    await visit('/ui/', async (page) => {
      await page.getByRole('heading', { name: 'No jobs yet' }).waitFor();
      await page.getByRole('link', { name: 'New job' }).click();
      await page.getByRole('textbox', { name: 'Name' }).fill('first');
      await commandIn(page).fill('echo it works');
      await page.getByRole('button', { name: 'Create job' }).click();
      await page.getByRole('heading', { name: 'first' }).waitFor();
      await page.getByRole('button', { name: 'Run now' }).click();
      await page.getByText('it works', { exact: true }).waitFor();
    });
  });

  it('the person on call sees what colleagues have tried, takes over until the morning, and solves the problem', async () => {
    await create(failing('invoices', { metadata: { runbook: 'https://wiki.example.com/invoices' } }));
    await ask('POST', '/v1/jobs/invoices/run?wait');
    await ask('POST', '/v1/jobs/invoices/run?wait', undefined, 'oli');
    await visit(
      '/ui/problems',
      async (page) => {
        await logIn(page, 'ann');
        await page.getByRole('link', { name: 'invoices' }).first().click();
        const problem = problemOn(page);
        await problem.getByText('Failed 2 times in a row').waitFor();
        await page.getByRole('link', { name: 'View activity' }).click();
        await page.getByRole('listitem').filter({ hasText: 'oli' }).getByText('Started manually, failed').waitFor();
        await page.goBack();
        const runbook = problem.getByRole('link', { name: 'Runbook' });
        expect(await runbook.getAttribute('href')).toBe('https://wiki.example.com/invoices');

        await problem.getByRole('button', { name: 'Acknowledge' }).click();
        const dialog = page.getByRole('dialog', { name: 'Acknowledge problem' });
        await dialog.getByLabel('Note').fill('restarting db-4');
        await dialog.getByRole('radio', { name: /08:00$/ }).press('Space');
        await dialog.getByRole('button', { name: 'Acknowledge' }).click();
        await problem.getByText(/^ann is working on it since \d\d:\d\d, until .*08:00: restarting db-4$/).waitFor();
        await page.getByRole('link', { name: 'View activity' }).click();
        await page.getByText(/Acknowledged the problem until .*08:00/).waitFor();
        await page.goBack();
        await problem.getByRole('button', { name: 'Unacknowledge' }).click();
        await problem.getByRole('button', { name: /^Acknowledge/ }).waitFor();

        await change('invoices', { executor_config: { command: 'true' } });
        await page.getByRole('button', { name: 'Run now' }).click();
        await page.getByRole('heading', { level: 1, name: /Succeeded/ }).waitFor();
      },
      phone,
    );
    const problems = JSON.parse((await ask('GET', '/v1/problems?job=invoices')).text);
    expect(problems.problems).toEqual([]);
  });

  it(
    'a team lead sees on Monday which jobs of the team failed, and who is responsible for a change',
    onlyInFull,
    async () => {
      await create(failing('reminders'), failing('other-team', { owner: 'Media' }));
      for (const job of ['reminders', 'other-team']) await ask('POST', `/v1/jobs/${job}/run?wait`);
      await change('reminders', { retries: 2 });
      await visit('/ui/runs', async (page) => {
        await page.getByText('Last 24 h', { exact: true }).click();
        await page.locator('.chip').filter({ hasText: 'Owner' }).first().click();
        await page.getByRole('menuitem', { name: 'Billing' }).click();
        await page.getByRole('link', { name: 'reminders' }).first().waitFor();
        await page.getByRole('link', { name: 'other-team' }).first().waitFor({ state: 'detached' });
        await page.getByRole('link', { name: 'Jobs', exact: true }).click();
        await page.getByRole('link', { name: 'Activity' }).click();
        const change = page.getByRole('listitem').filter({ hasText: 'Job changed: reminders' });
        await change.getByText(/^oli/).waitFor();
        await change.getByText('retries').waitFor();
        await change.getByRole('button', { name: 'Undo' }).click();
        await expect.poll(async () => JSON.parse((await ask('GET', '/v1/jobs/reminders')).text).retries).toBe(0);
      });
    },
  );

  it(
    'a developer finds the error in the output, corrects the command, and sees the job succeed',
    onlyInFull,
    async () => {
      await visit('/ui/jobs/reminders', async (page) => {
        await problemOn(page).getByRole('heading', { name: 'ERROR db-4 refused the connection' }).waitFor();
        await page.getByText('reading invoices', { exact: true }).first().waitFor();
        await page.getByRole('link', { name: 'Edit', exact: true }).click();
        await commandIn(page).fill('echo 3 reminders sent');
        await page.getByRole('button', { name: 'Save changes' }).click();
        await page.getByRole('button', { name: 'Run now' }).click();
        await page.getByText('3 reminders sent', { exact: true }).waitFor();
        await page.getByRole('heading', { level: 1, name: /Succeeded/ }).waitFor();
      });
    },
  );

  it('an operator keeps new runs off a node during maintenance with one click, and undoes it with another', async () => {
    await visit(isPhone ? `/ui/nodes?node=${node().name}` : '/ui/nodes', async (page) => {
      await logIn(page, 'ann');
      const { name } = node();
      await page.getByRole('button', { name: `Cordon ${name}` }).click();
      await page.getByText(/^Cordoned: no new runs since \d\d:\d\d.* ann$/).waitFor();
      const refused = await ask('POST', '/v1/jobs/first/run');
      expect(refused.headers['carillon-error']).toContain(`the node ${name} starts no new jobs`);
      await page.goto('/ui/problems');
      const problem = page.getByRole('listitem').filter({ hasText: `The node ${name} starts no new jobs` });
      await problem.getByRole('link', { name: 'View nodes' }).click();
      if (isPhone) await page.goto(`/ui/nodes?node=${name}`);
      await page.getByRole('button', { name: `Uncordon ${name}` }).click();
      await page.getByText(/^Cordoned: no new runs since/).waitFor({ state: 'detached' });
      await expect.poll(async () => (await ask('POST', '/v1/jobs/first/run')).status).toBe(200);
    });
  });

  it('an admin restores deleted jobs, and sees in the audit log who has deleted them', async () => {
    const jobs = async (): Promise<readonly { name: string }[]> => JSON.parse((await ask('GET', '/v1/jobs')).text);
    const names = (await jobs()).map(({ name }) => name);
    expect((await ask('POST', '/v1/bulk-changes', { action: 'delete', names }, 'oli')).status).toBe(202);
    await expect.poll(jobs).toEqual([]);
    await visit('/ui/', async (page) => {
      await logIn(page, 'ann');
      await page.getByRole('heading', { name: 'No jobs yet' }).waitFor();
      await page.getByRole('link', { name: 'Activity' }).click();
      await page.getByRole('button', { name: `Undo ${names.length} jobs deleted` }).click();
      const deletion = page.getByRole('listitem').filter({ hasText: `${names.length} jobs deleted` });
      await deletion.getByText('Undone', { exact: true }).waitFor();
      await expect.poll(jobs).toHaveLength(names.length);
      await page.goto('/ui/activity');
      await page.getByLabel('Search the activity').fill('oli deleted');
      await page
        .getByRole('listitem')
        .filter({ hasText: 'jobs deleted' })
        .filter({ hasText: 'from 127.0.0.1' })
        .getByText('oli', { exact: true })
        .waitFor();
      await page.getByLabel('Search the activity').fill('problem acknowledged');
      await page.getByText('Problem acknowledged: invoices').first().waitFor();
      await page.goto('/ui/settings#backups');
      const download = page.waitForEvent('download');
      await page.getByRole('link', { name: 'Download backup' }).click();
      expect((await download).suggestedFilename()).toMatch(/\.backup$/);
      await page.getByRole('link', { name: 'Latest backups' }).click();
      await page.getByText('Backup created').waitFor();
    });
  });

  it('a viewer can read all settings of a job, but not change it', async () => {
    const command = Array.from({ length: 20 }, (_, line) => `echo line ${line}`).join('\n');
    const config = { shell: 'true', command, env: 'REGION=eu-1', timeout: '10m' };
    await ask('PUT', '/v1/pools/db', { size: 2 });
    await change('read-me', { executor_config: config, pool: 'db' });
    await change('read-me-too', { notify: { on: ['failure'], to: ['webhook:ops-chat'] } });
    await visit('/ui/jobs/read-me', async (page) => {
      const channels = [{ kind: 'webhook', to: 'webhook', place: 'https://chat.example' }];
      await page.route('**/v1/notifications', (route) => route.fulfill({ json: channels }));
      await logIn(page, 'vic');
      for (const text of [
        'echo line 19',
        'REGION=eu-1',
        /^db$/,
        'billing@example.com, about every run',
        'https://chat.example, after each run of all jobs',
      ])
        await page.getByRole('main').getByText(text).first().waitFor();
      expect(await page.getByRole('button', { name: 'Run now' }).count()).toBe(0);
      expect(await page.getByRole('link', { name: 'Edit', exact: true }).count()).toBe(0);
      await page.goto('/ui/jobs/read-me-too');
      await page.getByText('Channel ops-chat').waitFor();
    });
  });
});
