import type { Page } from 'playwright-core';

/** Chooses an action in the menu of a row in Settings or Nodes. */
export async function chooseInMenu(page: Page, row: string, verb: string): Promise<void> {
  await page.getByRole('button', { name: `More for ${row}`, exact: true }).click();
  await page.getByRole('menuitem', { name: verb }).click();
}

export const openSettings = (page: Page, section: string): Promise<void> =>
  page.getByRole('navigation', { name: 'Settings' }).getByRole('link', { name: section }).click();
