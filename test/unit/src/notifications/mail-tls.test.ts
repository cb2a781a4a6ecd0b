import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { SMTPServer } from 'smtp-server';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sendMail } from '../../../../src/notifications/mail.ts';
import { fullHostName } from '../../../../src/platform/full-host-name.ts';
import { newAuthority, serverPair } from '../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

// TLS is only used for mail servers on other hosts.
vi.mock('../../../../src/platform/loopback.ts', () => ({ isLoopback: () => false }));

it("trusts a mail server with the company's CA, and greets it with the full name of the host", async () => {
  const authority = newAuthority();
  const { certificate: cert, key } = serverPair(authority, 'mail');
  const sessions: unknown[] = [];
  const server = new SMTPServer({
    cert,
    key,
    authOptional: true,
    disableReverseLookup: true,
    onData: (stream, { secure, hostNameAppearsAs }, done) => {
      sessions.push([secure, hostNameAppearsAs]);
      stream.resume().on('end', done);
    },
  });
  // The first client ends the handshake.
  server.on('error', () => undefined);
  const folder = new TemporaryFolder();
  onTestFinished(() => {
    vi.unstubAllEnvs();
    folder.remove();
    server.close();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.server.address() as AddressInfo;
  const account = { host: '127.0.0.1', port, username: '', password: '', from: '', subjectPrefix: '' };
  const send = () => sendMail(account, { to: 'ann@example.com', subject: 'a', text: 'b' });
  await expect(send()).rejects.toThrow(/certificate/);
  folder.write('ca.pem', authority.certificate);
  vi.stubEnv('SSL_CERT_FILE', join(folder.path, 'ca.pem'));
  await send();
  expect(sessions).toEqual([[true, fullHostName().toLowerCase()]]);
});
