import { writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { HttpAnswer, HttpHandler, HttpServer } from '../../../../../actors/api/server/http.ts';
import { NodeServer } from '../../../../../actors/api/server/node-server.ts';
import { loadUws } from '../../../../../actors/api/server/uws-package.ts';
import { UwsServer } from '../../../../../actors/api/server/uws-server.ts';
import { openFileLimits } from '../../../../../src/platform/limits.ts';
import type { KeyPairPaths } from '../../../../../src/security/tls-files.ts';
import { joinToken, newAuthority, serverPair, writePair } from '../../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const answer = (body: string): HttpAnswer => ({ status: 200, headers: [], body });
const handler: HttpHandler = {
  bodyLimit: () => 1_000,
  refuseBody: (reason) => answer(reason),
  failed: (error) => answer(String(error)),
  handle: (exchange) => exchange.answer(answer(`got ${exchange.request.body.length}`)),
};
const authority = newAuthority();

const loaded = loadUws();
const engines: [string, (tls: KeyPairPaths) => HttpServer][] = [
  ['node:http', (tls) => new NodeServer(handler, openFileLimits.connections, { tls })],
];
if (loaded.ok) {
  engines.push(['uWebSockets.js', (tls) => new UwsServer(loaded.uws, handler, openFileLimits.connections, { tls })]);
}

/** Sends a request over a new connection. Returns the name in the server's certificate, and the response body. */
const ask = (port: number, host = '127.0.0.1'): Promise<string> =>
  new Promise((resolve, reject) => {
    const outgoing = request({ host, port, method: 'POST', ca: authority.certificate, agent: false }, (incoming) => {
      const { socket } = incoming;
      const peer: PeerCertificate | null = socket instanceof TLSSocket ? socket.getPeerCertificate() : null;
      incoming.on('data', (body) => resolve(`${String(peer?.subject.CN)}: ${body}`));
    });
    outgoing.on('error', reject);
    outgoing.end('body');
  });

describe.each(engines)('HTTPS server on %s', (_, make) => {
  let folder: TemporaryFolder;
  let server: HttpServer;
  let port = 0;
  let file = '';

  beforeEach(async () => {
    folder = new TemporaryFolder();
    file = join(folder.path, 'server.pem');
    writePair(file, serverPair(authority, 'first'));
    server = make({ certFile: file, keyFile: file });
    port = await new Promise((resolve, reject) => {
      server.listen('127.0.0.1', 0, (outcome) => (outcome.ok ? resolve(outcome.port) : reject(outcome.error)));
    });
  });
  afterEach(() => {
    server.close();
    folder.remove();
  });

  it('uses each renewed certificate for new connections', async () => {
    expect(await ask(port)).toBe('first: got 4');
    for (const name of ['second', 'third', 'fourth']) {
      writePair(file, serverPair(authority, name));
      server.renewCertificate();
      expect(await ask(port)).toBe(`${name}: got 4`);
      expect(await ask(port)).toBe(`${name}: got 4`);
    }
  });

  it('accepts the join token of a node as the certificate file', async () => {
    writeFileSync(file, joinToken(authority, 'server', 's1', 90, ['127.0.0.1']));
    server.renewCertificate();
    expect(await ask(port)).toBe('s1: got 4');
  });

  it('the HTTPS server keeps its certificate if the new one is invalid', async () => {
    writePair(file, { certificate: 'nothing', key: 'nothing' });
    expect(() => server.renewCertificate()).toThrow();
    expect(await ask(port)).toBe('first: got 4');
  });
});
