import { writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { backupBytes } from '../support/state/backups.ts';
import { StateHarness } from '../support/state/state-harness.ts';
import { barriersOf } from './support/axe.ts';
import { hasBoxes, isPhone, needsBrowser } from './support/browser.ts';
import { restoreDemoWeek } from './support/demo-week.ts';
import { startInterface } from './support/interface.ts';
import { addChip } from './support/job-form.ts';
import { looks, takePicture } from './support/pictures.ts';

const shell = (command: string) => ({ executor_config: { command, shell: 'true' } });

describe('a job in the web UI', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const jobOf = async (name: string): Promise<Record<string, unknown>> =>
    JSON.parse((await node().request({ method: 'GET', path: `/v1/jobs/${name}` })).text);

  it('the page of a running job shows its output live, with colours, and can stop it', async () => {
    await create({
      name: 'talks',
      ...shell('printf "<img src=x> \\033[31mred\\033[0m \\033]0;title\\007end\\n"; sleep 300'),
    });
    await visit('/ui/jobs/talks', async (page) => {
      await page.getByRole('button', { name: 'Run now' }).click();
      const output = page.getByRole('region', { name: 'Output', exact: true });
      await output.getByText('<img src=x> red end').waitFor();
      expect(await output.locator('.ansi-red').textContent()).toBe('red');
      expect(await page.locator('img').count()).toBe(0);
      await page.getByRole('button', { name: 'Stop…', exact: true }).first().click();
      await page.getByRole('button', { name: 'Stop run' }).click();
      await page.getByRole('heading', { level: 2, name: 'Stopped' }).waitFor();
      await output.getByText('[carillon: stopped by request]').waitFor();
    });
  });

  // On phones, the rows have no buttons.
  it.skipIf(isPhone)(
    'runs that wait can be stopped on the page of the job, on their own page, and in the list of all runs',
    async () => {
      await create({ name: 'waits', ...shell('sleep 300'), max_executions: 1 });
      for (let count = 0; count < 4; count += 1) await node().request({ method: 'POST', path: '/v1/jobs/waits/run' });
      const waiting = async (): Promise<number> =>
        JSON.parse((await node().request({ method: 'GET', path: '/v1/executions?state=waiting&job=waits' })).text)
          .length;
      await expect.poll(waiting).toBe(3);
      await visit('/ui/jobs/waits', async (page) => {
        const rows = page.getByRole('row').filter({ hasText: 'Waiting' });
        const confirm = async (): Promise<void> => {
          const dialog = page.getByRole('dialog', { name: 'Stop waits?' });
          await dialog.getByText("The run has not started yet, and won't start.").waitFor();
          await dialog.getByRole('button', { name: 'Stop run' }).click();
          await page.getByRole('button', { name: 'Let them run' }).click();
        };
        await rows.last().getByRole('button', { name: 'Stop…' }).click();
        await confirm();
        await expect.poll(() => rows.count()).toBe(2);
        await page.getByRole('row').filter({ hasText: 'Skipped' }).waitFor();

        await rows.last().getByRole('link', { name: 'Waiting' }).click();
        await page.getByRole('main').getByRole('button', { name: 'Stop…' }).click();
        await confirm();
        await page.getByRole('heading', { name: 'Skipped: stopped before it had started' }).waitFor();

        await page.goto('/ui/runs?result=waiting');
        await rows.getByRole('button', { name: 'Stop…' }).click();
        await confirm();
        await page.getByText('No waiting runs').waitFor();
      });
      expect(await waiting()).toBe(0);
      const { text } = await node().request({ method: 'GET', path: '/v1/executions?state=running&job=waits' });
      expect(JSON.parse(text)).toHaveLength(1);
    },
  );

  it('can be renamed, which opens its page under the new name', async () => {
    await create({ name: 'old-name' });
    await visit('/ui/jobs/old-name', async (page) => {
      await page.getByRole('button', { name: 'More for old-name' }).click();
      await page.getByRole('menuitem', { name: 'Rename…' }).click();
      await page.getByLabel('New name').fill('new-name');
      await page.getByRole('button', { name: 'Rename', exact: true }).click();
      await page.getByRole('heading', { level: 1 }).getByText('new-name').waitFor();
      expect(page.url()).toMatch(/\/ui\/jobs\/new-name$/);
    });
  });

  it('says that its schedule is paused after failures, and can be resumed', async () => {
    // If a second run could start before the first one has ended, the page would count two failures.
    await create({
      name: 'breaks',
      schedule: '@every 1s',
      concurrency: 'forbid',
      pause_after_failures: 1,
      ...shell('exit 3'),
    });
    await visit('/ui/jobs/breaks', async (page) => {
      const notice = page.getByText('The schedule is paused after 1 failure in a row.');
      await notice.waitFor();
      await page.getByText('The schedule is paused because the last runs have failed.').waitFor();
      await page.request.put('/v1/jobs/breaks', {
        data: { name: 'breaks', schedule: '@every 1h', pause_after_failures: 1, executor: 'shell', ...shell('true') },
      });
      await page.getByRole('button', { name: 'Resume', exact: true }).click();
      await notice.waitFor({ state: 'detached' });
    });
  });

  it('shows its next run during a pause that ends before it', async () => {
    await create({ name: 'paused-yearly', schedule: '0 0 3 29 2 *' }, { name: 'paused-often', schedule: '@every 30m' });
    await visit('/ui/jobs/paused-often', async (page) => {
      const data = { selector: { jobs: 'paused-' }, until: '1h' };
      const { id } = await (await page.request.post('/v1/schedule-pauses', { data })).json();
      await page.getByText('After the pause').waitFor();
      await page.goto('/ui/jobs/paused-yearly');
      await page
        .getByRole('button', { name: /^Resume/ })
        .first()
        .waitFor();
      expect(await page.getByText('After the pause').count()).toBe(0);
      await page.request.delete(`/v1/schedule-pauses/${id}`);
    });
  });

  it.skipIf(hasBoxes)('is selected by a long press on its row if the list has no checkboxes', async () => {
    await create({ name: 'held-1' }, { name: 'held-2' });
    const use = async (page: Page): Promise<void> => {
      const row = (name: string) => page.locator(`[data-job="${name}"]`);
      const touch = { pointerType: 'touch', bubbles: true };
      await row('held-1').dispatchEvent('pointerdown', touch);
      await page.getByText('1 selected').waitFor();
      await row('held-1').getByRole('link').dispatchEvent('click');
      await row('held-2').dispatchEvent('pointerdown', touch);
      await row('held-2').dispatchEvent('pointerup', touch);
      await row('held-2').getByRole('link').dispatchEvent('click');
      await page.getByText('2 selected').waitFor();
    };
    await visit('/ui/jobs?q=held', use, { width: 390, height: 844 });
  });

  it('shows the first error in a long log, and links to single lines', async () => {
    const lines = 'for i in $(seq 60); do echo "line $i of db-4"; done';
    await create({
      name: 'writes',
      ...shell(`${lines}; printf '\\033[38;5;208merror:\\033[0m db-4 refuses\\n'; ${lines}; exit 3`),
    });
    await node().request({ method: 'POST', path: '/v1/jobs/writes/run?wait' });
    for (const [, options] of looks) {
      await visit(
        '/ui/jobs/writes',
        async (page) => {
          const isSeen = (number: number): Promise<boolean> =>
            page.evaluate(`{
              const line = document.getElementById('L${number}');
              const [{ top, bottom }, box] = [line, line.parentElement.parentElement].map((one) => one.getBoundingClientRect());
              top >= box.top && bottom <= box.bottom;
            }`);
          await page.getByRole('link', { name: 'Open log' }).click();
          await page.getByText('1 error').waitFor();
          // The number of errors can arrive before the lines, which give the log its height.
          await page.locator('#L61').waitFor();
          // The log extends to the bottom of the window. On phones, the navigation is below it.
          const below = await page.evaluate(
            `innerHeight - document.querySelector('.log-box').getBoundingClientRect().bottom`,
          );
          expect(below).toBeGreaterThanOrEqual(0);
          expect(below).toBeLessThan(100);
          await page.getByLabel('Times').selectOption('Time since start');
          expect(await page.locator('#L1 time').textContent()).toMatch(/^0:\d\d$/);
          expect(await page.getByLabel('Download').getAttribute('href')).toMatch(/output\?times=true$/);
          await expect.poll(() => isSeen(61)).toBe(true);
          await page.getByRole('searchbox').fill(':1');
          await page.keyboard.press('Enter');
          await expect.poll(() => isSeen(1)).toBe(true);
          await page.getByRole('searchbox').fill('LINE 5');
          await page.keyboard.press('Enter');
          await page.keyboard.press('Enter');
          await page.getByText('2 of 22').waitFor();
          await expect.poll(() => isSeen(50)).toBe(true);
          expect(await barriersOf(page, 'log')).toEqual([]);
          expect(await page.getByRole('link', { name: 'Download log' }).isVisible()).toBe(true);
          // Phones show no line numbers, so a line is chosen there by typing its number.
          if (page.viewportSize()?.width === 390) {
            await page.getByRole('searchbox').fill(':110');
            await page.keyboard.press('Enter');
          } else await page.getByRole('link', { name: '110', exact: true }).click();
          await page.waitForURL(/#L110$/);
          await page.reload();
          await page.locator('#L110').waitFor();
          await expect.poll(() => isSeen(110)).toBe(true);
        },
        options,
      );
    }
  });

  it('keeps a search match in view while the output grows, and counts matches even if the search is slow', async () => {
    const gate = `${node().dataDir}/gate`;
    await create(
      { name: 'grows', ...shell(`seq 200; while :; do test -e ${gate} && echo more; sleep 0.1; done`) },
      { name: 'follows', parent_job: 'grows' },
    );
    await visit('/ui/jobs/grows', async (page) => {
      await page.getByRole('button', { name: 'Run now' }).click();
      await page.getByRole('link', { name: 'Open log' }).click();
      await page.getByRole('link', { name: 'follows' }).waitFor();
      const follow = page.getByRole('button', { name: 'Follow' });
      const find = async (text: string, count: string): Promise<void> => {
        await page.getByLabel('Search stored output').fill(text);
        await page.locator('.log-bar .found').getByText(count, { exact: true }).waitFor();
        await page.keyboard.press('Enter');
        await page.locator(`#L${text} mark.at`).waitFor();
      };
      const staysWhileItGrows = async (): Promise<void> => {
        const count = async (): Promise<number> =>
          Number((await page.locator('.ticks').getAttribute('aria-label'))?.match(/^\d+/)?.[0]);
        const before = await count();
        await expect.poll(count).toBeGreaterThan(before + 5);
        expect(await follow.getAttribute('aria-pressed')).toBe('false');
      };
      await find('50', '2');
      // This match is in the last line until the output grows.
      await find('200', '1');
      writeFileSync(gate, '');
      await staysWhileItGrows();
      await follow.click();
      await page.route('**/matches?text=*', async (route) => {
        await delay(2_000);
        // The page may have cancelled the request.
        await route.continue().catch(() => undefined);
      });
      await find('50', '2');
      await staysWhileItGrows();
      await page.getByLabel('Search stored output').fill('more');
      const found = page.locator('.log-bar .found', { hasText: /\d/ });
      const first = Number(await found.textContent());
      await expect.poll(async () => Number(await found.textContent())).toBeGreaterThan(first);
      await page.getByRole('button', { name: 'Stop…' }).click();
      await page.getByRole('button', { name: 'Stop run' }).click();
      await page.getByRole('button', { name: 'Rerun' }).waitFor();
    });
  });

  it('shows how much of a truncated output is missing', async () => {
    await create({ name: 'endless', ...shell('seq 100000') });
    await node().request({ method: 'POST', path: '/v1/jobs/endless/run?wait' });
    await visit('/ui/jobs/endless', async (page) => {
      await page.getByRole('link', { name: 'Open log' }).click();
      // The job writes 588,895 bytes, of which the last 256,000 are stored.
      await page.getByText("100,000 lines. The first 57,333 weren't stored: the limit is 256 KB").waitFor();
      await page.getByText('The search only covers the stored part. The download contains all 589 KB').waitFor();
      const href = await page.getByRole('link', { name: 'Download log' }).getAttribute('href');
      const download = await page.request.get(new URL(href ?? '', page.url()).href);
      expect(await download.body()).toHaveLength(588_895);
    });
  });

  it('a failed run can be compared with the last successful one', async () => {
    const importing = (size: number, rest: string) =>
      shell(`for i in $(seq 30); do echo "line $i"; done; date; echo "<i>batch</i> of ${size} prices"; ${rest}`);
    await create({ name: 'import', ...importing(500, 'echo done') });
    const run = (): Promise<unknown> => node().request({ method: 'POST', path: '/v1/jobs/import/run?wait' });
    await run();
    await create({ name: 'import', ...importing(5, 'exit 3') });
    await run();
    for (const [look, options] of looks) {
      await visit(
        '/ui/jobs/import',
        async (page) => {
          await page.getByRole('link', { name: 'Open log' }).press('Enter');
          await page.getByRole('link', { name: 'Compare' }).last().press('Enter');
          await page.getByText('The command changed between these runs.').waitFor();
          await page.getByText('Exit code 3').waitFor();
          await page.getByText('30 identical lines').or(page.getByText('29 identical lines')).waitFor();
          expect(await page.locator('.both mark').allTextContents()).toEqual(['500', '5']);
          expect(await barriersOf(page, 'compare')).toEqual([]);
          await takePicture(page, `compare-${look}`);
        },
        options,
      );
    }
  });

  it("shows its next runs in its own and in the reader's time zone, and where clocks change", async () => {
    await create({ name: 'monthly', schedule: '0 30 12 15 * *', timezone: 'America/New_York' });
    await visit('/ui/jobs/monthly', async (page) => {
      await page.getByRole('button', { name: 'Show next 20' }).click();
      const due = page.locator('.due li');
      // In twenty months, daylight saving time starts or ends three or four times.
      await due.filter({ hasText: 'your time' }).nth(19).waitFor();
      expect(await due.getByText('clocks go forward an hour').count()).toBeGreaterThan(0);
      expect(await due.getByText('clocks go back an hour').count()).toBeGreaterThan(0);
      // Berlin is usually six hours ahead of New York, but only five for some weeks a year, because daylight saving
      // time starts and ends on different days.
      await due.filter({ hasText: '12:30' }).getByText('18:30 your time').first().waitFor();
    });
  });

  it('each earlier version of a job can be restored from its history, even after the job was deleted', async () => {
    await create({ name: 'feed', owner: 'Prices', ...shell('import --batch 500') });
    await create({ name: 'feed', owner: 'Catalogue', ...shell('import --batch 5') });
    await visit('/ui/jobs/feed', async (page) => {
      await page.getByRole('button', { name: 'More for feed' }).press('Enter');
      await page.getByRole('menuitem', { name: 'Activity' }).press('Enter');
      const [latest, first] = [0, 1].map((place) => page.locator('.changes > li').nth(place));
      await latest?.getByText('- import --batch 500').or(latest.getByText('import --batch 500')).first().waitFor();
      await latest?.getByText('Current').waitFor();
      await first?.getByText('Created').waitFor();
      await page.getByRole('searchbox', { name: 'Search the activity' }).fill('PRICES catalogue');
      await expect.poll(() => page.locator('.changes > li').count()).toBe(1);
      await page.getByRole('searchbox').fill('');
      await page.getByRole('button', { name: /^Restore/ }).press('Enter');
      await page.getByText('2 settings will change:').waitFor();
      expect(await barriersOf(page, 'restore')).toEqual([]);
      await page.getByRole('button', { name: 'Restore 2 settings' }).press('Enter');
      await page.locator('.changes > li').nth(2).waitFor();
      expect(await jobOf('feed')).toMatchObject({ owner: 'Prices', ...shell('import --batch 500') });
      await node().request({ method: 'DELETE', path: '/v1/jobs/feed' });
      await page.getByText('The definition of the job is still stored.').waitFor();
      await page.getByRole('button', { name: /^Restore/ }).click();
      await page.getByRole('button', { name: 'Restore job' }).click();
      await page.getByText('Current').waitFor();
      expect(await jobOf('feed')).toMatchObject({ owner: 'Prices' });
    });
    // A backup doesn't contain the change history of its jobs.
    const elsewhere = new StateHarness();
    elsewhere.setJob('older', { owner: 'Prices' });
    const restored = await node().request({ method: 'POST', path: '/v1/restore', body: backupBytes(elsewhere) });
    expect(JSON.parse(restored.text)).toMatchObject({ jobs: 1, failed: [] });
    await visit('/ui/activity?job=older', async (page) => {
      await page.getByText("Older history isn't stored.").waitFor();
    });
  });

  it('the history of a job lists the changed lines of a script with their indentation', async () => {
    const script = (indent: string): object => shell(`if ready; then\n${indent}./import\nfi`);
    await create({ name: 'script', ...script('') }, { name: 'script', ...script('  ') });
    await visit('/ui/activity?job=script', async (page) => {
      await page.locator('.diff .new').first().waitFor();
      const lines = await page.locator('.diff p:not(.key)').allInnerTexts();
      expect(lines.slice(0, 4)).toEqual(['  if ready; then', '- ./import', '+   ./import', '  fi']);
    });
  });

  it('the dialog to restore a version announces no next run if the job is disabled in this version', async () => {
    await create(
      { name: 'winter', schedule: '@daily', disabled: true, owner: 'Prices' },
      { name: 'winter', schedule: '@daily' },
      { name: 'winter', schedule: '@daily', owner: 'Catalogue' },
    );
    await visit('/ui/activity?job=winter', async (page) => {
      const dialog = page.getByRole('dialog');
      await page
        .getByRole('button', { name: /^Restore/ })
        .last()
        .click();
      await dialog.getByText('The job will be disabled.').waitFor();
      expect(await dialog.getByText('next run').count()).toBe(0);
      await dialog.getByRole('button', { name: 'Cancel' }).click();
      await page
        .getByRole('button', { name: /^Restore/ })
        .first()
        .click();
      await dialog.getByText(/^Applies from the next run, \w+ \d\d:\d\d/).waitFor();
    });
  });

  it('the dialog to restore a version lists what will change, even if somebody else changes the job meanwhile', async () => {
    const [first, second] = [shell('export --all'), shell('export --new')];
    await create({ name: 'shared', ...first }, { name: 'shared', owner: 'Data', ...first });
    await create({ name: 'shared', owner: 'Data', ...second });
    await visit('/ui/activity?job=shared', async (page) => {
      await page
        .getByRole('button', { name: /^Restore/ })
        .first()
        .click();
      const dialog = page.getByRole('dialog');
      await dialog.getByText('1 setting will change:').waitFor();
      await create({ name: 'shared', owner: 'Data', displayname: 'Shared', ...second });
      await dialog.getByRole('button', { name: 'Restore 1 setting' }).click();
      await dialog.getByText('The job has changed in the meantime').waitFor();
      await dialog.getByText('2 settings will change:').waitFor();
    });
  });

  it('the chart of a job shows failed runs at the same scale as successful ones', async () => {
    await restoreDemoWeek(node());
    const shareAmong = async (latest: number): Promise<number> => {
      const path = `/v1/executions?job=ad-spend-import&_end=${latest}`;
      const runs: readonly { readonly started_at: string; readonly finished_at: string; readonly state: string }[] =
        JSON.parse((await node().request({ method: 'GET', path })).text);
      const longestMs = (some: typeof runs): number =>
        Math.max(...some.map((run) => Date.parse(run.finished_at) - Date.parse(run.started_at)));
      return longestMs(runs.filter(({ state }) => state === 'failed')) / longestMs(runs);
    };
    // Returns the height of the tallest bar of a failed run, relative to the tallest bar of a successful run. Failed
    // runs also have a small mark below the bar, which is never the tallest part.
    const shareIn = (page: Page, bars: string): Promise<number> =>
      page.evaluate(`(() => {
        const heights = (path) => [...path.getAttribute('d').matchAll(/v(\\d+)h/g)].map(([, height]) => Number(height));
        const [good, bad] = ['succeeded', 'failed'].map((state) => [...document.querySelectorAll('${bars}'.replace('STATE', state))].flatMap(heights));
        return Math.max(...bad) / Math.max(...good);
      })()`);
    await visit('/ui/jobs?q=ad-spend-import', async (page) => {
      await page.locator('.cell-strip path').first().waitFor();
      expect(await shareIn(page, '.cell-strip .bar-STATE')).toBeCloseTo(await shareAmong(20), 1);
      await page.getByRole('link', { name: 'ad-spend-import' }).click();
      await page.locator('.history-run').first().waitFor();
      expect(await shareIn(page, '.bar-STATE > path')).toBeCloseTo(await shareAmong(60), 1);
    });
  });

  it('the page of a job shows its parents and children, and which of them has failed and blocks other jobs', async () => {
    await create({ name: 'orders' }, { name: 'clicks', ...shell('exit 3') });
    const parents = { after: { jobs: ['orders', 'clicks'] } };
    await create({ name: 'report', ...parents }, { name: 'mail', parent_job: 'report' });
    for (const name of ['orders', 'clicks'])
      await node().request({ method: 'POST', path: `/v1/jobs/${name}/run?wait` });
    await visit('/ui/jobs/report', async (page) => {
      await page.getByText('Waiting for clicks').waitFor();
      await page.getByRole('link', { name: 'Graph', exact: true }).click();
      await page.getByText('clicks failed. report and mail did not run.').waitFor();
      expect(await barriersOf(page, 'chain')).toEqual([]);
      if (isPhone) await page.getByRole('link', { name: 'mail' }).focus();
      else {
        const graph = page.getByRole('navigation', { name: 'Jobs, in the order they run' });
        await graph.getByRole('link', { name: 'report' }).focus();
        await page.keyboard.press('ArrowRight');
      }
      await page.keyboard.press('Enter');
      await page.getByRole('button', { name: 'More for mail' }).waitFor();
      await page.getByText('After report').first().waitFor();
      await page.keyboard.press('e');
      await page.getByRole('link', { name: 'View all 4 jobs' }).waitFor();
      // The result is chosen while the server still completes the name.
      let release = (): void => undefined;
      const chosen = new Promise<void>((resolve) => {
        release = resolve;
      });
      await page.route(/\/v1\/jobs\?.*q=orders/, (route) => chosen.then(() => route.continue()));
      await addChip(page, 'Add job', 'orders');
      await page.getByLabel('Result').selectOption('finished');
      release();
      await page.getByRole('button', { name: 'Remove orders' }).waitFor();
      await page.getByRole('button', { name: 'Save changes' }).click();
      await page.getByRole('button', { name: 'Run now' }).waitFor();
      await page.getByText('After report and orders, on any result').first().waitFor();
      expect(await jobOf('mail')).toMatchObject({
        parent_job: 'report',
        after: { jobs: ['report', 'orders'], on: 'end' },
      });
    });
  });

  it('the chain of a job shows new jobs that run after it, even if events arrive faster than responses', async () => {
    await create({ name: 'beats', schedule: '@every 1s' }, { name: 'echo-0', parent_job: 'beats' });
    const showsNew = async (page: Page, name: string): Promise<void> => {
      await page.getByRole('link', { name: 'echo-0' }).first().waitFor();
      // Only delays the requests of the graph, which load jobs together with their runs.
      await page.route('**/v1/jobs/*?runs=*', async (route) => {
        await delay(700);
        // The page may have cancelled the request.
        await route.continue().catch(() => undefined);
      });
      await create({ name, parent_job: 'beats' });
      await page.getByRole('link', { name }).first().waitFor();
    };
    await visit('/ui/jobs/beats/chain', (page) => showsNew(page, 'echo-2'));
    await node().request({ method: 'POST', path: '/v1/jobs/beats/toggle' });
  });

  it('the page of a job shows changed settings even if events arrive faster than responses', async () => {
    await create({ name: 'ticks', schedule: '@every 1s' });
    await visit('/ui/jobs/ticks', async (page) => {
      await page.getByRole('button', { name: 'Run now' }).waitFor();
      await page.route('**/v1/jobs/ticks?*', async (route) => {
        await delay(1_500);
        // The page may have cancelled the request.
        await route.continue().catch(() => undefined);
      });
      await create({ name: 'ticks', schedule: '@every 1s', owner: 'Timekeepers' });
      await page.getByText('Timekeepers').first().waitFor();
    });
    await node().request({ method: 'POST', path: '/v1/jobs/ticks/toggle' });
  });

  it('the definition of a job has one fact in each cell, in words, and the name of its node is not cut', async () => {
    await node().request({ method: 'PUT', path: '/v1/calendars/sg-holidays', body: '{"days":["2099-08-09"]}' });
    const notify = { on: ['failure', 'recovery'], to: ['mail:ops@example.com', 'late:webhook:chat'] };
    const settings = { retries: 2, retry: { interval: '10m' }, concurrency: 'forbid', processors: { log: {} } };
    await create({ name: 'worded', schedule: '@yearly', calendars: { except: ['sg-holidays'] }, notify, ...settings });
    await node().request({ method: 'POST', path: '/v1/jobs/worded/run?wait' });
    await visit('/ui/jobs/worded', async (page) => {
      const name = 'batch-worker-singapore-017';
      await page.route('**/v1/executions?*', async (route) => {
        const runs: readonly object[] = await (await route.fetch()).json();
        await route.fulfill({ json: runs.map((run) => ({ ...run, node_name: name })) });
      });
      await page.reload();
      await page.getByRole('heading', { name: 'Definition' }).waitFor();
      const facts = (await page.locator('.fact').allInnerTexts()).map((text) => text.replace(/\n/g, '|'));
      expect(facts).toEqual(
        expect.arrayContaining([
          'Skip days in|sg-holidays',
          'Retries|2',
          'Retry interval|10m',
          'If the previous run is active|Skip the new run',
          'Alert when|Work is not done, and when the job works again|The job succeeds again',
          'Recipients|Email to ops@example.com|Channel chat (only late)',
          'Processors, log|Yes',
        ]),
      );
      await takePicture(page, 'job-definition');
      const cell = page.locator('td', { hasText: name });
      if (!isPhone)
        expect(
          await cell.evaluate((td: object) => Reflect.get(td, 'scrollWidth') - Reflect.get(td, 'clientWidth')),
        ).toBe(0);
      await page.unrouteAll({ behavior: 'ignoreErrors' });
    });
  });

  it('the page of a job announces no more runs after the job was disabled', async () => {
    await create({ name: 'announced', schedule: '@daily' });
    await visit('/ui/jobs/announced', async (page) => {
      await page.locator('.due li').first().waitFor();
      await node().request({ method: 'POST', path: '/v1/jobs/announced/toggle' });
      await page.getByText('The job is disabled.').waitFor();
      expect(await page.locator('.due li').count()).toBe(0);
    });
  });

  it('shows a placeholder while the runs are loading, and lists waiting runs latest first, like the others', async () => {
    await create({ name: 'queued', max_executions: 1, executor_config: { command: 'sleep 600' } });
    for (const _ of [1, 2, 3]) await node().request({ method: 'POST', path: '/v1/jobs/queued/run' });
    await visit('/ui/jobs?q=queued', async (page) => {
      let respond = (): void => undefined;
      const held = new Promise<void>((resolve) => {
        respond = resolve;
      });
      await page.route('**/v1/executions?*', (route) => held.then(() => route.continue()));
      await page.getByRole('link', { name: 'queued' }).click();
      await page.locator('.loading .skeleton').first().waitFor();
      expect(await page.getByText(/^No run/).count()).toBe(0);
      respond();
      const links = page.locator('.runs').getByRole('link', { name: 'Waiting' });
      await expect.poll(() => links.count()).toBe(2);
      const addresses = await Promise.all((await links.all()).map((link) => link.getAttribute('href')));
      const [upper = 0, lower = 0] = addresses.map((href) =>
        Date.parse(new URLSearchParams(href?.split('?')[1]).get('at') ?? ''),
      );
      expect(upper).toBeGreaterThan(lower);
    });
  });
});
