import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { ApiClient } from '../../../../../src/cli/client/api-client.ts';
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
  const client = new ApiClient(new URL(`http://127.0.0.1:${port}/`), { config: fakeConfigHost(), caFile: () => null });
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
