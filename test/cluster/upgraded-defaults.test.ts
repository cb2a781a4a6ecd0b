import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

/** The program of the previous release, which was built by `npm run campaign upgrade`. */
const earlier = process.env.UPGRADE_FROM ?? '';
const current = path.resolve(import.meta.dirname, '../../dist/bundle/actors/main.js');

/** Each job succeeds in the previous release. */
interface Row {
  readonly job: object;
  readonly turnsRed?: true;
  /** What the job has after its conversion. */
  readonly gets?: object;
}

const script = (command: string, more: object = {}) => ({ executor_config: { shell: 'true', command, ...more } });
const request = (url: string, more: object = {}) => ({
  executor: 'http',
  executor_config: { method: 'GET', url, ...more },
});

const rowsFor = (app: string): Readonly<Record<string, Row>> => ({
  'failed-dump': { job: script('false | gzip > dump.gz'), turnsRed: true },
  'status-500': { job: request(`${app}/broken`), turnsRed: true },
  'login-page': { job: request(`${app}/private`), turnsRed: true },
  'expected-500': { job: request(`${app}/broken`, { expectCode: '500' }) },
  'followed-redirect': { job: request(`${app}/private`, { redirects: 'follow' }) },
  'plain-sh': { job: script('false; true') },
  'ignored-option': { job: { executor_config: { command: '#!/bin/sh -e\nfalse\ntrue', shell: 'true' } } },
  'cut-value': { job: script('test "$HOSTS" = a', { env: 'HOSTS=a,b,c' }) },
  'cut-command': { job: { executor_config: { command: 'echo a=1&dry=1 && false' } } },
  'unused-delays': { job: { ...script('true'), retry: { interval: '5s' } } },
  'unknown-pool': { job: { ...script('true'), pool: 'none' } },
  'kept-count': { job: { ...script('true'), retention: { age: '2160h' } }, gets: { retention: { count: 100 } } },
  'dated-work': {
    job: { ...script('true', { env: `DAY=\${run.date}` }), schedule: '0 0 3 1 1 *' },
    gets: { latest_only: false },
  },
  'own-midnight': {
    job: { ...script('true'), schedule: '@yearly', timezone: 'Asia/Tokyo' },
    gets: { next: expect.stringMatching(/-12-31T15:00:00Z|-01-01T00:00:00\+09:00/) },
  },
});

async function startApplication(): Promise<string> {
  const statuses: Readonly<Record<string, number>> = { '/broken': 500, '/private': 302 };
  const server = createServer(({ url = '' }, response) =>
    response.writeHead(statuses[url] ?? 200, { location: '/login' }).end(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function failingJobs(dkron: DkronClient, names: readonly string[]): Promise<readonly string[]> {
  const failing: string[] = [];
  for (const name of names) {
    await dkron.run(name, '?wait');
    if ((await dkron.job(name)).status !== 'success') failing.push(name);
  }
  return failing;
}

async function checkConverted(node: NodeProcess, rows: Readonly<Record<string, Row>>): Promise<void> {
  const dkron = new DkronClient(node);
  const names = Object.keys(rows);
  expect(await failingJobs(dkron, names)).toEqual(names.filter((name) => rows[name]?.turnsRed));
  for (const [name, { gets = {} }] of Object.entries(rows)) {
    const stored = await dkron.job(name);
    expect(stored, name).toMatchObject(gets);
    // A job with a key that is now refused can still be edited.
    await dkron.create({ ...stored, displayname: 'edited' });
  }
  const { text } = await node.request({ method: 'GET', path: '/v1/settings' });
  expect(JSON.parse(text)).toMatchObject({ clock_change: 'once', catchup_window: 'half_interval' });
}

it.runIf(earlier !== '')(
  'jobs of the previous release keep their commands and lose their false successes, in an upgrade and in a restore',
  { timeout: 300_000 },
  async () => {
    const folder = new TemporaryFolder();
    onTestFinished(() => folder.remove());
    const install = (program: string): string => {
      folder.write('program.mjs', `await import(${JSON.stringify(pathToFileURL(program).href)});\n`);
      return path.join(folder.path, 'program.mjs');
    };
    const cli = (program: string, { url }: NodeProcess, ...args: string[]) =>
      promisify(execFile)(process.execPath, [program, ...args, '--api', url]);
    const rows = rowsFor(await startApplication());
    const node = await NodeProcess.start({ flags: [fewThreads], program: install(earlier) });
    onTestFinished(() => node.dispose());
    const dkron = new DkronClient(node);
    for (const [name, { job }] of Object.entries(rows)) await dkron.create({ name, ...job });
    expect(await failingJobs(dkron, Object.keys(rows))).toEqual([]);
    const backup = path.join(folder.path, 'backup');
    await cli(earlier, node, 'backup', '-o', backup);

    await node.stop();
    install(current);
    await node.boot();
    const isConverted = async () => 'latest_only' in (await dkron.job('dated-work'));
    await waitUntil(isConverted, { what: 'the cluster has adopted the new defaults' });
    await checkConverted(node, rows);

    const restored = await NodeProcess.start({ flags: [fewThreads] });
    onTestFinished(() => restored.dispose());
    await cli(current, restored, 'restore', backup);
    await checkConverted(restored, rows);
  },
);
