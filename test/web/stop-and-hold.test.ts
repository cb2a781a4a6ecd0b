import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { call } from '../cluster/support/outbound.ts';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

const hanging = { tags: { dc: 'dc1' }, executor_config: { command: 'sleep 300' } };

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).first().click();

describe('stopping and holding work', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => [acceptsNodes]);
  let agent: NodeProcess | undefined;
  beforeAll(async () => {
    const flags = [fewThreads, `--retry-join=${node().gossipAddress}`];
    agent = await NodeProcess.start({ name: 'web-1', isAgent: true, flags });
    // A new node is listed shortly before it accepts jobs.
    await create({ name: 'probe', tags: { node: 'web-1' } });
    const probe = () => node().request({ method: 'POST', path: '/v1/jobs/probe/runs' });
    await waitUntil(async () => (await probe()).text.includes('"state":"succeeded"'), { what: 'the agent runs jobs' });
  });
  afterAll(() => agent?.dispose());

  const attempts = (job: string, state: string) =>
    call<readonly { id: string }[]>(node(), 'GET', `/v1/executions?job=${job}&state=${state}`);
  const expectActive = (job: string, counts: { running: number; waiting: number }) =>
    expect
      .poll(async () => ({
        waiting: (await attempts(job, 'waiting')).length,
        running: (await attempts(job, 'running')).length,
      }))
      .toEqual(counts);

  /** Starts a job that runs on one node and waits for the other. Returns the address of its attempt's page. */
  async function start(name: string, keys: object): Promise<string> {
    await call(node(), 'PUT', `/v1/pools/${name}`, { size: 1 });
    await create({ name, pool: name, ...hanging, ...keys });
    const instances = () => call(node(), 'GET', `/v1/jobs/${name}/nodes`);
    if ('per_node' in keys) await expect.poll(instances).toMatchObject({ totals: { nodes: 2 } });
    await call(node(), 'POST', `/v1/jobs/${name}/run`);
    await expectActive(name, { running: 1, waiting: 1 });
    const [attempt] = await attempts(name, 'running');
    return `/ui/jobs/${name}/runs/${attempt?.id}`;
  }

  it('the button of an attempt ends its whole rollout', async () => {
    await visit(await start('upgrade', { rollout: { at_once: 1 } }), async (page) => {
      await press(page, 'Stop…');
      await page.getByText('The run also ends on its other nodes.').waitFor();
      expect(await barriersOf(page, 'stop of a rollout')).toEqual([]);
      await takePicture(page, 'stop-rollout');
      await press(page, 'Stop run');
      await expectActive('upgrade', { running: 0, waiting: 0 });
    });
  });

  it('a rollout continues if it is only stopped on one node', async () => {
    await visit(await start('patch', { rollout: { at_once: 1 } }), async (page) => {
      await press(page, 'Stop…');
      await page.getByLabel('Only stop it on this node').check();
      await press(page, 'Stop attempt');
      await expectActive('patch', { running: 1, waiting: 0 });
    });
  });

  it('the button of a job with per_node also ends the instances that wait', async () => {
    await start('purge', { per_node: true });
    await visit('/ui/jobs/purge', async (page) => {
      await press(page, 'Stop…');
      await press(page, 'Stop on all nodes');
      await expectActive('purge', { running: 0, waiting: 0 });
      await page.getByRole('button', { name: 'Stop…' }).waitFor({ state: 'detached' });
    });
  });

  it('a stop shows the runs that remain, and can end them too', async () => {
    const address = await start('index', {});
    await call(node(), 'POST', '/v1/jobs/index/run');
    await visit(address, async (page) => {
      await press(page, 'Stop…');
      await press(page, 'Stop run');
      await page.getByText('Will still start: 1 waiting run.').waitFor();
      await takePicture(page, 'stop-rest');
      await press(page, 'Stop these too');
      await expectActive('index', { running: 0, waiting: 0 });
    });
  });

  it('a pause holds planned runs by default, and its end names the pause that remains', async () => {
    await create({ name: 'remind', owner: 'shop' });
    const pauses = () => call<readonly { hold_planned?: true }[]>(node(), 'GET', '/v1/schedule-pauses');
    const holds = async () => (await pauses()).map((pause) => pause.hold_planned === true);
    await visit('/ui/schedule', async (page) => {
      await press(page, 'Pause schedules…');
      await page.getByText('They start when the pause ends').waitFor();
      await takePicture(page, 'pause-planned');
      await press(page, 'Pause schedules');
      await expect.poll(holds).toEqual([true]);
      await press(page, 'Pause schedules…');
      await page.getByLabel('Also hold planned runs').uncheck();
      await press(page, 'Pause schedules');
      await expect.poll(holds).toEqual([true, false]);
      await press(page, 'Resume all jobs');
      await page.getByText('This pause still holds jobs that you have resumed.').waitFor();
      await takePicture(page, 'pause-remains');
    });
  });
});
