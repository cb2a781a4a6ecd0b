import { describe, expect, it, onTestFinished } from 'vitest';
import { call } from '../cluster/support/outbound.ts';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

describe('jobs whose node cannot run them', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => [acceptsNodes]);

  /** Starts an agent with the tag `kind=NAME`, and waits until it takes runs. */
  async function startAgent(name: string, env: Readonly<Record<string, string>> = {}): Promise<NodeProcess> {
    const flags = [fewThreads, `--retry-join=${node().gossipAddress}`, `--tag=kind=${name}`];
    const agent = await NodeProcess.start({ name, isAgent: true, flags, env });
    onTestFinished(() => agent.dispose());
    await create({ name: `probe-${name}`, tags: { kind: name }, executor_config: { command: '/bin/sh -c :' } });
    const probe = () => node().request({ method: 'POST', path: `/v1/jobs/probe-${name}/run?wait` });
    await waitUntil(async () => (await probe()).status === 200, { what: 'the agent runs jobs' });
    return agent;
  }

  it('on a node without bash, a script that names bash fails, and its run says what to do', async () => {
    const empty = new TemporaryFolder();
    onTestFinished(() => empty.remove());
    await startAgent('alpine', { PATH: empty.path });
    // The short key `command` runs a script by its first line, as the form does.
    const save = async (command: string): Promise<void> => {
      const body = JSON.stringify({ name: 'dump', schedule: '@manually', tags: { kind: 'alpine' }, command });
      expect((await node().request({ method: 'POST', path: '/v1/jobs', body })).status).toBe(201);
    };
    await save('#!/usr/bin/env bash\necho dumped');
    expect(await call(node(), 'POST', '/v1/jobs/dump/runs?wait=60')).toMatchObject({ state: 'failed' });
    await visit('/ui/jobs/dump', async (page) => {
      await page
        .getByRole('link', { name: /^(?:Open|View) log/ })
        .first()
        .click();
      await page.locator('.log-box').getByText('bash was not found where this job runs').waitFor();
    });
    await save('echo dumped; echo copied');
    expect(await call(node(), 'POST', '/v1/jobs/dump/runs?wait=60')).toMatchObject({ state: 'succeeded' });
  });

  it('a misspelt tag is shown as it was typed', async () => {
    await create({ name: 'typo', schedule: '@daily', tags: { kind: 'wbe:1' } });
    await visit('/ui/jobs/typo', (page) => page.getByText('No running node has the tags kind=wbe.').waitFor());
  });

  it('the pages name the node that is offline, and neither count its waiting run as running nor as not done', async () => {
    const agent = await startAgent('web1');
    const failing = { shell: 'true', command: 'echo "error: no notes"; exit 1' };
    await create({ name: 'disk', tags: { kind: 'web1' }, latest_only: false, executor_config: failing });
    await call(node(), 'POST', '/v1/jobs/disk/runs?wait=60');
    await agent.kill();
    await visit('/ui/jobs/disk', async (page) => {
      await page.getByText('web1, the only matching node, is offline.').waitFor({ timeout: 90_000 });
      await call(node(), 'POST', '/v1/jobs/disk/run', { queue: true });
      await page.goto('/ui/problems');
      await page.getByRole('listitem').filter({ hasText: 'error: no notes' }).getByText('Waiting for a node').waitFor();
      await page.goto('/ui/nodes/web1');
      await page
        .getByRole('row', { name: /^disk/ })
        .getByRole('cell', { name: /1 run 1 waiting$/ })
        .waitFor();
    });
  });
});
