import { mkdirSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { askedLook, type PageOptions, showAs } from './browser.ts';

/**
 * The folder for screenshots of all pages, in all four combinations of width and theme. If undefined, no screenshots
 * are taken.
 */
export const { PICTURES: pictures } = process.env;

const narrow = { width: 390, height: 844 };

export type Looks = readonly (readonly [name: string, options: PageOptions])[];

export const looks: Looks =
  askedLook === undefined
    ? [
        ['wide-light', {}],
        ['narrow-dark', { ...narrow, dark: true }],
      ]
    : [[askedLook, {}]];
export const allLooks: Looks = [...looks, ['wide-dark', { dark: true }], ['narrow-light', narrow]];

/**
 * Takes a screenshot if `PICTURES` is set. Waits 1.5 s first, because some elements are drawn after the first paint,
 * and no event reports when the page is complete.
 */
export async function takePicture(page: Page, name: string): Promise<void> {
  if (pictures === undefined) return;
  mkdirSync(pictures, { recursive: true });
  await page.evaluate('new Promise((done) => setTimeout(done, 1500))');
  await page.screenshot({ path: `${pictures}/${name}.png` });
}

/** Takes a screenshot in each width and theme if `PICTURES` is set, and returns to the usual look. */
export async function takeAllLooks(page: Page, name: string): Promise<void> {
  if (pictures === undefined) return;
  for (const [look, options] of allLooks) {
    await showAs(page, options);
    await takePicture(page, `${name}-${look}`);
  }
  await showAs(page);
}
