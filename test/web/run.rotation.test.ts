import { appendFileSync, writeFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { onlyInFull } from '../support/sample.ts';
import { barriersOf } from './support/axe.ts';
import { isNarrow, isPhone, needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { allLooks, looks, pictures, takePicture } from './support/pictures.ts';

const shell = (command: string) => ({ executor_config: { command, shell: 'true' } });
const log = (page: Page): Locator => page.getByRole('region', { name: 'Output', exact: true });
/** Waits until a line is visible within the log. */
const seen = (page: Page, line: number): Promise<void> =>
  expect
    .poll(() =>
      page.evaluate<boolean>(`(() => {
        const row = document.getElementById('L${line}');
        const [inner, outer] = [row, row?.closest('.log')].map((one) => one?.getBoundingClientRect());
        return row !== null && inner.top >= outer.top && inner.bottom <= outer.bottom;
      })()`),
    )
    .toBe(true);

describe('the page of a run', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => ['--output-limit=4194304']);
  const run = async (job: string, query = ''): Promise<string> => {
    await node().request({ method: 'POST', path: `/v1/jobs/${job}/run${query}` });
    const [latest] = JSON.parse((await node().request({ method: 'GET', path: `/v1/jobs/${job}/executions` })).text);
    return `/ui/jobs/${job}/runs/${latest.id}`;
  };

  it('opens a link to a line of a long output, and only renders the lines around it', async () => {
    await create({
      name: 'export',
      ...shell(`awk 'BEGIN { for (i = 1; i <= 200000; i++) print "exported row", i, "to the warehouse" }'`),
    });
    await visit(`${await run('export', '?wait')}#L137204`, async (page) => {
      await seen(page, 137_204);
      expect(await page.locator('#L137204').textContent()).toContain('exported row 137204 to the warehouse');
      expect(await page.locator('.log li').count()).toBeLessThan(310);
      // The output has 7,288,895 bytes.
      await page.getByText("200,000 lines. The first 86,269 weren't stored: the limit is 4.2 MB").waitFor();
      await page.getByRole('button', { name: /^Lines 86,270–/ }).waitFor();
      await log(page).press('End');
      await seen(page, 200_000);
      await log(page).press('Home');
      await seen(page, 86_270);
    });
  });

  it('names the line of an env_file whose variable is not set', async () => {
    const file = `${node().dataDir}/job.env`;
    writeFileSync(file, 'A=1\nPW=foo$bar\n');
    await create({ name: 'cut', executor_config: { command: 'true', env_file: file } });
    await visit(await run('cut', '?wait'), async (page) => {
      await page.getByRole('heading', { level: 1, name: /Failed/ }).waitFor();
      await page
        .getByText(/line 2: the variable after/)
        .first()
        .waitFor();
    });
  });

  it('searches the whole output, and can jump to the next or previous match, the next error or a line number', async () => {
    const lines = (from: number, to: number) =>
      `for i in $(seq ${from} ${to}); do echo "row $i from db-$((i % 1000))"; done`;
    await create({
      name: 'backup',
      ...shell(
        `${lines(1, 2_500)}; echo "error: db-4 refused"; ${lines(2_502, 5_000)}; echo "FATAL: no backup"; exit 1`,
      ),
    });
    await visit(await run('backup', '?wait'), async (page) => {
      const field = page.getByRole('searchbox', { name: 'Search stored output' });
      await page.getByText('2 errors').waitFor();
      await seen(page, 2_501);
      await field.fill(':1990');
      await field.press('Enter');
      await seen(page, 1_990);
      expect(page.url()).toMatch(/#L1990$/);
      await field.fill('FROM db-4');
      // Each thousand lines contain db-4, db-40 to db-49 and db-400 to db-499.
      await page.getByText('555', { exact: true }).waitFor();
      await field.press('Enter');
      await page.getByText('223 of 555').waitFor();
      await seen(page, 2_004);
      await field.press('Shift+Enter');
      await page.getByText('222 of 555').waitFor();
      await seen(page, 1_499);
      await page.getByRole('button', { name: 'Next match' }).click();
      await page.getByText('223 of 555').waitFor();
      await log(page).press('e');
      await seen(page, 2_501);
      await log(page).press('e');
      await seen(page, 5_001);
    });
  });

  it('says why it can not open the whole output in S3-compatible storage', async () => {
    await create({ name: 'archived', processors: { s3: {} }, ...shell('echo done') });
    await visit(await run('archived', '?wait'), async (page) => {
      await page.getByRole('button', { name: 'Open in storage' }).press('Enter');
      await page.getByRole('alert').getByText('carillon-processor-s3.yml has no account').waitFor();
    });
  });

  it('has no empty space below a short output', async () => {
    await create({ name: 'short', ...shell('seq 3') });
    await visit(await run('short', '?wait'), async (page) => {
      await page.locator('#L3').waitFor();
      const { height = 0 } = (await page.locator('.log-box').boundingBox()) ?? {};
      expect(height).toBeLessThan(isPhone ? 180 : 130);
    });
  });

  it('follows the output until the user scrolls up, and again after `End` is pressed', async () => {
    const file = `${node().dataDir}/written`;
    writeFileSync(
      file,
      Array.from({ length: 400 }, (_, index) => `line ${index + 1} ${'word '.repeat(60)}\n`).join(''),
    );
    await create({ name: 'writes', ...shell(`tail -n +1 -f ${file}`) });
    await visit(await run('writes'), async (page) => {
      const write = (line: number): void => appendFileSync(file, `line ${line}\n`);
      const follow = page.getByRole('button', { name: 'Follow' });
      await seen(page, 400);
      write(401);
      await seen(page, 401);
      await log(page).hover();
      await page.mouse.wheel(0, -400);
      await expect.poll(() => follow.getAttribute('aria-pressed')).toBe('false');
      const top = (): Promise<number> => page.evaluate(`document.querySelector('.log').scrollTop`);
      const before = await top();
      write(402);
      await page.getByText('402', { exact: true }).waitFor({ state: 'attached' });
      expect(await top()).toBe(before);
      await page.keyboard.press('End');
      await seen(page, 402);
      write(403);
      await seen(page, 403);
      const height = (): Promise<number> => page.evaluate(`document.getElementById('L400').offsetHeight`);
      await takePicture(page, 'run-live');
      expect(await height()).toBeGreaterThan(30);
      await page.keyboard.press('w');
      await expect.poll(height).toBe(18);
      await seen(page, 403);
    });
  });

  it('only keeps a connection open for new output while the tab is visible', async () => {
    const file = `${node().dataDir}/hidden`;
    writeFileSync(file, 'line 1\n');
    await create({ name: 'in-background', ...shell(`tail -n +1 -f ${file}`) });
    const address = await run('in-background');
    const setVisibility = (page: Page, state: string): Promise<void> =>
      page.evaluate(`
        Object.defineProperty(document, 'visibilityState', { configurable: true, value: '${state}' });
        document.dispatchEvent(new Event('visibilitychange'));
      `);
    await visit(address, async (page) => {
      const open = new Set<unknown>();
      page.on('request', (request) => request.url().includes('follow=true') && open.add(request));
      page.on('requestfailed', (request) => open.delete(request));
      await page.reload();
      await seen(page, 1);
      await expect.poll(() => open.size).toBe(1);
      await setVisibility(page, 'hidden');
      await expect.poll(() => open.size).toBe(0);
      appendFileSync(file, 'line 2\n');
      await setVisibility(page, 'visible');
      await seen(page, 2);
      await expect.poll(() => open.size).toBe(1);
    });
  });

  it('shows a run that is older than the latest 1,000 runs', async () => {
    await create({ name: 'frequent', ...shell('echo first') });
    const address = await run('frequent', '?wait');
    await visit('/ui/jobs', async (page) => {
      // Replaces the list of the latest 1,000 runs, so that it doesn't contain this run.
      await page.route(/\/v1\/executions\?.*_end=1000$/, (route) => route.fulfill({ json: [] }));
      await page.goto(address);
      await log(page).getByText('first').waitFor();
      await page.goto(`${address}0`);
      await page.getByText('This run is no longer stored.').waitFor();
    });
  });

  it('shows the attempts of a failed run, its settings at that time, and the last successful run', async () => {
    const options = { retries: 1, retry: { interval: '1ms' }, params: [{ name: 'day', default: 'monday' }] };
    await create({ name: 'import', ...options, ...shell('echo ok') });
    await run('import', '?wait');
    await create({ name: 'import', ...options, ...shell('echo "error: no prices"; exit 3') });
    const address = await run('import', '?wait');
    await create({ name: 'import', ...options, ...shell('echo later') });
    for (const [look, size] of pictures === undefined ? looks : allLooks) {
      await visit(
        address,
        async (page) => {
          await page.getByText(/^Started manually today .*\. Exit code 3 after 2 attempts in /).waitFor();
          const side = page.locator('.side');
          await side.getByText('echo "error: no prices"; exit 3').waitFor();
          await side.getByText('day=monday').waitFor();
          expect(await side.locator('.tries li').count()).toBe(2);
          await side.getByRole('heading', { name: 'Last successful run' }).waitFor();
          await side.getByRole('link', { name: 'Compare' }).waitFor();
          expect(await barriersOf(page, `run, ${look}`)).toEqual([]);
          await takePicture(page, `run-${look}`);
        },
        size,
      );
    }
  });

  it("doesn't show runs that were started at the same time as attempts of one run", async () => {
    await create({ name: 'parallel', ...shell('echo done') });
    const [address = ''] = await Promise.all(Array.from({ length: 8 }, () => run('parallel', '?wait')));
    await visit('/ui/jobs', async (page) => {
      // The stamps of such runs can differ by 1 ns, which numbers in JavaScript can't represent. This makes it certain.
      await page.route(/\/v1\/executions\?.*_end=1000$/, async (route) => {
        const attempts: readonly { readonly group: number }[] = await (await route.fetch()).json();
        await route.fulfill({ json: attempts.map((one) => ({ ...one, group: attempts[0]?.group })) });
      });
      await page.goto(address);
      await page.getByRole('heading', { name: 'Details' }).waitFor();
      expect(await page.locator('.tries li').count()).toBe(0);
    });
  });

  it("doesn't call a run failed if it is compared while it is running", async () => {
    await create({ name: 'slow-sync', ...shell('echo ok') });
    await run('slow-sync', '?wait');
    await create({ name: 'slow-sync', ...shell('sleep 20') });
    await run('slow-sync');
    const path = '/v1/executions?job=slow-sync&state=running';
    const running = async () => JSON.parse((await node().request({ method: 'GET', path })).text);
    await expect.poll(running).toHaveLength(1);
    const [{ id }] = await running();
    await visit(`/ui/jobs/slow-sync/runs/${id}/compare`, async (page) => {
      const cells = page.getByRole('row', { name: /^Result/ }).getByRole('cell');
      await cells.first().waitFor();
      expect(await cells.allTextContents()).toEqual(['Exit code 0', 'Running']);
    });
    await node().request({ method: 'POST', path: `/v1/jobs/slow-sync/executions/${id}/stop?wait` });
  });

  it('names a time limit once, and puts the duration before the message of an executor', async () => {
    const cwd = `${node().dataDir}/missing`;
    await create(
      { name: 'limited', executor_config: { command: 'sleep 300', timeout: '1s' } },
      { name: 'homeless', executor_config: { command: 'true', cwd } },
    );
    await visit(await run('limited', '?wait'), async (page) => {
      await page.getByText(/^Started manually today \S+\. Timed out after 1 s$/).waitFor();
    });
    await visit(await run('homeless', '?wait'), async (page) => {
      await page.getByText(/\. Failed after \S+ m?s\. Can't use the working directory .*missing: no such/).waitFor();
      await page.goto('/ui/problems');
      await page
        .getByText(/^can't use the working directory/)
        .first()
        .waitFor();
    });
  });

  it('shows the request and the response of an HTTP job', async () => {
    const headers = '["Authorization: Basic abcdefgh"]';
    const url = `${node().url}/v1/jobs/nope`;
    await create({
      name: 'calls',
      executor: 'http',
      executor_config: { method: 'get', url, headers, expectCode: '2xx' },
    });
    const address = await run('calls', '?wait');
    for (const [look, size] of pictures === undefined ? looks : allLooks) {
      await visit(
        address,
        async (page) => {
          await page.getByText(/^Started manually today .*\. HTTP 404 Not Found after \d+ ms$/).waitFor();
          await log(page).getByText('> GET /v1/jobs/nope HTTP/1.1').waitFor();
          await log(page).getByText('> Authorization: ***').waitFor();
          expect(await log(page).locator('.bad').textContent()).toContain('< HTTP/1.1 404 Not Found');
          await log(page).getByText('job_not_found').waitFor();
          const response = page.locator('section', { has: page.getByRole('heading', { name: 'Response' }) }).last();
          expect(await response.textContent()).toMatch(/404 Not Found.*2xx.*\d ms.*\d B/);
          await takePicture(page, `run-http-${look}`);
        },
        size,
      );
    }
    if (isPhone) return;
    await visit('/ui/jobs/calls', async (page) => {
      await page.getByRole('cell', { name: 'Manually. HTTP 404 Not Found' }).waitFor();
    });
  });

  it('shows how much processor time and memory the run has used, also in the list of runs', onlyInFull, async () => {
    const script = 'Buffer.alloc(5e7, 1); while (process.cpuUsage().user < 2e6);';
    await create({ name: 'sorts', ...shell(`'${process.execPath}' -e '${script}'`) });
    await visit(await run('sorts', '?wait'), async (page) => {
      const fact = (name: string): Locator => page.locator('.fact', { hasText: name }).locator('dd');
      await expect.poll(() => fact('CPU time').textContent()).toMatch(/^\d+(\.\d)? s$/);
      expect(await fact('Memory').textContent()).toMatch(/^\d\d+ MB at most$/);
      if (isNarrow) return;
      await page.goto('/ui/jobs/sorts');
      await page.getByRole('cell', { name: /^\d\d+ MB$/ }).waitFor();
    });
  });

  it.each(['of-run', 'of-comparison', 'of-chain'])(
    'repeats a failed run only once and for the same scheduled time, even after a double click: %s',
    async (job) => {
      // The command succeeds the first time and then fails.
      await create({ name: job, ...shell(`mkdir ${node().dataDir}/${job}`) });
      await run(job, '?wait');
      const address = await run(job, '?wait');
      const pages = { 'of-run': address, 'of-comparison': `${address}/compare`, 'of-chain': `/ui/jobs/${job}/chain` };
      const scheduled = async (): Promise<readonly string[]> =>
        JSON.parse((await node().request({ method: 'GET', path: `/v1/executions?job=${job}` })).text).map(
          ({ scheduled_at: at }: { readonly scheduled_at: string }) => at,
        );
      await visit(pages[job as keyof typeof pages], async (page) => {
        const changes: string[] = [];
        page.on('request', (request) => {
          if (request.method() !== 'GET') changes.push(new URL(request.url()).pathname);
        });
        await page.getByRole('button', { name: 'Rerun' }).dblclick();
        await expect.poll(async () => (await scheduled()).length).toBe(3);
        expect(changes).toEqual(['/v1/reruns/plan', '/v1/reruns']);
      });
      expect(new Set(await scheduled()).size).toBe(2);
    },
  );

  it("explains how to unbuffer Python's output while a run has written nothing", async () => {
    await create({ name: 'silent', executor_config: { command: 'sleep 300' } });
    await visit(await run('silent'), async (page) => {
      await page.getByText('PYTHONUNBUFFERED=1').waitFor();
    });
  });

  it('asks before it stops a run, on its page, on the page of the job and in the palette', async () => {
    await create(
      { name: 'embeds', executor_config: { command: 'sleep 300' } },
      { name: 'embeds-index', parent_job: 'embeds', schedule: '' },
      { name: 'embeds-alarm', after: { jobs: ['embeds'], on: 'failure' }, schedule: '' },
    );
    await visit(await run('embeds'), async (page) => {
      const dialog = page.getByRole('dialog', { name: 'Stop embeds?' });
      const cancel = async (): Promise<void> => {
        await dialog.getByText("Jobs that follow its success won't start.").waitFor();
        await dialog.getByRole('button', { name: 'Cancel' }).click();
      };
      await page.getByRole('button', { name: 'Stop…' }).click();
      await cancel();
      await page.goto('/ui/jobs/embeds');
      // One of these buttons is next to the output, and one is in the list of runs, except on phones.
      await page
        .getByRole('button', { name: 'Stop…' })
        .nth(isPhone ? 0 : 1)
        .waitFor();
      for (const button of await page.getByRole('button', { name: 'Stop…' }).all()) {
        await button.click();
        await cancel();
      }
      await page.keyboard.press('Control+k');
      await page.getByRole('combobox').fill('embeds');
      await page.getByRole('option', { name: 'Stop embeds…' }).click();
      await dialog.getByRole('button', { name: 'Stop run' }).click();
      await page.getByRole('heading', { level: 2 }).getByText('Stopped').waitFor();
    });
  });
});
