import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { open } from './support/job-form.ts';
import { looks, takePicture } from './support/pictures.ts';

describe('the dialogs to run a job with options and to backfill it', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const get = async (path: string) => JSON.parse((await node().request({ method: 'GET', path })).text);
  const runsOf = (
    job: string,
  ): Promise<readonly { readonly id: string; readonly input: unknown; readonly node_name: string }[]> =>
    get(`/v1/jobs/${job}/executions`);

  it.each(looks)(
    'rerun a job with other parameters, and backfill due times with parameters that depend on them: %s',
    async (look, options) => {
      const job = `load-${look}`;
      const params = [
        { name: 'day', help: 'The day to load' },
        { name: 'table', default: 'all', choices: ['all', 'users'], required: true },
      ];
      const command = 'echo "$PARAM_TABLE of <$PARAM_DAY>"';
      await create({ name: job, params, schedule: '0 0 6 * * *', executor_config: { command, shell: 'true' } });
      await visit(
        `/ui/jobs/${job}`,
        async (page) => {
          const choose = async (item: string): Promise<void> => {
            await page.getByRole('button', { name: `More for ${job}` }).click();
            await page.getByRole('menuitem', { name: item }).click();
          };
          await choose('Run with options…');
          const dialog = page.getByRole('dialog', { name: job });
          const day = dialog.getByRole('textbox', { name: 'day' });
          await day.fill('<b>1');
          await dialog.getByRole('combobox', { name: 'table' }).selectOption('users');
          expect(await barriersOf(page, 'run with')).toEqual([]);
          await takePicture(page, `run-with-${look}`);
          await dialog.getByRole('button', { name: 'Run', exact: true }).click();
          await page.getByText('users of <<b>1>').first().waitFor();

          await page.goto(`/ui/jobs/${job}?with=${(await runsOf(job))[0]?.id}`);
          expect(await day.inputValue()).toBe('<b>1');
          await dialog.getByText('Command', { exact: true }).click();
          await dialog.getByRole('textbox', { name: 'Command' }).fill('echo "another $PARAM_DAY"');
          await dialog.getByText('Run on', { exact: true }).click();
          await dialog.getByRole('combobox', { name: 'Run on' }).selectOption(node().name);
          await day.press('Control+Enter');
          await page.getByText('another <b>1').first().waitFor();
          const given = { params: { day: '<b>1', table: 'users' } };
          const runs = await runsOf(job);
          const chosen = { command: 'echo "another $PARAM_DAY"', node: node().name };
          expect(runs.map(({ input }) => input)).toEqual([{ ...given, ...chosen }, given]);
          expect(runs[0]?.node_name).toBe(node().name);

          await choose('Backfill…');
          await dialog.getByLabel('From').fill('2025-12-01');
          await dialog.getByLabel('To', { exact: true }).fill('2025-12-03');
          await dialog.getByText('Without success (3)').waitFor();
          await dialog.getByRole('combobox', { name: 'Source of day' }).selectOption('Day before the scheduled time');
          await dialog.getByRole('combobox', { name: 'Value of table' }).selectOption('users');
          await dialog.getByText('day=2025-12-01').waitFor();
          await dialog.getByRole('checkbox').first().uncheck();
          expect(await barriersOf(page, 'past due times')).toEqual([]);
          await takePicture(page, `run-with-past-${look}`);
          await dialog.getByRole('button', { name: 'Backfill 2 runs' }).click();
          await expect
            .poll(async () => (await runsOf(job)).slice(0, -2).map(({ input }) => input))
            .toEqual(['2025-12-02', '2025-12-01'].map((date) => ({ params: { day: date, table: 'users' } })));
        },
        options,
      );
    },
  );

  it('a run can be repeated with its parameters, even if there are many newer runs', async () => {
    const executor_config = { command: 'echo "day <$PARAM_DAY>"', shell: 'true' };
    await create({ name: 'often', params: [{ name: 'day', default: 'today' }], executor_config });
    const run = (body: object) =>
      node().request({ method: 'POST', path: '/v1/jobs/often/run?wait', body: JSON.stringify(body) });
    await run({ params: { day: 'monday' } });
    const [first] = await runsOf('often');
    for (let newer = 0; newer < 61; newer += 1) await run({});
    await visit(`/ui/jobs/often?run=${first?.id}`, async (page) => {
      await page.getByText('day <monday>').waitFor();
      await page.goto(`/ui/jobs/often?with=${first?.id}`);
      const day = page.getByRole('dialog').getByRole('textbox', { name: 'day' });
      expect(await day.inputValue()).toBe('monday');
      await page.goto('/ui/jobs/often?with=1763728200000000000-gone');
      await page.getByRole('alert').getByText('This run is no longer stored.').waitFor();
    });
  });

  it('a run can be planned for a later time, and cancelled on the page of the job', async () => {
    await create({ name: 'later', params: [{ name: 'day' }] });
    for (const [look, options] of looks) {
      await visit(
        '/ui/jobs/later?with=',
        async (page) => {
          const dialog = page.getByRole('dialog', { name: 'Run later with options' });
          await dialog.getByRole('textbox', { name: 'day' }).fill('monday');
          await dialog.getByText('Later', { exact: true }).click();
          await dialog.getByLabel('Start time').fill('2099-01-01T22:00');
          expect(await barriersOf(page, 'later')).toEqual([]);
          await takePicture(page, `run-later-${look}`);
          await dialog.getByRole('button', { name: 'Plan run' }).press('Enter');
          const planned = page.getByRole('region', { name: 'Planned runs' });
          await planned.getByText('1 Jan 2099, 22:00').first().waitFor();
          await planned.getByText('day=monday').waitFor();
          expect(await barriersOf(page, 'planned')).toEqual([]);
          await takePicture(page, `planned-${look}`);
          await planned.getByRole('button', { name: /^Cancel/ }).press('Enter');
          await page.getByRole('button', { name: 'Cancel run' }).click();
          await planned.getByText('No run is planned for later').waitFor();
        },
        options,
      );
    }
    expect(await runsOf('later')).toEqual([]);
  });

  it('while the due times of a new period are loading, no backfill of the previous period can start', async () => {
    await create({ name: 'exports', schedule: '0 0 6 * * *' });
    await visit('/ui/jobs/exports?backfill', async (page) => {
      const dialog = page.getByRole('dialog');
      const backfill = dialog.getByRole('button', { name: /^Backfill \d runs?$/ });
      await dialog.getByLabel('From').fill('2025-12-01');
      await dialog.getByLabel('To', { exact: true }).fill('2025-12-03');
      await dialog.getByRole('button', { name: 'Backfill 3 runs' }).waitFor();
      expect(await backfill.isEnabled()).toBe(true);
      let answer = (): void => undefined;
      const isAnswered = new Promise<void>((resolve) => (answer = resolve));
      await page.route('**/backfill?*from=2025-12-03*', async (route) => {
        await isAnswered;
        await route.continue();
      });
      await dialog.getByLabel('From').fill('2025-12-03');
      await expect.poll(() => backfill.isDisabled()).toBe(true);
      answer();
      await dialog.getByRole('button', { name: 'Backfill 1 run' }).waitFor();
      expect(await backfill.isEnabled()).toBe(true);
    });
  });

  it('the backfill dialog shows the progress of a backfill, and can stop it', async () => {
    await create({ name: 'long', schedule: '0 0 6 * * *', executor_config: { command: 'sleep 300' } });
    const times = { due_times: ['2025-12-01T06:00:00Z', '2025-12-02T06:00:00Z', '2025-12-03T06:00:00Z'] };
    const asked = { method: 'POST', path: '/v1/jobs/long/backfill', body: JSON.stringify(times) };
    expect((await node().request(asked)).status).toBe(202);
    await visit('/ui/jobs/long', async (page) => {
      await page.getByText('0 finished, 1 running, 2 waiting.').waitFor();
      await page.getByRole('button', { name: 'Cancel waiting runs' }).click();
      await page.getByText('Backfill cancelled. 0 finished, 1 running, 2 cancelled.').waitFor();
      await page.goto('/ui/jobs/long?backfill=');
      await page.getByRole('dialog').getByText('Backfill cancelled: 0 finished, 1 running, 2 cancelled.').waitFor();
      await page.keyboard.press('Escape');
      await page.getByText('Backfill cancelled. 0 finished, 1 running, 2 cancelled.').waitFor();
    });
  });

  it("the job's page notices that someone else has cancelled its backfill", async () => {
    await create({ name: 'shared', schedule: '0 0 6 * * *', executor_config: { command: 'sleep 300' } });
    const path = '/v1/jobs/shared/backfill';
    const body = JSON.stringify({ due_times: ['2025-12-01T06:00:00Z', '2025-12-02T06:00:00Z'] });
    await node().request({ method: 'POST', path, body });
    await visit('/ui/jobs/shared', async (page) => {
      await page.getByText('0 finished, 1 running, 1 waiting.').waitFor();
      await page.getByText('Active run').waitFor();
      await node().request({ method: 'DELETE', path });
      await page.getByText('Backfill cancelled. 0 finished, 1 running, 1 cancelled.').waitFor();
    });
  });

  it('a dialog opens automatically when the user runs a job with a required parameter', async () => {
    await create({ name: 'declares' });
    await visit('/ui/jobs/declares/edit', async (page) => {
      await open(page, 'Parameters');
      const row = (number: number) => page.getByRole('group', { name: `Parameter ${number}` });
      await row(1).getByLabel('Name').fill('day');
      await row(1).getByLabel('Default').fill('a b');
      await row(2).getByLabel('Name').fill('table');
      await row(2).getByLabel('Choices').fill('all,users');
      await row(2).getByLabel('Required').check();
      expect(await barriersOf(page, 'form')).toEqual([]);
      await takePicture(page, 'params-wide-light');
      await page.getByRole('button', { name: 'Save changes' }).click();
      await page.getByRole('button', { name: 'Run now' }).click();
      await page.getByRole('dialog').getByRole('combobox', { name: 'table' }).waitFor();
      expect((await get('/v1/jobs/declares')).params).toEqual([
        { name: 'day', default: 'a b' },
        { name: 'table', choices: ['all', 'users'], required: true },
      ]);
    });
  });
});
