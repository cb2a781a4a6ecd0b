import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createProxy } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from 'node:net';
import path from 'node:path';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { readAccess } from '../../../../../src/executors/kubernetes/access.ts';
import { KubernetesClient } from '../../../../../src/executors/kubernetes/client.ts';
import { newAuthority, serverPair } from '../../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
const authority = newAuthority();
const { certificate: cert, key } = serverPair(authority, 'api');
/** Responds with what it knows about the client. It rejects the token `token-1`. */
const server = createServer({ cert, key, requestCert: true, rejectUnauthorized: false }, (request, response) => {
  const name = (request.socket as TLSSocket).getPeerCertificate().subject?.CN;
  const isRejected = request.headers.authorization === 'Bearer token-1';
  response.writeHead(isRejected ? 401 : 200).end(JSON.stringify({ ...request.headersDistinct, name }));
});

async function listen(listener: Server): Promise<number> {
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  return (listener.address() as AddressInfo).port;
}

let port = 0;
beforeAll(async () => {
  port = await listen(server);
});
afterAll(() => {
  server.close();
  folder.remove();
});

function writeConfig(user: object, cluster: object = {}): string {
  const own = { server: `https://127.0.0.1:${port}`, 'certificate-authority-data': btoa(authority.certificate) };
  const config = {
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    clusters: [{ name: 'test', cluster: { ...own, ...cluster } }],
    users: [{ name: 'test', user }],
  };
  folder.write('config', JSON.stringify(config));
  return path.join(folder.path, 'config');
}

/** Returns a function that sends one request. */
async function open(kubeconfig: string): Promise<() => Promise<unknown>> {
  const client = new KubernetesClient(await readAccess({ kubeconfig, namespace: '' }, ''));
  onTestFinished(() => client.close());
  return () =>
    client.call({ path: '/version' }, new AbortController().signal, (why) => {
      throw why;
    });
}

const program = (script: string, more: object = {}) => ({ exec: { command: 'sh', args: ['-c', script], ...more } });

it('runs the program once for concurrent requests, and once more if they are all rejected', async () => {
  const log = path.join(folder.path, 'calls');
  const send = await open(
    writeConfig(program(`echo >> ${log}; printf '{"status":{"token":"token-%d"}}' $(wc -l < ${log})`)),
  );
  for (const seen of await Promise.all(Array.from({ length: 5 }, send)))
    expect(seen).toMatchObject({ authorization: ['Bearer token-2'] });
  expect(readFileSync(log, 'utf8')).toBe('\n\n');
});

it('uses a certificate from the program, and passes it the cluster on request', async () => {
  const pair = serverPair(authority, 'ann');
  folder.write(
    'answer',
    JSON.stringify({ status: { clientCertificateData: pair.certificate, clientKeyData: pair.key } }),
  );
  const script = `cd ${folder.path}; printf %s "$KUBERNETES_EXEC_INFO" > asked; cat answer`;
  const send = await open(writeConfig(program(script, { provideClusterInfo: true })));
  expect(await send()).toMatchObject({ name: 'ann' });
  const { spec } = JSON.parse(readFileSync(path.join(folder.path, 'asked'), 'utf8'));
  expect(spec).toMatchObject({ interactive: false, cluster: { server: `https://127.0.0.1:${port}` } });
});

vi.mock('node:child_process', { spy: true });

it("lets the program write its prompts to the user's terminal", async () => {
  const { spawn } = await import('node:child_process');
  const kubeconfig = writeConfig(program(`echo '{"status":{"token":"t"}}'`));
  await (await readAccess({ kubeconfig, namespace: '', hasUser: true }, '')).credentials(null);
  expect(vi.mocked(spawn).mock.lastCall?.[2]).toMatchObject({ stdio: ['ignore', 'pipe', 'inherit'] });
});

it.each([
  [program('echo log in first >&2; exit 2'), 'has failed with exit status 2. log in first'],
  [program('echo secret'), /did not print JSON$/],
  [program('echo {}'), 'returned neither a token nor a certificate'],
  [program('true', { interactiveMode: 'Always' }), 'needs a terminal'],
  [{ exec: { command: 'no-such-program', installHint: 'Install it.' } }, /can't be started: .* Install it\./],
  [{ 'auth-provider': { name: 'oidc' } }, 'auth-provider in the kubeconfig file is not supported'],
])('says why a user has no credentials: %j', async (user, message) => {
  await expect(open(writeConfig(user)).then((send) => send())).rejects.toThrow(message);
});

it('acts as the user in `as`', async () => {
  const user = { token: 't', as: 'ben', 'as-uid': '7', 'as-groups': ['a', 'b'], 'as-user-extra': { 'x/y': ['z'] } };
  expect(await (await open(writeConfig(user)))()).toMatchObject({
    'impersonate-user': ['ben'],
    'impersonate-uid': ['7'],
    'impersonate-group': ['a', 'b'],
    'impersonate-extra-x%2fy': ['z'],
  });
});

it('connects through the proxy in proxy-url, and still verifies the server', async () => {
  const tunnels: unknown[] = [];
  const proxy = createProxy().on('connect', ({ url, headers }, socket) => {
    socket.on('error', () => undefined);
    if (headers['proxy-authorization'] !== `Basic ${btoa('ann:p@ss')}`) return socket.end('HTTP/1.1 407 No\r\n\r\n');
    tunnels.push(url);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    return socket.pipe(connect(port, '127.0.0.1').on('error', () => undefined)).pipe(socket);
  });
  const address = `127.0.0.1:${await listen(proxy)}`;
  onTestFinished(() => void proxy.close());
  const send = async (url: string, more: object = {}) =>
    (await open(writeConfig({ token: 't' }, { 'proxy-url': url, ...more })))();
  expect(await send(`http://ann:p%40ss@${address}`)).toMatchObject({ authorization: ['Bearer t'] });
  expect(tunnels).toEqual([`127.0.0.1:${port}`]);
  const other = { 'certificate-authority-data': btoa(newAuthority('other').certificate) };
  await expect(send(`http://ann:p%40ss@${address}`, other)).rejects.toThrow(/certificate/);
  await expect(send(`http://${address}`)).rejects.toThrow('has responded with status 407');
  await expect(send(`socks4://${address}`)).rejects.toThrow('must be an http://, https:// or socks5:// proxy');
});

it('connects through a SOCKS5 proxy, which resolves the name, and still verifies the server', async () => {
  const targets: string[] = [];
  const proxy = createTcpServer((socket) => {
    const answer = (bytes: readonly number[], next: (request: Buffer) => void) =>
      socket.once('data', next).write(Buffer.from(bytes));
    const tunnel = (request: Buffer) => {
      const host = request[3] === 1 ? request.subarray(4, 8).join('.') : request.subarray(5, -2).toString();
      targets.push(`${host}:${request.readUInt16BE(request.length - 2)}`);
      if (host === 'forbidden.test') return socket.end(Buffer.from([5, 2, 0, 1, 0, 0, 0, 0, 0, 0]));
      socket.write(Buffer.from([5, 0, 0, 3, 1, 0x61, 0, 0]));
      return socket.pipe(connect(port, '127.0.0.1').on('error', () => undefined)).pipe(socket);
    };
    socket.on('error', () => undefined);
    socket.once('data', (greeting: Buffer) => {
      if (!greeting.subarray(2).includes(2)) return socket.end(Buffer.from([5, 0xff]));
      return answer([5, 2], (login) => {
        if (login.toString() === '\x01\x03ann\x04p@ss') answer([1, 0], tunnel);
        else socket.end(Buffer.from(login.includes('cut') ? [1] : [1, 1]));
      });
    });
  });
  const address = `127.0.0.1:${await listen(proxy)}`;
  onTestFinished(() => void proxy.close());
  const send = async (login: string, more: object = {}) =>
    (await open(writeConfig({ token: 't' }, { 'proxy-url': `socks5://${login}${address}`, ...more })))();
  const ann = 'ann:p%40ss@';
  expect(await send(ann)).toMatchObject({ authorization: ['Bearer t'] });
  await expect(send(ann, { server: 'https://other.test' })).rejects.toThrow(/certificate/);
  await expect(send(ann, { server: 'https://forbidden.test:6443' })).rejects.toThrow(
    'rejected connection - NotAllowed',
  );
  expect(targets).toEqual([`127.0.0.1:${port}`, 'other.test:443', 'forbidden.test:6443']);
  await expect(send('')).rejects.toThrow('no accepted authentication type');
  await expect(send('ann:wrong@')).rejects.toThrow(`socks5://${address}: Socks5 Authentication failed`);
  await expect(send('ann:cut@')).rejects.toThrow('Socket closed');
});

it('skips missing files in a list of kubeconfig files, unless all are missing', async () => {
  const missing = path.join(folder.path, 'missing');
  const send = await open([missing, writeConfig({ token: 't' })].join(path.delimiter));
  expect(await send()).toMatchObject({ authorization: ['Bearer t'] });
  await expect(open(missing)).rejects.toThrow('does not exist');
});
