import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, expect, it, vi } from 'vitest';
import { KubernetesClient } from '../../../../../src/executors/kubernetes/client.ts';
import { JobRequests } from '../../../../../src/executors/kubernetes/job-requests.ts';

const path = '/api/v1/namespaces/default/pods';
let server: Server | null = null;
afterEach(() => {
  server?.closeAllConnections();
  server?.close();
});

/** An API server that gives these responses, one to each request. Returns a client and the received requests. */
async function serve(...responses: readonly ((response: ServerResponse, request: IncomingMessage) => void)[]) {
  const requests: string[] = [];
  const left = [...responses];
  server = createServer((request, response) => {
    requests.push(`${request.method} ${decodeURIComponent(request.url ?? '').replace(path, '')}`);
    left.shift()?.(response, request);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const tokens: boolean[] = [];
  const client = new KubernetesClient({
    server: new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
    authority: null,
    skipsVerification: false,
    serverName: null,
    proxy: null,
    headers: {},
    namespace: 'default',
    credentials: (rejected) => {
      tokens.push(rejected !== null);
      return Promise.resolve({ token: rejected === null ? 'old' : 'new', certificate: null });
    },
  });
  return { client, requests, tokens };
}

const answer =
  (status: number, body: unknown, headers: Readonly<Record<string, string>> = {}) =>
  (response: ServerResponse): void =>
    void response.writeHead(status, headers).end(JSON.stringify(body));
const pod = (uid: string, resourceVersion: string) => ({ metadata: { uid, resourceVersion } });
const list = (resourceVersion: string, items: readonly unknown[], next = '') =>
  answer(200, { metadata: { resourceVersion, continue: next }, items });
const events =
  (...sent: readonly unknown[]) =>
  (response: ServerResponse): void =>
    void response.writeHead(200).end(sent.map((event) => `${JSON.stringify(event)}\n`).join(''));

it('waits as long as an overloaded API server requests', async () => {
  const { client } = await serve(answer(429, { message: 'too many requests' }, { 'Retry-After': '1' }), answer(200, 5));
  const timers = vi.spyOn(globalThis, 'setTimeout');
  expect(await client.call({ path }, new AbortController().signal)).toBe(5);
  expect(timers.mock.calls.map(([, delayMs]) => delayMs)).toContain(1_000);
  timers.mockRestore();
});

it('reads its token again if the API server rejects it, but only once', async () => {
  const { client, tokens } = await serve(
    (response, { headers }) => response.writeHead(headers.authorization === 'Bearer old' ? 401 : 500).end(),
    (response, { headers }) => response.writeHead(headers.authorization === 'Bearer new' ? 200 : 500).end('1'),
    answer(401, { message: 'Unauthorized' }),
    answer(401, { message: 'Unauthorized' }),
  );
  const { signal } = new AbortController();
  expect(await client.call({ path }, signal)).toBe(1);
  await expect(client.call({ path }, signal)).rejects.toThrow('Unauthorized');
  expect(tokens).toEqual([false, true, false, true]);
});

it('reads a list in pages, and again if a watch no longer has all changes', async () => {
  const over = new AbortController();
  const gone = { type: 'ERROR', object: { code: 410, message: 'too old resource version' } };
  const { client, requests } = await serve(
    list('7', [pod('a', '1')], 'next'),
    // The API server has forgotten the first page.
    answer(410, { message: 'continue parameter is too old' }),
    list('8', [pod('a', '1'), pod('b', '2')]),
    events({ type: 'MODIFIED', object: pod('a', '9') }, { type: 'BOOKMARK', object: pod('', '12') }),
    events(gone),
    list('20', [pod('a', '9'), pod('c', '15')]),
    (response) => {
      response.end();
      over.abort();
    },
  );
  const seen: string[] = [];
  const watch = async (): Promise<void> => {
    for await (const { type, object } of client.watch(path, { labelSelector: 'x' }, over.signal))
      seen.push(`${type} ${Object.values((object as ReturnType<typeof pod>).metadata).join()}`);
  };
  await watch().catch(() => undefined);
  expect(seen).toEqual(['MODIFIED a,1', 'MODIFIED b,2', 'MODIFIED a,9', 'MODIFIED c,15', 'DELETED b,2']);
  expect(requests.map((one) => /continue=\w+|resourceVersion=\d+/.exec(one)?.[0] ?? '')).toEqual([
    ...['', 'continue=next', '', 'resourceVersion=8', 'resourceVersion=12', '', 'resourceVersion=20'],
  ]);
});

it('repeats a creation that conflicts with an update of the quota, but not one of an object that exists', async () => {
  const conflict = answer(409, { reason: 'Conflict', message: 'the object has been modified' });
  const { client, requests } = await serve(
    conflict,
    answer(201, 1),
    conflict,
    answer(201, 2),
    answer(409, { reason: 'AlreadyExists' }),
    conflict,
  );
  const { signal } = new AbortController();
  const job = new JobRequests(client, 'default', 'backup', signal);
  expect(await job.create({}, () => undefined)).toBe(1);
  await job.createSecret({}, () => undefined);
  expect(await job.create({}, () => undefined)).toBeNull();
  // This conflict is about the version in the request, so it would be the same each time.
  await expect(client.call({ method: 'PATCH', path }, signal)).rejects.toThrow('modified');
  expect(requests).toHaveLength(6);
});

it.each(['request', 'watch'])('repeats a %s that gets no response, even after a garbage collection', async (kind) => {
  setFlagsFromString('--expose-gc');
  const silence = (): void => {
    runInNewContext('gc')();
    vi.advanceTimersByTime(500_000);
    vi.useRealTimers();
  };
  const { signal } = new AbortController();
  const added = { type: 'ADDED', object: pod('a', '1') };
  const { client } = await serve(
    ...(kind === 'watch' ? [list('1', []), silence, events(added)] : [silence, answer(200, added)]),
  );
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const received =
    kind === 'watch' ? (await client.watch(path, {}, signal).next()).value : await client.call({ path }, signal);
  expect(received).toEqual(added);
});
