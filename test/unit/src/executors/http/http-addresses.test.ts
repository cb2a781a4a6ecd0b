import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, vi } from 'vitest';
import { createHttpExecutor } from '../../../../../src/executors/http/executor.ts';
import type { ExecutorResult } from '../../../../../src/state/jobs/executors.ts';

/** Longer than the time for which Node.js waits by default before it tries the next address. */
const busyMs = 400;

vi.mock('node:dns', async (original) => ({
  ...(await original<object>()),
  /** The host has two addresses: the test server's address, and one that this machine can't reach. */
  lookup: (_host: string, _options: object, found: (error: null, addresses: readonly object[]) => void) => {
    setImmediate(() => {
      found(null, [
        { address: '127.0.0.1', family: 4 },
        { address: '2001:db8::1', family: 6 },
      ]);
      // Blocks the thread during the connection attempt, as other work would.
      for (const endAt = Date.now() + busyMs; Date.now() < endAt; );
    });
  },
}));

it('an HTTP job does not give up the first address of a host only because its own thread was busy', async () => {
  const server = createServer((_request, response) => response.end('fine'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const executor = createHttpExecutor({ version: 'devel' });
  const { port } = server.address() as AddressInfo;
  const config = { method: 'GET', url: `http://two-addresses.example:${port}/` };
  const request = { executionId: '1-n0', jobName: 'a', scheduledAtMs: 0, attempt: 1, config, outputLimitBytes: 1_000 };
  const result = await new Promise<ExecutorResult>((ended) => {
    executor.start(request, { output: () => undefined, ended });
  });
  expect(result).toMatchObject({ success: true, error: '' });
  await new Promise<void>((resolve) => executor.close(resolve));
  server.close();
});
