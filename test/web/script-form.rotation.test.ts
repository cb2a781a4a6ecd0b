import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, describe, expect, it } from 'vitest';
import { run as carillon } from '../cluster/support/cli-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { addRow, commandIn, fillCron, pasteScript, saveAndRun, select, textIn, yamlIn } from './support/job-form.ts';
import { takePicture } from './support/pictures.ts';

describe('scripts in the job form', needsBrowser, () => {
  const { node, visit, create } = startInterface(() => [`--secrets-key=${Buffer.alloc(16, 7).toString('base64')}`]);
  const folder = new TemporaryFolder();
  afterAll(() => folder.remove());

  const get = async (path: string) => JSON.parse((await node().request({ method: 'GET', path })).text);
  const setSecret = (name: string) =>
    node().request({ method: 'PUT', path: `/v1/secrets/${name}`, body: '{"value":"correct horse"}' });
  const save = async (page: Page, job: string): Promise<void> => {
    await page.getByRole('button', { name: /^(Save changes|Create job)$/ }).click();
    await page.waitForURL(`**/ui/jobs/${job}`);
  };
  const nameIn = (page: Page) => page.getByLabel('Name', { exact: true });

  it('starts with the safe shell in an empty box that grows, below the name', async () => {
    await visit('/ui/new', async (page) => {
      expect(await textIn(commandIn(page))).toBe('');
      const [name, before] = [await nameIn(page).boundingBox(), await commandIn(page).boundingBox()];
      expect(name?.y).toBeLessThan(before?.y ?? 0);
      await takePicture(page, 'script-new');
      const script = `#!/usr/bin/env python3\n${'print("ding")\n'.repeat(20)}`;
      await pasteScript(page, script);
      await page.getByText('python3', { exact: true }).waitFor();
      expect(await textIn(commandIn(page))).toBe(script);
      expect((await commandIn(page).boundingBox())?.height).toBeGreaterThan(400);
      expect(await page.getByLabel('Retry interval').isVisible()).toBe(false);
      await commandIn(page).fill('cd /srv\ncurl http://app/task');
      await page.getByText('curl also succeeds').waitFor();
      await page.getByText('Runs with -eo pipefail').waitFor();
      await takePicture(page, 'script-note');
      expect(await barriersOf(page, 'script')).toEqual([]);
    });
  });

  it('recognizes a crontab in the schedule and in the YAML view', async () => {
    await visit('/ui/new', async (page) => {
      const line = '15 6 * * * /home/shop/run.sh';
      await fillCron(page, line);
      await nameIn(page).focus();
      await page.getByText('This looks like a line of a crontab.').waitFor();
      await select(page, 'YAML');
      await yamlIn(page).fill(`MAILTO=ops\n${line}`);
      await page.getByRole('link', { name: 'Import this crontab' }).click();
      expect(await page.getByRole('textbox', { name: 'Crontab' }).inputValue()).toBe(`MAILTO=ops\n${line}`);
    });
  });

  it('no longer offers the unsaved input for a new job after a job with this name was created', async () => {
    await visit('/ui/new', async (page) => {
      const offer = page.getByText('Unsaved changes to second-try');
      page.on('dialog', (question) => void question.accept());
      await nameIn(page).fill('second-try');
      await page.waitForFunction(`Object.values(localStorage).some((text) => text.includes('second-try'))`);
      await page.reload();
      await offer.waitFor();
      await nameIn(page).fill('second-try');
      await commandIn(page).fill('true');
      await save(page, 'second-try');
      await page.goto('/ui/new');
      await nameIn(page).waitFor();
      expect(await offer.count()).toBe(0);
    });
  });

  it('the editor highlights, indents and undoes, and leaves Tab and shortcuts to the page', async () => {
    await visit('/ui/new', async (page) => {
      await pasteScript(page, 'if true; then\n  echo a');
      await commandIn(page).locator('span').getByText('then', { exact: true }).waitFor();
      await page.keyboard.press('Enter');
      await page.keyboard.type('gj?n');
      expect(await textIn(commandIn(page))).toMatch(/\n {2}echo a\n {2}gj\?n$/);
      await page.keyboard.press('Control+]');
      expect(await textIn(commandIn(page))).toMatch(/\n {4}gj\?n$/);
      await page.keyboard.press('Control+z');
      expect(await textIn(commandIn(page))).toMatch(/\n {2}gj\?n$/);
      expect(await page.getByRole('dialog').count()).toBe(0);
      await page.keyboard.press('Tab');
      await page.locator('input:focus').waitFor();
      await page.keyboard.press('Shift+Tab');
      await page.keyboard.press('Shift+Tab');
      await page.locator('input[type="radio"]:focus').waitFor();
    });
  });

  it('a note stands below its line, in the script and in the YAML view', async () => {
    await visit('/ui/new', async (page) => {
      const noted = page.locator('.cm-line:has(+ .line-note)');
      await commandIn(page).fill('#!/bin/sh -e\ncd /srv\npg_dump shop | gzip > shop.gz\necho done');
      await page.getByText('the pipe still succeeds').waitFor();
      expect(await noted.textContent()).toBe('pg_dump shop | gzip > shop.gz');
      await takePicture(page, 'script-pipe');
      await select(page, 'YAML');
      await yamlIn(page).getByText('the pipe still succeeds').waitFor();
      expect(await noted.textContent()).toBe('  pg_dump shop | gzip > shop.gz');
    });
  });

  it('says that the next apply overwrites a job, until it is saved in the form', async () => {
    writeFileSync(`${node().dataDir}/applied.yaml`, 'name: applied\nschedule: "@manually"\ncommand: date\n');
    expect((await carillon(node(), node().dataDir, ['apply', 'applied.yaml', '--yes'])).code).toBe(0);
    await visit('/ui/jobs/applied/edit', async (page) => {
      const notice = page.getByText('The next apply overwrites this');
      await notice.waitFor();
      await page.getByLabel('Description').fill('Edited');
      await page.getByRole('button', { name: 'Save changes' }).click();
      await page.getByRole('link', { name: 'Edit' }).click();
      await page.getByLabel('Description').waitFor();
      expect(await notice.count()).toBe(0);
    });
  });

  it('the editor is only loaded with the form', async () => {
    await create({ name: 'listed-only' });
    await visit('/ui/jobs', async (page) => {
      const hasEditor = `Promise.all(performance.getEntriesByType('resource')
        .filter(({ name }) => name.endsWith('.js'))
        .map(async ({ name }) => (await (await fetch(name)).text()).includes('cm-scroller')))`;
      await page.getByRole('link', { name: 'listed-only' }).waitFor();
      expect(await page.evaluate(hasEditor)).not.toContain(true);
      await page.keyboard.press('n');
      await commandIn(page).waitFor();
      expect(await page.evaluate(hasEditor)).toContain(true);
    });
  });

  it('Save and run shows the output while the job runs, with a secret and a host from the lists', async () => {
    await setSecret('prod-db');
    const gate = join(folder.path, 'gate');
    await visit('/ui/new', async (page) => {
      await nameIn(page).fill('live');
      await commandIn(page).fill(`echo "length \${#PROD_DB}"; until [ -e ${gate} ]; do sleep 0.1; done`);
      await addRow(page, 'Add condition', 'node', 'n0');
      await page.getByText('Matches 1 of 1 node').waitFor();
      await addRow(page, 'Add secret', '', 'prod-db');
      for (const value of ['n0', 'prod-db'])
        await page.locator(`datalist option[value="${value}"]`).waitFor({ state: 'attached' });
      await takePicture(page, 'script-secrets');
      await saveAndRun(page, 'live');
      await page.getByText('length 13', { exact: true }).waitFor();
      await page.getByRole('heading').getByText('Running').waitFor();
      writeFileSync(gate, '');
      await page.getByRole('heading').getByText('Succeeded').waitFor();
    });
    expect(await get('/v1/jobs/live')).toMatchObject({ tags: { node: 'n0:1' }, env_secrets: { PROD_DB: 'prod-db' } });
  });

  it('Save and run says why a saved job was not run, and a typed name selects a host', async () => {
    await visit('/ui/new', async (page) => {
      await nameIn(page).fill('nowhere');
      await commandIn(page).fill('date');
      await addRow(page, 'Add condition', 'node', 'web1');
      await page.getByRole('button', { name: 'Save and run' }).click();
      await page.getByRole('alert').getByText('Saved, but not run.').waitFor();
      await takePicture(page, 'script-not-run');
    });
    expect((await get('/v1/jobs/nowhere')).tags).toEqual({ node: 'web1:1' });
  });

  it('a stored #! line is ignored while the job names a shell, and the page of the job says so', async () => {
    const settings = { command: '#!/bin/bash -e\nfalse\necho done', shell: 'true', env: 'A=1,2', timeout: '90s' };
    await create({ name: 'stored', tags: { region: 'global' }, executor_config: settings });
    const before = await get('/v1/jobs/stored');
    await visit('/ui/jobs/stored', async (page) => {
      await page.getByText('The line #!/bin/bash -e is ignored').waitFor();
      await takePicture(page, 'script-ignored');
      await page.getByRole('button', { name: 'Edit job' }).click();
      await page.locator('.code-editor b').getByText('sh', { exact: true }).waitFor();
      await select(page, 'YAML');
      const yaml = yamlIn(page);
      await yaml.fill(`${await textIn(yaml)}owner: Data\n`);
      await takePicture(page, 'script-yaml');
      await select(page, 'Form');
      await save(page, 'stored');
      expect(await get('/v1/jobs/stored')).toEqual({ ...before, owner: 'Data' });

      await page.getByRole('button', { name: 'Edit job' }).click();
      await page.getByLabel('Shell', { exact: true }).selectOption('Automatic');
      await page.locator('.diff').getByText('interpreter', { exact: true }).waitFor();
      await save(page, 'stored');
      await page.getByText('Interpreter', { exact: true }).waitFor();
      expect(await page.getByText('is ignored').count()).toBe(0);
    });
  });

  it('the YAML view reads lists and values as a file does', async () => {
    await visit('/ui/new', async (page) => {
      await select(page, 'YAML');
      const yaml = yamlIn(page);
      await yaml.fill('name: listed\nnice: 19');
      await page.getByRole('alert').getByText('command: nice -n 19').waitFor();
      await yaml.fill('name: listed\ncommand: [echo, a, b]\ntrigger: {when: {deleted: false}}');
      await save(page, 'listed');
      await page.getByText('On webhook').waitFor();
      await page.goto('/ui/jobs');
      await page
        .getByRole('row', { name: /listed/ })
        .getByText('on webhook', { exact: true })
        .waitFor();
    });
    expect(await get('/v1/jobs/listed')).toMatchObject({
      executor_config: { command: 'echo a b' },
      trigger: { when: { deleted: 'false' } },
    });
  });

  it('a job that is changed to follow another one loses its calendars, which would have no effect', async () => {
    await node().request({ method: 'PUT', path: '/v1/calendars/closed', body: '{"days":["2099-12-25"]}' });
    await create({ name: 'leader' });
    await create({ name: 'follower', schedule: '@yearly', calendars: { except: ['closed'] } });
    await visit('/ui/jobs/follower/edit', async (page) => {
      await select(page, 'After other jobs');
      await select(page, 'YAML');
      expect(await textIn(yamlIn(page))).not.toContain('closed');
      await yamlIn(page).fill(`${await textIn(yamlIn(page))}after: leader\n`);
      await save(page, 'follower');
    });
    expect(await get('/v1/jobs/follower')).toMatchObject({ parent_job: 'leader' });
  });

  it("a job that is added on the Chain page runs on its parent's node, and has its recipients", async () => {
    const notify = { on: ['failure', 'recovery'], to: ['mail:ann@example.com', 'slack:http://127.0.0.1:9/secret'] };
    await create({ name: 'dump', notify });
    await visit('/ui/jobs/dump/chain', async (page) => {
      await page.getByRole('link', { name: 'New job' }).click();
      await nameIn(page).fill('upload');
      await pasteScript(page, 'date');
      await takePicture(page, 'script-child');
      await save(page, 'upload');
      await page.getByText('Where its parent ran').waitFor();
    });
    expect(await get('/v1/jobs/upload?secrets=shown')).toMatchObject({
      parent_job: 'dump',
      placement: 'parent',
      notify,
    });
  });

  it('a copy keeps its hidden recipients, and deleting one of two equal masks is refused', async () => {
    const to = ['aaa', 'bbb'].map((path) => `slack:http://127.0.0.1:9/${path}`);
    await create({ name: 'chatty', notify: { to } });
    await visit('/ui/new?from=chatty', async (page) => {
      await save(page, 'chatty-copy');
      await page.goto('/ui/jobs/chatty-copy/edit');
      await page
        .getByRole('button', { name: /^Remove Slack/ })
        .first()
        .click();
      await page.getByRole('button', { name: 'Save changes' }).click();
      await page.getByText('several stored ones look the same. Enter the value itself.').first().waitFor();
    });
    expect((await get('/v1/jobs/chatty-copy?secrets=shown')).notify.to).toEqual(to);
  });

  it('the page of a job shows a missing secret and mail server while they are missing', async () => {
    await create({ name: 'lacking', env_secrets: { TOKEN: 'api-token' }, owner_email: 'ann@example.com' });
    await visit('/ui/jobs/lacking', async (page) => {
      const warning = page.getByText('The secret api-token does not exist');
      await warning.waitFor();
      await takePicture(page, 'script-missing');
      await setSecret('api-token');
      await warning.waitFor({ state: 'detached' });
      await page.getByText('will receive no email').waitFor();
    });
  });
});
