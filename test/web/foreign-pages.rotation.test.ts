import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needsBrowser, openBrowser } from './support/browser.ts';

/** The host name of another site, which the browser resolves to this machine. */
const elsewhere = 'elsewhere.example';
const empty = '<!doctype html><title>Another site</title>';

const job = (name: string) =>
  JSON.stringify({ name, schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } });

/**
 * Requests that a page can send without the consent of the user. Each function returns the part of the responses that
 * the page could read. The functions are strings, because they run in the browser.
 */
const attempts = {
  'a form': `async ({ api, job }) => {
    const frame = document.createElement('iframe');
    frame.name = 'into';
    document.body.append(frame);
    for (const [path, text] of [['/v1/jobs', job], ['/v1/jobs/there/run', ''], ['/v1/jobs/there/toggle', '']]) {
      const form = document.body.appendChild(document.createElement('form'));
      Object.assign(form, { action: api + path, method: 'POST', enctype: 'text/plain', target: 'into' });
      const field = form.appendChild(document.createElement('input'));
      // The form inserts "=" between name and value. Here, it becomes part of the string "owner".
      [field.name, field.value] = [text.slice(0, -1) + ',"owner":"', '"}'];
      const loaded = new Promise((done) => frame.addEventListener('load', done, { once: true }));
      form.submit();
      await loaded;
    }
    // If the page has the same origin as the node, it can read the frame. An error message that rejects the request
    // does not count.
    const text = frame.contentDocument?.body.textContent ?? '';
    return text.includes('foreign_') ? '' : text;
  }`,
  'a request of plain text': `async ({ api, job }) => {
    const post = (path, body) => fetch(api + path, { method: 'POST', mode: 'no-cors', credentials: 'include', body });
    const answers = [await post('/v1/jobs', job), await post('/v1/jobs/there/run'), await post('/v1/pause')];
    return (await Promise.all(answers.map((answer) => answer.ok ? answer.text() : ''))).join('');
  }`,
  'requests that ask first': `async ({ api, job }) => {
    const read = [];
    for (const [method, path] of [['GET', '/v1/jobs'], ['GET', '/v1/members'], ['DELETE', '/v1/jobs/there'], ['PUT', '/v1/jobs/made']]) {
      const body = method === 'PUT' ? job : undefined;
      const headers = method === 'PUT' ? { 'Content-Type': 'application/json' } : {};
      for (const credentials of ['omit', 'include'])
        read.push(await fetch(api + path, { method, body, headers, credentials }).then((answer) => answer.ok ? answer.text() : '', () => ''));
    }
    return read.join('');
  }`,
  'a beacon': `async ({ api, job }) => {
    const over = new Promise((done) => {
      let left = 2;
      new PerformanceObserver((list) => {
        left -= list.getEntries().filter(({ initiatorType }) => initiatorType === 'beacon').length;
        if (left === 0) done();
      }).observe({ type: 'resource' });
    });
    navigator.sendBeacon(api + '/v1/jobs', job);
    navigator.sendBeacon(api + '/v1/jobs/there/toggle');
    await over;
    return '';
  }`,
  'a WebSocket': `({ api }) => new Promise((done) => {
    const socket = new WebSocket(api.replace('http', 'ws') + '/v1/events');
    socket.onmessage = ({ data }) => done(data);
    socket.onclose = () => done('');
  })`,
  'images and scripts': `async ({ api }) => {
    const read = [];
    for (const tag of ['img', 'script']) for (const path of ['/v1/jobs/there', '/v1/jobs/there/run', '/ui/icon.svg']) {
      const element = document.createElement(tag);
      const over = new Promise((done) => { element.onload = element.onerror = done; });
      element.src = api + path;
      document.head.append(element);
      await over;
    }
    return read.join('');
  }`,
} as const;

describe('a page of another site', needsBrowser, () => {
  let node: NodeProcess;
  let browser: Browser;
  let page: Page;
  let site: Server;
  beforeAll(async () => {
    site = createServer((_, answer) => answer.setHeader('Content-Type', 'text/html').end(empty));
    await new Promise<void>((listening) => site.listen(0, '127.0.0.1', listening));
    const flags = [`--host-resolver-rules=MAP ${elsewhere} 127.0.0.1`];
    [node, browser] = await Promise.all([NodeProcess.start({ flags: [fewThreads] }), openBrowser(flags)]);
    page = await browser.newPage();
    expect((await node.request({ method: 'POST', path: '/v1/jobs', body: job('there') })).status).toBe(201);
  });
  afterAll(async () => {
    await browser?.close();
    await node?.dispose();
    await new Promise((closed) => site.close(closed));
  });

  /** Returns all data that a page could have changed. */
  const state = async (): Promise<unknown> => {
    const paths = ['/v1/jobs', '/v1/jobs/there/executions', '/v1/pause', '/v1/settings'];
    return Promise.all(paths.map(async (path) => JSON.parse((await node.request({ method: 'GET', path })).text)));
  };
  const attempt = (page: Page, what: keyof typeof attempts, api: string): Promise<unknown> =>
    page.evaluate(`(${attempts[what]})(${JSON.stringify({ api, job: job('made') })})`);

  const sitePort = (): number => (site.address() as AddressInfo).port;
  const origins = {
    'on another port of this machine': () => `http://127.0.0.1:${sitePort()}`,
    'with another name': () => `http://${elsewhere}:${sitePort()}`,
    // DNS rebinding: once its page is loaded, the site changes its DNS record to the address of the machine of the
    // user.
    'whose name leads to the node itself': () => `http://${elsewhere}:${node.httpPort}`,
  } as const;
  const cases = Object.entries(origins).flatMap(([where, originOf]) =>
    (Object.keys(attempts) as (keyof typeof attempts)[]).map((what) => ({ where, what, originOf })),
  );

  it.each(cases)('$where can neither read nor change anything with $what', async ({ what, originOf }) => {
    const origin = originOf();
    // If the origin is the node itself, it has no such page, but its error page belongs to the same origin.
    await page.goto(`${origin}/page`);
    const before = await state();
    const isItself = origin.endsWith(`:${node.httpPort}`);
    expect(await attempt(page, what, isItself ? origin : node.url)).toBe('');
    expect(await state()).toEqual(before);
  });

  it('a page of another site has less access than a page served by the node itself', async () => {
    await page.goto(`${node.url}/page`);
    expect(await attempt(page, 'a WebSocket', node.url)).toContain('listening');
    expect(await attempt(page, 'a request of plain text', node.url)).toContain('"name":"made"');
    expect(await state()).toMatchObject([
      [{ name: 'made' }, { name: 'there' }],
      [{ job_name: 'there' }],
      { paused: true },
      {},
    ]);
  });
});
