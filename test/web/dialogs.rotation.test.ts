import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cluster } from '../simulation/actions/harness/cluster.ts';
import { MINUTE_MS, timeText } from '../simulation/actions/harness/starts.ts';
import { needsBrowser, openBrowser } from './support/browser.ts';
import { open, select, yamlIn } from './support/job-form.ts';
import { takePicture } from './support/pictures.ts';
import { SimulatedSite } from './support/simulated-site.ts';

const manual = { schedule: '@manually', command: 'work', tags: { node: 'a1' } };

describe('dialogs and forms', needsBrowser, () => {
  const site = new SimulatedSite();
  let browser: Browser;
  let page: Page;
  beforeAll(async () => {
    [browser] = await Promise.all([openBrowser(), site.start()]);
    site.show(await Cluster.start({ agents: 2 }));
    ({ page } = await site.open(browser));
    // A form with unsaved input asks before the next test leaves it.
    page.on('dialog', (question) => void question.accept());
  });
  afterAll(async () => {
    await browser.close();
    site.close();
  });

  const ask = (method: string, target: string, json?: object) =>
    site.use((cluster) => cluster.ask(method, target, json));
  const apply = (jobs: object) => site.use((cluster) => cluster.apply(jobs));
  const click = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click();
  const inDialog = (text: string | RegExp) => page.getByRole('dialog').getByText(text).waitFor();

  it('warn about a job that was created after the page of the nodes was loaded', async () => {
    await site.go(page, 'nodes');
    await click('More for a2');
    await apply({ ...manual, name: 'only-there', tags: { node: 'a2' } });
    await page.getByRole('menuitem', { name: 'Drain…' }).click();
    await inDialog('only-there');
  });

  it("show what a node's new list would do, and keep the list of another tab", async () => {
    const listOf = async () => JSON.stringify(await ask('GET', '/v1/nodes'));
    await site.go(page, 'nodes/a2');
    await click('Change…');
    await page.getByLabel('Accepted jobs').selectOption('some');
    const prefixes = page.getByLabel(/^Beginnings of names/);
    await prefixes.fill('data-*');
    await inDialog('write the beginning without a star');
    expect(await page.getByRole('button', { name: 'Save' }).isDisabled()).toBe(true);
    await prefixes.fill('data- etl-');
    await inDialog('a2 will accept only jobs that begin with data- or etl- from');
    await takePicture(page, 'allow-list');
    expect(await listOf()).not.toContain('etl-');
    await click('Save');
    await page.locator('.node-vitals').getByText('only jobs that begin with data- or etl-').waitFor();

    await click('Change…');
    await page.getByLabel('Accepted jobs').selectOption('all');
    await inDialog('a2 will accept all jobs');
    await ask('PUT', '/v1/members/a2/allow', { prefixes: ['shop-'] });
    await click('Save');
    await inDialog('This list was changed in the meantime');
    expect(await listOf()).toContain('"prefixes":["shop-"]');
  });

  it('announce the parameters that each step of a chain gets, and the run then follows these steps', async () => {
    const step = { command: 'work', tags: { node: 'a1' } };
    const table = { name: 'table', default: 'all', choices: ['all', 'users'] };
    await apply([
      { ...manual, name: 'extract', params: { table: 'all', mode: 'quick' } },
      { ...step, name: 'load', after: { jobs: ['extract'] }, params: [table, { name: 'mode', default: 'safe' }] },
      { ...step, name: 'tell', after: { jobs: ['load'] } },
    ]);
    const announced = () =>
      page.getByRole('list', { name: 'Jobs that follow' }).getByRole('listitem').allTextContents();
    await site.go(page, 'jobs/extract?with=');
    await page.getByRole('textbox', { name: 'table' }).fill('orders');
    await expect
      .poll(announced)
      .toEqual([expect.stringMatching(/^load will be blocked: the parameter table must be one of all, users/)]);
    await page.getByRole('textbox', { name: 'table' }).fill('users');
    await expect.poll(announced).toEqual(['Then load runs table=usersmode=safe', 'Then tell runs ']);
    await takePicture(page, 'run-with-chain');
    await site.use(async (cluster) => {
      cluster.script = ({ job }) => ({ fails: job === 'tell' });
    });
    await click('Run');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    const starts = await site.use(async (cluster) => {
      await cluster.runFor(5_000);
      cluster.script = () => ({});
      return cluster.starts;
    });
    expect(starts.map(({ job, params }) => [job, params])).toEqual([
      ['extract', { table: 'users', mode: 'quick' }],
      ['load', { table: 'users', mode: 'safe' }],
      ['tell', {}],
    ]);
    await site.go(page, `jobs/extract/runs/${starts[0]?.id}`);
    await page.getByText('tell failed').waitFor();
    await page.getByRole('list', { name: 'Later steps' }).getByText('table=users').waitFor();
    await takePicture(page, 'run-chain');
    await ask('DELETE', '/v1/jobs/tell');
  });

  it('ask before a second run starts beside an active one', async () => {
    const count = () => site.use(async ({ starts }) => starts.filter(({ job }) => job === 'twice').length);
    await site.use(async (cluster) => {
      cluster.script = () => ({ runMs: 20_000 });
      await cluster.apply({ ...manual, name: 'twice', concurrency: 'allow' });
      await cluster.must('run twice --detach --yes');
      await cluster.runFor(1_000);
    });
    // The page of the job would follow its output, and the simulation would then let the run end.
    await site.go(page, 'jobs');
    await page.locator('tr[data-job="twice"]').hover();
    await page.locator('tr[data-job="twice"]').getByRole('button', { name: /^Run / }).click();
    await inDialog('both will run at the same time');
    await site.use((cluster) => cluster.runFor(1_000));
    expect(await count()).toBe(1);
  });

  it('say that a node is cordoned', async () => {
    await ask('POST', '/v1/members/a2/cordon');
    await site.go(page, 'nodes/a2');
    await page.getByRole('heading', { level: 1 }).getByText('Cordoned').waitFor();
    await ask('DELETE', '/v1/members/a2/cordon');
  });

  it("say that comments in YAML aren't saved, and find the manual without a page", async () => {
    await site.go(page, 'docs');
    await page.waitForURL('**/ui/docs/README');
    await site.go(page, 'jobs/twice/edit');
    await select(page, 'YAML');
    await yamlIn(page).press('Control+End');
    await page.keyboard.insertText('\n# ask Ann first');
    await page.getByText("Comments aren't saved").waitFor();
  });

  it('ask before a planned run is cancelled', async () => {
    await apply({ ...manual, name: 'remind' });
    await ask('PUT', '/v1/jobs/remind/planned-runs?create', { runs: [{ key: 'ann', at: timeText(600 * MINUTE_MS) }] });
    await site.go(page, 'jobs/remind');
    await click(/^Cancel…\s*: ann/);
    await inDialog('Cancel this planned run?');
    expect(await ask('GET', '/v1/jobs/remind/planned-runs')).toHaveLength(1);
  });

  it('keep the lines of a variable, and the change of another tab', async () => {
    await ask('PUT', '/v1/vars/hosts', { value: 'a\nb' });
    await site.go(page, 'settings#variables');
    await click('Edit hosts');
    await click('Save');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect(await ask('GET', '/v1/vars')).toMatchObject([{ value: 'a\nb' }]);

    await site.settle(page);
    await click('Edit hosts');
    await ask('PUT', '/v1/vars/hosts', { value: 'c' });
    await click('Save');
    await inDialog('This variable was changed in the meantime');
    expect(await ask('GET', '/v1/vars')).toMatchObject([{ value: 'c' }]);
  });

  it('refuse a line of a calendar with several dates', async () => {
    await site.go(page, 'settings#calendars');
    await click('New calendar');
    await page.getByLabel('Name', { exact: true }).fill('closed');
    await page.getByLabel('Days, one per line').fill('2027-12-24 - 2027-12-31 Closed');
    await click('Save');
    await inDialog('write each day in a line of its own');
    await page.getByLabel('Days, one per line').fill('2027-12-25 2027-12-26 2027-12-27');
    await click('Save');
    await inDialog(/2027-12-25 is followed by another date|contains two dates/);
    expect(await ask('GET', '/v1/calendars')).toEqual([]);
  });

  it('name the jobs and summaries of a channel that is deleted', async () => {
    await ask('PUT', '/v1/webhooks/chat', { url: 'http://chat.invalid/hook' });
    await site.go(page, 'settings#alerts');
    await click('More for chat');
    await apply({ ...manual, name: 'talks', notify: { to: ['webhook:chat'] } });
    await ask('PUT', '/v1/summaries/morning', { at: '07:00', to: ['webhook:chat'] });
    await page.getByRole('menuitem', { name: 'Delete…' }).click();
    await inDialog('talks');
    await inDialog('morning');
  });

  it('keep the result of a rerun that fails again', async () => {
    await site.use(async (cluster) => {
      cluster.script = () => ({ fails: true });
      await cluster.apply({ ...manual, name: 'broken', schedule: '1,2 0 * * *', latest_only: false });
      await cluster.runTo(3 * MINUTE_MS);
    });
    await site.go(page, 'problems');
    await click('Rerun all…');
    await site.settle(page);
    await page.locator('.dialog-buttons button').last().click();
    await site.settle(page);
    await site.use((cluster) => cluster.runFor(20_000));
    site.reportEvent();
    await page.getByLabel('Result of the rerun').getByText('2 runs, 2 failed').waitFor();
    await takePicture(page, 'rerun-result');
  });

  it('offer no rerun of a single run while its job is running, because the server would leave it out', async () => {
    const failed = await site.use(async (cluster) => {
      cluster.script = () => ({ fails: true });
      await cluster.apply({ ...manual, name: 'busy' });
      await cluster.must('run busy --detach --yes');
      await cluster.runFor(5_000);
      cluster.script = () => ({ runMs: 20_000 });
      await cluster.must('run busy --detach --yes');
      await cluster.runFor(2_000);
      return cluster.starts.find(({ job }) => job === 'busy');
    });
    const rerun = page.getByRole('button', { name: 'Rerun', exact: true });
    await site.go(page, `jobs/busy/runs/${failed?.id}`);
    await page.getByRole('button', { name: 'Run with options…' }).waitFor();
    await site.settle(page);
    expect(await rerun.count()).toBe(0);

    await site.use((cluster) => cluster.runFor(25_000));
    site.reportEvent();
    await rerun.waitFor();
  });

  it("show the due times of a backfill in the job's time zone", async () => {
    await apply({ ...manual, name: 'berlin', schedule: '0 2 * * *', timezone: 'Europe/Berlin' });
    await site.go(page, 'jobs/berlin');
    await click('More for berlin');
    await page.getByRole('menuitem', { name: /^Backfill/ }).click();
    await inDialog('Europe/Berlin');
    expect(await page.getByRole('dialog').textContent()).toMatch(/\D0?2:00/);
    await takePicture(page, 'backfill-zone');

    // The browser is in Berlin, where this job is due at 05:00 on the next day.
    await apply({ ...manual, name: 'pacific', schedule: '0 20 * * *', timezone: 'America/Los_Angeles' });
    await site.go(page, 'jobs/pacific');
    await click('More for pacific');
    await page.getByRole('menuitem', { name: /^Backfill/ }).click();
    await inDialog('America/Los_Angeles');
    await expect.poll(() => page.getByRole('dialog').textContent()).toMatch(/20:00/);
    expect(await page.getByRole('dialog').textContent()).not.toMatch(/\D0?5:00/);
  });

  it("show a due time as the server has written it, even if the browser's rules for its zone differ", async () => {
    const preview = /\/v1\/schedule\/preview/;
    await page.route(preview, async (route) => {
      const response = await route.fetch();
      const body = (await response.text()).replaceAll(/T02:00:00\+0[12]:00/g, 'T02:00:00+05:00');
      await route.fulfill({ response, body });
    });
    await site.go(page, 'jobs/berlin/edit');
    const first = page.locator('.due li[title*="+05:00"]').first();
    expect(await first.locator('span').nth(1).textContent()).toBe('02:00');
    await page.unroute(preview);
  });

  it('compare the parameters of two versions in lines, not as JSON', async () => {
    const starts = await site.use(async (cluster) => {
      for (const fails of [false, true]) {
        cluster.script = () => ({ fails });
        await cluster.apply({ ...manual, name: 'compared', params: { table: fails ? 'users' : 'orders' } });
        await cluster.must('run compared --detach --yes');
        await cluster.runFor(2_000);
      }
      return cluster.starts;
    });
    await site.go(page, `jobs/compared/runs/${starts.at(-1)?.id}/compare`);
    await page.getByText('changed between these runs').waitFor();
    const text = await page.getByRole('main').textContent();
    expect(text).toContain('table=users');
    expect(text).not.toMatch(/[{[]"/);
  });

  it('cut off neither a local time, a reason beside parameters nor a label of Schedule', async () => {
    await site.use(async (cluster) => {
      await cluster.apply({
        ...manual,
        name: 'far',
        schedule: '0 22 * * *',
        timezone: 'America/Los_Angeles',
        params: { table: 'orders' },
      });
      cluster.script = () => ({ fails: true });
      await cluster.must('run far --param table=customers --detach --yes');
      await cluster.runFor(5_000);
    });
    const cutOff = `[...document.querySelectorAll('.due span, .runs td[title], .agenda')]
  .filter((one) => one.scrollWidth > one.clientWidth + 1).map((one) => one.textContent)`;
    for (const path of ['jobs/far', 'schedule']) {
      await site.go(page, path);
      await page.locator('.due, .agenda').first().waitFor();
      await site.settle(page);
      await takePicture(page, path.replace('/', '-'));
      expect(await page.evaluate(cutOff)).toEqual([]);
    }
  });

  it('offer the rerun of a missed run when its node is back, and say if all runs have succeeded', async () => {
    await ask('POST', '/v1/members/a2/cordon');
    await site.use(async (cluster) => {
      cluster.script = () => ({});
      const timing = { schedule: '6 0 * * *', catchup: { window: '10s' } };
      await cluster.apply({ ...manual, ...timing, name: 'needs-a2', owner: 'Ops', tags: { node: 'a2' } });
      await cluster.runTo(7 * MINUTE_MS);
    });
    const row = page.getByRole('main').getByRole('listitem').filter({ hasText: 'needs-a2' });
    await site.go(page, 'problems?owner=Ops');
    await row.getByRole('link', { name: 'View nodes' }).waitFor();
    await ask('DELETE', '/v1/members/a2/cordon');
    await site.go(page, 'problems?owner=Ops');
    await row.getByRole('button', { name: /^Rerun/ }).waitFor();

    await site.go(page, 'runs?job=extract&owner=');
    await page.getByText('No run has failed or was missed').waitFor();
  });

  it.each([
    ['Failures', 'Retry interval', '30s', /retries/i],
    ['Limits', 'Pool', 'nowhere', /pool/i],
    ['Hours', 'Allowed hours, one per line', 'except SAT; SUN', /except/],
  ])('show the refusal of a value in "%s" at its field', async (section, label, value, reason) => {
    await site.go(page, 'jobs/berlin/edit');
    await open(page, section);
    const field = page.getByLabel(label, { exact: true });
    await field.fill(value);
    await click('Save changes');
    await field.and(page.locator('[aria-invalid="true"]')).waitFor();
    expect(await page.locator('.field', { has: field }).textContent()).toMatch(reason);
    await takePicture(page, `refusal-${section}`);
  });

  it('keep the variables that two tabs have changed', async () => {
    const job = { ...manual, name: 'two-tabs' };
    await apply({ ...job, env: { A: '1', B: '1' } });
    await site.go(page, 'jobs/two-tabs/edit');
    await page.getByLabel('Variables, value 1').fill('mine');
    await apply({ ...job, env: { A: '1', B: 'theirs' } });
    await click('Save changes');
    await inDialog('Only the settings that you changed are saved');
    await takePicture(page, 'two-tabs');
    await click('Save my changes');
    await page.waitForURL('**/ui/jobs/two-tabs');
    expect(await ask('GET', '/v1/jobs/two-tabs')).toMatchObject({ executor_config: { env: 'A=mine,B=theirs' } });
  });

  it('offer "Save and run" only if the saved job could run', async () => {
    const button = page.getByRole('button', { name: 'Save and run' });
    await site.go(page, 'jobs/two-tabs/edit');
    await button.waitFor();
    await open(page, 'Dates and outages');
    await page.getByLabel('Disabled', { exact: true }).check();
    await button.waitFor({ state: 'detached' });
  });

  it('keep a setting and the login groups that another tab has changed', async () => {
    await site.go(page, 'settings#cluster');
    await page.getByLabel('Time zone', { exact: true }).selectOption('Europe/Paris');
    await ask('PUT', '/v1/settings', { timezone: 'Africa/Abidjan' });
    await click('Save changes');
    await page.getByText('This setting was changed in the meantime').waitFor();
    expect(await ask('GET', '/v1/settings')).toMatchObject({ timezone: 'Africa/Abidjan' });

    const theirs = [{ group: 'ops', role: 'viewer', jobs: '' }];
    await site.go(page, 'settings#login-groups');
    await page.getByText('No login groups yet').waitFor();
    // Change the list just before the save reaches the server. Otherwise, the page may reload it first, and see no conflict.
    await page.route('**/v1/login/groups?*', async (route) => {
      if (route.request().method() === 'PUT') await ask('PUT', '/v1/login/groups', theirs);
      await route.continue();
    });
    await click('New login group');
    await page.getByLabel('Group', { exact: true }).fill('staff');
    await click('Save');
    await inDialog('The login groups were changed in the meantime');
    await page.unroute('**/v1/login/groups?*');
    expect(await ask('GET', '/v1/login/groups')).toEqual(theirs);
  });

  it('refuse a pause of no jobs, and name the nearest owner', async () => {
    await apply({ ...manual, name: 'pay', schedule: '@daily', owner: 'finance' });
    await site.go(page, 'problems?owner=');
    await click('Pause schedules…');
    const dialog = page.getByRole('dialog');
    const confirm = dialog.getByRole('button', { name: 'Pause schedules' });
    await dialog.getByText('Selection', { exact: true }).click();
    await dialog.getByLabel('Names that begin with').fill(' ');
    await inDialog('No job is selected');
    expect(await confirm.isDisabled()).toBe(true);
    await dialog.getByLabel('Owner', { exact: true }).fill('Finance');
    await inDialog('did you mean the owner finance?');
    await takePicture(page, 'pause-of-no-jobs');
    // The end of this long dialog is hidden behind its buttons.
    const [refusal, until] = [
      await dialog.getByRole('alert').boundingBox(),
      await dialog.getByText('Until', { exact: true }).boundingBox(),
    ];
    expect(refusal?.y).toBeLessThan(until?.y ?? 0);
    expect(await confirm.isDisabled()).toBe(true);
  });

  it('call a job and its child skipped when their pause has ended', async () => {
    site.show(await Cluster.start({ agents: 1 }));
    await site.use(async (cluster) => {
      await cluster.apply([
        { ...manual, name: 'parent', schedule: '1 0 * * *' },
        { name: 'child', after: { jobs: ['parent'] }, command: 'work', tags: manual.tags },
      ]);
      await cluster.must('pause parent --until 100s --on-resume skip');
      await cluster.runTo(130_000);
    });
    await site.go(page, 'jobs?owner=');
    for (const job of ['parent', 'child']) await page.locator(`tr[data-job=${job}] .state[title^=Skipped]`).waitFor();
    await site.settle(page);
    await takePicture(page, 'after-skipping-pause');
    expect(await page.locator('body').textContent()).not.toMatch(/paused/i);
  });

  it('show a queued run and each step of a backfill with its origin, and explain their start', async () => {
    await site.use(async (cluster) => {
      cluster.script = () => ({ fails: true });
      const hours = '00:00-00:06; 22:00-23:00';
      await cluster.apply({ ...manual, name: 'load', schedule: '3,4,5 0 * * *', latest_only: false, hours });
      await cluster.runTo(7 * MINUTE_MS);
      await cluster.must('run load --queue --detach --yes');
      await cluster.ask('POST', '/v1/jobs/load/backfill', {
        due_times: [3, 4, 5].map((at) => timeText(at * MINUTE_MS)),
      });
      await cluster.runFor(5_000);
    });
    await site.go(page, 'schedule?q=load');
    const origins = page.locator('.agenda .note', { hasText: /^(?:Backfill of|Manual|By )/ });
    await origins.nth(3).waitFor();
    await takePicture(page, 'held-origins');
    expect((await origins.allInnerTexts()).map((text) => text.startsWith('Backfill of')).sort()).toEqual([
      false,
      true,
      true,
      true,
    ]);

    await site.go(page, `jobs/load/why?at=${timeText(22 * 60 * MINUTE_MS)}`);
    const answer = await page.getByRole('region', { name: 'Answer' }).getByRole('heading').textContent();
    await takePicture(page, 'held-why');
    expect(answer).toContain('waiting for the hours of the job');
  });

  it('offer a rerun for the filter "Not done" only if the server would start a run', async () => {
    const rerun = page.getByRole('button', { name: 'Rerun all…' });
    await site.go(page, 'jobs?work=not_repeated');
    await page.locator('tr[data-job=load]').waitFor();
    await site.settle(page);
    expect(await rerun.count()).toBe(0);
    await ask('DELETE', '/v1/jobs/load/backfill');
    site.reportEvent();
    await rerun.waitFor();
  });
});
