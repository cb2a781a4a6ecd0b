import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer, type Socket, type Server as TcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { createWorkEnd } from '../../../../../actors/executor/core/tracked-attempts.ts';
import {
  createHttpExecutor,
  limits as httpExecutorLimits,
  PreparedRequestCache,
} from '../../../../../src/executors/http/executor.ts';
import { httpLimits } from '../../../../../src/http/limits.ts';
import type { AttemptHandle, Executor, ExecutorResult } from '../../../../../src/state/jobs/executors.ts';
import { needs } from '../../../../support/processes/programs.ts';

type Config = Record<string, string>;
type Listening = Server | TlsServer | TcpServer;

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

let executor: Executor;
const servers = new Set<Listening>();
const sockets = new Set<Socket>();

beforeEach(() => {
  executor = createHttpExecutor({ version: '1.2.3' });
});

afterEach(async () => {
  await new Promise<void>((resolve) => executor.close(resolve));
  for (const socket of sockets) socket.destroy();
  await Promise.all([...servers].map((server) => new Promise((resolve) => server.close(resolve))));
  servers.clear();
  sockets.clear();
});

async function listen(server: Listening): Promise<string> {
  servers.add(server);
  server.on('connection', (socket: Socket) => sockets.add(socket));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const serve = async (handle: (request: IncomingMessage, response: ServerResponse) => void): Promise<string> =>
  `http://${await listen(createServer(handle))}`;

/** A plain TCP server. `handle` is called when the request arrives, and can send a response that is not valid HTTP. */
const serveRaw = async (handle: (socket: Socket) => void): Promise<string> =>
  `http://${await listen(createTcpServer((socket) => socket.on('error', () => undefined).once('data', () => handle(socket))))}`;

function begin(config: Config, limitBytes = 256_000): { handle: AttemptHandle; ended: Promise<ExecutorResult> } {
  let resolveEnded: (result: ExecutorResult) => void = () => undefined;
  const ended = new Promise<ExecutorResult>((resolve) => {
    resolveEnded = resolve;
  });
  const request = {
    executionId: '1-n0',
    jobName: 'job1',
    scheduledAtMs: 0,
    attempt: 1,
    config,
    outputLimitBytes: limitBytes,
  };
  const handle = executor.start(request, { output: () => undefined, ended: resolveEnded });
  return { handle, ended };
}

const follow = { redirects: 'follow' } as const;

const run = (config: Config, limitBytes?: number): Promise<ExecutorResult> => begin(config, limitBytes).ended;

it.each([false, true])(
  'returns its reserve to the leader if the host refuses everybody (planned runs of one job: %s)',
  async (hasKeys) => {
    let received = 0;
    const url = await serve((_, response) => {
      received += 1;
      response.writeHead(429, { 'Retry-After': '60' }).end();
    });
    executor = createHttpExecutor({ version: '1.2.3', connectionsPerHost: 1 });
    const config = { url, method: 'GET', expectCode: '200' };
    const call = (jobName: string, mayReturn: boolean, key?: string): Promise<ExecutorResult> =>
      new Promise((ended) => {
        const request = {
          executionId: '1-n0',
          jobName,
          scheduledAtMs: 0,
          attempt: 1,
          config,
          outputLimitBytes: 100,
          mayReturn,
          run: { id: '1', cause: 'manual' as const, ...(key && { key }) },
        };
        executor.start(request, { output: () => undefined, ended });
      });
    const results = await Promise.all(
      Array.from({ length: 30 }, (_, at) =>
        hasKeys ? call(at < 29 ? 'remind' : 'other', true, `key${at}`) : call(`job${at}`, at < 29),
      ),
    );
    expect([received, results.filter(({ isReturned }) => isReturned).length]).toEqual([11, 19]);
  },
);

/** Returns what Dkron would store for this attempt. */
async function recorded(config: Config): Promise<{ readonly success: boolean; readonly output: string }> {
  const { success, output } = createWorkEnd('a', await run(config), null, 256_000);
  return { success, output: text(output) };
}

const echo = (request: IncomingMessage, response: ServerResponse): void => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.on('end', () => {
    const body = Buffer.concat(chunks).toString();
    response.end(JSON.stringify({ method: request.method, url: request.url, headers: request.headers, body }));
  });
};

interface Echoed {
  readonly method: string;
  readonly url: string;
  readonly headers: Record<string, string>;
  readonly body: string;
}

const echoed = async (config: Config): Promise<Echoed> => {
  const { success, error, output } = await run(config);
  expect({ success, error }).toEqual({ success: true, error: '' });
  return JSON.parse(text(output)) as Echoed;
};

describe('HTTP jobs recorded from Dkron', () => {
  interface Line {
    readonly case: number;
    readonly step: number;
    readonly body?: string;
    readonly response?: string;
  }
  const lines = readFileSync(new URL('../../../../fixtures/dkron-golden/http.jsonl', import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  const cases = [...new Set(lines.map((line) => line.case))].flatMap((number) => {
    const steps = lines.filter((line) => line.case === number);
    const job = JSON.parse(steps.find(({ step }) => step === 0)?.body ?? '') as {
      readonly name: string;
      readonly executor: string;
      readonly executor_config: Config;
    };
    const [attempt] = JSON.parse(steps.find(({ step }) => step === 3)?.response ?? '') as {
      readonly success: boolean;
      readonly output: string;
    }[];
    // In Dkron, the status 404 is a success.
    const corrected = {
      success: false,
      output: 'received response code does not match the expected code\n404 page not found',
    };
    return job.executor === 'http' ? [{ job, expected: job.name === 'hx-notfound' ? corrected : attempt }] : [];
  });

  it('recorded HTTP jobs are available for comparison', () => expect(cases.length).toBeGreaterThan(8));

  it.each(cases)('$job.name', async ({ job, expected }) => {
    const api = await serve((request, response) => {
      if (request.url === '/health') response.end('{"status":"healthy"}');
      else if (request.url === '/v1/') response.writeHead(301, { Location: '/v1' }).end();
      else if (request.url === '/v1') response.end(expected?.output);
      else if (request.method === 'POST') response.writeHead(201).end(expected?.output);
      else response.writeHead(404).end('404 page not found');
    });
    const there = (content: string): string => content.replaceAll('{{api}}', api);
    const config = Object.fromEntries(Object.entries(job.executor_config).map(([key, value]) => [key, there(value)]));
    expect(await recorded(config)).toEqual({ success: expected?.success, output: there(expected?.output ?? '') });
  });
});

describe('an HTTP job with an invalid request config', () => {
  it.each([
    [{}, 'url is empty'],
    [{ url: '', method: 'GET' }, 'url is empty'],
    [{ url: 'http://127.0.0.1/' }, 'method is empty'],
    [{ url: 'http://127.0.0.1/', method: 'G T' }, 'net/http: invalid method "G T"'],
    [{ url: 'http://a b/', method: 'GET' }, 'parse "http://a b/": invalid character " " in host name'],
    [{ url: '127.0.0.1:1', method: 'GET' }, 'parse "127.0.0.1:1": first path segment in URL cannot contain colon'],
    [{ url: 'localhost', method: 'GET' }, 'Get "localhost": unsupported protocol scheme ""'],
    [{ url: 'ftp://a/', method: 'PUT' }, 'Put "ftp://a/": unsupported protocol scheme "ftp"'],
    [{ url: 'http://', method: 'get' }, 'Get "http:": http: no Host in request URL'],
    [{ url: 'http://a:99999/', method: 'GET' }, 'Get "http://a:99999/": dial tcp: address 99999: invalid port'],
    [
      { url: 'http://a/', method: 'GET', headers: '["a b: c"]' },
      'Get "http://a/": net/http: invalid header field name "a b"',
    ],
    [
      { url: 'http://a/', method: 'GET', headers: '["a: b\\u0000"]' },
      'Get "http://a/": net/http: invalid header field value for "A"',
    ],
    [{ url: 'http://a/', method: 'GET', headers: '["nocolon"]' }, 'header "nocolon" has no colon: write "Name: value"'],
  ] as const)('fails: %j', async (config, error) => {
    expect(await run(config)).toMatchObject({ success: false, error, output: new Uint8Array(0), droppedBytes: 0 });
  });
});

describe('an HTTP job reports a network failure with the error message of Go', () => {
  it('reports a refused connection', async () => {
    const error = 'Get "http://127.0.0.1:1/x": dial tcp 127.0.0.1:1: connect: connection refused';
    expect(await run({ url: 'http://127.0.0.1:1/x', method: 'GET' })).toMatchObject({ success: false, error });
  });

  it('reports a refused connection without the password in the URL', async () => {
    const error = 'Get "http://u:***@127.0.0.1:1/": dial tcp 127.0.0.1:1: connect: connection refused';
    expect(await run({ url: 'http://u:secret@127.0.0.1:1/', method: 'GET' })).toMatchObject({ error });
  });

  it('reports a connection that is closed without a response', async () => {
    const url = await serveRaw((socket) => socket.end());
    expect(await run({ url, method: 'GET' })).toMatchObject({ success: false, error: `Get "${url}": EOF` });
  });

  it('reports a connection that is closed in the middle of the body, and drops the body', async () => {
    const url = await serveRaw((socket) => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nabc'));
    expect(await run({ url, method: 'GET' })).toMatchObject({
      error: 'unexpected EOF',
      output: new TextEncoder().encode(
        `${url} closed the connection before it had responded completely, for example because it was reloaded\n`,
      ),
    });
  });

  it('reports a response that is not HTTP', async () => {
    const url = await serveRaw((socket) => socket.end('garbage\r\n\r\n'));
    const error = `Get "${url}": net/http: HTTP/1.x transport connection broken: malformed HTTP response`;
    const place = 'Expected HTTP/, RTSP/ or ICE/, at "garbage\\r\\n\\r\\n"';
    expect(await run({ url, method: 'GET' })).toMatchObject({ error: `${error}: ${place}`, isFinal: true });
  });

  it.each([
    ['invalid chunks', 'Transfer-Encoding: chunked\r\n\r\nxyz\r\n'],
    ['invalid gzip data', 'Content-Encoding: gzip\r\nContent-Length: 20\r\n\r\nabcdefghijklmnopqrst'],
  ])('a request is not retried if the response has %s', async (_what, answer) => {
    const url = await serveRaw((socket) => socket.end(`HTTP/1.1 200 OK\r\n${answer}`));
    expect(await run({ url, method: 'GET' })).toMatchObject({ success: false, isFinal: true });
  });

  it('reports an unknown host name', async () => {
    const { error } = await run({ url: 'http://nosuch.invalid/', method: 'GET' });
    expect(error).toMatch(/^Get "http:\/\/nosuch\.invalid\/": dial tcp: lookup nosuch\.invalid on \S+:53: \S/);
  });

  it('describes the request and the response without their secrets', async () => {
    const url = await serve((_, response) => {
      response.writeHead(401, { 'Content-Type': 'text/plain', 'Set-Cookie': 'session=1234', Date: 'now' }).end('no');
    });
    const headers = '["Authorization: Bearer abcdefgh", "X-A: 1"]';
    const { measured } = await run({ url: `${url}/a?token=hijk&b=1`, method: 'get', headers });
    expect(measured?.responseBytes).toBe(2);
    expect(measured?.exchange?.split('\n')).toEqual([
      '> GET /a?token=***&b=1 HTTP/1.1',
      `> Host: ${url.slice('http://'.length)}`,
      '> User-Agent: Carillon/1.2.3',
      '> Authorization: ***',
      '> X-A: 1',
      '> Accept-Encoding: gzip',
      '',
      '< HTTP/1.1 \x1b[31m401 Unauthorized\x1b[0m',
      '< Content-Type: text/plain',
      '< Set-Cookie: ***',
      '< Date: now',
      '< Connection: keep-alive',
      '< Keep-Alive: timeout=5',
      '< Transfer-Encoding: chunked',
      '',
      '',
    ]);
    const withPassword = await run({ url: `${url.replace('//', '//ann:hijklmno@')}/`, method: 'GET' });
    expect(withPassword.measured?.exchange).toContain('> Authorization: ***\n');
  });

  it('reports a timeout before the response headers arrive', async () => {
    const url = await serveRaw(() => undefined);
    const error = `Get "${url}": context deadline exceeded (Client.Timeout exceeded while awaiting headers)`;
    expect(await run({ url, method: 'GET', timeout: '1' })).toMatchObject({ success: false, error });
  });

  it('reports a timeout while the response body is being received', async () => {
    const url = await serveRaw((socket) => socket.write('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nabc'));
    const error = 'context deadline exceeded (Client.Timeout or context cancellation while reading body)';
    expect(await run({ url, method: 'GET', timeout: '1' })).toMatchObject({ success: false, error });
  });
});

describe('stopping an HTTP job', () => {
  it('stopping an HTTP job aborts its request', async () => {
    let arrived: () => void = () => undefined;
    const arrival = new Promise<void>((resolve) => {
      arrived = resolve;
    });
    const url = await serveRaw(() => arrived());
    const { handle, ended } = begin({ url, method: 'GET' });
    await arrival;
    handle.stop(1_000);
    handle.stop(1_000);
    expect(await ended).toMatchObject({ success: false, error: `Get "${url}": context canceled` });
  });

  it('an HTTP job that is stopped immediately after its start sends no request', async () => {
    const url = await serve(echo);
    const { handle, ended } = begin({ url, method: 'GET' });
    handle.stop(0);
    expect(await ended).toMatchObject({ success: false, error: `Get "${url}": context canceled` });
  });

  it('closing the executor stops its HTTP jobs', async () => {
    const url = await serveRaw(() => undefined);
    const { ended } = begin({ url, method: 'GET' });
    await new Promise<void>((resolve) => executor.close(resolve));
    expect(await ended).toMatchObject({ success: false });
    executor = createHttpExecutor({ version: '1.2.3' });
  });
});

describe('an HTTP job that waits for a connection', () => {
  it('an HTTP job that waits for a free connection can be stopped immediately, and sends no request', async () => {
    let arrived = 0;
    let allArrived: () => void = () => undefined;
    const arrivals = new Promise<void>((resolve) => {
      allArrived = resolve;
    });
    const url = await serveRaw(() => {
      arrived += 1;
      if (arrived === httpLimits.httpConnectionsPerHost) allArrived();
    });
    const busy = Array.from({ length: httpLimits.httpConnectionsPerHost }, () => begin({ url, method: 'GET' }));
    await arrivals;
    const { handle, ended } = begin({ url, method: 'GET' });
    await Promise.resolve();
    handle.stop(0);
    expect(await ended).toMatchObject({ success: false, error: `Get "${url}": context canceled` });
    for (const each of busy) each.handle.stop(0);
    await Promise.all(busy.map((each) => each.ended));
    expect(arrived).toBe(httpLimits.httpConnectionsPerHost);
  });

  it('its time limit only begins with its request, and jobs with other settings share the connections', async () => {
    await new Promise<void>((resolve) => executor.close(resolve));
    executor = createHttpExecutor({ version: '1.2.3', connectionsPerHost: 1 });
    const url = await serve((request, response) => request.url === '/quick' && response.end());
    // The first one times out after the limit of the second one would have ended.
    const hanging = begin({ url: `${url}/hanging`, method: 'GET', timeout: '2' });
    const { success, measured } = await begin({ url: `${url}/quick`, method: 'GET', timeout: '1' }).ended;
    expect([success, (await hanging.ended).success]).toEqual([true, false]);
    expect(measured?.connectionWaitMs).toBeGreaterThan(1_000);
  });
});

describe('the request of an HTTP job', () => {
  it('a prepared request is cached, and reused only for the same config', async () => {
    const url = await serve(echo);
    const first = await echoed({ url: `${url}/a`, method: 'POST', headers: '["X-A: 1"]', body: 'one' });
    expect(await echoed({ url: `${url}/a`, method: 'POST', headers: '["X-A: 1"]', body: 'one' })).toEqual(first);
    const other = await echoed({ url: `${url}/a`, method: 'POST', headers: '["X-A: 2"]', body: 'two' });
    expect(other).toMatchObject({ body: 'two', headers: { 'x-a': '2' } });
  });

  it('the cache of prepared requests has a maximum number and size of requests', () => {
    const requests = new PreparedRequestCache('test');
    for (let n = 0; n < httpExecutorLimits.httpRequests + 10; n += 1)
      requests.of({ url: `http://a/${n}`, method: 'GET' });
    requests.of({ url: `http://a/${'x'.repeat(httpExecutorLimits.httpRequestChars)}`, method: 'GET' });
    expect(requests.size).toBe(httpExecutorLimits.httpRequests);
  });

  it('a burst of new requests leaves most of a full cache alone, and a frequent request still gets in', () => {
    const { httpRequests, missesPerReplacement } = httpExecutorLimits;
    const requests = new PreparedRequestCache('test');
    const prepare = (path: unknown) => requests.of({ url: `http://a/${path}`, method: 'GET' });
    const cached = Array.from({ length: httpRequests }, (_, n) => prepare(n));
    for (let n = 0; n < httpRequests; n += 1) prepare(`daily-${n}`);
    expect(prepare(httpRequests / 2)).toBe(cached[httpRequests / 2]);
    for (let n = 0; n < missesPerReplacement; n += 1) prepare('frequent');
    expect(prepare('frequent')).toBe(prepare('frequent'));
  });

  it('the request has the configured method, path, headers and body', async () => {
    const url = await serve(echo);
    const headers = '["x-api-KEY: a:b: c ","Accept: */*","X-A: 1","x-a: ü"]';
    const got = await echoed({ url: `${url}/ä/%20?q=1&a b`, method: 'PATCH', headers, body: 'böd\u0000y' });
    expect(got).toMatchObject({ method: 'PATCH', url: '/%C3%A4/%20?q=1&a%20b', body: 'böd\u0000y' });
    expect(got.headers).toEqual({
      host: url.slice('http://'.length),
      connection: 'keep-alive',
      'user-agent': 'Carillon/1.2.3',
      'accept-encoding': 'gzip',
      'x-api-key': 'a:b: c',
      accept: '*/*',
      'x-a': '1, Ã¼',
      'content-length': '6',
    });
  });

  it('the request can have a body with any method', async () => {
    expect(await echoed({ url: await serve(echo), method: 'GET', body: 'x' })).toMatchObject({
      method: 'GET',
      body: 'x',
    });
  });

  it('the request has a Content-Length of 0 if it is a POST without a body', async () => {
    const { headers } = await echoed({ url: await serve(echo), method: 'POST' });
    expect(headers['content-length']).toBe('0');
  });

  it('configured connection headers are ignored, but a configured User-Agent is sent', async () => {
    const url = await serve(echo);
    const { headers } = await echoed({
      url,
      method: 'GET',
      headers:
        '["Host: ","Content-Length: 5","Connection: close","Expect: 100-continue","User-Agent: me","Accept-Encoding: br"]',
    });
    expect(headers).toEqual({
      host: url.slice('http://'.length),
      connection: 'keep-alive',
      'user-agent': 'me',
      'accept-encoding': 'br',
    });
  });

  it('the request has the configured Host header, also after a redirect to the same host', async () => {
    const url = await serve((request, response) => {
      if (request.url === '/start') response.writeHead(302, { Location: '/' }).end();
      else echo(request, response);
    });
    const headers = '["host: shop.example"]';
    expect((await echoed({ url, method: 'GET', headers })).headers.host).toBe('shop.example');
    expect((await echoed({ url: `${url}/start`, method: 'GET', headers, ...follow })).headers.host).toBe(
      'shop.example',
    );
    const other = url.replace('127.0.0.1', 'localhost');
    const away = await serve((_request, response) => response.writeHead(302, { Location: other }).end());
    const host = other.slice('http://'.length);
    expect((await echoed({ url: away, method: 'GET', headers, ...follow })).headers.host).toBe(host);
  });

  it('configured headers of the same name are combined, or only the last one is sent if a single value is allowed', async () => {
    const headers = '["Cookie: a=1","Cookie: b=2","X-Tag: x","x-tag: y","Content-Type: a/b","Content-Type: c/d"]';
    const got = await echoed({ url: await serve(echo), method: 'POST', headers });
    expect(got.headers).toMatchObject({ cookie: 'a=1; b=2', 'x-tag': 'x, y', 'content-type': 'c/d' });
  });

  it.each(['get', 'post', 'Put', 'delete', 'propfind'])('has the method %s in upper case', async (method) => {
    expect(await echoed({ url: await serve(echo), method })).toMatchObject({ method: method.toUpperCase() });
  });

  it('the request authenticates as the user in the URL, unless an Authorization header is configured', async () => {
    const url = (await serve(echo)).replace('//', '//u:p%40@');
    expect((await echoed({ url, method: 'GET' })).headers.authorization).toBe(`Basic ${btoa('u:p@')}`);
    const headers = '["Authorization: Bearer x"]';
    expect((await echoed({ url, method: 'GET', headers })).headers.authorization).toBe('Bearer x');
  });

  it.each([
    ['{"A":"b"}', []],
    ['[', []],
    ['["A: b", 1]', ['b']],
  ] as const)('the request is sent with a warning if its headers are invalid: %s', async (headers, values) => {
    const url = await serve((request, response) => response.end(request.headers.a ?? ''));
    const { success, output } = await run({ url, method: 'GET', headers });
    expect(success).toBe(true);
    expect(text(output)).toBe(`Error: parsing headers failed\n${values.join('')}`);
  });
});

describe('the response to an HTTP job', () => {
  it.each([
    ['', 500, false],
    ['', 304, false],
    ['', 204, true],
    ['200', 200, true],
    ['200', 201, false],
    ['200,404', 404, true],
    ['1200', 200, true],
    ['201, 200', 200, true],
    ['201 ,200', 201, false],
    ['2xx', 204, true],
    ['2XX', 200, true],
    ['2xx', 301, false],
    ['2xx', 500, false],
    ['2xx, 404', 404, true],
    ['404, 3xx', 304, true],
    ['xx', 200, false],
  ] as const)('with expectCode %j and status %d is a success: %s', async (expectCode, status, success) => {
    const body = status === 204 || status === 304 ? '' : 'body';
    const url = await serve((_request, response) => response.writeHead(status).end(body));
    const error = success ? '' : 'received response code does not match the expected code';
    const result = await run({ url, method: 'GET', expectCode });
    const values = { http_status: String(status) };
    expect({ ...result, output: text(result.output) }).toMatchObject({
      success,
      error,
      output: body,
      droppedBytes: 0,
      values,
    });
  });

  it.each([
    ['health', true],
    ['^\\{"status":"\\w+"\\}$', true],
    ['(?i)HEALTHY', true],
    ['(?P<word>heal)thy', true],
    ['sick', false],
    ['(', false],
    ['(?=h)', false],
  ] as const)('with expectBody %j is a success: %s', async (expectBody, success) => {
    const url = await serve((_request, response) => response.end('{"status":"healthy"}'));
    const error = success ? '' : 'received response body did not match the expected body';
    expect(await run({ url, method: 'GET', expectBody })).toMatchObject({ success, error });
  });

  it('the status of the response is checked before its body', async () => {
    const url = await serve((_request, response) => response.writeHead(500).end());
    const error = 'received response code does not match the expected code';
    expect(await run({ url, method: 'GET', expectCode: '200', expectBody: 'x' })).toMatchObject({ error });
  });

  it('a long response is truncated to its last bytes, and the dropped bytes are counted', async () => {
    const url = await serve((_request, response) => {
      for (let part = 0; part < 100; part += 1) response.write('x'.repeat(9_999) + String(part % 10));
      response.end('the end');
    });
    const { output, droppedBytes } = await run({ url, method: 'GET' }, 1_000);
    expect(text(output)).toBe(`${'x'.repeat(1_000 - 8)}9the end`);
    expect(droppedBytes).toBe(1_000_007 - 1_000);
  });

  it('the whole response is compared with expectBody, including the bytes that are not stored', async () => {
    const url = await serve((_request, response) => response.end(`needle${'x'.repeat(500_000)}`));
    expect(await run({ url, method: 'GET', expectBody: 'needle' }, 1_000)).toMatchObject({
      success: true,
      droppedBytes: 499_006,
    });
  });

  it('the response is decompressed unless the job itself has requested compression', async () => {
    const url = await serve((_request, response) => {
      response.writeHead(200, { 'Content-Encoding': 'gzip' }).end(gzipSync('plain'));
    });
    expect(text((await run({ url, method: 'GET' })).output)).toBe('plain');
    const headers = '["Accept-Encoding: gzip"]';
    expect((await run({ url, method: 'GET', headers })).output).toEqual(new Uint8Array(gzipSync('plain')));
  });

  it('the response is decompressed in chunks, whatever its size', async () => {
    const plain = Array.from({ length: 200_000 }, (_, n) => String(n)).join(' ');
    const url = await serve((_request, response) => {
      const packed = gzipSync(plain);
      response.writeHead(200, { 'Content-Encoding': 'gzip' });
      for (let at = 0; at < packed.length; at += 10_000) response.write(packed.subarray(at, at + 10_000));
      response.end();
    });
    const { output, droppedBytes } = await run({ url, method: 'GET' }, 100);
    expect(text(output)).toBe(plain.slice(-100));
    expect(droppedBytes).toBe(plain.length - 100);
  });

  it('the job fails if the Content-Encoding of the response is gzip, but the body is not compressed', async () => {
    const url = await serve((_request, response) => {
      response.writeHead(200, { 'Content-Encoding': 'gzip' }).end('plain');
    });
    expect(await run({ url, method: 'GET' })).toMatchObject({ success: false, error: 'incorrect header check' });
  });

  it.each([
    [204, 'GET'],
    [200, 'GET'],
    [200, 'HEAD'],
  ])('the response is empty if it is declared as compressed but has no bytes (%d, %s)', async (status, method) => {
    const url = await serve((_request, response) => {
      response.writeHead(status, { 'Content-Encoding': 'gzip' }).end();
    });
    expect(await run({ url, method })).toMatchObject({
      success: true,
      error: '',
      output: new Uint8Array(),
      droppedBytes: 0,
    });
  });

  it('the job fails if the compressed response is truncated', async () => {
    const url = await serve((_request, response) => {
      response.writeHead(200, { 'Content-Encoding': 'gzip' }).end(gzipSync('plain').subarray(0, 12));
    });
    expect(await run({ url, method: 'GET' })).toMatchObject({ success: false, error: 'unexpected end of file' });
  });
});

describe('redirects of an HTTP job', () => {
  const redirecting = (status: number): Promise<string> =>
    serve((request, response) => {
      if (request.url === '/start') response.writeHead(status, { Location: 'end?q' }).end('moved');
      else echo(request, response);
    });

  it.each([
    [301, 'POST', 'GET', ''],
    [302, 'POST', 'GET', ''],
    [303, 'PUT', 'GET', ''],
    [307, 'POST', 'POST', 'b'],
    [308, 'PUT', 'PUT', 'b'],
    [302, 'HEAD', 'HEAD', ''],
  ] as const)('redirects with status %d turn %s into %s', async (status, method, method2, body) => {
    const url = await redirecting(status);
    if (method === 'HEAD') {
      expect(await run({ url: `${url}/start`, method, ...follow })).toMatchObject({ success: true });
      return;
    }
    const headers = '["Content-Type: text/plain","X-A: b"]';
    const { success, output, values } = await run({ url: `${url}/start`, method, headers, body: 'b', ...follow });
    expect([success, values]).toEqual([true, { http_status: '200' }]);
    const [, note = '', json = ''] = /^(Redirected .*\n)?(.*)$/.exec(text(output)) ?? [];
    const isChanged = status < 303 && method !== method2;
    expect(note).toBe(
      isChanged ? `Redirected with status ${status}: POST became GET ${url}/end?q, without the body\n` : '',
    );
    const got = JSON.parse(json) as Echoed;
    expect(got).toMatchObject({ method: method2, url: '/end?q', body });
    expect(got.headers).toMatchObject({ referer: `${url}/start`, 'x-a': 'b' });
    expect(got.headers['content-type']).toBe(body === '' ? undefined : 'text/plain');
  });

  /** Redirects the first request, and responds to the next one with its method, URL and body. */
  async function redirectedOnce(status: number, location: string, config: Config) {
    let requests = 0;
    const url = await serve((request, response) => {
      requests += 1;
      if (requests === 1) response.writeHead(status, { Location: location }).end();
      else echo(request, response);
    });
    const result = await run({ method: 'GET', ...config, url: `${url}/work?day=1` });
    return { ...result, requests, url };
  }

  it.each([
    [301, '/work/?day=1', {}],
    [302, '/work?day=1', { method: 'HEAD' }],
    [307, '/work?day=1', { method: 'POST', body: 'b' }],
    [308, '/work/?day=1', { method: 'PUT', body: 'b' }],
  ])('by default, status %d to %s is followed for %j, and the run shows the URL', async (status, location, config) => {
    const { success, requests, measured, url } = await redirectedOnce(status, location, config);
    expect([success, requests]).toEqual([true, 2]);
    expect(measured?.exchange).toContain(`\n* Redirected to ${url}${location}\n\n< HTTP/1.1 200`);
  });

  it.each([
    [302, '/login', {}],
    [302, '/login', { expectCode: '2xx,3xx' }],
    [302, '/work?page=login', {}],
    [307, '/other?day=1', { method: 'POST', body: 'b' }],
    [301, '/work?day=1', { body: 'b' }],
    [302, '/work?day=1', { method: 'POST' }],
    [303, '/work/?day=1', { method: 'POST', body: 'b', redirects: 'keep_body' }],
  ])('by default, status %d to %s fails for %j, without a retry', async (status, location, config) => {
    expect(await redirectedOnce(status, location, config)).toMatchObject({
      success: false,
      error: `the server redirected the request to ${location} with status ${status}, which changes the request. If that is a login page, check the credentials. Otherwise use the new URL, or set redirects: follow`,
      isFinal: true,
      requests: 1,
    });
  });

  it('the final URL is shown without its secrets', async () => {
    const url = await serve((request, response) => {
      response.writeHead(request.url === '/' ? 302 : 200, { Location: '/login?token=s3cret' }).end();
    });
    expect((await run({ url, method: 'GET', ...follow })).measured?.exchange).toContain(
      `Redirected to ${url}/login?token=***\n`,
    );
  });

  it('if redirects are off, a redirect fails the run unless its status is expected', async () => {
    const config = { url: `${await redirecting(302)}/start`, method: 'GET', redirects: 'off' };
    const error = 'the server redirected the request to end?q with status 302, but redirects are off';
    expect(await run(config)).toMatchObject({ error });
    expect(await run({ ...config, expectCode: '2xx' })).toMatchObject({ error });
    expect(await run({ ...config, expectCode: '2xx,302' })).toMatchObject({ success: true });
    expect((await run({ ...config, redirects: 'no' })).error).toContain('must be follow or off');
  });

  it('characters beyond ASCII in a query are encoded once, also after a redirect', async () => {
    const url = await serve((request, response) => {
      const location = Buffer.from(`/end?from=${request.url}&to=Köln`).toString('latin1');
      if (request.url?.startsWith('/x')) response.writeHead(302, { location }).end();
      else echo(request, response);
    });
    const got = await echoed({ url: `${url}/x?city=München&a=%C3%BC+🔔`, method: 'GET', ...follow });
    expect(got.url).toBe('/end?from=/x?city=M%C3%BCnchen&a=%C3%BC+%F0%9F%94%94&to=K%C3%B6ln');
  });

  it('after a redirect, credentials are only sent to the same host', async () => {
    const port = (await serve(echo)).split(':').at(-1);
    const headers = '["Authorization: secret","X-A: b"]';
    const start = await serve((request, response) => {
      const host = request.url === '/same' ? '127.0.0.1' : 'localhost';
      response.writeHead(302, { Location: `http://${host}:${port}/` }).end();
    });
    expect((await echoed({ url: `${start}/same`, method: 'GET', headers, ...follow })).headers).toMatchObject({
      authorization: 'secret',
    });
    // `localhost` is the same server, but another host name.
    const other = (await echoed({ url: `${start}/other`, method: 'GET', headers, ...follow })).headers;
    expect([other.authorization, other['x-a']]).toEqual([undefined, 'b']);
  });

  it('a redirect without a Location header counts as a normal response', async () => {
    const url = await serve((_request, response) => response.writeHead(302).end('here'));
    expect(text((await run({ url, method: 'GET', ...follow })).output)).toBe('here');
  });

  it('a redirect with a long body is followed', async () => {
    const url = await serve((request, response) => {
      if (request.url === '/start') response.writeHead(302, { Location: 'end' }).end('x'.repeat(1_000_000));
      else echo(request, response);
    });
    expect(await echoed({ url: `${url}/start`, method: 'GET', ...follow })).toMatchObject({ url: '/end' });
  });

  it('an HTTP job follows at most ten redirects', async () => {
    let requests = 0;
    const url = await serve((_request, response) => {
      requests += 1;
      response.writeHead(302, { Location: `/${requests}` }).end();
    });
    expect(await run({ url, method: 'POST', ...follow })).toMatchObject({
      error: 'Post "/10": stopped after 10 redirects',
    });
    expect(requests).toBe(10);
  });

  it.each([
    ['ftp://x/', 'Get "ftp://x/": unsupported protocol scheme "ftp"'],
    ['http://[/', `Get "URL": failed to parse Location header "http://[/": parse "http://[/": missing ']' in host`],
  ])('redirects to %s fail', async (location, error) => {
    const url = await serve((_request, response) => response.writeHead(302, { Location: location }).end());
    expect(await run({ url, method: 'GET', ...follow })).toMatchObject({ error: error.replace('URL', url) });
  });
});

describe('an HTTP job with client settings', () => {
  it.each([
    [{ timeout: 'abc' }, 'Warning: invalid timeout value: strconv.Atoi: parsing "abc": invalid syntax.\n'],
    [{ timeout: '30s' }, 'Warning: invalid timeout value: strconv.Atoi: parsing "30s": invalid syntax.\n'],
    [
      { timeout: '99999999999999999999' },
      'Warning: invalid timeout value: strconv.Atoi: parsing "99999999999999999999": value out of range.\n',
    ],
    [
      { tlsNoVerifyPeer: 'yes' },
      'Warning: not disabling certificate validation: strconv.ParseBool: parsing "yes": invalid syntax.\n',
    ],
    [{ timeout: '0' }, ''],
    [{ timeout: '-1' }, ''],
    [{ timeout: '+2' }, ''],
  ] as const)('an HTTP job warns once if its client settings are invalid: %j', async (settings, warning) => {
    const url = await serve((_request, response) => response.end('ok'));
    expect(text((await run({ url, method: 'GET', ...settings })).output)).toBe(`${warning}ok`);
    // As in Dkron, the warning is only printed when the HTTP client is created, and the next run uses the same client.
    expect(text((await run({ url, method: 'GET', ...settings })).output)).toBe('ok');
  });

  it.each(['tlsRootCAsFile', 'tlsCertificateFile'])(
    'each attempt fails without a request if %s is missing',
    async (key) => {
      let requests = 0;
      const url = await serve((_request, response) => response.end(String(++requests)));
      const config = { url, method: 'GET', [key]: '/nope' };
      const failure = { success: false, error: `${key} can't be used: open /nope: no such file or directory` };
      expect([await run(config), await run(config)]).toMatchObject([failure, failure]);
      expect(requests).toBe(0);
    },
  );

  it('an HTTP job prints its whole config if debug is set', async () => {
    const { output } = await run({ debug: '1', b: 'tab\t"q" \\ ü \u0001', a: '' });
    expect(text(output)).toBe('Config: map[string]string{"a":"", "b":"tab\\t\\"q\\" \\\\ ü \\x01", "debug":"1"}\n');
  });
});

describe('an HTTP job over TLS', needs('openssl'), () => {
  let folder = '';
  let keys = { cert: '', key: '' };
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'carillon-http-'));
    const [certificate, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
    execFileSync(
      'openssl',
      [
        ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '30'],
        ...['-subj', '/CN=test', '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', key, '-out', certificate],
      ],
      { stdio: 'ignore' },
    );
    keys = { cert: readFileSync(certificate, 'utf8'), key: readFileSync(key, 'utf8') };
    const [request, leaf] = [join(folder, 'leaf.csr'), join(folder, 'leaf.pem')];
    const name = ['-subj', '/CN=leaf', '-addext', 'subjectAltName=IP:127.0.0.1'];
    execFileSync('openssl', ['req', '-new', '-key', key, ...name, '-out', request], { stdio: 'ignore' });
    const signed = ['x509', '-req', '-in', request, '-copy_extensions', 'copy', '-days', '30', '-out', leaf];
    execFileSync('openssl', [...signed, '-CA', certificate, '-CAkey', key], { stdio: 'ignore' });
    writeFileSync(join(folder, 'empty.pem'), '');
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  const serveTls = async (cert = keys.cert): Promise<string> => {
    const server = createTlsServer(
      { ...keys, cert, requestCert: true, rejectUnauthorized: false },
      (request, response) => {
        const socket = request.socket as import('node:tls').TLSSocket;
        response.end(`hello ${socket.getPeerCertificate().subject?.CN ?? 'stranger'}`);
      },
    );
    server.on('tlsClientError', () => undefined);
    return `https://${await listen(server)}`;
  };

  it('an HTTP job rejects a certificate of an unknown CA', async () => {
    const url = await serveTls();
    const error = `Get "${url}": tls: failed to verify certificate: x509: certificate signed by unknown authority`;
    expect(await run({ url, method: 'GET' })).toMatchObject({ success: false, error });
  });

  it('an HTTP job accepts a certificate of the configured CA', async () => {
    const config = { url: await serveTls(), method: 'GET', tlsRootCAsFile: join(folder, 'cert.pem') };
    expect(text((await run(config)).output)).toBe('hello stranger');
  });

  it('an HTTP job accepts the server certificate in its config, even if another CA signed it', async () => {
    const leaf = join(folder, 'leaf.pem');
    const url = await serveTls(readFileSync(leaf, 'utf8'));
    expect(text((await run({ url, method: 'GET', tlsRootCAsFile: leaf })).output)).toBe('hello stranger');
    expect(await run({ url, method: 'GET' })).toMatchObject({ success: false });
  });

  it('an HTTP job sends the host of the URL as SNI, whatever the Host header is', async () => {
    const names: unknown[] = [];
    const noteName = (name: string, done: (error: Error | null) => void): void => {
      names.push(name);
      done(null);
    };
    const server = createTlsServer({ ...keys, SNICallback: noteName });
    server.on('request', (request, response) => response.end(request.headers.host));
    const url = `https://${await listen(server)}`.replace('127.0.0.1', 'localhost');
    const config = { url, method: 'GET', tlsNoVerifyPeer: 'true', headers: '["Host: shop.example"]' };
    expect([text((await run(config)).output), names]).toEqual(['shop.example', ['localhost']]);
  });

  it('an HTTP job accepts any certificate if tlsNoVerifyPeer is set', async () => {
    const config = { url: await serveTls(), method: 'GET', tlsNoVerifyPeer: 'true' };
    expect(text((await run(config)).output)).toBe('hello stranger');
  });

  it('an HTTP job presents its client certificate', async () => {
    const config = {
      url: await serveTls(),
      method: 'GET',
      tlsNoVerifyPeer: 'true',
      tlsCertificateFile: join(folder, 'cert.pem'),
      tlsCertificateKeyFile: join(folder, 'key.pem'),
    };
    expect(text((await run(config)).output)).toBe('hello test');
  });

  it('an HTTP job fails with a CA file without a certificate', async () => {
    const config = {
      url: await serveTls(),
      method: 'GET',
      tlsRootCAsFile: join(folder, 'empty.pem'),
      tlsNoVerifyPeer: '1',
    };
    expect((await run(config)).error).toMatch(/^tlsRootCAsFile can't be used: no certificate found/);
  });

  it('an HTTPS job reports that the server speaks plain HTTP', async () => {
    const url = (await serve(echo)).replace('http:', 'https:');
    const error = `Get "${url}": http: server gave HTTP response to HTTPS client`;
    expect(await run({ url, method: 'GET' })).toMatchObject({ error });
  });
});

describe('an unusual HTTP response that Go and curl accept', () => {
  const ok = 'Content-Length: 2\r\n\r\nok';
  const answers: readonly (readonly [string, string])[] = [
    ['an unrequested 100 Continue', `HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n${ok}`],
    [
      'early hints before the response',
      `HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n${ok}`,
    ],
    [
      'Content-Length and chunks',
      'HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n',
    ],
    ['two equal Content-Length headers', `HTTP/1.1 200 OK\r\nContent-Length: 2\r\n${ok}`],
    ['lines that end without a carriage return', 'HTTP/1.1 200 OK\nServer: camera\nContent-Length: 2\n\nok'],
    [
      'spaces and extensions after the size of a chunk',
      'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1 \r\no\r\n01;a=b \r\nk\r\n0  \r\nX-Sum: 1\r\n\r\n',
    ],
    ['chunks without carriage returns', 'HTTP/1.1 200 OK\nTransfer-Encoding : chunked\n\n2\nok\n0\n\n'],
    ['a space in the name of a header', `HTTP/1.1 200 OK\r\nBad Header: 1\r\n${ok}`],
    ['a space before a colon', `HTTP/1.1 200 OK\r\nServer : old\r\n${ok.replace(':', ' :')}`],
    ['a header without a colon', `HTTP/1.1 200 OK\r\nPowered by camera\r\n${ok}`],
    ['control characters in a header', `HTTP/1.1 200 OK\r\nServer: a\u0001b\u0000\r\n${ok}`],
    ['a line with two carriage returns', `HTTP/1.1 200 OK\r\r\n${ok}`],
    ['a header that continues on the next line', `HTTP/1.1 200 OK\r\nX-A: one,\r\n two\r\n${ok}`],
  ];

  it.each(answers)('is accepted whether it arrives in one piece or byte by byte: %s', async (_, answer) => {
    for (const pieces of [[answer], [...answer]]) {
      let requests = 0;
      const url = await serveRaw((socket) => {
        requests += 1;
        socket.setNoDelay(true);
        const next = (at: number): void => {
          const piece = pieces[at];
          if (piece !== undefined) socket.write(piece, 'latin1', () => setImmediate(next, at + 1));
        };
        next(0);
      });
      expect(await recorded({ method: 'POST', url, body: 'x' })).toEqual({ success: true, output: 'ok' });
      expect(requests).toBe(1);
    }
  });

  it.each([
    ['GET', '204 No Content', 'Content-Length: 5'],
    ['POST', '204 No Content', 'Transfer-Encoding: chunked'],
    ['GET', '304 Not Modified', 'Content-Length: 5'],
    ['HEAD', '200 OK', 'Content-Length: 5'],
    ['HEAD', '200 OK', 'Transfer-Encoding: chunked'],
  ])('the response has no body after %s and %s, despite %s', async (method, status, length) => {
    let requests = 0;
    const url = await serveRaw((socket) => {
      requests += 1;
      socket.write(`HTTP/1.1 ${status}\r\n${length}\r\n\r\n`);
    });
    const config = { method, url, expectCode: '2xx,304' };
    const twice = [await recorded(config), await recorded(config)];
    expect(twice).toEqual([
      { success: true, output: '' },
      { success: true, output: '' },
    ]);
    expect(requests).toBe(2);
  });

  it.each([
    ['Transfer-Encoding: chunked\r\n\r\nzz\r\nok', 'Invalid character in chunk size, at "zz\\r\\nok"'],
    ['Content-Length: -2\r\n\r\nok', 'Invalid character in Content-Length'],
  ])('a malformed response fails the job with the reason: %j', async (head, reason) => {
    const url = await serveRaw((socket) => socket.end(`HTTP/1.1 200 OK\r\n${head}`));
    const { error, isFinal } = await run({ method: 'GET', url });
    expect([error, isFinal]).toEqual([expect.stringContaining(`malformed HTTP response: ${reason}`), true]);
  });

  it('an HTTP response can redirect to an address in UTF-8', async () => {
    const url = await serve((request, response) => {
      if (request.url === '/') response.writeHead(302, { location: Buffer.from('/café').toString('latin1') }).end();
      else response.end(request.url);
    });
    expect(await recorded({ method: 'GET', url: `${url}/`, ...follow })).toEqual({
      success: true,
      output: '/caf%C3%A9',
    });
  });
});
