import { createHash, randomBytes } from 'node:crypto';
import { deriveKey } from '../../../../src/security/keyring.ts';
import { decrypt, encryptInto, TAG_BYTES } from '../../../../src/security/sealing.ts';
import type { ProviderLogin } from './provider.ts';

const limits = {
  /** Maximum size of the provider's tokens that are stored with a session, in bytes. */
  providerTokenBytes: 16_384,
} as const;

/** The data that is needed to confirm a login again, and to log out of the provider. */
export type ProviderTokens = Pick<ProviderLogin, 'subject' | 'refreshToken' | 'idToken'>;

const SALT_BYTES = 16;

/**
 * The key is derived from the secret of the session, which only the client has. So the state, the log or a backup isn't
 * sufficient to use the provider's tokens.
 */
const keyFor = (secret: string, salt: Uint8Array): Uint8Array =>
  deriveKey(createHash('sha256').update(secret).digest(), salt, 'carillon login session');

/** Encrypts the provider's tokens. The ID token is left out if it is too large, because it is optional. */
export function sealTokens(secret: string, { subject, refreshToken, idToken }: ProviderTokens): Uint8Array {
  const whole = Buffer.from(JSON.stringify([subject, refreshToken, idToken]));
  const plain =
    whole.length <= limits.providerTokenBytes ? whole : Buffer.from(JSON.stringify([subject, refreshToken, '']));
  const sealed = new Uint8Array(SALT_BYTES + plain.length + TAG_BYTES);
  const salt = randomBytes(SALT_BYTES);
  sealed.set(salt);
  encryptInto(sealed, SALT_BYTES, keyFor(secret, salt), 0, plain, []);
  return sealed;
}

/** Returns null if the tokens were encrypted for another session. */
export function openTokens(secret: string, sealed: Uint8Array): ProviderTokens | null {
  const plain = decrypt(sealed.subarray(SALT_BYTES), keyFor(secret, sealed.subarray(0, SALT_BYTES)), 0, []);
  if (plain === null) return null;
  const [subject = '', refreshToken = '', idToken = ''] = JSON.parse(
    Buffer.from(plain).toString(),
  ) as readonly string[];
  return { subject, refreshToken, idToken };
}
