import { describe, expect, it } from 'vitest';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

describe('the pages of a single server without single sign-on', needsBrowser, () => {
  const { visit, create } = startInterface();

  it('only show what applies', async () => {
    await create({ name: 'often', schedule: '@every 20s' });
    await visit('/ui/nodes', async (page) => {
      await Promise.all([page.waitForResponse('**/v1/servers'), page.reload()]);
      await page.getByText('Leader').first().waitFor();
      expect(await page.locator('.node-list thead th').allTextContents()).toEqual([
        'Name',
        'State',
        'Tags',
        'Running',
        'Only node for',
        'Version',
        'Actions',
      ]);
      await page.goto('/ui/settings#secrets');
      await page.getByText('No secrets').waitFor();
      expect(await page.getByText('Login groups').count()).toBe(0);
      await page.goto('/ui/schedule');
      await page.getByText('Expected load').click();
      await page.getByText('No peaks: at most 1 at a time').waitFor();
      expect(await page.getByRole('region', { name: 'Next 24 hours' }).locator('svg').count()).toBe(0);
    });
  });
});
