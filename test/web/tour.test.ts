import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { askedLook, isPhone, needsBrowser } from './support/browser.ts';
import { restoreDemoWeek } from './support/demo-week.ts';
import { startInterface } from './support/interface.ts';
import { addRow, select } from './support/job-form.ts';
import { takePicture } from './support/pictures.ts';
import { chooseInMenu, openSettings } from './support/rows.ts';

/**
 * Runs in the page. Returns the controls and texts that the user can't reach by scrolling, because they are outside the
 * page, or cut off by a box that doesn't scroll. Texts that end with "…" are truncated on purpose.
 */
const findCutOff = `(() => {
  const faults = [];
  const root = document.documentElement;
  if (root.scrollWidth > innerWidth) faults.push('the page is ' + root.scrollWidth + ' px wide');
  const hides = (value) => value === 'hidden' || value === 'clip';
  const opened = [...document.querySelectorAll('[role=dialog], [role=menu]')].filter((one) => one.checkVisibility());
  const isControl = (element) => element.matches('a, button, input, select, textarea, summary');
  const hasText = (element) => [...element.childNodes].some((node) => node.nodeType === 3 && node.data.trim() !== '');
  for (const element of (opened.at(-1) ?? document.body).querySelectorAll('*')) {
    if (!element.checkVisibility({ visibilityProperty: true }) || element.closest('.only-reader, .skip-link, svg')) continue;
    if (!isControl(element) && !hasText(element)) continue;
    let { left, right, top, bottom } = element.getBoundingClientRect();
    if (right - left < 2 || bottom - top < 2) continue;
    const name = () => element.outerHTML.slice(0, 160);
    const own = getComputedStyle(element);
    const isFree = own.overflowX === 'visible' && own.display !== 'inline' && element.scrollWidth > element.clientWidth + 1;
    if (isFree && element.matches('button, .button')) faults.push('text wider than its button: ' + name());
    if (hides(own.overflowX) && own.textOverflow !== 'ellipsis' && element.scrollWidth > element.clientWidth + 1)
      faults.push('truncated without an ellipsis: ' + name());
    let isFixed = own.position === 'fixed';
    for (let box = element.parentElement; box !== null && box !== root && !isFixed; box = box.parentElement) {
      const style = getComputedStyle(box);
      const edge = box.getBoundingClientRect();
      // An element with content-visibility: auto clips its contents, as with overflow: hidden.
      const isClipped = style.contentVisibility === 'auto' && element.checkVisibility({ contentVisibilityAuto: true });
      if (isClipped || style.overflowX !== 'visible') {
        const isCut = right > edge.right + 1 || left < edge.left - 1;
        if (isCut && (isClipped || hides(style.overflowX)) && style.textOverflow !== 'ellipsis')
          faults.push('cut off horizontally: ' + name());
        [left, right] = [Math.max(left, edge.left), Math.min(right, edge.right)];
      }
      if (isClipped || style.overflowY !== 'visible') {
        if ((isClipped || hides(style.overflowY)) && (bottom > edge.bottom + 2 || top < edge.top - 2))
          faults.push('cut off vertically: ' + name());
        [top, bottom] = [Math.max(top, edge.top), Math.min(bottom, edge.bottom)];
      }
      isFixed = style.position === 'fixed';
    }
    if (right > innerWidth + 1 || left < -1) faults.push('outside the page: ' + name());
    if (isFixed && (bottom > innerHeight + 1 || top < -1)) faults.push('outside the window: ' + name());
  }
  return faults;
})()`;

const job = 'catalogue-embeddings';
/** `LOOK=390` tests both themes. */
const themes = (['light', 'dark'] as const).filter((theme) => !/-/.test(askedLook ?? '') || askedLook?.endsWith(theme));
const secretsKey = Buffer.alloc(16, 7).toString('base64');

/** `npm run campaign pages` runs this test for each width and theme. */
describe.skipIf(askedLook === undefined)('a tour of all pages and dialogs', needsBrowser, () => {
  const hook = createServer((request, response) => request.resume().on('end', () => response.writeHead(204).end()));
  beforeAll(async () => {
    await once(hook.listen(0, '127.0.0.1'), 'listening');
  });
  afterAll(() => void hook.close());
  const { node, visit, create } = startInterface(() => {
    const { port } = hook.address() as AddressInfo;
    return [acceptsNodes, `--secrets-key=${secretsKey}`, `--webhook-endpoint=http://127.0.0.1:${port}/`];
  });
  let agent: NodeProcess | undefined;
  const post = async (target: string, body?: object): Promise<void> => {
    const answer = await node().request({ method: 'POST', path: target, body: JSON.stringify(body) });
    expect(answer.status, answer.text).toBeLessThan(300);
  };
  beforeAll(async () => {
    await restoreDemoWeek(node());
    const stays = { tags: { kind: 'web' }, executor_config: { command: 'sleep 600' } };
    await create({ name: 'stays', ...stays }, { name: 'stays-too', ...stays });
    await create(
      ...['a', 'b'].map((end) => ({
        name: `copy-${end}`,
        executor_config: { shell: 'true', command: 'echo db-4 is full; test -e ok' },
      })),
    );
    for (const name of ['copy-a', 'copy-b']) await post(`/v1/jobs/${name}/run?wait`);
    const { text } = await node().request({ method: 'GET', path: `/v1/jobs/${job}` });
    await post('/v1/jobs', { ...JSON.parse(text), retries: 3 });
    await post(`/v1/jobs/${job}/run`);
    const flags = [fewThreads, `--retry-join=${node().gossipAddress}`, '--tag=kind=web'];
    agent = await NodeProcess.start({ name: 'web-1', isAgent: true, servesWithinMs: 90_000, flags });
    const begins = async (name: string): Promise<boolean> =>
      (await node().request({ method: 'POST', path: `/v1/jobs/${name}/run` })).status === 200;
    for (const name of ['stays', 'stays-too'])
      await waitUntil(() => begins(name), { what: `${name} runs on the agent` });
  });
  afterAll(() => agent?.dispose());

  type Guide = (page: Page, look: (place: string) => Promise<void>) => Promise<void>;
  /** Defines a test. `guide` opens pages and dialogs one after another, and calls `look` to check each of them. */
  const walk = (title: string, address: string, guide: Guide): void => {
    it(`finds no unreachable or inaccessible elements: ${title}`, async () => {
      const found: string[] = [];
      const walked = visit(`/ui/${address}`, async (page) => {
        page.setDefaultTimeout(30_000);
        await guide(page, async (place) => {
          const cut = await page.evaluate<string[]>(findCutOff);
          found.push(...cut.map((fault) => `${place}: ${fault}`));
          for (const theme of themes) {
            await page.emulateMedia({ colorScheme: theme });
            // Both themes show the same elements, so only the contrast is checked in the second one.
            const rule = theme === themes[0] ? undefined : 'color-contrast';
            found.push(...(await barriersOf(page, `${place}, ${theme}`, rule)));
            await takePicture(page, `${place.replaceAll(' ', '-')}-${askedLook}-${theme}`);
          }
        });
      });
      // If a step fails, the problems that were found before it are still reported.
      await walked.catch((error: unknown) => found.push(String(error)));
      expect(found).toEqual([]);
    });
  };
  const dialogOf = (page: Page): Locator => page.getByRole('dialog').last();
  const close = async (page: Page): Promise<void> => {
    const dialogs = page.getByRole('dialog');
    await page.keyboard.press('Escape');
    await dialogs.waitFor({ state: 'detached' });
  };
  const open = (page: Page, name: string): Promise<void> =>
    page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name }).click();
  /** Selects an item of the menu that each row of the job list and each job page has. */
  const choose = async (page: Page, name: string, item: string): Promise<void> => {
    await page.getByRole('button', { name: `More for ${name}` }).click();
    await page.getByRole('menuitem', { name: item }).click();
  };

  walk('a heartbeat and its form', 'new', async (page, look) => {
    await select(page, 'By a webhook');
    await look('new webhook');
    await select(page, 'Watch a job elsewhere');
    await look('new heartbeat');
    await page.getByLabel('Name', { exact: true }).fill('nas-backup');
    await page.getByRole('button', { name: 'Create job' }).click();
    await page.getByRole('button', { name: 'Copy lines' }).waitFor();
    await look('heartbeat');
    await node().request({ method: 'DELETE', path: '/v1/jobs/nas-backup' });
  });

  walk('the job filters', 'jobs', async (page, look) => {
    await page.locator('.cell-next time').first().waitFor();
    await look('jobs');
    for (const filter of ['Tag', 'Metadata']) {
      await page.getByRole('button', { name: filter, exact: true }).first().click();
      await dialogOf(page).waitFor();
      await look(`jobs by ${filter}`);
      await close(page);
    }
    await page.getByRole('searchbox').fill('no such job');
    await page.getByRole('button', { name: 'Show all jobs' }).waitFor();
    await look('jobs none');
  });

  walk('actions on several jobs', 'jobs?q=catalogue', async (page, look) => {
    await page.getByRole('link', { name: job }).waitFor();
    for (const key of ['j', 'x', 'j', 'j', 'Shift+X']) await page.keyboard.press(key);
    await page.getByText('3 selected').waitFor();
    await look('jobs selected');
    const act = async (action: string): Promise<void> => {
      if (isPhone) await page.getByRole('button', { name: 'More actions' }).click();
      await page.getByRole(isPhone ? 'menuitem' : 'button', { name: action, exact: true }).click();
    };
    await act('Delete…');
    await dialogOf(page).waitFor();
    await look('jobs delete');
    await close(page);
    await act('Disable');
    await page.getByText('3 jobs disabled').waitFor();
    await look('jobs undo');
    await page.getByRole('button', { name: 'Undo' }).click();
    await page.getByRole('button', { name: 'Undo' }).waitFor({ state: 'detached' });
  });

  walk('a rejected action, the search and the shortcuts', 'jobs?q=legacy-report', async (page, look) => {
    await page.getByRole('link', { name: 'legacy-report' }).waitFor();
    for (const key of ['j', 'r']) await page.keyboard.press(key);
    await page.getByRole('alert').waitFor();
    await look('jobs refused');
    await page.keyboard.press('Control+k');
    await page.getByRole('combobox').fill('catalogue');
    await page.getByRole('option', { name: `Run ${job} now` }).waitFor();
    await look('search');
    await close(page);
    await page.getByRole('heading', { name: 'Jobs' }).click();
    await page.keyboard.press('?');
    await dialogOf(page).waitFor();
    await look('keys');
  });

  walk('the page of a job and its dialogs', `jobs?q=${job}`, async (page, look) => {
    await page.getByRole('link', { name: job }).click();
    await page.getByRole('heading', { name: 'Definition' }).waitFor();
    await look('job');
    await choose(page, job, 'Run with options…');
    await dialogOf(page).waitFor();
    await look('job run with');
    await close(page);
    await choose(page, job, 'Backfill…');
    await page.getByLabel('From', { exact: true }).waitFor();
    await look('job past due times');
    await close(page);
    await page.getByRole('button', { name: `More for ${job}` }).click();
    await page.getByRole('menuitem', { name: 'Delete…' }).waitFor();
    await look('job menu');
    await page.getByRole('menuitem', { name: 'Delete…' }).click();
    await dialogOf(page).waitFor();
    await look('job delete');
    await close(page);
    await page.getByRole('button', { name: 'Stop…', exact: true }).first().click();
    await dialogOf(page).waitFor();
    await look('job stop');
  });

  walk('a chain and the page of a run', `jobs/${job}`, async (page, look) => {
    await page.getByRole('link', { name: 'Graph', exact: true }).click();
    await page.getByRole('heading', { name: /^Chain of/ }).waitFor();
    await look('chain');
    await page.goBack();
    await page.getByRole('link', { name: 'Open log' }).click();
    await page.getByRole('button', { name: /^\d+ errors?, go to next$/ }).waitFor();
    await look('run');
    await page.getByRole('button', { name: 'Wrap', pressed: true }).click();
    await page.getByRole('button', { name: 'Wrap', pressed: false }).waitFor();
    await look('run not wrapped');
  });

  walk('the activity of a job', `jobs/${job}`, async (page, look) => {
    await choose(page, job, 'Activity');
    await page.getByText('Current').waitFor();
    await look('history');
    const restore = page.getByRole('button', { name: /^Restore/ }).first();
    await restore.click();
    await dialogOf(page).waitFor();
    await look('history restore');
  });

  walk('the comparison of two runs', 'jobs/ad-spend-import', async (page, look) => {
    await page.getByRole('link', { name: 'Open log' }).click();
    await page.getByRole('link', { name: 'Compare' }).last().click();
    await page.locator('.both').waitFor();
    await look('compare');
  });

  walk('the form for a new job', 'jobs', async (page, look) => {
    await page.getByRole('link', { name: 'New job' }).click();
    await page.getByLabel('Name', { exact: true }).waitFor();
    await look('new');
    for (const kind of ['After other jobs', 'Manually', 'Once', 'At an interval', 'On a schedule']) {
      await select(page, kind);
      await look(`new ${kind}`);
    }
    for (const kind of ['Run a container', 'Other', 'Run a script', 'Call a URL']) {
      await select(page, kind);
      const closed = page.locator('details:not([open]) > summary');
      while ((await closed.count()) > 0) await closed.first().click();
      await look(`new ${kind}`);
    }
    await page.getByLabel('Backoff factor').fill('2');
    await addRow(page, 'Add header', 'Accept', 'text/plain');
    await page.getByLabel('Headers, value 1').waitFor();
    await page.getByLabel('Name', { exact: true }).fill('???');
    await page.getByRole('button', { name: 'Create job' }).click();
    await page
      .getByText(/\d errors?/)
      .first()
      .waitFor();
    await look('new mistakes');
    await open(page, 'Jobs');
    await dialogOf(page).waitFor();
    await look('form leave');
  });

  walk('the form for an existing job', 'jobs/accounts-sync', async (page, look) => {
    await page.getByRole('link', { name: 'Edit' }).click();
    await page.getByRole('textbox', { name: 'Command' }).fill('sync --all');
    await look('edit');
    await page.getByText('YAML', { exact: true }).click();
    await page.getByRole('textbox', { name: 'Job definition as YAML' }).waitFor();
    await look('edit YAML');
    await page.getByText('Form', { exact: true }).click();
    const { text } = await node().request({ method: 'GET', path: '/v1/jobs/accounts-sync' });
    const theirs = { owner: 'Somebody else', executor_config: { command: 'sync --no' } };
    await post('/v1/jobs', { ...JSON.parse(text), ...theirs });
    await page.getByRole('button', { name: 'Save changes' }).click();
    await dialogOf(page).waitFor();
    await look('edit conflict');
  });

  walk('the Problems and Schedule pages', 'jobs', async (page, look) => {
    await open(page, 'Problems');
    const both = page.getByRole('listitem').filter({ hasText: 'db-4 is full' }).first();
    await both.getByRole('button', { name: /not done of/ }).click();
    await look('problems');
    await both.getByRole('button', { name: /^Acknowledge/ }).click();
    await dialogOf(page).waitFor();
    await look('now acknowledge');
    await page.getByLabel('Your name').fill('Mira');
    await page.getByRole('button', { name: 'Acknowledge', exact: true }).click();
    await dialogOf(page).waitFor({ state: 'detached' });
    await page.getByRole('region', { name: 'Acknowledged' }).getByText('db-4 is full').first().waitFor();
    await look('now acknowledged');
    await open(page, 'Schedule');
    await page.getByText('Expected load').click();
    await page.getByRole('img', { name: /^Active runs/ }).waitFor();
    await look('schedule');
    const earlier = page.getByRole('button', { name: /^Show (?:run|all)/ }).first();
    if (await earlier.isVisible()) await earlier.click();
    await look('whole schedule');
    await page.getByRole('button', { name: 'Move jobs' }).click();
    await page.getByRole('heading', { name: /^Due from/ }).waitFor();
    await look('move jobs');
  });

  walk('the Runs page and the reruns', 'jobs', async (page, look) => {
    const gate = path.join(node().dataDir, 'gate');
    const command = `until test -e ${gate}; do sleep 0.2; done`;
    await create({ name: 'rebuild-index', schedule: '@hourly', executor_config: { shell: 'true', command } });
    const hourMs = 3_600_000;
    const due = [3, 2, 1].map((ago) => new Date((Math.floor(Date.now() / hourMs) - ago) * hourMs).toISOString());
    await post('/v1/jobs/rebuild-index/backfill', { due_times: due });
    await open(page, 'Runs');
    await page.getByRole('region', { name: 'Summary' }).waitFor();
    await look('runs');
    await page.getByRole('link', { name: 'Activity' }).click();
    const active = page.getByRole('listitem').filter({ hasText: 'Backfill of rebuild-index' });
    await active.getByText('0 of 3 runs finished').click();
    await active.getByRole('link', { name: 'Why?' }).waitFor();
    await look('reruns');
    await active.getByRole('button', { name: 'Stop' }).click();
    const question = page.getByRole('dialog', { name: 'Cancel waiting runs?' });
    await question.waitFor();
    await look('runs to cancel');
    await question.getByRole('button', { name: 'Cancel runs' }).click();
    await active.getByText('Stopping').waitFor();
    writeFileSync(gate, '');
  });

  walk('the Nodes page', 'nodes', async (page, look) => {
    await page.getByRole('button', { name: 'Add node' }).click();
    await page.getByRole('button', { name: 'Create command' }).waitFor();
    await look('fleet add');
    await page.getByRole('button', { name: 'Add node' }).click();
    const seen = (name: string): Locator => page.getByRole('button', { name }).filter({ visible: true }).first();
    for (const name of [node().name, 'web-1']) {
      await page.getByRole('button', { name, exact: true }).click();
      await page.locator('.node-runs a').first().waitFor();
      await look(`fleet ${name}`);
      await seen(`Cordon ${name}`).click();
      await page.getByText(/^Cordoned: no new runs since/).waitFor();
      await look(`fleet cordoned ${name}`);
      await seen(`Uncordon ${name}`).click();
      await page.getByText(/^Cordoned: no new runs since/).waitFor({ state: 'detached' });
      await chooseInMenu(page, name, 'Drain');
      await dialogOf(page).waitFor();
      await look(`fleet drain ${name}`);
      if (name !== 'web-1') await close(page);
    }
    await dialogOf(page).getByRole('button', { name: 'Drain web-1' }).click();
    await seen('Stop draining web-1').waitFor();
    await look('fleet draining');
    await seen('Stop draining web-1').click();
    await seen('Cordon web-1').waitFor();
  });

  walk('the Settings page', 'jobs', async (page, look) => {
    await page.getByRole('link', { name: 'Settings' }).click();
    await page.getByRole('heading', { name: 'Settings', level: 1 }).waitFor();
    await look('cluster');
    const make = async (button: string, values: Readonly<Record<string, string>>): Promise<void> => {
      await openSettings(page, `${button.replace('New ', '')}s`);
      await page.getByRole('button', { name: button }).click();
      await dialogOf(page).waitFor();
      await look(button);
      for (const [label, value] of Object.entries(values)) await page.getByLabel(label, { exact: true }).fill(value);
      await dialogOf(page).locator('button[type=submit]').click();
    };
    await make('New token', { Name: 'ci', 'Limit to jobs whose names begin with': 'shop-' });
    await page.getByLabel('Token', { exact: true }).waitFor();
    await look('new token shown');
    await page.getByRole('button', { name: 'Close' }).click();
    await make('New pool', { Name: 'disks', 'Concurrency limit': '3' });
    await make('New calendar', { Name: 'days', 'Days, one per line': '2099-12-25 Christmas Day' });
    await make('New secret', { Name: 'db', Value: 'correct horse' });
    for (const [section, action, menu] of [
      ['Tokens', 'Revoke ci'],
      ['Pools', 'Edit disks'],
      ['Pools', 'Remove', 'disks'],
      ['Calendars', 'Edit days'],
      ['Calendars', 'Delete', 'days'],
      ['Secrets', 'Delete', 'db'],
      ['Alerts', 'Send a test to'],
    ] as const) {
      await openSettings(page, section);
      if (menu === undefined) await page.getByRole('button', { name: action }).click();
      else await chooseInMenu(page, menu, action);
      await dialogOf(page).waitFor();
      await look(`${section}, ${action}`);
      await close(page);
    }
    await look('settings');
  });

  walk('the Activity page', 'settings', async (page, look) => {
    await page.getByRole('link', { name: 'Activity' }).click();
    await page.locator('.changes > li').first().waitFor();
    await look('activity');
  });

  walk('the current problem on the page of a job', 'jobs/copy-a', async (page, look) => {
    const problem = page.getByRole('region', { name: 'Status' });
    await problem.getByText('db-4 is full').first().waitFor();
    await look('job with a problem');
  });

  walk('a missing job and a missing page', 'jobs/no-such-job', async (page, look) => {
    await page.getByRole('heading', { level: 1 }).waitFor();
    await look('no such job');
    await page.goto('/ui/no-such-page');
    await page.getByRole('heading', { level: 1 }).waitFor();
    await look('no such page');
  });

  walk('an outage of the cluster, and a failed node', 'problems', async (page, look) => {
    const due = new Date(Date.now() + 4_000);
    const schedule = `${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * *`;
    const ticks = { schedule, timezone: 'UTC', catchup: { policy: 'skip' } };
    await create({ name: 'ticks-a', ...ticks }, { name: 'ticks-b', ...ticks });
    // Waits until the files of the page have loaded, because the server is killed next.
    await page.getByRole('heading', { name: 'Problems', level: 1 }).waitFor();
    await node().kill();
    await page.getByRole('link', { name: 'Offline' }).waitFor();
    await page.getByText(/^No connection for/).waitFor();
    await look('offline');
    // Waits two seconds longer, because a run that is only one second late still counts as on time.
    await waitUntil(() => Date.now() > due.getTime() + 2_000, { what: 'the due time is over' });
    await node().boot();
    await page.getByRole('link', { name: 'Live' }).waitFor();
    // The demo's week has an earlier outage, which is listed below this one.
    const outages = page.getByRole('listitem').filter({ hasText: /No server (?:at|from)/ });
    await outages.nth(1).waitFor();
    const outage = outages.first();
    await outage.getByText(/^\d+ jobs missed runs/).click();
    await look('now outage');
    await outage.getByRole('button', { name: /^Rerun/ }).click();
    await dialogOf(page)
      .getByRole('button', { name: /^Rerun/, disabled: false })
      .waitFor();
    await look('rerun');
    await dialogOf(page)
      .getByRole('button', { name: /^Rerun/ })
      .click();
    await dialogOf(page).waitFor({ state: 'detached' });

    await agent?.kill();
    await page
      .getByRole('listitem')
      .filter({ hasText: 'Node web-1' })
      .getByText(/^2 (?:jobs|runs)/)
      .waitFor();
    await look('now node died');
    await open(page, 'Nodes');
    await page
      .getByText(/^Jobs with lost runs:/)
      .getByRole('link', { name: 'stays-too' })
      .waitFor();
    await look('fleet node died');
  });
});
