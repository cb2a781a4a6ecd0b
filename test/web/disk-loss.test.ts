import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run } from '../cluster/support/cli-process.ts';
import { call, createToken, startOutbound, untilStatus } from '../cluster/support/outbound.ts';
import { onTerminal } from '../support/cli/terminal-process.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { checksTokens, fewThreads, type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needs, needsSocketOwners } from '../support/processes/programs.ts';
import { repository } from '../support/repository/source-tree.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, openBrowser, openPage } from './support/browser.ts';

let browser: Browser;
beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser?.close());

const slowly = { timeout: 90_000 };
const loginForm = (page: Page) => page.getByRole('dialog', { name: 'Log in' });

async function expectTokenNeeded(node: NodeProcess): Promise<void> {
  const { status, text } = await node.request({ method: 'GET', path: '/v1/jobs' });
  expect([status, text]).toEqual([401, expect.stringContaining('carillon tokens create')]);
}

describe('with only a browser', { ...needsBrowser, ...needsSocketOwners, timeout: 400_000 }, () => {
  it('an admin creates the first token, loses the disk, and gets secrets, a channel and an outbound agent back', async () => {
    const folder = new TemporaryFolder();
    const alerts: string[] = [];
    const chat = createServer((request, response) => void alerts.push(response.end() && (request.url ?? '')));
    await once(chat.listen(0, '127.0.0.1'), 'listening');
    let agent: NodeProcess | undefined;
    try {
      await withNode({ flags: [fewThreads, checksTokens, '--inbound-url=http://127.0.0.1'] }, async (node) => {
        const url = `http://127.0.0.1:${(chat.address() as AddressInfo).port}/\${secret.chat}`;
        await call(node, 'PUT', '/v1/secrets/chat', { value: 'the-chat-secret' });
        await call(node, 'PUT', '/v1/secrets/db', { value: 'correct horse' });
        await call(node, 'PUT', '/v1/webhooks/ops', { url });
        agent = await startOutbound('web1', node.url, await createToken(node, { name: 'web1' }));
        await untilStatus(node, 'web1', 'alive');
        await call(node, 'POST', '/v1/jobs', {
          name: 'reads',
          schedule: '@manually',
          tags: { node: 'web1' },
          env_secrets: { P: 'db' },
          executor: 'shell',
          executor_config: { shell: 'true', command: 'echo ${#P} characters; exit 1' },
          notify: { to: ['webhook:ops'] },
        });

        const { page } = await openPage(browser, node.url);
        await page.goto('/ui/settings#tokens');
        await page.getByRole('button', { name: 'New token' }).first().click();
        await page.getByLabel('Name', { exact: true }).fill('ann');
        await page.getByRole('button', { name: 'Create token' }).click();
        await page.getByRole('dialog').getByRole('button', { name: 'Close' }).last().click();
        await page.getByRole('button', { name: 'Logged in as server:n0, admin' }).waitFor();
        await expectTokenNeeded(node);

        const unsaved = page.getByText('Nobody has saved the key of the secrets');
        await page.goto('/ui/problems');
        await unsaved.waitFor(slowly);
        await page.goto('/ui/settings#backups');
        const files = { backup: path.join(folder.path, 'saved.backup'), key: path.join(folder.path, 'secrets.key') };
        for (const [name, file] of Object.entries(files)) {
          const download = page.waitForEvent('download');
          await page.getByRole('link', { name: `Download ${name}` }).click();
          await (await download).saveAs(file);
        }
        const problems = async () => (await node.requestAsOwner({ method: 'GET', path: '/v1/problems' })).text;
        await expect.poll(problems, slowly).not.toContain('Nobody has saved');

        await node.kill();
        rmSync(path.join(node.dataDir, 'data'), { recursive: true });
        await node.boot();

        // The browser still has the cookie of the lost server.
        await page.goto('/ui/');
        await page.getByLabel('Restore a backup').setInputFiles(files.backup);
        const dialog = page.getByRole('dialog', { name: 'Restore saved.backup?' });
        await dialog.getByLabel('Key of the secrets').setInputFiles(files.key);
        await dialog.getByLabel('Take over the hosts').waitFor();
        expect(await barriersOf(page, 'a restore')).toEqual([]);
        await dialog.getByRole('button', { name: 'Restore backup' }).click();
        await dialog.getByText('saved.backup was restored. Its hosts run no jobs until').waitFor(slowly);
        expect(await loginForm(page).count()).toBe(0);
        await expectTokenNeeded(node);

        await page.goto('/ui/nodes');
        await page.getByText('No jobs run on web1.').waitFor(slowly);
        await page.getByText('In another cluster').waitFor();

        await page.goto('/ui/settings#backups');
        await page.getByLabel('Restore a backup').setInputFiles(files.backup);
        await dialog.getByLabel('Take over the hosts').check();
        await dialog.getByRole('button', { name: 'Restore backup' }).click();
        await dialog.getByText('Its hosts were taken over.').waitFor(slowly);

        const ran = await run(node, folder.path, ['run', 'reads'], ['env', `CARILLON_TOKEN=${await node.ownToken()}`]);
        expect(ran.out, ran.error).toContain('13 characters');
        await expect.poll(() => alerts, slowly).toEqual(['/the-chat-secret']);
        expect(await problems()).not.toContain('Nobody has saved');
        await page.goto('/ui/activity');
        await page.getByText('Token created: ann').waitFor();
        await page.close();
      });
    } finally {
      await agent?.dispose();
      chat.close();
      folder.remove();
    }
  });
});

it('the link that a terminal shows logs one browser in', {
  ...needsBrowser,
  ...needs('script'),
  timeout: 200_000,
}, async () => {
  const folder = new TemporaryFolder();
  const [port] = await freePorts(1);
  const program = path.join(repository, 'dist/bundle/actors/main.js');
  const flags = ['--server', fewThreads, `--http-addr=:${port}`, `--data-dir=${folder.path}/data`];
  await onTerminal(
    [process.execPath, program, 'agent', ...flags],
    { directory: folder.path, size: { columns: 400, rows: 50 } },
    async (terminal) => {
      const link = await waitUntil(() => /http:\S+#login=\w+/.exec(terminal.screen.text)?.[0] ?? false, {
        what: 'a link',
        deadlineMs: 120_000,
      });
      const origin = new URL(link).origin;
      await waitUntil(async () => (await fetch(`${origin}/health/ready`)).ok, {
        what: 'the node is ready',
        deadlineMs: 60_000,
      });
      const [first, second] = [await openPage(browser, origin), await openPage(browser, origin)];
      await first.page.goto(link);
      await first.page.getByRole('button', { name: /^Logged in as server:/ }).waitFor();
      expect(first.page.url()).not.toContain('login');
      await second.page.goto(link);
      await loginForm(second.page).waitFor();
      await Promise.all([first.page.close(), second.page.close()]);
    },
  ).finally(() => folder.remove());
});
