import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, openBrowser, openPage } from './support/browser.ts';
import { addRecipient, commandIn, fillCron, saveAndRun, select } from './support/job-form.ts';
import { takePicture } from './support/pictures.ts';

/** The flags of `npm start`, and the address that the guide adds for other hosts. */
const startFlags = async (): Promise<readonly string[]> => [
  '--untagged-jobs=one',
  '--clock-change=once',
  `--inbound-addr=127.0.0.1:${await freePorts(1)}`,
];

/** A new user sets up alerts. Each test continues where the previous one has ended. */
describe('alerts in the web interface', { ...needsBrowser, timeout: 180_000 }, () => {
  const messages: string[] = [];
  let isRejecting = false;
  const slack = createServer((request, response) => {
    const parts: Buffer[] = [];
    request.on('data', (part: Buffer) => parts.push(part));
    request.on('end', () => {
      if (!isRejecting) messages.push(JSON.parse(Buffer.concat(parts).toString()).text);
      response.writeHead(isRejecting ? 404 : 200).end(isRejecting ? 'no_service' : 'ok');
    });
  });
  const slackUrl = (): string => `http://127.0.0.1:${(slack.address() as AddressInfo).port}/services/T0/SECRET`;
  let server: NodeProcess;
  let agent: NodeProcess | undefined;
  let browser: Browser;

  beforeAll(async () => {
    await new Promise<void>((resolve) => slack.listen(0, '127.0.0.1', resolve));
    server = await NodeProcess.start({ flags: [fewThreads, ...(await startFlags())] });
    browser = await openBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    await Promise.all([server.dispose(), agent?.dispose()]);
    slack.close();
  });

  async function visit(path: string, use: (page: Page) => Promise<void>): Promise<void> {
    const { page, complaints } = await openPage(browser, server.url);
    await page.goto(path);
    await use(page);
    expect(complaints).toEqual([]);
    await page.close();
  }

  async function ask(method: string, path: string, body?: object) {
    const { status, text } = await server.request({ method, path, ...(body && { body: JSON.stringify(body) }) });
    expect(status, text).toBeLessThan(300);
    return JSON.parse(text);
  }

  const arrival = (pattern: RegExp): Promise<string> =>
    waitUntil(() => messages.find((text) => pattern.test(text)), {
      what: `Slack gets ${pattern}`,
      deadlineMs: 120_000,
      seen: () => messages.join('\n'),
    });

  async function createJob(page: Page, name: string, command: string): Promise<void> {
    await page.goto('/ui/new');
    await page.getByLabel('Name', { exact: true }).fill(name);
    await commandIn(page).fill(command);
  }

  async function sendTest(page: Page): Promise<void> {
    await page.getByRole('button', { name: 'Send a test to ops' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Send' }).click();
    await page.getByRole('dialog').getByText('Delivered').waitFor();
    await page.getByRole('button', { name: 'Close' }).click();
  }

  const hintOn = (page: Page) => page.getByText('Nobody gets alerts about failures of 1 job.');

  it('Jobs leads to Settings, where the URL of Slack is pasted, becomes the default and is tested', async () => {
    await ask('POST', '/v1/jobs', {
      name: 'hello',
      schedule: '@manually',
      executor: 'shell',
      executor_config: { command: 'true' },
    });
    await visit('/ui/jobs', async (page) => {
      await hintOn(page).waitFor();
      await takePicture(page, 'alerts-hint');
      await page.getByRole('link', { name: 'Set up alerts' }).click();
      await page.getByRole('button', { name: 'New channel' }).click();
      await page.getByRole('button', { name: 'Continue' }).click();
      const dialog = page.getByRole('dialog', { name: 'Slack' });
      await dialog.getByLabel('Name', { exact: true }).fill('ops');
      await dialog.getByLabel('Webhook URL').fill('hooks.example/T0');
      await dialog.getByRole('button', { name: 'Add' }).click();
      await dialog.getByText('The URL must begin with https://').waitFor();
      await dialog.getByLabel('Webhook URL').fill(` ${slackUrl()} `);
      expect(await barriersOf(page, 'new channel')).toEqual([]);
      await takePicture(page, 'alerts-new-channel');
      await dialog.getByRole('button', { name: 'Add' }).click();
      await dialog.getByRole('button', { name: 'Close' }).click();
      await sendTest(page);
      await arrival(/This is a test of alerts/);
      await page
        .getByRole('row')
        .filter({ hasText: /Default.*Slack/ })
        .getByText(/, a test$/)
        .waitFor();
      expect(await barriersOf(page, 'channels')).toEqual([]);
      await takePicture(page, 'alerts-settings');
      expect(await page.content()).not.toContain('SECRET');
    });
    expect(await ask('GET', '/v1/unheard-jobs')).toMatchObject({ count: 0 });
  });

  it('the failure of a job from the form arrives, and its pages show who is notified', async () => {
    await visit('/ui/jobs', async (page) => {
      await createJob(page, 'export', 'echo "error: disk full"; exit 3');
      await page.getByText('Default: Channel ops').scrollIntoViewIfNeeded();
      await takePicture(page, 'alerts-form');
      await saveAndRun(page, 'export');
      await arrival(/^\*export\* failed on n0 .*disk full/);
      await page.goto('/ui/jobs/export');
      await page.getByText('Channel ops, a default recipient').waitFor();
      await takePicture(page, 'alerts-job');
      await page.goto(`/ui/problems/${(await ask('GET', '/v1/problems')).causes[0].id}`);
      await page.getByRole('region', { name: 'Alerts' }).getByText('Channel ops').waitFor();
    });
    expect(await ask('GET', '/v1/jobs/export')).not.toHaveProperty('notify');
  });

  it('a missing ping arrives', async () => {
    await visit('/ui/new', async (page) => {
      await page.getByLabel('Name', { exact: true }).fill('nas');
      await select(page, 'Watch a job elsewhere');
      await page.getByLabel('Grace time').fill('2 s');
      await fillCron(page, '*/5 * * * * *');
      await page.getByRole('button', { name: 'Create job' }).click();
      await page.waitForURL('**/jobs/nas');
    });
    await arrival(/^\*nas\* failed .*[Nn]o ping/);
    await ask('DELETE', '/v1/jobs/nas');
  });

  it('a dead host arrives', async () => {
    const { command } = await ask('POST', '/v1/registration-tokens', { name: 'web1', tags: { kind: 'web' } });
    agent = await NodeProcess.start({
      name: 'web1',
      isAgent: true,
      flags: [fewThreads, ...command.split(' ').slice(2)],
    });
    const job = {
      schedule: '*/5 * * * * *',
      tags: { kind: 'web' },
      executor: 'shell',
      executor_config: { command: 'true' },
    };
    await ask('POST', '/v1/jobs', { name: 'on-web', ...job });
    await waitUntil(async () => (await ask('GET', '/v1/jobs/on-web')).success_count > 0, { what: 'the job has run' });
    await agent.kill();
    await arrival(/^\*on-web\* .*web1/);
    await ask('DELETE', '/v1/jobs/on-web');
  });

  it('a channel that rejects messages is shown on the open page, and gets them after its repair', async () => {
    isRejecting = true;
    await visit('/ui/jobs', async (page) => {
      const executor_config = { shell: 'true', command: 'echo "error: no such table"; exit 1' };
      await ask('POST', '/v1/jobs', { name: 'report', schedule: '@manually', executor: 'shell', executor_config });
      await ask('POST', '/v1/jobs/report/runs');
      const title = 'Alerts to webhook:ops are not delivered: the server responded with 404';
      await page.getByRole('alert').getByText(title).waitFor({ timeout: 60_000 });
      await takePicture(page, 'alerts-rejected');
      await page.goto('/ui/problems');
      await page.getByRole('link', { name: title }).waitFor();
      await takePicture(page, 'alerts-problems');
      await page.getByRole('link', { name: 'error: no such table', exact: true }).click();
      await page.getByText('got no alert: the server responded with 404').waitFor();
      await takePicture(page, 'alerts-problem');
      await page.goBack();
      await page.getByRole('link', { name: title }).click();
      await takePicture(page, 'alerts-channel-problem');
      await page.getByRole('link', { name: 'View channels' }).click();
      await page.getByText('the server responded with 404: no_service').waitFor();
      await takePicture(page, 'alerts-settings-rejected');
      isRejecting = false;
      await sendTest(page);
      await arrival(/^\*report\* failed/);
    });
    expect((await ask('GET', '/v1/problems')).nodes.map(({ kind }: { kind: string }) => kind)).not.toContain('channel');
  });

  it('the form selects a channel or nobody, and a copy of a job keeps its recipients', async () => {
    await visit('/ui/jobs', async (page) => {
      const save = async (name: string): Promise<unknown> => {
        await page.getByLabel('Name', { exact: true }).fill(name);
        await page.getByRole('button', { name: 'Create job' }).click();
        await page.waitForURL(`**/jobs/${name}`);
        return (await ask('GET', `/v1/jobs/${name}?secrets=shown`)).notify.to;
      };
      const pick = async (name: string): Promise<void> => {
        await page.getByRole('combobox', { name: 'Recipients' }).click();
        await page.getByRole('option', { name: new RegExp(`^${name}`) }).click();
      };
      await createJob(page, 'quiet', 'true');
      await pick('ops');
      await pick('Nobody');
      expect(await save('quiet')).toEqual(['none']);
      await createJob(page, 'own', 'true');
      await page.getByRole('button', { name: 'Remove Default recipients' }).click();
      await addRecipient(page, `slack:${slackUrl()}1 slack:${slackUrl()}2`);
      await pick('ops');
      const recipients = [`slack:${slackUrl()}1`, `slack:${slackUrl()}2`, 'webhook:ops'];
      expect(await save('own')).toEqual(recipients);
      await page.goto('/ui/new?from=own');
      expect(await save('copy')).toEqual(recipients);
    });
  });

  it('the hint returns without default recipients, and can be dismissed', async () => {
    await visit('/ui/settings#alerts', async (page) => {
      await addRecipient(page, 'ann@example.com');
      await page.getByRole('button', { name: 'Remove ann@example.com' }).waitFor();
      await takePicture(page, 'alerts-default-recipients');
      for (const name of ['Remove ann@example.com', 'Remove ops']) {
        await page.getByRole('button', { name }).click();
        await page.getByRole('button', { name }).waitFor({ state: 'detached' });
      }
      await page.getByText('Nobody gets the alerts of jobs that name no recipients.').waitFor();
      await page.getByRole('link', { name: 'Jobs', exact: true }).first().click();
      const hint = page.getByText('Nobody gets alerts about failures of 3 jobs.');
      await hint.waitFor();
      await page.getByRole('button', { name: 'Dismiss' }).click();
      await hint.waitFor({ state: 'detached' });
    });
    const { jobs, ...others } = await ask('GET', '/v1/unheard-jobs');
    expect(others).toEqual({ count: 3, dismissed: true });
    expect(jobs.toSorted()).toEqual(['export', 'hello', 'report']);
  });
});
