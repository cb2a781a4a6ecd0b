import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import path from 'node:path';
import { connect as connectWithTls } from 'node:tls';
import { afterAll, afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { AnswerStream, HttpHandler, ListenOutcome } from '../../../../../actors/api/server/http.ts';
import { NodeServer } from '../../../../../actors/api/server/node-server.ts';
import { newAuthority, serverPair, writePair } from '../../../../support/cluster/certificates.ts';
import { needs } from '../../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());
const authority = newAuthority();
const pairFile = path.join(folder.path, 'server.pem');
writePair(pairFile, serverPair(authority, 'server'));
folder.write('ca.pem', authority.certificate);

// uWebSockets.js refuses HTTP/1.0.
describe.each(['http', 'https'])('a body in HTTP/1.0 over %s', (scheme) => {
  let server: NodeServer;
  let port = 0;
  let body: AnswerStream | undefined;
  const refusal = () => ({ status: 500, headers: [], body: '' });
  const handler: HttpHandler = {
    bodyLimit: () => 0,
    refuseBody: refusal,
    failed: refusal,
    handle(exchange) {
      body = exchange.stream({ status: 200, headers: [] });
      body.write(Buffer.from('half'));
    },
  };

  beforeEach(async () => {
    server = new NodeServer(handler, 10, {
      tls: scheme === 'https' ? { certFile: pairFile, keyFile: pairFile } : null,
    });
    const outcome = await new Promise<ListenOutcome>((resolve) => server.listen('127.0.0.1', 0, resolve));
    if (!outcome.ok) throw new Error(outcome.error);
    port = outcome.port;
  });
  afterEach(() => server.close());

  const endings = [
    { how: 'is complete', end: () => body?.end(), error: '', exitCode: 0 },
    { how: 'is cut off', end: () => body?.cut(), error: 'read ECONNRESET', exitCode: 56 },
    { how: 'loses its server', end: () => server.close(), error: 'read ECONNRESET', exitCode: 56 },
  ];

  it.each(endings)("ends with the error '$error' if it $how", async ({ end, error }) => {
    const address = { host: '127.0.0.1', port };
    const socket = scheme === 'https' ? connectWithTls({ ...address, ca: authority.certificate }) : connect(address);
    const closed = once(socket, 'close').then(
      () => '',
      ({ message }: Error) => message,
    );
    socket.write('GET / HTTP/1.0\r\n\r\n');
    await new Promise<void>((resolve) => socket.on('data', (chunk) => chunk.includes('half') && resolve()));
    end();
    expect(await closed).toBe(error);
  });

  it.each(endings)('makes curl exit with $exitCode if it $how', needs('curl'), async ({ end, exitCode }) => {
    const options = ['--silent', '--http1.0', '--no-alpn', '--no-buffer', '--noproxy', '*', '--cacert', 'ca.pem'];
    const curl = spawn('curl', [...options, `${scheme}://127.0.0.1:${port}/`], { cwd: folder.path });
    const exited = once(curl, 'exit');
    await once(curl.stdout, 'data');
    end();
    expect(await exited).toEqual([exitCode, null]);
  });
});
