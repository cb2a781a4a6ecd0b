import { describe, expect, it } from 'vitest';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { addRow, commandIn, select } from './support/job-form.ts';

describe('the conditions in the job form', needsBrowser, () => {
  const { node, visit } = startInterface(() => ['--tag=role=web']);

  it('count the nodes for alternatives and exclusions, and are saved with the number of nodes', async () => {
    await visit('/ui/new', async (page) => {
      await page.getByLabel('Name', { exact: true }).fill('combined');
      await select(page, 'Manually');
      await commandIn(page).fill('true');
      await addRow(page, 'Add condition', 'rack', 'except r7');
      await addRow(page, 'Add condition', 'role', 'db or api');
      await page.getByText('No node matches').waitFor();
      await page.locator('input[value="db or api"]').fill('api or web');
      await page.getByText('Matches 1 of 1 node').waitFor();
      await page.getByRole('button', { name: 'Create job' }).click();
      await page.waitForURL('**/ui/jobs/combined');
      await page.getByText('role=api or web').waitFor();
    });
    const { text } = await node().request({ method: 'GET', path: '/v1/jobs/combined' });
    expect(JSON.parse(text).tags).toEqual({ rack: 'except r7', role: 'api or web:1' });
  });
});
