// The libraries need several MB of memory. So only commands import this file, and nodes use `pinned-pairs.ts`.

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { assert } from '../common/assert.ts';
import type { KeyPair } from './pinned-pairs.ts';

export interface Validity {
  readonly from: Date;
  readonly to: Date;
}

interface Holder {
  readonly name: string;
  /** A URI that identifies the owner of the certificate. Null if the certificate only contains names and addresses. */
  readonly uri: string | null;
  /** Host names and IP addresses. */
  readonly addresses: readonly string[];
}

const COMMON_NAME = '2.5.4.3';

/** Signature algorithms by key type (RFC 5758, RFC 4055). */
const signatures: Readonly<Record<string, x509.AlgorithmIdentifier>> = {
  ec: new x509.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' }),
  rsa: new x509.AlgorithmIdentifier({ algorithm: '1.2.840.113549.1.1.11', parameters: null }),
};

/** Creates a self-signed CA certificate. It can sign certificates, but not those of other CAs. */
export function makeAuthority(name: string, validity: Validity, { publicKey, privateKey } = newKeys()): KeyPair {
  const subject = nameOf(name);
  const constraints = new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 });
  const extensions = [
    extension(x509.id_ce_basicConstraints, constraints, { critical: true }),
    keyUsage(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign),
    subjectKey(publicKey),
    authorityKey(keyIdOf(publicKey)),
  ];
  return written({ issuer: subject, subject, validity, extensions }, privateKey, privateKey);
}

/**
 * Creates a self-signed certificate for a TLS server or client that the other side knows by its `fingerprintOf`. Its
 * dates are never checked.
 */
export function makePinnedPair(name: string): KeyPair {
  const { privateKey } = newKeys();
  const subject = nameOf(name);
  const validity = { from: new Date(0), to: new Date('9999-12-31T23:59:59Z') };
  const extensions = [extension(x509.id_ce_basicConstraints, new x509.BasicConstraints())];
  return written({ issuer: subject, subject, validity, extensions }, privateKey, privateKey);
}

/**
 * Issues a certificate that can be used by TLS servers and clients. Throws if the CA's certificate and key don't match,
 * or if it isn't a CA certificate.
 */
export function issue(authority: KeyPair, { name, uri, addresses }: Holder, validity: Validity): KeyPair {
  const issuer = new X509Certificate(authority.certificate);
  const issuerKey = createPrivateKey(authority.key);
  if (!issuer.checkPrivateKey(issuerKey)) throw new Error("the CA certificate and its key don't belong together");
  if (!issuer.ca) throw new Error('not a CA certificate');
  const { publicKey, privateKey } = newKeys();
  const ofIssuer = AsnConvert.parse(issuer.raw, x509.Certificate).tbsCertificate;
  const keyId = ofIssuer.extensions?.find(({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier)?.extnValue;
  const names = addresses.map(addressName);
  if (uri !== null) names.unshift(new x509.GeneralName({ uniformResourceIdentifier: uri }));
  const extensions = [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints()),
    keyUsage(x509.KeyUsageFlags.digitalSignature),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage([x509.id_kp_serverAuth, x509.id_kp_clientAuth])),
    subjectKey(publicKey),
  ];
  if (keyId !== undefined) extensions.push(authorityKey(AsnConvert.parse(keyId, x509.KeyIdentifier)));
  if (names.length > 0) extensions.push(extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names)));
  const made = written(
    { issuer: ofIssuer.subject, subject: nameOf(name), validity, extensions },
    privateKey,
    issuerKey,
  );
  assert(new X509Certificate(made.certificate).checkIssued(issuer), 'the certificate must name its issuer');
  return made;
}

interface Content {
  readonly issuer: x509.Name;
  readonly subject: x509.Name;
  readonly validity: Validity;
  readonly extensions: x509.Extension[];
}

/** Signs the certificate and verifies it with OpenSSL. */
function written({ issuer, subject, validity, extensions }: Content, key: KeyObject, signer: KeyObject): KeyPair {
  const signatureAlgorithm = signatures[signer.asymmetricKeyType ?? ''];
  if (signatureAlgorithm === undefined) throw new Error('the CA key must be an RSA or elliptic curve key');
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The first byte ensures that the random number is positive.
    serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
    signature: signatureAlgorithm,
    issuer,
    validity: new x509.Validity({ notBefore: validity.from, notAfter: validity.to }),
    subject,
    subjectPublicKeyInfo: AsnConvert.parse(bytesOf(createPublicKey(key)), x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions(extensions),
  });
  const signature = sign('sha256', Buffer.from(AsnConvert.serialize(tbsCertificate)), signer);
  const signatureValue = Uint8Array.from(signature).buffer;
  const signed = new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue });
  const certificate = new X509Certificate(Buffer.from(AsnConvert.serialize(signed)));
  assert(certificate.verify(createPublicKey(signer)), 'the signature of the certificate must be valid');
  assert(certificate.checkPrivateKey(key), 'the certificate must belong to the key');
  return { certificate: certificate.toString(), key: key.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

const newKeys = (): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } =>
  generateKeyPairSync('ec', { namedCurve: 'P-256' });

const bytesOf = (publicKey: KeyObject): Buffer => publicKey.export({ type: 'spki', format: 'der' });

function nameOf(commonName: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: commonName });
  const attribute = new x509.AttributeTypeAndValue({ type: COMMON_NAME, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

const addressName = (address: string): x509.GeneralName =>
  new x509.GeneralName(isIP(address) === 0 ? { dNSName: address } : { iPAddress: address });

const extension = (extnID: string, value: object, { critical = false } = {}): x509.Extension =>
  new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });

const keyUsage = (flags: x509.KeyUsageFlags): x509.Extension =>
  extension(x509.id_ce_keyUsage, new x509.KeyUsage(flags), { critical: true });

const subjectKey = (publicKey: KeyObject): x509.Extension =>
  extension(x509.id_ce_subjectKeyIdentifier, keyIdOf(publicKey));

const authorityKey = (keyIdentifier: x509.KeyIdentifier): x509.Extension =>
  extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier }));

/** Computes a key id. Any unique value is allowed (RFC 7093). */
const keyIdOf = (publicKey: KeyObject): x509.KeyIdentifier =>
  new x509.KeyIdentifier(createHash('sha256').update(bytesOf(publicKey)).digest().subarray(0, 20));
