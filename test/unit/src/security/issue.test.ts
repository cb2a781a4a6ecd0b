import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { issue, makeAuthority } from '../../../../src/security/certificates.ts';

const validity = { from: new Date('2026-03-01T10:20:30Z'), to: new Date('2036-03-01T10:20:30Z') };
const authority = makeAuthority('Ämter', validity);

describe('certificates', () => {
  it('certificates contain the name of their holder, and can be verified only with their CA', () => {
    const addresses = ['jobs.example.com', '10.0.0.1', 'fe80::1', '2001:db8:1:2:3:4:5:6'];
    const made = issue(authority, { name: 'ß1', uri: 'urn:x', addresses }, validity);
    const read = new X509Certificate(made.certificate);
    expect(read.subject).toBe('CN=ß1');
    expect(read.subjectAltName).toBe(
      'URI:urn:x, DNS:jobs.example.com, IP Address:10.0.0.1, IP Address:FE80:0:0:0:0:0:0:1, IP Address:2001:DB8:1:2:3:4:5:6',
    );
    expect(new Date(read.validFrom)).toEqual(validity.from);
    expect(new Date(read.validTo)).toEqual(validity.to);
    expect(read.ca).toBe(false);
    const other = new X509Certificate(makeAuthority('Ämter', validity).certificate);
    expect(read.verify(new X509Certificate(authority.certificate).publicKey)).toBe(true);
    expect(read.verify(other.publicKey)).toBe(false);
  });

  it('certificates can be valid beyond 2049', () => {
    const to = new Date('2061-01-02T03:04:05Z');
    expect(new Date(new X509Certificate(makeAuthority('a', { ...validity, to }).certificate).validTo)).toEqual(to);
  });

  it('certificates can be signed by an RSA CA', () => {
    const old = makeAuthority('RSA', validity, generateKeyPairSync('rsa', { modulusLength: 2048 }));
    const read = new X509Certificate(issue(old, holder, validity).certificate);
    expect(read.verify(new X509Certificate(old.certificate).publicKey)).toBe(true);
    expect(() => issue({ ...authority, key: old.key }, holder, validity)).toThrow("don't belong together");
  });

  it('certificates cannot be signed by a certificate that is not a CA', () => {
    expect(() => issue(issue(authority, holder, validity), holder, validity)).toThrow('not a CA certificate');
  });
});

const holder = { name: 'a', uri: null, addresses: [] };
