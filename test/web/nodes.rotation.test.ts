import { writeFileSync } from 'node:fs';
import type { Browser, Locator } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DkronClient } from '../cluster/support/dkron-client.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, openBrowser, openPage } from './support/browser.ts';
import { takeAllLooks } from './support/pictures.ts';
import { chooseInMenu } from './support/rows.ts';

async function leaderOf(nodes: readonly NodeProcess[]): Promise<string> {
  const answers = await Promise.all(nodes.map((node) => node.request({ method: 'GET', path: '/v1/leader' })));
  const named = answers.find(({ status }) => status === 200);
  return JSON.parse(named?.text ?? '{}').Name;
}

const key = `--encrypt=${Buffer.alloc(32, 1).toString('base64')}`;

describe('the Nodes page', needsBrowser, () => {
  let nodes: NodeProcess[] = [];
  let browser: Browser;
  beforeAll(async () => {
    // The Raft timeouts are longer than usual, because a busy machine would otherwise cause one election after another.
    const options = { flags: ['--raft-multiplier=10', fewThreads, key], servesWithinMs: 90_000 };
    const first = await NodeProcess.start({ name: 'srv-1', ...options });
    const flags = [...options.flags, `--retry-join=${first.gossipAddress}`];
    const join = (name: string): Promise<NodeProcess> => NodeProcess.start({ name, ...options, flags });
    nodes = [first, ...(await Promise.all([join('srv-2'), join('srv-3')]))];
    browser = await openBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    await Promise.all(nodes.map((node) => node.dispose()));
  });

  it('shows how to add a node, and warns before draining it if some jobs can only run there', async () => {
    const [first] = nodes;
    if (first === undefined) throw new Error('there is no server');
    const { page, complaints } = await openPage(browser, first.url);
    await page.goto('/ui/nodes');
    await page.getByRole('button', { name: 'Add node' }).press('Enter');
    await page.getByLabel('Name', { exact: true }).fill('branch-1');
    await page.getByRole('button', { name: 'Create command' }).press('Enter');
    await page.getByText('or pass --inbound-addr :8090').waitFor();
    await page.getByText('Add a server, or an agent').press('Enter');
    const command = (await page.locator('.how-to-add pre').last().textContent()) ?? '';
    expect(command).toContain('carillon agent --encrypt KEY');
    const [, address] = /--retry-join (\S+)/.exec(command) ?? [];
    const flags = [`--retry-join=${address}`, '--retry-interval=500ms', '--tag=kind=web', fewThreads, key];
    const agent = await NodeProcess.start({ name: 'web-1', isAgent: true, servesWithinMs: 90_000, flags });
    try {
      const row = page.getByRole('row').filter({ hasText: 'kind=web' });
      await row.getByText(/^Up/).waitFor();
      await row.getByText(/^for \d+ s$/).waitFor();
      const gate = `${agent.dataDir}/gate`;
      const work = (name: string, line: string): string =>
        JSON.stringify({
          name,
          schedule: '@manually',
          tags: { kind: 'web' },
          executor: 'shell',
          executor_config: { command: line, shell: 'true' },
        });
      for (const [name, line] of [
        ['breaks', 'exit 1'],
        ['long', `while [ ! -e ${gate} ]; do sleep 0.1; done`],
      ] as const) {
        await first.request({ method: 'POST', path: '/v1/jobs', body: work(name, line) });
        const path = `/v1/jobs/${name}/run${name === 'long' ? '' : '?wait'}`;
        // Runs are refused until the leader knows that the new node is ready.
        await waitUntil(async () => (await first.request({ method: 'POST', path })).status === 200, {
          what: `${name} was started`,
        });
      }
      await page.reload();
      await row.getByText(/(\d+) of the last \1 failed/).waitFor();
      await row.getByText('2 jobs').waitFor();
      await page.getByRole('link', { name: 'web-1', exact: true }).press('Enter');
      await page.getByText('A reboot now would interrupt 1 run on web-1.').waitFor();
      await page.getByRole('row', { name: /^long Running .*Yes/ }).waitFor();
      await page.getByRole('row', { name: /^breaks Failed .*Yes/ }).waitFor();
      await takeAllLooks(page, 'node');
      expect(await barriersOf(page, 'node')).toEqual([]);
      await page.goBack();
      await page.getByRole('button', { name: 'web-1', exact: true }).press('Enter');
      await chooseInMenu(page, 'web-1', 'Drain');
      const question = page.getByRole('dialog');
      await question.getByText("2 jobs can't run on any other node:").waitFor();
      await question.getByText('breaks, long').waitFor();
      await question.getByRole('button', { name: 'Drain web-1' }).press('Enter');
      await row.getByText(/^Draining/).waitFor();
      await row.getByText('1 still running').waitFor();
      await page.getByRole('button', { name: 'Stop draining web-1' }).press('Enter');
      await row.getByText(/^Up/).waitFor();
      writeFileSync(gate, '');
      const again = await first.request({ method: 'POST', path: '/v1/jobs/long/run?wait' });
      expect(JSON.parse(again.text).status).toBe('success');
      expect(await barriersOf(page, 'nodes')).toEqual([]);
      expect(complaints).toEqual([]);
      await page.close();
    } finally {
      await agent.dispose();
    }
  });

  it('shows that the leader has failed, which server replaces it, and when the failed server returns', async () => {
    const leaderName = await leaderOf(nodes);
    const leader = nodes.find(({ name }) => name === leaderName);
    const other = nodes.find(({ name }) => name !== leaderName);
    if (leader === undefined || other === undefined) throw new Error(`unknown leader: ${leaderName}`);
    const { page, complaints } = await openPage(browser, other.url);
    await page.goto('/ui/nodes');
    const row = (name: string): Locator =>
      page.getByRole('row').filter({ has: page.getByRole('button', { name, exact: true }) });
    await row(leaderName).getByText('Leader').waitFor();
    await page.getByText(/^1 of \d can fail without missed runs$/).waitFor();

    await leader.kill();
    await page.getByText('2 of 3 up').waitFor();
    await page.getByRole('row').filter({ hasNotText: leaderName }).getByText('Leader').waitFor();
    await row(leaderName).getByText('Down', { exact: true }).waitFor();
    await row(leaderName)
      .getByText(/^since \d/)
      .waitFor();
    await page.getByText('If one more fails, no jobs start').waitFor();

    await row(leaderName).getByRole('button', { name: leaderName, exact: true }).click();
    await page.getByRole('button', { name: `Remove ${leaderName}` }).click();
    await page
      .getByRole('dialog')
      .getByRole('button', { name: `Remove ${leaderName}` })
      .click();
    await row(leaderName).waitFor({ state: 'detached' });

    await leader.boot();
    await row(leaderName).getByText(/^Up/).waitFor();
    await page.getByText(/^1 of \d can fail without missed runs$/).waitFor();
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('warns if most servers have failed, and the Problems page shows since when no jobs have started', async () => {
    const [last, ...others] = nodes;
    if (last === undefined) throw new Error('there is no server');
    const { page } = await openPage(browser, last.url);
    page.setDefaultTimeout(60_000);
    await new DkronClient(last).deleteAll();
    const job = { name: 'often', schedule: '@every 5s', executor: 'shell', executor_config: { command: 'true' } };
    await last.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
    await page.goto('/ui/problems');
    await page.getByText('No problems').waitFor();
    await Promise.all(others.map((node) => node.kill()));
    await page.getByRole('heading', { name: /^No leader for .*: no runs start$/ }).waitFor();
    await page.getByText(`Electing a leader takes 2 of 3 servers, and only ${last.name} is up.`).waitFor();
    await page.getByRole('row', { name: `${last.name} Up` }).waitFor();
    const meanwhile = page.getByRole('region', { name: /^Due since \d\d:\d\d$/ });
    await meanwhile
      .getByRole('row')
      .filter({ hasText: /often.*Runs/ })
      .waitFor();
    await page.getByText(/^As of \d\d:\d\d:\d\d, from /).waitFor({ state: 'attached' });
    await Promise.all(others.map((node) => node.boot()));
    await page.getByRole('region', { name: 'Open problems' }).waitFor();
    await page.close();
  });
});
