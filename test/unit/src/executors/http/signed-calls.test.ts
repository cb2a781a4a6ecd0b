import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createWorkEnd } from '../../../../../actors/executor/core/tracked-attempts.ts';
import { createHttpExecutor } from '../../../../../src/executors/http/executor.ts';
import { httpLimits } from '../../../../../src/http/limits.ts';
import { describeFailure } from '../../../../../src/notifications/ending-texts.ts';
import type { AttemptRequest, Executor, ExecutorResult } from '../../../../../src/state/jobs/executors.ts';
import { newAuthority, serverPair } from '../../../../support/cluster/certificates.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const keys = [Buffer.alloc(24, 1), Buffer.alloc(24, 2)];
const resultUrl = 'https://jobs.example.com/ping/token';

interface Received {
  readonly line: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

let executor: Executor;
let server: Server;
const sockets: Socket[] = [];
let origin = '';
let received: Received[] = [];
let respond: (response: ServerResponse) => void;

beforeEach(async () => {
  executor = createHttpExecutor({ version: '1.2.3' });
  received = [];
  respond = (response) => response.end();
  server = createServer(async (request, response) => {
    received.push({ line: `${request.method} ${request.url}`, headers: request.headers, body: await text(request) });
    respond(response);
  });
  server.on('connection', (socket) => sockets.push(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  origin = `127.0.0.1:${(server.address() as AddressInfo).port}`;
});

afterEach(async () => {
  vi.useRealTimers();
  await new Promise<void>((resolve) => executor.close(resolve));
  for (const socket of sockets.splice(0)) socket.destroy();
  await once(server.close(), 'close');
});

const call = (config: object = {}, others: Partial<AttemptRequest> = {}): Promise<ExecutorResult> =>
  new Promise((ended) => {
    const request = {
      executionId: '1-n0',
      run: { id: 'run1', cause: 'schedule' },
      jobName: 'invoices',
      scheduledAtMs: 0,
      attempt: 1,
      config: { url: `http://${origin}/cron`, sign: 'key', ...config },
      signing: { keys, resultUrl },
      outputLimitBytes: 10_000,
      ...others,
    } as const;
    executor.start(request, { output: () => undefined, ended });
  });

const signaturesOf = ({ headers, body }: Received): string =>
  keys
    .map((key) => createHmac('sha256', key).update(`run1.${headers['webhook-timestamp']}.${body}`))
    .map((hash) => `v1,${hash.digest('base64')}`)
    .join(' ');

describe('a signed call', () => {
  it('posts JSON with a signature for each key, and with the same ID in each attempt', async () => {
    const { measured } = await call({}, { params: { day: 'Mö' } });
    await call({}, { attempt: 2, executionId: '2-n0' });
    for (const one of received)
      expect(one).toMatchObject({
        line: 'POST /cron',
        headers: { 'webhook-id': 'run1', 'webhook-signature': signaturesOf(one), 'content-type': 'application/json' },
      });
    const common = { job: 'invoices', run: 'run1', scheduled_at: '1970-01-01T00:00:00.000Z', result_url: resultUrl };
    expect(received.map(({ body }) => JSON.parse(body))).toEqual([
      { ...common, attempt: 1, params: { day: 'Mö' } },
      { ...common, attempt: 2, params: {} },
    ]);
    expect(measured?.exchange).not.toMatch(/v1,|token/);
  });

  it.each([{ body: 'own' }, { method: 'GET' }])('with %j has the URL for the result in a header', async (config) => {
    await call(config);
    expect(received).toMatchObject([{ body: config.body ?? '', headers: { 'carillon-result-url': resultUrl } }]);
    expect(received.map(({ headers }) => headers['webhook-signature'])).toEqual(received.map(signaturesOf));
  });

  it('is signed when it is sent, after it has waited for a connection', async () => {
    vi.useFakeTimers({ toFake: ['Date'], now: 1_000_000 });
    const held: ServerResponse[] = [];
    respond = (response) => held.push(response);
    const calls = Array.from({ length: httpLimits.httpConnectionsPerHost + 1 }, () => call());
    await waitUntil(() => held.length === httpLimits.httpConnectionsPerHost, { what: 'all connections are in use' });
    vi.setSystemTime(2_000_000);
    respond = (response) => response.end();
    for (const response of held) response.end();
    await Promise.all(calls);
    expect(received.slice(-2).map(({ headers }) => headers['webhook-timestamp'])).toEqual(['1000', '2000']);
  });

  it.each([
    [307, 'the server redirected the call to /login, but signed calls follow no redirects'],
    [401, 'the server responded with 401, but signed calls need 2xx'],
  ])('fails after the status %i', async (status, error) => {
    respond = (response) => response.writeHead(status, { Location: '/login' }).end();
    expect([await call(), received.length]).toMatchObject([{ success: false, error }, 1]);
  });

  it('only awaits a result after 202, and only with result_within', async () => {
    expect((await call({ result_within: '2h' })).resultWithinMs).toBeUndefined();
    respond = (response) => response.writeHead(202).end();
    expect((await call()).resultWithinMs).toBeUndefined();
    expect(await call({ result_within: '2h', expectCode: '200' })).toMatchObject({
      success: true,
      resultWithinMs: 7_200_000,
    });
  });

  it('says that its outcome is unknown after a timeout', async () => {
    respond = () => undefined;
    const { ending } = createWorkEnd('invoices', await call({ timeout: '1' }), null, 10_000);
    expect(ending && describeFailure(ending)).toBe(
      `no response within 1 s (Outcome unknown: ${origin} may still be working on the call)`,
    );
  });

  it('has a known outcome if it could not connect', async () => {
    await once(server.close(), 'close');
    const { success, remark } = await call();
    expect([success, remark]).toEqual([false, undefined]);
    await once(server.listen(0, '127.0.0.1'), 'listening');
  });

  it('is never sent without a key', async () => {
    expect([(await call({ method: 'POST' }, { signing: undefined })).success, received]).toEqual([false, []]);
  });
});

describe('an HTTP job with a proxy', () => {
  it('sends its request to the proxy, with its password', async () => {
    const { success } = await call({ url: `http://${origin}/cron`, proxy: `http://ann:pass@${origin}` });
    expect([success, received]).toMatchObject([
      true,
      [{ line: `POST http://${origin}/cron`, headers: { 'proxy-authorization': `Basic ${btoa('ann:pass')}` } }],
    ]);
    expect(received.map(({ headers }) => headers['webhook-signature'])).toEqual(received.map(signaturesOf));
  });

  it('requests a tunnel for https, and fails if the proxy refuses it', async () => {
    const tunnels: unknown[] = [];
    server.on('connect', (request, socket) => {
      tunnels.push(request.url);
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    });
    const { error } = await call({ url: `https://${origin}/`, proxy: origin });
    expect([tunnels, error]).toEqual([[origin], expect.stringContaining('403')]);
  });

  it('applies its TLS settings to the server behind the tunnel', async () => {
    const { certificate: cert, key } = serverPair(newAuthority(), 'shop');
    const shop = createTlsServer({ cert, key }, (_, response) => response.end('behind the proxy'));
    server.on('connect', (_, socket) => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      shop.emit('connection', socket);
    });
    const config = { url: `https://${origin}/`, proxy: origin };
    expect((await call(config)).error).toContain('failed to verify certificate');
    const { output } = await call({ ...config, tlsNoVerifyPeer: 'true' });
    expect(Buffer.from(output).toString()).toBe('behind the proxy');
  });

  it('is not sent if the proxy is invalid', async () => {
    const { error } = await call({ proxy: `socks5://${origin}` });
    expect([error, received]).toEqual(['proxy is not a valid proxy; expected http://HOST:PORT', []]);
  });
});
