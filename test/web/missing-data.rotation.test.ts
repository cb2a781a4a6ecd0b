import { once } from 'node:events';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { needsBrowser, openBrowser } from './support/browser.ts';
import { pagesOf, playHistory } from './support/histories.ts';
import { SimulatedSite } from './support/simulated-site.ts';

const otherPages = [
  'runs',
  'schedule',
  'nodes',
  'activity',
  'activity?job=export',
  'jobs/export/edit',
  'new',
  'import',
  'crontabs',
  ...['cluster', 'notifications', 'backups', 'secrets', 'variables', 'calendars', 'pools', 'tokens'].map(
    (section) => `settings?section=${section}#${section}`,
  ),
];

/** These pages have the same parts as an earlier one. */
const repeatedPages = /drawn-w|owner=Data|nightly|invoice|customer-[23]|jobs\/report|export\/why/;

/** Runs in the page. Returns its pieces of text, except for those that say that something is missing. */
const readTexts = `[...document.querySelectorAll('body *')]
  .filter((element) => element.closest('[role=alert], .loading, script') === null)
  .flatMap((element) => [...element.childNodes].map((node) => (node.nodeType === Node.TEXT_NODE ? node.data : '\\0')).join('').split('\\0'))
  .map((text) => text.trim())
  .filter((text) => /\\w/.test(text))`;

/** A page may repeat a request before it reports the failure. */
const NAMING_MS = 10_000;

const textsOf = (page: Page) => page.evaluate<readonly string[]>(readTexts);

/** Numbers must be whole words. */
const isPartOf = (text: string, whole: readonly string[]): boolean =>
  whole.some((other) => ` ${other.replace(/[.,:]/g, ' ')} `.includes(` ${text.replace(/[.,:]/g, ' ').trim()} `));

describe('a page that lacks one of its responses', needsBrowser, () => {
  it('says nothing that the complete page does not say, and names the failure', async () => {
    const site = new SimulatedSite();
    const [browser, cluster] = await Promise.all([openBrowser(), playHistory(10_001), site.start()]);
    const faults = new Set<string>();
    try {
      const paths = [...(await pagesOf(cluster)).filter((path) => !repeatedPages.test(path)), ...otherPages];
      site.show(cluster);
      site.answers = new Map();
      const { page, complaints } = await site.open(browser);
      const ofFrame = await requestsOf(site, page, 'docs/README');

      for (const path of paths.filter((one) => one.includes(process.env.PAGE ?? ''))) {
        const lines = await requestsOf(site, page, path);
        const whole = await textsOf(page);
        // The top bar is the same on all pages, but they also use what it loads about the user.
        const isOfTop = (line: string): boolean =>
          ofFrame.has(line) && !/allowed-routes|whoami/.test(line) && path !== 'jobs';
        for (const line of [...lines].filter((one) => !isOfTop(one)))
          for (const fault of await tryWithout(site, page, line, whole))
            faults.add(`${path} ${line.replace(/\?.*/, '')} ${fault}`);
      }
      expect([...faults, ...complaints]).toEqual([]);
    } finally {
      await browser.close();
      site.close();
    }
  }, 900_000);
});

async function requestsOf(site: SimulatedSite, page: Page, path: string): Promise<ReadonlySet<string>> {
  site.breaks = () => null;
  await page.goto('about:blank');
  const first = site.requests.length;
  await site.go(page, path);
  await page.getByRole('heading', { level: 1 }).first().waitFor();
  await site.settle(page);
  // This request only tests the connection, and has no data.
  const lines = site.requests.slice(first).map(({ line }) => line);
  return new Set(lines.filter((line) => line !== 'GET /health'));
}

/** Opens the page again while one request gets no response, and then lets that request fail. */
async function tryWithout(
  site: SimulatedSite,
  page: Page,
  line: string,
  whole: readonly string[],
): Promise<readonly string[]> {
  const [arrival, failure] = [new EventTarget(), new EventTarget()];
  const [arrived, failed] = [once(arrival, 'done'), once(failure, 'done').then(() => undefined)];
  site.breaks = (asked) => (asked === line && arrival.dispatchEvent(new Event('done')) ? failed : null);
  await page.reload();
  await arrived;
  const untrue = async (how: string): Promise<readonly string[]> => {
    await site.settle(page);
    return (await textsOf(page)).filter((text) => !isPartOf(text, whole)).map((text) => `${how}: "${text}"`);
  };
  const whileDelayed = await untrue('is delayed');
  failure.dispatchEvent(new Event('done'));
  const afterFailure = await untrue('fails');
  const named = page.getByText('Broken on purpose').first().waitFor({ state: 'attached', timeout: NAMING_MS });
  const isNamed = await named.then(
    () => true,
    () => false,
  );
  return [...whileDelayed, ...afterFailure, ...(isNamed ? [] : ['fails without a word'])];
}
