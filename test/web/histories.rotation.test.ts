import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Cluster } from '../simulation/actions/harness/cluster.ts';
import type { Start } from '../simulation/actions/harness/starts.ts';
import { runSeed } from '../support/seed.ts';
import { needsBrowser, openBrowser } from './support/browser.ts';
import { keys, pagesOf, playHistory } from './support/histories.ts';
import { SimulatedSite } from './support/simulated-site.ts';

/** Histories of twelve minutes, with `hours`. `PAGE_SEEDS=10001,10002` selects others. */
const seeds = process.env.PAGE_SEEDS?.split(',').map(Number) ?? [10_001 + (runSeed % 12)];

/** The buttons that start, stop or settle work. */
const actionNames =
  /^(?:Rerun|Run now|Run \S+ now|Run for|Dismiss|Stop…|Cancel…|Retry now|Mark as done|Skip next run|Resume|\d+ not done: rerun)/;
const STARTING_MS = 8_000;

describe.each(seeds)('the pages of the history %i', needsBrowser, (seed) => {
  const site = new SimulatedSite();
  let browser: Browser;
  beforeAll(async () => {
    [browser] = await Promise.all([openBrowser(), site.start()]);
  });
  afterAll(async () => {
    await browser.close();
    site.close();
  });

  async function open(page: Page, path: string): Promise<string> {
    await site.go(page, path);
    await page.getByRole('heading', { level: 1 }).waitFor();
    await site.settle(page);
    return await page.locator('main').allInnerTexts().then(String);
  }

  it('name the keys, counts and verdicts of what the jobs did', async () => {
    const cluster = await playHistory(seed);
    site.show(cluster);
    const paths = await pagesOf(cluster);
    const { page, complaints } = await site.open(browser);
    const endsOf = (key: string) => cluster.starts.filter((start) => start.key === key).map(({ end }) => end);
    const failed = keys.filter((key) => endsOf(key)[0] === 'failure');
    const undone = failed.filter((key) => !endsOf(key).includes('success'));
    const keysIn = (text: string) => [...new Set(text.match(/customer-\d+/g))].sort();
    expect([failed.length, undone.length]).toEqual([3, 2]);

    await open(page, 'schedule?q=remind');
    await page.getByRole('button', { name: 'Show all runs of today and tomorrow' }).click();
    const group = page.locator('.run-group').filter({ has: page.getByText(`${keys.length} runs, 3 failed`) });
    const named = String(await group.textContent());
    expect([keysIn(named), await page.locator('.run-group').count()]).toEqual([undone, 1]);
    expect(named).toContain('1 succeeded on rerun');

    const why = await open(page, 'jobs/remind/why');
    expect(undone).toEqual(expect.arrayContaining(keysIn(why)));
    expect(why).not.toMatch(/Rerun of .* succeeded|The job works/);
    for (const key of failed) {
      const text = await open(page, `jobs/remind/planned-runs/${key}`);
      expect([keysIn(text), /^Not done/m.test(text)]).toEqual([[key], undone.includes(key)]);
    }
    for (const path of ['problems', 'jobs/remind', ...paths.filter((one) => one.startsWith('problems/'))]) {
      expect(await open(page, path)).not.toMatch(/in all runs/);
      const errors = await page.locator('.tail, .job-status').allInnerTexts();
      expect(undone, path).toEqual(expect.arrayContaining(keysIn(errors.join())));
    }
    const runs = await open(page, 'runs?job=remind');
    expect(runs).not.toMatch(/works again/);
    expect(keysIn(runs)).toEqual(expect.arrayContaining(undone));
    expect(await open(page, 'activity?job=report')).toContain('1 run: succeeded');

    for (const owner of ['Data', '']) {
      const total = numberIn(await open(page, `problems?owner=${owner}`), /(\d+) runs? not done/);
      const rows = await page.locator('.needs .badge, #earlier .band .badge').allInnerTexts();
      expect(sum(rows.map((row) => Number.parseInt(row, 10)))).toBe(total);
      await page.getByRole('button', { name: 'Rerun all…' }).click();
      await site.settle(page);
      const lines = (await page.locator('.total dd').allInnerTexts()).map(Number);
      expect([sum(lines.slice(0, -1)), lines.at(-1)], `the sum for "${owner}"`).toEqual([total, total]);
      // Both nights of export, and the one of nightly.
      if (owner === 'Data')
        expect(await page.locator('.total').allInnerTexts().then(String)).toMatch(
          /^Start now\s2\sWait until \S+ ?\S*\s1\sRuns not done\s3/,
        );
    }

    await open(page, 'jobs');
    for (const row of await page.locator('tr[data-job]').all()) {
      const job = await row.getAttribute('data-job');
      const verdict = await row.locator('.cell-name .state').getAttribute('title');
      const ends = cluster.starts.filter((start) => start.job === job).map(({ end }) => end);
      if (verdict === 'Succeeded') expect(ends.at(-1), `${job} is shown as succeeded`).toBe('success');
      if (/failed/i.test(verdict ?? '')) expect(ends, `${job} is shown as failed`).toContain('failure');
      if (verdict === 'Not run yet') expect(ends, `${job} is shown as new`).toEqual([]);
    }
    expect(complaints).toEqual([]);
    await page.close();
  }, 180_000);

  it('only offer actions that the server accepts, and that start the announced runs', async () => {
    const { page, complaints } = await site.open(browser);
    let cluster = await playHistory(seed);
    const faults: string[] = [];
    let presses = 0;
    // Each page must find its jobs as the history has left them. Playing it takes long, so pages about other jobs share it.
    for (let paths = await pagesOf(cluster); paths.length > 0; ) {
      const changed = new Set<string>();
      const later: string[] = [];
      site.show(cluster);
      for (const path of paths) {
        const subject = subjectOf(path);
        const isChanged = subject === ALL_JOBS ? changed.size > 0 : changed.has(subject) || changed.has(ALL_JOBS);
        if (isChanged) later.push(path);
        const pressed = isChanged ? 0 : await pressEach(page, cluster, path, faults);
        if (pressed > 0) changed.add(subject);
        presses += pressed;
      }
      paths = later;
      if (paths.length > 0) cluster = await playHistory(seed);
    }
    expect([...faults, ...complaints]).toEqual([]);
    expect(presses).toBeGreaterThan(30);
    await page.close();
  }, 900_000);

  /** Presses each button that the page offers, adds to `faults`, and returns the number of buttons. */
  async function pressEach(page: Page, cluster: Cluster, path: string, faults: string[]): Promise<number> {
    const pressed = new Set<string>();
    for (;;) {
      await open(page, path);
      const buttons = await offeredButtons(page);
      // The widest actions leave nothing for the others, so they come last.
      const next = buttons.findLast(({ name }) => !pressed.has(name));
      if (next === undefined) return pressed.size;
      pressed.add(next.name);
      faults.push(...(await press(page, cluster, next.button)).map((fault) => `${path}, ${next.name}: ${fault}`));
    }
  }

  /** Presses a button, confirms its dialog, and returns what is wrong about the result. */
  async function press(page: Page, cluster: Cluster, button: Locator): Promise<readonly string[]> {
    const [requests, starts] = [site.requests.length, cluster.starts.length];
    const label = (await button.getAttribute('aria-label')) ?? String(await button.allInnerTexts());
    await button.click();
    await site.settle(page);
    const dialog = page.getByRole('dialog');
    const question = (await dialog.count()) === 0 ? null : await dialog.allInnerTexts().then(String);
    if (question !== null) {
      const confirm = dialog.locator('.dialog-buttons button').last();
      if (await confirm.isDisabled()) return [`its dialog can't be confirmed: ${question}`];
      await confirm.click();
      await site.settle(page);
    }
    await site.use(() => cluster.runFor(STARTING_MS));
    const refused = site.requests
      .slice(requests)
      .filter(({ line, status }) => status >= 400 && !line.startsWith('GET'));
    const begun = cluster.starts.slice(starts).filter(({ attempt }) => attempt === 1);
    return [...refused.map(({ line, text }) => `${line} was refused: ${text}`), ...judgeStarts(label, question, begun)];
  }
});

const ALL_JOBS = '*';

/** Returns the first job of the chain that a page is about. */
function subjectOf(path: string): string {
  const job = /^jobs\/([\w-]+)/.exec(path)?.[1] ?? ALL_JOBS;
  return job === 'invoice' ? 'export' : job;
}

async function offeredButtons(page: Page) {
  const buttons = await page.getByRole('button', { name: actionNames, disabled: false }).all();
  return await Promise.all(
    buttons.map(async (button) => ({
      button,
      name: `${await button.getAttribute('aria-label')} ${await button.textContent()}`.replace(/\d+ runs?/, 'runs'),
    })),
  );
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);
const numberIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1] ?? Number.NaN);

/** Returns how many runs start now by themselves. Null if the words name nodes, or no number. */
function announcedRuns(label: string, question: string | null): number | null {
  if (/^(?:Dismiss|Cancel|Skip|Mark)/.test(label)) return 0;
  if (/^(?:Stop|Resume|Retry)|node/.test(label)) return null;
  if (question === null) return 1;
  if (/Start now\s\d/.test(question)) return numberIn(question, /Start now\s(\d+)/);
  const chosen = /^Start (\d+) runs?\?/.exec(question)?.[1];
  const closed = /(?:(\d+) jobs are|is) outside (?:its|their) hours/.exec(question);
  if (chosen !== undefined && closed !== null) return Number(chosen) - Number(closed[1] ?? 1);
  if (/waits? (?:at least )?until|Outside the allowed hours/i.test(question)) return 0;
  return Number(/(?:Start|Backfill) (\d+) runs?/.exec(question)?.[1] ?? 1);
}

function judgeStarts(label: string, question: string | null, begun: readonly Start[]): readonly string[] {
  // Running a job with `per_node` is one request, with a run for each node.
  const isOfInstances = label.startsWith('Run ') && begun.some(({ job }) => job === 'cleanup');
  const runs = new Set(begun.filter(({ cause }) => cause !== 'parent').map(({ run }) => run)).size;
  const announced = isOfInstances ? 2 : announcedRuns(label, question);
  const faults =
    announced === null || announced === runs
      ? []
      : [`${runs} runs started, but ${announced} were announced: ${question}`];
  if (!/rerun/i.test(label) || /node/.test(label)) return faults;
  const followers = begun.filter(({ cause, job }) => cause === 'parent' && !question?.includes(job));
  return [...faults, ...followers.map(({ job }) => `${job} started without being announced: ${question}`)];
}
