import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { onlyInFull } from '../support/sample.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { askedLook, needsBrowser, showAs } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import {
  addChip,
  addRecipient,
  addRow,
  commandIn,
  fillCron,
  open,
  select,
  summaryOf,
  textIn,
  yamlIn,
} from './support/job-form.ts';
import { takeAllLooks } from './support/pictures.ts';

describe('the job form', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => [
    acceptsNodes,
    `--secrets-key=${Buffer.alloc(16, 7).toString('base64')}`,
  ]);
  let agent: NodeProcess | undefined;
  beforeAll(async () => {
    const flags = [fewThreads, `--retry-join=${node().gossipAddress}`, '--tag=role=gpu'];
    agent = await NodeProcess.start({ name: 'agent-1', isAgent: true, flags });
    await waitUntil(async () => (await get('/v1/members')).length === 2, { what: 'the agent has joined' });
  });
  afterAll(() => agent?.dispose());

  const get = async (path: string) => JSON.parse((await node().request({ method: 'GET', path })).text);
  const save = (page: Page): Promise<void> => page.getByRole('button', { name: /^(Save changes|Create job)$/ }).click();
  /** Returns the nodes on which a job runs. */
  const runOn = async (job: string): Promise<readonly string[]> => {
    await node().request({ method: 'POST', path: `/v1/jobs/${job}/run?wait` });
    const runs: readonly { readonly node_name: string }[] = await get(`/v1/jobs/${job}/executions`);
    await node().request({ method: 'DELETE', path: `/v1/jobs/${job}/executions` });
    return runs.map((run) => run.node_name).sort();
  };

  it('lets users create a schedule without knowing cron', async () => {
    const calendar = { method: 'PUT', path: '/v1/calendars/holidays', body: '{"days":["2099-12-25"]}' };
    expect((await node().request(calendar)).status).toBe(200);
    await visit('/ui/new', async (page) => {
      await page.getByLabel('Name', { exact: true }).fill('weekly-report');
      await select(page, 'Weekly');
      for (const day of ['Monday', 'Tuesday', 'Wednesday']) await page.getByLabel(day).press('Space');
      await page.getByLabel('Time', { exact: true }).fill('08:15');
      await page.getByRole('button', { name: 'Add time' }).click();
      await page.keyboard.type('17:15');
      await page.getByLabel('Time zone').selectOption('Asia/Tokyo');
      await addChip(page, 'Add calendar', 'holidays');
      await page.getByText('Weekly on Thu and Fri at 08:15 and 17:15').waitFor();
      expect(await page.getByLabel('Cron expression').inputValue()).toBe('15 8,17 * * 4,5');
      await commandIn(page).fill('true');
      await save(page);
      await page.waitForURL('**/ui/jobs/weekly-report');
    });
    expect(await get('/v1/jobs/weekly-report')).toMatchObject({
      schedule: '0 15 8,17 * * 4,5',
      timezone: 'Asia/Tokyo',
      calendars: { except: ['holidays'] },
    });
  });

  it('begins with what should happen, and only opens the other settings if they have a value', async () => {
    await create({ name: 'careful', retries: 2 });
    await visit('/ui/new', async (page) => {
      await page.getByText('Where?').waitFor();
      const rows = page.locator('.form h2').filter({ visible: true });
      expect(await rows.allTextContents()).toEqual([
        'What should happen?',
        'When?',
        'Where?',
        'Who gets alerts?',
        'More settings',
      ]);
      await select(page, 'Run a container');
      await page.getByLabel('Image').fill('alpine:3');
      await select(page, 'In Kubernetes');
      expect(await page.getByLabel('Image').inputValue()).toBe('alpine:3');
      await page.goto('/ui/jobs/careful/edit');
      await page.getByLabel('Retries', { exact: true }).waitFor();
      expect(await page.getByLabel('Pool').isVisible()).toBe(false);
      expect(await page.getByLabel('Queue limit').count()).toBe(0);
      await page.getByLabel('Overlap').selectOption('Queue the new run');
      await page.getByLabel('Queue limit').waitFor();
    });
  });

  it('creates a job that fails if its URL returns an error, with durations as the pages print them', async () => {
    await visit('/ui/new', async (page) => {
      await select(page, 'Call a URL');
      await page.getByLabel('URL', { exact: true }).fill(`${node().url}/v1/jobs/no-such-job`);
      await fillCron(page, '*/1 * * * *');
      await page.getByRole('radio', { name: 'Minutes', checked: true }).waitFor();
      await page.getByLabel('Every', { exact: true }).selectOption('15 minutes');
      await page.getByLabel('Name', { exact: true }).fill('pinged');
      await open(page, 'History and labels');
      await page.getByLabel("Owner's email").fill('ops@example.com');
      await open(page, 'Deadlines');
      await page.getByLabel('A run takes longer than').pressSequentially('10 min');
      await page.getByLabel('No success for').fill('1 day 2 h');
      await open(page, 'Parameters');
      await page.getByLabel('Name 1', { exact: true }).fill('db');
      await page.getByText(`The job reads it as \${param.db}.`).waitFor();
      await save(page);
      await page.waitForURL('**/ui/jobs/pinged');
    });
    await node().request({ method: 'POST', path: '/v1/jobs/pinged/run?wait' });
    expect(await get('/v1/jobs/pinged')).toMatchObject({
      status: 'failed',
      schedule: '0 */15 * * * *',
      notify: { slow_after: '10m', overdue_after: '26h' },
    });
  });

  it('counts warnings next to the button, shows them at their fields, and creates a missing secret', async () => {
    await create({ name: 'warned', env_secrets: { PGPASSWORD: 'prod-db' }, notify: { to: ['mail:ops@example.com'] } });
    await visit('/ui/jobs/warned/edit', async (page) => {
      const fieldOf = (path: string) => page.locator('.field', { has: page.locator(`[data-path="${path}"]`) });
      await page.getByRole('button', { name: '2 warnings' }).click();
      await fieldOf('env_secrets').locator('.warning:focus').getByText("prod-db doesn't exist").waitFor();
      await fieldOf('notify.to').getByText('will receive no email').waitFor();
      await commandIn(page).fill('date');
      await fieldOf('env_secrets').getByRole('button', { name: 'Create secret' }).click();
      await page.getByRole('dialog').getByLabel('Value').fill('correct horse');
      await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click();
      await page.getByRole('button', { name: '1 warning' }).waitFor();
    });
    expect(await get('/v1/secrets')).toMatchObject([{ name: 'prod-db' }]);
    expect(await get('/v1/jobs/warned')).toMatchObject({ executor_config: { command: 'true' } });
  });

  it('shows a cron expression in the fields if they can express it, and otherwise leaves it unchanged', async () => {
    const schedule = '0 0 9 * * MON every 2 weeks from 2027-01-04';
    await create({ name: 'fortnightly', schedule });
    await visit('/ui/jobs/fortnightly/edit', async (page) => {
      const cron = page.getByRole('textbox', { name: 'Cron expression' });
      await page.getByText("The fields above don't apply to this schedule.").waitFor();
      expect(await cron.inputValue()).toBe('0 9 * * MON every 2 weeks from 2027-01-04');
      await commandIn(page).fill('date');
      await save(page);
      await page.waitForURL('**/ui/jobs/fortnightly');
      expect((await get('/v1/jobs/fortnightly')).schedule).toBe(schedule);

      await page.goto('/ui/jobs/fortnightly/edit');
      await cron.fill('30 6 1,L * *');
      await page.getByRole('radio', { name: 'Monthly', checked: true }).waitFor();
      expect(await page.getByLabel('Time', { exact: true }).inputValue()).toBe('06:30');
      expect(await page.getByRole('checkbox', { name: 'Last day', checked: true }).count()).toBe(1);
    });
  });

  it('shows a changed schedule with five fields, in the form and in the history of the job', async () => {
    await create({ name: 'moved', schedule: '0 0 3 * * *' });
    await visit('/ui/jobs/moved/edit', async (page) => {
      const change = page.locator('.diff').getByText('0 3 * * * → 30 4 * * *', { exact: true });
      await fillCron(page, '30 4 * * *');
      await change.waitFor();
      await save(page);
      await page.waitForURL('**/ui/jobs/moved');
      await page.goto('/ui/activity?job=moved');
      await change.waitFor();
    });
  });

  it('creates jobs that run on one node by default', async () => {
    await visit('/ui/new', async (page) => {
      await page.getByLabel('Name', { exact: true }).fill('placed');
      await page.getByText('Matches 2 of 2 nodes').waitFor();
      expect(await page.locator('.matching-nodes > span').allTextContents()).toEqual(['agent-1', 'n0']);
      await select(page, 'Manually');
      await commandIn(page).fill('true');
      await save(page);
      await page.waitForURL('**/ui/jobs/placed');
      await page.getByText('One node').waitFor();
      expect((await runOn('placed')).length).toBe(1);

      await page.goto('/ui/jobs/placed/edit');
      await select(page, 'On all, together');
      await save(page);
      await page.waitForURL('**/ui/jobs/placed');
      await page.getByText('Every matching node').waitFor();
      expect(await runOn('placed')).toEqual(['agent-1', 'n0']);

      await page.goto('/ui/jobs/placed/edit');
      await addRow(page, 'Add condition', 'role', 'gpu');
      await page.getByText('Matches 1 of 2 nodes').waitFor();
      await save(page);
      await page.waitForURL('**/ui/jobs/placed');
      await page.getByText('role=gpu').waitFor();
      expect(await runOn('placed')).toEqual(['agent-1']);
    });
  });

  it('shows whether a job without tags runs on one node or on all, according to the cluster setting', async () => {
    await create({ name: 'untagged' });
    const set = async (rule: string): Promise<void> => {
      const body = JSON.stringify({ untagged_jobs: rule });
      expect((await node().request({ method: 'PUT', path: '/v1/settings', body })).status).toBe(200);
    };
    for (const [rule, words, nodes] of [
      ['all', 'On all, together', 2],
      ['one', 'On one node', 1],
    ] as const) {
      await set(rule);
      await visit('/ui/jobs/untagged/edit', async (page) => {
        await page.getByRole('radio', { name: words, checked: true }).waitFor();
        expect((await runOn('untagged')).length).toBe(nodes);
      });
    }
    await set('all');
  });

  it('does not save a job without a command, URL, image or other required setting', async () => {
    await visit('/ui/new', async (page) => {
      await page.getByLabel('Name', { exact: true }).fill('incomplete');
      for (const [action, missing] of [
        ['Run a script', 'Enter a command'],
        ['Call a URL', 'Enter a URL'],
        ['Run a container', 'Enter an image'],
      ] as const) {
        await select(page, action);
        await save(page);
        await page.getByText(missing, { exact: true }).waitFor();
      }
      await select(page, 'Other');
      await page.getByLabel('Executor', { exact: true }).fill('nats');
      await save(page);
      await page.getByText('Enter url and subject', { exact: true }).waitFor();
    });
    expect((await node().request({ method: 'GET', path: '/v1/jobs/incomplete' })).status).toBe(404);
    // The API accepts such a job, like Dkron, but warns about it.
    const body = JSON.stringify({ name: 'incomplete', schedule: '@manually', executor: 'shell' });
    const { status, headers } = await node().request({ method: 'POST', path: '/v1/jobs', body });
    expect(status).toBe(201);
    expect(headers['carillon-warning']).toContain('executor_config.command is missing, so every run will fail');
  });

  it('offers to restore unsaved input after a reload, a closed tab or a restart', async () => {
    await create({ name: 'drafted', owner: 'Data' });
    await visit('/ui/jobs/drafted/edit', async (page) => {
      const restore = async (tab: Page): Promise<void> => {
        await tab.getByText(/^Unsaved changes/).waitFor();
        await tab.getByRole('button', { name: 'Restore' }).click();
      };
      await commandIn(page).fill('make coffee');
      await select(page, 'Call a URL');
      await page.getByLabel('URL', { exact: true }).fill('http://127.0.0.1:9/');
      await page.reload();
      await restore(page);
      expect(await page.getByLabel('URL', { exact: true }).inputValue()).toBe('http://127.0.0.1:9/');
      await select(page, 'Run a script');
      expect(await textIn(commandIn(page))).toBe('make coffee');
      await select(page, 'YAML');
      const json = yamlIn(page);
      const unfinished = `${(await textIn(json)).replace('coffee', 'coffee && date')}metadata: {`;
      await json.fill(unfinished);

      const context = page.context();
      await page.close();
      await node().restart();
      await create({ name: 'drafted', owner: 'Search' });
      const tab = await context.newPage();
      await tab.goto('/ui/jobs/drafted/edit');
      await restore(tab);
      const restored = yamlIn(tab);
      expect(await textIn(restored)).toBe(unfinished);
      await restored.fill(`${unfinished.replace('owner: Data', 'owner: Search')}}`);
      await save(tab);
      await tab.waitForURL('**/ui/jobs/drafted');
      await tab.goto('/ui/jobs/drafted/edit');
      await commandIn(tab).waitFor();
      expect(await tab.getByText(/^Unsaved changes/).count()).toBe(0);
      await tab.close();
    });
    expect(await get('/v1/jobs/drafted')).toMatchObject({
      owner: 'Search',
      executor_config: { command: 'make coffee && date' },
    });
  });

  it('stores unsaved input without its secrets, which have to be entered again', async () => {
    await create({ name: 'secretive' });
    await visit('/ui/jobs/secretive/edit', async (page) => {
      await commandIn(page).fill('sync --token=abc123 --all');
      await page.reload();
      await page.getByRole('button', { name: 'Restore' }).click();
      await expect.poll(() => textIn(commandIn(page))).toBe('sync --token=••• --all');
      expect(await page.evaluate('JSON.stringify({ ...localStorage, ...sessionStorage })')).not.toContain('abc123');
      await save(page);
      await page.locator('[data-path="executor_config.command"]:focus-within').waitFor();
      await page.getByText('Replace ••• with the secret. Secrets are not stored in the browser').first().waitFor();
      await commandIn(page).fill('sync --token=abc123 --all');
      await save(page);
      await page.waitForURL('**/ui/jobs/secretive');
    });
  });

  it('validates a field when it loses the focus', async () => {
    await create({ name: 'left', retries: 1 });
    await visit('/ui/jobs/left/edit', async (page) => {
      await open(page, 'Failures');
      const interval = page.getByLabel('Retry interval');
      await interval.fill('soon');
      await page.getByText('Incomplete', { exact: true }).waitFor();
      expect(await page.locator('[aria-invalid]').count()).toBe(0);
      await interval.blur();
      await page.getByText('must be a duration such as 90s').first().waitFor();
      expect(await interval.getAttribute('aria-invalid')).toBe('true');
      await interval.fill('10m');
      await page.getByText('Valid', { exact: true }).waitFor();
    });
  });

  it('moves to the first error when the job is saved', async () => {
    await create({ name: 'wrong', retry: { interval: '5m' }, retries: 1 });
    await visit('/ui/jobs/wrong/edit', async (page) => {
      const focused = (path: string): Promise<void> => page.locator(`[data-path="${path}"]:focus-within`).waitFor();
      await open(page, 'Failures');
      await page.getByLabel('Retry interval').fill('soon');
      await summaryOf(page, 'Failures').click();
      await commandIn(page).fill('');
      await select(page, 'On a schedule');
      await select(page, 'Weekly');
      for (const day of await page.getByRole('group', { name: 'Days of the week' }).getByRole('checkbox').all())
        if (await day.isChecked()) await day.press('Space');
      await save(page);
      await focused('executor_config.command');
      await commandIn(page).fill('true');
      await save(page);
      await page.locator('[aria-label="Monday"]:focus').waitFor();
      await page.getByText('Select at least one day', { exact: true }).waitFor();
      await page.getByLabel('Monday').press('Space');
      await save(page);
      // The section of this field was collapsed, and is opened automatically.
      await focused('retry.interval');
      await page.getByLabel('Retry interval').fill('10m');
      await save(page);
      await page.waitForURL('**/ui/jobs/wrong');
    });
  });

  it('updates the preview 150 ms after the last keystroke', async () => {
    await create({ name: 'previewed', schedule: '0 0 9 * * *' });
    await visit('/ui/jobs/previewed/edit', async (page) => {
      await page.getByText('Daily at 09:00').waitFor();
      const asked: (string | null)[] = [];
      const isPreview = (url: string): boolean => url.includes('/v1/schedule/preview');
      page.on('request', (request) => {
        if (isPreview(request.url())) asked.push(new URL(request.url()).searchParams.get('spec'));
      });
      await page.clock.install();
      await page.clock.pauseAt(Date.now() + 60_000);
      await page.getByLabel('Time', { exact: true }).fill('08:1');
      await page.clock.runFor(149);
      await page.getByLabel('Time', { exact: true }).press('5');
      await page.clock.runFor(149);
      const request = page.waitForRequest((one) => isPreview(one.url()));
      expect(asked).toEqual([]);
      await page.clock.runFor(1);
      await request;
      expect(asked).toEqual(['0 15 8 * * *']);
      await page.clock.resume();
      await page.locator('.due li').getByText('08:15').first().waitFor();
    });
  });

  it('derives a valid name, says once what is wrong with a time, and offers secrets in headers', async () => {
    await node().request({ method: 'PUT', path: '/v1/secrets/shop-token', body: '{"value":"correct horse"}' });
    await visit('/ui/new', async (page) => {
      await page.getByLabel('Name', { exact: true }).fill('Nightly Backup');
      await page.getByLabel('Time', { exact: true }).fill('3am');
      await select(page, 'Call a URL');
      await page.getByText('Enter a time such as 09:00').first().waitFor();
      await page.getByRole('button', { name: 'Add header' }).click();
      await page.locator(`datalist option[value="Bearer \${secret.shop-token}"]`).waitFor({ state: 'attached' });
      expect(await page.getByText(/not a valid/).count()).toBe(0);
      await page.getByLabel('Time', { exact: true }).fill('03:00');
      await page.getByLabel('URL', { exact: true }).fill(`${node().url}/health`);
      await takeAllLooks(page, 'form');
      await save(page);
      await page.waitForURL('**/ui/jobs/nightly-backup');
    });
    expect(await get('/v1/jobs/nightly-backup')).toMatchObject({ displayname: 'Nightly Backup' });
  });

  it('Enter completes the name of a parent if only one job matches', async () => {
    await create({ name: 'db-backup' }, { name: 'db-check' }, { name: 'follower' });
    await visit('/ui/jobs/follower/edit', async (page) => {
      await select(page, 'After other jobs');
      await addChip(page, 'Add job', 'db-');
      await page.getByRole('button', { name: 'Remove db-', exact: true }).click();
      await addChip(page, 'Add job', 'db-b');
      await page.getByRole('button', { name: 'Remove db-backup' }).waitFor();
      await save(page);
      await page.waitForURL('**/ui/jobs/follower');
    });
    expect(await get('/v1/jobs/follower')).toMatchObject({ parent_job: 'db-backup' });
  });

  it('a description, another event and a number of nodes are added to the settings that the job has', async () => {
    await create({ name: 'described', metadata: { ticket: '42' }, tags: { role: 'gpu:1' }, run_timeout: '1h' });
    await visit('/ui/jobs/described/edit', async (page) => {
      await page.getByLabel('Description').fill('Trains the model');
      expect(await page.getByLabel('Metadata').inputValue()).toBe('ticket=42');
      await page.getByLabel('Metadata').fill('ticket=43');
      await page.getByLabel('A run starts more than 10 s late').check();
      await select(page, 'On several');
      await page.getByLabel('Number of nodes').clear();
      await page.keyboard.type('12');
      await save(page);
      await page.waitForURL('**/ui/jobs/described');
    });
    expect(await get('/v1/jobs/described')).toMatchObject({
      metadata: { description: 'Trains the model', ticket: '43' },
      notify: { on: expect.arrayContaining(['failure', 'late']) },
      tags: { role: 'gpu:12' },
      run_timeout: '1h',
    });
  });

  it('the job form is submitted with Ctrl Enter', async () => {
    await create({ name: 'submitted' });
    await visit('/ui/jobs/submitted/edit', async (page) => {
      await commandIn(page).fill('date');
      await page.keyboard.press('Control+Enter');
      await page.waitForURL('**/ui/jobs/submitted');
    });
    expect(await get('/v1/jobs/submitted')).toMatchObject({ executor_config: { command: 'date' } });
  });

  it("shows the server's warnings and errors while the user is typing", async () => {
    await create({ name: 'taken' });
    await visit('/ui/new', async (page) => {
      await page.getByLabel('Name', { exact: true }).fill('taken');
      await commandIn(page).fill('rm a?.tmp');
      await page.getByText('To let a shell interpret it, set "Shell" to "sh"').waitFor();
      await commandIn(page).fill('echo "<b>"');
      await page.getByText('A job with this name already exists').first().waitFor();
      await fillCron(page, '0 61 * * * *');
      await page.getByText('End of range (61) above maximum (59)').first().waitFor();
      await fillCron(page, '0 30 1 * * MON-FRI');
      await page.getByText('Weekdays at 01:30').waitFor();
    });
  });

  it('keeps working if the YAML contains values of the wrong type', async () => {
    await create({ name: 'mistyped' });
    await visit('/ui/jobs/mistyped/edit', async (page) => {
      const json = yamlIn(page);
      const keys = [
        'schedule',
        'tags',
        'params',
        'calendars',
        'after',
        'notify',
        'processors',
        'executor_config',
        'env_secrets',
      ];
      for (const wrong of [5, 'a', [null, 5], { a: 5, on: 5, jobs: 5, except: { b: 1 }, to: 5 }]) {
        await select(page, 'YAML');
        const values = Object.fromEntries(keys.map((key) => [key, wrong]));
        await json.fill(JSON.stringify({ name: 'mistyped', executor: 'shell', ...values }));
        await select(page, 'Form');
        await page.getByRole('radio', { name: 'On one node' }).waitFor();
      }
    });
  });

  it('sets the pool and the notification recipients of a job', async () => {
    expect((await node().request({ method: 'PUT', path: '/v1/pools/disks', body: '{"size":3}' })).status).toBe(200);
    await create({ name: 'copies' });
    await visit('/ui/jobs/copies/edit', async (page) => {
      for (const part of ['Limits', 'Failures']) await open(page, part);
      await page.getByLabel('Pool').fill('disks');
      await page.getByText('Limit: 3 concurrent attempts across all jobs in this pool').waitFor();
      await page.getByLabel('Node selection').selectOption('Same node while it is up');
      await page.getByLabel('Retries', { exact: true }).fill('1');
      await page.getByLabel('Retry on another node').check();
      await addRecipient(page, 'nobody');
      await page.getByRole('group', { name: 'Alert when' }).getByLabel('the job succeeds again').check();
      await page.getByText(/^"Recipients": /).waitFor();
      await addRecipient(page, 'me@example.com webhook:http://127.0.0.1:9/a,b');
      await page.getByRole('button', { name: 'Remove nobody' }).click();
      await page.getByText(/^"Recipients": /).waitFor({ state: 'detached' });
      await page.keyboard.press('Control+Enter');
      await page.waitForURL('**/ui/jobs/copies');
    });
    expect(await get('/v1/jobs/copies?secrets=shown')).toMatchObject({
      pool: 'disks',
      placement: 'sticky',
      retry: { elsewhere: true },
      notify: {
        on: expect.arrayContaining(['failure', 'recovery']),
        to: ['mail:me@example.com', 'webhook:http://127.0.0.1:9/a,b'],
      },
    });
  });

  it("matches the job's YAML, and shows the changes before they are saved", async () => {
    await create({ name: 'edited', owner: 'Data' });
    await visit('/ui/jobs/edited/edit', async (page) => {
      await page.getByLabel('Retries', { exact: true }).fill('3');
      await select(page, 'YAML');
      const json = yamlIn(page);
      const job = parse(await textIn(json));
      expect(job).toMatchObject({ retries: 3, owner: 'Data', tags: { region: 'global' } });
      expect(await page.locator('.changed-line').count()).toBe(1);
      await json.fill('{ "name": "edited",');
      await page.getByRole('alert').waitFor();
      await json.fill(JSON.stringify({ ...job, retries: 4, owner: undefined }));
      await select(page, 'Form');
      await expect.poll(() => page.getByLabel('Retries', { exact: true }).inputValue()).toBe('4');
      expect(await page.locator('.diff p').allTextContents()).toEqual([
        'retries4',
        'tags.regionglobal',
        'ownerData, removed',
      ]);
      // Another user changes the job before it is saved.
      await create({ name: 'edited', owner: 'Search', displayname: 'Theirs' });
      await save(page);
      const conflict = page.getByRole('dialog', { name: 'Someone else has changed this job' });
      await conflict.getByRole('row', { name: 'displayname Theirs not changed' }).waitFor();
      await conflict.getByRole('row', { name: 'owner Search removed' }).waitFor();
      expect(await barriersOf(page, 'conflict')).toEqual([]);
      await conflict.getByRole('button', { name: 'Save my changes' }).click();
      await page.waitForURL('**/ui/jobs/edited');
    });
    expect(await get('/v1/jobs/edited')).toMatchObject({ retries: 4, owner: '', displayname: 'Theirs' });
  });

  it('asks before it replaces a hidden token that somebody else has changed', async () => {
    const withToken = (token: string) => ({
      name: 'two-tabs',
      executor: 'http',
      executor_config: { method: 'GET', url: 'http://127.0.0.1:9/', headers: `["Authorization: Bearer ${token}"]` },
    });
    const storedHeaders = async () => (await get('/v1/jobs/two-tabs?secrets=shown')).executor_config.headers;
    await create(withToken('first'));
    await visit('/ui/jobs/two-tabs/edit', async (page) => {
      await select(page, 'YAML');
      await yamlIn(page).fill((await textIn(yamlIn(page))).replace('***', 'mine'));
      await create(withToken('theirs'));
      await save(page);
      const conflict = page.getByRole('dialog', { name: 'Someone else has changed this job' });
      await conflict.getByRole('row', { name: /^executor_config.headers\S* another secret, .*mine/ }).waitFor();
      expect(await storedHeaders()).toContain('theirs');
      await conflict.getByRole('button', { name: 'Save my changes' }).click();
      await page.waitForURL('**/ui/jobs/two-tabs');
    });
    expect(await storedHeaders()).toContain('mine');
  });

  it('keeps all input when the trigger or action changes, and asks before it discards any', async () => {
    await create({ name: 'typed' });
    await visit('/ui/jobs/typed', async (page) => {
      await page.getByRole('button', { name: 'Run now' }).waitFor();
      await page.keyboard.press('e');
      await commandIn(page).fill('make coffee');
      await select(page, 'Call a URL');
      await page.getByLabel('URL', { exact: true }).fill('http://127.0.0.1:9/');
      await select(page, 'Run a container');
      await page.getByLabel('Image').fill('alpine:3');
      await select(page, 'Run a script');
      expect(await textIn(commandIn(page))).toBe('make coffee');
      await select(page, 'On a schedule');
      await page.getByLabel('Time', { exact: true }).fill('05:00');
      await select(page, 'Manually');
      await page.locator('.next-runs').getByText('Runs only when started').waitFor();
      await select(page, 'On a schedule');
      expect(await page.getByLabel('Time', { exact: true }).inputValue()).toBe('05:00');

      const question = page.getByRole('dialog', { name: 'Leave without saving?' });
      const leave = [
        () => page.getByRole('link', { name: 'Nodes' }).click(),
        () => page.evaluate('history.back()'),
        () => page.getByRole('button', { name: 'Cancel' }).click(),
      ];
      for (const attempt of leave) {
        await attempt();
        await question.getByRole('button', { name: 'Cancel' }).click();
        await question.waitFor({ state: 'detached' });
        expect(new URL(page.url()).pathname).toBe('/ui/jobs/typed/edit');
      }
      expect(await textIn(commandIn(page))).toBe('make coffee');
      await page.evaluate('history.back()');
      await question.getByRole('button', { name: 'Discard and leave' }).click();
      await page.waitForURL('**/ui/jobs/typed');
      await page.getByRole('button', { name: 'Run now' }).waitFor();
      await page.keyboard.press('e');
      await commandIn(page).waitFor();
      expect(await page.getByText(/^Unsaved changes/).count()).toBe(0);
    });
  });

  it('the job form can be filled in by keyboard alone', async () => {
    await visit('/ui/jobs', async (page) => {
      await page.getByRole('heading', { name: 'Jobs' }).waitFor();
      await page.keyboard.press('n');
      await page.locator('[data-path="name"]:focus').waitFor();
      await page.keyboard.type('typed-by-keys');
      const reach = async (path: string): Promise<void> => {
        for (let step = 0; step < 20; step += 1) {
          await page.keyboard.press('Tab');
          if ((await page.evaluate('document.activeElement.closest("[data-path]")?.dataset.path')) === path) return;
        }
        throw new Error(`no field ${path}`);
      };
      await reach('executor_config.command');
      await page.keyboard.type('date');
      await reach('schedule');
      await page.keyboard.type('04:30');
      await page.getByText('Daily at 04:30').waitFor();
      await page.keyboard.press('Control+Enter');
      await page.waitForURL('**/ui/jobs/typed-by-keys');

      await page.goto('/ui/jobs/typed-by-keys/edit');
      await addRow(page, 'Add variable', 'STAGE', 'a,b');
      await addRow(page, 'Add variable', 'B', '');
      await page.keyboard.press('Control+Enter');
      await page.waitForURL('**/ui/jobs/typed-by-keys');
    });
    expect(await get('/v1/jobs/typed-by-keys')).toMatchObject({
      schedule: '0 30 4 * * *',
      executor_config: {
        command: 'date',
        env: 'B=',
        env_json: '{"STAGE":"a,b"}',
      },
    });
  });

  it('the job form has no accessibility barriers in any width and theme', onlyInFull, async () => {
    await create({ name: 'looks', schedule: '0 0 9 * * 1-5', executor_config: { command: '' }, retries: 2 });
    await visit('/ui/jobs/looks/edit', async (page) => {
      const found: string[] = [];
      await page.getByLabel('Tuesday').press('Space');
      await save(page);
      await page.getByText('Enter a command', { exact: true }).waitFor();
      for (const trigger of ['At an interval', 'After other jobs', 'On a schedule']) {
        await select(page, trigger);
        // The triggers differ in a few fields only, so the others are checked in the narrowest layout.
        for (const width of askedLook !== undefined || trigger !== 'On a schedule' ? [390] : [390, 834, 1280, 1920]) {
          for (const dark of [false, true]) {
            await showAs(page, { width, dark });
            found.push(...(await barriersOf(page, `${trigger}, ${width}, ${dark ? 'dark' : 'light'}`)));
            const overflow = await page.evaluate('document.documentElement.scrollWidth - innerWidth');
            expect(overflow, `${trigger}, ${width}`).toBe(0);
          }
        }
      }
      expect(found).toEqual([]);
    });
  });
});
