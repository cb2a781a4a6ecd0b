import type { Locator, Page } from 'playwright-core';
import { beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { isNarrow, isPhone, needsBrowser, showAs } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { eveningMs, nightBackup } from './support/night.ts';
import { takePicture } from './support/pictures.ts';

describe('the Runs page', needsBrowser, () => {
  const { visit, node, create } = startInterface();
  beforeAll(async () => {
    const restored = await node().request({ method: 'POST', path: '/v1/restore', body: nightBackup(Date.now()) });
    expect(JSON.parse(restored.text)).toMatchObject({ failed: [] });
  });

  const night = '/ui/runs?range=night';
  const region = (page: Page, name: string) => page.getByRole('region', { name, exact: true });
  const rows = (page: Page) => region(page, 'Runs').locator('tbody tr');
  const choose = async (page: Page, menu: string, item: string): Promise<void> => {
    await page.locator('.filters, #runs > .section-head').getByRole('button', { name: menu, exact: true }).click();
    await page.getByRole('menuitem', { name: item, exact: true }).click();
  };
  /** Returns the text of an element as it is displayed, with spaces between its parts. */
  const textOf = async (element: Locator): Promise<string> =>
    (await element.allInnerTexts()).join(' ').replace(/\s+/g, ' ');
  /** Waits for these texts in a list, in this order. */
  const shows = async (list: Locator, texts: readonly RegExp[]): Promise<void> => {
    let seen: readonly string[] = [];
    const isShown = async (): Promise<boolean> => {
      seen = await list.allInnerTexts();
      return seen.length === texts.length && texts.every((text, at) => text.test(seen[at] ?? ''));
    };
    await waitUntil(isShown, { what: `the list shows ${texts.join(', ')}`, seen: () => seen.join('\n') });
  };

  it('summarizes last night, with figures that lead to their runs', async () => {
    await visit(night, async (page) => {
      const figures = region(page, 'Summary');
      await figures.getByText('82.30 % of 113 runs').waitFor();
      expect(await textOf(figures)).toBe(
        'Succeeded 93 82.30 % of 113 runs Failed 17 6 jobs still failing 1 stopped Missed 2 Repeated 0 3 jobs work again',
      );
      await figures.getByRole('link', { name: 'Missed 2' }).click();
      await shows(rows(page), [/Missed/, /Missed/]);
      await figures.getByRole('link', { name: 'Succeeded 93' }).click();
      await region(page, 'Runs').getByText('50 of 93 succeeded').waitFor();
      await page.goto('/ui/problems');
      await page.getByRole('heading', { name: '22 runs not done' }).waitFor();
      await page.getByRole('button', { name: /^Earlier runs.*9 not done/ }).waitFor();
      await page.getByRole('button', { name: 'Rerun 4 jobs' }).waitFor();
    });
  });

  it('names the nodes on which work is missing, in the list and in the plan of a rerun', async () => {
    await visit(`${night}&result=all`, async (page) => {
      const missing = { missing_nodes: ['web2'] };
      await page.route(/\/v1\/runs\?/, async (route) => {
        const response = await route.fetch();
        const [run] = await response.json();
        await route.fulfill({ response, json: [{ ...run, result: 'succeeded', status: 'succeeded', ...missing }] });
      });
      await page.route('**/v1/reruns/plan?*', async (route) => {
        const plan = await (await route.fetch()).json();
        await route.fulfill({ json: { ...plan, steps: plan.steps.map((step: object) => ({ ...step, ...missing })) } });
      });
      await page.reload();
      await shows(rows(page), [/Partly done.*Not done on web2/s]);
      await page.getByRole('link', { name: /^Problems/ }).click();
      await region(page, 'Not done').getByRole('button', { name: 'Rerun all…' }).click();
      await page
        .getByText(/, not done on web2/)
        .first()
        .waitFor();
    });
  });

  // Phones don't show the table header, which changes the order.
  it.skipIf(isPhone)('restores the range, selection, team, result filter and order from a copied address', async () => {
    await visit(night, async (page) => {
      await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
      const chart = page.getByRole('img', { name: /^Runs per 30 minutes, 18:00 to 08:00/ });
      const box = await chart.boundingBox();
      if (box === null) throw new Error('the chart is not visible');
      const xOf = (hours: number): number => box.x + (box.width * hours) / 14;
      await page.mouse.move(xOf(1.1), box.y + 40);
      await page.mouse.down();
      await page.mouse.move(xOf(2.9), box.y + 40);
      await page.mouse.up();
      await page.getByText('19:00–21:00: 46 runs, 13 failed').waitFor();
      await choose(page, 'Owner', 'Platform');
      await choose(page, 'Result', 'Failed');
      await region(page, 'Runs').getByRole('button', { name: 'Job' }).click();
      await shows(rows(page), [/archive-logs/, /backup-media/]);
      await page.getByRole('button', { name: 'Copy link' }).click();
      await page.getByRole('button', { name: 'Copied' }).waitFor();
      const copied = await page.evaluate<string>('navigator.clipboard.readText()');
      // The link contains exact times, because "last night" will be a different range tomorrow.
      expect(new URL(copied).searchParams.get('range')).toMatch(/T\d\d:00Z\/.*T\d\d:00Z$/);
      await page.goto(copied);
      await page.getByText(/^19:00–21:00: /).waitFor();
      await page.getByRole('button', { name: 'Platform' }).waitFor();
      await shows(rows(page), [/archive-logs/, /backup-media/]);
      await page.getByRole('button', { name: 'Clear' }).click();
      await page.getByText('Drag to select a range').waitFor();
    });
  });

  it('the Runs page offers the last 24 hours and custom periods', async () => {
    await visit(night, async (page) => {
      await page.getByText('Last 24 h').click();
      await page.waitForURL('**/ui/runs?range=day');
      await page.getByRole('img', { name: /^Runs per 30 minutes/ }).waitFor();
      await page.getByText('Last night').click();
      await page.getByText('Custom', { exact: true }).click();
      const from = page.getByLabel('From');
      const day = (await from.inputValue()).slice(0, 10);
      await from.fill(`${day}T21:00`);
      await page.getByLabel('To', { exact: true }).fill(`${day}T20:00`);
      await page.getByText('From must be before To').waitFor();
      await page.getByLabel('To', { exact: true }).fill(`${day}T22:00`);
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { name: 'Runs per 2 minutes' }).waitFor();
      await shows(rows(page), [/404/, /Missed/, /Missed/]);
    });
  });

  it('never draws failures at a smaller scale than successful runs, and keeps a single failure visible', async () => {
    await visit(night, async (page) => {
      const heights = async (kind: string): Promise<readonly number[]> => {
        const path = (await page.locator(`.chart .bar-${kind}`).getAttribute('d')) ?? '';
        return [...path.matchAll(/v([\d.]+)/g)].map(([, height]) => Number(height));
      };
      const show = async (...steps: readonly (readonly [succeeded: number, failed: number])[]): Promise<void> => {
        await page.unroute('**/v1/runs/summary?*');
        await page.route('**/v1/runs/summary?*', async (route) => {
          const answer = await (await route.fetch()).json();
          const shown = steps.map(([succeeded, failed]) => ({
            ...answer.runs,
            succeeded,
            failed,
            stopped: 0,
            missed: 0,
          }));
          await route.fulfill({ json: { ...answer, steps: [...shown, ...answer.steps.slice(steps.length)] } });
        });
        await page.reload();
        await page.locator('.chart .bar-failed').waitFor();
      };
      await page.locator('.chart .bar-missed[d^="M"]').waitFor();
      // 9, 4, 1, 2 and 1 failures, and a run that was stopped.
      expect(await heights('failed')).toEqual([15.3, 6.8, 3, 3.4, 3, 3]);
      await show([5_000, 1], [5_000, 100]);
      expect((await heights('failed')).slice(0, 2)).toEqual([3, 21]);
      await page.getByText('Failed and missed runs at 16× scale').waitFor();
      // If half of the runs fail, the bars are equally long.
      await show([1_000, 1_000]);
      expect((await heights('failed'))[0]).toBe((await heights('succeeded'))[0]);
    });
  });

  it('shows each result with the icon, word and colour of its state', async () => {
    const fromMs = eveningMs(Date.now()) - 2 * 3_600_000;
    const range = [fromMs, fromMs + 3_600_000].map((atMs) => new Date(atMs).toISOString()).join('/');
    await visit(`/ui/runs?range=${range}&result=all&sort=-scheduled_at`, async (page) => {
      await shows(rows(page), [
        /^was-succeeded\s+Succeeded/,
        /^was-failed\s+Failed.*no route/s,
        /^was-stopped\s+Stopped.*Stopped by a user/s,
        /^was-lost\s+Lost.*Outcome unknown/s,
        /^was-missed\s+Missed/,
        /^was-skipped\s+Succeeded/,
        /^was-skipped\s+Skipped.*The previous run was still active/s,
      ]);
      const looks = await page.evaluate<readonly (readonly [colour: string, icon: string])[]>(
        `[...document.querySelectorAll('#runs tbody .state')].map((state) =>
          [getComputedStyle(state).color, state.querySelector('svg').innerHTML])`,
      );
      const [, failed, stopped, lost, missed, , skipped] = looks.map(([colour]) => colour);
      expect(stopped).toBe(failed);
      expect(new Set([failed, lost, missed, skipped]).size).toBe(4);
      expect(new Set(looks.map(([, icon]) => icon)).size).toBe(6);
    });
  });

  it('counts runs by team, with links to the runs of each team', async () => {
    await visit(night, async (page) => {
      const teams = region(page, 'By owner');
      const data = teams.getByRole('row').filter({ hasText: 'Data' });
      await data.waitFor();
      expect(await textOf(data)).toBe('Data 97 1 0 1');
      await data.getByRole('link', { name: '1' }).first().click();
      await page.waitForURL(/owner=Data/);
      await shows(rows(page), [/tiles/, /tiles/, /tiles/, /clicks/, /clicks/, /clicks/]);
      await page.getByRole('button', { name: 'Data', exact: true }).waitFor();
      await page.getByRole('button', { name: 'Failed', exact: true }).waitFor();
    });
  });

  it('the number of runs without a team is not a link, because there is no filter for such runs', async () => {
    await visit(night, async (page) => {
      await page.route('**/v1/runs/summary?*', async (route) => {
        const answer = await route.fetch();
        const teams = [{ owner: '', runs: 5, failing: 2, missed: 0, recovered: 0 }];
        await route.fulfill({ json: { ...(await answer.json()), teams } });
      });
      await page.reload();
      const others = region(page, 'By owner').getByRole('row').filter({ hasText: 'No owner' });
      await others.waitFor();
      expect(await textOf(others)).toBe('No owner 5 2 0 0');
      expect(await others.getByRole('link').count()).toBe(0);
    });
  });

  it('the Runs page filters by team on the server, and other pages keep the selected team', async () => {
    await visit(night, async (page) => {
      await region(page, 'By owner').getByRole('link', { name: 'Finance' }).waitFor();
      const owners: (string | null)[] = [];
      page.on('request', (request) => {
        const { pathname, searchParams } = new URL(request.url());
        if (pathname.startsWith('/v1/runs')) owners.push(searchParams.get('owner'));
      });
      await choose(page, 'Owner', 'Data');
      await region(page, 'Summary').getByText('of 97 runs').waitFor();
      await shows(region(page, 'By owner').locator('tbody tr'), [/^Data\s+97/]);
      // An event may have repeated the previous request just before the user selected the team.
      expect(new Set(owners.slice(owners.indexOf('Data')))).toEqual(new Set(['Data']));
      await page
        .getByRole('navigation', { name: 'Main' })
        .getByRole('link', { name: /^Problems/ })
        .click();
      await page.waitForURL(/\/ui\/problems\?owner=Data/);
      await page.getByRole('button', { name: 'Data', exact: true }).waitFor();
    });
  });

  it('lists runs in pages, newest first, with a filter for their results', async () => {
    await visit(night, async (page) => {
      const list = region(page, 'Runs');
      await list.getByText('20 that did not succeed').waitFor();
      expect(await textOf(rows(page).nth(1))).toMatch(
        isNarrow
          ? /^tiles Failed \w+ 22:30 HTTP 502 Bad Gateway/
          : /^tiles Failed \w+ 22:30 .* HTTP 502 Bad Gateway.* Data$/,
      );
      await list.getByRole('radio', { name: 'Not succeeded 20', checked: true }).waitFor();
      await list.getByText('All 113').click();
      await list.getByText('50 of 113').waitFor();
      await list.getByRole('button', { name: 'Next' }).click();
      await list.getByText('Page 2 of 3').waitFor();
      await choose(page, 'Result', 'Missed');
      await shows(rows(page), [/(?:loyalty|sales-report)\s+Missed/, /Missed/]);
      // Three jobs have succeeded since, but nobody has repeated their failed runs.
      await choose(page, 'Missed', 'Failed');
      await list.getByText('17 that failed, and were not repeated').waitFor();
    });
  });

  it('limits the figures, the list and the search to one job', async () => {
    await visit(night, async (page) => {
      await page.getByRole('button', { name: 'Job', exact: true }).first().click();
      await page.getByLabel('Job', { exact: true }).fill('tiles');
      await page.keyboard.press('Enter');
      await shows(rows(page), [/tiles/, /tiles/, /tiles/]);
      await region(page, 'Summary').getByRole('link', { name: 'Failed 3' }).waitFor();
      await page.goto(`${night}&job=terms&find=timeout`);
      await shows(region(page, 'Outputs with “timeout”').getByRole('heading', { level: 3 }).first(), [/terms/]);
      expect(await page.getByRole('heading', { level: 3 }).allTextContents()).not.toContain('clicks');
    });
  });

  it('limits the figures, the list and the search to one node', async () => {
    await visit(night, async (page) => {
      await page.locator('.filters').getByRole('button', { name: 'Node', exact: true }).click();
      await page.getByLabel('Node', { exact: true }).fill('n0');
      await page.keyboard.press('Enter');
      await page.waitForURL(/node=n0/);
      // The two missed runs had no node.
      await region(page, 'Summary').getByRole('link', { name: 'Missed 0' }).waitFor();
      await region(page, 'Runs').getByText('18 that did not succeed').waitFor();
      await page.goto(`${night}&node=n1`);
      await region(page, 'Summary').getByText('No runs').waitFor();
      await page.keyboard.press('/');
      await page.keyboard.type('timeout\n');
      await page.getByText('No matches. Searched 0 outputs').waitFor();
    });
  });

  it('searches the outputs of all runs in the period', async () => {
    await visit(night, async (page) => {
      const field = page.getByRole('searchbox', { name: 'Search outputs' });
      await field.fill('TIMEOUT');
      await field.press('Enter');
      await page.waitForURL(/find=TIMEOUT/);
      const found = region(page, 'Outputs with “TIMEOUT”');
      await found.getByText('Searched 18 outputs').waitFor();
      expect(await found.getByRole('listitem').count()).toBe(9);
      expect(await textOf(found.getByRole('listitem').first())).toMatch(
        /^Failed terms \w+ 19:14 · Search · line 1 warehouse: timeout expired$/,
      );
      await field.fill('');
      await region(page, 'Summary').waitFor();
    });
  });

  it('lists running and waiting runs, with the reason why they wait', async () => {
    const sleep = { executor_config: { command: 'sleep 600' }, owner: 'Search' };
    await create({ name: 'index', ...sleep, max_executions: 1 }, { name: 'other', ...sleep, owner: 'Data' });
    for (const job of ['index', 'index', 'other'])
      await node().request({ method: 'POST', path: `/v1/jobs/${job}/run` });
    await visit('/ui/runs?result=running&owner=Search', async (page) => {
      await page.getByRole('radio', { name: 'Active 1', checked: true }).waitFor();
      const active = rows(page);
      await shows(active, [isNarrow ? /index\s+Running/ : /index\s+Running.*Search/s]);
      await choose(page, 'Result', 'Waiting');
      await page.getByRole('button', { name: 'Waiting' }).waitFor();
      await shows(active, [
        isNarrow ? /index\s+Waiting.*The job/s : /index\s+Waiting.*The job has reached its concurrency limit.*Search/s,
      ]);
      expect(await region(page, 'Runs').getByRole('radio', { checked: true }).count()).toBe(0);
      await page.getByText('Not succeeded').click();
      await page.waitForURL('**/ui/runs?owner=Search');
    });
  });

  it('shows the progress of a backfill, stops it, and lists it when it has ended', async () => {
    await create({ name: 'rebuild', schedule: '@hourly', executor_config: { command: 'sleep 600' } });
    const hourMs = 3_600_000;
    const due = [3, 2, 1].map((ago) => new Date((Math.floor(Date.now() / hourMs) - ago) * hourMs).toISOString());
    const request = { method: 'POST', path: '/v1/jobs/rebuild/backfill', body: JSON.stringify({ due_times: due }) };
    expect((await node().request(request)).status).toBe(202);
    await visit('/ui/activity?q=rerun', async (page) => {
      const active = page.getByRole('listitem').filter({ hasText: 'Backfill of rebuild' });
      await active.getByText('0 of 3 runs finished').waitFor();
      await active.getByRole('button', { name: /^Stop/ }).click();
      const plan = page.getByRole('dialog', { name: 'Cancel waiting runs?' });
      await plan.getByText('Backfill of rebuild: active runs continue').waitFor();
      await plan.getByRole('button', { name: 'Keep them' }).waitFor();
      await plan.getByRole('button', { name: 'Cancel runs' }).press('Enter');
      await active.getByText('Stopping').waitFor();
      await active.getByText('0 of 3 runs finished, 2 cancelled').waitFor();
      const { text } = await node().request({ method: 'GET', path: '/v1/jobs/rebuild/executions' });
      const [{ id }] = JSON.parse(text);
      await node().request({ method: 'POST', path: `/v1/jobs/rebuild/executions/${id}/stop` });
      await active.getByText('3 runs, 1 failed, 2 cancelled').click();
      await active.getByText('Cancelled: the rerun was stopped').first().waitFor();
      expect(await barriersOf(page, 'reruns')).toEqual([]);
      await takePicture(page, 'reruns');
    });
  });

  it('opens with a range that ends now, remembers another one, and only counts the runs of that range', async () => {
    await create({ name: 'just-now', owner: 'Support', executor_config: { command: 'false' } });
    await create({ name: 'fine', owner: 'Support' });
    for (const job of ['just-now', 'fine']) await node().request({ method: 'POST', path: `/v1/jobs/${job}/run?wait` });
    await visit('/ui/runs?owner=Support', async (page) => {
      await region(page, 'Summary').getByText('1 job still failing').waitFor();
      await shows(rows(page), [/just-now/]);
      await region(page, 'Runs').getByText('All 2').click();
      await shows(rows(page), [/fine/, /just-now/]);
      await page.getByText('Last night').click();
      await page.goto('/ui/runs');
      await page.getByRole('radio', { name: 'Last night', checked: true }).waitFor();
      await page.goto('/ui/runs?owner=Support&range=2020-01-01T00:00Z/2020-01-02T00:00Z');
      await region(page, 'Summary').getByText('No runs').waitFor();
      expect(await page.locator('.chart .scale').allTextContents()).toEqual(['0']);
    });
  });

  it('the Runs page has no accessibility barriers at any width, in both themes', async () => {
    const found: string[] = [];
    await visit(night, async (page) => {
      await rows(page).first().waitFor();
      for (const width of [390, 834, 1280, 1920])
        for (const dark of [false, true]) {
          await showAs(page, { width, height: 900, dark });
          await takePicture(page, `runs-${width}-${dark ? 'dark' : 'light'}`);
          found.push(...(await barriersOf(page, `${width} ${dark ? 'dark' : 'light'}`)));
          const overflow = await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');
          expect(overflow, `the page is too wide at ${width} px`).toBeLessThanOrEqual(0);
        }
    });
    expect(found).toEqual([]);
  });
});
