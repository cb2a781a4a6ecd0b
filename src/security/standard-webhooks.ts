import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { KEY_PREFIX, MAX_KEY_BYTES, MIN_KEY_BYTES } from '../common/signing-keys.ts';

/* Signatures in the format of https://www.standardwebhooks.com. */

/** Returns the keys in a secret. While a key is replaced, there are several, separated by spaces. Null if one is invalid. */
export function readSigningKeys(secret: string): readonly Uint8Array[] | null {
  const words = secret.trim().split(/\s+/);
  if (!words.every((word) => /^whsec_[A-Za-z0-9+/]+=*$/.test(word))) return null;
  const keys = words.map((word) => Buffer.from(word.slice(KEY_PREFIX.length), 'base64'));
  return keys.every(({ length }) => length >= MIN_KEY_BYTES && length <= MAX_KEY_BYTES) ? keys : null;
}

export interface SignedMessage {
  readonly id: string;
  /** Unix time in seconds. */
  readonly timestamp: string;
  readonly body: Uint8Array | string;
}

export const signatureOf = (key: Uint8Array, { id, timestamp, body }: SignedMessage): string =>
  `v1,${createHmac('sha256', key).update(`${id}.${timestamp}.`).update(body).digest('base64')}`;

/** Returns the headers for a message that is sent now. */
export function signatureHeaders(
  keys: readonly Uint8Array[],
  id: string,
  body: SignedMessage['body'],
  nowMs: number,
): readonly (readonly [name: string, value: string])[] {
  const timestamp = String(Math.floor(nowMs / 1_000));
  return [
    ['webhook-id', id],
    ['webhook-timestamp', timestamp],
    ['webhook-signature', keys.map((key) => signatureOf(key, { id, timestamp, body })).join(' ')],
  ];
}

const digestOf = (text: string): Uint8Array => createHash('sha256').update(text).digest();

/** Compares in constant time. The texts are hashed, so that the time doesn't reveal their lengths either. */
export const isSameSecret = (given: string, expected: string): boolean =>
  timingSafeEqual(digestOf(given), digestOf(expected));
