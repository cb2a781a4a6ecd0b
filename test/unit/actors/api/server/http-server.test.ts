import { connect, createServer } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { httpServerFactory } from '../../../../../actors/api/ports.ts';
import type {
  AnswerStream,
  BodyRefusal,
  Exchange,
  HttpAnswer,
  HttpHandler,
  HttpServer,
  HttpServerOptions,
  ListenOutcome,
} from '../../../../../actors/api/server/http.ts';
import { NodeServer } from '../../../../../actors/api/server/node-server.ts';
import { limits } from '../../../../../actors/api/server/request-intake.ts';
import { loadUws } from '../../../../../actors/api/server/uws-package.ts';
import { UwsServer } from '../../../../../actors/api/server/uws-server.ts';
import { openFileLimits } from '../../../../../src/platform/limits.ts';
import { LocalSockets } from '../../../../../src/platform/local-sockets.ts';
import { send } from '../../../../support/api/http-client.ts';
import { RawSocket } from '../../../../support/api/raw-socket.ts';
import { needsSocketOwners } from '../../../../support/processes/programs.ts';
import { onlyInFull } from '../../../../support/sample.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const LIMIT = 1_000;
const text = (status: number, body: string): HttpAnswer => ({
  status,
  headers: [['Content-Type', 'text/plain']],
  body,
});

const UPLOAD_BYTES = 4 << 20;

/** Responds with a summary of the request. Some paths cause errors, streams or delays instead. */
class EchoHandler implements HttpHandler {
  readonly failures: unknown[] = [];
  /** Response bodies of requests to `/stream`, which the test writes and ends. */
  readonly streams: AnswerStream[] = [];
  /** Requests to `/hold`, which get no response until the test sends one. */
  readonly held: Exchange[] = [];
  aborted = 0;

  bodyLimit(_method: string, target: string): number {
    if (target === '/throw-early') throw new Error('early');
    if (target.startsWith('/upload')) return UPLOAD_BYTES;
    return target.startsWith('/body') ? LIMIT : 0;
  }

  isInbound(_method: string, target: string): boolean {
    return target.endsWith('/inbound');
  }

  findJobUrl(_method: string, target: string): string | null {
    return target.includes('/job') ? target : null;
  }

  isBodyCut(_method: string, target: string): boolean {
    return target === '/body/cut/inbound';
  }

  refuseBody(reason: BodyRefusal): HttpAnswer {
    return text(reason === 'too_large' ? 413 : reason === 'malformed' ? 400 : 503, reason);
  }

  failed(error: unknown): HttpAnswer {
    this.failures.push(error);
    return text(500, 'failed');
  }

  handle(exchange: Exchange): void {
    const { method, target, headers, body } = exchange.request;
    if (target === '/throw') throw new Error('thrown');
    if (target === '/hold') {
      this.held.push(exchange);
      exchange.onAborted(() => {
        this.aborted += 1;
      });
      return;
    }
    if (target === '/stream') {
      exchange.onAborted(() => {
        this.aborted += 1;
      });
      this.streams.push(exchange.stream({ status: 200, headers: [['Content-Type', 'text/plain']] }));
      return;
    }
    if (target === '/stream-and-throw') {
      exchange.stream({ status: 200, headers: [] }).write(Buffer.from('half'));
      throw new Error('thrown');
    }
    if (target === '/headers') {
      exchange.answer(text(200, JSON.stringify(headers)));
      return;
    }
    if (target === '/headers/inbound') {
      exchange.answer(text(200, exchange.request.allHeaders?.get('x-event') ?? ''));
      return;
    }
    if (target === '/large') {
      exchange.answer(text(200, 'x'.repeat(5_000_000)));
      return;
    }
    exchange.answer({
      status: 200,
      headers: [
        ['X-Odd', `${headers.accept}\r\nX-Injected: 1`],
        ['Carillon-Warning', 'one'],
        ['Carillon-Warning', 'two'],
      ],
      body: `${method} ${target} ${body.length} ${Buffer.from(body.subarray(0, 20)).toString()}`,
    });
    exchange.answer(text(500, 'twice'));
  }
}

const listen = (server: HttpServer, port = 0): Promise<ListenOutcome> =>
  new Promise((resolve) => server.listen('127.0.0.1', port, resolve));

const loaded = loadUws();
type MakeServer = (handler: HttpHandler, options?: HttpServerOptions) => HttpServer;
const engines: [string, MakeServer][] = [
  ['node:http', (handler, options) => new NodeServer(handler, openFileLimits.connections, options)],
];
if (loaded.ok)
  engines.push([
    'uWebSockets.js',
    (handler, options) => new UwsServer(loaded.uws, handler, openFileLimits.connections, options),
  ]);

describe.each(engines)('HTTP server on %s', (engine, make) => {
  let handler: EchoHandler;
  let server: HttpServer;
  let port: number;

  beforeEach(async () => {
    handler = new EchoHandler();
    server = make(handler);
    const outcome = await listen(server);
    if (!outcome.ok) throw new Error(outcome.error);
    port = outcome.port;
  });
  afterEach(() => server.close());

  const alive = async (): Promise<void> => {
    expect((await send(port, { method: 'GET', path: '/alive' })).status).toBe(200);
  };

  it('looks up the caller once for a connection, and not after the first steps', needsSocketOwners, async () => {
    const sockets = LocalSockets.open() ?? expect.fail('the sockets cannot be read');
    const lookups = vi.spyOn(sockets, 'isFromOwnUser');
    let hasFirstSteps = true;
    server.close();
    server = make(
      Object.assign(new EchoHandler(), {
        localSockets: () => (hasFirstSteps ? sockets : null),
        handle: (exchange: Exchange) => exchange.answer(text(exchange.isFromOwnUser() ? 200 : 401, 'end')),
      }),
    );
    const outcome = await listen(server);
    if (!outcome.ok) throw new Error(outcome.error);
    const statusesOnOneConnection = async (): Promise<readonly string[]> => {
      const socket = await RawSocket.open(outcome.port);
      const statuses = (): readonly string[] => socket.received.match(/(?<=HTTP\/1.1 )\d+/g) ?? [];
      for (const count of [1, 2, 3]) {
        await socket.write('GET / HTTP/1.1\r\nHost: h\r\n\r\n');
        await waitUntil(() => statuses().length === count, { what: 'a response' });
      }
      socket.destroy();
      return statuses();
    };
    expect(await statusesOnOneConnection()).toEqual(['200', '200', '200']);
    hasFirstSteps = false;
    expect(await statusesOnOneConnection()).toEqual(['401', '401', '401']);
    expect(lookups).toHaveBeenCalledOnce();
  });

  it('closes an inbound request whose body is late, and waits for that of another request', async () => {
    const [inbound, other] = [await RawSocket.open(port), await RawSocket.open(port)];
    const begun = vi.spyOn(handler, 'isInbound');
    const timers = vi.spyOn(globalThis, 'setTimeout');
    await other.write('POST /body HTTP/1.1\r\nHost: h\r\nContent-Length: 4\r\n\r\nab');
    await inbound.write('POST /body/inbound HTTP/1.1\r\nHost: h\r\nContent-Length: 4\r\n\r\nab');
    await waitUntil(() => new Set(begun.mock.calls.map(([, target]) => target)).size === 2, {
      what: 'both requests have begun',
    });
    const deadlines = timers.mock.calls.filter(([, delayMs]) => delayMs === limits.unknownUrlBodyMs);
    timers.mockRestore();
    for (const [expire] of deadlines) expire();
    await waitUntil(() => inbound.closed, { what: 'the inbound connection is closed' });
    expect(inbound.received).toContain('too_slow');
    await other.write('cd');
    expect(await other.outcome()).toBe(200);
    other.destroy();
  });

  it.each([
    ['unknown', limits.bufferedUnknownUrlBytes],
    ['job-a', limits.bufferedBytesPerUrl],
  ])('accepts a body for a job while unfinished uploads to %s hold all of their memory', async (url, maxBytes) => {
    const upload = async (to: string) =>
      (await send(port, { method: 'POST', path: `/upload/${to}/inbound`, body: 'x'.repeat(1_000) })).status;
    const unfinished = await Promise.all(Array.from({ length: maxBytes / UPLOAD_BYTES }, () => RawSocket.open(port)));
    const head = `POST /upload/${url}/inbound HTTP/1.1\r\nHost: h\r\nContent-Length: ${UPLOAD_BYTES}\r\n\r\n`;
    for (const socket of unfinished) await socket.write(head + 'x'.repeat(UPLOAD_BYTES - 1));
    await waitUntil(async () => (await upload(url)) === 503, { what: 'the uploads hold their memory' });
    expect(await upload('job-b')).toBe(200);
    for (const socket of unfinished) socket.destroy();
    await waitUntil(async () => (await upload(url)) === 200, { what: 'the memory is free again' });
  });

  it("accepts bodies from Java's client, which offers an upgrade to HTTP/2", async () => {
    const socket = await RawSocket.open(port);
    const head =
      'POST /body HTTP/1.1\r\nHost: h\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEAAEAA';
    await socket.write(`${head}\r\nContent-Length: 5\r\n\r\nfi`);
    await socket.write('rst');
    await waitUntil(() => socket.received.endsWith('POST /body 5 first'), { what: 'the first response' });
    await socket.write(`${head}\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nsecond\r\n0\r\n\r\n`);
    await waitUntil(() => socket.received.endsWith('POST /body 6 second'), { what: 'the second response' });
    socket.destroy();
  });

  it('waits longer for a body at the URL of a job than for one at an unknown URL', {
    ...onlyInFull,
    timeout: 60_000,
  }, async () => {
    const begin = async (url: string): Promise<RawSocket> => {
      const socket = await RawSocket.open(port);
      await socket.write(`POST /body/${url}/inbound HTTP/1.1\r\nHost: h\r\nContent-Length: 4\r\n\r\nab`);
      return socket;
    };
    const known = await begin('job');
    // Two of these time limits in a row are longer than that of uWebSockets.js.
    for (const url of ['first', 'second']) {
      const unknown = await begin(url);
      await waitUntil(() => unknown.closed, { what: 'the other request is refused', deadlineMs: 25_000 });
    }
    await known.write('cd');
    expect(await known.outcome()).toBe(200);
    known.destroy();
  });

  it('passes on the end of an inbound body that is too long, if the route wants that', async () => {
    const body = `${'x'.repeat(3_000_000)}${'the end'.padEnd(LIMIT, '.')}`;
    const answer = await send(port, { method: 'POST', path: '/body/cut/inbound', body });
    expect(answer.text).toBe(`POST /body/cut/inbound ${LIMIT} ${'the end'.padEnd(20, '.')}`);
  });

  it('passes any header of an inbound request to the request handler', async () => {
    const answer = await send(port, { method: 'POST', path: '/headers/inbound', headers: { 'X-Event': 'push' } });
    expect(answer.text).toBe('push');
  });

  it('passes all headers that the routes need to the request handler', async () => {
    const sent = {
      host: 'h',
      origin: 'o',
      accept: 'a',
      'content-type': 'c',
      'sec-fetch-site': 's',
      'sec-fetch-mode': 'm',
      'accept-encoding': 'e',
      'idempotency-key': 'i',
      authorization: 'b',
      cookie: 'k',
      'x-dkron-token': 't',
      'x-forwarded-user': 'u',
      'x-forwarded-groups': 'g',
    };
    const { text: seen } = await send(port, { method: 'GET', path: '/headers', headers: sent });
    expect(JSON.parse(seen)).toEqual({
      host: 'h',
      origin: 'o',
      accept: 'a',
      contentType: 'c',
      fetchSite: 's',
      fetchMode: 'm',
      acceptEncoding: 'e',
      idempotencyKey: 'i',
      authorization: 'b',
      cookie: 'k',
      dkronToken: 't',
      forwardedUser: 'u',
      forwardedGroups: 'g',
      isForwarded: true,
    });
  });

  const forwardedBy = async (lines: readonly string[], to = port): Promise<unknown> => {
    const socket = await RawSocket.open(to);
    await socket.write(['GET /headers HTTP/1.1', 'Host: h', ...lines, '', ''].join('\r\n'));
    const answer = await waitUntil(() => /\{.*\}$/s.exec(socket.received)?.[0], {
      what: 'the headers were received',
    });
    socket.destroy();
    const { forwardedUser, forwardedGroups } = JSON.parse(Buffer.from(answer, 'latin1').toString());
    return [forwardedUser, forwardedGroups];
  };

  it.each([
    // Authelia sends these headers, and leaves a client's own `X-Forwarded-User` as it is.
    ['remote-user', 'remote-groups', ['ann', 'staff']],
    // With `--set-xauthrequest`, oauth2-proxy sends these headers to nginx (`auth_request`).
    ['x-auth-request-user', 'x-auth-request-groups', ['bob', 'chess']],
    ['remote-user', '', ['ann', '']],
  ])('reads the name of a person only from %s, and the groups only from "%s"', async (user, groups, expected) => {
    const other = make(handler, { proxyHeaders: { user, groups } });
    try {
      const outcome = await listen(other);
      const lines = [
        ...['X-Forwarded-User: root', 'X-Forwarded-Groups: platform', 'Remote-User: ann', 'Remote-Groups: staff'],
        ...['X-Auth-Request-User: bob', 'X-Auth-Request-Groups: chess'],
      ];
      expect(await forwardedBy(lines, outcome.ok ? outcome.port : 0)).toEqual(expected);
      const twice = [`${user}: a`, `${user}: b`];
      expect(await forwardedBy(twice, outcome.ok ? outcome.port : 0)).toEqual(['', '']);
    } finally {
      other.close();
    }
  });

  it('decodes X-Forwarded-User as UTF-8, and ignores the header if it occurs twice', async () => {
    expect(await forwardedBy(['X-Forwarded-User: jörg', 'X-Forwarded-Groups: süd, ost'])).toEqual(['jörg', 'süd, ost']);
    const twice = ['X-Forwarded-User: a', 'X-Forwarded-User: b', 'X-Forwarded-Groups: a', 'X-Forwarded-Groups: b'];
    expect(await forwardedBy(twice)).toEqual(['', '']);
  });

  it('passes the method, target, headers and body to the handler, and responds only once', async () => {
    const answer = await send(port, {
      method: 'PATCH',
      path: '/body?a=%20&b',
      headers: { accept: 'text/x' },
      body: 'abc',
    });
    expect([answer.status, answer.text]).toEqual([200, 'PATCH /body?a=%20&b 3 abc']);
    expect(server.engine).toBe(engine);
  });

  it('sends each value of a repeated header', async () => {
    const answer = await send(port, { method: 'GET', path: '/' });
    expect(answer.headers['carillon-warning']).toBe('one, two');
  });

  it('replaces line breaks in response headers', async () => {
    const answer = await send(port, { method: 'GET', path: '/', headers: { accept: 'a' } });
    expect(answer.headers['x-odd']).toBe('a  X-Injected: 1');
    expect(answer.headers['x-injected']).toBeUndefined();
  });

  it('responds to HEAD without a body, and keeps the connection usable', async () => {
    const socket = await RawSocket.open(port);
    await socket.write('HEAD /a HTTP/1.1\r\nHost: a\r\n\r\n');
    await socket.outcome();
    expect(socket.received).toMatch(/\r\n\r\n$/);
    await socket.write('GET /b HTTP/1.1\r\nHost: a\r\n\r\n');
    await waitUntil(() => socket.received.includes('GET /b 0'), { what: 'the second answer' });
    socket.destroy();
  });

  it('responds to pipelined requests in order', async () => {
    const socket = await RawSocket.open(port);
    await socket.write(['/1', '/2', '/3'].map((path) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`).join(''));
    await waitUntil(() => /GET \/1 0[\s\S]*GET \/2 0[\s\S]*GET \/3 0/.test(socket.received), { what: 'three answers' });
    socket.destroy();
  });

  it.each(['/throw', '/throw-early'])('responds 500 if the handler throws: %s', async (path) => {
    expect((await send(port, { method: 'GET', path })).status).toBe(500);
    expect(handler.failures).toHaveLength(1);
    await alive();
  });

  it.each([
    ['exactly the limit', LIMIT, 200],
    ['one byte more than the limit', LIMIT + 1, 413],
    ['10 MB', 10 << 20, 413],
  ])('applies the size limit to a body of %s', async (_what, size, status) => {
    const body = Buffer.alloc(size, 0x61);
    expect((await send(port, { method: 'POST', path: '/body', body })).status).toBe(status);
    const pieces = Array.from({ length: Math.ceil(size / 65_536) }, (_, at) =>
      body.subarray(at * 65_536, (at + 1) * 65_536),
    );
    expect((await send(port, { method: 'POST', path: '/body' }, { pieces })).status).toBe(status);
    expect((await send(port, { method: 'POST', path: '/unread', body })).status).toBe(200);
    await alive();
  });

  it('responds 413 after an oversized body has arrived, and keeps the connection', async () => {
    const socket = await RawSocket.open(port);
    await socket.write('POST /body HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\n');
    await socket.write(Buffer.alloc(1_000_000, 0x61));
    expect(await socket.outcome()).toBe(413);
    await socket.write('GET /after HTTP/1.1\r\nHost: a\r\n\r\n');
    await waitUntil(() => socket.received.includes('GET /after'), { what: 'the answer after the body' });
    socket.destroy();
  });

  it('lets a client send all of a body that is far too long, before it reads the response', async () => {
    const socket = await RawSocket.open(port);
    const piece = Buffer.alloc(1 << 20, 0x61);
    const bytes = limits.discardedBodyBytes + piece.length;
    await socket.write(`POST /body HTTP/1.1\r\nHost: a\r\nContent-Length: ${bytes}\r\n\r\n`);
    for (let sent = 0; sent < bytes && !socket.closed; sent += piece.length) await socket.write(piece);
    expect([await socket.outcome(), socket.closed]).toEqual([413, false]);
    socket.destroy();
  });

  it('rejects a chunked body that does not end', async () => {
    const socket = await RawSocket.open(port);
    await socket.write('POST /body HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n');
    const chunk = Buffer.alloc(1 << 20, 0x61);
    for (let sent = 0; sent <= limits.discardedBodyBytes + (1 << 20) && !socket.closed; sent += chunk.length) {
      await socket.write(`${chunk.length.toString(16)}\r\n`);
      await socket.write(chunk);
      await socket.write('\r\n');
    }
    await waitUntil(() => socket.closed || socket.status === 413, { what: 'a refusal' });
    socket.destroy();
    await alive();
  });

  it.each([
    ['two Content-Length headers', 'Content-Length: 5\r\nContent-Length: 6'],
    ['Content-Length and chunks', 'Content-Length: 5\r\nTransfer-Encoding: chunked'],
    ['an unknown Transfer-Encoding', 'Transfer-Encoding: rot13'],
    ['a Content-Length that is not a number', 'Content-Length: 5x'],
    ['a negative Content-Length', 'Content-Length: -5'],
  ])('rejects a request with %s', async (_what, lines) => {
    const socket = await RawSocket.open(port);
    await socket.write(`POST /body HTTP/1.1\r\nHost: a\r\n${lines}\r\n\r\nhello\r\n0\r\n\r\n`);
    const outcome = await socket.outcome();
    expect(outcome === 'closed' || (outcome >= 400 && outcome <= 501)).toBe(true);
    socket.destroy();
    await alive();
  });

  it.each(['PO', 'POST /body HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nhalf', '\u0016\u0003\u0001'])(
    'survives a client that disconnects in the middle of a request: %j',
    async (bytes) => {
      const socket = await RawSocket.open(port);
      await socket.write(bytes);
      socket.reset();
      await alive();
    },
  );

  it('reports a client that disconnects, and ignores a late response', async () => {
    const socket = await RawSocket.open(port);
    await socket.write('GET /hold HTTP/1.1\r\nHost: a\r\n\r\n');
    await waitUntil(() => handler.held.length === 1, { what: 'the request' });
    socket.reset();
    await waitUntil(() => handler.aborted === 1, { what: 'the abort' });
    handler.held[0]?.answer(text(200, 'late'));
    await alive();
  });

  it('completes open requests while draining, and refuses new connections', async () => {
    const answer = send(port, { method: 'GET', path: '/hold' });
    await waitUntil(() => handler.held.length === 1, { what: 'the request' });
    let isDrained = false;
    const drained = new Promise<void>((resolve) => server.drain(resolve)).then(() => {
      isDrained = true;
    });
    await expect(send(port, { method: 'GET', path: '/' })).rejects.toThrow();
    expect(isDrained).toBe(false);
    handler.held[0]?.answer(text(200, 'held'));
    expect((await answer).text).toBe('held');
    await drained;
  });

  it('sends large responses completely', async () => {
    expect((await send(port, { method: 'GET', path: '/large' })).bytes.length).toBe(5_000_000);
  });

  const stream = async (): Promise<AnswerStream> =>
    await waitUntil(() => handler.streams.at(-1), { what: 'the request for a stream' });

  it('streams a body as fast as the client reads, and ignores writes after its end', async () => {
    const answer = send(port, { method: 'GET', path: '/stream' });
    const body = await stream();
    const piece = Buffer.alloc(100_000, 0x61);
    let pieces = 0;
    const sendNext = (): void => {
      if (pieces === 100) {
        body.write(new Uint8Array(0));
        body.write(Buffer.from('end'));
        body.end();
        body.write(piece);
        body.end();
        return;
      }
      pieces += 1;
      body.write(piece);
      body.whenReady(sendNext);
    };
    body.whenReady(sendNext);
    const { bytes, headers } = await answer;
    expect([bytes.length, bytes.subarray(-4).toString(), headers['transfer-encoding']]).toEqual([
      10_000_003,
      'aend',
      'chunked',
    ]);
    await alive();
  });

  it('lets the thread do other work between two pieces, even if the client takes them at once', async () => {
    const answer = send(port, { method: 'GET', path: '/stream' });
    const body = await stream();
    const turns: string[] = [];
    for (let pieces = 0; pieces < 3; pieces += 1) {
      setImmediate(() => turns.push('other'));
      body.write(Buffer.alloc(70_000));
      await new Promise<void>((ready) => body.whenReady(ready));
      turns.push('piece');
    }
    body.end();
    await answer;
    expect(turns).toEqual(['other', 'piece', 'other', 'piece', 'other', 'piece']);
  });

  it('reports when the client of a stream stops reading, and continues when it reads again', async () => {
    const socket = connect({ host: '127.0.0.1', port });
    socket.write('GET /stream HTTP/1.1\r\nHost: a\r\n\r\n');
    socket.pause();
    const body = await stream();
    const piece = Buffer.alloc(1 << 20, 0x61);
    // The kernel buffers several megabytes for both ends of the connection. When they are full, the client is behind.
    for (let sent = 0; sent < 64; sent += 1) body.write(piece);
    expect(body.isBehind).toBe(true);
    let isReady = false;
    body.whenReady(() => {
      isReady = true;
    });
    await alive();
    expect(isReady).toBe(false);
    let receivedBytes = 0;
    socket.on('data', (bytes) => {
      receivedBytes += bytes.length;
    });
    socket.resume();
    await waitUntil(() => isReady, { what: 'the client can receive more' });
    expect(body.isBehind).toBe(false);
    // The client receives everything, even if the server writes nothing more.
    await waitUntil(() => receivedBytes > 64 * piece.length, { what: 'all pieces', seen: () => `${receivedBytes}` });
    body.end();
    socket.destroy();
  });

  it("closes the connection if a streamed body can't be completed", async () => {
    const answer = send(port, { method: 'GET', path: '/stream' });
    const body = await stream();
    body.write(Buffer.from('half'));
    body.cut();
    await expect(answer).rejects.toThrow();
    await expect(send(port, { method: 'GET', path: '/stream-and-throw' })).rejects.toThrow();
    expect(handler.failures).toHaveLength(1);
    expect(handler.aborted).toBe(0);
    await alive();
  });

  it('reports a client that disconnects from a stream, and ignores later writes', async () => {
    const socket = await RawSocket.open(port);
    await socket.write('GET /stream HTTP/1.1\r\nHost: a\r\n\r\n');
    const body = await stream();
    body.write(Buffer.from('half'));
    await waitUntil(() => socket.received.includes('half'), { what: 'the first piece' });
    socket.reset();
    await waitUntil(() => handler.aborted === 1, { what: 'the abort' });
    body.write(Buffer.from('more'));
    body.whenReady(() => handler.failures.push('ready'));
    body.end();
    body.cut();
    await alive();
    expect(handler.failures).toEqual([]);
  });

  it('has finished draining when all streamed bodies have ended', async () => {
    const answer = send(port, { method: 'GET', path: '/stream' });
    const body = await stream();
    const drained = new Promise<void>((resolve) => server.drain(resolve));
    body.write(Buffer.from('all'));
    body.end();
    await drained;
    expect((await answer).text).toBe('all');
  });

  it('closes its connections when it is closed, and can be closed twice', async () => {
    const socket = await RawSocket.open(port);
    await socket.write('GET /hold HTTP/1.1\r\nHost: a\r\n\r\n');
    await waitUntil(() => handler.held.length === 1, { what: 'the request' });
    server.close();
    server.close();
    await waitUntil(() => socket.closed, { what: 'the end of the connection' });
    expect(handler.aborted).toBe(1);
  });

  it('does not share its port with another server', async () => {
    const other = make(new EchoHandler());
    const outcome = await listen(other, port);
    expect(outcome.ok).toBe(false);
    other.close();
  });
});

describe('httpServerFactory', () => {
  it('passes the open port of a failed API actor to its replacement', async () => {
    const probe = createServer();
    const port = await new Promise<number>((resolve) => {
      probe.listen(0, '127.0.0.1', () => resolve((probe.address() as { port: number }).port));
    });
    await new Promise((resolve) => probe.close(resolve));
    const factory = httpServerFactory('auto', () => undefined);
    const [first, second] = [factory(new EchoHandler()), factory(new EchoHandler())];
    expect(await listen(first, port)).toEqual({ ok: true, port });
    expect((await send(port, { method: 'GET', path: '/first' })).status).toBe(200);
    expect(await listen(second, port)).toEqual({ ok: true, port });
    expect((await send(port, { method: 'GET', path: '/second' })).status).toBe(200);
    first.close();
    second.close();
  });
});
