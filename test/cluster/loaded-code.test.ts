import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { NodeProcess } from '../support/processes/node-process.ts';
import { repository } from '../support/repository/source-tree.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';

/** The most kilobytes of the bundle that a thread may load, by its first actor. Each is up to an eighth above the need. */
const maxKilobytes = {
  main: 1_420,
  transport: 370,
  membership: 240,
  log: 420,
  state: 2_050,
  notifier: 1_250,
  scheduler: 1_050,
  executor: 1_450,
  processor: 460,
  api: 3_500,
};

/** Preloaded into each thread. */
const reporter = `const vm = require('node:vm');
  const { threadId } = require('node:worker_threads');
  vm.Script = class extends vm.Script {
    constructor(source, options) {
      super(source, options);
      require('node:fs').appendFileSync(__dirname + '/scripts', JSON.stringify([process.pid + ' ' + threadId, options.filename]) + '\\n');
    }
  };
  const { prototype } = require('node:module');
  const load = prototype.require;
  prototype.require = function (id) {
    if (id.startsWith('node:') && id !== 'node:fs') require('node:fs').appendFileSync(__dirname + '/builtins', id + '\\n');
    return load.call(this, id);
  };`;

const folder = new TemporaryFolder();
const codeByThread = new Map<string, string>();
const packages = new Set<string>();
let node: NodeProcess;

beforeAll(async () => {
  folder.write('reporter.cjs', reporter);
  node = await NodeProcess.start({ env: { NODE_OPTIONS: `--require=${join(folder.path, 'reporter.cjs')}` } });
  const lines = readFileSync(join(folder.path, 'scripts'), 'utf8').trim().split('\n');
  const loads = lines.map((line): readonly [thread: string, file: string] => JSON.parse(line));
  for (const [, file] of loads) packages.add(/.*\/node_modules\/([^/]+)/.exec(file)?.[1] ?? '');
  for (const id of new Set(loads.map(([thread]) => thread))) {
    const files = loads.flatMap(([thread, file]) => (thread === id && file.includes('/dist/bundle/') ? file : []));
    const [, name = id] = /\/bundle\/actors\/(\w+)/.exec(files.join()) ?? [];
    codeByThread.set(name, files.map((file) => readFileSync(file, 'utf8')).join(''));
  }
}, 120_000);

afterAll(async () => {
  await node.dispose();
  folder.remove();
});

it.each(Object.entries(maxKilobytes))('the thread %s loads at most %i kB of code', (thread, kilobytes) => {
  expect(codeByThread.get(thread)?.length).toBeLessThanOrEqual(1_000 * kilobytes);
});

it.each([
  ['the code that applies commands', 'function applyImport(', ['state']],
  // The API applies these to a copy of the state, to predict what a rerun will start.
  ['the code that starts the children of a job', 'function followParent(', ['api', 'state']],
  ['the code that writes runs', 'RunLedger=class', ['api', 'state']],
  ['the YAML parser', 'function parseAllDocuments(', []],
  ['the library for certificates', 'tbsCertificate', []],
  ['the code that writes backups', 'function exportState(', ['api']],
])('%s is only loaded by the threads that run it', (_, declaration, expected) => {
  const threads = [...codeByThread].flatMap(([thread, code]) => (code.includes(declaration) ? thread : []));
  expect(threads.sort()).toEqual(expected);
});

it('lmdb is loaded without its encoder and its cache', () => {
  expect(['lmdb', 'msgpackr', 'weak-lru-cache'].filter((name) => packages.has(name))).toEqual(['lmdb']);
});

it('no thread loads the modules of Node.js for TLS and HTTP/2 before it needs them', () => {
  const loaded = new Set(readFileSync(join(folder.path, 'builtins'), 'utf8').split('\n'));
  expect(['node:http', 'node:http2', 'node:https', 'node:tls'].filter((id) => loaded.has(id))).toEqual(['node:http']);
});

it('a client without compression gets the files of the web interface, which the node only keeps compressed', async () => {
  const assets = join(repository, 'dist/web/assets');
  const names = readdirSync(assets).filter((name) => !/\.(?:br|gz)$/.test(name));
  expect(names).not.toEqual([]);
  for (const name of names) {
    const response = await fetch(`${node.url}/ui/assets/${name}`, { headers: { 'accept-encoding': 'identity' } });
    expect(response.headers.get('content-encoding')).toBeNull();
    expect(Buffer.from(await response.arrayBuffer()).equals(readFileSync(join(assets, name))), name).toBe(true);
  }
});

it.each([
  ['0 0 0 L * *', '2028-02-29'],
  ['0 0 0 * * 5L', '2028-02-25'],
  ['0 0 0 * * 1#2', '2028-02-14'],
])('the part of cron-parser that is in the bundle reads %s', async (spec, date) => {
  const query = new URLSearchParams({ spec, tz: 'UTC', n: '1', from: '2028-02-01T00:00:00Z' });
  const response = await fetch(`${node.url}/v1/schedule/preview?${query}`);
  expect(await response.text()).toContain(`${date}T00:00:00`);
});
