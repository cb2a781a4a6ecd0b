import { setTimeout as pause } from 'node:timers/promises';
import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core';
import { Prng } from '../../../bench/support/prng.ts';
import { findInPath } from '../../../src/executors/shell/programs.ts';
import { needs } from '../../support/processes/programs.ts';
import { runSeed } from '../../support/seed.ts';

/** A step that waits in vain fails after this time, which is shorter than the time limit of a test. */
const stepMs = 30_000;

/**
 * `SLOW=1500` delays each response by a random time of up to 1,500 ms. This reveals tests and pages that rely on an
 * order of responses that a busy machine does not guarantee.
 */
const slowMs = Number(process.env.SLOW ?? 0);
const delays = new Prng(runSeed);

/** The headless shell comes first, because its pages need a quarter less processor time. */
const names = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];

function findChromium(): string | null {
  const { CHROMIUM: given, PATH = '' } = process.env;
  if (given !== undefined) return given;
  for (const name of names) {
    const found = findInPath(name, PATH);
    if (found !== null) return found;
  }
  return null;
}

const executablePath = findChromium();

/** Options for tests that open a page. */
export const needsBrowser = needs(executablePath ?? 'chromium');

/** `flags`: additional command-line flags for Chromium. */
export function openBrowser(flags: readonly string[] = []): Promise<Browser> {
  if (executablePath === null) throw new Error('Chromium was not found');
  // Chromium's sandbox doesn't work in containers or as root. It isn't needed, because only our own pages are opened.
  return chromium.launch({ executablePath, args: ['--no-sandbox', ...flags] });
}

/**
 * A page, and a list of everything that it must not do: errors, scripts and styles that the Content Security Policy
 * blocks, and requests to other servers.
 */
export interface WatchedPage {
  readonly page: Page;
  readonly complaints: readonly string[];
}

export interface PageOptions {
  readonly width?: number;
  readonly height?: number;
  readonly dark?: boolean;
}

/**
 * `LOOK=390-dark` shows all pages with this width in pixels and this theme, whatever the tests specify. `LOOK=390` uses
 * the light theme. If undefined, each test decides.
 */
export const { LOOK: askedLook } = process.env;

/** On phones, tables have no header. */
export const isPhone = askedLook?.startsWith('390') === true;
/** On phones and tablets, tables have fewer columns, and their rows have no buttons. */
export const isNarrow = isPhone || askedLook?.startsWith('834') === true;
/** Whether `LOOK` selects a width at which the rows have checkboxes. */
export const hasBoxes = askedLook !== undefined && !isPhone;

const heights: Readonly<Record<number, number>> = { 390: 844, 834: 1112, 1920: 1080 };

function lookOf(name: string): PageOptions {
  const [width, theme] = name.split('-');
  return { width: Number(width), height: heights[Number(width)] ?? 800, dark: theme === 'dark' };
}

/**
 * The base URL of each browser context that can be reused. The first page of such a context remains open and empty, so
 * that the process that renders its other pages continues to run.
 */
const addresses = new WeakMap<BrowserContext, string>();

/**
 * Opens a page. The caller closes it with `page.close()`. Consecutive pages with the same base URL share a browser
 * context, and therefore compiled code. Otherwise, each page would take another second of processor time.
 */
export async function openPage(browser: Browser, baseURL: string, options?: PageOptions): Promise<WatchedPage> {
  const context = await freshContext(browser, baseURL);
  const page = await context.newPage();
  if (slowMs > 0) {
    await page.route(/\/(?:v1|assets)\//, async (route) => {
      await pause(delays.below(slowMs));
      // The page may be closed by now.
      await route.fallback().catch(() => undefined);
    });
  }
  await showAs(page, options);
  page.setDefaultTimeout(stepMs);
  const complaints: string[] = [];
  page.on('pageerror', (error) => complaints.push(`error: ${error.message}`));
  page.on('console', (message) => {
    // The browser logs each request that fails or returns 4xx or 5xx. This is expected, because the page shows these
    // errors itself.
    const isExpected = /^Failed to load resource|^WebSocket connection to|HTTP Authentication failed/.test(
      message.text(),
    );
    if (message.type() === 'error' && !isExpected) complaints.push(message.text());
  });
  page.on('request', (request) => {
    const { host } = new URL(request.url());
    if (host !== new URL(baseURL).host) complaints.push(`requested ${request.url()}`);
  });
  return { page, complaints };
}

/** Sets the window size and the theme. Also works for a page that is already open. */
export async function showAs(page: Page, options: PageOptions = {}): Promise<void> {
  const { width = 1280, height = 800, dark = false } = askedLook === undefined ? options : lookOf(askedLook);
  await page.setViewportSize({ width, height });
  await page.emulateMedia({ colorScheme: dark ? 'dark' : 'light' });
}

/**
 * Returns a context without the cookies and the local storage of earlier pages. Reuses an existing context if possible.
 */
async function freshContext(browser: Browser, baseURL: string): Promise<BrowserContext> {
  for (const context of browser.contexts()) {
    const [keeper, ...others] = context.pages();
    if (addresses.get(context) !== baseURL || keeper === undefined || others.length > 0) continue;
    const session = await context.newCDPSession(keeper);
    await session.send('Storage.clearDataForOrigin', { origin: baseURL, storageTypes: 'cookies,local_storage' });
    await session.detach();
    return context;
  }
  // Tests expect a fixed language and time zone, whatever this machine's settings are.
  const context = await browser.newContext({ baseURL, locale: 'en-US', timezoneId: 'Europe/Berlin' });
  addresses.set(context, baseURL);
  await context.newPage();
  return context;
}
