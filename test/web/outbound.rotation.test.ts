import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterMember } from '../../actors/api/nodes/cluster-view.ts';
import { nodeName } from '../../src/common/units.ts';
import { resultsOf, startJob } from '../cluster/support/outbound.ts';
import { ApiHarness, testMember, textOf } from '../support/api/api-harness.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, openBrowser, openPage } from './support/browser.ts';
import { takePicture } from './support/pictures.ts';
import { chooseInMenu } from './support/rows.ts';

type Row = Readonly<Record<string, unknown>>;

/** Replaces the list that the server returns for this path with a longer one. */
const multiply = (page: Page, path: string, change: (rows: readonly Row[], url: URL) => readonly Row[]) =>
  page.route(
    ({ pathname }) => pathname === path,
    async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, json: change(await response.json(), new URL(route.request().url())) });
    },
  );

describe('outbound agents in the web interface', { ...needsBrowser, timeout: 180_000 }, () => {
  let server: NodeProcess;
  let agent: NodeProcess | undefined;
  let browser: Browser;
  beforeAll(async () => {
    server = await NodeProcess.start({ flags: [fewThreads, `--inbound-addr=127.0.0.1:${await freePorts(1)}`] });
    browser = await openBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    await Promise.all([server.dispose(), agent?.dispose()]);
  });

  it('Add node shows the command and then the host as it arrives, and Remove cuts the host off', async () => {
    const { page, complaints } = await openPage(browser, server.url);
    await page.goto('/ui/nodes');
    await page.getByRole('button', { name: 'Add node' }).press('Enter');
    await page.getByLabel('Name', { exact: true }).fill('web1');
    await page.getByLabel('Tags').fill('web');
    await page.getByLabel('Tags').press('Enter');
    await page.getByText('"web" is not a tag').waitFor();
    await takePicture(page, 'add-node-form');
    await page.getByLabel('Tags').fill('kind=web, zone=a');
    await page.getByLabel('Tags').press('Enter');
    const command = await page.getByLabel('Install Carillon on web1').inputValue();
    await page.getByText('Waiting for web1.').waitFor();
    expect(await barriersOf(page, 'add node')).toEqual([]);
    await takePicture(page, 'add-node-command');
    agent = await NodeProcess.start({
      name: 'web1',
      isAgent: true,
      flags: [fewThreads, ...command.split(' ').slice(2)],
    });
    await page.getByText('web1 is connected.').waitFor();
    const row = page.getByRole('row').filter({ hasText: 'zone=a' });
    await row.getByText(/^Up/).waitFor();
    await row.getByRole('button', { name: 'web1', exact: true }).click();
    await page.getByText(/^Outbound agent.*, connected to n0$/).waitFor();
    await takePicture(page, 'add-node-arrived');
    const remove = { name: 'Remove web1' };
    await chooseInMenu(page, 'web1', 'Remove');
    await page.getByRole('dialog').getByRole('button', remove).click();
    await row.waitFor({ state: 'detached' });
    await agent.exited();
    await page.getByLabel('Name', { exact: true }).waitFor();
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('with 2,000 agents, the Nodes page begins with those that are down, and finds the others', async () => {
    const { page, complaints } = await openPage(browser, server.url);
    const agentAt = (at: number): ClusterMember => ({
      ...testMember,
      name: nodeName(`web-${at}`),
      status: at === 1_500 ? 'failed' : at === 7 ? 'left' : 'alive',
      tags: { carillon_outbound: 'n0', zone: `z${at % 100}`, ...(at === 900 && { carillon_copy: '10.0.0.9 at noon' }) },
    });
    const api = new ApiHarness();
    api.members = [testMember, ...Array.from({ length: 2_000 }, (_, at) => agentAt(at))];
    await page.route('**/v1/nodes?*', (route) => {
      const body = textOf(api.send('GET', `/v1/nodes${new URL(route.request().url()).search}`));
      return route.fulfill({ contentType: 'application/json', body });
    });
    await page.goto('/ui/nodes');
    const names = page.getByRole('rowgroup', { name: 'Agents' }).locator('td.name');
    await page.getByText('50 of 2,000 agents').waitFor();
    expect((await names.allTextContents()).slice(0, 5)).toEqual(['web-900', 'web-1500', 'web-0', 'web-1', 'web-2']);
    await page.getByText('A copy of web-900 was refused').waitFor();
    await takePicture(page, 'many-agents');
    await page.getByRole('button', { name: 'Show more' }).click();
    await page.getByText('100 of 2,000 agents').waitFor();
    await page.getByRole('link', { name: 'web-60', exact: true }).click();
    await page.getByText('There is no node with this name.').waitFor();
    await page.goBack();
    await page.getByText('100 of 2,000 agents').waitFor();
    await page.getByLabel('Find agents').fill('offline');
    await page.getByText('No agents match. Search for a name').waitFor();
    await page.getByLabel('Find agents').fill('zone=z77');
    await page.getByText('20 of 20 matching agents').waitFor();
    await page.reload();
    await page.getByText('20 of 20 matching agents').waitFor();
    await page.getByRole('link', { name: '1 has left' }).click();
    await page.getByText('1 of 1 matching agent').waitFor();
    expect(await names.allTextContents()).toEqual(['web-7']);
    await page.goto('/ui/nodes?q=web-11&rows=100');
    await page.getByRole('button', { name: 'Show more' }).press('Enter');
    await page.getByText('111 of 111 matching agents').and(page.locator(':focus')).waitFor();
    await page.route('**/v1/members/web-1999/drain', (route) =>
      route.fulfill({ json: { total: 1, jobs: ['vacuum'] } }),
    );
    await page.goto('/ui/nodes?node=web-1999');
    await page.getByText('51 of 2,000 agents').waitFor();
    expect(await names.first().textContent()).toBe('web-1999');
    await page.getByText("1 job can't run on any other node: vacuum").waitFor();
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('the page of a run on 2,000 nodes counts all of them, begins with the failures, and finds the others', async () => {
    const job = await startJob(server, server.name, 'true');
    await resultsOf(server, job);
    const { page } = await openPage(browser, server.url);
    await multiply(page, '/v1/executions', ([real], url) => {
      if (real === undefined) return [];
      const others = Array.from({ length: 1_999 }, (_, at) => ({
        ...real,
        id: `${at}-web-${at}`,
        node_name: `web-${at}`,
        state: at === 1_500 ? 'failed' : 'succeeded',
      }));
      return [real, ...others].slice(0, Number(url.searchParams.get('_end')));
    });
    const [{ id }] = JSON.parse((await server.request({ method: 'GET', path: `/v1/jobs/${job}/executions` })).text);
    await page.goto(`/ui/jobs/${job}/runs/${id}`);
    await page.getByText('1 failed, 1,999 succeeded').waitFor();
    await page.getByText('and 1,980 more').waitFor();
    const nodes = page.locator('.tries .one-line');
    expect(await nodes.first().textContent()).toBe('web-1500');
    await takePicture(page, 'many-nodes-of-a-run');
    await page.getByLabel('Find a node').fill('web-1234');
    await page.getByText('and 1,980 more').waitFor({ state: 'detached' });
    expect(await nodes.allTextContents()).toEqual(['web-1234']);
    await page.close();
  });
});
