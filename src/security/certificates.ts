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
import { isIP, isIPv4 } from 'node:net';
import { assert } from '../common/assert.ts';

/** An ASN.1 value in DER format (X.690). The functions below only support what is needed for certificates. */
type Der = Uint8Array;

/** Encodes an element with its tag and length. The content may be passed in several parts. */
function element(tag: number, ...content: readonly Uint8Array[]): Der {
  const body = Buffer.concat(content);
  const length: number[] = [];
  for (let rest = body.length; rest > 0; rest = Math.floor(rest / 256)) length.unshift(rest % 256);
  const head = body.length < 128 ? [tag, body.length] : [tag, 0x80 + length.length, ...length];
  return Buffer.concat([Uint8Array.from(head), body]);
}

const sequence = (...items: readonly Der[]): Der => element(0x30, ...items);
export const set = (item: Der): Der => element(0x31, item);
const octets = (bytes: Uint8Array): Der => element(0x04, bytes);
export const utf8 = (text: string): Der => element(0x0c, Buffer.from(text));
export const derTrue: Der = element(0x01, Uint8Array.of(0xff));

/** Encodes a non-negative integer from its bytes. */
function integer(bytes: Uint8Array): Der {
  const first = bytes.findIndex((byte) => byte !== 0);
  const shortest = first < 0 ? Uint8Array.of(0) : bytes.subarray(first);
  return element(0x02, (shortest[0] ?? 0) < 128 ? shortest : Buffer.concat([Uint8Array.of(0), shortest]));
}

const bits = (bytes: Uint8Array, unusedBits = 0): Der => element(0x03, Uint8Array.of(unusedBits), bytes);

/**
 * Encodes a value with a context-specific tag, which ASN.1 writes as `[number]`. `holdsElements` is true if the content
 * consists of other elements.
 */
const tagged = (number: number, holdsElements: boolean, content: Uint8Array): Der =>
  element(0x80 + number + (holdsElements ? 0x20 : 0), content);

/** Encodes an object identifier such as `2.5.4.3`. */
function objectId(dotted: string): Der {
  const [first = 0, second = 0, ...others] = dotted.split('.').map(Number);
  const bytes = [first * 40 + second, ...others].flatMap((number) => {
    const groups = [number % 128];
    for (let rest = Math.floor(number / 128); rest > 0; rest = Math.floor(rest / 128))
      groups.unshift(128 + (rest % 128));
    return groups;
  });
  return element(0x06, Uint8Array.from(bytes));
}

/**
 * Encodes a time without fractions of a second. Years until 2049 have two digits in certificates (RFC 5280, 4.1.2.5).
 */
export function time(at: Date): Der {
  const digits = `${at.toISOString().slice(0, 19).replace(/\D/g, '')}Z`;
  return at.getUTCFullYear() < 2050 ? element(0x17, Buffer.from(digits.slice(2))) : element(0x18, Buffer.from(digits));
}

/**
 * Returns the elements inside an element. The input isn't validated, so it must only be used for certificates that
 * OpenSSL has accepted.
 */
function partsOf(der: Der): readonly Der[] {
  const parts: Der[] = [];
  const end = endOf(der, 0);
  for (let at = contentOf(der, 0); at < end; at = endOf(der, at)) parts.push(der.subarray(at, endOf(der, at)));
  return parts;
}

/** Returns the content of an element without its tag and length. */
const inside = (der: Der): Uint8Array => der.subarray(contentOf(der, 0), endOf(der, 0));

function contentOf(der: Der, at: number): number {
  const first = der[at + 1] ?? 0;
  return at + 2 + (first < 128 ? 0 : first - 128);
}

function endOf(der: Der, at: number): number {
  const start = contentOf(der, at);
  const first = der[at + 1] ?? 0;
  if (first < 128) return start + first;
  return start + der.subarray(at + 2, start).reduce((length, byte) => length * 256 + byte, 0);
}

/** A certificate and its private key in PEM format. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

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

const oids = {
  commonName: '2.5.4.3',
  subjectKey: '2.5.29.14',
  keyUsage: '2.5.29.15',
  otherNames: '2.5.29.17',
  constraints: '2.5.29.19',
  authorityKey: '2.5.29.35',
  purposes: '2.5.29.37',
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
} as const;

/** Signature algorithms by key type (RFC 5758, RFC 4055). */
const signatures: Readonly<Record<string, Der>> = {
  ec: sequence(objectId('1.2.840.10045.4.3.2')),
  rsa: sequence(objectId('1.2.840.113549.1.1.11'), Uint8Array.of(0x05, 0x00)),
};

/** Creates a self-signed CA certificate. It can sign certificates, but not those of other CAs. */
export function makeAuthority(name: string, validity: Validity, { publicKey, privateKey } = newKeys()): KeyPair {
  const subject = nameOf(name);
  const extensions = [
    extension(oids.constraints, sequence(derTrue, integer(Uint8Array.of(0))), true),
    // Allows the CA to sign certificates and revocation lists.
    extension(oids.keyUsage, bits(Uint8Array.of(0b0000_0110), 1), true),
    extension(oids.subjectKey, octets(keyIdOf(publicKey))),
    extension(oids.authorityKey, sequence(tagged(0, false, keyIdOf(publicKey)))),
  ];
  return written({ issuer: subject, subject, validity, extensions }, publicKey, privateKey, privateKey);
}

/**
 * Creates a self-signed certificate for a TLS server or client that the other side knows by its `fingerprintOf`. Its
 * dates are never checked.
 */
export function makePinnedPair(name: string): KeyPair {
  const { publicKey, privateKey } = newKeys();
  const subject = nameOf(name);
  const validity = { from: new Date(0), to: new Date('9999-12-31T23:59:59Z') };
  const extensions = [extension(oids.constraints, sequence())];
  return written({ issuer: subject, subject, validity, extensions }, publicKey, privateKey, privateKey);
}

/** Returns the SHA-256 hash of a certificate, in hexadecimal. */
export const fingerprintOf = (certificate: string | X509Certificate): string =>
  createHash('sha256')
    .update((typeof certificate === 'string' ? new X509Certificate(certificate) : certificate).raw)
    .digest('hex');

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
  const { subject, keyId } = identityOf(issuer);
  const names = [...(uri === null ? [] : [tagged(6, false, Buffer.from(uri))]), ...addresses.map(addressName)];
  const extensions = [
    extension(oids.constraints, sequence()),
    extension(oids.keyUsage, bits(Uint8Array.of(0b1000_0000), 7), true),
    extension(oids.purposes, sequence(objectId(oids.serverAuth), objectId(oids.clientAuth))),
    extension(oids.subjectKey, octets(keyIdOf(publicKey))),
    ...(keyId === null ? [] : [extension(oids.authorityKey, sequence(tagged(0, false, keyId)))]),
    ...(names.length === 0 ? [] : [extension(oids.otherNames, sequence(...names))]),
  ];
  const made = written(
    { issuer: subject, subject: nameOf(name), validity, extensions },
    publicKey,
    privateKey,
    issuerKey,
  );
  assert(new X509Certificate(made.certificate).checkIssued(issuer), 'the certificate must name its issuer');
  return made;
}

interface Content {
  readonly issuer: Der;
  readonly subject: Der;
  readonly validity: Validity;
  readonly extensions: readonly Der[];
}

/** Signs the certificate and verifies it with OpenSSL. */
function written(content: Content, publicKey: KeyObject, privateKey: KeyObject, signer: KeyObject): KeyPair {
  const algorithm = signatures[signer.asymmetricKeyType ?? ''];
  if (algorithm === undefined) throw new Error('the CA key must be an RSA or elliptic curve key');
  const body = sequence(
    tagged(0, true, integer(Uint8Array.of(2))),
    // A random serial number. The first byte ensures that it is positive.
    integer(Buffer.concat([Uint8Array.of(1), randomBytes(15)])),
    algorithm,
    content.issuer,
    sequence(time(content.validity.from), time(content.validity.to)),
    content.subject,
    publicKey.export({ type: 'spki', format: 'der' }),
    tagged(3, true, sequence(...content.extensions)),
  );
  const certificate = new X509Certificate(sequence(body, algorithm, bits(sign('sha256', body, signer))));
  assert(certificate.verify(createPublicKey(signer)), 'the signature of the certificate must be valid');
  assert(certificate.checkPrivateKey(privateKey), 'the certificate must belong to the key');
  return { certificate: certificate.toString(), key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

const newKeys = (): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } =>
  generateKeyPairSync('ec', { namedCurve: 'P-256' });

const nameOf = (commonName: string): Der => sequence(set(sequence(objectId(oids.commonName), utf8(commonName))));

const extension = (oid: string, value: Der, isCritical = false): Der =>
  sequence(objectId(oid), ...(isCritical ? [derTrue] : []), octets(value));

/** Computes a key id. Any unique value is allowed (RFC 7093). */
const keyIdOf = (key: KeyObject): Uint8Array =>
  createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest()
    .subarray(0, 20);

/**
 * Returns the subject and key id of a certificate. The subject must be copied byte by byte, since verification requires
 * an exact match.
 */
function identityOf({ raw }: X509Certificate): { readonly subject: Der; readonly keyId: Uint8Array | null } {
  const [body = raw] = partsOf(raw);
  const [, , , , , subject = raw, , ...others] = partsOf(body);
  const wrapped = others.find(([tag]) => tag === 0xa3);
  const extensions = wrapped === undefined ? [] : partsOf(inside(wrapped)).map(partsOf);
  const wanted = Buffer.from(objectId(oids.subjectKey));
  const found = extensions.find(([oid]) => oid !== undefined && wanted.equals(oid))?.at(-1);
  return { subject, keyId: found === undefined ? null : inside(inside(found)) };
}

function addressName(address: string): Der {
  return isIP(address) === 0 ? tagged(2, false, Buffer.from(address)) : tagged(7, false, ipBytes(address));
}

function ipBytes(address: string): Uint8Array {
  if (isIPv4(address)) return Uint8Array.from(address.split('.').map(Number));
  // The URL parser converts an embedded IPv4 address, as in `::ffff:10.0.0.1`, to hexadecimal groups.
  const [head = '', tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const groupsOf = (text: string): number[] =>
    text === '' ? [] : text.split(':').map((group) => Number.parseInt(group, 16));
  const last = groupsOf(tail ?? '');
  const first = groupsOf(head);
  const groups = [...first, ...new Array<number>(8 - first.length - last.length).fill(0), ...last];
  return Uint8Array.from(groups.flatMap((group) => [group >> 8, group & 0xff]));
}
