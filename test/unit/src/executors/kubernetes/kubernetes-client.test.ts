import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { KubernetesClient } from '../../../../../src/executors/kubernetes/client.ts';
import { LogPosition } from '../../../../../src/executors/kubernetes/pod-log.ts';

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
    certificate: null,
    namespace: 'default',
    token: (isExpired) => {
      tokens.push(isExpired);
      return Promise.resolve(isExpired ? 'new' : 'old');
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

it('finds the new part of a log, wherever its connection breaks', () => {
  const lines = ['1 a\n', '1 b b\n', '2 \n', '2 c\n', '2 c\n', '3 d\n'];
  const written = Buffer.from(lines.join(''));
  for (let cut = 0; cut <= written.length; cut += 1) {
    for (let size = 1; size < 5; size += 1) {
      const position = new LogPosition();
      const read: Uint8Array[] = [];
      const readFrom = (from: number, to: number): void => {
        const take = position.reader();
        for (let at = from; at < to; at += size) read.push(...take(written.subarray(at, Math.min(at + size, to))));
      };
      readFrom(0, cut);
      // The API server repeats all lines since the time of the latest one.
      const since = position.since;
      readFrom(
        since === null ? 0 : written.indexOf(since === '1' ? '1 a' : `\n${since} `) + (since === '1' ? 0 : 1),
        written.length,
      );
      expect(Buffer.concat(read).toString()).toBe('a\nb b\n\nc\nc\nd\n');
    }
  }
});
