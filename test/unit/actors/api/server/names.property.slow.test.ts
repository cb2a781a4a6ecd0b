import { fileURLToPath } from 'node:url';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { HttpServerFactory } from '../../../../../actors/api/server/http.ts';
import { NodeServer } from '../../../../../actors/api/server/node-server.ts';
import { loadUws } from '../../../../../actors/api/server/uws-package.ts';
import { UwsServer } from '../../../../../actors/api/server/uws-server.ts';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

/** The client of the web interface. Its own types need those of a browser. */
interface WebClient {
  request(operation: string, asked: { readonly path: Readonly<Record<string, string>> }): Promise<unknown>;
}

const loaded = loadUws();
const engines: [string, HttpServerFactory][] = [['node:http', (handler) => new NodeServer(handler)]];
if (loaded.ok) engines.push(['uWebSockets.js', (handler) => new UwsServer(loaded.uws, handler)]);

const pieces = ['.', '..', '/', '\\', '%', '%2e', '%2F', ' ', '?', '#', '+', ';', '-', 'x', 'X', '7', 'é', '张', 'я'];
const names = fc
  .array(fc.constantFrom(...pieces, 'kept', 'kept/executions', '../kept'), { maxLength: 3 })
  .map((all) => all.join(''))
  .filter((name) => name !== 'kept');
const knownTraps = ['', '.', '..', 'kept/executions', 'kept/', '%2e%2e', 'x', 'x é x', '张三', 'remind-张三'];

describe.each(engines)('names and keys with %s', (engine, makeServer) => {
  let api: HttpApi;
  let web: WebClient;
  const planned = '/v1/jobs/kept/planned-runs';

  /** Sends the name in the body or in a header, where it can't change the path. */
  async function create(method: string, path: string, body: unknown, key?: string): Promise<Response> {
    const headers = key === undefined ? {} : { 'Idempotency-Key': Buffer.from(key).toString('latin1') };
    return await fetch(api.url + path, { method, headers, body: JSON.stringify(body) });
  }

  beforeAll(async () => {
    api = await HttpApi.start(makeServer);
    api.harness.state.adoptRules();
    api.create({ name: 'kept' });
    api.harness.state.run('kept');
    await create('POST', planned, { at: '2h' }, 'kept');
    await create('POST', '/v1/tokens', { name: 'kept', role: 'viewer' });
    await create('PUT', '/v1/vars/kept', { value: '1' });
    vi.stubGlobal('document', { baseURI: `${api.url}/ui/` });
    // The module reads its address once, so each server gets a separate instance.
    const file = fileURLToPath(new URL('../../../../../src/web/api/client.ts', import.meta.url));
    web = await import(/* @vite-ignore */ `${file}?server=${engine.replace(/\W/g, '')}`);
    vi.unstubAllGlobals();
  });
  afterAll(() => api.close());

  const everything = (): readonly string[] =>
    ['/v1/jobs', '/v1/jobs/kept/executions', planned, '/v1/tokens', '/v1/vars'].map((path) =>
      textOf(api.harness.send('GET', path)),
    );
  const inBrowser = (operation: string, path: Record<string, string>): Promise<boolean> =>
    web.request(operation, { path }).then(
      () => true,
      () => false,
    );
  const inTerminal = async (...args: readonly string[]): Promise<boolean> => (await api.cli(args)).exitCode === 0;

  /** Each function returns whether it has succeeded. */
  const kinds = {
    job: {
      add: async (name: string) => (await create('POST', '/v1/jobs', { name, schedule: '@manually' })).ok,
      web: (job: string) => inBrowser('DELETE /v1/jobs/{job}', { job }),
      cli: (name: string) => inTerminal('jobs', 'delete', '--yes', '--', name),
    },
    token: {
      add: async (name: string) => (await create('POST', '/v1/tokens', { name, role: 'viewer' })).ok,
      web: (token: string) => inBrowser('DELETE /v1/tokens/{token}', { token }),
      cli: (name: string) => inTerminal('tokens', 'revoke', '--', name),
    },
    variable: {
      add: (name: string) => inTerminal('vars', 'set', '--', name, '2'),
      web: (variable: string) => inBrowser('DELETE /v1/vars/{variable}', { variable }),
      cli: (name: string) => inTerminal('vars', 'delete', '--', name),
    },
    'planned run': {
      add: async (key: string) => (await create('POST', planned, { at: '1h' }, key)).ok,
      web: (run: string) => inBrowser('DELETE /v1/jobs/{job}/planned-runs/{run}', { job: 'kept', run }),
      cli: (key: string) => inTerminal('jobs', 'planned', 'kept', `--cancel=${key}`),
    },
  };

  /** HTTP removes spaces from the ends of a header. uWebSockets.js also removes non-ASCII characters, without a trace. */
  function arrivesChanged(key: string): boolean {
    const isCut = engine === 'uWebSockets.js' && /^[^ -~]|[^ -~]$/.test(key) && !knownTraps.includes(key);
    return isCut || key !== key.trim();
  }

  it.each(Object.entries(kinds))('each name of a %s reaches its own object, or is refused', async (what, kind) => {
    const before = everything();
    const clients = ['web', 'cli'] as const;
    let created = 0;
    await fc.assert(
      fc.asyncProperty(names, fc.constantFrom(...clients), async (name, client) => {
        fc.pre(what !== 'planned run' || !arrivesChanged(name));
        const isCreated = await kind.add(name);
        if (isCreated) created += 1;
        expect(await kind[client](name)).toBe(isCreated);
        expect(everything()).toEqual(before);
      }),
      {
        numRuns: 50,
        examples: knownTraps.flatMap((name) => clients.map((client): [string, typeof client] => [name, client])),
      },
    );
    expect(created).toBeGreaterThan(1);
    // A proxy decodes the path and resolves dots. This must lead to the same segments.
    const paths = api.requests.map((line) => line.replace(/^\w+ |\?.*/g, ''));
    expect(paths.filter((path) => /%2f|\/\.{0,2}(?:\/|$)/i.test(path) && path !== '/v1/')).toEqual([]);
  });

  it('does not delete the job when a run with the key ".." from an earlier release is cancelled', async () => {
    const atMs = wallMs(api.harness.state.nowMs + 60_000);
    const run = { id: '..', job: jobName('kept'), atMs, input: null, by: '', failure: '' };
    api.harness.state.apply({ type: 'planRun', run, hasKey: true });
    expect(await kinds['planned run'].web('..')).toBe(false);
    expect(api.names()).toEqual(['kept']);
  });

  it('does not read an encoded slash as the end of a name', async () => {
    expect((await fetch(`${api.url}/v1/jobs/kept%2Fexecutions`, { method: 'DELETE' })).status).toBe(404);
    expect(api.harness.state.attemptsOfJob('kept')).toHaveLength(1);
  });

  it.each(['张三', 'remind-张三', '张三:order-17', 'a张三b', ''])('starts no run with the key %j', async (key) => {
    for (const route of ['run', 'planned-runs']) {
      const answer = await create('POST', `/v1/jobs/kept/${route}`, route === 'run' ? {} : { at: '1h' }, key);
      expect([answer.status, answer.headers.get('Carillon-Error')]).toEqual([400, expect.stringContaining('ASCII')]);
    }
  });

  it.each(['V1StGXR8_Z5jdHi6B-my-', '-Nq3xZk9Lw', 'remind-%E5%BC%A0'])('accepts the key %s', async (key) => {
    expect(await (await create('POST', planned, { at: '1h' }, key)).json()).toMatchObject({ id: key });
  });
});
