import { afterEach, expect, it, vi } from 'vitest';
import { systemRoots } from '../../../../src/platform/system-roots.ts';
import { newAuthority } from '../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

afterEach(() => vi.unstubAllEnvs());

it('NODE_EXTRA_CA_CERTS and SSL_CERT_FILE add their certificates to the public ones', () => {
  const folder = new TemporaryFolder();
  const added = ['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE'].map((name) => {
    const certificate = newAuthority().certificate.trim();
    folder.write(name, certificate);
    vi.stubEnv(name, `${folder.path}/${name}`);
    return certificate;
  });
  const trusted = String(systemRoots()).match(/^-----BEGIN [^-]+-----$[^-]+^-----END [^-]+-----$/gm);
  folder.remove();
  expect(trusted).toEqual(expect.arrayContaining(added));
  expect(trusted?.length).toBeGreaterThan(20);
});
