import { describe, expect, it } from 'vitest';
import { barriersOf } from './support/axe.ts';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';
import { takePicture } from './support/pictures.ts';

describe('the documentation in the web interface', needsBrowser, () => {
  const { visit } = startInterface();

  it('has contents and a search', async () => {
    await visit('/ui/docs/README', async (page) => {
      const contents = page.getByRole('navigation', { name: 'Documentation' });
      await contents.getByText('Operate').click();
      await contents.getByRole('link', { name: 'Upgrade' }).click();
      await page.getByRole('heading', { level: 1, name: 'Upgrade' }).waitFor();
      await contents.getByRole('searchbox').fill('holidays');
      await contents.getByRole('list', { name: 'Results' }).getByRole('link').first().click();
      const heading = page.getByRole('heading', { name: 'Holidays' });
      await expect.poll(async () => (await heading.boundingBox())?.y).toBeLessThan(300);
      await takePicture(page, 'help');
      expect(await barriersOf(page, 'a search')).toEqual([]);
      await contents.getByRole('searchbox').fill('holidays xylophone');
      await contents.getByText('No results').waitFor();
    });
  });

  it('is searched by the command palette', async () => {
    await visit('/ui/jobs', async (page) => {
      await page.getByRole('heading', { level: 1 }).waitFor();
      await page.keyboard.press('Control+k');
      await page.getByRole('combobox', { name: 'Job, page or action' }).fill('nginx');
      await page.getByRole('option', { name: /^Reverse proxy/ }).click();
      await page.getByRole('heading', { level: 1, name: 'Reverse proxy' }).waitFor();
    });
  });

  it.each([
    ['limits', 'Limits'],
    ['migrate/comparison', 'Comparison'],
    ['operate/company-login', 'Company login'],
  ])('shows %s with tables that wrap, and without barriers', async (path, title) => {
    await visit(`/ui/docs/${path}`, async (page) => {
      await page.getByRole('heading', { level: 1, name: title }).waitFor();
      await page.getByRole('table').first().waitFor();
      const widths =
        '[...document.querySelectorAll("article, td")].filter((one) => one.scrollWidth > one.clientWidth + 1)';
      expect(await page.evaluate(`${widths}.map((one) => one.textContent.slice(0, 50))`)).toEqual([]);
      await takePicture(page, `help-${title}`);
      expect(await barriersOf(page, path)).toEqual([]);
    });
  });
});
