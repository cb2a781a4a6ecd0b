import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type ClusterKey, isClusterKey } from './keyring.ts';
import type { Lifetime } from './lifetimes.ts';
import type { KeyPair } from './pinned-pairs.ts';
import { certificatesIn, FileChangeDetector } from './tls-files.ts';

/** Servers manage the cluster and can run jobs. Agents only run jobs. */
export type NodeKind = 'server' | 'agent';

/** The identity in a node's certificate. */
export interface NodeIdentity {
  readonly kind: NodeKind;
  readonly name: string;
}

/** The credentials with which a node joins its cluster. */
export interface JoinToken {
  readonly identity: NodeIdentity;
  /** The node's certificate and those of its CAs, in PEM format. */
  readonly certificates: string;
  /** Certificates of the CAs whose nodes are accepted, in PEM format. */
  readonly authorities: string;
  readonly key: string;
  /** Encrypts gossip messages, which are sent as UDP datagrams and therefore can't use TLS. */
  readonly gossipKey: ClusterKey;
  readonly validFromMs: number;
  readonly expiresAtMs: number;
  /** That of the CA that has issued the node's certificate. */
  readonly authorityLife?: Lifetime;
}

const gossipBlock = /-----BEGIN CARILLON GOSSIP KEY-----\s*([A-Za-z0-9+/=]+)\s*-----END CARILLON GOSSIP KEY-----/;

/** The URI by which a certificate names its node. */
export const uriOf = ({ kind, name }: NodeIdentity): string => `carillon:${kind}:${encodeURIComponent(name)}`;

/** Returns the node identity in a certificate. Null if it is not the certificate of a node. */
export function identityIn({ subjectAltName = '' }: Pick<X509Certificate, 'subjectAltName'>): NodeIdentity | null {
  // Node.js only adds quotes if a name contains separators. Names of nodes never contain any, so the certificate may be
  // forged.
  if (subjectAltName.includes('"')) return null;
  const uris = subjectAltName.split(', ').filter((name) => name.startsWith('URI:carillon:'));
  const [, kind, name = ''] = /^URI:carillon:(server|agent):(.+)$/.exec(uris[0] ?? '') ?? [];
  if (uris.length !== 1 || (kind !== 'server' && kind !== 'agent')) return null;
  try {
    return { kind, name: decodeURIComponent(name) };
  } catch {
    return null;
  }
}

/** Writes a join token. It consists of PEM blocks, including a custom one for the gossip key. */
export function writeJoinToken({ certificate, key }: KeyPair, authority: KeyPair, gossipKey: ClusterKey): string {
  const gossip = Buffer.from(gossipKey).toString('base64');
  return `${certificate}${authority.certificate}${key}-----BEGIN CARILLON GOSSIP KEY-----\n${gossip}\n-----END CARILLON GOSSIP KEY-----\n`;
}

/** Parses a join token. Returns an error message if the text is not a valid one. */
export function readJoinToken(text: string): JoinToken | string {
  try {
    const [own, ...signers] = certificatesIn(text).map((pem) => new X509Certificate(pem));
    if (own === undefined) return 'it contains no certificate';
    const identity = identityIn(own);
    if (identity === null) return 'its first certificate is not a node certificate';
    if (!own.checkPrivateKey(createPrivateKey(text))) return "its key does not belong to the node's certificate";
    const authorities = signers.filter(({ ca }) => ca);
    if (authorities.length === 0) return 'it contains no CA certificate';
    const gossipKey = Buffer.from(gossipBlock.exec(text)?.[1] ?? '', 'base64');
    if (!isClusterKey(gossipKey)) return 'it contains no gossip key';
    const issuer = authorities.find((one) => own.verify(one.publicKey));
    return {
      identity,
      certificates: certificatesIn(text).join('\n'),
      authorities: authorities.join(''),
      key: text,
      gossipKey,
      validFromMs: Date.parse(own.validFrom),
      expiresAtMs: Date.parse(own.validTo),
      ...(issuer && {
        authorityLife: { validFromMs: Date.parse(issuer.validFrom), expiresAtMs: Date.parse(issuer.validTo) },
      }),
    };
  } catch {
    return "a certificate or the key in it can't be read";
  }
}

export type ReadToken = ({ readonly ok: true } & JoinToken) | { readonly ok: false; readonly problem: string };

/** Reads the join token file of a running node. To renew the token, the file is replaced. */
export class JoinTokenFile {
  readonly #path: string;
  readonly #look: FileChangeDetector;
  readonly #name: string;

  /** `name`: the name of this node. Tokens for other nodes are rejected. */
  constructor(path: string, name: string) {
    this.#path = path;
    this.#name = name;
    this.#look = new FileChangeDetector([path]);
  }

  /** Reads the token if its file has changed since this method was last called. Otherwise returns null. */
  look(): ReadToken | null {
    return this.#look.hasChanged() ? this.#read() : null;
  }

  #read(): ReadToken {
    const refused = (why: string): ReadToken => ({ ok: false, problem: `${this.#path}: ${why}` });
    try {
      const token = readJoinToken(readFileSync(this.#path, 'utf8'));
      if (typeof token === 'string') return refused(token);
      const { name } = token.identity;
      return name === this.#name ? { ok: true, ...token } : refused(`it is for the node ${name}`);
    } catch (error) {
      return refused(error instanceof Error ? error.message : String(error));
    }
  }
}
