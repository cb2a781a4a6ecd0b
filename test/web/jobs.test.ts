import type { Page, Request } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { isNarrow, isPhone, needsBrowser, showAs } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

/** Performs an action on the selected jobs. Narrow screens have a menu for it. */
async function actOnSelected(page: Page, action: string): Promise<void> {
  if (isPhone) await page.getByRole('button', { name: 'More actions' }).press('Enter');
  await page.getByRole(isPhone ? 'menuitem' : 'button', { name: action, exact: true }).press('Enter');
}

const pickSettings = (job: object | null): unknown => {
  const { retries, tags } = (job ?? {}) as { readonly retries?: number; readonly tags?: unknown };
  return { retries, tags };
};

describe('the Jobs page', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const jobOf = async (name: string): Promise<{ disabled: boolean; success_count: number } | null> => {
    const answer = await node().request({ method: 'GET', path: `/v1/jobs/${name}` });
    return answer.status === 200 ? JSON.parse(answer.text) : null;
  };

  it('offers to create a first job, then shows it and its runs live', async () => {
    await visit('/ui/', async (page) => {
      const buffer = Buffer.from('# m h dom mon dow\n30 2 * * 1-5 backup\n');
      await page.getByLabel('Restore a backup').setInputFiles({ name: 'mine', mimeType: 'text/plain', buffer });
      await page.getByText('This is a crontab. To convert it to jobs, choose "Import"').waitFor();
      await page.getByRole('link', { name: 'Move from cron' }).click();
      await page.getByRole('heading', { level: 1, name: 'From cron' }).waitFor();
      await page.goBack();
      await page.getByRole('button', { name: 'Create hello' }).click();
      const row = page.getByRole('row').filter({ hasText: 'hello' });
      await row.getByText('Every 10 seconds').waitFor();
      await row.getByText('Not run yet').waitFor({ state: 'attached' });
      await row.getByRole('img', { name: 'Last run: 1 succeeded' }).waitFor();
    });
    // Other tests count the active runs.
    await node().request({ method: 'POST', path: '/v1/jobs/hello/toggle' });
    const running = async () => (await node().request({ method: 'GET', path: '/v1/executions?state=running' })).text;
    await expect.poll(running).toBe('[]');
  });

  it('searches, sorts and filters on the server, and keeps all settings in its address', async () => {
    const names = Array.from({ length: 120 }, (_, index) => ({ name: `load-${String(index).padStart(3, '0')}` }));
    await create(...names, { name: 'nightly', owner: 'Data', schedule: '0 0 3 * * *' });
    await visit('/ui/jobs?q=load&order=desc', async (page) => {
      const first = page.locator('tr[aria-rowindex="2"]');
      await first.getByRole('link', { name: 'load-119' }).waitFor();
      // Only the visible rows of a long list are rendered.
      expect(await page.locator('tr[data-job]').count()).toBeLessThan(60);
      await page.getByRole('region', { name: 'Jobs' }).hover();
      await page.mouse.wheel(0, 100_000);
      await page.getByRole('link', { name: 'load-003' }).click();
      await page.waitForURL('**/ui/jobs/load-003');
      await page.goBack();
      // The list has scrolled back to the same row, which has the focus.
      await page.locator('tr[data-job="load-003"] a:focus').waitFor();

      await page.keyboard.press('/');
      await page.keyboard.press('Control+A');
      await page.keyboard.type('nightly');
      await first.getByRole('link', { name: 'nightly' }).waitFor();
      await page.waitForURL('**/ui/jobs?q=nightly&order=desc');
      await page.getByRole('searchbox').fill('nothing');
      await page.getByRole('button', { name: 'Show all jobs' }).click();
      await page.waitForURL('**/ui/jobs?order=desc');
    });
  });

  it('finds words regardless of case in all fields, and sorts by the last run', async () => {
    await create(
      { name: 'found-a', owner: 'Zoe Last', tags: { server: 'true' }, executor_config: { command: 'Rsync --archive' } },
      { name: 'found-b', metadata: { team: 'Search' }, executor_config: { command: 'rsync' } },
      { name: 'found-c' },
    );
    for (const name of ['found-b', 'found-a'])
      await node().request({ method: 'POST', path: `/v1/jobs/${name}/run?wait` });
    await visit('/ui/jobs', async (page) => {
      const box = page.getByRole('searchbox', { name: 'Search jobs' });
      const shown = (): Promise<string[]> =>
        page.evaluate("[...document.querySelectorAll('tr[data-job]')].map((row) => row.dataset.job)");
      for (const [typed, names] of [
        ['RSYNC found', ['found-a', 'found-b']],
        ['zoe server=TRUE', ['found-a']],
        ['team=search', ['found-b']],
      ] as const) {
        await box.fill(typed);
        await expect.poll(shown).toEqual(names);
      }
      await box.fill('found');
      await expect.poll(shown).toHaveLength(3);
      if (!isPhone) {
        await page.getByRole('button', { name: 'Last run' }).press('Enter');
        await page.getByRole('button', { name: 'Last run ↑' }).press('Enter');
        await expect.poll(shown).toEqual(['found-a', 'found-b', 'found-c']);
      }
    });
  });

  it.skipIf(isNarrow)('opens a menu in each row by mouse and by keyboard', async () => {
    await create({ name: 'menu-a' });
    await visit('/ui/jobs?q=menu-a', async (page) => {
      const more = page.getByRole('button', { name: 'More for menu-a' });
      await more.focus();
      await page.keyboard.press('ArrowDown');
      await page.locator('[role="menuitem"]:focus', { hasText: 'Edit' }).waitFor();
      await page.keyboard.press('Escape');
      await page.locator('[aria-label="More for menu-a"]:focus').waitFor();
      await more.press('Enter');
      await page.getByRole('menuitem', { name: 'Delete…' }).press('Enter');
      await page.getByRole('button', { name: 'Cancel' }).press('Enter');
      await page.locator('[aria-label="More for menu-a"]:focus').waitFor();
      await more.click();
      await page.getByRole('menuitem', { name: 'Edit' }).click();
      await page.waitForURL('**/ui/jobs/menu-a/edit');
    });
  });

  it('accepts shortcuts as soon as the elements that they act on are visible', async () => {
    await create({ name: 'early' });
    await visit('/ui/jobs?q=early', async (page) => {
      // Stops the page's clock in its first second, in which keys must not count as pressed after `g`. Each key is
      // pressed as soon as the element that it acts on exists, which is before the first paint.
      await page.addInitScript(`{
        performance.now = () => 10;
        const keys = { 'tr[data-job]': ['j', 'x'], '.job-head': ['e'] };
        new MutationObserver(() => {
          for (const [seen, pressed] of Object.entries(keys)) {
            if (document.querySelector(seen) === null) continue;
            delete keys[seen];
            for (const key of pressed) document.body.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));
          }
        }).observe(document, { childList: true, subtree: true });
      }`);
      await page.reload();
      await page.getByText('1 selected').waitFor();
      expect(new URL(page.url()).search).toBe('?q=early');
      await page.getByRole('link', { name: 'early' }).click();
      await page.waitForURL('**/ui/jobs/early/edit');
    });
  });

  it('runs, disables and deletes selected jobs, and can undo changes, also by keyboard', async () => {
    await create({ name: 'bulk-a' }, { name: 'bulk-b' }, { name: 'bulk-c' });
    await visit('/ui/jobs?q=bulk', async (page) => {
      await page.getByRole('link', { name: 'bulk-a' }).waitFor();
      for (const key of ['j', 'x', 'j', 'j', 'Shift+X', 'r']) await page.keyboard.press(key);
      await page.getByText('3 selected').waitFor();
      const plan = page.getByRole('dialog', { name: 'Start 3 runs?' });
      await plan.getByText('bulk-b').waitFor();
      expect((await jobOf('bulk-b'))?.success_count).toBe(0);
      await plan.getByRole('button', { name: 'Start' }).click();
      for (const name of ['bulk-a', 'bulk-b', 'bulk-c']) {
        const row = page.getByRole('row').filter({ has: page.getByRole('link', { name }) });
        await row.getByRole('img', { name: 'Last run: 1 succeeded' }).waitFor();
      }
      // The third job is already disabled, so the undo must not enable it.
      await node().request({ method: 'POST', path: '/v1/jobs/bulk-c/toggle' });
      await actOnSelected(page, 'Disable');
      await page.getByText('2 jobs disabled').waitFor();
      await page.getByRole('button', { name: 'Undo' }).press('Enter');
      await page.getByText('3 selected').waitFor();
      const areDisabled = async (): Promise<unknown[]> =>
        Promise.all(['a', 'b', 'c'].map(async (name) => (await jobOf(`bulk-${name}`))?.disabled));
      await expect.poll(areDisabled).toEqual([false, false, true]);
      if (isPhone) await page.getByRole('link', { name: 'bulk-c' }).press('x');
      else await page.getByRole('checkbox', { name: 'Select bulk-c' }).click();
      await actOnSelected(page, 'Disable');
      await expect.poll(areDisabled).toEqual([true, true, true]);
      await page.locator('tr[data-job="bulk-b"]').getByText('disabled', { exact: true }).waitFor();

      await actOnSelected(page, 'Delete…');
      await page.getByRole('dialog', { name: 'Delete 2 jobs?' }).getByRole('button', { name: 'Delete 2 jobs' }).click();
      await page.getByRole('link', { name: 'bulk-a' }).waitFor({ state: 'detached' });
      expect([await jobOf('bulk-a'), await jobOf('bulk-b')]).toEqual([null, null]);
      await page.getByRole('button', { name: 'Undo' }).click();
      await page.getByRole('link', { name: 'bulk-a' }).waitFor();
      await expect.poll(areDisabled).toEqual([true, true, true]);
    });
  });

  it('starts selected jobs, shows their progress, and stops exactly these runs, also by keyboard', async () => {
    const command = { executor_config: { command: 'sleep 600' } };
    await create({ name: 'long-a', ...command }, { name: 'long-b', ...command }, { name: 'long-c', ...command });
    await node().request({ method: 'POST', path: '/v1/jobs/long-a/run' });
    const states = async (): Promise<unknown> => {
      const { text } = await node().request({ method: 'GET', path: '/v1/executions?state=running' });
      return JSON.parse(text)
        .map(({ job_name }: { readonly job_name: string }) => job_name)
        .sort();
    };
    await expect.poll(states).toEqual(['long-a']);
    await visit('/ui/jobs?q=long-', async (page) => {
      await page.getByRole('link', { name: 'long-a' }).waitFor();
      for (const key of ['j', 'x', 'j', 'j', 'Shift+X', 'r']) await page.keyboard.press(key);
      await page
        .getByRole('dialog', { name: 'Start 3 runs?' })
        .getByRole('button', { name: 'Start', disabled: false })
        .press('Enter');
      await page.getByText('0 of 3 runs finished').waitFor();
      await expect.poll(states).toEqual(['long-a', 'long-a', 'long-b', 'long-c']);
      await page.getByRole('button', { name: 'Stop…' }).press('Enter');
      const plan = page.getByRole('dialog', { name: 'Stop 3 runs?' });
      for (const name of ['long-a', 'long-b', 'long-c']) await plan.getByText(name, { exact: true }).waitFor();
      if (process.env.PICTURE !== undefined) await page.screenshot({ path: process.env.PICTURE });
      await plan.getByRole('button', { name: 'Stop 3 runs' }).press('Enter');
      await page.getByRole('dialog', { name: '3 runs stopped' }).waitFor();
      // The run that was active before is not stopped.
      expect(await states()).toEqual(['long-a']);
      await page.keyboard.press('Escape');
      await page.getByText('3 of 3 runs finished').waitFor();

      // With another selection, the runs of the selected jobs can be stopped.
      await page.keyboard.press('Escape');
      await page.getByRole('link', { name: 'long-a' }).press('x');
      await actOnSelected(page, 'Stop…');
      await page.getByRole('dialog', { name: 'Stop 1 run?' }).getByRole('button', { name: 'Stop 1 run' }).click();
      await page.getByRole('dialog', { name: '1 run stopped' }).getByRole('button', { name: 'Close' }).click();
      expect(await states()).toEqual([]);
    });
  });

  it('shows the differences before it changes settings of selected jobs, and can undo that', async () => {
    await create({ name: 'edit-a', owner: 'Media', tags: { zone: 'eu' } }, { name: 'edit-b', retries: 3 });
    const settings = async (): Promise<unknown[]> =>
      Promise.all(['edit-a', 'edit-b'].map(async (name) => pickSettings(await jobOf(name))));
    await visit('/ui/jobs?q=edit-', async (page) => {
      await page.getByRole('link', { name: 'edit-a' }).waitFor();
      for (const key of ['j', 'x', 'j', 'x']) await page.keyboard.press(key);
      await actOnSelected(page, 'Change…');
      const dialog = page.getByRole('dialog', { name: 'Change 2 jobs' });
      await dialog.getByLabel('Setting').selectOption({ label: 'Retries' });
      await dialog.getByRole('textbox', { name: 'Retries' }).fill('3');
      await dialog.getByText('1 job already up to date').waitFor();
      await dialog.getByLabel('Setting').selectOption({ label: 'Add tags' });
      await dialog.getByRole('textbox', { name: 'Add tags' }).fill('zone=us');
      await dialog.getByText('tags.zone').first().waitFor();
      if (process.env.PICTURE !== undefined) await page.screenshot({ path: process.env.PICTURE });
      await dialog.getByRole('button', { name: 'Change 2 jobs' }).click();
      await page.getByText('2 jobs changed').waitFor();
      expect(await settings()).toEqual([
        { retries: 3, tags: { zone: 'us' } },
        { retries: 3, tags: { zone: 'us' } },
      ]);
      await page.getByRole('button', { name: 'Undo' }).press('Enter');
      await expect.poll(settings).toEqual([
        { retries: 0, tags: { zone: 'eu' } },
        { retries: 3, tags: null },
      ]);
    });
  });

  it('changes several jobs with one request, which the server completes even if the tab is closed', async () => {
    const names = ['closed-a', 'closed-b', 'closed-c'];
    await create({ name: 'closed-a' }, { name: 'closed-b', parent_job: 'closed-a' }, { name: 'closed-c' });
    const existing = async (): Promise<number> => (await Promise.all(names.map(jobOf))).filter((job) => job).length;
    await visit('/ui/jobs?q=closed', async (page) => {
      const sent: string[] = [];
      const isChange = (request: Request): boolean =>
        request.method() !== 'GET' && !/\/(?:match|deletion-plans)$/.test(request.url());
      page.on('request', (request) => void (isChange(request) && sent.push(request.url())));
      await page.getByRole('link', { name: 'closed-a' }).waitFor();
      for (const key of ['j', 'x', 'j', 'j', 'Shift+X']) await page.keyboard.press(key);
      await actOnSelected(page, 'Delete…');
      const accepted = page.waitForResponse((response) => isChange(response.request()));
      await page.getByRole('button', { name: 'Delete 3 jobs', disabled: false }).press('Enter');
      expect((await accepted).status()).toBe(202);
      await page.close();
      expect(sent).toHaveLength(1);
    });
    await expect.poll(existing).toBe(0);
    await visit('/ui/jobs', async (page) => {
      await page.getByRole('link', { name: 'Activity' }).press('Enter');
      await page.getByRole('button', { name: 'Undo 3 jobs deleted' }).press('Enter');
      await expect.poll(existing).toBe(3);
      expect(await jobOf('closed-b')).toMatchObject({ parent_job: 'closed-a' });
    });
  });

  it('shows how many jobs of the selected team each filter matches', async () => {
    const teams = [
      { name: 'team-a', owner: 'Finance', disabled: true },
      { name: 'team-b', owner: 'Finance' },
      { name: 'team-c', owner: 'Media', disabled: true },
    ];
    await create(...teams);
    await visit('/ui/jobs?q=team-', async (page) => {
      const listed = page.locator('tr[data-job]');
      await page.getByRole('button', { name: 'State' }).press('Enter');
      await page.getByRole('menuitem', { name: 'Disabled 2' }).waitFor();
      await page.keyboard.press('Escape');
      await page.locator('.chip').filter({ hasText: 'Owner' }).press('Enter');
      await page.getByRole('menuitem', { name: 'Finance' }).press('Enter');
      await page.waitForURL('**/ui/jobs?q=team-&owner=Finance');
      await expect.poll(() => listed.count()).toBe(2);
      await page.getByRole('button', { name: 'State' }).press('Enter');
      await page.getByRole('menuitem', { name: 'Disabled 1' }).press('Enter');
      await expect.poll(() => listed.count()).toBe(1);
      await page.getByRole('navigation').getByRole('link', { name: 'Runs' }).press('Enter');
      await page.getByRole('button', { name: 'Finance' }).press('Enter');
      await page.getByRole('menuitem', { name: 'All owners' }).press('Enter');
      await page.getByRole('navigation').getByRole('link', { name: 'Jobs' }).press('Enter');
      await page.locator('.chip').filter({ hasText: 'Owner' }).waitFor();
    });
  });

  it('moves a job to the top when it fails, says where jobs run, and filters by node', async () => {
    await create(
      { name: 'band-a', disabled: true, tags: { role: 'gpu' } },
      { name: 'band-z', executor_config: { command: 'false' } },
    );
    await visit('/ui/jobs?q=band-', async (page) => {
      const rows = (): Promise<string[]> => page.locator('.jobs :is(.band, .name)').allTextContents();
      await expect.poll(rows).toEqual(['band-a', 'band-z']);
      await page.locator('tr[data-job="band-a"]').getByText('role=gpu').waitFor({ state: 'attached' });
      await page.locator('tr[data-job="band-z"]').getByText(node().name).waitFor({ state: 'attached' });
      await node().request({ method: 'POST', path: '/v1/jobs/band-z/run' });
      await expect.poll(rows).toEqual(['Needs attention 1 job', 'band-z', 'All others 1 job', 'band-a']);
      await page.getByRole('button', { name: 'Node' }).click();
      await page.getByLabel('Node', { exact: true }).fill(node().name);
      await page.keyboard.press('Enter');
      await expect.poll(rows).toEqual(['band-z']);
    });
  });

  it('adds a job to the filtered list as soon as it fails', async () => {
    await create({ name: 'fails-later', executor_config: { command: 'false' } });
    await visit('/ui/jobs?q=fails-later&status=failed', async (page) => {
      await page.getByText('No job matches').waitFor();
      await node().request({ method: 'POST', path: '/v1/jobs/fails-later/run' });
      await page.getByRole('link', { name: 'fails-later' }).waitFor();
    });
  });

  it('selects and disables thirty rows by keyboard, however fast the keys are pressed', async () => {
    const names = Array.from({ length: 110 }, (_, index) => `many-${index + 100}`);
    await create(...names.map((name) => ({ name })));
    await visit('/ui/jobs?q=many-', async (page) => {
      await page.getByRole('link', { name: 'many-100' }).waitFor();
      await page.keyboard.press('j');
      await page.keyboard.press('x');
      // All keys are pressed within one frame, so the rows in between aren't even rendered.
      await page.evaluate(`for (const key of ['PageDown', 'PageDown', 'PageDown', 'k'])
        document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true, cancelable: true }))`);
      await page.keyboard.press('Shift+X');
      await page.keyboard.press('d');
      await page.getByText('30 jobs disabled').waitFor();
      await page.getByRole('button', { name: 'State' }).click();
      await page.getByRole('menuitem', { name: 'Disabled 30' }).waitFor();
    });
    expect([(await jobOf('many-129'))?.disabled, (await jobOf('many-130'))?.disabled]).toEqual([true, false]);
  });

  it('selects a range of rows even if the first one is no longer loaded', async () => {
    await visit('/ui/jobs?q=many-', async (page) => {
      await page.getByRole('link', { name: 'many-100' }).waitFor();
      for (const key of ['j', 'x', ...Array.from({ length: 11 }, () => 'PageDown')]) await page.keyboard.press(key);
      await page.getByRole('link', { name: 'many-209' }).waitFor();
      await page.keyboard.press('Shift+X');
      await page.getByText('110 selected').waitFor();
    });
  });

  it("shows next runs only between the job's first and last day, and times skipped by the clock change", async () => {
    const year = new Date().getFullYear() + 1;
    const [starts_at, expires_at] = [`${year}-01-01T00:00:00Z`, `${year}-04-27T12:00:00Z`];
    // In this time zone, the last Sunday of March has no 02:30, because daylight saving time starts.
    const schedule = '0 30 2 25-31 3,4 *';
    const timing = { schedule, timezone: 'Europe/Berlin', clock_change: 'wall_clock' };
    await create({ name: 'in-spring', ...timing, starts_at, expires_at });
    await visit('/ui/jobs?q=in-spring', async (page) => {
      await page.locator('.cell-next time').waitFor();
      await page.getByRole('link', { name: 'in-spring' }).click();
      await page.getByRole('button', { name: 'Show next 20' }).click();
      await page.getByText('Skipped: daylight saving time').waitFor();
      expect(await page.locator('.due li', { hasText: '02:30' }).count()).toBe(9);
    });
  });

  it('shows no next run for an expired job', async () => {
    await create({ name: 'expired', schedule: '@hourly', expires_at: '2026-01-01T00:00:00Z' });
    await visit('/ui/jobs?q=expired', async (page) => {
      await page.locator('.cell-next').getByText('expired', { exact: true }).waitFor();
      await page.getByRole('link', { name: 'expired' }).click();
      await page.getByText(/^Expired: 1 Jan/).waitFor();
    });
  });

  it('shows names and schedules completely at all widths', async () => {
    const names = ['catalogue-embeddings-refresh', 'short'];
    await create(...names.map((name) => ({ name, owner: 'Widths', schedule: '0 30 2,14 L * *' })));
    await visit('/ui/jobs?owner=Widths', async (page) => {
      await page.locator('.cell-next time').first().waitFor({ state: 'attached' });
      for (const width of [390, 834, 1280, 1920]) {
        await showAs(page, { width });
        const cut =
          await page.evaluate(`[...document.querySelectorAll('tr[data-job] :is(.name, .words), .jobs th, .jobs td')]
          .filter((one) => one.checkVisibility() && one.clientWidth > 1)
          .filter((one) => one.scrollWidth > one.clientWidth + 1 || one.scrollHeight > one.clientHeight + 3)
          .map((one) => one.textContent)`);
        expect(cut, `${width} px`).toEqual([]);
      }
    });
  });

  it('explains why an action was refused, and what to do', async () => {
    await create({ name: 'off', disabled: true });
    await visit('/ui/jobs?q=off', async (page) => {
      const row = page.getByRole('row').filter({ hasText: 'off' });
      await row.hover();
      expect(await page.getByRole('button', { name: 'Run off now' }).count()).toBe(0);
      await row.getByRole('link', { name: 'off' }).press('r');
      await page.getByRole('alert').getByText('off was not run.').waitFor();
      await page.getByRole('alert').getByRole('button', { name: 'Enable' }).click();
      await row.getByText('manual', { exact: true }).waitFor();
      if (!isNarrow) await page.getByRole('button', { name: 'Disable off' }).waitFor({ state: 'attached' });
    });
  });

  it('shows markup in job names as text', async () => {
    const markup = '<img src=x onerror="document.title=1">';
    await create({ name: 'markup', displayname: markup, owner: markup, schedule: '@manually' });
    await visit('/ui/jobs?q=markup', async (page) => {
      await page.getByRole('link', { name: markup }).waitFor();
      expect(await page.locator('img').count()).toBe(0);
    });
  });
});
