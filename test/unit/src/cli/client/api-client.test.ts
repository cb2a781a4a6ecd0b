import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { ApiClient } from '../../../../../src/cli/client/api-client.ts';
import { system } from '../../../../../src/platform/system.ts';
import { cli, noPauses } from '../../../../support/cli/cli.ts';
import { fakeConfigHost } from '../../../../support/fakes/config-host.ts';

/** A server that closes each connection 100 ms after its response. It has its own thread, so the test can't delay it. */
const serverCode = `
  const { createServer } = require('node:http');
  const { parentPort } = require('node:worker_threads');
  const server = createServer((request, response) => {
    response.end('{}', () => setTimeout(() => request.socket.destroy(), 100));
  });
  server.keepAliveTimeout = 0;
  server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
`;

it('the client can send requests after a computation during which the server has closed its connections', async () => {
  const server = new Worker(serverCode, { eval: true });
  const [port] = await once(server, 'message');
  const client = new ApiClient(new URL(`http://127.0.0.1:${port}/`), {
    config: fakeConfigHost(),
    caFile: () => null,
    clock: noPauses,
    output: { error: () => undefined },
  });
  const sendMany = () =>
    Promise.all(
      Array.from({ length: 20 }, () => client.ask({ method: 'POST', path: 'v1/jobs', body: '{}', about: 'a job' })),
    );
  try {
    await sendMany();
    const endMs = performance.now() + 1_100;
    while (performance.now() < endMs);
    expect(await sendMany()).toHaveLength(20);
  } finally {
    await client.close();
    await server.terminate();
  }
});

it("a command sends the admin token from the data directory of this system's service", async () => {
  const sent: unknown[] = [];
  const server = createServer(({ headers }, response) => {
    sent.push(headers.authorization);
    response.setHeader('content-type', 'application/json').end('[]');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const api = `--api=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await cli(['pools', 'list', api], { files: { [`${system.serviceData}/admin-token`]: 'secret\n' } });
  server.close().closeAllConnections();
  expect(sent).toContain('Bearer secret');
});
