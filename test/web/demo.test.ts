import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { barriersOf } from './support/axe.ts';
import { needsBrowser, openBrowser, openPage, showAs } from './support/browser.ts';
import { takePicture } from './support/pictures.ts';

const script = path.resolve(import.meta.dirname, '../../src/packaging/demo/run.mjs');

/** The pages that the documentation shows, each with a text that appears when it has loaded. */
const views = [
  ['jobs-wide-light', 'jobs', 'accounts-sync'],
  ['job-wide-dark', 'jobs/catalogue-embeddings', 'stored 212,479 vectors'],
  ['edit-wide-light', 'jobs/backup-users-db/edit', 'What should happen?'],
  ['problems-wide-light', 'problems', 'too many connections'],
  ['schedule-wide-light', 'schedule', 'Now'],
  ['why-wide-light', 'jobs/sales-report/why', 'orders-export failed'],
  ['chain-wide-light', 'jobs/catalogue-embeddings/chain', 'cache-warm'],
  ['heartbeat-wide-light', 'jobs/office-nas-backup', 'copied 1,204 files'],
] as const;

describe('npm run demo', needsBrowser, () => {
  it('shows a week with an outage, a chain and a heartbeat, and leaves nothing behind', async () => {
    const folder = new TemporaryFolder();
    const env = { ...process.env, TMPDIR: folder.path, TZ: 'Europe/Berlin', PORT: '0' };
    const demo = spawn(process.execPath, [script], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = once(demo, 'exit');
    let output = '';
    demo.stdout.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
    const browser = await openBrowser();
    try {
      const isOver = (): boolean => output.includes('Ctrl-C') || demo.exitCode !== null;
      await waitUntil(isOver, { what: 'the demonstration has started', deadlineMs: 240_000, seen: () => output });
      expect(output).toContain('made up');
      const [, url = ''] = /Open (\S+)\/ui\//.exec(output) ?? [];
      const { page, complaints } = await openPage(browser, url);
      const barriers: string[] = [];
      for (const [name, address, text] of views) {
        await showAs(page, { dark: name.endsWith('dark') });
        await page.goto(`/ui/${address}`);
        await page.getByRole('main').getByText(text).first().waitFor({ state: 'attached' });
        barriers.push(...(await barriersOf(page, name)));
        await takePicture(page, name);
      }
      expect([...complaints, ...barriers]).toEqual([]);
    } finally {
      await browser.close();
      demo.kill('SIGTERM');
      await ended;
    }
    expect(readdirSync(folder.path).filter((name) => name.startsWith('carillon'))).toEqual([]);
    folder.remove();
  });
});
