import { rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { allLooks, takePicture } from './support/pictures.ts';

describe('the page of a problem', needsBrowser, () => {
  const receivers = new MessageReceivers();
  beforeAll(() => receivers.start());
  const { node, visit, create } = startInterface(() => [
    '--mail-host=127.0.0.1',
    `--mail-port=${receivers.mailPort}`,
    '--public-url=https://jobs.example.com/',
  ]);
  afterAll(() => receivers.close());

  /** Waits for an email, and returns it without the line breaks of its encoding. */
  async function mailNumber(number: number): Promise<string> {
    await waitUntil(() => receivers.mails.length >= number, { what: `email ${number}`, deadlineMs: 60_000 });
    return (receivers.mails[number - 1]?.text ?? '').replace(/=\r\n|\r\n(?= )/g, '');
  }

  const header = (mail: string, name: string): string => new RegExp(`^${name}: (.*)\\r$`, 'mi').exec(mail)?.[1] ?? '';

  it('leads from the email to the rerun in three clicks, and collects a relapse', { timeout: 180_000 }, async () => {
    const broken = `${node().dataDir}/database-is-broken`;
    const names = ['orders', 'invoices'];
    const notify = { on: ['failure', 'recovery'], to: ['mail:night@example.com'] };
    const command = `if [ -e ${broken} ]; then echo 'ERROR <b>db-4</b> refused connections'; exit 1; fi`;
    await create(
      ...names.map((name) => ({
        name,
        owner: 'Finance',
        notify,
        metadata: { runbook: 'https://wiki.example.com/db' },
        executor_config: { shell: 'true', command },
      })),
      { name: 'report', schedule: '', parent_job: 'orders' },
    );
    const breakDatabase = async (): Promise<void> => {
      writeFileSync(broken, '');
      await Promise.all(names.map((name) => node().request({ method: 'POST', path: `/v1/jobs/${name}/run?wait` })));
    };
    await breakDatabase();
    const first = await mailNumber(1);
    const path = /https:\/\/jobs\.example\.com(\/ui\/problems\/\w+)/.exec(first)?.[1] ?? '';
    for (const [look, options] of allLooks) {
      await visit(
        path,
        async (page) => {
          await page.getByRole('heading', { level: 1, name: 'ERROR <b>db-4</b> refused connections' }).waitFor();
          await page.getByText('It affects 2 jobs. 2 runs did not succeed.').waitFor();
          await page.getByText('report will not start until orders succeeds.').waitFor();
          expect(await page.getByRole('link', { name: 'Runbook' }).getAttribute('href')).toBe(
            'https://wiki.example.com/db',
          );
          await page.getByRole('button', { name: 'Rerun 2 jobs' }).click({ trial: true });
          expect(await barriersOf(page, 'problem')).toEqual([]);
          await takePicture(page, `problem-${look}`);
        },
        options,
      );
    }
    await visit(path, async (page) => {
      await page.getByRole('button', { name: /^Acknowledge/ }).click();
      await page.getByLabel('Your name').fill('Mira');
      await page.getByRole('button', { name: 'Acknowledge', exact: true }).click();
      await page.getByText(/^Mira has been working on it since/).waitFor();
      rmSync(broken);
      await page.getByRole('button', { name: 'Rerun 2 jobs' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Start' }).click();
      await page.getByRole('heading', { name: /^Resolved after/ }).waitFor();
      await page
        .getByRole('region', { name: 'What happened' })
        .getByText(/orders: Rerun/)
        .waitFor();
      await takePicture(page, 'problem-resolved');
      await waitUntil(() => receivers.mails.some(({ text }) => text.includes('Subject: Resolved after')), {
        what: 'the all-clear',
        deadlineMs: 60_000,
      });
      const sent = receivers.mails.length;
      await breakDatabase();
      await page.getByText('Nobody has acknowledged this problem.').waitFor();
      await page.getByText('The problem occurred again').waitFor();
      const relapse = await mailNumber(sent + 1);
      expect(header(relapse, 'Subject')).toContain('failed again');
      expect(header(first, 'Message-ID')).toContain('@');
      for (const mail of [await mailNumber(sent), relapse])
        expect(header(mail, 'In-Reply-To')).toBe(header(first, 'Message-ID'));
    });
  });
});
