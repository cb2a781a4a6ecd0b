import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { needs } from '../support/processes/programs.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { commandIn, open, select } from './support/job-form.ts';
import { takePicture } from './support/pictures.ts';

describe('jobs that run elsewhere, or that webhooks start', needsBrowser, () => {
  const { visit, node } = startInterface();
  const ask = async (method: string, path: string, body?: object) => {
    const answer = await node().requestAsOwner({ method, path, ...(body && { body: JSON.stringify(body) }) });
    expect(answer.status, answer.text).toBeLessThan(300);
    return JSON.parse(answer.text || '{}');
  };
  const urlIn = async (page: Page): Promise<string> => (await page.locator('.inbound code').textContent()) ?? '';
  const save = async (page: Page, name: string): Promise<void> => {
    await page.getByLabel('Name', { exact: true }).fill(name);
    await page.getByRole('button', { name: 'Create job' }).click();
    await page.waitForURL(`**/jobs/${name}`);
  };
  const starters = (page: Page) => page.getByRole('main').getByRole('button', { name: /^(?:Run|Rerun)\b/ });

  it(
    'a heartbeat is created in the form, is pinged by the copied line, and cannot be started',
    needs('curl'),
    async () => {
      await visit('/ui/new', async (page) => {
        await page.getByLabel('Retries', { exact: true }).fill('2');
        await select(page, 'Watch a job elsewhere');
        await select(page, 'Run a script');
        expect(await page.getByLabel('Retries', { exact: true }).inputValue()).toBe('2');
        await select(page, 'Manually');
        await select(page, 'Watch a job elsewhere');
        await page.getByLabel('Grace time').fill('5 min');
        await page.getByLabel('Only accept POST').check();
        await page.getByLabel('Name', { exact: true }).fill('nas');
        // Nobody would be notified of a missing ping.
        await page.getByRole('button', { name: '1 warning' }).waitFor();
        await takePicture(page, 'heartbeat-form');
        await save(page, 'nas');
        expect(await ask('GET', '/v1/jobs/nas')).toMatchObject({
          heartbeat: { grace: '5m', post_only: true },
          retries: 0,
        });

        const panel = page.getByRole('region', { name: 'Pings' });
        await panel.getByText('Waiting for the first ping.').waitFor();
        const url = await urlIn(page);
        for (const place of ['systemd', 'PowerShell', 'Crontab']) {
          await select(page, place);
          await panel.locator('pre', { hasText: url }).waitFor();
        }
        const command = ((await panel.locator('pre').textContent()) ?? '').split(' ').slice(5).join(' ');
        const line = promisify(execFile)('sh', ['-c', command.replace('your-command', '(exit 3)')]);
        await expect(line).rejects.toMatchObject({ code: 3 });
        await panel.getByText('Last ping: ').waitFor();
        await page.getByRole('region', { name: 'Status' }).getByRole('heading', { name: 'Exit code 3' }).waitFor();
        expect((await fetch(url)).status).toBe(405);
        await panel.getByRole('list', { name: 'Refused pings' }).waitFor();
        expect(await starters(page).allTextContents()).toEqual([]);
        await takePicture(page, 'heartbeat');
        expect(await barriersOf(page, 'heartbeat')).toEqual([]);

        await page.getByRole('button', { name: 'Replace URL…' }).click();
        await page.getByRole('button', { name: 'Replace URL', exact: true }).click();
        await expect.poll(() => urlIn(page)).not.toBe(url);
        expect((await fetch(url, { method: 'POST' })).status).toBe(404);

        await page.getByRole('button', { name: 'More for nas' }).click();
        await page.getByRole('menuitem', { name: "Why didn't it run?" }).waitFor();
        expect(await page.getByRole('menuitem', { name: /Backfill|Run with/ }).count()).toBe(0);
        await page.keyboard.press('Escape');
        await page.getByRole('link', { name: 'Open log' }).click();
        await page.getByRole('button', { name: 'Previous run' }).waitFor();
        expect(await starters(page).allTextContents()).toEqual([]);
        await page.goto('/ui/problems');
        await page.getByRole('link', { name: 'Why?', exact: true }).waitFor();
        await expect.poll(() => starters(page).allTextContents()).toEqual([]);
      });
    },
  );

  it('the page of a job with a webhook lists its deliveries with their reasons', async () => {
    await visit('/ui/new', async (page) => {
      await commandIn(page).fill('printenv PARAM_COMMIT');
      await select(page, 'By a webhook');
      await page.getByLabel('Only if').fill('ref=["main", "v*"]');
      await page.getByLabel('Parameters from the delivery').fill('commit=after');
      await takePicture(page, 'webhook-form');
      await save(page, 'deploy');
      const url = await urlIn(page);
      const headers = { 'content-type': 'application/json' };
      for (const ref of ['dev', 'main'])
        await fetch(url, { method: 'POST', headers, body: JSON.stringify({ ref, after: 'a1b2' }) });
      const deliveries = page.getByRole('list', { name: 'Latest deliveries' });
      await deliveries.getByText('ref is "dev", but the job requires "main" or "v*"').waitFor();
      await deliveries.getByRole('link', { name: 'Show run' }).waitFor();
      await page.locator('.log-frame').getByText('a1b2').waitFor();
      await takePicture(page, 'webhook');
      expect(await barriersOf(page, 'webhook')).toEqual([]);
      await deliveries.getByRole('link', { name: 'Show run' }).click();
      await page.locator('.log-box').getByText('a1b2').waitFor();
    });
  });

  it('a wrong signature is a problem with a page, and can be acknowledged', async () => {
    await ask('PUT', '/v1/secrets/hook', { value: 'the right secret' });
    const work = { executor: 'shell', executor_config: { command: 'true' } };
    await ask('POST', '/v1/jobs', { name: 'site', trigger: { from: 'github', secret: 'hook' }, ...work });
    await fetch((await ask('POST', '/v1/jobs/site/url')).url, { method: 'POST' });
    await visit('/ui/problems', async (page) => {
      await page.getByRole('heading', { name: 'Refused webhooks' }).waitFor();
      await takePicture(page, 'refused-webhooks');
      await page.getByRole('link', { name: /A webhook for site could not be verified/ }).click();
      await page.getByRole('button', { name: /^Acknowledge/ }).waitFor();
      await page.getByRole('link', { name: 'View job' }).click();
      await page.getByRole('list', { name: 'Latest deliveries' }).getByText('X-Hub-Signature-256 is missing').waitFor();
    });
  });

  it('a call can be signed, wait for its result, and use a proxy', async () => {
    await visit('/ui/new', async (page) => {
      await select(page, 'Call a URL');
      await page.getByLabel('URL', { exact: true }).fill(`${node().url}/health`);
      await select(page, 'Manually');
      await open(page, 'Request');
      await page.getByLabel('Sign with the secret').fill('shop-key');
      await page.getByLabel('After 202, wait for the result').fill('2 h');
      await page.getByLabel('Proxy').fill(node().url);
      await page.getByRole('button', { name: 'Create secret shop-key' }).waitFor();
      await save(page, 'invoices');
    });
    const { executor_config: config } = await ask('GET', '/v1/jobs/invoices');
    expect(config).toMatchObject({ sign: 'shop-key', result_within: '2h', proxy: node().url });
  });

  it('a viewer sees what has arrived, but not the URL', async () => {
    await ask('POST', '/v1/jobs', { name: 'router', schedule: '@daily', heartbeat: {} });
    const { url } = await ask('POST', '/v1/jobs/router/url');
    const { token } = await ask('POST', '/v1/tokens', { name: 'vera', role: 'viewer' });
    await visit('/ui/jobs/router', async (page) => {
      expect((await page.request.post('/v1/login', { data: { token } })).status()).toBe(200);
      await page.reload();
      await page.getByText('Only operators of this job can see its URL.').waitFor();
      await page.getByText('Waiting for the first ping.').waitFor();
      expect(await page.content()).not.toContain(url.split('/').at(-1));
    });
  });
});
