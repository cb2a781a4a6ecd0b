import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HttpAnswer } from '../support/api/http-client.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, openBrowser, openPage, showAs } from './support/browser.ts';
import { looks, takePicture } from './support/pictures.ts';
import { chooseInMenu, openSettings } from './support/rows.ts';

const secretsKey = Buffer.alloc(16, 7).toString('base64');

let browser: Browser;
beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser?.close());

describe('the web UI of a server that requires tokens', needsBrowser, () => {
  let node: NodeProcess;
  let admin = '';
  const heard: string[] = [];
  const hook = createServer((request, response) => {
    request.on('data', (data) => heard.push(String(data))).on('end', () => response.writeHead(204).end());
  });
  const asAdmin = (method: string, target: string, body?: object): Promise<HttpAnswer> =>
    node.request({
      method,
      path: target,
      headers: { authorization: `Bearer ${admin}` },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  const tokenFor = async (name: string, role: string, jobs = ''): Promise<string> => {
    const answer = await asAdmin('POST', '/v1/tokens', { name, role, jobs });
    expect(answer.status, answer.text).toBeLessThan(300);
    return JSON.parse(answer.text).token;
  };
  beforeAll(async () => {
    hook.listen(0, '127.0.0.1');
    await once(hook, 'listening');
    const { port } = hook.address() as AddressInfo;
    const flags = [fewThreads, `--webhook-endpoint=http://127.0.0.1:${port}/secret`, `--secrets-key=${secretsKey}`];
    node = await NodeProcess.start({ flags });
    const job = { name: 'guarded', schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } };
    expect((await asAdmin('POST', '/v1/jobs', job)).status).toBe(201);
    admin = await tokenFor('root', 'admin');
  });
  afterAll(async () => {
    await node?.dispose();
    hook.close();
  });

  it('the web UI requires a login, and keeps unsaved input when the token is revoked and replaced', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    const login = page.getByRole('dialog', { name: 'Log in' });
    const logIn = async (token: string): Promise<void> => {
      await login.getByLabel('Token').fill(token);
      await login.getByRole('button', { name: 'Log in' }).click();
    };
    await asAdmin('PUT', `/v1/members/${node.name}/allow`, { prefixes: ['guarded'] });
    await page.goto('/ui/jobs/guarded/edit');
    await logIn('carillon_wrong');
    await login.getByRole('alert').getByText('invalid, expired or revoked').waitFor();
    await logIn(await tokenFor('ann', 'operator'));
    await login.waitFor({ state: 'detached' });
    await page.getByRole('button', { name: 'Logged in as ann, operator' }).waitFor();
    await page.getByRole('link', { name: 'Live' }).waitFor();
    expect(await page.evaluate('document.cookie')).toBe('');

    await page.getByLabel('Owner', { exact: true }).fill('Ann');
    expect((await asAdmin('DELETE', '/v1/tokens/ann')).status).toBe(200);
    // The next request shows the login. The preview of the change may have sent one already, which blocks real clicks.
    await page.locator('.save-bar [type=submit]').dispatchEvent('click');
    await logIn(await tokenFor('ann2', 'operator'));
    await login.waitFor({ state: 'detached' });
    expect(await page.getByLabel('Owner', { exact: true }).inputValue()).toBe('Ann');
    await page.getByRole('button', { name: 'Save changes' }).click();
    await page.waitForURL('**/ui/jobs/guarded');

    await page.getByRole('button', { name: 'Logged in as ann2, operator' }).click();
    await page.getByRole('menuitem', { name: 'Log out' }).click();
    await login.waitFor();
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('has an accessible login dialog', async () => {
    const { page } = await openPage(browser, node.url);
    const found: string[] = [];
    const lookAtIt = async (what: string): Promise<void> => {
      for (const [look, options] of looks) {
        await showAs(page, options);
        found.push(...(await barriersOf(page, `${look}, ${what}`)));
      }
    };
    await page.goto('/ui/');
    const login = page.getByRole('dialog', { name: 'Log in' });
    await login.waitFor();
    await lookAtIt('empty');
    await login.getByRole('button', { name: 'Log in' }).click();
    await login.getByRole('alert').waitFor();
    await lookAtIt('refused');
    expect(found).toEqual([]);
    await page.close();
  });

  it('adds a webhook for a chat, and sends a test message with its template', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    expect((await page.request.post('/v1/login', { data: { token: admin } })).status()).toBe(200);
    await page.goto('/ui/settings#webhooks');
    const section = page.getByRole('region', { name: 'Alerts' });
    const dialog = page.getByRole('dialog');
    const press = (name: string): Promise<void> => dialog.getByRole('button', { name, exact: true }).click();
    await section.getByRole('button', { name: 'New channel' }).click();
    await dialog.getByLabel('Service').selectOption('Mattermost');
    await press('Continue');
    await dialog.getByLabel('Name').fill('ops');
    await dialog.getByLabel('Webhook URL').fill(`http://127.0.0.1:${(hook.address() as AddressInfo).port}/chat`);
    expect(await barriersOf(page, 'add webhook')).toEqual([]);
    await press('Add');
    await dialog.getByText('Added ops').waitFor();
    await press('Close');

    await section.getByRole('button', { name: 'Send a test to ops' }).click();
    await press('Send');
    await dialog.getByText('Delivered').waitFor();
    expect(JSON.parse(heard.at(-1) ?? '').attachments[0].title).toContain('This is a test of alerts');
    await press('Close');

    await chooseInMenu(page, 'ops', 'Edit');
    await dialog.getByLabel('Body').fill('{"text":{{.Oops}}}');
    await press('Save');
    await dialog.getByRole('alert').getByText('unknown field .Oops').waitFor();
    await press('Cancel');
    await chooseInMenu(page, 'ops', 'Delete');
    await press('Delete ops');
    await section.getByRole('button', { name: 'More for ops' }).waitFor({ state: 'detached' });
    await dialog.waitFor({ state: 'detached' });
    expect((await asAdmin('GET', '/v1/secrets')).text).not.toContain('webhook-ops');
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('has a settings page that can send a test notification', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    expect((await page.request.post('/v1/login', { data: { token: admin } })).status()).toBe(200);
    await page.goto('/ui/jobs');
    await page.getByRole('link', { name: 'Live' }).waitFor();
    await page.getByRole('link', { name: 'Settings' }).click();
    await page.waitForURL('**/ui/settings');
    const fill = async (open: string, values: Readonly<Record<string, string>>): Promise<void> => {
      await page.getByRole('button', { name: open }).press('Enter');
      for (const [label, value] of Object.entries(values)) await page.getByLabel(label, { exact: true }).fill(value);
      await page.keyboard.press('Enter');
    };
    const row = (name: string) => page.locator('tr').filter({ hasText: name });
    await openSettings(page, 'Tokens');
    await fill('New token', { Name: 'ci', 'Limit to jobs whose names begin with': 'shop-' });
    await page.getByLabel('Token', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Close' }).press('Enter');
    await row('ci').getByText('Names that begin with shop-').waitFor();
    await openSettings(page, 'Pools');
    await fill('New pool', { Name: 'disks', 'Concurrency limit': '0' });
    await page.getByRole('alert').waitFor();
    expect(await page.getByLabel('Name', { exact: true }).inputValue()).toBe('disks');
    await page.getByLabel('Concurrency limit').fill('3');
    await page.keyboard.press('Enter');
    await row('disks').getByText('of 3').waitFor();
    await openSettings(page, 'Calendars');
    await page.getByRole('button', { name: 'New calendar' }).click();
    await page.getByLabel('Name', { exact: true }).fill('days');
    await page.getByLabel('Days, one per line').fill('2099-12-25 Christmas Day\n');
    expect(await barriersOf(page, 'new calendar')).toEqual([]);
    await page.getByRole('button', { name: 'Save' }).click();
    await row('days').getByText('25 December').waitFor();
    await openSettings(page, 'Secrets');
    await fill('New secret', { Name: 'db', Value: 'correct horse battery' });
    await page.getByRole('button', { name: 'Save' }).click();
    await row('db').getByText('No job').waitFor();
    expect(await page.locator('main').textContent()).not.toContain('correct horse');
    await openSettings(page, 'Alerts');
    await page.getByRole('button', { name: /^Send a test/ }).press('Enter');
    await page.getByRole('button', { name: 'Send', exact: true }).press('Enter');
    await page.getByText('Delivered').waitFor();
    expect(heard.at(-1)).toContain('is a test of alerts');
    await page.getByRole('button', { name: 'Close' }).press('Enter');
    for (const [look, options] of looks) {
      await showAs(page, options);
      expect(await page.locator('main').textContent()).not.toMatch(/secret\b.*127|correct horse/);
      expect(await barriersOf(page, `settings, ${look}`)).toEqual([]);
      await takePicture(page, `settings-${look}`);
    }
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('all pages work with a token that is limited to some jobs', async () => {
    for (const name of ['shop-feed', 'shop-mail', 'other'])
      await asAdmin('POST', '/v1/jobs', {
        name,
        schedule: '@daily',
        executor: 'shell',
        executor_config: { command: 'false' },
      });
    const { page, complaints } = await openPage(browser, node.url);
    const token = await tokenFor('shop', 'operator', 'shop-');
    expect((await page.request.post('/v1/login', { data: { token } })).status()).toBe(200);
    await page.goto('/ui/problems');
    await page.getByRole('link', { name: 'Live' }).waitFor();
    await page.getByText('No problems').waitFor();
    for (const job of ['other', 'shop-feed']) await asAdmin('POST', `/v1/jobs/${job}/run?wait`);
    await page.getByRole('region', { name: 'Open problems' }).getByRole('link', { name: 'shop-feed' }).waitFor();
    const refused: string[] = [];
    page.on('response', (answer) => void (answer.status() === 403 && refused.push(answer.url())));
    for (const [name, seen] of [
      ['jobs', 'shop-mail'],
      ['problems', 'shop-feed'],
      ['jobs/shop-feed', 'Run now'],
      ['schedule', 'Due next'],
      ['nodes', 'Leader'],
    ] as const) {
      await page.goto(`/ui/${name}`);
      if (name !== 'schedule') await page.getByText(seen).first().waitFor();
      else await page.getByRole('heading', { level: 1 }).waitFor();
      expect(await page.getByText('other', { exact: true }).count(), name).toBe(0);
    }
    await page.getByRole('button', { name: 'More for n0' }).waitFor();
    expect(await page.getByRole('button', { name: /^Cordon/ }).count()).toBe(0);
    await page.goto('/ui/settings#secrets');
    await page.getByText(/^No secrets .*shop-/).waitFor();
    expect([refused, complaints]).toEqual([[], []]);
    await page.close();
  });

  it("shows a token's whole prefix", async () => {
    const { page } = await openPage(browser, node.url);
    await tokenFor('long', 'viewer', 'accounting-exports-europe-');
    const token = await tokenFor('second-admin', 'admin');
    expect((await page.request.post('/v1/login', { data: { token } })).status()).toBe(200);
    await page.goto('/ui/settings#tokens');
    const cell = page.getByRole('cell', { name: 'accounting-exports-europe-' });
    const hiddenPixels = (td: object) => Reflect.get(td, 'scrollWidth') - Reflect.get(td, 'clientWidth');
    expect(await cell.evaluate(hiddenPixels)).toBeLessThanOrEqual(0);
    await page.close();
  });

  it('offers no actions that the role does not permit', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    const token = await tokenFor('vera', 'viewer');
    expect((await page.request.post('/v1/login', { data: { token } })).status()).toBe(200);
    await page.goto('/ui/jobs/guarded');
    await page.getByRole('button', { name: 'Logged in as vera, viewer' }).waitFor();
    await page.getByRole('heading', { name: 'Definition' }).waitFor();
    const changing = /^(?:Run|Rerun|Disable|Enable|Add|Stop|Delete|Drain|Select|Undo|Restore)/;
    const offered = () => page.getByRole('main').getByRole('button', { name: changing }).allTextContents();
    expect(await offered()).toEqual([]);
    await page.goto('/ui/jobs');
    await page.getByRole('link', { name: 'guarded' }).waitFor();
    expect(await page.getByRole('checkbox').count()).toBe(0);
    expect(await offered()).toEqual([]);
    await page.goto('/ui/activity');
    await page.getByText('Job created: guarded').waitFor();
    expect([await offered(), await page.getByText('Token').count()]).toEqual([[], 0]);
    await page.goto('/ui/nodes');
    await page.getByRole('button', { name: 'n0', exact: true }).click();
    await page.getByText('No active runs').waitFor();
    await page.getByRole('button', { name: 'More for n0' }).click();
    await expect.poll(() => page.getByRole('menuitem').allTextContents()).toEqual(['View its schedule']);

    await asAdmin('POST', '/v1/schedule-pauses', { until: '2099-01-01T00:00:00Z', reason: 'Disk replacement' });
    await page.goto('/ui/problems');
    await page.getByText('root: Disk replacement').waitFor();
    await page.getByRole('button', { name: 'Logged in as vera, viewer' }).waitFor();
    expect(await page.getByRole('button', { name: /Resume|Pause schedules/ }).count()).toBe(0);
    expect(complaints).toEqual([]);
    await page.close();
  });

  it('offers no job form to viewers, and shows them the definition instead', async () => {
    const { page, complaints } = await openPage(browser, node.url);
    const token = await tokenFor('victor', 'viewer');
    expect((await page.request.post('/v1/login', { data: { token } })).status()).toBe(200);
    const logged = page.getByRole('button', { name: 'Logged in as victor, viewer' });
    await page.goto('/ui/jobs/guarded');
    await logged.waitFor();
    expect(await page.getByRole('link', { name: 'Edit' }).count()).toBe(0);
    await page.getByRole('button', { name: 'More for guarded' }).click();
    await page.getByRole('menuitem', { name: 'Activity' }).waitFor();
    expect(await page.getByRole('menuitem', { name: /Edit|Duplicate|Delete|Run|Backfill/ }).count()).toBe(0);
    await page.goto('/ui/jobs');
    await page.getByRole('link', { name: 'guarded' }).waitFor();
    await logged.waitFor();
    expect(await page.getByRole('link', { name: 'New job' }).count()).toBe(0);

    await page.goto('/ui/new');
    await page.getByRole('heading', { name: "You can't create jobs." }).waitFor();
    await page.goto('/ui/jobs/guarded/edit');
    await page.getByText('It requires the operator role for this job').waitFor();
    await page
      .getByRole('region', { name: 'Job definition' })
      .getByText(/command: .true./)
      .waitFor();
    expect(await page.getByRole('button', { name: /Save/ }).count()).toBe(0);
    expect(await barriersOf(page, 'definition')).toEqual([]);
    expect(complaints).toEqual([]);
    await page.close();
  });
});

describe('the web UI of a server that is open to the network without tokens', needsBrowser, () => {
  it('the web UI of a server that is open to the network shows a warning on each page', async () => {
    const node = await NodeProcess.start({ flags: [fewThreads] });
    try {
      const { page, complaints } = await openPage(browser, node.url);
      // The test doesn't open a port to the network. `actor.test.ts` checks when servers return this value.
      await page.route('**/v1/whoami', async (route) => {
        const response = await route.fetch();
        await route.fulfill({ json: { ...(await response.json()), open_to_network: true } });
      });
      for (const name of ['jobs', 'nodes']) {
        await page.goto(`/ui/${name}`);
        await page.getByRole('alert').getByText('Anyone who can reach this server').waitFor();
      }
      expect(complaints).toEqual([]);
      await page.unrouteAll({ behavior: 'ignoreErrors' });
      await page.close();
    } finally {
      await node.dispose();
    }
  });
});
