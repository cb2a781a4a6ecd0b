import { describe, expect, it } from 'vitest';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { looks, takePicture } from './support/pictures.ts';

describe('the page that explains a run', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const ask = async (method: string, path: string, body?: object): Promise<unknown> =>
    JSON.parse((await node().request({ method, path, ...(body && { body: JSON.stringify(body) }) })).text);

  it('explains why a run was skipped, and links to the due times before and after it', async () => {
    await create({ name: 'each-second', schedule: '* * * * * *' });
    await ask('POST', '/v1/schedule-pauses', { until: '2099-01-01T00:00:00Z', reason: 'Disk replacement' });
    const skipped = '/v1/executions?job=each-second&state=skipped';
    await waitUntil(async () => JSON.stringify(await ask('GET', skipped)).includes('paused'), {
      what: 'a skipped run',
    });
    for (const [look, options] of looks) {
      await visit(
        '/ui/jobs/each-second',
        async (page) => {
          await page.getByRole('link', { name: /^Skipped/ }).press('Enter');
          await page.getByRole('heading', { name: /^Why didn't each-second run at .*\?$/ }).waitFor();
          await page.getByRole('heading', { name: /^Skipped: .*paused/ }).waitFor();
          const facts = page.getByRole('main').getByRole('listitem');
          await facts
            .filter({ hasText: /Pause.*Disk replacement/ })
            .first()
            .waitFor();
          expect(await barriersOf(page, 'why')).toEqual([]);
          await takePicture(page, `why-${look}`);
          const { search } = new URL(page.url());
          const time = page.getByLabel(/^Scheduled time/);
          const shownTime = await time.inputValue();
          await facts.filter({ hasText: 'Next run' }).getByRole('link').press('Enter');
          await page.waitForURL((url) => url.search !== search);
          // The form is replaced when the response arrives.
          await waitUntil(async () => (await time.inputValue()) !== shownTime, { what: 'the next run is explained' });
          await time.fill('2020-01-01T03:00:00');
          await time.press('Enter');
          await page.getByRole('heading', { name: /^The job didn't exist yet/ }).waitFor();
        },
        options,
      );
    }
  });

  it('asks before it runs a skipped time, and no longer offers that after the run has succeeded', async () => {
    await create({ name: 'skipped-often', schedule: '* * * * * *' });
    await ask('POST', '/v1/schedule-pauses', { until: '2099-01-01T00:00:00Z', selector: { names: ['skipped-often'] } });
    const times = async (): Promise<readonly { readonly time: string; readonly state: string }[]> => {
      const from = new Date(Date.now() - 600_000).toISOString();
      const { text } = await node().request({ method: 'GET', path: `/v1/jobs/skipped-often/backfill?from=${from}` });
      return JSON.parse(text).due_times;
    };
    const skipped = async () => (await times()).filter(({ state }) => state === 'skipped');
    await waitUntil(async () => (await skipped()).length >= 2, { what: 'two skipped runs' });
    const at = (await skipped())[0]?.time ?? '';
    const stateOfTime = async () => (await times()).find(({ time }) => time === at)?.state;
    const path = `/ui/jobs/skipped-often/why?at=${encodeURIComponent(at)}`;
    await visit(path, async (page) => {
      await page.getByRole('button', { name: /^Run for / }).click();
      const confirm = page.getByRole('dialog').getByRole('button', { name: 'Backfill 1 run' });
      await confirm.waitFor();
      expect(await stateOfTime()).toBe('skipped');
      await confirm.click();
      await waitUntil(async () => (await stateOfTime()) === 'succeeded', { what: 'the backfill has succeeded' });
      await page.goto(path);
      await page.getByRole('heading', { name: /^Skipped: .* succeeded at / }).waitFor();
      expect(await page.getByRole('button', { name: /^Run for / }).count()).toBe(0);
    });
  });

  it('explains why a manual run started, and links to the runs before and after it', async () => {
    await create({ name: 'report', schedule: '0 0 3 * * *', timezone: 'Europe/Berlin' });
    for (const _ of [1, 2]) await ask('POST', '/v1/jobs/report/run?wait');
    const [latest, earlier] = (await ask('GET', '/v1/jobs/report/executions')) as readonly { readonly id: string }[];
    for (const [look, options] of looks) {
      await visit(
        '/ui/jobs/report',
        async (page) => {
          await page.goto(`/ui/jobs/report/runs/${latest?.id}`);
          await page.getByTitle('Why did it run?').press('Enter');
          await page.getByRole('heading', { name: /^Why did report run at / }).waitFor();
          await page.getByRole('heading', { name: /^Succeeded on / }).waitFor();
          const facts = page.getByRole('region', { name: 'Answer' }).getByRole('listitem');
          await facts.filter({ hasText: 'Definition' }).getByRole('link', { name: 'History' }).waitFor();
          await facts
            .last()
            .filter({ hasText: 'Run' })
            .getByRole('link', { name: /^Succeeded on / })
            .waitFor();
          expect(await barriersOf(page, 'why it ran')).toEqual([]);
          await takePicture(page, `why-ran-${look}`);

          const around = page.getByRole('region', { name: 'Around this time' });
          await around.getByRole('row').filter({ hasText: 'Due' }).first().waitFor();
          await around.getByRole('link', { name: 'Succeeded' }).first().press('Enter');
          await page.waitForURL(`**/ui/jobs/report/runs/${earlier?.id}`);
        },
        options,
      );
    }
  });
});
