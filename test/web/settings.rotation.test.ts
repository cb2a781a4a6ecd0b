import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { looks, takePicture } from './support/pictures.ts';
import { chooseInMenu, openSettings } from './support/rows.ts';

const eventOf = (date: string, summary: string, ...lines: readonly string[]): readonly string[] => [
  'BEGIN:VEVENT',
  `DTSTART;VALUE=DATE:${date}`,
  `SUMMARY:${summary}`,
  ...lines,
  'END:VEVENT',
];
const calendar = ['BEGIN:VCALENDAR', 'VERSION:2.0', ...eventOf('20990106', 'Dreikönigstag')];
const holidays = [
  ...calendar,
  ...eventOf('20990510', "Mother's Day", 'DESCRIPTION:Observance'),
  ...eventOf('20991225', 'Erster Weihnachts', ' feiertag'),
  'END:VCALENDAR',
  '',
].join('\r\n');

describe('the Settings page', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const ask = async (method: string, path: string, body?: object): Promise<unknown> =>
    JSON.parse((await node().requestAsOwner({ method, path, ...(body && { body: JSON.stringify(body) }) })).text);
  const choose = (page: Page, name: string, buffer: Buffer): Promise<void> =>
    page.getByLabel('Calendar file').setInputFiles({ name, mimeType: 'text/calendar', buffer });

  it('reads the days of a calendar from a file, shows them, and saves them', async () => {
    await visit('/ui/settings#calendars', async (page) => {
      await page.getByRole('button', { name: 'New calendar' }).click();
      const dialog = page.getByRole('dialog', { name: 'New calendar' });
      const days = dialog.getByLabel('Days, one per line');
      await dialog.getByLabel('Name', { exact: true }).fill('holidays');
      await days.fill('2099-01-01 New Year');
      // Encoded in Latin-1, as old Windows programs do.
      await choose(page, 'holidays.ics', Buffer.from(holidays, 'latin1'));
      await dialog.getByText('2 days in holidays.ics').waitFor();
      expect(await days.inputValue()).toBe('2099-01-06 Dreikönigstag\n2099-12-25 Erster Weihnachtsfeiertag');
      await dialog.getByText("Left out, because they aren't days off: Mother's Day").waitFor();
      expect(await barriersOf(page, 'calendar file')).toEqual([]);
      await takePicture(page, 'calendar-file-wide-light');
      await dialog.getByRole('button', { name: 'Include' }).press('Enter');
      await dialog.getByText('3 days in holidays.ics').waitFor();
      await dialog.getByRole('button', { name: 'Keep them too' }).press('Enter');
      const all = await days.inputValue();
      expect(all.split('\n')).toHaveLength(4);

      // An invalid file changes nothing.
      await choose(page, 'cut.ics', Buffer.from(holidays.slice(0, 100)));
      await dialog
        .getByRole('alert')
        .filter({ hasText: /^cut\.ics: .*the file may be truncated/ })
        .waitFor();
      expect(await days.inputValue()).toBe(all);
      await dialog.getByRole('button', { name: 'Save' }).press('Enter');
      await page.getByRole('row').filter({ hasText: 'holidays' }).getByText('1 January 2099, 6 January 2099').waitFor();
    });
    expect(await ask('GET', '/v1/calendars')).toMatchObject([
      { name: 'holidays', days: { '2099-01-06': 'Dreikönigstag', '2099-05-10': "Mother's Day" } },
    ]);
  });

  it('adds a daily summary, and shows the message when it is sent now', async () => {
    const chat = createServer((_, response) => response.end('ok'));
    await new Promise<void>((resolve) => chat.listen(0, '127.0.0.1', resolve));
    const to = `slack:http://127.0.0.1:${(chat.address() as AddressInfo).port}/`;
    await visit('/ui/settings#alerts', async (page) => {
      await page.getByRole('button', { name: 'New summary' }).click();
      const form = page.getByRole('dialog', { name: 'New summary' });
      await form.getByLabel('Name', { exact: true }).fill('night');
      await form.getByLabel('To', { exact: true }).fill(to);
      expect(await barriersOf(page, 'summary')).toEqual([]);
      await form.getByRole('button', { name: 'Save' }).press('Enter');
      await page.getByRole('button', { name: 'Send now night' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Send' }).press('Enter');
      await page
        .getByRole('status')
        .getByText(/^Delivered:\s+Carillon: /)
        .waitFor();
    });
    chat.close();
    expect(await ask('GET', '/v1/summaries')).toMatchObject([{ name: 'night', at: '07:30', since: '18:00', to: [to] }]);
  });

  it('refuses a new entry with an existing name, and leaves the existing one unchanged', async () => {
    const webhook = { url: `${node().url}/\${secret.webhook-ops}` };
    await ask('PUT', '/v1/secrets/webhook-ops', { value: 'first-value' });
    await ask('PUT', '/v1/webhooks/ops', webhook);
    await ask('PUT', '/v1/secrets/webhook-github', { value: 'of-a-job' });
    await ask('PUT', '/v1/calendars/bridge-days', { days: ['2099-05-15', '2099-05-16'] });
    await ask('PUT', '/v1/pools/database', { size: 3 });
    await ask('PUT', '/v1/vars/region', { value: 'eu' });
    const entries = ['secrets', 'webhooks', 'calendars', 'pools', 'vars'];
    const stored = (): Promise<unknown[]> => Promise.all(entries.map((each) => ask('GET', `/v1/${each}`)));
    const before = await stored();
    await visit('/ui/settings#secrets', async (page) => {
      const dialog = page.getByRole('dialog');
      const isRefused = async (kind: string, button: string, values: Readonly<Record<string, string>>) => {
        for (const [label, value] of Object.entries(values))
          await dialog.getByLabel(label, { exact: true }).fill(value);
        await dialog.getByRole('button', { name: button, exact: true }).click();
        await dialog.getByText(new RegExp(`A ${kind} with this name.* already exists`)).waitFor();
        await dialog.getByRole('button', { name: 'Cancel' }).click();
      };
      await page.getByRole('button', { name: 'New secret' }).click();
      await isRefused('secret', 'Save', { Name: 'webhook-ops', Value: 'second-value' });
      await openSettings(page, 'Variables');
      await page.getByRole('button', { name: 'New variable' }).click();
      await isRefused('variable', 'Save', { Name: 'region', Value: 'us' });
      await openSettings(page, 'Calendars');
      await page.getByRole('button', { name: 'New calendar' }).click();
      await isRefused('calendar', 'Save', { Name: 'bridge-days', 'Days, one per line': '2099-12-24' });
      await openSettings(page, 'Pools');
      await page.getByRole('button', { name: 'New pool' }).click();
      await isRefused('pool', 'Save', { Name: 'database', 'Concurrency limit': '1' });
      await openSettings(page, 'Alerts');
      await page.getByRole('button', { name: 'New channel' }).click();
      await dialog.getByRole('button', { name: 'Continue' }).click();
      await isRefused('channel', 'Add', { Name: 'ops', 'Webhook URL': `${node().url}/second-value` });
      await page.getByRole('button', { name: 'New channel' }).click();
      await dialog.getByRole('button', { name: 'Continue' }).click();
      await dialog.getByLabel('Name', { exact: true }).fill('github');
      await dialog.getByLabel('Webhook URL').fill(`${node().url}/second-value`);
      await dialog.getByRole('button', { name: 'Add', exact: true }).click();
      await dialog.getByText('the secret webhook-github, already exists').waitFor();
    });
    expect(await stored()).toEqual(before);
  });

  it('does not overwrite changes that someone else has made to a webhook since the dialog was opened', async () => {
    const path = '/v1/webhooks/shared';
    const webhook = { url: `${node().url}/first`, headers: ['X-Team: ops'], body: '{}', accepted: '' };
    const stored = async (): Promise<unknown> =>
      ((await ask('GET', '/v1/webhooks')) as { name: string }[]).find(({ name }) => name === 'shared');
    expect(await ask('PUT', path, webhook)).toMatchObject(webhook);
    await visit('/ui/settings#webhooks', async (page) => {
      const dialog = page.getByRole('dialog');
      const save = dialog.getByRole('button', { name: 'Save' });
      const edit = async (body: string): Promise<void> => {
        await chooseInMenu(page, 'shared', 'Edit');
        await dialog.getByLabel('Body').fill(body);
      };
      await edit('{"text":"own change"}');
      await save.click();
      await dialog.waitFor({ state: 'detached' });
      expect(await stored()).toMatchObject({ ...webhook, body: '{"text":"own change"}' });
      await page.reload();
      await edit('{"text":"later"}');
      const changed = { ...webhook, url: `${node().url}/second` };
      await ask('PUT', path, changed);
      await save.click();
      await dialog.getByText('This webhook was changed in the meantime. Reload the page.').waitFor();
      expect(await stored()).toMatchObject(changed);
    });
  });

  it('does not remove days that someone else has added to a calendar since the dialog was opened', async () => {
    const path = '/v1/calendars/shared-days';
    const stored = async (): Promise<unknown> =>
      ((await ask('GET', '/v1/calendars')) as { name: string }[]).find(({ name }) => name === 'shared-days');
    await ask('PUT', path, { days: ['2099-12-25'] });
    await visit('/ui/settings#calendars', async (page) => {
      const dialog = page.getByRole('dialog');
      const edit = page.getByRole('button', { name: 'Edit shared-days' });
      const save = async (days: string): Promise<void> => {
        await dialog.getByLabel('Days, one per line').fill(days);
        await dialog.getByRole('button', { name: 'Save' }).click();
      };
      await edit.click();
      await save('2099-12-25\n2099-12-26');
      await dialog.waitFor({ state: 'detached' });
      await page.getByText('25 December 2099, 26 December 2099').waitFor();
      await edit.click();
      await dialog.waitFor();
      await ask('PUT', path, { days: ['2099-12-24', '2099-12-25', '2099-12-26'] });
      await save('2099-12-25\n2099-12-26\n2100-01-02');
      await dialog.getByText('This calendar was changed in the meantime. Reload the page.').waitFor();
    });
    expect(await stored()).toMatchObject({ days: { '2099-12-24': '', '2099-12-25': '', '2099-12-26': '' } });
  });

  it('a secret with several lines is stored completely', async () => {
    const key = '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXkt\n-----END OPENSSH PRIVATE KEY-----\n';
    await visit('/ui/settings#secrets', async (page) => {
      await page.getByRole('button', { name: 'New secret' }).click();
      await page.getByLabel('Name', { exact: true }).fill('deploy-key');
      await page.getByLabel('Value', { exact: true }).fill(key);
      const saved = page.waitForRequest((request) => request.method() === 'PUT');
      await page.getByRole('button', { name: 'Save' }).click();
      expect((await saved).postDataJSON()).toEqual({ value: key });
      await page.getByRole('row').filter({ hasText: 'deploy-key' }).waitFor();
    });
  });

  it("says why a secret can't be deleted, even if its job is newer than the page", async () => {
    await ask('PUT', '/v1/secrets/db', { value: 'long enough' });
    await visit('/ui/settings#secrets', async (page) => {
      await page.getByRole('button', { name: 'More for db' }).click();
      await create({ name: 'needs-db', env_secrets: { DB: 'db' } });
      await page.getByRole('menuitem', { name: 'Delete…' }).click();
      await page.getByRole('dialog').getByText('Used by: needs-db').waitFor();
      expect(await page.getByRole('button', { name: 'Delete db' }).isDisabled()).toBe(true);
    });
  });

  it('shows a new token until the user closes it, with a button to copy it', async () => {
    for (const [look, options] of looks) {
      await visit(
        '/ui/settings#tokens',
        async (page) => {
          await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
          await page.getByRole('button', { name: 'New token' }).click();
          await page.getByLabel('Name', { exact: true }).fill(`ci-${look}`);
          await page.keyboard.press('Enter');
          const token = page.getByLabel('Token', { exact: true });
          await token.waitFor();
          await page.keyboard.press('Escape');
          await page.mouse.click(5, 5);
          expect(await token.inputValue()).toMatch(/^carillon_\w+$/);
          expect(await barriersOf(page, 'new token')).toEqual([]);
          await takePicture(page, `new-token-${look}`);
          await page.getByRole('button', { name: 'Copy' }).press('Enter');
          await page.getByRole('button', { name: 'Copied' }).waitFor();
          expect(await page.evaluate('navigator.clipboard.readText()')).toBe(await token.inputValue());
          await page.getByRole('button', { name: 'Close' }).press('Enter');
          await token.waitFor({ state: 'detached' });
        },
        options,
      );
    }
  });

  it('changes some defaults of the cluster, or all to the recommended values', async () => {
    await visit('/ui/settings', async (page) => {
      const save = page.getByRole('button', { name: 'Save changes' });
      await page.getByLabel('Time zone').selectOption('Asia/Tokyo');
      await page.getByLabel('When clocks change').selectOption('wall_clock');
      await save.click();
      await expect
        .poll(() => ask('GET', '/v1/settings'))
        .toMatchObject({ timezone: 'Asia/Tokyo', clock_change: 'wall_clock' });
      await page.reload();
      await page.getByText('Recommended: run once.').waitFor();
      expect(await barriersOf(page, 'cluster')).toEqual([]);
      await page.getByRole('button', { name: 'Use recommended values' }).click();
      await save.click();
      await expect
        .poll(() => ask('GET', '/v1/settings'))
        .toMatchObject({
          timezone: 'Asia/Tokyo',
          untagged_jobs: 'all',
          clock_change: 'once',
          catchup_window: 'half_interval',
        });
    });
  });

  it('the Settings page has no forms for users who are only allowed to read', async () => {
    await ask('PUT', '/v1/calendars/closing', { days: ['2099-12-31'] });
    await ask('PUT', '/v1/webhooks/ops-chat', { url: 'https://chat.example/hooks/secret-part' });
    await ask('PUT', '/v1/summaries/morning', { at: '07:30', to: ['mail:ops@example.com'] });
    const { token } = (await ask('POST', '/v1/tokens', { name: 'vera', role: 'viewer' })) as { token: string };
    await visit('/ui/settings#cluster', async (page) => {
      expect((await page.request.post('/v1/login', { data: { token } })).status()).toBe(200);
      await page.reload();
      await page.getByRole('button', { name: 'Logged in as vera, viewer' }).waitFor();
      for (const [section, text] of [
        ['Cluster', 'Run on every node'],
        ['Calendars', 'closing'],
        ['Alerts', 'https://chat.example'],
        ['Alerts', 'ops@example.com'],
        ['Tokens', 'vera'],
      ] as const) {
        await openSettings(page, section);
        await page.getByRole('region', { name: section }).getByText(text).waitFor();
        await page.getByText('requires the role').waitFor({ state: 'detached' });
        expect(await page.getByRole('main').locator('button, select, input').count(), section).toBe(0);
        expect(await barriersOf(page, `${section} for a viewer`)).toEqual([]);
      }
    });
  });
});
