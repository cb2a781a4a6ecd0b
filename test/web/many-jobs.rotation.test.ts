import type { Browser, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsBrowser, openBrowser, openPage } from './support/browser.ts';
import { type Interaction, memoryOf, type PageMemory, watchInteractions, workOnce } from './support/interactions.ts';

/**
 * Size of the test, which uses the web UI while many jobs run. `npm run campaign pages` runs it at full size, prints
 * response times and memory use, and fails if they exceed their limits. By default, it is small and checks neither.
 */
interface Plan {
  readonly jobs: number;
  readonly eventsPerSecond: number;
  /** Duration of the test. With 0, all steps are performed once. */
  readonly minutes: number;
}

const asked = process.env.PAGES;
const plan: Plan = asked === undefined ? { jobs: 500, eventsPerSecond: 20, minutes: 0 } : JSON.parse(asked);

/**
 * Limits for the pages: at most `slowShare` of all interactions may take longer than `slowMs`, and memory use must grow
 * by less than `growthPercent` in the second half of the test.
 */
const required = { slowMs: 100, slowShare: 0.05, growthPercent: 10 } as const;

/** Each run causes four events: its launch and its attempt both start and end. */
const eventsPerRun = 4;

/** Every tenth of the jobs that don't run has this status. */
const failure = { status: 'failed', error_count: 1, last_error: '2026-01-01T00:00:00Z' } as const;

/** Creates the jobs. Those that run also fail, so they lead the list, and each run changes visible rows. */
async function fill(node: NodeProcess, { jobs, eventsPerSecond }: Plan): Promise<void> {
  const busy = Math.max(1, Math.round(eventsPerSecond / eventsPerRun));
  const config = { executor: 'shell', executor_config: { command: 'false' } };
  const all = Array.from({ length: jobs }, (_, index) => {
    const number = String(index < busy ? index : index - busy).padStart(index < busy ? 3 : 6, '0');
    const owner = `team-${index % 50}`;
    return index < busy
      ? { name: `busy-${number}`, schedule: '@every 1s', owner, ...config }
      : { name: `job-${number}`, schedule: '0 0 0 1 1 *', owner, ...config, ...(index % 10 === 0 ? failure : {}) };
  });
  const boundary = 'part';
  const head = `--${boundary}\r\nContent-Disposition: form-data; name="file"; filename="jobs.json"\r\n\r\n`;
  const answer = await node.request(
    {
      method: 'POST',
      path: '/v1/restore',
      headers: { 'content-type': `multipart/form-data; boundary=${boundary}` },
      body: `${head}${JSON.stringify(all)}\r\n--${boundary}--\r\n`,
    },
    { timeoutMs: 1_800_000 },
  );
  expect(answer.status, answer.text.slice(0, 200)).toBe(200);
}

/** Counts the WebSocket messages that the page receives. */
function countEvents(page: Page): () => number {
  let count = 0;
  page.on('websocket', (socket) => socket.on('framereceived', () => (count += 1)));
  return () => count;
}

/**
 * Prints why the process of a page ended, which Playwright doesn't report. `crashed` is an error in the browser, and
 * `killed` means that another process has killed it. `errorCode` is the number of the signal.
 */
async function printCrashes(browser: Browser): Promise<void> {
  const session = await browser.newBrowserCDPSession();
  session.on('Target.targetCrashed', (crash) => console.log(`the page has crashed: ${JSON.stringify(crash)}`));
  await session.send('Target.setDiscoverTargets', { discover: true });
}

const at = (sorted: readonly number[], share: number): string =>
  (sorted[Math.floor(share * (sorted.length - 1))] ?? 0).toFixed(0);

const isSlow = ({ milliseconds }: Interaction): boolean => milliseconds > required.slowMs;

function print(interactions: readonly Interaction[], eventsPerSecond: number): void {
  console.log(`${eventsPerSecond.toFixed(0)} events received per second`);
  const all = [...interactions, ...interactions.map((one) => ({ ...one, what: 'all' }))];
  for (const what of new Set(all.map((one) => one.what))) {
    const list = all.filter((one) => one.what === what);
    const times = list.map(({ milliseconds }) => milliseconds).sort((a, b) => a - b);
    const slow = `${list.filter(isSlow).length} of ${list.length} over ${required.slowMs} ms`;
    console.log(`${what}: median ${at(times, 0.5)} ms, p95 ${at(times, 0.95)} ms, max ${at(times, 1)} ms; ${slow}`);
  }
}

describe('the web UI under constant load', needsBrowser, () => {
  it('the web UI responds quickly and does not leak memory', { timeout: (plan.minutes + 30) * 60_000 }, async () => {
    await withNode({}, async (node) => {
      await fill(node, plan);
      const browser = await openBrowser();
      try {
        await printCrashes(browser);
        const { page, complaints } = await openPage(browser, node.url);
        page.setDefaultTimeout(60_000);
        const countedEvents = countEvents(page);
        await watchInteractions(page);
        await page.goto('/ui/jobs');
        await page.getByRole('link', { name: 'busy-000', exact: true }).waitFor();
        const session = await page.context().newCDPSession(page);
        await session.send('Performance.enable');
        // The first round isn't measured, because the browser has to load the code of the pages.
        await workOnce(page);
        const begunMs = Date.now();
        const eventsBefore = countedEvents();
        const interactions: Interaction[] = [];
        const memory: PageMemory[] = [];
        try {
          do {
            interactions.push(...(await workOnce(page)));
            if (Date.now() - begunMs < memory.length * 60_000) continue;
            memory.push(await memoryOf(session));
            if (asked !== undefined) console.log(`after ${memory.length - 1} min: ${JSON.stringify(memory.at(-1))}`);
          } while (Date.now() - begunMs < plan.minutes * 60_000);
        } finally {
          // If the browser crashes after some minutes, the measurements are still useful.
          const perSecond = ((countedEvents() - eventsBefore) * 1_000) / (Date.now() - begunMs);
          if (asked !== undefined) print(interactions, perSecond);
        }
        expect(interactions.length).toBeGreaterThan(50);
        expect(complaints).toEqual([]);
        if (asked !== undefined) judge(interactions, memory);
      } finally {
        await browser.close();
      }
    });
  });
});

function judge(interactions: readonly Interaction[], memory: readonly PageMemory[]): void {
  const last = memory.length - 1;
  const heapAt = (minute: number): number => memory[minute]?.heapMiB ?? Number.NaN;
  // During the first minutes, memory also grows because the browser compiles functions that are called often. So growth
  // is measured from the middle of the test on.
  const [start, middle, end] = [heapAt(0), heapAt(Math.floor(last / 2)), heapAt(last)];
  const growth = (end / middle - 1) * 100;
  console.log(
    `memory after garbage collection: ${start.toFixed(1)} MiB at the start, ${middle.toFixed(1)} MiB in the middle, ` +
      `${end.toFixed(1)} MiB at the end; growth in the second half: ${growth.toFixed(0)} %`,
  );
  const slowShare = interactions.filter(isSlow).length / interactions.length;
  expect(slowShare, 'share of slow interactions').toBeLessThan(required.slowShare);
  expect(growth, 'memory growth in percent').toBeLessThan(required.growthPercent);
}
