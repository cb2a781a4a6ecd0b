import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { call } from '../cluster/support/outbound.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

describe('the keys of planned runs', needsBrowser, () => {
  const { node, visit, create } = startInterface();
  const plansOf = (job: string): string => `/v1/jobs/${job}/planned-runs`;
  const phaseOf = async (job: string, key: string): Promise<string> =>
    (await call<{ phase: string }>(node(), 'GET', `${plansOf(job)}/${encodeURIComponent(key)}`)).phase;
  const plan = (job: string, keys: readonly string[], at = new Date().toISOString()) =>
    call(node(), 'PUT', `${plansOf(job)}?create`, { runs: keys.map((key) => ({ key, at, params: { who: key } })) });

  /** The first attempt for each key fails, and later ones succeed. */
  function createJob(name: string, settings: object = {}): Promise<void> {
    const command = `if mkdir ${node().dataDir}/${name}-$PARAM_WHO; then echo "no mailbox for $PARAM_WHO"; exit 1; fi; echo "sent to $PARAM_WHO"`;
    return create({ name, params: [{ name: 'who' }], executor_config: { shell: 'true', command }, ...settings });
  }

  async function failBoth(job: string, phase: string): Promise<void> {
    await plan(job, ['ann', 'bob']);
    for (const key of ['ann', 'bob']) await expect.poll(() => phaseOf(job, key)).toBe(phase);
  }

  const listOf = (page: Page) => page.getByRole('region', { name: 'Planned runs' });
  const keysIn = (page: Page) => listOf(page).getByRole('link').allTextContents();
  const factOf = (page: Page, label: string) =>
    page.getByRole('region', { name: 'Planned run' }).locator(`dt:text-is("${label}") + dd`).textContent();

  it('finds a key in pages, opens it while it is only planned, and cancels only that key', async () => {
    await createJob('later');
    // The router would decode the first of these keys to the second.
    const [key, similar] = ['x%40 #?.com', 'x@ #?.com'];
    const customers = Array.from({ length: 52 }, (_, at) => `c${100 + at}`);
    await plan('later', [key, similar, ...customers], '2099-01-01T09:00:00Z');
    await visit('/ui/jobs/later', async (page) => {
      await listOf(page).getByRole('searchbox').fill('c1');
      await listOf(page).getByText('Page 1', { exact: true }).waitFor();
      await listOf(page).getByRole('button', { name: 'Next' }).click();
      await expect.poll(() => keysIn(page)).toEqual(['c150', 'c151']);
      await listOf(page).getByRole('searchbox').fill('x');
      await expect.poll(() => keysIn(page)).toEqual([key, similar]);
      await listOf(page).getByRole('link', { name: key }).click();
      await page.getByText('The run has not started').waitFor();
      await page.reload();
      expect([await factOf(page, 'Key'), await factOf(page, 'Parameters')]).toEqual([key, `who=${key}`]);
      expect(await barriersOf(page, 'planned key')).toEqual([]);
      await page.getByRole('button', { name: 'Cancel…' }).click();
      await page.getByRole('dialog').getByText(`with the key ${key}`).waitFor();
      await page.getByRole('button', { name: 'Cancel run' }).click();
      await expect.poll(() => factOf(page, 'Phase')).toBe('Cancelled');
    });
    expect(await phaseOf('later', similar)).toBe('planned');
  });

  it("doesn't let a stale page cancel a key that has ended", async () => {
    await createJob('stale');
    await plan('stale', ['ann'], '2099-01-01T09:00:00Z');
    await visit('/ui/jobs/stale', async (page) => {
      const cancel = listOf(page).getByRole('button', { name: 'Cancel…' });
      await cancel.waitFor();
      // The list gets no more responses, so it keeps its row.
      await page.route(/\/planned-runs\?/, () => undefined);
      await node().request({ method: 'DELETE', path: `${plansOf('stale')}/ann` });
      await cancel.click();
      await page.getByRole('dialog').getByText('has started or ended in the meantime').waitFor();
      expect(await page.getByRole('button', { name: 'Cancel run' }).isDisabled()).toBe(true);
    });
  });

  it('shows the next attempt of a key, and retries first that key and then all', async () => {
    await createJob('retried', { retries: 2, retry: { interval: '1h' } });
    await failBoth('retried', 'retrying');
    await visit('/ui/jobs/retried/planned-runs/bob', async (page) => {
      await page.getByRole('region', { name: 'Log' }).getByText('no mailbox for bob').waitFor();
      expect([await factOf(page, 'Attempts'), await factOf(page, 'Next attempt')]).toEqual([
        '1',
        expect.stringMatching(/\d:\d\d/),
      ]);
      await takePicture(page, 'key-retrying');
      await page.getByRole('button', { name: 'Retry now' }).click();
      await page.getByRole('dialog').getByText('with the key bob').waitFor();
      await page.getByRole('dialog').getByRole('button', { name: 'Retry now' }).click();
      await page.getByRole('region', { name: 'Log' }).getByText('sent to bob').waitFor();
      expect(await phaseOf('retried', 'ann')).toBe('retrying');
      await page.goto('/ui/jobs/retried?phase=all');
      await listOf(page).getByText('1 run waits for a retry').waitFor();
      await takePicture(page, 'key-list');
      await listOf(page).getByRole('button', { name: 'Retry now' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Retry now' }).click();
      await expect.poll(() => phaseOf('retried', 'ann')).toBe('settled');
    });
  });

  it('shows why a key is not done after retention has deleted its run, and only repeats that key', async () => {
    await createJob('purged', { retention: { count: 1 } });
    await failBoth('purged', 'not_done');
    await create({
      name: 'purged',
      params: [{ name: 'who' }],
      retention: { count: 1 },
      executor_config: { shell: 'true', command: 'echo "sent to $PARAM_WHO"' },
    });
    await plan('purged', ['cem', 'dee', 'eve']);
    const work = () => call<{ execution?: string }>(node(), 'GET', `${plansOf('purged')}/ann/work`);
    await expect.poll(async () => (await work()).execution).toBeUndefined();
    await visit('/ui/jobs/purged', async (page) => {
      await listOf(page).getByLabel('Phase').selectOption('Not done');
      await expect.poll(() => keysIn(page)).toEqual(['ann', 'bob']);
      await listOf(page).getByRole('link', { name: 'ann' }).click();
      await page.getByText('The output is no longer stored').waitFor();
      expect(await factOf(page, 'Last error')).toContain('no mailbox for ann');
      await takePicture(page, 'key-not-done');
      await page.getByRole('button', { name: 'Rerun', exact: true }).click();
      await page.getByRole('dialog').getByText('with key ann, who=ann').waitFor();
      await page.getByRole('dialog').getByRole('button', { name: 'Start' }).click();
      await page.getByRole('region', { name: 'Log' }).getByText('sent to ann').waitFor();
      await expect.poll(() => factOf(page, 'Phase')).toBe('Succeeded');
      await page.getByRole('button', { name: 'Run with options…' }).waitFor();
      expect(await page.getByRole('button', { name: 'Rerun', exact: true }).count()).toBe(0);
    });
    expect(await phaseOf('purged', 'bob')).toBe('not_done');
  });
});
