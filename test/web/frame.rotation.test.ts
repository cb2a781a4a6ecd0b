import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needsBrowser, openBrowser, openPage } from './support/browser.ts';

/**
 * Starts a TCP proxy for a node. After `cut`, all connections remain open, but nothing is forwarded. After `mend`, the
 * proxy forwards the data of new connections, but not of existing ones.
 */
async function startProxy(port: number) {
  const sockets = new Set<Socket>();
  let isCut = false;
  const server = createServer((client) => {
    sockets.add(client.on('error', () => undefined));
    if (isCut) return;
    const node = connect(port, '127.0.0.1').on('error', () => undefined);
    sockets.add(node);
    client.pipe(node).pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the proxy has no port');
  return {
    url: `http://127.0.0.1:${address.port}`,
    cut: () => {
      isCut = true;
      for (const socket of sockets) socket.unpipe().pause();
    },
    mend: () => {
      isCut = false;
    },
    close: () => {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}

describe('the web UI', needsBrowser, () => {
  let node: NodeProcess;
  let browser: Browser;
  beforeAll(async () => {
    [node, browser] = await Promise.all([NodeProcess.start({ flags: [fewThreads] }), openBrowser()]);
    const body = JSON.stringify({ name: 'palette-job', schedule: '@manually', executor: 'shell' });
    await node.request({ method: 'POST', path: '/v1/jobs', body });
  });
  afterAll(async () => {
    await browser?.close();
    await node?.dispose();
  });

  it('a missing job remains on the page while it is requested again', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    let connectEvents = (): void => undefined;
    await page.routeWebSocket(/events/, (socket) => {
      connectEvents = () => void socket.connectToServer();
    });
    await page.goto('/ui/jobs/no-such-job');
    const title = page.getByRole('heading', { level: 1, name: 'Job no-such-job not found.' });
    await title.waitFor();
    let answer = (): void => undefined;
    const isAnswered = new Promise<void>((resolve) => (answer = resolve));
    await page.route('**/v1/jobs/no-such-job?*', async (route) => {
      await isAnswered;
      await route.continue();
    });
    // The job may have been created before the page received events.
    const isRepeated = page.waitForRequest('**/v1/jobs/no-such-job?*');
    connectEvents();
    await isRepeated;
    expect(await title.isVisible()).toBe(true);
    answer();
    await page.getByRole('link', { name: 'Live' }).waitFor();
    expect(await title.isVisible()).toBe(true);
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('the web UI loads less than 280 KB, and each page can be opened by its address', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    await page.goto('/');
    await page.waitForURL('**/ui/jobs');
    await page.getByRole('link', { name: 'palette-job' }).waitFor();
    // The number of bytes that the server has sent, after compression. Responses of the API aren't included.
    const firstLoadBytes: number = await page.evaluate(`performance.getEntries()
      .filter(({ name, encodedBodySize = 0 }) => encodedBodySize > 0 && !name.includes('/v1/'))
      .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0)`);
    expect(firstLoadBytes).toBeGreaterThan(50_000);
    expect(firstLoadBytes).toBeLessThan(280_000);
    for (const [name, address] of [
      ['Problems', 'problems'],
      ['Runs', 'runs'],
      ['Schedule', 'schedule'],
      ['Nodes', 'nodes'],
      ['Jobs', 'jobs'],
    ] as const) {
      await page.getByRole('navigation').getByRole('link', { name }).click();
      await page.getByRole('heading', { level: 1, name }).waitFor();
      expect(new URL(page.url()).pathname).toBe(`/ui/${address}`);
    }
    await page.goto('/ui/jobs/palette-job/why');
    await page.locator('nav [aria-current="page"]', { hasText: 'Schedule' }).waitFor();
    await page.getByRole('link', { name: 'Live' }).waitFor();
    expect(complaints).toEqual([]);

    await node.kill();
    await page.getByRole('link', { name: 'Offline' }).waitFor();
    await node.boot();
    await page.getByRole('link', { name: 'Live' }).waitFor();
    await page.close();
  });

  it('a page that was requested while the server was down opens when the server responds again', async () => {
    // Closing all contexts clears the browser's cache, so that it has to request the page from the server.
    for (const context of browser.contexts()) await context.close();
    const { page } = await openPage(browser, node.url);
    await page.goto('/ui/jobs');
    await page.getByRole('link', { name: 'palette-job' }).waitFor();
    await node.kill();
    await page.getByRole('link', { name: 'Schedule' }).click();
    await page.getByText("Couldn't load this page.").waitFor();
    await node.boot();
    await page.getByRole('heading', { level: 1, name: 'Schedule' }).waitFor();
    await page.close();
  });

  it('the web UI keeps working if a page crashes, or if an upgrade has renamed the files of a page', async () => {
    const { page } = await openPage(browser, node.url);
    const links = page.getByRole('navigation');
    await page.route('**/v1/agenda*', (route) => route.fulfill({ contentType: 'application/json', body: '{}' }));
    await page.goto('/ui/jobs');
    let isRenamed = true;
    await page.route('**/assets/nodes-*.js', (route) =>
      isRenamed ? route.fulfill({ status: 404 }) : route.continue(),
    );
    await page.route('**/ui/nodes', (route) => {
      isRenamed = false;
      return route.continue();
    });
    await links.getByRole('link', { name: 'Schedule' }).click();
    await page.getByText('This page crashed.').waitFor();
    await links.getByRole('link', { name: 'Nodes' }).click();
    await page.getByRole('heading', { level: 1, name: 'Nodes' }).waitFor();
    expect(isRenamed).toBe(false);
    await page.context().close();
  });

  it('still shows the page if the list of pauses above it crashes', async () => {
    const { page } = await openPage(browser, node.url);
    await page.route('**/v1/schedule-pauses', (route) =>
      route.fulfill({ contentType: 'application/json', body: '{}' }),
    );
    await page.goto('/ui/nodes');
    await page.getByText('This page crashed.').waitFor();
    await page.getByRole('heading', { level: 1, name: 'Nodes' }).waitFor();
    await page.context().close();
  });

  it('prints the page content without buttons and navigation', async () => {
    const { page } = await openPage(browser, node.url, { dark: true });
    await page.emulateMedia({ media: 'print' });
    await page.goto('/ui/jobs/palette-job');
    await page.getByRole('heading', { name: /^Next/ }).waitFor();
    expect(await page.locator('button, nav').filter({ visible: true }).count()).toBe(0);
    expect(await page.evaluate('getComputedStyle(document.documentElement).colorScheme')).toBe('light');
    await page.context().close();
  });

  it("remembers the selected theme, and redirects addresses of Dkron's web UI", async () => {
    const { page, complaints } = await openPage(browser, node.url);
    await page.emulateMedia({ colorScheme: 'light' });
    await page.goto('/ui/#/jobs/backup/show');
    await page.waitForURL('**/ui/jobs/backup');
    const theme = (): Promise<string | null> => page.locator('html').getAttribute('data-theme');
    expect(await theme()).toBeNull();
    await page.getByRole('button', { name: 'Light or dark theme' }).click();
    await page.reload();
    expect(await theme()).toBe('dark');
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('opens a job from the header on a phone', async () => {
    const { page, complaints } = await openPage(browser, node.url, { width: 390, height: 844 });
    await page.goto('/ui/runs');
    await page.getByRole('button', { name: /^Go to/ }).click();
    await page.getByRole('combobox', { name: 'Job, page or action' }).fill('lette');
    await page.getByRole('option', { name: 'palette-job Job' }).click();
    await page.waitForURL('**/ui/jobs/palette-job');
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('opens jobs, pages and actions by keyboard', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    await page.goto('/ui/jobs');
    await page.getByRole('link', { name: 'palette-job' }).waitFor();
    await page.keyboard.press('g');
    await page.keyboard.press('s');
    await page.waitForURL('**/ui/schedule');
    await page.keyboard.press('Control+k');
    const palette = page.getByRole('combobox', { name: 'Job, page or action' });
    await palette.fill('lette');
    await page.getByRole('option', { name: 'palette-job Job' }).waitFor();
    await page.keyboard.press('Enter');
    await page.waitForURL('**/ui/jobs/palette-job');
    await page.keyboard.press('Control+k');
    await palette.fill('palette');
    const toggles: string[] = [];
    await page.route('**/v1/bulk-changes', async (route) => {
      toggles.push(route.request().method());
      await pause(500);
      await route.continue();
    });
    await page.getByRole('option', { name: 'Disable palette-job' }).hover();
    await page.keyboard.press('Enter');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Enable', exact: true }).waitFor();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect(toggles.filter((method) => method === 'POST')).toHaveLength(1);
    await page.keyboard.press('?');
    await page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor();
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('starts a job only once while the key r is held', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    const body = JSON.stringify({ name: 'held-key', schedule: '@manually', executor: 'shell' });
    await node.request({ method: 'POST', path: '/v1/jobs', body });
    const runs: string[] = [];
    page.on(
      'request',
      (request) => void runs.push(...(/held-key\/(obstacles|run)$/.exec(request.url())?.slice(1) ?? [])),
    );
    await page.goto('/ui/jobs/held-key');
    await page.getByRole('button', { name: 'Run now' }).waitFor();
    const started = page.waitForResponse('**/held-key/run');
    for (const _ of [1, 2, 3]) await page.keyboard.down('r');
    await page.keyboard.up('r');
    await started;
    // The browser reports requests in the order in which they are sent.
    await page.evaluate('fetch("/health").then(({ status }) => status)');
    expect(runs).toEqual(['obstacles', 'run']);
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('the command palette opens the job that was typed, even if Enter is pressed before it is found', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    await page.goto('/ui/jobs');
    await page.getByRole('link', { name: 'palette-job' }).waitFor();
    let entered = (): void => undefined;
    const isEntered = new Promise<void>((resolve) => (entered = resolve));
    await page.route('**/v1/jobs?*search=palette*', async (route) => {
      await isEntered;
      await route.continue();
    });
    await page.keyboard.press('Control+k');
    await page.getByRole('option').first().waitFor();
    // On a slow computer, the results for the empty text are still displayed when Enter is pressed.
    await (await page.context().newCDPSession(page)).send('Emulation.setCPUThrottlingRate', { rate: 4 });
    await page.keyboard.type('palette');
    await page.keyboard.press('Enter');
    entered();
    await page.waitForURL('**/ui/jobs/palette-job');
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('the web UI reconnects after a server restart, and continues an open log', async () => {
    const { page } = await openPage(browser, node.url);
    const gate = `${node.dataDir}/gate`;
    const command = `echo begun; while [ ! -e ${gate} ]; do sleep 0.1; done`;
    const job = {
      name: 'survives',
      schedule: '@manually',
      executor: 'shell',
      executor_config: { shell: 'true', command },
    };
    await node.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
    await page.goto('/ui/jobs/survives');
    await page.getByRole('button', { name: 'Run now' }).click();
    await page.getByRole('link', { name: 'Open log' }).click();
    await page.getByRole('region', { name: 'Output' }).getByText('begun').waitFor();
    await node.kill();
    await page.getByRole('link', { name: 'Offline' }).waitFor();
    writeFileSync(gate, '');
    await node.boot();
    await page.getByRole('button', { name: 'Run with options…' }).waitFor();
    await page.close();
  });

  it('the web UI and an open log reconnect after a network outage, even if no connection was closed', async () => {
    const proxy = await startProxy(Number(new URL(node.url).port));
    const { page } = await openPage(browser, proxy.url);
    const gate = `${node.dataDir}/second-gate`;
    const command = `echo begun; while [ ! -e ${gate} ]; do sleep 0.1; done; echo ended`;
    const job = { name: 'cut', schedule: '@manually', executor: 'shell', executor_config: { shell: 'true', command } };
    await node.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
    await node.request({ method: 'POST', path: '/v1/jobs/cut/run' });
    await page.goto('/ui/jobs/cut');
    const output = page.getByRole('region', { name: 'Output' });
    await output.getByText('begun').waitFor();
    proxy.cut();
    await page.getByRole('link', { name: 'Offline' }).waitFor();
    writeFileSync(gate, '');
    proxy.mend();
    await output.getByText('ended').waitFor();
    await page.close();
    proxy.close();
  });

  it('never scrolls horizontally, whatever the length of texts and the width of the window', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    const long = 'x'.repeat(500);
    const job = { name: 'long', displayname: long, owner: long, metadata: { [long]: long }, tags: { [long]: long } };
    const body = JSON.stringify({ ...job, schedule: '0 0 3 * * *', timezone: 'Asia/Tokyo', executor: 'shell' });
    expect((await node.request({ method: 'POST', path: '/v1/jobs', body })).status).toBe(201);
    const tooWide: string[] = [];
    for (const path of ['jobs', 'jobs/long', 'jobs/long/edit', 'problems', 'runs', 'schedule', 'nodes']) {
      await page.goto(`/ui/${path}`);
      await page.getByRole('heading', { level: 1 }).waitFor();
      for (const width of [390, 721, 834, 1100, 1920]) {
        await page.setViewportSize({ width, height: 900 });
        const right: number = await page.evaluate('document.documentElement.scrollWidth');
        if (right > width) tooWide.push(`${path}: ${right} at ${width}`);
      }
    }
    expect(tooWide).toEqual([]);
    await page.goto('/ui/jobs');
    await page.getByText('Daily at 03:00 Asia/Tokyo').waitFor();
    await page.setViewportSize({ width: 834, height: 900 });
    const words = page.locator('td', { hasText: 'Manually' }).first();
    expect((await words.boundingBox())?.width).toBeGreaterThan(150);
    await page.goto('/ui/jobs/no-such-job');
    await page.getByRole('heading', { level: 1, name: 'Job no-such-job not found.' }).waitFor();
    expect(complaints).toEqual([]);
    await page.close();
  });
});
