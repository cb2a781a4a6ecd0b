import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { rootCertificates } from 'node:tls';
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
 * Returns the trusted certificates: those of the system or, if it has none, of Node.js, and those in the files that
 * `NODE_EXTRA_CA_CERTS` and `SSL_CERT_FILE` name. Undefined if the default of Node.js applies.
 */
export function systemRoots(): Buffer | undefined {
  const { NODE_EXTRA_CA_CERTS = '', SSL_CERT_FILE = '' } = process.env;
  const added = [NODE_EXTRA_CA_CERTS, SSL_CERT_FILE].flatMap((file) => readRoots(file) ?? []);
  const own = rootsOfSystem();
  if (added.length === 0) return own;
  return Buffer.from([own ?? rootCertificates.join('\n'), ...added].join('\n'));
}

function rootsOfSystem(): Buffer | undefined {
  // Each system has only one of these files.
  for (const file of systemRootFiles) {
    const roots = readRoots(file);
    if (roots !== undefined) return roots;
  }
  return process.platform === 'win32' ? windowsRoots() : undefined;
}

function readRoots(file: string): Buffer | undefined {
  try {
    return readFileSync(file);
  } catch {
    return undefined;
  }
}

interface NewerTls {
  /** Available since Node.js 22.15, so it can't be imported. */
  readonly getCACertificates?: (kind: 'default' | 'system') => readonly string[];
}

/** Windows only downloads public root certificates when its own programs need them, so those of Node.js are added. */
function windowsRoots(): Buffer | undefined {
  const { getCACertificates }: NewerTls = createRequire(import.meta.url)('node:tls');
  return getCACertificates && Buffer.from([...getCACertificates('default'), ...getCACertificates('system')].join('\n'));
}
