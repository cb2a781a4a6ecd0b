import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, type Server } from 'node:net';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { findProxy } from '../../../../src/http/find-proxy.ts';
import { sendHttp } from '../../../../src/notifications/http.ts';
import { issue } from '../../../../src/security/certificates.ts';
import { newAuthority, validFor } from '../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

// Prevents that a request leaves this machine if it isn't sent through the proxy.
vi.mock('node:dns', async (original) => ({
  ...(await original<typeof import('node:dns')>()),
  lookup: (_name: string, _options: object, done: (error: Error) => void) => done(new Error('not sent to the proxy')),
}));

describe('the proxy for a request', () => {
  const environment = { HTTP_PROXY: 'http://plain:3128', https_proxy: 'secure:3129' };

  it.each([
    ['http://example.com', 'http://plain:3128'],
    ['https://example.com', 'http://secure:3129'],
    ['http://localhost:8080', null],
    ['http://127.0.0.2', null],
    ['https://[::1]:8443', null],
  ])('depends on the scheme, and is not used for this machine: %s', (origin, proxy) => {
    expect(findProxy(origin, environment)).toBe(proxy);
  });

  it.each([
    ['', []],
    ['*', ['example.com', 'a.example.com', 'a.example.com:81', '10.1.2.3', '[fd00::1]']],
    ['other.org, Example.com', ['example.com', 'a.example.com', 'a.example.com:81']],
    ['.example.com', ['a.example.com', 'a.example.com:81']],
    ['*.example.com', ['a.example.com', 'a.example.com:81']],
    ['example.com:81', ['a.example.com:81']],
    ['example.com:80', ['example.com', 'a.example.com']],
    ['10.1.0.0/16,10.0.0.0/99', ['10.1.2.3']],
    ['10.1.2.3', ['10.1.2.3']],
    ['10.1.2.3:81', []],
    ['fd00:0::1', ['[fd00::1]']],
    ['[fd00::1]:80', ['[fd00::1]']],
  ])('is not used for the hosts in NO_PROXY=%s', (list, direct) => {
    const hosts = ['example.com', 'a.example.com', 'a.example.com:81', 'badexample.com', '10.1.2.3', '[fd00::1]'];
    const found = hosts.filter((host) => findProxy(`http://${host}`, { ...environment, NO_PROXY: list }) === null);
    expect(found).toEqual(list === '*' ? hosts : direct);
  });

  it('no proxy is used if no proxy variable is set, or if it contains a SOCKS proxy', () => {
    expect(findProxy('https://example.com', { HTTP_PROXY: 'http://plain:3128' })).toBeNull();
    expect(findProxy('https://example.com', { HTTPS_PROXY: 'socks5://a:1080' })).toBeNull();
  });

  it('an invalid proxy URL causes an error', () => {
    const problem = 'HTTPS_PROXY is not a valid proxy; expected http://HOST:PORT';
    expect(() => findProxy('https://example.com', { HTTPS_PROXY: 'http://a:b' })).toThrow(problem);
  });
});

describe('a notification that is sent through a proxy', () => {
  const folder = new TemporaryFolder();
  const authority = newAuthority();
  const pair = issue(authority, { name: 'hooks', uri: null, addresses: ['hooks.invalid'] }, validFor(1));
  const receiver = createTlsServer({ cert: pair.certificate, key: pair.key }, (request, response) =>
    response.end(`${request.headers.host}${request.url}`),
  );
  const seen: string[] = [];
  const proxy = createServer((request, response) => {
    seen.push(`${request.method} ${request.url} ${request.headers['proxy-authorization']}`);
    response.end(request.headersDistinct['user-agent']?.length === 1 ? 'received' : 'expected one User-Agent');
  }).on('connect', (request, socket) => {
    seen.push(`${request.method} ${request.url} ${request.headers['proxy-authorization']}`);
    if (request.url === 'closed.invalid:443') {
      socket.destroy();
      return;
    }
    if (request.url !== 'hooks.invalid:443' || request.headers['user-agent'] === undefined) {
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
      return;
    }
    const target = connect(portOf(receiver), '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 Connection established\r\n\r\n');
      socket.pipe(target).pipe(socket);
    });
    target.on('error', () => undefined);
    socket.on('error', () => undefined);
  });
  const portOf = (server: Server): number => (server.address() as AddressInfo).port;
  const send = (url: string): Promise<string> =>
    sendHttp({ method: 'POST', url, headers: new Map([['Content-Type', 'text/plain']]), body: 'x' });
  const basic = `Basic ${Buffer.from('ann:secret').toString('base64')}`;

  beforeAll(async () => {
    folder.write('ca.pem', authority.certificate);
    for (const server of [receiver, proxy]) {
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    }
  });
  beforeEach(() => {
    vi.stubEnv('NODE_EXTRA_CA_CERTS', `${folder.path}/ca.pem`);
    vi.stubEnv('NO_PROXY', '');
    for (const name of ['HTTP_PROXY', 'HTTPS_PROXY']) vi.stubEnv(name, `http://ann:secret@127.0.0.1:${portOf(proxy)}`);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    seen.splice(0);
  });
  afterAll(() => {
    receiver.close();
    proxy.close();
    folder.remove();
  });

  it('a request to an http URL is sent to the proxy without a tunnel', async () => {
    expect(await send('http://hooks.invalid/a?b=c')).toBe('received');
    expect(seen).toEqual([`POST http://hooks.invalid/a?b=c ${basic}`]);
  });

  it("uses a tunnel and verifies the receiver's certificate if the URL begins with https", async () => {
    expect(await send('https://hooks.invalid/a?b=c')).toBe('hooks.invalid/a?b=c');
    expect(seen).toEqual([`CONNECT hooks.invalid:443 ${basic}`]);
  });

  it('a request fails with the reason if the proxy rejects the host or is not reachable', async () => {
    await expect(send('https://other.invalid/')).rejects.toThrow(/^Proxy response \(403\)/);
    await expect(send('https://closed.invalid/')).rejects.toThrow();
    expect(seen).toHaveLength(2);
    const stopped = createServer();
    await new Promise<void>((resolve) => stopped.listen(0, '127.0.0.1', resolve));
    const address = `127.0.0.1:${portOf(stopped)}`;
    await new Promise((resolve) => stopped.close(resolve));
    vi.stubEnv('HTTPS_PROXY', address);
    await expect(send('https://hooks.invalid/')).rejects.toThrow(`${address}: connect: connection refused`);
  });

  it('a request to a receiver on this machine is sent without a proxy', async () => {
    const local = createServer((_request, response) => response.end('local'));
    await new Promise<void>((resolve) => local.listen(0, '127.0.0.1', resolve));
    expect(await send(`http://127.0.0.1:${portOf(local)}/`)).toBe('local');
    expect(seen).toEqual([]);
    local.close();
  });
});
