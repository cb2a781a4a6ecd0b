import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { inEtc } from './system.ts';

/** Files in which Unix systems store their trusted certificates. This is the same list as in Go. */
const systemRootFiles = inEtc(
  'ssl/certs/ca-certificates.crt',
  'pki/tls/certs/ca-bundle.crt',
  'ssl/ca-bundle.pem',
  'pki/tls/cacert.pem',
  'pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  'ssl/cert.pem',
);

/**
 * Returns the system's trusted certificates. Undefined if there are none. In this case, the certificates that are
 * included in Node.js are used.
 */
export function systemRoots(): Buffer | undefined {
  const chosen = process.env.SSL_CERT_FILE;
  for (const file of chosen === undefined || chosen === '' ? systemRootFiles : [chosen]) {
    try {
      return readFileSync(file);
    } catch {
      // If the file can't be read, the next path is tried, because each system has only one of these files.
    }
  }
  return process.platform === 'win32' ? windowsRoots() : undefined;
}

/** Available since Node.js 22.15. */
const { getCACertificates } = tls as { readonly getCACertificates?: (kind: 'default' | 'system') => readonly string[] };

/** Windows only downloads public root certificates when its own programs need them, so those of Node.js are added. */
const windowsRoots = (): Buffer | undefined =>
  getCACertificates && Buffer.from([...getCACertificates('default'), ...getCACertificates('system')].join('\n'));
