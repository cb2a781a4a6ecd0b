import { writeFileSync } from 'node:fs';
import { issue, makeAuthority, type Validity } from '../../../src/security/certificates.ts';
import { type NodeKind, uriOf, writeJoinToken } from '../../../src/security/join-token.ts';
import type { KeyPair } from '../../../src/security/pinned-pairs.ts';

const DAY_MS = 86_400_000;

/** Valid from yesterday until `days` days from now. If `days` is negative, the certificate has already expired. */
export function validFor(days: number): Validity {
  const now = Date.now();
  return { from: new Date(now - Math.max(1, 1 - 2 * days) * DAY_MS), to: new Date(now + days * DAY_MS) };
}

export const newAuthority = (name = 'test'): KeyPair => makeAuthority(name, validFor(3_650));

/** A certificate for 127.0.0.1, signed by `authority`. */
export const serverPair = (authority: KeyPair, name: string, days = 90): KeyPair =>
  issue(authority, { name, uri: null, addresses: ['127.0.0.1'] }, validFor(days));

/** Writes certificate and key into one file. */
export const writePair = (path: string, { certificate, key }: KeyPair): void => writeFileSync(path, certificate + key);

export const gossipKey = new Uint8Array(16).fill(5);

/** The text of a join token. */
export const joinToken = (
  authority: KeyPair,
  kind: NodeKind,
  name: string,
  days = 90,
  addresses: string[] = [],
): string =>
  writeJoinToken(
    issue(authority, { name, uri: uriOf({ kind, name }), addresses }, validFor(days)),
    authority,
    gossipKey,
  );
