import type { CDPSession, Page } from 'playwright-core';

/**
 * Runs in the page. Measures the time from each keystroke, click and turn of the mouse wheel to the next paint. As for
 * the user, this includes the time in which the page is still busy with earlier work. A message that is posted in an
 * animation frame usually arrives right after the paint. But while the user scrolls, Chromium can delay messages by
 * many frames, so the start of the next frame also counts as proof that the paint has happened.
 */
const watchPaints = `(() => {
  const paintDelays = (globalThis.paintDelays = []);
  const listen = ({ type, timeStamp }) => {
    requestAnimationFrame(() => {
      let isPainted = false;
      const painted = () => {
        if (!isPainted) paintDelays.push([type, performance.now() - timeStamp]);
        isPainted = true;
      };
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = painted;
      port2.postMessage(null);
      requestAnimationFrame(painted);
    });
  };
  for (const type of ['keydown', 'click', 'wheel']) addEventListener(type, listen, { capture: true, passive: true });
})()`;

/** Actions of a typical user. The test repeats all of them in this order. */
const steps: readonly (readonly [what: string, act: (page: Page) => Promise<void>])[] = [
  ['opens Jobs', (page) => press(page, 'g', 'j')],
  ['moves in the list', (page) => press(page, 'j', 'j', 'j', 'k')],
  ['selects rows', (page) => press(page, 'x', 'j', 'x', 'Escape')],
  ['scrolls', (page) => scroll(page)],
  ['sorts', (page) => page.getByRole('button', { name: /^Next run/ }).click()],
  ['sorts back', (page) => page.getByRole('button', { name: /^Name/ }).click()],
  ['searches', (page) => search(page)],
  ['opens a job', (page) => page.getByRole('link', { name: 'busy-000', exact: true }).click()],
  ['opens Problems', (page) => press(page, 'g', 'p')],
  ['opens Runs', (page) => press(page, 'g', 'r')],
  ['filters runs', (page) => filterRuns(page)],
  ['opens Schedule', (page) => press(page, 'g', 's')],
  ['opens Nodes', (page) => press(page, 'g', 'n')],
  ['searches with Ctrl+K', (page) => searchInPalette(page)],
];

async function press(page: Page, ...keys: readonly string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

async function scroll(page: Page): Promise<void> {
  const list = page.getByRole('region', { name: 'Jobs' });
  await list.hover();
  for (let turn = 0; turn < 10; turn += 1) await page.mouse.wheel(0, 1_200);
  await page.mouse.wheel(0, -20_000);
}

/** Types with a pause after each letter, like a person. */
async function search(page: Page): Promise<void> {
  await page.keyboard.press('/');
  await page.keyboard.type('busy-000', { delay: 60 });
  await page.locator('tbody tr[data-job]').first().and(page.locator('[data-job="busy-000"]')).waitFor();
  await page.keyboard.press('Escape');
}

async function filterRuns(page: Page): Promise<void> {
  await page.getByText('Last 24 h').click();
  await page.getByLabel('Listed runs').getByText(/^All/).click();
  await page.getByRole('button', { name: 'Due' }).click();
}

async function searchInPalette(page: Page): Promise<void> {
  await page.keyboard.press('Control+k');
  await page.getByRole('combobox').pressSequentially('busy-00', { delay: 60 });
  await page
    .getByRole('option', { name: /busy-00/ })
    .first()
    .waitFor();
  await page.keyboard.press('Escape');
}

export interface Interaction {
  readonly what: string;
  readonly milliseconds: number;
}

/**
 * Performs all steps once. Returns the time until the next paint for each keystroke, click and turn of the mouse wheel.
 */
export async function workOnce(page: Page): Promise<readonly Interaction[]> {
  const all: Interaction[] = [];
  for (const [what, act] of steps) {
    await act(page);
    // After two more frames, the result of the last event has been painted.
    await page.evaluate(
      'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done))))',
    );
    const paintDelays = await page.evaluate<[string, number][]>('paintDelays.splice(0)');
    all.push(...paintDelays.map(([type, milliseconds]) => ({ what: `${what} (${type})`, milliseconds })));
  }
  return all;
}

export async function watchInteractions(page: Page): Promise<void> {
  await page.addInitScript(watchPaints);
}

export interface PageMemory {
  readonly heapMiB: number;
  readonly nodes: number;
  readonly listeners: number;
}

/** Returns the page's memory use after a garbage collection. */
export async function memoryOf(session: CDPSession): Promise<PageMemory> {
  await session.send('HeapProfiler.collectGarbage');
  const { metrics } = await session.send('Performance.getMetrics');
  const read = (name: string): number => metrics.find((metric) => metric.name === name)?.value ?? Number.NaN;
  return { heapMiB: read('JSHeapUsedSize') / 2 ** 20, nodes: read('Nodes'), listeners: read('JSEventListeners') };
}
