import { createHash } from 'node:crypto';
import { isNodeName } from '../common/servers.ts';
import { crc32c } from '../encoding/crc32c.ts';

/** The contents of a registration token. */
export interface TokenText {
  /** Only its hash is stored on the servers. */
  readonly secret: string;
  /** The fingerprint of the cluster's identity. */
  readonly cluster: string;
  /** The name of the agent or, with `isPrefix`, its beginning. The agent needs its name before it connects. */
  readonly name: string;
  readonly isPrefix: boolean;
}

/** Secret scanners can recognise a leaked token by this prefix. */
const PREFIX = 'carillon_host_';
/* The rest is Base64 of: flag u8 · secret · fingerprint · name · checksum u16. The checksum detects a cut-off token. */
const SECRET_END = 1 + 16;
const CLUSTER_END = SECRET_END + 32;

const checksumOf = (bytes: Uint8Array): number => crc32c(bytes) & 0xffff;

export const hashOfSecret = (secret: string): string => createHash('sha256').update(secret).digest('hex');

/** Derives the secret of a token from a longer random text. */
export const secretFrom = (random: string): string => hashOfSecret(random).slice(0, 2 * (SECRET_END - 1));

export function writeToken({ secret, cluster, name, isPrefix }: TokenText): string {
  const parts = [Uint8Array.of(Number(isPrefix)), Buffer.from(secret + cluster, 'hex'), Buffer.from(name)];
  const bytes = Buffer.concat([...parts, new Uint8Array(2)]);
  bytes.writeUInt16BE(checksumOf(bytes.subarray(0, -2)), bytes.length - 2);
  return PREFIX + bytes.toString('base64url');
}

/** Returns null if the text is not a complete token. */
export function readToken(text: string): TokenText | null {
  const bytes = Buffer.from(text.slice(PREFIX.length), 'base64url');
  if (!text.startsWith(PREFIX) || bytes.length <= CLUSTER_END + 2) return null;
  const name = bytes.toString('utf8', CLUSTER_END, bytes.length - 2);
  if (bytes.readUInt16BE(bytes.length - 2) !== checksumOf(bytes.subarray(0, -2)) || !isNodeName(name)) return null;
  const [secret, cluster] = [bytes.toString('hex', 1, SECRET_END), bytes.toString('hex', SECRET_END, CLUSTER_END)];
  return { secret, cluster, name, isPrefix: bytes[0] === 1 };
}
