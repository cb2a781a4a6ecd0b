import type { Locator, Page } from 'playwright-core';

export const summaryOf = (page: Page, section: string) =>
  page.locator('summary', { has: page.getByText(section, { exact: true }) });

/** Opens a section under "More settings", unless it is already open. */
export async function open(page: Page, section: string): Promise<void> {
  const summary = summaryOf(page, section);
  if ((await summary.locator('..').getAttribute('open')) === null) await summary.click();
}

/** Selects one of several options that are next to each other, such as "Weekly". */
export const select = (page: Page, option: string): Promise<void> =>
  page.getByRole('radio', { name: option, exact: true }).press('Space');

/** Enters a schedule as text. */
export async function fillCron(page: Page, text: string): Promise<void> {
  await page.getByRole('textbox', { name: 'Cron expression' }).fill(text);
}

/** Adds a value to a list of chips, for example with "Add job". */
export async function addChip(page: Page, label: string, text: string): Promise<void> {
  await page.getByRole('button', { name: label }).click();
  await page.getByLabel(label).fill(text);
  await page.keyboard.press('Enter');
}

/** Adds a row to the variables, the secrets, the headers or the conditions. An empty name is left untouched. */
export async function addRow(page: Page, button: string, name: string, value: string): Promise<void> {
  await page.getByRole('button', { name: button }).click();
  await page.keyboard.type(name);
  await page.keyboard.press('Tab');
  await page.keyboard.type(value);
}

export async function addRecipient(page: Page, text: string): Promise<void> {
  await page.getByRole('combobox', { name: /^(?:Default r|R)ecipients$/ }).fill(text);
  await page.keyboard.press('Enter');
}

export const commandIn = (page: Page) => page.getByRole('textbox', { name: 'Command' });

export const yamlIn = (page: Page) => page.getByRole('textbox', { name: 'Job definition as YAML' });

/** Returns the text of an editor, without its notes. Lines far outside of the window aren't rendered. */
export async function textIn(editor: Locator): Promise<string> {
  await editor.waitFor();
  const lines = await editor.locator('.cm-line').allTextContents();
  return lines.join('\n');
}

/** Inserts text at the caret of the script box, as pasting does. */
export async function pasteScript(page: Page, text: string): Promise<void> {
  await commandIn(page).focus();
  await page.keyboard.insertText(text);
}

export async function saveAndRun(page: Page, job: string): Promise<void> {
  await page.getByRole('button', { name: 'Save and run' }).click();
  await page.waitForURL(`**/ui/jobs/${job}/runs/*`);
}
