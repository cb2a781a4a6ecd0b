import { existsSync, rmSync, writeFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { acceptsNodes, NodeProcess } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, type PageOptions } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { allLooks, looks, pictures, takePicture } from './support/pictures.ts';

/** `OUTAGE_SECONDS=120` tests a longer outage of the server. */
const outageMs = Number(process.env.OUTAGE_SECONDS ?? 5) * 1_000;
const phone: PageOptions = { width: 390, height: 844 };

describe('from an email to the rerun in three clicks', { ...needsBrowser, timeout: 180_000 + outageMs }, () => {
  const receivers = new MessageReceivers();
  beforeAll(() => receivers.start());
  const { node, visit, create } = startInterface(() => [
    acceptsNodes,
    '--mail-host=127.0.0.1',
    `--mail-port=${receivers.mailPort}`,
    '--public-url=https://jobs.example.com/',
  ]);
  afterAll(() => receivers.close());

  const notify = (team: string) => ({ on: ['failure', 'missed', 'recovery'], to: [`mail:${team}@example.com`] });
  const shell = (command: string) => ({ shell: 'true', command });
  const post = (path: string) => node().request({ method: 'POST', path });
  const header = (mail: string, name: string): string => new RegExp(`^${name}: (.*)\\r$`, 'mi').exec(mail)?.[1] ?? '';
  const linkIn = (mail: string): string => /https:\/\/jobs\.example\.com(\/ui\/problems\/\w+)/.exec(mail)?.[1] ?? '';

  /** Returns the emails to a team, without the line breaks of their encoding. */
  const mailsTo = (team: string): readonly string[] =>
    receivers.mails
      .filter(({ to }) => to.includes(`${team}@example.com`))
      .map(({ text }) => text.replace(/=\r\n|\r\n(?= )/g, ''));

  /** Replies keep the subject of the first email, so the news is in their first line. */
  async function mailTo(team: string, news: RegExp): Promise<string> {
    const find = () => mailsTo(team).find((mail) => news.test(/\r\n\r\n(.*)/.exec(mail)?.[1] ?? ''));
    await waitUntil(() => find() !== undefined, { what: `an email that begins with ${news}`, deadlineMs: 90_000 });
    return find() ?? '';
  }

  /** The first click is the link in the email. */
  async function rerun(page: Page, button: string | RegExp): Promise<void> {
    await page.locator('.problem-head').getByRole('button', { name: button }).click();
    await page
      .getByRole('dialog')
      .getByRole('button', { name: /^Rerun \d/ })
      .click();
    await page.getByRole('heading', { name: /^Resolved after/ }).waitFor();
  }

  /** Expects that all emails to the team are about one problem, and form one thread. */
  function expectOneThread(team: string): void {
    const [first = '', ...replies] = mailsTo(team);
    expect(header(first, 'Message-ID')).toContain('@');
    expect(replies.map((mail) => [linkIn(mail), header(mail, 'In-Reply-To')])).toEqual(
      replies.map(() => [linkIn(first), header(first, 'Message-ID')]),
    );
  }

  async function openProblems(): Promise<readonly string[]> {
    const { causes, nodes } = JSON.parse((await node().request({ method: 'GET', path: '/v1/problems' })).text);
    return [...causes, ...nodes].map(({ id }) => `/ui/problems/${id}`);
  }

  it.each([
    [
      'late',
      { executor_config: { command: 'sleep 60', timeout: '1s' } },
      'Timed out after 1 s',
      /^Timed out after 1 s/,
    ],
    [
      'homeless',
      { executor_config: { command: 'true', cwd: '/nonexistent' } },
      "can't use the working directory /nonexistent: no such file or directory",
      /nonexistent/,
    ],
    ['lost-page', { executor: 'http' }, 'HTTP 404 Not Found', /^HTTP 404 Not Found/],
  ])('the page of the problem of %s describes the error like the page of the job', async (name, job, title, error) => {
    await create({
      name,
      executor_config: { method: 'GET', url: `${node().url}/v1/jobs/none`, expectCode: '200' },
      ...job,
    });
    await post(`/v1/jobs/${name}`);
    await visit(`/ui/jobs/${name}`, async (page) => {
      await page.getByRole('link', { name: 'View problem' }).click();
      await page.getByRole('heading', { level: 1, name: title }).waitFor();
      expect(
        await page
          .getByRole('region', { name: `Error of ${name}` })
          .locator('pre')
          .textContent(),
      ).toMatch(error);
    });
    await node().request({ method: 'DELETE', path: `/v1/jobs/${name}` });
  });

  it('a database fails, recovers and fails again', async () => {
    const broken = `${node().dataDir}/database-is-broken`;
    const error = 'ERROR <b>db-4</b> refused connections to postgres://db-4.internal.example.com/orders_and_invoices';
    const names = ['orders', 'invoices'];
    await create(
      ...names.map((name) => ({
        name,
        owner: 'Finance',
        notify: notify('finance'),
        metadata: { runbook: 'https://wiki.example.com/db' },
        executor_config: shell(`if [ -e ${broken} ]; then echo '${error}'; exit 1; fi`),
      })),
      { name: 'report', schedule: '', parent_job: 'orders' },
    );
    const breakDatabase = async (): Promise<void> => {
      writeFileSync(broken, '');
      await Promise.all(names.map((name) => post(`/v1/jobs/${name}/run?wait`)));
    };
    await breakDatabase();
    const path = linkIn(await mailTo('finance', /failed/));
    expect(await openProblems()).toEqual([path]);
    for (const [look, options] of pictures === undefined ? looks : allLooks) {
      await visit(
        path,
        async (page) => {
          await page.getByRole('heading', { level: 1, name: error }).waitFor();
          await page.getByText('It affects 2 jobs. 2 runs did not succeed.').waitFor();
          await page.getByText('report will not start until orders succeeds.').waitFor();
          expect(await page.getByRole('link', { name: 'Runbook' }).getAttribute('href')).toBe(
            'https://wiki.example.com/db',
          );
          expect(await barriersOf(page, 'problem')).toEqual([]);
          await takePicture(page, `problem-${look}`);
        },
        options,
      );
    }
    await visit(path, async (page) => {
      await page.getByRole('link', { name: 'View chain' }).click();
      await page
        .getByText(/orders failed/)
        .first()
        .waitFor();
      await page.goto('/ui/jobs/orders');
      await page.getByRole('region', { name: 'Status' }).getByRole('link', { name: 'View problem' }).click();
      await page.waitForURL(`**${path}`);
      const jobs = page.getByRole('region', { name: 'Jobs', exact: true }).getByRole('listitem');
      await post('/v1/jobs/orders/run?wait');
      await page.getByText('It affects 2 jobs. 3 runs did not succeed.').waitFor();
      expect(await jobs.locator('a:first-child').allTextContents()).toEqual(['invoices', 'orders']);
      const backgrounds = await page.evaluate<readonly string[]>(
        `[...document.querySelectorAll('.problem-head .button')].map((one) => getComputedStyle(one).backgroundColor)`,
      );
      expect(backgrounds.map((colour) => colour === backgrounds.at(-1))).toEqual([false, false, true]);
      await page.getByRole('button', { name: /^Acknowledge/ }).click();
      await page.getByLabel('Your name').fill('Mira');
      await page.getByRole('button', { name: 'Acknowledge', exact: true }).click();
      await page.getByText(/^Mira is working on it since/).waitFor();
      rmSync(broken);
      // The two blocked runs of the report count too, as in the dialog.
      await rerun(page, 'Rerun 5 runs');
      await page
        .getByRole('region', { name: 'What happened' })
        .getByText(/orders: Rerun/)
        .first()
        .waitFor();
      await takePicture(page, 'problem-resolved');
    });
    await mailTo('finance', /^Resolved after/);
    await breakDatabase();
    const relapse = await mailTo('finance', /failed again/);
    await visit(
      linkIn(relapse),
      async (page) => {
        await page.getByText('Nobody has acknowledged this problem.').waitFor();
        await page.getByText('The problem occurred again').waitFor();
        rmSync(broken);
        await rerun(page, 'Rerun 3 runs');
      },
      phone,
    );
    expectOneThread('finance');
  });

  /** Creates jobs whose first run never ends, and starts them. */
  async function startEndless(names: readonly string[], fields: object): Promise<void> {
    const markOf = (name: string): string => `${node().dataDir}/${name}-has-begun`;
    for (const name of names) {
      const command = `if [ ! -e ${markOf(name)} ]; then touch ${markOf(name)}; sleep 600; fi`;
      await create({ name, executor_config: shell(command), ...fields });
      await post(`/v1/jobs/${name}/run`);
    }
    await waitUntil(() => names.every((name) => existsSync(markOf(name))), {
      what: 'the jobs are running',
      deadlineMs: 60_000,
    });
  }

  /** A node is listed as alive some time before it can run jobs. */
  async function waitForNode(tags: object): Promise<void> {
    const mark = `${node().dataDir}/probe-has-run`;
    rmSync(mark, { force: true });
    await create({ name: 'probe', tags, executor_config: shell(`touch ${mark}`) });
    const hasRun = async (): Promise<boolean> => {
      await post('/v1/jobs/probe/run?wait');
      return existsSync(mark);
    };
    await waitUntil(hasRun, { what: 'the node runs jobs', deadlineMs: 90_000, intervalMs: 500 });
    await node().request({ method: 'DELETE', path: '/v1/jobs/probe' });
  }

  it('the server is down', async () => {
    const everySecond = { schedule: '@every 1s', catchup: { policy: 'skip' }, notify: notify('ops') };
    await startEndless(['backup', 'archive'], { notify: notify('ops') });
    await create({ name: 'heartbeat', ...everySecond });
    await node().kill();
    const backMs = Date.now() + outageMs;
    await waitUntil(() => Date.now() > backMs, { what: 'the outage has lasted long enough', deadlineMs: 2 * outageMs });
    await node().boot();
    const path = linkIn(await mailTo('ops', /No server/));
    await visit(
      path,
      async (page) => {
        await page.getByRole('heading', { level: 1, name: /^No server (?:at|from) \d\d:\d\d/ }).waitFor();
        await page.getByText(/2 runs did not succeed\. \d+ runs did not start\./).waitFor();
        await page.getByText(/^It affects 2 jobs\. 1 other job works again\./).waitFor();
        await takePicture(page, 'problem-outage');
        // A busy machine could make this job miss further runs.
        await node().request({ method: 'DELETE', path: '/v1/jobs/heartbeat' });
        await rerun(page, /^Rerun 2 (?:jobs|runs)$/);
      },
      phone,
    );
    expect(linkIn(await mailTo('ops', /^Resolved after .*: No server/))).toBe(path);
  });

  it('an agent dies', async () => {
    const flags = [`--retry-join=${node().gossipAddress}`, '--tag=gpu=yes'];
    const agent = await NodeProcess.start({ name: 'gpu-1', isAgent: true, servesWithinMs: 90_000, flags });
    onTestFinished(() => agent.dispose());
    const tags = { gpu: 'yes' };
    await waitForNode(tags);
    await startEndless(['train', 'render'], { tags, notify: notify('ml') });
    await agent.kill();
    const path = linkIn(await mailTo('ml', /gpu-1/));
    await visit(
      path,
      async (page) => {
        await page.getByRole('heading', { level: 1, name: 'Node gpu-1 is down' }).waitFor();
        await page.getByText('It affects 2 jobs. 2 runs did not succeed.').waitFor();
        await page.getByRole('region', { name: 'Status' }).getByTitle('Failed').waitFor();
        expect(await openProblems()).toEqual([path]);
        await takePicture(page, 'problem-node');
        await agent.boot();
        await waitForNode(tags);
        await page.getByRole('heading', { level: 1, name: 'Node gpu-1 went down' }).waitFor({ timeout: 90_000 });
        await rerun(page, 'Rerun 2 jobs');
      },
      phone,
    );
    await mailTo('ml', /^Resolved after .*: Node gpu-1 went down \(2 jobs\)$/);
    expectOneThread('ml');
  });
});
