import type { Locator, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import type { Operations } from '../../dist/api-types.d.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { allLooks, looks, pictures, takePicture } from './support/pictures.ts';

type Agenda = Operations['GET /v1/agenda']['answer'];
type Entry = Agenda['entries'][number];

/** A Friday in Berlin, on which the jobs of a finance department run. */
const now = new Date('2027-03-26T14:32:00+01:00');

interface Example {
  readonly schedule?: string;
  readonly took?: number;
  readonly usual?: number;
  readonly after?: readonly string[];
  readonly timezone?: string;
}

const minute = 60_000;
const examples: Readonly<Record<string, Example>> = {
  'ledger-export': { schedule: '@hourly', took: 9 * minute, usual: 9 * minute },
  'vat-check': { schedule: '@hourly', took: 11_000, usual: 12_000 },
  'currency-rates': { schedule: '0 */30 * * * *', took: 4_000, usual: 4_000 },
  'dunning-letters': { schedule: '0 2 * * * *', took: 3_000, usual: 2 * minute },
  'refund-export': { schedule: '0 5 * * * *', took: 3_000 },
  'invoice-archive': { schedule: '0 10 * * * *', took: 4 * minute },
  'ledger-close-check': { schedule: '0 15 * * * *', took: 3_000 },
  'ledger-close': { schedule: '', after: ['revenue-daily', 'margin-daily'], usual: 3 * minute },
  'sales-report': { schedule: '0 0 18 * * MON-FRI', usual: 6 * minute },
  'new-york-close': { schedule: '0 0 13 * * MON-FRI', timezone: 'America/New_York', usual: 4 * minute },
};

function entryOf(time: string, state: Entry['state'], names: string, why: Partial<Entry> = {}): Entry {
  const at = new Date(`2027-03-${time.replace(' ', 'T')}:00+01:00`).toISOString();
  const jobs = names.split(' ').map((job) => {
    const { schedule = '0 0 2 * * *', timezone = '', took, usual = 3 * minute, after } = examples[job] ?? {};
    const timing = {
      job,
      at,
      schedule,
      timezone,
      tags: { role: 'batch' },
      parent_job: after?.[0] ?? '',
      ...(after === undefined ? {} : { after: { jobs: [...after], when: 'all' as const, on: 'success' as const } }),
    };
    if (state === 'upcoming') return { ...timing, usual_ms: usual };
    const run = { execution: '1-batch-2', node: 'batch-2', ...(took === undefined ? {} : { duration_ms: took }) };
    return state === 'skipped' ? timing : { ...timing, ...run };
  });
  return { at, state, count: jobs.length, jobs, ...why };
}

const earlyHours = Array.from({ length: 14 }, (_, hour) => `26 ${String(hour).padStart(2, '0')}`);

const entries: readonly Entry[] = [
  ...earlyHours.flatMap((hour) => [
    hour.endsWith('03')
      ? entryOf(`${hour}:00`, 'skipped', 'ledger-export', { explanation: 'the previous run was still active' })
      : entryOf(`${hour}:00`, 'succeeded', 'ledger-export'),
    hour.endsWith('13')
      ? entryOf(`${hour}:00`, 'skipped', 'vat-check', { pause: 'kernel update on db-4' })
      : entryOf(`${hour}:00`, 'succeeded', 'vat-check'),
    entryOf(`${hour}:30`, 'succeeded', 'currency-rates'),
  ]),
  entryOf('26 14:00', 'succeeded', 'ledger-export vat-check'),
  entryOf('26 14:02', 'failed', 'dunning-letters'),
  entryOf('26 14:05', 'failed', 'refund-export'),
  entryOf('26 14:10', 'failed', 'invoice-archive'),
  entryOf('26 14:15', 'failed', 'ledger-close-check'),
  entryOf('26 14:30', 'succeeded', 'currency-rates'),
  entryOf('26 14:44', 'upcoming', 'ledger-close'),
  entryOf('26 15:00', 'upcoming', 'ledger-export vat-check'),
  entryOf('26 15:02', 'upcoming', 'dunning-letters'),
  entryOf('26 15:30', 'upcoming', 'currency-rates'),
  entryOf('26 18:00', 'upcoming', 'sales-report new-york-close'),
  entryOf('27 02:00', 'upcoming', 'invoice-export month-compare payment-match refund-match revenue-check tax-archive'),
  entryOf('27 03:00', 'upcoming', 'ledger-export vat-check'),
];

/** Between 02:00 and 05:00, almost all nodes are busy, and one of the pools is full. */
const load = (() => {
  const steps = Array.from({ length: 288 }, (_, step) => {
    const hour = (14 + step / 12) % 24;
    return hour >= 2 && hour < 5 ? 14 - Math.floor((hour - 2) * 3) : 2 + (step % 12 < 3 ? 3 : 0);
  });
  const pool = {
    name: 'warehouse',
    size: 4,
    runs: steps.map((runs) => Math.min(4, runs >> 1)),
    waiting: steps.map((runs) => Math.max(0, (runs >> 1) - 4)),
  };
  const busy = { runs: steps, busy_nodes: steps.map((runs) => Math.min(6, runs)), pools: [pool] };
  const peak = { at: '2027-03-27T01:00:00Z', runs: 14 };
  return { from: '2027-03-26T13:00:00Z', step_seconds: 300, nodes: 8, matching_nodes: 6, ...busy, peak, slower: [] };
})();

/** Replaces the server's responses with the examples, and sets the page's clock to the time of the examples. */
async function showExamples(page: Page, all: readonly Entry[] = entries): Promise<void> {
  await page.clock.install({ time: now });
  await page.route(/\/v1\/(?:agenda|forecast)\b/, async (route) => {
    const { pathname, searchParams } = new URL(route.request().url());
    const [from, to] = ['from', 'to'].map((name) => Date.parse(searchParams.get(name) ?? ''));
    if (pathname.endsWith('agenda')) {
      const isAsked = ({ at }: Entry): boolean => Date.parse(at) >= (from ?? 0) && Date.parse(at) < (to ?? 0);
      await route.fulfill({ json: { hidden: 2, incomplete: false, entries: all.filter(isAsked) } });
    } else {
      await route.fulfill({ json: load });
    }
  });
}

/** Returns the section of the first hour with this heading. */
const hourOf = (page: Page, name: string): Locator =>
  page
    .locator('section')
    .filter({ has: page.getByRole('heading', { name, level: 3 }) })
    .first();

describe('the Schedule page', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const ask = async (method: string, path: string, body?: object): Promise<unknown> =>
    JSON.parse((await node().request({ method, path, ...(body && { body: JSON.stringify(body) }) })).text);

  it('filters by team on the server, and remembers the team', async () => {
    const schedule = '0 30 3 * * *';
    await create({ name: 'ledger', schedule, owner: 'Finance' }, { name: 'feed', schedule, owner: 'Media' });
    await visit('/ui/schedule', async (page) => {
      const link = (name: string) => page.getByRole('link', { name, exact: true }).first();
      await link('feed').waitFor();
      await page.locator('.chip').filter({ hasText: 'Owner' }).click();
      const isFiltered = (url: string): boolean => url.includes('/v1/agenda') && url.includes('owner=Finance');
      const filtered = page.waitForRequest((request) => isFiltered(request.url()));
      await page.getByRole('menuitem', { name: 'Finance' }).click();
      await filtered;
      await link('feed').waitFor({ state: 'detached' });
      await link('ledger').waitFor();
      await page.goto('/ui/schedule');
      await page.waitForURL('**/ui/schedule?owner=Finance');
      await link('ledger').waitFor();
      expect(await link('feed').count()).toBe(0);
    });
  });

  it('folds jobs that run hourly into one row, and finds a job by a part of its name', async () => {
    await create({ name: 'each-hour', schedule: '@hourly' }, { name: 'as-often', schedule: '@hourly' });
    await visit('/ui/schedule', async (page) => {
      await page.getByText('2 frequent jobs').waitFor();
      await page.keyboard.press('/');
      await page.keyboard.type('hour');
      const link = page.getByRole('link', { name: 'each-hour' });
      await page.getByText('1 frequent job').waitFor();
      expect(await link.count()).toBe(0);
      await page.getByText('1 frequent job').click();
      await link.waitFor();
      expect(await barriersOf(page, 'frequent jobs')).toEqual([]);
    });
  });

  it('shows pauses, and the runs that they prevent', async () => {
    await create({ name: 'each-second', schedule: '* * * * * *' }, { name: 'daily', schedule: '0 30 3 * * *' });
    const pause = { until: '2099-01-01T00:00:00Z', reason: 'Disk replacement' };
    const { id } = (await ask('POST', '/v1/schedule-pauses', pause)) as { id: string };
    await waitUntil(
      async () => JSON.stringify(await ask('GET', '/v1/launches?state=skipped')).includes('Disk replacement'),
      { what: 'a skipped run' },
    );
    await visit('/ui/schedule', async (page) => {
      await page.getByRole('listitem').filter({ hasText: 'daily' }).getByText('Paused until').first().waitFor();
      await page.getByText('1 job that runs every few minutes is hidden').waitFor();
      await page.getByRole('button', { name: 'Show', exact: true }).click();
      await page.getByRole('button', { name: 'Hide jobs that run every few minutes' }).waitFor();
      await page.getByRole('button', { name: 'Show all runs' }).click();
      await takePicture(page, 'schedule-paused-wide-light');
      await page
        .getByText(/^Disk replacement\. \d+ runs? skipped$/)
        .first()
        .waitFor();
      expect(await barriersOf(page, 'paused schedule')).toEqual([]);
    });
    await ask('DELETE', `/v1/schedule-pauses/${id}`);
  });

  // These tests run last, because the browser keeps the clock of the examples.
  it('shows past and upcoming runs by hour, and the load of the nodes and pools', async () => {
    for (const [look, options] of pictures === undefined ? looks : allLooks) {
      await visit(
        '/ui/jobs',
        async (page) => {
          await showExamples(page);
          await page.goto('/ui/schedule');
          await page.getByText('Expected load').click();
          await page.getByRole('img', { name: /^Active runs in the next 24 hours. Peak of 14 at Sat 02:00/ }).waitFor();
          await page.getByRole('heading', { name: 'Today, Friday 26 March' }).waitFor();
          await page.getByText("49 runs earlier today, of which 6 failed or didn't start").waitFor();
          await page.locator('.figures').getByText('15 runs').waitFor();
          await page.getByText('Sat 02:00–03:00').waitFor();
          const bar = await hourOf(page, '18:00').locator('.lane > i').first().getAttribute('style');
          expect(bar, 'four of 25 hours after 14:00, for six minutes').toMatch(/left: 16%; width: 0\.4/);
          const current = hourOf(page, '14:00');
          await current.getByText('After revenue-daily and margin-daily').waitFor();
          await page.getByRole('heading', { name: 'Saturday 27 March' }).waitFor();
          await takePicture(page, `agenda-${look}`);
          expect(await barriersOf(page, 'schedule')).toEqual([]);
          await page.getByLabel('Load of').selectOption('Busy nodes');
          await page.getByText(/^Peak of 6 of 6 at/).waitFor();
          await page.getByLabel('Load of').selectOption('Pool warehouse');
          await page.getByText(/^Peak of 4 of 4 at .*, up to 3 runs waiting$/).waitFor();

          await page.getByRole('button', { name: 'Show all runs' }).press('Enter');
          await current.getByText('No runs until 14:30').waitFor();
          await current.getByText('Now', { exact: true }).waitFor();
          await current.getByText('4 jobs failed').click();
          await current.getByRole('link', { name: 'ledger-close-check' }).waitFor();
          expect(await barriersOf(page, 'whole schedule')).toEqual([]);
          await page.getByText('The previous run was still active').waitFor();
          await page.getByText('Kernel update on db-4. 1 run skipped').waitFor();
          await hourOf(page, '03:00').getByText('currency-rates').waitFor();
          await page.getByLabel('From').selectOption('18:00');
          await page.getByLabel('To', { exact: true }).selectOption('19:00');
          // The page updates the rows later than the filters.
          await expect.poll(() => page.getByRole('heading', { level: 3 }).count()).toBe(1);
          await hourOf(page, '18:00').getByText('Weekdays').or(page.getByText('New York time')).first().waitFor();
          await page.getByLabel('From').selectOption('20:00');
          await page.getByLabel('To', { exact: true }).selectOption('21:00');
          await page.getByText('Nothing due in these hours').waitFor();
          expect(new URL(page.url()).search).toContain('from=20%3A00&to=21%3A00');
        },
        options,
      );
    }
  });

  it('responds quickly with 100,000 jobs, because it renders only a few rows per hour', async () => {
    const busy = Array.from({ length: 34 * 60 }, (_, at) => {
      const atMs = now.getTime() + at * minute;
      const [first] = entryOf('26 15:00', 'upcoming', 'ledger-export').jobs;
      const time = new Date(atMs).toISOString();
      return {
        at: time,
        state: 'upcoming' as const,
        count: 70,
        jobs: first === undefined ? [] : [{ ...first, at: time }],
      };
    });
    await visit('/ui/jobs', async (page) => {
      await showExamples(page, busy);
      await page.goto('/ui/schedule');
      const next = hourOf(page, '15:00');
      await next.getByRole('button', { name: 'Show all 4,200 runs' }).waitFor();
      expect(await page.getByRole('listitem').count()).toBeLessThan(34 * 22);
      await next.getByRole('button', { name: 'Show all 4,200 runs' }).press('Enter');
      expect(await next.getByRole('listitem').count()).toBe(60);
    });
  });
});
