import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { fewThreads, NodeProcess } from '../../support/processes/node-process.ts';
import { openBrowser, openPage, type PageOptions, type WatchedPage } from './browser.ts';

interface Interface {
  readonly node: () => NodeProcess;
  /**
   * Opens a page, calls `use`, and closes the page. Fails if the page has done something that it must not do (see
   * `WatchedPage`). Once the node needs tokens, the page is logged in with the node's own.
   */
  readonly visit: (
    path: string,
    use: (page: WatchedPage['page']) => Promise<void>,
    options?: PageOptions,
  ) => Promise<void>;
  readonly create: (...jobs: readonly object[]) => Promise<void>;
}

/**
 * Starts one node and one browser for all tests of a file. `flagsOf` returns additional flags for the node. It is
 * called after earlier `beforeAll` hooks, so it can use their results.
 */
export function startInterface(flagsOf: () => readonly string[] = () => []): Interface {
  let node: NodeProcess | undefined;
  let browser: Browser | undefined;
  beforeAll(async () => {
    [node, browser] = await Promise.all([NodeProcess.start({ flags: [fewThreads, ...flagsOf()] }), openBrowser()]);
  });
  afterAll(async () => {
    await browser?.close();
    await node?.dispose();
  });
  const theNode = (): NodeProcess => {
    if (node === undefined) throw new Error('the node is not started');
    return node;
  };
  return {
    node: theNode,
    create: async (...jobs) => {
      for (const job of jobs) {
        const body = JSON.stringify({
          executor: 'shell',
          executor_config: { command: 'true' },
          schedule: '@manually',
          ...job,
        });
        const answer = await theNode().requestAsOwner({ method: 'POST', path: '/v1/jobs', body });
        expect(answer.status, answer.text).toBe(201);
      }
    },
    visit: async (path, use, options) => {
      if (browser === undefined) throw new Error('the browser is not started');
      const { page, complaints } = await openPage(browser, theNode().url, options);
      const token = await theNode().readOwnToken();
      if (token !== '') await page.request.post('/v1/login', { data: { token } });
      await page.goto(path);
      await use(page);
      expect(complaints, complaints.join('\n')).toEqual([]);
      await page.close();
    },
  };
}
