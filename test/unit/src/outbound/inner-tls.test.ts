import { expect, it } from 'vitest';
import { type InnerTls, innerTls, queueNotice } from '../../../../src/outbound/inner-tls.ts';
import { makePinnedPair } from '../../../../src/security/certificates.ts';

it('completes the handshake after queue notices, which agents of the previous release pass to TLS', async () => {
  const outcome = await new Promise<string>((resolve) => {
    const ignored = { secured: () => undefined, received: () => undefined, closed: () => resolve('closed') };
    const server: InnerTls = innerTls(
      'server',
      makePinnedPair('s1'),
    )({ ...ignored, send: (bytes) => agent.feed(bytes) });
    const agent = innerTls(
      'agent',
      makePinnedPair('web1'),
    )({
      ...ignored,
      send(bytes) {
        setImmediate(() => {
          agent.feed(queueNotice);
          server.feed(bytes);
        });
      },
      secured: () => resolve('secured'),
    });
  });
  expect(outcome).toBe('secured');
});
