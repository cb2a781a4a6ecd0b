import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { createOutputFinder } from '../../../../../actors/api/outputs/output-finder.ts';
import { sendToS3 } from '../../../../../src/notifications/s3-requests.ts';

it.each([
  [200, { url: expect.stringContaining('/logs/a/7.log?') }],
  [403, { problem: expect.stringMatching(/^Not uploaded yet.*: 403\. Check the account/) }],
  [404, { problem: expect.stringMatching(/^Not uploaded yet\. /) }],
])('returns a link only if the storage confirms the output, with the status %i', async (status, expected) => {
  const storage = createServer((_, response) => response.writeHead(status, { connection: 'close' }).end());
  await once(storage.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void storage.close());
  const main = {
    endpoint: `http://127.0.0.1:${(storage.address() as AddressInfo).port}`,
    region: 'eu-1',
    bucket: 'logs',
    prefix: '',
    isBucketInHost: false,
    credentials: { accessKey: 'key', secretKey: 'secret', sessionToken: '' },
  };
  expect(await createOutputFinder({ main }, sendToS3)({ settings: {}, job: 'a', execution: '7' })).toEqual(expected);
});
