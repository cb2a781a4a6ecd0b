import { expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

const names = Array.from({ length: 300 }, (_, index) => `web${index + 1}`);
const line = { path: '/etc/cron.d/app', line: 3, schedule: '0 3 * * *', user: 'root', has_password: false, jobs: [] };
/** The report of 300 hosts with the same crontab. */
const report = {
  hosts: names.map((node) => ({ node, state: 'cron', problem: '', lines: { ready: 1, dead: 1 } })),
  lines: [
    {
      ...line,
      state: 'ready',
      command: 'report --password=***',
      has_password: true,
      reason: '',
      hash: 'a',
      hosts: names,
    },
    { ...line, state: 'dead', command: '<b>/srv/gone</b>', reason: 'no such program', hash: 'b', hosts: names },
  ],
  notes: [],
  timers: [{ text: 'logrotate', hosts: names }],
  cron_jobs: [],
};

const { node, visit } = startInterface();

it('the page Crontabs groups the lines and hosts of a large fleet', needsBrowser, async () => {
  await visit('/ui/', async (page) => {
    await page.route('**/v1/crontabs*', (route) => route.fulfill({ json: report }));
    await page.goto('/ui/crontabs');
    await page.getByRole('heading', { name: 'Can move to Carillon: 300' }).waitFor();
    await page.getByRole('cell', { name: 'web1, web2, web3 and 297 more' }).waitFor();
    await page.getByRole('cell', { name: '<b>/srv/gone</b>' }).waitFor();
    expect(await page.locator('tbody tr').count()).toBe(3);
    expect(await barriersOf(page, 'crontabs')).toEqual([]);
    await takePicture(page, 'crontabs');
  });
});

it('the page Nodes only links to the crontabs if the user may read them', needsBrowser, async () => {
  const ask = async (method: string, path: string, body: object): Promise<{ readonly token: string }> =>
    JSON.parse((await node().requestAsOwner({ method, path, body: JSON.stringify(body) })).text);
  const tokens: string[] = [];
  for (const role of ['admin', 'viewer']) tokens.push((await ask('POST', '/v1/tokens', { name: role, role })).token);
  const links: number[] = [];
  for (const token of tokens)
    await visit('/ui/docs/reference/limits', async (page) => {
      await page.route('**/v1/nodes?*', async (route) => {
        const response = await route.fetch();
        const list: { readonly totals: object } = await response.json();
        const json = { ...list, totals: { ...list.totals, with_crontabs: 1 } };
        await route.fulfill({ response, json });
      });
      await page.request.post('/v1/login', { data: { token } });
      await page.goto('/ui/nodes');
      await page.getByRole('rowgroup', { name: 'Servers' }).waitFor();
      await page.getByRole('button', { name: /^Logged in as/ }).waitFor();
      links.push(await page.getByRole('link', { name: 'Crontabs' }).count());
    });
  expect(links).toEqual([1, 0]);
});
