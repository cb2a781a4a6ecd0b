import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { ApiClient, objectIn } from '../../../../../src/cli/client/api-client.ts';
import { askBriefWhy } from '../../../../../src/cli/client/brief-explanation.ts';
import { noPauses } from '../../../../support/cli/cli.ts';
import { fakeConfigHost } from '../../../../support/fakes/config-host.ts';

it('asks a server of the previous release again without the parameter that it refuses', async () => {
  const server = createServer(({ url = '' }, response) => {
    if (url.includes('brief')) response.writeHead(400, { 'Carillon-Error': 'query_invalid; unknown parameter brief' });
    response.end(JSON.stringify({ answer: url }));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  const client = new ApiClient(new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`), {
    config: fakeConfigHost(),
    caFile: () => null,
    clock: noPauses,
    output: { error: () => undefined },
  });
  expect(objectIn(await askBriefWhy(client, 'a', { at: 'now' })).answer).toBe('/v1/jobs/a/why?at=now');
});
